/* Writing the last segment anew. */
#include "raft/mend.h"

#include "core/alloc.h"
#include "core/core.h"

#define PIECE_SIZE (4u << 20)

_Static_assert(PIECE_SIZE >= GF_FRAME_SIZE_MAX, "a piece holds a frame at least");

static struct gf_driver *driver_of(const struct gf_mend *mend)
{
    return mend->segments->core->driver;
}

/* The new file takes the old one's place in the list, too. */
static void list_update(struct gf_mend *mend)
{
    struct gf_segments *segments = mend->segments;
    struct gf_segments_item *item;

    if (segments->count == 0)
        gf_segments_push(segments, (struct gf_segments_item){.number = mend->number});
    item = gf_segments_last(segments);
    segments->size += mend->tail.size - item->size;
    item->size = mend->tail.size;
    item->salt = mend->tail.segment.salt;
}

static void mend_end(struct gf_mend *mend, int error)
{
    struct gf_driver *driver = driver_of(mend);

    if (mend->handle >= 0)
        driver->ops->file_close(driver, mend->handle);
    mend->handle = -1;
    gf_free(GF_MEMORY_LOG, mend->data);
    mend->data = NULL;
    if (error == GF_OK)
        error = gf_draft_publish(&mend->draft, &mend->tail);
    if (error == GF_OK)
        list_update(mend);
    gf_draft_discard(&mend->draft);
    mend->done(mend, error);
}

static void mend_read_done(struct gf_op *op, int result);
static void mend_write_done(struct gf_op *op, int result);

static void mend_read(struct gf_mend *mend)
{
    struct gf_driver *driver = driver_of(mend);
    uint64_t left = mend->end - mend->draft.tail.end;

    if (left == 0) {
        mend_end(mend, GF_OK);
        return;
    }
    mend->op = (struct gf_file_op){.op.done = mend_read_done,
                                   .data = mend->data,
                                   .size = left < PIECE_SIZE ? left : PIECE_SIZE,
                                   .offset = mend->draft.tail.end};
    driver->ops->file_read_at(driver, mend->handle, &mend->op);
}

/* Seals the whole frames of a piece under the new salt. Returns their size. */
static size_t piece_seal(struct gf_mend *mend)
{
    struct gf_bytes data = {.data = mend->data, .size = mend->op.read};
    struct gf_frame frame;

    while (data.size >= GF_FILE_BLOCK && gf_frame_read(data, mend->salt, &frame) == GF_FRAME_GOOD) {
        size_t room = gf_frame_room(frame.size);
        char *to = mend->data + (data.data - mend->data);

        /* All of them are safe when the file gets its name. */
        frame.durable = frame.position;
        gf_frame_write(&frame, to);
        gf_frame_seal(to, mend->draft.tail.segment.salt);
        data.data += room;
        data.size -= room;
    }
    return (size_t)(data.data - mend->data);
}

static void mend_read_done(struct gf_op *op, int result)
{
    struct gf_mend *mend = gf_container(op, struct gf_mend, op.op);
    struct gf_driver *driver = driver_of(mend);
    size_t size = result == GF_OK ? piece_seal(mend) : 0;

    /* They were good when the log was read. */
    if (size == 0) {
        mend_end(mend, result == GF_OK ? GF_EIO : result);
        return;
    }
    mend->op = (struct gf_file_op){.op.done = mend_write_done,
                                   .data = mend->data,
                                   .size = size,
                                   .offset = mend->draft.tail.end,
                                   .sync = true};
    driver->ops->file_write_at(driver, mend->draft.tail.handle, &mend->op);
}

static void mend_write_done(struct gf_op *op, int result)
{
    struct gf_mend *mend = gf_container(op, struct gf_mend, op.op);

    if (result != GF_OK) {
        mend_end(mend, result);
        return;
    }
    mend->draft.tail.end += mend->op.size;
    mend_read(mend);
}

/* The old segment, if there is one. */
static int source_open(struct gf_mend *mend)
{
    struct gf_driver *driver = driver_of(mend);
    char path[GF_SEGMENT_PATH_MAX];

    if (mend->end == GF_SEGMENT_HEADER_SIZE)
        return GF_OK; /* there is nothing in it */
    gf_segment_path(path, mend->segments->dir, mend->number, true);
    mend->handle = driver->ops->file_open(driver, path, GF_FILE_DIRECT);
    if (mend->handle < 0)
        return mend->handle;
    mend->data = gf_alloc_aligned(GF_MEMORY_LOG, mend->end < PIECE_SIZE ? mend->end : PIECE_SIZE,
                                  GF_FILE_BLOCK);
    return GF_OK;
}

static void mend_draft_done(struct gf_draft *draft, int error)
{
    struct gf_mend *mend = gf_container(draft, struct gf_mend, draft);

    if (error == GF_OK)
        error = source_open(mend);
    if (error != GF_OK)
        mend_end(mend, error);
    else
        mend_read(mend);
}

void gf_mend_start(struct gf_mend *mend)
{
    struct gf_segments *segments = mend->segments;
    bool is_newer = mend->end > GF_SEGMENT_HEADER_SIZE && mend->written > mend->version;
    uint64_t full_size = mend->end + GF_FILE_BLOCK; /* with its mark */
    int error = GF_OK;

    GF_ASSERT(mend->end >= GF_SEGMENT_HEADER_SIZE);
    mend->handle = -1;
    mend->data = NULL;
    gf_draft_init(&mend->draft, segments->core, segments->dir);
    mend->draft.version = is_newer ? mend->written : mend->version;
    mend->draft.done = mend_draft_done;
    /* The last one first: a crash must not leave a gap. */
    while (error == GF_OK && segments->count > 0 &&
           gf_segments_last(segments)->number > mend->number)
        error = gf_segments_drop_last(segments);
    if (error == GF_OK)
        error = gf_draft_start(&mend->draft, mend->node, mend->number,
                               is_newer || full_size > mend->size ? full_size : mend->size, false);
    if (error != GF_OK)
        mend_end(mend, error);
}

/* Segments from before there were marks may have frames in their last block. */
static bool can_append(const struct gf_mend *mend)
{
    const struct gf_segments_item *last = gf_segments_last(mend->segments);

    return !mend->is_torn && mend->written == mend->version && last->number == mend->number &&
           last->size % GF_FILE_BLOCK == 0 && mend->end < last->size;
}

int gf_mend_keep(struct gf_mend *mend)
{
    struct gf_driver *driver = driver_of(mend);
    uint64_t size = gf_segments_last(mend->segments)->size;
    char path[GF_SEGMENT_PATH_MAX];
    int handle;

    gf_segment_path(path, mend->segments->dir, mend->number, true);
    handle = driver->ops->file_open(driver, path, GF_FILE_WRITE | GF_FILE_DIRECT | GF_FILE_SYNC);
    if (handle < 0)
        return handle;
    mend->tail = (struct gf_tail){.segment = {.version = mend->written,
                                              .node = mend->node,
                                              .number = mend->number,
                                              .salt = mend->salt,
                                              .size = size},
                                  .size = size,
                                  .end = mend->end,
                                  .handle = handle};
    if (!can_append(mend)) {
        driver->ops->file_close(driver, handle);
        mend->tail.handle = -1;
        mend->tail.end = size - GF_FILE_BLOCK;
    }
    return GF_OK;
}
