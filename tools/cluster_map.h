/* A spread cluster as CLUSTER STATUS describes it, for tools/cluster. */
#pragma once

#include <time.h>

#include "tools/cluster_notes.h"

#define NODES_MAX (1024 + 5 + 1) /* of a map; founders that it lacks; the node that is asked */
#define PARTITIONS_MAX 16384
#define WAITS_SIZE 8192

struct node {
    char name[TEXT_MAX];
    bool is_founder; /* it has a seat among the voters of the map */
    /* From the map. */
    bool loses_vote; /* it votes, and is being replaced */
    bool is_member;
    bool keeps_map;
    bool is_leaving;
    bool is_drained;
    bool is_down;
    bool is_cut_off;
    bool is_loading;
    bool is_full;
    bool is_given_up;
    char zone[TEXT_MAX];
    int64_t partitions;
    int64_t copies;            /* by the map, or by the node's own count if that is higher */
    int64_t arriving_count;    /* of those copies */
    const struct node *target; /* of the partition that it sends; or NULL */
    int64_t moving;            /* that partition */
    /* From the node itself. */
    bool has_answered;
    bool is_leased;
    bool votes;
    bool evicts;
    bool is_broken;
    bool hears_twin;
    bool has_slow_disk;
    bool has_full_memory;
    int64_t speaks; /* the newest version of a cluster that its release has */
    bool holds_version;
    const char *refusal; /* of notes_refusal */
    int64_t keys;
    int64_t used_memory;
    int64_t counted_memory; /* what maxmemory counts; of an older release, `used_memory` */
    int64_t free_memory;    /* for keys, if it has a maxmemory */
    int64_t maxmemory;
    int64_t move_keys_sent;
    int64_t move_keys;
    int64_t copy_entries;
    int64_t copy_entries_goal;
};

struct partition {
    enum { PARTITION_WHOLE, PARTITION_SHORT, PARTITION_LOST } state;
    const struct node *survivor; /* of one that is lost; or NULL */
};

struct cluster {
    struct node nodes[NODES_MAX]; /* the founders come first */
    int count;
    const struct node *own;
    int64_t version;
    int64_t cluster_version;
    int64_t partitions;
    int64_t copies;         /* that each is to have */
    bool copies_change;     /* of some partition */
    char waits[WAITS_SIZE]; /* a sentence in each line, as many as fit */
    char advice[TEXT_MAX];
    struct partition by_id[PARTITIONS_MAX];
};

static inline const struct node *end_of(const struct cluster *cluster)
{
    return cluster->nodes + cluster->count;
}

/* cluster_read - replaces what `cluster` holds. The node has so long for its answer. */
void cluster_read(struct cluster *cluster, struct client *client, unsigned timeout_s);

/* cluster_find - by its whole name, or by a beginning that ends at a dot or the port. NULL: there
 * is none. */
const struct node *cluster_find(const struct cluster *cluster, const char *name);

/* cluster_print_waits - returns whether anything waits. */
bool cluster_print_waits(const struct cluster *cluster);

/* How far all moves have come: a node's own may have to wait for others. */
struct progress {
    int64_t version;
    int64_t keys_sent; /* the most in that version, because a move that fails begins again */
    time_t since_s;
};

struct progress progress_begin(void);

/* progress_has_stalled - after each cluster_read: there has been none for so long. */
bool progress_has_stalled(struct progress *progress, const struct cluster *cluster,
                          unsigned patience_s);
