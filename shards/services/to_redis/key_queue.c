/* See key_queue.h. */
#include "shards/services/to_redis/key_queue.h"

#include <string.h>

#include "core/alloc.h"
#include "modules/keyspace/keyspace.h"

/* A table chooses its bucket by the low bits. */
static uint32_t table_of(uint64_t hash)
{
    return (uint32_t)(hash >> 32) % GF_KEY_QUEUE_TABLES;
}

static size_t size_of(const struct gf_queued_key *key)
{
    return gf_alloc_size(key) + sizeof(struct gf_key_node *);
}

void gf_key_queue_init(struct gf_key_queue *queue, uint64_t seed)
{
    *queue = (struct gf_key_queue){.seed = seed};
    gf_list_init(&queue->order);
}

struct gf_queued_key *gf_key_queue_find(const struct gf_key_queue *queue, uint32_t db,
                                        struct gf_bytes key)
{
    uint64_t hash = gf_keyspace_hash(queue->seed, key);
    struct gf_key_node *node = gf_key_table_find(&queue->tables[table_of(hash)], db, hash, key);

    return node ? gf_container(node, struct gf_queued_key, node) : NULL;
}

bool gf_key_queue_push(struct gf_key_queue *queue, uint32_t db, struct gf_bytes key,
                       uint64_t time_ns)
{
    uint64_t hash = gf_keyspace_hash(queue->seed, key);
    struct gf_name_table *table = &queue->tables[table_of(hash)];
    struct gf_queued_key *queued;

    if (gf_key_table_find(table, db, hash, key))
        return true;
    queued = gf_alloc_try(GF_MEMORY_SNAPSHOT, sizeof(*queued) + key.size);
    if (!queued)
        return false;
    *queued = (struct gf_queued_key){
        .node = {.named.hash = hash, .db = db, .key = {queued->bytes, key.size}},
        .time_ns = time_ns};
    if (key.size > 0)
        memcpy(queued->bytes, key.data, key.size);
    gf_key_table_add(table, &queued->node);
    gf_list_push_back(&queue->order, &queued->link);
    queue->size += size_of(queued);
    return true;
}

struct gf_queued_key *gf_key_queue_next(const struct gf_key_queue *queue,
                                        const struct gf_queued_key *key)
{
    struct gf_link *link =
        key ? gf_list_next(&queue->order, &key->link) : gf_list_peek_front(&queue->order);

    return link ? gf_container(link, struct gf_queued_key, link) : NULL;
}

void gf_key_queue_remove(struct gf_key_queue *queue, struct gf_queued_key *key)
{
    queue->size -= size_of(key);
    gf_key_table_remove(&queue->tables[table_of(key->node.named.hash)], &key->node);
    gf_list_remove(&key->link);
    gf_free(GF_MEMORY_SNAPSHOT, key);
}

bool gf_key_queue_drop(struct gf_key_queue *queue, uint64_t count)
{
    for (; count > 0 && !gf_list_empty(&queue->order); count--)
        gf_key_queue_remove(queue, gf_key_queue_next(queue, NULL));
    return gf_list_empty(&queue->order);
}
