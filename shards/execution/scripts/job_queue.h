/* The jobs of one core that wait for a batch, and which of them share one.
 *
 *   queue   jobs that share. While one batch, the *collector*, is under way, they wait for it.
 *   ready   jobs that get a batch of their own, in the core's next turn.
 *
 * Only the first job of a connection is in a list. Its later ones hang on it (gf_job.behind).
 *
 * An open batch takes one job after the other from the queue, and tries for the keys of each. A
 * closed batch chooses all its jobs before it locks, so one round gets the keys of all.
 *
 * A closed collector that waits for long *steps aside*, and the next one begins. Jobs that need one
 * of its keys are *held up* until it has ended. So they share the next wait for the disk, and no
 * job on other keys waits with them.
 */
#pragma once

#include <stdbool.h>

struct gf_batch;
struct gf_job;
struct gf_worker;

void gf_job_queue_init(struct gf_worker *worker);
void gf_job_queue_deinit(struct gf_worker *worker);

/* gf_job_queue_submit - on the core's stack. The job may be finished within this call.
 * gf_job_queue_add - it begins in a later turn. NULL is no job. */
void gf_job_queue_submit(struct gf_worker *worker, struct gf_job *job);
void gf_job_queue_add(struct gf_worker *worker, struct gf_job *job);

/* gf_job_queue_collect - the batch becomes the collector. A closed one chooses its jobs now. */
void gf_job_queue_collect(struct gf_batch *batch);

/* gf_job_queue_resign - the queue does not wait for this batch any longer. */
void gf_job_queue_resign(struct gf_batch *batch);

/* gf_job_queue_step_aside - the same for a closed batch, which keeps its keys for a while.
 * gf_job_queue_release - it has ended or turned long, and holds no job up any more. */
void gf_job_queue_step_aside(struct gf_batch *batch);
void gf_job_queue_release(struct gf_batch *batch);

/* gf_job_queue_try_next - for an open batch: a job of the queue, whose keys it has got; or NULL. */
struct gf_job *gf_job_queue_try_next(struct gf_batch *batch);

/* gf_job_queue_take_back - the jobs that a closed batch has chosen, and will not run. */
void gf_job_queue_take_back(struct gf_batch *batch);
