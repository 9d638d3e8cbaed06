/* WAIT and WAITAOF on the leader of a cluster.
 *
 * Each core notes the end of its log, and is then asked repeatedly whose disks have that much. A
 * follower acknowledges only what is on its disk, so both commands count the same followers. They
 * count only once the writes are committed: a count above 0 means that no failover loses them.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_exec;

struct gf_copies_wanted {
    int64_t followers;
    bool own_disk;      /* it may be slower than the majority */
    bool is_waitaof;    /* the answer tells of the own disk, too */
    int64_t timeout_ms; /* 0: none */
};

/* gf_wait_copies - holds the connection, and answers later. */
void gf_wait_copies(struct gf_exec *x, struct gf_copies_wanted wanted);
