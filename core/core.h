/* One core of the machine: a thread, its driver, clock, timers, mesh and account.
 *
 * A turn is a fixed list of phases:
 *
 *   completions -> rings in -> timers -> work -> rings out -> sends -> submit and wait
 *   (driver->run)                                                      (driver->run)
 *
 * The last and the first are the same driver call. The clock is read once per turn, right after the
 * wait. A core with nothing deferred sleeps in the kernel until its first timer, a completion or a
 * peer's wake.
 *
 * In "rings out", a core may visit a sleeping peer instead of waking it (visit.h). Then it repeats
 * "rings in", "work" and "rings out", for a bounded time.
 *
 * A core is turned by its own thread (core/thread.h) or, in the simulator, by the world's loop.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/clock.h"
#include "core/driver.h"
#include "core/histogram.h"
#include "core/inputs.h"
#include "core/list.h"
#include "core/mesh.h"
#include "core/timer.h"

#define GF_CORES_MAX 256

enum gf_phase {
    GF_PHASE_WORK, /* partition work, bounded background slices */
    GF_PHASE_POST, /* multicasts, just before "rings out" */
    GF_PHASE_SEND, /* what should leave once per turn */
    GF_PHASE_LAST, /* sends of what the phase before has produced */
    GF_PHASES_COUNT
};

struct gf_core {
    uint16_t id;                      /* 0 .. count - 1 */
    uint16_t count;                   /* cores of this node */
    bool has_visited;                 /* ever: its thread may have allocated for other cores */
    bool stopping;                    /* gf_core_stop was called */
    struct gf_core **peers;           /* all cores of the node, by id; borrowed, never changes */
    struct gf_driver *driver;         /* owned */
    struct gf_mesh *mesh;             /* owned */
    struct gf_timers *timers;         /* owned */
    struct gf_visits *visits;         /* owned */
    struct gf_multicasts *multicasts; /* owned */
    const struct gf_multicast_hooks *multicast_hooks; /* NULL: no core posts any */
    bool is_spread;                /* other cores have busy connections too; the owner sets it */
    uint32_t visit_count_max;      /* more messages are worth the peer's own thread; 0: no visits */
    _Atomic uint64_t visits_count; /* that this core has had, or was awake for */
    uint64_t sleeps_until_ns;      /* while it is open to visits */
    uint64_t now_ns;               /* monotonic, read once per turn */
    uint64_t wall_us;              /* Unix time by the node's clock, read once per turn */
    uint64_t follow_ns;            /* when this core reads the system's clock again */
    _Atomic uint64_t turns;        /* turns made; the beacon reads it */
    struct gf_inputs inputs;       /* its owner frees them, on this core */
    uint64_t busy_ns;              /* time not spent waiting; updated once per turn */
    /* The owner's: until then he waits for more requests anyway, so they may come in fewer turns;
     * 0 = he does not. */
    uint64_t hurry_until_ns; /* gf_core_hurry */
    uint64_t coalesce_until_ns;
    struct gf_list deferred[GF_PHASES_COUNT]; /* gf_op.link */
    struct gf_memory_account memory;
    struct gf_fiber *fiber;   /* that runs now; or NULL */
    gf_mesh_receive *receive; /* the mesh's door upward; set before the first turn */
    void *owner;              /* the upper layer's world on this core (struct gf_shard_core) */
    /* The owner's verdict on a buffer of `size` bytes for a client (protocol/reply_budget.h). */
    bool (*may_buffer)(struct gf_core *core, uint8_t budget, size_t size);
    /* How long turns took, without their waits: so long nobody else on this core was served. */
    struct gf_histogram turn_times;
    uint64_t turn_longest_ns; /* of them, since the owner last put this to 0 */
    struct gf_clock clock;    /* that of core 0 is the node's */
};

static inline struct gf_clock *gf_core_node_clock(const struct gf_core *core)
{
    return &core->peers[0]->clock;
}

/* gf_core_advance - catch up (multicast.h), and set now_ns and wall_us. Each turn begins so. */
void gf_core_advance(struct gf_core *core);

/* gf_core_try_advance - the same where it cannot catch up. false: a multicast needs the earlier
 * time, so wall_us stays. */
bool gf_core_try_advance(struct gf_core *core);

/* The next two do not catch up. So no multicast may be under way that needs the earlier time.
 *
 * gf_core_read_clocks - set now_ns and wall_us; also before the first turn.
 * gf_core_raise_clock - the node's clock goes on from floor_us (Unix time), unless it shows more:
 * on this core at once, on the others from their next turn. */
void gf_core_read_clocks(struct gf_core *core);
void gf_core_raise_clock(struct gf_core *core, uint64_t floor_us);

/* gf_core_raise_clock_soon - the same at any time: if this core has yet to run a multicast, it too
 * keeps its time until its next turn. */
void gf_core_raise_clock_soon(struct gf_core *core, uint64_t floor_us);

static inline uint64_t gf_core_now_ms(const struct gf_core *core)
{
    return core->wall_us / 1000;
}

/* gf_core_clock_ns - the driver's monotonic clock, read now: core->now_ns is as of the turn. */
static inline uint64_t gf_core_clock_ns(const struct gf_core *core)
{
    return core->driver->ops->now_ns(core->driver);
}

/* gf_core_clock_ms - the node's Unix time, read now. No core has used a later one. */
static inline uint64_t gf_core_clock_ms(const struct gf_core *core)
{
    return gf_clock_read_us(gf_core_node_clock(core), gf_core_clock_ns(core)) / 1000;
}

/* gf_core_here - the core whose turn this thread is making; NULL outside of any. */
struct gf_core *gf_core_here(void);

/* gf_core_enter - this thread makes `core`'s turns from now on (thread start; the simulator before
 * each turn). Also books this thread's memory to the core. NULL leaves. */
void gf_core_enter(struct gf_core *core);

static inline void gf_core_assert_here(uint16_t id)
{
    const struct gf_core *here = gf_core_here();

    GF_ASSERT(here != NULL);
    GF_ASSERT(here->id == id);
}

/* gf_core_init - a core that can turn. Called before any core's thread runs.
 *
 * peers      array of `count` pointers, filled by the caller before the first turn
 */
int gf_core_init(struct gf_core *core, uint16_t id, uint16_t count, struct gf_core **peers);
/* gf_core_deinit - accepts a zeroed core. Nothing may be in flight. Destroys the driver. */
void gf_core_deinit(struct gf_core *core);

/* gf_core_turn - one turn. may_wait: sleep when there is nothing to do.
 * Returns true when anything happened. */
bool gf_core_turn(struct gf_core *core, bool may_wait);

/* gf_core_visit - for the mesh, which has claimed `peer`: handles the `count` messages that this
 * core has just posted to it (visit.h). Returns false if the peer must be woken instead. */
bool gf_core_visit(struct gf_core *core, struct gf_core *peer, uint32_t count);

/* gf_core_take - begins a visit without messages, if `peer` sleeps. Until gf_core_give_back, this
 * thread may use the peer's state, and gf_core_enter it. Both cores have the same time of day,
 * and have run the same multicasts. */
bool gf_core_take(struct gf_core *core, struct gf_core *peer);
void gf_core_give_back(struct gf_core *core, struct gf_core *peer);

/* gf_core_run - turns until gf_core_stop. */
void gf_core_run(struct gf_core *core);

/* gf_core_stop - gf_core_run returns at the end of this turn. On this core only. */
void gf_core_stop(struct gf_core *core);

/* gf_core_defer - run op->done(op, GF_OK) once, in the next `phase` of this core: this turn's if it
 * is still to come, the next turn's if it is running or over. An op can be deferred once at a time.
 * Work that is not finished defers itself again; the core does not sleep meanwhile. */
void gf_core_defer(struct gf_core *core, enum gf_phase phase, struct gf_op *op);

static inline bool gf_op_is_deferred(const struct gf_op *op)
{
    return !gf_link_is_free(&op->link);
}

/* gf_core_defer_once - an op that is deferred already keeps its place. */
static inline void gf_core_defer_once(struct gf_core *core, enum gf_phase phase, struct gf_op *op)
{
    if (!gf_op_is_deferred(op))
        gf_core_defer(core, phase, op);
}

/* gf_core_defer_cancel - forget a deferred op; not deferred is fine. */
void gf_core_defer_cancel(struct gf_core *core, struct gf_op *op);

/* gf_core_hurry - for a millisecond, the core wakes for each result instead of waiting for several.
 * For messages that travel with locks: whoever waits for those would wait for every delay, too. */
static inline void gf_core_hurry(struct gf_core *core)
{
    core->hurry_until_ns = core->now_ns + 1000000u;
}
