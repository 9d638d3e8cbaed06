/* An observer hears of each change to its keys without any event, and of nothing else. */
#include <criterion/criterion.h>
#include <string.h>

#include "core/text.h"
#include "modules/keyspace/observer.h"
#include "support/exec_fixture.h"

static struct exec_fixture fixture;
static char heard[8]; /* the letter behind the prefix of each key, once */
static uint32_t ended_count;

static void changed(void *state, struct gf_bytes key)
{
    cr_assert_eq(state, heard);
    if (!strchr(heard, key.data[2]))
        heard[strlen(heard)] = key.data[2];
}

static void ended(void *state)
{
    cr_assert_eq(state, heard);
    ended_count++;
}

static const struct gf_bytes prefixes[] = {{"d:", 2}, {"e:", 2}};
static const struct gf_observer observer = {.types = 1u << GF_TYPE_HASH,
                                            .prefixes = prefixes,
                                            .prefixes_count = GF_COUNT(prefixes),
                                            .changed = changed,
                                            .ended = ended};

static void init(void)
{
    exec_fixture_init(&fixture);
    (void)exec_run(&fixture, "HSET d:old f 1");
    for (uint32_t i = 0; i < EXEC_PARTITIONS; i++)
        gf_observer_attach(&observer, fixture.keyspaces[0][i], heard);
}

static void fini(void)
{
    exec_fixture_deinit(&fixture);
}

static void expect_heard(const char *line, const char *letters)
{
    cr_expect_neq(exec_run(&fixture, line)[0], '-', "%s", line);
    cr_expect_str_eq(heard, letters, "%s: %s", line, heard);
    memset(heard, 0, sizeof(heard));
}

static void expire_after(uint64_t duration_ms)
{
    fixture.now_ms += duration_ms;
    for (uint32_t i = 0; i < EXEC_PARTITIONS; i++) {
        (void)gf_keyspace_expire_slice(fixture.keyspaces[0][i], UINT32_MAX, fixture.now_ms);
        (void)gf_keyspace_purge_slice(fixture.keyspaces[0][i], UINT32_MAX, fixture.now_ms);
    }
}

TestSuite(observer, .init = init, .fini = fini);

Test(observer, hears_of_commands_on_its_keys)
{
    expect_heard("HSET d:a f 1 g 1", "a");
    expect_heard("HSET d:a f 2", "a");
    expect_heard("HSET d:a long aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa",
                 "a");
    expect_heard("HINCRBY d:a f 1", "a");
    expect_heard("HDEL d:a long", "a");
    expect_heard("EXPIRE d:a 100", "a");
    expect_heard("EXPIRE d:a 200", "a");
    expect_heard("PERSIST d:a", "a");
    expect_heard("RENAME d:a e:b", "ab");
    expect_heard("COPY e:b d:c", "c");
    expect_heard("MOVE e:b 1", "b");
    expect_heard("DEL d:c", "c");
}

/* A short value is overwritten where it is. */
Test(observer, hears_when_a_key_changes_its_type)
{
    expect_heard("HSET d:a f 1", "a");
    expect_heard("SET d:a abcde", "a");
    expect_heard("HSET other f 1", "");
    expect_heard("RENAME other d:a", "a");
    expect_heard("HSET d:a f 2", "a");
}

Test(observer, hears_nothing_of_other_keys_or_of_reads)
{
    expect_heard("SET d:s 1 EX 100", "");
    expect_heard("RPUSH d:l 1", "");
    expect_heard("HSET d f 1", "");
    expect_heard("HGETALL d:old", "");
    expect_heard("HSET d:a f 1", "a");
    expect_heard("RENAME d:a other", "a");
    cr_expect_eq(gf_object_encoding(exec_find(&fixture, "other")) & GF_HASH_OBSERVED, 0);
}

Test(observer, hears_of_expiry)
{
    expect_heard("HSET d:a f 1 g 1", "a");
    expect_heard("HPEXPIRE d:a 10 FIELDS 1 f", "a");
    expect_heard("PEXPIRE d:a 20", "a");
    expire_after(10);
    expect_heard("DBSIZE", "a");
    expire_after(10);
    expect_heard("DBSIZE", "a");
}

/* Older releases refuse a saved hash with an unknown bit. */
Test(observer, adopts_a_key_without_changing_its_dump)
{
    struct gf_buf before = {0};

    (void)exec_run(&fixture, "DUMP d:old");
    gf_buf_add(&before, gf_buf_bytes(&fixture.answer));
    cr_expect(gf_observer_adopt(&observer, exec_find(&fixture, "d:old")));
    (void)exec_run(&fixture, "DUMP d:old");
    cr_expect(gf_bytes_equal(gf_buf_bytes(&before), gf_buf_bytes(&fixture.answer)));
    expect_heard("HSET d:old f 2", "o");
    gf_buf_deinit(&before);
}

Test(observer, ends_with_its_keyspace_unless_it_is_detached)
{
    gf_observer_detach(&observer, fixture.keyspaces[0][0]);
    cr_expect_null(gf_observer_state(&observer, fixture.keyspaces[0][0]));
    cr_expect_eq(gf_observer_state(&observer, fixture.keyspaces[0][1]), heard);
    expect_heard("FLUSHDB", "");
    cr_expect_eq(ended_count, EXEC_PARTITIONS - 1);
}
