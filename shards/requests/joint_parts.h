/* The parts of a command over several cores write its changes to their logs. log/joint_commit.h
 * describes the protocol.
 */
#pragma once

#include <stdint.h>

struct gf_joint;
struct gf_part;
struct gf_worker;

/* gf_joint_deal - everything has run: give each part the staged entries of its core. */
void gf_joint_deal(struct gf_worker *worker, struct gf_joint *joint, struct gf_part *parts,
                   uint32_t parts_count);

/* gf_joint_keep - on the part's core: write its staged entries. Returns the position to wait
 * for. */
uint64_t gf_joint_keep(struct gf_worker *worker, struct gf_part *part);

/* gf_joint_done - on the part's core: it counts. */
void gf_joint_done(struct gf_worker *worker, struct gf_part *part);
