/* What the leader of a cluster keeps of joint commits that a successor might have to decide.
 *
 * A successor needs two things from each partition's log (verdicts.h): its undecided parts, and its
 * *outcomes*, the numbers of its DONEs. An outcome matters until the DONE is committed in all
 * partitions of that joint. Until then the joint is *open*.
 *
 * A node's joint numbers rise. Each core publishes the lowest number that is open in its own log.
 * A DONE is written only when all parts were appended, so all their cores have published it. Hence
 * an outcome below the minimum of all cores is closed everywhere, and a FORGET step says so.
 *
 * In a spread cluster, joints come from all nodes. There, outcomes go by waves (ownership/wave.h).
 *
 * A new replica begins to read at an ANEW. So parts and outcomes are written again behind each
 * ANEW. Waiting for a moment without undecided parts would starve the rewrite, or stall commands.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_joint;
struct gf_staged_entry;
struct gf_worker;

/* The core begins to record, or ends that. In between it adds its outcomes to the replay's, because
 * the node may have to decide the same joints later, and will not read its own DONEs. */
void gf_open_joints_start(struct gf_worker *worker);
void gf_open_joints_stop(struct gf_worker *worker);

/* gf_open_joints_number - for a new joint. */
uint64_t gf_open_joints_number(struct gf_worker *worker);

/* gf_open_joints_add - this core is about to append its parts. Borrows `joint` and `staged` until
 * gf_open_joints_decide, which writes their DONEs. */
void gf_open_joints_add(struct gf_worker *worker, const struct gf_joint *joint,
                        const struct gf_staged_entry *staged);
/* gf_open_joints_appended - it has appended them. */
void gf_open_joints_appended(struct gf_worker *worker);
void gf_open_joints_decide(struct gf_worker *worker, const struct gf_joint *joint);

/* gf_open_joints_restate - an ANEW has just been written to this partition's log. */
void gf_open_joints_restate(struct gf_worker *worker, uint16_t partition);

/* gf_open_joints_position - of the journal, at which an undecided part is committed; 0: none. */
uint64_t gf_open_joints_position(const struct gf_worker *worker, uint16_t partition,
                                 uint64_t number);

/* gf_open_joints_are_closed - all that were open on this core at that gf_open_joints_mark. */
uint64_t gf_open_joints_mark(const struct gf_worker *worker);
bool gf_open_joints_are_closed(const struct gf_worker *worker, uint64_t mark);
