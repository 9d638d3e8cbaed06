/* What goes wrong with processes, disks, clocks and the network, and what operators do. */
#pragma once

#include "sim/cluster/cluster.h"

/* sim_faults_aim - runs until some node is in the middle of something delicate, and returns it. If
 * that takes too long, it returns the leader or any node. */
struct sim_member *sim_faults_aim(struct sim_cluster *cluster, uint64_t patience_ns);

/* sim_faults_strike - any fault. Some end by themselves, the others last until they are healed. */
void sim_faults_strike(struct sim_member *victim);

/* sim_faults_depose - a fault that costs a leader its office, with entries under way. */
void sim_faults_depose(struct sim_member *victim);

/* sim_faults_disable - a lasting fault that leaves the other nodes and their routes alone. */
void sim_faults_disable(struct sim_member *victim);
/* sim_faults_pause - the victim stands still for a while, or all other nodes do. */
void sim_faults_pause(struct sim_member *victim);

/* For a spread cache. sim_faults_strike_cache - any fault. sim_faults_disturb - some connections
 * break or fall silent. sim_faults_lose - the others miss the victim until it is healed. */
void sim_faults_strike_cache(struct sim_member *victim);
void sim_faults_disturb(struct sim_member *victim);
void sim_faults_lose(struct sim_member *victim);

/* sim_faults_strike_copies - the faults of a cache, and those that need logs. */
void sim_faults_strike_copies(struct sim_member *victim);

/* sim_faults_isolate - the victim reaches no other node but `spared`, which may be NULL. */
void sim_faults_isolate(struct sim_member *victim, const struct sim_member *spared);

/* sim_faults_rewrite - as BGREWRITEAOF on this node. */
void sim_faults_rewrite(struct sim_member *member);

/* sim_faults_fill_memory - its maxmemory is tiny until it is healed. sim_faults_limit_memory - it
 * is so many bytes. */
void sim_faults_fill_memory(struct sim_member *victim);
void sim_faults_limit_memory(struct sim_member *victim, uint64_t size);

/* sim_faults_spoil - a node with a log ends when its disk spoils a cold value, until healed. */
void sim_faults_spoil(struct sim_member *victim);
void sim_faults_heal_cold(struct sim_cluster *cluster);

void sim_faults_heal_network(struct sim_cluster *cluster);
/* sim_faults_heal - everything but a wrong clock. Some effects last until cluster->troubled_ns. */
void sim_faults_heal(struct sim_cluster *cluster);

/* sim_faults_hand_over - returns whether there is a leader, and it has begun to. */
bool sim_faults_hand_over(struct sim_cluster *cluster);
