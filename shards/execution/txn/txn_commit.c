/* The end of a transaction: its staged changes reach the logs, all or none, and its keys are
 * released. README.md has the three ways. */
#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "shards/execution/txn/txn_parts.h"
#include "shards/server.h"
#include "shards/storage/log/draft.h"
#include "shards/storage/log/open_joints.h"
#include "shards/worker.h"

/* ---- who logs what --------------------------------------------------------------------------- */

static void staged_move_first(struct gf_staged_entry **from, struct gf_staged_entry **to)
{
    struct gf_staged_entry *entry = *from;

    *from = entry->next;
    entry->next = *to;
    *to = entry;
}

/* In a cluster, each partition that was used gets a staged entry, though perhaps an empty one. A
 * wide transaction has also borrowed partitions in which it has used no key. */
static void staged_include_used(struct gf_txn *txn, uint8_t seen[GF_PARTITIONS_MAX / 8])
{
    struct gf_joint *joint = &txn->terms.joint;

    for (const struct gf_staged_entry *entry = joint->staged; entry; entry = entry->next)
        (void)gf_partition_is_new(seen, entry->partition);
    for (const struct gf_participant *p = txn->participants; p < txn->participants + txn->count;
         p++) {
        bool is_whole = p->has_all || p->has_whole;
        const uint16_t *used = is_whole ? p->partitions : p->key_partitions;

        for (uint32_t i = 0; i < (is_whole ? p->partitions_count : p->keys_had); i++) {
            if (gf_partition_is_new(seen, used[i]) &&
                (!is_whole || gf_record_is_served(txn->worker, used[i])))
                gf_staged_entries_include(&joint->staged, used[i]);
        }
    }
}

/* With a number, the participants have to know of each other. */
static void joint_name(struct gf_worker *worker, struct gf_joint *joint)
{
    uint32_t place = 0;

    if (gf_record_is_replicated(&worker->record))
        joint->number = gf_open_joints_number(worker);
    while (joint->number == 0)
        joint->number = gf_worker_seed(worker);
    for (const struct gf_staged_entry *entry = joint->staged; entry; entry = entry->next)
        joint->partitions_count++;
    joint->partitions =
        gf_alloc(GF_MEMORY_LOG, joint->partitions_count * sizeof(*joint->partitions));
    for (const struct gf_staged_entry *entry = joint->staged; entry; entry = entry->next)
        joint->partitions[place++] = entry->partition;
}

static bool needs_two_phases(const struct gf_worker *worker, const struct gf_joint *joint)
{
    if (gf_record_is_replicated(&worker->record))
        return joint->staged->next != NULL;
    return joint->cores_count > 1 && !gf_epochs_are_on(worker);
}

/* Gives each participant the staged entries of its core. */
static void staged_deal(struct gf_txn *txn)
{
    struct gf_worker *worker = txn->worker;
    const uint16_t *owners = worker->server->router.owners;
    struct gf_joint *joint = &txn->terms.joint;
    bool has_entry[GF_CORES_MAX] = {0};

    if (gf_record_is_replicated(&worker->record) && !txn->is_prepared)
        staged_include_used(txn, (uint8_t[GF_PARTITIONS_MAX / 8]){0});
    for (const struct gf_staged_entry *entry = joint->staged; entry; entry = entry->next) {
        joint->cores_count += !has_entry[owners[entry->partition]];
        has_entry[owners[entry->partition]] = true;
    }
    if (!txn->is_prepared && needs_two_phases(worker, joint))
        joint_name(worker, joint);
    while (joint->staged) {
        struct gf_participant *p = &txn->participants[owners[joint->staged->partition]];

        GF_ASSERT(gf_participant_holds(p)); /* what was changed had been locked */
        staged_move_first(&joint->staged, &p->staged);
    }
}

/* ---- the rounds ------------------------------------------------------------------------------ */

/* With epochs, a strict transaction releases its keys first, and only its answer waits. */
static bool is_sync(const struct gf_txn *txn)
{
    return txn->worker->durable.sync || (txn->terms.is_strict && !gf_epochs_are_on(txn->worker));
}

static void committed(struct gf_txn *txn)
{
    bool is_in_epoch = txn->terms.joint.epoch != 0;

    for (struct gf_participant *p = txn->participants; p < txn->participants + txn->count; p++) {
        if (!gf_participant_is_remote(p) && p->position > txn->position)
            txn->position = p->position;
        gf_staged_entries_free(p->staged);
        p->staged = NULL;
        p->position = 0;
        p->is_prepared = false;
    }
    gf_joint_deinit(&txn->terms.joint);
    gf_intents_withdraw(&txn->worker->server->intents, &txn->intent);
    if (txn->terms.is_strict && gf_epochs_are_on(txn->worker))
        txn->position = gf_epochs_tie_all(txn->worker);
    txn->has_travelled = txn->is_prepared = txn->terms.is_strict = false;
    if (is_in_epoch)
        gf_epoch_leave(txn->worker);
    txn->done(txn);
}

static void writers_prepared(struct gf_txn *txn)
{
    gf_embargo_lift(txn->worker, &txn->terms.joint.staged);
    gf_txn_send_holders(txn, GF_STEP_COMMIT, committed);
}

/* Without `sync`, nobody waits for what was only read. */
static void writers_prepare(struct gf_txn *txn)
{
    for (struct gf_participant *p = txn->participants; p < txn->participants + txn->count; p++) {
        if (p->staged)
            p->next = GF_STEP_PREPARE;
        else if (!is_sync(txn) && gf_participant_holds(p))
            p->next = GF_STEP_COMMIT;
    }
    gf_txn_send(txn, writers_prepared);
}

/* What it has read is on the disks before what it has made of that. */
static void readers_prepare(struct gf_txn *txn)
{
    bool has_readers = false;

    for (struct gf_participant *p = txn->participants; p < txn->participants + txn->count; p++) {
        if (is_sync(txn) && !p->staged && gf_participant_holds(p)) {
            p->next = GF_STEP_PREPARE;
            has_readers = true;
        }
    }
    for (uint32_t i = 0; has_readers && i < txn->count; i++) {
        if (txn->participants[i].staged && txn->participants[i].has_taken)
            txn->participants[i].next = GF_STEP_PAUSE;
    }
    gf_txn_send(txn, writers_prepare);
}

static void epoch_entered(struct gf_worker *worker, struct gf_epoch_guest *guest)
{
    struct gf_txn *txn = gf_container(guest, struct gf_txn, guest);

    (void)worker;
    txn->terms.joint.epoch = guest->epoch;
    gf_txn_send_holders(txn, GF_STEP_COMMIT, committed);
}

/* Collects what the participants have staged. Returns whether another core takes part. */
static bool staged_collect(struct gf_txn *txn)
{
    bool has_remote = false;

    for (struct gf_participant *p = txn->participants; p < txn->participants + txn->count; p++) {
        has_remote |= gf_participant_is_remote(p) && gf_participant_holds(p);
        while (p->staged)
            staged_move_first(&p->staged, &txn->terms.joint.staged);
    }
    return has_remote;
}

bool gf_txn_try_enter_epoch(struct gf_txn *txn)
{
    if (!txn->terms.is_logged || !gf_epochs_are_on(txn->worker))
        return true;
    txn->terms.joint.epoch = gf_epoch_try_enter(txn->worker);
    return txn->terms.joint.epoch != 0;
}

void gf_txn_commit(struct gf_txn *txn, gf_txn_done *done)
{
    struct gf_worker *worker = txn->worker;
    struct gf_joint *joint = &txn->terms.joint;
    bool has_remote;

    txn->done = done;
    txn->position = 0;
    if (txn->is_prepared) {
        writers_prepared(txn);
        return;
    }
    has_remote = staged_collect(txn);
    if (joint->staged)
        staged_deal(txn);
    if (joint->number != 0 || (is_sync(txn) && txn->terms.is_logged && has_remote)) {
        readers_prepare(txn);
        return;
    }
    if (joint->cores_count > 1 && joint->epoch == 0) {
        txn->guest.go = epoch_entered;
        if (gf_epoch_enter(worker, &txn->guest))
            epoch_entered(worker, &txn->guest);
        return;
    }
    /* COMMIT appends to this same batch. A script without keys waits, too: its function is data,
     * and its answer must not overtake its messages. */
    if (gf_embargo_is_on(worker)) {
        gf_embargo_logged(worker, &joint->staged);
        txn->position = gf_durable_seen(worker);
    }
    gf_txn_send_holders(txn, GF_STEP_COMMIT, committed);
}

/* ---- over nodes ------------------------------------------------------------------------------ */

uint32_t gf_txn_name(struct gf_txn *txn, uint64_t number, const uint16_t *partitions,
                     uint32_t count)
{
    struct gf_joint *joint = &txn->terms.joint;
    uint8_t named[GF_PARTITIONS_MAX / 8] = {0};
    uint8_t others[GF_PARTITIONS_MAX / 8];
    uint32_t parts_count = 0;

    (void)staged_collect(txn);
    for (uint32_t i = 0; i < count; i++)
        (void)gf_partition_is_new(named, partitions[i]);
    for (size_t i = 0; i < sizeof(others); i++)
        others[i] = (uint8_t)~named[i];
    for (const struct gf_staged_entry *entry = joint->staged; entry; entry = entry->next) {
        if (gf_partition_is_new(named, entry->partition))
            return 0;
    }
    staged_include_used(txn, others);
    for (const struct gf_staged_entry *entry = joint->staged; entry; entry = entry->next)
        parts_count++;
    if (parts_count == 0)
        return 0;
    joint->number = number;
    joint->partitions_count = count;
    joint->partitions = memcpy(gf_alloc(GF_MEMORY_LOG, count * sizeof(*partitions)), partitions,
                               count * sizeof(*partitions));
    return parts_count;
}

/* A participant without parts may only have borrowed partitions. */
void gf_txn_prepare(struct gf_txn *txn, gf_txn_done *done)
{
    txn->is_prepared = true;
    staged_deal(txn);
    for (struct gf_participant *p = txn->participants; p < txn->participants + txn->count; p++) {
        if (gf_participant_holds(p))
            p->next = p->staged ? GF_STEP_PREPARE : GF_STEP_PAUSE;
    }
    gf_txn_round(txn, done);
}

bool gf_txn_has_changes(const struct gf_txn *txn)
{
    return txn->is_prepared || txn->terms.joint.staged;
}

void gf_txn_keep(struct gf_txn *txn)
{
    for (struct gf_staged_entry *entry = txn->terms.joint.staged; entry; entry = entry->next)
        entry->kept_size = entry->entry.size;
    gf_embargo_keep(txn->worker, &txn->terms.joint.staged);
}

struct gf_bytes gf_txn_kept(struct gf_txn *txn, uint16_t partition)
{
    const struct gf_staged_entry *entry = txn->terms.joint.staged;

    if (txn->is_prepared)
        entry = txn->participants[txn->worker->server->router.owners[partition]].staged;
    while (entry && entry->partition != partition)
        entry = entry->next;
    return entry ? (struct gf_bytes){entry->entry.data, entry->kept_size} : GF_BYTES("");
}

/* The participants have logged the end of their own drafts. */
static void parts_retracted(struct gf_txn *txn)
{
    struct gf_joint *joint = &txn->terms.joint;
    struct gf_staged_entry *staged = joint->staged;

    joint->staged = NULL;
    gf_joint_deinit(joint);
    txn->is_prepared = false;
    for (struct gf_participant *p = txn->participants; p < txn->participants + txn->count; p++) {
        for (const struct gf_staged_entry *entry = p->staged; entry; entry = entry->next)
            gf_staged_entries_salvage(&joint->staged, entry);
        gf_staged_entries_free(p->staged);
        p->staged = NULL;
    }
    txn->worker->record.staged = &joint->staged;
    for (const struct gf_staged_entry *entry = staged; entry; entry = entry->next) {
        gf_staged_entries_salvage(&joint->staged, entry);
        gf_draft_discard_all(txn->worker, entry);
    }
    txn->worker->record.staged = NULL;
    gf_staged_entries_free(staged);
    txn->done(txn);
}

void gf_txn_discard(struct gf_txn *txn, gf_txn_done *done)
{
    txn->done = done;
    txn->terms.joint.is_aborted = true;
    for (struct gf_participant *p = txn->participants; p < txn->participants + txn->count; p++) {
        if (p->is_prepared)
            p->next = GF_STEP_RETRACT;
    }
    gf_txn_send(txn, parts_retracted);
}
