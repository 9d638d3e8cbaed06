/* Chooses the way of each kind of request. See route.h. */
#include "shards/cluster/routing/route.h"

#include <stdio.h>

#include "modules/arguments/scan.h"
#include "modules/calls.h"
#include "modules/trait.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/routing/announcement.h"
#include "shards/cluster/routing/blocked.h"
#include "shards/cluster/routing/events.h"
#include "shards/cluster/routing/forward.h"
#include "shards/cluster/routing/job.h"
#include "shards/cluster/routing/listeners.h"
#include "shards/cluster/routing/reads.h"
#include "shards/cluster/routing/script_search.h"
#include "shards/cluster/routing/session_calls.h"
#include "shards/cluster/routing/state.h"
#include "shards/cluster/routing/walk.h"
#include "shards/cluster/routing/where.h"
#include "shards/cluster/routing/writes.h"
#include "shards/cluster/transport/relay.h"
#include "shards/cluster/transport/served.h"
#include "shards/execution/batches/batching.h"
#include "shards/execution/clients/auth.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/pubsub/monitor.h"
#include "shards/execution/requests/answer.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/requests/words.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/execution/script_store/script_text.h"
#include "shards/execution/scripts/eval.h"
#include "shards/execution/transactions/transaction.h"
#include "shards/server.h"
#include "shards/worker.h"

struct request {
    struct gf_conn *conn;
    const struct gf_command *command;
    const struct gf_bytes *words;
    uint32_t count;
};

/* ---- answers without a run ------------------------------------------------------------------- */

/* An EXEC ends its transaction in any case. */
static enum gf_admission_verdict answered(const struct request *r)
{
    if (gf_command_is_exec(r->command))
        gf_transaction_end(r->conn);
    return GF_ADMIT_PASSED;
}

static enum gf_admission_verdict bounce(const struct request *r, uint64_t version)
{
    gf_spread_bounce(r->conn, version);
    return answered(r);
}

static enum gf_admission_verdict wait_unless(const struct request *r, bool is_overdue)
{
    struct gf_worker *worker = r->conn->worker;

    if (!is_overdue && !gf_spread_is_down(worker))
        return gf_spread_hold(r->conn);
    gf_answer_error(r->conn, GF_MSG_CLUSTER_DOWN, NULL);
    gf_worker_stats_of(worker, r->command)->rejected++;
    return answered(r);
}

static enum gf_admission_verdict moved(const struct request *r, const struct gf_where *where)
{
    struct gf_worker *worker = r->conn->worker;
    const struct gf_map_node *node = &worker->directory->map.nodes[where->node];
    uint32_t partition = where->first_slot >> worker->server->router.slot_shift;
    char text[GF_NODE_NAME_MAX + sizeof("-MOVED 16383 :65535\r\n")];

    snprintf(text, sizeof(text), "-MOVED %u %s:%u\r\n", where->first_slot,
             node->announced[0] ? node->announced : node->ip,
             node->client_port + gf_directory_core_of(worker->directory, partition));
    gf_spread_answer(r->conn, gf_bytes_of(text));
    gf_stats_count_error(worker, GF_MSG_MOVED);
    return GF_ADMIT_PASSED;
}

/* ---- a request that cannot run here now ------------------------------------------------------ */

static bool is_behind(const struct gf_conn *conn)
{
    return conn->session.is_circuit &&
           gf_served_terms(conn)->version > conn->worker->directory->map.version;
}

/* A node that leaves redirects only once the map lacks it. A client that fetched the map before
 * might keep a rarely used slot here, and learn better only when the node has gone.
 * The target of a move does not redirect: the owner may have the next map, and would send the
 * client back. */
static bool redirects(const struct gf_conn *conn, const struct gf_where *where)
{
    const struct gf_directory *directory = conn->worker->directory;
    uint32_t partition = where->first_slot >> conn->worker->server->router.slot_shift;

    if (!conn->session.on_core_port || conn->transaction)
        return false;
    return directory->self == GF_NO_NODE ||
           (!directory->map.nodes[directory->self].is_leaving &&
            directory->map.partitions[partition].target != directory->self);
}

/* Returns GO if the caller is to pass it on, or to run it over several nodes. */
static enum gf_admission_verdict not_here(const struct request *r, const struct gf_where *where)
{
    struct gf_conn *conn = r->conn;
    struct gf_worker *worker = conn->worker;
    bool is_away = gf_where_is_away(where, worker);
    struct gf_relay *relay;

    if (is_behind(conn) || where->is_down || (where->must_wait && !where->is_several))
        return wait_unless(r, where->is_down);
    if (gf_spread_is_final(conn))
        return bounce(r, worker->directory->map.version);
    if (is_away && redirects(conn, where))
        return moved(r, where);
    if (conn->requests_count > 0 && (!is_away || conn->jobs_count > 0 || conn->tracking))
        return gf_spread_drain(conn);
    if (conn->tracking)
        gf_listeners_renew(conn);
    relay = is_away ? gf_relay_to(worker, where->node) : NULL;
    return relay && gf_relay_is_resting(relay) ? wait_unless(r, gf_relay_is_overdue(relay))
                                               : GF_ADMIT_GO;
}

/* MONITOR shows all requests of this node's clients, also those that run elsewhere. */
static void show(const struct request *r)
{
    if (GF_UNLIKELY(r->conn->worker->attention & GF_ATTENTION_MONITOR) &&
        !(r->command->flags & GF_ADMIN))
        gf_monitor_feed(r->conn, r->words, r->count);
}

static void exec_show(const struct request *r)
{
    const struct gf_transaction *transaction = r->conn->transaction;

    for (uint32_t i = 0; i < transaction->commands_count; i++) {
        const struct gf_queued *it = &transaction->commands[i];

        show(&(struct request){r->conn, it->command, it->words, it->words_count});
    }
    show(r);
}

static bool has_reads(const struct gf_conn *conn)
{
    return conn->remote && conn->remote->reads;
}

static bool has_writes(const struct gf_conn *conn)
{
    return conn->remote && conn->remote->writes;
}

/* Each of its requests must be routed, so that none passes these. */
static bool has_splits(const struct gf_conn *conn)
{
    return has_reads(conn) || has_writes(conn);
}

/* It comes to route_on_keys. */
static bool is_on_keys(const struct gf_command *command)
{
    return !(command->flags & (GF_HOME | GF_ALL_KEYS | GF_CURSOR)) &&
           !(command->traits & (GF_RUNS_SCRIPT | GF_PUBLISHES | GF_COMPOUND));
}

static enum gf_admission_verdict added(const struct request *r, bool is_added)
{
    if (!is_added)
        return gf_spread_drain(r->conn);
    show(r);
    return GF_ADMIT_PASSED;
}

static enum gf_admission_verdict route_on_keys(const struct request *r,
                                               const struct gf_where *where)
{
    struct gf_conn *conn = r->conn;
    bool may_split = where->is_several && !where->must_wait && !where->is_down;
    enum gf_admission_verdict verdict;

    if ((r->command->flags & GF_BLOCKING) && conn->requests_count > 0)
        return gf_spread_drain(conn); /* also here: it may be sent away while it waits */
    if (where->is_several && gf_command_may_call(r->command, r->words, r->count))
        return not_here(r, where); /* it becomes a job over nodes */
    if (may_split && gf_writes_take(conn, r->command, r->words, r->count))
        return added(r, gf_writes_add(conn, r->command, r->words, r->count));
    if (has_writes(conn))
        return gf_spread_drain(conn);
    if (may_split && gf_reads_take(conn, r->command, r->words, r->count))
        return added(r, gf_reads_add(conn, r->command, r->words, r->count));
    if (has_reads(conn) && !gf_reads_let_pass(conn, r->command, r->words, r->count))
        return gf_spread_drain(conn);
    if (gf_where_is_here(where, conn->worker))
        return GF_ADMIT_GO;
    verdict = not_here(r, where);
    if (verdict != GF_ADMIT_GO)
        return verdict;
    if (!conn->session.is_circuit) /* otherwise it has bounced, and was shown before */
        show(r);
    if (r->command->flags & GF_BLOCKING)
        gf_blocked_start(conn, r->command, r->words, r->count);
    else if (where->is_several)
        gf_spread_job_start(conn, r->command, r->words, r->count, gf_spread_job_command);
    else
        gf_forward_command(conn, where->node, r->command, r->words, r->count);
    return GF_ADMIT_PASSED;
}

/* ---- other kinds of requests ----------------------------------------------------------------- */

static enum gf_admission_verdict as_job(const struct request *r, gf_spread_job_run *run)
{
    if (r->conn->requests_count > 0)
        return gf_spread_drain(r->conn);
    if (!gf_spread_job_runs_here(r->command))
        show(r);
    gf_spread_job_start(r->conn, r->command, r->words, r->count, run);
    return GF_ADMIT_PASSED;
}

/* One stop of another node's SCAN. */
static enum gf_admission_verdict route_stop(const struct request *r)
{
    struct gf_where where = GF_WHERE_NOWHERE;
    uint32_t partition;

    if (gf_walk_partition_of(r->conn->worker, r->words[1], &partition))
        gf_where_add_partition(&where, r->conn->worker, partition);
    return gf_where_is_here(&where, r->conn->worker) ? GF_ADMIT_GO : not_here(r, &where);
}

/* Each partition answers once if all nodes answer by one version of the map. A cluster client asks
 * each node itself, and adds up. */
static enum gf_admission_verdict route_on_all_keys(const struct request *r)
{
    struct gf_conn *conn = r->conn;
    const struct gf_directory *directory = conn->worker->directory;
    bool is_final = gf_spread_is_final(conn);

    if (is_final && (r->command->flags & GF_CURSOR))
        return route_stop(r);
    if (is_final && gf_served_terms(conn)->version < directory->map.version)
        return bounce(r, directory->map.version);
    if (!is_final && !(r->command->flags & GF_READ))
        return as_job(r, gf_spread_job_command);
    if (!is_final && !gf_conn_sees_one_core(conn))
        return as_job(r, gf_walk_run);
    if (is_behind(conn) ||
        !gf_directory_lets_use_all(conn->worker, conn->worker->requests_generation))
        return wait_unless(r, gf_directory_is_any_down(conn->worker));
    return GF_ADMIT_GO;
}

/* Returns whether the EXEC, whose keys are on several nodes, has joined a round or a group. */
static bool exec_join(const struct request *r, const struct gf_where *where)
{
    struct gf_conn *conn = r->conn;
    bool is_read, is_added;

    if (where->must_wait || where->is_down || !gf_list_empty(&conn->watches) ||
        (conn->remote && !gf_list_empty(&conn->remote->watches)) || conn->transaction->has_strict ||
        conn->transaction->has_scripts || !gf_batching_takes_exec(conn->transaction))
        return false;
    is_read = gf_reads_take_exec(conn);
    if (!is_read && !gf_writes_take_exec(conn))
        return false;
    exec_show(r);
    is_added = (is_read ? gf_reads_add : gf_writes_add)(conn, r->command, r->words, r->count);
    GF_ASSERT(is_added); /* no request was under way */
    return true;
}

static enum gf_admission_verdict route_exec(const struct request *r)
{
    struct gf_conn *conn = r->conn;
    struct gf_transaction *transaction = conn->transaction;
    struct gf_where where = GF_WHERE_NOWHERE;
    enum gf_admission_verdict verdict;

    transaction->is_over_nodes = false;
    if (transaction->broken)
        return GF_ADMIT_GO;
    for (uint32_t i = 0; i < transaction->commands_count; i++) {
        const struct gf_queued *queued = &transaction->commands[i];

        if (queued->partition != GF_NO_PARTITION && !queued->command->finds_more)
            gf_where_add_partition(&where, conn->worker, queued->partition);
        else
            gf_where_add_command(&where, conn->worker, queued->command, queued->words,
                                 queued->words_count);
    }
    where.is_several |= (transaction->flags & (GF_HOME | GF_PUBSUB)) || transaction->has_scripts ||
                        (conn->remote && !gf_list_empty(&conn->remote->watches));
    if (gf_where_is_here(&where, conn->worker))
        return GF_ADMIT_GO;
    verdict = not_here(r, &where);
    if (verdict != GF_ADMIT_GO)
        return verdict;
    if (where.is_several && exec_join(r, &where))
        return GF_ADMIT_PASSED;
    transaction->is_over_nodes = where.is_several;
    if (where.is_several)
        return GF_ADMIT_GO;
    exec_show(r);
    gf_forward_exec(conn, where.node, r->command);
    return GF_ADMIT_PASSED;
}

/* A partition that is not served yet may still take in the writes of its last leader. */
static enum gf_admission_verdict route_watch(const struct request *r)
{
    struct gf_where where = GF_WHERE_NOWHERE;

    for (uint32_t i = 1; i < r->count; i++)
        gf_where_add_key(&where, r->conn->worker, r->words[i]);
    return where.must_wait ? wait_unless(r, where.is_down) : GF_ADMIT_GO;
}

/* The sender has the script, and sends its text the next time. */
static enum gf_admission_verdict route_script(const struct request *r)
{
    const struct gf_worker *worker = r->conn->worker;

    if (gf_spread_is_final(r->conn) && gf_eval_source_of(r->command) == GF_PROGRAM_BY_SHA &&
        !gf_script_cache_find_sha(&worker->catalog->scripts, r->words[1]))
        return bounce(r, 1);
    return GF_ADMIT_GO;
}

/* The client came in while the node had no lease. Under a lease, the settings are the cluster's. */
static enum gf_admission_verdict route_provisional(const struct request *r)
{
    struct gf_conn *conn = r->conn;
    bool must_wait;

    conn->session.is_provisional = !gf_directory_look(conn->worker);
    must_wait = conn->session.is_provisional &&
                gf_session_call_is_early(conn, r->command, r->words, r->count);
    if (!gf_auth_is_stranger(conn))
        return must_wait ? wait_unless(r, false) : GF_ADMIT_GO;
    gf_conn_cut_off(conn, GF_INCIDENT_REFUSED, "the cluster's settings do not admit it");
    return GF_ADMIT_PASSED;
}

/* The client came in before CLUSTER SPREAD, and the node does not know the others yet. */
static bool awaits_first_lease(const struct gf_conn *conn)
{
    return !conn->worker->spread->has_had_lease && conn->session.failover == GF_FAILOVER_UNKNOWN;
}

enum gf_admission_verdict gf_spread_route(struct gf_conn *conn, const struct gf_ahead *ahead,
                                          const struct gf_bytes *words)
{
    const struct gf_command *command = ahead->command;
    struct request r = {conn, command, words, ahead->parsed.words_count};
    struct gf_where where = GF_WHERE_NOWHERE;
    enum gf_admission_verdict verdict;

    if (conn->session.is_circuit && gf_served_bounced(conn) != 0 &&
        !(command->traits & GF_BEGINS_TRANSACTION))
        return bounce(&r, gf_served_bounced(conn));
    if (conn->worker->directory->dismisses && !conn->session.is_circuit && !conn->order.waves)
        return gf_spread_hold(conn);
    if (conn->requests_count > 0 &&
        (gf_forward_must_drain(conn) || gf_events_must_drain(conn, command, words) ||
         (has_splits(conn) && !is_on_keys(command))))
        return gf_spread_drain(conn);
    if (conn->session.is_provisional && (verdict = route_provisional(&r)) != GF_ADMIT_GO)
        return verdict;
    if (awaits_first_lease(conn) && gf_session_call_is_early(conn, command, words, r.count))
        return wait_unless(&r, false);
    if ((command->traits & GF_PUBLISHES) || awaits_first_lease(conn))
        conn->attention |= GF_ATTENTION_ROUTE; /* the next request may have to wait for it */
    else if (!conn->session.is_circuit && !conn->session.is_provisional && !has_splits(conn))
        conn->attention &= ~(uint32_t)GF_ATTENTION_ROUTE;
    if ((command->flags & GF_HOME) &&
        (gf_announcement_admit(conn, command) != GF_ADMIT_GO ||
         gf_script_search_admit(conn, command, words, r.count) != GF_ADMIT_GO))
        return GF_ADMIT_LATER;
    if (command->traits & GF_RUNS_SCRIPT)
        return route_script(&r);
    if (conn->transaction && gf_command_is_exec(command))
        return route_exec(&r);
    if ((command->traits & GF_WATCHES) && gf_spread_is_final(conn))
        return route_watch(&r);
    if ((command->flags & GF_HOME) || (command->traits & GF_PUBLISHES))
        return gf_session_call_spans(conn, command, words, r.count)
                   ? as_job(&r, gf_session_call_run)
                   : GF_ADMIT_GO;
    if (command->flags & (GF_ALL_KEYS | GF_CURSOR))
        return route_on_all_keys(&r);
    if (ahead->located && !conn->session.on_core_port)
        gf_where_add_partition(&where, conn->worker, ahead->partition);
    else
        gf_where_add_command(&where, conn->worker, command, words, r.count);
    return route_on_keys(&r, &where);
}

/* ---- scripts --------------------------------------------------------------------------------- */

/* A script that may use undeclared keys runs on one node only after it has been seen to write and
 * to keep to its keys. There it has no undo records, and no token of the cluster. */
static bool may_roam(const struct gf_worker *worker, const struct gf_eval *script)
{
    uint32_t habits = gf_eval_habits(script);
    bool is_trusted = worker->settings.script_trust_tags && (habits & GF_HABIT_WRITES);

    return !gf_program_is_proven(script->program, worker->plugins->registry) &&
           ((habits & GF_HABIT_ROAMS) || (!script->read_only && !is_trusted));
}

static void script_forward_text(const struct request *r, const struct gf_eval *script,
                                uint16_t node)
{
    struct gf_bytes *words = gf_words_copy(r->words, r->count);
    bool is_read = r->command->name[strlen("EVALSHA")] != '\0';

    words[0] = is_read ? GF_BYTES("EVAL_RO") : GF_BYTES("EVAL");
    words[1] = gf_script_text_of(script->program)->text;
    gf_forward_command(r->conn, node, r->command, words, r->count);
    gf_free(GF_MEMORY_BUFFERS, words);
}

/* Unless it is proven, it may use any key, so no other request of its client is under way.
 * A message must not overtake earlier requests, and a node orders only those that it has. */
static enum gf_admission_verdict script_forward(const struct request *r,
                                                const struct gf_eval *script, uint16_t node)
{
    struct gf_conn *conn = r->conn;
    bool is_proven = gf_program_is_proven(script->program, conn->worker->plugins->registry);

    if (!is_proven && conn->requests_count > 0)
        return gf_spread_drain(conn);
    if (!gf_forward_is_all_at(conn, node) &&
        !gf_program_is_silent(script->program, conn->worker->plugins->registry))
        return gf_spread_drain(conn);
    show(r);
    if (conn->session.is_circuit && gf_eval_source_of(r->command) == GF_PROGRAM_BY_SHA)
        script_forward_text(r, script, node);
    else
        gf_forward_command(conn, node, r->command, r->words, r->count);
    if (!is_proven)
        gf_forward_bar(conn->remote);
    return GF_ADMIT_PASSED;
}

/* A caching client's reads and writes must share a relay with its listeners (listeners.h). Those of
 * a forwarded script on a third node would not. */
static bool must_stay(const struct gf_conn *conn, const struct gf_eval *script)
{
    return conn->tracking &&
           !gf_program_is_proven(script->program, conn->worker->plugins->registry);
}

enum gf_script_place gf_spread_place_script(struct gf_conn *conn, const struct gf_eval *script)
{
    struct request r = {conn, script->command, script->words, script->words_count};
    struct gf_where where = GF_WHERE_NOWHERE;
    enum gf_admission_verdict verdict = GF_ADMIT_GO;

    for (uint32_t i = 0; i < script->keys_count; i++)
        gf_where_add_key(&where, conn->worker, script->words[GF_EVAL_KEY_FIRST + i]);
    if (!gf_where_is_here(&where, conn->worker))
        verdict = not_here(&r, &where);
    else if (conn->tracking)
        gf_listeners_renew(conn);
    if (verdict == GF_ADMIT_GO && gf_where_is_away(&where, conn->worker)) {
        if (must_stay(conn, script))
            return GF_SCRIPT_OVER_NODES;
        verdict = script_forward(&r, script, where.node);
    }
    if (verdict != GF_ADMIT_GO)
        return verdict == GF_ADMIT_LATER ? GF_SCRIPT_LATER : GF_SCRIPT_PASSED;
    return where.is_several || may_roam(conn->worker, script) ? GF_SCRIPT_OVER_NODES
                                                              : GF_SCRIPT_HERE;
}
