/* The series that pass a filter, on all cores and nodes. */
#pragma once

#include "modules/series/fetch.h"

struct gf_found {
    struct gf_buf reply;    /* has the keys */
    struct gf_fetched *all; /* in the order of their keys, with their heads */
    size_t count;
    bool has_hidden; /* others pass, too, which the user may not read */
};

/* gf_series_find_all - into a zeroed `found`. false: it has failed, which is answered.
 *
 * filter     without words, all series that have labels
 */
bool gf_series_find_all(struct gf_calls *calls, struct gf_series_words filter,
                        struct gf_found *found);

void gf_found_deinit(struct gf_found *found, struct gf_pace *pace);
