/* Watches for the loss of the founders' majority, and seizes the map. See map_recovery.h. */
#include "shards/cluster/ownership/map_recovery.h"

#include "core/alloc.h"
#include "core/log.h"
#include "raft/recovery.h"
#include "raft/replicas.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/ownership/map_group.h"
#include "shards/cluster/ownership/map_rebuild.h"
#include "shards/cluster/ownership/state.h"
#include "shards/cluster/ownership/survivors.h"
#include "shards/cluster/ownership/voters.h"
#include "shards/cluster/peers/host.h"
#include "shards/cluster/peers/peers.h"
#include "shards/cluster/peers/state.h"
#include "shards/server.h"
#include "shards/worker.h"

/* Until a seizure. All leases run out meanwhile, and each node has tried all five founders. */
#define WAIT_TIMEOUTS 6u
#define SECOND_NS UINT64_C(1000000000)

#define ADVICE_LOST                                                                                \
    "most founders are down, empty or cut off from here; if no node has a lease, and their "       \
    "directories are lost, run gofish-cluster recover on this founder"
#define ADVICE_REPLACED                                                                            \
    "most founders are back empty, and may have taken writes that the other nodes have missed; "   \
    "run gofish-cluster recover on this founder to go on with the keys that are left"

enum phase {
    WHOLE,    /* there is a leader or a majority, or this node does not have the map */
    LOST,     /* from WHOLE or REPLACED: the beats that come here are noted */
    REPLACED, /* from LOST, in a cache: all founders are there, and most are new and empty */
    SEIZED,   /* from LOST or REPLACED: this node is the only voter, and has yet to lead */
};

/* What was last seen of the founder that has a seat's vote in this node's log. */
struct voter {
    char ip[GF_ADDRESS_TEXT_MAX]; /* empty: it has not been connected */
    bool has_hung_up;
};

struct gf_map_recovery {
    struct gf_worker *worker;
    enum phase phase;
    uint64_t lost_ns;     /* since when it has watched the loss without a break */
    uint64_t replaced_ns; /* the same for REPLACED */
    uint64_t looked_ns;
    const char *advice;   /* that the log has got; or NULL */
    bool has_stood_still; /* in WHOLE, for longer than a lease; and has got none since */
    struct voter voters[GF_SEATS_MAX];
    uint64_t voters_since; /* of the seats that those are for */
    struct gf_survivors survivors;
    /* Of the last seizure; 0 once the majority is lost again: */
    uint64_t recoveries;
    uint64_t newest_version; /* of the map, on any node that was heard */
};

static bool is_watching(const struct gf_map_recovery *recovery)
{
    return recovery->phase == LOST || recovery->phase == REPLACED;
}

static bool has_waited(const struct gf_map_recovery *recovery, uint64_t since_ns)
{
    return recovery->worker->core->now_ns >=
           since_ns + gf_directory_timeouts_ns(recovery->worker, WAIT_TIMEOUTS);
}

/* A node that has sent no beat since then may be served by a leader that this one cannot reach. */
static uint64_t lately_ns(const struct gf_map_recovery *recovery)
{
    GF_ASSERT(has_waited(recovery, recovery->lost_ns));
    return recovery->worker->core->now_ns -
           gf_directory_timeouts_ns(recovery->worker, WAIT_TIMEOUTS);
}

/* ---- the other founders ---------------------------------------------------------------------- */

static bool votes(const struct gf_seat_view *founder)
{
    return founder->connected && (founder->status.flags & GF_NODE_VOTES);
}

bool gf_map_recovery_is_overtaken(const struct gf_worker *worker)
{
    const struct gf_view *view = gf_map_group_view(worker);
    uint64_t own = gf_recoveries_of(view->seats[view->self].status.term);

    for (uint32_t seat = 0; seat < view->seats_count; seat++) {
        if (votes(&view->seats[seat]) && gf_recoveries_of(view->seats[seat].status.term) > own)
            return true;
    }
    return false;
}

/* `deposed` is the seat of a leader that does not count; or GF_NO_SEAT. */
static const char *why_not(const struct gf_worker *worker, uint32_t deposed)
{
    const struct gf_view *view;
    uint32_t voters_count = 0;

    if (!gf_map_group_replicas(worker))
        return "this node does not have the map; ask a founder or later voter that has kept its "
               "directory";
    view = gf_map_group_view(worker);
    for (uint32_t seat = 0; seat < view->seats_count; seat++) {
        const struct gf_seat_view *node = &view->seats[seat];

        if (node->connected && node->status.first_leader != GF_NO_SEAT &&
            node->status.first_leader != deposed)
            return "the map has a leader";
        voters_count += votes(node);
    }
    if (2 * voters_count > view->seats_count)
        return "a majority of the founders is connected";
    return gf_map_recovery_is_overtaken(worker) ? "another founder recovers the map" : NULL;
}

const char *gf_map_recovery_why_not(const struct gf_worker *worker)
{
    return why_not(worker, GF_NO_SEAT);
}

static void voters_note(struct gf_map_recovery *recovery, const struct gf_standing *standing)
{
    const struct gf_peer_list *founders = &recovery->worker->peers->membership.list;
    const struct gf_view *view = gf_map_group_view(recovery->worker);

    if (recovery->voters_since != recovery->worker->peers->membership.voters_since)
        memset(recovery->voters, 0, sizeof(recovery->voters));
    recovery->voters_since = recovery->worker->peers->membership.voters_since;
    for (uint32_t seat = 0; seat < view->seats_count; seat++) {
        struct voter *voter = &recovery->voters[seat];

        if (view->seats[seat].id == 0 || view->seats[seat].id != standing->first_ids[seat])
            continue;
        if (view->seats[seat].connected)
            memcpy(voter->ip, view->seats[seat].ip, sizeof(voter->ip));
        voter->has_hung_up = gf_peers_has_hung_up(recovery->worker, founders->seats[seat].text);
    }
}

/* The seat's voter has ended, and a node without a vote has its place. Two processes cannot listen
 * at one address. But a name may lead to a second machine while the first runs behind a cut, so
 * with a new address the first must have hung up. */
static bool is_replaced(const struct gf_map_recovery *recovery, uint32_t seat)
{
    const struct gf_seat_view *founder = &gf_map_group_view(recovery->worker)->seats[seat];
    const struct voter *voter = &recovery->voters[seat];
    bool has_same_ip =
        gf_host_is_numeric(founder->host) || (voter->ip[0] && strcmp(voter->ip, founder->ip) == 0);

    return founder->connected && !founder->contested &&
           !(founder->status.flags & (GF_NODE_VOTES | GF_NODE_LOADING | GF_NODE_INCOMPLETE)) &&
           gf_peers_has_answered(recovery->worker, seat) && (has_same_ip || voter->has_hung_up);
}

/* No voter is out of sight, and this one has the lowest seat: so no other recovers by itself. */
static bool are_replaced(const struct gf_map_recovery *recovery)
{
    const struct gf_view *view = gf_map_group_view(recovery->worker);

    for (uint32_t seat = 0; seat < view->seats_count; seat++) {
        if (votes(&view->seats[seat]) ? seat < view->self
                                      : seat == view->self || !is_replaced(recovery, seat))
            return false;
    }
    return true;
}

/* ---- seizing --------------------------------------------------------------------------------- */

/* Above each recovery that anybody knows. Founders that seize at once get different numbers. */
static uint64_t recoveries_next(const struct gf_map_recovery *recovery)
{
    const struct gf_view *view = gf_map_group_view(recovery->worker);
    uint64_t latest = recovery->newest_version;

    if (recovery->worker->peers->membership.voters_since > latest)
        latest = recovery->worker->peers->membership.voters_since;
    for (uint32_t seat = 0; seat < view->seats_count; seat++) {
        if (view->seats[seat].status.term > latest)
            latest = view->seats[seat].status.term;
    }
    return gf_recoveries_of(latest) + 1 + view->self;
}

static void seize(struct gf_map_recovery *recovery, bool needs_vouch)
{
    struct gf_worker *worker = recovery->worker;
    uint64_t since_ns = lately_ns(recovery);

    GF_ASSERT(is_watching(recovery));
    GF_ASSERT(!needs_vouch || recovery->phase == REPLACED);
    recovery->phase = SEIZED;
    recovery->newest_version = gf_survivors_survey(&recovery->survivors, since_ns).map_version;
    recovery->recoveries = recoveries_next(recovery);
    gf_survivors_select(&recovery->survivors, since_ns, needs_vouch);
    if (recovery->has_stood_still)
        gf_survivors_forget(&recovery->survivors, worker->server->identity->life);
    gf_log_line(GF_LOG_WARNING, "cluster: this node recovers the map, %s",
                needs_vouch ? "because most founders are back empty"
                            : "without the other founders");
    gf_recovery_seize(gf_map_group_replicas(worker), GF_MAP_GROUP, recovery->recoveries);
}

bool gf_map_recovery_begin(struct gf_worker *worker)
{
    struct gf_map_recovery *recovery = worker->nodes->recovery;

    GF_ASSERT(!gf_map_recovery_why_not(worker));
    if (is_watching(recovery) && has_waited(recovery, recovery->lost_ns))
        seize(recovery, false);
    return recovery->phase == SEIZED;
}

/* This node may have missed that the seats have gone to nodes which it cannot hear. */
static bool may_have_successors(const struct gf_map_recovery *recovery)
{
    const struct gf_worker *worker = recovery->worker;
    struct gf_cluster_map map = {0};
    uint32_t unheard_count = 0;

    if (!gf_cluster_map_parse(&map, gf_map_group_map(worker),
                              worker->server->router.partitions_count))
        return true;
    for (uint32_t i = 0; i < map.nodes_count && map.cluster_version != 0; i++) {
        unheard_count +=
            gf_map_node_exists(&map.nodes[i]) &&
            !gf_survivors_have(&recovery->survivors, map.nodes[i].name, lately_ns(recovery));
    }
    gf_cluster_map_deinit(&map);
    return unheard_count > gf_map_group_view(worker)->seats_count / 2;
}

/* Keys that nobody vouches for wait for an operator, who may know that they are good. A recovery
 * that would lose a known change of settings or users is never made unasked. */
static bool is_due(const struct gf_map_recovery *recovery)
{
    const struct gf_worker *worker = recovery->worker;
    uint64_t limit_ns = worker->settings.cluster_replace_after * SECOND_NS;
    struct gf_survey survey;

    if (recovery->phase != REPLACED || !has_waited(recovery, recovery->replaced_ns) ||
        atomic_load(&worker->server->stopping) != 0)
        return false;
    survey = gf_survivors_survey(&recovery->survivors, lately_ns(recovery));
    if (survey.shared_version > gf_map_group_shared_version(worker) ||
        may_have_successors(recovery))
        return false;
    return survey.is_vouched ||
           (limit_ns != 0 && worker->core->now_ns >= recovery->replaced_ns + limit_ns);
}

void gf_map_recovery_amend(struct gf_worker *worker, struct gf_cluster_map *map, uint64_t term)
{
    struct gf_map_recovery *recovery = worker->nodes->recovery;
    uint64_t logged_version = map->version;
    uint64_t known = recovery->newest_version > logged_version ? recovery->newest_version : 0;

    if (gf_recoveries_of(logged_version) >= gf_recoveries_of(term))
        return;
    /* Nodes may have versions that the recovery has lost. */
    map->loss_version = map->version = gf_recoveries_of(term) << GF_RECOVERY_SHIFT;
    gf_voters_recover(worker, map);
    if (logged_version == 0) {
        gf_map_rebuild_found(worker, map);
        return;
    }
    if (worker->layout.has_copies)
        return;
    if (recovery->recoveries != gf_recoveries_of(term))
        gf_survivors_clear(&recovery->survivors);
    gf_log_line(GF_LOG_WARNING,
                "cluster: the recovered map lets %u of %u partitions keep their keys",
                gf_survivors_amend(&recovery->survivors, map, known), map->partitions_count);
}

/* ---- watching -------------------------------------------------------------------------------- */

static void loss_begin(struct gf_map_recovery *recovery)
{
    GF_ASSERT(recovery->phase == WHOLE);
    recovery->phase = LOST;
    recovery->lost_ns = recovery->worker->core->now_ns;
    recovery->recoveries = recovery->newest_version = 0;
    gf_survivors_clear(&recovery->survivors);
}

/* The old majority has ended by now. So it has not given up a node that still has a lease. */
static void replacement_begin(struct gf_map_recovery *recovery)
{
    GF_ASSERT(recovery->phase == LOST);
    recovery->phase = REPLACED;
    recovery->replaced_ns = recovery->worker->core->now_ns;
    gf_survivors_poll(&recovery->survivors);
}

/* A leader without its majority may step down only after the nodes' leases have ended. */
static void phase_advance(struct gf_map_recovery *recovery, const struct gf_standing *standing)
{
    bool is_deposed = !standing->has_quorum && recovery->phase != SEIZED;
    uint32_t self = gf_map_group_view(recovery->worker)->self;

    if (why_not(recovery->worker, is_deposed ? self : GF_NO_SEAT)) {
        recovery->phase = WHOLE;
        return;
    }
    if (recovery->phase == WHOLE)
        loss_begin(recovery);
    if (recovery->phase == SEIZED || recovery->worker->layout.has_copies)
        return;
    if (!are_replaced(recovery))
        recovery->phase = LOST;
    else if (recovery->phase == LOST)
        replacement_begin(recovery);
}

/* A node that has stood still has missed beats, and the others may have given it up meanwhile. */
static void standstill_note(struct gf_map_recovery *recovery)
{
    struct gf_worker *worker = recovery->worker;
    uint64_t now_ns = worker->core->now_ns;

    if (now_ns > recovery->looked_ns + gf_directory_timeouts_ns(worker, GF_LEASE_TIMEOUTS)) {
        recovery->has_stood_still |= recovery->phase == WHOLE;
        recovery->lost_ns = recovery->replaced_ns = now_ns;
    } else if (now_ns < worker->directory->lease_end_ns) {
        recovery->has_stood_still = false;
    }
    recovery->looked_ns = now_ns;
}

static const char *advice_of(const struct gf_map_recovery *recovery)
{
    if (recovery->phase == REPLACED)
        return has_waited(recovery, recovery->replaced_ns) ? ADVICE_REPLACED : NULL;
    return recovery->phase == LOST && has_waited(recovery, recovery->lost_ns) ? ADVICE_LOST : NULL;
}

void gf_map_recovery_look(struct gf_worker *worker, const struct gf_standing *standing)
{
    struct gf_map_recovery *recovery = worker->nodes->recovery;
    const char *advice;

    standstill_note(recovery);
    voters_note(recovery, standing);
    phase_advance(recovery, standing);
    if (is_due(recovery) && !gf_map_recovery_why_not(worker))
        seize(recovery, true);
    advice = advice_of(recovery);
    if (advice && advice != recovery->advice)
        gf_log_line(GF_LOG_WARNING, "cluster: %s", advice);
    recovery->advice = advice;
}

const char *gf_map_recovery_hear(struct gf_worker *worker, const struct gf_beat *beat)
{
    struct gf_map_recovery *recovery = worker->nodes->recovery;

    if (!recovery || !is_watching(recovery))
        return "";
    gf_survivors_hear(&recovery->survivors, beat);
    return recovery->advice ? recovery->advice : "";
}

/* ---- start and end --------------------------------------------------------------------------- */

void gf_map_recovery_start(struct gf_worker *worker)
{
    struct gf_map_recovery *recovery = gf_alloc(GF_MEMORY_OTHER, sizeof(*recovery));

    GF_ASSERT(!worker->nodes->recovery);
    *recovery = (struct gf_map_recovery){.worker = worker};
    gf_survivors_init(&recovery->survivors, worker);
    worker->nodes->recovery = recovery;
}

void gf_map_recovery_leave(struct gf_worker *worker)
{
    worker->nodes->recovery->phase = WHOLE;
    gf_survivors_clear(&worker->nodes->recovery->survivors);
}

void gf_map_recovery_stop(struct gf_worker *worker)
{
    GF_ASSERT(worker->nodes->recovery->survivors.count == 0);
    gf_free(GF_MEMORY_OTHER, worker->nodes->recovery);
    worker->nodes->recovery = NULL;
}
