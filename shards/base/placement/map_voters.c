/* Questions about the map's voters, and their bytes. See map_voters.h. */
#include "shards/base/placement/map_voters.h"

#include <string.h>

#include "shards/base/placement/cluster_map.h"
#include "shards/base/placement/wire_format.h"

uint32_t gf_map_voters_find(const struct gf_map_voters *voters, const char *name)
{
    for (uint32_t seat = 0; seat < voters->count; seat++) {
        if (strcmp(voters->seats[seat].name, name) == 0)
            return seat;
    }
    return GF_NO_SEAT;
}

bool gf_map_voters_have(const struct gf_map_voters *voters, const char *name)
{
    return gf_map_voters_find(voters, name) != GF_NO_SEAT || strcmp(voters->leaver.name, name) == 0;
}

bool gf_map_voters_are_valid(const struct gf_map_voters *voters)
{
    for (uint32_t seat = 0; seat < voters->count; seat++) {
        const char *name = voters->seats[seat].name;

        if (!name[0] || gf_map_voters_find(voters, name) != seat)
            return false;
    }
    if (voters->count == 0)
        return voters->since == 0 && !gf_map_voters_change(voters);
    if (gf_map_voters_change(voters) &&
        (voters->since == 0 || voters->changed_seat >= voters->count ||
         gf_map_voters_find(voters, voters->leaver.name) != GF_NO_SEAT))
        return false;
    return voters->count == 3 || voters->count == 5;
}

/* ---- successors ------------------------------------------------------------------------------ */

/* Voters call each other at the ports in their names. */
static bool is_named_by_port(const struct gf_map_node *node)
{
    const char *colon = strrchr(node->name, ':');
    uint64_t port;

    return colon && gf_bytes_parse_u64(gf_bytes_of(colon + 1), &port) && port == node->port;
}

bool gf_map_voters_may_follow(const struct gf_cluster_map *map, uint16_t node)
{
    const struct gf_map_node *it = &map->nodes[node];

    return gf_map_node_takes(it) && it->cut_life == 0 && is_named_by_port(it) &&
           !gf_map_voters_have(&map->voters, it->name);
}

uint32_t gf_map_voters_crowding(const struct gf_cluster_map *map, uint32_t seat, uint16_t node)
{
    const char *zone = map->nodes[node].zone;
    uint32_t count = 0;

    for (uint32_t other = 0; other < map->voters.count && zone[0]; other++) {
        uint16_t voter = gf_cluster_map_find(map, map->voters.seats[other].name);

        count += other != seat && voter != GF_NO_NODE && strcmp(map->nodes[voter].zone, zone) == 0;
    }
    return count;
}

/* The voter's own flag follows that of its node a moment later. */
bool gf_map_voters_is_due(const struct gf_cluster_map *map, uint32_t seat)
{
    const struct gf_map_voter *voter = &map->voters.seats[seat];
    uint16_t own = gf_cluster_map_find(map, voter->name);

    if (own == GF_NO_NODE ? !voter->is_unwanted
                          : !map->nodes[own].is_drained && !map->nodes[own].is_given_up)
        return false;
    for (uint16_t node = 0; node < map->nodes_count; node++) {
        if (gf_map_voters_may_follow(map, node))
            return true;
    }
    return false;
}

/* ---- bytes ----------------------------------------------------------------------------------- */

static void voter_save(const struct gf_map_voter *voter, struct gf_saver *saver)
{
    gf_save_bytes(saver, gf_bytes_of(voter->name));
    gf_save_bytes(saver, gf_bytes_of(voter->ip));
    gf_save_u64(saver, voter->id);
    gf_save_u64(saver, voter->is_unwanted);
}

static void voter_load(struct gf_map_voter *voter, struct gf_loader *loader)
{
    gf_map_text_load(loader, voter->name, sizeof(voter->name));
    gf_map_text_load(loader, voter->ip, sizeof(voter->ip));
    voter->id = gf_load_u64(loader);
    voter->is_unwanted = gf_load_up_to(loader, 1);
}

void gf_map_voters_save(const struct gf_map_voters *voters, struct gf_saver *saver)
{
    gf_save_u64(saver, voters->since);
    gf_save_u64(saver, voters->count);
    for (uint32_t seat = 0; seat < voters->count; seat++)
        voter_save(&voters->seats[seat], saver);
    gf_save_u64(saver, voters->changed_seat);
    voter_save(&voters->leaver, saver);
}

void gf_map_voters_load(struct gf_map_voters *voters, struct gf_loader *loader)
{
    voters->since = gf_load_up_to(loader, INT64_MAX);
    voters->count = (uint8_t)gf_load_up_to(loader, GF_SEATS_MAX);
    for (uint32_t seat = 0; seat < voters->count; seat++)
        voter_load(&voters->seats[seat], loader);
    voters->changed_seat = (uint8_t)gf_load_up_to(loader, GF_SEATS_MAX - 1);
    voter_load(&voters->leaver, loader);
    if (!gf_map_voters_are_valid(voters))
        gf_loader_fail(loader);
}
