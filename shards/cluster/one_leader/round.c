/* What a core does on the office's orders. See round.h. */
#include "shards/cluster/one_leader/round.h"

#include "shards/base/partitions/release.h"
#include "shards/cluster/one_leader/conversion.h"
#include "shards/cluster/one_leader/gate.h"
#include "shards/cluster/one_leader/node.h"
#include "shards/cluster/one_leader/sentinel_events.h"
#include "shards/cluster/peers/peers.h"
#include "shards/execution/script_store/script_record.h"
#include "shards/server.h"
#include "shards/storage/cold/cold.h"
#include "shards/storage/log/promise.h"
#include "shards/storage/log/repair.h"
#include "shards/storage/log/verdicts.h"
#include "shards/worker.h"

static bool is_steady(const struct gf_worker *worker, const struct gf_round_core *core)
{
    return worker->durable.open &&
           gf_replicas_standing(worker->durable.replicas).tenure == core->pinned;
}

/* ---- orders ---------------------------------------------------------------------------------- */

static bool order_applies(const struct gf_worker *worker, const struct gf_round_core *core,
                          enum gf_order order)
{
    if (order >= GF_ORDER_CONFIRM && order <= GF_ORDER_SERVE)
        return is_steady(worker, core);
    return order != GF_ORDER_END || worker->record.on;
}

static void order_run(struct gf_worker *worker, struct gf_round *round)
{
    switch (round->order) {
    case GF_ORDER_REPORT:
        break;
    case GF_ORDER_CONNECT:
        gf_peers_open_lanes(worker);
        break;
    case GF_ORDER_CONFIRM:
        gf_replicas_confirm(worker->durable.replicas);
        break;
    case GF_ORDER_LIST:
        gf_verdicts_list(worker, round->verdicts);
        break;
    case GF_ORDER_TESTIFY:
        gf_verdicts_testify(worker, round->verdicts);
        break;
    case GF_ORDER_PROPOSE:
        gf_verdicts_propose(worker, round->verdicts);
        break;
    case GF_ORDER_SPREAD:
        gf_conversion_propose(worker);
        break;
    case GF_ORDER_SERVE:
        gf_core_raise_clock(worker->core, 0); /* this turn may have begun before core 0 raised it */
        gf_serving_begin_all(worker, worker->view.serves_sync);
        break;
    case GF_ORDER_END:
        gf_script_record_catch_up(worker);
        gf_serving_end_all(worker);
        break;
    case GF_ORDER_LEAVE:
        gf_node_leave(worker);
        break;
    }
}

/* ---- reports --------------------------------------------------------------------------------- */

/* It takes a look at each partition, and changes only when entries are applied. */
static uint64_t logged_ms(const struct gf_worker *worker, struct gf_round_core *core)
{
    const struct gf_standing *standing = &core->report.standing;

    if (standing->leads_any || standing->offset != core->clock_offset)
        core->clock_ms = gf_promise_logged_ms(worker);
    core->clock_offset = standing->has_played && gf_apply_is_idle(worker) ? standing->offset : 0;
    return core->clock_ms;
}

static void report_log(struct gf_worker *worker, struct gf_round_core *core)
{
    struct gf_round_report *report = &core->report;

    report->tenure = gf_tenure_report(worker, &core->watch);
    report->standing = gf_replicas_standing(worker->durable.replicas);
    report->cold_size = gf_cold_live_size(worker);
    report->is_steady = report->standing.tenure == core->pinned;
    if (worker->durable.serving->mode != GF_SERVING_FOLLOWING) {
        report->tenure.flags &= ~(uint32_t)GF_NODE_OVER_MEMORY; /* a leader evicts for itself */
        if (gf_obstacle_recent(worker) != GF_OBSTACLE_NONE)
            report->tenure.flags |= GF_NODE_REFUSES;
        return;
    }
    report->clock_ms = logged_ms(worker, core);
    report->is_applied = report->standing.has_played && gf_apply_is_idle(worker) &&
                         gf_apply_is_whole(worker) && !worker->apply.is_broken &&
                         !gf_repair_bars_any(worker) && !worker->settings.cluster_witness;
    report->is_decided = report->is_applied && !gf_verdicts_are_needed(worker);
    if (report->standing.is_loading || !gf_apply_is_whole(worker))
        report->tenure.flags |= GF_NODE_LOADING;
    if (report->standing.is_incomplete)
        report->tenure.flags |= GF_NODE_INCOMPLETE;
}

static void view_take(struct gf_worker *worker, const struct gf_view *view)
{
    worker->view = *view;
    gf_release_follow_view(worker);
}

void gf_round_on_core(struct gf_worker *worker, struct gf_fanout *fanout)
{
    struct gf_round *round = gf_container(fanout, struct gf_round, fanout);
    struct gf_round_core *core = &round->cores[worker->core->id];
    struct gf_course course = round->course;
    enum gf_role role = round->view.role;
    struct gf_sentinel_picture before = gf_sentinel_picture_of(&worker->view);

    view_take(worker, &round->view);
    gf_sentinel_events_publish(worker, before);
    gf_tenure_follow(worker, round->tenure, &gf_gate_fence);
    if (order_applies(worker, core, round->order))
        order_run(worker, round);
    gf_gate_look(worker);
    core->report = (struct gf_round_report){
        .standing.first_leader = GF_NO_SEAT,
        .tenure.flags = GF_NODE_LOADING | GF_NODE_INCOMPLETE,
        .is_drained =
            role != GF_ROLE_LEADER && role != GF_ROLE_FOLLOWER && gf_gate_is_drained(worker),
        .may_stop = atomic_load(&worker->server->stopping) != 0 && gf_gate_may_stop(worker),
        .holds_requests = gf_gate_holds_requests(worker),
    };
    if (!worker->durable.open)
        return;
    course.tail_size = worker->durable.waiting_max;
    gf_replicas_steer(worker->durable.replicas, &course);
    report_log(worker, core);
}

struct gf_round_report gf_round_sum(const struct gf_round *round)
{
    uint16_t first = round->fanout.home->server->router.owners[0]; /* it reports on group 0 */
    struct gf_round_report sum = round->cores[first].report;

    for (uint16_t i = 0; i < round->cores_count; i++) {
        const struct gf_round_report *core = &round->cores[i].report;

        if (i == first)
            continue;
        gf_standing_add(&sum.standing, &core->standing);
        gf_tenure_add(&sum.tenure, &core->tenure);
        sum.clock_ms = core->clock_ms > sum.clock_ms ? core->clock_ms : sum.clock_ms;
        sum.cold_size += core->cold_size;
        sum.is_applied &= core->is_applied;
        sum.is_decided &= core->is_decided;
        sum.is_steady &= core->is_steady;
        sum.is_drained &= core->is_drained;
        sum.may_stop &= core->may_stop;
        sum.holds_requests &= core->holds_requests;
    }
    return sum;
}

void gf_round_pin(struct gf_round *round)
{
    for (uint16_t i = 0; i < round->cores_count; i++)
        round->cores[i].pinned = round->cores[i].report.standing.tenure;
}
