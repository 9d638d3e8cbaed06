/* What one core of a spread cluster knows about where requests can run.
 *
 * Core 0 renews the directories of all cores (ownership/ownership.h). A request is checked against
 * the directory once, at its home core. A partition changes hands only after all requests that were
 * admitted before have ended. So nothing below requests/ knows that partitions come and go.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "shards/base/placement/cluster_map.h"

struct gf_router;
struct gf_worker;

#define GF_NOT_HERE UINT16_MAX /* in gf_worker.homes */

/* In election timeouts: */
#define GF_LEASE_TIMEOUTS 2u    /* a node may serve for so long after it has asked */
#define GF_SILENCE_TIMEOUTS 10u /* then a node, or a connection to one, counts as lost */
#define GF_WAIT_TIMEOUTS 16u    /* a request waits for its partition; then CLUSTERDOWN */

enum gf_partition_state {
    GF_PARTITION_AWAY, /* another node owns it, or none */
    GF_PARTITION_SERVED,
    GF_PARTITION_PAUSED, /* it is about to move: only requests from before the pause may use it */
    GF_PARTITION_CLOSED, /* this node owns it, and is not ready */
};

/* A bit for each number of a node. */
struct gf_node_set {
    uint64_t words[GF_NODES_MAX / 64];
};

struct gf_directory {
    struct gf_cluster_map map;
    uint32_t owned_count;  /* of the partitions that the map gives this node */
    uint16_t self;         /* GF_NO_NODE: the map lacks this node */
    uint8_t *states;       /* enum gf_partition_state, by partition; owned */
    uint16_t *homes;       /* the core of each SERVED partition, else GF_NOT_HERE; owned */
    uint16_t *nowhere;     /* all GF_NOT_HERE: `homes` without a lease; owned */
    uint64_t *unserved_ns; /* by partition: since when it is CLOSED or has no owner; or 0; owned */
    uint64_t lease_end_ns; /* by this node's monotonic clock */
    uint64_t paused_generation;  /* of requests: the first that may not use a PAUSED partition */
    struct gf_router *routers;   /* of other nodes, by their number of cores; owned */
    bool is_settled;             /* this node holds the keys of all its partitions, and no others */
    bool dismisses;              /* it is about to end, and starts no request of its own clients */
    struct gf_node_set suspects; /* since the last renewal (gf_directory_suspect) */
};

struct gf_directory *gf_directory_create(uint32_t partitions_count);
void gf_directory_destroy(struct gf_directory *directory);

/* gf_directory_look - sets worker->homes by the lease. It reads the clock, because the process may
 * have stood still since its turn began. Returns whether there is a lease. */
bool gf_directory_look(struct gf_worker *worker);

/* gf_directory_suspect - a connection to that node fails, or is silent (ownership/reach.h). */
void gf_directory_suspect(struct gf_directory *directory, uint64_t life);

/* gf_directory_timeouts_ns - so many election timeouts. */
uint64_t gf_directory_timeouts_ns(const struct gf_worker *worker, uint32_t count);

/* gf_directory_is_overdue - a wait for another node that began then has lasted too long. */
bool gf_directory_is_overdue(const struct gf_worker *worker, uint64_t since_ns);

/* gf_directory_is_down - the partition has been CLOSED, or without an owner, for longer than that.
 * Only its owner knows the first. */
bool gf_directory_is_down(const struct gf_worker *worker, uint32_t partition);
bool gf_directory_is_any_down(const struct gf_worker *worker);

/* gf_directory_lets_use - a request of this generation, which is under way, may use the partition.
 */
bool gf_directory_lets_use(struct gf_worker *worker, uint16_t partition, uint64_t generation);

/* gf_directory_lets_use_all - the same for all of this node's; and the node holds no other keys. */
bool gf_directory_lets_use_all(struct gf_worker *worker, uint64_t generation);

/* gf_directory_owners - the core of each partition on a node with so many cores. */
const uint16_t *gf_directory_owners(struct gf_directory *directory, uint16_t cores);

/* gf_directory_core_of - behind which of its owner's ports for cluster clients a partition is. */
uint16_t gf_directory_core_of(struct gf_directory *directory, uint32_t partition);
