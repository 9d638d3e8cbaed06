/* What two sites make of concurrent writes, what that costs, and what they refuse. */
#include <criterion/criterion.h>

#include "modules/sites/value.h"
#include "support/site_pair.h"

TestSuite(sites, .init = setup, .fini = teardown, .timeout = 120);

Test(sites, the_later_set_wins_and_the_loser_is_counted)
{
    run(&a, "SET k a");
    run(&b, "SET k b");
    run(&a, "HSET h f a same 1");
    run(&b, "HSET h f b same 1");
    run(&a, "INCR n");
    run(&b, "INCR n");
    both_answer("MGET k n", "*2\r\n$1\r\nb\r\n$1\r\n2\r\n");
    cr_expect_eq(a.lost_count + b.lost_count, 2);
}

Test(sites, a_merge_gives_the_events_of_the_write)
{
    static const char *const lines[] = {"SET k 1", "SET k 2", "INCR k", "EXPIRE k 900", "DEL k"};

    for (size_t i = 0; i < GF_COUNT(lines); i++)
        given(lines[i]);
    cr_expect(gf_bytes_is(gf_site_bytes(&b.events), "set set incrby expire del "));
    cr_expect_eq(a.lost_count + b.lost_count, 0);
}

Test(sites, a_set_takes_one_run_and_leaves_nothing)
{
    run(&a, "SET k v");
    cr_expect_eq(a.runs, 1);
    site_settle(&a, &b);
    cr_expect_eq(a.runs, 3);
    cr_expect_eq(b.runs, 2);
    pass(GF_SITE_KEEP_MS);
    cr_expect_eq(site_digest(&a, GF_SITE_STAMPS) | site_digest(&b, GF_SITE_STAMPS), 0);
}

Test(sites, each_site_gets_half_of_what_a_counter_has_left)
{
    given("SET k 9223372036854775797");
    run(&a, "INCRBY k 5");
    run(&b, "INCRBY k 5");
    cr_expect(strstr(site_run(&a, "INCR k"), "overflow"));
    both_answer("GET k", "$19\r\n9223372036854775807\r\n");
}

Test(sites, an_increment_does_not_wrap_a_value_that_it_has_not_seen)
{
    run(&a, "SET k 9223372036854775807");
    run(&b, "INCR k");
    both_answer("GET k", "$19\r\n9223372036854775807\r\n");
    cr_expect_gt(a.lost_count + b.lost_count, 0);
}

Test(sites, floats_add_up_and_a_sole_writer_keeps_its_digits)
{
    given("SET k 0.12345678901234567");
    run(&a, "INCRBYFLOAT k 0.1");
    both_answer("GET k", "$19\r\n0.22345678901234567\r\n");
    run(&a, "INCRBYFLOAT n 0.1");
    run(&b, "INCRBYFLOAT n 0.2");
    both_answer("GET n", "$3\r\n0.3\r\n");
    run(&a, "ZINCRBY z 1 m");
    run(&b, "ZINCRBY z inf m");
    both_answer("ZSCORE z m", "$3\r\ninf\r\n");
}

Test(sites, a_sole_writer_keeps_its_digits_if_it_forgets_the_floor_first)
{
    run(&a, "SET k 0.12345678901234567");
    site_settle(&a, &b);
    site_advance(&b, GF_SITE_KEEP_MS - 1000);
    site_advance(&a, GF_SITE_KEEP_MS);
    run(&a, "INCRBYFLOAT k 0.1");
    both_answer("GET k", "$19\r\n0.22345678901234567\r\n");
}

Test(sites, a_pop_removes_only_its_element)
{
    given("RPUSH k job job");
    run(&b, "RPUSH k job b");
    run(&a, "LPOP k");
    run(&b, "LPOP k");
    run(&a, "RPUSH k a");
    run(&a, "LINSERT k AFTER job x");
    both_answer("LRANGE k 0 -1",
                "*5\r\n$3\r\njob\r\n$1\r\nx\r\n$3\r\njob\r\n$1\r\nb\r\n$1\r\na\r\n");
    cr_expect_eq(a.lost_count + b.lost_count, 0);
}

Test(sites, many_inserts_at_one_place_keep_the_other_sites_push)
{
    given("RPUSH k first last");
    run(&b, "RPUSH k b");
    for (uint32_t i = 0; i < 200; i++)
        (void)site_run(&a, i < 100 ? "LINSERT k BEFORE last %u" : "LINSERT k AFTER first %u", i);
    both_answer("LLEN k", ":203\r\n");
}

Test(sites, a_long_text_takes_no_sum_of_floats)
{
    (void)site_run(&a, "SET k x%0999d", 0);
    pass(1);
    run(&b, "INCRBYFLOAT k 1.5");
    site_send(&b, &a);
    cr_expect(gf_bytes_is(gf_site_bytes(&a.events), "set "));
    both_answer("STRLEN k", ":1000\r\n");
}

Test(sites, a_repeated_list_does_not_bring_back_what_was_popped)
{
    given("RPUSH l a b");
    run(&a, "RENAME l k");
    cr_assert_null(deliver().refusal);
    site_settle(&a, &b);
    run(&b, "LPOP k 2");
    site_settle(&a, &b);
    cr_assert_null(gf_site_merge(site_key(&b, KEY), gf_site_bytes(&message)).refusal);
    both_answer("EXISTS k", ":0\r\n");
}

Test(sites, a_pop_of_a_replaced_list_takes_nothing_from_the_new_one)
{
    (void)exec_run(&a.exec, "RPUSH k old");
    (void)exec_run(&b.exec, "RPUSH k old");
    given("RPUSH l new");
    run(&a, "RENAME l k");
    run(&b, "LPOP k");
    both_answer("LRANGE k 0 -1", "*1\r\n$3\r\nnew\r\n");
}

Test(sites, a_backlog_of_jobs_arrives_in_its_order)
{
    for (uint32_t i = 0; i < 1000; i++)
        (void)site_run(&a, "RPUSH k %u", i);
    cr_assert_null(deliver().refusal);
    EXEC_EXPECT(&b.exec, "LLEN k", ":1000\r\n");
    cr_expect_null(memmem(b.events.data, b.events.size, "linsert", strlen("linsert")));
}

Test(sites, filters_that_both_sites_have_grown_keep_all_items)
{
    for (uint32_t i = 0; i < 1000; i++)
        (void)site_run(i % 2 ? &a : &b, "BF.ADD k %u", i);
    site_settle(&a, &b);
    for (uint32_t i = 0; i < 1000; i++)
        cr_assert_str_eq(site_run(i % 2 ? &b : &a, "BF.EXISTS k %u", i), ":1\r\n");
    cr_expect_eq(site_digest(&a, GF_SITE_DATA), site_digest(&b, GF_SITE_DATA));
    run(&a, "BF.RESERVE l 0.1 10");
    run(&b, "BF.RESERVE l 0.1 20");
    both_answer("EXISTS l", ":1\r\n");
    cr_expect_gt(a.lost_count + b.lost_count, 0);
}

Test(sites, a_small_change_of_a_large_value_sends_little)
{
    static const char *const lines[][2] = {
        {"SETBIT k 8000000 1", "SETBIT k 5 1"}, {"SETBIT k 8000000 1", "SETRANGE k 5 x"},
        {"SETBIT k 8000000 1", "APPEND k x"},   {"BF.RESERVE k 0.01 500000", "BF.ADD k x"},
        {"PFMERGE k dense", "PFADD k x"},
    };

    for (uint32_t i = 0; i < 3000; i++)
        (void)site_run(&a, "PFADD dense %u", i);
    for (size_t i = 0; i < GF_COUNT(lines); i++) {
        given("DEL k");
        given(lines[i][0]);
        a.message_max = 0;
        given(lines[i][1]);
        cr_expect_lt(a.message_max, 300, "%s", lines[i][1]);
        both_answer("EXISTS k", ":1\r\n");
    }
}

/* A log that is written all the time never has all of it confirmed. */
Test(sites, appends_that_overtake_their_confirmations_stay_small)
{
    given("SETRANGE k 100000 x");
    run(&a, "APPEND k first");
    for (uint32_t i = 0; i < 100; i++) {
        message.size = receipt.size = b.events.size = 0;
        cr_assert(gf_site_read(site_key(&a, KEY), &message, &receipt));
        cr_assert_lt(message.size, 100);
        run(&a, "APPEND k 0123456789");
        cr_assert_not(gf_site_merge(site_key(&b, KEY), gf_site_bytes(&message)).wants_value);
        cr_assert(gf_bytes_is(gf_site_bytes(&b.events), "append "));
        cr_assert(gf_site_confirm(site_key(&a, KEY), gf_site_bytes(&receipt)));
    }
    both_answer("STRLEN k", ":101006\r\n");
}

Test(sites, a_long_trim_arrives_at_once_and_keeps_the_other_sites_member)
{
    for (uint32_t i = 0; i < 5000; i++)
        (void)site_run(&a, "ZADD k %u %u", i, i);
    given("ZADD k 0 0");
    run(&b, "ZADD k 9999 new");
    run(&a, "ZREMRANGEBYSCORE k 0 4998");
    cr_assert_null(deliver().refusal);
    EXEC_EXPECT(&b.exec, "ZCARD k", ":2\r\n");
    both_answer("ZCARD k", ":2\r\n");
}

Test(sites, commands_write_only_their_cells)
{
    static const char *const types[][16] = {
        {"ZADD k 1 a 1 b 1 c", "ZADD k 5 x", "ZMSCORE k x", "ZPOPMIN k 2", "BZPOPMAX no k 0",
         "ZMPOP 1 k MAX COUNT 2", "BZMPOP 0 1 k MIN", "ZREMRANGEBYRANK k -2 9",
         "ZREMRANGEBYSCORE k (0 inf", "ZREMRANGEBYLEX k [b +", "ZADD k XX CH 2 a 2 x", "ZREM k a",
         "GEOADD k 1 2 p", "ZINCRBY k 1 a"},
        {"SADD k a b c", "SADD k 5", "SINTER k five", "SPOP k", "SPOP k 2", "SMOVE k l a",
         "SREM k a", "SADD k a d"},
        {"HSET k a 1 b 2", "HSET k x 5", "HMGET k x", "HMSET k a x", "HSETNX k c x",
         "HINCRBYFLOAT k a 0.5", "HGETDEL k FIELDS 2 a b", "HSETEX k FXX FIELDS 1 a x"},
    };

    given("SADD five 5");
    for (size_t i = 0; i < GF_COUNT(types); i++) {
        for (size_t j = 3; types[i][j]; j++) {
            given("DEL k");
            given(types[i][0]);
            run(&b, types[i][1]);
            run(&a, types[i][j]);
            both_answer(types[i][2], "*1\r\n$1\r\n5\r\n");
        }
    }
}

Test(sites, one_field_in_a_million_sends_little)
{
    fill(&a, true, 1000000);
    run(&a, "HSET k 500000 new");
    site_settle(&a, &b);
    cr_expect_lt(a.message_max, 50);
    EXEC_EXPECT(&b.exec, "HLEN k", ":1\r\n");
}

Test(sites, a_large_value_comes_in_parts_and_appears_whole)
{
    fill(&a, true, 10000);
    cr_assert_null(gf_site_adopt(site_key(&a, KEY), GF_SITE_MERGES));
    for (uint32_t i = 0; i < 10; i++)
        cr_assert(site_send(&a, &b));
    EXEC_EXPECT(&b.exec, "EXISTS k", ":0\r\n");
    both_answer("HLEN k", ":10000\r\n");
    cr_expect_lt(a.message_max, 8000);
    run(&a, "DEL k");
    run(&b, "HSET k later 1");
    b.runs = 0;
    cr_assert_null(deliver().refusal);
    cr_expect_lt(b.runs, 10);
    both_answer("HLEN k", ":1\r\n");
}

Test(sites, the_first_site_wins_where_both_first_copies_have_a_cell)
{
    (void)exec_run(&a.exec, "HSET k both a first a");
    (void)exec_run(&b.exec, "HSET k both b second b");
    (void)exec_run(&b.exec, "EXPIRE k 1000");
    cr_assert_null(gf_site_adopt(site_key(&a, KEY), GF_SITE_MERGES));
    cr_assert_null(gf_site_adopt(site_key(&b, KEY), GF_SITE_MERGES));
    both_answer("HMGET k both second", "*2\r\n$1\r\na\r\n$1\r\nb\r\n");
    both_answer("TTL k", ":-1\r\n");
}

Test(sites, a_first_copy_leaves_no_stamps_and_its_receipt_confirms_no_later_write)
{
    (void)exec_run(&a.exec, "SET k old");
    cr_assert_null(gf_site_adopt(site_key(&a, KEY), GF_SITE_MERGES));
    cr_assert_null(deliver().refusal);
    cr_expect_not(gf_site_confirm(site_key(&a, KEY), gf_site_bytes(&receipt)));
    cr_expect_eq(site_digest(&a, GF_SITE_STAMPS) | site_digest(&b, GF_SITE_STAMPS), 0);
    run(&a, "DEL k");
    cr_expect(gf_site_confirm(site_key(&a, KEY), gf_site_bytes(&receipt)));
    both_answer("EXISTS k", ":0\r\n");
}

Test(sites, a_sequel_ends_with_its_value)
{
    struct gf_buf second = {0};

    fill(&a, true, 1000);
    cr_assert_null(gf_site_adopt(site_key(&a, KEY), GF_SITE_MERGES));
    cr_assert_null(deliver().refusal);
    cr_expect(gf_site_read_sequel(site_key(&a, KEY), gf_site_bytes(&receipt), &message, &second));
    run(&a, "SET k 1");
    cr_expect_not(
        gf_site_read_sequel(site_key(&a, KEY), gf_site_bytes(&second), &message, &receipt));
    both_answer("GET k", "$1\r\n1\r\n");
    gf_buf_deinit(&second);
}

Test(sites, the_lag_of_a_busy_key_stays_short)
{
    run(&a, "SET k 0");
    for (uint32_t i = 0; i < 6; i++) {
        uint64_t read_ms = a.exec.now_ms;

        cr_assert_null(deliver().refusal);
        run(&a, i < 3 ? "SET k 1" : "INCR k");
        cr_assert(gf_site_confirm(site_key(&a, KEY), gf_site_bytes(&receipt)));
        cr_expect_eq(gf_site_unconfirmed_since(gf_site_find(&a.key, GF_SITE_UNCONFIRMED)).time_ms,
                     read_ms);
    }
}

Test(sites, a_value_without_a_command_replaces_the_key)
{
    given("SET k v EX 100");
    (void)exec_run(&a.exec, "SET k w");
    gf_site_after_write(site_key(&a, KEY), &(struct gf_site_write){0});
    both_answer("TTL k", ":-1\r\n");
}

Test(sites, odd_messages_are_refused)
{
    site_advance(&a, GF_SITE_AHEAD_MS + 1000);
    run(&a, "SET k v");
    cr_expect(strstr(deliver().refusal, "future"));
    cr_expect(strstr(gf_site_merge(&a.key, gf_site_bytes(&message)).refusal, "other site"));
    message.size--;
    cr_expect(strstr(gf_site_merge(&b.key, gf_site_bytes(&message)).refusal, "malformed"));
    cr_expect(strstr(gf_site_merge(&b.key, GF_BYTES("\3")).refusal, "format"));
    cr_expect_eq(b.runs, 0);
}

Test(sites, races_need_the_option)
{
    static const char *const lines[] = {
        "SET k v NX",
        "SET k v IFEQ w",
        "SETNX k v",
        "MSETNX k v",
        "MSETEX 1 k v NX",
        "HSETNX k f v",
        "HSETEX k FNX FIELDS 1 f v",
        "DELEX k IFEQ v",
        "DELIFEQ k v",
        "RENAMENX k l",
        "JSON.SET k $ 1 NX",
        "GETDEL k",
        "LPOP k",
        "BRPOP k 0",
        "SPOP k",
        "ZMPOP 1 k MIN",
        "BLMOVE k l LEFT LEFT 0",
        "LMOVEM k l LEFT LEFT",
        "SADDEX s MNX MEMBERS 1 a",
        "ZMOVE k l MIN",
        "BZMOVE k l MIN 0",
        "ZMOVEMEMBER k l MEMBERS 1 a",
        "JSON.ARRPOP k",
    };

    a.races = GF_SITE_REFUSES_SOME;
    for (size_t i = 0; i < GF_COUNT(lines); i++) {
        cr_expect(strstr(site_run(&a, "%s", lines[i]), "ALLOW-RACES"), "%s", lines[i]);
        cr_expect_null(strstr(site_run(&b, "%s", lines[i]), "ALLOW-RACES"), "%s", lines[i]);
    }
    run(&a, "SET k NX XX");
    run(&a, "HSETEX h FIELDS 1 NX EX");
}

Test(sites, a_new_link_refuses_further_races)
{
    static const char *const lines[] = {
        "SET k v XX",
        "MSETEX 1 k v XX",
        "ZADD z NX 1 a",
        "GEOADD z CH XX 1 2 a",
        "COPY k l",
        "SMOVE s t a",
        "HSETEX h FXX FIELDS 1 f v",
        "JSON.SET j $ 1 XX",
    };

    a.races = GF_SITE_REFUSES_ALL;
    b.races = GF_SITE_REFUSES_SOME;
    for (size_t i = 0; i < GF_COUNT(lines); i++) {
        cr_expect(strstr(site_run(&a, "%s", lines[i]), "ALLOW-RACES"), "%s", lines[i]);
        cr_expect_null(strstr(site_run(&b, "%s", lines[i]), "ALLOW-RACES"), "%s", lines[i]);
    }
    run(&a, "SET k XX");
    run(&a, "ZADD z GT 1 NX");
    run(&a, "COPY k l REPLACE");
}

Test(sites, what_cannot_be_merged_is_refused)
{
    static const char *const lines[][2] = {
        {"XADD x * f v", "a stream"},
        {"XGROUP CREATE x g 0 MKSTREAM", "a stream"},
        {"REV.SET x /a b", "a tree"},
        {"HEXPIRE x 1 FIELDS 1 f", "fields that expire"},
        {"HSETEX x FIELDS 1 f v PX 5", "fields that expire"},
        {"HGETEX x EX 5 FIELDS 1 f", "fields that expire"},
        {"SEXPIRE x 1 MEMBERS 1 a", "members that expire"},
        {"SADDEX x MEMBERS 1 a PXAT 5", "members that expire"},
        {"RESTORE x 0 \25", "a stream"},
        {"BF.RESERVE x 0.01 1000000", "1 MiB"},
        {"BF.INSERT x CAPACITY 1000000 ITEMS a", "1 MiB"},
        {"INCR n", "61 bits"},
        {"HINCRBY x f -2000000000000000000", "61 bits"},
        {"SPOP k 2", "one at a time"},
    };

    fill(&a, false, 2000);
    run(&a, "INCRBY n 1152921504606846975");
    for (size_t i = 0; i < GF_COUNT(lines); i++)
        cr_expect(strstr(site_run(&a, "%s", lines[i][0]), lines[i][1]), "%s", lines[i][0]);
    run(&a, "DECR n");
    (void)exec_run(&b.exec, "XADD k * f v");
    cr_expect(strstr(gf_site_adopt(site_key(&b, KEY), GF_SITE_MERGES), "a stream"));
}

Test(sites, a_value_that_one_write_takes_past_its_limit_is_sent)
{
    run(&a, "BF.RESERVE k 0.0001 30 EXPANSION 30000");
    for (uint32_t i = 0; i < 31; i++)
        cr_assert_eq(site_run(&a, "BF.ADD k %u", i)[0], ':');
    cr_expect(strstr(site_run(&a, "BF.ADD k more"), "1 MiB"));
    cr_expect_null(gf_site_adopt(site_key(&a, KEY), GF_SITE_MERGES));
    both_answer("BF.CARD k", ":31\r\n");
}

Test(sites, an_array_goes_whole_and_keeps_its_deadline)
{
    given("ARSET k 0 a");
    given("EXPIREAT k 4000000000");
    given("ARINSERT k b c");
    given("ARDEL k 0");
    both_answer("ARGETRANGE k 0 1", "*2\r\n$-1\r\n$1\r\nc\r\n");
    both_answer("ARNEXT k", ":2\r\n");
    both_answer("EXPIRETIME k", ":4000000000\r\n");
    for (uint32_t i = 0; i < 20000 && site_run(&a, "ARINSERT k z%0100u", i)[0] == ':';)
        i++;
    cr_expect(strstr(site_run(&a, "ARINSERT k z%0100u", 0), "1 MiB"));
    run(&a, "ARDELRANGE k 2 20000");
    both_answer("ARCOUNT k", ":1\r\n");
}

Test(sites, a_list_stops_growing_at_its_limit)
{
    uint32_t count = 0;

    while (count < 2000 && site_run(&a, "RPUSH k x%0999d", 0)[0] == ':')
        count++;
    cr_expect(count > 800 && count < 1050, "%u", count);
    run(&a, "LTRIM k 0 499");
    both_answer("LLEN k", ":500\r\n");
}

Test(sites, the_cells_of_small_commands_arrive_together)
{
    for (uint32_t i = 0; i < 100; i++)
        cr_assert_eq(site_run(&a, "BITFIELD k SET u32 #%u 4294967295", i)[0], '*');
    cr_assert(site_send(&a, &b));
    EXEC_EXPECT(&b.exec, "BITCOUNT k", ":3200\r\n");
}

Test(sites, a_few_long_fields_take_several_messages)
{
    given("HSET k old 1");
    for (uint32_t i = 0; i < 120; i++) {
        static char value[20000];
        char name[GF_I64_TEXT_MAX];
        struct gf_bytes words[] = {
            GF_BYTES("HSET"), KEY, gf_bytes_of_u64(name, i), {value, sizeof(value)}};

        cr_assert_eq(site_run_words(&a, words, GF_COUNT(words))[0], ':');
    }
    cr_assert(site_send(&a, &b));
    for (uint32_t i = 0; i < 1000; i++) /* the hint becomes a dict within the round */
        cr_assert_eq(site_run(&a, "HSET k short%u 1", i)[0], ':');
    both_answer("HLEN k", ":1121\r\n");
    cr_expect_lt(a.message_max, 300000);
}

Test(sites, a_burst_fits_the_lowest_limit_of_a_message)
{
    for (uint32_t i = 0; i < 1000; i++) {
        static char value[30000];
        char name[GF_I64_TEXT_MAX];
        struct gf_bytes words[] = {GF_BYTES("HSET"),       KEY,           gf_bytes_of_u64(name, i),
                                   {value, sizeof(value)}, GF_BYTES("n"), GF_BYTES("1")};

        cr_assert_eq(site_run_words(&a, words, GF_COUNT(words))[0], ':');
    }
    both_answer("HLEN k", ":1001\r\n");
    cr_expect_lt(a.message_max, 901u << 10);
}

Test(sites, a_pop_of_all_members_leaves_those_that_it_has_not_seen)
{
    fill(&a, false, 2000);
    fill(&b, false, 2000);
    run(&b, "SADD k job");
    run(&a, "SPOP k 5000");
    both_answer("SMEMBERS k", "*1\r\n$3\r\njob\r\n");
}

Test(sites, a_member_that_is_moved_beats_its_earlier_removal)
{
    given("SADD from m");
    given("SADD k m n");
    run(&b, "SREM k m n");
    run(&a, "SMOVE from k m");
    run(&a, "SMOVE from k n");
    both_answer("SMEMBERS k", "*1\r\n$1\r\nm\r\n");
}

Test(sites, a_huge_layer_of_a_filter_is_refused)
{
    given("BF.RESERVE k 0.000000001 400 EXPANSION 32768");
    for (uint32_t i = 0; i < 400; i++)
        cr_assert_eq(site_run(&a, "BF.ADD k %u", i)[0], ':');
    cr_expect(strstr(site_run(&a, "BF.ADD k more"), "32 MB"));
    cr_expect(strstr(site_run(&a, "BF.INSERT k ITEMS more"), "32 MB"));
    both_answer("BF.CARD k", ":400\r\n");
}

Test(sites, a_float_is_added_to_a_long_number)
{
    cr_assert_eq(site_run(&a, "HSET k f 1.%0300d", 0)[0], ':');
    pass(1);
    run(&b, "HINCRBYFLOAT k f 1");
    cr_assert(site_send(&b, &a));
    both_answer("HGET k f", "$1\r\n2\r\n");
}

Test(sites, floats_keep_their_digits_beside_large_sums)
{
    given("SET k 1e17");
    given("INCRBYFLOAT k -1e17");
    given("SET balance 1000000");
    given("INCRBYFLOAT balance -999999.875");
    for (uint32_t i = 0; i < 2; i++) {
        run(i == 0 ? &a : &b, "INCRBYFLOAT k 1");
        run(i == 0 ? &a : &b, "INCRBYFLOAT balance 0.1");
    }
    both_answer("MGET k balance", "*2\r\n$1\r\n2\r\n$5\r\n0.325\r\n");
}

Test(sites, a_removal_that_came_to_an_evicted_key_is_sent_again_if_it_beats_the_new_value)
{
    given("SADD k old other");
    site_evict(&b, KEY);
    site_advance(&a, 5000);
    run(&a, "SREM k old");
    site_settle(&a, &b);
    run(&b, "SADD k old new");
    both_answer("SMEMBERS k", "*1\r\n$3\r\nnew\r\n");
}

Test(sites, changes_beside_a_draft_are_dropped_and_survive_it)
{
    given("SADD k 7 old");
    (void)exec_run(&b.exec, "DEL k");
    fill(&b, false, 2000);
    gf_site_after_write(site_key(&b, KEY), &(struct gf_site_write){0});
    cr_assert(site_send(&b, &a));
    pass(1);
    run(&a, "SREM k 7");
    run(&a, "SADD k new");
    site_drop(&a, KEY);
    cr_expect_null(gf_site_find(site_key(&a, KEY), GF_SITE_UNCONFIRMED));
    cr_expect_not_null(gf_site_find(site_key(&a, KEY), GF_SITE_DRAFT));
    both_answer("SMISMEMBER k 7 8 old new", "*4\r\n:0\r\n:1\r\n:0\r\n:1\r\n");
}
