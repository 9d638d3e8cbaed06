/* A follower's entries beside its readers: locks, rebuilds, failures, and what all cores share. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "support/follower_fixture.h"
#include "support/node_fixture.h"

#define TURNS_MAX 100000

static struct node node;
static struct follower follower;  /* the core of partition 0 */
static struct node_client client; /* of the other core */
static struct gf_buf entry;
static struct gf_entry_state state;
static uint16_t core;
static char key[16], far_key[16]; /* in partitions 0 and 1 */

static void configure(struct gf_settings *settings)
{
    settings->partitions = 2;
    settings->command_slice_elements = 1;
}

static void setup(void)
{
    node_start(&node, 2, configure);
    core = node.server.router.owners[0];
    node_key(&node, core, 0, key);
    node_key(&node, !core, 0, far_key);
    follower_start(&follower, node_enter(&node, core));
    node_client_open(&client, &node, !core);
}

static void teardown(void)
{
    node_enter(&node, core);
    follower_stop(&follower);
    node_client_close(&client);
    node_end(&node);
}

TestSuite(apply, .init = setup, .fini = teardown, .timeout = 60);

#define ADD(...) add((const char *[]){__VA_ARGS__, NULL})

static void add(const char *const *words)
{
    const struct gf_entry_seen seen = {.now_ms = 1000};
    uint32_t count = 0;

    while (words[count])
        count++;
    gf_entry_add_limits(&entry, &state, &node_enter(&node, core)->limits);
    gf_entry_add(&entry, &state, &seen, count);
    for (uint32_t i = 0; i < count; i++)
        gf_entry_add_word(&entry, gf_bytes_of(words[i]));
}

static void offer(enum gf_play_kind kind)
{
    node_enter(&node, core);
    follower_play(&follower, kind, 0, kind == GF_PLAY_ENTRY ? &entry : NULL);
}

static void finish(void)
{
    for (uint32_t turns = 0; !follower_is_done(&follower); turns++) {
        cr_assert_lt(turns, TURNS_MAX);
        node_turn_all(&node, 1);
    }
}

static void play(enum gf_play_kind kind)
{
    offer(kind);
    finish();
}

static void expect_value(const char *answer)
{
    node_client_format(&client, "GET %s\r\n", key);
    node_client_expect(&client, answer);
}

static void expect_loading(uint32_t count)
{
    char answer[128];

    snprintf(answer, sizeof(answer), "-%s\r\n", gf_message_text(GF_MSG_LOADING));
    node_client_expect_times(&client, answer, count);
}

/* The core serves others meanwhile, but a transaction stays all or nothing. */
Test(apply, long_entry_pauses_and_no_reader_sees_half_of_it)
{
    for (int i = 0; i < 2000; i++)
        ADD("INCR", key);
    offer(GF_PLAY_ENTRY);
    node_turn_all(&node, 3);
    cr_assert(!follower_is_done(&follower));
    cr_assert_gt(follower.worker->replay.commands, 0);
    expect_value("$4\r\n2000\r\n");
    finish();
}

Test(apply, entry_waits_for_a_reader_that_holds_its_key)
{
    struct node_lock lock;

    node_lock(&node, &lock, key);
    ADD("SET", key, "new");
    offer(GF_PLAY_ENTRY);
    node_turn_all(&node, 20);
    cr_assert_eq(follower.worker->replay.commands, 0);
    node_unlock(&node, &lock);
    finish();
    expect_value("$3\r\nnew\r\n");
}

/* Also reads that are split over cores, or that borrow the partition. */
Test(apply, no_read_sees_a_partition_before_its_rewrite_is_complete)
{
    ADD("SET", key, "old");
    play(GF_PLAY_ENTRY);
    play(GF_PLAY_CUT);
    gf_entry_add_anew(&entry, &state);
    play(GF_PLAY_ENTRY);
    node_client_format(&client, "GET %s\r\nMGET %s %s\r\nLCS %s %s\r\nSCAN 0\r\nDBSIZE\r\nPING\r\n",
                       key, key, far_key, key, far_key);
    expect_loading(5);
    node_client_expect(&client, "+PONG\r\n");
    gf_entry_add_written(&entry, &state, 0);
    play(GF_PLAY_ENTRY);
    expect_value("$-1\r\n");
}

Test(apply, read_that_waited_behind_the_emptying_is_refused)
{
    struct node_lock lock;

    node_lock(&node, &lock, key);
    follower.is_loading = true;
    offer(GF_PLAY_EMPTY);
    node_turn_all(&node, 20);
    node_client_format(&client, "GET %s\r\n", key);
    node_turn_all(&node, 20);
    node_unlock(&node, &lock);
    expect_loading(1);
    finish();
}

Test(apply, failure_rewinds_once_and_then_entries_are_discarded)
{
    follower.is_loading = true;
    for (int attempt = 0; attempt < 2; attempt++) {
        cr_assert(!follower.worker->apply.is_broken);
        ADD("SET", key, "half");
        ADD("RENAME", key, far_key);
        play(GF_PLAY_ENTRY);
        cr_assert_eq(follower.rewinds, 1);
        node_client_format(&client, "GET %s\r\n", key);
        expect_loading(1);
        play(GF_PLAY_EMPTY);
    }
    cr_assert(follower.worker->apply.is_broken);
    ADD("SET", key, "later");
    play(GF_PLAY_ENTRY);
    cr_assert_eq(follower.worker->replay.commands, 4);
}

Test(apply, entries_that_no_leader_writes_fail)
{
    const char *const commands[][5] = {
        {"SET", far_key, "v"},
        {"MSET", key, "v", key},
        {"GET", key},
        {"SHUTDOWN"},
        {"CONFIG", "SET", "port", "1"},
        {"CONFIG", "SET", "notify-keyspace-events", "?"},
    };

    for (uint32_t i = 0; i < GF_COUNT(commands); i++) {
        add(commands[i]);
        play(GF_PLAY_ENTRY);
        cr_assert_eq(follower.rewinds, i + 1, "command %u", i);
        follower_forgive(&follower);
    }
}

Test(apply, settings_reach_all_cores_and_a_rebuild_shows_only_its_result)
{
    const struct gf_settings *settings = &node_worker(&node, !core)->settings;

    ADD("CONFIG", "SET", "timeout", "700");
    ADD("CONFIG", "SET", "slowlog-max-len", "7");
    play(GF_PLAY_ENTRY);
    cr_assert_eq(settings->slowlog_max_len, 7);
    follower.is_loading = true;
    play(GF_PLAY_EMPTY);
    ADD("CONFIG", "SET", "timeout", "100");
    play(GF_PLAY_ENTRY);
    cr_assert_eq(settings->timeout, 700);
    ADD("CONFIG", "SET", "timeout", "900");
    follower.is_loading = false;
    play(GF_PLAY_ENTRY);
    cr_assert_eq(settings->timeout, 900);
    cr_assert_eq(settings->slowlog_max_len, node.server.settings.slowlog_max_len);
}

Test(apply, client_that_came_before_the_password_was_read_must_give_it)
{
    client.conn->session.user = GF_USER_DEFAULT;
    client.conn->session.is_provisional = true; /* as the listener marks it without a leader */
    follower.is_loading = true;
    play(GF_PLAY_EMPTY);
    ADD("CONFIG", "SET", "requirepass", "secret");
    play(GF_PLAY_ENTRY);
    follower.is_loading = false;
    play(GF_PLAY_ENTRY);
    expect_value("-NOAUTH Authentication required.\r\n");
}
