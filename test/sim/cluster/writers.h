/* Steady writes to every partition, in any layout, with the times at which they were not prompt.
 * They use database 2, which no history covers. */
#pragma once

#include "sim/client.h"
#include "sim/cluster/cluster.h"

#define SIM_WRITERS_MAX 16
#define SIM_WRITERS_VALUE_SIZE 4000

struct sim_writer {
    struct sim_client client;
    struct sim_request select;
    struct sim_request request;
    struct sim_event rest;
    struct sim_writers *all;
    struct sim_member *member;
    char tag[16]; /* of its partition */
    uint32_t keys_count;
    uint64_t sent_ns;     /* of the write under way; or 0 */
    uint64_t troubled_ns; /* when a write last failed, or ended late */
};

/* Writer i has partition i. */
struct sim_writers {
    struct sim_cluster *cluster;
    struct sim_writer all[SIM_WRITERS_MAX];
    uint32_t count;
    uint32_t noise;
    uint64_t ticks;
    uint64_t started_ns;
    uint64_t growth_size;    /* bytes that new keys are yet to take */
    uint64_t refusals_count; /* for lack of memory or disk */
};

/* sim_writers_start - they talk to all nodes but `avoided`. */
void sim_writers_start(struct sim_writers *writers, struct sim_cluster *cluster,
                       const struct sim_member *avoided);
void sim_writers_stop(struct sim_writers *writers);

/* sim_writers_grow - they add keys of so many bytes in all, and then replace one again. */
void sim_writers_grow(struct sim_writers *writers, uint64_t size);

/* sim_writers_troubled_ns - the last time at which a write to one of these partitions (bits) failed
 * or was late; or 0. A write is late after a fifth of an election timeout. */
uint64_t sim_writers_troubled_ns(const struct sim_writers *writers, uint64_t partitions);

/* sim_writers_ask - words are separated by spaces, and commands by semicolons. It waits for the
 * text of the last reply, which is valid until the next call. "?": there is none. */
const char *sim_writers_ask(struct sim_member *member, const char *request);
