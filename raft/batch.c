/* Building frames in place. */
#include "raft/batch.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/extent.h"
#include "raft/history.h"
#include "raft/segment.h"

#define CAPACITY_MIN (64u << 10)
#define LATE_FRAMES 4u /* a longer record is copied late, so many frames for each write */
#define PIECE_OFFSET (GF_FRAME_HEADER_SIZE + GF_RECORD_HEADER_SIZE)
#define DOUBLING_LIMIT (1u << 20) /* above it the memory grows by a half, not by a whole */

void gf_batch_init(struct gf_batch *batch, uint32_t frame_size_max)
{
    GF_ASSERT(frame_size_max >= GF_FILE_BLOCK);
    GF_ASSERT(frame_size_max <= GF_FRAME_SIZE_MAX);
    GF_ASSERT(frame_size_max % GF_FILE_BLOCK == 0);
    *batch = (struct gf_batch){.frame_size_max = frame_size_max};
}

void gf_batch_deinit(struct gf_batch *batch)
{
    gf_kept_release(batch->holder);
    batch->holder = NULL;
    gf_free(GF_MEMORY_LOG, batch->data);
    batch->data = NULL;
    batch->capacity = 0;
}

/* Room for `size` bytes more, and for the zeros behind them. */
static void batch_reserve(struct gf_batch *batch, size_t size)
{
    size_t needed = batch->size + size + GF_FILE_BLOCK;
    size_t capacity = batch->capacity < DOUBLING_LIMIT ? 2 * batch->capacity
                                                       : batch->capacity + batch->capacity / 2;

    if (GF_LIKELY(needed <= batch->capacity))
        return;
    if (capacity < CAPACITY_MIN)
        capacity = CAPACITY_MIN;
    if (capacity + GF_FILE_BLOCK > batch->capacity_max &&
        needed + GF_FILE_BLOCK <= batch->capacity_max)
        capacity = batch->capacity_max - GF_FILE_BLOCK; /* it is rounded up to pages */
    if (capacity < needed)
        capacity = needed;
    batch->data =
        gf_realloc_aligned(GF_MEMORY_LOG, batch->data, batch->size, capacity, GF_FILE_BLOCK);
    batch->capacity = capacity;
}

/* left   bytes of its record that follow in other frames */
static void frame_end(struct gf_batch *batch, uint64_t left, bool is_rest)
{
    struct gf_frame frame = {.size = (uint32_t)(batch->size - batch->frame_at),
                             .records_count = batch->records_count,
                             .left = left,
                             .is_rest = is_rest};
    size_t room = gf_frame_room(frame.size);

    gf_frame_write(&frame, batch->data + batch->frame_at);
    memset(batch->data + batch->size, 0, room - frame.size);
    batch->size = batch->frame_at + room;
    batch->records_count = 0;
    batch->frames_count++;
}

static void frame_begin(struct gf_batch *batch)
{
    GF_ASSERT(batch->records_count == 0);
    GF_ASSERT(batch->size % GF_FILE_BLOCK == 0);
    batch->frame_at = batch->size;
    batch->size += GF_FRAME_HEADER_SIZE;
}

/* Bytes of the payload on the disk. */
static size_t payload_size(const struct gf_record *record)
{
    return record->payload.size + (record->inset ? record->inset->bytes.size : 0);
}

/* Copies `size` bytes of that payload, from `offset` on. */
static void payload_copy(const struct gf_record *record, size_t offset, size_t size, char *to)
{
    struct gf_bytes payload = record->payload;
    struct gf_inset inset = record->inset ? *record->inset : (struct gf_inset){0};
    const struct gf_bytes parts[] = {
        {.data = payload.data, .size = inset.offset},
        inset.bytes,
        {.data = payload.data + inset.offset, .size = payload.size - inset.offset},
    };

    GF_ASSERT(inset.offset <= payload.size);
    for (size_t i = 0; i < GF_COUNT(parts); i++) {
        size_t skipped = offset < parts[i].size ? offset : parts[i].size;
        size_t taken = parts[i].size - skipped < size ? parts[i].size - skipped : size;

        if (taken > 0)
            memcpy(to, parts[i].data + skipped, taken);
        to += taken;
        size -= taken;
        offset -= skipped;
    }
}

/* Adds the record's header to the last frame, and leaves room for `size` bytes of its payload.
 * Returns that room. */
static char *frame_add_header(struct gf_batch *batch, const struct gf_record *record, size_t size)
{
    struct gf_record piece = *record;

    piece.payload.size = size;
    batch->size += gf_record_write_header(&piece, batch->data + batch->size);
    batch->records_count++;
    return batch->data + batch->size - size;
}

/* One that no frame can hold. */
static void batch_append_pieces(struct gf_batch *batch, const struct gf_record *record)
{
    size_t piece_max = batch->frame_size_max - PIECE_OFFSET;
    bool is_late =
        record->holder && !batch->holder && record->payload.size > LATE_FRAMES * piece_max;
    size_t total = payload_size(record);

    GF_ASSERT(!record->holder || !record->inset);
    batch_reserve(batch, (total / piece_max + 1) * batch->frame_size_max);
    if (is_late) {
        batch->holder = record->holder;
        batch->holder->references++;
        batch->holder_at = batch->size;
    }
    for (size_t done = 0; done < total; done += piece_max) {
        size_t size = total - done < piece_max ? total - done : piece_max;
        char *room;

        frame_begin(batch);
        room = frame_add_header(batch, record, size);
        if (!is_late)
            payload_copy(record, done, size, room);
        frame_end(batch, total - done - size, done > 0);
    }
}

void gf_batch_append(struct gf_batch *batch, const struct gf_record *record)
{
    size_t total = payload_size(record);
    size_t size = GF_RECORD_HEADER_SIZE + total;

    if (batch->records_count > 0 && batch->size - batch->frame_at + size > batch->frame_size_max)
        frame_end(batch, 0, false);
    if (GF_UNLIKELY(size > batch->frame_size_max - GF_FRAME_HEADER_SIZE)) {
        batch_append_pieces(batch, record);
        return;
    }
    batch_reserve(batch, GF_FRAME_HEADER_SIZE + size);
    if (batch->records_count == 0)
        frame_begin(batch);
    if (GF_UNLIKELY(record->inset != NULL)) {
        payload_copy(record, 0, total, frame_add_header(batch, record, total));
        return;
    }
    batch->size += gf_record_write(record, batch->data + batch->size);
    batch->records_count++;
}

void gf_batch_finish(struct gf_batch *batch)
{
    if (batch->records_count > 0)
        frame_end(batch, 0, false);
    GF_ASSERT(batch->size % GF_FILE_BLOCK == 0);
}

/* All frames of the late record but its last have the greatest size. */
bool gf_batch_fill(struct gf_batch *batch, size_t from, size_t at)
{
    size_t piece_max = batch->frame_size_max - PIECE_OFFSET;
    size_t offset;
    size_t left;

    if (GF_LIKELY(!batch->holder) || at < batch->holder_at)
        return true;
    offset = (at - batch->holder_at) / batch->frame_size_max * piece_max;
    if (offset >= batch->holder->size || (at - batch->holder_at) % batch->frame_size_max != 0)
        return true;
    if (at - from >= (size_t)LATE_FRAMES * batch->frame_size_max)
        return false;
    left = batch->holder->size - offset;
    memcpy(batch->data + at + PIECE_OFFSET, batch->holder->data + offset,
           left < piece_max ? left : piece_max);
    return true;
}

void gf_batch_written(struct gf_batch *batch, size_t from, size_t size)
{
    if (GF_UNLIKELY(batch->holder != NULL))
        gf_extent_discard(batch->data + from, size);
}

static bool batch_is_over_limit(const struct gf_batch *batch)
{
    return batch->capacity_max != 0 && batch->capacity > batch->capacity_max &&
           batch->capacity > CAPACITY_MIN;
}

void gf_batch_clear(struct gf_batch *batch)
{
    bool is_hollow = batch->holder != NULL; /* it is booked, but has no memory behind it */

    if (GF_UNLIKELY(is_hollow || batch_is_over_limit(batch)))
        gf_batch_deinit(batch);
    if (batch->size > batch->used_max)
        batch->used_max = batch->size;
    batch->size = 0;
    batch->frame_at = 0;
    batch->records_count = 0;
    batch->frames_count = 0;
}

void gf_batch_trim(struct gf_batch *batch)
{
    if (batch->size == 0 && batch->capacity > CAPACITY_MIN && batch->used_max < batch->capacity / 4)
        gf_batch_deinit(batch);
    batch->used_max = 0;
}
