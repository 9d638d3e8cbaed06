/* Large values that commands store: they reach the log in pieces, and count only when stored. */
#include "shards/storage/log/draft.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "support/folder.h"
#include "support/pair_fixture.h"

#define MEMBERS 600u
#define MEMBER_SIZE 40u
#define TURN_SIZE_MAX (MEMBERS * MEMBER_SIZE / 8) /* bytes that one turn may add to a log */
#define TURNS_MAX 100000u

static struct node_client client, other;
static char folder[] = "/tmp/gofish-draft-XXXXXX";

static void configure(struct gf_settings *settings)
{
    settings->partitions = 16;
    settings->durability = GF_DURABILITY_SYNC;
    settings->durability_segment_size = 1 << 20;
    settings->command_slice_elements = 30; /* and one piece a turn */
    settings->log_piece_size = 64;
    node_use_folder(settings, folder);
}

static void start(void)
{
    node_start(&node, 2, configure);
    node_load_logs(&node);
    node_client_open(&client, &node, 0);
    node_client_open(&other, &node, 1);
}

static void stop(void)
{
    node_client_close(&client);
    node_client_close(&other);
    node_end_with_logs(&node);
}

static uint64_t appended(void)
{
    return gf_journal_appended(node_worker(&node, 0)->durable.journal) +
           gf_journal_appended(node_worker(&node, 1)->durable.journal);
}

/* Turns until the client has `answer`. Returns the most bytes that one turn has logged. */
static uint64_t await(const char *answer)
{
    uint64_t most = 0;

    for (uint32_t i = 0; i < TURNS_MAX && client.in_size < strlen(answer); i++) {
        uint64_t before = appended();

        node_turn_all(&node, 1);
        node_client_read(&client);
        most = appended() - before > most ? appended() - before : most;
    }
    node_client_expect(&client, answer);
    return most;
}

/* `near` is a large set. */
static void setup(void)
{
    cr_assert_not_null(mkdtemp(folder));
    start();
    node_key(&node, 0, 0, near);
    node_key(&node, 1, 0, far);
    for (uint32_t i = 0; i < MEMBERS; i++) {
        node_client_format(&client, "SADD %s m%0*u\r\n", near, MEMBER_SIZE - 1, i);
        (void)await(":1\r\n");
    }
}

static void teardown(void)
{
    stop();
    folder_remove(folder);
}

TestSuite(draft, .init = setup, .fini = teardown, .timeout = 120);

static void expect_after_restart(const char *command, const char *key, const char *answer)
{
    stop();
    start();
    node_client_format(&client, "%s %s\r\n", command, key);
    (void)await(answer);
}

/* In one step, the value would be in memory three times, and everybody would wait for that. */
Test(draft, each_command_that_stores_logs_its_value_in_many_turns)
{
    static const char *const cases[][3] = {
        {"COPY %s %s REPLACE\r\n", ":1\r\n", "SCARD"},
        {"SUNIONSTORE %2$s %1$s\r\n", ":600\r\n", "SCARD"},
        {"ZUNIONSTORE %2$s 1 %1$s\r\n", ":600\r\n", "ZCARD"},
        {"SORT %s ALPHA STORE %s\r\n", ":600\r\n", "LLEN"},
        {"EVAL \"return redis.call('SDIFFSTORE','%2$s','%1$s')\" 0\r\n", ":600\r\n", "SCARD"},
        {"MULTI\r\nSINTERSTORE %2$s %1$s\r\nPUBLISH c m\r\nEXEC\r\n",
         "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:600\r\n:0\r\n", "SCARD"},
        {"RENAME %s %s\r\n", "+OK\r\n", "SCARD"},
    };

    for (size_t i = 0; i < GF_COUNT(cases); i++) {
        node_client_format(&client, cases[i][0], near, far);
        cr_expect_lt(await(cases[i][1]), TURN_SIZE_MAX, "%s", cases[i][0]);
        expect_after_restart(cases[i][2], far, ":600\r\n");
    }
    node_client_format(&client, "EXISTS %s\r\n", near);
    (void)await(":0\r\n");
}

Test(draft, goes_to_another_partition_of_the_same_core)
{
    const struct gf_router *router = &node.server.router;
    char key[16];
    uint32_t index = 0;

    do
        node_key(&node, 0, ++index, key);
    while (gf_router_partition(router, gf_bytes_of(key)) ==
           gf_router_partition(router, gf_bytes_of(near)));
    node_client_format(&client, "RENAME %s %s\r\n", near, key);
    cr_expect_lt(await("+OK\r\n"), TURN_SIZE_MAX);
    expect_after_restart("SCARD", key, ":600\r\n");
}

Test(draft, is_not_made_where_the_words_are_enough)
{
    uint64_t before = appended();

    node_client_format(&client, "RENAME %s {%s}new\r\n", near, near);
    (void)await("+OK\r\n");
    cr_expect_lt(appended() - before, TURN_SIZE_MAX);
}

static void turn_into_the_draft(void)
{
    uint64_t before = appended();

    while (appended() < before + TURN_SIZE_MAX)
        node_turn_all(&node, 1);
}

/* With `sync`, nobody may hear of a key that a crash could take back. */
Test(draft, is_no_key_before_it_is_stored)
{
    node_client_format(&client, "COPY %s %s\r\n", near, far);
    turn_into_the_draft();
    node_client_send(&other, "DBSIZE\r\n");
    while (other.in_size == 0) {
        node_turn(&node, 1);
        node_client_read(&other);
        if (other.in_size == 0)
            node_turn(&node, 0);
    }
    node_client_expect(&other, ":1\r\n");
    (void)await(":1\r\n");
}

/* The files with the first pieces go, and the start begins between two pieces. */
Test(draft, survives_a_rewrite_that_begins_in_its_middle)
{
    node_client_format(&client, "RENAME %s %s\r\n", near, far);
    turn_into_the_draft();
    gf_compact_now(node_enter(&node, 1));
    (void)await("+OK\r\n");
    while (node_worker(&node, 1)->compact.asked)
        node_turn_all(&node, 1);
    expect_after_restart("SCARD", far, ":600\r\n");
}

/* A follower that cannot hold both keys would be killed, and again at each of its starts. */
Test(draft, rename_is_refused_if_the_value_does_not_fit_twice)
{
    node.server.memory_size = (uint64_t)gf_server_memory(&node.server);
    node_client_format(&client, "RENAME %s %s\r\nSCARD %s\r\n", near, far, near);
    (void)await("-OOM a follower or a restart would need this value twice, and has no room for "
                "it\r\n:600\r\n");
}
