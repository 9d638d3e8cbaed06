/* The directory of a table's half: its segments, and what expires in each. Private to the room.
 *
 *   | capacity | segments: n pointers | deadlines: 2n words | going: n flags |
 *              ^ gf_table_half.segments
 *
 * No key that lies in a segment expires before the segment's deadline, wherever that key is at
 * home. A write only lowers the deadline, so it can be too early until a search renews it.
 *
 * The deadlines are a tournament tree: word n + i is that of segment i, and word k is the earlier
 * one of words 2k and 2k + 1. Their bits are inverted, so that zeroed memory means "never".
 *
 * A type does not say when the parts of a value expire. So a segment that may hold such values
 * (gf_object_goes) has a flag instead.
 */
#pragma once

#include "modules/keyspace/table.h"

#define GF_DEADLINE_NEVER UINT64_MAX

/* gf_half_reserve_directory - room for `count` segments; for `wanted` if it has to allocate. */
void gf_half_reserve_directory(struct gf_table_half *half, size_t count, size_t wanted);
void gf_half_free_directory(struct gf_table_half *half);
size_t gf_half_directory_size(const struct gf_table_half *half);

static inline bool gf_object_is_volatile(const struct gf_object *object)
{
    return (object->flags & GF_OBJECT_EXPIRE) || gf_object_goes(object);
}

/* gf_half_note - a volatile object has come into bucket `index`, or has changed there. */
void gf_half_note(struct gf_table_half *half, uint32_t index, const struct gf_object *object);

/* gf_half_earliest_ms - the earliest deadline of all segments. gf_half_earliest_segment - the
 * number of the segment that has it, which may have been freed since. */
uint64_t gf_half_earliest_ms(const struct gf_table_half *half);
uint32_t gf_half_earliest_segment(const struct gf_table_half *half);

/* gf_half_renew_deadline - after a look at all keys of the segment. */
void gf_half_renew_deadline(struct gf_table_half *half, uint32_t segment, uint64_t deadline_ms);

/* gf_table_skip_to_going - how many lines, from `line` on, are known to hold no object that goes.
 * Bounded work; renews the flag of a segment that begins at `line`. */
uint32_t gf_table_skip_to_going(struct gf_table *table, uint32_t line);

/* gf_half_check_noted - asserts that the searches will find this object of bucket `index`. */
void gf_half_check_noted(const struct gf_table_half *half, uint32_t index,
                         const struct gf_object *object);
void gf_half_check_directory(const struct gf_table_half *half);
