/* Gets the rows of series from wherever they are, for a command that calls. */
#pragma once

#include "modules/series/peek.h"
#include "modules/series/request.h"

struct gf_fetched {
    struct gf_bytes key;                /* borrowed */
    struct gf_series_head head;         /* for LATEST it needs its links */
    const struct gf_bytes *aggregators; /* instead of those of the request; or NULL */
    enum gf_peek_status status;         /* set */
    struct gf_series_rows rows;         /* set */
};

/* gf_series_fetch - false: it has failed, which is answered. */
bool gf_series_fetch(struct gf_calls *calls, const struct gf_series_request *request,
                     struct gf_fetched *all, size_t count);

/* gf_series_fetch_named - gets the heads that it needs. A key that is no series is an error. */
bool gf_series_fetch_named(struct gf_calls *calls, const struct gf_series_request *request,
                           struct gf_fetched *all, size_t count);

void gf_fetched_deinit(struct gf_fetched *fetched);
