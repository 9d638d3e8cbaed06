/* A row that cannot finish at once goes on as a job of its core. Its request holds the keys, so
 * later rows on those keep their order behind it, and all others go on.
 *
 *     its values are read from disk --> it runs; on a fiber if it is long
 *
 * Thousands of reads may be under way, so a job has no stack while it waits for its values.
 */
#pragma once

#include <stdbool.h>

struct gf_request;
struct gf_worker;

/* gf_request_is_cold - on its owner core, with its keys free or its own. */
bool gf_request_is_cold(struct gf_worker *worker, const struct gf_request *request);

/* gf_row_job_start - the request holds its keys. Returns as gf_request_run. */
bool gf_row_job_start(struct gf_worker *worker, struct gf_request *request, bool is_cold);
