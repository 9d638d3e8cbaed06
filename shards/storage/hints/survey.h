/* How many hints wait, how large and how old they are, and whether they are at their limit.
 *
 * Each edit adds its bytes to its partition's size. A start, a failover or a move brings hints that
 * no edit has counted. So a slow walk over all hints corrects the sizes, and finds the oldest.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define GF_SEQUENCE_BITS 40 /* that count */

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

/* gf_survey_limit - bytes that the node may hold for one destination.
 * gf_survey_usual_limit - the same without the option `hints-max-size`. */
uint64_t gf_survey_limit(const struct gf_worker *worker);
uint64_t gf_survey_usual_limit(const struct gf_worker *worker);

/* gf_survey_backlog_limit - the bytes from which writers are slowed to a feed's pace; or 0. */
uint64_t gf_survey_backlog_limit(const struct gf_worker *worker);

/* gf_survey_above - the destinations for which the node holds more than `size` bytes.
 * gf_survey_full - more than the limit. */
uint32_t gf_survey_above(const struct gf_worker *worker, uint64_t size);
uint32_t gf_survey_full(const struct gf_worker *worker);

/* gf_survey_link_is_held - an epoch is about to begin, which would void a write to a linked key. */
bool gf_survey_link_is_held(const struct gf_worker *worker);

/* gf_survey_held - those whose keys take no write now: the full ones, a link with a HOLD, and
 * a feed whose writers outrun its courier. Keys would be evicted for that backlog. */
uint32_t gf_survey_held(const struct gf_worker *worker);

/* gf_survey_stuck - those that have been full for 1.5 s, without getting smaller. A link that
 * can drop its hints gets the time for that. */
uint32_t gf_survey_stuck(const struct gf_worker *worker);

/* gf_survey_site_is_away - hints of this core wait, and the other site has taken none for 3 s; or
 * for half a second, and the last round has failed. Or it takes too few: the hints have been full
 * for 3 s without getting smaller, and the site may not lag. */
bool gf_survey_site_is_away(const struct gf_worker *worker);

/* gf_survey_site_may_lag - its hints can stay, however many they are: this core's last round has
 * not failed, no write wants room among them, and memory is not short.
 * gf_survey_note_want - a write would make hints for these destinations. */
bool gf_survey_site_may_lag(const struct gf_worker *worker);
void gf_survey_note_want(struct gf_worker *worker, uint32_t needed);

/* A core's *sequence* numbers the calls of SITE.WAIT, which must not depend on clocks. Its high
 * bits are random, so that the numbers of another core or process are told apart.
 *
 * gf_survey_sequence - the current one. gf_survey_sequence_end - the same, and the next begins. */
uint64_t gf_survey_sequence(struct gf_worker *worker);
uint64_t gf_survey_sequence_end(struct gf_worker *worker);

static inline bool gf_sequences_are_related(uint64_t a, uint64_t b)
{
    return a >> GF_SEQUENCE_BITS == b >> GF_SEQUENCE_BITS;
}

/* gf_survey_confirmed - the other site has all writes to a partition of this core from before this
 * number of the core's sequence; or 0. */
uint64_t gf_survey_confirmed(const struct gf_worker *worker, uint16_t partition);
