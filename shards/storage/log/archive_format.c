/* Writes and reads the formats of archive_format.h. */
#include "shards/storage/log/archive_format.h"

#include "core/core.h"
#include "core/error.h"
#include "raft/segment.h"
#include "shards/base/partitions/router.h"
#include "shards/base/placement/wire_format.h"

void gf_archive_save_origin(struct gf_saver *saver, const struct gf_archive_origin *origin)
{
    gf_save_u64(saver, origin->format);
    gf_save_u64(saver, GF_SEGMENT_VERSION);
    gf_save_u64(saver, origin->id);
    gf_save_u64(saver, origin->hash_seed);
    gf_save_u64(saver, origin->partitions_count);
    gf_save_u64(saver, origin->cores_count);
    gf_save_u64(saver, origin->is_spread);
    gf_save_u64(saver, origin->is_standalone);
}

int gf_archive_load_origin(struct gf_loader *loader, struct gf_archive_origin *ret_origin)
{
    uint64_t format = gf_load_u64(loader);
    uint64_t log_version = gf_load_u64(loader);
    struct gf_archive_origin origin = {.format = format};

    if (format > GF_ARCHIVE_FORMAT || log_version > GF_SEGMENT_VERSION)
        return GF_EUNSUPPORTED;
    origin.id = gf_load_u64(loader);
    origin.hash_seed = gf_load_u64(loader);
    origin.partitions_count = (uint32_t)gf_load_up_to(loader, GF_PARTITIONS_MAX);
    origin.cores_count = (uint16_t)gf_load_up_to(loader, GF_CORES_MAX);
    origin.is_spread = gf_load_up_to(loader, 1);
    origin.is_standalone = gf_load_up_to(loader, 1);
    if (!gf_loader_ok(loader) || format == 0 || __builtin_popcount(origin.partitions_count) != 1 ||
        origin.cores_count == 0 || origin.cores_count > origin.partitions_count)
        return GF_ECORRUPT;
    *ret_origin = origin;
    return GF_OK;
}

static void head_save(struct gf_saver *saver, uint16_t partition, struct gf_log_place place)
{
    gf_save_u64(saver, partition);
    gf_save_u64(saver, place.index);
    gf_save_u64(saver, place.offset);
    gf_save_u64(saver, place.term);
}

static uint16_t head_load(struct gf_loader *loader, uint32_t partitions_count,
                          struct gf_log_place *ret_place)
{
    uint16_t partition = (uint16_t)gf_load_up_to(loader, partitions_count - 1);

    *ret_place = (struct gf_log_place){.index = gf_load_up_to(loader, INT64_MAX)};
    ret_place->offset = gf_load_up_to(loader, INT64_MAX);
    ret_place->term = gf_load_u64(loader);
    return partition;
}

void gf_archive_save_place(struct gf_saver *saver, uint16_t partition, struct gf_log_place place)
{
    head_save(saver, partition, place);
    gf_save_u64(saver, place.check);
}

uint16_t gf_archive_load_place(struct gf_loader *loader, uint32_t partitions_count,
                               struct gf_log_place *ret_place)
{
    uint16_t partition = head_load(loader, partitions_count, ret_place);

    ret_place->check = gf_load_u64(loader);
    return partition;
}

bool gf_archive_is_restart(const struct gf_bytes *words, uint32_t count)
{
    return count == 2 && gf_bytes_is(words[0], "ARCHIVE") &&
           (gf_bytes_is(words[1], GF_ARCHIVE_AT_REWRITE) ||
            gf_bytes_is(words[1], GF_ARCHIVE_AT_START));
}

void gf_archive_save_fragment(struct gf_saver *saver, const struct gf_fragment *fragment)
{
    head_save(saver, fragment->group, fragment->place);
    gf_save_u64(saver, fragment->ends_entry);
    gf_save_bytes(saver, fragment->bytes);
}

static bool continues(struct gf_log_place next, struct gf_log_place last)
{
    if (next.offset != last.offset || next.term < last.term)
        return false;
    return last.index == 0 ? next.index > 1 : next.index == last.index;
}

bool gf_archive_load_fragment(struct gf_loader *loader, struct gf_log_place *places,
                              uint32_t partitions_count, struct gf_fragment *ret_fragment)
{
    ret_fragment->group = head_load(loader, partitions_count, &ret_fragment->place);
    ret_fragment->ends_entry = gf_load_up_to(loader, 1);
    ret_fragment->bytes = gf_load_bytes(loader);
    if (!gf_loader_ok(loader) || !continues(ret_fragment->place, places[ret_fragment->group]))
        return false;
    places[ret_fragment->group] = gf_fragment_end(ret_fragment);
    return true;
}
