/* A set of document numbers, as a compressed bitmap.
 *
 * Up to three numbers are in the struct. A larger set has a chunk for each range of 65,536 numbers
 * in which it has any: a sorted array of their low halves, or a bit for each (Chambi and others,
 * "Better bitmap performance with Roaring bitmaps").
 *
 * A zeroed set is empty, and the struct may be moved. Functions with a budget count steps and may
 * pause. They return false if the budget ends or memory is short, which ends it too. The set is
 * then valid but wrong. They take no bytes from the budget: see gf_docset_memory.
 */
#pragma once

#include "modules/budget.h"

#define GF_NO_DOC UINT32_MAX
#define GF_DOCSET_FEW 3u

struct gf_docset {
    union {
        struct {
            uint32_t count;
            uint32_t few[GF_DOCSET_FEW]; /* ascending */
        };
        struct {
            uint32_t : 32;
            uint32_t chunks_count;
            struct gf_docset_chunk *chunks; /* owned; ascending */
        };
    };
};

bool gf_docset_has(const struct gf_docset *set, uint32_t doc);

/* gf_docset_from - the lowest number that is at least `doc`; or GF_NO_DOC. */
uint32_t gf_docset_from(const struct gf_docset *set, uint32_t doc);

/* A walk in ascending order. Begin with {.set = set}. The set must not change. */
struct gf_docset_walk {
    const struct gf_docset *set;
    uint32_t chunk;
    uint32_t at;
};

bool gf_docset_next(struct gf_docset_walk *walk, uint32_t *ret_doc);

/* gf_docset_take - writes the set's numbers in a range to `docs`, and moves the walk behind them.
 * Returns how many.
 *
 * first      of the range: a multiple of `width`, and above the numbers that the walk has passed
 * width      a power of two from 64 to 65,536
 */
uint32_t gf_docset_take(struct gf_docset_walk *walk, uint32_t first, uint32_t width,
                        uint32_t *docs);

/* gf_docset_add - in any order, also twice. Returns false without memory: nothing has changed. */
bool gf_docset_add(struct gf_docset *set, uint32_t doc);

/* gf_docset_deinit - the set is empty afterwards. */
void gf_docset_deinit(struct gf_docset *set);

/* These change `set`, which is not `other`. To copy a set, unite an empty one with it. */
bool gf_docset_unite(struct gf_docset *set, const struct gf_docset *other,
                     struct gf_budget *budget);
bool gf_docset_intersect(struct gf_docset *set, const struct gf_docset *other,
                         struct gf_budget *budget);
bool gf_docset_subtract(struct gf_docset *set, const struct gf_docset *other,
                        struct gf_budget *budget);

/* gf_docset_unite_bits - adds the numbers of the ones among `count` bits, a multiple of 65,536. */
bool gf_docset_unite_bits(struct gf_docset *set, uint64_t *bits, uint64_t count,
                          struct gf_budget *budget);

/* gf_docset_count_common - the size of the intersection. Too low if the budget ends. */
uint32_t gf_docset_count_common(const struct gf_docset *a, const struct gf_docset *b,
                                struct gf_budget *budget);

/* gf_docset_memory - allocated bytes: at most about a bit for each number up to the highest. */
size_t gf_docset_memory(const struct gf_docset *set);

/* The sets that an index holds are changed only by these. For `held`, see held.h. */
bool gf_docset_insert(struct gf_docset *set, uint32_t doc, size_t *held);
void gf_docset_remove(struct gf_docset *set, uint32_t doc, size_t *held);
void gf_docset_clear(struct gf_docset *set, size_t *held);

void gf_docset_check(const struct gf_docset *set);
