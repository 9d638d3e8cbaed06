/* A driver's thread for tasks. Tasks run in order, on no core, and each after some delay. */
#include "sim/driver_sim_op.h"

#define SLOW_NS (8 * SIM_MS) /* a handshake with a large key */

static void next_schedule(struct sim_driver *driver)
{
    struct sim_world *world = driver->world;

    if (!gf_list_empty(&driver->tasks) && !sim_is_scheduled(&driver->tasks_event))
        sim_schedule(world, &driver->tasks_event,
                     sim_one_in(world, 8) ? sim_size(world, SLOW_NS) : sim_delay(world));
}

static void next_run(struct sim_event *event)
{
    struct sim_driver *driver = gf_container(event, struct sim_driver, tasks_event);
    struct gf_link *link = gf_list_pop_front(&driver->tasks);
    struct gf_task_op *op = gf_container(link, struct gf_task_op, op.link);

    op->run(op);
    op->op.result = GF_OK;
    sim_op_ready(driver, &op->op);
    next_schedule(driver);
}

void sim_driver_task_start(struct gf_driver *base, struct gf_task_op *op)
{
    struct sim_driver *driver = sim_driver_of(base);
    struct gf_memory_account *account = sim_driver_enter(driver);

    sim_op_start(driver, &op->op, SIM_OP_TASK, -1);
    gf_list_push_back(&driver->tasks, &op->op.link);
    driver->tasks_event.fire = next_run;
    next_schedule(driver);
    sim_driver_leave(account);
}
