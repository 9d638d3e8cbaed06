/* Two-phase commit over the logs of several cores: a crash keeps all of a command, or none.
 *
 * Such a command runs while its keys or partitions are locked (txn/). What it changed is written
 * on staged entries, one for each partition (record.h), and then:
 *
 *     home core                         cores that have staged entries
 *     PREPARE ----------------------->  JOINT number, partitions, staged entry  ... on the disk
 *       <------------------------------------------------------------------'
 *     (all are back: it counts, whatever happens now)
 *     COMMIT ------------------------>  DONE number; the locks are given back
 *
 * After a crash, a JOINT without its DONE counts when every partition that it names has its own
 * (replay.h). Nobody has used its keys before that was certain, so it can also be forgotten.
 *
 * When all of a log has been written anew, the write with which its old files go says again which
 * joints count: another core may not have its DONE on the disk yet, and looks here (replay.h).
 *
 * Staged entries of one core need none of this: one batch of its log is kept, or none of it. Nor is
 * it needed where there are epochs (epoch.h): there, nobody waits for a disk.
 *
 * In a cluster each partition's log is committed on its own, and there are no epochs. So every
 * write that uses two partitions is a joint, even on one core. A partition that it has only read
 * gets an empty part: then the joint cannot count unless what it has read is committed, too.
 * open_joints.h and verdicts.h say how a joint survives its leader.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"

struct gf_staged_entry;

/* What is to be kept of one command; of its home core. */
struct gf_joint {
    struct gf_staged_entry *staged; /* that nobody has taken yet; owned              */
    uint64_t number;                /* 0: it needs no second phase */
    uint64_t epoch;                 /* of staged entries on several cores; 0: there are none */
    uint32_t cores_count;           /* that have a staged entry                             */
    uint16_t *partitions;           /* that have a staged entry, when there is a number; owned */
    uint32_t partitions_count;
    bool is_aborted; /* over nodes: it does not count, and its changes have been undone */
};

void gf_joint_deinit(struct gf_joint *joint);

/* gf_joint_numbers_sort - ascending, with one of each in the front. Returns how many those are. */
uint32_t gf_joint_numbers_sort(uint64_t *numbers, uint32_t count);
int gf_joint_number_compare(const void *a, const void *b);

/* On a single node: the numbers of the latest joints that are known to count. */
#define GF_JOINTS_KEPT (1u << 15) /* many more than can be under way */

/* gf_joints_add - one more; a very old one may be forgotten for it. */
void gf_joints_add(struct gf_buf *joints, uint64_t number);

/* In a cluster: the numbers of the DONEs that one partition remembers. Zeroed = none. */
struct gf_outcomes {
    uint64_t *numbers; /* in no order, perhaps repeated; owned */
    uint32_t count;
    uint32_t capacity;
    uint32_t old_count; /* in a spread cluster: the first ones, from before the last FORGET */
};

void gf_outcomes_add(struct gf_outcomes *outcomes, uint64_t number);
/* gf_outcomes_forget - what a FORGET step does (entry.h). */
void gf_outcomes_forget(struct gf_outcomes *outcomes, uint64_t floor);
/* gf_outcomes_age - the same in a spread cluster. */
void gf_outcomes_age(struct gf_outcomes *outcomes);
bool gf_outcomes_have(const struct gf_outcomes *outcomes, uint64_t number);
void gf_outcomes_deinit(struct gf_outcomes *outcomes);
