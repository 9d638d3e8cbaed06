/* Reading ahead. */
#include "raft/reader.h"

#include <string.h>

#include "core/alloc.h"
#include "core/core.h"
#include "raft/segment.h"

#define PIECE_SIZE_MIN (64u << 10)
#define PIECE_SIZE_MAX (1u << 20)

static struct gf_driver *driver_of(const struct gf_reader *reader)
{
    return reader->segments->core->driver;
}

static void handle_close(struct gf_reader *reader, int *handle)
{
    if (*handle >= 0)
        driver_of(reader)->ops->file_close(driver_of(reader), *handle);
    *handle = -1;
}

static void piece_done(struct gf_op *op, int result)
{
    struct gf_reader_piece *piece = gf_container(op, struct gf_reader_piece, op.op);
    struct gf_reader *reader = piece->reader;

    GF_ASSERT(reader->in_flight > 0);
    reader->in_flight--;
    piece->is_there = true;
    if (result != GF_OK && reader->error == GF_OK)
        reader->error = result;
    reader->ready(reader);
}

/* Opens the segment that is read next. */
static int segment_open(struct gf_reader *reader)
{
    struct gf_driver *driver = driver_of(reader);
    struct gf_segments_item *item = &reader->segments->items[reader->next_index];
    char path[GF_SEGMENT_PATH_MAX];
    uint64_t size;
    int error;

    gf_segment_path(path, reader->segments->dir, item->number, true);
    reader->handle = driver->ops->file_open(driver, path, GF_FILE_DIRECT);
    if (reader->handle < 0)
        return reader->handle;
    error = driver->ops->file_size(driver, reader->handle, &size);
    if (error != GF_OK)
        return error;
    reader->segments->size += size - item->size; /* it may have been read before */
    item->size = size;
    /* Nothing at all is for who looks at it: one block that is not there. */
    reader->next_size = item->size > 0 ? item->size : GF_FILE_BLOCK;
    reader->next_offset = 0;
    return GF_OK;
}

/* Room for `size` bytes, behind that for what is carried over. Returns where they go. */
static char *piece_reserve(struct gf_reader_piece *piece, size_t size)
{
    if (piece->front_size + size > piece->room_size) {
        gf_free(GF_MEMORY_LOG, piece->room);
        piece->room_size = piece->front_size + size;
        piece->room = gf_alloc_aligned(GF_MEMORY_LOG, piece->room_size, GF_FILE_BLOCK);
    }
    return piece->room + piece->front_size;
}

/* Room for `size` bytes before what was read. It grows as needed: most logs have no large
 * frames. */
static void piece_widen(struct gf_reader_piece *piece, size_t size)
{
    char *room;

    if (size <= piece->front_size)
        return;
    room = gf_alloc_aligned(GF_MEMORY_LOG, size + piece->op.size, GF_FILE_BLOCK);
    memcpy(room + size, piece->op.data, piece->op.read);
    gf_free(GF_MEMORY_LOG, piece->room);
    piece->room = room;
    piece->room_size = size + piece->op.size;
    piece->front_size = size;
    piece->op.data = room + size;
}

size_t gf_reader_piece_size(size_t ahead_size)
{
    size_t size = ahead_size / GF_READER_PIECES / GF_FILE_BLOCK * GF_FILE_BLOCK;

    if (ahead_size == 0 || size > PIECE_SIZE_MAX)
        return PIECE_SIZE_MAX;
    return size > PIECE_SIZE_MIN ? size : PIECE_SIZE_MIN;
}

static void piece_start(struct gf_reader *reader, struct gf_reader_piece *piece)
{
    size_t size = gf_reader_piece_size(reader->ahead_size);
    uint64_t left;

    GF_ASSERT(!piece->is_used);
    if (reader->error == GF_OK && reader->handle < 0 &&
        reader->next_index < reader->segments->count)
        reader->error = segment_open(reader);
    if (reader->error != GF_OK || reader->handle < 0)
        return;
    left = reader->next_size - reader->next_offset;
    left = (left + GF_FILE_BLOCK - 1) / GF_FILE_BLOCK * GF_FILE_BLOCK;
    if (size > left)
        size = left;
    piece->op = (struct gf_file_op){.op.done = piece_done,
                                    .data = piece_reserve(piece, size),
                                    .size = size,
                                    .offset = reader->next_offset};
    piece->index = reader->next_index;
    piece->is_used = true;
    piece->is_there = false;
    reader->in_flight++;
    driver_of(reader)->ops->file_read_at(driver_of(reader), reader->handle, &piece->op);
    reader->next_offset += size;
    if (size == left) {
        piece->handle = reader->handle;
        reader->handle = -1;
        reader->next_index++;
    }
}

void gf_reader_start(struct gf_reader *reader, struct gf_segments *segments, uint32_t index)
{
    GF_ASSERT(!reader->started);
    *reader = (struct gf_reader){.segments = segments,
                                 .ready = reader->ready,
                                 .ahead_size = reader->ahead_size,
                                 .next_index = index,
                                 .handle = -1,
                                 .started = true,
                                 .at_end = true,
                                 .current = GF_READER_PIECES - 1}; /* the one before the first */
    for (int i = 0; i < GF_READER_PIECES; i++)
        reader->pieces[i] = (struct gf_reader_piece){.reader = reader, .handle = -1};
    for (uint32_t i = 0; i < reader->current; i++)
        piece_start(reader, &reader->pieces[i]);
}

void gf_reader_take(struct gf_reader *reader, size_t size)
{
    GF_ASSERT(size <= reader->blocks.size);
    reader->blocks.data += size;
    reader->blocks.size -= size;
    reader->offset += size;
}

enum gf_reader_state gf_reader_more(struct gf_reader *reader)
{
    struct gf_reader_piece *last = &reader->pieces[reader->current];
    uint32_t index = (reader->current + 1) % GF_READER_PIECES;
    struct gf_reader_piece *next = &reader->pieces[index];
    struct gf_bytes left = reader->blocks;
    char *data;

    if (reader->error != GF_OK)
        return GF_READER_FAILED;
    if (!next->is_used)
        return GF_READER_END;
    if (!next->is_there)
        return GF_READER_WAIT;
    if (reader->at_end) {
        GF_ASSERT(left.size == 0);
        reader->offset = 0;
        reader->index = next->index;
    }
    GF_ASSERT(left.size <= GF_FRAME_SIZE_MAX);
    piece_widen(next, left.size);
    data = next->op.data;
    if (left.size > 0)
        memcpy(data - left.size, left.data, left.size);
    reader->blocks.data = data - left.size;
    reader->blocks.size = left.size + next->op.read / GF_FILE_BLOCK * GF_FILE_BLOCK;
    reader->at_end = next->handle >= 0;
    reader->current = index;
    handle_close(reader, &last->handle);
    last->is_used = false;
    piece_start(reader, last);
    return GF_READER_MORE;
}

void gf_reader_deinit(struct gf_reader *reader)
{
    if (!reader->started)
        return;
    GF_ASSERT(reader->in_flight == 0);
    handle_close(reader, &reader->handle);
    for (int i = 0; i < GF_READER_PIECES; i++) {
        handle_close(reader, &reader->pieces[i].handle);
        gf_free(GF_MEMORY_LOG, reader->pieces[i].room);
    }
    reader->started = false;
}
