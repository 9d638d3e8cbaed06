/* The bytes of a beat. See beat.h. */
#include "shards/cluster/ownership/beat.h"

#include "shards/base/placement/map_shares.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/ownership/metering.h"
#include "shards/cluster/transport/resp.h"

void gf_beat_put(const struct gf_beat *beat, struct gf_chain *out)
{
    struct gf_chain bytes = {0};
    struct gf_saver saver = {.chain = &bytes};
    char modules[GF_MODULE_LIST_TEXT_MAX];

    gf_map_node_save(&beat->node, &saver);
    gf_save_u64(&saver, beat->asked_ns);
    gf_save_u64(&saver, beat->map_version);
    gf_save_u64(&saver, beat->shared_version);
    gf_save_u64(&saver, beat->handed);
    gf_save_u64(&saver, beat->handed_partition);
    gf_save_u64(&saver, beat->is_gone);
    gf_save_u64(&saver, beat->memory.data_size);
    gf_save_u64(&saver, beat->memory.free_size);
    gf_save_u64(&saver, beat->memory.is_limited);
    gf_save_u64(&saver, beat->memory.disk_size);
    gf_save_u64(&saver, beat->has_strays);
    gf_save_u64(&saver, beat->missed.count);
    for (uint32_t i = 0; i < beat->missed.count; i++)
        gf_save_u64(&saver, beat->missed.lives[i]);
    gf_save_u64(&saver, beat->asks_to_stop);
    gf_save_u64(&saver, beat->deposed_version);
    gf_save_u64(&saver, beat->wave.number);
    gf_save_u64(&saver, beat->wave.version);
    gf_save_u64(&saver, beat->wave.has_outcomes);
    gf_save_u64(&saver, beat->agreements_count);
    for (uint32_t i = 0; i < beat->agreements_count; i++) {
        gf_save_u64(&saver, beat->agreements[i].partition);
        gf_save_u64(&saver, beat->agreements[i].change);
        gf_save_u64(&saver, beat->agreements[i].index);
        gf_save_u64(&saver, beat->agreements[i].term);
    }
    gf_save_bytes(&saver, beat->holdings);
    gf_save_u64(&saver, beat->memory.unweighed_size);
    gf_save_u64(&saver, beat->speaks);
    gf_save_u64(&saver, beat->flags);
    gf_save_bytes(&saver, gf_module_list_format(&beat->modules, modules));
    gf_save_u64(&saver, beat->memory.loaded_count);
    gf_node_limit_save(&beat->node.limit, &saver);
    gf_save_u64(&saver, beat->work);
    gf_save_bytes(&saver, beat->rates);
    gf_save_u64(&saver, beat->node.lacks_index_room);
    gf_save_u64(&saver, beat->memory.cold_limit);
    gf_save_u64(&saver, beat->memory.weighed_size);
    gf_save_u64(&saver, beat->memory.resident_size);
    gf_save_u64(&saver, beat->holds_version);
    gf_resp_put_header(out, '*', 2);
    gf_resp_put_word(out, GF_BYTES("@beat"));
    gf_resp_put_chain(out, &bytes);
}

static void health_load(struct gf_beat *beat, struct gf_loader *loader)
{
    beat->speaks = GF_MAP_VERSIONED - 1;
    beat->flags = 0;
    beat->modules = (struct gf_module_list){0};
    beat->memory.loaded_count = GF_ROOM_UNCOUNTED;
    beat->memory.cold_limit = beat->memory.weighed_size = beat->memory.resident_size = 0;
    beat->work = 0;
    beat->rates = GF_BYTES("");
    if (gf_loader_left(loader) == 0)
        return;
    beat->speaks = (uint8_t)gf_load_up_to(loader, UINT8_MAX);
    beat->flags = (uint32_t)gf_load_up_to(loader, UINT32_MAX);
    beat->modules = gf_module_list_parse(gf_load_bytes(loader));
    beat->node.is_broken =
        beat->node.id != 0 && (beat->flags & (GF_NODE_BROKEN | GF_NODE_SLOW_DISK));
    beat->node.has_full_memory = beat->node.id != 0 && (beat->flags & GF_NODE_FULL_MEMORY);
    if (beat->flags & GF_NODE_FULL_MEMORY) /* it catches up only after copies have moved */
        beat->node.is_loading = false;
    beat->node.is_loading |= beat->node.is_broken;
    beat->node.is_full |= beat->node.has_full_memory;
    beat->node.has_full_disk =
        beat->node.is_full && (beat->flags & (GF_NODE_BAD_DISK | GF_NODE_FULL_MEMORY));
    beat->memory.loaded_count = (uint32_t)gf_load_up_to(loader, UINT32_MAX);
    beat->node.limit = gf_node_limit_load(loader);
    beat->work = (uint32_t)gf_load_up_to(loader, GF_WORK_ALL);
    beat->rates = gf_load_bytes(loader);
    beat->node.lacks_index_room = gf_load_up_to(loader, 1);
    beat->memory.cold_limit = gf_load_u64(loader);
    beat->memory.weighed_size = gf_load_u64(loader);
    beat->memory.resident_size = gf_load_u64(loader);
}

/* A later release may add fields at the end. */
bool gf_beat_parse(struct gf_beat *beat, struct gf_bytes bytes, uint32_t partitions_count)
{
    struct gf_loader loader = gf_loader_of(bytes);

    gf_map_node_load(&beat->node, &loader);
    beat->asked_ns = gf_load_u64(&loader);
    beat->map_version = gf_load_u64(&loader);
    beat->shared_version = gf_load_u64(&loader);
    beat->handed = gf_load_u64(&loader);
    beat->handed_partition = (uint16_t)gf_load_up_to(&loader, partitions_count - 1);
    beat->is_gone = gf_load_up_to(&loader, 1);
    beat->memory.data_size = gf_load_u64(&loader);
    beat->memory.free_size = gf_load_u64(&loader);
    beat->memory.is_limited = gf_load_up_to(&loader, 1);
    beat->memory.disk_size = gf_load_u64(&loader);
    beat->has_strays = gf_load_up_to(&loader, 1);
    beat->missed.count = (uint32_t)gf_load_up_to(&loader, GF_MISSED_MAX);
    for (uint32_t i = 0; i < beat->missed.count; i++)
        beat->missed.lives[i] = gf_load_u64(&loader);
    beat->asks_to_stop = gf_load_up_to(&loader, 1);
    beat->deposed_version = gf_load_u64(&loader);
    beat->wave.number = gf_load_u64(&loader);
    beat->wave.version = gf_load_u64(&loader);
    beat->wave.has_outcomes = gf_load_up_to(&loader, 1);
    beat->agreements_count = (uint32_t)gf_load_up_to(&loader, GF_AGREEMENTS_MAX);
    for (uint32_t i = 0; i < beat->agreements_count; i++) {
        beat->agreements[i].partition = (uint16_t)gf_load_up_to(&loader, partitions_count - 1);
        beat->agreements[i].change = gf_load_u64(&loader);
        beat->agreements[i].index = gf_load_up_to(&loader, INT64_MAX / 2);
        beat->agreements[i].term = gf_load_up_to(&loader, INT64_MAX / 2);
    }
    beat->holdings = gf_load_bytes(&loader);
    beat->memory.unweighed_size = gf_load_u64(&loader);
    beat->memory.measured_ns = beat->asked_ns;
    health_load(beat, &loader);
    beat->holds_version = gf_loader_left(&loader) > 0 && gf_load_u64(&loader) != 0;
    return gf_loader_ok(&loader) && beat->node.life != 0 && beat->node.cut_life == 0 &&
           beat->node.cores <= partitions_count;
}
