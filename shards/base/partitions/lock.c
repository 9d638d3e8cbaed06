/* The locks that are held, by partition and by key, and the rules for granting a claim. */
#include "shards/base/partitions/lock.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "shards/base/partitions/intent.h"
#include "shards/base/partitions/lock_key.h"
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
    locks->keys.never_shrinks = true;
}

void gf_locks_deinit(struct gf_locks *locks)
{
    GF_ASSERT(locks->keys.count == 0);
    gf_locks_tick(locks);
    gf_free(GF_MEMORY_OTHER, locks->partitions);
    gf_name_table_deinit(&locks->keys);
    *locks = (struct gf_locks){0};
}

void gf_locks_tick(struct gf_locks *locks)
{
    const struct gf_link *head = &locks->waiting.head;
    bool is_starving = false;

    for (const struct gf_link *link = head->prev; link && link != head; link = link->prev) {
        const struct gf_lock_wait *wait = gf_container(link, struct gf_claim, link)->wait;

        is_starving =
            !gf_lock_is_placed(wait) && wait->order <= GF_LOCK_UNPLACED + locks->tick_arrivals;
        if (is_starving || gf_lock_is_placed(wait))
            break;
    }
    if (locks->intents && is_starving != locks->is_starving)
        atomic_fetch_add(&locks->intents->starving_count, is_starving ? 1u : -1u);
    locks->is_starving = is_starving;
    locks->tick_arrivals = locks->arrivals;
}

/* ---- may it go? ---------------------------------------------------------------------------- */

enum verdict {
    FREE,
    DUE,     /* partitions have been taken, or somebody is due who came before */
    BLOCKED, /* anything else is in the way, too                               */
};

/* A claim, and its place among those who wait: one that has just come is the last of its kind. */
struct turn {
    const struct gf_claim *claim;
    int64_t order;
    int64_t due_order;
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

bool gf_locks_has_holder(const struct gf_locks *locks, uint64_t hash)
{
    const struct gf_lock_key *key = gf_locks_idle(locks) ? NULL : gf_lock_key_find(locks, hash);

    return key && key->held > 0;
}

bool gf_locks_key_is_held(const struct gf_locks *locks, uint32_t id, uint64_t hash)
{
    return !gf_locks_let_tidy(locks, id) || gf_locks_has_holder(locks, hash);
}

bool gf_locks_has_placed(const struct gf_locks *locks, uint32_t id, const uint64_t *hash)
{
    const struct gf_lock_partition *partition = &locks->partitions[id];
    const struct gf_lock_key *key;

    if (!hash || partition->wanted == 0)
        return gf_lock_first_placed(partition) != NULL;
    if (gf_lock_is_placed(gf_lock_first(&partition->whole)))
        return true;
    key = gf_lock_key_find(locks, *hash);
    return key && gf_lock_is_placed(gf_lock_first(&key->queue));
}

bool gf_locks_next_held(const struct gf_locks *locks, uint32_t id, uint64_t from,
                        uint64_t *ret_hash)
{
    const struct gf_list *keys = &locks->partitions[id].keys;
    bool found = false;

    for (struct gf_link *link = gf_list_peek_front(keys); link; link = gf_list_next(keys, link)) {
        uint64_t hash = gf_container(link, struct gf_lock_key, held_link)->named.hash;

        if (hash < from || (found && hash > *ret_hash))
            continue;
        *ret_hash = hash;
        found = true;
    }
    return found;
}

uint64_t gf_locks_held_since(const struct gf_locks *locks, uint32_t id, uint64_t now_ms)
{
    struct gf_link *held = gf_list_peek_front(&locks->partitions[id].keys);
    const struct gf_lock_wait *placed = gf_lock_first_placed(&locks->partitions[id]);
    uint64_t since_ms = held ? gf_container(held, struct gf_lock_key, held_link)->since_ms : now_ms;

    since_ms = since_ms < now_ms ? since_ms : now_ms;
    return placed && placed->since_ms < since_ms ? placed->since_ms : since_ms;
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
 * be due any more. Who has come before their patience ended is not stopped: a later one may have
 * passed, and wait for him on another core. */
static bool is_behind_patience(const struct gf_locks *locks, const struct turn *turn,
                               const struct gf_lock_partition *partition)
{
    const struct gf_lock_wait *names = gf_lock_first(&partition->names);

    return is_behind(turn, names) && (names->claim->due || (locks->passes >= GF_LOCK_PASSES &&
                                                            turn->order > locks->passes_end));
}

static bool key_is_free(const struct gf_locks *locks, const struct turn *turn, uint32_t i)
{
    const struct gf_lock_key *key = gf_lock_key_find(locks, turn->claim->hashes[i]);

    return !key || (key->held == 0 && !is_behind(turn, gf_lock_first(&key->queue)));
}

static bool is_behind_due(const struct turn *turn, const struct gf_lock_partition *partition)
{
    const struct gf_lock_wait *first = gf_lock_first_due(partition);

    return first && first->due_order < turn->due_order;
}

/* A placed change may have taken effect on other cores. One that is unplaced may hold keys there,
 * which matters to names that are to be held, too. */
static bool names_must_wait(const struct turn *turn, const struct gf_lock_partition *partition)
{
    const struct gf_list *wants = &partition->wants;

    if (partition->held_changes > 0)
        return true;
    if (!turn->claim->holds)
        return partition->wanted_changes > 0 || is_behind(turn, gf_lock_first(&partition->names));
    for (struct gf_link *link = gf_list_peek_front(wants); link; link = gf_list_next(wants, link)) {
        const struct gf_lock_wait *other =
            gf_container(link, struct gf_lock_place, want_link)->wait;

        if (!is_behind(turn, other) || other->claim->changes)
            return is_behind(turn, other);
    }
    return false;
}

/* Who has waited there before them goes on: the holder may be waiting for him on another core. */
static bool is_behind_held_names(const struct turn *turn, const struct gf_lock_partition *partition)
{
    const struct gf_claim *claim = turn->claim;

    return partition->held_names > 0 &&
           !(claim->hashes && !claim->changes && (claim->wait || claim->is_first) &&
             turn->order < partition->names_order);
}

static enum verdict entry_verdict(const struct gf_locks *locks, const struct turn *turn, uint32_t i)
{
    const struct gf_claim *claim = turn->claim;
    const struct gf_lock_partition *partition = &locks->partitions[claim->partitions[i]];
    bool blocked;

    if (claim->takes)
        return partition->held_whole > 0 || is_behind_due(turn, partition) ? DUE : FREE;
    blocked = is_behind_held_names(turn, partition) ||
              partition->held_whole > partition->held_takes ||
              is_behind(turn, gf_lock_first(&partition->whole));
    if (claim->hashes)
        blocked |= !key_is_free(locks, turn, i) || (partition->held_reads > 0 && !claim->reads) ||
                   (claim->changes && is_behind_patience(locks, turn, partition));
    else if (claim->names)
        blocked |= names_must_wait(turn, partition);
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

/* An open transaction may use any key of a partition that it has taken, unless a set has come. */
static bool may_meet_intent(const struct gf_locks *locks, const struct gf_claim *claim)
{
    if (!locks->intents || !gf_intents_exist(locks->intents))
        return false;
    for (uint32_t i = 0; i < claim->count; i++) {
        if (locks->partitions[claim->partitions[i]].held_takes > 0)
            return true;
    }
    return gf_intents_meet(locks->intents, claim->hashes, claim->count);
}

/* Names that are only looked at let everybody pass. */
static bool claim_has_place(const struct gf_locks *locks, const struct gf_claim *claim)
{
    if (claim->is_placed || claim->takes)
        return true;
    return (claim->holds || !claim->names) && !may_meet_intent(locks, claim);
}

static struct turn turn_of_newcomer(const struct gf_locks *locks, const struct gf_claim *claim)
{
    int64_t order = locks->arrivals + 1;

    if (claim->is_first)
        order = -order;
    else if (!claim_has_place(locks, claim))
        order += GF_LOCK_UNPLACED;
    return (struct turn){.claim = claim, .order = order, .due_order = INT64_MAX};
}

bool gf_locks_would(const struct gf_locks *locks, const struct gf_claim *claim)
{
    struct turn turn;

    if (gf_locks_idle(locks))
        return true;
    turn = turn_of_newcomer(locks, claim);
    return turn_verdict(locks, &turn, &(uint32_t){0}) == FREE;
}

/* ---- claims -------------------------------------------------------------------------------- */

static void key_take(struct gf_lock_partition *partition, struct gf_lock_key *key,
                     const struct gf_claim *claim, uint64_t since_ms)
{
    struct gf_link *behind = &partition->keys.head;

    key->has_writer = !claim->reads || (key->held > 0 && key->has_writer);
    if (key->held++ > 0)
        return;
    key->since_ms = since_ms;
    while (behind->prev != &partition->keys.head &&
           gf_container(behind->prev, struct gf_lock_key, held_link)->since_ms > since_ms)
        behind = behind->prev;
    gf_list_insert_before(behind, &key->held_link);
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
        if (claim->names)
            partition->names_order =
                claim->wait ? claim->wait->order : turn_of_newcomer(locks, claim).order;
        partition->held_takes += claim->takes;
        partition->held_changes += claim->changes;
    }
    locks->busy += claim->count;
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
    GF_ASSERT(claim->count > 0);
    GF_ASSERT(gf_link_is_free(&claim->link));

    if (!gf_locks_idle(locks)) {
        struct turn turn = turn_of_newcomer(locks, claim);
        uint32_t stuck = 0;
        enum verdict verdict = turn_verdict(locks, &turn, &stuck);

        if (verdict != FREE) {
            gf_lock_wait_begin(locks, claim, turn.order, stuck, verdict == DUE);
            return false;
        }
    }
    gf_locks_pass_names(locks, claim);
    if (claim->holds)
        claim_take(locks, claim, locks->now_ms);
    return true;
}

bool gf_claim_is_placed(const struct gf_claim *claim)
{
    return gf_lock_is_placed(claim->wait);
}

void gf_locks_pass_names(struct gf_locks *locks, const struct gf_claim *claim)
{
    if (claim_passes_names(locks, claim) && ++locks->passes == GF_LOCK_PASSES)
        locks->passes_end = GF_LOCK_UNPLACED + locks->arrivals;
}

void gf_locks_take(struct gf_locks *locks, const struct gf_claim *claim)
{
    GF_ASSERT(claim->holds);
    claim_take(locks, claim, locks->now_ms);
}

/* ---- giving back --------------------------------------------------------------------------- */

static void wait_grant(struct gf_locks *locks, struct gf_lock_wait *wait)
{
    struct gf_claim *claim = wait->claim;

    if (claim->holds)
        claim_take(locks, claim, gf_lock_is_placed(wait) ? wait->since_ms : locks->now_ms);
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
        struct turn turn = {wait->claim, wait->order, wait->due_order};
        enum verdict verdict = turn_verdict(locks, &turn, &wait->stuck);

        if (verdict == FREE)
            wait_grant(locks, wait);
        else
            gf_lock_wait_more(locks, wait, verdict == DUE);
    }
    locks->granting = false;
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
