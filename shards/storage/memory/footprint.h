/* The memory that the server needs for itself, and how that adapts to maxmemory.
 *
 * Receive buffers, spare requests, buffers of the log and free pages of the allocator make the
 * server faster, and it works with few of them. Each grows on demand, up to a small part of
 * maxmemory. The rest cannot shrink, and gives the smallest limit that a server starts with.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct gf_settings;
struct gf_worker;

/* gf_footprint_check - GF_EINVAL when maxmemory is too small for these settings and so many cores;
 * ret_why then names the smallest limit that is not. */
int gf_footprint_check(const struct gf_settings *settings, uint16_t cores, char *ret_why,
                       size_t why_size);

/* gf_footprint_cores - how many of `cores_max` leave most of maxmemory to the keys; at least 1. */
uint16_t gf_footprint_cores(const struct gf_settings *settings, uint16_t cores_max);

/* gf_footprint_fits - an empty server would have room for `size` bytes. There must be a limit. */
bool gf_footprint_fits(const struct gf_worker *worker, size_t size);

/* gf_footprint_usual_outside_size - bytes that are resident beyond the accounts while the allocator
 * is not fragmented. */
uint64_t gf_footprint_usual_outside_size(const struct gf_worker *worker);

/* gf_footprint_outside_size_max - how much of gf_maxmemory.outside counts towards the limit: a
 * quarter of the limit; or more, for code, stacks and a log, as far as that leaves room for keys.
 * Values that go to disk are not lost, so they also make room for some holes. */
uint64_t gf_footprint_outside_size_max(const struct gf_worker *worker);

/* gf_footprint_burst_size - bytes that stay free while values can go to disk. A rewrite or a new
 * copy takes its buffers at once, and values leave only as fast as they are written. */
int64_t gf_footprint_burst_size(const struct gf_worker *worker);

/* gf_footprint_apply - tell this core's pools how much they may keep. At each tick. */
void gf_footprint_apply(struct gf_worker *worker);

/* gf_footprint_narrow_receives - this core has the fewest receive buffers until the next
 * gf_footprint_apply. A connection may fill all of them before it can be stopped. */
void gf_footprint_narrow_receives(struct gf_worker *worker);

/* gf_footprint_limit_allocator - the part of that which depends on gf_maxmemory.outside. */
void gf_footprint_limit_allocator(struct gf_worker *worker);

/* gf_footprint_requests_size - bytes that this core's pool of free requests may keep. */
size_t gf_footprint_requests_size(const struct gf_worker *worker);

/* What transactions over nodes add for a moment, and for which no key is evicted.
 *
 * gf_footprint_copied_size - bytes of their copies of values, up to the size_max.
 * gf_footprint_pinned_size - bytes of holes, at most. A transaction pins the heap while it waits,
 * so an evicted key leaves only a hole. A lack of a few bytes would cost keys until whole pages are
 * empty. */
int64_t gf_footprint_copied_size(const struct gf_worker *worker);
int64_t gf_footprint_copied_size_max(const struct gf_worker *worker);
int64_t gf_footprint_pinned_size(const struct gf_worker *worker);

/* gf_footprint_allows_copies - a command that has made copies of this size may go on, without the
 * risk that the kernel kills the process. */
bool gf_footprint_allows_copies(const struct gf_worker *worker, int64_t size);
