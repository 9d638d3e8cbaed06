/* Writes to the strings k0, k1 and so on. Each adds a *mark* that no other has: a comma and a
 * number. So a value shows the writes that it has come from. */
#pragma once

#include "sim/outside/load.h"

#define SIM_FEED_KEYS 24
#define SIM_FEED_MARKS_MAX 100000

struct sim_mark {
    uint32_t key;
    bool is_acknowledged;
    bool has_arrived;
};

/* Zeroed at first. */
struct sim_writes {
    struct sim_load load;
    bool has_flushes;
    bool has_bulk; /* values so large that a key's records need several deliveries */
    struct sim_mark marks[SIM_FEED_MARKS_MAX];
    uint32_t marks_count;
    struct {
        uint32_t first, end;
    } pending[SIM_LOAD_WRITERS]; /* the marks of each writer's request */
};

/* sim_writes_start - until sim_load_stop. A process does so once. */
void sim_writes_start(struct sim_writes *writes, struct sim_side nodes);
