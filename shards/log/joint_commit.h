/* Two-phase commit over the logs of several cores: a crash keeps all of a command, or none.
 *
 * Such a command runs while its keys or partitions are locked (multi.h). What it changed is written
 * on staged entries, one for each partition (record.h), and then:
 *
 *     home core                         cores that have staged entries
 *     KEEP   ------------------------>  JOINT number, partitions, staged entry  ... on the disk
 *       <------------------------------------------------------------------'
 *     (all are back: it counts, whatever happens now)
 *     UNLOCK ------------------------>  DONE number; the locks are given back
 *
 * After a crash, a JOINT without its DONE counts when every partition that it names has its own
 * (replay.h). Nobody has used its keys before that was certain, so it can also be forgotten.
 *
 * When all of a log has been written anew, the write with which its old files go says again which
 * joints count: another core may not have its DONE on the disk yet, and looks here (replay.h).
 *
 * Staged entries of one core need none of this: one batch of its log is kept, or none of it. Nor is
 * it needed where there are epochs (epoch.h): there, nobody waits for a disk.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"

struct gf_staged_entry;

/* What is to be kept of one command; of its home core. */
struct gf_joint {
    struct gf_staged_entry *staged; /* that nobody has taken yet; owned              */
    uint64_t number;                /* by chance; 0: it is all on one core, or of an epoch */
    uint64_t epoch;                 /* of staged entries on several cores; 0: there are none */
    uint32_t cores_count;           /* that have a staged entry                             */
    uint16_t *partitions;           /* that have a staged entry, when there is a number; owned */
    uint32_t partitions_count;
};

void gf_joint_deinit(struct gf_joint *joint);

/* Joints that are known to count, the latest ones: numbers, one by one. */
#define GF_JOINTS_KEPT (1u << 15) /* many more than can be under way */

/* gf_joints_add - one more; a very old one may be forgotten for it. */
void gf_joints_add(struct gf_buf *joints, uint64_t number);
