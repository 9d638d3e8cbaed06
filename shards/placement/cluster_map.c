/* Changes, checks and encodes the map. See cluster_map.h.
 *
 * Its bytes are the numbers and texts of modules/keyspace/dump.h: FORMAT, the version, the life
 * of its maker, the number of nodes, each node, the number of partitions, and each partition.
 */
#include "shards/placement/cluster_map.h"

#include <string.h>

#include "core/alloc.h"
#include "core/core.h"
#include "shards/placement/wire_format.h"

#define FORMAT 1u

void gf_cluster_map_init(struct gf_cluster_map *map, uint32_t partitions_count)
{
    *map = (struct gf_cluster_map){
        .partitions_count = partitions_count,
        .partitions = gf_alloc(GF_MEMORY_OTHER, partitions_count * sizeof(*map->partitions)),
    };
    for (uint32_t id = 0; id < partitions_count; id++)
        map->partitions[id] = (struct gf_map_partition){.owner = GF_NO_NODE, .target = GF_NO_NODE};
}

void gf_cluster_map_deinit(struct gf_cluster_map *map)
{
    gf_free(GF_MEMORY_OTHER, map->nodes);
    gf_free(GF_MEMORY_OTHER, map->partitions);
    *map = (struct gf_cluster_map){0};
}

/* New places are free. */
static void nodes_resize(struct gf_cluster_map *map, uint16_t count)
{
    struct gf_map_node *nodes = gf_alloc_zero(GF_MEMORY_OTHER, (count + 1) * sizeof(*nodes));

    for (uint32_t i = 0; i < map->nodes_count; i++)
        nodes[i] = map->nodes[i];
    gf_free(GF_MEMORY_OTHER, map->nodes);
    map->nodes = nodes;
    map->nodes_count = count;
}

void gf_cluster_map_copy(struct gf_cluster_map *to, const struct gf_cluster_map *from)
{
    gf_cluster_map_deinit(to);
    gf_cluster_map_init(to, from->partitions_count);
    to->version = from->version;
    to->leader_life = from->leader_life;
    nodes_resize(to, from->nodes_count);
    for (uint32_t i = 0; i < from->nodes_count; i++)
        to->nodes[i] = from->nodes[i];
    memcpy(to->partitions, from->partitions, from->partitions_count * sizeof(*to->partitions));
}

static bool is_node(const struct gf_cluster_map *map, uint16_t node)
{
    return node < map->nodes_count && map->nodes[node].life != 0;
}

static bool partition_is_valid(const struct gf_cluster_map *map, const struct gf_map_partition *it)
{
    if (it->since > map->version || it->move > map->version)
        return false;
    if (it->owner != GF_NO_NODE && (!is_node(map, it->owner) || it->since == 0))
        return false;
    if (it->move == 0)
        return it->target == GF_NO_NODE;
    return it->owner != GF_NO_NODE && is_node(map, it->target) && it->target != it->owner;
}

bool gf_cluster_map_is_valid(const struct gf_cluster_map *map)
{
    for (uint32_t i = 0; i < map->nodes_count; i++) {
        if (map->nodes[i].life != 0 && map->nodes[i].cores > map->partitions_count)
            return false;
    }
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        if (!partition_is_valid(map, &map->partitions[id]))
            return false;
    }
    return true;
}

uint16_t gf_cluster_map_find(const struct gf_cluster_map *map, const char *name)
{
    for (uint16_t i = 0; i < map->nodes_count; i++) {
        if (map->nodes[i].life != 0 && strcmp(map->nodes[i].name, name) == 0)
            return i;
    }
    return GF_NO_NODE;
}

uint16_t gf_cluster_map_find_life(const struct gf_cluster_map *map, uint64_t life)
{
    for (uint16_t i = 0; i < map->nodes_count; i++) {
        if (map->nodes[i].life == life)
            return i;
    }
    return GF_NO_NODE;
}

uint32_t gf_cluster_map_owned(const struct gf_cluster_map *map, uint16_t node)
{
    uint32_t count = 0;

    for (uint32_t id = 0; id < map->partitions_count; id++)
        count += map->partitions[id].owner == node;
    return count;
}

/* ---- changes --------------------------------------------------------------------------------- */

/* What the node held is lost. Its partitions begin empty, with `heir` as their owner. */
static void keys_lose(struct gf_cluster_map *map, uint16_t node, uint16_t heir)
{
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        struct gf_map_partition *it = &map->partitions[id];

        if (it->owner == node)
            *it = (struct gf_map_partition){
                .owner = heir, .target = GF_NO_NODE, .since = map->version};
        if (it->target == node) {
            it->target = GF_NO_NODE;
            it->move = 0;
        }
    }
}

bool gf_cluster_map_add(struct gf_cluster_map *map, const struct gf_map_node *node)
{
    uint16_t number = gf_cluster_map_find(map, node->name);
    bool is_drained = number != GF_NO_NODE && map->nodes[number].is_drained;

    if (number == GF_NO_NODE)
        number = gf_cluster_map_find_life(map, 0);
    if (number == GF_NO_NODE && map->nodes_count == GF_NODES_MAX)
        return false;
    if (number == GF_NO_NODE) {
        number = map->nodes_count;
        nodes_resize(map, map->nodes_count + 1);
    }
    keys_lose(map, number, number);
    map->nodes[number] = *node;
    map->nodes[number].is_drained |= is_drained;
    return true;
}

void gf_cluster_map_remove(struct gf_cluster_map *map, uint16_t node)
{
    keys_lose(map, node, GF_NO_NODE);
    map->nodes[node] = (struct gf_map_node){0};
}

void gf_cluster_map_hand_over(struct gf_cluster_map *map, uint16_t partition)
{
    struct gf_map_partition *it = &map->partitions[partition];

    GF_ASSERT(it->move != 0);
    *it = (struct gf_map_partition){
        .owner = it->target, .target = GF_NO_NODE, .since = map->version, .came_by = it->move};
}

/* ---- bytes ----------------------------------------------------------------------------------- */

void gf_map_node_save(const struct gf_map_node *node, struct gf_saver *saver)
{
    gf_save_u64(saver, node->life);
    if (node->life == 0)
        return;
    gf_save_bytes(saver, gf_bytes_of(node->name));
    gf_save_bytes(saver, gf_bytes_of(node->ip));
    gf_save_bytes(saver, gf_bytes_of(node->announced));
    gf_save_u64(saver, node->port);
    gf_save_u64(saver, node->cores);
    gf_save_u64(saver, node->timeout_ms);
    gf_save_u64(saver, node->client_port);
    gf_save_u64(saver, node->has_core_ports);
    gf_save_u64(saver, node->is_leaving);
    gf_save_u64(saver, node->is_drained);
}

/* The texts end up in replies and log lines. */
static void text_load(struct gf_loader *loader, char *text, size_t capacity)
{
    struct gf_bytes bytes = gf_load_bytes(loader);

    for (size_t i = 0; i < bytes.size; i++) {
        if ((uint8_t)bytes.data[i] <= ' ' || i + 1 == capacity) {
            gf_loader_fail(loader);
            return;
        }
        text[i] = bytes.data[i];
    }
}

void gf_map_node_load(struct gf_map_node *node, struct gf_loader *loader)
{
    *node = (struct gf_map_node){.life = gf_load_u64(loader)};
    if (node->life == 0)
        return;
    text_load(loader, node->name, sizeof(node->name));
    text_load(loader, node->ip, sizeof(node->ip));
    text_load(loader, node->announced, sizeof(node->announced));
    node->port = (uint16_t)gf_load_up_to(loader, UINT16_MAX);
    node->cores = (uint16_t)gf_load_up_to(loader, GF_CORES_MAX);
    node->timeout_ms = (uint16_t)gf_load_up_to(loader, UINT16_MAX);
    node->client_port = (uint16_t)gf_load_up_to(loader, UINT16_MAX);
    node->has_core_ports = gf_load_up_to(loader, 1);
    node->is_leaving = gf_load_up_to(loader, 1);
    node->is_drained = gf_load_up_to(loader, 1);
    if (node->cores == 0 || !node->name[0])
        gf_loader_fail(loader);
}

void gf_cluster_map_format(const struct gf_cluster_map *map, struct gf_buf *out)
{
    struct gf_chain chain = {0};
    struct gf_saver saver = {.chain = &chain};

    gf_save_u64(&saver, FORMAT);
    gf_save_u64(&saver, map->version);
    gf_save_u64(&saver, map->leader_life);
    gf_save_u64(&saver, map->nodes_count);
    for (uint32_t i = 0; i < map->nodes_count; i++)
        gf_map_node_save(&map->nodes[i], &saver);
    gf_save_u64(&saver, map->partitions_count);
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        const struct gf_map_partition *it = &map->partitions[id];

        gf_save_u64(&saver, (uint16_t)(it->owner + 1));
        gf_save_u64(&saver, (uint16_t)(it->target + 1));
        gf_save_u64(&saver, it->since);
        gf_save_u64(&saver, it->came_by);
        gf_save_u64(&saver, it->move);
    }
    gf_buf_take_chain(out, &chain);
}

static void map_load(struct gf_cluster_map *map, struct gf_loader *loader)
{
    if (gf_load_u64(loader) != FORMAT)
        gf_loader_fail(loader);
    map->version = gf_load_up_to(loader, INT64_MAX);
    map->leader_life = gf_load_u64(loader);
    nodes_resize(map, (uint16_t)gf_load_up_to(loader, GF_NODES_MAX));
    for (uint32_t i = 0; i < map->nodes_count; i++)
        gf_map_node_load(&map->nodes[i], loader);
    if (gf_load_u64(loader) != map->partitions_count)
        gf_loader_fail(loader);
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        struct gf_map_partition *it = &map->partitions[id];

        it->owner = (uint16_t)(gf_load_up_to(loader, GF_NODES_MAX) - 1);
        it->target = (uint16_t)(gf_load_up_to(loader, GF_NODES_MAX) - 1);
        it->since = gf_load_u64(loader);
        it->came_by = gf_load_u64(loader);
        it->move = gf_load_u64(loader);
    }
}

bool gf_cluster_map_parse(struct gf_cluster_map *map, struct gf_bytes bytes,
                          uint32_t partitions_count)
{
    struct gf_loader loader = gf_loader_of(bytes);
    struct gf_cluster_map loaded;

    gf_cluster_map_init(&loaded, partitions_count);
    map_load(&loaded, &loader);
    if (!gf_loader_is_done(&loader) || !gf_cluster_map_is_valid(&loaded)) {
        gf_cluster_map_deinit(&loaded);
        return false;
    }
    gf_cluster_map_deinit(map);
    *map = loaded;
    return true;
}
