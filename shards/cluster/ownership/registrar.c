/* Answers beats, and changes the map. See registrar.h.
 *
 * Changes go into `next` at once. One version is in the log at a time, and the changes that come
 * meanwhile make the following one.
 */
#include "shards/cluster/ownership/registrar.h"

#include <stdio.h>

#include "core/alloc.h"
#include "shards/base/partitions/release.h"
#include "shards/base/placement/directory.h"
#include "shards/base/placement/majority.h"
#include "shards/base/placement/map_drains.h"
#include "shards/base/placement/planner.h"
#include "shards/base/placement/shared_list.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/ownership/beat.h"
#include "shards/cluster/ownership/lines.h"
#include "shards/cluster/ownership/map_group.h"
#include "shards/cluster/ownership/map_rebuild.h"
#include "shards/cluster/ownership/map_recovery.h"
#include "shards/cluster/ownership/map_relocation.h"
#include "shards/cluster/ownership/reach.h"
#include "shards/cluster/ownership/registrar_state.h"
#include "shards/cluster/ownership/releases.h"
#include "shards/cluster/ownership/state.h"
#include "shards/cluster/ownership/strays.h"
#include "shards/cluster/ownership/voters.h"
#include "shards/cluster/peers/duplicate.h"
#include "shards/cluster/peers/identity.h"
#include "shards/cluster/peers/peers.h"
#include "shards/cluster/peers/relocation.h"
#include "shards/cluster/peers/state.h"
#include "shards/cluster/peers/twins.h"
#include "shards/cluster/transport/resp.h"
#include "shards/cluster/transport/served.h"
#include "shards/server.h"
#include "shards/storage/log/partial.h"
#include "shards/worker.h"

#define DRIFT_PART 16u      /* of a lease: clocks may differ in their pace by so much */
#define OWNER_TIMEOUTS 3u   /* with copies: of silence, until its partitions get other owners */
#define CUT_TIMEOUTS 8u     /* of failed calls between two nodes, until one is given up */
#define TENURE_TIMEOUTS 14u /* before it yields for strays; by then it has given up the silent */

bool gf_registrar_is_past(const struct gf_registrar *registrar, uint64_t since_ns,
                          uint32_t timeouts)
{
    uint64_t limit_ns = gf_directory_timeouts_ns(registrar->worker, timeouts);

    return registrar->worker->core->now_ns > since_ns + limit_ns + limit_ns / DRIFT_PART;
}

/* Timeouts differ while an operator changes them. The longer one counts, because the node measures
 * its lease with its own. */
bool gf_registrar_is_unheard(const struct gf_registrar *registrar, uint16_t number,
                             uint32_t timeouts)
{
    uint64_t own_ms = registrar->worker->settings.cluster_election_timeout;
    uint64_t its_ms = registrar->next.nodes[number].timeout_ms;

    return gf_registrar_is_past(
        registrar, registrar->heard_ns[number],
        its_ms > own_ms ? (uint32_t)((timeouts * its_ms + own_ms - 1) / own_ms) : timeouts);
}

/* ---- versions -------------------------------------------------------------------------------- */

static void state_take(struct state *state, const struct gf_registrar *registrar)
{
    state->version = registrar->next.version;
    state->shared_version = gf_shared_list_version(registrar->next_shared);
    state->map.size = 0;
    gf_cluster_map_format(&registrar->next, &state->map);
    gf_shared_list_set(&state->shared, registrar->next_shared);
}

/* The founders may have lost their directories, and nodes of their old cluster still have leases.
 * Meanwhile the first nodes enter, so that nothing has to move. CLUSTER SPREAD leaves no lease. */
static bool is_too_young(const struct gf_registrar *registrar)
{
    bool needs_no_wait = atomic_load(&registrar->worker->server->identity->is_prepared);

    for (uint32_t i = 0; i < registrar->next.nodes_count; i++)
        needs_no_wait &= registrar->next.nodes[i].life != 0;
    return registrar->committed.version == 0 && !needs_no_wait &&
           !gf_registrar_is_past(registrar, registrar->since_ns, GF_LEASE_TIMEOUTS);
}

void gf_registrar_log(struct gf_registrar *registrar)
{
    struct state *logged = &registrar->logged;

    if (!registrar->is_changed || registrar->logged_position != 0 || is_too_young(registrar))
        return;
    (void)gf_rooms_judge(&registrar->rooms, &registrar->next);
    (void)gf_releases_judge(&registrar->releases, &registrar->next, registrar->worker);
    (void)gf_planner_run(&registrar->next, registrar->worker->directory->routers);
    GF_ASSERT(gf_cluster_map_is_valid(&registrar->next));
    registrar->is_changed = false;
    state_take(logged, registrar);
    registrar->logged_position =
        gf_map_group_append(registrar->worker, gf_buf_bytes(&logged->map), logged->shared);
}

/* ---- callers --------------------------------------------------------------------------------- */

static struct gf_chain *push(struct gf_conn *conn, const char *name, uint32_t count)
{
    gf_resp_put_header(&conn->out, GF_RESP_PUSH, 1 + count);
    gf_resp_put_word(&conn->out, gf_bytes_of(name));
    gf_conn_flush_later(conn);
    return &conn->out;
}

static void refuse(struct gf_conn *conn, uint32_t seat, const char *why)
{
    gf_resp_put_number(push(conn, "no", 2), seat);
    gf_resp_put_word(&conn->out, gf_bytes_of(why));
}

static void shared_tell(const struct gf_registrar *registrar, struct caller *caller,
                        struct gf_shared_list *list)
{
    struct gf_chain chain = {0};
    struct gf_saver saver = {.chain = &chain};
    struct gf_buf whole = {0};

    gf_save_u64(&saver, gf_shared_list_version(caller->shared));
    if (caller->shared && gf_view_has_version(&registrar->worker->view, 4) &&
        gf_shared_list_save_change(caller->shared, list, &saver)) {
        gf_resp_put_chain(push(caller->conn, "change", 1), &chain);
    } else {
        gf_shared_list_format(list, &whole);
        gf_resp_put_word(push(caller->conn, "shared", 1), gf_buf_bytes(&whole));
    }
    gf_shared_list_set(&caller->shared, list);
    gf_chain_clear(&chain);
    gf_buf_deinit(&whole);
}

static void caller_tell(const struct gf_registrar *registrar, struct caller *caller)
{
    const struct state *committed = &registrar->committed;

    if (!gf_conn_is_open(caller->conn))
        return;
    if (caller->shared_version < committed->shared_version)
        shared_tell(registrar, caller, committed->shared);
    if (caller->map_version < committed->version)
        gf_resp_put_word(push(caller->conn, "map", 1), gf_buf_bytes(&committed->map));
    caller->shared_version = committed->shared_version;
    caller->map_version = committed->version;
    if (caller->position != 0 && caller->position <= registrar->settled &&
        caller->version <= committed->version) {
        gf_resp_put_number(push(caller->conn, "lease", 3), caller->asked_ns);
        gf_resp_put_number(&caller->conn->out, registrar->wave);
        gf_resp_put_number(&caller->conn->out, gf_twins_several_call(registrar->worker->peers));
        caller->position = 0;
    }
}

static struct caller *caller_find(struct gf_registrar *registrar, struct gf_conn *conn,
                                  const struct gf_beat *beat)
{
    struct caller *caller = NULL;

    while ((caller = caller_next(registrar, caller))) {
        if (caller->conn == conn)
            return caller;
    }
    caller = gf_alloc(GF_MEMORY_OTHER, sizeof(*caller));
    *caller = (struct caller){.conn = conn,
                              .life = beat->node.life,
                              .map_version = beat->map_version,
                              .shared_version = beat->shared_version};
    gf_list_push_back(&registrar->callers, &caller->link);
    gf_conn_pin(conn);
    return caller;
}

static void caller_destroy(struct caller *caller)
{
    gf_conn_close(caller->conn, false);
    gf_conn_unpin(caller->conn);
    gf_list_remove(&caller->link);
    gf_shared_list_set(&caller->shared, NULL);
    gf_free(GF_MEMORY_OTHER, caller);
}

/* ---- beats ----------------------------------------------------------------------------------- */

static void node_remove(struct gf_registrar *registrar, uint16_t number, const char *why)
{
    const char *name = registrar->next.nodes[number].name;
    uint32_t count = gf_cluster_map_owned(&registrar->next, number);

    if (count > 0)
        gf_log_line(GF_LOG_WARNING, "cluster: %s %s; %u partitions %s", name, why, count,
                    registrar->next.copies_count > 0 ? "get other leaders"
                                                     : "begin empty elsewhere");
    else
        gf_log_line(GF_LOG_NOTICE, "cluster: %s %s; it had no partitions", name, why);
    gf_cluster_map_remove(change(registrar), number);
}

/* With copies, no lease has to run out first: the groups refuse a former owner. */
static bool is_lost(const struct gf_registrar *registrar, uint16_t number,
                    uint32_t silence_timeouts)
{
    uint64_t heard_ns = registrar->heard_ns[number];

    if (registrar->next.copies_count == 0)
        return gf_registrar_is_unheard(registrar, number,
                                       registrar->has_hung_up[number] ? GF_LEASE_TIMEOUTS
                                                                      : silence_timeouts);
    return registrar->next.nodes[number].life == 0 ||
           gf_registrar_is_unheard(registrar, number, OWNER_TIMEOUTS) ||
           (registrar->has_hung_up[number] &&
            registrar->worker->core->now_ns >
                heard_ns + gf_directory_timeouts_ns(registrar->worker, 3) / 4);
}

static bool has_other_name(const struct gf_cluster_map *map, uint16_t number,
                           const struct gf_map_node *node)
{
    for (uint16_t i = 0; i < map->nodes_count; i++) {
        if (i != number &&
            (map->nodes[i].life == node->life || (node->id != 0 && map->nodes[i].id == node->id)))
            return true;
    }
    return false;
}

static const char *taken_name_explain(const struct gf_registrar *registrar, uint16_t holder,
                                      const struct gf_map_node *node)
{
    uint64_t beat_ns = registrar->beat_ns[holder];

    if (node->id != 0 && node->id == registrar->next.nodes[holder].id &&
        beat_ns != registrar->since_ns &&
        registrar->worker->core->now_ns <= beat_ns + GF_DUPLICATE_HEARD_NS)
        return GF_DUPLICATE_REFUSAL;
    return "a node of this name still has a lease; each node needs a name of its own";
}

/* Returns NULL, or why the node is not in the map. */
static const char *node_enter(struct gf_registrar *registrar, const struct gf_map_node *node)
{
    uint16_t number = gf_cluster_map_find(&registrar->next, node->name);
    bool was_cut_off = number != GF_NO_NODE && registrar->next.nodes[number].cut_life != 0;

    if (number != GF_NO_NODE && registrar->next.nodes[number].life == node->life)
        return NULL;
    if (gf_map_relocation_awaits(&registrar->next, node)) {
        gf_map_relocation_rename(change(registrar), node);
        number = gf_cluster_map_find(&registrar->next, node->name);
    }
    if (has_other_name(&registrar->next, number, node))
        return "it has changed its name";
    if ((node->id != 0) != (registrar->next.copies_count > 0))
        return "it differs from the cluster in whether it keeps logs";
    if (number != GF_NO_NODE && !is_lost(registrar, number, GF_LEASE_TIMEOUTS))
        return taken_name_explain(registrar, number, node);
    if (!gf_cluster_map_add(change(registrar), node))
        return "the cluster has as many nodes as it can have";
    gf_log_line(GF_LOG_NOTICE, "cluster: %s %s", node->name,
                number == GF_NO_NODE ? "joins"
                : was_cut_off        ? "is back"
                : node->id != 0      ? "is up"
                                     : "has restarted, and its partitions are empty");
    return NULL;
}

static bool nodes_differ(const struct gf_map_node *a, const struct gf_map_node *b)
{
    return strcmp(a->ip, b->ip) != 0 || strcmp(a->announced, b->announced) != 0 ||
           a->client_port != b->client_port || a->is_leaving != b->is_leaving ||
           a->is_loading != b->is_loading || a->is_full != b->is_full ||
           a->is_broken != b->is_broken || a->has_full_disk != b->has_full_disk ||
           a->has_full_memory != b->has_full_memory || a->lacks_index_room != b->lacks_index_room;
}

/* It counts only if the node has the partition's latest wish. */
static void agreement_take(struct gf_registrar *registrar, uint16_t number,
                           const struct gf_agreement *it)
{
    const struct gf_map_copies *copies = &registrar->next.partitions[it->partition].copies;

    if (it->change != copies->change || copies->count == 0)
        return;
    if (it->change != 0)
        gf_cluster_map_agree(change(registrar), it->partition, it->index, it->term);
    else if (it->index == copies->agreed_index && it->term == copies->agreed_term)
        gf_cluster_map_reopen(change(registrar), it->partition, number);
}

/* A beat tells of the node's file. One from before the order proves nothing: the node may yet act
 * on an earlier map. */
static void drain_take(struct gf_registrar *registrar, uint16_t number, const struct gf_beat *beat)
{
    const struct gf_map_node *node = &registrar->next.nodes[number];
    const struct gf_drain_order *order = gf_map_drains_find(&registrar->next, node);
    bool is_stored = beat->node.is_drained == node->is_drained;

    if (!order && !is_stored)
        gf_map_drains_add(change(registrar), node);
    else if (order && is_stored && beat->map_version >= order->since)
        gf_map_drains_remove(change(registrar), node);
}

/* Only the owner of a restore's key knows whether it is there. */
static void partial_take(struct gf_registrar *registrar, uint16_t number,
                         const struct gf_beat *beat)
{
    const struct gf_cluster_map *map = &registrar->next;
    const struct gf_map_partition *it = &map->partitions[gf_partial_partition(registrar->worker)];
    bool is_partial = beat->flags & GF_NODE_PARTIAL;

    if (it->owner == number && beat->map_version >= it->since && is_partial != map->is_partial)
        change(registrar)->is_partial = is_partial;
}

static void beat_take(struct gf_registrar *registrar, uint16_t number, struct gf_beat *beat)
{
    const struct gf_map_partition *handed = &registrar->next.partitions[beat->handed_partition];

    registrar->heard_ns[number] = gf_core_clock_ns(registrar->worker->core);
    registrar->beat_ns[number] = registrar->heard_ns[number];
    registrar->has_hung_up[number] = false;
    gf_rooms_hear(&registrar->rooms, &registrar->next, number, &beat->memory, beat->holdings);
    gf_balancing_hear(registrar, number, beat);
    gf_releases_hear(&registrar->releases, number, beat, registrar->heard_ns[number]);
    drain_take(registrar, number, beat);
    partial_take(registrar, number, beat);
    beat->node.is_drained = registrar->next.nodes[number].is_drained;
    beat->node.id = registrar->next.nodes[number].id;
    beat->node.is_given_up = registrar->next.nodes[number].is_given_up;
    beat->node.is_leaving |= registrar->next.nodes[number].is_leaving;
    if (!registrar->asks_to_stop[number])
        registrar->asked_ns[number] = registrar->heard_ns[number];
    registrar->asks_to_stop[number] = beat->asks_to_stop && registrar->next.copies_count > 0;
    if (beat->deposed_version != 0 && beat->deposed_version >= registrar->next.loss_version &&
        beat->deposed_version <= registrar->committed.version) {
        struct gf_cluster_map *map = change(registrar);

        map->loss_version = map->version;
    }
    registrar->waves[number] = beat->wave;
    for (uint32_t i = 0; i < beat->agreements_count; i++)
        agreement_take(registrar, number, &beat->agreements[i]);
    if (nodes_differ(&registrar->next.nodes[number], &beat->node))
        change(registrar)->nodes[number] = beat->node;
    if (beat->handed != 0 && handed->move == beat->handed && handed->owner == number)
        gf_cluster_map_hand_over(change(registrar), beat->handed_partition);
}

/* One node that misses the leader is given up. For several, it is cheaper to give up the leader. */
static void strays_take(struct gf_registrar *registrar, const struct gf_beat *beat)
{
    uint32_t seat = gf_map_voters_find(&registrar->next.voters, beat->node.name);

    if (beat->has_strays && seat != GF_NO_SEAT &&
        gf_registrar_is_past(registrar, registrar->since_ns, TENURE_TIMEOUTS))
        gf_map_group_yield(registrar->worker, 1u << seat);
}

/* A lease that waits for its confirmation is not put off by a later beat. */
static void lease_ask(struct gf_registrar *registrar, struct caller *caller,
                      const struct gf_beat *beat)
{
    caller->shared_run = beat->shared_version;
    if (caller->position != 0)
        return;
    caller->asked_ns = beat->asked_ns;
    caller->version = registrar->next.version;
    caller->position = gf_map_group_ask(registrar->worker);
}

/* Returns whether the node is cut off, and stays out. A new leader has to hear of the cuts
 * first. */
static bool cuts_take(struct gf_registrar *registrar, const struct gf_beat *beat)
{
    const struct gf_cluster_map *map = &registrar->next;
    uint16_t number = gf_cluster_map_find_any_life(map, beat->node.life);

    if (number == GF_NO_NODE)
        return false;
    registrar->beat_ns[number] = registrar->worker->core->now_ns;
    gf_cuts_tell(&registrar->cuts, map, number, &beat->missed, registrar->beat_ns[number]);
    return map->nodes[number].cut_life != 0 &&
           (map->nodes[number].life != 0 || gf_cuts_keep_out(&registrar->cuts, map, number) ||
            !gf_registrar_is_past(registrar, registrar->since_ns, 2 * GF_LEASE_TIMEOUTS));
}

void gf_registrar_beat(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    struct gf_worker *worker = conn->worker;
    struct gf_registrar *registrar = worker->nodes->registrar;
    struct gf_beat beat;
    const char *why;

    if (count != 2 || !gf_beat_parse(&beat, words[1], worker->server->router.partitions_count)) {
        gf_served_refuse(conn);
    } else if (!registrar) {
        gf_strays_note(worker, beat.node.life);
        refuse(conn, gf_map_group_leader(worker), gf_map_recovery_hear(worker, &beat));
    } else if (beat.speaks < registrar->next.cluster_version) {
        refuse(conn, gf_map_group_leader(worker),
               beat.speaks < GF_RELEASE_OLDEST ? "its release is too old; " GF_RELEASE_ADVICE
                                               : "its release is too old for the cluster");
    } else if (beat.is_gone) {
        uint16_t number = gf_cluster_map_find_life(&registrar->next, beat.node.life);

        if (number != GF_NO_NODE)
            node_remove(registrar, number, "has stopped");
        caller_tell(registrar, caller_find(registrar, conn, &beat));
    } else if (cuts_take(registrar, &beat) || gf_probation_keeps_out(registrar, &beat.node)) {
        struct caller *caller = caller_find(registrar, conn, &beat);

        caller->shared_run = beat.shared_version;
        caller_tell(registrar, caller);
        (void)push(conn, "out", 0);
    } else if ((why = node_enter(registrar, &beat.node))) {
        refuse(conn, gf_map_group_leader(worker), why);
    } else {
        beat_take(registrar, gf_cluster_map_find_life(&registrar->next, beat.node.life), &beat);
        lease_ask(registrar, caller_find(registrar, conn, &beat), &beat);
        strays_take(registrar, &beat);
    }
    if (registrar)
        gf_registrar_log(registrar);
}

void gf_registrar_settled(struct gf_worker *worker, uint64_t position)
{
    struct gf_registrar *registrar = worker->nodes->registrar;
    struct caller *caller = NULL;

    registrar->settled = position;
    if (registrar->logged_position != 0 && registrar->logged_position <= position) {
        struct state older = registrar->committed;

        registrar->committed = registrar->logged;
        registrar->logged = older;
        registrar->logged_position = 0;
        if (older.shared_version != registrar->committed.shared_version)
            registrar->committed_ns = worker->core->now_ns;
    }
    while ((caller = caller_next(registrar, caller)))
        caller_tell(registrar, caller);
    gf_registrar_log(registrar);
}

/* ---- each tick ------------------------------------------------------------------------------- */

static void callers_look(struct gf_registrar *registrar)
{
    for (struct caller *caller = caller_next(registrar, NULL), *next; caller; caller = next) {
        uint16_t number = gf_cluster_map_find_life(&registrar->next, caller->life);

        next = caller_next(registrar, caller);
        if (gf_conn_is_open(caller->conn))
            continue;
        if (number != GF_NO_NODE)
            registrar->has_hung_up[number] = true;
        caller_destroy(caller);
    }
}

static void absence_look(struct gf_registrar *registrar, uint16_t number)
{
    const struct gf_map_node *node = &registrar->next.nodes[number];
    uint64_t limit_ns = registrar->worker->settings.cluster_replace_after * UINT64_C(1000000000);

    if (node->life != 0 || node->id == 0 || node->is_given_up || limit_ns == 0 ||
        registrar->worker->core->now_ns < registrar->heard_ns[number] + limit_ns)
        return;
    gf_log_line(GF_LOG_WARNING, "cluster: %s stays away, so its copies are replaced", node->name);
    change(registrar)->nodes[number].is_given_up = true;
}

static void silence_excuse(struct gf_registrar *registrar, uint16_t number)
{
    uint64_t heard_ns = registrar->heard_ns[number], now_ns = registrar->worker->core->now_ns;
    uint64_t from_ns = heard_ns > registrar->tick_ns ? heard_ns : registrar->tick_ns;

    registrar->heard_ns[number] += now_ns > from_ns ? now_ns - from_ns : 0;
}

/* A node that died with the former leader has closed no connection to this one. */
static void stranger_look(struct gf_registrar *registrar, uint16_t number)
{
    uint64_t life = registrar->next.nodes[number].life;

    if (life == 0 || registrar->heard_ns[number] != registrar->since_ns)
        return;
    gf_reach_suspect(registrar->worker, life);
    registrar->has_hung_up[number] |= gf_reach_is_refused(registrar->worker, life);
}

/* A node that is silent here too is no case of a cut. */
static void silence_look(struct gf_registrar *registrar, uint16_t number)
{
    const struct gf_map_node *node = &registrar->next.nodes[number];

    if (gf_registrar_is_past(registrar, registrar->beat_ns[number], GF_LEASE_TIMEOUTS))
        gf_cuts_excuse(&registrar->cuts, number, registrar->worker->core->now_ns);
    if (node->life == 0 && node->cut_life != 0 &&
        gf_registrar_is_past(registrar, registrar->beat_ns[number], GF_SILENCE_TIMEOUTS)) {
        change(registrar)->nodes[number].cut_life = 0;
        gf_cluster_map_remove(&registrar->next, number);
    }
}

/* The victim counts as hung up, so it is lost when its lease has run out. */
static void cuts_look(struct gf_registrar *registrar)
{
    uint64_t limit_ns = gf_directory_timeouts_ns(registrar->worker, CUT_TIMEOUTS);
    uint64_t now_ns = registrar->worker->core->now_ns;
    uint16_t number = gf_cuts_victim(&registrar->cuts, &registrar->next,
                                     now_ns > limit_ns ? now_ns - limit_ns : 0);
    struct gf_map_node *node = number != GF_NO_NODE ? &registrar->next.nodes[number] : NULL;

    if (!node)
        return;
    if (node->life == registrar->next.leader_life) {
        gf_map_group_yield(registrar->worker, UINT32_MAX);
        return;
    }
    gf_log_line(GF_LOG_WARNING, "cluster: %s is cut off from some nodes, and gets no more lease",
                node->name);
    change(registrar)->nodes[number].cut_life = node->life;
    registrar->has_hung_up[number] = true;
}

/* The permission waits until all nodes that were signaled together have asked. */
static void departure_look(struct gf_registrar *registrar, uint16_t number)
{
    const struct gf_cluster_map *map = &registrar->next;
    const struct gf_map_node *node = &map->nodes[number];

    if (!registrar->asks_to_stop[number] || !gf_map_node_stays(node))
        return;
    if (!node->is_given_up && gf_majority_shrinks(map, registrar->asks_to_stop)) {
        gf_log_line(GF_LOG_NOTICE,
                    "cluster: %s stops together with others, so its copies move first", node->name);
        change(registrar)->nodes[number].is_given_up = true;
    } else if (gf_registrar_is_past(registrar, registrar->asked_ns[number], 1) &&
               gf_majority_can_spare(map, registrar->asks_to_stop, number)) {
        change(registrar)->nodes[number].is_leaving = true;
    }
}

bool gf_registrar_has_caller(const struct gf_conn *conn)
{
    const struct gf_registrar *registrar = conn->worker->nodes->registrar;
    const struct caller *caller = NULL;

    while (registrar && (caller = caller_next(registrar, caller)) && caller->conn != conn)
        continue;
    return caller != NULL;
}

void gf_registrar_tick(struct gf_worker *worker)
{
    struct gf_registrar *registrar = worker->nodes->registrar;

    callers_look(registrar);
    for (uint16_t number = 0; number < registrar->next.nodes_count; number++) {
        if (gf_lines_excuse(worker, &registrar->next.nodes[number], registrar->beat_ns[number]))
            silence_excuse(registrar, number);
        stranger_look(registrar, number);
        if (registrar->next.nodes[number].life != 0 &&
            is_lost(registrar, number, GF_SILENCE_TIMEOUTS)) {
            gf_probation_begin(registrar, &registrar->next.nodes[number]);
            node_remove(registrar, number, "is lost");
        }
        absence_look(registrar, number);
        silence_look(registrar, number);
        departure_look(registrar, number);
    }
    registrar->tick_ns = worker->core->now_ns;
    cuts_look(registrar);
    if (gf_voters_judge(worker, &registrar->next))
        (void)change(registrar);
    if (gf_map_rebuild_judge(&registrar->next, registrar->rooms.holdings))
        (void)change(registrar);
    if ((gf_rooms_tick(&registrar->rooms, &registrar->next) &&
         gf_planner_has_work(&registrar->next, worker->directory->routers)) ||
        gf_releases_judge(&registrar->releases, &registrar->next, worker))
        (void)change(registrar);
    gf_balancing_tick(registrar);
    registrar->wave += gf_wave_has_passed(&registrar->next, registrar->waves, registrar->wave);
    gf_registrar_log(registrar);
}

/* ---- start and end --------------------------------------------------------------------------- */

/* All logs begin with the founders as their members. */
static void copies_found(struct gf_registrar *registrar, const struct gf_membership *membership)
{
    struct gf_map_node founders[GF_SEATS_MAX];

    for (uint32_t seat = 0; seat < membership->list.count; seat++) {
        founders[seat] = (struct gf_map_node){.id = membership->charter.founders[seat], .cores = 1};
        snprintf(founders[seat].name, sizeof(founders[seat].name), "%s",
                 membership->list.seats[seat].text);
    }
    gf_cluster_map_found(change(registrar), membership->copies, founders,
                         (uint8_t)membership->list.count);
}

bool gf_registrar_start(struct gf_worker *worker, struct gf_bytes map,
                        struct gf_shared_list *shared, uint64_t term)
{
    struct gf_registrar *registrar = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*registrar));
    uint32_t partitions_count = worker->server->router.partitions_count;
    const struct gf_membership *own = &worker->peers->membership;
    bool has_relocated;

    worker->nodes->registrar = registrar;
    registrar->worker = worker;
    registrar->term = term;
    registrar->since_ns = gf_core_clock_ns(worker->core);
    gf_list_init(&registrar->callers);
    gf_cluster_map_init(&registrar->next, partitions_count);
    if (map.size > 0 && !gf_cluster_map_parse(&registrar->next, map, partitions_count))
        return false;
    gf_shared_list_set(&registrar->next_shared, shared);
    state_take(&registrar->committed, registrar);
    registrar->wave = term << 32;
    has_relocated = gf_relocation_is_between(registrar->next.voters.since, own->voters_since);
    gf_map_recovery_amend(worker, &registrar->next, term);
    if (registrar->next.version == 0 && worker->nodes->copies)
        copies_found(registrar, &worker->server->identity->membership);
    if (has_relocated) {
        gf_map_relocation_begin(change(registrar), own);
        registrar->committed.version = 0; /* no node may get the former addresses */
    }
    for (uint32_t number = 0; number < registrar->next.nodes_count; number++) {
        registrar->heard_ns[number] = registrar->since_ns;
        registrar->beat_ns[number] = registrar->since_ns;
        registrar->has_hung_up[number] =
            gf_peers_has_hung_up(worker, registrar->next.nodes[number].name);
    }
    change(registrar)->leader_life = worker->server->identity->life;
    gf_registrar_log(registrar);
    return true;
}

void gf_registrar_stop(struct gf_worker *worker)
{
    struct gf_registrar *registrar = worker->nodes->registrar;

    worker->nodes->registrar = NULL;
    while (!gf_list_empty(&registrar->callers))
        caller_destroy(caller_next(registrar, NULL));
    gf_cluster_map_deinit(&registrar->next);
    gf_cuts_deinit(&registrar->cuts);
    gf_releases_deinit(&registrar->releases);
    gf_traffic_deinit(&registrar->balancing.traffic);
    gf_rooms_deinit(&registrar->rooms);
    gf_shared_list_set(&registrar->next_shared, NULL);
    gf_buf_deinit(&registrar->logged.map);
    gf_shared_list_set(&registrar->logged.shared, NULL);
    gf_buf_deinit(&registrar->committed.map);
    gf_shared_list_set(&registrar->committed.shared, NULL);
    gf_free(GF_MEMORY_OTHER, registrar);
}
