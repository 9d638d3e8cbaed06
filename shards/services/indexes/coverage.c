/* A hash table of the prefixes of all indexes. See coverage.h. */
#include "shards/services/indexes/coverage.h"

#include <string.h>

#include "core/alloc.h"
#include "core/hash.h"
#include "core/text.h"
#include "shards/services/indexes/indexes.h"

struct gf_coverage_prefix {
    struct gf_key_node node;         /* first; in the table unless `is_repeated` */
    struct gf_coverage_prefix *next; /* with the same bytes */
    struct gf_instance *instance;
    const struct gf_schema *schema; /* held, for the bytes: the instance may get another */
    uint8_t type;
    bool is_repeated;
};

static uint64_t hash_of(struct gf_bytes text)
{
    return gf_hash64(text.data, text.size, 0);
}

static struct gf_coverage_prefix *prefix_find(const struct gf_coverage *coverage,
                                              struct gf_bytes text)
{
    struct gf_key_node *node = gf_key_table_find(&coverage->table, 0, hash_of(text), text);

    return node ? gf_container(node, struct gf_coverage_prefix, node) : NULL;
}

struct gf_instance *gf_coverage_next(struct gf_coverage_walk *walk)
{
    const struct gf_coverage *coverage = walk->coverage;

    for (;;) {
        const struct gf_coverage_prefix *prefix = walk->next;

        if (prefix) {
            walk->next = prefix->next;
            if (walk->types >> prefix->type & 1)
                return prefix->instance;
        } else if (walk->size_index < coverage->sizes_count &&
                   coverage->sizes[walk->size_index] <= walk->key.size) {
            walk->next =
                prefix_find(coverage, gf_text_head(walk->key, coverage->sizes[walk->size_index++]));
        } else {
            return NULL;
        }
    }
}

static void size_add(struct gf_coverage *coverage, size_t size)
{
    size_t *at = coverage->sizes, *end = at + coverage->sizes_count;

    while (at < end && *at < size)
        at++;
    if (at < end && *at == size)
        return;
    memmove(at + 1, at, (size_t)(end - at) * sizeof(*at));
    *at = size;
    coverage->sizes_count++;
}

static void initial_add(struct gf_coverage *coverage, struct gf_bytes initial)
{
    for (uint32_t i = 0; i < coverage->observer.prefixes_count; i++) {
        if (gf_bytes_equal(coverage->initials[i], initial))
            return;
    }
    coverage->initials[coverage->observer.prefixes_count++] = initial;
}

static void prefix_add(struct gf_coverage *coverage, struct gf_instance *instance,
                       struct gf_bytes text)
{
    struct gf_coverage_prefix *first = prefix_find(coverage, text);
    struct gf_coverage_prefix *prefix = &coverage->prefixes[coverage->prefixes_count++];

    *prefix = (struct gf_coverage_prefix){
        .node = {.hash = hash_of(text), .key = text},
        .instance = instance,
        .schema = gf_schema_acquire(instance->schema),
        .type = instance->schema->is_json ? GF_TYPE_JSON : GF_TYPE_HASH,
        .is_repeated = first != NULL,
    };
    coverage->observer.types |= 1u << prefix->type;
    if (first) {
        prefix->next = first->next;
        first->next = prefix;
        return;
    }
    gf_key_table_add(&coverage->table, &prefix->node);
    size_add(coverage, text.size);
    initial_add(coverage, gf_text_head(text, 1));
}

struct gf_coverage *gf_coverage_create(const struct gf_indexes *indexes)
{
    struct gf_coverage *coverage;
    size_t count = 0;

    for (struct gf_instance *it = NULL; (it = gf_indexes_next(indexes, it));)
        count += it->schema->prefixes_count;
    if (count == 0)
        return NULL;
    coverage = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*coverage));
    coverage->observer.prefixes = coverage->initials;
    coverage->prefixes = gf_alloc(GF_MEMORY_OTHER, count * sizeof(*coverage->prefixes));
    coverage->sizes = gf_alloc(GF_MEMORY_OTHER, count * sizeof(*coverage->sizes));
    for (struct gf_instance *it = NULL; (it = gf_indexes_next(indexes, it));) {
        for (uint32_t i = 0; i < it->schema->prefixes_count; i++)
            prefix_add(coverage, it, it->schema->prefixes[i]);
    }
    return gf_coverage_acquire(coverage);
}

struct gf_coverage *gf_coverage_acquire(struct gf_coverage *coverage)
{
    if (coverage)
        coverage->holders_count++;
    return coverage;
}

void gf_coverage_release(struct gf_coverage *coverage)
{
    if (!coverage || --coverage->holders_count > 0)
        return;
    for (uint32_t i = 0; i < coverage->prefixes_count; i++) {
        if (!coverage->prefixes[i].is_repeated)
            gf_key_table_remove(&coverage->table, &coverage->prefixes[i].node);
    }
    for (uint32_t i = 0; i < coverage->prefixes_count; i++)
        gf_schema_release(coverage->prefixes[i].schema);
    gf_free(GF_MEMORY_OTHER, coverage->prefixes);
    gf_free(GF_MEMORY_OTHER, coverage->sizes);
    gf_free(GF_MEMORY_OTHER, coverage);
}
