/* A walk over all documents by rank, until enough of them have matched.
 *
 * If one in a hundred matches, ten rows take a thousand tries. To ask the match is a binary search
 * or a cache miss, so the matches are first spread into a sieve: bits that turn most others away.
 */
#include "modules/search/unsorted.h"

/* Costs, in looks at the sieve. */
#define ADD_COST 3u   /* of putting a match into the sieve */
#define TEST_COST 48u /* of gf_match_has */
#define KEY_COST 64u  /* of reading the key of a match, and offering it to a heap */
#define STEP_COST 32u

#define PATIENCE 2u         /* a walk may cost so many times as much as reading all keys */
#define BITS_PER_MATCH 256u /* at most one of so many others passes the sieve */
#define IDS_PER_LINE 16u    /* of the cache */
#define ADDS_PER_STEP (STEP_COST / ADD_COST)

/* A bit for the low part of each match's number. */
struct sieve {
    uint64_t *words; /* NULL: all pass */
    uint32_t mask;
};

/* Writes the places in a leaf whose documents pass, and returns how many. */
static uint32_t sieve_sift(struct sieve sieve, const struct gf_tree_node *leaf, uint32_t *places)
{
    uint32_t count = 0;

    for (uint32_t i = 0, end = leaf->count; i < end; i++) {
        uint32_t bit = leaf->ids[i] & sieve.mask;

        if (!sieve.words || (sieve.words[bit / 64] >> bit % 64 & 1))
            places[count++] = i;
    }
    return count;
}

static struct sieve sieve_of(const struct gf_match *match)
{
    struct gf_match_walk walk = gf_match_walk(match);
    struct sieve sieve = {.mask = 63};

    while (sieve.mask < gf_index_all(match->index)->count &&
           sieve.mask < match->total * BITS_PER_MATCH)
        sieve.mask = sieve.mask * 2 + 1;
    sieve.words = gf_work_alloc(match->work, sieve.mask / 64 + 1, sizeof(*sieve.words));
    while (gf_work_step(match->work, 1)) {
        for (uint32_t i = 0, doc; i < ADDS_PER_STEP; i++) {
            if (!gf_match_skim(&walk, &doc))
                return sieve;
            sieve.words[(doc & sieve.mask) / 64] |= 1ull << doc % 64;
        }
    }
    return sieve;
}

/* A failed document has a rank, but no numbers to look at. */
static bool is_match(const struct gf_match *match, uint32_t doc)
{
    return (!match->range || gf_docset_has(gf_index_all(match->index), doc)) &&
           gf_match_has(match, doc);
}

/* Returns the cost. */
static uint32_t leaf_offer(const struct gf_match *match, struct sieve sieve,
                           const struct gf_tree_node *leaf, struct gf_page *page)
{
    uint32_t places[GF_TREE_WIDTH], count;

    __builtin_prefetch(leaf->next);
    for (uint32_t i = 0; leaf->next && i < GF_TREE_WIDTH; i += IDS_PER_LINE)
        __builtin_prefetch(&leaf->next->ids[i]);
    count = sieve_sift(sieve, leaf, places);
    for (uint32_t i = 0; i < count && page->count < page->capacity; i++) {
        uint32_t doc = leaf->ids[places[i]];

        if (!gf_work_step(page->work, 1) || !is_match(match, doc))
            continue;
        gf_index_prefetch(match->index, doc);
        gf_page_offer(page,
                      &(struct gf_page_row){.number = (double)leaf->keys[places[i]], .doc = doc});
    }
    return leaf->count + count * TEST_COST;
}

/* It gives up at `cost_max`, because keys can be chosen so that all matches come late. */
static bool ranks_walk(const struct gf_match *match, struct sieve sieve, uint64_t cost_max,
                       struct gf_page *page)
{
    const struct gf_tree_node *leaf = gf_index_by_rank(match->index).leaf;

    for (uint64_t cost = 0; page->count < page->capacity; leaf = leaf->next) {
        if (cost > cost_max || !gf_work_step(page->work, GF_TREE_WIDTH / STEP_COST))
            return false;
        GF_ASSERT(leaf); /* the page is no larger than the total */
        cost += leaf_offer(match, sieve, leaf, page);
    }
    return true;
}

bool gf_unsorted_fill(const struct gf_match *match, struct gf_page *page)
{
    uint64_t misses =
        (gf_index_all(match->index)->count - match->total) * page->capacity / match->total;
    uint64_t by_tests = misses * TEST_COST, by_sieve = misses + match->total * ADD_COST;
    uint64_t by_keys = match->total * KEY_COST;
    struct gf_work_mark mark = gf_work_mark(page->work);
    bool is_full;

    GF_ASSERT(page->order == GF_PAGE_UNORDERED && page->count == 0 && page->capacity > 0);
    if (by_keys < by_sieve)
        return false;
    is_full = ranks_walk(match, by_sieve < by_tests ? sieve_of(match) : (struct sieve){0},
                         PATIENCE * by_keys, page);
    gf_work_rewind(page->work, mark);
    for (uint64_t i = 0; i < page->count && gf_work_step(page->work, 1); i++)
        page->rows[i].key = gf_index_key(match->index, page->rows[i].doc);
    return is_full;
}
