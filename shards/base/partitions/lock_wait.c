/* The queues of waiting claims. See lock_wait.h. */
#include "shards/base/partitions/lock_wait.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "shards/base/partitions/lock_key.h"

/* ---- who is looked at ---------------------------------------------------------------------- */

static struct gf_lock_wait *listed_of(const struct gf_pairing *node)
{
    return gf_container(node, struct gf_lock_wait, node);
}

static bool is_older(const struct gf_pairing *a, const struct gf_pairing *b)
{
    return listed_of(a)->order < listed_of(b)->order;
}

/* Something has changed for the first of a queue. */
static void look_at(struct gf_locks *locks, struct gf_lock_wait *first)
{
    if (!first || first->listed)
        return;
    first->listed = true;
    gf_pairing_push(&locks->ready, &first->node, is_older);
}

/* Even if it sleeps: a placed claim may have passed it, and then it is not due any more. */
static void look_at_due(struct gf_locks *locks, const struct gf_lock_partition *partition)
{
    struct gf_lock_wait *first = gf_lock_first_due(partition);

    if (first && first->listed) {
        (void)gf_pairing_remove(&first->node, is_older);
        first->listed = false;
    }
    look_at(locks, first);
}

/* Something has changed for those who want keys there: but not while nobody gets at any, or only
 * who reads, nor for who is behind a claim on all of them. */
static void partition_wake(struct gf_locks *locks, struct gf_lock_partition *partition)
{
    const struct gf_lock_wait *whole = gf_lock_first(&partition->whole);
    int64_t end = whole ? whole->order : INT64_MAX;

    if (partition->held_whole > partition->held_takes)
        return;
    if (partition->held_names > 0 && partition->names_order < end)
        end = partition->names_order;
    for (uint32_t reads = partition->held_reads; reads <= 1; reads++) {
        struct gf_pairing **asleep = &partition->asleep[reads];

        while (*asleep && listed_of(*asleep)->order < end)
            gf_pairing_push(&locks->ready, gf_pairing_remove(*asleep, is_older), is_older);
    }
}

void gf_lock_left(struct gf_locks *locks, struct gf_lock_partition *partition,
                  const struct gf_claim *claim)
{
    struct gf_lock_wait *whole = gf_lock_first(&partition->whole);

    if (gf_list_empty(&locks->waiting))
        return;
    if (partition->held == 0 || (whole && whole->claim->names))
        look_at(locks, whole);
    if (claim->hashes && !claim->changes)
        return;
    look_at(locks, gf_lock_first(&partition->names));
    if (claim->hashes)
        return;
    look_at_due(locks, partition);
    partition_wake(locks, partition);
}

void gf_lock_left_key(struct gf_locks *locks, struct gf_lock_key *key)
{
    if (key->held > 0)
        return;
    if (gf_list_empty(&key->queue))
        gf_lock_key_forget(locks, key);
    else
        look_at(locks, gf_lock_first(&key->queue));
}

struct gf_lock_wait *gf_lock_wait_next(struct gf_locks *locks)
{
    if (!locks->ready)
        return NULL;
    locks->looks++;
    return listed_of(gf_pairing_remove(locks->ready, is_older));
}

/* ---- due ----------------------------------------------------------------------------------- */

static void wait_set_due(struct gf_locks *locks, struct gf_lock_wait *wait, bool due)
{
    struct gf_claim *claim = wait->claim;

    if (claim->due == due)
        return;
    claim->due = due;
    wait->due_order = due ? ++locks->arrivals : INT64_MAX;
    for (uint32_t i = 0; i < claim->count; i++) {
        if (due)
            gf_list_push_back(&locks->partitions[claim->partitions[i]].due,
                              &wait->places[i].due_link);
        else
            gf_list_remove(&wait->places[i].due_link);
    }
    for (uint32_t i = 0; i < claim->count && !due; i++) {
        struct gf_lock_partition *partition = &locks->partitions[claim->partitions[i]];

        look_at_due(locks, partition);
        if (claim->names)
            partition_wake(locks, partition); /* changes let due names go first */
    }
}

/* ---- waiting ------------------------------------------------------------------------------- */

/* Where an entry waits; NULL: it takes the partition, and is in no queue but `due`. */
static struct gf_list *entry_queue(struct gf_locks *locks, const struct gf_claim *claim, uint32_t i)
{
    struct gf_lock_partition *partition = &locks->partitions[claim->partitions[i]];

    if (claim->hashes)
        return &gf_lock_key_use(locks, claim->hashes[i])->queue;
    if (claim->names && !claim->holds)
        return &partition->names;
    return claim->takes ? NULL : &partition->whole;
}

static const struct gf_lock_wait *wait_of_queued(const struct gf_link *link)
{
    return gf_container(link, struct gf_lock_place, link)->wait;
}

static const struct gf_lock_wait *wait_of_want(const struct gf_link *link)
{
    return gf_container(link, struct gf_lock_place, want_link)->wait;
}

static const struct gf_lock_wait *wait_of_claim(const struct gf_link *link)
{
    return gf_container(link, struct gf_claim, link)->wait;
}

/* A placed claim goes between the placed ones and the others. Either may be a crowd, so that point
 * is sought from both ends. */
static void queue_join(struct gf_list *queue, struct gf_link *link,
                       const struct gf_lock_wait *(*wait_of)(const struct gf_link *link))
{
    int64_t order = wait_of(link)->order;
    struct gf_link *front = queue->head.next, *back = queue->head.prev;

    while (back != &queue->head && wait_of(back)->order > order && wait_of(front)->order <= order) {
        front = front->next;
        back = back->prev;
    }
    gf_list_insert_before(back != &queue->head && wait_of(back)->order > order ? front : back->next,
                          link);
}

const struct gf_lock_wait *gf_lock_first_placed(const struct gf_lock_partition *partition)
{
    struct gf_link *link = gf_list_peek_front(&partition->wants);

    while (link && wait_of_want(link)->claim->is_first)
        link = gf_list_next(&partition->wants, link);
    return link && gf_lock_is_placed(wait_of_want(link)) ? wait_of_want(link) : NULL;
}

static void wait_enqueue(struct gf_locks *locks, struct gf_lock_wait *wait)
{
    const struct gf_claim *claim = wait->claim;

    for (uint32_t i = 0; i < claim->count; i++)
        wait->places[i].wait = wait;
    for (uint32_t i = 0; i < claim->count && !claim->takes; i++) {
        struct gf_lock_partition *partition = &locks->partitions[claim->partitions[i]];

        queue_join(entry_queue(locks, claim, i), &wait->places[i].link, wait_of_queued);
        queue_join(&partition->wants, &wait->places[i].want_link, wait_of_want);
        partition->wanted++;
        partition->wanted_names += claim->names;
        partition->wanted_changes += claim->changes && gf_lock_is_placed(wait);
    }
}

static void wait_dequeue(struct gf_locks *locks, struct gf_lock_wait *wait)
{
    const struct gf_claim *claim = wait->claim;

    for (uint32_t i = 0; i < claim->count && !claim->takes; i++) {
        struct gf_lock_partition *partition = &locks->partitions[claim->partitions[i]];

        GF_ASSERT(partition->wanted > 0);
        gf_list_remove(&wait->places[i].link);
        gf_list_remove(&wait->places[i].want_link);
        partition->wanted--;
        partition->wanted_names -= claim->names;
        partition->wanted_changes -= claim->changes && gf_lock_is_placed(wait);
        if (claim->hashes)
            gf_lock_left_key(locks, gf_lock_key_find(locks, claim->hashes[i]));
        gf_lock_left(locks, partition, claim);
    }
}

/* The first in the queue of a key that nobody holds waits for something else in the partition. */
static bool wait_sleeps(const struct gf_locks *locks, const struct gf_lock_wait *wait)
{
    const struct gf_claim *claim = wait->claim;
    const struct gf_lock_key *key =
        claim->hashes ? gf_lock_key_find(locks, claim->hashes[wait->stuck]) : NULL;

    return key && key->held == 0 && gf_lock_first(&key->queue) == wait;
}

void gf_lock_wait_more(struct gf_locks *locks, struct gf_lock_wait *wait, bool due)
{
    const struct gf_claim *claim = wait->claim;

    wait_set_due(locks, wait, due);
    wait->listed = wait_sleeps(locks, wait);
    if (wait->listed)
        gf_pairing_push(&locks->partitions[claim->partitions[wait->stuck]].asleep[claim->reads],
                        &wait->node, is_older);
}

void gf_lock_wait_begin(struct gf_locks *locks, struct gf_claim *claim, int64_t order,
                        uint32_t stuck, bool due)
{
    struct gf_lock_wait *wait =
        gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*wait) + claim->count * sizeof(wait->places[0]));

    wait->claim = claim;
    locks->arrivals++;
    wait->order = order;
    wait->due_order = INT64_MAX;
    wait->since_ms = locks->now_ms;
    wait->stuck = stuck;
    claim->wait = wait;
    claim->due = false;
    wait_enqueue(locks, wait);
    queue_join(&locks->waiting, &claim->link, wait_of_claim);
    locks->busy++;
    gf_lock_wait_more(locks, wait, due);
}

void gf_lock_wait_end(struct gf_locks *locks, struct gf_lock_wait *wait)
{
    struct gf_claim *claim = wait->claim;

    GF_ASSERT(locks->busy > 0);
    GF_ASSERT(wait->listed); /* so nobody looks at it now */
    wait_set_due(locks, wait, false);
    wait_dequeue(locks, wait);
    if (claim->names)
        locks->passes = 0;
    gf_list_remove(&claim->link);
    claim->wait = NULL;
    locks->busy--;
    gf_free(GF_MEMORY_OTHER, wait);
}

void gf_lock_wait_withdraw(struct gf_locks *locks, struct gf_lock_wait *wait)
{
    if (wait->listed)
        (void)gf_pairing_remove(&wait->node, is_older);
    wait->listed = true;
    gf_lock_wait_end(locks, wait);
}
