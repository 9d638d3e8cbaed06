/* The locks that are held, by partition and by key, and the rules for granting a claim. */
#include "shards/base/partitions/lock.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "shards/base/partitions/lock_key.h"
#include "shards/base/partitions/lock_suspend.h"
#include "shards/base/partitions/lock_wait.h"

void gf_locks_init(struct gf_locks *locks, uint32_t partitions_count)
{
    *locks = (struct gf_locks){.partitions_count = partitions_count};
    gf_list_init(&locks->waiting);
    locks->partitions =
        gf_alloc_zero(GF_MEMORY_OTHER, partitions_count * sizeof(*locks->partitions));
    for (uint32_t id = 0; id < partitions_count; id++) {
        gf_list_init(&locks->partitions[id].wants);
        gf_list_init(&locks->partitions[id].keys);
        gf_list_init(&locks->partitions[id].whole);
        gf_list_init(&locks->partitions[id].names);
        gf_list_init(&locks->partitions[id].due);
    }
}

void gf_locks_deinit(struct gf_locks *locks)
{
    GF_ASSERT(locks->keys_count == 0);
    gf_free(GF_MEMORY_OTHER, locks->partitions);
    gf_free(GF_MEMORY_OTHER, locks->keys);
    *locks = (struct gf_locks){0};
}

/* ---- may it go? ---------------------------------------------------------------------------- */

enum verdict {
    FREE,
    DUE,     /* partitions have been taken, or somebody is due who came before */
    BLOCKED, /* anything else is in the way, too                               */
};

/* A claim, and its place among those who wait: one that has just come is behind all of them. */
struct turn {
    const struct gf_claim *claim;
    int64_t order;
};

/* Nobody holds all of it, or waits for that. */
static bool has_only_key_claims(const struct gf_lock_partition *partition)
{
    return (partition->held_whole | partition->held_names | partition->held_reads) == 0 &&
           gf_list_empty(&partition->whole);
}

bool gf_locks_free_key(const struct gf_locks *locks, uint32_t id, uint64_t hash)
{
    const struct gf_lock_partition *partition = &locks->partitions[id];

    if (locks->busy == 0 || (partition->held | partition->wanted) == 0)
        return true;
    return has_only_key_claims(partition) && !gf_lock_key_find(locks, hash);
}

bool gf_locks_only_read(const struct gf_locks *locks, uint32_t id, uint64_t hash)
{
    const struct gf_lock_key *key = gf_lock_key_find(locks, hash);

    if (!has_only_key_claims(&locks->partitions[id]) ||
        (key && key->held > 0 && !key->is_split_read))
        return false;
    for (struct gf_link *link = key ? gf_list_peek_front(&key->queue) : NULL; link;
         link = gf_list_next(&key->queue, link)) {
        const struct gf_claim *claim = gf_container(link, struct gf_lock_place, link)->wait->claim;

        if (claim->holds ? !claim->is_split_read : !claim->reads)
            return false;
    }
    return true;
}

bool gf_locks_has_holder(const struct gf_locks *locks, uint64_t hash)
{
    const struct gf_lock_key *key = gf_locks_idle(locks) ? NULL : gf_lock_key_find(locks, hash);

    return key && key->held > 0;
}

bool gf_locks_key_is_held(const struct gf_locks *locks, uint32_t id, uint64_t hash)
{
    return !gf_locks_let_tidy(locks, id) || gf_locks_has_holder(locks, hash);
}

bool gf_locks_next_held(const struct gf_locks *locks, uint32_t id, uint64_t from,
                        uint64_t *ret_hash)
{
    const struct gf_list *keys = &locks->partitions[id].keys;
    bool found = false;

    for (struct gf_link *link = gf_list_peek_front(keys); link; link = gf_list_next(keys, link)) {
        uint64_t hash = gf_container(link, struct gf_lock_key, held_link)->hash;

        if (hash < from || (found && hash > *ret_hash))
            continue;
        *ret_hash = hash;
        found = true;
    }
    return found;
}

uint64_t gf_locks_held_since(const struct gf_locks *locks, uint32_t id, uint64_t now_ms)
{
    struct gf_link *oldest = gf_list_peek_front(&locks->partitions[id].keys);

    return oldest ? gf_container(oldest, struct gf_lock_key, held_link)->since_ms : now_ms;
}

void gf_locks_backdate(struct gf_locks *locks, uint32_t id, uint64_t hash, uint64_t since_ms)
{
    struct gf_list *keys = &locks->partitions[id].keys;
    struct gf_lock_key *key = gf_lock_key_find(locks, hash);
    struct gf_link *place = gf_list_peek_front(keys);

    if (key->since_ms <= since_ms)
        return;
    key->since_ms = since_ms;
    while (gf_container(place, struct gf_lock_key, held_link)->since_ms < since_ms)
        place = gf_list_next(keys, place);
    if (place == &key->held_link)
        return;
    gf_list_remove(&key->held_link);
    gf_list_insert_before(place, &key->held_link);
}

static bool is_behind(const struct turn *turn, const struct gf_lock_wait *other)
{
    return other && other->order < turn->order;
}

/* Whether keys that change must let names have their turn. Who is due is not passed: he would not
 * be due any more. */
static bool is_behind_patience(const struct gf_locks *locks, const struct turn *turn,
                               const struct gf_lock_partition *partition)
{
    const struct gf_lock_wait *names = gf_lock_first(&partition->names);

    return is_behind(turn, names) && (names->claim->due || locks->passes >= GF_LOCK_PASSES);
}

static bool key_is_free(const struct gf_locks *locks, const struct turn *turn, uint32_t i)
{
    const struct gf_lock_key *key = gf_lock_key_find(locks, turn->claim->hashes[i]);

    return !key || (key->held == 0 && !is_behind(turn, gf_lock_first(&key->queue)));
}

static enum verdict entry_verdict(const struct gf_locks *locks, const struct turn *turn, uint32_t i)
{
    const struct gf_claim *claim = turn->claim;
    const struct gf_lock_partition *partition = &locks->partitions[claim->partitions[i]];
    bool blocked;

    if (gf_locks_suspend_claim(locks, claim))
        return claim->takes ? DUE : BLOCKED;
    if (claim->takes)
        return partition->held_whole > 0 || is_behind(turn, gf_lock_first_due(partition)) ? DUE
                                                                                          : FREE;
    blocked = partition->held_names > 0 || partition->held_whole > partition->held_takes ||
              is_behind(turn, gf_lock_first(&partition->whole));
    if (claim->hashes)
        blocked |= !key_is_free(locks, turn, i) || (partition->held_reads > 0 && !claim->reads) ||
                   (claim->changes && is_behind_patience(locks, turn, partition));
    else if (claim->names)
        blocked |= partition->held_changes > 0 || is_behind(turn, gf_lock_first(&partition->names));
    else
        blocked |= partition->held > 0 || is_behind(turn, gf_lock_first_want(partition));
    if (blocked)
        return BLOCKED;
    return partition->held_takes > 0 ? DUE : FREE;
}

/* Begins with the entry that was in the way the last time: it mostly still is.
 *
 * stuck      index of that entry; of the one that is now, when the claim is not free
 */
static enum verdict turn_verdict(const struct gf_locks *locks, const struct turn *turn,
                                 uint32_t *stuck)
{
    const enum verdict last = turn->claim->takes ? DUE : BLOCKED; /* there is no worse */
    enum verdict worst = FREE;
    uint32_t i = *stuck;

    for (uint32_t left = turn->claim->count; left > 0 && worst != last; left--) {
        enum verdict verdict = entry_verdict(locks, turn, i);

        if (verdict > worst) {
            worst = verdict;
            *stuck = i;
        }
        i = i + 1 < turn->claim->count ? i + 1 : 0;
    }
    return worst;
}

static enum verdict claim_verdict(const struct gf_locks *locks, const struct gf_claim *claim,
                                  uint32_t *ret_stuck)
{
    struct turn turn = {.claim = claim, .order = claim->is_first ? INT64_MIN : INT64_MAX};

    *ret_stuck = 0;
    return turn_verdict(locks, &turn, ret_stuck);
}

bool gf_locks_would(const struct gf_locks *locks, const struct gf_claim *claim)
{
    uint32_t stuck;

    return gf_locks_idle(locks) || claim_verdict(locks, claim, &stuck) == FREE;
}

/* ---- claims -------------------------------------------------------------------------------- */

static void key_take(struct gf_lock_partition *partition, struct gf_lock_key *key,
                     const struct gf_claim *claim, uint64_t since_ms)
{
    key->is_split_read = claim->is_split_read && (key->held == 0 || key->is_split_read);
    key->has_writer = !claim->reads || (key->held > 0 && key->has_writer);
    if (key->held++ > 0)
        return;
    key->since_ms = since_ms;
    gf_list_push_back(&partition->keys, &key->held_link);
}

static void claim_take(struct gf_locks *locks, const struct gf_claim *claim, uint64_t since_ms)
{
    for (uint32_t i = 0; i < claim->count; i++) {
        struct gf_lock_partition *partition = &locks->partitions[claim->partitions[i]];

        GF_ASSERT(partition->held_whole == (claim->hashes ? partition->held_takes : 0));
        partition->held++;
        if (claim->hashes)
            key_take(partition, gf_lock_key_use(locks, claim->hashes[i]), claim, since_ms);
        else if (claim->names)
            partition->held_names++;
        else if (claim->reads)
            partition->held_reads++;
        else
            partition->held_whole++;
        if (partition->held_whole > 0 && !claim->hashes)
            partition->whole_ms = since_ms;
        partition->held_takes += claim->takes;
        partition->held_changes += claim->changes;
    }
    locks->busy += claim->count;
    locks->rows_busy += claim->is_row ? claim->count : 0;
}

/* Does it come before names that wait? */
static bool claim_passes_names(const struct gf_locks *locks, const struct gf_claim *claim)
{
    for (uint32_t i = 0; i < claim->count && claim->changes; i++) {
        if (locks->partitions[claim->partitions[i]].wanted_names > 0)
            return true;
    }
    return false;
}

bool gf_locks_claim(struct gf_locks *locks, struct gf_claim *claim)
{
    enum verdict verdict;
    uint32_t stuck;

    GF_ASSERT(claim->count > 0);
    GF_ASSERT(gf_link_is_free(&claim->link));

    if (claim->holds || (locks->hooks && !gf_locks_would(locks, claim)))
        (void)gf_locks_may_hold(locks);
    verdict = gf_locks_idle(locks) ? FREE : claim_verdict(locks, claim, &stuck);
    if (verdict != FREE) {
        gf_lock_wait_begin(locks, claim, stuck, verdict == DUE);
        return false;
    }
    gf_locks_pass_names(locks, claim);
    if (claim->holds)
        claim_take(locks, claim, locks->now_ms);
    return true;
}

void gf_locks_pass_names(struct gf_locks *locks, const struct gf_claim *claim)
{
    locks->passes += claim_passes_names(locks, claim);
}

void gf_locks_take(struct gf_locks *locks, const struct gf_claim *claim)
{
    GF_ASSERT(claim->holds);
    if (!claim->is_row && !gf_locks_may_hold(locks))
        GF_ASSERT(claim->hashes);
    claim_take(locks, claim, locks->now_ms);
}

/* ---- giving back --------------------------------------------------------------------------- */

static void wait_grant(struct gf_locks *locks, struct gf_lock_wait *wait)
{
    struct gf_claim *claim = wait->claim;

    if (claim->holds)
        claim_take(locks, claim, locks->now_ms);
    gf_lock_wait_end(locks, wait);
    gf_locks_pass_names(locks, claim);
    claim->granted(claim);
}

#ifdef GF_VERIFY_ENABLED
/* The more there is to check the less often, or a crowd would make every release slow again. */
static void locks_check_sometimes(struct gf_locks *locks)
{
    if (locks->unchecked++ < locks->busy)
        return;
    locks->unchecked = 0;
    gf_locks_check(locks);
}
#endif

/* Grants, oldest first, what waits for nothing any more, as far as something has changed for it.
 * What runs when a claim is granted may itself release or claim: a release only adds to those that
 * are ready (so a long queue is a loop, not a recursion). */
void gf_lock_grant_ready(struct gf_locks *locks)
{
    struct gf_lock_wait *wait;

    if (locks->granting)
        return;
    locks->granting = true;
    while ((wait = gf_lock_wait_next(locks))) {
        struct turn turn = {.claim = wait->claim, .order = wait->order};
        enum verdict verdict = turn_verdict(locks, &turn, &wait->stuck);

        if (verdict == FREE)
            wait_grant(locks, wait);
        else
            gf_lock_wait_more(locks, wait, verdict == DUE);
    }
    locks->granting = false;
    if (locks->hooks && gf_locks_have_only_rows(locks))
        locks->hooks->left(locks);
#ifdef GF_VERIFY_ENABLED
    locks_check_sometimes(locks);
#endif
}

static void entry_drop(struct gf_locks *locks, const struct gf_claim *claim, uint32_t i)
{
    struct gf_lock_partition *partition = &locks->partitions[claim->partitions[i]];

    GF_ASSERT(partition->held > 0);
    partition->held--;
    partition->held_takes -= claim->takes;
    partition->held_changes -= claim->changes;
    if (claim->hashes) {
        struct gf_lock_key *key = gf_lock_key_find(locks, claim->hashes[i]);

        GF_ASSERT(key->held > 0);
        if (--key->held == 0)
            gf_list_remove(&key->held_link);
        gf_lock_left_key(locks, key);
    } else if (claim->names) {
        GF_ASSERT(partition->held_names == 1);
        partition->held_names--;
    } else if (claim->reads) {
        GF_ASSERT(partition->held_reads == 1);
        partition->held_reads--;
    } else {
        GF_ASSERT(partition->held_whole == 1);
        partition->held_whole--;
    }
    gf_lock_left(locks, partition, claim);
}

static void claim_drop(struct gf_locks *locks, const struct gf_claim *claim)
{
    GF_ASSERT(locks->busy >= claim->count);
    for (uint32_t i = 0; i < claim->count; i++)
        entry_drop(locks, claim, i);
    locks->busy -= claim->count;
    locks->rows_busy -= claim->is_row ? claim->count : 0;
}

void gf_locks_release(struct gf_locks *locks, struct gf_claim *claim)
{
    GF_ASSERT(claim->holds);
    claim_drop(locks, claim);
    gf_lock_grant_ready(locks);
}

void gf_locks_keep_keys(struct gf_locks *locks, struct gf_claim *whole, struct gf_claim *keys)
{
    GF_ASSERT(whole->holds);
    GF_ASSERT(!whole->hashes);
    GF_ASSERT(keys->holds);
    GF_ASSERT(keys->hashes || keys->reads);
    claim_drop(locks, whole);
    claim_take(locks, keys, locks->partitions[whole->partitions[0]].whole_ms);
    gf_lock_grant_ready(locks);
}
