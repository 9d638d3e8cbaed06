/* One inquiry for each inherited joint, and its verdict into the logs. See inheritance.h. */
#include "shards/cluster/ownership/inheritance.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "raft/spread.h"
#include "shards/base/partitions/command_run.h"
#include "shards/base/partitions/intent.h"
#include "shards/base/placement/directory.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/ownership/copies.h"
#include "shards/cluster/ownership/inquiry.h"
#include "shards/cluster/ownership/ownership.h"
#include "shards/cluster/ownership/state.h"
#include "shards/execution/txn/stamps.h"
#include "shards/storage/log/cut.h"
#include "shards/storage/log/replay_joint.h"
#include "shards/worker.h"

/* A key of an undecided part, in a partition that is served. */
struct key_lock {
    struct gf_link link;
    struct gf_claim claim;
    struct gf_intent_list intent; /* a row could not be told that the partition is down */
    uint64_t hash;
    uint16_t partition;
};

struct inherited {
    struct gf_link link; /* gf_nodes.inherited */
    struct gf_worker *worker;
    uint64_t number;
    struct gf_inquiry *inquiry; /* NULL: it has ended, and `counts` is known */
    bool counts;
    struct gf_list locks; /* key_lock.link; owned */
};

static void inquiry_done(void *owner, bool counts)
{
    struct inherited *it = owner;

    gf_inquiry_destroy(it->inquiry);
    it->inquiry = NULL;
    it->counts = counts;
    gf_ownership_poke(it->worker);
}

static struct inherited *inherited_of(struct gf_worker *worker, const struct gf_aside *part)
{
    struct gf_list *list = &worker->nodes->inherited;
    struct inherited *it;

    for (struct gf_link *link = gf_list_peek_front(list); link; link = gf_list_next(list, link)) {
        if (gf_container(link, struct inherited, link)->number == part->number)
            return gf_container(link, struct inherited, link);
    }
    it = gf_alloc(GF_MEMORY_OTHER, sizeof(*it));
    *it = (struct inherited){.worker = worker, .number = part->number};
    gf_list_init(&it->locks);
    it->inquiry = gf_inquiry_start(worker, part->number, part->partitions, part->partitions_count,
                                   inquiry_done, it);
    gf_list_push_back(list, &it->link);
    return it;
}

/* Returns the partition's next part after `part`, which may be NULL. */
static const struct gf_aside *part_next(const struct gf_worker *worker, uint16_t partition,
                                        const struct gf_aside *part)
{
    const struct gf_list *parts = &worker->replay.aside;
    struct gf_link *link = part ? gf_list_next(parts, &part->link) : gf_list_peek_front(parts);

    while (link && gf_container(link, struct gf_aside, link)->partition != partition)
        link = gf_list_next(parts, link);
    return link ? gf_container(link, struct gf_aside, link) : NULL;
}

/* ---- in a partition that is served ----------------------------------------------------------- */

static void key_lock(struct inherited *it, uint16_t partition, uint64_t hash, uint64_t since_ms)
{
    struct gf_locks *locks = &it->worker->locks;
    struct key_lock *lock;

    if (gf_locks_key_is_held(locks, partition, hash))
        return;
    lock = gf_alloc(GF_MEMORY_OTHER, sizeof(*lock));
    *lock = (struct key_lock){.claim = {.partitions = &lock->partition,
                                        .hashes = &lock->hash,
                                        .count = 1,
                                        .holds = true,
                                        .changes = true},
                              .hash = hash,
                              .partition = partition};
    gf_intents_add(locks->intents, &lock->intent, hash);
    gf_locks_take(locks, &lock->claim);
    gf_locks_backdate(locks, partition, hash, since_ms); /* the part may have seen what expires */
    gf_list_push_back(&it->locks, &lock->link);
}

/* In one partition, or in all with GF_NO_PARTITION. Readers wait for the verdict's commit. */
static void keys_unlock(struct inherited *it, uint32_t partition)
{
    for (struct gf_link *link = gf_list_peek_front(&it->locks), *next; link; link = next) {
        struct key_lock *lock = gf_container(link, struct key_lock, link);

        next = gf_list_next(&it->locks, link);
        if (partition != GF_NO_PARTITION && lock->partition != partition)
            continue;
        gf_list_remove(link);
        gf_durable_changed(it->worker, &lock->hash);
        gf_locks_release(&it->worker->locks, &lock->claim);
        gf_intents_withdraw(it->worker->locks.intents, &lock->intent);
        gf_intent_list_deinit(&lock->intent);
        gf_free(GF_MEMORY_OTHER, lock);
    }
}

static void waiters_refuse(struct inherited *it)
{
    for (struct gf_link *link = gf_list_peek_front(&it->locks); link;
         link = gf_list_next(&it->locks, link))
        gf_locks_refuse(&it->worker->locks, &gf_container(link, struct key_lock, link)->claim,
                        GF_CLAIM_DOWN);
}

/* If the part fails, the frozen log loses its DONE, and so the partition is built again. */
static void part_conclude(struct inherited *it, uint16_t partition)
{
    struct gf_worker *worker = it->worker;

    gf_cut_spoil(worker);
    gf_record_outcome(worker, partition, it->counts ? GF_ENTRY_DONE : GF_ENTRY_ABORT, it->number);
    if (!it->counts) {
        gf_replay_joint_abort(&worker->replay, partition, it->number);
    } else if (!gf_replay_joint_done_served(worker, partition, it->number)) {
        gf_serving_freeze(worker);
        gf_copies_depose(worker, "it cannot run an entry of its log");
        return;
    }
    gf_stamps_note_partition(worker, partition);
    gf_journal_flush(worker->durable.journal);
    keys_unlock(it, partition);
}

static void served_look(struct gf_worker *worker, uint16_t partition)
{
    for (const struct gf_aside *part = part_next(worker, partition, NULL), *next; part;
         part = next) {
        struct inherited *it = inherited_of(worker, part);

        next = part_next(worker, partition, part);
        if (!it->inquiry && worker->view.role != GF_ROLE_DEPOSED &&
            gf_locks_let_tidy(&worker->locks, partition))
            part_conclude(it, partition);
    }
}

/* ---- before that ----------------------------------------------------------------------------- */

static void verdicts_propose(struct gf_worker *worker, uint16_t partition)
{
    const struct gf_aside *part = NULL;
    struct gf_entry_state state = {0};
    struct gf_buf entry = {0};

    while ((part = part_next(worker, partition, part))) {
        const struct inherited *it = inherited_of(worker, part);

        if (!it->inquiry)
            gf_entry_add_outcome(&entry, &state, it->counts ? GF_ENTRY_DONE : GF_ENTRY_ABORT,
                                 it->number);
    }
    if (entry.size > 0)
        gf_replicas_propose(worker->durable.replicas, partition, gf_buf_bytes(&entry));
    gf_buf_deinit(&entry);
}

/* A verdict is wrong only if the others have forgotten the joint. Then a later leader has decided
 * this part, and the entry will never be committed. */
void gf_inheritance_look(struct gf_worker *worker, uint16_t partition)
{
    if (!gf_replay_first_aside(&worker->replay, partition))
        return;
    if (gf_serving_has(worker->durable.serving, partition))
        served_look(worker, partition);
    else if (gf_serving_is_applied(worker, partition))
        verdicts_propose(worker, partition);
}

bool gf_inheritance_may_begin(struct gf_worker *worker, uint16_t partition)
{
    bool may_begin = gf_serving_may_begin(worker, partition);
    const struct gf_aside *part = NULL;
    struct gf_buf hashes = {0};
    uint64_t since_ms = 0;

    while (may_begin && (part = part_next(worker, partition, part))) {
        const struct inherited *it = inherited_of(worker, part);

        may_begin = it->inquiry && gf_inquiry_is_long(it->inquiry) &&
                    gf_replay_aside_keys(worker, part, &hashes, &since_ms);
    }
    gf_buf_deinit(&hashes);
    return may_begin;
}

void gf_inheritance_begin(struct gf_worker *worker, uint16_t partition)
{
    const struct gf_aside *part = NULL;

    gf_serving_begin(worker, partition);
    while ((part = part_next(worker, partition, part))) {
        uint64_t since_ms = UINT64_MAX;
        struct gf_buf hashes = {0};
        uint64_t hash;

        (void)gf_replay_aside_keys(worker, part, &hashes, &since_ms);
        for (size_t at = 0; at < hashes.size; at += sizeof(hash)) {
            memcpy(&hash, hashes.data + at, sizeof(hash));
            key_lock(inherited_of(worker, part), partition, hash, since_ms);
        }
        gf_buf_deinit(&hashes);
    }
}

static bool is_awaited(const struct gf_worker *worker, uint64_t number)
{
    for (uint32_t i = 0; i < worker->owned_count && !worker->nodes->has_left; i++) {
        uint16_t id = worker->owned[i];

        if ((worker->directory->states[id] != GF_PARTITION_AWAY ||
             gf_serving_has(worker->durable.serving, id)) &&
            gf_replay_has_aside(&worker->replay, id, number))
            return true;
    }
    return false;
}

/* What runs in an abandoned log is never answered. */
void gf_inheritance_tidy(struct gf_worker *worker)
{
    struct gf_list *list = &worker->nodes->inherited;

    for (struct gf_link *link = gf_list_peek_front(list), *next; link; link = next) {
        struct inherited *it = gf_container(link, struct inherited, link);

        next = gf_list_next(list, link);
        if (worker->durable.serving->mode == GF_SERVING_ABANDONED)
            keys_unlock(it, GF_NO_PARTITION);
        waiters_refuse(it);
        if (is_awaited(worker, it->number))
            continue;
        GF_ASSERT(gf_list_empty(&it->locks));
        gf_inquiry_destroy(it->inquiry);
        gf_list_remove(link);
        gf_free(GF_MEMORY_OTHER, it);
    }
}
