/* Long lists and streams send their inner blocks to disk, and keep their ends in memory.
 *
 * Neighbouring blocks go out together, as one *extent*. The structure then has a tagged pointer to
 * a gf_disk_block in the place of each. An extent never changes, and lives until no block of it is
 * wanted. So a copy of the structure shares it, and the structure may move to another core.
 *
 *     structure   [ block ] [ o ] [ o ] [ o ] [ block ]
 *                             |     |     |
 *     in memory   gf_disk_extent | gf_disk_block x 3          on disk   | block | block | block |
 *
 * Reading a block changes nothing: each core keeps the extents that it has read lately. To change a
 * block, its structure makes a copy in memory.
 */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/buf.h"

#define GF_EXTENTS_AHEAD 4u /* that are read ahead of a walk */

struct gf_disk_extent;
struct gf_pager;

/* Where extents are. Its functions run on any core, and use that core's disk and memory. */
struct gf_extent_store {
    /* A new extent with one reference, and `table_size` bytes behind it. NULL: no room now. */
    struct gf_disk_extent *(*write)(struct gf_bytes bytes, size_t table_size);
    void (*destroy)(struct gf_disk_extent *extent);
    /* Its bytes, valid until this stack has read two others. It pauses for the disk if it can, and
     * blocks otherwise. NULL: they are lost. ret_is_new: the last call was for another extent. */
    char *(*read)(struct gf_disk_extent *extent, bool *ret_is_new);
    /* Begins to read it. Returns whether `read` need not wait. */
    bool (*read_ahead)(struct gf_disk_extent *extent);
    /* While memory is short, pages out a structure that no search can reach. It may pause. */
    void (*relieve)(const struct gf_pager *pager, void *value);
    /* Ends the process: a command cannot go on without a block. */
    void (*give_up)(void);
    size_t size;     /* bytes that an extent should have; 0: nothing goes out in extents */
    size_t size_max; /* ... and that one with a single block may have */
};

struct gf_disk_extent {
    _Atomic uint32_t references;
    uint32_t size;
    struct gf_extent_store *store;
    uint64_t place; /* the store's */
    uint64_t id;    /* the same */
};

static inline void gf_disk_extent_acquire(struct gf_disk_extent *extent)
{
    atomic_fetch_add_explicit(&extent->references, 1, memory_order_relaxed);
}

static inline void gf_disk_extent_release(struct gf_disk_extent *extent)
{
    if (atomic_fetch_sub_explicit(&extent->references, 1, memory_order_acq_rel) == 1)
        extent->store->destroy(extent);
}

/* What a type with such blocks offers. */
struct gf_pager {
    /* Bytes of its blocks in memory, and on disk; about. */
    uint64_t (*memory_size)(const void *value);
    uint64_t (*disk_size)(const void *value);
    /* Goes round the inner blocks, and sends up to one extent of them out. No command is reading
     * the value. Returns their bytes; 0: none this time; -1: a round has ended. */
    int64_t (*page_out)(void *value, struct gf_extent_store *store);
    /* A command with these flags might have to wait for the disk. */
    bool (*may_wait)(const void *value, uint32_t flags, bool has_one_key);
};

/* ---- one block ------------------------------------------------------------------------------- */

/* A type may keep more of its own behind this. */
struct gf_disk_block {
    uint32_t offset, size; /* in its extent */
    uint32_t number;       /* the type's */
    uint32_t back : 30;    /* bytes from the extent to here */
    uint32_t is_first : 1, is_last : 1;
};

static inline bool gf_block_is_on_disk(const void *block)
{
    return __builtin_expect(((uintptr_t)block & 1) != 0, 0);
}

static inline struct gf_disk_block *gf_disk_block_of(const void *block)
{
    return (struct gf_disk_block *)((uintptr_t)block - 1);
}

static inline struct gf_disk_extent *gf_disk_extent_of(const void *block)
{
    return (struct gf_disk_extent *)((uintptr_t)block - 1 - gf_disk_block_of(block)->back);
}

/* Which extents a reader will want next: it has entered one at its first block, or at its last. */
enum gf_walk_guess { GF_WALKS_FORWARD = 1u << 0, GF_WALKS_BACK = 1u << 1 };

/* gf_disk_block_read - as gf_extent_store.read, but it ends the process if the bytes are lost. */
void *gf_disk_block_read(const void *block, uint32_t *ret_guess);

/* For the blocks that follow, one by one. Zeroed before the first. */
struct gf_block_lookout {
    const struct gf_disk_extent *last;
    uint32_t extents_count, blocks_count;
};

/* gf_block_look_ahead - begins to read it if it is on disk. false: that is far enough. */
bool gf_block_look_ahead(struct gf_block_lookout *lookout, const void *block);

/* ---- a new extent ---------------------------------------------------------------------------- */

/* Zeroed but for the first two fields. */
struct gf_extent_draft {
    struct gf_extent_store *store;
    uint32_t stride; /* bytes of a gf_disk_block with what its type keeps behind it */
    uint32_t count;
    struct gf_buf bytes, table;
};

/* gf_extent_draft_add - returns the block's entry, valid until the next call; NULL: it is too
 * large, or the draft is full. */
struct gf_disk_block *gf_extent_draft_add(struct gf_extent_draft *draft, struct gf_bytes block,
                                          uint32_t number);

/* gf_extent_draft_end - writes the extent, if there are blocks and room. Returns the tagged pointer
 * of the first block, or NULL. The others follow at `stride`, and each has a reference. */
char *gf_extent_draft_end(struct gf_extent_draft *draft, bool writes);
