/* Changes of lists, bitmaps and HyperLogLogs that have piled up, or were dropped. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "modules/sites/hint.h"
#include "modules/sites/value.h"
#include "support/site_pair.h"

TestSuite(sites_overlay, .init = setup, .fini = teardown, .timeout = 120);

Test(sites_overlay, no_field_is_torn_when_many_bits_wait)
{
    for (uint32_t i = 0; i < 2000; i++)
        cr_assert_eq(site_run(&a, "BITFIELD k SET i64 #%u -1", i)[0], '*');
    while (site_send(&a, &b)) {
        for (uint32_t i = 0; i < 2000; i++) {
            const char *reply = site_run(&b, "BITFIELD_RO k GET i64 #%u", i);

            cr_assert(strstr(reply, ":0\r") || strstr(reply, ":-1\r"), "%s", reply);
        }
    }
    both_answer("BITCOUNT k", ":128000\r\n");
}

/* Both sites drop the hint of the key, and compare it. */
static void both_drop(void)
{
    site_drop(&a, KEY);
    pass(1);
    site_drop(&b, KEY);
    pass(1);
    site_compare(&a, &b, KEY, GF_SITE_MERGES);
    site_compare(&b, &a, KEY, GF_SITE_MERGES);
}

Test(sites_overlay, both_drop_changes_of_a_list_and_keep_them)
{
    given("RPUSH k 1 2 3 4");
    run(&a, "RPUSH k a");
    run(&a, "LPOP k");
    run(&a, "LSET k 0 two");
    run(&b, "LREM k 1 4");
    run(&b, "RPUSH k b");
    both_drop();
    both_answer("LRANGE k 0 -1", "*4\r\n$3\r\ntwo\r\n$1\r\n3\r\n$1\r\na\r\n$1\r\nb\r\n");
    cr_expect_eq(a.lost_count + b.lost_count, 0);
}

Test(sites_overlay, a_later_write_of_an_element_beats_its_dropped_pop)
{
    given("RPUSH k 1 2");
    run(&a, "LPOP k");
    run(&b, "RPUSH k 3");
    both_drop();
    run(&b, "LSET k 0 one");
    both_answer("LRANGE k 0 0", "*1\r\n$3\r\none\r\n");
}

Test(sites_overlay, a_list_that_is_sent_again_does_not_undo_dropped_pops)
{
    (void)exec_run(&a.exec, "RPUSH k 1 2");
    gf_site_after_write(site_key(&a, KEY), &(struct gf_site_write){0});
    cr_assert(gf_site_read(site_key(&a, KEY), &message, &receipt));
    (void)gf_site_merge(site_key(&b, KEY), gf_site_bytes(&message));
    pass(1);
    run(&b, "LPOP k 2");
    site_drop(&b, KEY);
    site_settle(&a, &b);
    EXEC_EXPECT(&b.exec, "EXISTS k", ":0\r\n");
    site_compare(&a, &b, KEY, GF_SITE_MERGES);
    both_answer("EXISTS k", ":0\r\n");
}

Test(sites_overlay, both_drop_bits_and_keep_them)
{
    given("SET k cc");
    run(&a, "SETBIT k 7 0");
    run(&a, "SETBIT k 39 0");
    run(&b, "SETBIT k 14 0");
    both_drop();
    both_answer("GETRANGE k 0 1", "$2\r\nba\r\n");
    both_answer("STRLEN k", ":5\r\n");
}

Test(sites_overlay, dropped_pushes_do_not_undo_an_earlier_deletion)
{
    given("RPUSH k old");
    run(&b, "DEL k");
    run(&b, "RPUSH k b");
    run(&a, "RPUSH k a");
    site_drop(&a, KEY);
    both_answer("LRANGE k 0 -1", "*2\r\n$1\r\nb\r\n$1\r\na\r\n");
}

Test(sites_overlay, a_dropped_deletion_beats_dropped_marks)
{
    given("PFADD k old");
    run(&a, "DEL k");
    run(&b, "PFADD k b");
    both_drop();
    both_answer("EXISTS k", ":0\r\n");
}

/* A dropped replacement counts as made at the drop, and would erase the other site's member. */
Test(sites_overlay, a_value_that_is_sent_again_and_dropped_replaces_nothing)
{
    run(&a, "SET k gone");
    run(&a, "DEL k");
    for (uint32_t i = 0; i < 2000; i++)
        cr_assert_eq(site_run(&a, "SADD k member:%u", i)[0], ':');
    site_settle(&a, &b);
    pass(1);
    run(&b, "SADD k new");
    site_compare(&a, &b, KEY, GF_SITE_MERGES);
    cr_assert(site_send(&a, &b));
    pass(1);
    site_drop(&a, KEY);
    site_compare(&a, &b, KEY, GF_SITE_MERGES);
    both_answer("SCARD k", ":2001\r\n");
}

/* The second site still has the floor, so its value comes with stamps of the first. */
Test(sites_overlay, a_field_that_comes_back_and_is_dropped_is_no_new_write)
{
    run(&a, "SET k gone");
    run(&a, "DEL k");
    run(&a, "HSET k changed old removed old");
    site_settle(&a, &b);
    run(&b, "HSET k other 1");
    pass(2 * GF_SITE_KEEP_MS);
    site_compare(&a, &b, KEY, GF_SITE_MERGES);
    cr_assert(site_send(&b, &a));
    run(&b, "HSET k changed new");
    run(&b, "HDEL k removed");
    site_drop(&a, KEY);
    site_settle(&a, &b);
    site_compare(&a, &b, KEY, GF_SITE_MERGES);
    both_answer("HMGET k changed removed", "*2\r\n$3\r\nnew\r\n$-1\r\n");
}

static void first_copy_begin(void)
{
    char line[40];

    for (uint32_t i = 0; i < 2000; i++) {
        (void)snprintf(line, sizeof(line), "SADD k member:%u", i);
        (void)exec_run(&a.exec, line);
    }
    site_compare(&a, &b, KEY, GF_SITE_MERGES);
    cr_assert(site_send(&a, &b));
    cr_assert(gf_site_find(site_key(&b, KEY), GF_SITE_DRAFT));
}

static void members_remove(uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        cr_assert_str_eq(site_run(&a, "SREM k member:%u", i), ":1\r\n");
}

Test(sites_overlay, a_dropped_first_copy_does_not_bring_back_dropped_removals)
{
    first_copy_begin();
    members_remove(1000);
    site_drop(&a, KEY);
    pass(1);
    site_compare(&a, &b, KEY, GF_SITE_MERGES);
    both_answer("SCARD k", ":1000\r\n");
}

Test(sites_overlay, a_dropped_first_copy_does_not_bring_back_forgotten_removals)
{
    first_copy_begin();
    site_drop(&a, KEY);
    members_remove(1000);
    site_settle(&a, &b);
    pass(2 * GF_SITE_KEEP_MS);
    site_compare(&b, &a, KEY, GF_SITE_MERGES);
    both_answer("SCARD k", ":1000\r\n");
}

Test(sites_overlay, a_dropped_first_copy_of_an_emptied_key_leaves_no_draft)
{
    first_copy_begin();
    members_remove(2000);
    site_drop(&a, KEY);
    pass(1);
    site_compare(&b, &a, KEY, GF_SITE_MERGES);
    both_answer("EXISTS k", ":0\r\n");
    cr_expect_null(gf_site_find(site_key(&b, KEY), GF_SITE_DRAFT));
}

/* The floor of an epoch spares what the other site has written since, and must not rise. */
Test(sites_overlay, a_value_that_an_epoch_sends_and_drops_spares_later_writes)
{
    given("SADD k kept");
    (void)exec_run(&b.exec, "SADD k stale");
    a.key.epoch_ms = b.key.epoch_ms = a.exec.now_ms;
    pass(1);
    site_compare(&a, &b, KEY, GF_SITE_REPLACES_ALL);
    run(&b, "SADD k new");
    run(&b, "EXPIRE k 1000");
    site_drop(&a, KEY);
    site_settle(&a, &b);
    site_compare(&a, &b, KEY, GF_SITE_REPLACES_ALL);
    both_answer("SORT k ALPHA", "*2\r\n$4\r\nkept\r\n$3\r\nnew\r\n");
    both_answer("TTL k", ":1000\r\n");
}

/* A site repeats its deadline to one that has not shown it. */
Test(sites_overlay, a_deadline_that_is_sent_again_and_dropped_is_no_new_write)
{
    given("SADD k old");
    run(&b, "SADD k new");
    cr_assert(gf_site_read(site_key(&b, KEY), &message, &receipt));
    run(&a, "EXPIRE k 1000");
    cr_assert(site_send(&a, &b));
    (void)gf_site_merge(site_key(&a, KEY), gf_site_bytes(&message));
    run(&b, "PERSIST k");
    site_drop(&a, KEY);
    site_settle(&a, &b);
    site_compare(&a, &b, KEY, GF_SITE_MERGES);
    both_answer("TTL k", ":-1\r\n");
}

Test(sites_overlay, a_filter_that_errs_does_not_remove_a_bit)
{
    given("SETBIT k 0 1");
    run(&b, "SETBIT k 100 0");
    run(&a, "SETBIT k 1 1");
    site_drop(&a, KEY);
    cr_assert(gf_site_read(site_key(&b, KEY), &message, &receipt));
    site_drop(&b, KEY);
    gf_buf_add(&a.dropped, gf_site_bytes(&b.dropped)); /* now it also names bit 100 */
    cr_assert_null(gf_site_merge(site_key(&a, KEY), gf_site_bytes(&message)).refusal);
    EXEC_EXPECT(&a.exec, "STRLEN k", ":13\r\n");
}

/* The hints are dropped after the removal, after the new value, or both times. */
Test(sites_overlay, a_key_that_is_made_anew_loses_its_deadline_also_in_a_drop)
{
    for (uint32_t turn = 2; turn < 16; turn++) {
        given("HSET k f old");
        given("EXPIRE k 1000");
        run(&b, turn & 1 ? "HDEL k f" : "DEL k");
        if (turn & 2)
            site_drop(&b, KEY);
        if (turn & 8)
            cr_assert_null(gf_site_adopt(site_key(&b, KEY), GF_SITE_MERGES));
        run(&b, "HSET k f new");
        if (turn & 4)
            site_drop(&b, KEY);
        site_compare(&b, &a, KEY, GF_SITE_MERGES);
        site_settle(&a, &b);
        cr_expect_str_eq(site_run(&a, "TTL k"), ":-1\r\n", "turn %u", turn);
        both_answer("HGET k f", "$3\r\nnew\r\n");
        site_forget(&b);
    }
}

/* 0.3.0 stores its version, 1, and the numbers that it knows. */
static void head_store_as_first_version(struct gf_site_key *key)
{
    struct gf_site_hint hint;
    struct gf_buf stored = {0};

    gf_site_hint_open(&hint, key);
    gf_site_put_u64(&stored, 1);
    gf_site_put_numbers(&stored, &hint.head, offsetof(struct gf_site_head, version));
    (void)GF_SITE_RUN(key, GF_SITE_UNCONFIRMED, "HSET", GF_BYTES(""), gf_site_bytes(&stored));
    gf_buf_deinit(&stored);
}

Test(sites_overlay, a_first_copy_from_before_the_update_that_is_dropped_replaces_nothing)
{
    a.key.version = b.key.version = 1;
    run(&a, "SET k gone");
    run(&a, "DEL k");
    for (uint32_t i = 0; i < 2000; i++)
        cr_assert_eq(site_run(&a, "SADD k member:%u", i)[0], ':');
    site_settle(&a, &b);
    cr_assert_null(gf_site_adopt(site_key(&a, KEY), GF_SITE_MERGES));
    cr_assert(site_send(&a, &b));
    head_store_as_first_version(site_key(&a, KEY));

    a.key.version = b.key.version = GF_SITE_VERSION;
    run(&b, "SADD k new");
    site_drop(&a, KEY);
    site_compare(&a, &b, KEY, GF_SITE_MERGES);
    both_answer("SCARD k", ":2001\r\n");
}
