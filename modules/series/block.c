/* See block.h. Only the packed samples are saved: the rest follows from them. */
#include "modules/series/block.h"

#include "core/alloc.h"
#include "core/pace.h"
#include "modules/series/codec.h"

#define HEAD_SIZE offsetof(struct gf_series_block, packed)

static size_t size_for(size_t packed_size)
{
    size_t size = HEAD_SIZE + packed_size;

    return size > sizeof(struct gf_series_block) ? size : sizeof(struct gf_series_block);
}

static struct gf_series_block *block_fill(struct gf_series_block *block,
                                          const struct gf_sample *samples, uint32_t count,
                                          struct gf_bytes packed)
{
    struct gf_tally tally = {0};

    for (uint32_t i = 0; i < count; i++)
        gf_tally_add(&tally, samples[i].value);
    *block = (struct gf_series_block){
        .period = {samples[0].time_ms, samples[count - 1].time_ms},
        .sum = tally.sum,
        .min = tally.min,
        .max = tally.max,
        .count = (uint16_t)count,
        .nan_count = (uint16_t)tally.nan_count,
        .size = (uint16_t)packed.size,
    };
    memcpy(block->packed, packed.data, packed.size);
    return block;
}

struct gf_series_block *gf_series_block_create(const struct gf_sample *samples, uint32_t count,
                                               bool is_raw)
{
    char room[GF_CODEC_ROOM];
    struct gf_bytes packed = gf_codec_pack(samples, count, is_raw, room);

    return block_fill(gf_alloc(GF_MEMORY_DATA, size_for(packed.size)), samples, count, packed);
}

void gf_series_block_destroy(struct gf_series_block *block)
{
    gf_free(GF_MEMORY_DATA, block);
}

struct gf_series_block *gf_series_block_copy(const struct gf_series_block *block)
{
    struct gf_series_block *copy = gf_alloc_try(GF_MEMORY_DATA, size_for(block->size));

    return copy ? memcpy(copy, block, size_for(block->size)) : NULL;
}

static struct gf_bytes packed_of(const struct gf_series_block *block)
{
    return (struct gf_bytes){block->packed, block->size};
}

uint32_t gf_series_block_unpack(const struct gf_series_block *block, struct gf_sample *ret_samples)
{
    bool is_whole = gf_codec_unpack(packed_of(block), block->count, ret_samples);

    GF_ASSERT(is_whole);
    return block->count;
}

void gf_series_block_tally(const struct gf_series_block *block, struct gf_tally *tally)
{
    gf_tally_merge(tally, &(struct gf_tally){.count = (uint64_t)(block->count - block->nan_count),
                                             .nan_count = block->nan_count,
                                             .sum = block->sum,
                                             .min = block->min,
                                             .max = block->max});
}

void gf_series_block_save(const struct gf_series_block *block, struct gf_saver *saver)
{
    gf_save_u64(saver, block->count);
    gf_save_bytes(saver, packed_of(block));
}

bool gf_samples_ascend(const struct gf_sample *samples, uint32_t count, int64_t after_ms)
{
    for (uint32_t i = 0; i < count; after_ms = samples[i++].time_ms) {
        if (samples[i].time_ms <= after_ms)
            return false;
    }
    return true;
}

struct gf_series_block *gf_series_block_load(struct gf_loader *loader)
{
    struct gf_sample samples[GF_BLOCK_SAMPLES];
    uint64_t count = gf_load_u64(loader);
    struct gf_bytes packed = gf_load_bytes(loader);
    struct gf_series_block *block;

    if (count == 0 || count > GF_BLOCK_SAMPLES || packed.size > GF_CODEC_ROOM ||
        !gf_codec_unpack(packed, (uint32_t)count, samples) ||
        !gf_samples_ascend(samples, (uint32_t)count, -1))
        return NULL;
    gf_pace_step(loader->pace, (uint32_t)count / 4);
    block = gf_alloc_try(GF_MEMORY_DATA, size_for(packed.size));
    return block ? block_fill(block, samples, (uint32_t)count, packed) : NULL;
}
