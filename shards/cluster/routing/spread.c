/* Puts the parts of this room together. See spread.h. */
#include "shards/cluster/routing/spread.h"

#include "core/alloc.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/ownership/adoption.h"
#include "shards/cluster/ownership/move_in.h"
#include "shards/cluster/ownership/nodes.h"
#include "shards/cluster/ownership/pacing.h"
#include "shards/cluster/ownership/preview.h"
#include "shards/cluster/ownership/registrar.h"
#include "shards/cluster/routing/announcement.h"
#include "shards/cluster/routing/blocked.h"
#include "shards/cluster/routing/calls.h"
#include "shards/cluster/routing/doubt.h"
#include "shards/cluster/routing/events.h"
#include "shards/cluster/routing/forward.h"
#include "shards/cluster/routing/listeners.h"
#include "shards/cluster/routing/locks.h"
#include "shards/cluster/routing/missed_events.h"
#include "shards/cluster/routing/participant.h"
#include "shards/cluster/routing/quiescence.h"
#include "shards/cluster/routing/read_batch.h"
#include "shards/cluster/routing/reads.h"
#include "shards/cluster/routing/route.h"
#include "shards/cluster/routing/script_search.h"
#include "shards/cluster/routing/session_calls.h"
#include "shards/cluster/routing/state.h"
#include "shards/cluster/routing/testimony.h"
#include "shards/cluster/routing/walk.h"
#include "shards/cluster/routing/watches.h"
#include "shards/cluster/routing/admin_request.h"
#include "shards/cluster/routing/writes.h"
#include "shards/execution/pubsub/tracking.h"
#include "shards/execution/scripts/scripts.h"
#include "shards/worker.h"

#define TICKS_PER_TIMEOUT 5u
#define OUTCOME_TIMEOUTS (4 * GF_SILENCE_TIMEOUTS) /* far longer than a doubt can take to begin */

static const struct gf_over_nodes_hooks over_nodes_hooks = {
    .place = gf_spread_place_script,
    .run = gf_coordinator_run,
    .end = gf_coordinator_end,
    .want_token = gf_node_locks_want_token,
    .say_busy = gf_coordinator_say_busy,
    .on_keys = gf_calls_on_keys,
    .on_conn = gf_session_call_on_conn,
    .read_alone = gf_walk_read_alone,
};

static const struct {
    const char *name;
    void (*run)(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);
} steps[] = {
    {"@read", gf_read_batch_receive},
    {"@call", gf_node_participant_step},
    {"@script-call", gf_node_participant_step},
    {"@lock", gf_node_participant_step},
    {"@time", gf_node_participant_time},
    {"@commit", gf_node_participant_step},
    {"@indexed", gf_node_participant_indexed},
    {"@prepare", gf_node_participant_step},
    {"@abort", gf_node_participant_step},
    {"@check", gf_node_participant_step},
    {"@watched", gf_node_participant_step},
    {"@get", gf_node_participant_step},
    {"@piece", gf_node_participant_step},
    {"@put", gf_node_participant_step},
    {"@room", gf_node_participant_step},
    {"@busy", gf_node_participant_step},
    {"@event", gf_events_receive},
    {"@count", gf_events_count},
    {"@known", gf_announcement_answer},
    {"@move", gf_move_in_receive},
    {"@preview", gf_preview_answer},
    {"@searchable", gf_pacing_answer},
    {"@beat", gf_registrar_beat},
    {"@ask", gf_doubt_answer},
    {"@part", gf_testimony_answer},
    {"@wish", gf_admin_request_receive},
    {"@writes", gf_quiescence_answer},
    {"@scout", gf_blocked_scout},
    {"@pass", gf_blocked_pass},
    {"@invalidate", gf_listeners_invalidate},
    {"@heritage", gf_adoption_bequeath},
    {"@scripts", gf_script_search_answer},
};

bool gf_spread_step(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    for (size_t i = 0; i < GF_COUNT(steps); i++) {
        if (gf_bytes_equal(words[0], gf_bytes_of(steps[i].name))) {
            conn->session.last_command = NULL; /* of an earlier user of the circuit */
            steps[i].run(conn, words, count);
            return true;
        }
    }
    return false;
}

static void listeners_renew(struct gf_worker *worker)
{
    const struct gf_list *clients = &worker->tracking->list;

    for (struct gf_link *link = gf_list_peek_front(clients); link;
         link = gf_list_next(clients, link))
        gf_listeners_renew(gf_container(link, struct gf_tracking, link)->conn);
}

static void renewed(struct gf_worker *worker, bool has_new_map)
{
    struct gf_spread *spread = worker->spread;

    for (struct gf_link *link = gf_list_peek_front(&spread->remotes); link && has_new_map;
         link = gf_list_next(&spread->remotes, link))
        gf_forward_bar(gf_container(link, struct gf_remote, link));
    if (has_new_map) {
        spread->lives_sum = 0;
        for (uint32_t node = 0; node < worker->directory->map.nodes_count; node++)
            spread->lives_sum += worker->directory->map.nodes[node].life;
        listeners_renew(worker);
        gf_missed_events_look(worker);
    }
    spread->has_had_lease |= worker->directory->lease_end_ns != 0;
    gf_conn_wake_all(&spread->waiting);
}

static void tick_fired(struct gf_timer *timer)
{
    struct gf_spread *spread = gf_container(timer, struct gf_spread, tick);
    struct gf_worker *worker = spread->worker;
    uint64_t outcome_ns = gf_directory_timeouts_ns(worker, OUTCOME_TIMEOUTS);

    gf_timer_start(worker->core, timer, gf_directory_timeouts_ns(worker, 1) / TICKS_PER_TIMEOUT);
    gf_conn_wake_all(&spread->waiting);
    listeners_renew(worker);
    gf_events_tick(worker);
    for (struct gf_link *link = gf_list_peek_front(&spread->remotes); link;
         link = gf_list_next(&spread->remotes, link))
        gf_forward_tick(gf_container(link, struct gf_remote, link));
    if (worker->core->now_ns > outcome_ns)
        gf_doubt_forget(worker, worker->core->now_ns - outcome_ns);
}

void gf_spread_conn_leave(struct gf_conn *conn)
{
    struct gf_remote *remote = conn->remote;

    if (conn->worker->spread)
        gf_conn_wake(conn);
    if (!remote)
        return;
    gf_blocked_leave(remote);
    gf_node_participant_leave(remote);
    gf_listeners_leave(remote);
    gf_doubt_leave(remote);
    remote->has_searched = false;
    if (conn->state != GF_CONN_DRAINING) {
        gf_watches_leave(remote);
        gf_forward_leave(remote);
    }
    if (conn->state != GF_CONN_DRAINING && !remote->blocked) {
        conn->remote = NULL;
        remote->conn = NULL;
    }
    gf_remote_tidy(remote);
}

void gf_spread_start(struct gf_worker *worker)
{
    struct gf_spread *spread = gf_alloc(GF_MEMORY_OTHER, sizeof(*spread));

    *spread = (struct gf_spread){
        .worker = worker, .started_ns = worker->core->now_ns, .tick.fired = tick_fired};
    gf_list_init(&spread->waiting);
    gf_list_init(&spread->remotes);
    gf_list_init(&spread->outcomes);
    gf_list_init(&spread->preparing);
    worker->spread = spread;
    worker->scripts->over_nodes = &over_nodes_hooks;
    gf_reads_start(worker);
    gf_writes_start(worker);
    gf_events_start(worker);
    gf_listeners_start_passing(worker);
    gf_nodes_start(worker, renewed);
    gf_timer_start(worker->core, &spread->tick, 0);
}

void gf_spread_leave(struct gf_worker *worker)
{
    gf_timer_stop(worker->core, &worker->spread->tick);
    gf_read_locks_release(worker);
    gf_events_leave(worker);
    gf_nodes_leave(worker);
}

bool gf_spread_is_quiet(const struct gf_worker *worker)
{
    return gf_nodes_are_quiet(worker) && gf_list_empty(&worker->spread->remotes);
}

void gf_spread_stop(struct gf_worker *worker)
{
    gf_nodes_stop(worker);
    gf_reads_stop(worker);
    gf_writes_stop(worker);
    gf_doubt_forget(worker, UINT64_MAX);
    gf_free(GF_MEMORY_OTHER, worker->spread);
    worker->spread = NULL;
}
