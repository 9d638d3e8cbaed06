/* Finds out whether a joint counts, for somebody who has an undecided part of it.
 *
 * It counts if all its parts are committed (log/joint_commit.h). So the leader of each partition
 * that it names is asked, in turn and for as long as it takes:
 *
 *     "@part" partition number   ---->
 *                                <----   an enum gf_evidence (log/serving.h)
 *
 * The asker's own part keeps the others from forgetting their outcomes (wave.h).
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_inquiry;
struct gf_worker;

/* gf_inquiry_start - `done` runs once, never inside this call. The partitions are copied. */
struct gf_inquiry *gf_inquiry_start(struct gf_worker *worker, uint64_t number,
                                    const uint16_t *partitions, uint32_t count,
                                    void (*done)(void *owner, bool counts), void *owner);

/* gf_inquiry_is_long - it has lasted longer than a failover, so some partition is down. */
bool gf_inquiry_is_long(const struct gf_inquiry *inquiry);

/* gf_inquiry_destroy - at any time, also within `done`. Accepts NULL. */
void gf_inquiry_destroy(struct gf_inquiry *inquiry);
