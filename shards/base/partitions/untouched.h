/* CLIENT NO-TOUCH: the partitions in which a command leaves no trace of its accesses.
 *
 * A partition is marked when the command finds a key in it, so it makes no difference whether the
 * partition is this core's or lent to it. While the command pauses, nothing is marked.
 */
#pragma once

#include "core/buf.h"

struct gf_keyspace_context;

/* The contexts of the partitions that one command has marked. Zeroed: none. */
struct gf_untouched_marks {
    struct gf_keyspace_context *first;
    struct gf_buf others; /* owned */
};

/* Of one core. */
struct gf_untouched {
    struct gf_untouched_marks *marks; /* of the command that runs; NULL: accesses count */
};

/* gf_untouched_begin - `marks` is new, or what gf_untouched_end has returned; it may be NULL. The
 * partitions must be on this core at both calls. */
void gf_untouched_begin(struct gf_untouched *untouched, struct gf_untouched_marks *marks);
struct gf_untouched_marks *gf_untouched_end(struct gf_untouched *untouched);

/* gf_untouched_add - between those two. */
void gf_untouched_add(const struct gf_untouched *untouched, struct gf_keyspace_context *context);
