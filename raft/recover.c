/* From segments to records. */
#include "raft/recover.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "core/core.h"

/* A turn gives the owner so many bytes, and a record counts as some more: a millisecond at most,
 * when a record takes a microsecond. */
#define SLICE_SIZE (256u << 10)
#define RECORD_COST 256u
#define LOOK_SHARE 4 /* a frame that is only looked at costs so much less */

#define HOW_TO_GO_ON                                                                               \
    "Nothing was changed. Put the files of the log back from a copy, or move the whole data "      \
    "directory away to start with nothing"

enum step {
    STEP_ON,
    STEP_WAIT, /* for the disk */
    STEP_END,
    STEP_FAILED,
};

__attribute__((format(printf, 3, 4))) static enum step recover_fail(struct gf_recover *r, int error,
                                                                    const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(r->reason, sizeof(r->reason), format, arguments); /* cut when it is long */
    va_end(arguments);
    r->error = error;
    return STEP_FAILED;
}

static void damage_note(struct gf_recover *r, uint32_t index, uint64_t offset)
{
    r->is_damaged = true;
    r->place = (struct gf_recover_place){.index = index, .offset = offset};
}

static enum step recover_damaged(struct gf_recover *r, uint32_t index, uint64_t offset)
{
    char path[GF_SEGMENT_PATH_MAX];

    damage_note(r, index, offset);
    gf_segment_path(path, r->options->dir, r->segments->items[index].number, true);
    return recover_fail(r, GF_ECORRUPT,
                        "%s is damaged at offset %" PRIu64
                        ": what was safe there cannot be read. " HOW_TO_GO_ON,
                        path, offset);
}

static enum step recover_missing(struct gf_recover *r, uint64_t number)
{
    char path[GF_SEGMENT_PATH_MAX];
    uint32_t next = 0;

    while (next < r->segments->count && r->segments->items[next].number < number)
        next++;
    damage_note(r, next, 0);
    gf_segment_path(path, r->options->dir, number, true);
    return recover_fail(r, GF_ECORRUPT, "%s is missing. " HOW_TO_GO_ON, path);
}

/* ---- Records ---- */

static struct gf_recover_place recover_here(const struct gf_recover *r, uint64_t position)
{
    return (struct gf_recover_place){.index = r->reader.index,
                                     .offset = r->reader.offset,
                                     .salt = r->segment.salt,
                                     .version = r->segment.version,
                                     .position = position};
}

static enum step record_give(struct gf_recover *r, const struct gf_record *record)
{
    int error = r->owner->record(r->owner, record);
    char path[GF_SEGMENT_PATH_MAX];

    if (error == GF_OK)
        return STEP_ON;
    if (error == GF_ECORRUPT)
        damage_note(r, r->reader.index, r->reader.offset);
    gf_segment_path(path, r->options->dir, r->segment.number, true);
    return recover_fail(r, error,
                        "%s: the frame at offset %" PRIu64 " holds what cannot be used: %s", path,
                        r->reader.offset, gf_error_text(error));
}

static enum step piece_take(struct gf_recover *r, const struct gf_record *piece)
{
    int error = gf_large_add(&r->large, &r->frame, piece);

    if (error == GF_ENOMEM)
        return recover_fail(r, error, "there is no memory for a record of %" PRIu64 " bytes",
                            piece->payload.size + r->frame.left);
    if (error != GF_OK)
        return recover_damaged(r, r->reader.index, r->reader.offset);
    if (r->large.left > 0)
        return STEP_ON;
    return record_give(r, &r->large.record);
}

static enum step record_take(struct gf_recover *r, const struct gf_record *record)
{
    /* The log begins with the rest of a record that nobody needs. */
    if (r->is_inside && r->frame.is_rest)
        return STEP_ON;
    r->is_inside = false;
    if (r->frame.is_rest != (r->large.left > 0))
        return recover_damaged(r, r->reader.index, r->reader.offset);
    if (r->frame.is_rest || r->frame.left > 0)
        return piece_take(r, record);
    return record_give(r, record);
}

/* The owner is done with a record; behind the last one, so is its frame. */
static enum step record_end(struct gf_recover *r)
{
    r->was_held = false;
    if (r->large.data && r->large.left == 0)
        gf_large_drop(&r->large);
    if (--r->records_left > 0)
        return STEP_ON;
    if (r->records.size > 0)
        return recover_damaged(r, r->reader.index, r->reader.offset);
    gf_reader_take(&r->reader, gf_frame_room(r->frame.size));
    if (r->frame.left == 0) {
        r->whole = recover_here(r, r->frame.position + 1);
        r->oldest = r->frame.oldest;
    }
    return STEP_ON;
}

static enum step record_next(struct gf_recover *r, int64_t *budget)
{
    struct gf_record record;
    enum step step;

    if (gf_record_read(&r->records, &record) != GF_OK)
        return recover_damaged(r, r->reader.index, r->reader.offset);
    *budget -= (int64_t)record.payload.size + RECORD_COST;
    step = record_take(r, &record);
    if (step != STEP_ON)
        return step;
    return r->is_held ? STEP_WAIT : record_end(r);
}

/* ---- Frames ---- */

static enum step frame_accept(struct gf_recover *r)
{
    if (r->frame.oldest > r->segment.number || r->frame.position >= r->end)
        return recover_damaged(r, r->reader.index, r->reader.offset);
    gf_segments_index(r->segments, &r->segment, &r->frame, r->reader.blocks.data);
    if (r->position == 0) {
        r->whole.position = r->frame.position;
        r->is_inside = true;
    }
    r->position = r->frame.position + 1;
    r->records_left = r->frame.records_count;
    r->records.data = r->reader.blocks.data + GF_FRAME_HEADER_SIZE;
    r->records.size = r->frame.size - GF_FRAME_HEADER_SIZE;
    return STEP_ON;
}

/* No crash makes a file shorter: a copy that was not finished does. */
static enum step segment_short(struct gf_recover *r, const char *path)
{
    uint64_t size = r->segments->items[r->reader.index].size;

    damage_note(r, r->reader.index, size);
    return recover_fail(r, GF_ECORRUPT,
                        "%s has %" PRIu64 " bytes of the %" PRIu64
                        " it was made with. " HOW_TO_GO_ON,
                        path, size, r->segment.size);
}

static enum step segment_begin(struct gf_recover *r)
{
    const struct gf_segments_item *item = &r->segments->items[r->reader.index];
    uint64_t number = item->number;
    char path[GF_SEGMENT_PATH_MAX];
    int error = gf_segment_read(r->reader.blocks, &r->segment);

    gf_segment_path(path, r->options->dir, number, true);
    if (error == GF_EUNSUPPORTED)
        return recover_fail(r, error, "%s was written by a newer version of this program", path);
    if (error != GF_OK || r->segment.number != number)
        return recover_damaged(r, r->reader.index, 0);
    if (r->segment.node != r->options->node)
        return recover_fail(r, GF_ECORRUPT,
                            "%s is the log of node %" PRIu64 ", and this is node %" PRIu64
                            ": use the folder that belongs to it",
                            path, r->segment.node, r->options->node);
    if (item->size < r->segment.size)
        return segment_short(r, path);
    gf_reader_take(&r->reader, GF_SEGMENT_HEADER_SIZE);
    if (r->is_giving && r->reader.index == r->first)
        r->whole = recover_here(r, 1);
    else if (r->position == 0 && r->reader.index > r->first)
        return recover_damaged(r, r->first, GF_SEGMENT_HEADER_SIZE);
    r->is_lost = false;
    return STEP_ON;
}

static enum step blocks_more(struct gf_recover *r)
{
    switch (gf_reader_more(&r->reader)) {
    case GF_READER_MORE:
        if (r->reader.offset == 0)
            return segment_begin(r);
        return STEP_ON;
    case GF_READER_WAIT:
        return STEP_WAIT;
    case GF_READER_END:
        return STEP_END;
    case GF_READER_FAILED:
        break;
    }
    return recover_fail(r, r->reader.error, "%s: a segment could not be read: %s", r->options->dir,
                        gf_error_text(r->reader.error));
}

/* While the end is searched: this may be it. */
static enum step frame_pass(struct gf_recover *r)
{
    r->position = r->frame.position + 1;
    r->end = r->frame.behind == 0 ? r->position : r->frame.position - r->frame.before;
    if (r->frame.behind == 0)
        r->begin = r->frame.oldest;
    gf_reader_take(&r->reader, gf_frame_room(r->frame.size));
    r->last = recover_here(r, r->position);
    r->torn_size = r->frame.behind == 0 ? 0 : r->torn_size + gf_frame_room(r->frame.size);
    return STEP_ON;
}

/* While the end is searched: is this block the front of a frame that was being written? What an
 * older segment has left in the file has a lower position. */
static void torn_note(struct gf_recover *r)
{
    const char *block = r->reader.blocks.data;
    struct gf_frame frame;

    if (!gf_frame_is_claimed(block))
        return;
    frame = gf_frame_peek(block);
    if (frame.position >= r->position && frame.size <= GF_FRAME_SIZE_MAX)
        r->torn_size += gf_frame_room(frame.size);
}

/* While the end is searched: the next frame is not here. Does one behind it need it? */
static enum step frame_search(struct gf_recover *r, enum gf_frame_state state)
{
    if (r->position == 0)
        return STEP_END; /* this segment has no frames yet */
    /* A good frame that is not the next one, in front of a segment: it is in the one before that
     * something is wrong. */
    if (!r->is_lost && (state != GF_FRAME_GOOD || r->lost.position != r->position))
        r->lost = recover_here(r, r->position);
    r->is_lost = true;
    if (state == GF_FRAME_GOOD && r->frame.durable > r->lost.position)
        return recover_damaged(r, r->lost.index, r->lost.offset);
    if (r->reader.index + 1 == r->segments->count &&
        gf_mark_is_there(r->reader.blocks.data, r->segment.salt))
        return recover_missing(r, r->segment.number + 1);
    torn_note(r);
    gf_reader_take(&r->reader, GF_FILE_BLOCK);
    return STEP_ON;
}

/* While records are given: there is a next frame, and it is not here. So this segment is over, and
 * the next one begins with it. */
static enum step frame_skip(struct gf_recover *r, enum gf_frame_state state)
{
    bool is_second = r->lost.position == r->position;

    if (!is_second || state != GF_FRAME_GOOD)
        r->lost = recover_here(r, r->position);
    if (is_second)
        return recover_damaged(r, r->lost.index, r->lost.offset);
    r->is_lost = true;
    return STEP_ON;
}

static enum step frame_next(struct gf_recover *r, int64_t *budget)
{
    enum gf_frame_state state = gf_frame_read(r->reader.blocks, r->segment.salt, &r->frame);
    bool is_next = state == GF_FRAME_GOOD && !r->is_lost &&
                   (r->position == 0 || r->frame.position == r->position);
    size_t left = r->reader.blocks.size;
    enum step step;

    if (state == GF_FRAME_CUT && !r->reader.at_end)
        return blocks_more(r);
    if (r->is_giving)
        return is_next ? frame_accept(r) : frame_skip(r, state);
    step = is_next ? frame_pass(r) : frame_search(r, state);
    *budget -= (int64_t)(left - r->reader.blocks.size) / LOOK_SHARE;
    return step;
}

/* ---- The whole ---- */

static enum step recover_step(struct gf_recover *r, int64_t *budget)
{
    if (r->was_held)
        return record_end(r);
    if (r->records_left > 0)
        return record_next(r, budget);
    if (r->is_giving && r->position == r->end)
        return STEP_END;
    if (r->is_giving && r->is_lost)
        gf_reader_take(&r->reader, r->reader.blocks.size);
    if (r->reader.blocks.size == 0)
        return blocks_more(r);
    return frame_next(r, budget);
}

static void recover_end(struct gf_recover *r, int error)
{
    gf_large_drop(&r->large);
    gf_reader_deinit(&r->reader);
    r->done(r, error);
}

/* A new log has nothing to serve, and its disk may simply be too small. */
static void recover_no_room(struct gf_recover *r)
{
    struct gf_driver *driver = r->core->driver;
    uint64_t free_size = 0;

    (void)driver->ops->disk_free(driver, r->options->dir, &free_size);
    recover_fail(r, GF_ENOSPACE,
                 "%s: a new log cannot be made: %s (%.1f MiB are free, each core needs %.1f MiB); "
                 "make room, or lower --durability-segment-size",
                 r->options->dir, gf_error_text(GF_ENOSPACE), (double)free_size / (1 << 20),
                 (double)r->options->segment_size / (1 << 20));
}

static void recover_mended(struct gf_mend *mend, int error)
{
    struct gf_recover *r = gf_container(mend, struct gf_recover, mend);
    bool is_new = r->segments->count == 0;

    r->is_full = error == GF_ENOSPACE;
    if (r->is_full && !is_new)
        error = gf_mend_keep(mend);
    if (r->is_full && is_new)
        recover_no_room(r);
    else if (error != GF_OK)
        recover_fail(r, error, "%s: the log was read, but cannot be written to: %s",
                     r->options->dir, gf_error_text(error));
    recover_end(r, error);
}

/* An operator who finds less than he expects should know what was not read. */
static void recover_tell_torn(struct gf_recover *r)
{
    char path[GF_SEGMENT_PATH_MAX];

    if (r->torn_size == 0)
        return;
    gf_segment_path(path, r->options->dir, r->segments->items[r->place.index].number, true);
    (void)snprintf(r->reason, sizeof(r->reason),
                   "%s ends at offset %" PRIu64 ": the %" PRIu64
                   " bytes behind it were being written when the server or the machine stopped, "
                   "and are cut off. That is what a crash leaves; with --durability sync, nothing "
                   "that was acknowledged is lost",
                   path, r->place.offset, r->torn_size);
}

/* All was read, and it is a log. */
static void recover_end_giving(struct gf_recover *r)
{
    const struct gf_segments *segments = r->segments;

    gf_reader_deinit(&r->reader);
    r->position = r->whole.position;
    r->place = r->whole;
    recover_tell_torn(r);
    if (r->options->only_read) {
        r->mend.tail.handle = -1;
        recover_end(r, GF_OK);
        return;
    }
    r->mend =
        (struct gf_mend){.segments = r->segments,
                         .node = r->options->node,
                         .number = segments->count ? segments->items[r->whole.index].number : 1,
                         .end = r->whole.offset,
                         .salt = r->whole.salt,
                         .written = r->whole.version,
                         .is_torn = r->torn_size > 0,
                         .size = r->options->segment_size,
                         .version = r->options->version,
                         .done = recover_mended};
    gf_mend_start(&r->mend);
}

/* The end was searched, or all was given: is it a log? */
static enum step recover_verdict(struct gf_recover *r)
{
    const struct gf_segments *segments = r->segments;

    if (!r->is_giving && r->end == 0 && r->first == 0)
        return recover_damaged(r, 0, GF_SEGMENT_HEADER_SIZE);
    if (!r->is_giving)
        return STEP_END;
    /* The same end again, and it needs nothing that was passed over. */
    if (r->whole.position != r->end ||
        (r->first > 0 && r->oldest < segments->items[r->first].number))
        return recover_damaged(r, r->whole.index, r->whole.offset);
    /* What is missing at the front shows when the end is known. */
    if (segments->items[0].number > r->oldest)
        return recover_missing(r, r->oldest);
    return STEP_END;
}

/* Begins to read at a segment. */
static void recover_read(struct gf_recover *r, uint32_t first)
{
    r->first = first;
    r->is_over = false;
    r->lost = (struct gf_recover_place){0};
    /* The first segment of all begins with the first frame of all; any other one with any. */
    r->position = r->segments->items[first].number == 1 ? 1 : 0;
    if (!r->is_giving) {
        r->end = r->position;
        r->torn_size = 0;
    }
    r->reader.ahead_size = r->options->read_ahead_size;
    gf_reader_start(&r->reader, r->segments, first);
    gf_core_defer(r->core, GF_PHASE_WORK, &r->work);
}

/* Index of the first one that is needed; those before it are on their way out. */
static uint32_t segment_oldest(const struct gf_recover *r)
{
    uint32_t index = 0;

    /* What the end says is not checked yet. */
    while (index + 1 < r->segments->count && r->segments->items[index].number < r->begin)
        index++;
    return index;
}

/* What is next, when no read is in flight any more? */
static void recover_go_on(struct gf_recover *r)
{
    if (r->reader.in_flight > 0)
        return;
    gf_reader_deinit(&r->reader);
    if (r->error != GF_OK) {
        recover_end(r, r->error);
    } else if (r->is_giving) {
        recover_end_giving(r);
    } else if (r->begin == 0 && r->first > 0) {
        /* Only a whole batch says which segments were released: they must not be read again. */
        recover_read(r, r->first - 1);
    } else {
        r->is_giving = true;
        recover_read(r, segment_oldest(r));
    }
}

/* A slice. */
static void recover_work(struct gf_op *op, int result)
{
    struct gf_recover *r = gf_container(op, struct gf_recover, work);
    int64_t budget = SLICE_SIZE;
    enum step step = STEP_ON;

    GF_ASSERT(result == GF_OK);
    GF_ASSERT(!r->is_over);
    if (r->is_held)
        return;
    if (r->is_canceled)
        step =
            recover_fail(r, GF_ECANCELED, "%s: the log was not read to its end", r->options->dir);
    while (step == STEP_ON && budget > 0)
        step = recover_step(r, &budget);
    if (step == STEP_END)
        step = recover_verdict(r);
    if (step == STEP_ON) {
        gf_core_defer(r->core, GF_PHASE_WORK, &r->work);
    } else if (step != STEP_WAIT) {
        r->is_over = true;
        recover_go_on(r);
    }
}

static void recover_ready(struct gf_reader *reader)
{
    struct gf_recover *r = gf_container(reader, struct gf_recover, reader);

    if (r->is_over)
        recover_go_on(r);
    else if (!gf_op_is_deferred(&r->work))
        gf_core_defer(r->core, GF_PHASE_WORK, &r->work);
}

static void recover_load(struct gf_op *op, int result)
{
    struct gf_recover *r = gf_container(op, struct gf_recover, work);
    uint64_t missing;
    int error = r->options->only_read ? gf_segments_look(r->segments, &missing)
                                      : gf_segments_load(r->segments, &missing);

    GF_ASSERT(result == GF_OK);
    if (error == GF_ECORRUPT)
        recover_missing(r, missing);
    else if (error != GF_OK)
        recover_fail(r, error, "%s: the folder of the log cannot be used: %s", r->options->dir,
                     gf_error_text(error));
    r->work.done = recover_work;
    if (error != GF_OK)
        recover_end(r, error);
    else if (r->segments->count == 0)
        recover_end_giving(r);
    else
        recover_read(r, r->segments->count - 1);
}

void gf_recover_start(struct gf_recover *r)
{
    r->reader.ready = recover_ready;
    r->oldest = 1;
    r->whole = (struct gf_recover_place){.offset = GF_SEGMENT_HEADER_SIZE, .position = 1};
    r->work.done = recover_load;
    gf_core_defer(r->core, GF_PHASE_WORK, &r->work);
}

void gf_recover_cancel(struct gf_recover *r)
{
    r->is_canceled = true;
    if (r->reader.started && !r->is_over && !gf_op_is_deferred(&r->work))
        gf_core_defer(r->core, GF_PHASE_WORK, &r->work);
}

void gf_recover_hold(struct gf_recover *r, bool is_held)
{
    GF_ASSERT(r->is_held != is_held);
    r->is_held = is_held;
    r->was_held = true;
    if (!is_held && !gf_op_is_deferred(&r->work))
        gf_core_defer(r->core, GF_PHASE_WORK, &r->work);
}

/* Bytes from the first record that is given to a place in the log. Segments that were not opened
 * yet are taken to be as large as the last one, where the search began. */
static uint64_t bytes_before(const struct gf_recover *r, uint32_t index, uint64_t offset)
{
    uint64_t last_size = gf_segments_last(r->segments)->size;

    for (uint32_t i = r->first; i < index && i < r->segments->count; i++)
        offset += r->segments->items[i].size > 0 ? r->segments->items[i].size : last_size;
    return offset;
}

void gf_recover_progress(const struct gf_recover *r, uint64_t *ret_given, uint64_t *ret_total)
{
    *ret_given = 0;
    *ret_total = 0;
    if (!r->is_giving)
        return;
    *ret_total = bytes_before(r, r->last.index, r->last.offset);
    *ret_given = *ret_total;
    if (r->reader.started)
        *ret_given = bytes_before(r, r->reader.index, r->reader.offset);
}
