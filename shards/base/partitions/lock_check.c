/* Asserts that the lock tables agree with the claims. */
#include "core/alloc.h"
#include "core/assert.h"
#include "shards/base/partitions/lock.h"
#include "shards/base/partitions/lock_key.h"
#include "shards/base/partitions/lock_wait.h"

static uint32_t held_of_key(const struct gf_locks *locks, uint64_t hash)
{
    const struct gf_lock_key *key = gf_lock_key_find(locks, hash);

    return key ? key->held : 0;
}

/* Does a waiting claim overlap with what is held? */
static bool claim_meets_held(const struct gf_locks *locks, const struct gf_claim *claim)
{
    for (uint32_t i = 0; i < claim->count; i++) {
        const struct gf_lock_partition *partition = &locks->partitions[claim->partitions[i]];
        uint32_t held = partition->held_whole;

        if (!claim->takes)
            held += partition->held_names;
        if (claim->names)
            held += partition->held_changes;
        else if (claim->hashes)
            held +=
                held_of_key(locks, claim->hashes[i]) + (claim->reads ? 0 : partition->held_reads);
        else if (!claim->takes)
            held += partition->held;
        if (held > 0)
            return true;
    }
    return false;
}

/* Would a claim's i-th entry have to wait behind the k-th of `older`, in the same partition? */
static bool entries_overlap(const struct gf_claim *claim, uint32_t i, const struct gf_claim *older,
                            uint32_t k)
{
    if (older->takes)
        return false; /* but for the keys that he holds */
    if (older->hashes)
        return claim->hashes ? claim->hashes[i] == older->hashes[k]
                             : !claim->names || older->changes;
    return !older->names || older->holds || !claim->hashes || claim->changes;
}

static bool claims_overlap(const struct gf_claim *claim, const struct gf_claim *older)
{
    for (uint32_t i = 0; i < claim->count; i++) {
        for (uint32_t k = 0; k < older->count; k++) {
            if (claim->partitions[i] == older->partitions[k] && entries_overlap(claim, i, older, k))
                return true;
        }
    }
    return false;
}

static bool claim_must_wait(const struct gf_locks *locks, const struct gf_claim *claim)
{
    const struct gf_link *link = gf_list_peek_front(&locks->waiting);

    if (claim_meets_held(locks, claim))
        return true;
    for (uint32_t i = 0; claim->takes && i < claim->count; i++) {
        if (gf_lock_first_due(&locks->partitions[claim->partitions[i]]) != claim->wait)
            return true;
    }
    for (; !claim->takes && link != &claim->link; link = gf_list_next(&locks->waiting, link)) {
        if (claims_overlap(claim, gf_container(link, struct gf_claim, link)))
            return true;
    }
    return false;
}

/* Places in a queue, whose claims are in the order of arrival. */
static uint32_t queue_check(const struct gf_list *queue, bool is_due)
{
    int64_t last = INT64_MIN;
    uint32_t count = 0;

    for (struct gf_link *link = gf_list_peek_front(queue); link; link = gf_list_next(queue, link)) {
        const struct gf_lock_wait *wait =
            is_due ? gf_container(link, struct gf_lock_place, due_link)->wait
                   : gf_container(link, struct gf_lock_place, link)->wait;
        int64_t order = is_due ? wait->due_order : wait->order;

        GF_ASSERT(!is_due || wait->claim->due);
        GF_ASSERT(order >= last); /* the same: it names the key twice */
        last = order;
        count++;
    }
    return count;
}

static void keys_check(const struct gf_locks *locks, uint32_t held, uint32_t wanted)
{
    for (struct gf_named *at = NULL; (at = gf_name_table_after(&locks->keys, at));) {
        const struct gf_lock_key *key = gf_container(at, struct gf_lock_key, named);
        uint32_t waiting = queue_check(&key->queue, false);

        GF_ASSERT(key->held + waiting > 0);
        GF_ASSERT(gf_link_is_free(&key->held_link) == (key->held == 0));
        held -= key->held;
        wanted -= waiting;
    }
    gf_name_table_check(&locks->keys);
    GF_ASSERT(held == 0);
    GF_ASSERT(wanted == 0);
}

/* What the claims that wait say of one partition. */
struct expected {
    uint32_t keys;
    uint32_t names;
    uint32_t held_names; /* those of them that are to hold */
    uint32_t changes;
    uint32_t whole;
    uint32_t due;
};

static void partition_check(const struct gf_lock_partition *partition,
                            const struct expected *expected)
{
    GF_ASSERT(expected->keys + expected->names + expected->whole == partition->wanted);
    GF_ASSERT(gf_list_empty(&partition->wants) == (partition->wanted == 0));
    GF_ASSERT(expected->names == partition->wanted_names);
    GF_ASSERT(expected->changes == partition->wanted_changes);
    GF_ASSERT(expected->names - expected->held_names == queue_check(&partition->names, false));
    GF_ASSERT(expected->whole + expected->held_names == queue_check(&partition->whole, false));
    GF_ASSERT(expected->due == queue_check(&partition->due, true));
    GF_ASSERT(partition->held_whole <= 1);
    GF_ASSERT(partition->held_names <= 1);
    GF_ASSERT(partition->held_reads <= 1);
    GF_ASSERT(partition->held_takes <= partition->held_whole);
}

static void claim_count(const struct gf_locks *locks, const struct gf_claim *claim,
                        struct expected *expected)
{
    for (uint32_t i = 0; i < claim->count; i++) {
        struct expected *here = &expected[claim->partitions[i]];

        GF_ASSERT(claim->partitions[i] < locks->partitions_count);
        here->due += claim->due;
        here->held_names += claim->names && claim->holds;
        here->changes += claim->changes && gf_claim_is_placed(claim);
        if (claim->hashes)
            here->keys++;
        else if (claim->names)
            here->names++;
        else
            here->whole += !claim->takes;
    }
}

void gf_locks_check(const struct gf_locks *locks)
{
    struct expected *expected =
        gf_alloc_zero(GF_MEMORY_OTHER, locks->partitions_count * sizeof(*expected));
    uint32_t busy = 0, keys_held = 0, keys_wanted = 0;

    GF_ASSERT(locks->granting || !locks->ready);
    for (struct gf_link *link = gf_list_peek_front(&locks->waiting); link;
         link = gf_list_next(&locks->waiting, link)) {
        const struct gf_claim *claim = gf_container(link, struct gf_claim, link);

        GF_ASSERT(locks->granting || claim_must_wait(locks, claim));
        claim_count(locks, claim, expected);
        busy++;
    }
    for (uint32_t id = 0; id < locks->partitions_count; id++) {
        const struct gf_lock_partition *partition = &locks->partitions[id];

        partition_check(partition, &expected[id]);
        busy += partition->held;
        keys_wanted += expected[id].keys;
        keys_held +=
            partition->held - partition->held_whole - partition->held_names - partition->held_reads;
    }
    GF_ASSERT(busy == locks->busy);
    keys_check(locks, keys_held, keys_wanted);
    gf_free(GF_MEMORY_OTHER, expected);
}
