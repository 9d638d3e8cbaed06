/* Chooses owners among the copies. See planner_owners.h. */
#include "shards/base/placement/planner_owners.h"

#include "core/alloc.h"
#include "shards/base/placement/majority.h"
#include "shards/base/placement/planner_loads.h"
#include "shards/base/placement/planner_pins.h"

/* A move that could begin. */
struct step {
    uint16_t partition;
    uint16_t to;
};

struct node {
    bool is_able; /* it may take over from a node that cannot go on */
    bool is_fit;  /* it may be the target of any move */
    bool vacates; /* it is to hand a partition over, however few it owns */
    bool sends;
    bool has_load_pins; /* as their node or their origin: its partitions differ too much to count */
    bool is_reached;    /* by the search for a chain */
    uint16_t through;   /* the partition that it would get in that chain */
};

struct planner {
    struct gf_cluster_map *map;
    struct gf_loads loads; /* lists: the partitions that a node owns, and may give */
    struct node *nodes;    /* owned */
    uint16_t *queue;       /* of the search for a chain; owned */
    uint32_t fit_count;
    uint32_t offsets_sum; /* of those */
    uint32_t moves_count;
    bool do_copies_change;
    bool has_changed;
};

/* Failed queries are the lesser evil only if the owner cannot serve, and no heir can index. */
static bool needs_any_heir(const struct planner *planner, const struct gf_map_partition *it)
{
    const struct gf_map_node *owner = &planner->map->nodes[it->owner];

    for (uint32_t i = 0; i < it->copies.count; i++) {
        uint16_t node = it->copies.nodes[i];

        if (planner->nodes[node].is_able && !planner->map->nodes[node].lacks_index_room &&
            !gf_map_copies_lack(&it->copies, i))
            return false;
    }
    return owner->is_leaving || owner->is_broken || owner->has_full_disk;
}

/* A drained node is better than an owner that is about to stop, or is broken. An owner with a full
 * disk keeps a partition that no other could write to, or the last node to fill would own all. */
static bool may_take_over(const struct planner *planner, const struct gf_map_partition *it,
                          uint32_t index)
{
    uint16_t number = it->copies.nodes[index];
    const struct gf_map_node *node = &planner->map->nodes[number];
    const struct gf_map_node *owner = &planner->map->nodes[it->owner];

    if (number == it->owner || gf_map_copies_lack(&it->copies, index) || node->has_full_memory)
        return false;
    if (node->lacks_index_room && !needs_any_heir(planner, it))
        return false;
    if (owner->has_full_disk && !owner->has_full_memory && gf_map_node_takes(owner) &&
        !gf_majority_has_disks(planner->map, &it->copies))
        return false;
    if (planner->nodes[number].is_fit)
        return true;
    if (owner->is_leaving || owner->is_broken)
        return gf_map_node_stays(node) && !node->is_loading;
    return planner->nodes[number].is_able && (!gf_map_node_takes(owner) || owner->has_full_disk);
}

static void partition_count(struct planner *planner, uint32_t id)
{
    struct gf_map_partition *it = &planner->map->partitions[id];

    planner->do_copies_change |= it->copies.change != 0;
    if (it->pin.cause == GF_PIN_LOAD)
        planner->nodes[it->pin.node].has_load_pins = planner->nodes[it->pin.origin].has_load_pins =
            true;
    if (it->move != 0 && !may_take_over(planner, it, gf_map_copies_find(&it->copies, it->target))) {
        gf_map_move_call_off(it);
        planner->has_changed = true;
    }
    if (it->move != 0) {
        planner->nodes[it->owner].sends = true;
        planner->moves_count++;
        gf_load_add(&planner->loads.nodes[it->target], id, 1);
    } else if (it->owner != GF_NO_NODE) {
        gf_load_add(&planner->loads.nodes[it->owner], id, 1);
        if (!gf_pin_holds(planner->map, id) ||
            (planner->nodes[it->owner].vacates && it->owner != it->pin.node))
            gf_loads_list(&planner->loads, it->owner, id);
    }
}

/* A lacking copy is a choice, because the log may be ahead of the map. A broken node is the last
 * one: a single entry can break all copies' nodes, and their other partitions are still sound.
 * Only one with full memory is worse. */
static void orphan_place(struct planner *planner, uint32_t id)
{
    struct gf_map_partition *it = &planner->map->partitions[id];
    uint64_t best_cost = UINT64_MAX;

    for (uint32_t i = 0; i < it->copies.count; i++) {
        const struct gf_map_node *node = &planner->map->nodes[it->copies.nodes[i]];
        const struct gf_load *load = &planner->loads.nodes[it->copies.nodes[i]];
        uint64_t flaws = 16u * (node->is_broken || node->has_full_memory) +
                         8u * (gf_map_copies_lack(&it->copies, i) || node->has_full_memory) +
                         4u * node->is_leaving + 2u * (node->is_loading || node->has_full_disk) +
                         node->is_drained;
        uint64_t cost =
            flaws << 59 | (uint64_t)load->level << 44 | gf_load_cost(load, NULL, id) >> 4;

        if (node->life != 0 && cost < best_cost) {
            it->owner = it->copies.nodes[i];
            best_cost = cost;
        }
    }
    if (it->owner == GF_NO_NODE)
        return;
    it->since = planner->map->version;
    it->came_by = 0;
    partition_count(planner, id);
    planner->has_changed = true;
}

/* ---- single moves ---------------------------------------------------------------------------- */

static void move_begin(struct planner *planner, struct step step)
{
    struct gf_map_partition *it = &planner->map->partitions[step.partition];

    it->target = step.to;
    it->move = planner->map->version;
    gf_load_add(&planner->loads.nodes[it->owner], step.partition, -1);
    partition_count(planner, step.partition);
    planner->has_changed = true;
}

/* Begins the node's best move to a node whose level is below `limit`, if it has one. */
static void move_try(struct planner *planner, uint16_t from, uint32_t limit)
{
    const struct gf_loads *loads = &planner->loads;
    uint64_t best_cost = UINT64_MAX;
    struct step best = {0};

    for (uint32_t at = loads->nodes[from].first; at != 0; at = loads->entries[at].next) {
        uint32_t id = loads->entries[at].partition;
        const struct gf_map_partition *it = &planner->map->partitions[id];

        for (uint32_t i = 0; i < it->copies.count; i++) {
            uint16_t to = it->copies.nodes[i];
            const struct gf_load *taker = &loads->nodes[to];
            uint64_t cost;

            if (taker->level >= limit || !may_take_over(planner, it, i))
                continue;
            cost = (uint64_t)!planner->nodes[to].is_fit << 63 | (uint64_t)taker->level << 48 |
                   gf_load_cost(taker, &loads->nodes[from], id);
            if (cost < best_cost) {
                best = (struct step){(uint16_t)id, to};
                best_cost = cost;
            }
        }
    }
    if (best_cost != UINT64_MAX)
        move_begin(planner, best);
}

static void nodes_vacate(struct planner *planner)
{
    for (uint16_t i = 0; i < planner->map->nodes_count; i++) {
        if (planner->nodes[i].vacates && !planner->nodes[i].sends)
            move_try(planner, i, UINT32_MAX);
    }
}

/* The level of the emptiest fit node. */
static uint32_t load_least(const struct planner *planner)
{
    uint32_t least = UINT16_MAX;

    for (uint32_t i = 0; i < planner->map->nodes_count; i++) {
        if (planner->nodes[i].is_fit && planner->loads.nodes[i].level < least)
            least = planner->loads.nodes[i].level;
    }
    return least;
}

static bool may_give(const struct planner *planner, uint16_t node, uint32_t least)
{
    return !planner->nodes[node].sends && planner->loads.nodes[node].level >= least + 2;
}

/* A node that has no more than its share waits for the moves of the fuller nodes. */
static void nodes_even(struct planner *planner)
{
    uint32_t share = (planner->map->partitions_count + planner->offsets_sum) / planner->fit_count;
    uint32_t least = load_least(planner);

    gf_loads_sort(&planner->loads);
    for (uint32_t i = planner->map->nodes_count; i-- > 0;) {
        uint16_t from = planner->loads.order[i];
        uint32_t level = planner->loads.nodes[from].level;

        if (may_give(planner, from, least) && (level > share || planner->moves_count == 0))
            move_try(planner, from, level - 1);
    }
}

/* ---- chains of moves ------------------------------------------------------------------------- */

/* A breadth-first search. Each node on the way gets one partition, and gives another. */
struct search {
    uint16_t start;
    /* 0: the chain ends at a node that owns two fewer than `start`. Else it is a ring, which takes
     * a partition from a core of `start` with this load, and brings one to a core with two fewer.
     */
    uint32_t core_load;
    uint32_t queued_count;
};

/* In a ring, the cores of the nodes on the way must not get less even. */
static bool search_may_give(const struct planner *planner, const struct search *search,
                            uint16_t from, uint32_t id)
{
    const struct gf_load *load = &planner->loads.nodes[from];
    uint32_t taken = planner->nodes[from].through;

    if (search->core_load == 0)
        return true;
    if (from == search->start)
        return gf_load_of_core(load, id) == search->core_load;
    return load->owners[id] == load->owners[taken] ||
           gf_load_of_core(load, id) > gf_load_of_core(load, taken);
}

static bool search_ends(const struct planner *planner, const struct search *search,
                        struct step step)
{
    const struct gf_load *taker = &planner->loads.nodes[step.to];

    if (search->core_load == 0)
        return taker->level + 2 <= planner->loads.nodes[search->start].level;
    return step.to == search->start &&
           gf_load_of_core(taker, step.partition) + 2 <= search->core_load;
}

static void chain_begin(struct planner *planner, uint16_t start, struct step last)
{
    for (struct step step = last;;) {
        uint16_t from = planner->map->partitions[step.partition].owner;

        move_begin(planner, step);
        if (from == start)
            return;
        step = (struct step){planner->nodes[from].through, from};
    }
}

/* Follows the moves that hand this partition over. true: one has ended the search. */
static bool search_follow(struct planner *planner, struct search *search, uint32_t id)
{
    const struct gf_map_partition *it = &planner->map->partitions[id];

    for (uint32_t i = 0; i < it->copies.count; i++) {
        struct step step = {(uint16_t)id, it->copies.nodes[i]};
        struct node *taker = &planner->nodes[step.to];

        if (!taker->is_fit || !may_take_over(planner, it, i))
            continue;
        if (search_ends(planner, search, step)) {
            chain_begin(planner, search->start, step);
            return true;
        }
        if (!taker->is_reached && !taker->sends) {
            taker->is_reached = true;
            taker->through = step.partition;
            planner->queue[search->queued_count++] = step.to;
        }
    }
    return false;
}

/* Begins the shortest chain, if there is one. It avoids the nodes that are marked as reached. */
static bool search_run(struct planner *planner, struct search search)
{
    const struct gf_loads *loads = &planner->loads;

    planner->nodes[search.start].is_reached = true;
    planner->queue[search.queued_count++] = search.start;
    for (uint32_t i = 0; i < search.queued_count; i++) {
        uint16_t from = planner->queue[i];

        for (uint32_t at = loads->nodes[from].first; at != 0; at = loads->entries[at].next) {
            uint32_t id = loads->entries[at].partition;

            if (search_may_give(planner, &search, from, id) && search_follow(planner, &search, id))
                return true;
        }
    }
    return false;
}

static void reached_clear(struct planner *planner)
{
    for (uint32_t i = 0; i < planner->map->nodes_count; i++)
        planner->nodes[i].is_reached = false;
}

/* The nodes that a search has reached in vain are of no use to an emptier node either. */
static void nodes_even_by_chains(struct planner *planner)
{
    uint32_t least = load_least(planner);

    for (uint32_t i = planner->map->nodes_count; i-- > 0;) {
        uint16_t from = planner->loads.order[i];

        if (may_give(planner, from, least) && !planner->nodes[from].is_reached &&
            search_run(planner, (struct search){.start = from}))
            reached_clear(planner);
    }
}

static void cores_even(struct planner *planner, uint16_t node)
{
    const struct gf_load *load = &planner->loads.nodes[node];
    uint32_t least = UINT32_MAX, most = 0;

    for (uint32_t core = 0; core < load->cores_count; core++) {
        least = load->cores[core] < least ? load->cores[core] : least;
        most = load->cores[core] > most ? load->cores[core] : most;
    }
    if (most < least + 2 || !planner->nodes[node].is_fit || planner->nodes[node].sends ||
        planner->nodes[node].has_load_pins)
        return;
    reached_clear(planner);
    (void)search_run(planner, (struct search){.start = node, .core_load = most});
}

static void balance(struct planner *planner)
{
    nodes_even(planner);
    if (planner->moves_count == 0)
        nodes_even_by_chains(planner);
    if (planner->moves_count > 0 || planner->do_copies_change)
        return;
    for (uint16_t i = 0; i < planner->map->nodes_count; i++)
        cores_even(planner, i);
}

/* The node's copies that could go to another node: no owner's can, and an outsized one seldom. */
static uint32_t movable_count(const struct gf_cluster_map *map, uint16_t node)
{
    uint32_t count = 0;

    for (uint32_t id = 0; id < map->partitions_count; id++) {
        const struct gf_map_partition *it = &map->partitions[id];

        count += it->owner != node && it->outsize == 0 &&
                 (it->pin.cause == GF_PIN_NONE || it->pin.node != node) &&
                 (gf_map_copies_have(&it->copies, node) || it->copies.leaver == node);
    }
    return count;
}

/* A node with an excess keeps one copy that it can give away. */
static struct node node_judge(const struct gf_cluster_map *map, uint16_t number)
{
    const struct gf_map_node *node = &map->nodes[number];
    bool goes_on = gf_map_node_takes(node) && !node->has_full_disk;
    uint32_t count = node->excess_size > 0 ? movable_count(map, number) : UINT32_MAX;

    return (struct node){.is_able = goes_on && !node->is_loading,
                         .is_fit =
                             goes_on && !node->is_loading && !node->lacks_index_room && count > 1,
                         .vacates = !goes_on || count == 0};
}

bool gf_planner_owners_run(struct gf_cluster_map *map, struct gf_router *routers)
{
    struct planner planner = {
        .map = map,
        .nodes = gf_alloc_zero(GF_MEMORY_OTHER, (map->nodes_count + 1) * sizeof(struct node)),
        .queue = gf_alloc(GF_MEMORY_OTHER, (map->nodes_count + 1) * sizeof(uint16_t)),
    };

    gf_loads_init(&planner.loads, map, GF_SHARE_OWNED, routers);
    for (uint32_t i = 0; i < map->nodes_count; i++) {
        planner.nodes[i] = node_judge(map, (uint16_t)i);
        planner.fit_count += planner.nodes[i].is_fit;
        planner.offsets_sum += planner.nodes[i].is_fit ? planner.loads.nodes[i].level : 0;
    }
    for (uint32_t id = 0; id < map->partitions_count; id++)
        partition_count(&planner, id);
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        if (map->partitions[id].owner == GF_NO_NODE)
            orphan_place(&planner, id);
    }
    nodes_vacate(&planner);
    if (planner.fit_count > 0)
        balance(&planner);
    gf_loads_deinit(&planner.loads);
    gf_free(GF_MEMORY_OTHER, planner.nodes);
    gf_free(GF_MEMORY_OTHER, planner.queue);
    return planner.has_changed;
}
