/* One core of the machine: the turn, as named phases. */
#include "core/core.h"

#include <stddef.h>

#include "core/multicast.h"
#include "core/visit.h"

/* See core_coalesce: less is not worth the kernel's timer, more would be noticed by clients. */
#define COALESCE_NS_MIN 20000
#define COALESCE_NS_MAX 60000
#define COALESCE_NS_SPREAD 100000

#define CLOCKS_READING_MAX_NS 50000u /* more, and the thread was interrupted */

/* Answers that a visit has brought are handled in the same turn, and may lead to more visits. */
#define ROUNDS_MAX 64u
#define ROUNDS_NS 200000u /* no further round begins after that */

int gf_core_init(struct gf_core *core, uint16_t id, uint16_t count, struct gf_core **peers)
{
    GF_ASSERT(count > 0);
    GF_ASSERT(count <= GF_CORES_MAX);
    GF_ASSERT(id < count);

    *core = (struct gf_core){.id = id, .count = count, .peers = peers};
    for (int phase = 0; phase < GF_PHASES_COUNT; phase++)
        gf_list_init(&core->deferred[phase]);
    core->mesh = gf_mesh_create(count);
    core->timers = gf_timers_create();
    core->visits = gf_visits_create();
    core->multicasts = gf_multicasts_create(count);
    return GF_OK;
}

void gf_core_deinit(struct gf_core *core)
{
    if (core->driver)
        core->driver->ops->destroy(core->driver);
    gf_mesh_destroy(core->mesh);
    gf_timers_destroy(core->timers);
    gf_visits_destroy(core->visits);
    gf_multicasts_destroy(core->multicasts);
    core->multicasts = NULL;
    core->visits = NULL;
    core->driver = NULL;
    core->mesh = NULL;
    core->timers = NULL;
}

static bool core_has_deferred(const struct gf_core *core)
{
    for (int phase = 0; phase < GF_PHASES_COUNT; phase++)
        if (!gf_list_empty(&core->deferred[phase]))
            return true;
    return false;
}

/* The system's clock is read before the monotonic one: an interruption between the two then leaves
 * the node's clock behind, which the next turn corrects, and never ahead. */
__attribute__((noinline)) static void core_follow_system(struct gf_core *core)
{
    uint64_t system_us = core->driver->ops->wall_us(core->driver);
    uint64_t now_ns = gf_core_clock_ns(core);

    if (now_ns - core->now_ns < CLOCKS_READING_MAX_NS)
        core->follow_ns = now_ns + GF_CLOCK_FOLLOW_NS;
    core->now_ns = now_ns;
    gf_clock_raise(gf_core_node_clock(core), now_ns, system_us);
}

void gf_core_read_clocks(struct gf_core *core)
{
    core->now_ns = gf_core_clock_ns(core);
    if (core->now_ns >= core->follow_ns)
        core_follow_system(core);
    core->wall_us = gf_clock_read_us(gf_core_node_clock(core), core->now_ns);
    gf_multicast_note_time(core);
}

void gf_core_raise_clock(struct gf_core *core, uint64_t floor_us)
{
    gf_core_assert_here(core->id);
    gf_clock_raise(gf_core_node_clock(core), core->now_ns, floor_us);
    core->wall_us = gf_clock_read_us(gf_core_node_clock(core), core->now_ns);
    gf_multicast_note_time(core);
}

/* A multicast with an earlier time has its parts in the rings by now. */
void gf_core_raise_clock_soon(struct gf_core *core, uint64_t floor_us)
{
    uint64_t before_us = core->wall_us;

    gf_core_raise_clock(core, floor_us);
    if (!gf_multicast_is_idle(core) && before_us < core->wall_us)
        core->wall_us = before_us;
}

bool gf_core_try_advance(struct gf_core *core)
{
    uint64_t before_us = core->wall_us;

    gf_core_read_clocks(core);
    if (gf_multicast_has_caught_up(core) || before_us / 1000 >= gf_core_now_ms(core))
        return true;
    core->wall_us = before_us;
    return false;
}

/* A multicast runs at the time of its number, so the core takes the new time only afterwards. */
void gf_core_advance(struct gf_core *core)
{
    uint64_t before_us = core->wall_us;
    uint64_t now_us;

    gf_core_read_clocks(core);
    now_us = core->wall_us;
    core->wall_us = before_us < now_us ? before_us : now_us;
    (void)gf_multicast_catch_up(core);
    if (now_us > core->wall_us)
        core->wall_us = now_us;
}

/* The driver's wait is over: from here on everything happens under this turn's clock. */
static void core_awake(void *context)
{
    struct gf_core *core = context;

    core->driver->awake = NULL; /* once per run */
    gf_visits_close(core);
    gf_mesh_awake(core);
    gf_core_advance(core);
}

/* How long this turn may sleep. Deferred work, and messages that are not yet out or not yet in,
 * mean not at all. */
static uint64_t core_timeout(struct gf_core *core, bool may_wait, uint64_t now_ns)
{
    uint64_t deadline_ns;

    if (!may_wait || core->stopping || core_has_deferred(core))
        return 0;
    deadline_ns = gf_timers_deadline(core->timers);
    if (deadline_ns <= now_ns)
        return 0;
    if (!gf_mesh_sleep(core))
        return 0;
    return deadline_ns == UINT64_MAX ? UINT64_MAX : deadline_ns - now_ns;
}

/* Six times as long as the last turn's work took: the kernel's part of it, which is sends and
 * receives for the most, is not measured and is about twice as much. A core that is busy for more
 * than a third of its time gets fewer and bigger turns from it; with less to do turns bring less
 * and less, until this is not worth a timer. Where the owner waits for requests, all may wait.
 *
 * Cores that share the connections each get only a part of the requests, and wake each other. So
 * they need longer for as full a turn. */
static uint64_t core_coalesce(const struct gf_core *core, uint64_t work_ns)
{
    uint64_t coalesce_ns = (core->is_spread ? 16 : 6) * work_ns;
    uint64_t most_ns = core->is_spread ? COALESCE_NS_SPREAD : COALESCE_NS_MAX;

    if (core->hurry_until_ns > core->now_ns)
        return 0;
    if (core->coalesce_until_ns > core->now_ns)
        return COALESCE_NS_MAX;
    if (coalesce_ns < COALESCE_NS_MIN)
        return 0;
    return coalesce_ns < most_ns ? coalesce_ns : most_ns;
}

/* The last turn's, when its wait begins. */
static void core_count_work(struct gf_core *core, uint64_t work_ns)
{
    core->busy_ns += work_ns;
    gf_histogram_record(&core->turn_times, work_ns);
    if (work_ns > core->turn_longest_ns)
        core->turn_longest_ns = work_ns;
}

static uint64_t core_turns(const struct gf_core *core)
{
    return atomic_load_explicit(&core->turns, memory_order_relaxed);
}

static uint32_t core_completions(struct gf_core *core, bool may_wait)
{
    struct gf_driver *driver = core->driver;
    uint64_t before_ns = driver->ops->now_ns(driver);
    uint64_t timeout_ns = core_timeout(core, may_wait, before_ns);
    uint32_t (*run)(struct gf_driver *, uint64_t) = driver->ops->run;
    uint64_t last_ns = core->now_ns;
    uint32_t count;

    /* The first turn's work begins now; what came before was no turn. */
    if (core_turns(core) == 0)
        last_ns = before_ns;
    driver->awake = core_awake;
    driver->awake_context = core;
    driver->coalesce_ns = core_coalesce(core, before_ns - last_ns);
    if (timeout_ns > 0 && core->visit_count_max > 0) {
        core->sleeps_until_ns = gf_timers_deadline(core->timers);
        gf_visits_open(core);
    }
    count = run(driver, timeout_ns);
    if (driver->awake)
        core_awake(core);
    core_count_work(core, before_ns - last_ns);
    return count;
}

static uint32_t core_deferred_run(struct gf_core *core, enum gf_phase phase)
{
    struct gf_list list;
    struct gf_link *link;
    uint32_t count = 0;

    if (gf_list_empty(&core->deferred[phase]))
        return 0;
    /* A list of its own, so that what is deferred meanwhile waits for the next turn. */
    gf_list_init(&list);
    gf_list_splice_back(&list, &core->deferred[phase]);
    while ((link = gf_list_pop_front(&list))) {
        struct gf_op *op = gf_container(link, struct gf_op, link);

        op->done(op, GF_OK);
        count++;
    }
    return count;
}

/* The phases "work" and "rings out". Returns whether it has visited a peer. */
static bool core_work(struct gf_core *core, uint32_t *happened)
{
    *happened += core_deferred_run(core, GF_PHASE_WORK);
    *happened += core_deferred_run(core, GF_PHASE_POST);
    return gf_mesh_flush(core);
}

static void core_count_turn(struct gf_core *core)
{
    atomic_store_explicit(&core->turns, core_turns(core) + 1, memory_order_relaxed);
}

/* A visit has no completions, timers or sends. The peer's thread is needed for any of those. */
static bool core_needs_thread(const struct gf_core *core)
{
    return core->stopping || core_has_deferred(core) || gf_visit_needs_driver(core) ||
           !gf_mesh_is_flushed(core) || gf_timers_deadline(core->timers) < core->sleeps_until_ns;
}

bool gf_core_take(struct gf_core *core, struct gf_core *peer)
{
    if (!gf_visit_begin(core, peer))
        return false;
    if (!gf_multicast_level(core, peer)) {
        gf_visit_end(core, peer);
        return false;
    }
    if (peer->wall_us > core->wall_us)
        core->wall_us = peer->wall_us;
    peer->wall_us = core->wall_us;
    peer->now_ns = peer->now_ns > core->now_ns ? peer->now_ns : core->now_ns;
    return true;
}

void gf_core_give_back(struct gf_core *core, struct gf_core *peer)
{
    bool needs_thread;

    gf_core_enter(peer);
    (void)gf_mesh_flush(peer);
    needs_thread = core_needs_thread(peer);
    gf_core_enter(core);
    gf_visit_end(core, peer);
    if (needs_thread && gf_mesh_claim(peer))
        core->driver->ops->wake(core->driver, peer->driver);
}

bool gf_core_visit(struct gf_core *core, struct gf_core *peer, uint32_t count)
{
    bool sleeps_on;

    if (!gf_visit_begin(core, peer))
        return false;
    gf_core_enter(peer);
    gf_core_advance(peer);
    if (gf_mesh_poll_exactly(peer, core->id, count)) {
        (void)core_work(peer, &(uint32_t){0});
        core_count_turn(peer);
    }
    sleeps_on = !core_needs_thread(peer) && gf_mesh_sleep(peer);
    gf_core_enter(core);
    gf_visit_end(core, peer);
    if (!sleeps_on)
        core->driver->ops->wake(core->driver, peer->driver);
    return true;
}

static void core_follow_visits(struct gf_core *core)
{
    uint64_t end_ns = gf_core_clock_ns(core) + ROUNDS_NS;
    uint32_t rounds = 0, happened = 0;

    do {
        (void)gf_mesh_poll(core);
    } while (core_work(core, &happened) && ++rounds < ROUNDS_MAX &&
             gf_core_clock_ns(core) < end_ns);
}

bool gf_core_turn(struct gf_core *core, bool may_wait)
{
    uint32_t happened;

    gf_core_assert_here(core->id);
    GF_ASSERT(core->driver != NULL);

    happened = !gf_multicast_is_idle(core);
    happened += core_completions(core, may_wait);
    happened += gf_mesh_poll(core);
    happened += gf_timers_fire(core);
    if (core_work(core, &happened))
        core_follow_visits(core);
    happened += core_deferred_run(core, GF_PHASE_SEND);
    if (!gf_list_empty(&core->deferred[GF_PHASE_LAST]))
        happened += core_deferred_run(core, GF_PHASE_LAST);
    core_count_turn(core);
    return happened > 0;
}

void gf_core_run(struct gf_core *core)
{
    while (!core->stopping)
        gf_core_turn(core, true);
    /* What the last turn started (sends, wakes of peers) has not reached the kernel yet. */
    gf_core_turn(core, false);
}

void gf_core_stop(struct gf_core *core)
{
    gf_core_assert_here(core->id);
    core->stopping = true;
}

void gf_core_defer(struct gf_core *core, enum gf_phase phase, struct gf_op *op)
{
    gf_core_assert_here(core->id);
    GF_ASSERT(phase < GF_PHASES_COUNT);
    GF_ASSERT(op->done != NULL);
    gf_list_push_back(&core->deferred[phase], &op->link);
}

void gf_core_defer_cancel(struct gf_core *core, struct gf_op *op)
{
    gf_core_assert_here(core->id);
    if (gf_op_is_deferred(op))
        gf_list_remove(&op->link);
}
