/* What the log needs from rooms above. worker.c fills in the table.
 *
 * Function libraries belong to no key. They are kept in the log of one partition, so they are
 * rewritten with that partition and move with it to another core. So are the settings and scripts
 * of a cluster. Only the owner of that partition, the keeper, calls the hooks, except for `adopt`.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define GF_LIBRARIES_PARTITION 0

struct gf_bytes;
struct gf_worker;

struct gf_library_hooks {
    /* Bytes of all libraries and scripts that a rewrite logs. */
    uint64_t (*size)(const struct gf_worker *worker);
    /* A rewrite of the partition begins: logs all libraries, scripts and settings. */
    void (*rewrite)(struct gf_worker *worker);
    /* Replays a FUNCTION, SCRIPT, EVAL, CONFIG or CLUSTER record. false: it is damaged. */
    bool (*replay)(struct gf_worker *worker, const struct gf_bytes *words, uint32_t count);
    /* The replay of the partition starts over. */
    void (*forget)(struct gf_worker *worker);
    /* The replay has ended. gf_loading.shares counts what not all cores have yet. */
    void (*replayed)(struct gf_worker *worker);
    /* On a follower, on each core: takes over what the keeper has replayed. The keeper changes
     * none of it until all cores have it, and then calls `adopted`. */
    void (*adopt)(struct gf_worker *worker, const struct gf_worker *keeper);
    void (*adopted)(struct gf_worker *keeper);
};
