/* Running one command on this core. See execute.h.
 *
 * This is the second half of the hot path. run_command is inlined into gf_execute, where the
 * compiler removes the branches that a plain local command cannot take.
 */
#include "shards/execution/run/execute.h"

#include "core/assert.h"
#include "core/core.h"
#include "modules/keyspace/stub.h"
#include "modules/registry.h"
#include "modules/strict.h"
#include "modules/trait.h"
#include "shards/base/placement/local_map.h"
#include "shards/base/stats/bounds.h"
#include "shards/base/stats/stats.h"
#include "shards/base/stats/timing.h"
#include "shards/base/stats/usage.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/slow_event.h"
#include "shards/execution/requests/answer.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/requests/words.h"
#include "shards/execution/run/readers.h"
#include "shards/execution/run/slice.h"
#include "shards/execution/run/source_mode.h"
#include "shards/server.h"
#include "shards/storage/cold/cold.h"
#include "shards/storage/cold/command.h"
#include "shards/storage/hints/capture.h"
#include "shards/storage/hints/linked_key.h"
#include "shards/storage/memory/background.h"
#include "shards/worker.h"

static inline bool over_memory(const struct gf_worker *worker, size_t size)
{
    return atomic_load_explicit(&worker->core->memory.bytes[GF_MEMORY_DATA], memory_order_relaxed) +
               (int64_t)size >
           worker->memory_ceiling;
}

bool gf_may_drop_indexes(const struct gf_worker *worker, const struct gf_command *command)
{
    return (command->traits & GF_FLUSHES) && worker->settings.search_indexes[0];
}

static inline void written_add(struct gf_worker *worker, size_t size)
{
    _Atomic uint64_t *written = &worker->maxmemory.ledger.written_size;

    gf_figure_store(written, gf_figure_load(written) + size);
}

bool gf_worker_has_room(struct gf_worker *worker, size_t size)
{
    written_add(worker, size);
    return !over_memory(worker, size) || gf_maxmemory_admits(worker, size);
}

bool gf_worker_has_room_to_queue(struct gf_worker *worker, size_t size)
{
    return !over_memory(worker, size) || gf_maxmemory_may_queue(worker, size);
}

/* The command has found its values in memory, and may be unable to wait for the disk. */
static __attribute__((noinline)) bool run_make_room(struct gf_worker *worker, size_t size)
{
    bool has_room;

    gf_cold_keep_guests(worker, true);
    has_room = gf_maxmemory_admits(worker, size);
    gf_cold_keep_guests(worker, false);
    return has_room;
}

/* A full site takes the other's deletions, or two full sites would keep their hints for ever. */
static __attribute__((noinline)) bool run_merges_removal(const struct gf_run *run)
{
    return (run->command->more_flags & GF_EDITS_HINTS) &&
           gf_site_only_removes(run->words[run->words_count - 1]);
}

/* Would it grow memory over the limit? While there is none, nothing is added up. */
static inline bool run_lacks_room(struct gf_worker *worker, const struct gf_run *run)
{
    size_t size;

    if (!(run->command->flags & GF_GROWS) || GF_LIKELY(worker->memory_ceiling == INT64_MAX) ||
        run->part || run->admitted)
        return false;
    size = gf_words_size(run->words, run->words_count);
    written_add(worker, size);
    return over_memory(worker, size) && !run_make_room(worker, size) && !run_merges_removal(run);
}

static void run_refuse(struct gf_worker *worker, const struct gf_run *run,
                       enum gf_message_id message)
{
    gf_reply_error(run->reply, message);
    gf_reply_end(run->reply);
    run->reply->failed = false;
    gf_stats_count_error(worker, message);
    gf_worker_stats_of(worker, run->command)->rejected++;
    gf_source_mode_note_error(worker, run->command, message);
}

/* The home core has checked too. But it may not have known yet that this core's disk is full, or
 * that the data is being rebuilt. The source's clock shares the one test of the bits. */
static inline enum gf_message_id run_obstacle(struct gf_worker *worker, const struct gf_run *run,
                                              struct gf_exec *x)
{
    if (GF_LIKELY(!(worker->attention & (GF_ATTENTION_DISK | GF_ATTENTION_REBUILD |
                                         GF_ATTENTION_SOURCE | GF_ATTENTION_IMPORT))))
        return GF_MSG_NONE;
    gf_source_clock_set(worker, run->caller.imports, x);
    if (worker->attention & GF_ATTENTION_REBUILD)
        return gf_command_has_keys(run->command) ? GF_MSG_LOADING : GF_MSG_NONE;
    if ((worker->attention & GF_ATTENTION_DISK) && !run->part && !run->admitted &&
        gf_durable_admits(worker, run->command->flags) == GF_DURABLE_FULL)
        return GF_MSG_DISK_FULL;
    if (worker->source_clock.refusal != GF_MSG_NONE && !run->part && !run->admitted)
        return gf_source_mode_refusal(worker, run->command);
    return GF_MSG_NONE;
}

static void failure_count(struct gf_worker *worker, const struct gf_run *run)
{
    gf_worker_stats_of(worker, run->command)->failed++;
    gf_stats_count_error(worker, run->failure);
    gf_source_mode_note_error(worker, run->command, run->failure);
}

/* It answered an error. */
static void run_failed(struct gf_worker *worker, struct gf_run *run)
{
    run->failure = run->reply->failure;
    run->reply->failed = false;
    if (!run->part && !run->is_probe)
        failure_count(worker, run);
}

static inline struct gf_worker *timer_of(struct gf_worker *worker, const struct gf_run *run)
{
    return run->visitor ? run->visitor : worker;
}

static inline void storing_add(struct gf_worker *worker, int64_t size)
{
    gf_figure_store(&worker->maxmemory.storing, gf_figure_load(&worker->maxmemory.storing) + size);
}

/* Timed on its own. */
static void run_alone(struct gf_worker *worker, struct gf_run *run, struct gf_exec *x)
{
    struct gf_timing_span span;

    if (GF_UNLIKELY(run->slice != NULL)) {
        uint64_t before_ns = gf_slice_duration_ns(worker, run->slice); /* others of an EXEC */
        bool is_limited = worker->settings.maxmemory != 0 && (run->command->flags & GF_GROWS);
        int64_t size = is_limited ? (int64_t)gf_words_size(run->words, run->words_count) : 0;

        x->in_script = run->in_script;
        gf_slice_begin_run(worker, run, x);
        run->slice->may_rest = true;
        storing_add(worker, size);
        run->command->run(x);
        storing_add(worker, -size);
        run->slice->may_rest = false;
        run->duration_ns = gf_slice_duration_ns(worker, run->slice) - before_ns;
        if (!x->postponed && !run->part)
            gf_timing_book(worker, run->command, run->duration_ns);
        return;
    }
    if (run->is_untimed) {
        run->command->run(x);
        gf_timing_ran_part(worker, run->command);
        return;
    }
    worker = timer_of(worker, run);
    gf_timing_begin(worker, &span);
    run->command->run(x);
    run->duration_ns = run->part || run->wait || x->postponed
                           ? gf_timing_measure(worker, &span)
                           : gf_timing_end(worker, &span, run->command);
}

/* Timed on its own, and charged to its keys. */
static __attribute__((noinline)) void run_counted(struct gf_worker *worker, struct gf_run *run,
                                                  struct gf_exec *x)
{
    size_t mark = gf_usage_mark(run);

    run_alone(worker, run, x);
    if (!x->postponed)
        gf_usage_add(worker, run, mark);
}

static inline void run_timed(struct gf_worker *worker, struct gf_run *run, struct gf_exec *x)
{
    if (GF_UNLIKELY(run->slice != NULL || run->part || run->wait != NULL ||
                    gf_timing_alone(worker, run->command))) {
        (worker->attention & GF_ATTENTION_USAGE ? run_counted : run_alone)(worker, run, x);
        return;
    }
    run->command->run(x);
    if (GF_LIKELY(!x->postponed))
        gf_timing_ran(timer_of(worker, run), run->command);
}

/* CLIENT NO-TOUCH; the command TOUCH means what it says all the same. */
static void run_no_touch(struct gf_worker *worker, struct gf_run *run, struct gf_exec *x)
{
    struct gf_untouched *untouched = &worker->slicing.untouched;
    struct gf_untouched_marks marks = {0};
    bool touches = (run->command->traits & GF_TOUCHES) && !run->is_probe;

    x->is_located = false; /* the space marks what it finds */
    gf_untouched_begin(untouched, touches ? NULL : &marks);
    if (untouched->marks && run->partition != GF_NO_PARTITION)
        gf_untouched_add(untouched, &worker->partitions[run->partition]->context);
    run_timed(worker, run, x);
    (void)gf_untouched_end(untouched);
    gf_buf_deinit(&marks.others);
}

static inline void run_touching(struct gf_worker *worker, struct gf_run *run, struct gf_exec *x)
{
    if (GF_UNLIKELY(run->caller.no_touch))
        run_no_touch(worker, run, x);
    else
        run_timed(worker, run, x);
}

/* Sets the position that the answer waits for, unless the command blocks, or its transaction's
 * commit does that. A script's admission has checked memory only for rows with GF_GROWS. */
static __attribute__((noinline)) void run_strict(struct gf_worker *worker, struct gf_run *run,
                                                 struct gf_exec *x)
{
    struct gf_record_notes notes;
    bool was_admitted = run->admitted && (!run->in_script || (run->command->flags & GF_GROWS));
    bool answers;

    x->strict = &worker->partitions[run->partition]->strict;
    x->strict->is_full = !was_admitted && !gf_worker_has_room(worker, 0);
    gf_record_begin(worker, run, x, &notes);
    run_touching(worker, run, x);
    gf_record_end(worker, run, x, &notes);
    answers = !run->staged && !(run->wait && run->wait->waits);
    if (x->changed)
        gf_durable_changed(worker, &run->key_hash);
    if (answers && x->changed)
        run->position = gf_durable_written(worker);
    else if (answers)
        run->position = gf_durable_certain_key(worker, run->key_hash);
}

static inline bool run_reads_feed(const struct gf_worker *worker, const struct gf_run *run)
{
    return GF_UNLIKELY(worker->destinations != NULL) && worker->record.on &&
           gf_feed_stream_is_read(worker, run->command, run->words, run->words_count);
}

/* What it changes goes to the log. */
static void run_recorded(struct gf_worker *worker, struct gf_run *run, struct gf_exec *x)
{
    struct gf_record_notes notes;

    if (!(run->command->flags & GF_WRITE)) {
        run_touching(worker, run, x);
    } else if (GF_UNLIKELY(gf_command_is_strict(run->command))) {
        run_strict(worker, run, x);
        return;
    } else {
        gf_record_begin(worker, run, x, &notes);
        run_touching(worker, run, x);
        if (GF_UNLIKELY(run->slice != NULL) && run->slice->drafts)
            gf_record_end_draft(worker, run, x, &notes, &run->slice->drafts);
        else
            gf_record_end(worker, run, x, &notes);
    }
    run->position = worker->durable.sync ? gf_durable_answers(worker, run, x->changed) : 0;
    if (GF_UNLIKELY(worker->attention & GF_ATTENTION_LOADING) && x->changed && run->position == 0)
        run->position = gf_durable_while_loading(worker);
    if (run->caller.hasty)
        run->position = 0;
    if (run->position == 0 && run_reads_feed(worker, run))
        run->position = gf_durable_changes(worker);
}

static inline void run_logged(struct gf_worker *worker, struct gf_run *run, struct gf_exec *x)
{
    if (GF_UNLIKELY(worker->record.on))
        run_recorded(worker, run, x);
    else
        run_touching(worker, run, x);
}

/* A destination may be defined while a write pauses. */
static inline bool run_needs_hints(const struct gf_worker *worker, const struct gf_run *run,
                                   bool may_pause)
{
    if (may_pause)
        return (run->command->flags & GF_WRITE) && !(run->command->more_flags & GF_EDITS_HINTS);
    return GF_UNLIKELY(worker->destinations != NULL) &&
           gf_capture_is_needed(worker->destinations, run->command, run->words);
}

static __attribute__((noinline)) void run_hinted(struct gf_worker *worker, struct gf_run *run,
                                                 struct gf_exec *x)
{
    struct gf_edit_cause cause = {.worker = worker, .staged = run->staged};
    struct gf_capture capture;

    if (run->slice) {
        x->now_ms = run->slice->now_ms;
        gf_source_clock_set(worker, run->caller.imports, x);
    }
    if (!run->part && gf_linked_key_refuses(worker, x, true))
        return;
    if (worker->destinations && worker->record.on && !run->own_log)
        gf_epoch_refresh(worker);
    cause.now_ms = x->now_ms;
    gf_capture_init(&capture, &cause, x);
    gf_capture_prepare(&capture);
    run_logged(worker, run, x);
    gf_capture_end(&capture);
    if (capture.has_stamped && !x->changed && worker->durable.sync && !run->caller.hasty)
        run->position = gf_durable_answers(worker, run, true);
}

/* A write gets a random seed only if its row says GF_SEEDED, because the seed must be logged. */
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
        x->keyspace = gf_partition_keyspace(worker->partitions[run->partition], run->caller.db);
    x->args = args;
    x->reply = run->reply;
    x->now_ms = GF_UNLIKELY(run->now_ms != 0) ? run->now_ms : gf_core_now_ms(worker->core);
    x->seed = gf_worker_seed(worker); /* the series goes on with every command: see tracking.c */
    if (!takes_chances(run->command))
        x->seed = 0;
    x->key_hash = run->key_hash;
    x->db = run->caller.db;
    x->space = run->space;
    x->command = run->command;
    x->limits = &worker->limits;
    x->registry = worker->plugins->registry;
    x->lookups = run->postponed ? NULL : &worker->key_counts.lookups; /* they were counted */
    x->trip = run->trip;
    x->is_located = run->located != NULL;
    if (x->is_located)
        x->located = run->located;
    x->events = &worker->events.events;
    x->wait = run->wait;
    x->pace = (struct gf_pace){0};
    x->at_once = worker->at_once;
    x->may_postpone = run->may_postpone;
    x->postponed = false;
    x->changed = false;
    x->in_script = false;
    _Static_assert(sizeof(*x) == 144, "all fields are set above");
}

/* A flush leaves memory to free, and an operator wants to know who asked for it. */
static __attribute__((noinline)) void ran_on_all_keys(struct gf_worker *worker,
                                                      const struct gf_run *run)
{
    bool is_flush = run->command->traits & GF_FLUSHES;

    gf_background_poke(worker);
    if (is_flush && run->failure == GF_MSG_NONE && (!run->part || worker->core->id == 0))
        gf_incident_log(worker, GF_INCIDENT_FLUSH, "client id=%llu db=%u ran %s",
                        (unsigned long long)run->caller.client, run->caller.db, run->command->name);
}

/* It is postponed, or else asks for that as soon as it has something to do. */
static bool run_must_pause(const struct gf_run *run, struct gf_exec *x)
{
    x->at_once = 0;
    return run->may_fetch && gf_command_has_one_key(run->command);
}

static __attribute__((noinline)) bool run_is_cold(struct gf_worker *worker,
                                                  const struct gf_run *run, struct gf_exec *x)
{
    const struct gf_keyspace *keyspace = x->keyspace;
    const struct gf_cold_command command = {.row = run->command,
                                            .words = run->words,
                                            .words_count = run->words_count,
                                            .db = run->caller.db};
    const struct gf_object *object;

    if (!keyspace)
        return false;
    if (GF_UNLIKELY(worker->settings.cold_eager) && !run->admitted && !run->slice)
        gf_cold_command_spill(worker, command);
    if (gf_command_has_one_key(run->command)) {
        object =
            gf_keyspace_peek_key(keyspace, run->key_hash, run->words[run->command->key_first], 0);
        if (run->command->flags & GF_GROWS)
            gf_cold_command_note(worker, command,
                                 (struct gf_large_key){.hash = run->key_hash,
                                                       .partition = (uint16_t)run->partition,
                                                       .db = (uint16_t)run->caller.db},
                                 object);
        if (!object || run->slice)
            return false;
        if (gf_cold_object_may_wait(worker, run->command, object))
            return run_must_pause(run, x);
        return run->may_fetch && gf_object_is_stub(object) &&
               gf_cold_command_would_block(worker, command);
    }
    if (!run->slice && gf_cold_command_may_wait(worker, command))
        return run_must_pause(run, x);
    return run->may_fetch &&
           (run->caller.no_touch || !gf_cold_command_locate(worker, command, x)) &&
           gf_cold_command_would_block(worker, command);
}

/* What a command over all keys, or with a cursor, may walk. A transaction has the partitions of all
 * cores, in a space that is a copy for the one command. But a core's port shows only that core. */
static __attribute__((noinline)) void space_limit(struct gf_worker *worker,
                                                  const struct gf_run *run,
                                                  struct gf_partition_space *rest,
                                                  struct gf_exec *x)
{
    struct gf_partition_space *given = gf_container(run->space, struct gf_partition_space, space);
    bool has_cursor = run->command->flags & GF_CURSOR;

    if (has_cursor && !run->admitted) {
        gf_worker_space_from(worker, run->partition, rest);
        rest->one_core = run->caller.one_core;
        if (!rest->one_core)
            gf_local_limit_scan(worker, rest);
        x->space = &rest->space;
    } else if (run->admitted && gf_caller_walks_one_core(&run->caller, run->command)) {
        GF_ASSERT(given != &worker->space);
        given->one_core = true;
        if (!has_cursor) {
            given->given = worker->owned;
            given->given_count = worker->owned_count;
        }
    }
}

/* Always inlined: in gf_execute, most fields of `run` are constants. */
static inline __attribute__((always_inline)) void run_command(struct gf_worker *worker,
                                                              struct gf_run *run)
{
    const bool may_pause = run->slice != NULL;
    struct gf_partition_space rest;
    enum gf_message_id obstacle;
    struct gf_args args;
    struct gf_exec x;

    exec_init(worker, run, &args, &x);
    run->duration_ns = 0;
    run->postponed = false;
    run->failure = GF_MSG_NONE;
    worker->events.client = run->caller.client;
    if (GF_UNLIKELY(run_lacks_room(worker, run))) {
        run_refuse(worker, run, GF_MSG_OOM);
        return;
    }
    obstacle = run_obstacle(worker, run, &x);
    if (GF_UNLIKELY(obstacle != GF_MSG_NONE)) {
        run_refuse(worker, run, obstacle);
        return;
    }
    if ((GF_UNLIKELY(worker->cold != NULL) && run_is_cold(worker, run, &x)) ||
        (timer_of(worker, run) != worker && run_reads_feed(worker, run))) { /* it awaits this log */
        run->postponed = true;
        return;
    }
    if (GF_UNLIKELY(run->command->flags & (GF_CURSOR | GF_ALL_KEYS)))
        space_limit(worker, run, &rest, &x);
    if (GF_UNLIKELY(run_needs_hints(worker, run, may_pause)))
        run_hinted(worker, run, &x);
    else
        run_logged(worker, run, &x);
    if (GF_UNLIKELY(x.postponed)) {
        run->postponed = true;
        return;
    }
    worker->key_counts.changes += x.changed;
    if (GF_UNLIKELY(run->caller.tracks))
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
    worker->embargo.cause = run->staged;
    if (GF_UNLIKELY(worker->settings.search_indexes[0]) && (run->command->flags & GF_WRITE))
        gf_bulk_weigh(&worker->bulk, run);
    run_command(worker, run);
    worker->bulk.client = 0;
    worker->embargo.cause = NULL;
}

void gf_run_apart(struct gf_worker *worker, struct gf_run *run, struct gf_apart *apart)
{
    struct gf_exec *x = &apart->x;
    struct gf_bytes key = GF_BYTES("");
    struct gf_args args;
    uint32_t first;

    GF_ASSERT(run->partition == GF_NO_PARTITION);
    exec_init(worker, run, &args, x);
    x->events = apart->events;
    x->lookups = &apart->lookups;
    x->in_script = run->in_script;
    x->at_once = UINT32_MAX;
    x->pace.pause = apart->pause;
    if (apart->pause)
        gf_slice_wind(worker, &x->pace);
    if (gf_command_keys(run->command, run->words, run->words_count, &first, 1) > 0)
        key = run->words[first];
    x->keyspace = run->space->find(run->space, x->db, key);
    x->key_hash = gf_keyspace_hash(worker->server->hash_seed, key);
    if (!gf_linked_key_refuses(worker, x, false))
        run->command->run(x);
    run->failure = run->reply->failed ? run->reply->failure : GF_MSG_NONE;
}

void gf_run_count(struct gf_worker *worker, const struct gf_run *run, const struct gf_apart *apart)
{
    gf_timing_book(worker, run->command, run->duration_ns);
    worker->key_counts.lookups.hits += apart->lookups.hits;
    worker->key_counts.lookups.misses += apart->lookups.misses;
    if (run->reply->failed)
        failure_count(worker, run);
}

static inline __attribute__((always_inline)) void
execute(struct gf_conn *conn, const struct gf_caller *caller, struct gf_worker *worker,
        const struct gf_ahead *ahead, const struct gf_bytes *words)
{
    struct gf_run run = gf_run_of(&worker->space.space, caller, ahead->command, words,
                                  ahead->parsed.words_count, &conn->reply);
    struct gf_request *request = NULL;
    struct gf_reply parked;
    size_t size;

    if (ahead->located)
        run.partition = ahead->partition;
    run.key_hash = ahead->key_hash;
    run.may_postpone = gf_command_may_postpone(ahead->command);
    run.may_fetch = true;
    run.visitor = conn->worker;
    if (GF_UNLIKELY(conn->requests_count > 0)) {
        request = gf_answer_park(conn, &parked);
        run.reply = &parked;
    }
    size = gf_chain_size(run.reply->chain);
    run_command(worker, &run);
    size = gf_chain_size(run.reply->chain) - size;
    if (GF_UNLIKELY(gf_slow_event_is_large(size, worker->settings.commandlog_reply_larger_than)) &&
        !run.postponed)
        gf_slow_event_reply(conn, run.command, words, run.words_count, size);
    if (GF_UNLIKELY(request != NULL)) {
        if (run.postponed)
            gf_request_release(worker, request);
        else
            gf_answer_parked(conn, request);
    }
    if (GF_UNLIKELY(run.position != 0) && run.position > conn->position)
        conn->position = run.position;
    if (GF_UNLIKELY(run.postponed))
        worker->request_hooks->postpone(conn, worker, ahead, words);
    else if (GF_UNLIKELY(run.duration_ns >= worker->notable_ns))
        gf_slow_event_add(conn, run.command, words, run.words_count, run.duration_ns);
    conn->away_count = 0;
    gf_waiters_after(worker);
}

static inline int64_t buffers_size(const struct gf_worker *worker)
{
    return atomic_load_explicit(&worker->core->memory.bytes[GF_MEMORY_BUFFERS],
                                memory_order_relaxed);
}

/* The reply's chunks are booked at the home core, which will free them. */
static __attribute__((noinline)) void reply_rebook(struct gf_worker *home, int64_t size)
{
    gf_memory_add(GF_MEMORY_BUFFERS, -size);
    gf_core_enter(home->core);
    gf_memory_add(GF_MEMORY_BUFFERS, size);
}

/* NULL: dispatch must look at it. */
static inline struct gf_worker *plain_owner_of(const struct gf_conn *conn,
                                               const struct gf_ahead *ahead)
{
    const struct gf_worker *worker = conn->worker;
    struct gf_worker *owner;

    if (GF_UNLIKELY(conn->requests_count > 0 || conn->held || conn->state != GF_CONN_OPEN ||
                    !ahead->located || worker->homes[ahead->partition] == GF_NOT_HERE))
        return NULL;
    owner = worker->borrowing.at_hand[worker->homes[ahead->partition]];
    if (GF_UNLIKELY(!owner ||
                    (!gf_locks_idle(&owner->locks) &&
                     !gf_locks_free_key(&owner->locks, ahead->partition, ahead->key_hash)) ||
                    !gf_admit_may_skip(worker->attention | conn->attention | owner->attention,
                                       ahead->command, ahead->parsed.words_count) ||
                    gf_command_is_strict(ahead->command) ||
                    gf_must_be_row(worker, ahead->command) ||
                    ahead->parsed.size > GF_CONN_IN_LARGE))
        return NULL;
    return owner;
}

/* It does the same for both kinds of owner: a branch would be mispredicted half of the time. */
uint32_t gf_execute(struct gf_conn *conn, struct gf_worker *owner, const struct gf_ahead *ahead,
                    const struct gf_bytes *words, uint32_t count)
{
    struct gf_worker *worker = conn->worker;
    const bool has_taken = worker->borrowing.taken_count > 0;
    const struct gf_caller caller =
        gf_conn_caller(conn, conn->worker->core->id); /* no plain command changes it */
    uint32_t ran = 0, remote_count = 0;

    GF_VERIFY(owner == worker || conn->requests_count == 0);
    for (;;) {
        const struct gf_chunk *last = conn->out.last;
        int64_t buffers_before = buffers_size(owner);

        if (has_taken) {
            owner->core->wall_us = worker->core->wall_us; /* a later take may have raised it */
            gf_core_enter(owner->core);
        }
        execute(conn, &caller, owner, ahead, words);
        if (GF_UNLIKELY(conn->out.last != last) && owner != worker)
            reply_rebook(worker, buffers_size(owner) - buffers_before);
        remote_count += owner != worker;
        if (++ran == count || !(owner = plain_owner_of(conn, ++ahead)))
            break;
        words = &worker->words.items[ahead->parsed.words_first];
        conn->session.last_command = ahead->command;
    }
    if (has_taken)
        gf_core_enter(worker->core);
    worker->counters.commands_local += ran - remote_count;
    worker->counters.commands_remote += remote_count;
    return ran;
}
