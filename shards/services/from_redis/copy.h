/* One full copy of the source, and the following of its streams.
 *
 * The data is flushed only when the snapshots of all primaries are here and checked. Whatever needs
 * a new snapshot of one primary ends the copy, and the next one begins with all of them.
 */
#pragma once

#include "shards/services/from_redis/applier.h"
#include "shards/services/from_redis/primaries.h"
#include "shards/services/from_redis/progress.h"

struct gf_source_copy {
    struct gf_attempt attempt;
    struct gf_routine routine;
    struct gf_source_address address;
    struct gf_primaries primaries;      /* at first, those of the copy before: whom else to ask */
    struct gf_census census;            /* from before the link to a source that is no cluster */
    struct gf_source_applier *appliers; /* owned */
    uint32_t appliers_count;
    struct gf_source_catalog catalog; /* of the last copy that has replaced the data */
    bool is_checked;
    const char *refusal; /* why it has last cleared `cuts_over`; static text */

    /* Set by the owner. */
    bool may_flush;
    bool cuts_over; /* it ends as DONE when all is applied; or it clears this, and goes on */
};

/* gf_source_copy_start - the struct is zeroed, or was stopped. */
void gf_source_copy_start(struct gf_source_copy *copy, struct gf_routines *routines,
                          const struct gf_source_address *address);
/* gf_source_copy_stop - ends its attempt, and waits for its routines. Fine in any state. */
void gf_source_copy_stop(struct gf_source_copy *copy);

enum gf_source_state gf_source_copy_state(const struct gf_source_copy *copy);

/* gf_source_copy_measure - adds its figures. */
void gf_source_copy_measure(const struct gf_source_copy *copy, struct gf_source_progress *progress);
