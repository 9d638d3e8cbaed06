/* Writing the log.
 *
 *     while (somebody wants the batch written) {
 *         while (frames are left in it) {
 *             if (the next one does not fit) await the next segment;
 *             await a write of all that fit;              // WRITING
 *         }
 *         it is durable;                                  // IDLE
 *     }
 *
 * Chores: things that must be done before a write needs them go to the disk beside a write, and it
 * counts as done when they are, too. So a log that is not written to does nothing, unless the disk
 * was full. There are two. The next segment is made when this one is half full; from the file of
 * one that nobody needs any more, if there is one. And where it is a new file, blocks are written
 * before they are used.
 *
 * The first batch that ends in another segment counts when the one before says that the log goes on
 * (its mark, raft/segment.h).
 *
 * Files that nobody needs are removed for their own part, whatever the log does (segments.h).
 *
 * Without room a batch rests (batch_rest), and tries again what was refused (full_fired): the next
 * segment, its write, or the mending of the log's end.
 *
 * On close: nothing is in flight, by contract.
 */
#include "raft/wal.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "core/core.h"
#include "raft/batch.h"
#include "raft/frame_size.h"
#include "raft/recover.h"

/* On ext4 the first write of an allocated block costs a commit of its journal, which doubles the
 * time of a sync: zeros go ahead, so many bytes at once. */
#define AHEAD_SIZE (256u << 10)
/* Larger writes have their own commit: nothing is written twice for them. */
#define AHEAD_WRITE_MAX (AHEAD_SIZE / 4)

#define FULL_REST_NS 100000000ull /* before a full disk is asked again */

enum wal_state {
    WAL_OPENING,
    WAL_IDLE,
    WAL_WRITING, /* a batch: in flight, or waiting for a segment */
    WAL_FAILED,  /* could not be opened, or written */
};

enum roll {
    ROLL_NOT,
    ROLL_WANTED,
    ROLL_PREPARED, /* the next segment was asked for, and is there unless the disk has no room */
};

struct gf_wal {
    struct gf_core *core;
    struct gf_wal_owner *owner;
    struct gf_wal_options options;
    char *dir; /* owned; options.dir */
    enum wal_state state;
    struct gf_recover *recover; /* while it is opened; owned */
    uint64_t given_size;        /* bytes of what it has given */
    struct gf_segments segments;

    struct gf_batch batches[2];
    uint32_t open;       /* the one that collects; the other one is written */
    uint64_t collecting; /* its number */
    uint64_t durable;    /* that of the last one that is */
    bool is_wanted;      /* it shall be written */
    size_t written;      /* bytes of the other one that are durable */

    struct gf_tail tail;     /* the segment that is written to */
    struct gf_tail next;     /* the one after it; handle -1 = there is none */
    struct gf_tail before;   /* ... before it, until it has its mark; otherwise handle -1 */
    struct gf_draft draft;   /* of that one */
    enum roll roll;          /* does the next batch begin it, whatever place there is before? */
    uint64_t position;       /* of the next frame that is written */
    uint64_t batch_position; /* of the first one of the batch that is being written */
    uint64_t oldest;         /* number of the oldest segment that is needed */
    uint64_t oldest_written; /* as the log has it */

    struct gf_file_op write;
    struct gf_file_op ahead;
    struct gf_file_op mark;
    char *mark_data;        /* owned, while it is written */
    uint64_t ahead_end;     /* the tail has been written up to here */
    char *zeros;            /* AHEAD_SIZE; owned; NULL before it is needed */
    uint32_t in_flight;     /* the write and its chores */
    int error;              /* the first of them */
    uint64_t full_until_ns; /* 0 = the disk is not full */
    bool lacks_files;       /* ... it only counts as full */
    struct gf_timer full_timer;
    bool is_blocked;     /* by a refused `write`; or by `mend`, while the tail has no handle */
    struct gf_mend mend; /* that found no room when the log was opened */
};

static void batch_go_on(struct gf_wal *wal);
static void full_fired(struct gf_timer *timer);

static struct gf_driver *driver_of(const struct gf_wal *wal)
{
    return wal->core->driver;
}

static struct gf_batch *batch_open(struct gf_wal *wal)
{
    return &wal->batches[wal->open];
}

static struct gf_batch *batch_closed(struct gf_wal *wal)
{
    return &wal->batches[1 - wal->open];
}

/* The last thing that a call does: the owner may close the log. */
static void wal_fail(struct gf_wal *wal, int error)
{
    char reason[GF_RECOVER_REASON_MAX];

    (void)snprintf(reason, sizeof(reason), "%s: segment %" PRIu64 " could not be written: %s",
                   wal->dir, wal->tail.segment.number, gf_error_text(error));
    wal->state = WAL_FAILED;
    wal->owner->failed(wal->owner, error, reason);
}

/* One operation less in flight. */
static void flight_done(struct gf_wal *wal, int error)
{
    GF_ASSERT(wal->state == WAL_WRITING);
    GF_ASSERT(wal->in_flight > 0);
    if (wal->error == GF_OK)
        wal->error = error;
    if (--wal->in_flight > 0)
        return;
    if (wal->error != GF_OK)
        wal_fail(wal, wal->error);
    else
        batch_go_on(wal);
}

/* ---- A full disk ---- */

static void full_begin(struct gf_wal *wal)
{
    wal->full_until_ns = wal->core->now_ns + FULL_REST_NS;
    wal->lacks_files = false;
}

static void full_end(struct gf_wal *wal)
{
    if (!wal->is_blocked)
        wal->full_until_ns = 0;
    wal->lacks_files = false;
}

static int unless_full(int error)
{
    return error == GF_ENOSPACE ? GF_OK : error;
}

/* An operation has ended that the log cannot go on without. */
static void needed_done(struct gf_wal *wal, int error)
{
    bool was_blocked = wal->is_blocked;

    wal->is_blocked = error == GF_ENOSPACE;
    if (wal->is_blocked)
        full_begin(wal);
    else if (was_blocked)
        full_end(wal);
    flight_done(wal, unless_full(error));
}

static void wal_mended(struct gf_mend *mend, int error)
{
    struct gf_wal *wal = gf_container(mend, struct gf_wal, mend);

    if (error == GF_OK) {
        wal->tail = mend->tail;
        wal->ahead_end = wal->tail.end;
    }
    needed_done(wal, error);
}

/* ---- Chores: the next segment ---- */

static void next_add(struct gf_wal *wal)
{
    struct gf_segments_item item = {.number = wal->next.segment.number, .size = wal->next.size};

    gf_segments_push(&wal->segments, item);
    full_end(wal);
}

/* A full disk is asked again later; everything else is a failure of the log. A system that opens no
 * more files is as good as a full disk. */
static int next_error(struct gf_wal *wal, int error)
{
    if (error != GF_ENOSPACE && error != GF_EMFILE)
        return error;
    full_begin(wal);
    wal->lacks_files = error == GF_EMFILE;
    return GF_OK;
}

static void wal_draft_done(struct gf_draft *draft, int error)
{
    struct gf_wal *wal = gf_container(draft, struct gf_wal, draft);

    if (error == GF_OK)
        error = gf_draft_publish(draft, &wal->next);
    if (error == GF_OK)
        next_add(wal);
    else
        gf_draft_discard(draft);
    flight_done(wal, next_error(wal, error));
}

/* Begins to make the next segment, unless the disk is known to be full. */
static void next_start(struct gf_wal *wal)
{
    uint64_t number = wal->tail.segment.number + 1;
    bool is_there = !wal->lacks_files && gf_segments_use_spare(&wal->segments, number);
    int error;

    if (!is_there && wal->full_until_ns > wal->core->now_ns)
        return;
    if (!is_there && wal->segments.is_removing && gf_segments_spares(&wal->segments) > 0)
        return; /* those wait for the one before them: wal_removed */
    error =
        gf_draft_start(&wal->draft, wal->options.node, number, wal->options.segment_size, is_there);
    if (error == GF_OK)
        wal->in_flight++;
    else if (wal->error == GF_OK)
        wal->error = next_error(wal, error);
}

static void next_use(struct gf_wal *wal)
{
    struct gf_driver *driver = driver_of(wal);

    if (wal->before.handle >= 0) /* this batch has filled a whole one */
        driver->ops->file_close(driver, wal->before.handle);
    wal->before = wal->tail;
    wal->tail = wal->next;
    wal->next.handle = -1;
    wal->ahead_end = wal->tail.is_used ? wal->tail.size : wal->tail.end;
}

/* ---- Chores: blocks ahead ---- */

static void ahead_done(struct gf_op *op, int result)
{
    flight_done(gf_container(op, struct gf_wal, ahead.op), unless_full(result));
}

static void ahead_start(struct gf_wal *wal)
{
    struct gf_driver *driver = driver_of(wal);
    uint64_t left = wal->tail.size - wal->ahead_end;

    if (!wal->zeros) {
        wal->zeros = gf_alloc_aligned(GF_MEMORY_LOG, AHEAD_SIZE, GF_FILE_BLOCK);
        memset(wal->zeros, 0, AHEAD_SIZE);
    }
    wal->ahead = (struct gf_file_op){.op.done = ahead_done,
                                     .data = wal->zeros,
                                     .size = left < AHEAD_SIZE ? left : AHEAD_SIZE,
                                     .offset = wal->ahead_end};
    wal->ahead_end += wal->ahead.size;
    wal->in_flight++;
    driver->ops->file_write_at(driver, wal->tail.handle, &wal->ahead);
}

/* What may go beside a write that ends at `end`: one of them at a time. */
static void chores_start(struct gf_wal *wal, uint64_t end)
{
    if (wal->ahead_end < end)
        wal->ahead_end = end;
    if (wal->next.handle < 0 && end > wal->tail.size / 2 && !gf_draft_exists(&wal->draft))
        next_start(wal);
    else if (wal->write.size <= AHEAD_WRITE_MAX && wal->ahead_end < end + AHEAD_SIZE / 2 &&
             wal->ahead_end < wal->tail.size)
        ahead_start(wal);
}

/* The last thing that a call does: the owner may close the log. */
static void wal_removed(struct gf_segments *segments)
{
    struct gf_wal *wal = gf_container(segments, struct gf_wal, segments);

    full_end(wal); /* there is room for another one, unless somebody takes it */
    if (gf_timer_is_idle(&wal->full_timer))
        return;
    gf_timer_stop(wal->core, &wal->full_timer);
    full_fired(&wal->full_timer);
}

/* ---- A batch ---- */

static void wal_write_done(struct gf_op *op, int result)
{
    struct gf_wal *wal = gf_container(op, struct gf_wal, write.op);

    if (result == GF_OK) {
        gf_batch_written(batch_closed(wal), wal->written, wal->write.size);
        wal->written += wal->write.size;
        wal->tail.end += wal->write.size;
    }
    needed_done(wal, result);
}

/* Numbers and seals the frames that fit into the segment. Returns their size. */
static size_t frames_seal(struct gf_wal *wal)
{
    struct gf_batch *batch = batch_closed(wal);
    uint64_t room = gf_tail_left(&wal->tail);
    uint64_t durable = wal->position;
    size_t at = wal->written;

    while (at < batch->size) {
        struct gf_frame frame = gf_frame_peek(batch->data + at);

        if (at - wal->written + gf_frame_room(frame.size) > room ||
            !gf_batch_fill(batch, wal->written, at))
            break;
        frame.before = (uint32_t)(wal->position - wal->batch_position);
        frame.behind = batch->frames_count - frame.before - 1;
        frame.position = wal->position++;
        frame.durable = durable;
        frame.oldest = wal->oldest_written;
        gf_frame_write(&frame, batch->data + at);
        gf_frame_seal(batch->data + at, wal->tail.segment.salt);
        gf_segments_index(&wal->segments, &wal->tail.segment, &frame, batch->data + at);
        at += gf_frame_room(frame.size);
    }
    return at - wal->written;
}

static void frames_write(struct gf_wal *wal, size_t size)
{
    struct gf_driver *driver = driver_of(wal);

    wal->write = (struct gf_file_op){.op.done = wal_write_done,
                                     .data = batch_closed(wal)->data + wal->written,
                                     .size = size,
                                     .offset = wal->tail.end,
                                     .sync = true};
    wal->in_flight++;
    driver->ops->file_write_at(driver, wal->tail.handle, &wal->write);
    if (!wal->is_blocked)
        chores_start(wal, wal->tail.end + size);
}

static void batch_start(struct gf_wal *wal)
{
    gf_batch_finish(batch_open(wal));
    wal->open = 1 - wal->open;
    wal->collecting++;
    wal->is_wanted = false;
    wal->written = 0;
    wal->batch_position = wal->position;
    wal->oldest_written = wal->oldest; /* what was released since waits for the next batch */
    wal->state = WAL_WRITING;
    batch_go_on(wal);
}

/* The last thing that a call does: the owner may close the log. */
static void batch_end(struct gf_wal *wal)
{
    bool is_news = batch_closed(wal)->size > 0;

    gf_batch_clear(batch_closed(wal));
    wal->written = 0;
    wal->durable = wal->collecting - 1;
    wal->segments.durable = wal->segments.indexed;
    wal->state = WAL_IDLE;
    gf_segments_release(&wal->segments, wal->oldest_written);
    if (wal->is_wanted)
        batch_start(wal);
    if (is_news)
        wal->owner->durable(wal->owner);
}

static void mark_done(struct gf_op *op, int result)
{
    struct gf_wal *wal = gf_container(op, struct gf_wal, mark.op);
    struct gf_driver *driver = driver_of(wal);

    gf_free(GF_MEMORY_LOG, wal->mark_data);
    wal->mark_data = NULL;
    driver->ops->file_close(driver, wal->before.handle);
    wal->before.handle = -1;
    flight_done(wal, unless_full(result));
}

/* A batch has ended in a new segment: the one before gets its mark. It is not synced: without it,
 * all is as well as long as nobody removes files. */
static void mark_start(struct gf_wal *wal)
{
    struct gf_driver *driver = driver_of(wal);

    wal->mark_data = gf_alloc_aligned(GF_MEMORY_LOG, GF_FILE_BLOCK, GF_FILE_BLOCK);
    gf_mark_write(wal->before.segment.salt, wal->mark_data);
    wal->mark = (struct gf_file_op){.op.done = mark_done,
                                    .data = wal->mark_data,
                                    .size = GF_FILE_BLOCK,
                                    .offset = wal->before.size - GF_FILE_BLOCK};
    wal->in_flight++;
    driver->ops->file_write_at(driver, wal->before.handle, &wal->mark);
}

static void batch_rest(struct gf_wal *wal)
{
    gf_timer_start(wal->core, &wal->full_timer, FULL_REST_NS);
    if (gf_wal_is_full(wal) && wal->owner->stalled)
        wal->owner->stalled(wal->owner);
}

/* No frame fits any more. */
static void batch_wait(struct gf_wal *wal)
{
    next_start(wal);
    if (wal->in_flight == 0)
        batch_rest(wal);
}

static void full_fired(struct gf_timer *timer)
{
    struct gf_wal *wal = gf_container(timer, struct gf_wal, full_timer);

    if (wal->error != GF_OK) {
        wal_fail(wal, wal->error);
    } else if (!wal->is_blocked) {
        batch_go_on(wal);
    } else if (wal->tail.handle >= 0) {
        frames_write(wal, wal->write.size); /* they are sealed already */
    } else {
        wal->in_flight++;
        gf_mend_start(&wal->mend);
    }
}

/* A batch begins the next segment, though there is place for it in this one. Returns false when
 * that is being made first: batch_go_on follows. */
static bool batch_roll(struct gf_wal *wal)
{
    bool is_new = wal->tail.end == GF_SEGMENT_HEADER_SIZE;

    if (!is_new && wal->next.handle < 0 && wal->roll == ROLL_WANTED) {
        wal->roll = ROLL_PREPARED;
        next_start(wal);
        if (wal->in_flight > 0)
            return false;
    }
    if (!is_new && wal->next.handle >= 0)
        next_use(wal);
    wal->roll = ROLL_NOT;
    return true;
}

/* Nothing is in flight: what comes next? */
static void batch_go_on(struct gf_wal *wal)
{
    size_t size;

    GF_ASSERT(wal->state == WAL_WRITING);
    GF_ASSERT(wal->in_flight == 0);
    if (wal->is_blocked) {
        gf_segments_give(&wal->segments); /* a spare file is of no use now, but its room is */
        batch_rest(wal);
        return;
    }
    if (wal->written == batch_closed(wal)->size) {
        if (wal->before.handle >= 0)
            mark_start(wal);
        else
            batch_end(wal);
        return;
    }
    if (wal->roll != ROLL_NOT && wal->written == 0 && !batch_roll(wal))
        return;
    size = frames_seal(wal);
    if (size == 0 && wal->next.handle >= 0) {
        next_use(wal);
        size = frames_seal(wal);
        GF_ASSERT(size > 0);
    }
    if (size > 0)
        frames_write(wal, size);
    else
        batch_wait(wal);
}

void gf_wal_trim_memory(struct gf_wal *wal)
{
    for (int i = 0; i < 2; i++)
        gf_batch_trim(&wal->batches[i]);
}

void gf_wal_limit_memory(struct gf_wal *wal, size_t size)
{
    for (int i = 0; i < 2; i++)
        wal->batches[i].capacity_max = size;
}

/* As a batch with nothing in it. */
void gf_wal_look_for_room(struct gf_wal *wal)
{
    if (wal->state != WAL_IDLE || wal->full_until_ns == 0)
        return;
    if (wal->is_blocked) {
        wal->batch_position = wal->position;
        wal->state = WAL_WRITING;
        batch_go_on(wal);
        return;
    }
    next_start(wal);
    if (wal->error != GF_OK) {
        wal_fail(wal, wal->error);
    } else if (wal->in_flight > 0) {
        wal->batch_position = wal->position;
        wal->state = WAL_WRITING;
    }
}

/* ---- Opening ---- */

static void wal_recovered(struct gf_recover *recover, int error)
{
    struct gf_wal *wal = gf_container(recover->segments, struct gf_wal, segments);
    char reason[GF_RECOVER_REASON_MAX];
    uint64_t given_total; /* the same, unless it has failed */

    memcpy(reason, recover->reason, sizeof(reason));
    wal->tail = recover->mend.tail;
    wal->ahead_end = wal->tail.end;
    wal->position = recover->position;
    wal->oldest = recover->oldest;
    wal->oldest_written = recover->oldest;
    gf_recover_progress(recover, &wal->given_size, &given_total);
    wal->segments.durable = wal->segments.indexed;
    wal->recover = NULL;
    wal->state = error == GF_OK ? WAL_IDLE : WAL_FAILED;
    if (error != GF_OK)
        wal->tail.handle = -1;
    else if (!wal->options.only_read)
        gf_segments_release(&wal->segments, wal->oldest);
    if (error == GF_OK && recover->is_full) {
        full_begin(wal);
        wal->is_blocked = wal->tail.handle < 0;
        wal->mend = recover->mend;
        wal->mend.done = wal_mended;
    }
    gf_free(GF_MEMORY_LOG, recover);
    wal->owner->opened(wal->owner, error, reason);
}

struct gf_wal *gf_wal_open(struct gf_core *core, const struct gf_wal_options *options,
                           struct gf_wal_owner *owner)
{
    struct gf_wal *wal = gf_alloc_zero(GF_MEMORY_LOG, sizeof(*wal));
    size_t dir_size = strlen(options->dir) + 1;

    gf_core_assert_here(core->id);
    GF_ASSERT(options->segment_size % GF_FILE_BLOCK == 0);
    GF_ASSERT(options->segment_size > GF_SEGMENT_HEADER_SIZE + GF_FILE_BLOCK);
    wal->core = core;
    wal->owner = owner;
    wal->options = *options;
    wal->dir = gf_alloc(GF_MEMORY_LOG, dir_size);
    memcpy(wal->dir, options->dir, dir_size);
    wal->options.dir = wal->dir;
    for (int i = 0; i < 2; i++)
        gf_batch_init(&wal->batches[i], gf_frame_size_in(options->segment_size));
    wal->collecting = 1;
    wal->tail.handle = -1;
    wal->next.handle = -1;
    wal->before.handle = -1;
    wal->full_timer.fired = full_fired;
    gf_segments_init(&wal->segments, core, wal->dir);
    wal->segments.new_size = options->segment_size;
    wal->segments.stretch_size = gf_reader_piece_size(options->read_ahead_size);
    wal->segments.removed = wal_removed;
    gf_draft_init(&wal->draft, core, wal->dir);
    wal->draft.version = options->version;
    wal->draft.done = wal_draft_done;
    wal->recover = gf_alloc_zero(GF_MEMORY_LOG, sizeof(*wal->recover));
    wal->recover->core = core;
    wal->recover->options = &wal->options;
    wal->recover->owner = owner;
    wal->recover->segments = &wal->segments;
    wal->recover->done = wal_recovered;
    gf_recover_start(wal->recover);
    return wal;
}

void gf_wal_progress(const struct gf_wal *wal, uint64_t *ret_given, uint64_t *ret_total)
{
    *ret_given = wal->given_size;
    *ret_total = wal->given_size;
    if (wal->recover)
        gf_recover_progress(wal->recover, ret_given, ret_total);
}

void gf_wal_cancel(struct gf_wal *wal)
{
    if (wal->recover)
        gf_recover_cancel(wal->recover);
}

void gf_wal_hold(struct gf_wal *wal, bool is_held)
{
    gf_recover_hold(wal->recover, is_held);
}

/* ---- For its owner ---- */

void gf_wal_append(struct gf_wal *wal, const struct gf_record *record)
{
    GF_ASSERT(wal->state != WAL_OPENING);
    if (wal->state != WAL_FAILED)
        gf_batch_append(batch_open(wal), record);
}

void gf_wal_write(struct gf_wal *wal)
{
    if (wal->state == WAL_FAILED || batch_open(wal)->size == 0)
        return;
    GF_ASSERT(wal->state != WAL_OPENING);
    wal->is_wanted = true;
    if (wal->state == WAL_IDLE)
        batch_start(wal);
}

uint64_t gf_wal_collecting(const struct gf_wal *wal)
{
    return wal->collecting;
}

uint64_t gf_wal_durable(const struct gf_wal *wal)
{
    return wal->durable;
}

bool gf_wal_busy(const struct gf_wal *wal)
{
    return wal->state == WAL_WRITING || gf_segments_busy(&wal->segments);
}

uint64_t gf_wal_waiting(const struct gf_wal *wal)
{
    return wal->batches[0].size + wal->batches[1].size - wal->written;
}

uint64_t gf_wal_size(const struct gf_wal *wal)
{
    return wal->segments.size;
}

uint64_t gf_wal_past(const struct gf_wal *wal)
{
    uint64_t past = wal->segments.size - wal->tail.size;

    return wal->next.handle >= 0 ? past - wal->next.size : past;
}

uint64_t gf_wal_left(const struct gf_wal *wal)
{
    return gf_tail_left(&wal->tail);
}

/* A spare has to be opened, too. */
static uint32_t usable_spares(const struct gf_wal *wal)
{
    return wal->lacks_files ? 0 : gf_segments_spares(&wal->segments);
}

uint64_t gf_wal_room(const struct gf_wal *wal)
{
    uint64_t spare_size = wal->options.segment_size - GF_SEGMENT_HEADER_SIZE - GF_FILE_BLOCK;
    uint64_t room = gf_wal_left(wal) + usable_spares(wal) * spare_size;

    if (wal->is_blocked)
        return 0;
    return wal->next.handle >= 0 ? room + gf_tail_left(&wal->next) : room;
}

bool gf_wal_is_full(const struct gf_wal *wal)
{
    return wal->full_until_ns != 0 && (wal->is_blocked || usable_spares(wal) == 0);
}

bool gf_wal_lacks_files(const struct gf_wal *wal)
{
    return wal->lacks_files;
}

bool gf_wal_is_blocked(const struct gf_wal *wal)
{
    return wal->is_blocked;
}

bool gf_wal_is_stalled(const struct gf_wal *wal)
{
    return !gf_timer_is_idle(&wal->full_timer) && !gf_segments_busy(&wal->segments);
}

uint64_t gf_wal_position(const struct gf_wal *wal)
{
    uint64_t position = wal->position;

    if (wal->recover)
        return gf_recover_position(wal->recover);
    if (wal->state == WAL_WRITING)
        position = wal->batch_position + wal->batches[1 - wal->open].frames_count;
    return position + wal->batches[wal->open].frames_count;
}

/* Index of the segment where `position` lies; of the first one if it is before all of them. */
static uint32_t segment_find(const struct gf_wal *wal, uint64_t position)
{
    const struct gf_segments *segments = &wal->segments;
    uint32_t next = segments->old_count + 1;

    while (next < segments->count && segments->items[next].position != 0 &&
           segments->items[next].position <= position)
        next++;
    return next - 1;
}

void gf_wal_release(struct gf_wal *wal, uint64_t position)
{
    uint32_t index = segment_find(wal, position);

    GF_ASSERT(wal->state != WAL_OPENING);
    if (wal->segments.items[index].number > wal->oldest)
        wal->oldest = wal->segments.items[index].number;
}

uint64_t gf_wal_before(const struct gf_wal *wal, uint64_t position)
{
    uint32_t index = segment_find(wal, position);
    uint64_t size = 0;

    for (uint32_t i = wal->segments.old_count; i < index; i++)
        size += wal->segments.items[i].size;
    return size;
}

struct gf_segments *gf_wal_segments(struct gf_wal *wal)
{
    GF_ASSERT(wal->state != WAL_OPENING);
    return &wal->segments;
}

void gf_wal_roll(struct gf_wal *wal)
{
    wal->roll = ROLL_WANTED;
}

void gf_wal_give_room(struct gf_wal *wal)
{
    gf_segments_give(&wal->segments);
}

void gf_wal_leave(struct gf_wal *wal)
{
    gf_segments_close(&wal->segments);
}

void gf_wal_close(struct gf_wal *wal)
{
    struct gf_driver *driver;

    if (!wal)
        return;
    GF_ASSERT(wal->in_flight == 0);
    GF_ASSERT(wal->state == WAL_FAILED || gf_wal_is_stalled(wal) ||
              (wal->state == WAL_IDLE && gf_wal_waiting(wal) == 0));
    gf_timer_stop(wal->core, &wal->full_timer);
    driver = driver_of(wal);
    if (wal->tail.handle >= 0)
        driver->ops->file_close(driver, wal->tail.handle);
    if (wal->next.handle >= 0)
        driver->ops->file_close(driver, wal->next.handle);
    if (wal->before.handle >= 0)
        driver->ops->file_close(driver, wal->before.handle);
    for (int i = 0; i < 2; i++)
        gf_batch_deinit(&wal->batches[i]);
    gf_segments_deinit(&wal->segments);
    gf_free(GF_MEMORY_LOG, wal->zeros);
    gf_free(GF_MEMORY_LOG, wal->dir);
    gf_free(GF_MEMORY_LOG, wal);
}
