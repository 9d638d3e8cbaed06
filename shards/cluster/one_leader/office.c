/* The states of the office. See office.h. */
#include "shards/cluster/one_leader/office.h"

#include "core/alloc.h"
#include "core/log.h"
#include "core/multicast.h"
#include "shards/cluster/one_leader/conversion.h"
#include "shards/cluster/one_leader/node.h"
#include "shards/cluster/one_leader/outlook.h"
#include "shards/cluster/one_leader/policy.h"
#include "shards/cluster/one_leader/rebuild.h"
#include "shards/cluster/one_leader/supervisor.h"
#include "shards/cluster/peers/peers.h"
#include "shards/server.h"
#include "shards/storage/log/verdicts.h"
#include "shards/worker.h"

#define REST_MAX_NS 50000000u /* between two rounds */
#define REST_MIN_NS 250000u   /* ... while clients wait for the next state */
/* In election timeouts: */
#define YIELD_LIMIT 2u     /* for commands to end, and again for their entries to be committed */
#define STOP_LIMIT 3u      /* for the others to take over */
#define BLOCK_LIMIT 2u     /* for which a suspended leader may keep followers from an election */
#define SUSPEND_LIMIT 120u /* for which it keeps its uncommitted changes from READONLY clients */
#define RETRY_REST 10u     /* of an unfit leader, between two attempts to hand over */
#define HOLD_LIMIT 2u      /* for followers to hold their requests; older releases never do */
#define LINKS_LIMIT 10u    /* for which a leader may reach fewer voters than a follower does */

enum state {
    STARTING,  /* some core's log is not open yet */
    FOLLOWING, /* it applies the log; it may lead groups, but runs no requests */
    RESOLVING, /* it leads all groups, and resolves the transactions in doubt */
    TAKING,    /* all is applied and decided: the cores begin to serve */
    LEADING,   /* it runs requests */
    SUSPENDED, /* no majority answers: requests wait, and it keeps its terms */
    YIELDING,  /* it is to hand over: new requests wait, and those under way end */
    ENDING,    /* it has yielded, or is deposed: its tenure ends (tenure/tenure.h) */
    LEAVING,   /* the node stops, or spreads; there is no further round */
};

#define ONE(value) (1u << (value))

/* From which states each one is entered, and in which roles. */
static const struct {
    uint32_t from;
    uint32_t roles;
} transitions[] = {
    [FOLLOWING] = {ONE(STARTING) | ONE(FOLLOWING) | ONE(RESOLVING) | ONE(ENDING),
                   ONE(GF_ROLE_FOLLOWER)},
    [RESOLVING] = {ONE(FOLLOWING) | ONE(RESOLVING), ONE(GF_ROLE_FOLLOWER)},
    [TAKING] = {ONE(FOLLOWING), ONE(GF_ROLE_FOLLOWER)},
    [LEADING] = {ONE(TAKING) | ONE(SUSPENDED) | ONE(YIELDING), ONE(GF_ROLE_LEADER)},
    [SUSPENDED] = {ONE(LEADING) | ONE(YIELDING), ONE(GF_ROLE_SUSPENDED)},
    [YIELDING] = {ONE(LEADING), ONE(GF_ROLE_YIELDING)},
    [ENDING] = {ONE(TAKING) | ONE(LEADING) | ONE(SUSPENDED) | ONE(YIELDING) | ONE(ENDING),
                ONE(GF_ROLE_YIELDING) | ONE(GF_ROLE_DEPOSED)},
    [LEAVING] = {ONE(STARTING) | ONE(FOLLOWING), ONE(GF_ROLE_FOLLOWER)},
};

struct gf_office {
    struct gf_worker *worker;
    enum state state;
    uint64_t since_ns;    /* in this state */
    uint64_t stopping_ns; /* since when; or 0 */
    uint64_t hurry_ns;    /* when something last happened */
    uint64_t yielded_ns;  /* when it last tried to; or 0 */
    uint64_t gave_up_ns;  /* when yielding last failed; or 0 */
    uint64_t alone_ns;    /* while suspended: when the others last could not elect anybody */
    uint64_t linked_ns;   /* while leading: when no follower last reached more voters */
    uint64_t asked_ns;    /* when it was asked to spread */
    uint64_t prepared_ns; /* since when it is prepared to spread; or 0 */
    uint32_t heir;        /* seat; or GF_NO_SEAT */
    uint64_t forgotten;
    bool spreads;     /* it is to propose that in place of taking office */
    bool has_spread;  /* the directory has */
    bool was_drained; /* in the round before */
    bool is_poked;    /* during the round */
    struct gf_rebuild rebuild;
    struct gf_blame blame;
    struct gf_round round;
    struct gf_round_report report;
    struct gf_timer rest; /* idle during a round */
    struct gf_op poke;
    struct gf_supervisor_notes supervisor;
    void (*spread)(struct gf_worker *worker);
};

static uint64_t now_ns(const struct gf_office *office)
{
    return office->worker->core->now_ns;
}

static uint64_t timeout_ns(const struct gf_office *office)
{
    return office->worker->settings.cluster_election_timeout * 1000000u;
}

static bool is_past(const struct gf_office *office, uint64_t since_ns, uint32_t timeouts)
{
    return now_ns(office) - since_ns >= timeouts * timeout_ns(office);
}

static const struct gf_seat_view *own_seat(const struct gf_office *office)
{
    return &office->round.view.seats[office->round.view.self];
}

static uint32_t heir_find(const struct gf_office *office)
{
    const struct gf_view *view = &office->round.view;
    uint32_t heir = gf_policy_heir(view, office->report.standing.heirs);

    return heir != GF_NO_SEAT ? heir : gf_policy_go_between(view, office->report.standing.heirs);
}

/* The next round has this order, and begins at once. */
static enum gf_order enter(struct gf_office *office, enum state state, enum gf_order order)
{
    GF_ASSERT(transitions[state].from & ONE(office->state));
    GF_ASSERT(transitions[state].roles & ONE(office->round.view.role));
    GF_ASSERT((state == RESOLVING) == (office->round.verdicts != NULL));
    office->state = state;
    office->since_ns = now_ns(office);
    office->was_drained = false;
    office->is_poked = true;
    return order;
}

static enum gf_order enter_as(struct gf_office *office, enum state state, enum gf_role role)
{
    office->round.view.role = role;
    return enter(office, state, GF_ORDER_REPORT);
}

/* ---- out of office --------------------------------------------------------------------------- */

static enum gf_order after_starting(struct gf_office *office)
{
    if (office->stopping_ns != 0)
        return enter(office, LEAVING, GF_ORDER_LEAVE);
    if (!office->report.tenure.is_open)
        return GF_ORDER_REPORT;
    return enter(office, FOLLOWING, GF_ORDER_CONNECT);
}

/* It stays while it hands groups over, and while a leader that stops needs it for its last commit.
 * When all nodes are stopped together, it takes a moment to hear of that. */
static bool may_leave(const struct gf_office *office)
{
    const struct gf_view *view = &office->round.view;
    uint32_t first = office->report.standing.first_leader;

    if (is_past(office, office->stopping_ns, STOP_LIMIT) &&
        is_past(office, office->since_ns, STOP_LIMIT))
        return true;
    if (now_ns(office) - office->stopping_ns < 2 * (uint64_t)REST_MAX_NS)
        return false;
    if (first != GF_NO_SEAT && first != view->self && view->seats[first].connected &&
        (view->seats[first].status.flags & GF_NODE_STOPPING))
        return false;
    return office->report.may_stop &&
           (!office->report.standing.leads_any || heir_find(office) == GF_NO_SEAT);
}

/* A node may have gone while the leader yielded. */
static bool spreads_now(struct gf_office *office)
{
    char why[GF_CONVERSION_WHY_MAX];

    if (!office->spreads)
        return false;
    office->spreads = false;
    if (gf_conversion_is_possible(office->worker, &office->round.view, why))
        return true;
    gf_log_line(GF_LOG_WARNING, "cluster: CLUSTER SPREAD is given up: %s", why);
    return false;
}

static enum gf_order stay_prepared(struct gf_office *office)
{
    if (office->prepared_ns == 0)
        office->prepared_ns = now_ns(office);
    office->has_spread =
        office->stopping_ns == 0 && gf_conversion_commit(office->worker, &office->round.view,
                                                         now_ns(office) - office->prepared_ns);
    return office->has_spread ? enter(office, LEAVING, GF_ORDER_LEAVE) : GF_ORDER_REPORT;
}

/* All groups say that they lead. One of them may be out of date, and another node may have served
 * since it was elected. So all confirm it once more. */
static enum gf_order take_step(struct gf_office *office)
{
    if (!office->report.is_steady) {
        gf_round_pin(&office->round);
        return enter(office, FOLLOWING, GF_ORDER_CONFIRM);
    }
    office->round.view.serves_sync = gf_policy_wants_sync(&office->round.view);
    if (office->report.is_decided && spreads_now(office))
        return enter(office, FOLLOWING, GF_ORDER_SPREAD);
    if (office->report.is_decided)
        return enter(office, TAKING, GF_ORDER_SERVE);
    office->round.verdicts = gf_verdicts_create(office->round.cores_count);
    return enter(office, RESOLVING, GF_ORDER_LIST);
}

static enum gf_order after_following(struct gf_office *office)
{
    const struct gf_round_report *report = &office->report;
    bool is_first = report->standing.first_leader == office->round.view.self;
    bool is_ready = report->standing.leads_all && report->is_applied && office->stopping_ns == 0;

    if (report->standing.is_stale && office->stopping_ns == 0)
        gf_peers_rejoin(office->worker);
    if (office->stopping_ns != 0 && may_leave(office))
        return enter(office, LEAVING, GF_ORDER_LEAVE);
    if (gf_conversion_is_prepared(office->worker))
        return stay_prepared(office);
    office->spreads &= is_first;
    if (!is_first || is_past(office, office->since_ns, 1))
        office->heir = GF_NO_SEAT;
    if (is_first && !is_ready && office->heir == GF_NO_SEAT &&
        gf_policy_is_unfit(own_seat(office))) {
        office->heir = heir_find(office);
        office->since_ns = office->stopping_ns != 0 ? office->since_ns : now_ns(office);
    }
    if (office->round.view.awaits_copy || gf_policy_may_have_rival(&office->round.view))
        return GF_ORDER_REPORT;
    return is_ready && office->heir == GF_NO_SEAT ? take_step(office) : GF_ORDER_REPORT;
}

static enum gf_order after_resolving(struct gf_office *office)
{
    if (office->report.is_steady && office->round.order != GF_ORDER_PROPOSE)
        return enter(office, RESOLVING, office->round.order + 1);
    gf_verdicts_destroy(office->round.verdicts);
    office->round.verdicts = NULL;
    return enter(office, FOLLOWING, GF_ORDER_REPORT);
}

/* ---- in office ------------------------------------------------------------------------------- */

static enum gf_order depose(struct gf_office *office, const char *reason)
{
    GF_ASSERT(office->round.tenure == GF_TENURE_STEADY);
    gf_log_line(GF_LOG_WARNING, "cluster: this node leads no more: %s", reason);
    office->heir = GF_NO_SEAT;
    office->spreads = false;
    office->report.tenure.loss = reason;
    return enter_as(office, ENDING, GF_ROLE_DEPOSED);
}

static enum gf_order after_taking(struct gf_office *office)
{
    gf_multicast_forget_time(office->worker->core); /* the clock is not lowered any more */
    return enter_as(office, LEADING, GF_ROLE_LEADER);
}

/* Durability cannot change while commands run. So the leader yields, and takes office again. */
static bool must_change_durability(const struct gf_office *office)
{
    return office->round.view.serves_sync != gf_policy_wants_sync(&office->round.view) &&
           (office->gave_up_ns == 0 || is_past(office, office->gave_up_ns, RETRY_REST));
}

/* A voter that the leader cannot reach gets no log. So a copy is missing, and every write waits for
 * the slowest disk of the rest. */
static uint32_t better_heir_find(struct gf_office *office)
{
    const struct gf_view *view = &office->round.view;
    uint32_t better = gf_policy_better_linked(view);

    if (better == 0 || office->linked_ns < office->since_ns)
        office->linked_ns = now_ns(office);
    return is_past(office, office->linked_ns, LINKS_LIMIT)
               ? gf_policy_heir(view, better & office->report.standing.heirs)
               : GF_NO_SEAT;
}

static bool may_spread(const struct gf_office *office)
{
    return office->spreads && (gf_conversion_is_awaited(&office->round.view) ||
                               is_past(office, office->asked_ns, HOLD_LIMIT));
}

static enum gf_order after_leading(struct gf_office *office)
{
    bool stops = office->stopping_ns != 0;
    bool may_try = office->yielded_ns == 0 || is_past(office, office->yielded_ns, RETRY_REST);

    if (office->heir == GF_NO_SEAT && gf_policy_is_unfit(own_seat(office)) && (stops || may_try))
        office->heir = heir_find(office);
    if (office->heir == GF_NO_SEAT)
        office->heir = better_heir_find(office);
    if (office->heir == GF_NO_SEAT && !stops && !may_spread(office) &&
        !must_change_durability(office))
        return GF_ORDER_REPORT;
    if (office->heir != GF_NO_SEAT)
        gf_log_line(GF_LOG_NOTICE, "cluster: handing over to %s:%u",
                    office->round.view.seats[office->heir].host,
                    office->round.view.seats[office->heir].port);
    else if (office->spreads)
        gf_log_line(GF_LOG_NOTICE, "cluster: this node leaves office for CLUSTER SPREAD");
    else if (!stops)
        gf_log_line(GF_LOG_NOTICE, "cluster: durability changes to %s, the strictest of all nodes",
                    office->round.view.serves_sync ? "async" : "sync");
    office->yielded_ns = now_ns(office);
    return enter_as(office, YIELDING, GF_ROLE_YIELDING);
}

/* In two rounds running: a command may have been between two cores when they looked. */
static bool is_drained(struct gf_office *office)
{
    bool was_drained = office->was_drained;

    office->was_drained = office->report.is_drained;
    office->is_poked |= office->was_drained;
    return was_drained && office->report.is_drained;
}

static enum gf_order suspend(struct gf_office *office)
{
    gf_log_line(GF_LOG_WARNING, "cluster: this node hears no majority, and takes no requests");
    office->heir = GF_NO_SEAT;
    office->spreads = false;
    office->alone_ns = now_ns(office);
    return enter_as(office, SUSPENDED, GF_ROLE_SUSPENDED);
}

/* With nothing uncommitted, it loses nothing by following, and can answer READONLY clients. */
static enum gf_order after_suspended(struct gf_office *office)
{
    const struct gf_view *view = &office->round.view;
    bool is_idle = office->report.is_drained && office->report.tenure.is_settled;

    if (!office->report.standing.lacks_quorum)
        return enter_as(office, LEADING, GF_ROLE_LEADER);
    if (!gf_policy_others_can_elect(view))
        office->alone_ns = now_ns(office);
    if (office->stopping_ns != 0 || gf_policy_is_outdated(view) ||
        is_past(office, office->alone_ns, BLOCK_LIMIT) ||
        is_past(office, office->since_ns, is_idle ? 1 : SUSPEND_LIMIT))
        return depose(office, "it has lost its majority");
    return GF_ORDER_REPORT;
}

/* A leader that reaches a bare majority needs the disks of all those nodes for each commit. */
static bool lacks_a_disk(const struct gf_office *office)
{
    return (own_seat(office)->status.flags & GF_NODE_BAD_DISK) ||
           gf_policy_lacks_disks(&office->round.view);
}

static enum gf_order after_yielding(struct gf_office *office)
{
    if (is_drained(office))
        return enter(office, ENDING, GF_ORDER_END);
    if (!is_past(office, office->since_ns, YIELD_LIMIT))
        return GF_ORDER_REPORT;
    if (office->stopping_ns != 0)
        return depose(office, "it stops, and its commands do not end");
    if (lacks_a_disk(office) && !office->report.tenure.is_settled && office->heir != GF_NO_SEAT)
        return depose(office, "a disk that it needs takes no writes, and its commands do not end");
    gf_log_line(GF_LOG_WARNING, "cluster: the hand-over is given up: commands do not end");
    office->gave_up_ns = now_ns(office);
    office->spreads = false;
    office->heir = GF_NO_SEAT;
    return enter_as(office, LEADING, GF_ROLE_LEADER);
}

static enum gf_order follow_again(struct gf_office *office)
{
    office->forgotten = 0;
    if (office->round.view.role == GF_ROLE_DEPOSED)
        gf_rebuild_announce(office->worker, &office->report.standing);
    return enter_as(office, FOLLOWING, GF_ROLE_FOLLOWER);
}

static enum gf_order after_ending(struct gf_office *office)
{
    const struct gf_tenure_report *report = &office->report.tenure;
    enum gf_tenure tenure = office->round.tenure;

    if (tenure == GF_TENURE_ABANDONING && report->serves && is_drained(office))
        return GF_ORDER_END;
    if (tenure == GF_TENURE_RESIGNING && report->has_resigned)
        return follow_again(office);
    if (tenure != GF_TENURE_STEADY || report->is_settled)
        return GF_ORDER_REPORT;
    if (gf_peers_any_is_busy(office->worker))
        office->since_ns = now_ns(office);
    if (is_past(office, office->since_ns, YIELD_LIMIT))
        return depose(office, "its last entries find no majority");
    return GF_ORDER_REPORT;
}

/* ---- rounds ---------------------------------------------------------------------------------- */

/* Each looks at the reports, and returns the next order. */
static enum gf_order (*const deciders[])(struct gf_office *office) = {
    [STARTING] = after_starting,   [FOLLOWING] = after_following, [RESOLVING] = after_resolving,
    [TAKING] = after_taking,       [LEADING] = after_leading,     [YIELDING] = after_yielding,
    [SUSPENDED] = after_suspended, [ENDING] = after_ending,
};

static enum gf_order decide(struct gf_office *office)
{
    bool is_in_office = office->state >= TAKING && office->round.tenure == GF_TENURE_STEADY;

    if (is_in_office && !office->report.is_steady)
        return depose(office, "it has lost its majority");
    if (is_in_office && office->report.tenure.loss)
        return depose(office, office->report.tenure.loss);
    if (is_in_office && office->round.view.yields_to_rival)
        return depose(office, "a second database may take writes");
    if (is_in_office && office->report.tenure.is_stuck && office->round.view.lacks_disks)
        return depose(office, "no majority of disks takes its writes");
    if (office->report.standing.lacks_quorum &&
        (office->state == LEADING || office->state == YIELDING))
        return suspend(office);
    return deciders[office->state](office);
}

static void tenure_advance(struct gf_office *office)
{
    struct gf_round *round = &office->round;
    enum gf_tenure next = gf_tenure_next(office->worker, round->tenure, &office->report.tenure);

    GF_ASSERT(next <= GF_TENURE_STEADY || office->state == ENDING);
    GF_ASSERT(next != GF_TENURE_FREEZING || round->view.role == GF_ROLE_DEPOSED);
    office->is_poked |= next != round->tenure;
    round->tenure = next;
}

/* Other cores do not poke the office. So it looks often while something is going on. */
static uint64_t rest_ns(const struct gf_office *office)
{
    uint64_t longest_ns =
        timeout_ns(office) / 10 < REST_MAX_NS ? timeout_ns(office) / 10 : REST_MAX_NS;
    uint64_t rest = REST_MIN_NS + (now_ns(office) - office->hurry_ns) / 16;
    bool is_calm = office->round.view.leader != GF_NO_SEAT && office->stopping_ns == 0 &&
                   !gf_view_holds_requests(&office->round.view);

    return is_calm || rest > longest_ns ? longest_ns : rest;
}

static void round_start(struct gf_timer *timer)
{
    struct gf_office *office = gf_container(timer, struct gf_office, rest);
    struct gf_round *round = &office->round;

    round->view.is_to_spread = office->spreads && office->state == LEADING;
    gf_outlook_renew(office->worker, &round->view, &office->report, &office->blame);
    round->course = gf_policy_course(&round->view, &office->report.standing, office->heir);
    if (office->forgotten != 0 && round->view.seats[gf_seat_of(office->forgotten)].connected)
        office->forgotten = 0;
    round->course.forgotten = office->forgotten;
    office->is_poked = false;
    gf_fanout_start(office->worker, &round->fanout);
}

/* Feeding a node that was away can take long, and nobody serves meanwhile. */
static void witness_say(const struct gf_office *office, uint32_t first_leader_before)
{
    const struct gf_view *view = &office->round.view;

    if (gf_view_is_witness(view, view->self) && first_leader_before != view->self &&
        own_seat(office)->status.first_leader == view->self)
        gf_log_line(GF_LOG_NOTICE, "cluster: this witness is elected; it hands over to the first "
                                   "node that has caught up with its log");
}

static void round_done(struct gf_worker *worker, struct gf_fanout *fanout)
{
    struct gf_office *office = gf_container(fanout, struct gf_office, round.fanout);
    struct gf_node_status before = own_seat(office)->status;
    uint32_t leader_before = office->round.view.leader;

    if (office->state == LEAVING) {
        if (office->has_spread)
            office->spread(worker);
        else
            atomic_store(&worker->server->has_left, true);
        return;
    }
    if (office->stopping_ns == 0 && atomic_load(&worker->server->stopping) != 0)
        office->stopping_ns = now_ns(office);
    office->report = gf_round_sum(&office->round);
    gf_outlook_renew(worker, &office->round.view, &office->report, &office->blame);
    gf_outlook_set_clock(worker, &office->report, office->state < TAKING);
    gf_supervisor_tell(worker, &office->supervisor);
    gf_rebuild_look(worker, &office->rebuild, &office->report.standing);
    office->round.order = decide(office);
    if (office->state != LEAVING)
        tenure_advance(office);
    witness_say(office, before.first_leader);
    office->is_poked |= own_seat(office)->status.first_leader != before.first_leader ||
                        office->round.view.leader != leader_before;
    if (office->is_poked)
        office->hurry_ns = now_ns(office);
    gf_timer_start(worker->core, &office->rest, office->is_poked ? 0 : rest_ns(office));
}

static void poke_done(struct gf_op *op, int result)
{
    struct gf_office *office = gf_container(op, struct gf_office, poke);

    (void)result; /* always GF_OK */
    office->hurry_ns = now_ns(office);
    office->is_poked = true;
    if (!gf_timer_is_idle(&office->rest))
        gf_timer_start(office->worker->core, &office->rest, 0);
}

/* ---- for others ------------------------------------------------------------------------------ */

bool gf_office_hand_over(struct gf_worker *worker, uint32_t seat)
{
    struct gf_office *office = worker->office;
    uint32_t candidates = office->report.standing.heirs;

    if (office->state != LEADING || office->heir != GF_NO_SEAT)
        return false;
    office->heir = gf_policy_heir(&office->round.view,
                                  seat == GF_NO_SEAT ? candidates : candidates & (1u << seat));
    poke_done(&office->poke, GF_OK);
    return office->heir != GF_NO_SEAT;
}

bool gf_office_forget(struct gf_worker *worker, uint32_t seat)
{
    struct gf_office *office = worker->office;

    if (office->state != LEADING || office->round.view.seats[seat].connected)
        return false;
    office->forgotten = office->report.standing.first_ids[seat];
    return true;
}

bool gf_office_spread(struct gf_worker *worker)
{
    struct gf_office *office = worker->office;

    if (office->state != LEADING || office->heir != GF_NO_SEAT)
        return false;
    if (!office->spreads)
        office->asked_ns = now_ns(office);
    office->spreads = true;
    poke_done(&office->poke, GF_OK);
    return true;
}

struct gf_op *gf_office_start(struct gf_worker *worker, void (*spread)(struct gf_worker *worker))
{
    struct gf_office *office = gf_alloc(GF_MEMORY_OTHER, sizeof(*office));
    uint16_t cores = worker->core->count;

    *office = (struct gf_office){
        .worker = worker,
        .hurry_ns = worker->core->now_ns,
        .heir = GF_NO_SEAT,
        .round.fanout = {.on_core = gf_round_on_core, .done = round_done},
        .round.view = worker->view,
        .round.cores = gf_alloc_zero(GF_MEMORY_OTHER, cores * sizeof(struct gf_round_core)),
        .round.cores_count = cores,
        .report = {.standing.first_leader = GF_NO_SEAT, .tenure.flags = GF_NODE_LOADING},
        .rest.fired = round_start,
        .poke.done = poke_done,
        .spread = spread,
    };
    worker->office = office;
    gf_timer_start(worker->core, &office->rest, 0);
    return &office->poke;
}

void gf_office_halt(struct gf_worker *worker)
{
    gf_timer_stop(worker->core, &worker->office->rest);
}

void gf_office_stop(struct gf_worker *worker)
{
    gf_core_defer_cancel(worker->core, &worker->office->poke);
    gf_free(GF_MEMORY_OTHER, worker->office->round.cores);
    gf_free(GF_MEMORY_OTHER, worker->office);
    worker->office = NULL;
}
