/* Sharing out eviction over the cores. */
#include "shards/storage/memory/pressure.h"

#include "core/assert.h"
#include "core/core.h"
#include "shards/server.h"
#include "shards/storage/memory/maxmemory.h"
#include "shards/worker.h"

/* A core within this part of the mean evicts, too: even cores work side by side, not in turns. */
#define EVEN_PART 64
#define VALUES_PART 16        /* a core with so much more data moves values to disk first */
#define SMALL_PART 4          /* a core further below the mean leaves eviction to the others ... */
#define PATIENCE_NS 100000000 /* ... for so long */

static int64_t keys_of(const struct gf_server *server, uint16_t core)
{
    return atomic_load_explicit(&server->workers[core].maxmemory.keys, memory_order_relaxed);
}

static int64_t keys_mean(const struct gf_server *server)
{
    int64_t sum = 0;

    for (uint16_t core = 0; core < server->cores_count; core++)
        sum += keys_of(server, core);
    /* NOLINTNEXTLINE(clang-analyzer-core.DivideZero): there is at least one core */
    return sum / server->cores_count;
}

bool gf_pressure_has_keys(const struct gf_server *server)
{
    for (uint16_t core = 0; core < server->cores_count; core++) {
        if (keys_of(server, core) > 0)
            return true;
    }
    return false;
}

int64_t gf_pressure_share(const struct gf_worker *worker, int64_t room)
{
    const struct gf_server *server = worker->server;
    int64_t mean = keys_mean(server);
    int64_t full = mean - mean / EVEN_PART;
    int64_t full_cores = 0;

    if (room >= 0 || keys_of(server, worker->core->id) < full)
        return 0;
    for (uint16_t core = 0; core < server->cores_count; core++)
        full_cores += keys_of(server, core) >= full;
    return full_cores > 0 ? (full_cores - 1 - room) / full_cores : -room;
}

/* Of the cores that can move values to disk, the one with the most data; or cores_count. */
static uint16_t core_to_spill(const struct gf_worker *worker)
{
    const struct gf_server *server = worker->server;
    uint16_t best = server->cores_count;

    for (uint16_t core = 0; worker->settings.cold_size > 0 && core < server->cores_count; core++) {
        if (atomic_load_explicit(&server->workers[core].maxmemory.may_spill,
                                 memory_order_relaxed) &&
            (best == server->cores_count ||
             gf_core_data_size(&server->cores[core]) > gf_core_data_size(&server->cores[best])))
            best = core;
    }
    return best;
}

bool gf_pressure_may_spill(const struct gf_worker *worker)
{
    return core_to_spill(worker) < worker->server->cores_count;
}

bool gf_pressure_spares_values(const struct gf_worker *worker)
{
    const struct gf_server *server = worker->server;
    int64_t own = gf_core_data_size(worker->core);
    uint16_t core = core_to_spill(worker);

    return core < server->cores_count &&
           gf_core_data_size(&server->cores[core]) > own + own / VALUES_PART;
}

/* A core that has big values to free, or values for the disk, or else the most keys. */
static uint16_t core_to_ask(const struct gf_worker *worker)
{
    const struct gf_server *server = worker->server;
    uint16_t fullest = worker->core->id;
    uint16_t spiller = core_to_spill(worker);

    for (uint16_t core = 0; core < server->cores_count; core++) {
        const struct gf_maxmemory *memory = &server->workers[core].maxmemory;

        if (core != worker->core->id &&
            atomic_load_explicit(&memory->retired, memory_order_relaxed) > 0)
            return core;
        if (keys_of(server, core) > keys_of(server, fullest))
            fullest = core;
    }
    return spiller < server->cores_count ? spiller : fullest;
}

static void ask_arrive(struct gf_worker *worker, struct gf_message *message)
{
    struct gf_pressure *pressure = gf_container(message, struct gf_pressure, message);

    gf_maxmemory_expect(worker, (size_t)pressure->expected);
    pressure->found_none = worker->settings.maxmemory != 0 && !gf_maxmemory_make_room(worker, 0);
    pressure->is_stuck = worker->maxmemory.is_stuck;
    gf_message_return(worker, &pressure->message);
}

static void ask_home(struct gf_worker *worker, struct gf_message *message)
{
    struct gf_pressure *pressure = gf_container(message, struct gf_pressure, message);

    GF_ASSERT(pressure == &worker->pressure);
    GF_ASSERT(pressure->out);
    pressure->out = false;
    pressure->spent = pressure->found_none;
    if (!pressure->is_stuck)
        pressure->asked_ns = 0;
}

static const struct gf_message_kind ask_kind = {.arrive = ask_arrive, .home = ask_home};

bool gf_pressure_ask(struct gf_worker *worker)
{
    struct gf_pressure *pressure = &worker->pressure;
    uint16_t to;

    /* A core that stops counts on nothing of its own being under way. */
    if (worker->shutdown.since_ms != 0)
        return false;
    if (pressure->out)
        return !pressure->spent;
    to = core_to_ask(worker);
    if (to == worker->core->id)
        return false;
    pressure->out = true;
    if (pressure->asked_ns == 0)
        pressure->asked_ns = gf_core_clock_ns(worker->core);
    /* A little less, or two cores that ask each other would keep it from fading. */
    pressure->expected = worker->maxmemory.expected / 4 * 3;
    pressure->message = gf_message_of(worker, &ask_kind, to);
    gf_message_send(worker, &pressure->message);
    return !pressure->spent;
}

/* Bytes count, too: a few large values must not push out all small ones of the other cores. */
bool gf_pressure_must_help(const struct gf_worker *worker)
{
    const struct gf_server *server = worker->server;
    int64_t size = gf_server_memory_of(server, GF_MEMORY_DATA) / server->cores_count;
    int64_t keys = keys_mean(server);
    uint64_t asked_ns = worker->pressure.asked_ns;

    return keys_of(server, worker->core->id) >= keys - keys / SMALL_PART ||
           gf_core_data_size(worker->core) >= size - size / SMALL_PART ||
           (asked_ns != 0 && gf_core_clock_ns(worker->core) - asked_ns >= PATIENCE_NS);
}
