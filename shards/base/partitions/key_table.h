/* A table of records about keys, such as the clients that watch a key or wait for it.
 *
 * A name table whose names are a database and a key. Its nodes lie in their owners' structs. Its
 * buckets are made when the first is added, and freed with the last: a table of a partition costs
 * nothing while nobody is interested. Nodes are found by the keyspace's hash, which the caller has.
 */
#pragma once

#include <stdint.h>

#include "core/bytes.h"
#include "shards/base/partitions/name_table.h"

/* First member of what is kept. No two nodes of a table have the same db and key. */
struct gf_key_node {
    struct gf_named named; /* first; its hash is gf_keyspace_hash of the key */
    uint32_t db;
    struct gf_bytes key; /* owned by the node's owner; stays the same */
};

/* gf_key_node_create - `size` zeroed bytes of GF_MEMORY_OTHER that begin with a node. A copy of the
 * key lies behind them. */
void *gf_key_node_create(size_t size, uint32_t db, uint64_t hash, struct gf_bytes key);

/* gf_key_table_find - or NULL. */
struct gf_key_node *gf_key_table_find(const struct gf_name_table *table, uint32_t db, uint64_t hash,
                                      struct gf_bytes key);

/* gf_key_table_add - named.hash, db and key are set; no other node has them. */
void gf_key_table_add(struct gf_name_table *table, struct gf_key_node *node);

void gf_key_table_remove(struct gf_name_table *table, struct gf_key_node *node);

/* gf_key_table_at - as gf_name_table_at. */
struct gf_key_node *gf_key_table_at(const struct gf_name_table *table, uint32_t *cursor);

/* gf_key_table_visit - every node, in no order worth naming; `visit` changes no table. */
void gf_key_table_visit(const struct gf_name_table *table,
                        void (*visit)(void *context, struct gf_key_node *node), void *context);
