/* Measures one node's room, and compares that of all. See room.h. */
#include "shards/nodes/room.h"

#include "shards/log/compact_reserve.h"
#include "shards/memory/eviction.h"
#include "shards/memory/shortage.h"
#include "shards/placement/planner.h"
#include "shards/server.h"
#include "shards/worker.h"

#define DISK_PER_DATA 3 /* the log, its rewrite, and deletions (log/compact_reserve.h) */
#define MARGIN_PART 16u /* of what a node can hold: it is left for its clients' writes */

struct gf_node_room gf_node_room_measure(struct gf_worker *worker)
{
    int64_t data_size = gf_server_memory_of(worker->server, GF_MEMORY_DATA);
    bool has_copies = worker->durable.serving != NULL;
    int64_t headroom = has_copies && worker->durable.open ? gf_compact_headroom(worker) : 0;
    struct gf_node_room room = {
        .data_size = data_size > 0 ? (uint64_t)data_size : 0,
        .disk_size = headroom > 0 ? (uint64_t)headroom / DISK_PER_DATA : 0,
        .is_limited = worker->settings.maxmemory != 0 &&
                      (has_copies ? !gf_eviction_takes_all(worker)
                                  : worker->settings.maxmemory_policy == GF_NOEVICTION),
    };

    if (room.is_limited)
        room.free_size = gf_maxmemory_free_size(worker) + gf_shortage_evictable_size(worker);
    return room;
}

/* ---- without copies -------------------------------------------------------------------------- */

/* The planner shares out evenly, so each node that stays gets an equal part of the keys that go. */
static bool keys_fit(const struct gf_node_room *rooms, const struct gf_cluster_map *map,
                     uint16_t drained)
{
    uint64_t size = 0, free_size = UINT64_MAX;
    uint32_t takers_count = 0;

    for (uint16_t i = 0; i < map->nodes_count; i++) {
        if (i == drained || !gf_map_node_takes(&map->nodes[i])) {
            size += gf_cluster_map_owned(map, i) > 0 ? rooms[i].data_size : 0;
            continue;
        }
        takers_count++;
        if (rooms[i].is_limited && rooms[i].free_size < free_size)
            free_size = rooms[i].free_size;
    }
    return takers_count > 0 && size / takers_count <= free_size;
}

/* ---- with copies ----------------------------------------------------------------------------- */

/* Bytes of one copy, on the nodes that have told their size; at least 1. */
static uint64_t mean_size(const struct gf_node_room *rooms, const struct gf_cluster_map *map)
{
    uint64_t size = 0, count = 0;

    for (uint16_t i = 0; i < map->nodes_count; i++)
        size += map->nodes[i].life != 0 ? rooms[i].data_size : 0;
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        const struct gf_map_copies *copies = &map->partitions[id].copies;

        for (uint32_t i = 0; i < copies->count; i++)
            count +=
                map->nodes[copies->nodes[i]].life != 0 && rooms[copies->nodes[i]].data_size > 0;
    }
    return 1 + (count > 0 ? size / count : 0);
}

/* How many copies of `size` bytes a node gets before it is tight. The planner may give it
 * GF_MOVES_IN_MAX at once. */
static uint64_t copies_count(uint64_t data_size, uint64_t free_size, uint64_t size)
{
    uint64_t margin = data_size / MARGIN_PART + free_size / MARGIN_PART;
    uint64_t count = free_size > margin ? (free_size - margin) / size : 0;

    return count >= GF_MOVES_IN_MAX ? count - (GF_MOVES_IN_MAX - 1) : 0;
}

static uint64_t fitting_count(const struct gf_node_room *room, uint64_t size, bool counts_disk)
{
    uint64_t memory =
        room->is_limited ? copies_count(room->data_size, room->free_size, size) : UINT64_MAX;
    uint64_t disk = counts_disk ? copies_count(room->data_size, room->disk_size, size) : UINT64_MAX;

    return memory < disk ? memory : disk;
}

bool gf_rooms_judge(const struct gf_node_room *rooms, struct gf_cluster_map *map)
{
    uint64_t size = mean_size(rooms, map);
    bool has_relief = false;

    for (uint16_t i = 0; i < map->nodes_count && map->copies_count > 0; i++) {
        bool is_tight = map->nodes[i].life != 0 && fitting_count(&rooms[i], size, true) == 0;

        has_relief |= map->nodes[i].is_tight && !is_tight;
        map->nodes[i].is_tight = is_tight;
    }
    return has_relief;
}

/* A node can take only partitions that it has no copy of. */
static bool copies_fit(const struct gf_node_room *rooms, const struct gf_cluster_map *map,
                       uint16_t drained, bool counts_disk)
{
    uint32_t own_count = gf_cluster_map_held(map, drained);
    uint64_t own_size = own_count > 0 ? rooms[drained].data_size / own_count : 0;
    uint64_t size = mean_size(rooms, map);
    uint64_t given = 0, taken = 0, lacked = 0;

    for (uint16_t i = 0; i < map->nodes_count; i++) {
        uint64_t held = gf_cluster_map_held(map, i);
        uint64_t most = map->partitions_count - held;
        uint64_t fitting = fitting_count(&rooms[i], own_size > size ? own_size : size, counts_disk);

        if (i == drained || map->nodes[i].is_drained) {
            given += held;
        } else if (gf_map_node_takes(&map->nodes[i])) {
            lacked += most;
            taken += fitting < most ? fitting : most;
        }
    }
    return taken >= (given < lacked ? given : lacked);
}

enum gf_room_verdict gf_rooms_judge_drain(const struct gf_node_room *rooms,
                                          const struct gf_cluster_map *map, uint16_t drained)
{
    if (map->copies_count == 0)
        return keys_fit(rooms, map, drained) ? GF_ROOM_ENOUGH : GF_ROOM_LACKS_MEMORY;
    if (!copies_fit(rooms, map, drained, false))
        return GF_ROOM_LACKS_MEMORY;
    return copies_fit(rooms, map, drained, true) ? GF_ROOM_ENOUGH : GF_ROOM_LACKS_DISK;
}
