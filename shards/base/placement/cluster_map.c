/* Changes, checks and encodes the map. See cluster_map.h.
 *
 * Its bytes are the numbers and texts of modules/keyspace/dump.h: FORMAT, the version, the life
 * of its maker, the copies, the number of nodes, each node, the number of partitions, each
 * partition, and with copies the version of the last loss. From GF_MAP_VERSIONED on, the cluster's
 * version, modules and voters follow, and map_shares.h. Earlier releases refuse such a map.
 * From GF_MAP_DRAINS on, map_drains.h and is_partial follow.
 */
#include "shards/base/placement/cluster_map.h"

#include <string.h>

#include "core/alloc.h"
#include "core/core.h"
#include "shards/base/placement/map_drains.h"
#include "shards/base/placement/map_shares.h"
#include "shards/base/placement/wire_format.h"

#define FORMAT 1u

void gf_cluster_map_init(struct gf_cluster_map *map, uint32_t partitions_count)
{
    *map = (struct gf_cluster_map){
        .partitions_count = partitions_count,
        .partitions = gf_alloc(GF_MEMORY_OTHER, partitions_count * sizeof(*map->partitions)),
    };
    for (uint32_t id = 0; id < partitions_count; id++)
        map->partitions[id] = (struct gf_map_partition){
            .owner = GF_NO_NODE, .target = GF_NO_NODE, .copies.leaver = GF_NO_NODE};
}

void gf_cluster_map_deinit(struct gf_cluster_map *map)
{
    gf_free(GF_MEMORY_OTHER, map->nodes);
    gf_free(GF_MEMORY_OTHER, map->partitions);
    gf_buf_deinit(&map->modules);
    gf_buf_deinit(&map->drains);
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
    to->loss_version = from->loss_version;
    to->copies_count = from->copies_count;
    to->mean_size = from->mean_size;
    to->cluster_version = from->cluster_version;
    to->voters = from->voters;
    gf_buf_add(&to->modules, gf_buf_bytes(&from->modules));
    gf_buf_add(&to->drains, gf_buf_bytes(&from->drains));
    to->is_partial = from->is_partial;
    nodes_resize(to, from->nodes_count);
    for (uint32_t i = 0; i < from->nodes_count; i++)
        to->nodes[i] = from->nodes[i];
    memcpy(to->partitions, from->partitions, from->partitions_count * sizeof(*to->partitions));
}

static bool is_node(const struct gf_cluster_map *map, uint16_t node)
{
    return node < map->nodes_count && map->nodes[node].life != 0;
}

static bool has_id(const struct gf_cluster_map *map, uint16_t node)
{
    return node < map->nodes_count && map->nodes[node].id != 0;
}

static bool copies_are_valid(const struct gf_cluster_map *map, const struct gf_map_partition *it)
{
    const struct gf_map_copies *copies = &it->copies;

    if (map->copies_count == 0 || copies->count == 0)
        return map->copies_count == copies->count;
    for (uint32_t i = 0; i < copies->count; i++) {
        if (!has_id(map, copies->nodes[i]) || gf_map_copies_find(copies, copies->nodes[i]) != i)
            return false;
    }
    if ((it->owner != GF_NO_NODE && !gf_map_copies_have(copies, it->owner)) ||
        (it->target != GF_NO_NODE && !gf_map_copies_have(copies, it->target)))
        return false;
    if (copies->change == 0)
        return copies->lacking == 0 && copies->leaver == GF_NO_NODE;
    return copies->change <= map->version && copies->lacking >> copies->count == 0 &&
           (copies->leaver == GF_NO_NODE ||
            (has_id(map, copies->leaver) && !gf_map_copies_have(copies, copies->leaver)));
}

static bool partition_is_valid(const struct gf_cluster_map *map, const struct gf_map_partition *it)
{
    if (it->since > map->version || it->move > map->version || !copies_are_valid(map, it))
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
        if (map->nodes[i].cores > map->partitions_count)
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
        if (gf_map_node_exists(&map->nodes[i]) && strcmp(map->nodes[i].name, name) == 0)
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

uint16_t gf_cluster_map_find_any_life(const struct gf_cluster_map *map, uint64_t life)
{
    for (uint16_t i = 0; i < map->nodes_count; i++) {
        if (gf_map_node_has_life(&map->nodes[i], life))
            return i;
    }
    return GF_NO_NODE;
}

bool gf_cluster_map_has_outage(const struct gf_cluster_map *map)
{
    uint32_t count = 0, down_count = 0;

    for (uint32_t i = 0; i < map->nodes_count; i++) {
        count += gf_map_node_exists(&map->nodes[i]);
        down_count += gf_map_node_exists(&map->nodes[i]) && map->nodes[i].life == 0;
    }
    return 3 * down_count > count;
}

uint32_t gf_cluster_map_owned(const struct gf_cluster_map *map, uint16_t node)
{
    uint32_t count = 0;

    for (uint32_t id = 0; id < map->partitions_count; id++)
        count += map->partitions[id].owner == node;
    return count;
}

uint32_t gf_cluster_map_held(const struct gf_cluster_map *map, uint16_t node)
{
    uint32_t count = 0;

    if (map->copies_count == 0)
        return gf_cluster_map_owned(map, node);
    for (uint32_t id = 0; id < map->partitions_count; id++)
        count += gf_map_copies_have(&map->partitions[id].copies, node) ||
                 map->partitions[id].copies.leaver == node;
    return count;
}

/* ---- changes --------------------------------------------------------------------------------- */

static void owner_set(struct gf_cluster_map *map, struct gf_map_partition *it, uint16_t owner)
{
    *it = (struct gf_map_partition){.owner = owner,
                                    .target = GF_NO_NODE,
                                    .since = map->version,
                                    .copies = it->copies,
                                    .pin = it->pin};
}

void gf_map_move_call_off(struct gf_map_partition *partition)
{
    partition->target = GF_NO_NODE;
    partition->move = 0;
}

/* The node's partitions get `heir` as their owner, and no move leads to it any more. */
static void partitions_take(struct gf_cluster_map *map, uint16_t node, uint16_t heir)
{
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        struct gf_map_partition *it = &map->partitions[id];

        if (it->owner == node && map->copies_count > 0)
            map->loss_version = map->version;
        if (it->owner == node)
            owner_set(map, it, heir);
        if (it->target == node)
            gf_map_move_call_off(it);
    }
}

static void copies_lose(struct gf_cluster_map *map, uint16_t node)
{
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        struct gf_map_copies *copies = &map->partitions[id].copies;

        if (!gf_map_copies_have(copies, node))
            continue;
        copies->lacking |= (uint8_t)(1u << gf_map_copies_find(copies, node));
        copies->change = map->version;
    }
}

/* A free place; or GF_NO_NODE. */
static uint16_t place_make(struct gf_cluster_map *map)
{
    uint16_t number = 0;

    while (number < map->nodes_count && gf_map_node_exists(&map->nodes[number]))
        number++;
    if (number == GF_NODES_MAX)
        return GF_NO_NODE;
    if (number == map->nodes_count)
        nodes_resize(map, map->nodes_count + 1);
    gf_map_pins_forget(map, number);
    return number;
}

bool gf_cluster_map_add(struct gf_cluster_map *map, const struct gf_map_node *node)
{
    uint16_t number = gf_cluster_map_find(map, node->name);
    bool is_drained = number != GF_NO_NODE && map->nodes[number].is_drained;
    const struct gf_drain_order *order = gf_map_drains_find(map, node);

    if (number == GF_NO_NODE && (number = place_make(map)) == GF_NO_NODE)
        return false;
    partitions_take(map, number, map->copies_count == 0 ? number : GF_NO_NODE);
    if (map->nodes[number].id != node->id)
        copies_lose(map, number);
    map->nodes[number] = *node;
    map->nodes[number].is_drained = is_drained || (order ? order->is_drained : node->is_drained);
    return true;
}

void gf_cluster_map_remove(struct gf_cluster_map *map, uint16_t node)
{
    partitions_take(map, node, GF_NO_NODE);
    map->nodes[node].life = 0;
    map->nodes[node].is_leaving = false;
    if (map->copies_count == 0 && map->nodes[node].cut_life == 0)
        map->nodes[node] = (struct gf_map_node){0};
}

static void size_take(uint64_t *size, uint64_t by)
{
    *size -= by < *size ? by : *size;
}

void gf_cluster_map_book(struct gf_cluster_map *map, uint32_t id, uint16_t from, uint16_t to)
{
    const struct gf_map_partition *it = &map->partitions[id];

    GF_ASSERT(gf_cluster_map_fits(map, id, to));
    map->nodes[to].room_size -= it->outsize;
    size_take(&map->nodes[to].ease_size, it->size);
    if (from != GF_NO_NODE)
        size_take(&map->nodes[from].excess_size, it->size);
}

void gf_cluster_map_hand_over(struct gf_cluster_map *map, uint16_t partition)
{
    struct gf_map_partition *it = &map->partitions[partition];
    uint64_t move = it->move;

    GF_ASSERT(move != 0);
    owner_set(map, it, it->target);
    it->came_by = move;
}

void gf_cluster_map_found(struct gf_cluster_map *map, uint8_t copies_count,
                          const struct gf_map_node *founders, uint8_t count)
{
    struct gf_map_copies copies = {.count = count, .leaver = GF_NO_NODE};

    GF_ASSERT(map->nodes_count == 0 && count <= GF_COPIES_MAX);
    map->copies_count = copies_count;
    nodes_resize(map, count);
    for (uint16_t i = 0; i < count; i++) {
        map->nodes[i] = founders[i];
        copies.nodes[i] = i;
    }
    for (uint32_t id = 0; id < map->partitions_count; id++)
        map->partitions[id].copies = copies;
}

void gf_cluster_map_agree(struct gf_cluster_map *map, uint16_t partition, uint64_t index,
                          uint64_t term)
{
    struct gf_map_copies *copies = &map->partitions[partition].copies;

    copies->lacking = 0;
    copies->leaver = GF_NO_NODE;
    copies->change = 0;
    copies->agreed_index = index;
    copies->agreed_term = term;
}

void gf_cluster_map_reopen(struct gf_cluster_map *map, uint16_t partition, uint16_t node)
{
    struct gf_map_copies *copies = &map->partitions[partition].copies;

    copies->change = map->version;
    if (!gf_map_copies_have(copies, node))
        copies->leaver = node;
}

/* ---- bytes ----------------------------------------------------------------------------------- */

void gf_map_node_save(const struct gf_map_node *node, struct gf_saver *saver)
{
    gf_save_u64(saver, node->life);
    gf_save_u64(saver, node->cut_life);
    gf_save_u64(saver, node->id);
    if (!gf_map_node_exists(node))
        return;
    gf_save_bytes(saver, gf_bytes_of(node->name));
    gf_save_bytes(saver, gf_bytes_of(node->zone));
    gf_save_bytes(saver, gf_bytes_of(node->ip));
    gf_save_bytes(saver, gf_bytes_of(node->announced));
    gf_save_u64(saver, node->port);
    gf_save_u64(saver, node->cores);
    gf_save_u64(saver, node->timeout_ms);
    gf_save_u64(saver, node->client_port);
    gf_save_u64(saver, node->has_core_ports);
    gf_save_u64(saver, node->is_leaving);
    gf_save_u64(saver, node->is_drained);
    gf_save_u64(saver, node->is_loading);
    gf_save_u64(saver, node->is_full);
    gf_save_u64(saver, node->is_given_up);
}

/* The texts end up in replies and log lines. */
void gf_map_text_load(struct gf_loader *loader, char *text, size_t capacity)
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
    node->cut_life = gf_load_u64(loader);
    node->id = gf_load_u64(loader);
    if (!gf_map_node_exists(node))
        return;
    gf_map_text_load(loader, node->name, sizeof(node->name));
    gf_map_text_load(loader, node->zone, sizeof(node->zone));
    gf_map_text_load(loader, node->ip, sizeof(node->ip));
    gf_map_text_load(loader, node->announced, sizeof(node->announced));
    node->port = (uint16_t)gf_load_up_to(loader, UINT16_MAX);
    node->cores = (uint16_t)gf_load_up_to(loader, GF_CORES_MAX);
    node->timeout_ms = (uint16_t)gf_load_up_to(loader, UINT16_MAX);
    node->client_port = (uint16_t)gf_load_up_to(loader, UINT16_MAX);
    node->has_core_ports = gf_load_up_to(loader, 1);
    node->is_leaving = gf_load_up_to(loader, 1);
    node->is_drained = gf_load_up_to(loader, 1);
    node->is_loading = gf_load_up_to(loader, 1);
    node->is_full = gf_load_up_to(loader, 1);
    node->is_given_up = gf_load_up_to(loader, 1);
    if (node->cores == 0 || !node->name[0])
        gf_loader_fail(loader);
}

static void copies_save(const struct gf_map_copies *copies, struct gf_saver *saver)
{
    gf_save_u64(saver, copies->count);
    for (uint32_t i = 0; i < copies->count; i++)
        gf_save_u64(saver, copies->nodes[i]);
    gf_save_u64(saver, copies->lacking);
    gf_save_u64(saver, (uint16_t)(copies->leaver + 1));
    gf_save_u64(saver, copies->change);
    gf_save_u64(saver, copies->agreed_index);
    gf_save_u64(saver, copies->agreed_term);
    gf_save_u64(saver, copies->recoveries);
}

static void copies_load(struct gf_map_copies *copies, struct gf_loader *loader)
{
    copies->count = (uint8_t)gf_load_up_to(loader, GF_COPIES_MAX);
    for (uint32_t i = 0; i < copies->count; i++)
        copies->nodes[i] = (uint16_t)gf_load_up_to(loader, GF_NODES_MAX);
    copies->lacking = (uint8_t)gf_load_up_to(loader, UINT8_MAX);
    copies->leaver = (uint16_t)(gf_load_up_to(loader, GF_NODES_MAX) - 1);
    copies->change = gf_load_u64(loader);
    copies->agreed_index = gf_load_up_to(loader, INT64_MAX / 2);
    copies->agreed_term = gf_load_up_to(loader, INT64_MAX / 2);
    copies->recoveries = (uint16_t)gf_load_up_to(loader, UINT16_MAX);
}

void gf_cluster_map_format(const struct gf_cluster_map *map, struct gf_buf *out)
{
    struct gf_chain chain = {0};
    struct gf_saver saver = {.chain = &chain};

    gf_save_u64(&saver, FORMAT);
    gf_save_u64(&saver, map->version);
    gf_save_u64(&saver, map->leader_life);
    gf_save_u64(&saver, map->copies_count);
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
        if (map->copies_count > 0)
            copies_save(&it->copies, &saver);
    }
    if (map->copies_count > 0)
        gf_save_u64(&saver, map->loss_version);
    if (map->cluster_version != 0) {
        gf_save_u64(&saver, map->cluster_version);
        gf_save_bytes(&saver, gf_buf_bytes(&map->modules));
        gf_map_voters_save(&map->voters, &saver);
        gf_map_shares_save(map, &saver);
    }
    if (map->cluster_version >= GF_MAP_DRAINS) {
        gf_map_drains_save(map, &saver);
        gf_save_u64(&saver, map->is_partial);
    }
    gf_buf_take_chain(out, &chain);
}

static void map_load(struct gf_cluster_map *map, struct gf_loader *loader)
{
    if (gf_load_u64(loader) != FORMAT)
        gf_loader_fail(loader);
    map->version = gf_load_up_to(loader, INT64_MAX);
    map->leader_life = gf_load_u64(loader);
    map->copies_count = (uint8_t)gf_load_up_to(loader, GF_COPIES_MAX);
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
        if (map->copies_count > 0)
            copies_load(&it->copies, loader);
    }
    if (map->copies_count > 0)
        map->loss_version = gf_load_up_to(loader, map->version);
    if (gf_loader_left(loader) == 0)
        return;
    map->cluster_version = (uint8_t)gf_load_up_to(loader, UINT8_MAX);
    gf_buf_add(&map->modules, gf_load_bytes(loader));
    gf_map_voters_load(&map->voters, loader);
    gf_map_shares_load(map, loader);
    if (map->cluster_version >= GF_MAP_DRAINS) {
        gf_map_drains_load(map, loader);
        map->is_partial = gf_load_up_to(loader, 1);
    }
    if (map->cluster_version < GF_MAP_VERSIONED)
        gf_loader_fail(loader);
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
