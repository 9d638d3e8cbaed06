/* Commands over several cores, at home: lock, run, answer, keep. See multi.h. */
#include "shards/requests/multi.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "shards/clients/conn.h"
#include "shards/figures/stats.h"
#include "shards/figures/timing.h"
#include "shards/requests/merge.h"
#include "shards/requests/multi_state.h"
#include "shards/requests/request.h"
#include "shards/requests/slice.h"
#include "shards/server.h"
#include "shards/worker.h"

#define NO_STEP (-1)

static void multi_locked(struct gf_worker *worker, struct gf_multi *multi);
static void multi_continue(struct gf_worker *worker, struct gf_multi *multi);
static void multi_end(struct gf_worker *worker, struct gf_multi *multi);

/* ---- locking and running ------------------------------------------------------------------- */

static void part_send(struct gf_worker *worker, struct gf_part *part, enum gf_part_step step)
{
    part->step = step;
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
    if (step == GF_PART_LOCK_RUN)
        multi->parts_out = 1;
    part_send(worker, part, step);
}

/* All parts so far lock partitions; from now on, keys. */
static void multi_hold(struct gf_worker *worker, struct gf_multi *multi, uint32_t count)
{
    multi->parts_out = count;
    for (uint32_t i = 0; i < count; i++)
        part_send(worker, &multi->parts[i], GF_PART_HOLD);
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
    part_send(worker, &multi->parts[0], GF_PART_TAKE);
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

/* Returns false when it needs the partitions longer, or again. */
static bool multi_run_lent(struct gf_worker *worker, struct gf_multi *multi)
{
    struct gf_request *request = multi->first.request;

    /* This turn may have begun before those of the owners: what has expired for them has here. */
    for (uint32_t i = 0; i < multi->parts_count; i++) {
        if (multi->parts[i].lent_us > worker->core->wall_us)
            worker->core->wall_us = multi->parts[i].lent_us;
    }
    multi_begin_lent(worker, multi);
    if (!gf_request_run(worker, request))
        return false;
    multi_end_lent(worker, multi);
    return true;
}

/* Every lock is held: a lent command runs here and gives all back; the parts of a split that have
 * not run yet (all but the last) run now. */
static void multi_locked(struct gf_worker *worker, struct gf_multi *multi)
{
    if (!multi->lend || multi_run_lent(worker, multi))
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

void gf_multi_hold(struct gf_worker *worker, struct gf_multi *multi, struct gf_slice *slice)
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
        part_send(worker, &multi->parts[multi->parts_locked], GF_PART_TAKE);
        return;
    }
    if (!multi->slice) {
        multi_locked(worker, multi);
        return;
    }
    multi_begin_lent(worker, multi);
    gf_slice_go(worker, multi->slice);
}

/* ---- answering ----------------------------------------------------------------------------- */

static void member_merge(struct gf_worker *worker, const struct gf_member *member)
{
    struct gf_request *request = member->request;
    struct gf_chain *replies[GF_CORES_MAX];
    struct gf_merge_input input = {
        .kind = request->command->merge,
        .replies = replies,
        .replies_count = member->parts_count,
        .key_parts = member->key_parts,
        .keys_count = member->keys_count,
        .seed = gf_worker_seed(worker),
    };
    struct gf_reply reply;
    enum gf_message_id failure = GF_MSG_NONE;

    for (uint32_t i = 0; i < member->parts_count; i++) {
        const struct gf_part *part = &member->parts[i];

        replies[i] = &member->parts[i].reply;
        if (GF_UNLIKELY(part->changed.size > 0))
            worker->request_hooks->broadcast(worker, &member->parts[i].changed, request->client);
        if (failure == GF_MSG_NONE)
            failure = part->failure;
        /* The slowest part: that is how long its client waited. */
        if (part->duration_ns > request->duration_ns)
            request->duration_ns = part->duration_ns;
    }
    gf_reply_init(&reply, &request->reply, request->resp);
    gf_merge(&reply, &input);
    gf_reply_end(&reply);
    request->state = GF_REQUEST_DONE;
    gf_timing_book(worker, request->command, request->duration_ns);
    if (reply.failed) {
        gf_worker_stats_of(worker, request->command)->failed++;
        gf_stats_count_error(worker, failure);
    }
}

/* The multi needs its requests no more: they have their answers. Returns the first of them, which
 * leads to the others; NULL: that was earlier. */
static struct gf_request *multi_finish(struct gf_worker *worker, struct gf_multi *multi)
{
    if (multi->finished)
        return NULL;
    multi->finished = true;
    for (struct gf_member *member = &multi->first; member; member = member->next) {
        if (!multi->lend)
            member_merge(worker, member);
        member->request->together = member->next ? member->next->request : NULL;
    }
    return multi->first.request;
}

/* It, and those that went with it: of one connection, as it is. */
static void requests_answer(struct gf_worker *worker, struct gf_request *first)
{
    struct gf_conn *conn = first->conn;

    for (struct gf_request *request = first, *next; request; request = next) {
        next = request->together;
        gf_request_home(worker, request);
    }
    if (conn)
        gf_conn_release(conn);
}

/* ---- keeping, and giving back -------------------------------------------------------------- */

/* The last part_home may have freed the multi. */
static void multi_send(struct gf_worker *worker, struct gf_multi *multi, uint32_t count,
                       enum gf_part_step step)
{
    multi->parts_out = count;
    for (uint32_t i = 0; i < count; i++)
        part_send(worker, &multi->parts[i], step);
}

/* What a part does now; or NO_STEP. */
static int keep_step(const struct gf_worker *worker, const struct gf_multi *multi,
                     const struct gf_part *part)
{
    bool sync = worker->durable.sync;
    bool alone = multi->joint.number == 0 && !sync; /* nobody waits for a disk */

    switch (multi->keeping) {
    case GF_KEEPING_SEEN:
        return sync && !part->staged ? GF_PART_KEEP : NO_STEP;
    case GF_KEEPING_STAGED:
        if (alone)
            return NO_STEP;
        if (part->staged)
            return GF_PART_KEEP;
        return sync ? NO_STEP : GF_PART_UNLOCK;
    case GF_KEEPING_LOCKS:
        if (alone)
            return GF_PART_KEEP_UNLOCK;
        return sync || part->staged ? GF_PART_UNLOCK : NO_STEP;
    case GF_KEEPING_NOTHING:
        break;
    }
    GF_ASSERT(multi->keeping != GF_KEEPING_NOTHING);
    return NO_STEP;
}

/* Returns false: no part has anything to do now. */
static bool multi_send_keep(struct gf_worker *worker, struct gf_multi *multi)
{
    struct gf_part *part = multi->parts;

    multi->parts_out = 0;
    for (uint32_t i = 0; i < multi->parts_count; i++)
        multi->parts_out += keep_step(worker, multi, &multi->parts[i]) != NO_STEP;
    if (multi->parts_out == 0)
        return false;
    /* The last one home may go on with the multi, and free it: nothing of it is looked at then. */
    for (uint32_t left = multi->parts_out; left > 0; part++) {
        int step = keep_step(worker, multi, part);

        if (step != NO_STEP) {
            left--;
            part_send(worker, part, (enum gf_part_step)step);
        }
    }
    return true;
}

static void multi_keep_next(struct gf_worker *worker, struct gf_multi *multi)
{
    do {
        if (multi->keeping == GF_KEEPING_LOCKS) {
            multi_end(worker, multi);
            return;
        }
        multi->keeping++;
    } while (!multi_send_keep(worker, multi));
}

static void multi_entered(struct gf_worker *worker, struct gf_epoch_guest *guest)
{
    struct gf_multi *multi = gf_container(guest, struct gf_multi, guest);

    multi->joint.epoch = guest->epoch;
    multi_keep_next(worker, multi);
}

/* Its staged entries are written in one epoch; that may have to be the next one. */
static void multi_keep_begin(struct gf_worker *worker, struct gf_multi *multi)
{
    bool tied = multi->joint.cores_count > 1 && gf_epochs_are_on(worker);

    multi->guest.go = multi_entered;
    if (!tied)
        multi_keep_next(worker, multi);
    else if (gf_epoch_enter(worker, &multi->guest))
        multi_entered(worker, &multi->guest);
}

/* Everything has run, and is still locked: to the disks with it. Only with `sync` does the client
 * wait for them, too. What he asks next comes behind this on every core. */
static void multi_keep(struct gf_worker *worker, struct gf_multi *multi)
{
    /* The client of a stand-in is on another core, whose messages could overtake these. */
    bool answers = !worker->durable.sync && !multi->first.request->waiter;
    struct gf_request *request = answers ? multi_finish(worker, multi) : NULL;

    gf_joint_deal(worker, &multi->joint, multi->parts, multi->parts_count);
    multi->keeping = GF_KEEPING_NOTHING;
    multi_keep_begin(worker, multi);
    if (request)
        requests_answer(worker, request);
}

static void multi_continue(struct gf_worker *worker, struct gf_multi *multi)
{
    if (!multi->lend)
        multi_send(worker, multi, multi->parts_count - 1, GF_PART_RUN);
    else if (multi->kept)
        multi_keep(worker, multi);
    else
        multi_send(worker, multi, multi->parts_count, GF_PART_UNLOCK);
}

struct gf_staged_entry **gf_multi_staged(struct gf_multi *multi)
{
    return multi->kept ? &multi->joint.staged : NULL;
}

/* All of it is over. */
static void multi_end(struct gf_worker *worker, struct gf_multi *multi)
{
    struct gf_request *request = multi_finish(worker, multi);

    if (multi->joint.epoch != 0)
        gf_epoch_leave(worker);
    for (uint32_t i = 0; i < multi->parts_count; i++)
        gf_staged_entries_free(multi->parts[i].staged);
    gf_joint_deinit(&multi->joint);
    gf_multi_free(multi);
    worker->multis_live--;
    if (request)
        requests_answer(worker, request);
}

static void multi_held(struct gf_worker *worker, struct gf_multi *multi)
{
    if (multi->slice)
        gf_slice_held(worker, multi->slice);
    else
        gf_multi_lock_next(worker, multi);
}

void gf_part_home(struct gf_worker *worker, struct gf_part *part)
{
    struct gf_multi *multi = part->multi;

    switch (part->step) {
    case GF_PART_LOCK:
        multi->parts_locked++;
        if (multi->parts_locked < multi->parts_count)
            gf_multi_lock_next(worker, multi);
        else
            multi_locked(worker, multi);
        return;
    case GF_PART_LOCK_RUN:
        multi->parts_locked++;
        multi_locked(worker, multi);
        return;
    case GF_PART_TRY:
        multi_tried(worker, multi, part->refused);
        return;
    case GF_PART_KEYS:
        multi->parts_locked++;
        if (multi->parts_locked < multi->parts_count)
            gf_multi_lock_next(worker, multi);
        else
            multi_take(worker, multi);
        return;
    case GF_PART_TAKE:
        multi_took(worker, multi);
        return;
    case GF_PART_HOLD:
        GF_ASSERT(multi->parts_out > 0);
        multi->parts_out--;
        if (multi->parts_out == 0)
            multi_held(worker, multi);
        return;
    case GF_PART_RUN:
    case GF_PART_KEEP:
    case GF_PART_KEEP_UNLOCK:
    case GF_PART_UNLOCK:
        GF_ASSERT(multi->parts_out > 0);
        multi->parts_out--;
        if (multi->parts_out > 0)
            return;
        if (!multi->kept)
            multi_end(worker, multi);
        else if (part->step == GF_PART_RUN)
            multi_keep(worker, multi);
        else
            multi_keep_next(worker, multi);
        return;
    }
}
