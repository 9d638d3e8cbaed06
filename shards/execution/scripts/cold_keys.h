/* The cold values of a job's keys. Its hold pauses while they are read. A job may use more values
 * than fit into memory, so before a call those of earlier calls may go out again (cold/offer.h).
 *
 * Called on the fiber, with these keys held, and only with gf_worker.cold. Objects of all held keys
 * may move. false means that the values cannot fit (gf_page_in_fits); then nothing is read.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"
#include "shards/execution/txn/participant.h"

struct gf_batch;
struct gf_call;

/* gf_job_page_in - the declared keys of the job that is about to run. Returns GO or NO_MEMORY; or
 * RESTART, if other jobs of a closed batch would have to wait for the disk with it. */
enum gf_txn_verdict gf_job_page_in(struct gf_batch *batch);

/* gf_call_page_in - the values that the call needs. */
bool gf_call_page_in(struct gf_batch *batch, const struct gf_call *call);

/* gf_batch_page_in - the value of one key. Only a hold that just reads can be refused. */
bool gf_batch_page_in(struct gf_batch *batch, uint32_t db, struct gf_bytes key);
