/* Chooses owners and moves. See planner.h. */
#include "shards/base/placement/planner.h"

#include <string.h>

#include "core/alloc.h"
#include "core/core.h"
#include "core/hash.h"
#include "shards/base/placement/planner_copies.h"
#include "shards/base/placement/planner_loads.h"
#include "shards/base/placement/planner_owners.h"
#include "shards/base/placement/planner_pins.h"

#define ORPHANS_SEEN 128u /* for one choice; all would take quadratic time in a new cluster */

/* One node, as it will be after the moves under way. */
struct node {
    uint32_t incoming_count;
    bool sends;       /* or has nothing that another node could take now */
    uint32_t refused; /* 1 + the partition that it sends to a full node; or 0 */
};

struct planner {
    struct gf_cluster_map *map;
    struct gf_loads loads; /* the partitions that each node will own */
    struct node *nodes;    /* owned */
    uint16_t *orphans;     /* the partitions without an owner; owned */
    uint32_t orphans_count;
    uint32_t takers_count;
    uint32_t offsets_sum;
    bool needs_drained; /* all other nodes are leaving or gone */
    bool needs_any;     /* a partition has to move, and fits on no node with ease */
    bool has_changed;
};

static bool takes(const struct planner *planner, const struct gf_map_node *node)
{
    return planner->needs_drained ? gf_map_node_stays(node) : gf_map_node_takes(node);
}

static void move_count(struct planner *planner, uint32_t id)
{
    const struct gf_map_partition *it = &planner->map->partitions[id];

    planner->nodes[it->owner].sends = true;
    planner->nodes[it->target].incoming_count++;
    gf_load_add(&planner->loads.nodes[it->owner], id, -1);
    gf_load_add(&planner->loads.nodes[it->target], id, 1);
}

static void move_call_off(struct planner *planner, struct gf_map_partition *it)
{
    gf_map_move_call_off(it);
    planner->has_changed = true;
}

/* A move to a node that takes no partitions any more is called off. One to a full node does not
 * count, so that its giver can get another. An outsized partition is not even tried again. */
static void partition_count(struct planner *planner, uint32_t id)
{
    struct gf_map_partition *it = &planner->map->partitions[id];

    if (it->owner != GF_NO_NODE)
        gf_load_add(&planner->loads.nodes[it->owner], id, 1);
    else
        planner->orphans[planner->orphans_count++] = (uint16_t)id;
    if (it->move == 0)
        return;
    if (!takes(planner, &planner->map->nodes[it->target]) ||
        (planner->map->nodes[it->target].is_full && it->outsize != 0))
        move_call_off(planner, it);
    else if (planner->map->nodes[it->target].is_full)
        planner->nodes[it->owner].refused = 1 + id;
    else
        move_count(planner, id);
}

/* It is to get no more partitions. */
static bool is_closed(const struct planner *planner, uint16_t node)
{
    return planner->map->nodes[node].is_full ||
           !(planner->needs_any || gf_cluster_map_has_ease(planner->map, node));
}

static bool may_send(const struct planner *planner, uint32_t id, uint16_t to)
{
    const struct gf_cluster_map *map = planner->map;

    if (!takes(planner, &map->nodes[map->partitions[id].owner]))
        return gf_cluster_map_fits(map, id, to);
    return gf_cluster_map_suits(map, id, to) && !gf_pin_holds(map, id);
}

/* `from` has partitions, and none may go to `to`. */
static bool has_only_misfits(const struct planner *planner, uint16_t from, uint16_t to)
{
    const struct gf_cluster_map *map = planner->map;
    bool has_misfit = false;

    for (uint32_t id = 0; id < map->partitions_count; id++) {
        if (map->partitions[id].owner == from && may_send(planner, id, to))
            return false;
        has_misfit |= map->partitions[id].owner == from;
    }
    return has_misfit;
}

/* Lower is better. An orphan is empty, but fills up. */
static uint32_t rank_of(const struct planner *planner, uint16_t node)
{
    return (uint32_t)!gf_cluster_map_has_ease(planner->map, node) << 31 |
           planner->loads.nodes[node].level;
}

/* The emptiest node that can be the target of a move, or without `from` the owner of an orphan; or
 * GF_NO_NODE. While no node takes partitions, any must do for an orphan. */
static uint16_t taker_find(const struct planner *planner, uint16_t from)
{
    bool is_move = from != GF_NO_NODE;
    uint16_t best = GF_NO_NODE;

    for (uint16_t i = 0; i < planner->map->nodes_count; i++) {
        const struct gf_map_node *node = &planner->map->nodes[i];

        if ((planner->takers_count > 0 ? takes(planner, node) : node->life != 0) &&
            (!is_move || (i != from && planner->nodes[i].incoming_count < GF_MOVES_IN_MAX &&
                          !is_closed(planner, i))) &&
            (best == GF_NO_NODE || rank_of(planner, i) < rank_of(planner, best)) &&
            !(is_move && has_only_misfits(planner, from, i)))
            best = i;
    }
    return best;
}

/* Partitions beyond its share; a node that takes none has the most. */
static uint32_t urgency_of(const struct planner *planner, uint16_t node)
{
    uint32_t level = planner->loads.nodes[node].level;

    return level > 0 && !takes(planner, &planner->map->nodes[node]) ? UINT32_MAX : level;
}

/* The fullest node; or GF_NO_NODE. Of several, one that does not send yet. */
static uint16_t giver_find(const struct planner *planner, uint32_t least)
{
    uint16_t best = GF_NO_NODE;

    for (uint16_t i = 0; i < planner->map->nodes_count; i++) {
        if (urgency_of(planner, i) >= least && !planner->nodes[i].sends &&
            (best == GF_NO_NODE || urgency_of(planner, i) > urgency_of(planner, best)))
            best = i;
    }
    return best;
}

/* Lower is better. */
static uint64_t cost_of(const struct planner *planner, uint32_t id, uint16_t from, uint16_t to)
{
    const struct gf_load *taker = &planner->loads.nodes[to];
    uint64_t left = from == GF_NO_NODE ? 0 : gf_load_of_core(&planner->loads.nodes[from], id);

    return (uint64_t)gf_load_of_core(taker, id) << 48 | (UINT16_MAX - left) << 32 |
           (uint32_t)~gf_hash64(&id, sizeof(id), taker->name_hash);
}

/* Returns partitions_count if `from` has none. */
static uint32_t partition_choose(const struct planner *planner, uint16_t from, uint16_t to)
{
    const struct gf_cluster_map *map = planner->map;
    uint32_t best = map->partitions_count;
    uint64_t best_cost = UINT64_MAX;

    for (uint32_t id = 0; id < map->partitions_count; id++) {
        if (map->partitions[id].owner == from && may_send(planner, id, to) &&
            cost_of(planner, id, from, to) < best_cost) {
            best = id;
            best_cost = cost_of(planner, id, from, to);
        }
    }
    return best;
}

static bool orphan_place(struct planner *planner)
{
    struct gf_cluster_map *map = planner->map;
    uint16_t to = planner->orphans_count > 0 ? taker_find(planner, GF_NO_NODE) : GF_NO_NODE;
    uint64_t best_cost = UINT64_MAX;
    uint32_t best = 0;
    uint32_t id;

    if (to == GF_NO_NODE)
        return false;
    for (uint32_t i = 0; i < planner->orphans_count && i < ORPHANS_SEEN; i++) {
        uint64_t cost = cost_of(planner, planner->orphans[i], GF_NO_NODE, to);

        if (cost < best_cost) {
            best = i;
            best_cost = cost;
        }
    }
    id = planner->orphans[best];
    planner->orphans[best] = planner->orphans[--planner->orphans_count];
    map->partitions[id] = (struct gf_map_partition){.owner = to,
                                                    .target = GF_NO_NODE,
                                                    .since = map->version,
                                                    .copies = map->partitions[id].copies,
                                                    .pin = map->partitions[id].pin};
    gf_load_add(&planner->loads.nodes[to], id, 1);
    return true;
}

/* How far the nodes are from an even share: partitions above the mean rounded up, and places below
 * the mean rounded down. */
struct imbalance {
    uint32_t low;
    uint32_t high;
    uint32_t surplus;
    uint32_t deficit;
};

/* A closed node keeps what it has if that is below the mean. That raises the others' mean. */
static struct imbalance mean_of(const struct planner *planner)
{
    const struct gf_cluster_map *map = planner->map;

    for (uint32_t high = 0;;) {
        uint32_t count = map->partitions_count + planner->offsets_sum,
                 sharers_count = planner->takers_count;

        for (uint16_t i = 0; i < map->nodes_count; i++) {
            if (is_closed(planner, i) && takes(planner, &map->nodes[i]) &&
                planner->loads.nodes[i].level < high) {
                count -= planner->loads.nodes[i].level;
                sharers_count--;
            }
        }
        if (sharers_count == 0)
            return (struct imbalance){high, high, 0, 0};
        if (count <= high * sharers_count)
            return (struct imbalance){count / sharers_count, high, 0, 0};
        high = (count + sharers_count - 1) / sharers_count;
    }
}

static struct imbalance imbalance_of(const struct planner *planner)
{
    const struct gf_cluster_map *map = planner->map;
    struct imbalance it = mean_of(planner);

    for (uint16_t i = 0; i < map->nodes_count; i++) {
        uint32_t count = planner->loads.nodes[i].level;

        if (!takes(planner, &map->nodes[i]))
            it.surplus += count;
        else if (count > it.high)
            it.surplus += count - it.high;
        else if (count < it.low && !is_closed(planner, i))
            it.deficit += it.low - count;
    }
    return it;
}

static void move_set(struct planner *planner, uint32_t id, uint16_t to)
{
    struct gf_cluster_map *map = planner->map;
    uint32_t refused = planner->nodes[map->partitions[id].owner].refused;

    if (refused != 0)
        move_call_off(planner, &map->partitions[refused - 1]);
    map->partitions[id].target = to;
    map->partitions[id].move = map->version;
    gf_cluster_map_book(map, id, map->partitions[id].owner, to);
    move_count(planner, id);
}

/* Each move lowers the larger of surplus and deficit, so none is spent in vain. Only a partition
 * that has to go may put its target above the mean: an outsized one, or any if room is short. */
static bool move_begin(struct planner *planner)
{
    struct gf_cluster_map *map = planner->map;
    struct imbalance it = imbalance_of(planner);
    uint32_t least = (it.surplus >= it.deficit ? it.high : it.low) + 1;
    uint32_t limit = it.deficit >= it.surplus ? it.low : it.high;

    for (uint16_t from; (from = giver_find(planner, least)) != GF_NO_NODE;) {
        uint16_t to = taker_find(planner, from);
        uint32_t id = to != GF_NO_NODE ? partition_choose(planner, from, to) : 0;
        bool must_go;

        if (to == GF_NO_NODE || id == map->partitions_count) {
            planner->nodes[from].sends = true;
            continue;
        }
        must_go = !takes(planner, &map->nodes[from]) &&
                  (map->partitions[id].outsize != 0 || planner->needs_any);
        if (planner->loads.nodes[to].level < limit || must_go) {
            move_set(planner, id, to);
            return true;
        }
        if (map->partitions[id].outsize == 0)
            break;
        planner->nodes[from].sends = true;
    }
    return false;
}

/* A node with an excess gives a partition, however few it has. */
static bool relief_begin(struct planner *planner)
{
    struct gf_cluster_map *map = planner->map;

    for (uint16_t from = 0; from < map->nodes_count; from++) {
        bool gives = map->nodes[from].life != 0 && map->nodes[from].excess_size > 0 &&
                     takes(planner, &map->nodes[from]) && !planner->nodes[from].sends;
        uint16_t to = gives ? taker_find(planner, from) : GF_NO_NODE;
        uint32_t id =
            to != GF_NO_NODE ? partition_choose(planner, from, to) : map->partitions_count;

        if (id < map->partitions_count) {
            move_set(planner, id, to);
            return true;
        }
    }
    return false;
}

static bool has_open_target(const struct planner *planner, uint32_t id)
{
    for (uint16_t i = 0; i < planner->map->nodes_count; i++) {
        if (takes(planner, &planner->map->nodes[i]) && !is_closed(planner, i) &&
            gf_cluster_map_fits(planner->map, id, i))
            return true;
    }
    return false;
}

static bool needs_any(const struct planner *planner)
{
    const struct gf_cluster_map *map = planner->map;

    for (uint32_t id = 0; id < map->partitions_count; id++) {
        uint16_t owner = map->partitions[id].owner;

        if (owner != GF_NO_NODE && !takes(planner, &map->nodes[owner]) &&
            !has_open_target(planner, id))
            return true;
    }
    return false;
}

static bool run_without_copies(struct gf_cluster_map *map, struct gf_router *routers)
{
    struct planner planner = {
        .map = map,
        .nodes = gf_alloc_zero(GF_MEMORY_OTHER, (map->nodes_count + 1) * sizeof(struct node)),
        .orphans = gf_alloc(GF_MEMORY_OTHER, map->partitions_count * sizeof(uint16_t)),
        .needs_drained = true,
    };

    gf_loads_init(&planner.loads, map, GF_SHARE_OWNED, routers);
    for (uint16_t i = 0; i < map->nodes_count; i++)
        planner.needs_drained &= !gf_map_node_takes(&map->nodes[i]);
    for (uint16_t i = 0; i < map->nodes_count; i++) {
        planner.takers_count += takes(&planner, &map->nodes[i]);
        planner.offsets_sum += gf_load_offset(&planner.loads.nodes[i]);
    }
    for (uint32_t id = 0; id < map->partitions_count; id++)
        partition_count(&planner, id);
    planner.needs_any = needs_any(&planner);
    while (orphan_place(&planner) ||
           (planner.takers_count > 0 && (relief_begin(&planner) || move_begin(&planner))))
        planner.has_changed = true;
    gf_loads_deinit(&planner.loads);
    gf_free(GF_MEMORY_OTHER, planner.orphans);
    gf_free(GF_MEMORY_OTHER, planner.nodes);
    return planner.has_changed;
}

/* A pass may make room for more, so passes repeat until one changes nothing. */
static bool run_with_copies(struct gf_cluster_map *map, struct gf_router *routers)
{
    for (bool has_changed = false;; has_changed = true) {
        bool have_owners_changed = gf_planner_owners_run(map, routers);

        if (!gf_planner_copies_run(map, routers) && !have_owners_changed)
            return has_changed;
    }
}

bool gf_planner_run(struct gf_cluster_map *map, struct gf_router *routers)
{
    bool have_pins_changed = gf_planner_pins_run(map);

    return (map->copies_count == 0 ? run_without_copies : run_with_copies)(map, routers) ||
           have_pins_changed;
}

bool gf_planner_has_work(const struct gf_cluster_map *map, struct gf_router *routers)
{
    struct gf_cluster_map trial = {0};
    bool has_work;

    gf_cluster_map_copy(&trial, map);
    trial.version++;
    has_work = gf_planner_run(&trial, routers);
    gf_cluster_map_deinit(&trial);
    return has_work;
}
