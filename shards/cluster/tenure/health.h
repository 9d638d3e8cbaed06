/* What is wrong with this node, as enum gf_node_flag, in any kind of cluster.
 *
 * A node's flags are those of its process and of all its cores. Pulses and beats carry them, and
 * HEALTH, INFO and CLUSTER STATUS read them from the view.
 */
#pragma once

#include <stdint.h>

#include "shards/cluster/tenure/slow_disk.h"

struct gf_worker;

/* One core's disk at the last look. Zeroed at first. */
struct gf_disk_watch {
    uint64_t written;    /* batches on it */
    uint64_t waiting;    /* bytes for it; a large batch takes many writes */
    uint64_t written_ns; /* when it last made progress, or nothing was waiting */
    bool lagged_first;   /* a recent write was slow; not updated while the node loads */
    struct gf_slow_disk slow;
};

/* gf_health_of_core - in each round, on a core whose log is open. It also tells the core's peers
 * its vitals (raft/vitals.h), and compares theirs. */
uint32_t gf_health_of_core(struct gf_worker *worker, struct gf_disk_watch *disk);

uint32_t gf_health_of_process(const struct gf_worker *worker);

/* gf_health_is_cut_off - the node is uncallable, or has lost its lease. */
bool gf_health_is_cut_off(const struct gf_worker *worker);

/* gf_health_say - logs that the node stands aside, or no longer does, by its flags. */
void gf_health_say(uint32_t before, uint32_t now);
