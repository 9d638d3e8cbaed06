/* A vector field, and the entries that tie its documents to its nodes. */
#include "modules/vectors/vectors.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "modules/vectors/nodes.h"

#define ENTRIES_MAX INT32_MAX
#define CHECK_COST 4u /* checking or storing a vector, in distances */

static uint32_t clamp(uint32_t value, uint32_t min, uint32_t max)
{
    if (value < min)
        return min;
    return value < max ? value : max;
}

static struct gf_vectors_options options_complete(struct gf_vectors_options options)
{
    options.m = clamp(options.m ?: GF_VECTORS_M_DEFAULT, GF_VECTORS_M_MIN, GF_VECTORS_M_MAX);
    options.ef_construction = clamp(options.ef_construction ?: GF_VECTORS_EF_CONSTRUCTION_DEFAULT,
                                    options.m, GF_VECTORS_EF_MAX);
    options.ef_runtime = options.ef_runtime ?: GF_VECTORS_EF_RUNTIME_DEFAULT;
    options.epsilon = options.epsilon > 0 ? options.epsilon : GF_VECTORS_EPSILON_DEFAULT;
    return options;
}

void gf_vectors_init(struct gf_vectors *vectors, const struct gf_vectors_options *options,
                     uint64_t seed)
{
    size_t size = gf_vector_size(&options->space);

    *vectors = (struct gf_vectors){
        .options = options_complete(*options),
        .vector_size = size,
        .vector_steps = 1 + (uint32_t)(size / GF_PACE_STEP_SIZE),
        .hash_seed = seed,
        .documents.item_size = sizeof(uint32_t),
        .entries.item_size = sizeof(struct gf_vectors_entry),
        .nodes.item_size = sizeof(struct gf_vectors_node),
        .buckets.item_size = sizeof(uint32_t),
        .unlinked.words.item_size = sizeof(uint64_t),
        .dead.words.item_size = sizeof(uint64_t),
    };
}

struct gf_vectors *gf_vectors_create(const struct gf_vectors_options *options, uint64_t seed)
{
    struct gf_vectors *vectors = gf_alloc_try(GF_MEMORY_DATA, sizeof(*vectors));

    GF_ASSERT(options->space.dim >= 1 && options->space.dim <= GF_VECTOR_DIM_MAX);
    if (vectors)
        gf_vectors_init(vectors, options, seed);
    return vectors;
}

static void vectors_clear(struct gf_vectors *vectors, struct gf_pace *pace)
{
    if (!vectors->is_tending)
        gf_vectors_nodes_clear(vectors, pace);
    gf_vectors_array_deinit(&vectors->entries, pace);
    gf_vectors_array_deinit(&vectors->documents, pace);
    vectors->entry_numbers = (struct gf_vectors_numbers){0};
}

void gf_vectors_destroy(struct gf_vectors *vectors, struct gf_pace *pace)
{
    GF_ASSERT(!vectors || !vectors->is_tending);
    if (vectors)
        vectors_clear(vectors, pace);
    gf_free(GF_MEMORY_DATA, vectors);
}

/* Makes sure that there is a free entry. */
static bool entry_reserve(struct gf_vectors *vectors)
{
    struct gf_vectors_numbers *numbers = &vectors->entry_numbers;

    if (numbers->first_free)
        return true;
    if (numbers->highest == ENTRIES_MAX ||
        !gf_vectors_array_reserve(&vectors->entries, numbers->highest + 1))
        return false;
    numbers->first_free = ++numbers->highest;
    return true;
}

static uint32_t entry_add(struct gf_vectors *vectors, struct gf_vectors_entry entry)
{
    uint32_t number = vectors->entry_numbers.first_free;
    struct gf_vectors_node *node = gf_vectors_node(vectors, entry.node);

    vectors->entry_numbers.first_free = gf_vectors_entry(vectors, number)->next;
    vectors->entry_numbers.count++;
    entry.next_of_node = node->first_entry;
    if (node->first_entry)
        gf_vectors_entry(vectors, node->first_entry)->previous_of_node = number;
    node->first_entry = number;
    *gf_vectors_entry(vectors, number) = entry;
    return number;
}

static void entry_remove(struct gf_vectors *vectors, uint32_t number)
{
    struct gf_vectors_entry *entry = gf_vectors_entry(vectors, number);
    struct gf_vectors_node *node = gf_vectors_node(vectors, entry->node);

    if (entry->next_of_node)
        gf_vectors_entry(vectors, entry->next_of_node)->previous_of_node = entry->previous_of_node;
    if (entry->previous_of_node)
        gf_vectors_entry(vectors, entry->previous_of_node)->next_of_node = entry->next_of_node;
    else
        node->first_entry = entry->next_of_node;
    if (!node->first_entry)
        gf_vectors_node_release(vectors, entry->node);
    *entry = (struct gf_vectors_entry){.next = vectors->entry_numbers.first_free};
    vectors->entry_numbers.first_free = number;
    vectors->entry_numbers.count--;
}

/* Removes a list of entries. The tables go with the field's last entry. */
static void entries_remove(struct gf_vectors *vectors, uint32_t first, struct gf_pace *pace)
{
    while (first) {
        uint32_t next = gf_vectors_entry(vectors, first)->next;

        entry_remove(vectors, first);
        gf_pace_step(pace, vectors->vector_steps);
        first = next;
    }
    if (vectors->entry_numbers.count == 0)
        vectors_clear(vectors, pace);
}

/* Returns the first of the new entries; or 0 without memory. */
static uint32_t entries_add(struct gf_vectors *vectors, uint32_t document, struct gf_bytes data,
                            struct gf_pace *pace)
{
    struct gf_vectors_entry entry = {.document = document};

    for (size_t at = 0; at < data.size; at += vectors->vector_size) {
        gf_pace_step(pace, CHECK_COST * vectors->vector_steps);
        entry.node = entry_reserve(vectors) ? gf_vectors_node_intern(vectors, data.data + at) : 0;
        if (!entry.node) {
            entries_remove(vectors, entry.next, pace);
            return 0;
        }
        entry.next = entry_add(vectors, entry);
    }
    return entry.next;
}

static void entries_replace(struct gf_vectors *vectors, uint32_t document, uint32_t first,
                            struct gf_pace *pace)
{
    uint32_t *slot = gf_vectors_array_at(&vectors->documents, document);
    uint32_t old = *slot;

    *slot = first;
    entries_remove(vectors, old, pace);
}

static bool are_finite(const struct gf_vectors *vectors, struct gf_bytes data, struct gf_pace *pace)
{
    for (size_t at = 0; at < data.size; at += vectors->vector_size) {
        if (!gf_vector_is_finite(&vectors->options.space, data.data + at))
            return false;
        gf_pace_step(pace, CHECK_COST * vectors->vector_steps);
    }
    return true;
}

/* The new entries come before the old ones go, so an unchanged vector keeps its node. */
enum gf_vectors_result gf_vectors_set(struct gf_vectors *vectors, uint32_t document,
                                      struct gf_bytes data, struct gf_pace *pace)
{
    uint32_t first;

    if (data.size % vectors->vector_size != 0)
        return GF_VECTORS_WRONG_SIZE;
    if (!are_finite(vectors, data, pace))
        return GF_VECTORS_NOT_FINITE;
    if (data.size == 0) {
        gf_vectors_remove(vectors, document, pace);
        return GF_VECTORS_OK;
    }
    if (!gf_vectors_array_reserve(&vectors->documents, document))
        return GF_VECTORS_STOPPED;
    first = entries_add(vectors, document, data, pace);
    if (!first)
        return GF_VECTORS_STOPPED;
    entries_replace(vectors, document, first, pace);
    return GF_VECTORS_OK;
}

void gf_vectors_remove(struct gf_vectors *vectors, uint32_t document, struct gf_pace *pace)
{
    if (gf_vectors_first_entry(vectors, document))
        entries_replace(vectors, document, 0, pace);
}

uint32_t gf_vectors_count(const struct gf_vectors *vectors)
{
    return vectors->entry_numbers.count;
}

size_t gf_vectors_memory(const struct gf_vectors *vectors)
{
    return gf_alloc_size(vectors) + vectors->documents.memory + vectors->entries.memory +
           vectors->nodes.memory + vectors->buckets.memory + vectors->nodes_memory +
           vectors->unlinked.words.memory + vectors->dead.words.memory;
}
