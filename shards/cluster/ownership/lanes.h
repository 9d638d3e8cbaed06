/* The connections under the lanes (raft/lane.h) of a spread cluster with copies.
 *
 * A core has one to each core of another node that it shares partitions with. The node with the
 * lower id calls. A lane outlives its node's place in the map: that node may only be cut off from
 * the founders, and still be of use as a follower.
 */
#pragma once

struct gf_worker;

/* gf_lanes_start - the logs of all cores are open. The other two accept a core without lanes. */
void gf_lanes_start(struct gf_worker *worker);
/* gf_lanes_follow - the directory has a new map. */
void gf_lanes_follow(struct gf_worker *worker);
void gf_lanes_stop(struct gf_worker *worker);
