/* When the node crashes, and how it comes back. */
#include "sim/outage.h"

#include <string.h>

#include "sim/fill.h"
#include "sim/kind.h"
#include "sim/rewrite.h"
#include "sim/stubs.h"
#include "sim/twins.h"

#define CRASHES_MAX 6
#define STEPS_MAX 12000       /* of the world, between two */
#define WRITES_MAX 200        /* ... of the disk           */
#define SLICES_MAX 200        /* ... in which a command pauses */
#define MIDWAY_MAX 600        /* ... or a partition is half written */
#define DOWN_NS (200 * SIM_S) /* clients that rest for long must notice, too */
#define REFUSED_NS SIM_S /* until a process ends that could not write, stalls of its cores apart */

/* The next one: at a step of the world, or of the disk, where it hurts. */
static void outage_draw(struct sim_outages *outages)
{
    struct sim_world *world = outages->world;
    struct sim_disk *disk = &outages->node->machine.disk;

    outages->at_step = 0;
    outages->in_slices = 0;
    outages->in_rewrite = 0;
    disk->crash_at = 0;
    disk->error_at = 0;
    if (outages->left == 0)
        return;
    if (world->kind.cold && sim_one_in(world, 3))
        sim_cold_disk_spoil(&outages->node->machine.cold);
    if (world->kind.rewrites && !sim_one_in(world, 4)) {
        outages->in_rewrite = (uint32_t)(outages->left % 2 * sim_size(world, MIDWAY_MAX));
        outages->at_step =
            world->steps + sim_size(world, outages->in_rewrite ? MIDWAY_MAX : 2 * STEPS_MAX);
        return;
    }
    switch (sim_below(world, 5)) {
    case 0:
    case 1:
        disk->crash_at = disk->steps + sim_size(world, WRITES_MAX);
        disk->crash_is_power = sim_one_in(world, 2);
        break;
    case 2:
        disk->error_at = disk->steps + sim_size(world, WRITES_MAX);
        break;
    case 3:
        if (world->kind.slices)
            outages->in_slices = 1 + (uint32_t)sim_size(world, SLICES_MAX);
        break;
    default:
        break;
    }
    outages->at_step = world->steps + sim_size(world, STEPS_MAX);
}

static void outage_cut(struct sim_outages *outages)
{
    if (!outages->down)
        sim_workload_cut(outages->workload);
    outages->down = true;
    outages->down_ns = outages->world->now_ns;
}

/* The process ends, if it has not, and the next one starts. */
static void outage_begin(struct sim_outages *outages)
{
    sim_node_crash(outages->node, sim_one_in(outages->world, 2));
    outage_cut(outages);
    outages->stopping = false;
    outages->count++;
    do {
        outages->left -= outages->left > 0;
        outage_draw(outages);
        sim_kind_draw_again(outages->world, outages->settings);
    } while (!sim_node_start(outages->node, outages->settings));
}

/* It found no room to move its data to other cores, and says so: then somebody makes some. Any
 * other start must do without. */
static bool outage_is_full(const struct sim_outages *outages)
{
    if (sim_node_is_serving(outages->node) || outages->node->server.former.cores_count == 0 ||
        !sim_fill_was_full(outages->world, outages->world->now_ns) ||
        !strstr(outages->node->said, "no space left on the disk"))
        return false;
    outages->node->machine.disk.size_max = UINT64_MAX;
    return true;
}

/* A process that ends itself had a reason. */
static void outage_expected(struct sim_outages *outages)
{
    const struct sim_machine *machine = &outages->node->machine;

    if (!machine->disk.dead && !machine->disk.refused && !outage_is_full(outages) &&
        !sim_stubs_have_ended(outages->node))
        sim_fail(outages->world, "the server has ended: %s", outages->node->said);
}

/* Whoever was refused a write must not go on. */
static void refused_follow(struct sim_outages *outages)
{
    const struct sim_world *world = outages->world;

    if (!outages->node->machine.disk.refused)
        outages->error_ns = 0;
    else if (outages->error_ns == 0)
        outages->error_ns = world->now_ns;
    else if (world->now_ns > outages->error_ns + REFUSED_NS + 10 * world->climate.stall_max_ns)
        sim_fail(outages->world, "the server goes on after a write has failed");
}

/* An outage waits for the middle of a rewrite. */
static void rewrite_follow(struct sim_outages *outages)
{
    if (sim_rewrites_are_midway(outages->node))
        outages->in_rewrite--;
    else if (atomic_load(&outages->node->server.saving) == 0)
        sim_rewrites_save(outages->node);
}

/* The step has come; or, from then on, enough of them in the middle of some command. */
static bool outage_is_due(struct sim_outages *outages)
{
    if (outages->at_step == 0 || outages->world->steps < outages->at_step)
        return false;
    if (outages->in_slices > 0 && sim_node_is_slicing(outages->node))
        outages->in_slices--;
    if (outages->in_rewrite > 0 && !outages->down)
        rewrite_follow(outages);
    return outages->in_slices == 0 && outages->in_rewrite == 0;
}

/* Its time has come: a crash, or SIGTERM. On a full disk a server gives up instead of stopping. */
static void outage_strike(struct sim_outages *outages)
{
    struct sim_world *world = outages->world;

    if (!world->kind.rewrites || world->kind.fills || outages->down || sim_one_in(world, 2)) {
        outage_begin(outages);
        return;
    }
    outage_cut(outages);
    outages->stopping = true;
    outages->at_step = 0;
    sim_node_stop(outages->node);
}

/* The node serves again: clients go on, or it starts once more first. */
static void outage_end(struct sim_outages *outages)
{
    struct sim_world *world = outages->world;

    sim_twins_check(outages->node);
    if (outages->repeats && sim_node_digest(outages->node) != outages->digest)
        sim_fail(world, "it has started twice, and its keys are not what they were");
    outages->repeats = world->kind.rewrites && outages->left > 0 && sim_one_in(world, 8);
    if (outages->repeats) {
        outages->digest = sim_node_digest(outages->node);
        outage_begin(outages);
        return;
    }
    sim_workload_resume(outages->workload);
    outages->down = false;
}

void sim_outages_follow(struct sim_outages *outages)
{
    struct sim_node *node = outages->node;

    refused_follow(outages);
    if (node->machine.ended)
        outage_expected(outages);
    if (node->machine.ended || node->machine.disk.dead ||
        (outages->stopping && sim_node_has_stopped(node))) {
        outage_begin(outages);
    } else if (outage_is_due(outages)) {
        outage_strike(outages);
    } else if (outages->down && !outages->stopping && sim_node_is_serving(node) &&
               sim_workload_is_cut(outages->workload)) {
        outage_end(outages);
    } else if (outages->down && outages->world->now_ns > outages->down_ns + DOWN_NS) {
        sim_fail(outages->world, "the node does not come back: %s", node->said);
    }
}

bool sim_outages_end(struct sim_outages *outages)
{
    struct sim_disk *disk = &outages->node->machine.disk;

    outages->left = 0;
    outages->at_step = 0;
    disk->crash_at = 0;
    disk->error_at = 0;
    sim_cold_disk_heal(&outages->node->machine.cold);
    if (outages->world->kind.crashes && outages->node->machine.cold.spoiled_count > 0)
        outage_begin(outages); /* or a value that was read ahead could end it later */
    return !outages->down && !disk->refused;
}

void sim_outages_init(struct sim_outages *outages, struct sim_workload *workload,
                      struct gf_settings *settings)
{
    *outages = (struct sim_outages){.world = workload->world,
                                    .node = workload->node,
                                    .workload = workload,
                                    .settings = settings};
    if (!workload->world->kind.crashes)
        return;
    outages->left = 1 + (uint32_t)sim_below(workload->world, CRASHES_MAX);
    if (workload->world->kind.rewrites)
        outages->left += 2 * CRASHES_MAX;
    outage_draw(outages);
}
