/* Makes room below the limit, and decides whether a write runs, waits or is refused. */
#include "shards/storage/memory/maxmemory.h"

#include "core/core.h"
#include "core/extent.h"
#include "core/reserve.h"
#include "modules/keyspace/heap.h"
#include "modules/keyspace/stub.h"
#include "shards/base/stats/bounds.h"
#include "shards/base/stats/latency.h"
#include "shards/server.h"
#include "shards/storage/memory/background.h"
#include "shards/storage/memory/defrag.h"
#include "shards/storage/memory/eviction.h"
#include "shards/storage/memory/footprint.h"
#include "shards/storage/memory/reclaim.h"
#include "shards/storage/memory/shortage.h"
#include "shards/storage/memory/usage.h"
#include "shards/worker.h"

#define NS_PER_MS 1000000u
#define US_PER_S 1000000u
#define COMMAND_STEPS 8     /* that a write takes to make room, unless it is urgent */
#define COMMAND_NS 200000u  /* ... and for no longer than this in any case */
#define MEASURE_NS 2000000u /* between two looks at what is resident; one takes 10 us */
#define ARRIVING_FADES 4    /* a request that is no longer heard of counts 1/4 less at each tick */
#define EXPECTED_FADES 32   /* ... and those that have come, 1/32: more may follow within seconds */
#define LOG_COPIES 2        /* of a value on its way to the disk: in an entry, in a batch */
#define EXCESS_STEP 1024    /* bytes by which each step of eviction lowers the excess */
#define SPILL_STEP 16384    /* bytes of a full file of cold values that are evicted at once */
#define FULL_PERCENT 98     /* the rest may be the buffers of clients that have given up */
#define STALL_TICKS 15u
#define READS_PER_MISS 4 /* a miss costs as much as so many reads from disk, at least */
#define PURGE_SIZE_MIN (4 << 20)
#define OUTSIZE_MIN (1 << 20)

/* Parts of maxmemory: 128 means a 128th. */
#define URGENT_PART 256      /* over by more: every core evicts */
#define WAIT_PART 128        /* over by more: the next writes wait */
#define WAIT_PART_FALLING 16 /* ... so much later while memory is on its way down anyway */
#define WARMING_PART 32  /* hot values come back from disk so far, where other keys go for them */
#define RESERVE_PART 256 /* evicted ahead of the writes */
#define RESERVE_PART_MAX 12   /* ... more, when large requests arrive, up to this part */
#define NEEDED_PART_MAX 8     /* what one write may ask for */
#define CEILING_PART_MAX 128  /* what all cores may take without looking at the sum again */
#define CROWDED_PART 4        /* in buffers: a client's write waits for its earlier requests */
#define CROWDED_PART_LARGE 16 /* ... while large requests arrive, which take more when they run */
#define NEAR_PART 4           /* with less room, what is resident is looked at between ticks */
#define GAIN_PART 1024        /* less data: room is coming */
#define KEPT_PART 4   /* more data that cannot go: it is not just buffers that fill a cache */
#define PURGE_PART 16 /* more outside of the accounts than before: the allocator is purged */
#define PURGE_PART_OVERDRAWN 64
#define OUTSIZE_PART 32        /* a buffer of this size evicts nothing */
#define RELIEF_PART_MAX 8      /* that a leader keeps free for the sake of its followers */
#define RELIEF_PART_UP 512     /* ... more at each tick while one of them is over its limit */
#define RELIEF_PART_DOWN 16384 /* ... and less at each tick while none is */

/* ---- What is to be free ---- */

/* While cores read their logs, they ask each other only to move values to disk. */
static bool may_evict(const struct gf_worker *worker)
{
    return worker->maxmemory.evictor.policy != GF_NOEVICTION &&
           !worker->memory_hooks->follows(worker) && !gf_background_only_spills(worker);
}

/* Values go to disk under any policy, and on a follower. */
static bool may_free(const struct gf_worker *worker)
{
    return may_evict(worker) || gf_pressure_may_spill(worker);
}

static bool has_keys(const struct gf_worker *worker)
{
    return gf_pressure_may_spill(worker) || gf_eviction_has_keys(worker);
}

/* How many times a write's bytes are in memory after it has run. */
static int64_t stored_copies(const struct gf_worker *worker)
{
    return worker->memory_hooks->has_log(worker) ? 1 + LOG_COPIES : 1;
}

/* Bytes that the large requests which are arriving will take: for the growth of the buffer, the
 * copy on its way to another core, the value, the log. Between writes, readers may use them. */
static int64_t node_expected(const struct gf_worker *worker)
{
    int64_t copies = (worker->core->count > 1 ? 3 : 1) + stored_copies(worker);

    if (!may_evict(worker) || gf_ledger_is_quiet(worker))
        return 0;
    return gf_at_most(copies * worker->maxmemory.expected,
                      gf_usage_limit(worker) / RESERVE_PART_MAX);
}

/* Bytes that are to be free before anybody asks for them. */
static int64_t node_reserve(const struct gf_worker *worker)
{
    if (!may_free(worker))
        return 0;
    return gf_usage_limit(worker) / RESERVE_PART + node_expected(worker) + worker->maxmemory.relief;
}

/* The excess begins as what the node is over a new limit, and follows its memory down. */
static void follow_excess(struct gf_worker *worker, int64_t room)
{
    struct gf_maxmemory *memory = &worker->maxmemory;

    if (worker->memory_hooks->follows(worker)) {
        memory->is_new = true; /* it may be far over the limit when it takes office */
    } else if (memory->is_new && !gf_loading_is_on(worker)) {
        gf_eviction_count(worker);
        memory->is_new = false;
        memory->excess = may_free(worker) && gf_footprint_fits(worker, 0) ? -room : 0;
    }
    if (room >= 0 || (memory->excess > 0 && !has_keys(worker)))
        memory->excess = 0;
    else
        memory->excess = gf_at_most(memory->excess, gf_usage_limit(worker) / RESERVE_PART - room);
}

/* Spilling and evicting are one choice. But while values that can go to disk hold half of the data,
 * no key is evicted. */
static bool only_spills(const struct gf_worker *worker)
{
    return gf_pressure_may_spill(worker) &&
           (!may_evict(worker) ||
            worker->maxmemory.ledger.staying_size < gf_core_data_size(worker->core) / 2);
}

static bool has_full_file(const struct gf_worker *worker)
{
    return worker->heap->stubs && worker->heap->stubs->is_full;
}

/* Brings this core's view of the node up to date. Returns gf_usage_room, plus what is excused. A
 * value that goes to disk is not lost, so for that nothing is. */
static int64_t look(struct gf_worker *worker)
{
    struct gf_maxmemory *memory = &worker->maxmemory;
    bool had_garbage = memory->has_garbage;
    int64_t room, excused;
    bool is_due;

    memory->has_garbage = gf_reclaim_is_pending(worker->server);
    room = gf_usage_room(worker);
    is_due = (memory->has_garbage || room < gf_usage_limit(worker) / NEAR_PART) &&
             gf_core_clock_ns(worker->core) - memory->measured_ns >= MEASURE_NS;
    /* No key is to go for pages that garbage held when they were last measured. */
    if (had_garbage && !memory->has_garbage)
        is_due |= memory->outside - memory->outside_before > gf_usage_limit(worker) / RESERVE_PART;
    if (is_due || memory->measured_ns == 0) {
        gf_usage_measure_outside(worker);
        room = gf_usage_room(worker);
    }
    if (!memory->has_garbage)
        memory->outside_before = memory->outside;
    excused = gf_ledger_excused_size(worker, room,
                                     memory->is_new || memory->excess > 0 || !may_evict(worker) ||
                                         room > gf_usage_limit(worker) / NEAR_PART);
    memory->is_overfull =
        room < -(gf_usage_limit(worker) / (only_spills(worker) ? WAIT_PART : WARMING_PART));
    if (!only_spills(worker) || has_full_file(worker))
        room += excused;
    follow_excess(worker, room);
    worker->memory_is_over = room < 0;
    worker->heap->slab.is_tight = room < node_reserve(worker);
    return room;
}

/* ---- Who waits ---- */

/* A write that was admitted runs, with or without room. So half of what is expected counts already;
 * the other half lets eviction get ahead without anybody waiting. What is excused uses up the
 * leeway. */
static bool must_wait(const struct gf_worker *worker, int64_t room)
{
    const struct gf_maxmemory *memory = &worker->maxmemory;
    int64_t limit = gf_usage_limit(worker);
    bool is_falling = memory->excess > 0 || memory->has_garbage;
    int64_t leeway = gf_at_most(limit / (is_falling ? WAIT_PART_FALLING : WAIT_PART),
                                limit / WAIT_PART_FALLING - memory->ledger.excused_size);

    room += memory->excess - node_expected(worker) / 2;
    return room < -gf_at_least(leeway, 0);
}

static bool is_crowded(const struct gf_worker *worker)
{
    int64_t part =
        worker->maxmemory.expected > GF_CONN_IN_LARGE ? CROWDED_PART_LARGE : CROWDED_PART;

    return worker->settings.maxmemory != 0 &&
           gf_server_memory_of(worker->server, GF_MEMORY_BUFFERS) > gf_usage_limit(worker) / part;
}

static bool has_stalled(const struct gf_worker *worker)
{
    return worker->maxmemory.waited_ticks >= STALL_TICKS;
}

/* Rounds of defrag.h have deadlines of their own. */
static bool waits_for_defrag(const struct gf_worker *worker)
{
    return worker->core->now_ns < worker->background->writes_wait_until_ns ||
           gf_shortage_of_followers(worker, GF_SHORTAGE_HOLES);
}

static bool waits_for_room(const struct gf_worker *worker)
{
    return worker->maxmemory.is_waiting || gf_shortage_of_followers(worker, GF_SHORTAGE_WAIT);
}

/* The writes of another server must not be refused. */
static void stall_follow(struct gf_worker *worker)
{
    struct gf_maxmemory *memory = &worker->maxmemory;
    int64_t size = gf_server_memory_of(worker->server, GF_MEMORY_DATA);

    if (waits_for_room(worker) && !waits_for_defrag(worker) && !memory->has_garbage &&
        !gf_defrag_is_awaited(worker) && !gf_source_clock_is_on(&worker->source_clock) &&
        size > memory->waited_size - gf_usage_limit(worker) / GAIN_PART) {
        memory->waited_ticks++;
        return;
    }
    memory->waited_ticks = 0;
    memory->waited_size = size;
}

static void set_waiting(struct gf_worker *worker, bool is_waiting)
{
    bool runs_writes = !worker->memory_hooks->follows(worker);

    worker->maxmemory.is_waiting = is_waiting && runs_writes;
    worker->attention &= ~(uint32_t)GF_ATTENTION_MEMORY;
    if (!waits_for_room(worker))
        worker->maxmemory.waited_ticks = 0;
    if (runs_writes && (waits_for_room(worker) || is_crowded(worker) || waits_for_defrag(worker)))
        worker->attention |= GF_ATTENTION_MEMORY;
}

static bool makes_wait(const struct gf_worker *worker)
{
    return !gf_list_empty(&worker->maxmemory.passing.waiting) ||
           (!worker->memory_hooks->follows(worker) && !has_stalled(worker) &&
            (waits_for_room(worker) || waits_for_defrag(worker)));
}

uint32_t gf_maxmemory_wait_percent(const struct gf_worker *worker)
{
    return (uint32_t)__builtin_popcountll(worker->maxmemory.waits) * 100 / 64;
}

bool gf_maxmemory_delays(struct gf_worker *worker, bool has_requests)
{
    set_waiting(worker, worker->maxmemory.is_waiting);
    if (has_stalled(worker))
        return false;
    if (worker->maxmemory.is_waiting && gf_pressure_may_spill(worker))
        gf_incident_log(worker, GF_INCIDENT_COLD_SLOW,
                        "values arrive faster than the disk of cold-dir takes them: writes wait");
    else if (worker->maxmemory.is_waiting)
        gf_incident_log(worker, GF_INCIDENT_EVICTION_BEHIND,
                        "eviction falls behind: writes wait until memory is free");
    return waits_for_room(worker) || waits_for_defrag(worker) ||
           (has_requests && (worker->attention & GF_ATTENTION_MEMORY));
}

/* Room is shared out evenly; where it ends, and where the reserve begins, a write asks what is to
 * be done. Without room the next one does, whatever is evicted until then. So does every one
 * while buffers hold much of the memory: not all of them count, and queues need a bound. */
static void share_room(struct gf_worker *worker, int64_t room)
{
    int64_t reserve = node_reserve(worker);

    room += worker->maxmemory.excess;
    if (room > reserve)
        room -= reserve;
    if (room > 0)
        room /= stored_copies(worker); /* the ceiling sees only the data */
    room = gf_at_most(room, gf_usage_limit(worker) / CEILING_PART_MAX);
    if (gf_reserve_is_capped())
        room = gf_at_most(room, GF_HEADROOM_STEP);
    if (is_crowded(worker) || worker->headroom.is_exhausted || has_stalled(worker) ||
        gf_shortage_of_followers(worker, GF_SHORTAGE_MEMORY))
        room = -1;
    worker->memory_ceiling =
        room >= 0 ? gf_core_data_size(worker->core) + room / worker->core->count : INT64_MIN;
}

/* ---- Making room ---- */

enum progress {
    PROGRESS_MADE,  /* by this core, which can go on */
    PROGRESS_LATER, /* room will come: from another core, or from keys that are locked now */
    PROGRESS_NONE,  /* nothing may go, here or elsewhere */
};

/* Blocks that another core has freed (after a RENAME, say) stay with the allocator of the core that
 * took them until it looks at their pages. That cannot be done in slices, so it is done only when
 * many keys would go otherwise, or any for what reads have left there. */
static bool purge_allocator(struct gf_worker *worker)
{
    struct gf_maxmemory *memory = &worker->maxmemory;
    int64_t limit = gf_usage_limit(worker);
    int64_t worth =
        gf_ledger_is_overdrawn(worker)
            ? gf_at_least(limit / PURGE_PART_OVERDRAWN, PURGE_SIZE_MIN / 4)
            : gf_at_least(gf_at_least(limit / PURGE_PART, PURGE_SIZE_MIN), memory->outside_low / 2);

    if (worker->core->count == 1 || memory->excess > 0 ||
        memory->outside - memory->outside_low < worth)
        return false;
    gf_memory_purge();
    gf_usage_measure_outside(worker);
    memory->outside_low = memory->outside;
    return true;
}

bool gf_maxmemory_evict(struct gf_worker *worker, int64_t size)
{
    if (!gf_eviction_step(worker, size))
        return false;
    gf_incident_log(worker, GF_INCIDENT_EVICTING, "maxmemory is reached: keys are evicted");
    /* Otherwise a storm of writes could take all that is evicted, for ever. */
    worker->maxmemory.excess = gf_at_least(worker->maxmemory.excess - EXCESS_STEP, 0);
    return true;
}

static enum progress evict(struct gf_worker *worker, int64_t missing, bool is_urgent)
{
    int64_t share = gf_pressure_share(worker, -missing);

    /* Others hold more: they must evict, and this core too when that takes too long. */
    if (share == 0 && gf_pressure_ask(worker) && !(is_urgent && gf_pressure_must_help(worker)))
        return PROGRESS_LATER;
    if (gf_maxmemory_evict(worker, share > 0 ? share : missing))
        return PROGRESS_MADE;
    if (gf_pressure_ask(worker) || gf_figure_load(&worker->maxmemory.keys) > 0)
        return PROGRESS_LATER;
    return PROGRESS_NONE;
}

/* A value goes out unless the key that would be evicted is far colder. */
static uint64_t spill_coldness_ms(struct gf_worker *worker)
{
    return only_spills(worker) || !may_evict(worker)
               ? 0
               : gf_eviction_coldness_ms(worker) / READS_PER_MISS;
}

/* Each core has its own file, so only its own keys can make room there. */
static enum progress spill(struct gf_worker *worker, bool is_urgent)
{
    struct gf_maxmemory *memory = &worker->maxmemory;
    bool could_spill = gf_pressure_may_spill(worker), was_full = has_full_file(worker);
    enum gf_spill result;

    if (!is_urgent && gf_pressure_spares_values(worker) && gf_pressure_ask(worker))
        return PROGRESS_LATER;
    result = worker->memory_hooks->spill(worker, spill_coldness_ms(worker));
    if (result == GF_SPILL_HOT)
        return PROGRESS_NONE;
    memory->awaits_disk = result == GF_SPILL_BUSY;
    if (result == GF_SPILL_DONE) {
        memory->excess = gf_at_least(memory->excess - EXCESS_STEP, 0);
        return PROGRESS_MADE;
    }
    if ((result == GF_SPILL_FULL && !was_full) ||
        (result != GF_SPILL_BUSY && could_spill && !gf_pressure_may_spill(worker)))
        return PROGRESS_MADE; /* the next look excuses what is passing */
    if (result == GF_SPILL_FULL && gf_ledger_is_overdrawn(worker) &&
        gf_pressure_may_spill(worker) && gf_pressure_ask(worker))
        return PROGRESS_LATER;
    if (result == GF_SPILL_FULL && may_evict(worker) && !memory->shortage &&
        gf_maxmemory_evict(worker, SPILL_STEP))
        return PROGRESS_MADE;
    if (memory->awaits_disk || (gf_pressure_may_spill(worker) && gf_pressure_ask(worker)))
        return PROGRESS_LATER;
    return PROGRESS_NONE;
}

/* One step towards `missing` bytes, after a look. */
static enum progress step(struct gf_worker *worker, int64_t missing, bool is_urgent)
{
    enum progress progress;

    worker->maxmemory.has_reclaimed = worker->maxmemory.awaits_disk = false;
    if (gf_reclaim_step(worker))
        return PROGRESS_MADE;
    if (worker->maxmemory.has_garbage) {
        (void)gf_pressure_ask(worker);
        return PROGRESS_LATER;
    }
    if (purge_allocator(worker))
        return PROGRESS_MADE;
    progress = worker->heap->stubs ? spill(worker, is_urgent) : PROGRESS_NONE;
    if (progress != PROGRESS_NONE)
        return progress;
    worker->maxmemory.has_reclaimed = true; /* other nodes must hold back during a round, too */
    gf_shortage_look(worker);
    if ((worker->maxmemory.evictor.policy == GF_NOEVICTION || !has_keys(worker)) &&
        gf_defrag_brings_room(worker))
        return PROGRESS_LATER;
    if (worker->maxmemory.shortage)
        return may_evict(worker) && gf_shortage_has_keys(worker) ? PROGRESS_LATER : PROGRESS_NONE;
    return may_evict(worker) ? evict(worker, missing, is_urgent) : PROGRESS_NONE;
}

/* What a write that brings `size` bytes is to find free. Without eviction it is refused only when
 * the limit has been reached already. */
static int64_t needed_by(const struct gf_worker *worker, size_t size)
{
    if (!may_evict(worker))
        return 0;
    if (gf_usage_is_outsize(worker, (int64_t)size))
        return (int64_t)size;
    return gf_at_most((int64_t)size * stored_copies(worker),
                      gf_usage_limit(worker) / NEEDED_PART_MAX);
}

/* The log's copies of large values, and their blocks on the way back to the system, are gone in a
 * moment. Meanwhile no further long request is read (passing.h). */
static int64_t leaving_size(const struct gf_worker *worker)
{
    if (worker->maxmemory.evictor.policy != GF_NOEVICTION || worker->settings.cold_size == 0)
        return 0;
    return gf_at_most(gf_usage_outsize(worker->server),
                      gf_server_memory_of(worker->server, GF_MEMORY_LOG)) +
           (int64_t)gf_extent_free_size();
}

static bool make_room(struct gf_worker *worker, size_t size, uint64_t end_ns)
{
    int64_t needed = needed_by(worker, size);
    enum progress progress = PROGRESS_MADE;
    int64_t room = 0;

    for (uint32_t steps = 0; progress == PROGRESS_MADE; steps++) {
        int64_t missing;
        bool is_urgent;

        room = look(worker);
        missing = needed - room - worker->maxmemory.excess;
        is_urgent = missing > gf_usage_limit(worker) / URGENT_PART;
        if (missing <= 0 || (steps >= COMMAND_STEPS && !is_urgent) ||
            (steps > 0 && gf_core_clock_ns(worker->core) >= end_ns))
            break;
        progress = step(worker, missing, is_urgent);
    }
    share_room(worker, room);
    set_waiting(worker, progress != PROGRESS_NONE && must_wait(worker, room));
    /* `needed` would help, but need not be; unless the words themselves were not counted. */
    if (progress == PROGRESS_NONE)
        return room + leaving_size(worker) >=
               (gf_usage_is_outsize(worker, (int64_t)size) ? needed : 0);
    if (room - needed < node_reserve(worker))
        gf_background_poke(worker);
    return true;
}

bool gf_maxmemory_make_room(struct gf_worker *worker, size_t size)
{
    uint64_t begin_ns = gf_core_clock_ns(worker->core);
    uint64_t threshold_ms = worker->settings.latency_monitor_threshold;
    uint64_t waited_ns;
    bool made;

    if (gf_usage_is_outsize(worker, (int64_t)size))
        atomic_store_explicit(&worker->maxmemory.arriving, 0, memory_order_relaxed);
    made = make_room(worker, size, begin_ns + COMMAND_NS);
    waited_ns = gf_core_clock_ns(worker->core) - begin_ns;
    if (waited_ns > worker->stats.longest_room_wait_ns)
        worker->stats.longest_room_wait_ns = waited_ns;
    if (threshold_ms > 0 && waited_ns / NS_PER_MS >= threshold_ms)
        gf_latency_add(&worker->latency, GF_LATENCY_EVICTION, worker->core->wall_us / US_PER_S,
                       waited_ns / NS_PER_MS);
    return made;
}

/* Bytes of data that the counts of evictable keys have seen. A write that pauses has memory for its
 * value but no key yet, and another core counts its new keys only at its tick. */
static int64_t counted_size(const struct gf_server *server)
{
    int64_t size = gf_server_memory_of(server, GF_MEMORY_DATA);

    for (uint16_t core = 0; core < server->cores_count; core++) {
        const struct gf_maxmemory *it = &server->workers[core].maxmemory;

        size -= gf_at_least(gf_core_data_size(&server->cores[core]) - gf_figure_load(&it->counted),
                            gf_figure_load(&it->storing));
    }
    return size;
}

/* To refuse a write would not empty them, and the next write can evict this one. */
static bool is_full_of_buffers(const struct gf_worker *worker, size_t size)
{
    return gf_eviction_takes_all(worker) && gf_footprint_fits(worker, size) &&
           counted_size(worker->server) <= gf_usage_limit(worker) / KEPT_PART;
}

bool gf_maxmemory_admits(struct gf_worker *worker, size_t size)
{
    if (worker->headroom.is_exhausted || !gf_headroom_renew(worker))
        return false;
    if (gf_shortage_of_followers(worker, GF_SHORTAGE_MEMORY)) {
        gf_incident_log(worker, GF_INCIDENT_MEMORY_FULL,
                        "a node with copies of this node's partitions has reached its maxmemory: "
                        "writes are refused");
        return false;
    }
    if (worker->settings.maxmemory == 0)
        return true;
    if ((gf_maxmemory_make_room(worker, size) && !has_stalled(worker)) ||
        is_full_of_buffers(worker, size))
        return true;
    gf_incident_log(worker, GF_INCIDENT_MEMORY_FULL, "maxmemory is reached: writes are refused, %s",
                    has_stalled(worker) ? "since no room has come for 1.5 s"
                    : may_evict(worker) ? "no key can be evicted"
                                        : "maxmemory-policy is noeviction");
    return false;
}

uint64_t gf_maxmemory_free_size(struct gf_worker *worker)
{
    return (uint64_t)gf_at_least(
        gf_usage_room(worker) - gf_usage_exempt(worker) - node_reserve(worker), 0);
}

uint32_t gf_maxmemory_full_percent(const struct gf_worker *worker)
{
    int64_t limit = gf_usage_limit(worker);

    if (has_stalled(worker))
        return 100;
    if (limit == 0 || gf_pressure_may_spill(worker) ||
        (worker->maxmemory.evictor.policy != GF_NOEVICTION &&
         (!may_evict(worker) || has_keys(worker))))
        return 0;
    return (uint32_t)(100.5 - 100 *
                                  (double)gf_at_most(gf_at_least(gf_usage_room(worker), 0), limit) /
                                  (double)limit);
}

/* In a cache not all buffers count, so they must fit beside the rest that cannot be evicted. A
 * follower cannot evict, and its leader decides at EXEC. So do the nodes of the keys in a spread
 * cluster. */
bool gf_maxmemory_may_queue(struct gf_worker *worker, size_t size)
{
    bool is_cache = worker->maxmemory.evictor.policy != GF_NOEVICTION;
    int64_t held = gf_server_memory_of(worker->server, GF_MEMORY_BUFFERS) +
                   gf_server_memory_of(worker->server, GF_MEMORY_OTHER);

    if (worker->settings.maxmemory == 0)
        return gf_maxmemory_admits(worker, size);
    if (worker->headroom.is_exhausted ||
        ((is_cache || worker->layout.splits_keys) && held + (int64_t)size > gf_usage_limit(worker)))
        return false;
    return gf_maxmemory_make_room(worker, size) || worker->layout.splits_keys ||
           (is_cache && worker->memory_hooks->follows(worker));
}

bool gf_maxmemory_make_room_ahead(struct gf_worker *worker, uint64_t end_ns)
{
    enum progress progress;
    int64_t room;

    if (worker->settings.maxmemory == 0)
        return false;
    do {
        int64_t missing;

        room = look(worker);
        missing = node_reserve(worker) - room;
        progress = missing > 0 ? step(worker, missing, must_wait(worker, room)) : PROGRESS_NONE;
    } while (progress == PROGRESS_MADE && gf_core_clock_ns(worker->core) < end_ns);
    /* When nothing is left that may go, writes need not wait. */
    set_waiting(worker, progress != PROGRESS_NONE && must_wait(worker, room));
    share_room(worker, room);
    return progress == PROGRESS_MADE ||
           (worker->maxmemory.is_waiting && !worker->maxmemory.awaits_disk &&
            !has_stalled(worker) &&
            !(worker->maxmemory.shortage && worker->maxmemory.has_reclaimed));
}

/* ---- Followers ---- */

bool gf_maxmemory_is_exceeded(const struct gf_worker *worker)
{
    return worker->memory_is_over && !worker->maxmemory.has_garbage &&
           !gf_pressure_may_spill(worker);
}

/* A sole leader evicts nothing for the sake of a follower. */
bool gf_maxmemory_is_binding(const struct gf_worker *worker)
{
    bool is_helpless = worker->memory_hooks->follows(worker) && !worker->maxmemory.shortage &&
                       !gf_pressure_may_spill(worker);

    return worker->settings.maxmemory != 0 && !worker->settings.cluster_witness &&
           !gf_eviction_takes_all(worker) && (is_helpless || !has_keys(worker));
}

uint64_t gf_maxmemory_missing_size(struct gf_worker *worker)
{
    if (worker->settings.maxmemory == 0 || !worker->maxmemory.has_reclaimed)
        return 0;
    return (uint64_t)gf_at_least(node_reserve(worker) - look(worker), 0);
}

void gf_maxmemory_heed(struct gf_worker *worker)
{
    set_waiting(worker, worker->maxmemory.is_waiting);
    if (gf_shortage_of_followers(worker, GF_SHORTAGE_MEMORY))
        worker->memory_ceiling = INT64_MIN;
}

/* Evictions do not help a node that does not apply them. */
static bool follower_needs_room(const struct gf_view *view)
{
    const uint32_t mask =
        GF_NODE_OVER_MEMORY | GF_NODE_LOADING | GF_NODE_BROKEN | GF_NODE_FULL_MEMORY;

    for (uint32_t seat = 0; seat < view->seats_count; seat++) {
        if (seat != view->self && view->seats[seat].connected &&
            (view->seats[seat].status.flags & mask) == GF_NODE_OVER_MEMORY)
            return true;
    }
    return false;
}

static void relief_adjust(struct gf_worker *worker)
{
    struct gf_maxmemory *memory = &worker->maxmemory;
    int64_t limit = gf_usage_limit(worker);

    if (may_evict(worker) && follower_needs_room(&worker->view))
        memory->relief =
            gf_at_most(memory->relief + limit / RELIEF_PART_UP, limit / RELIEF_PART_MAX);
    else
        memory->relief = gf_at_least(memory->relief - limit / RELIEF_PART_DOWN, 0);
}

/* ---- Reasons to look again ---- */

void gf_maxmemory_check(struct gf_worker *worker)
{
    int64_t room;

    if (worker->settings.maxmemory == 0)
        return;
    room = look(worker);
    share_room(worker, room);
    set_waiting(worker, must_wait(worker, room) && !gf_loading_is_on(worker) &&
                            (worker->maxmemory.has_garbage || has_keys(worker) ||
                             (worker->maxmemory.is_waiting &&
                              (worker->maxmemory.awaits_disk || gf_defrag_brings_room(worker)))));
    if (room < node_reserve(worker))
        gf_background_poke(worker);
}

bool gf_maxmemory_is_far_over(struct gf_worker *worker)
{
    gf_maxmemory_check(worker);
    return worker->settings.maxmemory != 0 && must_wait(worker, look(worker));
}

void gf_maxmemory_expect(struct gf_worker *worker, size_t size)
{
    worker->maxmemory.expected = gf_at_least(worker->maxmemory.expected, (int64_t)size);
    gf_maxmemory_check(worker);
}

void gf_maxmemory_arriving(struct gf_worker *worker, size_t size)
{
    _Atomic int64_t *arriving = &worker->maxmemory.arriving;

    if ((int64_t)size > atomic_load_explicit(arriving, memory_order_relaxed))
        atomic_store_explicit(arriving, (int64_t)size, memory_order_relaxed);
    gf_maxmemory_check(worker);
}

/* One large request says nothing about the next; two do. */
void gf_maxmemory_arrived(struct gf_worker *worker, size_t size)
{
    struct gf_maxmemory *memory = &worker->maxmemory;
    int64_t arriving = atomic_load_explicit(&memory->arriving, memory_order_relaxed);
    int64_t before = memory->arrived;

    if ((int64_t)size >= arriving)
        atomic_store_explicit(&memory->arriving, 0, memory_order_relaxed);
    if (arriving <= GF_CONN_IN_LARGE / 2 || gf_usage_is_outsize(worker, (int64_t)size))
        return;
    memory->arrived = gf_at_least(before, (int64_t)size);
    gf_maxmemory_expect(worker, (size_t)gf_at_most((int64_t)size, 2 * before));
}

static int64_t faded(int64_t size, int64_t part)
{
    return size - size / part;
}

/* A node that has refused a write goes on saying so while it is full, also if no client tries. */
static void refusal_renew(struct gf_worker *worker)
{
    if (gf_obstacle_recent(worker) == GF_OBSTACLE_MEMORY &&
        (worker->headroom.is_exhausted || gf_maxmemory_full_percent(worker) >= FULL_PERCENT ||
         gf_shortage_of_followers(worker, GF_SHORTAGE_MEMORY)))
        gf_obstacle_note(worker, GF_OBSTACLE_MEMORY);
}

void gf_maxmemory_tick(struct gf_worker *worker)
{
    struct gf_maxmemory *memory = &worker->maxmemory;

    (void)gf_server_memory(worker->server); /* for its peak */
    gf_footprint_apply(worker);
    gf_eviction_tick(worker);
    gf_ledger_tick(worker);
    stall_follow(worker);
    memory->waits = memory->waits << 1 | makes_wait(worker);
    relief_adjust(worker);
    gf_shortage_look(worker);
    memory->expected = faded(memory->expected, EXPECTED_FADES);
    memory->arrived = faded(memory->arrived, EXPECTED_FADES);
    if (gf_usage_outsize(worker->server) == 0)
        memory->arriving = faded(memory->arriving, ARRIVING_FADES); /* its client may have left */
    memory->measured_ns = 0;
    worker->pressure.spent = false; /* others may have something to evict again */
    gf_maxmemory_check(worker);
    refusal_renew(worker);
}

void gf_maxmemory_apply(struct gf_worker *worker)
{
    struct gf_maxmemory *memory = &worker->maxmemory;
    enum gf_eviction_policy policy = (enum gf_eviction_policy)worker->settings.maxmemory_policy;
    uint32_t samples = (uint32_t)worker->settings.maxmemory_samples;

    if (gf_source_clock_is_on(&worker->source_clock))
        policy = GF_NOEVICTION; /* the source's next INCR of an evicted key would be wrong */
    if (samples > GF_EVICT_SAMPLES_MAX)
        samples = GF_EVICT_SAMPLES_MAX;
    if (memory->evictor.policy != policy || memory->limit != worker->settings.maxmemory)
        memory->is_new = true;
    if (memory->evictor.policy != policy || memory->evictor.samples != samples)
        gf_evictor_init(&memory->evictor, policy, samples);
    if (memory->is_new)
        memory->relief = 0;
    memory->limit = worker->settings.maxmemory;
    memory->ledger.census_changes--;
    worker->core->memory.outsize_min =
        memory->limit == 0
            ? 0
            : (size_t)gf_at_least(gf_usage_limit(worker) / OUTSIZE_PART, OUTSIZE_MIN);
    memory->measured_ns = 0;
    worker->memory_is_over = memory->is_overfull = false;
    worker->heap->slab.is_tight = false;
    gf_footprint_apply(worker);
    gf_eviction_count(worker);
    set_waiting(worker, false);
    /* The look comes later: at a start, the other cores may not be there yet. */
    worker->memory_ceiling =
        memory->limit == 0 && !worker->headroom.is_exhausted ? INT64_MAX : INT64_MIN;
    if (memory->limit != 0)
        gf_background_poke(worker);
}

void gf_maxmemory_init(struct gf_worker *worker)
{
    worker->maxmemory = (struct gf_maxmemory){0};
    gf_passing_init(worker);
    gf_heap_set_counter(worker->heap, &worker->maxmemory.retired);
}
