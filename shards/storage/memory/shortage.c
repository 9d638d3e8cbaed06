/* Tells what this node lacks, and evicts for those that lack memory. See shortage.h. */
#include "shards/storage/memory/shortage.h"

#include "core/core.h"
#include "raft/need.h"
#include "shards/server.h"
#include "shards/storage/memory/activity.h"
#include "shards/storage/memory/background.h"
#include "shards/storage/memory/defrag.h"
#include "shards/storage/memory/eviction.h"
#include "shards/storage/memory/expiry.h"
#include "shards/worker.h"

#define LOOK_MS 10u /* between two looks, at least */
#define LOOK_NS (LOOK_MS * UINT64_C(1000000))
#define ASKED_PART 2     /* of what is missing, at each look */
#define MISSING_PART 32u /* of maxmemory: no more counts as missing, so late answers do no harm */
#define AMOUNT_UNIT 65536.0 /* of gf_need.amount: one byte for each key */
#define AMOUNT_MAX 0x1p60

struct shortage_partition {
    uint64_t keys;      /* at the last look that could count them */
    uint64_t evictable; /* of those */
    bool is_asked;      /* it is served, and is to lose keys */
};

struct gf_shortage {
    struct gf_worker *worker;
    struct gf_replicas *replicas; /* borrowed */
    struct gf_op heard;
    struct gf_timer look;
    uint64_t looked_ns;
    int64_t owed_size; /* bytes to evict; below 0 after a large key */
    bool awaits_room;
    bool has_told;    /* of a need, at the last look */
    bool has_heard;   /* of one, its own included, at the last look */
    bool reaches_all; /* all partitions with evictable keys had leaders, at the last look */
    struct shortage_partition partitions[];
};

/* ---- all cores ------------------------------------------------------------------------------- */

bool gf_shortage_of_followers(const struct gf_worker *worker, uint32_t wanted)
{
    uint32_t flags = 0;

    for (uint16_t core = 0; worker->maxmemory.shortage && core < worker->core->count; core++)
        flags |= atomic_load_explicit(&worker->server->workers[core].maxmemory.followers_lack,
                                      memory_order_relaxed);
    return (flags & wanted) != 0;
}

static uint64_t node_keys(const struct gf_worker *worker, bool only_evictable)
{
    uint64_t count = 0;

    for (uint16_t core = 0; core < worker->core->count; core++) {
        const struct gf_maxmemory *memory = &worker->server->workers[core].maxmemory;

        count += atomic_load_explicit(only_evictable ? &memory->held_evictable : &memory->held_keys,
                                      memory_order_relaxed);
    }
    return count;
}

bool gf_shortage_has_keys(const struct gf_worker *worker)
{
    return node_keys(worker, true) > 0;
}

uint64_t gf_shortage_evictable_size(const struct gf_worker *worker, uint64_t size)
{
    uint64_t keys = node_keys(worker, false);

    if (keys == 0)
        return 0;
    return (uint64_t)((double)size * (double)node_keys(worker, true) / (double)keys);
}

/* ---- one look -------------------------------------------------------------------------------- */

static bool is_served(const struct gf_worker *worker, uint16_t id)
{
    return worker->homes[id] == worker->core->id;
}

static void partition_count(struct gf_worker *worker, uint16_t id)
{
    struct shortage_partition *it = &worker->maxmemory.shortage->partitions[id];
    const struct gf_partition *partition =
        is_served(worker, id) ? worker->partitions[id] : worker->memory_hooks->followed(worker, id);

    if (!partition || gf_locks_is_away(&worker->locks, id))
        return;
    it->keys = it->evictable = 0;
    for (uint32_t db = 0; db < partition->databases_count; db++) {
        if (!partition->databases[db])
            continue;
        it->keys += gf_keyspace_count(partition->databases[db]);
        it->evictable += gf_eviction_count_in(worker, db, partition->databases[db]);
    }
}

static void keys_count_active(struct gf_worker *worker)
{
    struct gf_maxmemory *memory = &worker->maxmemory;

    for (uint32_t i = 0; (i = gf_activity_next(worker, i)) < worker->owned_count; i++) {
        const struct shortage_partition *it = &memory->shortage->partitions[worker->owned[i]];
        struct shortage_partition old = *it;

        partition_count(worker, worker->owned[i]);
        memory->held_keys += it->keys - old.keys;
        memory->held_evictable += it->evictable - old.evictable;
    }
}

static void keys_count(struct gf_worker *worker)
{
    struct gf_shortage *shortage = worker->maxmemory.shortage;
    const struct shortage_partition *partitions = shortage->partitions;
    uint64_t keys = 0, evictable = 0;

    shortage->reaches_all = true;
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        uint16_t id = worker->owned[i];

        partition_count(worker, id);
        keys += partitions[id].keys;
        if (partitions[id].evictable == 0 || gf_needs_reach(shortage->replicas, id))
            evictable += partitions[id].evictable;
        else
            shortage->reaches_all = false;
    }
    atomic_store_explicit(&worker->maxmemory.held_keys, keys, memory_order_relaxed);
    atomic_store_explicit(&worker->maxmemory.held_evictable, evictable, memory_order_relaxed);
}

/* Otherwise it is buffers that fill a cache without keys, and refusing would not empty them. */
static bool may_hold_unevictable(const struct gf_worker *worker)
{
    const struct shortage_partition *partitions = worker->maxmemory.shortage->partitions;
    bool holds = !gf_eviction_takes_all(worker);

    for (uint32_t i = 0; i < worker->owned_count; i++)
        holds |= partitions[worker->owned[i]].keys > partitions[worker->owned[i]].evictable;
    return holds;
}

/* Not a node that is sick, or far behind. */
static bool is_waited_for(const struct gf_worker *worker, uint64_t lag_ms)
{
    return lag_ms < worker->settings.cluster_election_timeout &&
           !(worker->view.seats[worker->view.self].status.flags &
             (GF_NODE_BAD_DISK | GF_NODE_SLOW_DISK | GF_NODE_FULL_MEMORY | GF_NODE_BROKEN));
}

/* Of a node without keys to evict. */
static uint8_t full_flags(struct gf_worker *worker)
{
    if (!gf_maxmemory_is_exceeded(worker) || !may_hold_unevictable(worker))
        return 0;
    if (!gf_defrag_brings_room(worker))
        return GF_SHORTAGE_MEMORY;
    return worker->maxmemory.is_waiting ? GF_SHORTAGE_MEMORY | GF_SHORTAGE_HOLES : 0;
}

static struct gf_need need_find(struct gf_worker *worker)
{
    uint64_t missing = gf_maxmemory_missing_size(worker);
    uint64_t most = worker->settings.maxmemory / MISSING_PART;
    uint64_t lag_ms = gf_needs_lag_ms(worker->maxmemory.shortage->replicas);
    uint64_t keys = node_keys(worker, true);
    struct gf_need need = {0};
    double amount;

    if (atomic_load_explicit(&worker->server->disk[GF_DISK_FULL], memory_order_relaxed) > 0)
        need.flags |= GF_SHORTAGE_DISK;
    else if (worker->maxmemory.shortage->awaits_room && is_waited_for(worker, lag_ms))
        need.flags |= GF_SHORTAGE_ROOM;
    if (missing == 0 || lag_ms == UINT64_MAX ||
        worker->maxmemory.overflow.state == GF_OVERFLOW_HALTED)
        return need;
    if (keys == 0) {
        need.flags |= full_flags(worker);
        return need;
    }
    amount = (double)(missing < most ? missing : most) / ASKED_PART * AMOUNT_UNIT / (double)keys *
             LOOK_MS / (double)(LOOK_MS + lag_ms);
    need.amount = 1 + (uint64_t)(amount < AMOUNT_MAX ? amount : AMOUNT_MAX);
    if (worker->maxmemory.is_waiting)
        need.flags |= GF_SHORTAGE_WAIT;
    return need;
}

/* Writes wait only for evictions that this core can make. What is left of the last look's debt is
 * part of what the nodes ask for now. */
static void needs_take(struct gf_worker *worker, uint64_t own_amount)
{
    struct gf_shortage *shortage = worker->maxmemory.shortage;
    uint32_t flags = 0;
    double size = 0;

    for (uint32_t i = 0; i < worker->owned_count; i++) {
        uint16_t id = worker->owned[i];
        struct shortage_partition *it = &shortage->partitions[id];
        struct gf_need need = {0};

        if (is_served(worker, id)) {
            need = gf_needs_of_group(shortage->replicas, id, GF_SHORTAGE_DISK);
            need.amount = need.amount > own_amount ? need.amount : own_amount;
        }
        if (need.flags & GF_SHORTAGE_HOLES)
            need.flags &= (uint8_t)~GF_SHORTAGE_MEMORY;
        it->is_asked = need.amount > 0;
        size += (double)need.amount / AMOUNT_UNIT * (double)it->evictable;
        flags |= it->evictable > 0 ? need.flags : need.flags & ~GF_SHORTAGE_WAIT;
    }
    gf_needs_forget(shortage->replicas);
    atomic_store_explicit(&worker->maxmemory.followers_lack, flags, memory_order_relaxed);
    shortage->owed_size = (shortage->owed_size < 0 ? shortage->owed_size / 2 : 0) +
                          (size > 0 ? 1 + (int64_t)(size < AMOUNT_MAX ? size : AMOUNT_MAX) : 0);
}

static void look_fired(struct gf_timer *timer)
{
    struct gf_shortage *shortage = gf_container(timer, struct gf_shortage, look);
    struct gf_worker *worker = shortage->worker;
    struct gf_need need;
    bool hears = gf_needs_are_heard(shortage->replicas);
    bool has_need;

    shortage->looked_ns = worker->core->now_ns;
    if (hears || !shortage->reaches_all || gf_maxmemory_missing_size(worker) > 0 ||
        gf_activity_count(worker) == worker->owned_count)
        keys_count(worker);
    else
        keys_count_active(worker);
    need = need_find(worker);
    has_need = need.amount > 0 || need.flags != 0;
    if (has_need || shortage->has_told)
        gf_needs_tell(shortage->replicas, need);
    shortage->has_told = has_need;
    if (hears || has_need || shortage->has_heard || shortage->owed_size != 0)
        needs_take(worker, need.amount);
    shortage->has_heard = hears || has_need;
    gf_maxmemory_heed(worker);
    if (gf_shortage_of_followers(worker, GF_SHORTAGE_DISK | GF_SHORTAGE_ROOM))
        worker->attention |= GF_ATTENTION_DISK;
    if (shortage->owed_size > 0 || need.amount > 0)
        gf_background_poke(worker);
    if (need.amount > 0 || (need.flags & GF_SHORTAGE_HOLES))
        gf_shortage_look(worker);
}

void gf_shortage_look(struct gf_worker *worker)
{
    struct gf_shortage *shortage = worker->maxmemory.shortage;
    uint64_t past_ns = shortage ? worker->core->now_ns - shortage->looked_ns : 0;

    if (shortage && gf_timer_is_idle(&shortage->look))
        gf_timer_start(worker->core, &shortage->look, past_ns < LOOK_NS ? LOOK_NS - past_ns : 0);
}

void gf_shortage_await_room(struct gf_worker *worker, bool awaits)
{
    struct gf_shortage *shortage = worker->maxmemory.shortage;

    if (!shortage || shortage->awaits_room == awaits)
        return;
    shortage->awaits_room = awaits;
    gf_shortage_look(worker);
}

static void heard_done(struct gf_op *op, int result)
{
    (void)result; /* always GF_OK */
    gf_shortage_look(gf_container(op, struct gf_shortage, heard)->worker);
}

/* ---- evicting -------------------------------------------------------------------------------- */

bool gf_shortage_spares(const struct gf_worker *worker, uint16_t partition)
{
    const struct gf_shortage *shortage = worker->maxmemory.shortage;

    return shortage && !shortage->partitions[partition].is_asked;
}

/* Those who have asked may not hold the other partitions, or have asked their leaders. */
void gf_shortage_credit(struct gf_worker *worker, uint16_t partition, int64_t size)
{
    struct gf_shortage *shortage = worker->maxmemory.shortage;

    if (shortage && shortage->owed_size > 0 && shortage->partitions[partition].is_asked)
        shortage->owed_size -= size;
}

/* A large value is freed later, so nobody knows yet how much its eviction has paid. */
bool gf_shortage_evict(struct gf_worker *worker, uint64_t end_ns)
{
    struct gf_shortage *shortage = worker->maxmemory.shortage;

    if (!shortage || shortage->owed_size <= 0 || worker->view.role == GF_ROLE_DEPOSED)
        return false;
    gf_eviction_count(worker);
    do {
        int64_t before = gf_eviction_data_size(worker);
        bool has_expired = gf_expiry_reclaim(worker); /* it calls gf_shortage_credit */
        bool has_freed = has_expired || gf_maxmemory_evict(worker, shortage->owed_size);

        if (!has_freed || gf_heap_has_retired(worker->heap))
            shortage->owed_size = 0;
        else if (!has_expired)
            shortage->owed_size -= before - gf_eviction_data_size(worker);
    } while (shortage->owed_size > 0 && gf_core_clock_ns(worker->core) < end_ns);
    return shortage->owed_size > 0;
}

/* ---- start and end --------------------------------------------------------------------------- */

void gf_shortage_start(struct gf_worker *worker, struct gf_replicas *replicas)
{
    uint32_t count = worker->server->router.partitions_count;
    struct gf_shortage *shortage = gf_alloc_zero(
        GF_MEMORY_OTHER, sizeof(*shortage) + count * sizeof(struct shortage_partition));

    shortage->worker = worker;
    shortage->replicas = replicas;
    shortage->heard.done = heard_done;
    shortage->look.fired = look_fired;
    worker->maxmemory.shortage = shortage;
    gf_needs_listen(shortage->replicas, &shortage->heard);
}

void gf_shortage_stop(struct gf_worker *worker)
{
    struct gf_shortage *shortage = worker->maxmemory.shortage;

    if (!shortage)
        return;
    gf_needs_listen(shortage->replicas, NULL);
    gf_core_defer_cancel(worker->core, &shortage->heard);
    gf_timer_stop(worker->core, &shortage->look);
    gf_free(GF_MEMORY_OTHER, shortage);
    worker->maxmemory.shortage = NULL;
}
