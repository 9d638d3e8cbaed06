/* A queue of keys in which each key stands at most once. */
#pragma once

#include "core/list.h"
#include "shards/base/partitions/key_table.h"

#define GF_KEY_QUEUE_TABLES 256u /* so that none takes long to grow */

struct gf_queued_key {
    struct gf_key_node node;
    struct gf_link link;
    uint64_t time_ns; /* for the queue's owner */
    char bytes[];
};

struct gf_key_queue {
    struct gf_list order; /* gf_queued_key.link; owned */
    struct gf_name_table tables[GF_KEY_QUEUE_TABLES];
    uint64_t seed;
    size_t size; /* bytes of memory, about */
};

void gf_key_queue_init(struct gf_key_queue *queue, uint64_t seed);

struct gf_queued_key *gf_key_queue_find(const struct gf_key_queue *queue, uint32_t db,
                                        struct gf_bytes key);

/* gf_key_queue_push - a key that is there keeps its place and its time. false: no memory. */
bool gf_key_queue_push(struct gf_key_queue *queue, uint32_t db, struct gf_bytes key,
                       uint64_t time_ns);

/* gf_key_queue_next - the key after `key`, or the first after NULL; NULL at the end. */
struct gf_queued_key *gf_key_queue_next(const struct gf_key_queue *queue,
                                        const struct gf_queued_key *key);

void gf_key_queue_remove(struct gf_key_queue *queue, struct gf_queued_key *key);

/* gf_key_queue_drop - removes up to `count` keys. Returns whether it is empty, and so holds no
 * memory. */
bool gf_key_queue_drop(struct gf_key_queue *queue, uint64_t count);
