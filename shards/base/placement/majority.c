/* Counts the voters of partitions. See majority.h. */
#include "shards/base/placement/majority.h"

struct voters {
    uint16_t nodes[GF_COPIES_MAX + 1];
    uint32_t count;
};

static struct voters voters_running(const struct gf_cluster_map *map, uint32_t partition)
{
    const struct gf_map_copies *copies = &map->partitions[partition].copies;
    struct voters voters = {0};

    for (uint32_t i = 0; i < copies->count; i++) {
        if (!(copies->lacking >> i & 1) && map->nodes[copies->nodes[i]].life != 0)
            voters.nodes[voters.count++] = copies->nodes[i];
    }
    if (copies->leaver != GF_NO_NODE && map->nodes[copies->leaver].life != 0)
        voters.nodes[voters.count++] = copies->leaver;
    return voters;
}

uint32_t gf_majority_running(const struct gf_cluster_map *map, uint32_t partition)
{
    return voters_running(map, partition).count;
}

/* An even count with a lacking copy comes from adding one, which does not vote yet. */
static uint32_t majority_of(const struct gf_map_copies *copies)
{
    bool grows = copies->count % 2 == 0 && copies->lacking != 0 && copies->leaver == GF_NO_NODE;

    return (copies->count - grows) / 2u + 1;
}

bool gf_majority_is_lost(const struct gf_cluster_map *map, uint32_t partition)
{
    return map->copies_count > 0 &&
           gf_majority_running(map, partition) < majority_of(&map->partitions[partition].copies);
}

bool gf_majority_has_disks(const struct gf_cluster_map *map, const struct gf_map_copies *copies)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < copies->count; i++) {
        const struct gf_map_node *node = &map->nodes[copies->nodes[i]];

        count += !(copies->lacking >> i & 1) && node->life != 0 && !node->has_full_disk;
    }
    return count >= majority_of(copies);
}

/* ---- nodes that ask to stop ------------------------------------------------------------------ */

struct census {
    uint32_t going_count;
    uint32_t staying_count;
    uint32_t takers_count; /* of those that stay */
};

static struct census census_take(const struct gf_cluster_map *map, const bool *asks)
{
    struct census census = {0};

    for (uint32_t i = 0; i < map->nodes_count; i++) {
        const struct gf_map_node *node = &map->nodes[i];
        bool stays = gf_map_node_stays(node) && !asks[i];

        census.going_count += node->life != 0 && !stays;
        census.staying_count += stays;
        census.takers_count +=
            stays && gf_map_node_takes(node) && !node->is_full && !node->is_tight;
    }
    return census;
}

bool gf_majority_shrinks(const struct gf_cluster_map *map, const bool *asks)
{
    struct census census = census_take(map, asks);

    return census.going_count > 1 && census.takers_count >= map->copies_count;
}

/* A node with a full disk may always stop for a larger one, as far as the disks are concerned. */
static bool partition_needs(const struct gf_cluster_map *map, uint32_t partition, uint16_t node)
{
    struct voters voters = voters_running(map, partition);
    uint32_t able_count = 0;
    bool votes = false;

    for (uint32_t i = 0; i < voters.count; i++) {
        const struct gf_map_node *other = &map->nodes[voters.nodes[i]];

        votes |= voters.nodes[i] == node;
        able_count += voters.nodes[i] != node && !other->is_leaving && !other->is_loading &&
                      (!other->has_full_disk || map->nodes[node].has_full_disk);
    }
    return votes && !gf_majority_is_lost(map, partition) &&
           able_count < majority_of(&map->partitions[partition].copies);
}

bool gf_majority_can_spare(const struct gf_cluster_map *map, const bool *asks, uint16_t node)
{
    struct census census = census_take(map, asks);

    if (census.staying_count == 0)
        return true;
    if (map->nodes[node].is_given_up && census.takers_count >= map->copies_count)
        return gf_cluster_map_held(map, node) == 0;
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        if (partition_needs(map, id, node))
            return false;
    }
    return true;
}

/* ---- a majority that is lost for good -------------------------------------------------------- */

/* The owner has led, or is the planner's best choice among the others. */
uint16_t gf_majority_survivor(const struct gf_cluster_map *map, uint32_t partition)
{
    struct voters voters = voters_running(map, partition);

    for (uint32_t i = 0; i < voters.count; i++) {
        if (voters.nodes[i] == map->partitions[partition].owner)
            return voters.nodes[i];
    }
    return voters.count > 0 ? voters.nodes[0] : GF_NO_NODE;
}

void gf_majority_recover(struct gf_cluster_map *map, uint32_t partition, uint16_t node)
{
    struct gf_map_partition *it = &map->partitions[partition];
    uint16_t recoveries = it->copies.recoveries + 1;

    *it = (struct gf_map_partition){
        .owner = node,
        .target = GF_NO_NODE,
        .since = map->version,
        .copies = {.nodes = {node},
                   .count = 1,
                   .leaver = GF_NO_NODE,
                   .recoveries = recoveries,
                   .change = map->version},
    };
    map->loss_version = map->version;
}
