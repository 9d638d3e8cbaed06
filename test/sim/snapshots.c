/* Two rings of recent answers. See snapshots.h. */
#include "sim/snapshots.h"

static bool covers(const struct sim_snapshot *later, const struct sim_snapshot *earlier)
{
    for (uint32_t i = 0; i < SIM_COUNTERS; i++) {
        if (later->values[i] < earlier->values[i])
            return false;
    }
    return true;
}

static bool agree(const struct sim_snapshot *read, const struct sim_increment *increment)
{
    return read->values[increment->counter] < increment->value || covers(read, &increment->known);
}

bool sim_snapshots_read(struct sim_snapshots *snapshots, const struct sim_snapshot *read)
{
    for (uint32_t i = 0; i < SIM_SNAPSHOTS_KEPT; i++) {
        const struct sim_snapshot *other = &snapshots->reads[i];

        if (!agree(read, &snapshots->increments[i]) ||
            !(covers(read, other) || covers(other, read)))
            return false;
    }
    snapshots->reads[snapshots->reads_count++ % SIM_SNAPSHOTS_KEPT] = *read;
    return true;
}

bool sim_snapshots_increment(struct sim_snapshots *snapshots, const struct sim_increment *increment)
{
    for (uint32_t i = 0; i < SIM_SNAPSHOTS_KEPT; i++) {
        if (!agree(&snapshots->reads[i], increment))
            return false;
    }
    snapshots->increments[snapshots->increments_count++ % SIM_SNAPSHOTS_KEPT] = *increment;
    return true;
}
