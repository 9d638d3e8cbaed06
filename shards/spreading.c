/* The rounds that replace the parts of a cluster. See spreading.h. */
#include "shards/spreading.h"

#include "core/alloc.h"
#include "core/log.h"
#include "shards/admin/commands/config_log.h"
#include "shards/cluster/one_leader/gate.h"
#include "shards/cluster/one_leader/node.h"
#include "shards/cluster/peers/identity.h"
#include "shards/cluster/routing/spread.h"
#include "shards/engine.h"
#include "shards/server.h"
#include "shards/services/courier/couriers.h"
#include "shards/services/from_redis/source.h"
#include "shards/services/search/search.h"
#include "shards/storage/log/archive.h"
#include "shards/storage/log/fanout.h"
#include "shards/worker.h"

#define LOOK_NS 500000u   /* between two rounds while it drains */
#define DRAIN_TIMEOUTS 4u /* election timeouts; then the node restarts */

enum state { DRAINING, REPLACING, OPENING };

struct core_report {
    bool is_shut;
    bool is_quiet;
    bool is_whole; /* its start is over, and its keys are what its log says */
};

struct gf_spreading {
    struct gf_worker *worker;
    enum state state;
    uint64_t deadline_ns;
    bool was_quiet; /* in the round before */
    struct gf_fanout fanout;
    struct gf_timer rest;
    struct core_report cores[]; /* each core writes its own during a round */
};

/* ---- on each core ---------------------------------------------------------------------------- */

static void core_drain(struct gf_worker *worker, struct core_report *report)
{
    worker->handovers_stopped += !report->is_shut;
    gf_gate_shut(worker);
    if (report->is_shut) /* the last replies have had a round to leave */
        gf_node_hang_up(worker, false);
    *report = (struct core_report){
        .is_shut = true,
        .is_quiet = gf_node_is_quiet(worker) && gf_gate_is_quiet(worker) &&
                    gf_gate_is_drained(worker) && worker->handovers_live == 0 &&
                    gf_searches_are_quiet(worker) && gf_source_is_quiet(worker) &&
                    gf_couriers_are_quiet(worker) && gf_locks_idle(&worker->locks),
        .is_whole = gf_apply_may_go_on(worker) && !gf_loading_is_on(worker),
    };
}

/* No map tells whether a session's earlier writes have met a failover. */
static void sessions_carry_over(struct gf_worker *worker)
{
    for (struct gf_link *link = gf_list_peek_front(&worker->conns); link;
         link = gf_list_next(&worker->conns, link)) {
        struct gf_conn *conn = gf_container(link, struct gf_conn, link);

        conn->session.failover = GF_FAILOVER_UNKNOWN;
        conn->attention |= GF_ATTENTION_ROUTE;
    }
}

/* What a core starts here may send messages to the others. They arrive behind this round's own. */
static void core_replace(struct gf_worker *worker)
{
    gf_gate_shut(worker); /* clients may have come in since the last round */
    gf_node_retire(worker);
    worker->engine = gf_engine_of(worker->server);
    worker->layout = gf_engine_layout(worker->server);
    gf_archive_leave(worker); /* a backup that went on would miss what the map keeps */
    gf_config_log_forget(worker);
    gf_listeners_close_sentinel_port(worker);
    worker->settings.sentinel_port = 0;
    worker->settings.cluster_leaders = GF_LEADERS_SPREAD;
    worker->settings.cluster_copies = worker->server->identity->membership.copies;
    sessions_carry_over(worker);
    gf_spread_start(worker);
}

static void core_open(struct gf_worker *worker)
{
    GF_ASSERT(worker->handovers_stopped > 0);
    worker->handovers_stopped--;
    gf_gate_lift(worker);
}

static void round_on_core(struct gf_worker *worker, struct gf_fanout *fanout)
{
    struct gf_spreading *spreading = gf_container(fanout, struct gf_spreading, fanout);

    switch (spreading->state) {
    case DRAINING:
        core_drain(worker, &spreading->cores[worker->core->id]);
        break;
    case REPLACING:
        core_replace(worker);
        break;
    case OPENING:
        core_open(worker);
        break;
    }
}

/* ---- between two rounds ---------------------------------------------------------------------- */

static void enter(struct gf_spreading *spreading, enum state state)
{
    GF_ASSERT(state == spreading->state + 1);
    spreading->state = state;
    gf_fanout_start(spreading->worker, &spreading->fanout);
}

/* The directory belongs to the spread cluster already, so the next start does the rest. */
static void give_up(struct gf_spreading *spreading, const char *why)
{
    struct gf_server *server = spreading->worker->server;

    GF_ASSERT(spreading->state == DRAINING);
    if (atomic_load(&server->stopping) == 0) {
        gf_log_line(GF_LOG_WARNING, "cluster: this node restarts in order to spread: %s", why);
        gf_shutdown_restart(server);
    }
    atomic_store(&server->has_left, true);
    gf_spreading_stop(spreading->worker);
}

/* All are quiet in two rounds running: a request may have been between two cores in the first. */
static void after_draining(struct gf_spreading *spreading)
{
    struct gf_worker *worker = spreading->worker;
    bool is_quiet = true, is_whole = true;

    for (uint16_t core = 0; core < worker->core->count; core++) {
        is_quiet &= spreading->cores[core].is_quiet;
        is_whole &= spreading->cores[core].is_whole;
    }
    if (atomic_load(&worker->server->stopping) != 0 || (is_quiet && !is_whole)) {
        give_up(spreading, "it is still starting, or builds its keys from its log");
    } else if (is_quiet && spreading->was_quiet) {
        gf_identity_spread(worker->server, worker->core->driver);
        enter(spreading, REPLACING);
    } else if (!is_quiet && worker->core->now_ns > spreading->deadline_ns) {
        give_up(spreading, "its requests do not end");
    } else {
        spreading->was_quiet = is_quiet;
        gf_timer_start(worker->core, &spreading->rest, is_quiet ? 0 : LOOK_NS);
    }
}

static void round_done(struct gf_worker *worker, struct gf_fanout *fanout)
{
    struct gf_spreading *spreading = gf_container(fanout, struct gf_spreading, fanout);

    switch (spreading->state) {
    case DRAINING:
        after_draining(spreading);
        break;
    case REPLACING:
        enter(spreading, OPENING);
        break;
    case OPENING:
        gf_log_line(GF_LOG_NOTICE, "cluster: this node has spread, and has kept its clients");
        gf_spreading_stop(worker);
        break;
    }
}

static void rest_fired(struct gf_timer *timer)
{
    struct gf_spreading *spreading = gf_container(timer, struct gf_spreading, rest);

    gf_fanout_start(spreading->worker, &spreading->fanout);
}

void gf_spreading_start(struct gf_worker *worker)
{
    struct gf_spreading *spreading = gf_alloc_zero(
        GF_MEMORY_OTHER, sizeof(*spreading) + worker->core->count * sizeof(struct core_report));

    GF_ASSERT(!worker->spreading);
    spreading->worker = worker;
    spreading->deadline_ns = worker->core->now_ns +
                             DRAIN_TIMEOUTS * worker->settings.cluster_election_timeout * 1000000u;
    spreading->fanout = (struct gf_fanout){.on_core = round_on_core, .done = round_done};
    spreading->rest.fired = rest_fired;
    worker->spreading = spreading;
    gf_fanout_start(worker, &spreading->fanout);
}

void gf_spreading_stop(struct gf_worker *worker)
{
    if (!worker->spreading)
        return;
    gf_timer_stop(worker->core, &worker->spreading->rest);
    gf_free(GF_MEMORY_OTHER, worker->spreading);
    worker->spreading = NULL;
}
