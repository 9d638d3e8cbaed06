/* Takes the former addresses and names out of the map. See map_relocation.h. */
#include "shards/cluster/ownership/map_relocation.h"

#include "core/assert.h"
#include "core/log.h"
#include "shards/base/placement/cluster_map.h"
#include "shards/cluster/peers/membership.h"

void gf_map_relocation_begin(struct gf_cluster_map *map, const struct gf_membership *own)
{
    for (uint16_t number = 0; number < map->nodes_count; number++) {
        struct gf_map_node *node = &map->nodes[number];

        node->cut_life = 0;
        node->ip[0] = node->announced[0] = '\0';
        gf_cluster_map_remove(map, number);
    }
    /* A recovery may have given the voters a higher number. The links will tell their ids. */
    map->voters = (struct gf_map_voters){
        .since = map->voters.since > own->voters_since ? map->voters.since : own->voters_since,
        .count = (uint8_t)own->founders.count};
    for (uint32_t seat = 0; seat < map->voters.count; seat++)
        memcpy(map->voters.seats[seat].name, own->list.seats[seat].text, GF_MAP_NAME_MAX);
    GF_ASSERT(gf_map_voters_are_valid(&map->voters));
}

static bool is_awaited(const struct gf_map_node *node)
{
    return node->id != 0 && node->life == 0 && !node->ip[0];
}

static uint16_t awaited_find(const struct gf_cluster_map *map, uint64_t id)
{
    for (uint16_t number = 0; number < map->nodes_count; number++) {
        if (map->nodes[number].id == id && is_awaited(&map->nodes[number]))
            return number;
    }
    return GF_NO_NODE;
}

bool gf_map_relocation_awaits(const struct gf_cluster_map *map, const struct gf_map_node *node)
{
    uint16_t holder = gf_cluster_map_find(map, node->name);

    if (holder != GF_NO_NODE &&
        (map->nodes[holder].id == node->id || !is_awaited(&map->nodes[holder])))
        return false;
    return awaited_find(map, node->id) != GF_NO_NODE;
}

/* Its new name may be the old one of a node that is still awaited. Then the two swap. */
void gf_map_relocation_rename(struct gf_cluster_map *map, const struct gf_map_node *node)
{
    uint16_t holder = gf_cluster_map_find(map, node->name);
    char *name;

    GF_ASSERT(gf_map_relocation_awaits(map, node));
    name = map->nodes[awaited_find(map, node->id)].name;
    gf_log_line(GF_LOG_NOTICE, "cluster: %s is now %s", name, node->name);
    if (holder != GF_NO_NODE)
        memcpy(map->nodes[holder].name, name, GF_MAP_NAME_MAX);
    memcpy(name, node->name, GF_MAP_NAME_MAX);
}
