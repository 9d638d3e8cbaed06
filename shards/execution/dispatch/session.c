/* The slow path: admit a request, then queue it for EXEC, run it with its connection, or route it.
 */
#include "shards/execution/dispatch/session.h"

#include "core/assert.h"
#include "core/core.h"
#include "modules/calls.h"
#include "modules/registry.h"
#include "modules/trait.h"
#include "shards/base/stats/stats.h"
#include "shards/base/stats/timing.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/slow_event.h"
#include "shards/execution/dispatch/admission.h"
#include "shards/execution/dispatch/route.h"
#include "shards/execution/dispatch/subscriber_mode.h"
#include "shards/execution/dispatch/transaction_start.h"
#include "shards/execution/requests/answer.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/run/readers.h"
#include "shards/execution/transactions/transaction.h"
#include "shards/worker.h"

/* Monitors see every command that was admitted, once it has run or is on its way to its core: one
 * that finds no room there comes again, and is not shown before. SELECT is shown in the database it
 * chose. */
static void show_monitors(const struct gf_admission *a)
{
    if ((a->worker->attention & GF_ATTENTION_MONITOR) && (!a->queued || gf_conn_is_open(a->conn)) &&
        !(a->command->flags & (GF_ADMIN | GF_NO_MONITOR)))
        a->worker->request_hooks->monitor(a->conn, a->words, a->words_count);
}

/* CLIENT REPLY SKIP swallows the answer of exactly one request: the next. */
static void reply_mode_begin(struct gf_conn *conn)
{
    if (conn->session.reply_mode == GF_REPLY_SKIP_NEXT)
        conn->session.reply_mode = GF_REPLY_SKIP;
    conn->reply.discard = conn->session.reply_mode != GF_REPLY_ON;
}

static void reply_mode_end(struct gf_conn *conn)
{
    if (conn->session.reply_mode == GF_REPLY_SKIP)
        conn->session.reply_mode = GF_REPLY_ON;
    conn->reply.discard = conn->session.reply_mode == GF_REPLY_OFF;
    if (conn->session.reply_mode == GF_REPLY_ON)
        conn->attention &= ~(uint32_t)GF_ATTENTION_REPLY;
}

/* Another node has answered its client's MULTI, and passes the whole transaction on. */
static bool is_counted_elsewhere(const struct gf_admission *a)
{
    const struct gf_conn *conn = a->conn;

    return (conn->session.is_circuit || (gf_conn_is_tunnel(conn) && conn->reply.discard)) &&
           strcmp(a->command->name, "MULTI") == 0;
}

/* The command has run: it enters the statistics, and the slow log if it was slow. */
static void book(const struct gf_admission *a, uint64_t duration_ns)
{
    if (!is_counted_elsewhere(a))
        gf_timing_book(a->worker, a->command, duration_ns);
    if (GF_UNLIKELY(duration_ns >= a->worker->notable_ns))
        gf_slow_event_add(a->conn, a->command, a->words, a->words_count, duration_ns);
}

static void run_with_session(struct gf_conn *conn, const struct gf_admission *a,
                             void (*run)(struct gf_exec *x))
{
    struct gf_worker *worker = conn->worker;
    struct gf_args args;
    struct gf_session_exec x = {
        .exec =
            {
                .args = &args,
                .reply = &conn->reply,
                .now_ms = gf_core_now_ms(worker->core),
                .seed = gf_worker_seed(worker),
                .db = conn->session.db,
                .space = &worker->space.space,
                .command = a->command,
                .limits = &worker->limits,
                .registry = worker->plugins->registry,
                .events = &worker->events.events,
            },
        .conn = conn,
        .worker = worker,
        .queued = a->queued,
    };
    size_t size = gf_chain_size(conn->reply.chain);
    uint64_t duration_ns;

    gf_args_init(&args, a->words, a->words_count);
    worker->events.client = conn->session.id;
    gf_timing_begin(worker, &x.span);
    run(&x.exec);
    duration_ns = gf_timing_measure(worker, &x.span);
    if (!x.books_itself)
        book(a, duration_ns);
    size = gf_chain_size(conn->reply.chain) - size;
    if (gf_slow_event_is_large(size, worker->settings.commandlog_reply_larger_than) &&
        !x.books_itself && !conn->held && !a->queued)
        gf_slow_event_reply(conn, a->command, a->words, a->words_count, size);
    show_monitors(a);
    /* A command that asks other cores answers later, and ends its reply itself. */
    if (!conn->held)
        gf_answer_end(conn, a->command);
}

bool gf_session_is_subscribed_ping(const struct gf_conn *conn, const struct gf_command *command)
{
    return GF_UNLIKELY((conn->attention & GF_ATTENTION_SUBSCRIBED) != 0) &&
           gf_subscriber_mode_is_on(conn) && (command->traits & GF_PINGS);
}

void gf_session_run_queued(struct gf_conn *conn, const struct gf_command *command,
                           const struct gf_bytes *words, uint32_t words_count)
{
    struct gf_admission a = {
        .conn = conn,
        .worker = conn->worker,
        .command = command,
        .words = words,
        .words_count = words_count,
        .reply = &conn->reply,
        .queued = true,
    };

    run_with_session(conn, &a,
                     gf_session_is_subscribed_ping(conn, command) ? gf_subscriber_mode_ping
                                                                  : command->run);
}

static void keep(const struct gf_admission *a, const struct gf_ahead *ahead)
{
    gf_transaction_add(a->conn, ahead, a->words);
    gf_reply_status(a->reply, GF_BYTES("QUEUED"));
    gf_reply_end(a->reply);
}

/* PUBLISH needs its connection only within a transaction; otherwise many may be under way. */
static bool publish(const struct gf_admission *a, const struct gf_ahead *ahead)
{
    bool alone = gf_timing_alone(a->worker, a->command);
    struct gf_timing_span span = {0};

    if (alone)
        gf_timing_begin(a->worker, &span);
    if (!a->worker->request_hooks->publish(a->conn, ahead, a->words))
        return false;
    if (alone)
        book(a, gf_timing_measure(a->worker, &span));
    else
        gf_timing_ran(a->worker, a->command);
    show_monitors(a);
    return true;
}

/* A Sentinel's PING must not wait for a lock or for the log. */
static bool runs_with_session(const struct gf_conn *conn, const struct gf_command *command)
{
    return (command->flags & GF_HOME) || (conn->attention & GF_ATTENTION_SENTINEL);
}

/* It runs here, when all before it have been answered. */
static bool must_drain(const struct gf_conn *conn, const struct gf_command *command,
                       bool is_located)
{
    if (!command)
        return conn->session.from_peer; /* it may be about the session */
    if ((command->traits & GF_RUNS_SCRIPT) || ((command->more_flags & GF_CALLS) && !is_located &&
                                               !(conn->attention & GF_ATTENTION_SENTINEL)))
        return false;
    if (conn->attention & GF_ATTENTION_SCRIPTS) /* they may use any key; see gf_route */
        return (command->flags & GF_HOME) || !gf_command_has_keys(command) ||
               gf_command_has_one_key(command);
    if (command->traits & GF_PUBLISHES)
        return false;
    return runs_with_session(conn, command) || gf_session_is_subscribed_ping(conn, command);
}

static void resolve(struct gf_admission *a, const struct gf_ahead *ahead)
{
    const struct gf_registry *registry = a->worker->plugins->registry;

    a->command = ahead->command;
    if (a->command && a->command->subcommands_count > 0) {
        a->command = gf_registry_find_words(registry, a->words, a->words_count, &a->container);
        a->container = ahead->command;
    }
}

static void refuse(const struct gf_admission *a)
{
    gf_reply_end(a->reply);
    a->reply->failed = false;
    gf_stats_count_error(a->worker, a->reply->failure);
    gf_transaction_refused(a->conn, a->command);
    if (a->command)
        gf_worker_stats_of(a->worker, a->command)->rejected++;
}

static inline bool run_admitted(const struct gf_admission *a, const struct gf_ahead *ahead)
{
    struct gf_conn *conn = a->conn;
    struct gf_ahead admitted = *ahead;
    enum gf_admission_verdict verdict;
    bool ran = true;

    conn->session.last_command = a->command;
    admitted.command = a->command;
    admitted.located = admitted.located && a->command == ahead->command;
    admitted.here = admitted.here && admitted.located;
    if (GF_UNLIKELY(gf_transaction_takes(conn, a->command)))
        keep(a, &admitted);
    else if (GF_UNLIKELY(a->worker->layout.splits_keys) &&
             (verdict = a->worker->request_hooks->route(conn, &admitted, a->words)) != GF_ADMIT_GO)
        ran = verdict == GF_ADMIT_PASSED;
    else if (GF_UNLIKELY(conn->transaction != NULL) && gf_command_is_exec(a->command))
        gf_transaction_exec(conn, a->command, a->words[0]);
    else if (a->command->traits & (GF_RUNS_SCRIPT | GF_COMPOUND))
        ran = a->worker->request_hooks->script(conn, a->command, a->words, a->words_count);
    else if (a->command->traits & GF_PUBLISHES)
        ran = publish(a, &admitted);
    else if (gf_session_is_subscribed_ping(conn, a->command))
        run_with_session(conn, a, gf_subscriber_mode_ping);
    else if (runs_with_session(conn, a->command))
        run_with_session(conn, a, a->command->run);
    else if ((ran = gf_route(conn, &admitted, a->words)))
        show_monitors(a);
    return ran;
}

/* A request of another node that is no command. false: it is unknown. */
static bool run_for_peer(const struct gf_admission *a)
{
    const struct gf_request_hooks *hooks = a->worker->request_hooks;

    if (!a->worker->layout.splits_keys)
        return hooks->tunnel(a->conn, a->words, a->words_count);
    return a->conn->session.is_circuit && hooks->step(a->conn, a->words, a->words_count);
}

bool gf_session_run(struct gf_conn *conn, const struct gf_ahead *ahead,
                    const struct gf_bytes *words)
{
    struct gf_worker *worker = conn->worker;
    struct gf_admission a = {
        .conn = conn,
        .worker = worker,
        .words = words,
        .words_count = ahead->parsed.words_count,
        .reply = &conn->reply,
    };
    struct gf_request *parked = NULL;
    struct gf_reply parked_reply;
    bool ran = true;

    if (conn->tracking && conn->barrier) {
        gf_readers_wait(conn);
        return false;
    }
    resolve(&a, ahead);
    if (conn->requests_count > 0 && must_drain(conn, a.command, ahead->located)) {
        gf_conn_drain(conn);
        return false;
    }
    if (conn->subscriber && a.command &&
        (a.command->traits & (GF_SUBSCRIBER_OK | GF_SUBSCRIBES)) == GF_SUBSCRIBER_OK &&
        !worker->request_hooks->has_heard_all(conn))
        return false;
    if (!a.command && conn->session.from_peer && run_for_peer(&a))
        return true;
    if (conn->attention & GF_ATTENTION_REPLY)
        reply_mode_begin(conn);
    if (conn->tracking)
        gf_readers_begin(conn);
    if (conn->requests_count > 0) {
        /* A refusal must not overtake what is outstanding. */
        parked = gf_answer_park(conn, &parked_reply);
        a.reply = &parked_reply;
    }
    switch (gf_admit(&a)) {
    case GF_ADMIT_LATER:
        ran = false;
        break;
    case GF_ADMIT_REFUSE:
        refuse(&a);
        if (parked)
            gf_answer_parked(conn, parked);
        parked = NULL;
        break;
    case GF_ADMIT_GO:
        ran = run_admitted(&a, ahead);
        break;
    case GF_ADMIT_PASSED:
        conn->session.last_command = a.command;
        break;
    }
    if (parked)
        gf_request_release(worker, parked);
    if (ran && (conn->attention & GF_ATTENTION_REPLY))
        reply_mode_end(conn);
    if (conn->tracking)
        gf_readers_end(conn, ahead->command, ran);
    return ran;
}
