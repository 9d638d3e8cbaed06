/* The groups of one core follow the directory. See copies.h. */
#include "shards/cluster/ownership/copies.h"

#include "core/alloc.h"
#include "raft/quiet.h"
#include "raft/spread.h"
#include "shards/base/placement/directory.h"
#include "shards/base/placement/majority.h"
#include "shards/cluster/ownership/inheritance.h"
#include "shards/cluster/ownership/ownership.h"
#include "shards/cluster/ownership/registrar.h"
#include "shards/cluster/ownership/state.h"
#include "shards/cluster/peers/carrier.h"
#include "shards/cluster/peers/identity.h"
#include "shards/server.h"
#include "shards/storage/log/replay_joint.h"
#include "shards/storage/memory/shortage.h"
#include "shards/worker.h"

#define ALONE_TIMEOUTS 2u /* election timeouts for which a served group may lack its majority */

/* What the last look at a partition has found. */
struct copy {
    bool was_current; /* at some time since the map last gave this node a copy */
    bool is_loaded;   /* as in gf_copies_report.loaded_count */
};

struct gf_copies {
    const char *loss;
    bool gives_up;      /* as in the last order */
    uint64_t quorum_ns; /* when all served groups last had a majority */
    struct gf_tenure_watch watch;
    uint64_t deposed_version;
    uint64_t wishes_count;
    uint64_t rest_end_ns; /* no pause begins before; what has bounced off the last gets its turn */
    uint64_t move;        /* that `wish` is for */
    struct gf_pause_wish wish;
    struct gf_wave_core wave;
    uint32_t loaded_count;
    struct copy partitions[];
};

/* ---- wishes ---------------------------------------------------------------------------------- */

static uint64_t id_of(const struct gf_cluster_map *map, uint16_t node)
{
    return node != GF_NO_NODE ? map->nodes[node].id : 0;
}

static void wishes_pass_on(struct gf_worker *worker)
{
    const struct gf_cluster_map *map = &worker->directory->map;

    for (uint32_t i = 0; i < worker->owned_count; i++) {
        const struct gf_map_partition *it = &map->partitions[worker->owned[i]];
        struct gf_group_wish wish = {
            .leader = id_of(map, it->owner),
            .heir = id_of(map, it->target),
            .members_count = it->copies.count,
            .change = it->copies.change,
            .agreed_index = it->copies.change == 0 ? it->copies.agreed_index : 0,
            .agreed_term = it->copies.agreed_term,
        };

        for (uint32_t k = 0; k < it->copies.count; k++)
            wish.members[k] = id_of(map, it->copies.nodes[k]);
        if (it->copies.count == 1 && it->copies.lacking == 0 &&
            it->copies.nodes[0] == worker->directory->self)
            wish.recoveries = it->copies.recoveries;
        gf_group_wish(worker->durable.replicas, worker->owned[i], &wish);
    }
}

/* ---- handing over ---------------------------------------------------------------------------- */

static void hand_over_begin(struct gf_worker *worker, uint16_t id)
{
    struct gf_copies *copies = worker->nodes->copies;

    copies->move = worker->directory->map.partitions[id].move;
    copies->wish = (struct gf_pause_wish){
        .number = ++copies->wishes_count * GF_CORES_MAX + worker->core->id, .partition = id};
}

/* A partition that began to serve now might lock the keys of inherited parts. The hand-over would
 * close it, and then wait for those locks. */
bool gf_copies_may_begin(struct gf_worker *worker, uint16_t partition)
{
    const struct gf_pause_wish *wish = &worker->nodes->copies->wish;

    return (wish->number == 0 || wish->partition != partition) &&
           gf_inheritance_may_begin(worker, partition);
}

/* The map names the heir only when the partition's last entry is committed. */
static void hand_over_look(struct gf_worker *worker, const struct gf_pause_news *news)
{
    struct gf_copies *copies = worker->nodes->copies;
    struct gf_pause_wish *wish = &copies->wish;
    enum gf_serving_state state = worker->durable.serving->partitions[wish->partition].state;

    if (wish->number == 0)
        return;
    if (news->refused == wish->number)
        copies->rest_end_ns = worker->core->now_ns + gf_directory_timeouts_ns(worker, 1) / 10;
    if (worker->directory->map.partitions[wish->partition].move != copies->move ||
        news->refused == wish->number) {
        *wish = (struct gf_pause_wish){0};
        return;
    }
    if (wish->yields != 0 && state == GF_SERVING_FOLLOWED)
        wish->handed = copies->move;
    if (news->quiet == wish->number)
        wish->yields = copies->move;
}

/* ---- a deposed node -------------------------------------------------------------------------- */

/* What it waits for may be lost, or it has something here that the next leader will not know of. */
static bool is_involved(const struct gf_conn *conn)
{
    if (conn->session.is_circuit)
        return !gf_registrar_has_caller(conn);
    return conn->requests_count > 0 || gf_fence_has_output(conn) || gf_fence_has_state(conn);
}

static void tenure_follow(struct gf_worker *worker, enum gf_tenure tenure)
{
    static const struct gf_fence fence = {is_involved, "this node has lost a partition"};

    if (tenure == GF_TENURE_STEADY && !gf_carriers_have_map(worker->peers))
        gf_carriers_open_map(worker->peers);
    if (tenure == GF_TENURE_FREEZING)
        worker->nodes->copies->deposed_version = worker->directory->map.version;
    if (tenure == GF_TENURE_RESIGNING)
        worker->nodes->copies->loss = NULL;
    gf_tenure_follow(worker, tenure, &fence);
}

static const char *loss_find(struct gf_worker *worker, const struct gf_tenure_report *report,
                             bool lacks_quorum)
{
    struct gf_copies *copies = worker->nodes->copies;
    uint64_t now_ns = worker->core->now_ns;

    if (!lacks_quorum)
        copies->quorum_ns = now_ns;
    if (report->loss)
        return report->loss;
    if (now_ns > copies->quorum_ns + gf_directory_timeouts_ns(worker, ALONE_TIMEOUTS))
        return "one of its partitions has lost its majority";
    return report->is_stuck ? "no majority of disks takes its writes" : copies->loss;
}

void gf_copies_depose(struct gf_worker *worker, const char *why)
{
    worker->nodes->copies->loss = why;
    gf_ownership_poke(worker);
}

void gf_copies_note_undecided(struct gf_worker *worker)
{
    if (worker->nodes->copies->gives_up)
        worker->nodes->copies->loss = "it stops, and has an undecided write";
}

uint64_t gf_copies_deposed_version(const struct gf_worker *worker)
{
    return worker->nodes->copies->deposed_version;
}

uint64_t gf_copies_loss_version(const struct gf_worker *worker)
{
    uint64_t known = worker->directory->map.loss_version;
    uint64_t deposed = worker->nodes->copies->deposed_version;

    return deposed != 0 && deposed >= known ? deposed + 1 : known;
}

/* ---- each round ------------------------------------------------------------------------------ */

/* A new copy does not count while the one that it replaces still runs. Without a majority, a copy
 * cannot catch up. */
static bool is_behind(const struct gf_directory *directory, uint16_t id, bool is_current)
{
    const struct gf_map_copies *copies = &directory->map.partitions[id].copies;
    uint32_t place = gf_map_copies_find(copies, directory->self);

    if (place == copies->count || gf_majority_is_lost(&directory->map, id))
        return false;
    return copies->lacking >> place & 1 ? gf_majority_is_short(&directory->map, id) : !is_current;
}

static void agreement_report(struct gf_copies_report *report, uint16_t id,
                             const struct gf_map_copies *copies,
                             const struct gf_group_standing *standing)
{
    if (report->agreements_count == GF_AGREEMENTS_MAX)
        return;
    if (copies->change != 0 && standing->agrees)
        report->agreements[report->agreements_count++] = (struct gf_agreement){
            id, copies->change, standing->commit_index, standing->commit_term};
    else if (standing->is_contradicted)
        report->agreements[report->agreements_count++] =
            (struct gf_agreement){id, 0, copies->agreed_index, copies->agreed_term};
}

/* The keys of a copy that lags are still in memory. */
static void loaded_note(struct gf_worker *worker, uint16_t id,
                        const struct gf_group_standing *standing)
{
    const struct gf_directory *directory = worker->directory;
    bool is_wanted = gf_map_copies_have(&directory->map.partitions[id].copies, directory->self);
    struct gf_copies *copies = worker->nodes->copies;
    struct copy *it = &copies->partitions[id];

    copies->loaded_count -= it->is_loaded;
    it->was_current = is_wanted && (it->was_current || standing->is_current);
    it->is_loaded = is_wanted ? it->was_current : standing->is_held;
    copies->loaded_count += it->is_loaded;
}

/* Returns whether the partition is served, and lacks its majority. */
static bool partition_look(struct gf_worker *worker, uint16_t id,
                           const struct gf_copies_order *order, struct gf_copies_report *report)
{
    const struct gf_directory *directory = worker->directory;
    const struct gf_map_partition *it = &directory->map.partitions[id];
    struct gf_group_standing standing = gf_group_standing(worker->durable.replicas, id);
    enum gf_serving_state state = worker->durable.serving->partitions[id].state;
    bool is_owner = it->owner != GF_NO_NODE && it->owner == directory->self;
    bool has_locks = state == GF_SERVING_SERVED && gf_replay_first_aside(&worker->replay, id);
    bool has_outcomes = gf_serving_has_outcomes(worker, id);
    bool is_lost = gf_majority_is_lost(&directory->map, id);
    bool lags = is_behind(directory, id, standing.is_current);
    bool is_pending =
        is_owner && (state != GF_SERVING_SERVED || it->move != 0 || it->copies.change != 0);

    order->may_begin[id] = is_owner && gf_copies_may_begin(worker, id);
    if (is_owner)
        gf_inheritance_look(worker, id);
    if (has_locks)
        gf_copies_note_undecided(worker);
    if (is_owner && it->move != 0 && !has_locks && worker->nodes->copies->wish.number == 0 &&
        worker->core->now_ns >= worker->nodes->copies->rest_end_ns &&
        (standing.has_heir || state == GF_SERVING_FOLLOWED))
        hand_over_begin(worker, id);
    agreement_report(report, id, &it->copies, &standing);
    worker->nodes->has_new_holdings |= is_lost || order->holdings[id].end.index != 0;
    order->holdings[id].end =
        is_lost ? gf_recovery_end(worker->durable.replicas, id) : (struct gf_log_end){0};
    loaded_note(worker, id, &standing);
    report->is_behind |= lags;
    report->is_pending |= is_pending;
    report->wave.has_outcomes |= has_outcomes;
    gf_quiet_set_seen(worker->durable.replicas, id,
                      !has_locks && !has_outcomes && !lags && !is_pending &&
                          !standing.is_contradicted);
    return state != GF_SERVING_FOLLOWED && standing.lacks_quorum;
}

/* Passes over quiet groups that had nothing to report. Returns as partition_look. */
static bool partitions_look(struct gf_worker *worker, const struct gf_copies_order *order,
                            struct gf_copies_report *report)
{
    struct gf_replicas *replicas = worker->durable.replicas;
    bool lacks_quorum = false;

    for (uint32_t i = 0; i < worker->owned_count && !worker->nodes->is_at_rest; i++)
        gf_quiet_set_seen(replicas, worker->owned[i], false);
    for (uint32_t id = 0; (id = gf_quiet_next_unseen(replicas, id)) != GF_NO_GROUP; id++)
        lacks_quorum |= partition_look(worker, (uint16_t)id, order, report);
    report->loaded_count = worker->nodes->copies->loaded_count;
    return lacks_quorum;
}

void gf_copies_look(struct gf_worker *worker, const struct gf_copies_order *order,
                    struct gf_copies_report *report)
{
    struct gf_copies *copies = worker->nodes->copies;
    bool had_lanes = gf_carriers_have_map(worker->peers);
    bool lacks_quorum, has_outcomes;

    copies->gives_up = order->gives_up;
    report->tenure.is_open = worker->durable.open;
    report->is_behind = order->tenure == GF_TENURE_OPENING || worker->directory->self == GF_NO_NODE;
    report->is_pending = order->tenure != GF_TENURE_STEADY;
    if (order->tenure == GF_TENURE_OPENING)
        return;
    tenure_follow(worker, order->tenure);
    gf_replicas_steer(worker->durable.replicas,
                      &(struct gf_course){.is_cut_off = gf_health_is_cut_off(worker),
                                          .tail_size = worker->durable.waiting_max});
    report->is_ending = gf_serving_look(worker);
    if (order->has_new_map || !had_lanes) {
        gf_carriers_follow_map(worker->peers);
        wishes_pass_on(worker);
    }
    gf_compact_look(worker);
    hand_over_look(worker, &order->news);
    lacks_quorum = partitions_look(worker, order, report);
    gf_inheritance_tidy(worker);
    report->tenure = gf_tenure_report(worker, &copies->watch);
    report->tenure.loss = loss_find(worker, &report->tenure, lacks_quorum);
    report->is_stale = gf_groups_are_stale(worker->durable.replicas);
    report->wish = copies->wish;
    has_outcomes = report->wave.has_outcomes;
    report->wave = gf_wave_look(worker, &copies->wave, order->wave);
    report->wave.has_outcomes = has_outcomes;
}

void gf_copies_add(struct gf_copies_report *sum, const struct gf_copies_report *core)
{
    gf_tenure_add(&sum->tenure, &core->tenure);
    sum->is_stale |= core->is_stale;
    sum->is_ending |= core->is_ending;
    sum->is_behind |= core->is_behind;
    sum->is_pending |= core->is_pending;
    sum->loaded_count += core->loaded_count;
    sum->wave.has_outcomes |= core->wave.has_outcomes;
    if (core->wave.number != sum->wave.number || core->wave.version != sum->wave.version)
        sum->wave.number = 0;
    for (uint32_t i = 0; i < core->agreements_count && sum->agreements_count < GF_AGREEMENTS_MAX;
         i++)
        sum->agreements[sum->agreements_count++] = core->agreements[i];
}

struct gf_copies_figures gf_copies_figures(const struct gf_worker *worker)
{
    struct gf_copies_figures figures = {0};

    if (!worker->layout.mixes_leaders || !worker->durable.open)
        return figures;
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        const struct gf_directory *directory = worker->directory;
        uint16_t id = worker->owned[i];
        struct gf_group_standing standing = gf_group_standing(worker->durable.replicas, id);
        const struct gf_map_copies *copies =
            directory->self != GF_NO_NODE ? &directory->map.partitions[id].copies : NULL;
        bool is_wanted = copies && gf_map_copies_have(copies, directory->self);

        figures.held_count +=
            standing.is_held || is_wanted || (copies && copies->leaver == directory->self);
        if (is_wanted && (copies->lacking >> gf_map_copies_find(copies, directory->self) & 1)) {
            figures.entries_count += standing.entries_count;
            figures.entries_goal += standing.entries_goal;
        } else if (is_wanted) {
            figures.terms_sum += standing.term;
            figures.backlog += standing.backlog;
            figures.lag_ms = standing.lag_ms > figures.lag_ms ? standing.lag_ms : figures.lag_ms;
        }
    }
    return figures;
}

/* ---- start and end --------------------------------------------------------------------------- */

static void log_take(struct gf_worker *worker)
{
    gf_serving_open(worker);
    gf_shortage_start(worker, worker->durable.replicas);
}

static void log_opened(struct gf_journal_owner *owner, int error, const char *reason)
{
    struct gf_worker *worker = gf_container(owner, struct gf_worker, durable.owner);

    if (gf_loading_member_opened(worker, error, reason) && !worker->nodes->has_left)
        log_take(worker);
}

/* The node has followed one leader until now. Its indexes hear that the keys have gone. */
static void log_inherit(struct gf_worker *worker, const struct gf_charter *charter)
{
    gf_serving_hide(worker);
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        struct gf_partition *partition = worker->partitions[worker->owned[i]];

        for (uint32_t db = 0; db < partition->databases_count; db++)
            gf_events_cleared(&worker->events, partition, db);
    }
    gf_groups_spread(worker->durable.replicas, charter->founders);
    gf_apply_go_on(worker);
    log_take(worker);
}

void gf_copies_start(struct gf_worker *worker)
{
    const struct gf_charter *charter = &worker->server->identity->membership.charter;

    worker->nodes->copies = gf_alloc_zero(
        GF_MEMORY_OTHER,
        sizeof(struct gf_copies) + worker->server->router.partitions_count * sizeof(struct copy));
    if (worker->durable.open) {
        log_inherit(worker, charter);
        return;
    }
    gf_tenure_start(worker);
    gf_serving_hide(worker);
    worker->durable.owner.opened = log_opened;
    gf_loading_open_member(worker, charter, NULL);
}

/* In an orderly stop it serves nothing any more. */
void gf_copies_leave(struct gf_worker *worker)
{
    gf_carriers_leave(worker->peers);
    gf_shortage_stop(worker);
    gf_apply_leave(worker);
    if (worker->record.on) {
        gf_serving_freeze(worker);
        gf_serving_abandon(worker);
    }
    gf_inheritance_tidy(worker);
}

void gf_copies_stop(struct gf_worker *worker)
{
    gf_tenure_stop(worker);
    gf_free(GF_MEMORY_OTHER, worker->nodes->copies);
}
