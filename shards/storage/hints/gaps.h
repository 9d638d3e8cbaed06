/* What a link must remember of a partition in place of single hints: that some were dropped, and
 * that keys were evicted. GF_HIDDEN_GAPS has it, under names that hash to the partition:
 *
 *   TAG         the numbers of struct gf_gaps, as LEB128
 *   {TAG}       the filter of modules/sites/dropped.h: a set with the upper 55 bits of each item.
 *               A Bloom filter is smaller, but each of its errors loses a write
 *
 * An edit of any key of the partition may read and change them, without their lock. No client can.
 *
 * There is also a *trace* under the home of each link that the server has had. It stays after the
 * link, so that the other site can tell an unlinked or restored server from an empty one.
 */
#pragma once

#include "shards/storage/hints/key_edit.h"

/* Stored in this order. */
struct gf_gaps {
    uint64_t link;            /* the number under which the next three were written */
    uint64_t dropped_stamp;   /* gf_site_key has the same */
    uint64_t dropped_ms;      /* the ticket of the last drop: see GF_FACT_DROPPED_MS */
    uint64_t deadline_min_ms; /* a message with an earlier deadline is older than a comparison */
    uint64_t evicted_stamp;   /* gf_site_key has the same */
};

/* gf_gaps_of - for the edit's partition, under the present link. */
struct gf_gaps gf_gaps_of(const struct gf_key_edit *edit);

/* gf_gaps_filter - or NULL. gf_gaps_filter_has - the same item as in gf_site_key.is_dropped. */
const struct gf_object *gf_gaps_filter(const struct gf_worker *worker,
                                       const struct gf_partition *partition);
bool gf_gaps_filter_has(const struct gf_object *filter, uint64_t item);

/* gf_gaps_add_dropped - the results of gf_site_drop. */
void gf_gaps_add_dropped(const struct gf_key_edit *edit, struct gf_bytes items, uint64_t stamp,
                         uint64_t ticket_ms);

/* gf_gaps_forget_dropped - unless there was a drop with a later ticket. */
void gf_gaps_forget_dropped(const struct gf_key_edit *edit, uint64_t ticket_ms);

/* gf_gaps_fence - raises deadline_min_ms. */
void gf_gaps_fence(const struct gf_key_edit *edit, uint64_t deadline_min_ms);

/* gf_gaps_add_evicted - the result of gf_site_evicted. */
void gf_gaps_add_evicted(const struct gf_key_edit *edit, uint64_t stamp);

/* gf_gaps_are_full - the filters of this core's partitions have used up its share of memory. */
bool gf_gaps_are_full(const struct gf_worker *worker);

/* gf_gaps_leave_trace, gf_gaps_has_trace - under the edit's key. */
void gf_gaps_leave_trace(struct gf_key_edit *edit);
bool gf_gaps_has_trace(const struct gf_key_edit *edit);
bool gf_gaps_is_trace(const struct gf_object *object);
