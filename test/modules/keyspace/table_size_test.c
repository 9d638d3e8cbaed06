/* Keys that come and go in the order of their hashes. The measure of work is how far an object lies
 * from its home bucket: inserts, searches and moves all walk that far. */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "core/pages.h"
#include "modules/keyspace/keyspace_parts.h"
#include "modules/module.h"

#define SEED 77u
#define KEYS 80000u
#define DISTANCE_MEAN_MAX 8u /* buckets; thousands in a table that is sized by its count alone */

struct key {
    uint64_t hash;
    uint32_t number;
};

static const struct gf_type *const no_types[GF_TYPE_IDS];
static const struct gf_keyspace_context context = {.types = no_types, .hash_seed = SEED};
static struct gf_keyspace *keyspace;
static struct key keys[KEYS];
static uint64_t distance; /* of all keys that were put or removed */

static struct gf_bytes key_name(const struct key *key)
{
    return (struct gf_bytes){.data = (const char *)&key->number, .size = sizeof(key->number)};
}

static int key_compare(const void *a, const void *b)
{
    const struct key *left = a, *right = b;

    return (left->hash > right->hash) - (left->hash < right->hash);
}

static void keys_sort(uint32_t begin, uint32_t end)
{
    qsort(keys + begin, end - begin, sizeof(*keys), key_compare);
}

static void setup(void)
{
    for (uint32_t i = 0; i < KEYS; i++) {
        keys[i].number = i;
        keys[i].hash = gf_keyspace_hash(SEED, key_name(&keys[i]));
    }
    keyspace = gf_keyspace_create(&context);
    distance = 0;
}

static void teardown(void)
{
    gf_keyspace_check(keyspace);
    gf_keyspace_destroy(keyspace);
}

TestSuite(table_size, .init = setup, .fini = teardown);

static struct gf_object *key_measure(const struct key *key)
{
    struct gf_table_place place = {0};
    struct gf_object *object = gf_table_find(&keyspace->table, key->hash, key_name(key), &place);

    GF_ASSERT(object != NULL);
    distance += place.index - gf_half_home(&keyspace->table.half[place.half], key->hash);
    if (distance > (uint64_t)KEYS * DISTANCE_MEAN_MAX)
        cr_assert_fail("long chains, with %u keys", (unsigned)keyspace->table.count);
    return object;
}

static void keys_put(uint32_t begin, uint32_t end)
{
    const struct gf_value value = {
        .type = GF_TYPE_STRING, .encoding = GF_STRING_RAW, .bytes = GF_BYTES("v")};

    for (const struct key *key = keys + begin; key < keys + end; key++) {
        gf_keyspace_put(keyspace, key->hash, key_name(key), &value, 0, 1);
        key_measure(key);
    }
}

static void keys_remove(uint32_t begin, uint32_t end)
{
    for (const struct key *key = keys + begin; key < keys + end; key++)
        gf_keyspace_remove(keyspace, key->hash, key_measure(key));
}

static size_t memory_at_rest(void)
{
    while (gf_keyspace_work_slice(keyspace, 64))
        continue;
    gf_keyspace_check(keyspace);
    return gf_table_memory(&keyspace->table);
}

/* A start after the log was rewritten. */
Test(table_size, ascending_keys_need_no_long_chains_and_no_more_memory)
{
    for (uint32_t count = KEYS / 16; count <= KEYS; count *= 4) {
        size_t unordered;

        keys_put(0, count);
        unordered = memory_at_rest();
        teardown();
        setup();
        keys_sort(0, count);
        keys_put(0, count);
        cr_assert_leq(distance, (uint64_t)count * DISTANCE_MEAN_MAX);
        cr_assert_leq(memory_at_rest(), unordered);
        teardown();
        setup();
    }
}

Test(table_size, a_start_needs_no_more_memory_than_the_run_before)
{
    size_t sizes[20];

    for (uint32_t i = 0; i < 20; i++) {
        keys_put(i * 1000, (i + 1) * 1000);
        sizes[i] = memory_at_rest();
    }
    teardown();
    setup();
    gf_pages_hurry(keyspace->table.pages, true);
    for (uint32_t i = 0; i < 20; i++) {
        keys_put(i * 1000, (i + 1) * 1000);
        cr_assert_leq(memory_at_rest(), sizes[i]);
    }
}

Test(table_size, descending_keys_need_no_long_chains)
{
    keys_sort(0, KEYS);
    for (uint32_t i = KEYS; i > 0; i--)
        keys_put(i - 1, i);
}

/* SCAN and MOVE into a database that is in use, from the middle of the scan on. */
Test(table_size, ordered_keys_among_others_need_no_long_chains)
{
    for (uint32_t others = KEYS / 2; others > 100; others /= 8) {
        uint32_t middle = (others + KEYS) / 2;

        keys_sort(others, KEYS);
        keys_put(0, others);
        keys_put(middle, KEYS);
        keys_put(others, middle);
        teardown();
        setup();
    }
}

/* SCAN and DEL, or a round of expiry: the keys that are left are as dense as ever. */
Test(table_size, removing_in_order_makes_no_long_chains_and_frees_memory)
{
    size_t full;

    keys_put(0, KEYS);
    full = memory_at_rest();
    keys_sort(0, KEYS);
    keys_remove(0, KEYS - KEYS / 10);
    cr_assert_leq(memory_at_rest(), full / 8);
    keys_remove(KEYS - KEYS / 10, KEYS);
    cr_assert_leq(memory_at_rest(), 1024);
}

Test(table_size, removing_in_any_order_shrinks)
{
    size_t full;

    keys_put(0, KEYS);
    full = memory_at_rest();
    keys_remove(0, KEYS - KEYS / 20);
    cr_assert_leq(gf_table_memory(&keyspace->table), full / 7);
}

static void count_visit(void *count, struct gf_object *object)
{
    (void)object;
    ++*(uint32_t *)count;
}

/* A copy that was given up early leaves a table of holes. */
Test(table_size, a_narrow_range_of_keys_is_small_and_is_found)
{
    struct gf_victim victim;
    uint32_t count = 0;

    keys_sort(0, KEYS);
    keys_put(KEYS / 2, KEYS / 2 + 1000);
    cr_assert_leq(memory_at_rest(), 20 * 1000);
    cr_assert_eq(gf_keyspace_scan(keyspace, 0, 1001, 1, count_visit, &count), 0);
    cr_assert_eq(count, 1000);
    for (uint64_t i = 0, seed = 1; i < 100; i++) {
        cr_assert_not_null(gf_keyspace_random(keyspace, i, 1));
        cr_assert_eq(gf_keyspace_sample(keyspace, GF_ALLKEYS_LRU, &seed, 1, &victim, 1), 1);
    }
}
