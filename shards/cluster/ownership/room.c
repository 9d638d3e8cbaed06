/* Measures one node's room, and compares that of all. See room.h. */
#include "shards/cluster/ownership/room.h"

#include "core/alloc.h"
#include "shards/base/placement/planner.h"
#include "shards/base/stats/bounds.h"
#include "shards/cluster/ownership/ownership.h"
#include "shards/server.h"
#include "shards/storage/cold/file.h"
#include "shards/storage/log/compact_reserve.h"
#include "shards/storage/memory/eviction.h"
#include "shards/storage/memory/shortage.h"
#include "shards/worker.h"

#define DISK_PER_DATA 3 /* the log, its rewrite, and deletions (log/compact_reserve.h) */
#define MARGIN_PART 16u /* of what a node can hold: it is left for its clients' writes */
#define OUTSIZE_MEANS 2u
#define CROWDED_TIMEOUTS 2u  /* above 7/8, until a node is crowded: large requests come and go */
#define FULL_TIMEOUTS 8u     /* of a full disk, until copies go: a rewrite may make room */
#define RETRY_COUNT 5u       /* of calls that judge the rooms, for each that has the planner try */
#define TICK_PARTITIONS 512u /* that are judged for each tick, while all nodes have room */

static uint64_t cold_limit(const struct gf_settings *settings)
{
    bool counts = settings->maxmemory != 0 && settings->maxmemory < INT64_MAX / 2;

    return counts ? settings->cold_size / 100 * GF_COLD_FULL_PERCENT : 0;
}

struct gf_node_limit gf_node_limit_measure(const struct gf_worker *worker)
{
    const struct gf_settings *settings = &worker->settings;
    uint64_t size = settings->maxmemory;

    return (struct gf_node_limit){size + cold_limit(settings),
                                  size != 0 && settings->maxmemory_policy != GF_NOEVICTION};
}

/* Bytes of further data that the node can hold without evicting. Keys need memory, so the room in
 * its files counts only as far as data like the present could use it. */
static uint64_t free_measure(struct gf_worker *worker, const struct gf_weights *weights,
                             uint64_t memory_size)
{
    uint64_t size = gf_maxmemory_free_size(worker);
    double factor = (double)weights->size / (double)(weights->resident_size + 1);
    double usable = (double)(memory_size + size) * (factor - 1) - (double)weights->cold_size;

    if (!gf_pressure_may_spill(worker) && size < worker->settings.maxmemory / MARGIN_PART)
        return size;
    if (weights->size == 0 || usable >= (double)weights->cold_room_size)
        return size + weights->cold_room_size;
    return size + (usable > 0 ? (uint64_t)usable : 0);
}

/* Data that has not been weighed yet counts as spared. */
static uint64_t unspared_size(const struct gf_weights *weights, uint64_t data_size)
{
    return (uint64_t)((double)data_size * (double)(weights->size - weights->spared_size) /
                      (double)(weights->size + weights->unweighed_size + 1));
}

struct gf_node_room gf_node_room_measure(struct gf_worker *worker)
{
    const struct gf_weights *weights = &gf_ownership_report(worker)->weights;
    int64_t booked_size = gf_server_memory_of(worker->server, GF_MEMORY_DATA);
    uint64_t memory_size = booked_size > 0 ? (uint64_t)booked_size : 0;
    uint64_t data_size = memory_size + weights->cold_size;
    bool has_copies = worker->layout.has_copies;
    bool spares = gf_weighing_counts_only_spared(worker);
    int64_t headroom = has_copies && worker->durable.open ? gf_compact_headroom(worker) : 0;
    struct gf_node_room room = {
        .data_size = data_size - (spares ? unspared_size(weights, data_size) : 0),
        .free_size = UINT64_MAX,
        .disk_size = headroom > 0 ? (uint64_t)headroom / DISK_PER_DATA : 0,
        .unweighed_size = weights->unweighed_size,
        .loaded_count = gf_ownership_report(worker)->loaded_count,
        .is_limited = worker->settings.maxmemory != 0 &&
                      (has_copies ? !gf_eviction_takes_all(worker)
                                  : spares || worker->settings.maxmemory_policy == GF_NOEVICTION),
    };

    if (worker->settings.maxmemory == 0)
        return room;
    room.cold_limit = cold_limit(&worker->settings);
    if (room.cold_limit > 0) {
        room.weighed_size = weights->size;
        room.resident_size = weights->resident_size;
    }
    room.free_size = free_measure(worker, weights, memory_size);
    if (spares)
        room.free_size += data_size - room.data_size;
    else if (room.is_limited)
        room.free_size += gf_shortage_evictable_size(worker, data_size);
    else
        room.free_size += data_size;
    return room;
}

/* So many eighths of what the node could hold if it were empty. */
static uint64_t eighths(uint64_t data_size, uint64_t free_size, uint32_t count)
{
    return (data_size / 8 + free_size / 8) * count;
}

static bool has_lasted(const struct gf_map_node *node, const struct gf_node_room *room,
                       uint64_t since_ns, uint64_t timeouts)
{
    return room->measured_ns - since_ns > timeouts * node->timeout_ms * 1000000;
}

static void crowding_follow(struct gf_crowding *it, const struct gf_map_node *node,
                            const struct gf_node_room *room)
{
    if (!node->has_full_disk)
        it->sound_ns = room->measured_ns;
    if (!room->is_limited || room->free_size > eighths(room->data_size, room->free_size, 1))
        it->roomy_ns = room->measured_ns;
    if (!room->is_limited || room->free_size > eighths(room->data_size, room->free_size, 2)) {
        it->is_crowded = false;
    } else if (!it->is_crowded && has_lasted(node, room, it->roomy_ns, CROWDED_TIMEOUTS)) {
        gf_log_line(GF_LOG_NOTICE,
                    "cluster: %s is short of memory, and gives partitions to nodes with room",
                    node->name);
        it->is_crowded = it->was_crowded = true;
    }
}

void gf_rooms_hear(struct gf_rooms *rooms, const struct gf_cluster_map *map, uint16_t node,
                   const struct gf_node_room *room, struct gf_bytes holdings)
{
    if (rooms->lives[node] != map->nodes[node].life) {
        rooms->is_warned_of[node] = false;
        rooms->crowdings[node] =
            (struct gf_crowding){.roomy_ns = room->measured_ns, .sound_ns = room->measured_ns};
    }
    crowding_follow(&rooms->crowdings[node], &map->nodes[node], room);
    rooms->lives[node] = map->nodes[node].life;
    rooms->nodes[node] = *room;
    gf_holdings_parse(&rooms->holdings[node], holdings, map->partitions_count);
}

void gf_rooms_deinit(struct gf_rooms *rooms)
{
    for (uint32_t node = 0; node < GF_NODES_MAX; node++)
        gf_holdings_deinit(&rooms->holdings[node]);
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

    for (uint16_t i = 0; i < map->nodes_count; i++) {
        if (map->nodes[i].life == 0 || rooms[i].data_size == 0)
            continue;
        size += rooms[i].data_size;
        if (rooms[i].loaded_count != GF_ROOM_UNCOUNTED)
            count += rooms[i].loaded_count;
        else
            count += (map->copies_count > 0 ? gf_cluster_map_held : gf_cluster_map_owned)(map, i);
    }
    return 1 + size / (count > 0 ? count : 1);
}

/* What may be filled of a node's free memory or disk. */
static uint64_t spare_size(uint64_t data_size, uint64_t free_size)
{
    return gf_less(free_size, data_size / MARGIN_PART + free_size / MARGIN_PART);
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
            awaited += gf_less(survey->needs[id], own.need_size);
    }
    awaited = gf_less(awaited, room.unweighed_size);
    room.free_size = gf_less(room.free_size, awaited);
    room.disk_size = gf_less(room.disk_size, awaited);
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

/* Small partitions are not told. */
static uint64_t size_of(const struct gf_rooms *rooms, const struct gf_cluster_map *map, uint32_t id)
{
    uint16_t owner = map->partitions[id].owner;
    uint64_t size = owner != GF_NO_NODE ? gf_holdings_find(&rooms->holdings[owner], id).size : 0;

    return size != 0 ? size : map->mean_size;
}

static void sizes_set(const struct gf_rooms *rooms, struct gf_cluster_map *map,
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
        it->size = it->outsize != 0 ? it->outsize : size_of(rooms, map, id);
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

static void misfits_warn(struct gf_rooms *rooms, const struct gf_cluster_map *map,
                         const struct survey *survey)
{
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        for (uint16_t i = 0; map->partitions[id].outsize != 0 && i < map->nodes_count; i++) {
            if (map->partitions[id].copies.outgrown != i + 1 &&
                (gf_cluster_map_fits(map, id, i) || is_keeper(&map->partitions[id], i)))
                continue;
            misfit_warn(rooms, map, i, id, survey->needs[id]);
        }
    }
}

/* ---- verdicts -------------------------------------------------------------------------------- */

/* By node: the partitions that it is to have when the moves under way have ended. Owned. */
static uint32_t *goals_count(const struct gf_cluster_map *map)
{
    uint32_t *counts = gf_alloc_zero(GF_MEMORY_OTHER, (map->nodes_count + 1) * sizeof(*counts));

    for (uint32_t id = 0; id < map->partitions_count; id++) {
        const struct gf_map_partition *it = &map->partitions[id];

        for (uint32_t i = 0; i < it->copies.count; i++)
            counts[it->copies.nodes[i]]++;
        if (it->copies.count == 0 && it->owner != GF_NO_NODE)
            counts[it->move != 0 ? it->target : it->owner]++;
    }
    return counts;
}

/* `room` is the node's, less all that is on its way there. */
static uint64_t ease_size(const struct gf_rooms *rooms, const struct gf_cluster_map *map,
                          uint16_t node, const struct gf_node_room *room)
{
    const struct gf_node_room *told = &rooms->nodes[node];
    uint32_t kept = rooms->crowdings[node].was_crowded ? 3 : 2;
    uint64_t memory = gf_less(room->free_size, eighths(told->data_size, told->free_size, kept));
    uint64_t disk = gf_less(room->disk_size, eighths(told->data_size, told->disk_size, 2));

    if (!told->is_limited)
        memory = UINT64_MAX;
    return map->copies_count > 0 && disk < memory ? disk : memory;
}

static uint64_t excess_size(const struct gf_rooms *rooms, const struct gf_cluster_map *map,
                            uint16_t node, uint64_t going_size)
{
    const struct gf_node_room *told = &rooms->nodes[node];

    if (map->nodes[node].has_full_disk &&
        has_lasted(&map->nodes[node], told, rooms->crowdings[node].sound_ns, FULL_TIMEOUTS))
        return UINT64_MAX;
    if (!rooms->crowdings[node].is_crowded)
        return 0;
    return gf_less(eighths(told->data_size, told->free_size, 2), told->free_size + going_size);
}

/* A beat can be half a timeout old, and many partitions move in that time. */
static void node_judge(const struct gf_rooms *rooms, struct gf_cluster_map *map, uint16_t number,
                       struct gf_node_room room, uint32_t goal_count)
{
    struct gf_map_node *node = &map->nodes[number];
    bool has_copies = map->copies_count > 0;
    bool is_known = is_heard(rooms, map, number);
    uint32_t count =
        is_known && room.loaded_count != GF_ROOM_UNCOUNTED ? room.loaded_count : goal_count;
    uint64_t coming_size = gf_less(goal_count, count) * map->mean_size;

    room.free_size = gf_less(room.free_size, coming_size);
    room.disk_size = gf_less(room.disk_size, coming_size);
    node->is_tight =
        has_copies && node->life != 0 && fitting_count(&room, map->mean_size, true) == 0;
    node->room_size = room_size(&room, has_copies);
    node->ease_size = is_known ? ease_size(rooms, map, number, &room) : 0;
    if (!is_known && has_copies && node->life != 0 &&
        node->is_full) /* as a former leader left it */
        node->has_full_disk = gf_cluster_map_owned(map, number) == 0;
    node->excess_size =
        is_known ? excess_size(rooms, map, number, gf_less(count, goal_count) * map->mean_size) : 0;
}

/* Some partition may not go to some node, or has to leave one. */
static bool is_constrained(const struct gf_cluster_map *map)
{
    uint64_t largest = map->mean_size;

    for (uint32_t id = 0; id < map->partitions_count; id++)
        largest = map->partitions[id].size > largest ? map->partitions[id].size : largest;
    for (uint16_t i = 0; i < map->nodes_count; i++) {
        const struct gf_map_node *node = &map->nodes[i];

        if (node->life != 0 && (node->is_tight || node->excess_size > 0 ||
                                node->ease_size < largest || node->room_size < largest))
            return true;
    }
    return false;
}

bool gf_rooms_judge(struct gf_rooms *rooms, struct gf_cluster_map *map)
{
    struct survey survey = survey_take(rooms, map);
    uint32_t *goal_counts = goals_count(map);
    bool was_constrained = rooms->is_constrained;

    map->mean_size = mean_size(survey.rooms, map);
    for (uint16_t i = 0; i < map->nodes_count; i++)
        node_judge(rooms, map, i, survey.rooms[i], goal_counts[i]);
    sizes_set(rooms, map, &survey);
    misfits_warn(rooms, map, &survey);
    gf_free(GF_MEMORY_OTHER, goal_counts);
    survey_deinit(&survey);
    rooms->is_constrained = is_constrained(map);
    return rooms->is_constrained ? ++rooms->judged_count % RETRY_COUNT == 0 : was_constrained;
}

bool gf_rooms_tick(struct gf_rooms *rooms, struct gf_cluster_map *map)
{
    if (!rooms->is_constrained && ++rooms->ticks < map->partitions_count / TICK_PARTITIONS)
        return false;
    rooms->ticks = 0;
    return gf_rooms_judge(rooms, map);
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
