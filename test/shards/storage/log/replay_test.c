/* What logs say of commands over several cores, read again. */
#include "shards/storage/log/replay.h"

#include <criterion/criterion.h>
#include <string.h>

#include "modules/keyspace/keyspace.h"
#include "modules/keyspace/type.h"
#include "shards/storage/log/joint_commit.h"
#include "shards/storage/log/replay_flat.h"
#include "support/node_fixture.h"

#define NUMBER 4711u /* of the command */

static struct node node;
static struct node_client client;
static char keys[2][16]; /* of two partitions */
static uint16_t partitions[2];

static void setup(void)
{
    uint32_t index = 0;

    node_start(&node, 1, NULL);
    node_client_open(&client, &node, 0);
    gf_replay_init(&node_worker(&node, 0)->replay, node_worker(&node, 0));
    for (int i = 0; i < 2; i++) {
        do {
            node_key(&node, 0, index++, keys[i]);
            partitions[i] =
                (uint16_t)gf_router_partition(&node.server.router, gf_bytes_of(keys[i]));
        } while (i == 1 && partitions[1] == partitions[0]);
    }
}

static void teardown(void)
{
    gf_replay_deinit(&node_worker(&node, 0)->replay);
    node_client_close(&client);
    node_end(&node);
}

TestSuite(replay, .init = setup, .fini = teardown, .timeout = 60);

static void read_entry(int part, struct gf_buf *entry)
{
    cr_assert(gf_replay_entry(node_enter(&node, 0), partitions[part],
                              (struct gf_bytes){.data = entry->data, .size = entry->size}));
    gf_buf_deinit(entry);
}

/* Its log says what it did to one of the keys. */
static void read_part(int part)
{
    const struct gf_bytes words[] = {GF_BYTES("SET"), gf_bytes_of(keys[part]), GF_BYTES("v")};
    const struct gf_entry_seen seen = {.now_ms = 1};
    struct gf_entry_state state = {0};
    struct gf_buf inner = {0};
    struct gf_buf entry = {0};

    gf_entry_add_words(&inner, &state, &seen, words, GF_COUNT(words));
    state = (struct gf_entry_state){0};
    gf_entry_add_joint(&entry, &state,
                       &(struct gf_entry_joint){.number = NUMBER,
                                                .partitions = partitions,
                                                .partitions_count = 2,
                                                .entry = {.data = inner.data, .size = inner.size}});
    read_entry(part, &entry);
    gf_buf_deinit(&inner);
}

static void read_done(int part, uint64_t number)
{
    struct gf_entry_state state = {0};
    struct gf_buf entry = {0};

    gf_entry_add_outcome(&entry, &state, GF_ENTRY_DONE, number);
    read_entry(part, &entry);
}

static void expect_keys(const char *count)
{
    cr_assert(gf_replay_finish(node_enter(&node, 0)));
    node_client_format(&client, "EXISTS %s %s\r\n", keys[0], keys[1]);
    node_client_expect(&client, count);
}

/* What its log says of an epoch, and, unless it is NULL, what somebody wrote then. */
static void read_epoch(int part, enum gf_entry_result what, uint64_t epoch, const char *value)
{
    const struct gf_bytes words[] = {GF_BYTES("SET"), gf_bytes_of(keys[part]),
                                     gf_bytes_of(value ? value : "")};
    const struct gf_entry_seen seen = {.now_ms = 1};
    struct gf_entry_state state = {0};
    struct gf_buf entry = {0};

    if (what == GF_ENTRY_VOID)
        gf_replay_restarted(node_enter(&node, 0), partitions[part]);
    gf_entry_add_epoch(&entry, &state, what, epoch);
    if (value)
        gf_entry_add_words(&entry, &state, &seen, words, GF_COUNT(words));
    read_entry(part, &entry);
}

static void expect_value(const char *value)
{
    node_client_format(&client, "GET %s\r\n", keys[0]);
    node_client_expect(&client, value);
}

/* A partition of which only the last keys are there is not all there. */
Test(replay, passes_over_the_end_of_what_was_written_anew)
{
    struct gf_entry_state state = {0};
    struct gf_buf entry = {0};

    gf_replay_cut(node_enter(&node, 0), partitions[0]);
    gf_entry_add_written(&entry, &state, 0);
    read_entry(0, &entry);
    read_epoch(0, GF_ENTRY_SAFE, 1, "a");
    expect_value("$-1\r\n");
}

/* The log begins with a rewrite that has come to the end of database 0. */
static void read_half_a_rewrite(void)
{
    struct gf_entry_state state = {0};
    struct gf_buf entry = {0};

    gf_replay_cut(node_enter(&node, 0), partitions[0]);
    gf_entry_add_anew(&entry, &state);
    gf_entry_add_walked(&entry, &state, &(struct gf_entry_walk){.db = 1});
    read_entry(0, &entry);
}

static void read_command(const char *name, const char *first, const char *second)
{
    const struct gf_bytes words[] = {gf_bytes_of(name), gf_bytes_of(first), gf_bytes_of(second)};
    struct gf_entry_state state = {0};
    struct gf_buf entry = {0};

    gf_entry_add_words(&entry, &state, &(struct gf_entry_seen){.now_ms = 1}, words, 3);
    read_entry(0, &entry);
}

Test(replay, gives_up_the_rewrite_of_an_earlier_run)
{
    read_half_a_rewrite();
    read_command("SET", keys[0], "a");
    expect_value("$1\r\na\r\n");
    gf_replay_restarted(node_enter(&node, 0), partitions[0]);
    read_command("RPUSH", keys[0], "b");
    expect_value("$-1\r\n");
}

/* The key came from database 1, which was not written yet: here the command would fail. */
Test(replay, knows_no_key_behind_a_swap_in_a_rewrite)
{
    read_half_a_rewrite();
    read_command("SWAPDB", "0", "1");
    read_command("RENAME", keys[0], keys[0]);
    cr_assert_eq(node_worker(&node, 0)->replay.commands, 1);
}

Test(replay, refuses_a_log_that_ends_without_all_keys)
{
    read_half_a_rewrite();
    cr_assert_not(gf_replay_finish(node_enter(&node, 0)));
    cr_assert_eq(node_worker(&node, 0)->replay.partition, partitions[0]);
}

Test(replay, takes_the_epochs_that_a_later_run_does_not_void)
{
    read_epoch(0, GF_ENTRY_EPOCH, 6, "a");
    read_epoch(0, GF_ENTRY_EPOCH, 7, "b");
    gf_replay_restarted(node_enter(&node, 0), partitions[0]);
    read_command("PEXPIREAT", keys[0], "99999999999999");
    expect_value("$1\r\nb\r\n");
}

static uint64_t keys_in_memory(void)
{
    return gf_keyspace_count(node.server.partitions[partitions[0]]->databases[0]);
}

static void read_expired(uint64_t until_ms, uint64_t feeds_mark)
{
    struct gf_entry_state state = {0};
    struct gf_buf entry = {0};

    gf_entry_add_expired(&entry, &state, until_ms, feeds_mark);
    read_entry(0, &entry);
}

/* A start, or a follower that lags behind FEED.CREATE: the leader has yet to tell of them. */
Test(replay, spares_expired_fields_for_feeds_that_it_does_not_know)
{
    const struct gf_bytes words[] = {GF_BYTES("HSETEX"), gf_bytes_of(keys[0]), GF_BYTES("PXAT"),
                                     GF_BYTES("100"),    GF_BYTES("FIELDS"),   GF_BYTES("1"),
                                     GF_BYTES("f"),      GF_BYTES("v")};
    struct gf_entry_state state = {0};
    struct gf_buf entry = {0};

    gf_entry_add_words(&entry, &state, &(struct gf_entry_seen){.now_ms = 1}, words,
                       GF_COUNT(words));
    read_entry(0, &entry);
    read_expired(200, UINT64_MAX);
    cr_assert_eq(keys_in_memory(), 1);
    read_expired(300, 0);
    cr_assert_eq(keys_in_memory(), 0);
}

Test(replay, removes_what_has_expired_by_the_clock_of_the_log)
{
    read_command("SET", keys[0], "a");
    read_command("PEXPIREAT", keys[0], "100");
    read_expired(99, 0);
    cr_assert_eq(keys_in_memory(), 1);
    read_command("PEXPIREAT", keys[0], "200"); /* saves it, though both times are long past */
    read_expired(199, 0);
    cr_assert_eq(keys_in_memory(), 1);
    read_expired(200, 0);
    cr_assert_eq(keys_in_memory(), 0);
}

Test(replay, runs_what_is_held_when_another_partition_calls_it_safe)
{
    read_epoch(0, GF_ENTRY_EPOCH, 5, "a");
    read_epoch(1, GF_ENTRY_SAFE, 5, NULL);
    expect_value("$1\r\na\r\n");
}

/* One partition waits, and goes on where it was; others do not wait with it. */
Test(replay, holds_an_epoch_until_it_is_safe)
{
    read_epoch(0, GF_ENTRY_EPOCH, 5, "a");
    read_epoch(1, GF_ENTRY_SAFE, 4, "b");
    expect_value("$-1\r\n");
    read_epoch(0, GF_ENTRY_EPOCH, 6, "c");
    read_epoch(0, GF_ENTRY_SAFE, 5, "d");
    expect_value("$1\r\na\r\n");
    read_epoch(0, GF_ENTRY_SAFE, 6, NULL);
    expect_value("$1\r\nd\r\n");
    cr_assert_eq(node_worker(&node, 0)->replay.held_count, 0);
}

Test(replay, forgets_an_epoch_that_no_log_calls_safe)
{
    read_epoch(0, GF_ENTRY_SAFE, 5, "a");
    read_epoch(0, GF_ENTRY_EPOCH, 6, "b");
    read_epoch(0, GF_ENTRY_SAFE, 5, "c");
    gf_epochs_learn(&node.server, 5, 6);
    cr_assert(gf_replay_finish(node_enter(&node, 0)));
    expect_value("$1\r\na\r\n");
}

Test(replay, takes_an_epoch_that_another_log_calls_safe)
{
    read_epoch(0, GF_ENTRY_EPOCH, 6, "a");
    read_epoch(0, GF_ENTRY_EPOCH, 7, "b");
    gf_epochs_learn(&node.server, 6, 6);
    cr_assert(gf_replay_finish(node_enter(&node, 0)));
    expect_value("$1\r\na\r\n");
}

/* What was decided after a crash stays: later epochs are safe, but not what was void then. */
Test(replay, keeps_to_what_was_decided)
{
    read_epoch(0, GF_ENTRY_EPOCH, 6, "a");
    read_epoch(0, GF_ENTRY_EPOCH, 7, "b");
    read_epoch(0, GF_ENTRY_VOID, 6, NULL);
    expect_value("$1\r\na\r\n");
    read_epoch(0, GF_ENTRY_EPOCH, 8, "c");
    read_epoch(0, GF_ENTRY_SAFE, 8, NULL);
    expect_value("$1\r\nc\r\n");
}

/* ... also when the log of another core, from before there were as many as now, is read first. */
Test(replay, believes_a_log_only_of_itself)
{
    read_epoch(1, GF_ENTRY_SAFE, 8, "a");
    gf_replay_next_log(&node_worker(&node, 0)->replay);
    read_epoch(0, GF_ENTRY_EPOCH, 7, "b");
    read_epoch(0, GF_ENTRY_VOID, 6, NULL);
    expect_value("$-1\r\n");
}

Test(replay, leaves_out_what_is_not_in_all_logs)
{
    read_part(0);
    expect_keys(":0\r\n");
}

Test(replay, takes_what_is_in_all_logs)
{
    read_part(0);
    read_part(1);
    expect_keys(":2\r\n");
}

/* One log knows that it counts, and the other one has more to say than can be remembered. */
Test(replay, remembers_what_counts_from_one_log_to_the_next)
{
    read_part(0);
    read_done(0, NUMBER);
    gf_replay_next_log(&node_worker(&node, 0)->replay);
    read_part(1);
    for (uint64_t i = 0; i < 3 * GF_JOINTS_KEPT; i++)
        read_done(1, 1000000 + i);
    expect_keys(":2\r\n");
}

/* One of the two pieces of a string of two bytes. */
static void read_flat_piece(const char *key, bool is_first, char byte)
{
    const char bytes[] = {GF_TYPE_STRING, 1, 2, 2, !is_first, 1, byte, 0}; /* reserve 2; write */
    const struct gf_entry_value piece = {
        .key = gf_bytes_of(key), .is_piece = true, .is_first = is_first, .is_last = !is_first};
    struct gf_entry_state state = {0};
    struct gf_buf entry = {0};

    gf_entry_add_value(&entry, &state, &(struct gf_entry_seen){.now_ms = 1}, &piece);
    gf_entry_add_word(&entry, (struct gf_bytes){.data = bytes, .size = sizeof(bytes)});
    cr_assert(gf_replay_flat(node_enter(&node, 0),
                             (struct gf_bytes){.data = entry.data, .size = entry.size}));
    gf_buf_deinit(&entry);
}

/* One batch has the end of one partition's rewrite and the beginning of the next, in any order. */
Test(replay, keeps_apart_the_pieces_of_partitions_that_become_one)
{
    read_flat_piece("{a}1", true, 'a');
    read_flat_piece("{a}2", true, 'x');
    read_flat_piece("{a}1", false, 'b');
    read_flat_piece("{a}2", false, 'y');
    node_client_send(&client, "MGET {a}1 {a}2\r\n");
    node_client_expect(&client, "*2\r\n$2\r\nab\r\n$2\r\nxy\r\n");
}

Test(replay, names_an_entry_of_a_later_format)
{
    const char entry[] = {GF_ENTRY_VERSION + 1, 0};
    struct gf_worker *worker = node_enter(&node, 0);

    cr_assert_not(gf_replay_entry(worker, partitions[0], (struct gf_bytes){entry, sizeof(entry)}));
    cr_expect(strstr(worker->replay.refused, "written by a newer gofish"));
}
