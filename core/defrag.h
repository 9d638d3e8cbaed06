/* Empties sparse pages of the allocator, which can neither move a block nor tell how full its page
 * is. So the owners of movable blocks walk over them twice:
 *
 *     census    |##.##.|#...#.|.####.|..#...|    each block is counted towards its page
 *     choice            victim        victim     the sparsest, as far as the others have holes
 *     move      |######|oooooo|#####.|oooooo|    blocks on victims are allocated anew
 *
 * The allocator offers the holes of victims, too. They are taken and kept as plugs (o), until the
 * walk is over. A census that is out of date makes moves useless, but never wrong.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define GF_DEFRAG_BLOCK_MAX 16384u /* bytes; larger blocks are extents, and leave no holes */

/* A walk over blocks of gf_alloc(GF_MEMORY_DATA), in steps. */
struct gf_defrag_walk {
    /* Returns a new block of the same gf_alloc_size; NULL: this one stays. */
    void *(*visit)(struct gf_defrag_walk *walk, const void *block, size_t size);
    int64_t budget;     /* of the step, in small blocks; it may fall below 0 */
    uint64_t cursor[2]; /* within a value; zero at first. It survives any change of the value */
};

/* gf_defrag_block - returns where the block is now. NULL is fine. */
void *gf_defrag_block(struct gf_defrag_walk *walk, void *block);

/* gf_defrag_copy - the same, but the caller frees the old block. NULL: it stays. */
void *gf_defrag_copy(struct gf_defrag_walk *walk, const void *block);

/* ---- the census ---- */

struct gf_census;

/* gf_census_create - for pages of `size` bytes in all.
 *
 * moves_all  for tests: every block counts as on a victim. That works with any allocator
 * Returns    NULL: no memory, or another allocator than mimalloc
 */
struct gf_census *gf_census_create(size_t size, bool moves_all);
void gf_census_destroy(struct gf_census *census);

/* gf_census_count - any thread, at the same time as others. */
void gf_census_count(struct gf_census *census, const void *block, size_t size);

/* gf_census_choose - after all counts: victims whose blocks have about moved_size_max bytes at
 * most. Returns about how many bytes the holes of all sparse pages have. */
size_t gf_census_choose(struct gf_census *census, size_t moved_size_max);

/* ---- moving ---- */

/* One thread's; zeroed when it has none. Like the holes that they fill, plugs are not booked. */
struct gf_plugs {
    void *first; /* each begins with a pointer to the next; owned */
    uint64_t count;
    bool are_lacking; /* a block has stayed, and should be offered again; the caller clears it */
};

/* gf_census_replace - as gf_defrag_walk.visit: a block on a victim gets one elsewhere. One
 * call takes a bounded number of plugs, and a page of small blocks may need several calls. */
void *gf_census_replace(const struct gf_census *census, struct gf_plugs *plugs, const void *block,
                        size_t size);

/* gf_plugs_free - up to `count` of them. Returns whether none is left. */
bool gf_plugs_free(struct gf_plugs *plugs, uint64_t count);

/* gf_memory_release_at_once - while more calls have said true than false, the empty pages of all
 * threads go back to the system without a delay. It is in alloc.c. */
void gf_memory_release_at_once(bool on);
