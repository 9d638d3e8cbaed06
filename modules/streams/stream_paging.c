/* Sends the inner blocks of a stream to disk, and reads them. See stream_paging.h. */
#include "modules/streams/stream_paging.h"

#include <string.h>

#include "core/alloc.h"
#include "modules/module.h"

#define SCAN_BLOCKS 4096u /* on disk, that one step passes over */

static void read_ahead(const struct gf_stream *stream, struct gf_id from, bool forward)
{
    struct gf_id_cursor cursor = gf_id_tree_seek(&stream->blocks, from);
    struct gf_block_lookout lookout = {0};
    const struct gf_stream_slot *slot;

    while ((slot = gf_id_cursor_at(&stream->blocks, cursor)) &&
           gf_block_look_ahead(&lookout, slot->block))
        (forward ? gf_id_cursor_next : gf_id_cursor_previous)(&cursor);
}

const struct gf_stream_block *gf_stream_slot_from_disk(const struct gf_stream *stream,
                                                       const struct gf_stream_slot *slot)
{
    uint32_t guess;
    const struct gf_stream_block *block = gf_disk_block_read(slot->block, &guess);

    if (guess & GF_WALKS_FORWARD)
        read_ahead(stream, slot->first, true);
    if (guess & GF_WALKS_BACK)
        read_ahead(stream, slot->first, false);
    return block;
}

void gf_stream_slot_bring_in(struct gf_stream *stream, struct gf_stream_slot *slot)
{
    const struct gf_stream_block *read = gf_stream_slot_from_disk(stream, slot);
    size_t size = gf_stream_slot_size(slot);
    struct gf_stream_block *block = memcpy(gf_alloc(GF_MEMORY_DATA, size), read, size);

    block->capacity = (uint32_t)(gf_alloc_size(block) - sizeof(*block));
    stream->disk_size -= size;
    gf_disk_extent_release(gf_disk_extent_of(slot->block));
    slot->block = block;
}

void gf_stream_slot_free(struct gf_stream *stream, const struct gf_stream_slot *slot)
{
    stream->size -= gf_stream_slot_size(slot);
    if (gf_block_is_on_disk(slot->block)) {
        stream->disk_size -= gf_stream_slot_size(slot);
        gf_disk_extent_release(gf_disk_extent_of(slot->block));
    } else {
        gf_free(GF_MEMORY_DATA, slot->block);
    }
}

/* ---- going out ------------------------------------------------------------------------------- */

/* The first block of those at the end that stay: about an extent of them, for readers that keep
 * up. */
static const struct gf_stream_slot *end_find(const struct gf_stream *stream, size_t size)
{
    struct gf_id_cursor cursor = gf_id_tree_seek_back(&stream->blocks, GF_ID_MAX);
    const struct gf_stream_slot *end = NULL, *slot;

    for (size_t sum = 0; sum < size && (slot = gf_id_cursor_at(&stream->blocks, cursor));
         gf_id_cursor_previous(&cursor)) {
        sum += gf_stream_slot_size(slot);
        end = slot;
    }
    return end;
}

/* Of the blocks from the cursor on, which moves behind those that it has gone through. A draft that
 * only the end has cut short waits for more blocks. */
static void extent_make(struct gf_stream *stream, struct gf_extent_store *store,
                        struct gf_id_cursor *cursor, const struct gf_stream_slot *end)
{
    struct gf_extent_draft draft = {.store = store, .stride = sizeof(struct gf_stream_disk_block)};
    struct gf_id_cursor at = *cursor;
    struct gf_stream_slot *slot;
    bool is_worth;
    char *tagged;

    for (;
         (slot = gf_id_cursor_at(&stream->blocks, at)) != end && !gf_block_is_on_disk(slot->block);
         gf_id_cursor_next(&at)) {
        struct gf_bytes bytes = {(const char *)slot->block, gf_stream_slot_size(slot)};
        struct gf_disk_block *entry = gf_extent_draft_add(&draft, bytes, slot->block->live);

        if (!entry)
            break;
        ((struct gf_stream_disk_block *)entry)->last = slot->block->last;
    }
    is_worth = draft.count > 0 && (slot != end || draft.bytes.size >= store->size / 2);
    tagged = gf_extent_draft_end(&draft, is_worth);
    for (uint32_t i = 0; (tagged || !is_worth) && i < (draft.count ?: 1); i++) {
        slot = gf_id_cursor_at(&stream->blocks, *cursor);
        gf_id_cursor_next(cursor);
        if (!tagged)
            continue;
        gf_free(GF_MEMORY_DATA, slot->block);
        slot->block = (struct gf_stream_block *)(void *)(tagged + (size_t)i * draft.stride);
        stream->disk_size += gf_stream_slot_size(slot);
    }
}

static int64_t stream_page_out(void *value, struct gf_extent_store *store)
{
    struct gf_stream *stream = value;
    const struct gf_stream_slot *end = end_find(stream, store->size);
    struct gf_id_cursor cursor = gf_id_tree_seek(&stream->blocks, stream->next_out);
    const struct gf_stream_slot *slot = gf_id_cursor_at(&stream->blocks, cursor);
    uint64_t size = stream->disk_size;

    if (!slot || gf_id_compare(slot->first, end->first) >= 0) {
        stream->next_out = GF_ID_MIN;
        return -1;
    }
    for (uint32_t i = 0;
         i < SCAN_BLOCKS && slot != end &&
         (gf_block_is_on_disk(slot->block) || slot == gf_id_tree_first(&stream->blocks));
         i++) {
        gf_id_cursor_next(&cursor);
        slot = gf_id_cursor_at(&stream->blocks, cursor);
    }
    if (slot != end && !gf_block_is_on_disk(slot->block))
        extent_make(stream, store, &cursor, end);
    slot = gf_id_cursor_at(&stream->blocks, cursor);
    stream->next_out = slot->first;
    return (int64_t)(stream->disk_size - size);
}

static uint64_t stream_memory_size(const void *value)
{
    const struct gf_stream *stream = value;

    return stream->size - stream->disk_size;
}

static uint64_t stream_disk_size(const void *value)
{
    return ((const struct gf_stream *)value)->disk_size;
}

/* XADD, XACK and XLEN read no inner block. */
static bool stream_may_wait(const void *value, uint32_t flags, bool has_one_key)
{
    (void)has_one_key;
    return stream_disk_size(value) > 0 && !(flags & GF_FAST);
}

const struct gf_pager gf_stream_pager = {
    .memory_size = stream_memory_size,
    .disk_size = stream_disk_size,
    .page_out = stream_page_out,
    .may_wait = stream_may_wait,
};
