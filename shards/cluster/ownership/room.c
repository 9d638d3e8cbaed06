/* Measures one node's room, and compares that of all. See room.h. */
#include "shards/cluster/ownership/room.h"

#include "core/alloc.h"
#include "core/hash.h"
#include "shards/base/placement/planner.h"
#include "shards/cluster/ownership/ownership.h"
#include "shards/server.h"
#include "shards/storage/log/compact_reserve.h"
#include "shards/storage/memory/eviction.h"
#include "shards/storage/memory/shortage.h"
#include "shards/worker.h"

#define DISK_PER_DATA 3 /* the log, its rewrite, and deletions (log/compact_reserve.h) */
#define MARGIN_PART 16u /* of what a node can hold: it is left for its clients' writes */
#define OUTSIZE_MEANS 2u

struct gf_node_room gf_node_room_measure(struct gf_worker *worker)
{
    int64_t data_size = gf_server_memory_of(worker->server, GF_MEMORY_DATA);
    bool has_copies = worker->durable.serving != NULL;
    int64_t headroom = has_copies && worker->durable.open ? gf_compact_headroom(worker) : 0;
    struct gf_node_room room = {
        .data_size = data_size > 0 ? (uint64_t)data_size : 0,
        .disk_size = headroom > 0 ? (uint64_t)headroom / DISK_PER_DATA : 0,
        .unweighed_size = gf_ownership_report(worker)->unweighed_size,
        .is_limited = worker->settings.maxmemory != 0 &&
                      (has_copies ? !gf_eviction_takes_all(worker)
                                  : worker->settings.maxmemory_policy == GF_NOEVICTION),
    };

    if (worker->settings.maxmemory == 0)
        room.free_size = UINT64_MAX;
    else
        room.free_size = gf_maxmemory_free_size(worker) +
                         (room.is_limited ? gf_shortage_evictable_size(worker) : room.data_size);
    return room;
}

void gf_rooms_hear(struct gf_rooms *rooms, const struct gf_cluster_map *map, uint16_t node,
                   const struct gf_node_room *room, struct gf_bytes holdings)
{
    rooms->is_warned_of[node] &= rooms->lives[node] == map->nodes[node].life;
    rooms->lives[node] = map->nodes[node].life;
    rooms->nodes[node] = *room;
    gf_holdings_parse(&rooms->holdings[node], holdings, map->partitions_count);
}

void gf_rooms_deinit(struct gf_rooms *rooms)
{
    for (uint32_t node = 0; node < GF_NODES_MAX; node++)
        gf_holdings_deinit(&rooms->holdings[node]);
}

static uint64_t less(uint64_t size, uint64_t by)
{
    return size > by ? size - by : 0;
}

static bool is_heard(const struct gf_rooms *rooms, const struct gf_cluster_map *map, uint16_t node)
{
    return map->nodes[node].life != 0 && rooms->lives[node] == map->nodes[node].life;
}

/* The node has the partition, or is to get it. */
static bool is_keeper(const struct gf_map_partition *it, uint16_t node)
{
    return it->owner == node || it->target == node || gf_map_copies_have(&it->copies, node);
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

/* ---- partitions of the mean size ------------------------------------------------------------- */

/* Bytes of one copy, on the nodes that have told their size; at least 1. */
static uint64_t mean_size(const struct gf_node_room *rooms, const struct gf_cluster_map *map)
{
    uint64_t size = 0, count = 0;

    for (uint16_t i = 0; i < map->nodes_count; i++)
        size += map->nodes[i].life != 0 ? rooms[i].data_size : 0;
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        const struct gf_map_copies *copies = &map->partitions[id].copies;

        count += copies->count == 0;
        for (uint32_t i = 0; i < copies->count; i++)
            count +=
                map->nodes[copies->nodes[i]].life != 0 && rooms[copies->nodes[i]].data_size > 0;
    }
    return 1 + (count > 0 ? size / count : 0);
}

/* What may be filled of a node's free memory or disk. */
static uint64_t spare_size(uint64_t data_size, uint64_t free_size)
{
    return less(free_size, data_size / MARGIN_PART + free_size / MARGIN_PART);
}

/* How many copies of `size` bytes a node gets before it is tight. The planner may give it
 * GF_MOVES_IN_MAX at once. */
static uint64_t copies_count(uint64_t data_size, uint64_t free_size, uint64_t size)
{
    uint64_t count = spare_size(data_size, free_size) / size;

    return count >= GF_MOVES_IN_MAX ? count - (GF_MOVES_IN_MAX - 1) : 0;
}

static uint64_t fitting_count(const struct gf_node_room *room, uint64_t size, bool counts_disk)
{
    uint64_t memory =
        room->is_limited ? copies_count(room->data_size, room->free_size, size) : UINT64_MAX;
    uint64_t disk = counts_disk ? copies_count(room->data_size, room->disk_size, size) : UINT64_MAX;

    return memory < disk ? memory : disk;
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

/* ---- outsized partitions --------------------------------------------------------------------- */

/* The cluster, with its outsized partitions set apart. */
struct survey {
    uint64_t limit;  /* a partition that needs more is outsized */
    uint32_t count;  /* of those */
    uint64_t *needs; /* by partition: of an outsized one, or 0; owned */
    /* By node; owned. The data lacks the outsized partitions, and the free room lacks those that
     * are on their way. */
    struct gf_node_room *rooms;
};

/* What the node could hold if it were empty. */
static uint64_t capacity_of(const struct gf_rooms *rooms, const struct gf_cluster_map *map,
                            uint16_t node)
{
    const struct gf_node_room *room = &rooms->nodes[node];

    if (!is_heard(rooms, map, node))
        return UINT64_MAX;
    return room->free_size + (room->is_limited ? room->data_size : 0);
}

static uint64_t outsize_limit(const struct gf_rooms *rooms, const struct gf_cluster_map *map)
{
    uint64_t limit = OUTSIZE_MEANS * mean_size(rooms->nodes, map);

    for (uint16_t i = 0; i < map->nodes_count; i++) {
        if (capacity_of(rooms, map, i) < limit)
            limit = capacity_of(rooms, map, i);
    }
    return limit;
}

static struct gf_node_room room_survey(const struct gf_rooms *rooms,
                                       const struct gf_cluster_map *map,
                                       const struct survey *survey, uint16_t node)
{
    struct gf_node_room room = rooms->nodes[node];
    uint64_t awaited = 0;

    for (uint32_t id = 0; id < map->partitions_count && survey->count > 0; id++) {
        struct gf_holding own;

        if (survey->needs[id] == 0)
            continue;
        own = gf_holdings_find(&rooms->holdings[node], id);
        room.data_size = own.size < room.data_size ? room.data_size - own.size : room.data_size > 0;
        if (is_keeper(&map->partitions[id], node))
            awaited += less(survey->needs[id], own.need_size);
    }
    awaited = less(awaited, room.unweighed_size);
    room.free_size = less(room.free_size, awaited);
    room.disk_size = less(room.disk_size, awaited);
    return room;
}

static struct survey survey_take(const struct gf_rooms *rooms, const struct gf_cluster_map *map)
{
    struct survey survey = {
        .limit = outsize_limit(rooms, map),
        .needs = gf_alloc_zero(GF_MEMORY_OTHER, map->partitions_count * sizeof(uint64_t)),
        .rooms = gf_alloc(GF_MEMORY_OTHER, (map->nodes_count + 1) * sizeof(*survey.rooms)),
    };

    for (uint16_t node = 0; node < map->nodes_count; node++) {
        for (uint32_t i = 0; i < rooms->holdings[node].count && is_heard(rooms, map, node); i++) {
            const struct gf_holding *it = &rooms->holdings[node].items[i];

            if (it->need_size <= survey.limit || it->need_size <= survey.needs[it->partition])
                continue;
            survey.count += survey.needs[it->partition] == 0;
            survey.needs[it->partition] = it->need_size;
        }
    }
    for (uint16_t node = 0; node < map->nodes_count; node++)
        survey.rooms[node] = room_survey(rooms, map, &survey, node);
    return survey;
}

static void survey_deinit(struct survey *survey)
{
    gf_free(GF_MEMORY_OTHER, survey->needs);
    gf_free(GF_MEMORY_OTHER, survey->rooms);
}

static uint64_t room_size(const struct gf_node_room *room, bool counts_disk)
{
    bool is_disk_less = counts_disk && room->disk_size < room->free_size;

    return spare_size(room->data_size, is_disk_less ? room->disk_size : room->free_size);
}

/* Until its owner has told its sizes, a partition may be too large for any node with a limit. */
static uint64_t untold_size(const struct gf_rooms *rooms, const struct gf_cluster_map *map)
{
    uint64_t size = 0;

    for (uint16_t i = 0; i < map->nodes_count; i++) {
        uint64_t free_size = rooms->nodes[i].free_size;

        if (is_heard(rooms, map, i) && free_size != UINT64_MAX && free_size >= size)
            size = free_size + 1;
    }
    return size;
}

static void outsizes_set(const struct gf_rooms *rooms, struct gf_cluster_map *map,
                         const struct survey *survey)
{
    uint64_t untold = untold_size(rooms, map);

    for (uint32_t id = 0; id < map->partitions_count; id++) {
        struct gf_map_partition *it = &map->partitions[id];

        it->copies.outgrown = 0;
        for (uint32_t i = 0; i < it->copies.count && it->copies.lacking != 0; i++) {
            if ((it->copies.lacking >> i & 1) &&
                survey->needs[id] > capacity_of(rooms, map, it->copies.nodes[i]))
                it->copies.outgrown = it->copies.nodes[i] + 1;
        }
        it->outsize = survey->needs[id];
        if (it->owner != GF_NO_NODE && !is_heard(rooms, map, it->owner))
            it->outsize += untold;
        else if (it->owner != GF_NO_NODE && rooms->nodes[it->owner].unweighed_size > survey->limit)
            it->outsize += rooms->nodes[it->owner].unweighed_size;
    }
}

static void misfit_warn(struct gf_rooms *rooms, const struct gf_cluster_map *map, uint16_t node,
                        uint32_t id, uint64_t need)
{
    if (rooms->is_warned_of[node] || need <= map->nodes[node].room_size ||
        !is_heard(rooms, map, node) || !gf_map_node_takes(&map->nodes[node]) ||
        map->nodes[node].is_loading)
        return;
    rooms->is_warned_of[node] = true;
    gf_log_line(GF_LOG_WARNING,
                "cluster: partition %u needs %llu MB, and does not fit on %s, which has room for "
                "%llu MB; that node gets only smaller partitions",
                id, (unsigned long long)(need >> 20), map->nodes[node].name,
                (unsigned long long)(map->nodes[node].room_size >> 20));
}

/* Returns their digest. */
static uint64_t misfits_find(struct gf_rooms *rooms, const struct gf_cluster_map *map,
                             const struct survey *survey)
{
    uint64_t digest = 0;

    for (uint32_t id = 0; id < map->partitions_count; id++) {
        for (uint16_t i = 0; map->partitions[id].outsize != 0 && i < map->nodes_count; i++) {
            if (map->partitions[id].copies.outgrown != i + 1 &&
                (gf_cluster_map_fits(map, id, i) || is_keeper(&map->partitions[id], i)))
                continue;
            digest += gf_hash64(&id, sizeof(id), i);
            misfit_warn(rooms, map, i, id, survey->needs[id]);
        }
    }
    return digest;
}

/* ---- verdicts -------------------------------------------------------------------------------- */

bool gf_rooms_judge(struct gf_rooms *rooms, struct gf_cluster_map *map)
{
    struct survey survey = survey_take(rooms, map);
    uint64_t size = mean_size(survey.rooms, map);
    uint64_t misfits = rooms->misfits;
    bool has_copies = map->copies_count > 0;
    bool has_relief = false;

    for (uint16_t i = 0; i < map->nodes_count; i++) {
        struct gf_map_node *node = &map->nodes[i];
        bool is_tight =
            has_copies && node->life != 0 && fitting_count(&survey.rooms[i], size, true) == 0;

        has_relief |= node->is_tight && !is_tight;
        node->is_tight = is_tight;
        node->room_size = room_size(&survey.rooms[i], has_copies);
    }
    outsizes_set(rooms, map, &survey);
    rooms->misfits = misfits_find(rooms, map, &survey);
    survey_deinit(&survey);
    return has_relief || rooms->misfits != misfits;
}

/* Each outsized partition of the node fits on some other. */
static bool outsized_fit(const struct gf_rooms *rooms, const struct gf_cluster_map *map,
                         uint16_t drained, bool counts_disk)
{
    struct survey survey = survey_take(rooms, map);
    bool fits = true;

    for (uint32_t id = 0; fits && id < map->partitions_count; id++) {
        const struct gf_map_partition *it = &map->partitions[id];

        fits = survey.needs[id] == 0 || !is_keeper(it, drained) ||
               it->copies.count > map->copies_count || (it->copies.count == 0 && it->move != 0);
        for (uint16_t i = 0; !fits && i < map->nodes_count; i++)
            fits = gf_map_node_takes(&map->nodes[i]) && !is_keeper(it, i) &&
                   survey.needs[id] <= room_size(&survey.rooms[i], counts_disk);
    }
    survey_deinit(&survey);
    return fits;
}

enum gf_room_verdict gf_rooms_judge_drain(const struct gf_rooms *rooms,
                                          const struct gf_cluster_map *map, uint16_t drained)
{
    if (!outsized_fit(rooms, map, drained, false))
        return GF_ROOM_LACKS_MEMORY;
    if (map->copies_count == 0)
        return keys_fit(rooms->nodes, map, drained) ? GF_ROOM_ENOUGH : GF_ROOM_LACKS_MEMORY;
    if (!copies_fit(rooms->nodes, map, drained, false))
        return GF_ROOM_LACKS_MEMORY;
    return copies_fit(rooms->nodes, map, drained, true) && outsized_fit(rooms, map, drained, true)
               ? GF_ROOM_ENOUGH
               : GF_ROOM_LACKS_DISK;
}
