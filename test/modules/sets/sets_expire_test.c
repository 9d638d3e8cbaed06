/* Members that expire. The fixture's clock starts at 1700000000000. */
#include <stdio.h>

#include "core/random.h"
#include "core/text.h"
#include "modules/sets/sets.h"
#include "modules/store.h"
#include "support/exec_reload.h"
#include "support/exec_steps.h"

#define WRONGTYPE "-WRONGTYPE Operation against a key holding the wrong kind of value"
#define ONLY(member) "*1\r\n$1\r\n" member
#define MEMBERS 600

TestSuite(sets_expire, .timeout = 120);

Test(sets_expire, members_get_and_lose_their_times)
{
    EXEC_STEPS({"SEXPIRE s 20 NX MEMBERS 2 a b", "*2\r\n:-2\r\n:-2"}, {"SADD s 1 2 3", ":3"},
               {"STTL s MEMBERS 2 1 z", "*2\r\n:-1\r\n:-2"},
               {"SPERSIST s MEMBERS 1 1", "*1\r\n:-1"},
               {"SEXPIRE s 10 MEMBERS 3 1 2 z", "*3\r\n:1\r\n:1\r\n:-2"},
               {"SEXPIRE s 20 NX MEMBERS 1 1", "*1\r\n:0"},
               {"SPEXPIRE s 20001 MEMBERS 2 1 3 GT", "*2\r\n:1\r\n:0"}, {"SADD s 1", ":0"},
               {"STTL s MEMBERS 3 1 2 3", "*3\r\n:21\r\n:10\r\n:-1"},
               {"SPTTL s MEMBERS 1 1", "*1\r\n:20001"},
               {"SEXPIREAT s 1700000005 LT MEMBERS 1 3", "*1\r\n:1"},
               {"SEXPIRETIME s MEMBERS 1 3", "*1\r\n:1700000005"},
               {"SPEXPIRETIME s MEMBERS 1 3", "*1\r\n:1700000005000"},
               {"SPERSIST s MEMBERS 3 2 2 z", "*3\r\n:1\r\n:-1\r\n:-2"},
               {"SPEXPIREAT s 1 MEMBERS 3 1 2 3", "*3\r\n:2\r\n:2\r\n:2"}, {"EXISTS s", ":0"});
}

Test(sets_expire, no_command_sees_an_expired_member)
{
    EXEC_STEPS({"SADDEX s PX 5 MEMBERS 2 a b", ":1"}, {"SADD s c", ":1"}, {"SADD t a", ":1"},
               {"@4", NULL}, {"SCARD s", ":3"}, {"@1", NULL}, {"SCARD s", ":1"},
               {"SMISMEMBER s a c", "*2\r\n:0\r\n:1"}, {"SMEMBERS s", ONLY("c")},
               {"SSCAN s 0", "*2\r\n$1\r\n0\r\n" ONLY("c")}, {"SRANDMEMBER s 5", ONLY("c")},
               {"SRANDMEMBER s -3", "*3\r\n$1\r\nc\r\n$1\r\nc\r\n$1\r\nc"},
               {"SINTERCARD 2 s t", ":0"}, {"SDIFF t s", ONLY("a")}, {"SUNIONSTORE u s", ":1"},
               {"SORT s ALPHA", ONLY("c")}, {"ZUNION 1 s", ONLY("c")}, {"ZINTERCARD 2 t s", ":0"},
               {"STTL s MEMBERS 1 a", "*1\r\n:-2"}, {"SMOVE s t b", ":0"}, {"SMOVE t s a", ":1"},
               {"STTL s MEMBERS 1 a", "*1\r\n:-1"}, {"SREM s a b", ":1"}, {"SPOP s", "$1\r\nc"},
               {"EXISTS s", ":0"});
}

Test(sets_expire, a_set_ends_with_its_last_live_member)
{
    EXEC_STEPS({"SADDEX s PX 5 MEMBERS 1 a", ":1"}, {"SADDEX t PX 5 MEMBERS 1 a", ":1"},
               {"SADD t b", ":1"}, {"@5", NULL}, {"TYPE s", "+none"}, {"SMOVE t u b", ":1"},
               {"EXISTS t", ":0"}, {"SADD s a", ":1"}, {"STTL s MEMBERS 1 a", "*1\r\n:-1"});
}

Test(sets_expire, saddex_sets_keeps_or_drops_the_time)
{
    EXEC_STEPS({"SADDEX s MXX MEMBERS 1 a", ":0"}, {"SADDEX s EX 300 MEMBERS 2 a b", ":1"},
               {"SADDEX s MNX EX 60 MEMBERS 2 b c", ":0"}, {"SADDEX s KEEPTTL MEMBERS 2 a c", ":1"},
               {"STTL s MEMBERS 3 a b c", "*3\r\n:300\r\n:300\r\n:-1"},
               {"SADDEX s MEMBERS 1 a", ":1"}, {"SADDEX s MEMBERS 1 a", ":0"},
               {"SADDEX s MEMBERS 1 c EXAT 1700000007 MXX", ":1"},
               {"STTL s MEMBERS 2 a c", "*2\r\n:-1\r\n:7"}, {"SADDEX s PX 0 MEMBERS 1 z", ":0"},
               {"SADDEX s PXAT 1 MEMBERS 3 a b c", ":1"}, {"EXISTS s", ":0"});
}

Test(sets_expire, wrong_words_are_refused)
{
    static const char *const lines[] = {
        "SEXPIRE s -1 MEMBERS 1 a",
        "SEXPIRE s 99999999999999 MEMBERS 1 a",
        "SEXPIRE s 1 NX GT MEMBERS 1 a",
        "SEXPIRE s 1 MEMBERS 2 a",
        "SEXPIRE s 1 MEMBERS 1 a b",
        "SEXPIRE s 1 NX NX NX",
        "STTL s FIELDS 1 a",
        "SPERSIST s MEMBERS 0 a",
        "STTL s MEMBERS 1 a b",
        "SADDEX s EX 1 KEEPTTL MEMBERS 1 a",
        "SADDEX s MNX MXX MEMBERS 1 a",
        "SADDEX s MEMBERS 1 a PX",
        "SADDEX s EX x MEMBERS 1 a",
        "SADDEX s MNX EX 1",
    };
    struct exec_fixture fixture;

    exec_fixture_init(&fixture);
    EXEC_STEPS_IN(&fixture, {"SADD s a", ":1"}, {"HSET h a 1", ":1"},
                  {"SEXPIRE h 1 MEMBERS 1 a", WRONGTYPE}, {"SADDEX h MEMBERS 1 a", WRONGTYPE});
    for (size_t i = 0; i < GF_COUNT(lines); i++)
        cr_expect(strncmp(exec_run(&fixture, lines[i]), "-ERR ", 5) == 0, "%s", lines[i]);
    EXEC_STEPS_IN(&fixture, {"STTL s MEMBERS 1 a", "*1\r\n:-1"},
                  {"HEXPIRE s 1 FIELDS 1 a", WRONGTYPE});
    exec_fixture_deinit(&fixture);
}

static void purge_all(struct exec_fixture *fixture)
{
    for (uint32_t i = 0; i < EXEC_PARTITIONS; i++) {
        while (gf_keyspace_purge_slice(fixture->keyspaces[0][i], 100, fixture->now_ms))
            continue;
    }
}

/* Returns what the command answers. A deadline of 0 is an absent member. */
static int model_step(uint64_t *deadlines, uint64_t now_ms, uint64_t *seed, char line[100])
{
    unsigned member = (unsigned)(gf_random_next(seed) % MEMBERS);
    unsigned life_ms = 1 + (unsigned)(gf_random_next(seed) % 300);
    bool lives = deadlines[member] > now_ms;
    int count = 0;

    switch (gf_random_next(seed) % 8) {
    case 0:
        snprintf(line, 100, "SADD s %u", member);
        deadlines[member] = lives ? deadlines[member] : UINT64_MAX;
        return !lives;
    case 1:
        snprintf(line, 100, "SREM s %u", member);
        deadlines[member] = 0;
        return lives;
    case 2:
        snprintf(line, 100, "SCARD s");
        for (size_t i = 0; i < MEMBERS; i++)
            count += deadlines[i] > now_ms;
        return count;
    default:
        snprintf(line, 100, "SADDEX s PX %u MEMBERS 1 %u", life_ms, member);
        deadlines[member] = now_ms + life_ms;
        return 1;
    }
}

/* The log has only the words and the seed of SPOP, and each copy purges in its own time. */
Test(sets_expire, copies_agree_with_a_model_and_pop_alike)
{
    static uint64_t deadlines[MEMBERS];
    struct exec_fixture eager, lazy;
    uint64_t seed = 5;
    char line[100];

    exec_fixture_init(&eager);
    exec_fixture_init(&lazy);
    for (uint32_t step = 1; step <= 8000; step++) {
        int expected = model_step(deadlines, eager.now_ms, &seed, line);

        cr_assert_eq(atoi(exec_run(&eager, line) + 1), expected, "%s", line);
        cr_assert_eq(atoi(exec_run(&lazy, line) + 1), expected, "%s", line);
        lazy.now_ms = eager.now_ms += step % 500 == 0 ? 200 : step % 7 == 0;
        purge_all(&eager);
        if (step % 100 == 50) {
            cr_assert_str_eq(exec_run(&eager, "SPOP s"), exec_run(&lazy, "SPOP s"));
            deadlines[atoi(strchr(eager.answer.data, '\n') + 1)] = 0;
        } else if (step % 500 == 0) {
            cr_assert_str_eq(exec_run(&eager, "DEBUG DIGEST"), exec_run(&lazy, "DEBUG DIGEST"));
            cr_assert_eq(exec_reload(&lazy) + exec_dump_and_restore(&lazy), 2);
            lazy.seed = eager.seed;
        }
    }
    exec_reload_mutated(&lazy, 200, 1);
    exec_fixture_deinit(&eager);
    exec_fixture_deinit(&lazy);
}

static uint32_t pauses_count;

static void count_pause(struct gf_pace *pace)
{
    pauses_count++;
    pace->left = 10;
}

/* Runs a command whose first key is "s" as the server runs a long one. */
static struct gf_exec run_sliced(struct exec_fixture *fixture, const char *line)
{
    struct gf_bytes words[8], rest = gf_bytes_of(line);
    struct gf_chain chain = {0};
    struct gf_reply reply;
    struct gf_args args;
    struct gf_exec x = {.args = &args,
                        .reply = &reply,
                        .now_ms = fixture->now_ms,
                        .space = &fixture->space,
                        .limits = &fixture->limits,
                        .events = &fixture->events,
                        .pace.pause = count_pause};
    struct gf_place place = gf_place_of(&x, 0, GF_BYTES("s"));
    uint32_t count = 0;

    while (rest.size > 0)
        words[count++] = gf_text_cut(&rest, ' ');
    x.command = gf_registry_find(fixture->registry, words[0]);
    x.keyspace = place.keyspace;
    x.key_hash = place.hash;
    pauses_count = 0;
    gf_reply_init(&reply, &chain, 2);
    gf_args_init(&args, words, count);
    x.command->run(&x);
    gf_chain_clear(&chain);
    return x;
}

/* One member lives among many that wait for the purge. */
static void graveyard_init(struct exec_fixture *fixture)
{
    char line[100];

    exec_fixture_init(fixture);
    for (int i = 0; i < MEMBERS; i++) {
        snprintf(line, sizeof(line), "SADDEX s PX %d MEMBERS 1 %d", i == 7 ? 99 : 1, i);
        exec_run(fixture, line);
    }
    fixture->now_ms++;
}

Test(sets_expire, expired_members_are_passed_in_slices)
{
    static const char *const lines[] = {"SMEMBERS s", "SRANDMEMBER s 2", "SRANDMEMBER s -2",
                                        "SINTER s",   "SDIFFCARD 1 s",   "ZUNION 1 s",
                                        "SORT_RO s"};
    struct exec_fixture fixture;

    graveyard_init(&fixture);
    for (size_t i = 0; i < GF_COUNT(lines); i++) {
        run_sliced(&fixture, lines[i]);
        cr_expect(pauses_count > 10, "%s", lines[i]);
    }
    EXEC_STEPS_IN(&fixture, {"SRANDMEMBER s", "$1\r\n7"}, {"SRANDMEMBER s -1", ONLY("7")});
    exec_fixture_deinit(&fixture);
}

/* Equal weights leave the order to the table, and each copy purges its table in its own time. */
Test(sets_expire, a_stored_sort_is_logged_by_its_result)
{
    struct exec_fixture fixture;
    struct gf_exec x;

    graveyard_init(&fixture);
    x = run_sliced(&fixture, "SORT s BY w* ALPHA STORE list");
    cr_expect(x.changed && gf_exec_is_inexact(&x));
    exec_fixture_deinit(&fixture);
}

/* Otherwise a replica of Redis would be refused or not, as the purge has come or not. */
Test(sets_expire, dump_has_the_form_of_redis_once_no_member_will_expire)
{
    struct exec_fixture fixture;

    graveyard_init(&fixture);
    EXEC_STEPS_IN(&fixture, {"SADD s kept", ":1"}, {"@99", NULL});
    cr_expect_not_null(strstr(exec_run(&fixture, "DUMP s"), "\r\n\x02\x01\x04kept"));
    exec_fixture_deinit(&fixture);
}

Test(sets_expire, spop_is_fair)
{
    uint32_t counts[40] = {0};
    struct exec_fixture fixture;
    char line[100];

    exec_fixture_init(&fixture);
    for (uint32_t i = 0; i < GF_COUNT(counts) + 8000; i++) {
        int member =
            i < GF_COUNT(counts) ? (int)i : atoi(strchr(exec_run(&fixture, "SPOP s"), '\n'));

        counts[member]++;
        snprintf(line, sizeof(line), "SADDEX s EX 9 MEMBERS 1 %d", member);
        exec_run(&fixture, line);
    }
    for (size_t i = 0; i < GF_COUNT(counts); i++)
        cr_expect(counts[i] > 140 && counts[i] < 260, "%zu: %u", i, counts[i]);
    exec_fixture_deinit(&fixture);
}
