/* Decides whether this node is the one that must not lead because of a cut (GF_NODE_UNCALLABLE).
 *
 * Followers call the leader, so that is a node which some peer cannot call (peers/recall.h). But a
 * node that loses packets cannot call its healthy peers either. So the word of a peer does
 * not count if that has more cuts than this node, and cannot be called itself.
 *
 * The nodes find a cut, and its end, one after the other. So the word of a minority counts only
 * when it has lasted. A node that flaps stays blamed for a while, if another is fit.
 */
#pragma once

#include "shards/base/partitions/view.h"
#include "shards/base/placement/flaps.h"

/* Zeroed at first. */
struct gf_blame {
    uint64_t accused_ns; /* since when; or 0 */
    struct gf_flaps flaps;
};

/* gf_blame_judge - at each renewal of the view. Returns whether this node is blamed, and logs a
 * change. */
bool gf_blame_judge(struct gf_blame *blame, const struct gf_view *view, uint64_t now_ns,
                    uint64_t timeout_ns);
