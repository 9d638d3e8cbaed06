/* What a cluster that has had one leader leaves to its first map: the settings and libraries
 * (one_leader/conversion.h). A founder keeps them until it has a map.
 */
#pragma once

#include <stdbool.h>

#include "core/buf.h"

struct gf_worker;

/* Zeroed: there is none, or no more. */
struct gf_legacy {
    bool is_pending;
    bool is_lacking;      /* this node has no valid file, so another must make the first map */
    struct gf_buf shared; /* as in placement/shared.h; owned */
};

/* gf_legacy_read - also gives this node its scripts back. It blocks. */
void gf_legacy_read(struct gf_legacy *legacy, struct gf_worker *worker);

/* gf_legacy_look - once the node has a map, the legacy and the former cluster's files go. */
void gf_legacy_look(struct gf_legacy *legacy, const struct gf_worker *worker);
