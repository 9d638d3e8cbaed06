/* Divides partitions and copies among unequal nodes. See planner_shares.h. */
#include "shards/base/placement/planner_shares.h"

#include <string.h>

#include "core/alloc.h"
#include "shards/base/placement/planner_pins.h"

#define EQUAL_PART 16u    /* of a limit: machines of one type differ by less */
#define OFFSET_MAX 16000u /* so that a level has 15 bits */
#define HALVINGS 96

/* Of a node or a zone. Zeroed: it gets nothing. */
struct claim {
    double weight;
    double least;
    double most;
    double share;
};

static double claims_scale(struct claim *claims, uint32_t count, double factor)
{
    double sum = 0;

    for (struct claim *it = claims; it < claims + count; it++) {
        double share = factor * it->weight < it->most ? factor * it->weight : it->most;

        it->share = share > it->least ? share : it->least;
        sum += it->share;
    }
    return sum;
}

/* Shares in proportion to the weights, as far as the bounds allow. A weight is 0, or at least 1. */
static void claims_settle(struct claim *claims, uint32_t count, double total)
{
    double low = 0, high = total;

    for (int i = 0; i < HALVINGS; i++) {
        double middle = (low + high) / 2;

        *(claims_scale(claims, count, middle) < total ? &low : &high) = middle;
    }
    (void)claims_scale(claims, count, high);
}

/* A node that restarts keeps its copies. */
static bool has_share(const struct gf_cluster_map *map, enum gf_share_kind kind, uint16_t number)
{
    const struct gf_map_node *node = &map->nodes[number];

    if (kind == GF_SHARE_OWNED || map->copies_count == 0)
        return gf_map_node_takes(node);
    return gf_map_node_exists(node) && !node->is_drained && !node->is_given_up;
}

/* Of the nodes that hold keys. */
struct limits {
    uint64_t largest;
    bool differ;
    bool evict;
};

static struct limits limits_of(const struct gf_cluster_map *map)
{
    struct limits limits = {0};
    uint64_t smallest = UINT64_MAX;

    for (uint16_t i = 0; i < map->nodes_count && map->cluster_version != 0; i++) {
        const struct gf_node_limit *it = &map->nodes[i].limit;

        if (!has_share(map, GF_SHARE_HELD, i) || it->size == 0)
            continue;
        smallest = it->size < smallest ? it->size : smallest;
        limits.largest = it->size > limits.largest ? it->size : limits.largest;
        limits.evict |= it->evicts;
    }
    limits.differ = limits.largest != 0 && limits.largest - smallest > smallest / EQUAL_PART;
    return limits;
}

/* Sets the weights. Returns whether they differ. */
static bool claims_weigh(const struct gf_cluster_map *map, enum gf_share_kind kind,
                         struct claim *claims)
{
    struct limits limits = limits_of(map);
    bool is_by_cores =
        map->copies_count > 0 ? kind == GF_SHARE_OWNED : !limits.differ && !limits.evict;
    double last = 0;
    bool differ = false;

    for (uint16_t i = 0; i < map->nodes_count; i++) {
        const struct gf_map_node *node = &map->nodes[i];
        double weight = 1;

        claims[i] = (struct claim){0};
        if (!has_share(map, kind, i))
            continue;
        if (is_by_cores && map->cluster_version != 0)
            weight = node->cores;
        else if (!is_by_cores && limits.differ)
            weight = (double)(node->limit.size != 0 ? node->limit.size : limits.largest);
        claims[i] = (struct claim){.weight = weight, .most = map->partitions_count};
        differ |= last != 0 && weight != last;
        last = weight;
    }
    return differ;
}

/* A zone is known by its first node. */
static uint16_t zone_of(const struct gf_cluster_map *map, uint16_t node)
{
    for (uint16_t i = 0; i < node && map->nodes[node].zone[0]; i++) {
        if (strcmp(map->nodes[i].zone, map->nodes[node].zone) == 0)
            return i;
    }
    return node;
}

/* Divides a zone's share among its nodes. `mates` is room for their claims. */
static void zone_settle(const struct gf_cluster_map *map, const uint16_t *zone_numbers,
                        uint16_t zone, double share, struct claim *claims, struct claim *mates)
{
    uint32_t count = 0;

    for (uint16_t i = zone; i < map->nodes_count; i++) {
        if (zone_numbers[i] == zone)
            mates[count++] = claims[i];
    }
    claims_settle(mates, count, share);
    for (uint16_t i = map->nodes_count; i-- > zone;) {
        if (zone_numbers[i] == zone)
            claims[i] = mates[--count];
    }
}

/* The copies of each partition lie in the zones as evenly as they can. */
static void copies_settle(const struct gf_cluster_map *map, struct claim *claims)
{
    struct claim *zones =
        gf_alloc_zero(GF_MEMORY_OTHER, (2 * map->nodes_count + 1) * sizeof(*zones));
    uint16_t numbers[GF_NODES_MAX];
    uint32_t zones_count = 0;

    for (uint16_t i = 0; i < map->nodes_count; i++) {
        struct claim *zone = &zones[numbers[i] = zone_of(map, i)];

        zones_count += zone->weight == 0 && claims[i].weight != 0;
        zone->weight += claims[i].weight;
        zone->most += claims[i].most;
    }
    for (struct claim *it = zones; zones_count > 0 && it < zones + map->nodes_count; it++) {
        uint32_t least = map->copies_count / zones_count * map->partitions_count;
        uint32_t most = (map->copies_count + zones_count - 1) / zones_count * map->partitions_count;

        it->most = most < it->most ? most : it->most;
        it->least = least < it->most ? least : it->most;
    }
    claims_settle(zones, map->nodes_count, map->partitions_count * map->copies_count);
    for (uint16_t i = 0; i < map->nodes_count; i++) {
        if (zones[i].weight != 0)
            zone_settle(map, numbers, i, zones[i].share, claims, zones + map->nodes_count);
    }
    gf_free(GF_MEMORY_OTHER, zones);
}

/* The partition is with the node of its pin, or on its way there. */
static bool is_at_pin(const struct gf_cluster_map *map, uint32_t id)
{
    const struct gf_map_partition *it = &map->partitions[id];

    return gf_pin_holds(map, id) && (it->move != 0 ? it->target : it->owner) == it->pin.node;
}

/* To whose share a partition at its pin belongs. */
static uint16_t sharer_of(const struct gf_cluster_map *map, const struct gf_map_pin *pin)
{
    return pin->cause == GF_PIN_LOAD && has_share(map, GF_SHARE_OWNED, pin->origin) ? pin->origin
                                                                                    : pin->node;
}

static void owners_settle(const struct gf_cluster_map *map, struct claim *claims)
{
    if (map->copies_count > 0) {
        struct claim *held = gf_alloc(GF_MEMORY_OTHER, (map->nodes_count + 1) * sizeof(*held));

        (void)claims_weigh(map, GF_SHARE_HELD, held);
        copies_settle(map, held);
        for (uint16_t i = 0; i < map->nodes_count; i++)
            claims[i].most = held[i].share;
        gf_free(GF_MEMORY_OTHER, held);
    }
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        if (is_at_pin(map, id))
            claims[sharer_of(map, &map->partitions[id].pin)].least++;
    }
    claims_settle(claims, map->nodes_count, map->partitions_count);
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        if (is_at_pin(map, id)) {
            claims[sharer_of(map, &map->partitions[id].pin)].share--;
            claims[map->partitions[id].pin.node].share++;
        }
    }
}

void gf_shares_count(const struct gf_cluster_map *map, enum gf_share_kind kind,
                     uint32_t *ret_shares)
{
    struct claim *claims = gf_alloc(GF_MEMORY_OTHER, (map->nodes_count + 1) * sizeof(*claims));

    (void)claims_weigh(map, kind, claims);
    if (kind == GF_SHARE_HELD && map->copies_count > 0)
        copies_settle(map, claims);
    else
        owners_settle(map, claims);
    /* Off the half, so that an error in the last bit cannot part two equal shares. */
    for (uint16_t i = 0; i < map->nodes_count; i++)
        ret_shares[i] = (uint32_t)(claims[i].share + 0.500001);
    gf_free(GF_MEMORY_OTHER, claims);
}

static bool are_equal(const struct gf_cluster_map *map, enum gf_share_kind kind)
{
    struct claim *claims = gf_alloc(GF_MEMORY_OTHER, (map->nodes_count + 1) * sizeof(*claims));
    bool differ = claims_weigh(map, kind, claims);

    gf_free(GF_MEMORY_OTHER, claims);
    if (kind == GF_SHARE_HELD && map->copies_count > 0)
        return !differ;
    for (uint32_t id = 0; id < map->partitions_count && !differ; id++)
        differ = is_at_pin(map, id);
    return !differ && !limits_of(map).differ;
}

void gf_shares_offsets(const struct gf_cluster_map *map, enum gf_share_kind kind,
                       uint32_t *ret_offsets)
{
    uint32_t largest = 0;

    memset(ret_offsets, 0, map->nodes_count * sizeof(*ret_offsets));
    if (are_equal(map, kind))
        return;
    gf_shares_count(map, kind, ret_offsets);
    for (uint16_t i = 0; i < map->nodes_count; i++)
        largest = ret_offsets[i] > largest ? ret_offsets[i] : largest;
    for (uint16_t i = 0; i < map->nodes_count; i++) {
        uint32_t offset = has_share(map, kind, i) ? largest - ret_offsets[i] : 0;

        ret_offsets[i] = offset < OFFSET_MAX ? offset : OFFSET_MAX;
    }
}
