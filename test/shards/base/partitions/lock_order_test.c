/* Who passes whom at the locks: listings, loans, and placed claims. */
#include <criterion/criterion.h>

#include "shards/base/partitions/intent.h"
#include "shards/base/partitions/lock.h"

static struct gf_locks locks;
static struct gf_intents intents;
static struct gf_intent_list script;
static uint32_t grants;

static void setup(void)
{
    gf_locks_init(&locks, 12);
    locks.intents = &intents;
}

static void teardown(void)
{
    gf_intents_withdraw(&intents, &script);
    gf_intent_list_deinit(&script);
    gf_locks_deinit(&locks);
}

TestSuite(lock_order, .init = setup, .fini = teardown, .timeout = 60);

static void count_grant(struct gf_claim *claim)
{
    (void)claim;
    grants++;
}

static struct gf_claim claim_of(const uint16_t *partition, const uint64_t *hash, bool holds)
{
    return (struct gf_claim){.partitions = partition,
                             .hashes = hash,
                             .count = 1,
                             .holds = holds,
                             .granted = count_grant};
}

static struct gf_claim names_of(const uint16_t *partition, bool holds)
{
    struct gf_claim names = claim_of(partition, NULL, holds);

    names.names = true;
    return names;
}

Test(lock_order, keys_pass_names_that_wait_and_not_names_that_look)
{
    static const uint16_t partition = 3;
    static const uint64_t taken_hash = 7, other_hash = 8;
    struct gf_claim keys = claim_of(&partition, &taken_hash, true);
    struct gf_claim change = claim_of(&partition, &other_hash, true);
    struct gf_claim names = names_of(&partition, false);
    struct gf_claim more = claim_of(&partition, &(const uint64_t){9}, false);

    change.changes = true;
    cr_assert(gf_locks_claim(&locks, &keys));
    cr_assert(gf_locks_claim(&locks, &change));
    cr_assert_not(gf_locks_claim(&locks, &names), "it would see half of a change");
    cr_assert(gf_locks_free_key(&locks, partition, 9));
    cr_assert(gf_locks_claim(&locks, &more));
    gf_locks_release(&locks, &change);
    cr_assert_eq(grants, 1);
    names.holds = true;
    cr_assert(gf_locks_claim(&locks, &names));
    cr_assert_not(gf_locks_free_key(&locks, partition, 9));
    gf_locks_release(&locks, &names);
    gf_locks_release(&locks, &keys);
    cr_assert(gf_locks_idle(&locks));
}

/* It wants all partitions of the core, of which one may be changed for long. */
Test(lock_order, keys_expire_while_names_wait)
{
    static const uint16_t both[2] = {3, 4};
    static const uint64_t hash = 7;
    struct gf_claim change = claim_of(&both[0], &hash, true);
    struct gf_claim names = names_of(both, false);
    struct gf_claim whole = claim_of(&both[1], NULL, false);

    change.changes = true;
    names.count = 2;
    cr_assert(gf_locks_claim(&locks, &change));
    cr_assert_not(gf_locks_claim(&locks, &names));
    cr_assert_not(gf_locks_is_quiet(&locks, 3));
    cr_assert_not(gf_locks_free(&locks, 4));
    cr_assert(gf_locks_is_quiet(&locks, 4));
    gf_intents_add_all(&intents, &script);
    cr_assert_not(gf_locks_claim(&locks, &whole));
    cr_assert_not(gf_locks_is_quiet(&locks, 4));
    gf_locks_release(&locks, &change);
    cr_assert_eq(grants, 2);
    cr_assert(gf_locks_idle(&locks));
}

/* Scripts, one after the other without a gap. */
Test(lock_order, names_have_their_turn_under_a_stream_of_changes)
{
    static const uint16_t partition = 3;
    static const uint64_t hashes[2] = {7, 8};
    struct gf_claim change[2];
    struct gf_claim names = names_of(&partition, false);
    uint32_t passed = 0;

    gf_intents_add_all(&intents, &script);
    for (uint32_t i = 0; i < 2; i++) {
        change[i] = claim_of(&partition, &hashes[i], true);
        change[i].changes = true;
    }
    cr_assert(gf_locks_claim(&locks, &change[0]));
    cr_assert_not(gf_locks_claim(&locks, &names));
    while (gf_locks_claim(&locks, &change[++passed % 2]))
        gf_locks_release(&locks, &change[(passed + 1) % 2]);
    cr_assert_gt(passed, 10);
    cr_assert_leq(passed, GF_LOCK_PASSES + 1);
    cr_assert_eq(grants, 0);
    gf_locks_release(&locks, &change[(passed + 1) % 2]);
    cr_assert_eq(grants, 2, "the names, and then the change");
    gf_locks_release(&locks, &change[passed % 2]);
    cr_assert(gf_locks_idle(&locks));
}

/* On another core, names may wait for it, and a later change that has passed here for those. */
Test(lock_order, names_that_lose_patience_stop_only_newcomers)
{
    static const uint16_t partition = 3;
    static const uint64_t hashes[3] = {7, 8, 9};
    struct gf_claim names = names_of(&partition, false), change[3], early;

    gf_intents_add_all(&intents, &script);
    for (uint32_t i = 0; i < 3; i++) {
        change[i] = claim_of(&partition, &hashes[i], true);
        change[i].changes = true;
    }
    early = change[0];
    cr_assert(gf_locks_claim(&locks, &change[0]));
    cr_assert_not(gf_locks_claim(&locks, &names));
    cr_assert_not(gf_locks_claim(&locks, &early));
    cr_assert(gf_locks_claim(&locks, &change[1]));
    while (gf_locks_claim(&locks, &change[2]))
        gf_locks_release(&locks, &change[2]);
    gf_locks_release(&locks, &change[0]);
    cr_assert_eq(grants, 1);
    gf_locks_release(&locks, &early);
    gf_locks_release(&locks, &change[1]);
    gf_locks_release(&locks, &change[2]);
}

/* On another core, the names may wait for a change, and that for this reader. */
Test(lock_order, names_do_not_keep_back_whom_they_have_passed)
{
    static const uint16_t partition = 3;
    static const uint64_t hash = 7;
    struct gf_claim slow = claim_of(&partition, &hash, true), reader = slow;
    struct gf_claim names = names_of(&partition, true);

    cr_assert(gf_locks_claim(&locks, &slow));
    cr_assert_not(gf_locks_claim(&locks, &reader));
    cr_assert(gf_locks_claim(&locks, &names));
    gf_locks_release(&locks, &slow);
    cr_assert_eq(grants, 1);
    gf_locks_release(&locks, &reader);
    gf_locks_release(&locks, &names);
}

/* Those would never let it have its turn, so the node is told. */
Test(lock_order, names_that_placed_changes_pass_are_reported)
{
    static const uint16_t partition = 3;
    static const uint64_t hash = 7;
    struct gf_claim change = claim_of(&partition, &hash, true);
    struct gf_claim names = names_of(&partition, false);

    change.changes = true;
    cr_assert(gf_locks_claim(&locks, &change));
    cr_assert_not(gf_locks_claim(&locks, &names));
    gf_locks_tick(&locks);
    cr_assert_eq(intents.starving_count, 0);
    gf_locks_tick(&locks);
    cr_assert_eq(intents.starving_count, 1);
    gf_locks_release(&locks, &change);
    gf_locks_tick(&locks);
    cr_assert_eq(intents.starving_count, 0);
}

/* It runs at the time at which it has come. */
Test(lock_order, a_placed_claim_passes_who_waits_for_a_script)
{
    static const uint16_t both[2] = {3, 3};
    static const uint64_t hashes[2] = {7, 8};
    struct gf_claim open = claim_of(both, &hashes[0], true),
                    plain = claim_of(both, &hashes[1], true);
    struct gf_claim wide = open, row = plain;

    wide.count = 2;
    locks.now_ms = 1000;
    cr_assert(gf_locks_claim(&locks, &plain));
    gf_intents_add(&intents, &script, hashes[0]);
    cr_assert(gf_locks_claim(&locks, &open));
    cr_assert_not(gf_locks_claim(&locks, &wide));
    cr_assert_not(gf_claim_is_placed(&wide));
    cr_assert_not(gf_locks_claim(&locks, &row));
    cr_assert(gf_claim_is_placed(&row));
    locks.now_ms = 2000;
    gf_locks_release(&locks, &plain);
    cr_assert_eq(grants, 1);
    gf_locks_release(&locks, &open);
    cr_assert_eq(gf_locks_held_since(&locks, 3, 2000), 1000);
    gf_locks_release(&locks, &row);
    cr_assert_eq(gf_locks_held_since(&locks, 3, 2000), 2000);
    gf_locks_release(&locks, &wide);
}

Test(lock_order, who_is_passed_while_he_is_due_is_not_in_the_way_of_a_loan)
{
    static const uint16_t partition = 3;
    static const uint64_t hashes[2] = {7, 8};
    struct gf_claim held = claim_of(&partition, &hashes[0], true);
    struct gf_claim due = claim_of(&partition, &hashes[1], false);
    struct gf_claim loan = claim_of(&partition, NULL, true), whole = loan;

    loan.takes = whole.is_placed = true;
    gf_intents_add(&intents, &script, hashes[1]);
    cr_assert(gf_locks_claim(&locks, &held));
    cr_assert(gf_locks_claim(&locks, &loan));
    cr_assert_not(gf_locks_claim(&locks, &due));
    cr_assert_not(gf_locks_claim(&locks, &whole));
    gf_locks_release(&locks, &loan);
    cr_assert(gf_locks_claim(&locks, &loan));
    gf_locks_release(&locks, &loan);
    gf_locks_release(&locks, &held);
    gf_locks_release(&locks, &whole);
}

/* The script may use the key without asking this core. */
Test(lock_order, a_claim_outside_a_set_has_no_place_in_a_partition_that_a_script_has)
{
    static const uint16_t partition = 3;
    static const uint64_t hash = 7;
    struct gf_claim loan = claim_of(&partition, NULL, true),
                    key = claim_of(&partition, &hash, false);

    loan.takes = true;
    gf_intents_add(&intents, &script, 8);
    cr_assert(gf_locks_claim(&locks, &loan));
    cr_assert_not(gf_locks_claim(&locks, &key));
    cr_assert_not(gf_claim_is_placed(&key));
    gf_locks_release(&locks, &loan);
}

/* Commands in slices, whose partitions are never all here at once. */
Test(lock_order, names_have_their_turn_under_a_stream_of_slices)
{
    static const uint16_t both[2] = {3, 4};
    static const uint64_t hashes[2] = {7, 8};
    struct gf_claim keys[2], take[2];
    struct gf_claim names = names_of(both, false);

    names.count = 2;
    for (uint32_t i = 0; i < 2; i++) {
        keys[i] = claim_of(&both[i], &hashes[i], true);
        take[i] = claim_of(&both[i], NULL, true);
        take[i].takes = true;
        cr_assert(gf_locks_claim(&locks, &keys[i]));
    }
    cr_assert(gf_locks_claim(&locks, &take[0]));
    cr_assert_not(gf_locks_claim(&locks, &names));
    cr_assert_not(gf_locks_claim(&locks, &take[1]), "it is due");
    gf_locks_release(&locks, &take[0]);
    cr_assert_eq(grants, 2);
    gf_locks_release(&locks, &take[1]);
    gf_locks_release(&locks, &keys[0]);
    gf_locks_release(&locks, &keys[1]);
    cr_assert(gf_locks_idle(&locks));
}

/* Who waits for whole partitions waits for the keys of who takes them. */
Test(lock_order, who_takes_partitions_passes_who_waits_for_its_keys)
{
    static const uint16_t partition = 3;
    static const uint64_t hash = 7, other_hash = 8;
    struct gf_claim keys = claim_of(&partition, &hash, true);
    struct gf_claim other_keys = claim_of(&partition, &other_hash, true);
    struct gf_claim take = claim_of(&partition, NULL, true), other_take = take;
    struct gf_claim whole = claim_of(&partition, NULL, true);
    struct gf_claim names = names_of(&partition, true);

    take.takes = other_take.takes = true;
    cr_assert(gf_locks_claim(&locks, &keys));
    cr_assert(gf_locks_claim(&locks, &other_keys));
    cr_assert_not(gf_locks_claim(&locks, &whole));
    cr_assert(gf_locks_claim(&locks, &take));
    cr_assert_not(gf_locks_claim(&locks, &names), "behind who waits for a key: not due");
    cr_assert_not(gf_locks_claim(&locks, &other_take));
    gf_locks_release(&locks, &take);
    cr_assert_eq(grants, 1, "the other's turn");
    gf_locks_release(&locks, &other_take);
    gf_locks_release(&locks, &keys);
    gf_locks_release(&locks, &other_keys);
    cr_assert_eq(grants, 2);
    gf_locks_release(&locks, &whole);
    cr_assert_eq(grants, 3);
    gf_locks_release(&locks, &names);
    cr_assert(gf_locks_idle(&locks));
}

/* A script finds out which keys it needs while it has their partition. */
Test(lock_order, a_key_can_be_locked_in_a_taken_partition)
{
    static const uint16_t partition = 3;
    static const uint64_t hash = 7;
    struct gf_claim take = claim_of(&partition, NULL, true);
    struct gf_claim key = claim_of(&partition, &hash, true);
    struct gf_claim other = claim_of(&partition, &hash, false);

    take.takes = true;
    cr_assert(gf_locks_claim(&locks, &take));
    cr_assert_not(gf_locks_claim(&locks, &other));
    gf_locks_take(&locks, &key);
    gf_locks_release(&locks, &take);
    cr_assert_eq(grants, 0);
    cr_assert(gf_locks_would(&locks, &take), "the other claim is no longer due");
    gf_locks_release(&locks, &key);
    cr_assert_eq(grants, 1);
}
