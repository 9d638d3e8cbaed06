/* Runs a batch on the core that owns its keys. See batching.h. */
#include "core/reserve.h"
#include "modules/key_batch.h"
#include "modules/keyspace/stub.h"
#include "modules/registry.h"
#include "protocol/reply_budget.h"
#include "shards/execution/batches/batch_intents.h"
#include "shards/execution/batches/batch_set.h"
#include "shards/execution/batches/batching.h"
#include "shards/execution/blocking/waiter.h"
#include "shards/execution/clients/slow_event.h"
#include "shards/execution/jobs/exec_rows.h"
#include "shards/execution/jobs/request_run.h"
#include "shards/execution/run/execute.h"
#include "shards/execution/run/prefetch.h"
#include "shards/server.h"
#include "shards/worker.h"

/* A longer reply travels in a request, which obeys the limits on a client's output. So does each
 * one above GF_REQUEST_REPLY, once the batch has RESULTS_SIZE bytes. */
#define REPLY_SIZE_MAX 4096u
#define RESULTS_SIZE (256u << 10)

#define REPLY_SIZE_LIKELY 48u /* for each key */
#define UNTIMED_WORDS_MAX 32u /* a part with more may be slow enough for SLOWLOG */
#define WINDOW_KEYS 24u       /* of parts; then a window is full, so that it stays in the cache */

struct runner {
    struct gf_worker *worker;
    struct gf_core_batch *batch;
    const struct gf_buf *turned_back;    /* gf_batch_verdict */
    const struct gf_batched *free_until; /* the rows of an EXEC before this one need not wait */
    struct gf_exec_rows *exec;           /* takes the rest of an EXEC; or NULL ... */
    uint64_t exec_client;                /* ... whose */
    uint32_t index;                      /* of the command that runs */
    uint64_t position;                   /* of the log, that some results await; or 0 */
    uint32_t events_count;               /* of the core, behind the last command */
    struct gf_buf results;
    struct gf_run run;
    struct gf_reply reply;
    struct gf_chain chain; /* the latest replies of one client, in `chunk` */
    size_t chunk_size;     /* bytes of them; they belong behind `results` */
    _Alignas(8) char chunk[sizeof(struct gf_chunk) + REPLY_SIZE_MAX];
};

/* The commands that are prefetched together. */
struct window {
    uint32_t count;
    const struct gf_batched *commands[GF_CONN_AHEAD];
    struct gf_ahead ahead[GF_CONN_AHEAD];
    struct gf_bytes words[GF_BATCH_WORDS_MAX];
    uint32_t keys_count;
    struct gf_located keys[GF_BATCH_WORDS_MAX]; /* of its parts */
};

static inline struct gf_chunk *chunk_of(struct runner *runner)
{
    return (struct gf_chunk *)(void *)runner->chunk;
}

/* The command's bytes are the next `size` ones. */
static inline void result_add(struct runner *runner, enum gf_batch_outcome outcome, size_t size)
{
    struct gf_batch_result *table = (void *)runner->results.data;
    size_t offset = runner->results.size + runner->chunk_size;

    gf_batch_prefetch_to_write(runner->results.data + offset);
    table[runner->index++] = (struct gf_batch_result){
        .offset = (uint32_t)offset, .size = (uint16_t)size, .outcome = (uint8_t)outcome};
}

static struct gf_batch_result *result_last(const struct runner *runner)
{
    return (struct gf_batch_result *)(void *)runner->results.data + runner->index - 1;
}

/* The last result must not reach its client before the disk has the log up to `position`. */
static void result_await_log(struct runner *runner, uint64_t position)
{
    result_last(runner)->is_early = true;
    if (position > runner->position)
        runner->position = position;
}

/* Nor may it overtake the keyspace events of its command, in a spread cluster. */
static void result_await_events(struct runner *runner)
{
    runner->events_count = runner->worker->audience.events_count;
    if (runner->batch->part.home == runner->worker->core->id)
        return;
    result_last(runner)->is_early = true;
    runner->batch->is_early = true;
}

static void chunk_save(struct runner *runner)
{
    gf_buf_add(&runner->results,
               (struct gf_bytes){.data = chunk_of(runner)->data, .size = runner->chunk_size});
    runner->chunk_size = 0;
}

static void chunk_renew(struct runner *runner)
{
    chunk_save(runner);
    gf_chain_init_inside(&runner->chain, chunk_of(runner),
                         runner->results.size < RESULTS_SIZE ? REPLY_SIZE_MAX : GF_REQUEST_REPLY);
    gf_reply_init_budgeted(&runner->reply, &runner->chain, 2, GF_BUDGET_CLIENT);
}

/* ---- leaving the batch ----------------------------------------------------------------------- */

/* The command becomes a request of its home core. It takes along what the command has replied. */
static struct gf_request *request_make(struct runner *runner, const struct gf_batched *batched)
{
    struct gf_worker *worker = runner->worker;
    struct gf_request *request = gf_request_acquire_for(worker, &batched->caller);
    size_t earlier_size = runner->chunk_size;

    chunk_save(runner);
    if (earlier_size > 0 && !gf_chain_is_cut(&runner->chain))
        gf_chain_consume(&runner->chain, earlier_size);
    gf_request_take_reply(request, &runner->chain);
    chunk_renew(runner);

    gf_request_give(worker, request);
    request->message.home = runner->batch->part.home;
    request->command = batched->command;
    gf_request_set_key(request, batched->partitions[0], batched->key_hash);
    gf_request_set_words(request, runner->run.words, batched->words_count);
    result_add(runner, GF_BATCH_REQUEST, sizeof(struct gf_request *));
    gf_buf_add(&runner->results,
               (struct gf_bytes){.data = (char *)&request, .size = sizeof(struct gf_request *)});
    return request;
}

static __attribute__((noinline)) void leave_with_reply(struct runner *runner,
                                                       const struct gf_batched *batched)
{
    struct gf_request *request = request_make(runner, batched);

    gf_request_limit_burst(runner->worker, request);
    request->duration_ns = runner->run.duration_ns;
    request->state = GF_REQUEST_DONE;
    request->answered = true;
}

size_t gf_batched_hashes(const struct gf_batched *batched, uint64_t seed, uint64_t *ret_hashes)
{
    const char *at = gf_batched_words(batched);
    uint32_t step = (uint32_t)batched->command->key_step, count = 1;

    ret_hashes[0] = batched->key_hash;
    for (uint32_t i = 0; i < batched->words_count; i++) {
        struct gf_bytes word = gf_batch_word_next(&at);

        if (count < batched->keys_count && i == 1 + count * step)
            ret_hashes[count++] = gf_keyspace_hash(seed, word);
    }
    return gf_batch_align((size_t)(at - (const char *)batched));
}

/* The row will run as a request, or go on as one.
 *
 * keys       of a part; otherwise NULL
 */
static struct gf_request *row_leave(struct runner *runner, const struct gf_batched *batched,
                                    const struct gf_located *keys)
{
    struct gf_core_batch *batch = runner->batch;
    struct gf_request *request = request_make(runner, batched);

    request->row = (struct gf_row){
        .late.moment = {gf_multicast_position(runner->worker->core), batched->step},
        .others_count = keys ? batched->others_count : 0,
        .is_placed = true,
        .is_part = keys != NULL,
        .is_in_exec = batched->marks & GF_BATCHED_IN_EXEC,
        .needs_epoch = (batched->marks & GF_BATCHED_TIED) && (batched->command->flags & GF_WRITE) &&
                       gf_batch_set_of(batch)->is_in_epoch,
    };
    if (keys) {
        uint64_t hashes[GF_BATCH_WORDS_MAX];

        for (uint32_t i = 0; i < batched->keys_count; i++)
            hashes[i] = keys[i].hash;
        gf_request_set_partitions(request, batched->partitions, hashes, batched->keys_count);
    }
    if (keys || request->row.needs_epoch) {
        request->row.batch = batch;
        batch->queued_count++;
        batch->writes_count += request->row.needs_epoch;
    }
    return request;
}

static bool is_in_exec_of(const struct gf_batched *batched, uint64_t client)
{
    return (batched->marks & GF_BATCHED_IN_EXEC) && batched->caller.client == client;
}

static void exec_add(struct runner *runner, struct gf_request *request)
{
    if (!runner->exec)
        runner->exec = gf_exec_rows_create(runner->worker);
    runner->exec_client = request->caller.client;
    request->row.now_ms = gf_core_now_ms(runner->worker->core);
    gf_exec_rows_add(runner->exec, request);
}

/* Returns whether the row belongs to the EXEC that is leaving. If not, that one is complete. */
static __attribute__((noinline)) bool leave_with_exec(struct runner *runner,
                                                      const struct gf_batched *batched,
                                                      const struct gf_located *keys)
{
    if (is_in_exec_of(batched, runner->exec_client)) {
        exec_add(runner, row_leave(runner, batched, keys));
        return true;
    }
    gf_exec_rows_start(runner->exec);
    runner->exec = NULL;
    return false;
}

/* Whether the row may run now. That of an EXEC may if all the others here may, too. */
static bool is_free(struct runner *runner, const struct gf_batched *batched)
{
    const struct gf_buf *commands = &runner->batch->commands;
    const struct gf_worker *worker = runner->worker;
    const struct gf_batched *first = batched;
    uint64_t hashes[GF_BATCH_WORDS_MAX];

    if (runner->free_until && batched < runner->free_until)
        return true;
    do {
        struct gf_claim claim = {.partitions = batched->partitions,
                                 .hashes = hashes,
                                 .count = batched->keys_count,
                                 .reads = (batched->command->flags & GF_READ) != 0,
                                 .is_placed = true};

        batched = (const void *)((const char *)batched +
                                 gf_batched_hashes(batched, worker->server->hash_seed, hashes));
        if (!gf_locks_would(&worker->locks, &claim))
            return false;
    } while ((first->marks & GF_BATCHED_IN_EXEC) &&
             (const char *)batched < commands->data + commands->size &&
             is_in_exec_of(batched, first->caller.client));
    runner->free_until = batched;
    return true;
}

/* Returns whether the row has left, or is turned back. */
static __attribute__((noinline)) bool leave_if_hindered(struct runner *runner,
                                                        const struct gf_batched *batched,
                                                        const struct gf_located *keys)
{
    if (runner->turned_back &&
        gf_batch_is_turned_back(runner->turned_back, batched->caller.client)) {
        result_add(runner, GF_BATCH_REPLY, 0); /* nobody reads it */
        return true;
    }
    if (is_free(runner, batched))
        return false;
    if (batched->marks & GF_BATCHED_IN_EXEC)
        exec_add(runner, row_leave(runner, batched, keys));
    else
        gf_request_arrive(runner->worker, row_leave(runner, batched, keys));
    return true;
}

/* The command asks for slices, or for values from disk. */
static __attribute__((noinline)) void leave_postponed(struct runner *runner,
                                                      const struct gf_batched *batched,
                                                      const struct gf_located *keys)
{
    struct gf_request *request = row_leave(runner, batched, keys);

    request->row.has_postponed = !keys;
    if (request->row.is_in_exec)
        exec_add(runner, request);
    else if (keys)
        gf_request_run_here(runner->worker, request);
    else
        gf_request_slice(runner->worker, request);
}

/* ---- running --------------------------------------------------------------------------------- */

/* The prefetch has left out wholly locked partitions, and databases that did not exist yet. */
static inline void part_locate(struct gf_worker *worker, const struct gf_batched *part,
                               struct gf_located *keys)
{
    for (uint32_t i = 0; i < part->keys_count; i++) {
        struct gf_partition *partition = worker->partitions[part->partitions[i]];

        GF_ASSERT(partition->owner == worker->space.core);
        keys[i].keyspace = gf_partition_keyspace(partition, part->caller.db);
    }
}

/* Blocked clients are served between two commands, but not within an EXEC. */
static inline void waiters_serve_before(struct runner *runner, const struct gf_batched *batched)
{
    if (GF_UNLIKELY(runner->worker->waiting.due) &&
        !((batched->marks & GF_BATCHED_IN_EXEC) && runner->run.admitted &&
          runner->run.caller.client == batched->caller.client))
        gf_waiters_serve(runner->worker);
}

static inline __attribute__((always_inline)) void
run_fill(struct runner *runner, const struct gf_batched *batched, const struct gf_located *keys)
{
    struct gf_run *run = &runner->run;

    run->located = keys;
    run->command = batched->command;
    run->partition = batched->partitions[0];
    run->key_hash = batched->key_hash;
    run->caller = batched->caller;
    run->part = keys != NULL;
    run->admitted = batched->marks & GF_BATCHED_IN_EXEC;
    run->now_ms = run->admitted ? gf_core_now_ms(runner->worker->core) : 0;
    run->is_untimed = keys && batched->words_count <= UNTIMED_WORDS_MAX;
    run->may_postpone = gf_command_may_postpone(batched->command);
    run->postponed = false;
    run->position = 0;
    runner->reply.resp = batched->caller.resp;
    runner->reply.budgeted = (uint8_t)batched->caller.budget;
}

/* keys       of a part; otherwise NULL */
static inline __attribute__((always_inline)) void command_run(struct runner *runner,
                                                              const struct gf_batched *batched,
                                                              const struct gf_bytes *words,
                                                              struct gf_located *keys)
{
    struct gf_worker *worker = runner->worker;
    struct gf_chunk *chunk = chunk_of(runner);
    struct gf_run *run = &runner->run;
    size_t size;

    run->words = words;
    run->words_count = batched->words_count;
    if (GF_UNLIKELY(runner->exec != NULL) && leave_with_exec(runner, batched, keys))
        return;
    waiters_serve_before(runner, batched);
    worker->events.moments.step = batched->step;
    if (GF_UNLIKELY(!gf_locks_idle(&worker->locks) || runner->turned_back) &&
        leave_if_hindered(runner, batched, keys))
        return;
    if (run->caller.client != batched->caller.client || runner->chunk_size > chunk->capacity / 4)
        chunk_renew(runner);
    if (keys)
        part_locate(worker, batched, keys);
    run_fill(runner, batched, keys);
    gf_run_command(worker, run);
    if (GF_UNLIKELY(run->postponed)) {
        leave_postponed(runner, batched, keys);
        return;
    }
    if (keys && !run->is_untimed)
        gf_worker_stats_of(worker, batched->command)->duration_ns += run->duration_ns;
    size = (uintptr_t)runner->chain.cursor - (uintptr_t)chunk->data - runner->chunk_size;
    if (GF_UNLIKELY(runner->chain.last != chunk || run->duration_ns >= worker->notable_ns ||
                    gf_slow_event_is_large(size, worker->settings.commandlog_reply_larger_than))) {
        leave_with_reply(runner, batched);
    } else {
        result_add(runner, GF_BATCH_REPLY, size);
        runner->chunk_size += size;
    }
    if (run->position > worker->durable.settled || (run->position && gf_epochs_are_on(worker)))
        result_await_log(runner, run->position);
    if (GF_UNLIKELY(worker->audience.events_count != runner->events_count))
        result_await_events(runner);
}

static void window_add_keys(struct window *window, const struct gf_worker *worker,
                            const struct gf_batched *part, const struct gf_bytes *words)
{
    struct gf_located *keys = &window->keys[window->keys_count];
    size_t step = (size_t)part->command->key_step;
    bool is_logged = worker->record.on && (part->command->flags & GF_WRITE);

    for (uint32_t i = 0; i < part->keys_count; i++) {
        uint16_t partition = part->partitions[i];

        keys[i].hash = i == 0 ? part->key_hash
                              : gf_keyspace_hash(worker->server->hash_seed, words[1 + i * step]);
        keys[i].keyspace = gf_prefetch_keyspace(worker, partition, part->caller.db);
        if (!keys[i].keyspace)
            continue;
        gf_keyspace_prefetch_bucket(keys[i].keyspace, keys[i].hash);
        if (is_logged)
            gf_record_prefetch(worker, partition);
    }
    window->keys_count += part->keys_count;
}

/* Takes the commands from `offset` on. Returns the offset behind them. */
static size_t window_fill(struct window *window, const struct gf_worker *worker,
                          struct gf_bytes commands, size_t offset)
{
    uint32_t words_count = 0, count = 0;

    window->keys_count = 0;
    for (; count < GF_CONN_AHEAD && window->keys_count < WINDOW_KEYS && offset < commands.size;
         count++) {
        const struct gf_batched *batched = (const void *)(commands.data + offset);
        struct gf_ahead *ahead = &window->ahead[count];
        const char *at = gf_batched_words(batched);
        uint32_t end = words_count + batched->words_count;

        if (end > GF_BATCH_WORDS_MAX)
            break;
        __builtin_prefetch(at + GF_CONN_AHEAD * GF_CACHE_LINE); /* the next window */
        window->commands[count] = batched;
        ahead->command = batched->command;
        ahead->key_hash = batched->key_hash;
        ahead->partition = batched->partitions[0];
        ahead->parsed.words_first = words_count;
        ahead->parsed.words_count = batched->words_count;
        while (words_count < end)
            window->words[words_count++] = gf_batch_word_next(&at);
        ahead->keyspace = NULL;
        if (batched->marks & GF_BATCHED_PART)
            window_add_keys(window, worker, batched, &window->words[ahead->parsed.words_first]);
        else
            ahead->keyspace = gf_prefetch_keyspace(worker, ahead->partition, batched->caller.db);
        offset = gf_batch_align((size_t)(at - commands.data));
    }
    window->count = count;
    return offset;
}

static inline void window_run(struct window *window, struct runner *runner)
{
    struct gf_located *keys = window->keys;

    gf_prefetch_commands(runner->worker, window->ahead, window->count, window->words);
    for (uint32_t i = 0; i < window->keys_count; i++) {
        if (keys[i].keyspace)
            gf_keyspace_prefetch_object(keys[i].keyspace, keys[i].hash);
    }
    for (uint32_t i = 0; i < window->count; i++) {
        const struct gf_batched *batched = window->commands[i];
        bool is_part = batched->marks & GF_BATCHED_PART;

        command_run(runner, batched, &window->words[window->ahead[i].parsed.words_first],
                    is_part ? keys : NULL);
        if (is_part)
            keys += batched->keys_count;
    }
}

static void batch_settled(struct gf_worker *worker, struct gf_settle *settle)
{
    gf_message_return(worker, &gf_container(settle, struct gf_core_batch, settle)->message);
}

static void batch_leave(struct gf_op *op, int result)
{
    (void)result; /* always GF_OK */
    batch_settled(gf_worker_of(gf_core_here()),
                  &gf_container(op, struct gf_core_batch, leave)->settle);
}

/* The message must not be home before the batch is, so it never leaves within this call. */
static void batch_await(struct gf_worker *worker, struct gf_core_batch *batch, uint64_t position)
{
    static const struct gf_message_kind kind = {.home = gf_batch_settled};

    batch->message = (struct gf_message){.kind = &kind, .home = batch->part.home};
    batch->settle = (struct gf_settle){.position = position, .done = batch_settled};
    batch->leave.done = batch_leave;
    if (position != 0 && gf_epochs_wait(worker, &batch->settle))
        batch->is_early = true;
    else if (batch->is_early)
        gf_core_defer(worker->core, GF_PHASE_WORK, &batch->leave);
}

static void rows_run(struct gf_worker *worker, struct gf_core_batch *batch)
{
    struct gf_bytes commands = {.data = batch->commands.data, .size = batch->commands.size};
    size_t table_size = batch->count * sizeof(struct gf_batch_result);
    struct runner runner;
    struct window window;

    runner.worker = worker;
    runner.batch = batch;
    runner.turned_back = gf_batch_verdict(worker, gf_batch_set_of(batch));
    runner.free_until = NULL;
    runner.exec = NULL;
    runner.index = 0;
    runner.position = 0;
    runner.events_count = worker->audience.events_count;
    runner.results = (struct gf_buf){0};
    runner.run =
        gf_run_of(&worker->space.space, &(struct gf_caller){0}, NULL, NULL, 0, &runner.reply);
    runner.run.may_fetch = true;
    if (gf_buf_reserve(&runner.results, table_size + batch->part.weight * REPLY_SIZE_LIKELY) !=
        GF_OK)
        gf_reserve_give_up(table_size);
    runner.results.size = table_size;
    for (size_t offset = 0; offset < table_size; offset += GF_CACHE_LINE)
        gf_batch_prefetch_to_write(runner.results.data + offset);
    runner.chunk_size = 0;
    chunk_renew(&runner);
    for (size_t offset = 0; offset < commands.size;) {
        offset = window_fill(&window, worker, commands, offset);
        window_run(&window, &runner);
    }
    if (runner.exec)
        gf_exec_rows_start(runner.exec);
    gf_waiters_after(worker);
    GF_ASSERT(runner.index == batch->count);
    chunk_save(&runner);
    batch->results = runner.results;
    if (runner.position != 0 || batch->is_early)
        batch_await(worker, batch, runner.position);
}

void gf_batch_run(struct gf_core *core, struct gf_multicast_part *part)
{
    struct gf_core_batch *batch = gf_container(part, struct gf_core_batch, part);
    struct gf_worker *worker = gf_worker_of(core);

    gf_timing_begin(worker, &(struct gf_timing_span){0});
    worker->events.moments.step = 1; /* before its first row */
    if (batch->count > 0)
        rows_run(worker, batch);
    if (batch->riders_count > 0)
        gf_batch_riders_run(worker, batch, gf_batch_verdict(worker, gf_batch_set_of(batch)));
    worker->events.moments.step = 0;
    gf_timing_batch(worker);
}
