/* Checks reads of all counters at once against each other, and against INCRs of single counters.
 *
 * Counters only rise. So a snapshot that is atomic has two properties:
 *
 *   - Of two snapshots, one is nowhere behind the other.
 *   - With an INCR, it has all that anybody had been told before that INCR was sent.
 *
 * Only recent ones are compared: a read can only be torn by what overlaps it.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define SIM_COUNTERS 4
#define SIM_SNAPSHOTS_KEPT 32

struct sim_snapshot {
    uint64_t values[SIM_COUNTERS];
};

struct sim_increment {
    uint32_t counter;
    uint64_t value;
    struct sim_snapshot known; /* when it was sent */
};

/* Zeroed = nothing has happened. */
struct sim_snapshots {
    struct sim_snapshot reads[SIM_SNAPSHOTS_KEPT];
    struct sim_increment increments[SIM_SNAPSHOTS_KEPT];
    uint64_t reads_count;
    uint64_t increments_count;
};

/* Both note an answer. false: it cannot be true together with an earlier one. */
bool sim_snapshots_read(struct sim_snapshots *snapshots, const struct sim_snapshot *read);
bool sim_snapshots_increment(struct sim_snapshots *snapshots,
                             const struct sim_increment *increment);
