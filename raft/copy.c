/* Copying records between logs.
 *
 *     await the opening of the target;
 *     for (each source) {
 *         await its opening;              // finds its end, and checks it
 *         for (each record of a scan) {   // unlike an opening, a scan can pause
 *             append it, if it is wanted;
 *             if (too much waits for the disk) await a write;
 *         }
 *     }
 *     await the last write;
 *
 * Every event defers copy_work, which finds the next step. After the first error it only waits
 * until the logs can be closed.
 */
#include "raft/copy.h"

#include <stdio.h>

#include "core/alloc.h"
#include "core/core.h"
#include "raft/recover.h"
#include "raft/scan.h"
#include "raft/wal.h"

#define SLICE_SIZE (256u << 10)     /* bytes of records in one turn */
#define WAITING_SIZE_MAX (4u << 20) /* bytes for the disk, plus one slice */
#define CLOSE_LOOK_NS 1000000u      /* between two checks whether the logs are still busy */

struct side {
    struct gf_wal_owner owner;
    struct gf_copy *copy;
    struct gf_wal *wal; /* owned, or NULL */
    bool is_opening;
};

struct gf_copy {
    struct gf_core *core;
    struct gf_copy_owner *owner;
    struct gf_wal_options source_options;
    struct side source;
    struct side target;
    struct gf_scan *scan; /* of the source; owned, or NULL */
    bool has_read_all;
    uint64_t read_size;
    struct gf_op work;
    struct gf_timer close_look;
    int error;
    char reason[GF_RECOVER_REASON_MAX];
};

static void copy_wake(struct gf_copy *copy)
{
    if (!gf_op_is_deferred(&copy->work))
        gf_core_defer(copy->core, GF_PHASE_WORK, &copy->work);
}

static void copy_fail(struct gf_copy *copy, int error, const char *reason)
{
    if (copy->error == GF_OK) {
        copy->error = error;
        (void)snprintf(copy->reason, sizeof(copy->reason), "%s", reason);
    }
    copy_wake(copy);
}

/* ---- The two logs ---- */

static struct side *side_of(struct gf_wal_owner *owner)
{
    return gf_container(owner, struct side, owner);
}

static int side_record(struct gf_wal_owner *owner, const struct gf_record *record)
{
    side_of(owner)->copy->read_size += GF_RECORD_HEADER_SIZE + record->payload.size;
    return GF_OK;
}

static void side_opened(struct gf_wal_owner *owner, int error, const char *reason)
{
    struct side *side = side_of(owner);

    side->is_opening = false;
    if (error != GF_OK)
        copy_fail(side->copy, error, reason);
    else
        copy_wake(side->copy);
}

static void side_durable(struct gf_wal_owner *owner)
{
    copy_wake(side_of(owner)->copy);
}

static void side_failed(struct gf_wal_owner *owner, int error, const char *reason)
{
    copy_fail(side_of(owner)->copy, error, reason);
}

static void side_stalled(struct gf_wal_owner *owner)
{
    copy_fail(side_of(owner)->copy, GF_ENOSPACE, "");
}

static void side_open(struct gf_copy *copy, struct side *side, const struct gf_wal_options *options)
{
    *side = (struct side){.owner = {.record = side_record,
                                    .opened = side_opened,
                                    .durable = side_durable,
                                    .failed = side_failed,
                                    .stalled = side_stalled},
                          .copy = copy,
                          .is_opening = true};
    side->wal = gf_wal_open(copy->core, options, &side->owner);
}

/* Returns false while the log cannot be closed yet. */
static bool side_close(struct side *side)
{
    if (!side->wal)
        return true;
    gf_wal_cancel(side->wal);
    if (side->is_opening || (gf_wal_busy(side->wal) && !gf_wal_is_stalled(side->wal)))
        return false;
    gf_wal_close(side->wal);
    side->wal = NULL;
    return true;
}

/* ---- Steps ---- */

static void source_next(struct gf_copy *copy)
{
    gf_scan_close(copy->scan);
    copy->scan = NULL;
    gf_wal_close(copy->source.wal);
    copy->source.wal = NULL;
    copy->source_options.dir = copy->owner->next_source(copy->owner);
    copy->has_read_all = !copy->source_options.dir;
    if (copy->has_read_all)
        copy_wake(copy);
    else
        side_open(copy, &copy->source, &copy->source_options);
}

static void source_fail(struct gf_copy *copy)
{
    char reason[GF_RECOVER_REASON_MAX];

    (void)snprintf(reason, sizeof(reason), "%s: a segment could not be read: %s",
                   copy->source_options.dir, gf_error_text(gf_scan_error(copy->scan)));
    copy_fail(copy, GF_EIO, reason);
}

static void copy_slice(struct gf_copy *copy)
{
    uint64_t end = copy->read_size + SLICE_SIZE;
    enum gf_scan_result result = GF_SCAN_RECORD;
    struct gf_record record;

    if (!copy->scan)
        copy->scan = gf_scan_open(copy->source.wal, 0, &copy->work);
    while (copy->read_size < end &&
           (result = gf_scan_next(copy->scan, &record)) == GF_SCAN_RECORD) {
        copy->read_size += GF_RECORD_HEADER_SIZE + record.payload.size;
        if (copy->owner->wants(copy->owner, record.group))
            gf_wal_append(copy->target.wal, &record);
    }
    gf_wal_write(copy->target.wal);
    if (result == GF_SCAN_RECORD)
        copy_wake(copy);
    else if (result == GF_SCAN_END)
        source_next(copy);
    else if (result == GF_SCAN_FAILED)
        source_fail(copy);
}

static void copy_end(struct gf_copy *copy)
{
    gf_scan_close(copy->scan);
    copy->scan = NULL;
    gf_timer_stop(copy->core, &copy->close_look);
    if (!side_close(&copy->source) || !side_close(&copy->target)) {
        gf_timer_start(copy->core, &copy->close_look, CLOSE_LOOK_NS);
        return;
    }
    copy->owner->done(copy->owner, copy->error, copy->reason);
    gf_free(GF_MEMORY_LOG, copy);
}

static void copy_work(struct gf_op *op, int result)
{
    struct gf_copy *copy = gf_container(op, struct gf_copy, work);

    (void)result; /* deferred work cannot fail */
    if (copy->error != GF_OK || (copy->has_read_all && gf_wal_waiting(copy->target.wal) == 0)) {
        copy_end(copy);
        return;
    }
    if (copy->has_read_all || copy->source.is_opening)
        return;
    if (!copy->source.wal)
        source_next(copy);
    else if (gf_wal_waiting(copy->target.wal) < WAITING_SIZE_MAX)
        copy_slice(copy);
}

static void close_look_fired(struct gf_timer *timer)
{
    copy_wake(gf_container(timer, struct gf_copy, close_look));
}

struct gf_copy *gf_copy_start(struct gf_core *core, const struct gf_copy_options *options,
                              struct gf_copy_owner *owner)
{
    struct gf_copy *copy = gf_alloc_zero(GF_MEMORY_LOG, sizeof(*copy));
    struct gf_wal_options target = {.dir = options->dir,
                                    .node = options->node,
                                    .segment_size = options->segment_size,
                                    .read_ahead_size = options->read_ahead_size,
                                    .version = GF_SEGMENT_VERSION};

    copy->core = core;
    copy->owner = owner;
    copy->source_options = target;
    copy->source_options.only_read = true;
    copy->work.done = copy_work;
    copy->close_look.fired = close_look_fired;
    side_open(copy, &copy->target, &target);
    return copy;
}

void gf_copy_cancel(struct gf_copy *copy)
{
    copy_fail(copy, GF_ECANCELED, "");
}

uint64_t gf_copy_progress(const struct gf_copy *copy)
{
    return copy->read_size;
}
