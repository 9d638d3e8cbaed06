/* What a comparison leaves at two sites after a drop, and in an epoch. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "modules/sites/value.h"
#include "support/site_pair.h"

TestSuite(sites_compare, .init = setup, .fini = teardown, .timeout = 120);

static void epoch_begin(void)
{
    pass(1);
    a.key.epoch_ms = b.key.epoch_ms = a.exec.now_ms;
    pass(1);
}

/* `role` is that of a. */
static void compare(enum gf_site_role role)
{
    pass(1);
    site_settle(&a, &b);
    site_compare(&a, &b, KEY, role);
    site_compare(&b, &a, KEY, role == GF_SITE_MERGES ? role : gf_site_role_opposite(role));
    site_settle(&a, &b);
}

/* a hears too late that b has renewed the key. The increment is above the floor of the epoch. */
static void expiry_drop_in_epoch(void)
{
    given("HSET k old 1");
    epoch_begin();
    run(&a, "EXPIRE k 5");
    run(&a, "HINCRBY k expired 1");
    site_settle(&a, &b);
    run(&b, "PERSIST k");
    pass(10000);
    site_drop(&a, KEY);
    pass(1);
}

Test(sites_compare, an_epoch_erases_what_a_dropped_expiry_has_ended)
{
    expiry_drop_in_epoch();
    compare(GF_SITE_REPLACES_ALL);
    both_answer("EXISTS k", ":0\r\n");
}

Test(sites_compare, an_epoch_keeps_only_the_new_value_after_a_dropped_expiry)
{
    expiry_drop_in_epoch();
    run(&a, "HSET k new 1");
    compare(GF_SITE_REPLACES_OWN);
    both_answer("HKEYS k", "*1\r\n$3\r\nnew\r\n");
}

/* A large hash with a deadline, which the link has not seen. */
static void hash_fill(struct site_fixture *site)
{
    for (uint32_t i = 0; i < 2000; i++) {
        char line[40];

        (void)snprintf(line, sizeof(line), "HSET k %u v", i);
        (void)exec_run(&site->exec, line);
    }
    (void)exec_run(&site->exec, "EXPIRE k 5");
}

static void draft_begin(struct site_fixture *from, struct site_fixture *to, enum gf_site_role role)
{
    hash_fill(from);
    cr_assert_null(gf_site_adopt(site_key(from, KEY), role));
    cr_assert(site_send(from, to));
    cr_assert_not_null(gf_site_find(site_key(to, KEY), GF_SITE_DRAFT));
}

Test(sites_compare, a_write_beside_a_draft_leaves_its_deadline)
{
    draft_begin(&a, &b, GF_SITE_MERGES);
    run(&b, "HSET k seen 1");
    both_answer("TTL k", ":5\r\n");
}

Test(sites_compare, a_write_after_the_deadline_of_a_draft_stays)
{
    hash_fill(&a);
    gf_site_after_write(site_key(&a, KEY), &(struct gf_site_write){.sets_deadline = true});
    cr_assert_null(deliver().refusal);
    pass(10000);
    run(&b, "HSET k new 1");
    site_send(&b, &a);
    both_answer("HKEYS k", "*1\r\n$3\r\nnew\r\n");
}

Test(sites_compare, a_draft_from_before_the_epoch_does_not_erase_the_preferred_value)
{
    draft_begin(&a, &b, GF_SITE_MERGES);
    run(&b, "HSET k preferred 1");
    epoch_begin();
    pass(10000);
    site_drop(&a, KEY);
    pass(1);
    site_compare(&b, &a, KEY, GF_SITE_REPLACES_ALL);
    both_answer("HKEYS k", "*1\r\n$9\r\npreferred\r\n");
}

Test(sites_compare, an_epoch_erases_what_a_dropped_expiry_has_ended_beside_a_draft)
{
    epoch_begin();
    draft_begin(&a, &b, GF_SITE_REPLACES_ALL);
    run(&b, "HINCRBY k expired 1");
    cr_assert(site_send(&b, &a));
    cr_assert(site_send(&a, &b));
    run(&b, "EXPIRE k 1000");
    pass(10000);
    site_drop(&a, KEY);
    pass(1);
    site_settle(&a, &b);
    site_compare(&b, &a, KEY, GF_SITE_YIELDS_ALL);
    compare(GF_SITE_REPLACES_ALL);
    both_answer("EXISTS k", ":0\r\n");
}

Test(sites_compare, the_draft_of_a_first_copy_goes_after_a_dropped_expiry_in_an_epoch)
{
    epoch_begin();
    draft_begin(&b, &a, GF_SITE_MERGES);
    pass(10000);
    site_drop(&b, KEY);
    compare(GF_SITE_MERGES);
    cr_expect_eq(site_digest(&a, GF_SITE_DRAFT), 0);
}

/* a asks for b's value, and the comparison that would end the draft waits for that. */
Test(sites_compare, a_dropped_first_copy_does_not_hold_up_a_value_of_another_type)
{
    draft_begin(&a, &b, GF_SITE_MERGES);
    site_drop(&a, KEY);
    pass(1);
    run(&b, "SADD k new");
    compare(GF_SITE_MERGES);
    both_answer("TYPE k", "+set\r\n");
}

Test(sites_compare, a_draft_whose_expiry_is_dropped_does_not_hold_up_a_list)
{
    draft_begin(&a, &b, GF_SITE_MERGES);
    gf_site_after_write(site_key(&a, KEY), &(struct gf_site_write){0}); /* a replacement */
    cr_assert(site_send(&a, &b));
    pass(10000);
    site_drop(&a, KEY);
    pass(1);
    run(&b, "RPUSH k new");
    compare(GF_SITE_MERGES);
    both_answer("LLEN k", ":1\r\n");
}

Test(sites_compare, the_draft_of_a_first_copy_goes_if_its_sender_comes_back_empty)
{
    draft_begin(&b, &a, GF_SITE_MERGES);
    site_fixture_reset(&b, b.exec.now_ms);
    epoch_begin();
    compare(GF_SITE_REPLACES_OWN);
    cr_expect_eq(site_digest(&a, GF_SITE_DRAFT), 0);
    both_answer("EXISTS k", ":0\r\n");
}

/* One server would answer the same. */
Test(sites_compare, a_key_that_is_made_anew_after_a_drop_loses_the_other_sites_earlier_deadline)
{
    given("HSET k f old");
    run(&b, "EXPIRE k 1000");
    run(&a, "HDEL k f");
    site_drop(&a, KEY);
    pass(1);
    run(&a, "HSET k f new");
    compare(GF_SITE_MERGES);
    both_answer("TTL k", ":-1\r\n");
}

Test(sites_compare, a_list_that_is_made_anew_after_a_dropped_expiry_replaces_the_renewed_one)
{
    given("RPUSH k old");
    given("EXPIRE k 100");
    run(&a, "PERSIST k");
    pass(100000);
    site_drop(&b, KEY);
    pass(1);
    run(&b, "RPUSH k new");
    compare(GF_SITE_MERGES);
    both_answer("LRANGE k 0 -1", "*1\r\n$3\r\nnew\r\n");
}
