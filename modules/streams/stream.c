/* Entries of a stream, in blocks. */
#include "modules/streams/stream.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/defrag.h"
#include "modules/exec.h"
#include "modules/streams/stream_group.h"
#include "modules/streams/stream_idmp.h"
#include "modules/streams/stream_paging.h"
#include "modules/streams/stream_pieces.h"
#include "modules/streams/stream_refs.h"

#define SHRINK_SIZE_MIN 128u /* bytes that are worth a copy of their block */
#define TRIM_BLOCK_STEPS 8u  /* of gf_pace_step: a block goes */
#define TRIM_STEP_ENTRIES 4u /* entries that make one, where it is not known how large blocks are */
#define NODE_BYTES_MAX (1u << 30) /* of Redis's nodes when no other limit is set */

struct gf_stream *gf_stream_create(void)
{
    struct gf_stream *stream = gf_alloc_zero(GF_MEMORY_DATA, sizeof(*stream));

    gf_id_tree_init(&stream->blocks, sizeof(struct gf_stream_slot));
    return stream;
}

bool gf_stream_free_slice(struct gf_stream *stream, uint64_t budget)
{
    struct gf_stream_slot *slot;

    if (!gf_stream_idmp_free_slice(stream, &budget))
        return false;
    while (stream->groups_count > 0) {
        struct gf_stream_group *group = stream->groups[stream->groups_count - 1];

        if (!gf_stream_group_free_slice(group, &budget))
            return false;
        stream->groups_count--;
    }
    while ((slot = gf_id_tree_first(&stream->blocks)) != NULL) {
        if (budget-- == 0)
            return false;
        gf_stream_slot_free(stream, slot);
        (void)gf_id_tree_remove(&stream->blocks, slot->first);
    }
    gf_free(GF_MEMORY_DATA, stream->groups);
    gf_free(GF_MEMORY_DATA, stream);
    return true;
}

void gf_stream_destroy(struct gf_stream *stream)
{
    bool gone = !stream || gf_stream_free_slice(stream, UINT64_MAX);

    GF_ASSERT(gone);
}

/* Adding. */

/* block_is_full - Redis would begin another node for an entry of `size` bytes of text. */
static bool block_is_full(const struct gf_stream_block *block, uint64_t size,
                          const struct gf_limits *limits)
{
    uint64_t bytes_max = limits->stream_node_max_bytes;
    uint64_t entries_max = limits->stream_node_max_entries;

    if (bytes_max == 0 || bytes_max > NODE_BYTES_MAX)
        bytes_max = NODE_BYTES_MAX;
    if (gf_stream_block_bytes(block) + size >= bytes_max)
        return true;
    if (entries_max > 0 && block->total >= entries_max)
        return true;
    return block->used >= GF_STREAM_BLOCK_BYTES_MAX || block->total >= GF_STREAM_BLOCK_ENTRIES_MAX;
}

void gf_stream_slot_add(struct gf_stream *stream, struct gf_id first, struct gf_stream_block *block)
{
    struct gf_stream_slot *slot = gf_id_tree_add(&stream->blocks, first);

    slot->block = block;
    stream->size += gf_stream_slot_size(slot);
    stream->disk_size += gf_block_is_on_disk(block) ? gf_stream_slot_size(slot) : 0;
}

/* block_make - with one entry; NULL: no memory. */
static struct gf_stream_block *block_make(struct gf_id id, const struct gf_stream_words *words)
{
    struct gf_stream_block *block = gf_stream_block_create(id, words);
    struct gf_stream_block *filled = block ? gf_stream_block_append(block, id, id, words) : NULL;

    if (!filled)
        gf_free(GF_MEMORY_DATA, block);
    return filled;
}

/* append_new - the entry begins a block. */
static bool append_new(struct gf_stream *stream, struct gf_id id,
                       const struct gf_stream_words *words)
{
    struct gf_stream_slot *last = gf_id_tree_last(&stream->blocks);
    struct gf_stream_block *block = block_make(id, words);

    if (!block)
        return false;
    if (last) {
        gf_stream_slot_open(stream, last);
        last->block = gf_stream_block_fit(last->block);
        gf_stream_slot_close(stream, last);
    }
    gf_stream_slot_add(stream, id, block);
    return true;
}

/* append_last - to the last block, if that is not full. */
static bool append_last(struct gf_stream *stream, struct gf_id id,
                        const struct gf_stream_words *words, const struct gf_limits *limits)
{
    struct gf_stream_slot *slot = gf_id_tree_last(&stream->blocks);
    struct gf_stream_block *block = NULL;
    uint64_t size = 0;
    bool is_full;

    gf_stream_slot_open(stream, slot);
    if (gf_id_compare(slot->block->last, id) >= 0)
        gf_stream_block_strip(slot->block);
    for (uint32_t i = 0; i < words->count; i++)
        size += words->words[i].size;
    is_full = block_is_full(slot->block, size, limits);
    if (!is_full)
        block = gf_stream_block_append(slot->block, slot->first, id, words);
    slot->block = block ?: slot->block;
    gf_stream_slot_close(stream, slot);
    return is_full ? append_new(stream, id, words) : block != NULL;
}

bool gf_stream_append(struct gf_stream *stream, struct gf_id id,
                      const struct gf_stream_words *words, const struct gf_limits *limits)
{
    GF_ASSERT(gf_id_compare(stream->last_id, id) < 0);
    if (GF_UNLIKELY(stream->tap != NULL))
        gf_stream_tell_appending(stream);
    if (!(stream->blocks.count > 0 ? append_last(stream, id, words, limits)
                                   : append_new(stream, id, words)))
        return false;
    stream->length++;
    if (stream->entries_added < UINT64_MAX) /* RESTORE can set it to any number */
        stream->entries_added++;
    stream->last_id = id;
    return true;
}

/* Removing. */

/* slot_of - where the entry with this id would be; NULL when no block begins so low. */
static struct gf_stream_slot *slot_of(const struct gf_stream *stream, struct gf_id id)
{
    return gf_id_cursor_at(&stream->blocks, gf_id_tree_seek_back(&stream->blocks, id));
}

void gf_stream_slot_drop(struct gf_stream *stream, struct gf_stream_slot *slot)
{
    if (stream->tap)
        gf_stream_tell_block_going(stream, slot);
    gf_stream_slot_free(stream, slot);
    (void)gf_id_tree_remove(&stream->blocks, slot->first);
}

/* A block of which a quarter is free gives that back. */
static void slot_shrink(struct gf_stream_slot *slot)
{
    struct gf_stream_block *block = slot->block;
    uint32_t free_size = block->capacity - block->used;
    struct gf_stream_block *copy;

    if (free_size < SHRINK_SIZE_MIN || free_size < block->capacity / 4 ||
        block->used > GF_STREAM_BLOCK_BYTES_MAX)
        return;
    copy = gf_stream_block_copy(block);
    if (!copy)
        return;
    slot->block = copy;
    gf_free(GF_MEMORY_DATA, block);
}

bool gf_stream_remove(struct gf_stream *stream, struct gf_id id)
{
    struct gf_stream_slot *slot = slot_of(stream, id);
    bool is_removed;

    if (!slot || gf_id_compare(id, gf_stream_slot_last(slot)) > 0)
        return false;
    gf_stream_slot_open(stream, slot);
    is_removed = gf_stream_block_remove(slot->block, id);
    if (is_removed && slot->block->live > 0 && slot != gf_id_tree_last(&stream->blocks))
        slot_shrink(slot);
    gf_stream_slot_close(stream, slot);
    if (!is_removed)
        return false;
    if (slot->block->live == 0)
        gf_stream_slot_drop(stream, slot);
    stream->length--;
    if (stream->tap)
        gf_stream_tell_removed(stream, id);
    return true;
}

bool gf_stream_delete(struct gf_stream *stream, struct gf_id id)
{
    if (!gf_stream_remove(stream, id))
        return false;
    if (gf_id_compare(id, stream->max_deleted) > 0)
        stream->max_deleted = id;
    return true;
}

/* trim_keeps - an entry stays when the stream is this long and it has this id. */
static bool trim_keeps(const struct gf_stream_trim *trim, uint64_t length, struct gf_id id)
{
    if (trim->kind == GF_STREAM_TRIM_MAXLEN)
        return length <= trim->maxlen;
    return gf_id_compare(id, trim->minid) >= 0;
}

/* trim_takes_block - all of the block may go. */
static bool trim_takes_block(const struct gf_stream *stream, const struct gf_stream_trim *trim,
                             const struct gf_stream_slot *slot)
{
    if (trim->kind == GF_STREAM_TRIM_MAXLEN)
        return stream->length - gf_stream_slot_live(slot) >= trim->maxlen;
    return gf_id_compare(gf_stream_slot_last(slot), trim->minid) < 0;
}

static bool trim_asks_groups(const struct gf_stream_trim *trim)
{
    return trim->refs == GF_STREAM_DELREF || trim->refs == GF_STREAM_ACKED;
}

/* Trims one block entry by entry, which may free it. Returns false if no later entry can go. */
static bool trim_entries(struct gf_stream *stream, const struct gf_stream_trim *trim,
                         const struct gf_stream_slot *slot, struct gf_pace *pace)
{
    struct gf_id last = gf_stream_slot_last(slot);
    struct gf_stream_entry entry;
    struct gf_stream_walk walk;

    gf_stream_walk_start(&walk, stream, slot->first, last);
    while (gf_stream_walk_next(&walk, &entry)) {
        if (trim_keeps(trim, stream->length, entry.id))
            return false;
        if (gf_stream_refs_settle(stream, entry.id, trim->refs)) {
            (void)gf_stream_remove(stream, entry.id);
            gf_stream_walk_start(&walk, stream, entry.id, last);
        } else if (gf_stream_is_unread(stream, entry.id)) {
            return false;
        }
        gf_pace_step(pace, 1 + stream->groups_count);
    }
    return true;
}

/* As in Redis, it ends with the first block that may not go as a whole. */
static uint64_t trim_with_groups(struct gf_stream *stream, const struct gf_stream_trim *trim,
                                 struct gf_pace *pace)
{
    const struct gf_stream_slot *slot = gf_id_tree_first(&stream->blocks);
    uint64_t length = stream->length;

    while (slot && (trim->limit == 0 ||
                    length - stream->length + gf_stream_slot_live(slot) <= trim->limit)) {
        bool is_whole = trim_takes_block(stream, trim, slot);
        struct gf_id id = gf_stream_slot_last(slot);

        if (!trim_entries(stream, trim, slot, pace) || !is_whole || !gf_id_next(&id))
            break;
        slot = gf_id_cursor_at(&stream->blocks, gf_id_tree_seek(&stream->blocks, id));
    }
    return length - stream->length;
}

/* Each group is asked about each entry that goes, and with ACKED about those that are pending. */
static uint64_t trim_with_groups_steps(const struct gf_stream *stream,
                                       const struct gf_stream_trim *trim, uint64_t max)
{
    uint64_t count = stream->length > trim->maxlen ? stream->length - trim->maxlen : 0;

    if (trim->kind == GF_STREAM_TRIM_MINID)
        return gf_stream_count(stream, GF_ID_MIN, trim->minid, max) * (1 + stream->groups_count);
    for (uint32_t i = 0; count > 0 && trim->refs == GF_STREAM_ACKED && i < stream->groups_count;
         i++)
        count += stream->groups[i]->pending.count;
    return count * (1 + stream->groups_count);
}

uint64_t gf_stream_trim(struct gf_stream *stream, const struct gf_stream_trim *trim,
                        struct gf_pace *pace)
{
    uint64_t length = stream->length;
    struct gf_stream_slot *slot;

    GF_ASSERT(trim->kind != GF_STREAM_TRIM_NONE);
    if (trim_asks_groups(trim))
        return trim_with_groups(stream, trim, pace);
    while ((slot = gf_id_tree_first(&stream->blocks)) != NULL) {
        uint64_t live = gf_stream_slot_live(slot);

        if (trim->kind == GF_STREAM_TRIM_MAXLEN && stream->length <= trim->maxlen)
            break;
        if (trim->limit > 0 && length - stream->length + live > trim->limit)
            break;
        if (trim_takes_block(stream, trim, slot)) {
            gf_stream_slot_drop(stream, slot);
            stream->length -= live;
            gf_pace_step(pace, TRIM_BLOCK_STEPS);
            continue;
        }
        if (trim->approximate)
            break;
        gf_stream_slot_open(stream, slot);
        while (slot->block->live > 0 &&
               !trim_keeps(trim, stream->length, gf_stream_first_id(stream))) {
            if (stream->tap)
                gf_stream_tell_shifting(stream);
            gf_stream_block_shift(slot->block);
            stream->length--;
        }
        gf_stream_slot_close(stream, slot);
        /* All that is left of it may have been removed, with a last id that is high enough. */
        if (slot->block->live == 0)
            gf_stream_slot_drop(stream, slot);
        break;
    }
    return length - stream->length;
}

int64_t gf_stream_trim_to_gap(struct gf_stream *stream, uint64_t length,
                              const struct gf_stream_words *words, struct gf_pace *pace)
{
    struct gf_id_cursor cursor = {.leaf = stream->blocks.first};
    struct gf_stream_block *gap;
    uint64_t count = 0, blocks_count = 0;
    struct gf_id id = GF_ID_MIN;

    for (; blocks_count + 1 < stream->blocks.count; blocks_count++, gf_id_cursor_next(&cursor)) {
        const struct gf_stream_slot *slot = gf_id_cursor_at(&stream->blocks, cursor);

        if (stream->length - count - gf_stream_slot_live(slot) < length)
            break;
        count += gf_stream_slot_live(slot);
        id = gf_stream_slot_last(slot);
        gf_pace_step(pace, 1);
    }
    if (count == 0)
        return 0;
    gap = block_make(id, words);
    if (!gap)
        return -1;
    for (; blocks_count > 0; blocks_count--) {
        gf_stream_slot_drop(stream, gf_id_tree_first(&stream->blocks));
        gf_pace_step(pace, TRIM_BLOCK_STEPS);
    }
    gf_stream_slot_add(stream, id, gf_stream_block_fit(gap));
    stream->length -= count - 1;
    return (int64_t)count;
}

bool gf_stream_would_lose_entries(const struct gf_stream *stream, uint64_t length)
{
    struct gf_id_cursor cursor = {.leaf = stream->blocks.first};
    uint64_t count = 0;

    for (uint64_t i = 1; count < 2 && i < stream->blocks.count; i++, gf_id_cursor_next(&cursor))
        count += gf_stream_slot_live(gf_id_cursor_at(&stream->blocks, cursor));
    return count >= 2 && stream->length - count >= length;
}

uint64_t gf_stream_length_within(const struct gf_stream *stream, uint64_t size, uint32_t blocks_max)
{
    struct gf_id_cursor cursor = {.leaf = stream->blocks.first};
    uint64_t length = stream->length, left = stream->size;

    for (uint32_t i = 0; left > size && i < blocks_max && i + 1 < stream->blocks.count; i++) {
        const struct gf_stream_slot *slot = gf_id_cursor_at(&stream->blocks, cursor);

        left -= gf_stream_slot_size(slot);
        length -= gf_stream_slot_live(slot);
        gf_id_cursor_next(&cursor);
    }
    return length;
}

uint64_t gf_stream_trim_steps(const struct gf_stream *stream, const struct gf_stream_trim *trim,
                              uint64_t max)
{
    struct gf_id_cursor cursor = {.leaf = stream->blocks.first};
    const struct gf_stream_slot *slot;
    uint64_t steps = 0;

    if (trim_asks_groups(trim))
        return trim_with_groups_steps(stream, trim, max);
    if (trim->kind == GF_STREAM_TRIM_MAXLEN)
        return stream->length > trim->maxlen
                   ? TRIM_BLOCK_STEPS + (stream->length - trim->maxlen) / TRIM_STEP_ENTRIES
                   : 0;
    while (steps <= max && (slot = gf_id_cursor_at(&stream->blocks, cursor)) != NULL &&
           gf_id_compare(slot->first, trim->minid) < 0) {
        steps += TRIM_BLOCK_STEPS;
        gf_id_cursor_next(&cursor);
    }
    return steps;
}

/* Reading. */

uint64_t gf_stream_count(const struct gf_stream *stream, struct gf_id from, struct gf_id to,
                         uint64_t max)
{
    struct gf_id_cursor cursor = gf_id_tree_seek_back(&stream->blocks, from);
    const struct gf_stream_slot *slot;
    uint64_t count = 0;

    if (!cursor.leaf)
        cursor.leaf = stream->blocks.first;
    while (count <= max && (slot = gf_id_cursor_at(&stream->blocks, cursor)) != NULL &&
           gf_id_compare(slot->first, to) <= 0) {
        count += gf_stream_slot_live(slot);
        gf_id_cursor_next(&cursor);
    }
    return count;
}

struct gf_id gf_stream_first_id(const struct gf_stream *stream)
{
    const struct gf_stream_slot *slot = gf_id_tree_first(&stream->blocks);
    const struct gf_stream_block *block = slot ? gf_stream_slot_read(stream, slot) : NULL;
    struct gf_stream_place place;
    struct gf_stream_entry entry;

    if (!block)
        return GF_ID_MIN;
    place = gf_stream_block_begin(block);
    (void)gf_stream_block_next(block, &place, &entry);
    return entry.id;
}

struct gf_id gf_stream_edge_id(const struct gf_stream *stream)
{
    const struct gf_stream_slot *slot = gf_id_tree_last(&stream->blocks);

    return slot ? gf_stream_block_edge(gf_stream_slot_read(stream, slot)) : GF_ID_MIN;
}

bool gf_stream_find(const struct gf_stream *stream, struct gf_id id,
                    struct gf_stream_entry *ret_entry)
{
    struct gf_stream_walk walk;

    gf_stream_walk_start(&walk, stream, id, id);
    return gf_stream_walk_next(&walk, ret_entry);
}

static void walk_to_block(struct gf_stream_walk *walk)
{
    const struct gf_stream_slot *slot = gf_id_cursor_at(&walk->stream->blocks, walk->cursor);

    if (slot && gf_id_compare(slot->first, walk->to) > 0)
        slot = NULL;
    walk->block = slot ? gf_stream_slot_read(walk->stream, slot) : NULL;
    if (slot)
        walk->place = gf_stream_block_begin(walk->block);
}

void gf_stream_walk_start(struct gf_stream_walk *walk, const struct gf_stream *stream,
                          struct gf_id from, struct gf_id to)
{
    *walk = (struct gf_stream_walk){.stream = stream, .from = from, .to = to};
    walk->cursor = gf_id_tree_seek_back(&stream->blocks, from);
    if (!walk->cursor.leaf)
        walk->cursor.leaf = stream->blocks.first;
    if (walk->cursor.leaf &&
        gf_id_compare(gf_stream_slot_last(gf_id_cursor_at(&stream->blocks, walk->cursor)), from) <
            0)
        gf_id_cursor_next(&walk->cursor);
    walk_to_block(walk);
}

bool gf_stream_walk_next(struct gf_stream_walk *walk, struct gf_stream_entry *ret_entry)
{
    while (walk->block) {
        while (gf_stream_block_next(walk->block, &walk->place, ret_entry)) {
            if (ret_entry->removed || gf_id_compare(ret_entry->id, walk->from) < 0)
                continue;
            if (gf_id_compare(ret_entry->id, walk->to) <= 0)
                return true;
            walk->block = NULL;
            return false;
        }
        gf_id_cursor_next(&walk->cursor);
        walk_to_block(walk);
    }
    return false;
}

/* walk_places - where the entries of the block are that the walk is to give. */
static void walk_places(struct gf_stream_walk *walk)
{
    struct gf_stream_place place;
    struct gf_stream_place before;
    struct gf_stream_entry entry;

    gf_free(GF_MEMORY_OTHER, walk->places);
    walk->places = NULL;
    walk->places_count = 0;
    walk_to_block(walk);
    if (!walk->block)
        return;
    walk->places = gf_alloc(GF_MEMORY_OTHER, walk->block->live * sizeof(*walk->places));
    before = place = walk->place;
    while (gf_stream_block_next(walk->block, &place, &entry) &&
           gf_id_compare(entry.id, walk->to) <= 0) {
        if (!entry.removed && gf_id_compare(entry.id, walk->from) >= 0)
            walk->places[walk->places_count++] = before;
        before = place;
    }
}

void gf_stream_walk_back_start(struct gf_stream_walk *walk, const struct gf_stream *stream,
                               struct gf_id from, struct gf_id to)
{
    *walk = (struct gf_stream_walk){.stream = stream, .from = from, .to = to};
    walk->cursor = gf_id_tree_seek_back(&stream->blocks, to);
    walk_places(walk);
}

bool gf_stream_walk_back_next(struct gf_stream_walk *walk, struct gf_stream_entry *ret_entry)
{
    while (walk->block) {
        if (walk->places_count > 0) {
            walk->place = walk->places[--walk->places_count];
            return gf_stream_block_next(walk->block, &walk->place, ret_entry);
        }
        if (gf_id_compare(walk->block->base, walk->from) < 0)
            break;
        gf_id_cursor_previous(&walk->cursor);
        walk_places(walk);
    }
    return false;
}

void gf_stream_walk_end(struct gf_stream_walk *walk)
{
    gf_free(GF_MEMORY_OTHER, walk->places);
    *walk = (struct gf_stream_walk){0};
}

/* Figures. */

uint64_t gf_stream_weight(const struct gf_stream *stream)
{
    uint64_t weight = stream->blocks.count + gf_stream_idmp_of(stream)->by_age.count;

    for (uint32_t i = 0; i < stream->groups_count; i++)
        weight += gf_stream_group_weight(stream->groups[i]);
    return weight;
}

/* blocks_memory - those not looked at count as the mean of the others. */
static uint64_t blocks_memory(const struct gf_stream *stream, uint64_t samples,
                              struct gf_pace *pace)
{
    struct gf_id_cursor cursor = {.leaf = stream->blocks.first};
    const struct gf_stream_slot *slot;
    uint64_t size = 0;
    uint64_t seen = 0;

    while ((slot = gf_id_cursor_at(&stream->blocks, cursor)) != NULL &&
           (samples == 0 || seen < samples)) {
        size += gf_block_is_on_disk(slot->block) ? gf_stream_slot_size(slot)
                                                 : gf_alloc_size(slot->block);
        seen++;
        gf_id_cursor_next(&cursor);
        gf_pace_step(pace, 1);
    }
    size += seen > 0 ? size / seen * (stream->blocks.count - seen) : 0;
    return size > stream->size ? size : stream->size;
}

bool gf_stream_defrag(struct gf_stream *stream, struct gf_defrag_walk *walk)
{
    struct gf_id from = {.ms = walk->cursor[0], .seq = walk->cursor[1]};

    for (struct gf_id_cursor at = gf_id_tree_seek(&stream->blocks, from); at.leaf;
         gf_id_cursor_next(&at)) {
        struct gf_stream_slot *slot = gf_id_cursor_at(&stream->blocks, at);

        walk->cursor[0] = slot->first.ms;
        walk->cursor[1] = slot->first.seq;
        if (walk->budget <= 0)
            return false;
        if (gf_block_is_on_disk(slot->block))
            walk->budget--;
        else
            slot->block = gf_defrag_block(walk, slot->block);
    }
    return true;
}

size_t gf_stream_memory(const struct gf_stream *stream, uint64_t samples, struct gf_pace *pace)
{
    uint64_t size = gf_alloc_size(stream) + gf_id_tree_memory(&stream->blocks) +
                    blocks_memory(stream, samples, pace);

    size += gf_alloc_size(stream->groups) + gf_stream_idmp_memory(stream);
    for (uint32_t i = 0; i < stream->groups_count; i++)
        size += gf_stream_group_memory(stream->groups[i]);
    return size;
}

static bool block_tail_is_removed(const struct gf_stream_block *block)
{
    struct gf_stream_place place = gf_stream_block_begin(block);
    struct gf_stream_entry entry = {.removed = false};

    while (gf_stream_block_next(block, &place, &entry))
        continue;
    return entry.removed;
}

void gf_stream_check(const struct gf_stream *stream)
{
    struct gf_id_cursor cursor = {.leaf = stream->blocks.first};
    const struct gf_stream_slot *slot;
    struct gf_id last = GF_ID_MIN;
    uint64_t length = 0, size = 0;

    gf_id_tree_check(&stream->blocks);
    while ((slot = gf_id_cursor_at(&stream->blocks, cursor)) != NULL) {
        const struct gf_stream_block *block = gf_stream_slot_read(stream, slot);
        struct gf_id below = slot->first;

        GF_ASSERT(gf_stream_block_is_sound(block));
        GF_ASSERT(block->live > 0);
        GF_ASSERT(block->tail_removed == block_tail_is_removed(block));
        GF_ASSERT(gf_id_compare(last, slot->first) < 0);
        GF_ASSERT(gf_id_previous(&below));
        GF_ASSERT(gf_id_compare(below, block->base) <= 0);
        last = block->last;
        length += block->live;
        size += gf_stream_slot_size(slot);
        gf_id_cursor_next(&cursor);
    }
    GF_ASSERT(length == stream->length);
    GF_ASSERT(size == stream->size);
    GF_ASSERT(gf_id_compare(gf_stream_edge_id(stream), stream->last_id) <= 0);
    for (uint32_t i = 0; i < stream->groups_count; i++) {
        if (i > 0)
            GF_ASSERT(gf_bytes_compare(gf_stream_group_name(stream->groups[i - 1]),
                                       gf_stream_group_name(stream->groups[i])) < 0);
        gf_stream_group_check(stream->groups[i]);
    }
}
