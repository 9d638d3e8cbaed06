/* A timer drives each core's part, so it runs between commands, and on the core's own thread, whose
 * pages COLLECT has to look at. See defrag.h. */
#include "shards/storage/memory/defrag.h"

#include "core/core.h"
#include "modules/builtin/defrag.h"
#include "modules/keyspace/cursor.h"
#include "modules/keyspace/stub.h"
#include "shards/server.h"
#include "shards/storage/memory/background.h"
#include "shards/storage/memory/footprint.h"
#include "shards/worker.h"

#define STEP_BLOCKS 128 /* between two looks at the clock */
#define STEP_KEYS 32
#define STEP_PLUGS 4             /* each may return a page to the system */
#define PERIOD_NS 1000000u       /* of slices, while no write waits */
#define LOCK_WAITS 100u          /* periods of one walk; then it passes over what is locked */
#define LOCK_WAITS_AWAITED 1000u /* ... if writes would be refused for that */
#define STALLED_TICKS_MAX 50u    /* without a slice on any core; then writes wait no longer */
#define REST_TIMES 8u            /* the time of a round in vain, until the next ... */
#define RETRY_TIMES 256u         /* ... and until one for which no new holes call */
#define WORTH_SIZE_MIN (1 << 20)
#define GAIN_PART 8 /* of worth_size: a round that wins less was in vain */
#define VAIN_MAX 2u /* such rounds in a row: buffers, too, change what is resident */

/* Parts of maxmemory. */
#define SHORT_PART 8  /* is free at most */
#define WORTH_PART 64 /* is holes at least */
#define MOVED_PART 32 /* moves in one round */

enum phase {
    PHASE_IDLE,    /* there is no round */
    PHASE_BEGIN,   /* one core prepares it */
    PHASE_CENSUS,  /* blocks are counted */
    PHASE_MOVE,    /* blocks leave the victims; then the plugs are freed */
    PHASE_COLLECT, /* each thread frees its pages that other threads have emptied */
};

struct stage {
    _Alignas(uint64_t) uint32_t serial; /* of the phase */
    uint16_t phase;
    uint16_t is_retry; /* no new holes have called for the round */
};

/* No core waits for another. The one that has stored PHASE_BEGIN, or has brought cores_left to 0,
 * is alone until it stores the next stage. Only that core writes the plain fields. */
struct gf_rounds {
    _Atomic struct stage stage;
    _Atomic uint32_t cores_left;    /* that have not finished the phase */
    _Atomic uint32_t cores_stopped; /* for good */
    _Atomic uint64_t slices_count;  /* so far, of all cores */
    _Atomic bool has_skipped;       /* something that was locked */
    _Atomic bool was_hasty;         /* ... while no write waited */
    _Atomic bool is_awaited;        /* by writes */
    _Atomic int64_t outside_floor;  /* what of `outside` the last round in vain could not win */
    _Atomic int64_t outside_max;    /* counts towards the limit, while rounds follow each other */
    _Atomic uint64_t rest_until_ns;
    _Atomic uint64_t retry_ns;
    _Atomic uint64_t begin_ns;

    struct gf_census *census; /* owned */
    uint32_t vain_count;      /* rounds in a row that have moved blocks, and not helped */
    int64_t outside_before;   /* gf_maxmemory.outside at the beginning */
    int64_t data_before;
};

/* How far a core has come in a phase. */
struct position {
    uint32_t index;    /* into worker->owned */
    uint32_t keyspace; /* twice the database, plus 1 in the followed partition */
    uint64_t hash;     /* keys with a lower one are done; walk.cursor belongs to this one */
    uint32_t waits;    /* for locks */
    bool is_done;
};

struct gf_defrag {
    struct gf_worker *worker;
    struct gf_timer timer;    /* started during a round */
    struct stage stage;       /* when this core last looked */
    struct gf_census *census; /* borrowed until at.is_done */
    struct position at;
    struct gf_defrag_walk walk;
    struct gf_plugs plugs;
    uint64_t slices_seen;   /* gf_rounds.slices_count at the last tick */
    uint32_t stalled_ticks; /* in a row, at which that had not grown */
    bool has_stopped;       /* the scan, at the key of at.hash */
    bool is_blocked;        /* by a lock, for this slice */
};

/* ---- Rounds ---- */

static int64_t worth_size(const struct gf_worker *worker)
{
    int64_t size = (int64_t)(worker->settings.maxmemory / WORTH_PART);

    return size > WORTH_SIZE_MIN ? size : WORTH_SIZE_MIN;
}

static void phase_enter(const struct gf_worker *worker, enum phase phase)
{
    struct gf_rounds *rounds = worker->server->rounds;
    struct stage stage = rounds->stage;

    GF_ASSERT(stage.phase != PHASE_IDLE);
    GF_ASSERT(rounds->cores_left == 0);
    rounds->cores_left = phase == PHASE_IDLE ? 0 : worker->server->cores_count;
    stage.serial++;
    stage.phase = (uint16_t)phase;
    rounds->stage = stage;
}

/* The pages of garbage come back by themselves. */
static bool may_have_holes(const struct gf_worker *worker)
{
    return worker->settings.maxmemory != 0 && !worker->maxmemory.has_garbage &&
           worker->maxmemory.outside >
               (int64_t)gf_footprint_usual_outside_size(worker) + worth_size(worker);
}

static bool has_new_holes(const struct gf_worker *worker)
{
    struct gf_rounds *rounds = worker->server->rounds;
    int64_t outside = worker->maxmemory.outside, floor = rounds->outside_floor;

    if (floor > outside + worth_size(worker))
        (void)atomic_compare_exchange_strong(&rounds->outside_floor, &floor, outside);
    return outside >= floor + worth_size(worker);
}

static uint64_t resident_size(const struct gf_worker *worker)
{
    return (uint64_t)(gf_server_memory(worker->server) + worker->maxmemory.outside);
}

static bool round_is_due(const struct gf_worker *worker, bool is_urgent)
{
    const struct gf_rounds *rounds = worker->server->rounds;
    uint64_t now_ns = worker->core->now_ns, limit = worker->settings.maxmemory;
    bool has_rested = has_new_holes(worker) ? is_urgent || now_ns >= rounds->rest_until_ns
                                            : now_ns >= rounds->retry_ns;

    if (gf_loading_is_on(worker))
        return false;
    if (worker->settings.defrag_eager && now_ns >= rounds->begin_ns + GF_BACKGROUND_TICK_NS)
        return true;
    return has_rested && may_have_holes(worker) &&
           (is_urgent || resident_size(worker) >= limit - limit / SHORT_PART);
}

/* Begins a round if one is due. Returns the stage that it has found, or the one of that round. */
static struct stage round_consider(struct gf_worker *worker, bool is_urgent)
{
    struct gf_rounds *rounds = worker->server->rounds;
    struct stage found = rounds->stage, begin = {.serial = found.serial + 1, .phase = PHASE_BEGIN};
    struct gf_census *census;

    if (found.phase != PHASE_IDLE || !round_is_due(worker, is_urgent))
        return found;
    begin.is_retry = !has_new_holes(worker);
    census = gf_census_create(resident_size(worker), worker->settings.defrag_eager);
    if (!census || !atomic_compare_exchange_strong(&rounds->stage, &found, begin)) {
        gf_census_destroy(census);
        return found;
    }
    rounds->census = census;
    rounds->is_awaited = false;
    rounds->has_skipped = rounds->was_hasty = false;
    rounds->begin_ns = worker->core->now_ns;
    rounds->outside_before = worker->maxmemory.outside;
    rounds->data_before = gf_server_memory_of(worker->server, GF_MEMORY_DATA);
    phase_enter(worker, PHASE_CENSUS);
    return begin;
}

/* A round that has passed over locked values has not shown what can be won. */
static void round_end(struct gf_worker *worker, int64_t outside_floor)
{
    struct gf_rounds *rounds = worker->server->rounds;
    uint64_t now_ns = gf_core_clock_ns(worker->core);
    uint64_t wasted_ns = outside_floor > 0 ? now_ns - rounds->begin_ns + GF_BACKGROUND_TICK_NS : 0;

    gf_census_destroy(rounds->census);
    rounds->census = NULL;
    rounds->outside_floor = rounds->was_hasty ? 0 : outside_floor;
    rounds->rest_until_ns = now_ns + REST_TIMES * wasted_ns;
    rounds->retry_ns = now_ns + (rounds->has_skipped ? REST_TIMES : RETRY_TIMES) * wasted_ns;
    if (outside_floor > 0 || worker->maxmemory.outside <= rounds->outside_max ||
        !round_is_due(worker, false))
        rounds->outside_max = INT64_MAX;
    phase_enter(worker, PHASE_IDLE);
    (void)round_consider(worker, false);
}

/* What clients have deleted meanwhile has made new holes. */
static bool round_has_helped(const struct gf_worker *worker)
{
    const struct gf_rounds *rounds = worker->server->rounds;
    int64_t deleted = rounds->data_before - gf_server_memory_of(worker->server, GF_MEMORY_DATA);

    return rounds->outside_before - worker->maxmemory.outside + (deleted > 0 ? deleted : 0) >
           worth_size(worker) / GAIN_PART;
}

/* Only a part of `outside` counts towards the limit, so the first rounds may win nothing that
 * counts. Writes then get half of the gain, and the rest brings the process back to its limit. */
static void gain_share(const struct gf_worker *worker)
{
    struct gf_rounds *rounds = worker->server->rounds;
    int64_t gain = rounds->outside_before - worker->maxmemory.outside;
    int64_t usual = (int64_t)gf_footprint_usual_outside_size(worker);
    int64_t counted = gf_defrag_counted_size(worker, rounds->outside_before) - gain / 2;

    if (rounds->is_awaited && gain > 0)
        rounds->outside_max = counted > usual ? counted : usual;
}

static void phase_end(struct gf_worker *worker, enum phase phase)
{
    struct gf_rounds *rounds = worker->server->rounds;

    GF_ASSERT(phase >= PHASE_CENSUS);
    if (phase == PHASE_MOVE) {
        phase_enter(worker, PHASE_COLLECT);
    } else if (phase == PHASE_COLLECT) {
        gf_memory_release_at_once(false);
        gain_share(worker);
        rounds->vain_count = round_has_helped(worker) ? 0 : rounds->vain_count + 1;
        round_end(worker, rounds->vain_count < VAIN_MAX ? 0 : worker->maxmemory.outside);
    } else if (gf_census_choose(rounds->census, worker->settings.maxmemory / MOVED_PART) <
               (size_t)worth_size(worker)) {
        round_end(worker, rounds->outside_before);
    } else {
        gf_memory_release_at_once(true);
        phase_enter(worker, PHASE_MOVE);
    }
}

/* ---- The walk of one core ---- */

static void *block_visit(struct gf_defrag_walk *walk, const void *block, size_t size)
{
    struct gf_defrag *defrag = gf_container(walk, struct gf_defrag, walk);
    uint64_t plugs_count = defrag->plugs.count;
    void *other;

    if (defrag->stage.phase == PHASE_CENSUS) {
        gf_census_count(defrag->census, block, size);
        return NULL;
    }
    other = gf_census_replace(defrag->census, &defrag->plugs, block, size);
    walk->budget -= (int64_t)(defrag->plugs.count - plugs_count);
    defrag->worker->heap->moved_count += other != NULL;
    return other;
}

/* Returns false when the walk has waited enough. */
static bool lock_await(struct gf_defrag *defrag)
{
    struct gf_rounds *rounds = defrag->worker->server->rounds;
    bool is_awaited = rounds->is_awaited;

    defrag->is_blocked = defrag->at.waits < (is_awaited ? LOCK_WAITS_AWAITED : LOCK_WAITS);
    if (!defrag->is_blocked)
        rounds->has_skipped = true;
    if (!defrag->is_blocked && !is_awaited)
        rounds->was_hasty = true;
    defrag->at.waits += defrag->is_blocked;
    return defrag->is_blocked;
}

static void walk_seek(struct gf_defrag *defrag, uint64_t hash)
{
    defrag->at.hash = hash;
    defrag->walk.cursor[0] = defrag->walk.cursor[1] = 0;
}

/* Whoever pauses in the middle of a value holds its key. */
static bool key_visit(void *context, struct gf_object *object)
{
    struct gf_defrag *defrag = context;
    const struct gf_worker *worker = defrag->worker;
    uint64_t hash;

    if (defrag->has_stopped || !gf_object_is_structure(object))
        return true;
    hash = gf_keyspace_hash(worker->server->hash_seed, gf_object_key(object));
    if (hash < defrag->at.hash)
        return true;
    if (hash > defrag->at.hash)
        walk_seek(defrag, hash);
    defrag->has_stopped =
        gf_locks_key_is_held(&worker->locks, worker->owned[defrag->at.index], hash)
            ? lock_await(defrag)
            : !gf_object_defrag(object, &defrag->walk);
    return !defrag->has_stopped;
}

/* Returns true at the keyspace's end. A step is repeated until the holes of victims are plugged:
 * one block that stayed would keep its page, while the others open a new one. */
static bool keyspace_step(struct gf_defrag *defrag, struct gf_keyspace *keyspace)
{
    struct gf_defrag_walk walk = defrag->walk;
    uint64_t hash = defrag->at.hash, cursor = gf_cursor_of(hash);

    defrag->walk.budget = STEP_BLOCKS;
    defrag->has_stopped = defrag->plugs.are_lacking = false;
    cursor = gf_keyspace_scan_while(keyspace, cursor, STEP_KEYS, 0, key_visit, defrag);
    if (defrag->plugs.are_lacking) {
        defrag->at.hash = hash;
        defrag->walk = walk;
    }
    if (defrag->has_stopped || defrag->plugs.are_lacking)
        return false;
    walk_seek(defrag, cursor << GF_CURSOR_SHIFT);
    return cursor == 0;
}

/* Returns true at the partition's end. */
static bool partition_step(struct gf_defrag *defrag, uint16_t id)
{
    struct gf_worker *worker = defrag->worker;
    const struct gf_partition *forms[2];

    if (!gf_locks_let_tidy(&worker->locks, id))
        return !lock_await(defrag);
    forms[0] = worker->partitions[id];
    forms[1] = worker->memory_hooks->followed(worker, id);
    for (; defrag->at.keyspace < 2 * forms[0]->databases_count; defrag->at.keyspace++) {
        const struct gf_partition *form = forms[defrag->at.keyspace % 2];
        struct gf_keyspace *keyspace = form ? form->databases[defrag->at.keyspace / 2] : NULL;

        if (keyspace) {
            defrag->at.keyspace += keyspace_step(defrag, keyspace);
            return false;
        }
        walk_seek(defrag, 0);
    }
    return true;
}

/* Returns true when this core has finished the phase. */
static bool phase_step(struct gf_defrag *defrag)
{
    struct gf_worker *worker = defrag->worker;

    if (defrag->stage.phase == PHASE_COLLECT) {
        if (worker->core->count > 1)
            gf_memory_purge();
        return true;
    }
    if (defrag->at.index >= worker->owned_count || worker->memory_hooks->is_replaying(worker))
        return gf_plugs_free(&defrag->plugs, STEP_PLUGS);
    if (partition_step(defrag, worker->owned[defrag->at.index])) {
        defrag->at.index++;
        defrag->at.keyspace = 0;
        walk_seek(defrag, 0);
    }
    return false;
}

/* Takes up the current phase, and plans the next slice. */
static void round_follow(struct gf_defrag *defrag)
{
    const struct gf_rounds *rounds = defrag->worker->server->rounds;
    struct stage stage = rounds->stage;
    bool hurries;

    if (defrag->stage.serial != stage.serial) {
        GF_ASSERT(defrag->at.is_done);
        GF_ASSERT(defrag->plugs.count == 0);
        defrag->stage = stage;
        defrag->at = (struct position){.is_done = stage.phase < PHASE_CENSUS};
        defrag->census = defrag->at.is_done ? NULL : rounds->census;
        walk_seek(defrag, 0);
    }
    hurries = rounds->is_awaited && !defrag->at.is_done && !defrag->is_blocked;
    if (stage.phase != PHASE_IDLE && gf_timer_is_idle(&defrag->timer))
        gf_timer_start(defrag->worker->core, &defrag->timer, hurries ? 1 : PERIOD_NS);
}

static void slice_fired(struct gf_timer *timer)
{
    struct gf_defrag *defrag = gf_container(timer, struct gf_defrag, timer);
    struct gf_worker *worker = defrag->worker;
    uint64_t end_ns = gf_core_clock_ns(worker->core) + GF_BACKGROUND_SLICE_NS;
    bool was_done = defrag->at.is_done;

    defrag->is_blocked = false;
    while (!defrag->at.is_done && !defrag->is_blocked && gf_core_clock_ns(worker->core) < end_ns)
        defrag->at.is_done = phase_step(defrag);
    if (defrag->stage.phase == PHASE_COLLECT) {
        worker->maxmemory.measured_ns = 0;
        gf_maxmemory_check(worker);
    }
    if (!was_done)
        worker->server->rounds->slices_count++;
    if (defrag->at.is_done && !was_done && --worker->server->rounds->cores_left == 0)
        phase_end(worker, defrag->stage.phase);
    round_follow(defrag);
}

static void round_join(struct gf_worker *worker)
{
    struct gf_defrag **defrag = &worker->background->defrag;
    struct stage stage = worker->server->rounds->stage;

    if (stage.phase == PHASE_IDLE)
        return;
    if (!*defrag) {
        *defrag = gf_alloc(GF_MEMORY_OTHER, sizeof(**defrag));
        **defrag = (struct gf_defrag){.worker = worker,
                                      .timer.fired = slice_fired,
                                      .at.is_done = true,
                                      .walk.visit = block_visit};
    }
    round_follow(*defrag);
}

static bool round_stalls(const struct gf_defrag *defrag)
{
    return defrag->stage.phase != PHASE_IDLE &&
           defrag->slices_seen == defrag->worker->server->rounds->slices_count;
}

/* Also without a limit: it may have been lifted during a round, which needs every core. */
void gf_defrag_tick(struct gf_worker *worker)
{
    struct gf_defrag *defrag = worker->background->defrag;

    if (defrag) {
        defrag->stalled_ticks = round_stalls(defrag) ? defrag->stalled_ticks + 1 : 0;
        defrag->slices_seen = worker->server->rounds->slices_count;
    }
    (void)round_consider(worker, false);
    round_join(worker);
}

int64_t gf_defrag_counted_size(const struct gf_worker *worker, int64_t outside)
{
    int64_t size_max = (int64_t)gf_footprint_outside_size_max(worker);
    int64_t won_max = worker->server->rounds->outside_max;

    size_max = won_max < size_max ? won_max : size_max;
    return outside < size_max ? outside : size_max;
}

bool gf_defrag_brings_room(struct gf_worker *worker)
{
    struct gf_rounds *rounds = worker->server->rounds;
    const struct gf_defrag *defrag;
    struct stage stage;

    if (!may_have_holes(worker) ||
        (uint64_t)gf_server_memory(worker->server) + gf_footprint_usual_outside_size(worker) >
            worker->settings.maxmemory)
        return false;
    stage = round_consider(worker, true);
    round_join(worker);
    if (stage.phase == PHASE_IDLE || stage.is_retry)
        return false;
    rounds->is_awaited = true;
    defrag = worker->background->defrag;
    return !defrag || defrag->stalled_ticks < STALLED_TICKS_MAX || !round_stalls(defrag);
}

bool gf_defrag_is_awaited(const struct gf_worker *worker)
{
    struct stage stage = worker->server->rounds->stage;

    return stage.phase != PHASE_IDLE && worker->server->rounds->is_awaited;
}

void gf_defrag_stop(struct gf_worker *worker)
{
    struct gf_rounds *rounds = worker->server->rounds;
    struct gf_defrag *defrag = worker->background->defrag;
    struct stage stage;

    if (defrag) {
        gf_timer_stop(worker->core, &defrag->timer);
        (void)gf_plugs_free(&defrag->plugs, UINT64_MAX);
        gf_free(GF_MEMORY_OTHER, defrag);
    }
    if (++rounds->cores_stopped < worker->server->cores_count)
        return;
    stage = rounds->stage;
    if (stage.phase > PHASE_CENSUS)
        gf_memory_release_at_once(false);
    gf_census_destroy(rounds->census);
}

struct gf_rounds *gf_rounds_create(void)
{
    struct gf_rounds *rounds = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*rounds));

    rounds->outside_max = INT64_MAX;
    return rounds;
}

void gf_rounds_destroy(struct gf_rounds *rounds)
{
    gf_free(GF_MEMORY_OTHER, rounds);
}
