/* Prepares, resolves and aborts a hold. See logged.h. */
#include "shards/cluster/routing/logged.h"

#include "core/alloc.h"
#include "shards/cluster/ownership/copies.h"
#include "shards/cluster/ownership/inquiry.h"
#include "shards/cluster/routing/state.h"
#include "shards/cluster/routing/undo.h"
#include "shards/execution/pubsub/publish.h"
#include "shards/storage/log/cut.h"
#include "shards/storage/log/retrieval.h"
#include "shards/worker.h"

#define LOOK_NS 1000000u
#define REFUSAL_NS 20000000u /* between two times that those who wait for its keys are refused */

struct preparing {
    struct gf_link link; /* gf_spread.preparing */
    uint64_t number;
};

/* What the fiber waits for. */
struct wait {
    struct gf_hold *hold;
    struct gf_settle settle;
    bool is_over;
    bool counts;
};

static bool is_deposed(const struct gf_hold *hold)
{
    return hold->worker->view.role == GF_ROLE_DEPOSED;
}

bool gf_logged_is_preparing(const struct gf_worker *worker, uint64_t number)
{
    const struct gf_list *list = &worker->spread->preparing;

    for (struct gf_link *link = gf_list_peek_front(list); link; link = gf_list_next(list, link)) {
        if (gf_container(link, struct preparing, link)->number == number)
            return true;
    }
    return false;
}

uint32_t gf_logged_prepare(struct gf_hold *hold, uint64_t number, const uint16_t *partitions,
                           uint32_t count)
{
    struct preparing preparing = {.number = number};
    uint32_t parts_count = gf_txn_name(&hold->txn, number, partitions, count);

    if (parts_count == 0)
        return 0;
    gf_list_push_back(&hold->worker->spread->preparing, &preparing.link);
    gf_hold_prepare(hold);
    gf_list_remove(&preparing.link);
    return parts_count;
}

static void inquiry_done(void *owner, bool counts)
{
    struct wait *wait = owner;

    wait->is_over = true;
    wait->counts = counts;
}

bool gf_logged_resolve(struct gf_hold *hold)
{
    const struct gf_joint *joint = &hold->txn.terms.joint;
    struct wait wait = {.hold = hold};
    struct gf_inquiry *inquiry = gf_inquiry_start(hold->worker, joint->number, joint->partitions,
                                                  joint->partitions_count, inquiry_done, &wait);

    while (!wait.is_over && !is_deposed(hold) && !gf_inquiry_is_long(inquiry))
        gf_hold_yield(hold, LOOK_NS);
    hold->txn.terms.busy = GF_TXN_DOWN;
    while (!wait.is_over && !is_deposed(hold)) {
        gf_copies_note_undecided(hold->worker);
        gf_hold_yield(hold, REFUSAL_NS);
    }
    hold->txn.terms.busy = GF_TXN_GO;
    gf_inquiry_destroy(inquiry);
    gf_cut_spoil(hold->worker);
    return wait.counts && !is_deposed(hold);
}

static void messages_drop(struct gf_hold *hold)
{
    (void)gf_embargo_void(hold->worker, &hold->txn.terms.joint.staged);
}

static void messages_lose(struct gf_hold *hold)
{
    if (gf_embargo_void(hold->worker, &hold->txn.terms.joint.staged))
        gf_publish_loss(hold->worker);
}

void gf_logged_drop_messages(struct gf_hold *hold, bool is_aborted)
{
    if (hold->worker->embargo.bundles.count > 0)
        gf_hold_await(hold, is_aborted ? messages_drop : messages_lose);
}

/* Returns false: there is no memory for a key. */
static bool retrieved_store(struct gf_hold *hold, struct gf_retrieved *found)
{
    bool are_stored = true;

    for (struct gf_retrieved *it = found, *next; it; it = next) {
        struct gf_parcel_place place = gf_undo_place_of(hold, it->db, it->key);
        struct gf_parcel parcel = {
            .kind = GF_PARCEL_PIECE, .key = it->key, .expire_ms = it->expire_ms, .use = it->use};

        next = it->next;
        are_stored &= gf_parcel_store(&parcel, &place, &it->value);
        gf_free(GF_MEMORY_OTHER, it);
    }
    return are_stored;
}

/* One partition after the other, so that only one is in memory twice. */
static bool lost_retrieve(struct gf_hold *hold, struct gf_undo *undo)
{
    struct gf_buf keys = {0};
    bool are_back = true;
    uint16_t partition;

    while (are_back && gf_undo_take_lost(undo, &partition, &keys)) {
        struct gf_retrieval retrieval = {.partition = partition,
                                         .now_ms = hold->slice.now_ms,
                                         .keys = (const struct gf_bytes *)(const void *)keys.data,
                                         .keys_count = keys.size / sizeof(struct gf_bytes),
                                         .staged = gf_txn_kept(&hold->txn, partition)};

        gf_incident_log(hold->worker, GF_INCIDENT_PEER,
                        "cluster: a command over several nodes is undone; %zu of its keys wait "
                        "while the log of partition %u is read",
                        retrieval.keys_count, partition);
        gf_retrieval_start(hold->worker, &retrieval);
        while (!gf_retrieval_is_over(&retrieval)) {
            if (hold->worker->cold)
                gf_hold_offer(hold); /* the values that are back make room for the next */
            gf_hold_yield(hold, LOOK_NS);
        }
        are_back = retrieved_store(hold, retrieval.found) && !retrieval.has_failed;
    }
    gf_buf_deinit(&keys);
    return are_back;
}

/* In an abandoned log the hold's commit is lost, and so its partitions are built again. */
void gf_logged_abort(struct gf_hold *hold, struct gf_undo *undo)
{
    if (!gf_txn_has_changes(&hold->txn))
        return;
    if (!is_deposed(hold) && (gf_undo_restore(undo) == 0 || lost_retrieve(hold, undo))) {
        gf_hold_discard(hold);
        gf_logged_drop_messages(hold, true);
        return;
    }
    if (!is_deposed(hold))
        gf_copies_depose(hold->worker, "it cannot undo a command over several nodes");
    while (hold->worker->durable.serving->mode != GF_SERVING_ABANDONED)
        gf_hold_yield(hold, LOOK_NS);
}

static void settled(struct gf_worker *worker, struct gf_settle *settle)
{
    struct wait *wait = gf_container(settle, struct wait, settle);

    (void)worker;
    wait->is_over = true;
    gf_hold_wake(wait->hold);
}

void gf_logged_confirm(struct gf_hold *hold)
{
    struct wait wait = {.hold = hold,
                        .settle = {.position = gf_hold_commit(hold), .done = settled}};

    wait.is_over = !gf_durable_wait(hold->worker, &wait.settle);
    while (!wait.is_over)
        gf_hold_wait(hold);
}
