/* The hot path. Everything rare is behind one of three doors: gf_admit (an unusual connection or
 * server state, a broken request), gf_multi_start (keys on several cores), a request (not here, or
 * not in order). */
#include "shards/requests/dispatch.h"

#include <string.h>

#include "core/assert.h"
#include "core/core.h"
#include "modules/keyspace/keyspace.h"
#include "modules/registry.h"
#include "shards/clients/conn.h"
#include "shards/clients/conn_log.h"
#include "shards/figures/slow_event.h"
#include "shards/figures/stats.h"
#include "shards/figures/timing.h"
#include "shards/map/outbox.h"
#include "shards/memory/background.h"
#include "shards/requests/readers.h"
#include "shards/requests/handover.h"
#include "shards/requests/multi.h"
#include "shards/requests/plan.h"
#include "shards/requests/prefetch.h"
#include "shards/requests/request.h"
#include "shards/requests/session.h"
#include "shards/requests/slice.h"
#include "shards/server.h"
#include "shards/worker.h"

/* The key that was located last. Pipelines often stay with one: a queue, a counter, a board. */
struct last_key {
    struct gf_bytes key; /* view of a word; a size that no key has: there is none */
    uint64_t hash;
    uint32_t partition;
};

/* The largest size that gcc lets be compared. */
#define LAST_KEY_NONE ((struct last_key){.key = {.size = PTRDIFF_MAX}})

/* The slow half of key_locate, for which its other half should not save registers. */
static __attribute__((noinline)) void key_compute(const struct gf_server *server,
                                                  struct gf_bytes key, struct last_key *last)
{
    last->key = key;
    last->hash = gf_keyspace_hash(server->hash_seed, key);
    last->partition = gf_router_partition(&server->router, key);
}

/* Returns whether it is the last one again. */
static inline bool key_locate(const struct gf_server *server, struct gf_bytes key,
                              struct last_key *last)
{
    if (gf_bytes_equal(key, last->key))
        return true;
    key_compute(server, key, last);
    return false;
}

/* Finds partition and hash of the only key, if the command has exactly one. */
static inline void ahead_locate(const struct gf_worker *worker, struct gf_ahead *ahead,
                                const struct gf_bytes *words, struct last_key *last)
{
    const struct gf_server *server = worker->server;
    const struct gf_command *command = ahead->command;

    ahead->here = false;
    ahead->located = false;
    ahead->repeats = false;
    if (GF_UNLIKELY(!command || !gf_command_has_one_key(command) ||
                    (uint32_t)command->key_first >= ahead->parsed.words_count))
        return;
    ahead->repeats = key_locate(server, words[command->key_first], last);
    ahead->key_hash = last->hash;
    ahead->partition = last->partition;
    ahead->here = server->router.owners[ahead->partition] == worker->core->id;
    ahead->located = true;
}

/* The row of a command's name; `before` is the command before it in the batch, or NULL: most
 * batches say one name again and again. */
static inline const struct gf_command *command_find(const struct gf_worker *worker,
                                                    const struct gf_bytes *words,
                                                    const struct gf_ahead *before)
{
    if (before && gf_bytes_equal(words[0], worker->words.items[before->parsed.words_first]))
        return before->command;
    return gf_registry_find(worker->plugins->registry, words[0]);
}

/* The request at `offset`, if it has the same command and key as the one before it. Looked at only
 * where a key was repeated already: pipelines that stay with one often do so to their end. */
static inline bool parse_same(struct gf_conn *conn, struct gf_bytes data, size_t offset,
                              struct gf_ahead *ahead)
{
    const struct gf_ahead *before = ahead - 1;
    struct gf_bytes input = {.data = data.data + offset, .size = data.size - offset};

    if (ahead == conn->worker->ahead || !before->repeats || before->command->key_first != 1 ||
        before->offset + before->parsed.size != offset || /* there was an empty one in between */
        !gf_parser_next_alike(&conn->parser, input, &conn->worker->words, &before->parsed,
                              &ahead->parsed))
        return false;
    ahead->command = before->command;
    ahead->key_hash = before->key_hash;
    ahead->partition = before->partition;
    ahead->located = true;
    ahead->here = before->here;
    ahead->repeats = true;
    return true;
}

/* Parses up to GF_CONN_AHEAD requests and looks up what the prefetch needs to know. */
static enum gf_parse_result parse_ahead(struct gf_conn *conn, const char *data, size_t size,
                                        uint32_t *ret_count, size_t *ret_used)
{
    struct gf_worker *worker = conn->worker;
    struct gf_ahead *ahead = worker->ahead;
    enum gf_parse_result result = GF_PARSE_REQUEST;
    struct last_key last = LAST_KEY_NONE;
    size_t used = 0;

    worker->words.count = 0;
    while (ahead < worker->ahead + GF_CONN_AHEAD) {
        const struct gf_bytes *words;

        ahead->offset = used;
        if (parse_same(conn, (struct gf_bytes){.data = data, .size = size}, used, ahead)) {
            used += ahead->parsed.size;
            ahead++;
            continue;
        }
        result =
            gf_parser_next(&conn->parser, data + used, size - used, &worker->words, &ahead->parsed);
        if (result != GF_PARSE_REQUEST)
            break;
        used += ahead->parsed.size;
        if (ahead->parsed.words_count == 0)
            continue;
        words = &worker->words.items[ahead->parsed.words_first];
        ahead->command = command_find(worker, words, ahead > worker->ahead ? ahead - 1 : NULL);
        ahead_locate(worker, ahead, words, &last);
        ahead++;
        if (GF_UNLIKELY(ahead[-1].command && (ahead[-1].command->flags & GF_NO_AUTH)))
            break; /* AUTH, HELLO, RESET: what follows may be parsed under other limits */
    }
    *ret_count = (uint32_t)(ahead - worker->ahead);
    *ret_used = used;
    return result;
}

static inline bool over_memory(const struct gf_worker *worker, size_t size)
{
    return atomic_load_explicit(&worker->core->memory.bytes[GF_MEMORY_DATA], memory_order_relaxed) +
               (int64_t)size >
           worker->memory_ceiling;
}

bool gf_worker_has_room(struct gf_worker *worker, size_t size)
{
    return !over_memory(worker, size) || gf_maxmemory_admits(worker, size);
}

bool gf_worker_has_room_to_queue(struct gf_worker *worker, size_t size)
{
    return !over_memory(worker, size) || gf_maxmemory_make_room(worker, size);
}

static inline size_t words_size(const struct gf_bytes *words, uint32_t count)
{
    size_t size = 0;

    for (uint32_t i = 0; i < count; i++)
        size += words[i].size;
    return size;
}

/* Would it grow memory over the limit? While there is none, nothing is added up. */
static inline bool run_lacks_room(struct gf_worker *worker, const struct gf_run *run)
{
    return (run->command->flags & GF_GROWS) && GF_UNLIKELY(worker->memory_ceiling != INT64_MAX) &&
           !run->part && !run->admitted &&
           !gf_worker_has_room(worker, words_size(run->words, run->words_count));
}

/* Its client's core has asked, too, but it may not know yet that this one's log is full. */
static inline bool run_lacks_disk(struct gf_worker *worker, const struct gf_run *run)
{
    return GF_UNLIKELY((worker->attention & GF_ATTENTION_DISK) != 0) && !run->part &&
           !run->admitted && gf_durable_admits(worker, run->command->flags) == GF_DURABLE_FULL;
}

static void run_refuse(struct gf_worker *worker, const struct gf_run *run,
                       enum gf_message_id message)
{
    gf_reply_error(run->reply, message);
    gf_reply_end(run->reply);
    run->reply->failed = false;
    gf_stats_count_error(worker, message);
    gf_worker_stats_of(worker, run->command)->rejected++;
}

/* It answered an error. */
static void run_failed(struct gf_worker *worker, struct gf_run *run)
{
    run->failure = run->reply->failure;
    run->reply->failed = false;
    if (run->part)
        return;
    gf_worker_stats_of(worker, run->command)->failed++;
    gf_stats_count_error(worker, run->failure);
}

/* Timed on its own. */
static void run_alone(struct gf_worker *worker, struct gf_run *run, struct gf_exec *x)
{
    struct gf_timing_span span;

    if (GF_UNLIKELY(run->slice != NULL)) {
        uint64_t before_ns = gf_slice_duration_ns(worker, run->slice); /* others of an EXEC */

        gf_slice_begin_run(worker, run, x);
        run->command->run(x);
        run->duration_ns = gf_slice_duration_ns(worker, run->slice) - before_ns;
        gf_timing_book(worker, run->command, run->duration_ns);
        return;
    }
    gf_timing_begin(worker, &span);
    run->command->run(x);
    run->duration_ns = run->part || run->wait || x->postponed
                           ? gf_timing_measure(worker, &span)
                           : gf_timing_end(worker, &span, run->command);
}

static inline void run_timed(struct gf_worker *worker, struct gf_run *run, struct gf_exec *x)
{
    if (GF_UNLIKELY(run->slice != NULL || run->part || run->wait != NULL ||
                    gf_timing_alone(worker, run->command))) {
        run_alone(worker, run, x);
        return;
    }
    run->command->run(x);
    if (GF_LIKELY(!x->postponed))
        gf_timing_ran(worker, run->command);
}

/* Accesses of the keyspaces that the command may use leave traces, or do not. What other cores have
 * lent to this one is the coordinator's care (multi.c). */
void gf_run_set_untouched(struct gf_worker *worker, const struct gf_run *run, bool untouched)
{
    if (run->partition != GF_NO_PARTITION && gf_command_has_one_key(run->command)) {
        worker->partitions[run->partition]->context.untouched = untouched;
        return;
    }
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        struct gf_partition *partition = worker->partitions[worker->owned[i]];

        if (partition->owner == worker->core->id)
            partition->context.untouched = untouched;
    }
}

/* CLIENT NO-TOUCH; the command TOUCH means what it says all the same. */
static void run_no_touch(struct gf_worker *worker, struct gf_run *run, struct gf_exec *x)
{
    bool untouched = strcmp(run->command->name, "TOUCH") != 0;

    gf_run_set_untouched(worker, run, untouched);
    run_timed(worker, run, x);
    gf_run_set_untouched(worker, run, false);
}

static inline void run_touching(struct gf_worker *worker, struct gf_run *run, struct gf_exec *x)
{
    if (GF_UNLIKELY(run->no_touch))
        run_no_touch(worker, run, x);
    else
        run_timed(worker, run, x);
}

/* What it changes goes to the log. */
static void run_recorded(struct gf_worker *worker, struct gf_run *run, struct gf_exec *x)
{
    bool writes = (run->command->flags & GF_WRITE) != 0;
    struct gf_record_notes notes;

    if (writes)
        gf_record_begin(worker, run, x, &notes);
    run_touching(worker, run, x);
    if (writes)
        gf_record_end(worker, run, x, &notes);
    run->position = worker->durable.sync ? gf_durable_answers(worker, run, x->changed) : 0;
}

/* What writes must say so in its row: its seed goes to the log. */
static inline bool takes_chances(const struct gf_command *command)
{
    return (command->flags & (GF_WRITE | GF_SEEDED)) != GF_WRITE;
}

/* Field by field: to clear the whole of it first would take as long as the rest. */
static inline void exec_init(struct gf_worker *worker, const struct gf_run *run,
                             struct gf_args *args, struct gf_exec *x)
{
    gf_args_init(args, run->words, run->words_count);
    x->keyspace = NULL;
    if (GF_LIKELY(run->partition != GF_NO_PARTITION))
        x->keyspace = gf_partition_keyspace(worker->partitions[run->partition], run->db);
    x->args = args;
    x->reply = run->reply;
    x->now_ms = gf_core_now_ms(worker->core);
    x->seed = gf_worker_seed(worker); /* the series goes on with every command: see tracking.c */
    if (!takes_chances(run->command))
        x->seed = 0;
    x->key_hash = run->key_hash;
    x->db = run->db;
    x->space = run->space;
    x->command = run->command;
    x->limits = &worker->limits;
    x->registry = worker->plugins->registry;
    x->lookups = run->postponed ? NULL : &worker->key_counts.lookups; /* they were counted */
    x->trip = run->trip;
    x->events = &worker->events.events;
    x->wait = run->wait;
    x->pace = (struct gf_pace){0};
    x->at_once = worker->at_once;
    x->may_postpone = run->may_postpone;
    x->postponed = false;
    x->changed = false;
    _Static_assert(sizeof(*x) == 144, "all fields are set above");
}

/* A flush leaves memory to free, and an operator wants to know who asked for it. */
static __attribute__((noinline)) void ran_on_all_keys(struct gf_worker *worker,
                                                      const struct gf_run *run)
{
    const char *name = run->command->name;
    bool is_flush = strcmp(name, "FLUSHALL") == 0 || strcmp(name, "FLUSHDB") == 0;

    gf_background_poke(worker);
    if (is_flush && run->failure == GF_MSG_NONE && (!run->part || worker->core->id == 0))
        gf_incident_log(worker, GF_INCIDENT_FLUSH, "client id=%llu db=%u ran %s",
                        (unsigned long long)run->client, run->db, name);
}

/* Inlined where runs begin: most of what a run may need is known not to be there in the hot one. */
static inline __attribute__((always_inline)) void run_command(struct gf_worker *worker,
                                                              struct gf_run *run)
{
    struct gf_partition_space rest;
    struct gf_args args;
    struct gf_exec x;

    exec_init(worker, run, &args, &x);
    run->duration_ns = 0;
    run->postponed = false;
    run->failure = GF_MSG_NONE;
    worker->events.client = run->client;
    if (GF_UNLIKELY(run_lacks_room(worker, run))) {
        run_refuse(worker, run, GF_MSG_OOM);
        return;
    }
    if (run_lacks_disk(worker, run)) {
        run_refuse(worker, run, GF_MSG_DISK_FULL);
        return;
    }
    if (GF_UNLIKELY((run->command->flags & GF_CURSOR) && !run->admitted)) {
        gf_worker_space_from(worker, run->partition, &rest);
        rest.one_core = run->one_core;
        x.space = &rest.space;
    }
    if (GF_UNLIKELY(worker->record.on))
        run_recorded(worker, run, &x);
    else
        run_touching(worker, run, &x);
    if (GF_UNLIKELY(x.postponed)) {
        run->postponed = true;
        return;
    }
    worker->key_counts.changes += x.changed;
    if (GF_UNLIKELY(run->tracker != 0))
        gf_readers_add(worker, run);
    if (GF_UNLIKELY(run->wait != NULL && run->wait->waits))
        return; /* nothing was answered */
    gf_reply_end(run->reply);
    if (GF_UNLIKELY(run->reply->failed))
        run_failed(worker, run);
    if (GF_UNLIKELY(run->command->flags & GF_ALL_KEYS))
        ran_on_all_keys(worker, run);
}

void gf_run_command(struct gf_worker *worker, struct gf_run *run)
{
    run_command(worker, run);
}

/* Where the answer of a command that runs now must go: straight out, or behind what is
 * outstanding. */
struct gf_request *gf_dispatch_park(struct gf_conn *conn, struct gf_reply *ret_reply)
{
    struct gf_request *request = gf_request_acquire(conn->worker, conn);

    gf_reply_init(ret_reply, &request->reply, conn->session.resp);
    return request;
}

void gf_dispatch_parked(struct gf_conn *conn, struct gf_request *request)
{
    request->state = GF_REQUEST_DONE;
    request->answered = true;
    gf_list_push_back(&conn->requests, &request->link);
    conn->requests_count++;
}

/* A request that keeps a copy of the words, behind the others of its connection. */
static struct gf_request *request_make(struct gf_conn *conn, const struct gf_ahead *ahead,
                                       const struct gf_bytes *words, uint16_t owner)
{
    struct gf_request *request = gf_request_acquire(conn->worker, conn);

    request->command = ahead->command;
    request->db = conn->session.db;
    request->resp = conn->session.resp;
    request->key_hash = ahead->key_hash;
    request->partition = (uint16_t)ahead->partition;
    request->owner = owner;
    request->partitions = &request->partition;
    request->hashes = &request->key_hash;
    request->partitions_count = 1;
    gf_request_keep_words(request, words, ahead->parsed.words_count);
    gf_list_push_back(&conn->requests, &request->link);
    conn->requests_count++;
    return request;
}

/* It has been run here and has asked for slices: it keeps its keys meanwhile. */
static void run_in_slices(struct gf_conn *conn, const struct gf_ahead *ahead,
                          const struct gf_bytes *words)
{
    struct gf_worker *worker = conn->worker;
    struct gf_request *request = request_make(conn, ahead, words, worker->core->id);
    struct gf_plan plan;

    if (!gf_command_has_one_key(ahead->command)) {
        gf_plan_init(&plan, worker, ahead->command);
        (void)gf_plan_keys(&plan, words, ahead->parsed.words_count);
        gf_request_set_partitions(request, plan.partitions, gf_plan_hashes(&plan),
                                  plan.partitions_count);
        gf_plan_deinit(&plan);
    }
    gf_request_slice(worker, request);
}

void gf_dispatch_here(struct gf_conn *conn, const struct gf_ahead *ahead,
                      const struct gf_bytes *words)
{
    struct gf_worker *worker = conn->worker;
    struct gf_run run = {
        .command = ahead->command,
        .words = words,
        .words_count = ahead->parsed.words_count,
        .db = conn->session.db,
        .partition = ahead->located ? ahead->partition : GF_NO_PARTITION,
        .key_hash = ahead->key_hash,
        .space = &worker->space.space,
        .reply = &conn->reply,
        .client = conn->session.id,
        .no_touch = conn->session.no_touch,
        .tracker = conn->tracks ? worker->core->id + 1u : 0,
        .one_core = gf_conn_sees_one_core(conn),
        .may_postpone = gf_command_may_postpone(ahead->command),
        /* All others, too: with one missing, gcc clears the whole of it first. */
        .admitted = false,
        .part = false,
        .wait = NULL,
        .trip = NULL,
        .staged = NULL,
        .own_log = false,
        .position = 0,
        .slice = NULL,
        .postponed = false,
        .duration_ns = 0,
        .failure = GF_MSG_NONE,
    };
    struct gf_request *request = NULL;
    struct gf_reply parked;

    if (GF_UNLIKELY(conn->requests_count > 0)) {
        request = gf_dispatch_park(conn, &parked);
        run.reply = &parked;
    }
    run_command(worker, &run);
    if (GF_UNLIKELY(request != NULL)) {
        if (run.postponed)
            gf_request_release(worker, request);
        else
            gf_dispatch_parked(conn, request);
    }
    if (GF_UNLIKELY(run.position > conn->position) && !conn->session.hasty)
        conn->position = run.position;
    if (GF_UNLIKELY(run.postponed))
        run_in_slices(conn, ahead, words);
    else if (GF_UNLIKELY(run.duration_ns >= worker->notable_ns))
        gf_slow_event_add(conn, run.command, words, run.words_count, run.duration_ns);
    conn->away_count = 0;
    worker->counters.commands_local++;
    gf_waiters_after(worker);
}

void gf_dispatch_refuse(struct gf_conn *conn, enum gf_message_id message)
{
    struct gf_reply *reply = &conn->reply;
    struct gf_request *request = NULL;
    struct gf_reply parked;

    if (conn->requests_count > 0) {
        request = gf_dispatch_park(conn, &parked);
        reply = &parked;
    }
    gf_reply_error(reply, message);
    gf_reply_end(reply);
    reply->failed = false;
    gf_stats_count_error(conn->worker, message);
    if (request)
        gf_dispatch_parked(conn, request);
}

/* Another core owns the key, or a command over several cores is busy with it here. */
static bool run_elsewhere(struct gf_conn *conn, const struct gf_ahead *ahead,
                          const struct gf_bytes *words)
{
    struct gf_worker *worker = conn->worker;
    uint16_t owner = worker->server->router.owners[ahead->partition];
    size_t size = words_size(words, ahead->parsed.words_count);
    struct gf_request *request;

    if (size > GF_REQUEST_LARGE)
        (void)gf_worker_has_room(worker, size); /* for the copy; its owner may refuse it */
    if (owner != worker->core->id && !gf_outbox_room_for_request(worker, owner))
        return false;
    request = request_make(conn, ahead, words, owner);
    if (owner == worker->core->id) {
        conn->away_count = 0; /* here, behind a lock */
    } else if (owner == conn->away_core) {
        conn->away_count += conn->away_count < UINT16_MAX;
    } else {
        conn->away_core = owner;
        conn->away_count = 1;
    }
    gf_request_start(worker, request);
    return true;
}

/* Its key is here and free: it runs at once. */
static bool runs_here(const struct gf_worker *worker, const struct gf_ahead *ahead)
{
    return worker->server->router.owners[ahead->partition] == worker->core->id &&
           gf_locks_free_key(&worker->locks, ahead->partition, ahead->key_hash);
}

bool gf_dispatch_route(struct gf_conn *conn, const struct gf_ahead *ahead,
                       const struct gf_bytes *words)
{
    struct gf_worker *worker = conn->worker;
    struct gf_ahead one = *ahead;

    if (!gf_command_has_keys(one.command)) {
        gf_dispatch_here(conn, &one, words);
        return true;
    }
    if (!gf_command_has_one_key(one.command))
        return gf_multi_dispatch(conn, &one, words);
    if (!one.located)
        ahead_locate(worker, &one, words, &LAST_KEY_NONE);
    GF_ASSERT(one.located);
    if (runs_here(worker, &one)) {
        gf_dispatch_here(conn, &one, words);
        return true;
    }
    return run_elsewhere(conn, &one, words);
}

/* The slow path. A renamed command gets its own name back here, so that the log and everything
 * else behind this point never see the other one. */
static __attribute__((noinline)) bool
run_checked(struct gf_conn *conn, const struct gf_ahead *ahead, const struct gf_bytes *words)
{
    struct gf_worker *worker = conn->worker;
    struct gf_ahead renamed;

    if (GF_LIKELY(ahead->command && !(ahead->command->flags & GF_DISABLED)))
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

/* Runs one parsed request. false: not now; it must be tried again later. */
static inline bool run_one(struct gf_conn *conn, const struct gf_ahead *ahead,
                           const struct gf_bytes *words)
{
    struct gf_worker *worker = conn->worker;
    const struct gf_command *command = ahead->command;

    if (GF_UNLIKELY(!command || (worker->attention | conn->attention) != 0 ||
                    !gf_command_arity_ok(command, ahead->parsed.words_count) ||
                    (command->flags & (GF_HOME | GF_DISABLED)) != 0 ||
                    command->subcommands_count > 0))
        return run_checked(conn, ahead, words);
    conn->session.last_command = command;
    if (GF_LIKELY(ahead->here && gf_locks_free(&worker->locks, ahead->partition))) {
        gf_dispatch_here(conn, ahead, words);
        return true;
    }
    return gf_dispatch_route(conn, ahead, words);
}

/* Runs the batch. Returns how many ran; fewer than `count` when the connection was held, closed, or
 * one could not start. */
static uint32_t run_ahead(struct gf_conn *conn, uint32_t count)
{
    struct gf_worker *worker = conn->worker;
    uint32_t i;

    for (i = 0; i < count; i++) {
        const struct gf_ahead *ahead = &worker->ahead[i];

        if (GF_UNLIKELY(conn->held || conn->state != GF_CONN_OPEN))
            break;
        if (GF_UNLIKELY(conn->gathered != NULL)) {
            if (gf_multi_gather(conn, ahead, &worker->words.items[ahead->parsed.words_first]))
                continue;
            gf_multi_depart(conn);
            break;
        }
        if (GF_UNLIKELY(conn->requests_count >= GF_CONN_REQUESTS_MAX)) {
            conn->full = true;
            gf_conn_hold(conn);
            break;
        }
        if (GF_UNLIKELY(!run_one(conn, ahead, &worker->words.items[ahead->parsed.words_first])))
            break;
    }
    return i;
}

/* The parser met bytes that are no request: say so behind everything outstanding, then hang up. */
static void protocol_error(struct gf_conn *conn)
{
    struct gf_reply *reply = &conn->reply;
    struct gf_request *request = NULL;
    struct gf_reply parked;

    if (conn->requests_count > 0) {
        request = gf_dispatch_park(conn, &parked);
        reply = &parked;
    }
    gf_reply_error_format(reply, GF_MSG_PROTOCOL, gf_bytes_of(conn->parser.error_text),
                          GF_BYTES(""));
    gf_reply_end(reply);
    reply->failed = false;
    gf_stats_count_error(conn->worker, GF_MSG_PROTOCOL);
    if (request)
        gf_dispatch_parked(conn, request);
    gf_conn_log(conn, GF_INCIDENT_CLOSED, "closed: protocol error: %s", conn->parser.error_text);
    gf_conn_close(conn, true);
}

/* A batch of one was timed exactly, though its command is a quick one. */
static inline void notice_batch(struct gf_conn *conn, uint32_t ran, uint64_t duration_ns)
{
    struct gf_worker *worker = conn->worker;
    const struct gf_ahead *ahead = &worker->ahead[0];

    if (GF_UNLIKELY(duration_ns >= worker->notable_ns && ran == 1 && conn->session.last_command))
        gf_slow_event_add(conn, conn->session.last_command,
                          &worker->words.items[ahead->parsed.words_first],
                          ahead->parsed.words_count, duration_ns);
}

size_t gf_dispatch(struct gf_conn *conn, const char *data, size_t size)
{
    struct gf_worker *worker = conn->worker;
    enum gf_parse_result result = GF_PARSE_REQUEST;
    size_t used = 0;

    GF_ASSERT(!conn->held);
    gf_core_assert_here(worker->core->id);
    gf_timing_turn(worker);
    gf_durable_hear(worker);
    while (result == GF_PARSE_REQUEST && !conn->held && conn->state == GF_CONN_OPEN) {
        uint32_t count;
        uint32_t ran;
        size_t parsed_size;

        result = parse_ahead(conn, data + used, size - used, &count, &parsed_size);
        gf_prefetch_ahead(worker, conn->session.db, count);
        ran = run_ahead(conn, count);
        notice_batch(conn, ran, gf_timing_batch(worker));
        conn->session.commands += ran;
        if (ran < count) {
            /* What was parsed and did not run is parsed again later. */
            gf_parser_reset(&conn->parser);
            used += worker->ahead[ran].offset;
            if (!conn->held && conn->state == GF_CONN_OPEN && !gf_op_is_deferred(&conn->resume))
                gf_core_defer(worker->core, GF_PHASE_WORK, &conn->resume);
            break;
        }
        used += parsed_size;
        if (GF_UNLIKELY(conn->gathered != NULL) && result != GF_PARSE_REQUEST)
            gf_multi_depart(conn);
        if (GF_UNLIKELY(conn->held))
            gf_parser_reset(&conn->parser); /* other limits may follow: it is begun again */
        if (count == GF_CONN_AHEAD && gf_conn_limit_output(conn))
            break;
        if (result == GF_PARSE_ERROR && conn->state == GF_CONN_OPEN && !conn->held)
            protocol_error(conn);
    }
    if (GF_UNLIKELY(conn->gathered != NULL))
        gf_multi_depart(conn);
    conn->session.active_ms = gf_conn_turn_ms(worker);
    if (!gf_chain_empty(&conn->out))
        gf_conn_flush_later(conn);
    gf_handover_consider(conn);
    return used;
}
