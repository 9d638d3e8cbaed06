/* Keeps a node with too small a maxmemory from stopping a cluster that has room, and from running
 * out of memory itself. It needs copies, and keys that cannot be evicted.
 *
 * Such a node stands aside. It hands over what it leads, and applies no more entries. It still
 * stores the log and votes, so every write keeps its copies on disk.
 *
 *   NONE        -> HALTED       it is full, and in each group a majority has far larger limits,
 *                               and room; or those limits, while this node is behind anyway
 *   HALTED      -> CATCHING_UP  it has room, or no peer has a far larger limit any more
 *   CATCHING_UP -> HALTED       it is full again
 *   CATCHING_UP -> NONE         it has applied nearly all, and is not about to halt
 *
 * Nodes with about equal limits never halt: their leaders refuse writes (shortage.h). Nor does a
 * node whose peers have their limit from the log, because it is about to get the same.
 *
 * A halted node would have to apply all growth before any later deletion. So it skips to each
 * rewrite of a partition, and asks for rewrites when its peers' data has shrunk.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_replicas;
struct gf_vitals;
struct gf_worker;

enum gf_overflow_state { GF_OVERFLOW_NONE, GF_OVERFLOW_HALTED, GF_OVERFLOW_CATCHING_UP };

/* Of one core. Zeroed at first. */
struct gf_overflow {
    enum gf_overflow_state state;
    _Atomic bool is_limit_logged; /* on the core that keeps the settings: the log sets maxmemory */
    uint64_t begun_ns;            /* of the first look */
    uint64_t halted_ns;           /* when it was last halted */
    uint64_t asked_ns;            /* for rewrites; or 0 */
    uint64_t unfit_size;          /* bytes of its peers' data with which it has halted, at least */
};

/* gf_overflow_look - in each round, and when applying has used up the core's share of memory. */
void gf_overflow_look(struct gf_worker *worker, struct gf_replicas *replicas);

/* gf_overflow_describe - fills in the memory, coarsely, and adds to the flags. */
void gf_overflow_describe(struct gf_worker *worker, struct gf_vitals *vitals);
