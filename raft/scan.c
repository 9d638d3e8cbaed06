/* Reading an open log.
 *
 *     for (each stretch of each segment, from `position` to what was durable at the start)
 *         await its read;                 // the next ones are in flight meanwhile
 *         for (each frame in it)
 *             give its records;
 *
 * A stretch consists of whole frames that were written (raft/segments.h). So a scan never sees a
 * torn end, the leftovers in a reused file, or a write in flight. Any bad frame is damage.
 *
 * On close: the scan frees itself when its last read has ended.
 */
#include "raft/scan.h"

#include "core/alloc.h"
#include "core/core.h"
#include "raft/large.h"
#include "raft/reader.h"
#include "raft/segments.h"
#include "raft/wal.h"

/* The read of one stretch. */
struct piece {
    struct gf_file_op read; /* owns its data */
    struct gf_scan *scan;
    size_t capacity;
    uint64_t number;   /* of its segment */
    uint64_t salt;     /* of the file that is read: a late mending replaces the file */
    uint64_t position; /* of its next frame */
    int handle;        /* to close after it, because it ends its segment; or -1 */
    bool has_arrived;
};

struct gf_scan {
    struct gf_segments *segments;
    struct gf_segments_pin pin;
    struct gf_op *ready; /* NULL: the scan is closed */
    uint64_t position;   /* earlier frames are skipped */
    struct gf_segments_end end;
    struct gf_group_filter groups; /* valid if is_filtered */
    bool is_filtered;
    bool is_waiting;
    int error; /* the first one */

    /* What is read next. */
    uint64_t number;
    uint32_t stretch;
    int handle; /* -1: that segment is not open */
    uint64_t salt;

    struct piece pieces[GF_READER_PIECES]; /* a ring */
    uint64_t started;                      /* counts of pieces */
    uint64_t finished;
    uint32_t in_flight;

    /* What is being given. */
    size_t offset; /* of the next frame in the current piece */
    struct gf_frame frame;
    struct gf_bytes records; /* the rest of that frame */
    struct gf_large large;
    uint64_t record_position; /* of the frame in which the record begins */
};

static struct gf_driver *driver_of(const struct gf_scan *scan)
{
    return scan->segments->core->driver;
}

static struct piece *piece_current(struct gf_scan *scan)
{
    return &scan->pieces[scan->finished % GF_READER_PIECES];
}

static void handle_close(struct gf_scan *scan, int *handle)
{
    if (*handle >= 0)
        driver_of(scan)->ops->file_close(driver_of(scan), *handle);
    *handle = -1;
}

static void scan_wake(struct gf_scan *scan)
{
    scan->is_waiting = false;
    if (!gf_op_is_deferred(scan->ready))
        gf_core_defer(scan->segments->core, GF_PHASE_WORK, scan->ready);
}

static void scan_free(struct gf_scan *scan)
{
    handle_close(scan, &scan->handle);
    for (int i = 0; i < GF_READER_PIECES; i++) {
        handle_close(scan, &scan->pieces[i].handle);
        gf_free(GF_MEMORY_LOG, scan->pieces[i].read.data);
    }
    gf_segments_unpin(scan->segments, &scan->pin);
    scan->segments->closing_scans--;
    gf_large_drop(&scan->large);
    gf_free(GF_MEMORY_LOG, scan);
}

/* ---- Reading ahead ---- */

static void piece_done(struct gf_op *op, int result)
{
    struct piece *piece = gf_container(op, struct piece, read.op);
    struct gf_scan *scan = piece->scan;

    scan->in_flight--;
    scan->segments->reads_count--;
    piece->has_arrived = true;
    if (scan->error == GF_OK)
        scan->error =
            result == GF_OK && piece->read.read != piece->read.size ? GF_ECORRUPT : result;
    if (!scan->ready && scan->in_flight == 0)
        scan_free(scan);
    else if (scan->ready && scan->is_waiting && piece == piece_current(scan))
        scan_wake(scan);
}

static bool segment_open(struct gf_scan *scan, const struct gf_segments_item *item)
{
    char path[GF_SEGMENT_PATH_MAX];

    gf_segment_path(path, scan->segments->dir, item->number, true);
    scan->handle = driver_of(scan)->ops->file_open(driver_of(scan), path, GF_FILE_DIRECT);
    scan->salt = item->salt;
    if (scan->handle < 0)
        scan->error = scan->handle;
    return scan->handle >= 0;
}

static void piece_start(struct gf_scan *scan, struct piece *piece, struct gf_stretch stretch)
{
    void *data = piece->read.data;

    if (piece->capacity < stretch.size) {
        gf_free(GF_MEMORY_LOG, data);
        data = gf_alloc_aligned(GF_MEMORY_LOG, stretch.size, GF_FILE_BLOCK);
        piece->capacity = stretch.size;
    }
    piece->read = (struct gf_file_op){
        .op.done = piece_done, .data = data, .size = stretch.size, .offset = stretch.offset};
    piece->number = scan->number;
    piece->salt = scan->salt;
    piece->position = stretch.position;
    piece->has_arrived = false;
    scan->in_flight++;
    scan->segments->reads_count++;
    driver_of(scan)->ops->file_read_at(driver_of(scan), scan->handle, &piece->read);
}

/* The segment's file is closed after the last read from it. */
static void segment_leave(struct gf_scan *scan)
{
    if (scan->handle >= 0 && scan->finished < scan->started) {
        struct piece *last = &scan->pieces[(scan->started - 1) % GF_READER_PIECES];

        GF_ASSERT(last->number == scan->number);
        last->handle = scan->handle;
        scan->handle = -1;
    }
    handle_close(scan, &scan->handle);
    scan->number++;
    scan->stretch = 0;
}

/* Reads the next stretch, or passes over it. */
static void stretch_take(struct gf_scan *scan, const struct gf_segments_item *item)
{
    struct gf_stretch stretch = item->stretches[scan->stretch];
    bool is_last =
        item->number == scan->end.number && stretch.offset + stretch.size >= scan->end.offset;

    if (is_last) /* it may have grown since the scan was opened */
        stretch.size = scan->end.offset - stretch.offset;
    if (!scan->is_filtered || gf_group_filters_meet(&scan->groups, &stretch.groups)) {
        if (scan->handle < 0 && !segment_open(scan, item))
            return;
        piece_start(scan, &scan->pieces[scan->started++ % GF_READER_PIECES], stretch);
    }
    if (++scan->stretch == item->stretches_count || is_last)
        segment_leave(scan);
}

static bool may_read(const struct gf_scan *scan)
{
    uint64_t used_count = scan->started - scan->finished;

    if (scan->is_filtered && used_count > 0 && scan->segments->reads_count >= GF_READER_PIECES)
        return false;
    return used_count < GF_READER_PIECES;
}

/* Keeps the pieces busy, and unpins the segments that are done. */
static void scan_read_ahead(struct gf_scan *scan)
{
    while (scan->error == GF_OK && scan->number <= scan->end.number && may_read(scan)) {
        const struct gf_segments_item *item = gf_segments_find(scan->segments, scan->number);

        if (item->stretches_count == 0) /* obsolete before the log was opened */
            scan->number++;
        else
            stretch_take(scan, item);
    }
    if (scan->finished < scan->started)
        gf_segments_pin(scan->segments, &scan->pin, piece_current(scan)->number);
    else
        gf_segments_unpin(scan->segments, &scan->pin);
}

/* ---- Frames and records ---- */

static void piece_finish(struct gf_scan *scan)
{
    handle_close(scan, &piece_current(scan)->handle);
    scan->finished++;
    scan->offset = 0;
    scan_read_ahead(scan);
}

static void frame_take(struct gf_scan *scan, struct piece *piece)
{
    struct gf_bytes blocks = {.data = (const char *)piece->read.data + scan->offset,
                              .size = piece->read.size - scan->offset};

    if (gf_frame_read(blocks, piece->salt, &scan->frame) != GF_FRAME_GOOD ||
        scan->frame.position != piece->position) {
        scan->error = GF_ECORRUPT;
        return;
    }
    piece->position++;
    scan->offset += gf_frame_room(scan->frame.size);
    /* The scan may begin inside a large record, which lies before its position then. */
    if (scan->frame.position < scan->position || (scan->frame.is_rest && scan->large.left == 0))
        return;
    if (!scan->frame.is_rest)
        scan->record_position = scan->frame.position;
    scan->records.data = blocks.data + GF_FRAME_HEADER_SIZE;
    scan->records.size = scan->frame.size - GF_FRAME_HEADER_SIZE;
}

/* Returns whether a record is whole. A large one of another group is dropped, because its rest may
 * lie in stretches that are not read. */
static bool record_take(struct gf_scan *scan, struct gf_record *ret_record)
{
    int error = gf_record_read(&scan->records, ret_record);

    if (error == GF_OK && (scan->frame.left > 0 || scan->large.left > 0)) {
        if (scan->is_filtered && !gf_group_filter_has(&scan->groups, ret_record->group))
            return false;
        error = gf_large_add(&scan->large, &scan->frame, ret_record);
        *ret_record = scan->large.record;
    }
    scan->error = error;
    return error == GF_OK && scan->large.left == 0;
}

/* One call works on the pieces that have arrived, and no more arrive meanwhile. */
enum gf_scan_result gf_scan_next(struct gf_scan *scan, struct gf_record *ret_record)
{
    if (scan->large.data && scan->large.left == 0)
        gf_large_drop(&scan->large);
    while (scan->error == GF_OK) {
        struct piece *piece = piece_current(scan);

        if (scan->finished == scan->started)
            return GF_SCAN_END;
        scan->is_waiting = !piece->has_arrived;
        if (scan->is_waiting)
            return GF_SCAN_WAIT;
        if (scan->records.size == 0 && scan->offset == piece->read.size)
            piece_finish(scan);
        else if (scan->records.size == 0)
            frame_take(scan, piece);
        else if (record_take(scan, ret_record))
            return GF_SCAN_RECORD;
    }
    return GF_SCAN_FAILED;
}

uint64_t gf_scan_position(const struct gf_scan *scan)
{
    return scan->record_position;
}

char *gf_scan_take(struct gf_scan *scan)
{
    char *payload = scan->large.data;

    scan->large = (struct gf_large){0};
    return payload;
}

int gf_scan_error(const struct gf_scan *scan)
{
    return scan->error;
}

/* ---- Opening and closing ---- */

/* Finds the stretch that holds the scan's position. */
static void scan_seek(struct gf_scan *scan, uint64_t oldest)
{
    const struct gf_segments_item *item =
        gf_segments_holding(scan->segments, scan->position, oldest);

    scan->number = item->number;
    while (scan->stretch + 1 < item->stretches_count &&
           item->stretches[scan->stretch + 1].position <= scan->position)
        scan->stretch++;
}

static struct gf_scan *scan_create(struct gf_wal *wal, uint64_t position, struct gf_op *ready)
{
    struct gf_scan *scan = gf_alloc_zero(GF_MEMORY_LOG, sizeof(*scan));

    GF_ASSERT(ready != NULL);
    scan->segments = gf_wal_segments(wal);
    scan->ready = ready;
    scan->position = position;
    scan->end = scan->segments->durable;
    scan->handle = -1;
    for (int i = 0; i < GF_READER_PIECES; i++)
        scan->pieces[i] = (struct piece){.scan = scan, .handle = -1};
    return scan;
}

static struct gf_scan *scan_start(struct gf_scan *scan, uint64_t oldest)
{
    if (scan->position < scan->end.position) {
        scan_seek(scan, oldest);
        scan_read_ahead(scan);
    }
    return scan;
}

struct gf_scan *gf_scan_open(struct gf_wal *wal, uint64_t position, struct gf_op *ready)
{
    return scan_start(scan_create(wal, position, ready), 0);
}

struct gf_scan *gf_scan_open_pinned(struct gf_wal *wal, const struct gf_segments_pin *pin,
                                    uint64_t position, struct gf_op *ready)
{
    return scan_start(scan_create(wal, position, ready), pin->number);
}

struct gf_scan *gf_scan_open_groups(struct gf_wal *wal, struct gf_group_filter groups,
                                    uint64_t position, struct gf_op *ready)
{
    struct gf_scan *scan = scan_create(wal, position, ready);

    scan->groups = groups;
    scan->is_filtered = true;
    return scan_start(scan, 0);
}

void gf_scan_close(struct gf_scan *scan)
{
    if (!scan)
        return;
    scan->ready = NULL;
    scan->segments->closing_scans++;
    if (scan->in_flight == 0)
        scan_free(scan);
}
