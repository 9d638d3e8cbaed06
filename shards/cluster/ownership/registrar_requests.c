/* What operators ask of the map's leader. See registrar.h. */
#include "shards/cluster/ownership/registrar.h"

#include "shards/base/placement/directory.h"
#include "shards/base/placement/majority.h"
#include "shards/base/placement/map_drains.h"
#include "shards/base/placement/planner_pins.h"
#include "shards/base/placement/shared_list.h"
#include "shards/base/placement/waits.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/ownership/map_rebuild.h"
#include "shards/cluster/ownership/registrar_state.h"
#include "shards/cluster/ownership/state.h"
#include "shards/cluster/ownership/voters.h"
#include "shards/server.h"
#include "shards/worker.h"

#define RECOVER_TIMEOUTS 6u /* of silence, until a node may count as lost for good */
#define SHARING_TIMEOUTS 4u /* for a connected node to run a shared command */

/* As its beats name it; 0 in a cache, and while the seat has its predecessor's. */
static uint64_t voter_id(const struct gf_cluster_map *map, const char *name)
{
    uint32_t seat = gf_map_voters_find(&map->voters, name);
    uint64_t id;

    GF_ASSERT(seat != GF_NO_SEAT);
    id = map->voters.seats[seat].id;
    return map->copies_count > 0 && id != map->voters.leaver.id ? id : 0;
}

/* A cache knows only the name of a voter that is down. Its drain takes just the vote, because an
 * order would also drain a new node of that name. */
static enum gf_wish_result absent_voter_drain(struct gf_cluster_map *map,
                                              const struct gf_wish *wish)
{
    struct gf_map_node node = {.is_drained = wish->kind == GF_WISH_DRAIN};

    if (!gf_voters_drain(map, wish))
        return GF_WISH_NO_NODE;
    GF_ASSERT(wish->subject.size < sizeof(node.name));
    memcpy(node.name, wish->subject.data, wish->subject.size);
    node.id = voter_id(map, node.name);
    if (node.id != 0 || !node.is_drained || gf_map_drains_find(map, &node))
        gf_map_drains_add(map, &node);
    return GF_WISH_WAITS;
}

/* GF_NO_NODE: the map has none of this name. */
static uint16_t node_named(const struct gf_cluster_map *map, struct gf_bytes name)
{
    for (uint16_t i = 0; i < map->nodes_count; i++) {
        if (gf_map_node_exists(&map->nodes[i]) &&
            gf_bytes_equal(name, gf_bytes_of(map->nodes[i].name)))
            return i;
    }
    return GF_NO_NODE;
}

static enum gf_wish_result drain_set(struct gf_registrar *registrar, const struct gf_wish *wish)
{
    const struct gf_cluster_map *map = &registrar->next;
    uint16_t number = node_named(map, wish->subject);
    uint32_t takers_count = 0;

    for (uint16_t i = 0; i < map->nodes_count; i++)
        takers_count += i != number && gf_map_node_takes(&map->nodes[i]);
    if (number == GF_NO_NODE)
        return absent_voter_drain(change(registrar), wish);
    if (wish->kind == GF_WISH_DRAIN && !map->nodes[number].is_drained) {
        enum gf_room_verdict room = gf_rooms_judge_drain(&registrar->rooms, map, number);

        if (takers_count < map->copies_count)
            return GF_WISH_FEW_NODES;
        if (takers_count == 0)
            return GF_WISH_LAST_NODE;
        if (room != GF_ROOM_ENOUGH)
            return room == GF_ROOM_LACKS_DISK ? GF_WISH_NO_DISK : GF_WISH_NO_ROOM;
    }
    gf_log_line(GF_LOG_NOTICE, "cluster: %s %s", map->nodes[number].name,
                wish->kind == GF_WISH_DRAIN ? "is drained" : "takes partitions again");
    change(registrar)->nodes[number].is_drained = wish->kind == GF_WISH_DRAIN;
    gf_map_drains_add(change(registrar), &map->nodes[number]);
    return GF_WISH_WAITS;
}

/* A new leader knows no sizes until it has heard the nodes. */
static bool is_early_to_judge(const struct gf_registrar *registrar)
{
    for (uint16_t i = 0; i < registrar->next.nodes_count; i++) {
        uint64_t life = registrar->next.nodes[i].life;

        if (life != 0 && registrar->rooms.lives[i] != life)
            return !gf_registrar_is_past(registrar, registrar->since_ns, GF_LEASE_TIMEOUTS);
    }
    return false;
}

static enum gf_wish_result pin_set(struct gf_registrar *registrar, const struct gf_wish *wish)
{
    const struct gf_cluster_map *map = &registrar->next;
    uint16_t to = node_named(map, wish->request);
    uint64_t number;
    uint32_t id;

    if (map->cluster_version < GF_MAP_VERSIONED)
        return GF_WISH_TOO_OLD;
    if (!gf_bytes_parse_u64(wish->subject, &number) || number >= map->partitions_count)
        return GF_WISH_NO_NODE; /* the asker has checked it */
    id = (uint32_t)number;
    if (wish->kind == GF_WISH_RELEASE) {
        gf_log_line(GF_LOG_NOTICE, "cluster: partition %u is released", id);
        gf_pin_end(change(registrar), id);
        return GF_WISH_WAITS;
    }
    if (to == GF_NO_NODE)
        return GF_WISH_NO_NODE;
    if (!gf_pin_may_serve(&map->nodes[to]))
        return GF_WISH_UNFIT;
    if (map->copies_count > 0 && gf_majority_is_lost(map, id))
        return GF_WISH_NO_MAJORITY;
    if (gf_rooms_judge(&registrar->rooms, &registrar->next)) /* a beat may have cleared verdicts */
        (void)change(registrar);
    if (map->partitions[id].target != to && !gf_pin_has_room(map, id, to))
        return GF_WISH_NO_FIT;
    gf_log_line(GF_LOG_NOTICE, "cluster: partition %u is pinned to %s", id, map->nodes[to].name);
    change(registrar)->partitions[id].pin =
        (struct gf_map_pin){.cause = GF_PIN_OPERATOR, .node = to};
    return GF_WISH_WAITS;
}

static bool is_to_recover(const struct gf_cluster_map *map, const struct gf_wish *wish, uint32_t id)
{
    uint64_t only;

    return gf_majority_is_lost(map, id) &&
           (!gf_bytes_parse_u64(wish->subject, &only) || only == id);
}

/* A node that has just gone may be restarting, and one that runs may not have found this leader, or
 * may still read its logs. */
static bool is_early_to_recover(const struct gf_registrar *registrar, const struct gf_wish *wish)
{
    uint16_t latest;

    for (uint32_t id = 0; id < registrar->next.partitions_count; id++) {
        if (is_to_recover(&registrar->next, wish, id) &&
            !gf_holdings_find_latest(registrar->rooms.holdings, &registrar->next, id, &latest))
            return true;
    }
    for (uint16_t i = 0; i < registrar->next.nodes_count; i++) {
        const struct gf_map_node *node = &registrar->next.nodes[i];

        if (node->id != 0 && node->life == 0 &&
            !gf_registrar_is_unheard(registrar, i, RECOVER_TIMEOUTS))
            return true;
    }
    return !gf_registrar_is_past(registrar, registrar->since_ns, RECOVER_TIMEOUTS) ||
           gf_map_rebuild_waits(&registrar->next, registrar->rooms.holdings);
}

static enum gf_wish_result recover(struct gf_registrar *registrar, const struct gf_wish *wish)
{
    const struct gf_cluster_map *map = &registrar->next;
    uint16_t self = gf_cluster_map_find_life(map, map->leader_life);
    enum gf_wish_result result = GF_WISH_NOT_LOST;

    for (uint32_t id = 0; id < map->partitions_count && self != GF_NO_NODE; id++) {
        bool has_survivor = gf_majority_survivor(map, id) != GF_NO_NODE;
        uint16_t latest;

        if (!is_to_recover(map, wish, id) ||
            !gf_holdings_find_latest(registrar->rooms.holdings, map, id, &latest))
            continue;
        gf_majority_recover(change(registrar), id, latest != GF_NO_NODE ? latest : self);
        gf_log_line(GF_LOG_WARNING,
                    "cluster: partition %u is recovered on %s: %s, and writes over several "
                    "partitions may be torn",
                    id, map->nodes[map->partitions[id].owner].name,
                    has_survivor ? "its last writes may be lost" : "no whole copy of it is left");
        result = GF_WISH_WAITS;
    }
    return result;
}

static bool shares(const struct gf_wish *wish)
{
    return wish->kind == GF_WISH_SHARE || wish->kind == GF_WISH_PATCH;
}

static enum gf_wish_result share(struct gf_registrar *registrar, const struct gf_wish *wish)
{
    struct gf_shared_command command = {change(registrar)->version, wish->subject, wish->request};
    enum gf_wish_result result = GF_WISH_WAITS;
    struct gf_shared_list *list = NULL;

    gf_shared_list_set(&list, registrar->next_shared);
    if (wish->kind == GF_WISH_PATCH) {
        if (!gf_shared_list_patch(&list, &command, wish->known_version))
            result = GF_WISH_MISFIT;
    } else if (gf_shared_list_overtakes(list, &command, wish->known_version)) {
        result = GF_WISH_OVERTAKEN;
    } else {
        gf_shared_list_put(&list, &command);
    }
    if (result == GF_WISH_WAITS && list->size > GF_SHARED_SIZE_MAX)
        result = GF_WISH_TOO_LARGE;
    if (result == GF_WISH_WAITS)
        gf_shared_list_set(&registrar->next_shared, list);
    gf_shared_list_set(&list, NULL);
    return result;
}

/* A node may serve by an earlier lease, such as a former leader's, before it calls here. */
static bool serves_unconnected(const struct gf_registrar *registrar, uint16_t number)
{
    uint64_t life = registrar->next.nodes[number].life;
    const struct caller *caller = NULL;

    while ((caller = caller_next(registrar, caller))) {
        if (caller->life == life && gf_conn_is_open(caller->conn))
            return false;
    }
    return life != 0 && !gf_registrar_is_unheard(registrar, number, GF_LEASE_TIMEOUTS);
}

static bool is_done(const struct gf_registrar *registrar, const struct gf_wish *wish)
{
    const struct caller *caller = NULL;

    if (registrar->committed.version < wish->version)
        return false;
    while (shares(wish) && (caller = caller_next(registrar, caller))) {
        if (caller->shared_run < wish->version && gf_conn_is_open(caller->conn))
            return gf_registrar_is_past(registrar, registrar->committed_ns, SHARING_TIMEOUTS);
    }
    for (uint16_t i = 0; shares(wish) && i < registrar->next.nodes_count; i++) {
        if (serves_unconnected(registrar, i))
            return gf_registrar_is_past(registrar, registrar->committed_ns, SHARING_TIMEOUTS);
    }
    return true;
}

void gf_registrar_explain(struct gf_worker *worker, struct gf_buf *text)
{
    const struct gf_registrar *registrar = worker->nodes->registrar;
    struct gf_buf advice = {0};

    if (!registrar || is_early_to_judge(registrar))
        return;
    gf_waits_write(&registrar->next, registrar->asks_to_stop, text);
    if (gf_waits_advise(&registrar->next, &advice))
        gf_text_format(text, "advice:text=%.*s\r\n", (int)advice.size, advice.data);
    gf_buf_deinit(&advice);
}

enum gf_wish_result gf_registrar_wish(struct gf_worker *worker, struct gf_wish *wish)
{
    struct gf_registrar *registrar = worker->nodes->registrar;
    enum gf_wish_result result;

    if (!registrar)
        return GF_WISH_WAITS;
    if (wish->term == registrar->term)
        return is_done(registrar, wish) ? GF_WISH_DONE : GF_WISH_WAITS;
    if (wish->kind == GF_WISH_RECOVER && is_early_to_recover(registrar, wish))
        return GF_WISH_WAITS;
    if ((wish->kind == GF_WISH_MOVE || wish->kind == GF_WISH_DRAIN) && is_early_to_judge(registrar))
        return GF_WISH_WAITS;
    if (wish->kind == GF_WISH_RECOVER)
        result = recover(registrar, wish);
    else if (wish->kind == GF_WISH_MOVE || wish->kind == GF_WISH_RELEASE)
        result = pin_set(registrar, wish);
    else
        result = shares(wish) ? share(registrar, wish) : drain_set(registrar, wish);
    wish->term = registrar->term;
    wish->version = registrar->next.version;
    gf_registrar_log(registrar);
    return result;
}
