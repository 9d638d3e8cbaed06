/* A set as a few numbers or as a list of chunks. No chunk in a list is empty. */
#include "modules/index/docset.h"

#include "modules/index/docset_chunk.h"
#include "modules/index/held.h"

#define CHUNK_STEPS_MAX 32u
#define NUMBERS_PER_STEP 16u

static bool is_few(const struct gf_docset *set)
{
    return set->count <= GF_DOCSET_FEW;
}

static uint16_t high_of(uint32_t doc)
{
    return (uint16_t)(doc >> 16);
}

/* The place of the first number that is at least `doc`. */
static uint32_t few_seek(const struct gf_docset *set, uint32_t doc)
{
    uint32_t at = 0;

    while (at < set->count && set->few[at] < doc)
        at++;
    return at;
}

/* The same among chunks. New documents are in the last chunk, and dense sets have every chunk. */
static uint32_t chunks_seek(const struct gf_docset *set, uint16_t high)
{
    uint32_t first = 0;
    uint32_t end = set->chunks_count <= high ? set->chunks_count : high + 1u;

    if (end > 0 && set->chunks[end - 1].high == high)
        return end - 1;
    while (first < end) {
        uint32_t middle = (first + end) / 2;

        if (set->chunks[middle].high < high)
            first = middle + 1;
        else
            end = middle;
    }
    return first;
}

static struct gf_docset_chunk *chunks_find(const struct gf_docset *set, uint16_t high)
{
    uint32_t at = chunks_seek(set, high);

    return at < set->chunks_count && set->chunks[at].high == high ? &set->chunks[at] : NULL;
}

/* ---- reading ------------------------------------------------------------------------------- */

bool gf_docset_has(const struct gf_docset *set, uint32_t doc)
{
    const struct gf_docset_chunk *chunk;

    if (is_few(set)) {
        uint32_t at = few_seek(set, doc);

        return at < set->count && set->few[at] == doc;
    }
    chunk = chunks_find(set, high_of(doc));
    return chunk && gf_docset_chunk_has(chunk, (uint16_t)doc);
}

static bool chunks_next(struct gf_docset_walk *walk, uint32_t *ret_doc)
{
    for (; walk->chunk < walk->set->chunks_count; walk->chunk++, walk->at = 0) {
        if (gf_docset_chunk_next(&walk->set->chunks[walk->chunk], &walk->at, ret_doc))
            return true;
    }
    return false;
}

bool gf_docset_next(struct gf_docset_walk *walk, uint32_t *ret_doc)
{
    if (!is_few(walk->set))
        return chunks_next(walk, ret_doc);
    if (walk->at == walk->set->count)
        return false;
    *ret_doc = walk->set->few[walk->at++];
    return true;
}

uint32_t gf_docset_take(struct gf_docset_walk *walk, uint32_t first, uint32_t width, uint32_t *docs)
{
    const struct gf_docset *set = walk->set;
    uint32_t count = 0;

    if (is_few(set)) {
        walk->at = few_seek(set, first);
        while (walk->at < set->count && set->few[walk->at] - first < width)
            docs[count++] = set->few[walk->at++];
        return count;
    }
    while (walk->chunk < set->chunks_count && set->chunks[walk->chunk].high < high_of(first)) {
        walk->chunk++;
        walk->at = 0;
    }
    if (walk->chunk == set->chunks_count || set->chunks[walk->chunk].high != high_of(first))
        return 0;
    return gf_docset_chunk_take(&set->chunks[walk->chunk], &walk->at, (uint16_t)first, width, docs);
}

uint32_t gf_docset_from(const struct gf_docset *set, uint32_t doc)
{
    struct gf_docset_walk walk = {.set = set};

    if (is_few(set)) {
        walk.at = few_seek(set, doc);
    } else {
        walk.chunk = chunks_seek(set, high_of(doc));
        if (walk.chunk < set->chunks_count && set->chunks[walk.chunk].high == high_of(doc))
            walk.at = gf_docset_chunk_seek(&set->chunks[walk.chunk], (uint16_t)doc);
    }
    return gf_docset_next(&walk, &doc) ? doc : GF_NO_DOC;
}

size_t gf_docset_memory(const struct gf_docset *set)
{
    size_t size = 0;

    for (uint32_t i = 0; !is_few(set) && i < set->chunks_count; i++)
        size += sizeof(set->chunks[i]) + gf_docset_chunk_memory(&set->chunks[i]);
    return size;
}

/* ---- forms --------------------------------------------------------------------------------- */

static void chunks_free(struct gf_docset *set, size_t *held)
{
    for (uint32_t i = 0; i < set->chunks_count; i++)
        gf_docset_chunk_deinit(&set->chunks[i], held);
    gf_held_free(held, set->chunks);
}

void gf_docset_clear(struct gf_docset *set, size_t *held)
{
    if (!is_few(set))
        chunks_free(set, held);
    *set = (struct gf_docset){0};
}

void gf_docset_deinit(struct gf_docset *set)
{
    gf_docset_clear(set, NULL);
}

/* Finds a chunk, or adds an empty one. Returns NULL without memory. */
static struct gf_docset_chunk *chunks_provide(struct gf_docset *set, uint16_t high, size_t *held)
{
    uint32_t at = chunks_seek(set, high);
    struct gf_docset_chunk *chunks;

    if (at < set->chunks_count && set->chunks[at].high == high)
        return &set->chunks[at];
    chunks = gf_held_resize(held, set->chunks, (set->chunks_count + 1) * sizeof(*chunks));
    if (!chunks)
        return NULL;
    memmove(chunks + at + 1, chunks + at, (set->chunks_count++ - at) * sizeof(*chunks));
    chunks[at] = gf_docset_chunk_empty(high);
    set->chunks = chunks;
    return &chunks[at];
}

static bool chunks_add(struct gf_docset *set, uint32_t doc, size_t *held)
{
    struct gf_docset_chunk *chunk = chunks_provide(set, high_of(doc), held);
    uint32_t before = chunk ? chunk->count : 0;

    if (!chunk || !gf_docset_chunk_add(chunk, (uint16_t)doc, held))
        return false;
    set->count += chunk->count - before;
    return true;
}

/* Gives the set chunks even if it has few numbers. chunks_settle must follow a success. */
static bool chunks_open(struct gf_docset *set, size_t *held)
{
    struct gf_docset list = {0};

    if (!is_few(set))
        return true;
    for (uint32_t i = 0; i < set->count; i++) {
        if (!chunks_add(&list, set->few[i], held)) {
            chunks_free(&list, held);
            return false;
        }
    }
    *set = list;
    return true;
}

static void become_few(struct gf_docset *set, size_t *held)
{
    struct gf_docset_walk walk = {.set = set};
    struct gf_docset few = {0};

    while (few.count < set->count && chunks_next(&walk, &few.few[few.count]))
        few.count++;
    chunks_free(set, held);
    *set = few;
}

/* Counts the numbers again, drops empty chunks, and takes the form that fits. */
static void chunks_settle(struct gf_docset *set, size_t *held)
{
    uint32_t before = set->chunks_count;

    set->count = 0;
    set->chunks_count = 0;
    for (uint32_t i = 0; i < before; i++) {
        set->count += set->chunks[i].count;
        if (set->chunks[i].count > 0)
            set->chunks[set->chunks_count++] = set->chunks[i];
        else
            gf_docset_chunk_deinit(&set->chunks[i], held);
    }
    if (is_few(set))
        become_few(set, held);
    else if (set->chunks_count < before)
        set->chunks = gf_held_shrink(held, set->chunks, set->chunks_count * sizeof(*set->chunks));
}

/* ---- one number ---------------------------------------------------------------------------- */

bool gf_docset_insert(struct gf_docset *set, uint32_t doc, size_t *held)
{
    bool is_added;

    if (!is_few(set))
        return chunks_add(set, doc, held);
    if (gf_docset_has(set, doc))
        return true;
    if (set->count < GF_DOCSET_FEW) {
        uint32_t at = set->count++;

        for (; at > 0 && set->few[at - 1] > doc; at--)
            set->few[at] = set->few[at - 1];
        set->few[at] = doc;
        return true;
    }
    if (!chunks_open(set, held))
        return false;
    is_added = chunks_add(set, doc, held);
    chunks_settle(set, held);
    return is_added;
}

bool gf_docset_add(struct gf_docset *set, uint32_t doc)
{
    return gf_docset_insert(set, doc, NULL);
}

static struct gf_docset few_filtered(const struct gf_docset *few, const struct gf_docset *other,
                                     bool keeps_common)
{
    struct gf_docset kept = {0};

    for (uint32_t i = 0; i < few->count; i++) {
        if (gf_docset_has(other, few->few[i]) == keeps_common)
            kept.few[kept.count++] = few->few[i];
    }
    return kept;
}

void gf_docset_remove(struct gf_docset *set, uint32_t doc, size_t *held)
{
    struct gf_docset_chunk *chunk;

    if (is_few(set)) {
        *set = few_filtered(set, &(struct gf_docset){.count = 1, .few = {doc}}, false);
        return;
    }
    chunk = chunks_find(set, high_of(doc));
    if (!chunk)
        return;
    set->count -= chunk->count;
    gf_docset_chunk_remove(chunk, (uint16_t)doc, held);
    set->count += chunk->count;
    if (chunk->count == 0 || is_few(set))
        chunks_settle(set, held);
}

/* ---- two sets ------------------------------------------------------------------------------ */

static bool chunk_step(struct gf_budget *budget, const struct gf_docset_chunk *chunk)
{
    uint32_t steps = 1 + chunk->count / NUMBERS_PER_STEP;

    return gf_budget_step(budget, chunk->capacity == 0 ? CHUNK_STEPS_MAX : steps);
}

static void chunks_unite(struct gf_docset *set, const struct gf_docset_chunk *other,
                         struct gf_budget *budget)
{
    struct gf_docset_chunk *chunk = chunks_provide(set, other->high, NULL);

    if (!chunk || !gf_docset_chunk_unite(chunk, other))
        gf_budget_close(budget, GF_BUDGET_NO_MEMORY);
}

bool gf_docset_unite(struct gf_docset *set, const struct gf_docset *other, struct gf_budget *budget)
{
    if (is_few(other)) {
        for (uint32_t i = 0; i < other->count; i++) {
            if (!gf_docset_add(set, other->few[i]))
                return gf_budget_close(budget, GF_BUDGET_NO_MEMORY);
        }
        return gf_budget_step(budget, other->count);
    }
    if (!chunks_open(set, NULL))
        return gf_budget_close(budget, GF_BUDGET_NO_MEMORY);
    for (uint32_t i = 0; i < other->chunks_count && chunk_step(budget, &other->chunks[i]); i++)
        chunks_unite(set, &other->chunks[i], budget);
    chunks_settle(set, NULL);
    return gf_budget_is_open(budget);
}

bool gf_docset_unite_bits(struct gf_docset *set, uint64_t *bits, uint64_t count,
                          struct gf_budget *budget)
{
    if (!chunks_open(set, NULL))
        return gf_budget_close(budget, GF_BUDGET_NO_MEMORY);
    for (uint64_t first = 0; first < count; first += GF_DOCSET_CHUNK_RANGE) {
        struct gf_docset_chunk chunk =
            gf_docset_chunk_over(high_of((uint32_t)first), bits + first / 64);

        if (chunk_step(budget, &chunk) && chunk.count > 0)
            chunks_unite(set, &chunk, budget);
    }
    chunks_settle(set, NULL);
    return gf_budget_is_open(budget);
}

/* `other` has chunks, unless the set has none. */
static bool filter(struct gf_docset *set, const struct gf_docset *other, bool keeps_common,
                   struct gf_budget *budget)
{
    if (is_few(set)) {
        *set = few_filtered(set, other, keeps_common);
        return gf_budget_step(budget, 1);
    }
    for (uint32_t i = 0; i < set->chunks_count && chunk_step(budget, &set->chunks[i]); i++) {
        const struct gf_docset_chunk *match = chunks_find(other, set->chunks[i].high);

        if (match)
            gf_docset_chunk_filter(&set->chunks[i], match, keeps_common);
        else if (keeps_common)
            set->chunks[i].count = 0;
    }
    chunks_settle(set, NULL);
    return gf_budget_is_open(budget);
}

bool gf_docset_intersect(struct gf_docset *set, const struct gf_docset *other,
                         struct gf_budget *budget)
{
    struct gf_docset common;

    if (!is_few(other))
        return filter(set, other, true, budget);
    common = few_filtered(other, set, true);
    gf_docset_deinit(set);
    *set = common;
    return gf_budget_step(budget, 1);
}

bool gf_docset_subtract(struct gf_docset *set, const struct gf_docset *other,
                        struct gf_budget *budget)
{
    if (!is_few(other))
        return filter(set, other, false, budget);
    for (uint32_t i = 0; i < other->count; i++)
        gf_docset_remove(set, other->few[i], NULL);
    return gf_budget_step(budget, other->count);
}

uint32_t gf_docset_count_common(const struct gf_docset *a, const struct gf_docset *b,
                                struct gf_budget *budget)
{
    const struct gf_docset *small = a->count < b->count ? a : b;
    const struct gf_docset *large = a->count < b->count ? b : a;
    uint32_t count = 0;

    if (is_few(small))
        return few_filtered(small, large, true).count;
    for (uint32_t i = 0; i < small->chunks_count && chunk_step(budget, &small->chunks[i]); i++) {
        const struct gf_docset_chunk *match = chunks_find(large, small->chunks[i].high);

        if (match)
            count += gf_docset_chunk_count_common(&small->chunks[i], match);
    }
    return count;
}

void gf_docset_check(const struct gf_docset *set)
{
    struct gf_docset_walk walk = {.set = set};
    uint32_t count = 0;

    for (uint32_t doc, last = 0; gf_docset_next(&walk, &doc); last = doc, count++)
        GF_ASSERT(count == 0 || doc > last);
    GF_ASSERT(count == set->count);
    for (uint32_t i = 0; !is_few(set) && i < set->chunks_count; i++)
        GF_ASSERT(set->chunks[i].count > 0);
}
