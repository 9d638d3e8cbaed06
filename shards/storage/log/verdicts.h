/* Decides the joint commits that an earlier leader has left open.
 *
 * The node leads all groups, and has applied all their entries. So no missing part can still come.
 * Three steps follow. Each runs on all cores at once, after all have ended the one before. The node
 * may give up between two steps, and some cores may skip the last.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_buf;
struct gf_verdicts;
struct gf_worker;

/* gf_verdicts_are_needed - a partition of this core has an undecided part. */
bool gf_verdicts_are_needed(const struct gf_worker *worker);

struct gf_verdicts *gf_verdicts_create(uint16_t cores_count);
void gf_verdicts_destroy(struct gf_verdicts *verdicts);

/* gf_verdicts_list - lists this core's undecided parts. */
void gf_verdicts_list(struct gf_worker *worker, struct gf_verdicts *verdicts);
/* gf_verdicts_testify - notes what this core's partitions know of all listed joints. */
void gf_verdicts_testify(struct gf_worker *worker, struct gf_verdicts *verdicts);
/* gf_verdicts_propose - DONE or ABORT for each of this core's parts (gf_replicas_propose). */
void gf_verdicts_propose(struct gf_worker *worker, struct gf_verdicts *verdicts);

/* gf_verdicts_write - what gf_verdicts_propose would propose. `entries` is indexed by partition. */
void gf_verdicts_write(const struct gf_worker *worker, const struct gf_verdicts *verdicts,
                       struct gf_buf *entries);
