/* Leaves a replay's fiber until the file of cold values has done its part. See replay_cold.h. */
#include "shards/storage/log/replay_cold.h"

#include "core/fiber.h"
#include "core/log.h"
#include "modules/keyspace/cursor.h"
#include "modules/keyspace/heap.h"
#include "modules/keyspace/stub.h"
#include "shards/server.h"
#include "shards/storage/cold/cold.h"
#include "shards/storage/cold/command.h"
#include "shards/worker.h"

#define GARBAGE_BUDGET 1024u /* of gf_partition_work, at each look */
#define FETCH_TRIES 4u       /* a value may go out, or get another place, while others are read */
#define AHEAD_SIZE (1u << 20)
#define RANGE_KEYS 64u

/* NULL: this replay cannot wait. */
static struct gf_replay_fiber *fiber_of(const struct gf_worker *worker)
{
    struct gf_replay_fiber *fiber;

    GF_ASSERT(worker->cold != NULL);
    if (!worker->replay.pace)
        return NULL;
    fiber = gf_container(worker->replay.pace, struct gf_replay_fiber, pace);
    return *fiber->stack ? fiber : NULL;
}

static void fiber_wait(struct gf_worker *worker, struct gf_replay_fiber *fiber)
{
    struct gf_replay_step *step = worker->replay.step;

    fiber->is_waiting = fiber->has_waited = true;
    worker->replay.step = NULL;
    gf_fiber_leave(*fiber->stack);
    worker->replay.step = step;
    GF_ASSERT(!fiber->is_waiting);
}

static void fiber_wake(struct gf_replay_fiber *fiber)
{
    GF_ASSERT(fiber->is_waiting);
    fiber->is_waiting = false;
    gf_core_defer_once(gf_core_here(), GF_PHASE_WORK, fiber->wake);
}

/* ---- room ------------------------------------------------------------------------------------ */

/* Beside clients that write, it waits only when they do, or they would starve it. */
static bool is_short(struct gf_worker *worker)
{
    if (worker->loading.left || worker->shutdown.since_ms != 0)
        return false;
    gf_maxmemory_check(worker);
    return worker->memory_is_over &&
           (!worker->record.on || worker->maxmemory.is_waiting || !gf_pressure_may_spill(worker));
}

static bool room_is_coming(struct gf_worker *worker, struct gf_partition *partition)
{
    if (partition->garbage_count > 0) {
        (void)gf_partition_work(partition, GARBAGE_BUDGET);
        return true;
    }
    return gf_cold_room_is_coming(worker);
}

static void overflow_warn(const struct gf_worker *worker, struct gf_replay_fiber *fiber)
{
    int64_t size = gf_server_memory_of(worker->server, GF_MEMORY_DATA);

    if (fiber->has_warned || size < 0 || (uint64_t)size <= worker->settings.maxmemory)
        return;
    fiber->has_warned = true;
    gf_log_line(GF_LOG_WARNING,
                "core %u: the data of the log fits neither into maxmemory nor into cold-size, so "
                "the process grows beyond maxmemory. Raise cold-size if it is used up, or else "
                "maxmemory",
                worker->core->id);
}

static void look_fired(struct gf_timer *timer)
{
    fiber_wake(gf_container(timer, struct gf_replay_fiber, look));
}

/* A start takes no locks, so a value could go to disk under the step that has paused in it. */
bool gf_replay_rest(struct gf_worker *worker, bool in_key)
{
    struct gf_replay_fiber *fiber = fiber_of(worker);

    if (!fiber || *fiber->stack != worker->core->fiber || (in_key && gf_loading_is_on(worker)))
        return false;
    fiber->look.fired = look_fired;
    gf_timer_start(worker->core, &fiber->look, GF_COLD_LOOK_NS);
    gf_heap_pin(worker->heap);
    fiber_wait(worker, fiber);
    gf_heap_unpin(worker->heap);
    return true;
}

void gf_replay_await_room(struct gf_worker *worker)
{
    struct gf_replay_fiber *fiber = fiber_of(worker);

    if (!fiber || gf_core_data_size(worker->core) <= worker->memory_ceiling || !is_short(worker))
        return;
    fiber->offer.partition = worker->replay.partitions[worker->replay.partition];
    fiber->look.fired = look_fired;
    gf_cold_offer_open(worker, &fiber->offer);
    do {
        if (!room_is_coming(worker, fiber->offer.partition)) {
            overflow_warn(worker, fiber);
            break;
        }
        gf_timer_start(worker->core, &fiber->look, GF_COLD_LOOK_NS);
        if (fiber->pins_heap)
            gf_heap_unpin(worker->heap);
        fiber_wait(worker, fiber);
        if (fiber->pins_heap)
            gf_heap_pin(worker->heap);
    } while (is_short(worker));
    gf_cold_offer_close(&fiber->offer);
}

/* ---- reads ----------------------------------------------------------------------------------- */

static void fetch_done(struct gf_fetch *fetch)
{
    fiber_wake(gf_container(fetch, struct gf_replay_fiber, fetch));
}

static void fetch_await(struct gf_worker *worker, struct gf_replay_fiber *fiber)
{
    fiber->fetch.done = fetch_done;
    if (!gf_fetch_start(worker, &fiber->fetch))
        fiber_wait(worker, fiber);
}

/* Or NULL. */
static const struct gf_keyspace *keyspace_of(const struct gf_worker *worker, uint32_t db)
{
    const struct gf_partition *partition = worker->replay.partitions[worker->replay.partition];

    return db < partition->databases_count ? partition->databases[db] : NULL;
}

static bool command_lacks(struct gf_worker *worker, const struct gf_entry_reader *reader,
                          const struct gf_command *row, struct gf_fetch *fetch)
{
    const struct gf_cold_command command = {.row = row,
                                            .words = reader->words,
                                            .words_count = reader->words_count,
                                            .db = reader->seen.db};

    return gf_cold_command_lacks(worker, command, keyspace_of(worker, command.db), fetch);
}

void gf_replay_note_ahead(struct gf_worker *worker, enum gf_entry_result step)
{
    const struct gf_read_ahead *ahead = &worker->replay.read_ahead;
    const struct gf_entry_reader *reader = &ahead->reader;
    struct gf_replay_fiber *fiber = fiber_of(worker);
    const struct gf_command *row = NULL, *container;

    if (!fiber)
        return;
    if (step == GF_ENTRY_RAN && reader->words_count > 1)
        row = gf_registry_find_words(worker->plugins->registry, reader->words, reader->words_count,
                                     &container);
    fiber->is_cold[ahead->steps % GF_READ_AHEAD_STEPS] =
        row && gf_command_arity_ok(row, reader->words_count) &&
        command_lacks(worker, reader, row, NULL);
}

/* Of several steps in a row on one key, only the first adds its value. */
static void ahead_add(struct gf_worker *worker, struct gf_replay_fiber *fiber, uint64_t hash)
{
    const struct gf_read_ahead *ahead = &worker->replay.read_ahead;

    for (uint32_t i = 0; i < GF_READ_AHEAD_STEPS && fiber->fetch.size < AHEAD_SIZE; i++) {
        uint32_t slot = (ahead->steps + i) % GF_READ_AHEAD_STEPS;
        const struct gf_read_ahead_key *key = &ahead->keys[slot];
        const struct gf_keyspace *keyspace = keyspace_of(worker, key->db);

        if (!fiber->is_cold[slot] || !key->named || !keyspace || key->hash == hash)
            continue;
        hash = key->hash;
        gf_fetch_add(worker, &fiber->fetch, gf_stub_find(keyspace, hash));
    }
}

void gf_replay_await_values(struct gf_worker *worker, const struct gf_entry_reader *reader,
                            const struct gf_command *row)
{
    struct gf_replay_fiber *fiber = fiber_of(worker);

    for (uint32_t i = 0; fiber && i < FETCH_TRIES && command_lacks(worker, reader, row, NULL);
         i++) {
        gf_fetch_end(&fiber->fetch);
        (void)command_lacks(worker, reader, row, &fiber->fetch);
        ahead_add(worker, fiber, gf_keyspace_hash(worker->server->hash_seed, reader->words[1]));
        fetch_await(worker, fiber);
    }
}

struct range {
    struct gf_worker *worker;
    struct gf_fetch *fetch;
    uint64_t to;
    bool skips_long;
};

static bool range_visit(void *context, struct gf_object *object)
{
    const struct range *range = context;
    uint64_t hash = gf_keyspace_hash(range->worker->server->hash_seed, gf_object_key(object));

    if (gf_cursor_of(hash) >= range->to)
        return false;
    if (!range->skips_long || !gf_object_is_long_stub(object))
        gf_fetch_add(range->worker, range->fetch, object);
    return range->fetch->size < AHEAD_SIZE;
}

void gf_replay_await_range(struct gf_worker *worker, struct gf_keyspace *keyspace, uint64_t from,
                           uint64_t to, uint64_t now_ms, bool skips_long)
{
    struct gf_replay_fiber *fiber = fiber_of(worker);

    if (!fiber)
        return;
    gf_fetch_end(&fiber->fetch);
    (void)gf_keyspace_scan_while(keyspace, from, RANGE_KEYS, now_ms, range_visit,
                                 &(struct range){worker, &fiber->fetch, to, skips_long});
    fetch_await(worker, fiber);
}

void gf_replay_drop_values(struct gf_worker *worker)
{
    struct gf_replay_fiber *fiber = fiber_of(worker);

    if (fiber)
        gf_fetch_end(&fiber->fetch);
}
