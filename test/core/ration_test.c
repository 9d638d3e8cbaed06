/* How many tasks a turn runs, by a clock that only the test moves. */
#include <criterion/criterion.h>

#include "core/core.h"
#include "core/ration.h"

#define TASKS_COUNT 20
#define TASK_NS UINT64_C(400000)

static struct gf_core core;
static struct gf_core *peers[1] = {&core};
static struct gf_ration ration;
static struct gf_task_op tasks[TASKS_COUNT];
static uint64_t clock_ns;
static uint32_t done_count;

static uint64_t clock_read(struct gf_driver *driver)
{
    (void)driver;
    return clock_ns;
}

static uint32_t driver_run(struct gf_driver *driver, uint64_t timeout_ns)
{
    (void)driver;
    (void)timeout_ns;
    return 0;
}

static void task_run(struct gf_task_op *task)
{
    cr_assert_eq(task, &tasks[done_count], "out of order");
    clock_ns += TASK_NS;
}

static void task_done(struct gf_op *op, int result)
{
    cr_assert_eq(op, &tasks[done_count].op);
    cr_assert_eq(result, GF_OK);
    done_count++;
}

static void setup(void)
{
    static const struct gf_driver_ops ops = {
        .now_ns = clock_read, .wall_us = clock_read, .run = driver_run};
    static struct gf_driver driver = {.ops = &ops};

    cr_assert_eq(gf_core_init(&core, 0, 1, peers), GF_OK);
    core.driver = &driver;
    gf_core_enter(&core);
    gf_ration_init(&ration);
    for (int i = 0; i < TASKS_COUNT; i++)
        tasks[i] = (struct gf_task_op){.op.done = task_done, .run = task_run};
}

static void teardown(void)
{
    gf_core_enter(NULL);
    core.driver = NULL;
    gf_core_deinit(&core);
}

TestSuite(ration, .init = setup, .fini = teardown);

/* Returns how many tasks ran. */
static uint32_t turn_after(uint64_t other_ns)
{
    uint32_t before = done_count;

    clock_ns += other_ns;
    gf_core_turn(&core, false);
    return done_count - before;
}

Test(ration, gives_a_burst_as_much_time_as_other_work_takes)
{
    cr_expect_eq(turn_after(100 * TASK_NS), 0);
    for (int i = 0; i < TASKS_COUNT; i++)
        gf_ration_push(&ration, &tasks[i]);
    cr_expect_eq(turn_after(0), 1);
    cr_expect_eq(turn_after(5 * TASK_NS), 5);
    cr_expect_eq(turn_after(TASK_NS / 10), 1);
    cr_expect_eq(turn_after(100 * TASK_NS), TASKS_COUNT - 7);
    cr_expect_not(gf_core_turn(&core, false));
}

static void first_done(struct gf_op *op, int result)
{
    task_done(op, result);
    gf_ration_push(&ration, &tasks[1]);
}

Test(ration, takes_a_task_from_the_end_of_another)
{
    tasks[0].op.done = first_done;
    gf_ration_push(&ration, &tasks[0]);
    cr_expect_eq(turn_after(5 * TASK_NS), 2);
    cr_expect_not(gf_core_turn(&core, false));
}
