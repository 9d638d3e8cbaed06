/* A scroll: the result of a cursor, computed a piece at a time.
 *
 * The origin has all state, and that names no part. So partitions may move between two *steps*.
 * A step is one round with a new plan:
 *
 *     STATISTICS   once, if scores need them; so the score of an unchanged document stays
 *     LIST         the keys of the next matches after a position, in the order of the result
 *     FETCH        the rows of the next keys of that list
 *
 * A position is a key with its sort values (keyset pagination), so an unchanged document comes
 * exactly once. LIST looks at all matches, but is rare: keys are small, and lists grow to a fixed
 * share of the matches, while memory allows. So their number does not grow with the result.
 *
 * With GROUPBY or KNN, the steps of passes.h take the place of LIST and FETCH.
 */
#pragma once

#include "modules/aggregate/aggregate.h"

/* Zeroed: at its beginning. It borrows nothing, and may move to another core. */
struct gf_scroll {
    struct gf_aggregate_result result;
    bool has_ended; /* no more rows are added to the result */

    struct gf_buf statistics;
    struct gf_buf keys;     /* the list */
    size_t keys_offset;     /* of the first key that has not been fetched */
    struct gf_buf position; /* of the last listed match; empty before the first */
    bool has_last_list;
    uint64_t listed_count;   /* in all lists so far */
    uint64_t unlisted_count; /* matches after the last list */
    uint64_t seen_count;     /* rows that have arrived at LIMIT */
    uint64_t fetch_count;    /* keys of the next FETCH, or of the one under way */
    uint64_t fetch_size;     /* bytes of rows after which that ends early */

    struct gf_passes *passes; /* owned; or NULL */
    uint64_t seed;            /* of RANDOM_SAMPLE; the caller may set it at the beginning */
};

void gf_scroll_deinit(struct gf_scroll *scroll);

/* gf_scroll_size - the bytes that it holds. */
size_t gf_scroll_size(const struct gf_scroll *scroll);

/* gf_scroll_trim - frees rows that have been answered. It may fail the work. */
void gf_scroll_trim(struct gf_scroll *scroll, struct gf_work *work);

/* gf_scroll_suits - false if the plan has too many stages, or only counts matches. */
bool gf_scroll_suits(const struct gf_search_plan *base);

enum gf_scroll_use {
    GF_SCROLL_NEVER,
    GF_SCROLL_IF_LARGE, /* a scroll is slower, but needs less memory */
    GF_SCROLL_ALWAYS,
};

enum gf_scroll_use gf_scroll_use_of(const struct gf_search_plan *base);

/* gf_scroll_ask - makes the plan the next step, and appends its question. The plan's
 * `merge` then advances the scroll. A step that has not come so far may be begun again.
 *
 * room_size  bytes, of which the step adds about a quarter at most to the scroll
 */
void gf_scroll_ask(struct gf_scroll *scroll, struct gf_search_plan *base, uint64_t room_size,
                   struct gf_buf *question);
