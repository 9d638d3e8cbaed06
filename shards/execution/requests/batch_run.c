/* Runs a batch on the core that owns its keys. See batching.h. */
#include "core/reserve.h"
#include "modules/key_batch.h"
#include "modules/keyspace/stub.h"
#include "modules/registry.h"
#include "protocol/reply_budget.h"
#include "shards/base/partitions/detached.h"
#include "shards/base/partitions/lock_key.h"
#include "shards/base/partitions/lock_suspend.h"
#include "shards/execution/clients/slow_event.h"
#include "shards/execution/requests/batch_set.h"
#include "shards/execution/requests/batching.h"
#include "shards/execution/requests/execute.h"
#include "shards/execution/requests/prefetch.h"
#include "shards/execution/requests/row_queue.h"
#include "shards/execution/requests/waiter.h"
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
    bool is_late;   /* this core has used a later time than the set's, so keys may have expired */
    uint32_t index; /* of the command that runs */
    uint64_t position;     /* of the log, that some results await; or 0 */
    uint32_t events_count; /* of the core, behind the last command */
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

/* Nor may it overtake the keyspace events of its command on their way to the home core. */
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

/* The command becomes a request of its home core. It has no place in a ring. It takes along what
 * the command has replied. */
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
    request->message =
        (struct gf_message){.home = runner->batch->part.home, .kind = GF_MESSAGE_DETACHED};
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

/* A split read passes the locks of others. If it did not, each one that takes locks would send more
 * after it, for as long as the load lasts. It must not delete a key that they still see alive. Nor
 * may it see a key that can expire before a waiting read runs: its client may have sent both. */
static bool may_read(const struct gf_worker *worker, uint32_t db, struct gf_bytes key)
{
    uint32_t partition = gf_router_partition(&worker->server->router, key);
    const struct gf_keyspace *keyspace;
    uint64_t hash, until_ms;

    if (gf_locks_free(&worker->locks, partition))
        return true;
    hash = gf_keyspace_hash(worker->server->hash_seed, key);
    if (gf_locks_free_key(&worker->locks, partition, hash))
        return true;
    if (!gf_locks_only_read(&worker->locks, partition, hash))
        return false;
    keyspace = worker->partitions[partition]->databases[db];
    until_ms =
        gf_locks_has_plain_waiter(&worker->locks, hash) ? INT64_MAX : gf_core_now_ms(worker->core);
    return !keyspace || gf_keyspace_peek_key(keyspace, hash, key, until_ms) ||
           !gf_keyspace_peek_key(keyspace, hash, key, 0);
}

static bool part_may_run(const struct runner *runner, const struct gf_batched *batched)
{
    for (uint32_t i = 1; i < batched->words_count; i += (uint32_t)batched->command->key_step) {
        if (!may_read(runner->worker, batched->caller.db, runner->run.words[i]))
            return false;
    }
    return !runner->is_late;
}

static bool is_unlatched_part(const struct gf_batched *batched)
{
    return (batched->marks & (GF_BATCHED_PART | GF_BATCHED_LATCHED)) == GF_BATCHED_PART;
}

/* keys       of a part; otherwise NULL */
static bool meets_queue(const struct gf_worker *worker, const struct gf_batched *batched,
                        const struct gf_located *keys)
{
    for (uint32_t i = 0; i < batched->keys_count; i++) {
        if (gf_row_is_queued_at(worker, keys ? keys[i].hash : batched->key_hash))
            return true;
    }
    return false;
}

static void leave_as_row(struct runner *runner, const struct gf_batched *batched,
                         const struct gf_located *keys, bool has_run)
{
    struct gf_core_batch *batch = runner->batch;
    bool is_latched = batched->marks & GF_BATCHED_LATCHED;
    const struct gf_row_origin origin = {
        .batch = is_latched ? batch : NULL,
        .index = runner->index,
        .others_count = keys ? batched->others_count : 0,
        .is_part = keys != NULL,
        .admitted = batched->marks & GF_BATCHED_IN_EXEC,
        .needs_epoch = is_latched && (batched->command->flags & GF_WRITE) &&
                       gf_batch_set_of(batch)->is_in_epoch,
        .has_postponed = has_run && !keys,
    };
    struct gf_request *request = request_make(runner, batched);

    if (keys) {
        uint64_t hashes[GF_BATCH_WORDS_MAX];

        for (uint32_t i = 0; i < batched->keys_count; i++)
            hashes[i] = keys[i].hash;
        gf_request_set_partitions(request, batched->partitions, hashes, batched->keys_count);
    }
    if (is_latched)
        result_last(runner)->outcome = GF_BATCH_QUEUED;
    batch->queued_count += is_latched;
    batch->writes_count += origin.needs_epoch;
    gf_row_add(runner->worker, request, &origin);
}

/* Returns whether the command has left. While the locks are suspended, it passes the claims that
 * wait: none of them is of its own client. */
static __attribute__((noinline)) bool leave_if_hindered(struct runner *runner,
                                                        const struct gf_batched *batched,
                                                        const struct gf_located *keys)
{
    struct gf_worker *worker = runner->worker;

    if (is_unlatched_part(batched)) {
        if (part_may_run(runner, batched))
            return false;
        result_add(runner, GF_BATCH_DISTURBED, 0);
        return true;
    }
    GF_VERIFY(!(runner->is_late && (batched->marks & GF_BATCHED_LATCHED)));
    if (gf_latch_lets_rows_queue(worker)) {
        if (meets_queue(worker, batched, keys)) {
            leave_as_row(runner, batched, keys, false);
            return true;
        }
        /* A partition that begins to be served may bring locks (ownership/inheritance.h). */
        if (!gf_locks_has_holder(&worker->locks, batched->key_hash))
            return false;
    }
    GF_ASSERT(!(batched->marks & GF_BATCHED_LATCHED));
    if (gf_locks_free_key(&worker->locks, batched->partitions[0], batched->key_hash))
        return false;
    gf_request_arrive(worker, request_make(runner, batched));
    return true;
}

/* While the locks are suspended it has no choice: later commands would pass its claim. */
static bool is_to_queue(struct gf_worker *worker, const struct gf_batched *batched)
{
    uint32_t count = batched->marks & GF_BATCHED_PART ? batched->keys_count : 1;

    return gf_latch_lets_rows_queue(worker) &&
           (!gf_row_may_pass_blocked(worker, batched->partitions, count) ||
            !gf_locks_may_hold(&worker->locks));
}

/* The command asks for slices, or for values from disk. */
static __attribute__((noinline)) void leave_postponed(struct runner *runner,
                                                      const struct gf_batched *batched,
                                                      const struct gf_located *keys)
{
    if (is_unlatched_part(batched)) {
        result_add(runner, GF_BATCH_DISTURBED, 0);
    } else if (is_to_queue(runner->worker, batched)) {
        leave_as_row(runner, batched, keys, true);
    } else {
        GF_ASSERT(!(batched->marks & GF_BATCHED_LATCHED));
        gf_request_slice(runner->worker, request_make(runner, batched));
    }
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

    waiters_serve_before(runner, batched);
    run->words = words;
    run->words_count = batched->words_count;
    if (GF_UNLIKELY(!gf_locks_idle(&worker->locks) || runner->is_late) &&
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
    if (run->position > worker->durable.settled && !batched->caller.hasty)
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
    struct gf_core_batch *batch = gf_container(settle, struct gf_core_batch, settle);

    if (batch->part.home == worker->core->id)
        gf_batching_settled(worker, &batch->message);
    else
        gf_detached_return(worker, &batch->message, GF_MESSAGE_BATCH);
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
    batch->message = (struct gf_message){.home = batch->part.home, .kind = GF_MESSAGE_DETACHED};
    batch->settle = (struct gf_settle){.position = position, .done = batch_settled};
    batch->leave.done = batch_leave;
    if (position != 0 && gf_durable_wait(worker, &batch->settle))
        batch->is_early = true;
    else if (batch->is_early)
        gf_core_defer(worker->core, GF_PHASE_WORK, &batch->leave);
}

void gf_batch_run(struct gf_core *core, struct gf_multicast_part *part)
{
    struct gf_core_batch *batch = gf_container(part, struct gf_core_batch, part);
    struct gf_bytes commands = {.data = batch->commands.data, .size = batch->commands.size};
    size_t table_size = batch->count * sizeof(struct gf_batch_result);
    struct gf_worker *worker = gf_worker_of(core);
    struct runner runner;
    struct window window;

    runner.worker = worker;
    runner.batch = batch;
    runner.is_late = gf_core_now_ms(core) > gf_multicast_time_ms(core, part->multicast);
    runner.index = 0;
    runner.position = 0;
    runner.events_count = worker->audience.events_count;
    runner.results = (struct gf_buf){0};
    runner.run =
        gf_run_of(&worker->space.space, &(struct gf_caller){0}, NULL, NULL, 0, &runner.reply);
    runner.run.may_fetch = true;
    if (gf_buf_reserve(&runner.results, table_size + part->weight * REPLY_SIZE_LIKELY) != GF_OK)
        gf_reserve_give_up(table_size);
    runner.results.size = table_size;
    for (size_t offset = 0; offset < table_size; offset += GF_CACHE_LINE)
        gf_batch_prefetch_to_write(runner.results.data + offset);
    runner.chunk_size = 0;
    chunk_renew(&runner);
    gf_timing_begin(worker, &(struct gf_timing_span){0});
    for (size_t offset = 0; offset < commands.size;) {
        offset = window_fill(&window, worker, commands, offset);
        window_run(&window, &runner);
    }
    gf_waiters_after(worker);
    gf_timing_batch(worker);
    GF_ASSERT(runner.index == batch->count);
    chunk_save(&runner);
    batch->results = runner.results;
    if (runner.position != 0 || batch->is_early)
        batch_await(worker, batch, runner.position);
}
