/* Goes round a core's partitions, one slice per turn. See background.h. */
#include "shards/storage/memory/background.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "core/extent.h"
#include "modules/keyspace/keyspace.h"
#include "shards/base/stats/bounds.h"
#include "shards/server.h"
#include "shards/storage/memory/activity.h"
#include "shards/storage/memory/defrag.h"
#include "shards/storage/memory/expiry.h"
#include "shards/storage/memory/reclaim.h"
#include "shards/storage/memory/shortage.h"
#include "shards/worker.h"

#define PARTITION_BUDGET 64 /* buckets or objects between two looks at the clock */
#define ROUND_TICKS 4       /* ticks between rounds of a core that is not pushed */
#define SLICE_NS_MIN 20000u /* a turn around it costs a tenth of that */

/* Passes over partitions that are not active. Returns false if that ends the round. */
static bool round_goes_on(struct gf_worker *worker)
{
    struct gf_background *background = worker->background;

    while (background->round_idle < worker->owned_count) {
        uint32_t first = background->next_partition % worker->owned_count;

        background->next_partition = gf_activity_next(worker, first);
        background->round_idle += background->next_partition - first;
        if (background->next_partition < worker->owned_count)
            break;
    }
    return background->round_idle < worker->owned_count;
}

/* The next partition that is this core's to touch now; NULL when the one in turn is lent or
 * locked as a whole. */
static struct gf_partition *partition_next(struct gf_worker *worker)
{
    uint16_t id = worker->owned[worker->background->next_partition++];

    return gf_locks_let_tidy(&worker->locks, id) ? worker->partitions[id] : NULL;
}

/* Its expiry goes only as far as its leader's has. */
static bool followed_work(struct gf_worker *worker, uint16_t id)
{
    struct gf_partition *followed = worker->memory_hooks->followed(worker, id);

    return followed &&
           (gf_partition_work(followed, PARTITION_BUDGET) || gf_expiry_slice(worker, followed));
}

bool gf_background_only_spills(const struct gf_worker *worker)
{
    return worker->cold && ((worker->attention & GF_ATTENTION_PAUSE) || gf_loading_is_on(worker));
}

/* A request waits for up to two slices: the one in which it arrives, and the one before its reply
 * is sent. So while memory is not short, a slice is half as long as the other work before it. */
static uint64_t unhurried_slice_ns(const struct gf_background *background, uint64_t now_ns)
{
    uint64_t slice_ns = (now_ns - background->slice_end_ns) / 2;

    return slice_ns < SLICE_NS_MIN ? SLICE_NS_MIN : gf_lesser(slice_ns, GF_BACKGROUND_SLICE_NS);
}

/* One slice: goes round the partitions until its time is over or a whole round found nothing to
 * do. */
static void background_work_done(struct gf_op *op, int result)
{
    struct gf_background *background = gf_container(op, struct gf_background, work);
    struct gf_worker *worker = background->worker;
    uint64_t begin_ns = gf_core_clock_ns(worker->core);
    uint64_t end_ns = begin_ns + GF_BACKGROUND_SLICE_NS;
    uint64_t expired = worker->counters.keys_expired;
    bool paused = (worker->attention & GF_ATTENTION_PAUSE) != 0; /* the data must not change */
    bool pressed = false;

    (void)result; /* always GF_OK */
    if (gf_background_only_spills(worker) && gf_maxmemory_make_room_ahead(worker, end_ns))
        gf_background_poke(worker);
    if (worker->memory_hooks->is_replaying(worker))
        return;
    background->between_commands_ms = gf_core_now_ms(worker->core);
    /* A core that serves early must not evict its keys for those that others still read. */
    if (!paused && !gf_loading_is_on(worker)) {
        pressed = gf_shortage_evict(worker, end_ns);
        pressed |= gf_maxmemory_make_room_ahead(worker, end_ns);
    }
    if (pressed)
        background->round_idle = 0;
    else
        end_ns = begin_ns + unhurried_slice_ns(background, begin_ns);
    while (round_goes_on(worker)) {
        struct gf_partition *partition = partition_next(worker);
        bool more = gf_extent_settle() || gf_reclaim_garbage(worker);

        background->missed |= !partition;
        if (partition) {
            more |= gf_partition_work(partition, PARTITION_BUDGET);
            more |=
                gf_expiry_is_active(worker, partition->id) && gf_expiry_slice(worker, partition);
            more |= followed_work(worker, partition->id);
        }
        background->round_idle = more ? 0 : background->round_idle + 1;
        background->slice_end_ns = gf_core_clock_ns(worker->core);
        if (background->slice_end_ns >= end_ns) {
            worker->counters.expiry_cut_short += worker->counters.keys_expired > expired;
            pressed = true;
            break;
        }
    }
    if (pressed && !gf_op_is_deferred(op))
        gf_core_defer(worker->core, GF_PHASE_WORK, op);
    worker->memory_hooks->slice_done(worker);
}

static void round_start(struct gf_worker *worker)
{
    struct gf_background *background = worker->background;

    background->round_idle = 0;
    gf_core_defer_once(worker->core, GF_PHASE_WORK, &background->work);
}

void gf_background_poke(struct gf_worker *worker)
{
    gf_activity_stir_all(worker);
    round_start(worker);
}

void gf_background_catch_up(struct gf_worker *worker)
{
    if (!worker->background->missed)
        return;
    worker->background->missed = false;
    gf_background_poke(worker);
}

static bool may_have_keys(const struct gf_worker *worker, uint16_t id)
{
    const struct gf_partition *partition = worker->memory_hooks->followed(worker, id);

    if (!partition)
        partition = worker->partitions[id];
    if (partition->owner != worker->core->id)
        return true; /* on loan: it may have some */
    for (uint32_t db = 0; db < partition->databases_count; db++) {
        if (partition->databases[db] && gf_keyspace_count(partition->databases[db]) > 0)
            return true;
    }
    return false;
}

bool gf_background_may_have_keys(const struct gf_worker *worker)
{
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        if (may_have_keys(worker, worker->owned[i]))
            return true;
    }
    return false;
}

static bool anything_volatile(const struct gf_worker *worker)
{
    for (uint32_t i = 0; (i = gf_activity_next(worker, i)) < worker->owned_count; i++) {
        if (may_have_keys(worker, worker->owned[i]))
            return true;
    }
    return false;
}

void gf_background_tick(struct gf_worker *worker)
{
    worker->background->between_commands_ms = gf_core_now_ms(worker->core);
    if (++worker->background->ticks % ROUND_TICKS == 0) {
        gf_activity_renew(worker, gf_op_is_deferred(&worker->background->work));
        if (anything_volatile(worker))
            round_start(worker);
    }
    if (gf_reclaim_is_pending(worker->server) || gf_extent_settle())
        gf_background_poke(worker);
    gf_expiry_announce(worker);
    gf_defrag_tick(worker);
}

struct gf_background *gf_background_create(struct gf_worker *worker)
{
    struct gf_background *background = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*background));

    background->worker = worker;
    background->activity = gf_activity_create(worker);
    background->work.done = background_work_done;
    return background;
}

void gf_background_destroy(struct gf_background *background)
{
    if (!background)
        return;
    gf_core_defer_cancel(background->worker->core, &background->work);
    gf_defrag_stop(background->worker);
    gf_activity_destroy(background->activity);
    gf_free(GF_MEMORY_OTHER, (void *)background->included);
    gf_free(GF_MEMORY_OTHER, background);
}
