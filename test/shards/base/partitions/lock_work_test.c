/* What a release of a lock costs: looks at claims that wait, which must not grow with how many do.
 * Counted, not timed. */
#include <criterion/criterion.h>

#include "core/alloc.h"
#include "shards/base/partitions/lock.h"

#define PARTITIONS 8
#define KEYS 4 /* of a command */

/* Commands that come at once, and each goes on to release what it holds as soon as it has it. */
struct commands {
    struct gf_claim *claims;
    uint32_t count;
};

static struct gf_locks locks;
static uint32_t grants;
static const uint16_t all[PARTITIONS] = {0, 1, 2, 3, 4, 5, 6, 7};

static void setup(void)
{
    gf_locks_init(&locks, PARTITIONS);
    grants = 0;
}

static void teardown(void)
{
    gf_locks_deinit(&locks);
}

TestSuite(lock_work, .init = setup, .fini = teardown, .timeout = 60);

static void run(struct gf_claim *claim)
{
    grants++;
    if (claim->holds)
        gf_locks_release(&locks, claim);
}

static struct gf_claim keys_of(const uint16_t *partitions, const uint64_t *hashes, uint32_t count)
{
    return (struct gf_claim){.partitions = partitions,
                             .hashes = hashes,
                             .count = count,
                             .holds = true,
                             .granted = run};
}

static struct commands commands_create(uint32_t count)
{
    return (struct commands){
        .claims = gf_alloc_zero(GF_MEMORY_OTHER, count * sizeof(struct gf_claim)), .count = count};
}

static void commands_wait(struct commands *commands, struct gf_claim claim)
{
    for (uint32_t i = 0; i < commands->count; i++) {
        commands->claims[i] = claim;
        cr_assert_not(gf_locks_claim(&locks, &commands->claims[i]));
    }
}

static void commands_destroy(struct commands *commands)
{
    gf_free(GF_MEMORY_OTHER, commands->claims);
}

/* Looks at claims that one release took for which one of them waited, while a crowd waits for other
 * keys in the same partition. */
static uint64_t looks_in_a_crowd(uint32_t crowd_count)
{
    static const uint64_t mine[1] = {1}, theirs[2] = {2, 3};
    struct commands crowd = commands_create(crowd_count);
    struct gf_claim held = keys_of(all, mine, 1);
    struct gf_claim held_long = keys_of(all, theirs, 1);
    struct gf_claim next = held;
    uint64_t before;

    cr_assert(gf_locks_claim(&locks, &held));
    cr_assert(gf_locks_claim(&locks, &held_long));
    commands_wait(&crowd, keys_of((const uint16_t[]){0, 0}, theirs, 2));
    cr_assert_not(gf_locks_claim(&locks, &next));
    before = locks.looks;
    gf_locks_release(&locks, &held);
    cr_assert_eq(grants, 1);
    before = locks.looks - before;
    gf_locks_release(&locks, &held_long);
    cr_assert_eq(grants, 1 + crowd_count);
    cr_assert(gf_locks_idle(&locks));
    commands_destroy(&crowd);
    grants = 0;
    return before;
}

Test(lock_work, a_release_does_not_look_at_who_waits_for_something_else)
{
    cr_assert_eq(looks_in_a_crowd(10), 1);
    cr_assert_eq(looks_in_a_crowd(10000), 1);
}

/* MGET of the same keys by everybody: looks until all of them have had their turn. */
Test(lock_work, a_line_of_commands_over_the_same_keys_is_looked_at_twice)
{
    static const uint64_t hashes[KEYS] = {1, 2, 3, 4};
    struct commands line = commands_create(10000);
    struct gf_claim first = keys_of(all, hashes, KEYS);

    cr_assert(gf_locks_claim(&locks, &first));
    commands_wait(&line, keys_of(all, hashes, KEYS));
    gf_locks_release(&locks, &first);
    cr_assert_eq(grants, line.count);
    cr_assert_leq(locks.looks, 2 * line.count);
    commands_destroy(&line);
}

/* FLUSHALL and DBSIZE by hundreds, and among them those who want a key. */
Test(lock_work, who_wants_partitions_does_not_make_everybody_look_at_everybody)
{
    enum { ROUNDS = 3000 };
    static const uint64_t hash = 1;
    struct commands rounds = commands_create(3 * ROUNDS);
    struct gf_claim first = keys_of(all, &hash, 1);
    struct gf_claim kinds[3];

    first.changes = true;
    kinds[0] = keys_of(all, NULL, PARTITIONS);
    kinds[1] = kinds[0];
    kinds[1].names = true;
    kinds[2] = first;
    cr_assert(gf_locks_claim(&locks, &first));
    for (uint32_t i = 0; i < rounds.count; i++) {
        rounds.claims[i] = kinds[i % 3];
        cr_assert_not(gf_locks_claim(&locks, &rounds.claims[i]));
    }
    gf_locks_release(&locks, &first);
    cr_assert_eq(grants, rounds.count);
    cr_assert_leq(locks.looks, 3 * rounds.count);
    commands_destroy(&rounds);
}

/* Requests that wait until a command in slices gives the partition back, again and again. */
Test(lock_work, a_slice_has_looked_at_only_who_may_go_on)
{
    static const uint64_t hash = 1, other_hash = 2;
    struct commands blocked = commands_create(10000);
    struct gf_claim keys = keys_of(all, &hash, 1);
    struct gf_claim take = keys_of(all, NULL, 1);
    struct gf_claim other = keys_of(all, &other_hash, 1);

    take.takes = true;
    cr_assert(gf_locks_claim(&locks, &keys));
    commands_wait(&blocked, keys_of(all, &hash, 1));
    for (uint32_t i = 0; i < 100; i++) {
        cr_assert(gf_locks_claim(&locks, &take));
        cr_assert_not(gf_locks_claim(&locks, &other));
        gf_locks_release(&locks, &take);
        cr_assert_eq(grants, i + 1);
    }
    cr_assert_leq(locks.looks, 200);
    gf_locks_release(&locks, &keys);
    cr_assert(gf_locks_idle(&locks));
    commands_destroy(&blocked);
}

/* SORT with BY, in slices, while others want to change what it may read. */
Test(lock_work, who_wants_to_change_something_is_not_looked_at_while_it_is_read)
{
    static const uint64_t hash = 1;
    struct commands writers = commands_create(10000);
    struct gf_claim whole = keys_of(all, NULL, PARTITIONS);
    struct gf_claim reads = whole, take = whole;

    reads.reads = take.takes = true;
    cr_assert(gf_locks_claim(&locks, &whole));
    gf_locks_keep_keys(&locks, &whole, &reads);
    commands_wait(&writers, keys_of(all, &hash, 1));
    for (uint32_t i = 0; i < 100; i++) {
        cr_assert(gf_locks_claim(&locks, &take));
        gf_locks_release(&locks, &take);
    }
    cr_assert_leq(locks.looks, 100);
    gf_locks_release(&locks, &reads);
    cr_assert_eq(grants, writers.count);
    cr_assert(gf_locks_idle(&locks));
    commands_destroy(&writers);
}
