/* Simulated nodes in one network. A process that ends is started again. */
#pragma once

#include "shards/worker.h"
#include "sim/cluster/groups.h"
#include "sim/node.h"

#define SIM_CLUSTER_PORT 6379
#define SIM_CLUSTER_CORES_MAX 4
#define SIM_CLUSTER_PARTITIONS_MAX 64

struct sim_member {
    struct sim_node node;
    struct sim_cluster *cluster;
    uint32_t seat;
    uint32_t cores; /* at its next start */
    uint32_t peers; /* on its next command line; 1: none */
    uint32_t zone;
    bool is_witness;     /* at its next start */
    bool is_outsider;    /* a single node beside the cluster */
    const char *options; /* more lines for its configuration; or NULL */
    bool runs;
    bool is_old_copy; /* of its disk, and it has not noticed that yet */
    uint64_t rest_ns; /* between the end of this process and the start of the next */
    struct sim_event start;
    const struct gf_release *release; /* at its next start; NULL: today's */
    bool holds_version;               /* at its next start */
    const struct gf_module *module;   /* the commands that this adds; or NULL */
    /* While it is slow (sim_stage_slow_down): */
    uint64_t work_ns;
    void (*pause)(struct gf_pace *pace); /* the server's own */
};

struct sim_cluster {
    struct sim_member members[SIM_MACHINES_MAX];
    struct sim_world *world;
    struct sim_network network;
    struct sim_group groups[SIM_CLUSTER_PARTITIONS_MAX];
    bool prints_log;
    void (*stepped)(struct sim_cluster *cluster); /* after each step; or NULL */
    /* Drawn from the seed: */
    uint32_t size;      /* the nodes that were added, and those that are about to be */
    uint32_t founders;  /* of a spread cache, in the first seats; 0: it has one leader */
    bool is_encrypted;  /* nodes use TLS with each other */
    uint32_t witnesses; /* a bit for each seat that may be one; a minority */
    uint32_t partitions;
    uint32_t cores_max;
    uint32_t slice_elements; /* 0: the default */
    uint32_t maxmemory_mb;
    uint32_t tail_size;  /* smaller than any maxmemory allows, as the data is tiny; or 0 */
    uint32_t bad_clock;  /* the seat whose wall clock may jump */
    uint64_t timeout_ns; /* of elections; the unit of all durations */
    bool has_copies;     /* of the partitions of a spread cluster ... */
    uint32_t copies;     /* ... so many */
    uint32_t zones;      /* 0: nodes name none */
    bool is_async;
    bool trusts_scripts; /* script-trust-tags */
    bool has_names;
    bool has_batches; /* because keyspace events are off */
    /* What faults have done: */
    bool compares;          /* the copies, each second */
    bool may_fail_entries;  /* the memory of followers was tampered with */
    uint64_t voters;        /* a bit for each node that the map has named as a voter */
    uint32_t wipes;         /* and forgotten nodes, since all last had a vote */
    uint64_t troubled_ns;   /* when the last stall, silence or slow operation ends */
    bool may_refuse_writes; /* memory or a disk may still count as full */
};

/* sim_cluster_init - draws the climate, and the settings for three or five nodes with one leader.
 * The caller may change them, and adds the nodes. Each starts soon. */
void sim_cluster_init(struct sim_cluster *cluster, struct sim_world *world, bool prints_log);
struct sim_member *sim_cluster_add(struct sim_cluster *cluster);
/* sim_cluster_draw_witnesses - sets `witnesses`. Nodes that are added later begin as such. */
void sim_cluster_draw_witnesses(struct sim_cluster *cluster);
/* sim_cluster_deinit - no node runs. */
void sim_cluster_deinit(struct sim_cluster *cluster);

/* sim_cluster_step - one step of the world. sim_cluster_run - steps for so long. */
void sim_cluster_step(struct sim_cluster *cluster);
void sim_cluster_run(struct sim_cluster *cluster, uint64_t duration_ns);

/* sim_cluster_span - a random duration of at most so many election timeouts; often much less. */
uint64_t sim_cluster_span(const struct sim_cluster *cluster, uint32_t timeouts);

/* sim_cluster_say - a line for --log. */
void sim_cluster_say(const struct sim_cluster *cluster, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* sim_cluster_fail - ends the run. With --log it first prints the state of all groups. */
_Noreturn void sim_cluster_fail(struct sim_cluster *cluster, const char *symptom);

/* sim_cluster_find - the first node with a core that has an open log, and matches; or NULL. */
struct sim_member *sim_cluster_find(struct sim_cluster *cluster,
                                    bool (*matches)(const struct gf_worker *worker));

/* sim_cluster_leader - of the nodes that believe they lead, the one in the latest term; or NULL. */
struct sim_member *sim_cluster_leader(struct sim_cluster *cluster);

/* sim_member_view - NULL: its workers are not there, or take no part in the cluster. */
const struct gf_view *sim_member_view(const struct sim_member *member);

/* The process ends, by a crash or by SIGTERM, if there is one. The next starts rest_ns later. */
void sim_member_crash(struct sim_member *member, bool power, uint64_t rest_ns);
void sim_member_stop(struct sim_member *member, uint64_t rest_ns);
/* sim_member_rest - changes that time. */
void sim_member_rest(struct sim_member *member, uint64_t rest_ns);

/* sim_member_replace_disk - of a node that does not run. copy: NULL for an empty one. */
void sim_member_replace_disk(struct sim_member *member, const struct sim_disk *copy);

/* sim_member_enter - lets the caller act as this core, until gf_core_enter(NULL). */
struct gf_worker *sim_member_enter(struct sim_member *member, uint16_t core);
