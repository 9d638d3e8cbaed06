/* The fiber of a job, and its turns. See run/slice.h. */
#pragma once

#include "shards/execution/run/slice.h"
#include "shards/storage/cold/page_in.h"

void gf_slicing_init(struct gf_worker *worker);
void gf_slicing_deinit(struct gf_worker *worker);

/* gf_found_values_init - after gf_cold_open. */
void gf_found_values_init(struct gf_worker *worker);

/* gf_slice_start - run main(context) on a fiber, and then `ended`; perhaps all within this call.
 * false: there is no memory for a stack, and nothing was run. */
bool gf_slice_start(struct gf_slice *slice, void (*main)(void *context), void *context);

/* gf_slice_go_on - on the core's stack: one thing that is pending is over. */
void gf_slice_go_on(struct gf_slice *slice);

/* gf_slice_wake - never within this call. Also from any fiber. */
void gf_slice_wake(struct gf_slice *slice);

/* gf_slice_page_in - an empty page-in, whose fetch wakes the job. Without a job it cannot step. */
struct gf_page_in gf_slice_page_in(struct gf_worker *worker, struct gf_slice *slice);

/* gf_slice_set_long - others should expect to wait for it. */
void gf_slice_set_long(struct gf_slice *slice, bool is_long);

/* gf_slices_anywhere - a long command is under way on some core. A hint: it changes at any time. */
bool gf_slices_anywhere(const struct gf_worker *worker);

/* Called on the fiber: */

/* gf_slice_await - run `action` on the core's stack, and return when nothing is pending. Whatever
 * may run other requests is such an action, because fibers do not nest. */
void gf_slice_await(struct gf_slice *slice, void (*action)(struct gf_slice *slice));

/* gf_slice_sleep - 0: until its next turn. GF_SLICE_UNTIL_WOKEN may end early, so it needs a
 * loop. */
void gf_slice_sleep(struct gf_slice *slice, uint64_t delay_ns);
