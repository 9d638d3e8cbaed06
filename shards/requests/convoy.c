/* Decides which commands over several cores lock together. See convoy.h. */
#include "shards/requests/convoy.h"

#include <string.h>

#include "core/core.h"
#include "shards/clients/conn.h"
#include "shards/requests/multi_state.h"
#include "shards/requests/request.h"
#include "shards/requests/slice.h"
#include "shards/worker.h"

#define KNOWN_KEYS_MAX 16 /* keys by which a command is found as a leader, and finds one */

static struct gf_multi *multi_of(struct gf_link *link)
{
    return gf_container(link, struct gf_multi, convoy.link);
}

/* ---- who goes together --------------------------------------------------------------------- */

/* A caching client stays out: it must get its answer before a later rider's invalidation. */
static bool may_join(const struct gf_worker *worker, const struct gf_multi *multi)
{
    const struct gf_request *request = multi->first.request;
    bool is_slow = multi->first.parts_count > 1 || gf_record_is_replicated(&worker->record);

    return multi->keys_count > 0 && is_slow && request->conn && !request->conn->tracking &&
           (!request->errand || request->errand->may_ride);
}

/* Whether two multis take the same steps. */
static bool are_alike(const struct gf_multi *a, const struct gf_multi *b)
{
    return a->txn.terms.lends == b->txn.terms.lends &&
           a->txn.terms.is_logged == b->txn.terms.is_logged &&
           a->first.request->hasty == b->first.request->hasty &&
           a->first.request->no_touch == b->first.request->no_touch;
}

static bool parts_lock_the_same(const struct gf_part *a, const struct gf_part *b)
{
    size_t count = a->keys_count;

    return count == b->keys_count &&
           memcmp(a->key_hashes, b->key_hashes, count * sizeof(*a->key_hashes)) == 0 &&
           memcmp(a->key_partitions, b->key_partitions, count * sizeof(*a->key_partitions)) == 0;
}

/* Whether each command of `multi` needs exactly the locks of the leader's first command. */
static bool has_same_keys(const struct gf_multi *multi, const struct gf_multi *leader)
{
    for (const struct gf_member *member = &multi->first; member; member = member->next) {
        if (member->parts_count != leader->first.parts_count ||
            member->reads != leader->first.reads || member->changes != leader->first.changes)
            return false;
        for (uint32_t i = 0; i < member->parts_count; i++) {
            if (!parts_lock_the_same(&member->parts[i], &leader->first.parts[i]))
                return false;
        }
    }
    return true;
}

/* Beside a long command, the leader may get stuck at a key that `multi` does not need. */
static bool may_follow(const struct gf_worker *worker, const struct gf_multi *multi,
                       const struct gf_multi *leader)
{
    return !gf_slices_anywhere(worker) || has_same_keys(multi, leader);
}

/* An earlier request of its own connection may be queued behind the leader's locks. */
static bool may_use_locks(const struct gf_multi *multi, const struct gf_multi *leader)
{
    return !multi->convoy.has_earlier && has_same_keys(multi, leader);
}

/* Makes riders of the oldest followers that fit. With `locked`, no key can be added any more. */
static void board(struct gf_multi *leader, bool locked)
{
    struct gf_list *followers = &leader->convoy.followers;
    struct gf_multi *last = leader;
    size_t keys_count = 0, size = 0;

    for (struct gf_multi *multi = leader; multi; multi = multi->convoy.rider) {
        keys_count += multi->keys_count;
        size += multi->size;
        last = multi;
    }
    for (struct gf_link *link = gf_list_peek_front(followers), *next; link; link = next) {
        struct gf_multi *multi = multi_of(link);

        next = gf_list_next(followers, link);
        if (!are_alike(multi, leader) || (locked && !may_use_locks(multi, leader)))
            continue;
        keys_count += multi->keys_count;
        size += multi->size;
        if (keys_count > GF_MULTI_KEYS_MAX || size > GF_MULTI_SIZE_MAX)
            return;
        gf_list_remove(link);
        last->convoy.rider = multi;
        last = multi;
    }
}

void gf_convoy_board_late(struct gf_multi *leader)
{
    board(leader, true);
}

/* ---- leaders ------------------------------------------------------------------------------- */

/* The first keys on each core. Returns how many there are. */
static uint32_t known_keys(const struct gf_multi *multi, uint64_t ret_hashes[KNOWN_KEYS_MAX])
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < multi->first.parts_count; i++) {
        const struct gf_part *part = &multi->first.parts[i];

        for (uint32_t k = 0; k < part->keys_count && k < KNOWN_KEYS_MAX / 2; k++) {
            if (count == KNOWN_KEYS_MAX)
                return count;
            ret_hashes[count++] = part->key_hashes[k];
        }
    }
    return count;
}

static struct gf_convoy_slot *slot_of(struct gf_worker *worker, uint64_t hash)
{
    return &worker->convoys.slots[hash % GF_CONVOY_SLOTS];
}

static void lead(struct gf_worker *worker, struct gf_multi *leader)
{
    uint64_t hashes[KNOWN_KEYS_MAX];
    uint32_t count = known_keys(leader, hashes);

    for (uint32_t i = 0; i < count; i++)
        *slot_of(worker, hashes[i]) = (struct gf_convoy_slot){.hash = hashes[i], .leader = leader};
    board(leader, false);
    gf_multi_go(worker, leader);
}

/* Returns false: there is no leader to follow. */
static bool follow(struct gf_worker *worker, struct gf_multi *multi)
{
    uint64_t hashes[KNOWN_KEYS_MAX];
    uint32_t count = known_keys(multi, hashes);

    for (uint32_t i = 0; i < count; i++) {
        const struct gf_convoy_slot *slot = slot_of(worker, hashes[i]);

        if (slot->leader && slot->hash == hashes[i] && may_follow(worker, multi, slot->leader)) {
            multi->convoy.key_hash = hashes[i];
            multi->convoy.has_earlier =
                multi->first.request->conn->requests_count > multi->members_count;
            gf_list_push_back(&slot->leader->convoy.followers, &multi->convoy.link);
            return true;
        }
    }
    return false;
}

void gf_convoy_start(struct gf_worker *worker, struct gf_multi *multi)
{
    if (!may_join(worker, multi))
        gf_multi_go(worker, multi);
    else if (!follow(worker, multi))
        lead(worker, multi);
}

void gf_convoy_resign(struct gf_worker *worker, struct gf_multi *leader, struct gf_list *followers)
{
    uint64_t hashes[KNOWN_KEYS_MAX];
    uint32_t count = known_keys(leader, hashes);

    for (uint32_t i = 0; i < count; i++) {
        if (slot_of(worker, hashes[i])->leader == leader)
            slot_of(worker, hashes[i])->leader = NULL;
    }
    gf_list_splice_back(followers, &leader->convoy.followers);
}

/* The new leader takes over the followers that waited for the same key as it did. */
static void inherit(struct gf_worker *worker, struct gf_multi *leader, struct gf_list *followers)
{
    for (struct gf_link *link = gf_list_peek_front(followers), *next; link; link = next) {
        struct gf_multi *multi = multi_of(link);

        next = gf_list_next(followers, link);
        if (multi->convoy.key_hash != leader->convoy.key_hash)
            continue;
        gf_list_remove(link);
        if (may_follow(worker, multi, leader))
            gf_list_push_back(&leader->convoy.followers, link);
        else
            gf_multi_go(worker, multi);
    }
}

/* Followers do not look for another leader. With two hot keys they could change lines for ever. */
void gf_convoy_resume(struct gf_worker *worker, struct gf_list *followers)
{
    struct gf_link *link;

    while ((link = gf_list_pop_front(followers))) {
        inherit(worker, multi_of(link), followers);
        lead(worker, multi_of(link));
    }
}

/* ---- riders -------------------------------------------------------------------------------- */

/* Takes the rider behind `multi` out of the convoy. */
static struct gf_multi *rider_pop(struct gf_multi *multi)
{
    struct gf_multi *rider = multi->convoy.rider;

    multi->convoy.rider = rider->convoy.rider;
    rider->convoy.rider = NULL;
    return rider;
}

/* The riders behind `last` become the oldest followers again. */
static void unboard(struct gf_multi *leader, struct gf_multi *last)
{
    struct gf_link *oldest = leader->convoy.followers.head.next;

    while (last->convoy.rider)
        gf_list_insert_before(oldest, &rider_pop(last)->convoy.link);
}

/* Returns false: it is long, and has done nothing. */
static bool rider_run(struct gf_worker *worker, struct gf_multi *rider, struct gf_multi *leader)
{
    struct gf_request *request = rider->first.request;

    request->multi = leader; /* which logs its changes */
    if (gf_request_run_if_short(worker, request))
        return true;
    request->multi = rider;
    return false;
}

void gf_convoy_run_riders(struct gf_worker *worker, struct gf_multi *leader, uint32_t readied)
{
    struct gf_multi *last = leader;
    bool waits_for_disk = worker->durable.sync || gf_record_is_replicated(&worker->record);
    uint64_t end_ns;

    if (!leader->convoy.rider)
        return;
    end_ns = gf_core_clock_ns(worker->core) + GF_SLICE_NS;
    do {
        if (readied != worker->waiting.readied && !waits_for_disk)
            break; /* a wait for the disk per element would cost too much */
        if (rider_run(worker, last->convoy.rider, leader))
            last = last->convoy.rider;
        else
            gf_multi_go(worker, rider_pop(last));
    } while (last->convoy.rider && gf_core_clock_ns(worker->core) < end_ns);
    unboard(leader, last);
}

void gf_convoy_break_up(struct gf_worker *worker, struct gf_multi *leader)
{
    struct gf_list others;
    struct gf_link *link;

    gf_list_init(&others);
    unboard(leader, leader);
    gf_convoy_resign(worker, leader, &others);
    while ((link = gf_list_pop_front(&others)))
        gf_multi_go(worker, multi_of(link));
}
