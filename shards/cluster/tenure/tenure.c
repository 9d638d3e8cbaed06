/* What each state means for a core, and which state follows. See tenure.h. */
#include "shards/cluster/tenure/tenure.h"

#include "core/assert.h"
#include "raft/quiet.h"
#include "raft/spread.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/scripts/scripts.h"
#include "shards/worker.h"

#define STUCK_TIMEOUTS 40u /* election timeouts for which a batch may wait */
#define QUIET_VERSION 4u

/* ---- clients --------------------------------------------------------------------------------- */

bool gf_fence_has_output(const struct gf_conn *conn)
{
    return conn->pins > 0 || conn->order.waves || !gf_chain_empty(&conn->out) ||
           !gf_link_is_free(&conn->settle.link);
}

bool gf_fence_has_state(const struct gf_conn *conn)
{
    return conn->blocked || !gf_list_empty(&conn->watches) || conn->tracking ||
           conn->session.monitor;
}

/* A connection that is moving between cores has nothing under way, and needs no such look. */
void gf_fence_close(struct gf_worker *worker, const struct gf_fence *fence)
{
    for (struct gf_link *link = gf_list_peek_front(&worker->conns); link;
         link = gf_list_next(&worker->conns, link)) {
        struct gf_conn *conn = gf_container(link, struct gf_conn, link);

        if (conn->state != GF_CONN_OPEN && conn->state != GF_CONN_DRAINING)
            continue;
        if (fence->is_involved(conn))
            gf_conn_cut_off(conn, GF_INCIDENT_CLOSED, fence->why); /* a later turn frees it */
        conn->position = 0;
    }
}

/* ---- on each core ---------------------------------------------------------------------------- */

void gf_tenure_follow(struct gf_worker *worker, enum gf_tenure tenure, const struct gf_fence *fence)
{
    switch (tenure) {
    case GF_TENURE_OPENING:
    case GF_TENURE_STEADY:
        GF_ASSERT(worker->durable.serving->mode != GF_SERVING_ABANDONED);
        break;
    case GF_TENURE_FREEZING:
        gf_serving_freeze(worker);
        gf_fence_close(worker, fence);
        break;
    case GF_TENURE_ABANDONING:
        gf_serving_abandon(worker);
        gf_scripts_abort(worker); /* in each round: a command under way may still start one */
        break;
    case GF_TENURE_RESIGNING:
        gf_serving_resign(worker);
        worker->apply.must_resign = false;
        break;
    }
}

static bool is_stuck(const struct gf_worker *worker, struct gf_tenure_watch *watch, bool is_settled)
{
    uint64_t limit_ns = STUCK_TIMEOUTS * worker->settings.cluster_election_timeout * 1000000u;

    if (is_settled || worker->durable.settled != watch->settled || watch->settled_ns == 0)
        watch->settled_ns = worker->core->now_ns;
    watch->settled = worker->durable.settled;
    return worker->core->now_ns - watch->settled_ns > limit_ns;
}

struct gf_tenure_report gf_tenure_report(struct gf_worker *worker, struct gf_tenure_watch *watch)
{
    const struct gf_durable *durable = &worker->durable;
    enum gf_serving_mode mode = durable->serving->mode;
    struct gf_tenure_report report = {
        .serves = gf_serving_has_any(worker),
        .is_open = durable->open,
        .is_closed = mode == GF_SERVING_CLOSED,
        .has_resigned = mode == GF_SERVING_FOLLOWING || mode == GF_SERVING_OPEN,
    };

    if (!durable->open)
        return report;
    gf_quiet_allow(durable->replicas, gf_view_has_version(&worker->view, QUIET_VERSION));
    if (mode != GF_SERVING_FOLLOWING && !gf_groups_are_steady(durable->replicas))
        report.loss = "another node leads one of its partitions";
    else if (worker->apply.must_resign && report.serves)
        report.loss = "the data of one of its partitions is in doubt";
    report.flags = gf_health_of_core(worker, &watch->disk);
    report.is_settled = durable->settled == gf_durable_written(worker);
    report.is_stuck = is_stuck(worker, watch, report.is_settled);
    return report;
}

void gf_tenure_start(struct gf_worker *worker)
{
    gf_durable_init(worker);
    gf_apply_start(worker);
    gf_serving_start(worker);
}

void gf_tenure_stop(struct gf_worker *worker)
{
    gf_serving_stop(worker);
    gf_apply_stop(worker);
}

/* ---- between two rounds ---------------------------------------------------------------------- */

void gf_tenure_add(struct gf_tenure_report *sum, const struct gf_tenure_report *core)
{
    sum->loss = sum->loss ? sum->loss : core->loss;
    sum->flags |= core->flags;
    sum->serves |= core->serves;
    sum->is_stuck |= core->is_stuck;
    sum->is_open &= core->is_open;
    sum->is_settled &= core->is_settled;
    sum->is_closed &= core->is_closed;
    sum->has_resigned &= core->has_resigned;
}

enum gf_tenure gf_tenure_next(struct gf_worker *worker, enum gf_tenure tenure,
                              const struct gf_tenure_report *sum)
{
    switch (tenure) {
    case GF_TENURE_OPENING:
        GF_ASSERT(!sum->serves);
        if (!sum->is_open)
            break;
        gf_loading_logs_opened(worker);
        return GF_TENURE_STEADY;
    case GF_TENURE_STEADY:
        if (sum->loss)
            return GF_TENURE_FREEZING;
        return sum->is_closed && sum->is_settled ? GF_TENURE_RESIGNING : tenure;
    case GF_TENURE_FREEZING:
        /* Only now may waits end: a command that goes on believes that its parts are committed. */
        return GF_TENURE_ABANDONING;
    case GF_TENURE_ABANDONING:
        return sum->serves ? tenure : GF_TENURE_RESIGNING;
    case GF_TENURE_RESIGNING:
        GF_ASSERT(!sum->serves);
        return sum->has_resigned ? GF_TENURE_STEADY : tenure;
    }
    return tenure;
}
