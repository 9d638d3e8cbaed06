/* Locking and running a command over several cores, on its home core. See multi.h. */
#include "shards/requests/multi.h"

#include "core/assert.h"
#include "core/core.h"
#include "shards/map/outbox.h"
#include "shards/requests/multi_state.h"
#include "shards/requests/request.h"
#include "shards/requests/slice.h"
#include "shards/worker.h"

static void multi_locked(struct gf_worker *worker, struct gf_multi *multi);

void gf_part_send(struct gf_worker *worker, struct gf_part *part, enum gf_part_step step)
{
    part->step = step;
    part->refused = false;
    part->outgoing.locks = step == GF_PART_LOCK || step == GF_PART_TRY || step == GF_PART_KEYS ||
                           step == GF_PART_LOCK_RUN || step == GF_PART_TAKE;
    part->outgoing.takes = step == GF_PART_TAKE;
    if (part->core == worker->core->id)
        gf_part_arrive(worker, part);
    else
        gf_outbox_post(worker, &part->outgoing);
}

void gf_multi_lock_next(struct gf_worker *worker, struct gf_multi *multi)
{
    struct gf_part *part = &multi->parts[multi->parts_locked];
    bool last = multi->parts_locked + 1 == multi->parts_count;
    enum gf_part_step step = GF_PART_LOCK;

    if (multi->lend && multi->keys_count > 0)
        step = multi->keys_first ? GF_PART_KEYS : GF_PART_TRY;
    else if (last && !multi->lend)
        step = GF_PART_LOCK_RUN;
    if (step == GF_PART_LOCK_RUN) {
        gf_convoy_board_late(multi);
        gf_multi_list_runs(multi);
    }
    part->holds_elsewhere = multi->parts_locked > 0;
    gf_part_send(worker, part, step);
}

/* All parts so far lock partitions; from now on, keys. */
static void multi_hold(struct gf_worker *worker, struct gf_multi *multi, uint32_t count)
{
    multi->parts_out = count;
    for (uint32_t i = 0; i < count; i++)
        gf_part_send(worker, &multi->parts[i], GF_PART_HOLD);
}

static void multi_tried(struct gf_worker *worker, struct gf_multi *multi, bool refused)
{
    multi->parts_locked += !refused;
    multi->keys_first = refused;
    if (refused && multi->parts_locked > 0)
        multi_hold(worker, multi, multi->parts_locked);
    else if (multi->parts_locked < multi->parts_count)
        gf_multi_lock_next(worker, multi);
    else
        multi_locked(worker, multi);
}

static void multi_take(struct gf_worker *worker, struct gf_multi *multi)
{
    multi->parts_locked = 0;
    gf_part_send(worker, &multi->parts[0], GF_PART_TAKE);
}

/* CLIENT NO-TOUCH for what other cores have lent to this one. */
static void lent_set_untouched(struct gf_worker *worker, const struct gf_multi *multi,
                               bool untouched)
{
    for (uint32_t i = 0; i < multi->parts_count; i++) {
        const struct gf_part *part = &multi->parts[i];

        for (uint32_t p = 0; p < part->partitions_count; p++) {
            struct gf_partition *partition = worker->partitions[part->partitions[p]];

            gf_core_assert_here(partition->owner);
            partition->context.untouched = untouched;
        }
    }
}

/* The partitions on loan are used now. */
static void multi_begin_lent(struct gf_worker *worker, const struct gf_multi *multi)
{
    if (multi->first.request->no_touch)
        lent_set_untouched(worker, multi, true);
    gf_events_lend(&worker->events);
}

/* ... and not any more. */
static void multi_end_lent(struct gf_worker *worker, const struct gf_multi *multi)
{
    gf_events_return(&worker->events);
    if (multi->first.request->no_touch)
        lent_set_untouched(worker, multi, false);
}

/* The last part_home may have freed the multi. */
static void multi_send(struct gf_worker *worker, struct gf_multi *multi, uint32_t count,
                       enum gf_part_step step)
{
    multi->parts_out = count;
    for (uint32_t i = 0; i < count; i++)
        gf_part_send(worker, &multi->parts[i], step);
}

static void multi_continue(struct gf_worker *worker, struct gf_multi *multi)
{
    if (!multi->lend && multi->parts_count > 1)
        multi_send(worker, multi, multi->parts_count - 1, GF_PART_RUN);
    else if (multi->kept)
        gf_multi_keep(worker, multi);
    else
        multi_send(worker, multi, multi->parts_count, GF_PART_UNLOCK);
}

/* The leader of a convoy is long. It must not keep its riders' keys for all that time. */
static void multi_leave_riders(struct gf_worker *worker, struct gf_multi *multi)
{
    multi_end_lent(worker, multi);
    multi->breaks_up = true;
    multi_send(worker, multi, multi->parts_count, GF_PART_BACK_OFF);
}

static void multi_run_lent(struct gf_worker *worker, struct gf_multi *multi)
{
    struct gf_request *request = multi->first.request;
    uint32_t readied = worker->waiting.readied;

    /* This turn may have begun before those of the owners: what has expired for them has here. */
    for (uint32_t i = 0; i < multi->parts_count; i++) {
        if (multi->parts[i].lent_us > worker->core->wall_us)
            worker->core->wall_us = multi->parts[i].lent_us;
    }
    multi_begin_lent(worker, multi);
    if (!multi->convoy.rider) {
        if (!gf_request_run(worker, request))
            return; /* it calls gf_multi_ran later */
    } else if (!gf_request_run_if_short(worker, request)) {
        multi_leave_riders(worker, multi);
        return;
    }
    gf_convoy_board_late(multi);
    gf_convoy_run_riders(worker, multi, readied);
    gf_multi_ran(worker, multi);
}

/* Every lock is held: a lent command runs here and gives all back; the parts of a split that have
 * not run yet (all but the last) run now. */
static void multi_locked(struct gf_worker *worker, struct gf_multi *multi)
{
    if (multi->lend)
        multi_run_lent(worker, multi);
    else
        multi_continue(worker, multi);
}

void gf_multi_ran(struct gf_worker *worker, struct gf_multi *multi)
{
    multi_end_lent(worker, multi);
    multi_continue(worker, multi);
}

bool gf_multi_has_keys(const struct gf_multi *multi)
{
    return multi->keys_count > 0;
}

void gf_multi_hold(struct gf_worker *worker, struct gf_multi *multi, struct gf_sliced *slice)
{
    GF_ASSERT(multi->lend);
    multi_end_lent(worker, multi);
    multi->slice = slice;
    multi_hold(worker, multi, multi->parts_count);
}

void gf_multi_take(struct gf_worker *worker, struct gf_multi *multi)
{
    GF_ASSERT(multi->slice != NULL);
    multi_take(worker, multi);
}

static void multi_took(struct gf_worker *worker, struct gf_multi *multi)
{
    multi->parts_locked++;
    if (multi->parts_locked < multi->parts_count) {
        gf_part_send(worker, &multi->parts[multi->parts_locked], GF_PART_TAKE);
        return;
    }
    if (!multi->slice) {
        multi_locked(worker, multi);
        return;
    }
    multi_begin_lent(worker, multi);
    gf_slice_go(worker, multi->slice);
}

static void multi_held(struct gf_worker *worker, struct gf_multi *multi)
{
    if (multi->slice)
        gf_slice_held(worker, multi->slice);
    else
        gf_multi_lock_next(worker, multi);
}

/* All parts are unlocked again. With riders, it is not known whose key a BUSY was about. */
static void multi_backed_off(struct gf_worker *worker, struct gf_multi *multi)
{
    bool is_busy = multi->refusal != GF_CLAIM_BACK_OFF && !multi->first.request->waiter;
    bool had_riders = multi->convoy.rider != NULL;

    multi->parts_locked = 0;
    if (is_busy || multi->breaks_up)
        gf_convoy_break_up(worker, multi);
    if (is_busy && !had_riders)
        gf_multi_refuse(worker, multi, multi->refusal);
    else
        gf_multi_go(worker, multi);
}

static void multi_back_off(struct gf_worker *worker, struct gf_multi *multi,
                           enum gf_claim_refusal why)
{
    multi->refusal = why;
    if (multi->parts_locked > 0)
        multi_send(worker, multi, multi->parts_locked, GF_PART_BACK_OFF);
    else
        multi_backed_off(worker, multi);
}

/* A part that asked for a lock is back. */
static void multi_asked(struct gf_worker *worker, struct gf_multi *multi,
                        const struct gf_part *part)
{
    if (part->refused)
        multi_back_off(worker, multi, part->refusal);
    else if (++multi->parts_locked < multi->parts_count)
        gf_multi_lock_next(worker, multi);
    else if (part->step == GF_PART_KEYS)
        multi_take(worker, multi);
    else
        multi_locked(worker, multi);
}

/* Counts one part that is back. Returns whether it was the last. */
static bool multi_all_back(struct gf_multi *multi)
{
    GF_ASSERT(multi->parts_out > 0);
    return --multi->parts_out == 0;
}

void gf_part_home(struct gf_worker *worker, struct gf_part *part)
{
    struct gf_multi *multi = part->multi;

    switch (part->step) {
    case GF_PART_LOCK:
    case GF_PART_LOCK_RUN:
    case GF_PART_KEYS:
        multi_asked(worker, multi, part);
        return;
    case GF_PART_TRY:
        multi_tried(worker, multi, part->refused);
        return;
    case GF_PART_TAKE:
        multi_took(worker, multi);
        return;
    case GF_PART_HOLD:
        if (multi_all_back(multi))
            multi_held(worker, multi);
        return;
    case GF_PART_BACK_OFF:
        if (multi_all_back(multi))
            multi_backed_off(worker, multi);
        return;
    case GF_PART_RUN:
    case GF_PART_KEEP:
    case GF_PART_KEEP_UNLOCK:
    case GF_PART_UNLOCK:
        if (!multi_all_back(multi))
            return;
        if (!multi->kept)
            gf_multi_end(worker, multi);
        else if (part->step == GF_PART_RUN)
            gf_multi_keep(worker, multi);
        else
            gf_multi_keep_next(worker, multi);
        return;
    }
}
