/* What a comparison leaves at two sites after a drop, and in an epoch. */
#include <criterion/criterion.h>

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
    fill(site, true, 2000);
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

Test(sites_compare, a_dropped_change_of_a_document_is_no_change_of_the_list_in_its_place)
{
    given("JSON.SET k $ [1]");
    run(&a, "JSON.SET k $[0] 2");
    site_drop(&a, KEY);
    pass(1);
    run(&a, "DEL k");
    run(&a, "RPUSH k old");
    site_settle(&a, &b);
    run(&a, "LSET k 0 new");
    cr_assert_null(gf_site_adopt(site_key(&b, KEY), GF_SITE_MERGES));
    site_drop(&a, KEY);
    cr_assert(site_send(&b, &a));
    cr_assert_null(gf_site_adopt(site_key(&b, KEY), GF_SITE_MERGES));
    compare(GF_SITE_MERGES);
    both_answer("LRANGE k 0 -1", "*1\r\n$3\r\nnew\r\n");
}

/* ---- a value with marks is made anew after its expiry was dropped ---- */

struct anew {
    const char *old, *first, *second, *question;
    const char *both, *all; /* its answer to the last two writes, and to all three */
};

static const struct anew anews[] = {
    {"RPUSH k old", "RPUSH k a", "RPUSH k b", "SORT k ALPHA", "*2\r\n$1\r\na\r\n$1\r\nb\r\n",
     "*3\r\n$1\r\na\r\n$1\r\nb\r\n$3\r\nold\r\n"},
    {"SETBIT k 0 1", "SETBIT k 1 1", "SETBIT k 2 1", "BITFIELD_RO k GET u3 0", "*1\r\n:3\r\n",
     "*1\r\n:7\r\n"},
    {"PFADD k old", "PFADD k a", "PFADD k b", "PFCOUNT k", ":2\r\n", ":3\r\n"},
    {"BF.ADD k old", "BF.ADD k a", "BF.ADD k b", "BF.MEXISTS k old a b", "*3\r\n:0\r\n:1\r\n:1\r\n",
     "*3\r\n:1\r\n:1\r\n:1\r\n"},
};

enum anew_option {
    ANEW_RENEWED = 1,      /* the other site has kept the old value */
    ANEW_SWAPPED = 2,      /* the survivor is b */
    ANEW_DROPS_AGAIN = 4,  /* the survivor drops its new write */
    ANEW_OTHER_DROPS = 8,  /* the other site drops its new write */
    ANEW_OTHER_LATER = 16, /* the other site writes last */
    ANEW_OPTIONS_END = 32,
};

/* The key expires in a cut, except at a site that renews it. */
static void anew_begin(const char *line, struct site_fixture *renewer)
{
    given(line);
    given("EXPIRE k 100");
    if (renewer)
        run(renewer, "PERSIST k");
    pass(100000);
}

static void anew_play(const struct anew *it, uint32_t options)
{
    struct site_fixture *survivor = options & ANEW_SWAPPED ? &b : &a;
    struct site_fixture *other = options & ANEW_SWAPPED ? &a : &b;

    anew_begin(it->old, options & ANEW_RENEWED ? other : NULL);
    if (!(options & ANEW_OTHER_LATER))
        run(other, it->second);
    site_drop(survivor, KEY);
    pass(1);
    run(survivor, it->first);
    if (options & ANEW_OTHER_LATER)
        run(other, it->second);
    if (options & ANEW_DROPS_AGAIN)
        site_drop(survivor, KEY);
    if (options & ANEW_OTHER_DROPS)
        site_drop(other, KEY);
    compare(GF_SITE_MERGES);
}

Test(sites_compare, marks_of_both_sites_stay_after_a_dropped_expiry)
{
    for (const struct anew *it = anews; it < anews + GF_COUNT(anews); it++) {
        for (uint32_t options = 0; options < ANEW_OPTIONS_END; options++) {
            anew_play(it, options);
            cr_expect_str_eq(site_run(&a, "%s", it->question),
                             options & ANEW_RENEWED ? it->all : it->both, "%s, options %u",
                             it->first, options);
            cr_expect_eq(site_digest(&a, GF_SITE_DATA), site_digest(&b, GF_SITE_DATA),
                         "%s, options %u", it->first, options);
            teardown();
            setup();
        }
    }
}

Test(sites_compare, a_queue_that_runs_empty_after_a_dropped_expiry_erases_no_push)
{
    anew_begin("RPUSH k old", &b);
    run(&b, "RPUSH k b");
    for (uint32_t i = 0; i < 3; i++) {
        site_drop(&a, KEY);
        pass(1);
        if (i > 0)
            run(&a, "LPOP k");
        run(&a, "RPUSH k a");
    }
    site_drop(&a, KEY);
    compare(GF_SITE_MERGES);
    both_answer(anews[0].question, anews[0].all);
}

Test(sites_compare, a_renewed_list_comes_back_to_an_emptied_queue)
{
    anew_begin("RPUSH k old", &b);
    site_drop(&a, KEY);
    run(&a, "RPUSH k a");
    run(&a, "LPOP k");
    site_drop(&a, KEY);
    compare(GF_SITE_MERGES);
    both_answer("LRANGE k 0 -1", "*1\r\n$3\r\nold\r\n");
}

Test(sites_compare, a_renewed_list_that_has_come_back_does_not_come_again)
{
    anew_begin("RPUSH k old", &b);
    site_drop(&a, KEY);
    compare(GF_SITE_MERGES);
    run(&a, "LPOP k");
    run(&a, "RPUSH k a");
    both_answer("LRANGE k 0 -1", "*1\r\n$1\r\na\r\n");
}

Test(sites_compare, a_push_after_a_dropped_expiry_outlasts_a_dropped_pop_of_the_renewed_list)
{
    anew_begin("RPUSH k old", &b);
    site_drop(&a, KEY);
    run(&a, "RPUSH k a");
    run(&b, "LPOP k");
    site_drop(&b, KEY);
    compare(GF_SITE_MERGES);
    both_answer("LRANGE k 0 -1", "*1\r\n$1\r\na\r\n");
}

Test(sites_compare, a_dropped_push_after_an_expiry_outlasts_the_other_sites_emptied_queue)
{
    anew_begin("RPUSH k old", NULL);
    run(&a, "RPUSH k a");
    site_drop(&a, KEY);
    run(&b, "RPUSH k b");
    run(&b, "LPOP k");
    site_drop(&b, KEY);
    compare(GF_SITE_MERGES);
    both_answer("LRANGE k 0 -1", "*1\r\n$1\r\na\r\n");
}

Test(sites_compare, a_late_floor_does_not_hide_a_dropped_expiry)
{
    run(&a, "RPUSH k old");
    gf_site_after_write(site_key(&a, KEY), &(struct gf_site_write){0}); /* a replacement */
    (void)deliver();
    run(&a, "RPUSH k a");
    run(&a, "EXPIRE k 1");
    site_settle(&a, &b);
    run(&a, "PERSIST k");
    pass(2000);
    site_drop(&b, KEY);
    site_settle(&a, &b);
    (void)gf_site_merge(site_key(&b, KEY), gf_site_bytes(&message));
    compare(GF_SITE_MERGES);
    both_answer("LRANGE k 0 -1", "*2\r\n$3\r\nold\r\n$1\r\na\r\n");
}

Test(sites_compare, the_dropped_expiry_of_an_earlier_list_costs_no_dropped_write)
{
    static const char *const rows[][4] = {
        {"HSET k f v", "HSET k g w", "HLEN k", ":2\r\n"},
        {"HSET k f v", "HDEL k f", "HLEN k", ":0\r\n"},
        {"INCR k", "INCR k", "GET k", "$1\r\n2\r\n"},
    };

    for (size_t i = 0; i < GF_COUNT(rows); i++) {
        anew_begin("RPUSH k old", NULL);
        site_drop(&a, KEY);
        run(&a, "RPUSH k a");
        site_drop(&a, KEY);
        given("LPOP k");
        given(rows[i][0]);
        run(&a, rows[i][1]);
        site_drop(&a, KEY);
        compare(GF_SITE_MERGES);
        both_answer(rows[i][2], rows[i][3]);
        teardown();
        setup();
    }
}
