/* Waiting claims, and which of them is examined when a lock is released. Private to the locks
 * (lock.h).
 *
 * Each entry of a waiting claim stands in one queue: that of a key, of a whole partition, or of a
 * partition's names. Only the first of a queue can be granted, so a release examines only that one.
 * A claim that is due also stands in the partition's `due` queue. A `takes` claim is always due,
 * and stands only there.
 *
 * The first claim for a key may be blocked by the partition: an older claim wants all of it, has
 * taken it, or holds its names. The claim sleeps at the partition until that ends. Among ready
 * claims, the oldest is examined first.
 *
 *     queues -> ready            [look_at]            it is the first, and something has changed
 *     asleep -> ready            [partition_wake]     the same, for all keys of the partition
 *     ready  -> granted          [gf_lock_wait_end]   nothing is in the way
 *     ready  -> queues, asleep   [gf_lock_wait_more]  something still is
 */
#pragma once

#include "shards/base/partitions/lock.h"

struct gf_lock_key;

#define GF_LOCK_UNPLACED (INT64_C(1) << 62)

/* Of one entry of a claim that waits. */
struct gf_lock_place {
    struct gf_link link;       /* in the queue of its key, or of its kind in the partition */
    struct gf_link due_link;   /* in the partition's `due`                                 */
    struct gf_link want_link;  /* in the partition's `wants` */
    struct gf_lock_wait *wait; /* whose it is */
};

/* One claim that waits. Lives from then until it is granted or withdrawn. */
struct gf_lock_wait {
    struct gf_claim *claim;
    int64_t order;                 /* of arrival; negated if `is_first`; plus GF_LOCK_UNPLACED */
    int64_t due_order;             /* in which it has become due; INT64_MAX: it is not */
    uint64_t since_ms;             /* gf_locks.now_ms when it came */
    struct gf_pairing node;        /* while it is listed */
    bool in_conflict;              /* it is to be refused (lock_refuse.c)               */
    bool listed;                   /* it is ready, or sleeps                            */
    uint32_t stuck;                /* index of the entry that it waits for              */
    struct gf_lock_place places[]; /* one for each entry of the claim                  */
};

/* gf_lock_first - the oldest in the queue of a key, or in `whole` or `names`; or NULL. */
static inline struct gf_lock_wait *gf_lock_first(const struct gf_list *queue)
{
    struct gf_link *link = gf_list_peek_front(queue);

    return link ? gf_container(link, struct gf_lock_place, link)->wait : NULL;
}

/* gf_lock_first_due - the oldest who is due in a partition; or NULL. */
static inline struct gf_lock_wait *gf_lock_first_due(const struct gf_lock_partition *partition)
{
    struct gf_link *link = gf_list_peek_front(&partition->due);

    return link ? gf_container(link, struct gf_lock_place, due_link)->wait : NULL;
}

/* gf_lock_first_want - the oldest claim that waits in a partition, `takes` aside; or NULL. */
static inline struct gf_lock_wait *gf_lock_first_want(const struct gf_lock_partition *partition)
{
    struct gf_link *link = gf_list_peek_front(&partition->wants);

    return link ? gf_container(link, struct gf_lock_place, want_link)->wait : NULL;
}

/* gf_lock_is_placed - false for NULL. */
static inline bool gf_lock_is_placed(const struct gf_lock_wait *wait)
{
    return wait && wait->order < GF_LOCK_UNPLACED;
}

/* gf_lock_first_placed - the placed claim that has come first to a partition; or NULL. */
const struct gf_lock_wait *gf_lock_first_placed(const struct gf_lock_partition *partition);

/* gf_lock_wait_begin - a claim must wait, because of its entry `stuck`. */
void gf_lock_wait_begin(struct gf_locks *locks, struct gf_claim *claim, int64_t order,
                        uint32_t stuck, bool due);

/* gf_lock_wait_next - the oldest that is ready, to be looked at, or NULL. One of the two below
 * follows. */
struct gf_lock_wait *gf_lock_wait_next(struct gf_locks *locks);

/* gf_lock_wait_more - it must still wait, because of its entry `stuck`. */
void gf_lock_wait_more(struct gf_locks *locks, struct gf_lock_wait *wait, bool due);

/* gf_lock_wait_end - it is granted, and has what it holds: it leaves its queues. */
void gf_lock_wait_end(struct gf_locks *locks, struct gf_lock_wait *wait);

/* gf_lock_wait_withdraw - it leaves its queues without a grant. gf_lock_grant_ready must follow. */
void gf_lock_wait_withdraw(struct gf_locks *locks, struct gf_lock_wait *wait);

/* gf_lock_grant_ready - examine the ready claims, and grant those that are free. */
void gf_lock_grant_ready(struct gf_locks *locks);

/* gf_lock_left - one entry less of `claim` holds something in the partition, or waits there. */
void gf_lock_left(struct gf_locks *locks, struct gf_lock_partition *partition,
                  const struct gf_claim *claim);

/* gf_lock_left_key - the same, of a key. */
void gf_lock_left_key(struct gf_locks *locks, struct gf_lock_key *key);
