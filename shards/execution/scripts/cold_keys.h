/* The cold values of a job's keys. Its hold pauses while they are read.
 *
 * Called on the fiber, with these keys held, and only with gf_worker.cold. false means that they
 * cannot fit beside what the job has read so far; then nothing is read.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_batch;
struct gf_call;

/* gf_job_page_in - the declared keys of the job that is about to run. */
bool gf_job_page_in(struct gf_batch *batch);

/* gf_call_page_in - the values that the call needs. Of writes, only those of a script can be
 * refused: any other may be the second half of a transaction. A script that has written is not
 * refused either. */
bool gf_call_page_in(struct gf_batch *batch, const struct gf_call *call);

/* gf_batch_page_in - the value of one key, whether it fits or not. Its object moves. */
void gf_batch_page_in(struct gf_batch *batch, uint32_t db, struct gf_bytes key);
