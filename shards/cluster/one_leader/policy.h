/* Who should lead. This is the one place that puts all leaders on one node.
 *
 * The node that leads group 0 is to lead all groups. Others hand theirs over to it, never the other
 * way round. To move everything, it hands over group 0.
 *
 * A witness is never fit to lead, but its log may be the only one with the last commits. So it
 * stands for election last, feeds the others, and hands over to the first that has caught up. It
 * passes over one with a bad disk while another has a good one.
 */
#pragma once

#include "raft/replicas.h"
#include "shards/base/partitions/view.h"

/* gf_policy_leader - the seat of the node that runs requests; or GF_NO_SEAT. */
uint32_t gf_policy_leader(const struct gf_view *view);

/* gf_policy_is_unfit - another node should lead in its place. */
bool gf_policy_is_unfit(const struct gf_seat_view *seat);

/* gf_policy_has_too_many_witnesses - the loss of a minority can leave only witnesses. */
bool gf_policy_has_too_many_witnesses(const struct gf_view *view);

/* gf_policy_heir - the best of the seats in `candidates` (bits) to take over; or GF_NO_SEAT. */
uint32_t gf_policy_heir(const struct gf_view *view, uint32_t candidates);

/* gf_policy_go_between - for a leader with a bad disk and no heir: a witness among `candidates`
 * that reaches a data node which this one does not; or GF_NO_SEAT. */
uint32_t gf_policy_go_between(const struct gf_view *view, uint32_t candidates);

/* gf_policy_better_linked - the seats (bits) that are connected to more voters than this node. */
uint32_t gf_policy_better_linked(const struct gf_view *view);

/* gf_policy_course - heir: who is to get group 0; or GF_NO_SEAT. */
struct gf_course gf_policy_course(const struct gf_view *view, const struct gf_standing *standing,
                                  uint32_t heir);

/* For a leader that hears no majority. gf_policy_is_outdated - a peer knows a later term.
 * gf_policy_others_can_elect - a majority is within reach of this node or of its peers. */
bool gf_policy_is_outdated(const struct gf_view *view);
bool gf_policy_others_can_elect(const struct gf_view *view);

/* gf_policy_throttles - some follower applies entries too slowly, and none fast enough. If there
 * are `heirs`, whose logs are close behind, only those count.
 * gf_policy_lacks_disks - without the nodes whose disks are bad, there is no majority. */
bool gf_policy_throttles(const struct gf_view *view, uint32_t heirs);
bool gf_policy_lacks_disks(const struct gf_view *view);

/* gf_policy_needs_self - the nodes that stay have a majority only with this node. Of nodes that are
 * leaving, the highest seat goes first; if all are, all go. */
bool gf_policy_needs_self(const struct gf_view *view);

/* gf_policy_has_roomy_followers - the other nodes with room for a rewrite are a majority. Then the
 * leader keeps no reserve on its disk, but hands over when that is full. A witness does not
 * count, because it does not know how large the next rewrite is. */
bool gf_policy_has_roomy_followers(const struct gf_view *view);

/* gf_policy_version - the highest that a majority of the voters has stored; or 0. */
uint8_t gf_policy_version(const struct gf_view *view);

/* gf_policy_wants_sync - some node promises `sync` to its clients, or did when it was last seen. */
bool gf_policy_wants_sync(const struct gf_view *view);

/* gf_policy_syncs_one_disk - `sync` is wanted, but this node alone is a majority. */
bool gf_policy_syncs_one_disk(const struct gf_view *view);

/* Of two clusters that CLUSTER RECOVER has split, at most one has a majority of the seats. Only
 * that one may lead. Without such a majority:
 * gf_policy_yields_to_rival - a rival is known. gf_policy_may_have_rival - or a seat is unasked. */
bool gf_policy_yields_to_rival(const struct gf_view *view);
bool gf_policy_may_have_rival(const struct gf_view *view);

/* gf_policy_hold_modules - sets which modules and commands some node lacks, unless a majority is
 * known to have them. A follower breaks at the first entry that needs what it lacks. A witness
 * could not stand in for it, so it does not count. */
void gf_policy_hold_modules(struct gf_view *view);
