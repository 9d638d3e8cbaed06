/* The end of a hold: its staged changes reach the logs, all or none, and its keys are released.
 *
 *   on one core           one batch of that core's log; the answers wait for the disk, not the keys
 *   async, with epochs    each core logs its share in the same epoch (log/epoch.h)
 *   otherwise             two phases, with the keys locked (log/joint_commit.h)
 *
 * In a cluster, only a hold on a single partition does without the two phases.
 */
#include "core/assert.h"
#include "core/core.h"
#include "shards/requests/joint_parts.h"
#include "shards/scripts/hold_leg.h"
#include "shards/server.h"
#include "shards/worker.h"

/* A wide hold has also borrowed partitions in which it has used no key. */
static void staged_include_used(struct gf_hold *hold)
{
    for (uint32_t i = 0; i < hold->worker->core->count; i++) {
        const struct gf_hold_leg *leg = &hold->legs[i];

        if (leg->whole)
            gf_joint_include(&hold->joint, leg->partitions, leg->partitions_count);
        else if (leg->keys_had > 0)
            gf_joint_include(&hold->joint, leg->key_partitions, leg->keys_had);
    }
}

static void staged_deal(struct gf_hold *hold)
{
    struct gf_joint *joint = &hold->joint;

    if (gf_record_is_replicated(&hold->worker->record))
        staged_include_used(hold);
    gf_joint_prepare(hold->worker, joint);
    while (joint->staged) {
        uint16_t id = joint->staged->partition;

        GF_ASSERT(hold->partitions[id].listed);
        gf_staged_move_first(&joint->staged,
                             &hold->legs[hold->worker->server->router.owners[id]].staged);
    }
}

static void legs_keep(struct gf_hold *hold, bool changed)
{
    for (uint32_t i = 0; i < hold->worker->core->count; i++) {
        struct gf_hold_leg *leg = &hold->legs[i];

        if (leg->partitions_count > 0 && (leg->staged != NULL) == changed)
            leg->next = GF_LEG_KEEP;
    }
    gf_hold_await(hold, gf_hold_send);
}

static void epoch_entered(struct gf_worker *worker, struct gf_epoch_guest *guest)
{
    (void)worker;
    gf_hold_wake(gf_container(guest, struct gf_hold, guest));
}

static void epoch_enter(struct gf_hold *hold)
{
    hold->guest.go = epoch_entered;
    hold->pending += !gf_epoch_enter(hold->worker, &hold->guest);
}

static void epoch_leave(struct gf_hold *hold)
{
    gf_epoch_leave(hold->worker);
}

uint64_t gf_hold_commit(struct gf_hold *hold)
{
    struct gf_worker *worker = hold->worker;
    struct gf_hold_leg *here = &hold->legs[worker->core->id];

    atomic_store_explicit(&hold->busy, GF_HOLD_GO, memory_order_relaxed);
    gf_hold_release_token(hold); /* it wants no more keys */
    here->position = 0;
    if (hold->joint.staged)
        staged_deal(hold);
    if (hold->joint.number != 0 || (worker->durable.sync && hold->borrows)) {
        gf_hold_step_all(hold, GF_LEG_PAUSE);
        if (worker->durable.sync) /* what it has read is on the disk before what it made of that */
            legs_keep(hold, false);
        legs_keep(hold, true);
        gf_embargo_lift(worker, &hold->joint.staged);
    } else if (gf_embargo_is_on(worker)) {
        /* The release appends to this same batch. A script without keys waits, too: its function
         * is data, and its answer must not overtake its messages. */
        gf_embargo_logged(worker, &hold->joint.staged);
        here->position = gf_durable_seen(worker);
    } else if (hold->joint.cores_count > 1) {
        gf_hold_await(hold, epoch_enter);
        hold->joint.epoch = hold->guest.epoch;
    }
    gf_hold_step_all(hold, GF_LEG_RELEASE);
    if (hold->joint.epoch != 0)
        gf_hold_await(hold, epoch_leave);
    for (uint32_t i = 0; i < worker->core->count && hold->joint.cores_count > 0; i++) {
        gf_staged_entries_free(hold->legs[i].staged);
        hold->legs[i].staged = NULL;
    }
    gf_joint_deinit(&hold->joint);
    gf_hold_forget_keys(hold);
    gf_hold_set_long(hold, false);
    return here->position;
}
