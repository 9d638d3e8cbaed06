/* Making the disk full, and not. */
#include "sim/fill.h"

#include "raft/journal.h"
#include "shards/worker.h"

#define SEGMENTS_MAX 3 /* that there is still room for */
#define PHASE_MAX_NS (200 * SIM_MS)
#define RESERVE_PART 8u           /* of a segment: see shards/storage/log/durable.c */
#define NOTICED_NS (400 * SIM_MS) /* until the server has seen it, stalls of its cores apart */
#define SEEN_NS (100 * SIM_MS)    /* ... and clients have */

static void fill_fire(struct sim_event *event)
{
    struct sim_fill *fill = gf_container(event, struct sim_fill, event);
    struct sim_world *world = fill->node->world;
    struct sim_disk *disk = &fill->node->machine.disk;
    uint64_t room = sim_below(world, SEGMENTS_MAX * (uint64_t)world->kind.segment_size);

    if (sim_one_in(world, 3))
        room = 0;
    disk->size_max = sim_one_in(world, 3) ? UINT64_MAX : disk->size + room;
    sim_note(world, "disk has room", (int64_t)room, disk->size_max == UINT64_MAX);
    sim_schedule(world, event, sim_size(world, PHASE_MAX_NS));
}

void sim_fill_start(struct sim_fill *fill, struct sim_node *node)
{
    *fill = (struct sim_fill){.node = node, .event = {.fire = fill_fire, .idle = true}};
    node->machine.disk.copies = sim_one_in(node->world, 2);
    sim_schedule(node->world, &fill->event, sim_size(node->world, PHASE_MAX_NS));
}

static uint64_t noticed_ns(const struct sim_world *world)
{
    return NOTICED_NS + 10 * world->climate.stall_max_ns;
}

bool sim_fill_end(struct sim_fill *fill)
{
    struct sim_world *world = fill->node ? fill->node->world : NULL;

    if (!world)
        return true;
    if (fill->end_ns == 0) {
        fill->end_ns = world->now_ns;
        sim_cancel(world, &fill->event);
        fill->node->machine.disk.size_max = UINT64_MAX;
    }
    return world->now_ns > fill->end_ns + noticed_ns(world) + SEEN_NS;
}

void sim_fill_follow(const struct sim_fill *fill)
{
    if (!fill->node)
        return;
    for (uint16_t core = 0; core < fill->node->server.cores_count; core++) {
        const struct gf_durable *durable = &fill->node->server.workers[core].durable;

        if (durable->disk[GF_DISK_FULL] && fill->node->machine.disk.size_max != UINT64_MAX)
            fill->node->world->full_ns = fill->node->world->now_ns; /* only the reserve is left */
        if (durable->open && /* others may still read their logs */
            gf_journal_room(durable->journal) < fill->node->world->kind.segment_size / RESERVE_PART)
            fill->node->world->short_ns = fill->node->world->now_ns;
    }
}

bool sim_fill_was_full(const struct sim_world *world, uint64_t since_ns)
{
    return world->full_ns != 0 && since_ns <= world->full_ns + noticed_ns(world);
}

bool sim_fill_was_short(const struct sim_world *world, uint64_t since_ns)
{
    return world->short_ns != 0 && since_ns <= world->short_ns + noticed_ns(world);
}
