/* Follows, leads and hands over the map's group. See map_group.h. */
#include "shards/cluster/ownership/map_group.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/alloc.h"
#include "core/text.h"
#include "raft/journal.h"
#include "raft/recovery.h"
#include "raft/spread.h"
#include "shards/base/placement/directory.h"
#include "shards/base/placement/shared.h"
#include "shards/cluster/ownership/map_margin.h"
#include "shards/cluster/tenure/health.h"
#include "shards/cluster/one_leader/blame.h"
#include "shards/cluster/one_leader/policy.h"
#include "shards/cluster/ownership/adoption.h"
#include "shards/cluster/ownership/legacy.h"
#include "shards/cluster/ownership/map_recovery.h"
#include "shards/cluster/ownership/map_state.h"
#include "shards/cluster/ownership/registrar.h"
#include "shards/cluster/ownership/state.h"
#include "shards/cluster/ownership/strays.h"
#include "shards/cluster/ownership/voters.h"
#include "shards/cluster/peers/peers.h"
#include "shards/cluster/peers/state.h"
#include "shards/server.h"
#include "shards/worker.h"

#define SEGMENT_SIZE (1u << 20)
#define TAIL_SIZE (1u << 20)
#define TICKS_PER_TIMEOUT 10u

static const uint16_t groups[] = {GF_MAP_GROUP};

struct gf_map_group {
    struct gf_worker *worker;
    struct gf_journal_owner owner;
    struct gf_journal *journal; /* NULL on a blank node; owned */
    struct gf_replicas *replicas;
    bool is_told; /* `opened` has come */
    bool is_open;
    bool has_left;
    bool resigns;              /* its last batch has not been abandoned yet */
    uint64_t tenure;           /* in which it serves */
    struct gf_map_state state; /* after the last entry that it has played or appended */
    uint64_t empty_recoveries; /* with which it is to begin empty; or 0 */
    struct gf_legacy legacy;
    struct gf_view view; /* without seats while this node has none */
    struct gf_voters voters;
    struct gf_blame blame;
    uint32_t heir;         /* seat; or GF_NO_SEAT */
    uint32_t yield_seats;  /* to which it hands over ... */
    uint64_t yield_end_ns; /* ... until then */
    struct gf_timer tick;
    struct gf_op look;
};

static struct gf_map_group *group_of(struct gf_journal_owner *owner)
{
    return gf_container(owner, struct gf_map_group, owner);
}

/* ---- leading --------------------------------------------------------------------------------- */

/* The first map would lack the settings and libraries of the former cluster. */
static bool cannot_found(const struct gf_map_group *group)
{
    return group->legacy.is_lacking && gf_map_state_is_empty(&group->state) &&
           gf_recoveries_of(gf_map_group_term(group->worker)) == 0;
}

static void serve(struct gf_map_group *group, const struct gf_standing *standing)
{
    struct gf_bytes map = gf_buf_bytes(&group->state.map);
    struct gf_shared_list *shared = NULL;

    if (!gf_map_state_is_empty(&group->state))
        gf_shared_list_set(&shared, group->state.shared);
    else if (gf_recoveries_of(standing->first_term) > 0)
        gf_shared_list_set(&shared, gf_adoption_list(group->worker));
    else /* it was checked */
        (void)gf_shared_list_parse(&shared, gf_buf_bytes(&group->legacy.shared));
    group->tenure = standing->tenure;
    gf_voters_init(&group->voters, group->worker);
    gf_journal_serve(group->journal);
    if (group->state.is_damaged ||
        !gf_registrar_start(group->worker, map, shared, standing->first_term))
        gf_durable_give_up(group->worker, "cluster: the map in the log cannot be read");
    gf_shared_list_set(&shared, NULL);
    gf_log_line(GF_LOG_NOTICE, "cluster: this node keeps the map, in term %" PRIu64,
                standing->first_term);
}

/* An entry in flight may or may not be committed, so the log is played again. */
static void resign_finish(struct gf_map_group *group)
{
    if (!group->resigns ||
        gf_journal_settled(group->journal) != gf_journal_position(group->journal))
        return;
    group->resigns = false;
    gf_journal_resign(group->journal);
    gf_replicas_rewind(group->replicas);
}

/* A batch that is still open leaves the journal only at the end of a turn. */
static void resign(struct gf_map_group *group)
{
    group->resigns = true;
    gf_registrar_stop(group->worker);
    gf_journal_freeze(group->journal);
    gf_journal_abandon(group->journal);
    resign_finish(group);
}

uint64_t gf_map_group_append(struct gf_worker *worker, struct gf_bytes map,
                             struct gf_shared_list *shared)
{
    struct gf_map_group *group = worker->nodes->group;
    struct gf_buf entry = {0};
    bool is_whole = gf_map_state_advance(&group->state, map, shared, &entry);

    if (is_whole)
        (void)gf_journal_begin_anew(group->journal, groups[0]);
    gf_buf_add(gf_journal_begin(group->journal, groups[0]), gf_buf_bytes(&entry));
    if (is_whole)
        gf_journal_end_anew(group->journal, groups[0]);
    gf_buf_deinit(&entry);
    gf_journal_flush(group->journal);
    return gf_journal_position(group->journal);
}

uint64_t gf_map_group_ask(struct gf_worker *worker)
{
    uint64_t position = gf_journal_ask(worker->nodes->group->journal);

    gf_journal_flush(worker->nodes->group->journal);
    return position;
}

/* ---- each tick ------------------------------------------------------------------------------- */

static struct gf_standing standing_of(struct gf_map_group *group)
{
    const struct gf_charter *charter = group->worker->peers->charter;
    uint64_t ids[GF_SEATS_MAX] = {0};

    group->view.seats_count = charter->seats_count;
    group->view.self = charter->seat;
    if (!group->is_open)
        return (struct gf_standing){.first_leader = GF_NO_SEAT};
    gf_peers_look(group->worker, &group->view);
    for (uint32_t seat = 0; seat < charter->seats_count; seat++)
        ids[seat] = group->view.seats[seat].id;
    return gf_replicas_standing_among(group->replicas, ids);
}

/* A stranded voter is the last choice. */
static uint32_t heir_choose(const struct gf_map_group *group, uint32_t candidates)
{
    uint32_t reachable = candidates & ~gf_strays_stranded_seats(group->worker);
    uint32_t seat = gf_policy_heir(&group->view, reachable);

    return seat != GF_NO_SEAT ? seat : gf_policy_heir(&group->view, candidates);
}

static void view_renew(struct gf_map_group *group, const struct gf_standing *standing)
{
    struct gf_worker *worker = group->worker;
    const struct gf_membership *membership = &worker->peers->membership;
    uint32_t stayers = (1u << (membership->list.count - membership->has_leaver)) - 1;
    struct gf_node_status status = {.first_leader = standing->first_leader,
                                    .term = standing->first_term};

    if (!group->is_open)
        status.flags |= GF_NODE_LOADING | GF_NODE_INCOMPLETE;
    if (cannot_found(group))
        status.flags |= GF_NODE_LOADING;
    if (standing->is_voter)
        status.flags |= GF_NODE_VOTES;
    if (standing->first_leader != GF_NO_SEAT) /* a log is short, and soon up to date */
        status.flags |= GF_NODE_CURRENT;
    status.flags |= gf_health_of_process(worker);
    if ((group->is_open && gf_journal_room(group->journal) != SIZE_MAX) ||
        atomic_load(&worker->server->disk[GF_DISK_FULL]) > 0)
        status.flags |= GF_NODE_BAD_DISK;
    status.flags |= gf_peers_uncalled(worker) * GF_NODE_CANNOT_CALL;
    if (gf_blame_judge(&group->blame, &group->view, worker->core->now_ns,
                       worker->peers->election_ns))
        status.flags |= GF_NODE_UNCALLABLE;
    gf_peers_tell(worker, &status);
    gf_peers_look(worker, &group->view);
    group->view.voters = standing->voters;
    if ((status.flags & (GF_NODE_STOPPING | GF_NODE_BAD_DISK | GF_NODE_UNCALLABLE)) ||
        cannot_found(group) || !gf_membership_votes(membership))
        gf_map_group_yield(worker, UINT32_MAX);
    group->heir = standing->leads_any && worker->core->now_ns < group->yield_end_ns
                      ? heir_choose(group, standing->heirs & group->yield_seats & stayers)
                      : GF_NO_SEAT;
}

static void play(struct gf_map_group *group)
{
    struct gf_play next;

    while (gf_replicas_next(group->replicas, &next)) {
        if (next.kind == GF_PLAY_ENTRY)
            gf_map_state_play(&group->state, next.entry);
        else
            gf_map_state_clear(&group->state);
    }
}

/* Only a leader that serves has the latest map, so only such a one changes the members. */
static void steer(struct gf_map_group *group, const struct gf_standing *standing)
{
    struct gf_course policy = gf_policy_course(&group->view, standing, GF_NO_SEAT);
    struct gf_course course = {.first_seat = GF_NO_SEAT,
                               .rest_seat = GF_NO_SEAT,
                               .rank = policy.rank,
                               .abstains = policy.abstains,
                               .is_cut_off = policy.is_cut_off,
                               .tail_size = TAIL_SIZE};
    struct gf_group_wish wish = {0};

    if (group->worker->nodes->registrar)
        wish = group->voters.wish;
    if (group->heir != GF_NO_SEAT)
        wish.leader = group->view.seats[group->heir].id;
    gf_replicas_steer(group->replicas, &course);
    gf_group_wish(group->replicas, GF_MAP_GROUP, &wish);
}

/* Without a seat the node has no lanes, so its replica neither votes nor wins a vote. */
static void retire(struct gf_map_group *group)
{
    GF_ASSERT(group->worker->peers->charter->seat == GF_NO_SEAT);
    if (group->view.seats_count == 0)
        return;
    group->view = (struct gf_view){.seats[0].status.first_leader = GF_NO_SEAT};
    group->heir = GF_NO_SEAT;
    gf_map_recovery_leave(group->worker);
    if (group->worker->nodes->registrar)
        resign(group);
    gf_log_line(GF_LOG_NOTICE, "cluster: this node no longer votes for the map");
}

static void look(struct gf_map_group *group)
{
    struct gf_worker *worker = group->worker;
    struct gf_standing standing;

    resign_finish(group);
    if (group->resigns)
        return;
    gf_legacy_look(&group->legacy, worker);
    if (worker->peers->charter->seat == GF_NO_SEAT) {
        retire(group);
        return;
    }
    if (group->is_open && group->empty_recoveries != 0) {
        gf_recovery_begin_empty(group->replicas, GF_MAP_GROUP, group->empty_recoveries);
        group->empty_recoveries = 0;
    }
    if (group->is_open)
        play(group);
    standing = standing_of(group);
    view_renew(group, &standing);
    if (!group->is_open)
        return;
    gf_map_recovery_look(worker, &standing);
    if (standing.is_stale)
        gf_peers_rejoin(worker);
    if (worker->nodes->registrar &&
        (standing.tenure != group->tenure || standing.lacks_quorum || group->heir != GF_NO_SEAT))
        resign(group);
    else if (worker->nodes->registrar)
        gf_registrar_tick(worker);
    else if (standing.leads_all && standing.has_played && !standing.lacks_quorum &&
             group->heir == GF_NO_SEAT && !cannot_found(group) &&
             !gf_map_recovery_is_overtaken(worker))
        serve(group, &standing);
    steer(group, &standing);
    gf_journal_look_for_room(group->journal);
}

static void tick_fired(struct gf_timer *timer)
{
    struct gf_map_group *group = gf_container(timer, struct gf_map_group, tick);

    gf_timer_start(group->worker->core, timer,
                   gf_directory_timeouts_ns(group->worker, 1) / TICKS_PER_TIMEOUT);
    if (group->is_open)
        gf_map_margin_measure_disk(group->worker, group->journal, SEGMENT_SIZE);
    look(group);
}

static void look_done(struct gf_op *op, int result)
{
    struct gf_map_group *group = gf_container(op, struct gf_map_group, look);

    (void)result; /* always GF_OK */
    if (!group->has_left)
        look(group);
}

/* ---- the journal ----------------------------------------------------------------------------- */

static void journal_opened(struct gf_journal_owner *owner, int error, const char *reason)
{
    struct gf_map_group *group = group_of(owner);

    group->is_told = true;
    group->is_open = error == GF_OK;
    if (group->has_left)
        return;
    if (error != GF_OK)
        gf_durable_give_up(group->worker, reason);
    gf_peers_carry(group->worker, group->replicas);
    gf_peers_open_lanes(group->worker);
}

static void journal_closing(struct gf_journal_owner *owner)
{
    (void)owner;
}

static void journal_settled(struct gf_journal_owner *owner)
{
    struct gf_map_group *group = group_of(owner);

    if (group->worker->nodes->registrar)
        gf_registrar_settled(group->worker, gf_journal_settled(group->journal));
    else if (group->resigns && !gf_op_is_deferred(&group->look))
        gf_core_defer(group->worker->core, GF_PHASE_LAST, &group->look);
}

static void journal_failed(struct gf_journal_owner *owner, int error, const char *reason)
{
    (void)error; /* the reason says it */
    gf_durable_give_up(group_of(owner)->worker, reason);
}

static bool entry_changes(struct gf_bytes entry)
{
    return entry.size > 0;
}

static void log_open(struct gf_map_group *group)
{
    struct gf_worker *worker = group->worker;
    const struct gf_charter *charter = worker->peers->charter;
    char dir[GF_DATADIR_PATH_MAX];
    struct gf_replicas_options replicas = {
        .id = charter->id,
        .election_timeout_ms = (uint32_t)worker->settings.cluster_election_timeout,
        .entry_size_max = 2 * GF_SHARED_SIZE_MAX,
        .alone = charter->alone,
        .has_wish = true,
        .changes_data = entry_changes,
        .playable = &group->look,
        .changed = &group->look,
    };
    struct gf_journal_options options = {
        .dir = dir,
        /* No member has this id. The entries of a log whose owner votes all count as committed. */
        .node = ~charter->id,
        .groups = groups,
        .groups_count = GF_COUNT(groups),
        .segment_size = SEGMENT_SIZE,
        .read_ahead_size = SEGMENT_SIZE,
        .replicas = &replicas,
    };

    GF_ASSERT(!group->journal && charter->cluster != 0);
    memcpy(replicas.founders, charter->founders, sizeof(replicas.founders));
    snprintf(dir, sizeof(dir), "%s/map-%" PRIu64, worker->settings.dir, charter->id);
    group->journal = gf_journal_open(worker->core, &options, &group->owner);
    group->replicas = gf_journal_replicas(group->journal);
    gf_recovery_allow(group->replicas);
}

void gf_map_group_open(struct gf_worker *worker)
{
    struct gf_map_group *group = worker->nodes->group;

    gf_timer_start(worker->core, &group->tick, 0);
    if (worker->peers->charter->cluster == 0)
        return;
    gf_legacy_read(&group->legacy, worker);
    log_open(group);
}

void gf_map_group_follow(struct gf_worker *worker)
{
    if (worker->nodes->group || worker->peers->charter->seat == GF_NO_SEAT)
        return;
    gf_peers_watch(worker, gf_map_group_create(worker));
    gf_timer_start(worker->core, &worker->nodes->group->tick, 0);
    log_open(worker->nodes->group);
}

void gf_map_group_begin_empty(struct gf_worker *worker, uint64_t recoveries)
{
    GF_ASSERT(!worker->nodes->registrar && worker->peers->charter->seat != GF_NO_SEAT);
    worker->nodes->group->empty_recoveries = recoveries;
}

/* ---- for others ------------------------------------------------------------------------------ */

uint32_t gf_map_group_leader(const struct gf_worker *worker)
{
    const struct gf_map_group *group = worker->nodes->group;

    return group ? group->view.seats[group->view.self].status.first_leader : GF_NO_SEAT;
}

uint64_t gf_map_group_term(const struct gf_worker *worker)
{
    const struct gf_map_group *group = worker->nodes ? worker->nodes->group : NULL;

    return group ? group->view.seats[group->view.self].status.term : 0;
}

bool gf_map_group_hands_over(const struct gf_worker *worker)
{
    return worker->nodes->group && worker->nodes->group->heir != GF_NO_SEAT;
}

void gf_map_group_yield(struct gf_worker *worker, uint32_t seats)
{
    worker->nodes->group->yield_seats = seats;
    worker->nodes->group->yield_end_ns = worker->core->now_ns + gf_directory_timeouts_ns(worker, 1);
}

bool gf_map_group_needs_self(const struct gf_worker *worker)
{
    return worker->nodes->group && gf_policy_needs_self(&worker->nodes->group->view);
}

const struct gf_view *gf_map_group_view(const struct gf_worker *worker)
{
    return &worker->nodes->group->view;
}

struct gf_replicas *gf_map_group_replicas(const struct gf_worker *worker)
{
    const struct gf_map_group *group = worker->nodes->group;
    bool has_map = group && group->is_open && group->view.seats_count > 0 &&
                   (!gf_map_state_is_empty(&group->state) || worker->nodes->registrar);

    return has_map ? group->replicas : NULL;
}

struct gf_bytes gf_map_group_map(const struct gf_worker *worker)
{
    return gf_buf_bytes(&worker->nodes->group->state.map);
}

struct gf_voters *gf_map_group_voters(const struct gf_worker *worker)
{
    GF_ASSERT(worker->nodes->registrar);
    return &worker->nodes->group->voters;
}

uint64_t gf_map_group_shared_version(const struct gf_worker *worker)
{
    return gf_shared_list_version(worker->nodes->group->state.shared);
}

struct gf_op *gf_map_group_create(struct gf_worker *worker)
{
    struct gf_map_group *group = gf_alloc(GF_MEMORY_OTHER, sizeof(*group));

    *group = (struct gf_map_group){
        .worker = worker,
        .owner = {.opened = journal_opened,
                  .closing = journal_closing,
                  .settled = journal_settled,
                  .failed = journal_failed},
        .view.seats[0].status.first_leader = GF_NO_SEAT,
        .heir = GF_NO_SEAT,
        .tick.fired = tick_fired,
        .look.done = look_done,
    };
    worker->nodes->group = group;
    gf_map_recovery_start(worker);
    return &group->look;
}

void gf_map_group_leave(struct gf_worker *worker)
{
    struct gf_map_group *group = worker->nodes->group;

    group->has_left = true;
    gf_timer_stop(worker->core, &group->tick);
    gf_map_recovery_leave(worker);
    if (worker->nodes->registrar)
        resign(group);
    if (group->journal)
        gf_journal_cancel(group->journal);
}

bool gf_map_group_is_quiet(const struct gf_worker *worker)
{
    struct gf_map_group *group = worker->nodes->group;

    resign_finish(group);
    if (!group->journal || group->resigns)
        return !group->journal;
    gf_journal_leave(group->journal);
    return group->is_told &&
           (gf_journal_is_stalled(group->journal) || !gf_journal_busy(group->journal));
}

void gf_map_group_stop(struct gf_worker *worker)
{
    struct gf_map_group *group = worker->nodes->group;

    if (group->journal)
        gf_journal_close(group->journal);
    gf_core_defer_cancel(worker->core, &group->look);
    gf_map_recovery_stop(worker);
    gf_map_state_clear(&group->state);
    gf_buf_deinit(&group->legacy.shared);
    gf_free(GF_MEMORY_OTHER, group);
}
