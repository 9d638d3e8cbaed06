/* Waves tell the partitions of a spread cluster when they may forget the outcomes of joints.
 *
 * An outcome is needed while any part of its joint is undecided, and all those parts were there
 * before it. The map's leader begins a wave. Each core waits until the parts that it has open then
 * are decided and committed, and until a read check has shown that it still leads. When that is so
 * for all partitions, the next wave begins. So an outcome may go after one whole wave.
 *
 * A wave's number has the term of the map's leader in its upper half. 0 is none.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_cluster_map;
struct gf_worker;

/* What a lease says: this wave was under way at some time after asked_ns. */
struct gf_wave_news {
    uint64_t number;
    uint64_t asked_ns;
};

/* What a core, or a node, answers. */
struct gf_wave_report {
    uint64_t number;   /* that has passed ... */
    uint64_t version;  /* ... all partitions that this map gave it */
    bool has_outcomes; /* waves are needed */
};

/* Of one core. Zeroed at first. */
struct gf_wave_core {
    struct gf_wave_report passing;
    uint64_t mark;     /* of the joints that it waits for */
    uint64_t position; /* of its read check */
    uint64_t aged_ns;  /* when the outcomes last aged */
    uint64_t seen;     /* a wave that was under way after that; or 0 */
};

/* gf_wave_look - leaves `has_outcomes` to the caller. */
struct gf_wave_report gf_wave_look(struct gf_worker *worker, struct gf_wave_core *core,
                                   struct gf_wave_news news);

/* gf_wave_has_passed - at the map's leader. `reports` are by node. */
bool gf_wave_has_passed(const struct gf_cluster_map *map, const struct gf_wave_report *reports,
                        uint64_t number);
