/* Crashes of the node while clients play, and the starts after them.
 *
 *     up ---(at some step, or at some write to the disk)---> down: a new process reads its log,
 *      ^                                                      |    and may crash while it does;
 *      |                                                      |    clients read what had been sent
 *      '----(it serves, everybody has noticed, all is there)--'
 *
 * The process ends, or the power goes: sim/disk.h says what is left then. A write that fails must
 * end the process, too.
 *
 * With the kind `rewrites` there are more outages, half of them in the middle of a rewrite. Some
 * are orderly stops, and some starts are followed by another one at once, which must find the same
 * keys.
 */
#pragma once

#include "shards/base/settings/settings.h"
#include "sim/node.h"
#include "sim/workload.h"

struct sim_outages {
    struct sim_world *world;
    struct sim_node *node;
    struct sim_workload *workload;
    struct gf_settings *settings; /* of the next start; borrowed    */
    uint32_t left;                /* crashes to come                                  */
    uint32_t count;               /* so far                                           */
    uint64_t at_step;             /* of the world: the next one; 0 = the disk decides */
    uint32_t in_slices;           /* ... after so many more in which a command pauses */
    uint32_t in_rewrite;          /* ... or in which a partition is half written      */
    bool stopping;                /* as on SIGTERM; it is down already for the clients */
    bool repeats;                 /* the start before this one served nobody ...      */
    uint64_t digest;              /* ... and had these keys                           */
    bool down;
    uint64_t down_ns;  /* since when                                       */
    uint64_t error_ns; /* since when the disk has refused something; 0 = never */
};

void sim_outages_init(struct sim_outages *outages, struct sim_workload *workload,
                      struct gf_settings *settings);

/* sim_outages_follow - after every step of the world. */
void sim_outages_follow(struct sim_outages *outages);

/* sim_outages_end - there will be no other; false: the last one is not over. */
bool sim_outages_end(struct sim_outages *outages);
