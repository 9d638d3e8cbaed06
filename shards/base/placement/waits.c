/* Finds what holds each task up, and words it. See waits.h. A sentence has no comma and no equals
 * sign, which end a field. */
#include "shards/base/placement/waits.h"

#include "core/text.h"
#include "shards/base/partitions/router.h"
#include "shards/base/placement/majority.h"
#include "shards/base/placement/planner_loads.h"
#include "shards/base/placement/planner_pins.h"
#include "shards/base/placement/planner_shares.h"

#define PER_CORE_LEAST 2u /* partitions */
#define PER_CORE_WANTED 4u

/* Of the causes for a task's partitions, the first in this order is told. */
enum cause {
    UNDER_WAY,   /* it does not wait */
    QUEUED,      /* nothing is in its way but other steps */
    NO_ROOM,     /* on `node`, or on any other that could take it */
    TOO_LARGE,   /* the same, for an outsized partition */
    NO_INDEX,    /* `node` has a copy, but no room to index it */
    NO_EASE,     /* it need not move, and all nodes that could take it are 3/4 full */
    NO_NODE,     /* could take it */
    UNFIT,       /* `node` does not serve */
    NO_HEIR,     /* no other copy can become the owner */
    MAY_RETURN,  /* `node` is down, and not given up */
    OUTAGE,      /* over a third of the nodes are down */
    NO_MAJORITY, /* of the partition */
    NEEDED,      /* a stop would leave a partition without a majority */
    TINY_SHARE,  /* less than one partition */
    NOTHING_LEFT /* the task has no partition */
};

struct reason {
    enum cause cause;
    uint16_t node;
    uint32_t partition;
};

static struct reason first_of(struct reason a, struct reason b)
{
    return b.cause < a.cause ? b : a;
}

static const char *state_of(const struct gf_map_node *node)
{
    if (node->life == 0)
        return node->cut_life != 0 ? "is cut off" : "is down";
    if (node->is_broken)
        return "cannot apply its log or has a slow disk";
    if (node->has_full_memory)
        return "has full memory";
    if (node->is_loading)
        return "still catches up";
    if (node->has_full_disk)
        return "has a full disk";
    return node->is_drained ? "is being drained" : "is stopping";
}

static void reason_write(const struct gf_cluster_map *map, struct reason it, struct gf_buf *text)
{
    static const char *const sentences[NOTHING_LEFT] = {
        [QUEUED] = "other moves come first",
        [NO_EASE] = "all nodes that could take one are 3/4 full: add a node or raise maxmemory",
        [NO_NODE] = "no further node runs and stays that could take it: add a node",
        [NO_HEIR] = "no other copy is ready to serve in its place",
        [OUTAGE] = "over a third of the nodes are down: start them or drain the lost ones",
        [NEEDED] = "a partition would lose its majority: start the nodes that are down",
        [TINY_SHARE] = "it is less than one partition: the cluster needs more partitions",
    };
    const struct gf_map_node *node = &map->nodes[it.node];

    if (it.cause == NO_ROOM)
        gf_text_format(text, "%s has no room for more: add a node or raise maxmemory%s", node->name,
                       map->copies_count > 0 ? " or enlarge its disk" : "");
    else if (it.cause == TOO_LARGE)
        gf_text_format(text, "partition %u needs %llu MB and %s has room for %llu MB", it.partition,
                       (unsigned long long)(map->partitions[it.partition].outsize >> 20),
                       node->name, (unsigned long long)(node->room_size >> 20));
    else if (it.cause == NO_INDEX)
        gf_text_format(text, "%s has no memory to index another partition: raise its maxmemory",
                       node->name);
    else if (it.cause == UNFIT)
        gf_text_format(text, "%s %s", node->name, state_of(node));
    else if (it.cause == MAY_RETURN)
        gf_text_format(text,
                       "%s may return until cluster-replace-after is over: drain it if it is lost",
                       node->name);
    else if (it.cause == NO_MAJORITY)
        gf_text_format(text, "partition %u has no majority: start its nodes or recover it",
                       it.partition);
    else
        gf_buf_add_text(text, sentences[it.cause]);
}

/* `node` may be GF_NO_NODE, and `partition` -1. */
static void wait_write(const struct gf_cluster_map *map, const char *what, uint16_t node,
                       int32_t partition, struct reason reason, struct gf_buf *text)
{
    if (reason.cause == UNDER_WAY || reason.cause == NOTHING_LEFT)
        return;
    gf_text_format(text, "wait:what=%s,name=%s,partition=%d,why=", what,
                   node != GF_NO_NODE ? map->nodes[node].name : "", partition);
    reason_write(map, reason, text);
    gf_buf_add_text(text, "\r\n");
}

/* ---- one partition --------------------------------------------------------------------------- */

static struct reason room_judge(const struct gf_cluster_map *map, uint32_t id, uint16_t to)
{
    const struct gf_map_node *node = &map->nodes[to];

    if (node->is_full || node->is_tight)
        return (struct reason){NO_ROOM, to, id};
    return (struct reason){gf_cluster_map_fits(map, id, to) ? QUEUED : TOO_LARGE, to, id};
}

/* Of a partition that needs a further node. `is_optional`: only one that it suits will do. */
static struct reason takers_judge(const struct gf_cluster_map *map, uint32_t id, bool is_optional)
{
    const struct gf_map_partition *it = &map->partitions[id];
    struct reason best = {.cause = NO_NODE};

    for (uint16_t to = 0; to < map->nodes_count && best.cause != QUEUED; to++) {
        if (!gf_map_node_takes(&map->nodes[to]) || it->owner == to ||
            gf_map_copies_have(&it->copies, to))
            continue;
        best = first_of(best, is_optional && !gf_cluster_map_suits(map, id, to)
                                  ? (struct reason){.cause = NO_EASE}
                                  : room_judge(map, id, to));
    }
    return best;
}

/* Of its move, or its change of copies. NOTHING_LEFT: it has neither. */
static struct reason step_judge(const struct gf_cluster_map *map, uint32_t id)
{
    const struct gf_map_partition *it = &map->partitions[id];

    if (map->copies_count == 0 && it->move != 0 && map->nodes[it->target].is_full)
        return (struct reason){NO_ROOM, it->target, id};
    if (it->move != 0 && map->nodes[it->target].lacks_index_room)
        return (struct reason){NO_INDEX, it->target, id};
    if (map->copies_count > 0 && gf_majority_is_lost(map, id))
        return (struct reason){.cause = NO_MAJORITY, .partition = id};
    for (uint32_t i = 0; i < it->copies.count; i++) {
        const struct gf_map_node *node = &map->nodes[it->copies.nodes[i]];

        if (gf_map_copies_lack(&it->copies, i) && (node->life == 0 || node->is_full))
            return (struct reason){node->life == 0 ? UNFIT : NO_ROOM, it->copies.nodes[i], id};
    }
    return (struct reason){.cause =
                               it->move != 0 || it->copies.change != 0 ? UNDER_WAY : NOTHING_LEFT};
}

static struct reason heirs_judge(const struct gf_cluster_map *map, uint32_t id)
{
    const struct gf_map_partition *it = &map->partitions[id];
    struct reason best = {.cause = NO_HEIR};

    for (uint32_t i = 0; i < it->copies.count; i++) {
        uint16_t to = it->copies.nodes[i];

        if (to != it->owner && gf_pin_has_keys(it, to) && gf_pin_may_serve(&map->nodes[to]))
            best = first_of(
                best, (struct reason){map->nodes[to].lacks_index_room ? NO_INDEX : QUEUED, to, id});
    }
    return best;
}

/* Of a partition that is short of copies, and makes no step. */
static struct reason repair_judge(const struct gf_cluster_map *map, uint32_t id)
{
    const struct gf_map_copies *copies = &map->partitions[id].copies;
    struct reason reason = {.cause = NOTHING_LEFT};

    for (uint32_t i = 0; i < copies->count; i++) {
        const struct gf_map_node *node = &map->nodes[copies->nodes[i]];

        if (node->life != 0)
            continue;
        if (node->is_drained || (node->is_given_up && !gf_cluster_map_has_outage(map)))
            return takers_judge(map, id, false);
        reason = (struct reason){node->is_given_up ? OUTAGE : MAY_RETURN, copies->nodes[i], id};
    }
    return copies->count < map->copies_count ? takers_judge(map, id, false) : reason;
}

/* Copies that need not move wait for such a node. */
static struct reason calm_judge(const struct gf_cluster_map *map)
{
    for (uint16_t i = 0; i < map->nodes_count && map->copies_count > 0; i++) {
        if ((!gf_map_node_takes(&map->nodes[i]) || map->nodes[i].is_loading) &&
            gf_cluster_map_held(map, i) > 0)
            return (struct reason){.cause = UNFIT, .node = i};
    }
    return (struct reason){.cause = QUEUED};
}

static struct reason pin_judge(const struct gf_cluster_map *map, uint32_t id)
{
    const struct gf_map_partition *it = &map->partitions[id];
    struct reason reason = step_judge(map, id);
    uint16_t to = it->pin.node;

    if (!gf_pin_holds(map, id))
        return (struct reason){.cause = UNFIT, .node = to};
    if (reason.cause != NOTHING_LEFT)
        return reason;
    if (map->nodes[to].lacks_index_room && it->owner != to)
        return (struct reason){NO_INDEX, to, id};
    if (!gf_cluster_map_fits(map, id, to) && !gf_pin_has_keys(it, to))
        return (struct reason){TOO_LARGE, to, id};
    if (!gf_pin_has_room(map, id, to) || map->nodes[to].excess_size > 0)
        return (struct reason){NO_ROOM, to, id};
    return gf_pin_has_keys(it, to) ? (struct reason){.cause = QUEUED} : calm_judge(map);
}

/* ---- one node -------------------------------------------------------------------------------- */

/* Of a node that is to give copies away, or in a cache partitions. */
static struct reason giver_judge(const struct gf_cluster_map *map, uint16_t node, bool is_optional)
{
    struct reason best = {.cause = NOTHING_LEFT};

    for (uint32_t id = 0; id < map->partitions_count && best.cause != UNDER_WAY; id++) {
        const struct gf_map_partition *it = &map->partitions[id];
        struct reason reason;

        if (it->owner != node && it->copies.leaver != node &&
            !gf_map_copies_have(&it->copies, node))
            continue;
        reason = step_judge(map, id);
        if (reason.cause == NOTHING_LEFT)
            reason = takers_judge(map, id, is_optional);
        if (reason.cause == QUEUED && it->owner == node && map->copies_count > 0)
            reason = heirs_judge(map, id);
        best = first_of(best, reason);
    }
    return best;
}

/* With copies: of a node that stops, and keeps them. */
static struct reason owner_judge(const struct gf_cluster_map *map, uint16_t node)
{
    struct reason best = {.cause = NOTHING_LEFT};

    for (uint32_t id = 0; id < map->partitions_count; id++) {
        if (map->partitions[id].owner == node)
            best = first_of(best, map->partitions[id].move != 0 ? step_judge(map, id)
                                                                : heirs_judge(map, id));
    }
    return best;
}

/* Of a node that has less than half of its share. */
static struct reason taker_judge(const struct gf_cluster_map *map, uint16_t node, uint32_t share)
{
    struct reason reason = calm_judge(map);
    uint32_t held = gf_cluster_map_held(map, node);

    if (held > 0 && 2 * held >= share)
        return (struct reason){.cause = NOTHING_LEFT};
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        if (step_judge(map, id).cause == UNDER_WAY)
            return (struct reason){.cause = UNDER_WAY};
    }
    if (map->nodes[node].is_full || map->nodes[node].is_tight ||
        !gf_cluster_map_has_ease(map, node))
        return (struct reason){.cause = NO_ROOM, .node = node};
    if (reason.cause == QUEUED)
        reason.cause = held == 0 && share <= 1 ? TINY_SHARE : NOTHING_LEFT;
    return reason;
}

static void node_write(const struct gf_cluster_map *map, const bool *asks_to_stop, uint16_t number,
                       uint32_t share, struct gf_buf *text)
{
    const struct gf_map_node *node = &map->nodes[number];

    if (node->is_drained)
        wait_write(map, "drain", number, -1, giver_judge(map, number, false), text);
    else if (node->life == 0)
        return;
    else if (node->is_given_up || (node->is_leaving && map->copies_count == 0))
        wait_write(map, "stop", number, -1, giver_judge(map, number, false), text);
    else if (node->is_leaving)
        wait_write(map, "stop", number, -1, owner_judge(map, number), text);
    else if (asks_to_stop[number] && !gf_majority_can_spare(map, asks_to_stop, number))
        wait_write(map, "stop", number, -1, (struct reason){.cause = NEEDED}, text);
    else if (node->excess_size > 0)
        wait_write(map, "relief", number, -1, giver_judge(map, number, true), text);
    else if (gf_map_node_takes(node))
        wait_write(map, "share", number, -1, taker_judge(map, number, share), text);
}

void gf_waits_write(const struct gf_cluster_map *map, const bool *asks_to_stop, struct gf_buf *text)
{
    struct reason repair = {.cause = NOTHING_LEFT};
    uint32_t shares[GF_NODES_MAX];

    gf_shares_count(map, GF_SHARE_HELD, shares);
    for (uint16_t i = 0; i < map->nodes_count; i++)
        node_write(map, asks_to_stop, i, shares[i], text);
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        const struct gf_map_partition *it = &map->partitions[id];
        struct reason step = step_judge(map, id);

        if (map->copies_count > 0 && gf_majority_is_short(map, id))
            repair = first_of(repair, step.cause != NOTHING_LEFT ? step : repair_judge(map, id));
        if (it->pin.cause != GF_PIN_NONE && it->owner != it->pin.node)
            wait_write(map, "move", it->pin.node, (int32_t)id, pin_judge(map, id), text);
        else if (map->copies_count == 0 && it->move != 0)
            wait_write(map, "move", it->target, (int32_t)id, step, text);
    }
    wait_write(map, "repair", GF_NO_NODE, -1, repair, text);
}

bool gf_waits_advise(const struct gf_cluster_map *map, struct gf_buf *text)
{
    uint32_t cores = 0, wanted = map->partitions_count;

    for (uint32_t i = 0; i < map->nodes_count; i++)
        cores += gf_map_node_takes(&map->nodes[i]) ? map->nodes[i].cores : 0;
    if (map->partitions_count >= PER_CORE_LEAST * cores)
        return false;
    gf_text_format(text, "%u partitions are too few to keep %u cores evenly busy. ",
                   map->partitions_count, cores);
    while (wanted < PER_CORE_WANTED * cores && wanted < GF_PARTITIONS_MAX)
        wanted *= 2;
    if (wanted == map->partitions_count)
        gf_buf_add_text(text, "No cluster can have more.");
    else
        gf_text_format(text,
                       "Restore a backup into a new cluster with --partitions %u: "
                       "docs/backup.md#into-a-running-cluster",
                       wanted);
    return true;
}
