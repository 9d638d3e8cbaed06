/* Nodes, and the hash table that finds one by its vector.
 *
 * Equal vectors share a node. In a graph they would link only to each other, and trap searches. The
 * table grows by one bucket with each new number (linear hashing), so it is never rehashed whole.
 */
#include "modules/vectors/nodes.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/hash.h"
#include "modules/vectors/graph.h"

static uint32_t *bucket_of(const struct gf_vectors *vectors, uint32_t hash)
{
    uint32_t last = vectors->node_numbers.highest;
    uint32_t mask = UINT32_MAX >> __builtin_clz(last | 1);

    return gf_vectors_array_at(&vectors->buckets, hash & ((hash & mask) <= last ? mask : mask / 2));
}

static void bucket_add(struct gf_vectors *vectors, uint32_t number)
{
    struct gf_vectors_node *node = gf_vectors_node(vectors, number);
    uint32_t *bucket = bucket_of(vectors, node->hash);

    node->next = *bucket;
    *bucket = number;
}

static void bucket_remove(struct gf_vectors *vectors, uint32_t number)
{
    const struct gf_vectors_node *node = gf_vectors_node(vectors, number);
    uint32_t *at = bucket_of(vectors, node->hash);

    while (*at != number)
        at = &gf_vectors_node(vectors, *at)->next;
    *at = node->next;
}

/* Adds a free node and a bucket, which takes its share of an older bucket. */
static bool nodes_grow(struct gf_vectors *vectors)
{
    uint32_t added = vectors->node_numbers.highest + 1;
    uint32_t *older;
    uint32_t moved;

    if (!gf_vectors_array_reserve(&vectors->nodes, added) ||
        !gf_vectors_array_reserve(&vectors->buckets, added))
        return false;
    if (vectors->options.hnsw && (!gf_vectors_bits_reserve(&vectors->unlinked, added) ||
                                  !gf_vectors_bits_reserve(&vectors->dead, added)))
        return false;
    older = bucket_of(vectors, added);
    moved = *older;
    *older = 0;
    vectors->node_numbers.highest = vectors->node_numbers.first_free = added;
    while (moved) {
        uint32_t next = gf_vectors_node(vectors, moved)->next;

        bucket_add(vectors, moved);
        moved = next;
    }
    return true;
}

static uint32_t node_find(const struct gf_vectors *vectors, const char *data, uint32_t hash)
{
    uint32_t number = vectors->node_numbers.count ? *bucket_of(vectors, hash) : 0;

    while (number) {
        const struct gf_vectors_node *node = gf_vectors_node(vectors, number);

        if (node->hash == hash && memcmp(node->vector.data, data, vectors->vector_size) == 0)
            break;
        number = node->next;
    }
    return number;
}

static void node_deinit(struct gf_vectors *vectors, struct gf_vectors_node *node)
{
    vectors->nodes_memory -= gf_alloc_size(node->vector.data) + gf_alloc_size(node->layers);
    gf_free(GF_MEMORY_DATA, (void *)node->vector.data);
    gf_free(GF_MEMORY_DATA, node->layers);
    *node = (struct gf_vectors_node){0};
}

/* A vector is a block of its own: the usual sizes then fit the allocator's classes exactly. */
static bool node_init(struct gf_vectors *vectors, struct gf_vectors_node *node, const char *data)
{
    char *copy = gf_alloc_try(GF_MEMORY_DATA, vectors->vector_size);

    if (!copy)
        return false;
    node->vector = gf_vector_of(&vectors->options.space, memcpy(copy, data, vectors->vector_size));
    vectors->nodes_memory += gf_alloc_size(copy);
    if (!vectors->options.hnsw)
        return true;
    node->level = gf_vectors_draw_level(vectors, &vectors->level_seed);
    node->layers =
        gf_alloc_zero_try(GF_MEMORY_DATA, (node->level + 1) * gf_vectors_layer_size(vectors));
    vectors->nodes_memory += gf_alloc_size(node->layers);
    return node->layers != NULL;
}

/* The node is in no bucket, and nothing links to it. */
static void node_free(struct gf_vectors *vectors, uint32_t number)
{
    struct gf_vectors_node *node = gf_vectors_node(vectors, number);

    GF_ASSERT(!node->first_entry);
    gf_vectors_bits_put(&vectors->unlinked, number, false);
    gf_vectors_bits_put(&vectors->dead, number, false);
    node_deinit(vectors, node);
    node->next = vectors->node_numbers.first_free;
    vectors->node_numbers.first_free = number;
    vectors->node_numbers.count--;
}

static uint32_t node_add(struct gf_vectors *vectors, const char *data, uint32_t hash)
{
    uint32_t number = vectors->node_numbers.first_free;
    struct gf_vectors_node *node = gf_vectors_node(vectors, number);

    vectors->node_numbers.first_free = node->next;
    vectors->node_numbers.count++;
    if (!node_init(vectors, node, data)) {
        node_free(vectors, number);
        return 0;
    }
    node->hash = hash;
    bucket_add(vectors, number);
    gf_vectors_bits_put(&vectors->unlinked, number, vectors->options.hnsw);
    return number;
}

uint32_t gf_vectors_node_intern(struct gf_vectors *vectors, const char *data)
{
    uint32_t hash = (uint32_t)gf_hash64(data, vectors->vector_size, vectors->hash_seed);
    uint32_t number = node_find(vectors, data, hash);

    if (number) {
        gf_vectors_bits_put(&vectors->dead, number, false);
        return number;
    }
    if (!vectors->node_numbers.first_free && !nodes_grow(vectors))
        return 0;
    return node_add(vectors, data, hash);
}

void gf_vectors_node_release(struct gf_vectors *vectors, uint32_t number)
{
    if (vectors->is_tending && vectors->tended == number)
        return; /* node_link calls again */
    if (vectors->options.hnsw && !gf_vectors_bits_have(&vectors->unlinked, number)) {
        gf_vectors_bits_put(&vectors->dead, number, true);
        return;
    }
    bucket_remove(vectors, number);
    node_free(vectors, number);
}

void gf_vectors_nodes_clear(struct gf_vectors *vectors, struct gf_pace *pace)
{
    struct gf_vectors old = *vectors;

    GF_ASSERT(!vectors->is_tending);
    vectors->nodes = (struct gf_vectors_array){.item_size = old.nodes.item_size};
    vectors->buckets = (struct gf_vectors_array){.item_size = old.buckets.item_size};
    vectors->unlinked = (struct gf_vectors_bits){.words.item_size = sizeof(uint64_t)};
    vectors->dead = vectors->unlinked;
    vectors->node_numbers = (struct gf_vectors_numbers){0};
    vectors->nodes_memory = 0;
    vectors->start = 0;

    for (uint32_t number = old.node_numbers.highest; number > 0; number--) {
        node_deinit(&old, gf_vectors_node(&old, number));
        gf_pace_step(pace, old.vector_steps);
    }
    gf_vectors_array_deinit(&old.nodes, pace);
    gf_vectors_array_deinit(&old.buckets, pace);
    gf_vectors_array_deinit(&old.unlinked.words, pace);
    gf_vectors_array_deinit(&old.dead.words, pace);
}

/* ---- catching up with the changes ------------------------------------------------------------ */

static bool node_link(struct gf_vectors *vectors, uint32_t number, struct gf_pace *pace)
{
    bool is_linked;

    vectors->is_tending = true;
    is_linked = gf_vectors_graph_add(vectors, number, pace);
    if (!is_linked)
        gf_vectors_graph_remove(vectors, number, pace);
    vectors->is_tending = false;
    gf_vectors_bits_put(&vectors->unlinked, number, !is_linked);
    if (!gf_vectors_node(vectors, number)->first_entry)
        gf_vectors_node_release(vectors, number);
    return is_linked;
}

/* It leaves its bucket first, so that no change revives it halfway. */
static void node_unlink(struct gf_vectors *vectors, uint32_t number, struct gf_pace *pace)
{
    bucket_remove(vectors, number);
    vectors->is_tending = true;
    gf_vectors_graph_remove(vectors, number, pace);
    vectors->is_tending = false;
    node_free(vectors, number);
}

bool gf_vectors_tend(struct gf_vectors *vectors, struct gf_pace *pace)
{
    const struct gf_vectors_bits *due;
    bool has_memory = true;

    GF_ASSERT(!vectors->is_tending);
    do {
        due = vectors->dead.count > 0 ? &vectors->dead : &vectors->unlinked;
        if (due->count == 0)
            return false;
        vectors->tended = gf_vectors_bits_after(due, vectors->tended, pace);
    } while (!vectors->tended);

    if (due == &vectors->dead)
        node_unlink(vectors, vectors->tended, pace);
    else
        has_memory = node_link(vectors, vectors->tended, pace);
    if (vectors->entry_numbers.count == 0)
        gf_vectors_nodes_clear(vectors, pace);
    return has_memory;
}

struct gf_vectors_backlog gf_vectors_backlog(const struct gf_vectors *vectors)
{
    return (struct gf_vectors_backlog){vectors->unlinked.count, vectors->dead.count};
}
