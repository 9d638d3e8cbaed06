/* The blocks of a stream, in memory or on disk (keyspace/paging.h). Whatever a trim or a search for
 * an id needs to know of a block stays in memory. */
#pragma once

#include "modules/keyspace/paging.h"
#include "modules/streams/stream.h"

struct gf_stream_disk_block {
    struct gf_disk_block block; /* its number is `live` */
    struct gf_id last;
};

extern const struct gf_pager gf_stream_pager;

static inline uint32_t gf_stream_slot_live(const struct gf_stream_slot *slot)
{
    return gf_block_is_on_disk(slot->block) ? gf_disk_block_of(slot->block)->number
                                            : slot->block->live;
}

static inline struct gf_id gf_stream_slot_last(const struct gf_stream_slot *slot)
{
    return gf_block_is_on_disk(slot->block)
               ? ((const struct gf_stream_disk_block *)gf_disk_block_of(slot->block))->last
               : slot->block->last;
}

/* gf_stream_slot_size - bytes of the block's head, and of what it uses. */
static inline uint32_t gf_stream_slot_size(const struct gf_stream_slot *slot)
{
    return gf_block_is_on_disk(slot->block) ? gf_disk_block_of(slot->block)->size
                                            : (uint32_t)sizeof(*slot->block) + slot->block->used;
}

/* The slow halves of the next two. */
const struct gf_stream_block *gf_stream_slot_from_disk(const struct gf_stream *stream,
                                                       const struct gf_stream_slot *slot);
void gf_stream_slot_bring_in(struct gf_stream *stream, struct gf_stream_slot *slot);

/* gf_stream_slot_read - it may pause for the disk, and is then valid as gf_extent_store.read says.
 */
static inline const struct gf_stream_block *gf_stream_slot_read(const struct gf_stream *stream,
                                                                const struct gf_stream_slot *slot)
{
    return gf_block_is_on_disk(slot->block) ? gf_stream_slot_from_disk(stream, slot) : slot->block;
}

/* gf_stream_slot_open - the block is about to change, so it comes into memory. It counts in the
 * stream's size again after gf_stream_slot_close. */
static inline void gf_stream_slot_open(struct gf_stream *stream, struct gf_stream_slot *slot)
{
    if (gf_block_is_on_disk(slot->block))
        gf_stream_slot_bring_in(stream, slot);
    stream->size -= sizeof(*slot->block) + slot->block->used;
}

static inline void gf_stream_slot_close(struct gf_stream *stream, const struct gf_stream_slot *slot)
{
    stream->size += sizeof(*slot->block) + slot->block->used;
}

/* gf_stream_slot_free - the block counts no more, but its slot is still in the tree. */
void gf_stream_slot_free(struct gf_stream *stream, const struct gf_stream_slot *slot);
