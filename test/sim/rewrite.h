/* Rewrites of the log, as a server begins them when its log has become too large.
 *
 * A run writes too little for many of those, and BGSAVE is no substitute: it begins a new file, so
 * the log never comes to begin with the remains of an earlier rewrite.
 */
#pragma once

#include "sim/client.h"
#include "sim/node.h"

/* sim_rewrites_follow - after every step while the node serves: now and then its cores begin one,
 * or hand what they have to the disk early, as a log does that gets a megabyte. */
void sim_rewrites_follow(struct sim_node *node);

/* sim_rewrites_save - as BGSAVE: this one is the first in its file. */
void sim_rewrites_save(struct sim_node *node);

/* sim_rewrites_play - a key gets another type from a second key of its partition, and is used: a
 * log that runs these commands with only one of the two keys fails. */
void sim_rewrites_play(struct sim_client *client);

/* sim_rewrites_are_midway - some core has written a part of a partition. */
bool sim_rewrites_are_midway(const struct sim_node *node);
