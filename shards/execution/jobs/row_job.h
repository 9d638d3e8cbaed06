/* A row that cannot finish at once goes on as a job of its core. Its request holds the keys, so
 * later rows on those keep their order behind it, and all others go on.
 *
 * On its fiber, it waits for its values from disk, and then runs; in slices if it is long.
 * Thousands of rows may need the disk at once. Beyond 128, they queue before they
 * begin.
 */
#pragma once

#include <stdbool.h>

struct gf_request;
struct gf_worker;

/* gf_request_is_cold - on its owner core, with its keys free or its own. */
bool gf_request_is_cold(struct gf_worker *worker, const struct gf_request *request);

/* gf_row_job_start - the request holds its keys. Returns as gf_request_run. */
bool gf_row_job_start(struct gf_worker *worker, struct gf_request *request, bool is_cold);
