/* Sizes the reserve. See headroom.h. */
#include "shards/storage/memory/headroom.h"

#include "core/alloc.h"
#include "core/core.h"
#include "core/reserve.h"
#include "shards/server.h"
#include "shards/storage/memory/shortage.h"
#include "shards/worker.h"

#define BASE_SIZE ((size_t)96 << 20) /* the allocator maps 32 MiB at a time, for each thread */
#define SMALL_SIZE ((size_t)8 << 20) /* copies up to this size are left to the base */
#define PROBE_SIZE ((size_t)8 << 20) /* the allocator cuts such blocks from memory that it holds */
#define PROBES_COUNT 2
#define UNCHECKED_SIZE_MAX (32u << 10)
#define WORD_OVERHEAD 64 /* bytes that a word may take beyond its own, as an element of a value */

/* How many more times a buffer's bytes may be in memory at once. A request is copied for another
 * core or a queue; with a log, into an entry and a batch, each while the copy before is there. */
static size_t copies_count(const struct gf_worker *worker)
{
    return worker->memory_hooks->has_log(worker) ? 2 : 1;
}

static size_t buffers_copies_size(const struct gf_worker *worker)
{
    int64_t size = gf_server_memory_of(worker->server, GF_MEMORY_BUFFERS);

    return size > 0 ? copies_count(worker) * (size_t)size : 0;
}

/* The allocator keeps the addresses of what was freed, so the system alone cannot tell. */
static bool allocator_has_spare(void)
{
    void *blocks[PROBES_COUNT];
    bool has_spare = true;

    for (uint32_t i = 0; i < PROBES_COUNT; i++) {
        blocks[i] = gf_alloc_try(GF_MEMORY_OTHER, PROBE_SIZE);
        has_spare = has_spare && blocks[i] != NULL;
    }
    for (uint32_t i = 0; i < PROBES_COUNT; i++)
        gf_free(GF_MEMORY_OTHER, blocks[i]);
    return has_spare;
}

static int64_t ceiling_of(const struct gf_worker *worker)
{
    if (worker->headroom.is_exhausted || gf_shortage_of_followers(worker, GF_SHORTAGE_MEMORY))
        return INT64_MIN;
    if (!gf_reserve_is_capped())
        return INT64_MAX;
    return GF_HEADROOM_STEP / worker->core->count + gf_core_data_size(worker->core);
}

/* The allocator's spare memory is each thread's own, and any thread may do this core's writes
 * (core/visit.h). So every thread must have some. */
bool gf_headroom_renew(struct gf_worker *worker)
{
    bool is_drawn =
        gf_reserve_is_capped() && gf_reserve_kept_size() < BASE_SIZE && !gf_reserve_keep(BASE_SIZE);
    bool is_any_needy = gf_reserve_share_need(is_drawn && !allocator_has_spare());

    worker->headroom.is_exhausted = is_drawn && is_any_needy;
    if (worker->settings.maxmemory == 0 || ceiling_of(worker) < worker->memory_ceiling)
        worker->memory_ceiling = ceiling_of(worker);
    return !worker->headroom.is_exhausted;
}

static bool set_aside(struct gf_worker *worker, size_t size, size_t value_size)
{
    size_t own_size = copies_count(worker) * size;
    size_t others_size = buffers_copies_size(worker);

    if (own_size + value_size <= SMALL_SIZE && others_size <= BASE_SIZE / 2)
        return gf_headroom_renew(worker);
    return (gf_reserve_kept_size() >= BASE_SIZE + others_size ||
            gf_reserve_keep(BASE_SIZE + others_size)) &&
           gf_reserve_promise(own_size, value_size);
}

/* Small commands add up in a transaction or a script, so every few of them are looked at. */
bool gf_headroom_admits(struct gf_worker *worker, const struct gf_bytes *words, uint32_t count,
                        size_t queued_size)
{
    struct gf_headroom *headroom = &worker->headroom;
    size_t size = queued_size + count * sizeof(*words);

    if (GF_LIKELY(!gf_reserve_is_capped()))
        return true;
    for (uint32_t i = 0; i < count; i++)
        size += words[i].size;
    if (headroom->unchecked_size + size <= UNCHECKED_SIZE_MAX) {
        headroom->unchecked_size += size;
        return true;
    }
    if (set_aside(worker, size, size + (size_t)count * WORD_OVERHEAD)) {
        headroom->unchecked_size = 0;
        return true;
    }
    gf_incident_log(worker, GF_INCIDENT_MEMORY_FULL,
                    "the system has no memory for a request of %zu bytes: it is refused", size);
    return false;
}

/* A start needs no reserve: no client's request runs yet, and the data must fit as it did. */
void gf_headroom_tick(struct gf_worker *worker)
{
    size_t size_max = BASE_SIZE + 2 * buffers_copies_size(worker); /* with what was promised */

    if (worker->core->id == 0)
        gf_reserve_find_cap();
    if (gf_reserve_kept_size() > size_max)
        (void)gf_reserve_keep(size_max); /* if it fails, the reserve is smaller already */
    gf_reserve_release();
    if (!gf_loading_is_on(worker))
        (void)gf_headroom_renew(worker);
    if (worker->headroom.is_exhausted)
        gf_incident_log(worker, GF_INCIDENT_MEMORY_FULL,
                        "the system gives no more memory: writes are refused");
}
