/* The steps of a participant, on its core, and the logging of its changes. See participant.h. */
#include "shards/execution/txn/participant.h"

#include "core/assert.h"
#include "core/core.h"
#include "core/multicast.h"
#include "shards/execution/txn/participant_parts.h"
#include "shards/execution/txn/txn.h"
#include "shards/storage/log/compact.h"
#include "shards/storage/log/open_joints.h"
#include "shards/worker.h"
#include "core/alloc.h"

/* Once it is home, the transaction may be gone. */
static void step_end(struct gf_worker *worker, struct gf_participant *p, bool is_done)
{
    if (is_done) {
        gf_participant_find_open(worker, p, gf_multicast_has_caught_up(worker->core));
        gf_message_return(worker, &p->message);
    }
    worker->txn_hooks->stepped(worker);
}

static void disk_settled(struct gf_worker *worker, struct gf_settle *settle)
{
    step_end(worker, gf_container(settle, struct gf_participant, settle), true);
}

/* Returns false: it waits. */
static bool disk_has(struct gf_worker *worker, struct gf_participant *p, uint64_t position)
{
    p->settle = (struct gf_settle){.position = position, .done = disk_settled};
    return position == 0 || !gf_durable_wait(worker, &p->settle);
}

/* ---- the log --------------------------------------------------------------------------------- */

/* Returns the position to wait for. */
static uint64_t staged_append(struct gf_worker *worker, const struct gf_participant *p)
{
    const struct gf_joint *joint = &p->terms->joint;
    bool is_replicated = gf_record_is_replicated(&worker->record);

    if (!p->staged && is_replicated)
        return p->terms->is_strict ? gf_durable_certain(worker) : gf_durable_seen(worker);
    gf_epoch_refresh(worker);
    GF_ASSERT(joint->epoch == 0 || joint->epoch == worker->epoch.current);
    if (joint->number != 0 && is_replicated)
        gf_open_joints_add(worker, joint, p->staged);
    for (const struct gf_staged_entry *entry = p->staged; entry; entry = entry->next)
        gf_record_staged(worker, entry, joint);
    if (joint->number != 0 && is_replicated)
        gf_open_joints_appended(worker);
    gf_durable_watch(worker);
    return gf_journal_position(worker->durable.journal);
}

static void staged_confirm(struct gf_worker *worker, const struct gf_participant *p)
{
    const struct gf_joint *joint = &p->terms->joint;

    if (joint->number == 0 || !p->staged)
        return;
    if (gf_record_is_replicated(&worker->record))
        gf_open_joints_decide(worker, joint);
    for (const struct gf_staged_entry *entry = p->staged; entry; entry = entry->next) {
        if (!gf_record_is_replicated(&worker->record))
            gf_record_done(worker, entry->partition, joint->number);
        if (entry->swapped) /* only now: a rewrite begins with the libraries, staged ones too */
            gf_compact_restart(worker, entry->partition);
    }
}

static bool prepare(struct gf_worker *worker, struct gf_participant *p)
{
    uint64_t position = staged_append(worker, p);

    p->is_prepared = true;
    gf_participant_unborrow(worker, p);
    return disk_has(worker, p, position);
}

/* With `sync`, the keys are released before the disk has their changes: readers wait for it.
 * Returns the position for all that the participant has seen. */
static uint64_t keys_mark(struct gf_worker *worker, const struct gf_participant *p)
{
    uint64_t position = 0;

    if (p->has_all || p->has_whole) {
        if (p->staged)
            gf_durable_changed(worker, NULL);
        position = gf_durable_seen(worker);
    }
    for (uint32_t i = 0; i < p->keys_had; i++) {
        if (p->staged)
            gf_durable_changed(worker, &p->hashes[i]);
        if (position < gf_durable_seen_key(worker, p->hashes[i]))
            position = gf_durable_seen_key(worker, p->hashes[i]);
    }
    return position;
}

static bool commit(struct gf_worker *worker, struct gf_participant *p)
{
    gf_memory_add(GF_MEMORY_DATA, p->grown);
    p->grown = 0;
    if (p->is_prepared) {
        staged_confirm(worker, p);
        gf_embargo_lift(worker, &p->staged);
    } else {
        if (p->staged)
            (void)staged_append(worker, p);
        if (worker->durable.sync) {
            gf_embargo_logged(worker, &p->staged);
            p->position = keys_mark(worker, p);
        } else if (p->terms->is_strict) {
            p->position = gf_durable_certain(worker);
        }
    }
    gf_participant_release(worker, p);
    return !p->terms->waits || disk_has(worker, p, p->position);
}

/* ---- steps ----------------------------------------------------------------------------------- */

void gf_participant_go_on(struct gf_worker *worker, struct gf_participant *p)
{
    gf_timer_stop(worker->core, &p->timer);
    step_end(worker, p, true);
}

static bool step_do(struct gf_worker *worker, struct gf_participant *p)
{
    switch (p->step) {
    case GF_STEP_TRY:
        (void)gf_participant_try(worker, p);
        break;
    case GF_STEP_LOCK:
        return gf_participant_lock(worker, p);
    case GF_STEP_AWAIT:
    case GF_STEP_GRAB:
    case GF_STEP_GRAB_ALL:
    case GF_STEP_PICK:
    case GF_STEP_TAKE:
        return gf_participant_claim(worker, p);
    case GF_STEP_PREPARE:
        return prepare(worker, p);
    case GF_STEP_COMMIT:
        return commit(worker, p);
    case GF_STEP_RETRACT:
        staged_confirm(worker, p);
        p->is_prepared = false;
        break;
    case GF_STEP_PAUSE:
        gf_participant_pause(worker, p);
        break;
    case GF_STEP_OFFER:
        return gf_participant_offer(worker, p);
    case GF_STEP_BACK_OFF:
        p->has_refused = gf_participant_back_off(worker, p);
        break;
    case GF_STEP_NONE:
        break;
    }
    return true;
}

static bool step_begin(struct gf_worker *worker, struct gf_participant *p)
{
    GF_ASSERT(p->message.to == worker->core->id);
    if (p->is_in_set || gf_participant_is_remote(p))
        gf_core_hurry(worker->core);
    /* This turn may have begun before the coordinator's. No key may go back in time. */
    if (p->sent_us > worker->core->wall_us)
        worker->core->wall_us = p->sent_us;
    return step_do(worker, p);
}

void gf_participant_arrive(struct gf_worker *worker, struct gf_message *message)
{
    struct gf_participant *p = gf_container(message, struct gf_participant, message);
    struct gf_moment outer, served = p->terms->moment;

    served.step += served.step != 0;
    outer = gf_moment_keep(worker, served);
    step_end(worker, p, step_begin(worker, p));
    (void)gf_moment_keep(worker, outer);
}

bool gf_participant_step(struct gf_worker *worker, struct gf_participant *p)
{
    GF_ASSERT(p->is_in_set);
    return step_begin(worker, p);
}

void gf_participant_leave_set(struct gf_worker *worker, struct gf_participant *p)
{
    gf_participant_find_open(worker, p, true);
}
