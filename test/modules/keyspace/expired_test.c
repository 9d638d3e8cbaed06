/* The searches for expired data find all of it, and read little else. */
#include "modules/keyspace/expired.h"

#include <criterion/criterion.h>
#include <signal.h>

#include "modules/keyspace/evict.h"
#include "modules/keyspace/keyspace_parts.h"
#include "modules/keyspace/table_parts.h"
#include "modules/keyspace/type.h"

#define KEYS 20000u
#define PUT_MS 64u /* a use in the first tick of 1970 would score as high as an expired key */
#define LATE_MS 1000000u

static bool is_gone(const struct gf_object *object, uint64_t now_ms)
{
    (void)object;
    return now_ms >= LATE_MS;
}

static void purge_nothing(struct gf_purge *purge)
{
    (void)purge;
}

static const struct gf_type going_type = {.gone = is_gone, .purge = purge_nothing};
static const struct gf_type *const types[GF_TYPE_IDS] = {[GF_TYPE_STRING] = &going_type};
static const struct gf_keyspace_context context = {.types = types, .hash_seed = 7};
static const struct gf_expired_work all = {
    .buckets = UINT64_MAX, .removed = UINT64_MAX, .size = UINT64_MAX};
static struct gf_keyspace *keyspace;

static void setup(void)
{
    keyspace = gf_keyspace_create(&context);
}

static void teardown(void)
{
    gf_keyspace_check(keyspace);
    gf_keyspace_destroy(keyspace);
}

TestSuite(expired, .init = setup, .fini = teardown, .timeout = 120);

static struct gf_table_entry put(uint32_t number, uint64_t expire_ms)
{
    const struct gf_value value = {.encoding = GF_STRING_EMBSTR, .bytes = GF_BYTES("v")};
    struct gf_bytes key = {.data = (const char *)&number, .size = sizeof(number)};
    uint64_t hash = gf_keyspace_hash(context.hash_seed, key);

    return (struct gf_table_entry){
        .hash = hash, .object = gf_keyspace_put(keyspace, hash, key, &value, expire_ms, PUT_MS)};
}

static void fill(uint64_t expire_ms)
{
    for (uint32_t number = 0; number < KEYS; number++)
        (void)put(number, expire_ms);
    while (gf_keyspace_work_slice(keyspace, UINT16_MAX))
        continue;
}

Test(expired, one_key_among_many_costs_one_segment)
{
    struct gf_table_entry entry;
    struct gf_expired_work work;

    fill(LATE_MS);
    entry = put(5, LATE_MS);
    (void)gf_keyspace_set_expire(keyspace, entry.hash, entry.object, 100);
    cr_expect_eq(gf_keyspace_remove_expired(keyspace, 99, &all).buckets, 0);
    work = gf_keyspace_remove_expired(keyspace, 100, &all);
    cr_expect_eq(work.removed, 1);
    cr_expect_leq(work.buckets, GF_SEGMENT_BUCKETS);
    cr_expect_not(gf_keyspace_may_have_expired(keyspace, LATE_MS - 1));
}

Test(expired, a_deadline_that_is_too_early_is_renewed)
{
    fill(100);
    fill(LATE_MS);
    cr_expect_eq(gf_keyspace_remove_expired(keyspace, 100, &all).removed, 0);
    cr_expect_not(gf_keyspace_may_have_expired(keyspace, LATE_MS - 1));
}

/* Key n expires at n + 2. Keys come four times as fast as they go, and then only go. */
Test(expired, each_key_goes_on_time_while_the_table_grows_and_shrinks)
{
    uint32_t changes[2] = {0};
    uint32_t next = 0;

    for (uint32_t gone = 0; gone < KEYS / 4; gone++) {
        for (uint32_t i = 0; i < 4 && next < KEYS / 4; i++, next++)
            (void)put(next, next + 2);
        cr_assert_eq(gf_keyspace_remove_expired(keyspace, gone + 2, &all).removed, 1);
        changes[keyspace->table.half[1].buckets > keyspace->table.half[0].buckets] +=
            gf_table_is_changing(&keyspace->table);
    }
    cr_expect_gt(changes[0], 0);
    cr_expect_gt(changes[1], 0);
}

Test(expired, small_budgets_do_not_get_a_segment_each)
{
    uint32_t slices = 0;

    fill(100);
    fill(LATE_MS);
    for (; gf_keyspace_may_have_expired(keyspace, 100); slices++)
        (void)gf_keyspace_expire_slice(keyspace, 8, 100);
    cr_expect_geq(slices, KEYS / GF_BUCKET_SLOTS / 8);
}

Test(expired, a_purge_skips_the_segments_without_values_that_go)
{
    fill(0);
    for (uint32_t number = 0; number < 10; number++) {
        struct gf_table_entry entry = put(number, 0);

        gf_keyspace_set_encoding(keyspace, entry.hash, entry.object, GF_ENCODING_GOES);
        gf_keyspace_check(keyspace);
        (void)gf_keyspace_purge_slice(keyspace, UINT32_MAX, 1); /* renews the flags */
        (void)gf_keyspace_purge_slice(keyspace, 3 * GF_SEGMENT_BUCKETS, LATE_MS);
        cr_assert_eq(gf_keyspace_going_count(keyspace), 0);
    }
}

static struct gf_keyspace *keyspace_at(void *unused, uint32_t index)
{
    (void)unused;
    (void)index;
    return keyspace;
}

Test(expired, a_sampled_key_goes_first)
{
    const enum gf_eviction_policy policies[] = {GF_ALLKEYS_LRU, GF_ALLKEYS_LFU, GF_ALLKEYS_RANDOM};
    const struct gf_evict_source source = {.at = keyspace_at, .count = 1};
    const struct gf_evict_goal one = {.size = 1, .budget = 1, .now_ms = LATE_MS};
    struct gf_evictor evictor;

    for (size_t i = 0; i < sizeof(policies) / sizeof(policies[0]); i++) {
        for (uint32_t number = 0; number < 7; number++)
            (void)put(number, 0);
        gf_object_set_idle_ms(put(3, LATE_MS).object, 0, LATE_MS);
        gf_evictor_init(&evictor, policies[i], GF_EVICT_SAMPLES_DEFAULT);
        cr_expect_gt(gf_evictor_run(&evictor, &source, &one), 0);
        cr_expect_eq(gf_keyspace_volatile_count(keyspace), 0);
    }
}

Test(expired, the_check_catches_a_deadline_that_is_too_late, .signal = SIGABRT)
{
    const uint64_t earlier_ms = 99;

    memcpy(put(0, 100).object + 1, &earlier_ms, sizeof(earlier_ms));
    gf_table_check(&keyspace->table);
}
