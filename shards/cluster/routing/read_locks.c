/* One claim that grows, and its timer. See read_locks.h. */
#include "shards/cluster/routing/read_locks.h"

#include "shards/base/placement/directory.h"
#include "shards/cluster/routing/state.h"
#include "shards/worker.h"

#define TIMEOUT_PART 10u
#define KEYS_MAX 16384u /* they are released in one step */

static struct gf_claim claim_of(const uint16_t *partitions, const uint64_t *hashes, uint32_t count)
{
    return (struct gf_claim){
        .partitions = partitions, .hashes = hashes, .count = count, .holds = true, .reads = true};
}

static uint32_t count_of(const struct gf_read_locks *locks)
{
    return (uint32_t)(locks->hashes.size / sizeof(uint64_t));
}

void gf_read_locks_release(struct gf_worker *worker)
{
    struct gf_read_locks *locks = &worker->spread->read_locks;
    struct gf_claim claim =
        claim_of((void *)locks->partitions.data, (void *)locks->hashes.data, count_of(locks));

    gf_timer_stop(worker->core, &locks->timer);
    if (claim.count == 0)
        return;
    gf_timing_turn(worker);
    gf_locks_release(&worker->locks, &claim);
    gf_buf_deinit(&locks->hashes);
    gf_buf_deinit(&locks->partitions);
    gf_waiters_after(worker);
    (void)gf_timing_batch(worker);
}

static void timer_fired(struct gf_timer *timer)
{
    gf_read_locks_release(gf_container(timer, struct gf_spread, read_locks.timer)->worker);
}

static void timer_extend(struct gf_worker *worker, struct gf_read_locks *locks, uint32_t lock_us)
{
    uint64_t now_ns = worker->core->now_ns;
    uint64_t end_ns = now_ns + lock_us * UINT64_C(1000);
    uint64_t limit_ns;

    if (gf_timer_is_idle(&locks->timer))
        locks->since_ns = locks->end_ns = now_ns;
    limit_ns = locks->since_ns + gf_directory_timeouts_ns(worker, 1) / TIMEOUT_PART;
    end_ns = end_ns < limit_ns ? end_ns : limit_ns;
    if (end_ns <= locks->end_ns || end_ns <= now_ns)
        return;
    locks->end_ns = end_ns;
    locks->timer.fired = timer_fired;
    gf_timer_start(worker->core, &locks->timer, end_ns - now_ns);
}

void gf_read_locks_take(struct gf_worker *worker, const uint16_t *partitions,
                        const uint64_t *hashes, uint32_t count, uint32_t lock_us)
{
    struct gf_read_locks *locks = &worker->spread->read_locks;

    if (worker->shutdown.since_ms != 0)
        return;
    timer_extend(worker, locks, lock_us);
    GF_ASSERT(!gf_timer_is_idle(&locks->timer));
    for (uint32_t i = 0; i < count && count_of(locks) < KEYS_MAX; i++) {
        struct gf_claim claim = claim_of(&partitions[i], &hashes[i], 1);

        if (!gf_locks_free_key(&worker->locks, partitions[i], hashes[i]))
            continue;
        gf_locks_take(&worker->locks, &claim);
        gf_buf_add(&locks->hashes, (struct gf_bytes){(const char *)&hashes[i], sizeof(*hashes)});
        gf_buf_add(&locks->partitions,
                   (struct gf_bytes){(const char *)&partitions[i], sizeof(*partitions)});
    }
}
