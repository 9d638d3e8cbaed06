/* Whose deadline holds at two sites, and what an expiry does at the other one. */
#include <criterion/criterion.h>

#include "support/site_pair.h"

TestSuite(sites_deadline, .init = setup, .fini = teardown, .timeout = 120);

Test(sites_deadline, a_write_that_creates_a_key_leaves_the_other_sites_deadline)
{
    for (uint32_t turn = 0; turn < 2; turn++) {
        run(&a, "HSET k user ann");
        run(&a, "EXPIRE k 100");
        run(&b, "HSET k seen 1");
        both_answer("TTL k", ":100\r\n");
        pass(200000); /* the second time, both remember an expiry */
    }
}

Test(sites_deadline, a_late_expiry_does_not_end_a_new_key)
{
    given("SET k old EX 100");
    pass(100000);
    site_send(&a, &b);
    site_send(&a, &b);
    pass(100000);
    run(&a, "HSET k f new");
    site_send(&b, &a);
    both_answer("TTL k", ":-1\r\n");
}

/* The removal's stamp is just above the deadline's, and so below those of the late message. */
Test(sites_deadline, a_late_confirmation_does_not_cover_the_removal_of_a_deadline)
{
    run(&a, "SET k old EX 100");
    run(&a, "DEL k");
    run(&b, "APPEND k b");
    cr_assert_null(deliver().refusal);
    run(&a, "APPEND k a");
    run(&b, "SET k later KEEPTTL");
    site_send(&b, &a);
    (void)gf_site_confirm(site_key(&a, KEY), gf_site_bytes(&receipt));
    both_answer("TTL k", ":-1\r\n");
}

Test(sites_deadline, a_late_message_of_version_1_leaves_the_deadline)
{
    a.key.version = b.key.version = 1;
    given("SET k old");
    run(&b, "EXPIRE k 100");
    run(&b, "DEL k");
    run(&a, "SET k later KEEPTTL");
    cr_assert(gf_site_read(site_key(&a, KEY), &message, &receipt));
    site_send(&b, &a);
    cr_assert_null(gf_site_merge(site_key(&b, KEY), gf_site_bytes(&message)).refusal);
    (void)gf_site_confirm(site_key(&a, KEY), gf_site_bytes(&receipt));
    both_answer("TTL k", ":100\r\n");
}

Test(sites_deadline, a_late_confirmation_does_not_cover_a_repeated_deadline)
{
    struct gf_buf late = {0};

    given("SET k old");
    run(&a, "EXPIRE k 100");
    run(&a, "DEL k");
    run(&b, "SET k later KEEPTTL");
    cr_assert(gf_site_read(site_key(&b, KEY), &late, &receipt));
    site_send(&a, &b);
    cr_assert_null(gf_site_merge(site_key(&a, KEY), gf_site_bytes(&late)).refusal);
    site_send(&a, &b); /* a has taken it for a new key, so b repeats the deadline */
    receipt.size = 0;
    cr_assert(gf_site_read(site_key(&b, KEY), &message, &receipt));
    cr_assert_null(gf_site_merge(site_key(&a, KEY), gf_site_bytes(&message)).refusal);

    run(&a, "DEL k");
    cr_assert_null(gf_site_merge(site_key(&a, KEY), gf_site_bytes(&late)).refusal);
    run(&a, "SET k new KEEPTTL");
    site_send(&a, &b);
    (void)gf_site_confirm(site_key(&b, KEY), gf_site_bytes(&receipt));
    both_answer("GET k", "$3\r\nnew\r\n");
    gf_buf_deinit(&late);
}

Test(sites_deadline, a_late_message_does_not_confirm_a_repeated_deadline)
{
    struct gf_buf late = {0};

    given("SET k old");
    run(&a, "EXPIRE k 100");
    run(&a, "DEL k");
    run(&b, "SET k later KEEPTTL");
    cr_assert(gf_site_read(site_key(&b, KEY), &late, &receipt));
    cr_assert_null(deliver().refusal);
    (void)gf_site_confirm(site_key(&a, KEY), gf_site_bytes(&receipt));
    site_send(&b, &a);

    run(&a, "DEL k");
    cr_assert_null(gf_site_merge(site_key(&a, KEY), gf_site_bytes(&late)).refusal);
    run(&a, "SET k new KEEPTTL");
    site_send(&a, &b);
    cr_assert_null(gf_site_merge(site_key(&b, KEY), gf_site_bytes(&message)).refusal);
    both_answer("GET k", "$3\r\nnew\r\n");
    gf_buf_deinit(&late);
}

/* At either site, after DEL or HDEL, and then all that in an epoch. */
Test(sites_deadline, a_key_that_is_made_anew_loses_a_deadline_whose_stamp_is_forgotten)
{
    for (uint32_t turn = 0; turn < 8; turn++) {
        struct site_fixture *site = turn & 1 ? &b : &a;

        if (turn == 4)
            a.key.epoch_ms = b.key.epoch_ms = a.exec.now_ms - 1;
        given("HSET k f old");
        given("EXPIRE k 1000");
        run(site, turn & 2 ? "HDEL k f" : "DEL k");
        run(site, "HSET k f new");
        both_answer("TTL k", ":-1\r\n");
    }
}

Test(sites_deadline, a_key_that_is_made_anew_leaves_a_deadline_from_after_its_removal)
{
    static const char *const removals[] = {"DEL k", "HDEL k f"};

    for (size_t i = 0; i < GF_COUNT(removals); i++) {
        given("HSET k f old");
        given("EXPIRE k 1000");
        run(&a, "HDEL k f");
        run(&b, removals[i]);
        run(&a, "HSET k f new");
        run(&a, "EXPIREAT k 4000000000");
        run(&b, "HSET k f newer");
        both_answer("EXPIRETIME k", ":4000000000\r\n");
    }
}

Test(sites_deadline, a_renewal_is_not_confirmed_before_it_is_stored)
{
    given("SET k old EX 100");
    run(&a, "SET k new");
    pass(200000);
    cr_expect(deliver().is_early);
    both_answer("GET k", "$3\r\nnew\r\n");
}

Test(sites_deadline, a_session_that_is_renewed_in_a_cut_lives)
{
    given("SET k v EX 100");
    run(&b, "EXPIRE k 1000");
    pass(300000);
    EXEC_EXPECT(&a.exec, "EXISTS k", ":0\r\n");
    both_answer("TTL k", ":700\r\n");
}

Test(sites_deadline, a_renewal_counts_after_its_stamp_is_forgotten)
{
    given("SET k v");
    run(&a, "EXPIRE k 10");
    run(&b, "EXPIRE k 1000");
    pass(20000);
    site_send(&b, &a);
    pass(280000);
    both_answer("TTL k", ":700\r\n");
}

Test(sites_deadline, a_renewal_does_not_undo_a_deletion)
{
    given("SET k v EX 100");
    run(&a, "DEL k");
    run(&a, "SET k w EX 5");
    run(&b, "EXPIRE k 1000");
    pass(300000);
    both_answer("EXISTS k", ":0\r\n");
}

Test(sites_deadline, deleting_an_expired_key_beats_its_renewal)
{
    given("SET k v EX 100");
    run(&b, "EXPIRE k 1000");
    pass(300000);
    gf_site_after_write(site_key(&a, KEY), &(struct gf_site_write){0});
    both_answer("EXISTS k", ":0\r\n");
}

Test(sites_deadline, each_new_window_counts_both_sites)
{
    for (uint32_t window = 0; window < 4; window++) {
        run(&a, "INCREX k EX 10 ENX");
        run(&b, "INCREX k EX 10 ENX");
        if (window % 2)
            site_send(&b, &a);
        both_answer("GET k", "$1\r\n2\r\n");
        pass(10000);
    }
}

/* A fixed deadline, such as the end of the day, must beat the other site's earlier one. */
Test(sites_deadline, a_repeated_deadline_is_a_write)
{
    static const char *const lines[] = {"SET k KEEPTTL EXAT 4000000000",
                                        "MSETEX 1 k 2 EXAT 4000000000", "INCREX k EXAT 4000000000",
                                        "COPY twin k REPLACE"};

    given("SET twin 1 EXAT 4000000000");
    for (size_t i = 0; i < GF_COUNT(lines); i++) {
        given("SET k 1 EXAT 4000000000");
        run(&b, "EXPIRE k 100");
        run(&a, lines[i]);
        both_answer("EXPIRETIME k", ":4000000000\r\n");
    }
}

Test(sites_deadline, increx_persist_beats_an_earlier_deadline)
{
    given("SET k 1");
    run(&b, "EXPIREAT k 4000000000");
    run(&a, "INCREX k PERSIST");
    both_answer("EXPIRETIME k", ":-1\r\n");
}

Test(sites_deadline, keepttl_keeps_the_deadline_of_the_other_site)
{
    static const char *const lines[] = {"SET k 2 KEEPTTL", "MSETEX 1 k 2 KEEPTTL"};

    for (size_t i = 0; i < GF_COUNT(lines); i++) {
        given("SET k 1");
        run(&b, "EXPIREAT k 4000000000");
        run(&a, lines[i]);
        both_answer("EXPIRETIME k", ":4000000000\r\n");
    }
}

Test(sites_deadline, an_operand_is_no_option)
{
    given("SET k KEEPTTL");
    run(&b, "EXPIRE k 100");
    run(&a, "SET k 2 IFEQ KEEPTTL");
    both_answer("TTL k", ":-1\r\n");
}

/* The losses if b writes before a's deadline, and perhaps after it, without knowing of it. */
static uint64_t deadline_losses(const char *line, bool is_late, bool writer_sends_first)
{
    given(line);
    a.lost_count = b.lost_count = 0;
    run(&a, "EXPIRE k 1");
    run(&b, line);
    pass(2000);
    if (is_late)
        run(&b, line);
    if (writer_sends_first)
        site_send(&b, &a);
    both_answer("EXISTS k", ":0\r\n");
    return a.lost_count + b.lost_count;
}

Test(sites_deadline, a_write_after_the_other_sites_deadline_is_counted_as_lost)
{
    static const char *const lines[] = {"SET k 2 KEEPTTL", "INCR k", "APPEND k 1", "HSET k f 1"};

    for (size_t i = 0; i < 2 * GF_COUNT(lines); i++) {
        cr_expect_eq(deadline_losses(lines[i / 2], true, i % 2), 1, "%zu", i);
        cr_expect_eq(deadline_losses(lines[i / 2], false, i % 2), 0, "%zu", i);
    }
}

Test(sites_deadline, a_faster_clock_makes_no_conflict_of_a_short_deadline)
{
    site_advance(&a, 5000);
    run(&a, "SET k 1");
    site_settle(&a, &b);
    run(&b, "SET k 2 PX 1000");
    run(&b, "INCR k");
    both_answer("EXISTS k", ":0\r\n");
    cr_expect_eq(a.lost_count + b.lost_count, 0);
}

Test(sites_deadline, nothing_is_read_between_a_deadline_and_its_expiry)
{
    run(&a, "SET k v PX 10");
    a.exec.now_ms += 10;
    cr_expect_not(gf_site_read(site_key(&a, KEY), &message, &receipt));
}

/* As a replacement, each of these would erase the other site's earlier element. */
