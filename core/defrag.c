/* The census is a hash table of pages, so its first entries are a fair sample. See defrag.h. */
#include "core/defrag.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/random.h"

#define PAGE_BYTES 65536u /* mimalloc's, for small blocks of one size; aligned */
#define ENTRIES_MIN 64u
#define PROBES_MAX 16u
#define SAMPLE_MAX 4096u /* entries */
#define LEVELS 16u       /* of how full a page is; only the last is not sparse */
#define LOTS 32u         /* into which the pages of one level are divided */
#define RANKS ((LEVELS - 1) * LOTS)
#define PLUGS_AT_ONCE 256u
#define COPY_BYTES 128u /* take as long as a look at a block */

struct page {
    _Atomic uint32_t number; /* its low bits; 0: the entry is free */
    _Atomic uint32_t used_size;
};

struct gf_census {
    size_t entries_count;
    uint32_t victim_ranks; /* pages of a lower rank are victims */
    bool moves_all;
    struct page *pages; /* behind this struct */
};

void *gf_defrag_copy(struct gf_defrag_walk *walk, const void *block)
{
    size_t size = gf_alloc_size(block);
    void *copy = block && size <= GF_DEFRAG_BLOCK_MAX ? walk->visit(walk, block, size) : NULL;

    walk->budget--;
    if (!copy)
        return NULL;
    GF_ASSERT(gf_alloc_size(copy) == size);
    walk->budget -= (int64_t)(1 + size / COPY_BYTES);
    return memcpy(copy, block, size);
}

void *gf_defrag_block(struct gf_defrag_walk *walk, void *block)
{
    void *copy = gf_defrag_copy(walk, block);

    if (!copy)
        return block;
    gf_free(GF_MEMORY_DATA, block);
    return copy;
}

struct gf_census *gf_census_create(size_t size, bool moves_all)
{
    size_t count = ENTRIES_MIN + 2 * (size / PAGE_BYTES);
    struct gf_census *census;

#ifdef GF_SYSTEM_ALLOC
    if (!moves_all)
        return NULL;
#endif
    census = gf_alloc_zero_try(GF_MEMORY_DATA, sizeof(*census) + count * sizeof(struct page));
    if (census)
        *census = (struct gf_census){
            .entries_count = count, .moves_all = moves_all, .pages = (void *)(census + 1)};
    return census;
}

void gf_census_destroy(struct gf_census *census)
{
    gf_free(GF_MEMORY_DATA, census);
}

/* NULL: the page has no entry, and gets none. */
static struct page *page_find(const struct gf_census *census, const void *block, bool adds)
{
    uint32_t number = (uint32_t)((uintptr_t)block / PAGE_BYTES);
    uint64_t seed = number;
    uint64_t hash = gf_random_next(&seed);

    for (uint32_t probe = 0; probe < PROBES_MAX; probe++) {
        struct page *page = &census->pages[(hash + probe) % census->entries_count];
        uint32_t found = atomic_load(&page->number);

        if (found == 0 && !adds)
            return NULL;
        if ((found == 0 && atomic_compare_exchange_strong(&page->number, &found, number)) ||
            found == number)
            return page;
    }
    return NULL;
}

/* A block counts with its share of the page's end, which is too short for another. */
void gf_census_count(struct gf_census *census, const void *block, size_t size)
{
    struct page *page = page_find(census, block, true);

    GF_ASSERT(size > 0);
    GF_ASSERT(size <= GF_DEFRAG_BLOCK_MAX);
    if (page)
        atomic_fetch_add(&page->used_size, PAGE_BYTES / (PAGE_BYTES / (uint32_t)size));
}

/* The order in which pages become victims; RANKS or more: never. */
static uint32_t page_rank(const struct gf_census *census, const struct page *page)
{
    return page->used_size / (PAGE_BYTES / LEVELS) * LOTS + (uint32_t)(page - census->pages) % LOTS;
}

size_t gf_census_choose(struct gf_census *census, size_t moved_size_max)
{
    size_t sampled = census->entries_count < SAMPLE_MAX ? census->entries_count : SAMPLE_MAX;
    size_t weight = census->entries_count * PAGE_BYTES / sampled; /* bytes that a page stands for */
    size_t holes_size = 0, victims_size = 0, moved_size = 0;
    uint16_t counts[RANKS] = {0};
    uint32_t rank = 0;

    for (const struct page *page = census->pages; page < census->pages + sampled; page++) {
        if (page->number == 0 || page_rank(census, page) >= RANKS)
            continue;
        counts[page_rank(census, page)]++;
        holes_size += weight * (PAGE_BYTES - page->used_size) / PAGE_BYTES;
    }
    for (; rank < RANKS && victims_size < holes_size && moved_size < moved_size_max; rank++) {
        victims_size += counts[rank] * weight;
        moved_size += counts[rank] * weight * (rank / LOTS + 1) / LEVELS;
    }
    census->victim_ranks = census->moves_all ? 0 : rank;
    return census->moves_all ? SIZE_MAX : holes_size;
}

static bool is_on_victim(const struct gf_census *census, const void *block)
{
    const struct page *page = page_find(census, block, false);

    return page && page_rank(census, page) < census->victim_ranks;
}

void *gf_census_replace(const struct gf_census *census, struct gf_plugs *plugs, const void *block,
                        size_t size)
{
    if (!census->moves_all && !is_on_victim(census, block))
        return NULL;
    for (uint32_t i = 0; i < PLUGS_AT_ONCE; i++) {
        void *other = gf_alloc_try(GF_MEMORY_DATA, size);

        if (other && gf_alloc_size(other) != size) {
            gf_free(GF_MEMORY_DATA, other);
            return NULL;
        }
        if (!other || !is_on_victim(census, other))
            return other;
        gf_memory_add(GF_MEMORY_DATA, -(int64_t)size);
        *(void **)other = plugs->first;
        plugs->first = other;
        plugs->count++;
    }
    plugs->are_lacking = true;
    return NULL;
}

bool gf_plugs_free(struct gf_plugs *plugs, uint64_t count)
{
    for (; plugs->first && count > 0; count--) {
        void *plug = plugs->first;

        plugs->first = *(void **)plug;
        plugs->count--;
        gf_memory_add(GF_MEMORY_DATA, (int64_t)gf_alloc_size(plug));
        gf_free(GF_MEMORY_DATA, plug);
    }
    return plugs->count == 0;
}
