/* The first half of the hot path: parse a batch of requests, prefetch, and start each one.
 *
 * A plain command with a free key goes straight to gf_execute, if the key's owner is this core or
 * sleeps (borrow.h), and it need not be a row. Otherwise it joins a batch (batching.h). A broken
 * request, a session command, and any command in an unusual state (gf_attention) go to
 * gf_session_run. All others go to gf_route.
 */
#include "shards/execution/dispatch/dispatch.h"

#include "core/assert.h"
#include "core/core.h"
#include "core/multicast.h"
#include "modules/keyspace/keyspace.h"
#include "modules/registry.h"
#include "modules/trait.h"
#include "shards/base/placement/directory.h"
#include "shards/base/stats/stats.h"
#include "shards/base/stats/timing.h"
#include "shards/execution/batches/batching.h"
#include "shards/execution/batches/order.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/clients/slow_event.h"
#include "shards/execution/dispatch/admission.h"
#include "shards/execution/dispatch/handover.h"
#include "shards/execution/dispatch/route.h"
#include "shards/execution/dispatch/session.h"
#include "shards/execution/requests/answer.h"
#include "shards/execution/requests/calling.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/requests/waves.h"
#include "shards/execution/run/execute.h"
#include "shards/execution/run/prefetch.h"
#include "shards/server.h"
#include "shards/worker.h"

#define TURN_NS 5000000u /* then a costly pipeline goes on in the next turn */
/* Of GF_CONN_AHEAD commands. Quicker ones are not worth a copy of the rest. */
#define COSTLY_NS 200000u

/* How the commands that were parsed together get to their keys. */
enum way {
    WAY_EACH,    /* here if they can; otherwise by gf_route */
    WAY_AT_HAND, /* as their owners, all of which are taken */
    WAY_BATCH,
};

/* DEL, EXISTS or MGET of one key. */
static bool names_one_key(const struct gf_command *command, uint32_t words_count)
{
    return words_count == 2 && gf_command_is_sum(command) && command->key_step == 1 &&
           !command->find_keys && !(command->flags & (GF_BLOCKING | GF_SLICED));
}

/* A command on a key with links becomes a job. Without its place, it goes to gf_route. */
static __attribute__((noinline)) void ahead_check_links(const struct gf_worker *worker,
                                                        struct gf_ahead *ahead,
                                                        const struct gf_bytes *words)
{
    if (worker->homes[ahead->partition] == GF_NOT_HERE ||
        ((ahead->command->more_flags & GF_CALLS_IF_LINKED) &&
         !gf_calling_may_link(worker, ahead->partition, ahead->key_hash)) ||
        !gf_command_may_call(ahead->command, words, ahead->parsed.words_count))
        return;
    ahead->here = ahead->located = false;
    ahead->key_hash = 0;
}

/* Finds partition and hash of the only key, if the command has exactly one. Else the hash is 0. */
static inline void ahead_locate(const struct gf_worker *worker, struct gf_ahead *ahead,
                                const struct gf_bytes *words)
{
    const struct gf_server *server = worker->server;
    const struct gf_command *command = ahead->command;
    struct gf_bytes key;

    ahead->here = false;
    ahead->located = false;
    ahead->key_hash = 0;
    if (GF_UNLIKELY(!command || (uint32_t)command->key_first >= ahead->parsed.words_count))
        return;
    if (GF_UNLIKELY(!gf_command_has_one_key(command)) &&
        !names_one_key(command, ahead->parsed.words_count))
        return;
    key = words[command->key_first];
    ahead->key_hash = gf_keyspace_hash(server->hash_seed, key);
    if (GF_UNLIKELY(worker->layout.splits_keys) && !gf_command_has_one_key(command))
        return;
    ahead->partition = gf_router_partition(&server->router, key);
    ahead->here = worker->homes[ahead->partition] == worker->core->id;
    ahead->located = true;
    if (GF_UNLIKELY(command->more_flags & GF_CALLS))
        ahead_check_links(worker, ahead, words);
}

/* Parses up to GF_CONN_AHEAD requests and looks up what the prefetch needs to know. */
static enum gf_parse_result parse_ahead(struct gf_conn *conn, const char *data, size_t size,
                                        uint32_t *ret_count, size_t *ret_used)
{
    struct gf_worker *worker = conn->worker;
    struct gf_ahead *ahead = worker->ahead;
    enum gf_parse_result result = GF_PARSE_REQUEST;
    size_t used = 0;

    worker->words.count = 0;
    while (ahead < worker->ahead + GF_CONN_AHEAD) {
        const struct gf_bytes *words;

        ahead->offset = used;
        result =
            gf_parser_next(&conn->parser, data + used, size - used, &worker->words, &ahead->parsed);
        if (result != GF_PARSE_REQUEST)
            break;
        used += ahead->parsed.size;
        if (ahead->parsed.words_count == 0)
            continue;
        words = &worker->words.items[ahead->parsed.words_first];
        ahead->command = gf_registry_find(worker->plugins->registry, words[0]);
        ahead_locate(worker, ahead, words);
        ahead++;
        if (GF_UNLIKELY(ahead[-1].command && (ahead[-1].command->flags & GF_NO_AUTH)))
            break; /* AUTH, HELLO, RESET: what follows may be parsed under other limits */
    }
    *ret_count = (uint32_t)(ahead - worker->ahead);
    *ret_used = used;
    return result;
}

/* The slow path. A renamed command gets its own name back here, so that the log and everything
 * else behind this point never see the other one. That includes the leader, if it is passed on. */
static __attribute__((noinline)) bool
run_checked(struct gf_conn *conn, const struct gf_ahead *ahead, const struct gf_bytes *words)
{
    struct gf_worker *worker = conn->worker;
    struct gf_ahead renamed;

    gf_borrow_give_back(worker);
    if (GF_LIKELY(ahead->command && !(ahead->command->flags & GF_DISABLED)) ||
        conn->session.from_peer || conn->session.runs_own_commands)
        return gf_session_run(conn, ahead, words);
    renamed = (struct gf_ahead){
        .command = gf_registry_find_public(worker->plugins->registry, words[0]),
        .parsed = ahead->parsed,
        .offset = ahead->offset,
    };
    if (renamed.command)
        worker->words.items[ahead->parsed.words_first] = gf_bytes_of(renamed.command->name);
    return gf_session_run(conn, &renamed, words);
}

/* In a spread cluster, another node may have its keys. */
static __attribute__((noinline)) bool run_routed(struct gf_conn *conn, const struct gf_ahead *ahead,
                                                 const struct gf_bytes *words)
{
    enum gf_admission_verdict verdict = conn->worker->request_hooks->route(conn, ahead, words);

    return verdict == GF_ADMIT_GO ? gf_route(conn, ahead, words) : verdict == GF_ADMIT_PASSED;
}

/* Another node has one of the parsed keys, and a batch would have to end at it. */
static bool any_is_away(const struct gf_worker *worker, uint32_t count)
{
    for (const struct gf_ahead *ahead = worker->ahead; ahead < worker->ahead + count; ahead++) {
        if (ahead->located && worker->homes[ahead->partition] == GF_NOT_HERE)
            return true;
    }
    return false;
}

/* Takes the owners of the parsed keys, while the connections are gathered. */
static __attribute__((noinline)) enum way way_choose(struct gf_conn *conn, uint32_t count)
{
    struct gf_worker *worker = conn->worker;

    if (conn->batched_count > 0)
        return WAY_BATCH;
    if (!gf_batching_may_begin(conn) || (worker->layout.splits_keys && any_is_away(worker, count)))
        return WAY_EACH;
    for (struct gf_ahead *ahead = worker->ahead; ahead < worker->ahead + count; ahead++) {
        const struct gf_worker *owner;

        ahead->keyspace = NULL;
        if (!ahead->located)
            continue;
        owner = worker->borrowing.at_hand[worker->homes[ahead->partition]];
        if (GF_UNLIKELY(!owner)) {
            if (gf_borrow_is_on(worker))
                owner = gf_borrow_take(worker, worker->homes[ahead->partition]);
            if (!owner)
                return WAY_BATCH;
            conn->has_hopped = true;
        }
        ahead->keyspace = gf_prefetch_keyspace(owner, ahead->partition, conn->session.db);
    }
    return worker->borrowing.taken_count > 0 ? WAY_AT_HAND : WAY_EACH;
}

/* Chooses the way, and prefetches what will run at once. */
static inline enum way ahead_prepare(struct gf_conn *conn, uint32_t count)
{
    struct gf_worker *worker = conn->worker;
    enum way way = worker->core->count > 1 ? way_choose(conn, count) : WAY_EACH;

    if (way == WAY_BATCH || count < 2)
        return way;
    for (struct gf_ahead *ahead = worker->ahead; way == WAY_EACH && ahead < worker->ahead + count;
         ahead++)
        ahead->keyspace =
            ahead->here ? gf_prefetch_keyspace(worker, ahead->partition, conn->session.db) : NULL;
    gf_prefetch_commands(worker, worker->ahead, count, worker->words.items);
    return way;
}

static inline bool is_plain(const struct gf_conn *conn, const struct gf_ahead *ahead,
                            const struct gf_bytes *words)
{
    return GF_LIKELY(gf_admit_may_skip(conn->worker->attention | conn->attention, ahead->command,
                                       ahead->parsed.words_count)) ||
           gf_admit_user(conn, ahead, words);
}

static inline bool may_skip_request(const struct gf_conn *conn, const struct gf_ahead *ahead)
{
    return ahead->located && conn->requests_count == 0 && !conn->session.imports &&
           ahead->parsed.size <= GF_CONN_IN_LARGE; /* gf_route books its arrival */
}

/* NULL: it is not at hand, or cannot run the command at once. */
static inline struct gf_worker *owner_of(struct gf_worker *worker, const struct gf_ahead *ahead)
{
    /* An earlier command may have given it back. */
    struct gf_worker *owner = gf_borrow_take(worker, worker->homes[ahead->partition]);

    if (!owner || owner->attention != 0 || gf_command_is_strict(ahead->command) ||
        !gf_locks_free_key(&owner->locks, ahead->partition, ahead->key_hash))
        return NULL;
    return owner;
}

/* Starts the first of `count` parsed requests, and perhaps more. Returns how many; 0: not now. */
static inline uint32_t run_some(struct gf_conn *conn, const struct gf_ahead *ahead, uint32_t count,
                                enum way way)
{
    struct gf_worker *worker = conn->worker;
    const struct gf_bytes *words = &worker->words.items[ahead->parsed.words_first];
    struct gf_worker *owner = NULL;

    if (GF_UNLIKELY(!is_plain(conn, ahead, words)))
        return run_checked(conn, ahead, words);
    conn->session.last_command = ahead->command;
    if (way != WAY_EACH && may_skip_request(conn, ahead)) {
        owner = way == WAY_AT_HAND ? owner_of(worker, ahead) : NULL;
        if (!owner && gf_batching_add(conn, ahead, 1) == 1)
            return 1;
    }
    if (!owner && ahead->here && conn->batched_count == 0 &&
        !gf_must_be_row(worker, ahead->command) && gf_locks_free(&worker->locks, ahead->partition))
        owner = worker;
    if (GF_LIKELY(owner != NULL))
        return gf_execute(conn, owner, ahead, words, conn->order.waves ? 1 : count);
    return GF_UNLIKELY(worker->layout.splits_keys) ? run_routed(conn, ahead, words)
                                                   : gf_route(conn, ahead, words);
}

/* No further command follows for now. */
static inline void depart(struct gf_conn *conn)
{
    gf_batching_close(conn);
    if (GF_UNLIKELY(conn->order.waves != NULL))
        gf_waves_close(conn);
}

static inline bool is_under_way(const struct gf_conn *conn)
{
    return conn->requests_count > 0 || conn->order.waves;
}

/* Runs the batch. Returns how many ran; fewer than `count` when the connection was held, closed, or
 * one could not start. */
static uint32_t run_ahead(struct gf_conn *conn, const char *data, uint32_t count)
{
    struct gf_worker *worker = conn->worker;
    enum way way = ahead_prepare(conn, count);
    uint32_t i;

    for (i = 0; i < count; i++) {
        struct gf_ahead *ahead = &worker->ahead[i];
        uint32_t ran;

        if (GF_UNLIKELY(conn->held || conn->state != GF_CONN_OPEN))
            break;
        if (GF_UNLIKELY(is_under_way(conn))) {
            enum gf_order_verdict verdict;

            if (conn->batched_count > 0 && !conn->order.has_lone) {
                ran = gf_batching_add(conn, ahead, count - i);
                if (ran > 0) {
                    i += ran - 1;
                    continue;
                }
                if (!gf_batching_leave(conn, ahead))
                    break;
            }
            if (conn->requests_count >= conn->requests_max) {
                conn->full = true;
                gf_conn_hold(conn);
                break;
            }
            verdict = gf_order_admit(conn, ahead, data);
            if (verdict == GF_ORDER_DEFERRED)
                continue;
            if (verdict == GF_ORDER_LATER)
                break;
        }
        ran = run_some(conn, ahead, count - i, way);
        if (GF_UNLIKELY(ran == 0))
            break;
        i += ran - 1;
        if (GF_UNLIKELY(is_under_way(conn)))
            gf_order_started(conn, &worker->ahead[i]);
    }
    return i;
}

/* The parser met bytes that are no request: say so behind everything outstanding, then hang up. */
static void protocol_error(struct gf_conn *conn)
{
    gf_answer_error(conn, GF_MSG_PROTOCOL, conn->parser.error_text);
    gf_conn_log(conn, GF_INCIDENT_CLOSED, "closed: protocol error: %s", conn->parser.error_text);
    gf_conn_close(conn, true);
}

/* A batch of one was timed exactly, though its command is a quick one. */
static inline void report_if_slow(struct gf_conn *conn, uint32_t ran, uint64_t duration_ns)
{
    struct gf_worker *worker = conn->worker;
    const struct gf_ahead *ahead = &worker->ahead[0];

    if (GF_UNLIKELY(duration_ns >= worker->notable_ns && ran == 1 && conn->session.last_command))
        gf_slow_event_add(conn, conn->session.last_command,
                          &worker->words.items[ahead->parsed.words_first],
                          ahead->parsed.words_count, duration_ns);
}

/* The batch as a whole is large, so one of its requests may be. */
static __attribute__((noinline)) void report_large(struct gf_conn *conn, uint32_t ran)
{
    struct gf_worker *worker = conn->worker;

    for (uint32_t i = 0; i < ran && conn->session.authenticated; i++) {
        const struct gf_parsed *parsed = &worker->ahead[i].parsed;
        const struct gf_bytes *words = &worker->words.items[parsed->words_first];
        const struct gf_command *command, *container;

        if (!gf_slow_event_is_large(parsed->size, worker->settings.commandlog_request_larger_than))
            continue;
        command = gf_registry_find_words(worker->plugins->registry, words, parsed->words_count,
                                         &container);
        if (command)
            gf_slow_event_keep(conn, GF_SLOWLOG_LARGE_REQUEST,
                               gf_slow_event_draft(conn, command, words, parsed->words_count),
                               parsed->size);
    }
}

/* Another node counts the requests that it passes on, so each counts once in the whole cluster. */
static inline bool is_own_client(const struct gf_conn *conn)
{
    return !conn->session.from_peer && !conn->session.is_internal;
}

/* A request on data is timed until its reply leaves (clients/conn_send.c). Only a connection that
 * is owed nothing can tell which reply that is. A blocking command waits on purpose. */
static inline void reply_time_begin(struct gf_conn *conn, const struct gf_command *command)
{
    if (conn->session.asked_ns != 0 || is_under_way(conn) || !gf_chain_empty(&conn->out) ||
        !gf_link_is_free(&conn->settle.link) || !is_own_client(conn) ||
        conn->session.reply_mode != GF_REPLY_ON || !command || (command->flags & GF_BLOCKING))
        return;
    if (conn->sending && conn->leaving.first && conn->leaving.first->next) /* a large reply */
        return;
    if ((command->flags & (GF_READ | GF_WRITE)) ||
        (command->traits & (GF_RUNS_SCRIPT | GF_BEGINS_TRANSACTION | GF_RUNS_TRANSACTION)))
        conn->session.asked_ns = conn->worker->core->now_ns;
}

/* run_ahead, with the statistics of the batch. */
static inline uint32_t run_counted(struct gf_conn *conn, const char *data, uint32_t count,
                                   size_t size)
{
    struct gf_worker *worker = conn->worker;
    uint32_t ran;

    if (count > 0)
        reply_time_begin(conn, worker->ahead[0].command);
    ran = run_ahead(conn, data, count);
    report_if_slow(conn, ran, gf_timing_batch(worker));
    if (GF_UNLIKELY(gf_slow_event_is_large(size, worker->settings.commandlog_request_larger_than)))
        report_large(conn, ran);
    conn->session.commands += ran;
    worker->counters.client_requests += is_own_client(conn) ? ran : 0;
    return ran;
}

bool gf_dispatch_is_overdue(const struct gf_worker *worker)
{
    return worker->timing.since_ns > worker->core->now_ns + TURN_NS;
}

/* Whether the pipeline stops behind the commands that have run since `began_ns`. Quick commands
 * take that long only if the thread has lost its CPU. */
static bool must_yield(const struct gf_worker *worker, uint64_t began_ns)
{
    if (GF_LIKELY(worker->timing.since_ns - began_ns < COSTLY_NS) ||
        !gf_dispatch_is_overdue(worker))
        return false;
    for (uint32_t i = 0; i < GF_CONN_AHEAD; i++) {
        if (worker->ahead[i].command && !(worker->ahead[i].command->flags & GF_FAST))
            return true;
    }
    return false;
}

static void resume_later(struct gf_conn *conn)
{
    if (!conn->held && conn->state == GF_CONN_OPEN && !gf_op_is_deferred(&conn->resume))
        gf_core_defer(conn->worker->core, GF_PHASE_WORK, &conn->resume);
}

size_t gf_dispatch(struct gf_conn *conn, const char *data, size_t size)
{
    struct gf_worker *worker = conn->worker;
    enum gf_parse_result result = GF_PARSE_REQUEST;
    size_t used = 0;

    GF_ASSERT(!conn->held);
    gf_core_assert_here(worker->core->id);
    (void)gf_multicast_catch_up(worker->core); /* the client may have seen more of them */
    gf_timing_turn(worker);
    gf_durable_hear(worker);
    if (GF_UNLIKELY(worker->layout.needs_lease))
        (void)gf_directory_look(worker);
    while (result == GF_PARSE_REQUEST && !conn->held && conn->state == GF_CONN_OPEN) {
        uint64_t began_ns = worker->timing.since_ns;
        uint32_t count;
        uint32_t ran;
        size_t parsed_size;

        result = parse_ahead(conn, data + used, size - used, &count, &parsed_size);
        gf_order_expect(conn, count > 1 || used + parsed_size < size);
        ran = run_counted(conn, data + used, count, parsed_size);
        if (ran < count) {
            /* What was parsed and did not run is parsed again later. */
            gf_parser_reset(&conn->parser);
            used += worker->ahead[ran].offset;
            resume_later(conn);
            break;
        }
        used += parsed_size;
        if (result != GF_PARSE_REQUEST)
            depart(conn);
        if (GF_UNLIKELY(conn->held))
            gf_parser_reset(&conn->parser); /* other limits may follow: it is begun again */
        if (count == GF_CONN_AHEAD && gf_conn_limit_output(conn))
            break;
        if (count == GF_CONN_AHEAD && must_yield(worker, began_ns)) {
            resume_later(conn);
            break;
        }
        if (result == GF_PARSE_ERROR && conn->state == GF_CONN_OPEN && !conn->held &&
            !conn->order.waves)
            protocol_error(conn);
    }
    depart(conn);
    gf_borrow_give_back(worker);
    gf_batching_post_if_full(worker);
    conn->session.active_ms = gf_conn_turn_ms(worker);
    if (gf_conn_has_output(conn))
        gf_conn_flush_later(conn);
    gf_handover_consider(conn);
    return used;
}
