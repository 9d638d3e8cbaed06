/* Tells the keys of one hash apart. See key_table.h. */
#include "shards/base/partitions/key_table.h"

#include "core/assert.h"
#include "core/list.h"

static struct gf_key_node *node_of(struct gf_named *named)
{
    return named ? gf_container(named, struct gf_key_node, named) : NULL;
}

void *gf_key_node_create(size_t size, uint32_t db, uint64_t hash, struct gf_bytes key)
{
    struct gf_key_node *node = gf_alloc_zero(GF_MEMORY_OTHER, size + key.size);
    char *copy = (char *)node + size;

    if (key.size > 0)
        memcpy(copy, key.data, key.size);
    *node = (struct gf_key_node){.named.hash = hash, .db = db, .key = {copy, key.size}};
    return node;
}

struct gf_key_node *gf_key_table_find(const struct gf_name_table *table, uint32_t db, uint64_t hash,
                                      struct gf_bytes key)
{
    struct gf_key_node *node = node_of(gf_name_table_find(table, hash));

    while (node && !(node->db == db && gf_bytes_equal(node->key, key)))
        node = node_of(gf_name_table_next(&node->named));
    return node;
}

void gf_key_table_add(struct gf_name_table *table, struct gf_key_node *node)
{
    GF_VERIFY(!gf_key_table_find(table, node->db, node->named.hash, node->key));
    gf_name_table_add(table, &node->named, node->named.hash);
}

void gf_key_table_remove(struct gf_name_table *table, struct gf_key_node *node)
{
    gf_name_table_remove(table, &node->named);
}

struct gf_key_node *gf_key_table_at(const struct gf_name_table *table, uint32_t *cursor)
{
    return node_of(gf_name_table_at(table, cursor));
}

void gf_key_table_visit(const struct gf_name_table *table,
                        void (*visit)(void *context, struct gf_key_node *node), void *context)
{
    for (struct gf_named *at = NULL; (at = gf_name_table_after(table, at));)
        visit(context, node_of(at));
}
