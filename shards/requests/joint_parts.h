/* The parts of a command over several cores write its changes to their logs. log/joint_commit.h
 * describes the protocol.
 */
#pragma once

#include <stdint.h>

struct gf_joint;
struct gf_part;
struct gf_staged_entry;
struct gf_worker;

/* gf_joint_include - in a cluster: the command has used these partitions. If it has changed
 * anything, each of them gets a staged entry, though perhaps an empty one. */
void gf_joint_include(struct gf_joint *joint, const uint16_t *partitions, uint32_t count);

/* gf_joint_prepare - all changes are in joint->staged: count their cores, and give the joint a
 * number if it needs two phases. */
void gf_joint_prepare(struct gf_worker *worker, struct gf_joint *joint);

/* gf_staged_move_first - from the front of one list to the front of another. */
void gf_staged_move_first(struct gf_staged_entry **from, struct gf_staged_entry **to);

/* gf_joint_deal - everything has run: give each part the staged entries of its core. */
void gf_joint_deal(struct gf_worker *worker, struct gf_joint *joint, struct gf_part *parts,
                   uint32_t parts_count);

/* gf_joint_keep - on the part's core: write its staged entries. Returns the position to wait
 * for. */
uint64_t gf_joint_keep(struct gf_worker *worker, const struct gf_joint *joint,
                       const struct gf_staged_entry *staged);

/* gf_joint_done - on the part's core: it counts. */
void gf_joint_done(struct gf_worker *worker, const struct gf_joint *joint,
                   const struct gf_staged_entry *staged);
