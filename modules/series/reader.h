/* Goes through the samples of a series that pass the filters of a range. It keeps one block
 * unpacked, and passes over those that cannot matter. The series must not change meanwhile. */
#pragma once

#include "modules/series/range.h"

struct gf_series_reader {
    const struct gf_series *series;
    const struct gf_range *range; /* or NULL; its period is not looked at */
    int64_t floor_ms;
    struct gf_pace *pace;
    uint32_t index; /* of the block in `samples`; the tail counts as one behind the last */
    uint32_t count;
    struct gf_sample samples[GF_BLOCK_SAMPLES];
};

/* Returns false to end the walk. */
typedef bool gf_series_visit(void *context, struct gf_sample sample);

void gf_series_reader_init(struct gf_series_reader *reader, const struct gf_series *series,
                           const struct gf_range *range, int64_t floor_ms, struct gf_pace *pace);

/* gf_series_walk - returns false if `visit` has ended it. */
bool gf_series_walk(struct gf_series_reader *reader, struct gf_period period, bool is_reversed,
                    gf_series_visit *visit, void *context);

/* gf_series_seek - the first sample of the period, or its last. false: there is none. */
bool gf_series_seek(struct gf_series_reader *reader, struct gf_period period, bool is_reversed,
                    struct gf_sample *ret_sample);

/* gf_series_tally - adds the period's samples. Unless `is_full` asks for gf_tally_add_fully, it
 * unpacks only the blocks at its ends. */
void gf_series_tally(struct gf_series_reader *reader, struct gf_period period, bool is_full,
                     struct gf_tally *tally);
