/* Calls to every core, and messages that wait for room in a ring. */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "shards/storage/log/fanout.h"
#include "support/node_fixture.h"

#define CORES 3

static struct node node;

static void setup(void)
{
    node_start(&node, CORES, NULL);
}

static void teardown(void)
{
    node_end(&node);
}

TestSuite(fanout, .init = setup, .fini = teardown, .timeout = 60);

struct counted {
    struct gf_fanout fanout;
    uint32_t ran[CORES];
    uint32_t done;
};

static void count_core(struct gf_worker *worker, struct gf_fanout *fanout)
{
    gf_core_assert_here(worker->core->id);
    gf_container(fanout, struct counted, fanout)->ran[worker->core->id]++;
}

static void count_done(struct gf_worker *worker, struct gf_fanout *fanout)
{
    struct counted *counted = gf_container(fanout, struct counted, fanout);

    cr_assert_eq(worker, fanout->home);
    for (uint16_t core = 0; core < CORES; core++)
        cr_assert_eq(counted->ran[core], 1);
    counted->done++;
}

Test(fanout, runs_once_on_every_core_and_then_ends_at_home)
{
    struct counted counted = {.fanout = {.on_core = count_core, .done = count_done}};

    gf_fanout_start(node_enter(&node, 1), &counted.fanout);
    cr_assert_eq(counted.ran[1], 0, "nothing runs inside the fanout");
    for (int i = 0; i < 3; i++)
        node_turn(&node, 1);
    cr_assert_eq(counted.ran[1], 1);
    cr_assert_eq(counted.done, 0);
    node_turn(&node, 0);
    node_turn(&node, 1);
    cr_assert_eq(counted.done, 0, "core 2 has not answered");
    node_turn(&node, 2);
    node_turn(&node, 1);
    cr_assert_eq(counted.done, 1);
}

/* More calls than a ring has places. */
Test(fanout, waits_for_room)
{
    enum { COUNT = GF_MESH_PLACES + 500 };
    struct counted *many = calloc(COUNT, sizeof(*many));
    struct gf_worker *worker = node_enter(&node, 0);

    for (uint32_t i = 0; i < COUNT; i++) {
        many[i].fanout = (struct gf_fanout){.on_core = count_core, .done = count_done};
        gf_fanout_start(worker, &many[i].fanout);
    }
    node_turn(&node, 0);
    cr_assert_not(gf_mesh_is_flushed(worker->core));
    node_turn_all(&node, 10);
    cr_assert(gf_mesh_is_flushed(worker->core));
    for (uint32_t i = 0; i < COUNT; i++)
        cr_assert_eq(many[i].done, 1);
    free(many);
}

/* One core takes nothing: what is for the other goes out all the same. */
Test(fanout, a_full_core_does_not_hold_up_another)
{
    enum { COUNT = GF_MESH_PLACES + 10 };
    struct counted *many = calloc(COUNT, sizeof(*many));
    struct gf_worker *worker = node_enter(&node, 0);

    for (uint32_t i = 0; i < COUNT; i++) {
        many[i].fanout = (struct gf_fanout){.on_core = count_core, .done = count_done};
        gf_fanout_start(worker, &many[i].fanout);
    }
    for (int i = 0; i < 10; i++) {
        node_turn(&node, 0);
        node_turn(&node, 2);
    }
    cr_assert_eq(many[COUNT - 1].ran[2], 1);
    cr_assert_eq(many[COUNT - 1].ran[1], 0);
    node_turn_all(&node, 10);
    cr_assert_eq(many[COUNT - 1].done, 1);
    free(many);
}
