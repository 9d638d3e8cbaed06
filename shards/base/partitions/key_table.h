/* A table of records about keys, such as the clients that watch a key or wait for it.
 *
 * A chained hash table of nodes that lie in their owners' structs. Made when the first is added,
 * freed with the last: a table of a partition costs nothing while nobody is interested. Nodes are
 * found by the keyspace's hash, which the caller has.
 */
#pragma once

#include <stdint.h>

#include "core/bytes.h"

/* First member of what is kept. */
struct gf_key_node {
    struct gf_key_node *next; /* of its bucket */
    uint64_t hash;            /* gf_keyspace_hash of the key */
    uint32_t db;
    struct gf_bytes key; /* owned by the node's owner; stays the same */
};

/* A zeroed table is empty.
 *
 * Invariants (gf_key_table_check walks them):
 *   count == nodes in all buckets; buckets is NULL when, and only when, count is 0
 *   every node is in the bucket of its hash, and no other has the same db and key
 */
struct gf_key_table {
    struct gf_key_node **buckets; /* buckets_count chains; owned */
    uint32_t buckets_count;       /* a power of two */
    uint32_t count;
};

/* gf_key_table_find - or NULL. */
struct gf_key_node *gf_key_table_find(const struct gf_key_table *table, uint32_t db, uint64_t hash,
                                      struct gf_bytes key);

/* gf_key_table_add - hash, db and key are set; no other node has them. */
void gf_key_table_add(struct gf_key_table *table, struct gf_key_node *node);

void gf_key_table_remove(struct gf_key_table *table, struct gf_key_node *node);

/* gf_key_table_visit - every node, in no order worth naming; `visit` changes no table. */
void gf_key_table_visit(const struct gf_key_table *table,
                        void (*visit)(void *context, struct gf_key_node *node), void *context);

void gf_key_table_check(const struct gf_key_table *table);
