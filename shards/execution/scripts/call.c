/* Running one command within a batch. See call.h. */
#include "shards/execution/scripts/call.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "core/text.h"
#include "modules/row.h"
#include "modules/trait.h"
#include "shards/base/placement/local_map.h"
#include "shards/execution/clients/slow_event.h"
#include "shards/execution/dispatch/session.h"
#include "shards/execution/requests/calling.h"
#include "shards/execution/requests/plan.h"
#include "shards/execution/run/execute.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/execution/scripts/cold_keys.h"
#include "shards/execution/scripts/compound.h"
#include "shards/execution/scripts/job.h"
#include "shards/execution/scripts/late_keys.h"
#include "shards/execution/scripts/over_nodes.h"
#include "shards/execution/scripts/scripts.h"
#include "shards/execution/scripts/sort_job.h"
#include "shards/execution/transactions/transaction_run.h"
#include "shards/server.h"
#include "shards/storage/hints/feed_stream.h"
#include "shards/worker.h"

struct gf_caller gf_call_caller(const struct gf_batch *batch, uint32_t db, uint8_t resp,
                                enum gf_reply_limit budget)
{
    struct gf_caller caller = batch->job->request->caller;

    caller.db = db;
    caller.resp = resp;
    caller.budget = budget;
    return caller;
}

/* ---- on keys ------------------------------------------------------------------------------- */

void gf_call_note_strict(struct gf_batch *batch, const struct gf_call *call)
{
    const struct gf_worker *worker = batch->hold.worker;

    if (worker->record.on &&
        (gf_command_is_strict(call->command) ||
         gf_feed_stream_is_read(worker, call->command, call->words, call->words_count)))
        batch->job->is_strict = batch->hold.txn.terms.is_strict = true;
}

/* A command job or a SORT is checked for room again, because it can still be refused whole.
 *
 * first      its first key; or NULL
 */
static void command_run(struct gf_batch *batch, struct gf_call *call,
                        const struct gf_hold_key *first, struct gf_space *space)
{
    struct gf_worker *worker = batch->hold.worker;
    bool late = gf_late_keys_possible(&batch->hold);
    struct gf_reply reply;
    struct gf_run run =
        gf_run_of(space, &call->caller, call->command, call->words, call->words_count, &reply);

    if (first) {
        run.partition = first->partition;
        run.key_hash = first->hash;
    }
    run.in_script = call->in_script;
    run.may_postpone = call->may_postpone;
    run.postponed = call->postponed;
    call->postponed = false;
    if (call->is_probe)
        gf_run_make_probe(&run);
    run.staged = gf_hold_staged(&batch->hold);
    run.own_log = batch->job->has_own_log;
    run.slice = &batch->hold.slice;
    run.admitted = !(batch->job->is_plain || batch->job->is_sort) || batch->job->transaction;
    gf_caller_reply(&call->caller, &reply, call->reply);
    if ((batch->run && (call->command->flags & GF_WRITE) &&
         !gf_headroom_admits(worker, call->words, call->words_count, 0)) ||
        (GF_UNLIKELY(worker->cold != NULL) && first && !gf_call_page_in(batch, call))) {
        gf_reply_error(&reply, GF_MSG_OOM);
        gf_reply_end(&reply);
        return;
    }
    gf_call_note_strict(batch, call);
    if (late)
        gf_late_keys_before(&batch->hold, call);
    gf_run_command(worker, &run);
    if (late)
        gf_late_keys_after(&batch->hold, call);
    call->duration_ns = run.duration_ns;
    call->postponed = run.postponed;
}

void gf_call_on_held_keys(struct gf_batch *batch, struct gf_call *call,
                          const struct gf_hold_key *first)
{
    command_run(batch, call, first, &batch->hold.worker->space.space);
}

static enum gf_txn_verdict run_on(struct gf_batch *batch, struct gf_call *call,
                                  const struct gf_hold_key *keys, uint32_t count)
{
    enum gf_txn_verdict verdict;

    if (batch->run)
        gf_eval_note_keys(batch->run, keys, count);
    verdict = gf_hold_want(&batch->hold, keys, count);
    if (verdict == GF_TXN_GO && batch->run)
        verdict = gf_eval_before_call(batch->run, call);
    if (verdict != GF_TXN_GO)
        return verdict;
    gf_call_on_held_keys(batch, call, keys);
    return GF_TXN_GO;
}

static enum gf_txn_verdict run_on_several(struct gf_batch *batch, struct gf_call *call,
                                          struct gf_plan *plan)
{
    struct gf_hold_key *keys = gf_alloc(GF_MEMORY_OTHER, plan->keys_count * sizeof(*keys));
    const uint64_t *hashes = gf_plan_hashes(plan);
    enum gf_txn_verdict verdict;

    for (uint32_t i = 0; i < plan->keys_count; i++)
        keys[i] = (struct gf_hold_key){.hash = hashes[i], .partition = plan->partitions[i]};
    verdict = run_on(batch, call, keys, plan->keys_count);
    gf_free(GF_MEMORY_OTHER, keys);
    return verdict;
}

static enum gf_txn_verdict want_all(struct gf_batch *batch)
{
    if (batch->run)
        gf_eval_learn(batch->run->script, GF_HABIT_ROAMS);
    return gf_hold_want_all(&batch->hold);
}

static enum gf_txn_verdict want_unnamed(struct gf_batch *batch, const struct gf_call *call)
{
    if (!gf_sort_locks_keys(&batch->hold, call))
        return want_all(batch);
    if (batch->run)
        gf_eval_learn(batch->run->script, GF_HABIT_ROAMS);
    return gf_sort_want_keys(batch, call);
}

/* KEYS, SCAN, FLUSHDB, SORT with BY. */
static enum gf_txn_verdict run_on_all(struct gf_batch *batch, struct gf_call *call,
                                      const struct gf_plan *plan)
{
    struct gf_hold *hold = &batch->hold;
    const struct gf_router *router = &hold->worker->server->router;
    struct gf_hold_key first = {.hash = plan->first_hash, .partition = plan->first_partition};
    uint32_t place = (call->command->flags & GF_CURSOR) ? router->places[first.partition] : 0;
    enum gf_txn_verdict verdict = want_unnamed(batch, call);
    struct gf_late_view view;

    if (verdict == GF_TXN_GO && batch->run)
        verdict = gf_eval_before_call(batch->run, call);
    if (verdict != GF_TXN_GO)
        return verdict;
    gf_late_view_open(&view, hold, call);
    view.space.given = router->order + place;
    view.space.given_count = router->partitions_count - place;
    if ((call->command->flags & GF_CURSOR) && !call->caller.one_core)
        gf_local_limit_scan(hold->worker, &view.space);
    command_run(batch, call, &first, &view.space.space);
    gf_late_view_close(&view);
    return GF_TXN_GO;
}

enum gf_txn_verdict gf_call_on_keys_here(struct gf_batch *batch, struct gf_call *call)
{
    const struct gf_command *command = call->command;
    enum gf_txn_verdict verdict;
    struct gf_plan plan;

    if (gf_command_has_one_key(command)) {
        struct gf_hold_key key =
            gf_hold_key_of(batch->hold.worker, call->words[command->key_first]);

        return run_on(batch, call, &key, 1);
    }
    gf_plan_init(&plan, batch->hold.worker, command);
    plan.one_core = call->caller.one_core;
    if (!gf_plan_keys(&plan, call->words, call->words_count))
        verdict = run_on(batch, call, NULL, 0);
    else if (plan.keys_count > 0)
        verdict = run_on_several(batch, call, &plan);
    else
        verdict = run_on_all(batch, call, &plan);
    gf_plan_deinit(&plan);
    return verdict;
}

static enum gf_txn_verdict run_anywhere(struct gf_batch *batch, struct gf_call *call)
{
    const struct gf_over_nodes_hooks *hooks = batch->hold.worker->scripts->over_nodes;
    enum gf_txn_verdict verdict;

    if (GF_LIKELY(!hooks) || batch->job->is_plain || !hooks->on_keys(batch, call, &verdict))
        return gf_call_on_keys_here(batch, call);
    batch->job->is_strict |=
        gf_feed_stream_is_read(batch->hold.worker, call->command, call->words, call->words_count);
    return verdict;
}

/* The reply of the drop replaces that of the flush, so the client learns if the indexes stay. */
static void indexes_drop(struct gf_batch *batch, const struct gf_call *flush)
{
    struct gf_call call = *flush;

    call.words = &GF_BYTES("FT._DROPALL");
    call.words_count = 1;
    call.command = gf_registry_find(batch->hold.worker->plugins->registry, call.words[0]);
    if (!call.command || !(call.command->flags & GF_HOME))
        return;
    gf_chain_clear(call.reply);
    (void)gf_call_on_conn(batch, &call, gf_call_conn(batch, &call));
}

/* A client's flush of database 0 drops the indexes, too. That of REPLICAOF's source does not. */
static enum gf_txn_verdict run_flush(struct gf_batch *batch, struct gf_call *call)
{
    struct gf_chain *out = call->reply;
    struct gf_chain reply = {0};
    enum gf_txn_verdict verdict;

    call->reply = &reply;
    verdict = run_anywhere(batch, call);
    if (verdict == GF_TXN_GO && gf_chain_size(&reply) == strlen("+OK\r\n") &&
        (call->caller.db == 0 || (call->command->traits & GF_ALL_DATABASES)) &&
        !GF_USER_IS_SOURCE(batch->job->user))
        indexes_drop(batch, call);
    call->reply = out;
    gf_chain_splice(out, &reply);
    gf_chain_clear(&reply);
    return verdict;
}

/* An EXEC can get more keys only with the token. Over nodes, no node knows of all links. */
static bool is_calling(const struct gf_batch *batch, const struct gf_call *call)
{
    return gf_command_may_call(call->command, call->words, call->words_count) &&
           !call->in_compound && (batch->run || (batch->job->transaction && batch->job->roams)) &&
           (batch->coordinator || gf_calling_keys_need(batch->hold.worker, call->command,
                                                       call->words, call->words_count));
}

enum gf_txn_verdict gf_call_on_keys(struct gf_batch *batch, struct gf_call *call)
{
    if (GF_UNLIKELY(is_calling(batch, call)))
        return gf_compound_perform(batch, call);
    if (GF_UNLIKELY(gf_may_drop_indexes(batch->hold.worker, call->command)))
        return run_flush(batch, call);
    return run_anywhere(batch, call);
}

void gf_call_report(const struct gf_call *call, struct gf_conn *conn)
{
    gf_transaction_show(conn, call->command, call->words, call->words_count);
    if (call->duration_ns >= conn->worker->notable_ns)
        gf_slow_event_add(conn, call->command, call->words, call->words_count, call->duration_ns);
}

/* ---- on a connection ----------------------------------------------------------------------- */

static struct gf_change_scope *scope_of(struct gf_batch *batch)
{
    const struct gf_worker *worker = batch->hold.worker;

    if (!worker->record.on || !worker->layout.logs_shared_state)
        return NULL;
    if (!batch->changes.scope.has_libraries)
        batch->changes.scope.staged = &batch->hold.txn.terms.joint.staged;
    return &batch->changes.scope;
}

static void session_run(struct gf_hold *hold)
{
    struct gf_batch *batch = gf_container(hold, struct gf_batch, hold);
    struct gf_conn *conn = batch->call_conn;
    uint64_t since_ns = hold->worker->timing.since_ns; /* the end of the slice */
    struct gf_moment outer = gf_moment_keep(hold->worker, hold->slice.moment);

    conn->held = false;
    hold->worker->scripts->calling = batch;
    hold->worker->catalog->scope = scope_of(batch);
    hold->worker->embargo.cause = &hold->txn.terms.joint.staged;
    gf_session_run_queued(conn, batch->call->command, batch->call->words, batch->call->words_count);
    (void)gf_moment_keep(hold->worker, outer);
    hold->worker->embargo.cause = NULL;
    hold->worker->catalog->scope = NULL;
    hold->worker->scripts->calling = NULL;
    hold->slice.duration_ns += hold->worker->timing.since_ns - since_ns;
    if (conn->held) { /* it asks other cores */
        conn->executing = &hold->slice.turn;
        hold->slice.pending++;
    }
    conn->held = true;
}

static void run_on_conn(struct gf_batch *batch, const struct gf_call *call, struct gf_conn *conn)
{
    GF_ASSERT(conn->held);
    batch->call = call;
    batch->call_conn = conn;
    batch->job->has_published |= (call->command->traits & GF_PUBLISHES) != 0;
    conn->reply.chain = call->reply;
    conn->reply.budgeted = (uint8_t)call->caller.budget;
    batch->hold.slice.in_session = true;
    gf_hold_await(&batch->hold, session_run);
    batch->hold.slice.in_session = false;
    conn->reply.chain = &conn->out;
    conn->reply.budgeted = (uint8_t)gf_conn_budget(conn);
    conn->executing = NULL;
}

bool gf_call_counts_keys(const struct gf_command *command, const struct gf_bytes *words,
                         uint32_t count)
{
    if (command->traits & GF_COUNTS_KEYS)
        return true;
    if (strcmp(command->name, "INFO") != 0)
        return false;
    for (uint32_t i = 1; i < count; i++) {
        if (gf_bytes_is(words[i], "keyspace") || gf_bytes_is(words[i], "default") ||
            gf_bytes_is(words[i], "all") || gf_bytes_is(words[i], "everything"))
            return true;
    }
    return count == 1;
}

/* A coordinator's hold that wanted all keys could wait for its own participant. A plain EXEC has
 * taken what it needs at its start. */
enum gf_txn_verdict gf_call_on_conn_here(struct gf_batch *batch, const struct gf_call *call,
                                         struct gf_conn *conn)
{
    bool counts =
        !batch->job->is_plain && gf_call_counts_keys(call->command, call->words, call->words_count);
    enum gf_txn_verdict verdict = counts && !batch->coordinator ? want_all(batch) : GF_TXN_GO;
    struct gf_late_view view;

    if (verdict != GF_TXN_GO)
        return verdict;
    GF_ASSERT(!(call->command->traits & GF_COUNTS_KEYS) || batch->hold.all_since_ms != 0 ||
              batch->hold.touched.count == 0); /* key_walk.h */
    if (!counts || batch->hold.all_since_ms == 0) {
        run_on_conn(batch, call, conn);
        return GF_TXN_GO;
    }
    gf_late_view_open(&view, &batch->hold, call);
    run_on_conn(batch, call, conn);
    gf_late_view_close(&view);
    return GF_TXN_GO;
}

enum gf_txn_verdict gf_call_on_conn(struct gf_batch *batch, const struct gf_call *call,
                                    struct gf_conn *conn)
{
    const struct gf_over_nodes_hooks *hooks = batch->hold.worker->scripts->over_nodes;

    if (call->command->traits & GF_COMPOUND)
        return gf_compound_run(batch, call, conn);
    if (batch->coordinator && (call->command->traits & GF_COUNTS_KEYS)) {
        struct gf_call step = *call;
        enum gf_txn_verdict verdict;

        if (hooks->on_keys(batch, &step, &verdict)) {
            gf_call_report(&step, conn);
            return verdict;
        }
    }
    if (hooks && !batch->job->is_plain && hooks->on_conn(batch, call, conn))
        return GF_TXN_GO;
    return gf_call_on_conn_here(batch, call, conn);
}

struct gf_script_caller gf_scripts_caller(const struct gf_conn *conn)
{
    const struct gf_batch *batch = conn->worker->scripts->calling;

    if (!batch || batch->call_conn != conn)
        return (struct gf_script_caller){.now_us = conn->worker->core->wall_us};
    return (struct gf_script_caller){.now_us = batch->now_us,
                                     .now_ms = batch->hold.slice.now_ms,
                                     .has_all_keys = batch->hold.all_since_ms != 0};
}

static void nothing_to_send(struct gf_op *op, int result)
{
    (void)op;
    (void)result;
}

struct gf_conn *gf_call_conn(struct gf_batch *batch, const struct gf_call *call)
{
    struct gf_conn *conn = batch->lua_conn;

    if (!conn) {
        conn = batch->lua_conn = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*conn));
        conn->worker = batch->hold.worker;
        conn->handle = -1;
        conn->held = true;
        conn->flush.done = nothing_to_send;
        conn->session.authenticated = true;
        conn->session.peer = gf_text_copy("lua");
        conn->session.local = gf_text_copy("127.0.0.1:0");
        gf_list_init(&conn->requests);
        gf_list_init(&conn->watches);
    }
    conn->session.id = call->caller.client;
    conn->session.user = batch->job->user;
    conn->session.db = call->caller.db;
    conn->session.resp = call->caller.resp;
    gf_reply_init(&conn->reply, &conn->out, call->caller.resp);
    return conn;
}

void gf_call_conn_destroy(struct gf_conn *conn)
{
    if (!conn)
        return;
    GF_ASSERT(conn->pins == 0);
    gf_core_defer_cancel(conn->worker->core, &conn->flush);
    gf_session_deinit(&conn->session);
    gf_free(GF_MEMORY_OTHER, conn);
}
