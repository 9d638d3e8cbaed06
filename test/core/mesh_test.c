/* The mesh: full rings, batches, and wake-ups that are never lost. */
#include <criterion/criterion.h>
#include <stdatomic.h>
#include <string.h>

#include "core/core.h"
#include "core/error.h"
#include "core/list.h"
#include "core/thread.h"
#include "core/visit.h"

#define MANY (3 * GF_MESH_PLACES)
#define ROUNDS 3000 /* hops of one message, each of which may have to wake a sleeper */

typedef int driver_create(const struct gf_driver_options *options, struct gf_driver **ret_driver);

static const struct gf_driver_options options = {
    .recv_buffer_size = 4096, .recv_buffer_count = 16, .queue_size = 64, .backlog = 16};

TestSuite(mesh, .timeout = 60);

/* ---- Two cores turned by one thread ---- */

struct pair {
    struct gf_core cores[2];
    struct gf_core *peers[2];
    struct gf_message messages[MANY];
    struct gf_message *got[2 * MANY]; /* on either core, in order */
    uint32_t got_count;
    uint32_t batch_max;
};

static struct pair pair;

static void pair_received(struct gf_core *core, struct gf_message **messages, uint32_t count)
{
    gf_core_assert_here(core->id);
    if (count > pair.batch_max)
        pair.batch_max = count;
    for (uint32_t i = 0; i < count; i++) {
        pair.got[pair.got_count++] = messages[i];
        if (messages[i]->home != core->id)
            gf_mesh_return(core, messages[i]);
    }
}

static void pair_start(void)
{
    for (uint16_t i = 0; i < 2; i++) {
        pair.peers[i] = &pair.cores[i];
        gf_core_init(&pair.cores[i], i, 2, pair.peers);
        cr_assert_eq(gf_driver_epoll_create(&options, &pair.cores[i].driver), GF_OK);
        pair.cores[i].receive = pair_received;
    }
    gf_core_enter(&pair.cores[0]);
}

static void pair_turn(uint16_t id)
{
    gf_core_enter(&pair.cores[id]);
    gf_core_turn(&pair.cores[id], false);
    gf_core_enter(&pair.cores[0]);
}

static void pair_send(uint32_t index, bool may_visit)
{
    pair.messages[index] = (struct gf_message){.to = 1, .may_visit = may_visit};
    gf_mesh_post(&pair.cores[0], &pair.messages[index]);
}

static void pair_stop(void)
{
    gf_core_enter(NULL);
    gf_core_deinit(&pair.cores[0]);
    gf_core_deinit(&pair.cores[1]);
}

Test(mesh, keeps_the_order_of_more_messages_than_its_rings_hold)
{
    uint32_t arrived = 0, returned = 0;
    static bool has_arrived[MANY];

    pair_start();
    for (uint32_t i = 0; i < MANY - 1; i++)
        pair_send(i, false);
    pair_turn(0);
    cr_assert_not(gf_mesh_is_flushed(&pair.cores[0]));
    cr_assert_not(gf_mesh_sleep(&pair.cores[0]));
    pair_turn(1);
    cr_assert_eq(pair.got_count, GF_MESH_PLACES);
    cr_assert_eq(pair.batch_max, 64);
    pair_send(MANY - 1, false); /* the ring has room, but others are waiting */
    for (int i = 0; i < 4; i++) {
        pair_turn(0);
        pair_turn(1);
    }
    cr_assert_eq(pair.got_count, 2 * MANY);
    for (uint32_t i = 0; i < pair.got_count; i++) {
        uint32_t index = (uint32_t)(pair.got[i] - pair.messages);

        cr_assert_eq(index, has_arrived[index] ? returned++ : arrived++);
        has_arrived[index] = true;
    }
    cr_assert(gf_mesh_sleep(&pair.cores[0]));
    cr_assert(gf_mesh_sleep(&pair.cores[1]));
    pair_stop();
}

Test(mesh, shows_a_post_to_the_peer_only_in_rings_out)
{
    pair_start();
    pair_send(0, false);
    pair_turn(1);
    cr_assert_eq(pair.got_count, 0);
    pair_turn(0);
    pair_turn(1);
    cr_assert_eq(pair.got_count, 1);
    cr_assert_eq(pair.messages[0].home, 0);
    pair_turn(0);
    cr_assert_eq(pair.got_count, 2);
    pair_stop();
}

/* ---- Visits ---- */

static void (*on_visit)(struct gf_core *core);

static void visit_received(struct gf_core *core, struct gf_message **messages, uint32_t count)
{
    if (core->id == 1 && on_visit)
        on_visit(core);
    pair_received(core, messages, count);
}

/* Core 1 is as if its thread waited in the kernel, for a second. */
static void pair_start_asleep(void)
{
    pair_start();
    pair.cores[0].visit_count_max = 2;
    pair.cores[1].receive = visit_received;
    pair.cores[1].sleeps_until_ns = gf_core_clock_ns(&pair.cores[1]) + 1000000000u;
    cr_assert(gf_mesh_sleep(&pair.cores[1]));
    gf_visits_open(&pair.cores[1]);
}

/* Posts so many messages, and turns core 0. Returns whether core 1 has been woken. */
static bool pair_post(uint32_t count, bool may_visit)
{
    for (uint32_t i = 0; i < count; i++)
        pair_send(i, may_visit);
    pair_turn(0);
    return !gf_mesh_claim(&pair.cores[1]);
}

Test(mesh, a_visit_brings_the_answers_within_the_turn)
{
    pair_start_asleep();
    cr_assert_not(pair_post(2, true));
    cr_assert_eq(pair.got_count, 4);
    pair_stop();
}

Test(mesh, wakes_for_a_message_that_allows_no_visit)
{
    pair_start_asleep();
    cr_assert(pair_post(1, false));
    cr_assert_eq(pair.got_count, 0);
    pair_stop();
}

Test(mesh, wakes_for_many_messages)
{
    pair_start_asleep();
    cr_assert(pair_post(3, true));
    cr_assert_eq(pair.got_count, 0);
    pair_stop();
}

static struct gf_timer early;
static struct gf_op closing;
static bool is_closed;

static void early_fired(struct gf_timer *timer)
{
    (void)timer;
}

static void timer_begin(struct gf_core *core)
{
    early.fired = early_fired;
    gf_timer_start(core, &early, 1000);
}

/* Its thread would sleep through that. */
Test(mesh, a_visit_wakes_the_peer_for_an_earlier_timer)
{
    pair_start_asleep();
    on_visit = timer_begin;
    cr_assert(pair_post(1, true));
    cr_assert_eq(pair.got_count, 2);
    gf_core_enter(&pair.cores[1]);
    gf_timer_stop(&pair.cores[1], &early);
    pair_stop();
}

static void closing_done(struct gf_op *op, int result)
{
    (void)op;
    is_closed = result == GF_OK;
}

static void close_begin(struct gf_core *core)
{
    closing.done = closing_done;
    core->driver->ops->close(core->driver, closing.handle, true, &closing);
}

/* Only the owner's thread may use an io_uring. */
Test(mesh, an_operation_of_a_visit_is_started_by_the_owner)
{
    struct gf_driver *driver;

    pair_start_asleep();
    driver = pair.cores[1].driver;
    closing.handle = driver->ops->listen(driver, "127.0.0.1", 0, GF_LISTEN_ALONE);
    on_visit = close_begin;
    cr_assert(pair_post(1, true));
    cr_assert_eq(closing.state, 0);
    for (uint32_t turn = 0; turn < 3; turn++)
        pair_turn(1);
    cr_assert(is_closed);
    pair_stop();
}

/* ---- Cores on threads of their own, asleep most of the time ---- */

#define PARTY_CORES 3

struct hop {
    struct gf_message message;
    uint32_t rounds; /* how often it came home; the home core's */
};

/* Every core sends a message of its own to every other one, ROUNDS times there and back. Who is
 * through tells core 0; when all are, core 0 says goodbye to all, and everyone stops. */
struct party {
    struct gf_core cores[PARTY_CORES];
    struct gf_core *peers[PARTY_CORES];
    struct gf_thread threads[PARTY_CORES];
    struct hop hops[PARTY_CORES][PARTY_CORES]; /* by home and destination */
    uint32_t hops_through[PARTY_CORES];        /* by home; the home core's */
    struct gf_message finished[PARTY_CORES];
    struct gf_message goodbyes[PARTY_CORES];
    uint32_t cores_through; /* core 0's */
    struct gf_op begin[PARTY_CORES];
    driver_create *create;
};

static bool party_visits;

static struct party party;

static void party_post(struct gf_core *core, uint16_t to, struct gf_message *message)
{
    *message = (struct gf_message){.home = core->id, .to = to, .may_visit = party_visits};
    gf_mesh_post(core, message);
}

static void party_begin(struct gf_op *op, int result)
{
    struct gf_core *core = gf_core_here();

    (void)op;
    (void)result;
    for (uint16_t to = 0; to < PARTY_CORES; to++)
        if (to != core->id)
            party_post(core, to, &party.hops[core->id][to].message);
}

static int party_start(struct gf_core *core, void *context)
{
    (void)context;
    party.begin[core->id].done = party_begin;
    gf_core_defer(core, GF_PHASE_WORK, &party.begin[core->id]);
    return party.create(&options, &core->driver);
}

static void party_core_through(struct gf_core *core)
{
    if (++party.cores_through < PARTY_CORES)
        return;
    for (uint16_t to = 1; to < PARTY_CORES; to++)
        party_post(core, to, &party.goodbyes[to]);
    gf_core_stop(core);
}

static void party_hop_home(struct gf_core *core, struct hop *hop)
{
    struct gf_message *finished = &party.finished[core->id];

    if (++hop->rounds < ROUNDS) {
        party_post(core, (uint16_t)(hop - party.hops[core->id]), &hop->message);
        return;
    }
    if (++party.hops_through[core->id] < PARTY_CORES - 1)
        return;
    if (core->id == 0)
        party_core_through(core);
    else
        party_post(core, 0, finished);
}

static void party_received(struct gf_core *core, struct gf_message **messages, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        struct gf_message *message = messages[i];

        if (message == &party.goodbyes[core->id])
            gf_core_stop(core);
        else if (message == &party.finished[message->home])
            party_core_through(core);
        else if (message->home == core->id)
            party_hop_home(core, gf_container(message, struct hop, message));
        else
            gf_mesh_return(core, message);
    }
}

static void party_run(driver_create *create)
{
    uint64_t turns = 0;

    memset(&party, 0, sizeof(party));
    party.create = create;
    for (uint16_t i = 0; i < PARTY_CORES; i++) {
        party.peers[i] = &party.cores[i];
        cr_assert_eq(gf_core_init(&party.cores[i], i, PARTY_CORES, party.peers), GF_OK);
        party.cores[i].receive = party_received;
        party.cores[i].visit_count_max = party_visits ? UINT32_MAX : 0;
        party.threads[i] = (struct gf_thread){.core = &party.cores[i], .start = party_start};
    }
    cr_assert_eq(gf_threads_start(party.threads, PARTY_CORES), GF_OK);
    gf_threads_join(party.threads, PARTY_CORES); /* a lost wake-up ends in the suite's timeout */

    for (uint16_t i = 0; i < PARTY_CORES; i++) {
        for (uint16_t to = 0; to < PARTY_CORES; to++)
            cr_assert_eq(party.hops[i][to].rounds, i == to ? 0 : ROUNDS);
        turns += party.cores[i].turns;
    }
    cr_assert_leq(turns, 20ull * ROUNDS * PARTY_CORES, "cores sleep, they do not spin");
    for (uint16_t i = 0; i < PARTY_CORES; i++)
        gf_core_deinit(&party.cores[i]);
}

Test(mesh, loses_no_wake_up_between_sleeping_cores_on_epoll)
{
    party_run(gf_driver_epoll_create);
}

Test(mesh, loses_no_wake_up_between_cores_that_visit_each_other)
{
    party_visits = true;
    party_run(gf_driver_epoll_create);
}

Test(mesh, loses_no_wake_up_between_sleeping_cores_on_io_uring)
{
    struct gf_driver *driver;

    if (gf_driver_uring_create(&options, &driver) == GF_EUNSUPPORTED)
        cr_skip_test("the kernel refuses io_uring");
    driver->ops->destroy(driver);
    party_run(gf_driver_uring_create);
}

/* One core on each driver: wakes go through the eventfds. */
static _Atomic bool mixed_toggle;

static int mixed_create(const struct gf_driver_options *mixed_options,
                        struct gf_driver **ret_driver)
{
    bool uring = atomic_exchange(&mixed_toggle, true);

    if (uring && gf_driver_uring_create(mixed_options, ret_driver) == GF_OK)
        return GF_OK;
    return gf_driver_epoll_create(mixed_options, ret_driver);
}

Test(mesh, loses_no_wake_up_between_cores_on_different_drivers)
{
    party_run(mixed_create);
}
