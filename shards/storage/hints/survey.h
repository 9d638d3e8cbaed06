/* How many hints wait, how large and how old they are, and whether they are at their limit.
 *
 * Each edit adds its bytes to its partition's size. A start, a failover or a move brings hints that
 * no edit has counted. So a slow walk over all hints corrects the sizes, and finds the oldest.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_key_edit;
struct gf_partition;
struct gf_worker;

/* gf_survey_tick - renews gf_hints.figures and GF_ATTENTION_HINTS. */
void gf_survey_tick(struct gf_worker *worker);

/* gf_survey_add - a destination's hints in a partition at hand have grown, or shrunk. */
void gf_survey_add(struct gf_worker *worker, struct gf_partition *partition, uint32_t index,
                   int64_t size);

/* gf_survey_stream - the stream of this feed, which `edit` is for, has changed. */
void gf_survey_stream(const struct gf_key_edit *edit, uint32_t index);

/* gf_survey_limit - bytes that the node may hold for one destination. */
uint64_t gf_survey_limit(const struct gf_worker *worker);

/* gf_survey_above - the destinations for which the node holds more than `size` bytes.
 * gf_survey_full - more than the limit. */
uint32_t gf_survey_above(const struct gf_worker *worker, uint64_t size);
uint32_t gf_survey_full(const struct gf_worker *worker);

/* gf_survey_stuck - those that have been full for 1.5 s, without getting smaller. */
uint32_t gf_survey_stuck(const struct gf_worker *worker);

/* gf_survey_horizon_ms - a partition of this core has no hint from before this time; or 0. */
uint64_t gf_survey_horizon_ms(const struct gf_worker *worker, uint16_t partition, uint32_t index);
