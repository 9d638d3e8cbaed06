/* Gives committed entries to the owner (gf_replicas_next): from memory, or else from the disk, by
 * one scan for all groups. A start, a rebuild and a slow follower are the same to it. */
#pragma once

#include "raft/replica.h"

/* gf_play_offer - the group may have something to play. */
void gf_play_offer(struct gf_replica *replica);

/* gf_play_wipe - the group is played again from its base. */
void gf_play_wipe(struct gf_replica *replica);

/* gf_play_stop - the owner has applied the last entry, and asks for no more. */
void gf_play_stop(struct gf_replicas *set);
