/* A block: packed samples, with what most aggregators need to know of them. It never changes. */
#pragma once

#include "modules/keyspace/dump.h"
#include "modules/series/tally.h"

struct gf_series_block {
    struct gf_period period; /* of its first and its last sample */
    double sum, min, max;    /* of the values that are not NaN */
    uint16_t count;          /* of all samples: 1 .. GF_BLOCK_SAMPLES */
    uint16_t nan_count;
    uint16_t size;
    char packed[]; /* codec.h */
};

/* gf_series_block_create - of samples in the order of time. */
struct gf_series_block *gf_series_block_create(const struct gf_sample *samples, uint32_t count,
                                               bool is_raw);
void gf_series_block_destroy(struct gf_series_block *block);

/* gf_series_block_copy - NULL if there is no memory. */
struct gf_series_block *gf_series_block_copy(const struct gf_series_block *block);

/* gf_series_block_unpack - returns the count. */
uint32_t gf_series_block_unpack(const struct gf_series_block *block, struct gf_sample *ret_samples);

/* gf_series_block_tally - as gf_tally_add for each of its values. */
void gf_series_block_tally(const struct gf_series_block *block, struct gf_tally *tally);

void gf_series_block_save(const struct gf_series_block *block, struct gf_saver *saver);

/* gf_series_block_load - NULL if the bytes are no block, or there is no memory. */
struct gf_series_block *gf_series_block_load(struct gf_loader *loader);

/* gf_samples_ascend - each is later than the one before it, and the first later than `after_ms`. */
bool gf_samples_ascend(const struct gf_sample *samples, uint32_t count, int64_t after_ms);
