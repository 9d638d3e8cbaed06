/* What a leader logs of writes over several partitions, and what it holds back until they are
 * committed. A single node plays the leader; a disk that stands still plays the slow majority. */
#include "shards/storage/log/open_joints.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "support/folder.h"
#include "support/pair_fixture.h"
#include "shards/execution/scripts/scripts.h"

#define ROUNDS 50 /* more than anything needs that does not wait for the disk */
#define CORES 2

static struct node_client client, other;
static char folder[] = "/tmp/gofish-joints-XXXXXX";
static char beside[16]; /* on the core of `near`, in another partition */
static enum gf_durability level;
static const struct gf_driver_ops *real;
static struct gf_driver_ops slow;
static struct disk {
    bool stands_still;
    struct gf_file_op *op; /* the write that waits */
    int handle;
} disks[CORES];

static void slow_write(struct gf_driver *driver, int handle, struct gf_file_op *op)
{
    struct disk *disk = &disks[gf_core_here()->id];

    if (!disk->stands_still) {
        real->file_write_at(driver, handle, op);
        return;
    }
    cr_assert_null(disk->op);
    disk->op = op;
    disk->handle = handle;
}

static void disk_go_on(uint16_t core)
{
    struct disk disk = disks[core];

    disks[core] = (struct disk){0};
    if (disk.op)
        real->file_write_at(node_enter(&node, core)->core->driver, disk.handle, disk.op);
}

static uint16_t partition_of(const char *key)
{
    return (uint16_t)gf_router_partition(&node.server.router, gf_bytes_of(key));
}

static void settle(uint16_t core)
{
    const struct gf_worker *worker = node_worker(&node, core);

    node_turn_all(&node, ROUNDS);
    while (worker->durable.settled < gf_durable_written(worker) ||
           gf_journal_busy(worker->durable.journal))
        node_turn_all(&node, 1);
}

/* What is logged from now on stays in the open entries, behind a write that does not end. */
static void disk_jam(uint16_t core)
{
    struct gf_worker *worker;

    settle(core);
    worker = node_enter(&node, core);
    disks[core].stands_still = true;
    (void)gf_record_mark(worker, worker->owned[0]);
    gf_journal_flush(worker->durable.journal);
    while (!disks[core].op)
        node_turn_all(&node, 1);
}

static void configure(struct gf_settings *settings)
{
    settings->partitions = 16;
    settings->durability = level;
    settings->durability_segment_size = 1 << 20;
    settings->log_compression = false; /* and so no epochs */
    node_use_folder(settings, folder);
}

static void start(enum gf_durability durability)
{
    uint32_t index = 0;

    level = durability;
    cr_assert_not_null(mkdtemp(folder));
    node_start(&node, CORES, configure);
    real = node_worker(&node, 0)->core->driver->ops;
    slow = *real;
    slow.file_write_at = slow_write;
    for (uint16_t id = 0; id < CORES; id++) {
        node_worker(&node, id)->core->driver->ops = &slow;
    }
    node_load_logs(&node);
    for (uint16_t id = 0; id < CORES; id++) {
        struct gf_worker *worker;

        while (node_worker(&node, id)->replay.logs) /* a single node drops its replay */
            node_turn_all(&node, 1);
        worker = node_enter(&node, id);
        gf_replay_init(&worker->replay, worker); /* a member has one, which keeps the outcomes */
        gf_open_joints_start(worker);
    }
    node_key(&node, 0, 0, near);
    node_key(&node, 1, 0, far);
    do
        node_key(&node, 0, ++index, beside);
    while (partition_of(beside) == partition_of(near));
    node_client_open(&client, &node, 0);
    node_client_open(&other, &node, 0);
}

/* Both clients are on the first core. */
static bool has_commands(void)
{
    const struct gf_worker *worker = node_worker(&node, 0);

    return !gf_list_empty(&worker->conns) || worker->requests_live > 0 ||
           !gf_list_empty(&worker->scripts->batches);
}

static void teardown(void)
{
    for (uint16_t id = 0; id < CORES; id++)
        disk_go_on(id);
    node_client_close(&client);
    node_client_close(&other);
    while (has_commands()) /* as a leader that yields: they still log their DONEs */
        node_turn_all(&node, 1);
    for (uint16_t id = 0; id < CORES; id++)
        settle(id);
    for (uint16_t id = 0; id < CORES; id++)
        gf_durable_end(node_enter(&node, id));
    node_end(&node);
    folder_remove(folder);
}

TestSuite(open_joints, .fini = teardown, .timeout = 60);

/* Sends `text`, with the keys near, beside and far in place of <, = and >. */
static void ask(struct node_client *who, const char *text)
{
    struct gf_buf line = {0};

    for (; *text; text++) {
        const char letter[] = {*text, 0};

        gf_buf_add_text(&line, *text == '<'   ? near
                               : *text == '=' ? beside
                               : *text == '>' ? far
                                              : letter);
    }
    node_client_format(who, "%.*s\r\n", (int)line.size, line.data);
    gf_buf_deinit(&line);
    node_turn_all(&node, ROUNDS);
}

/* How many such steps the open entry of this key's partition has, on the first core. */
static uint32_t steps_count(const char *key, enum gf_entry_result wanted)
{
    struct gf_worker *worker = node_enter(&node, 0);
    struct gf_entry_reader reader = {0};
    const struct gf_buf *entry;
    enum gf_entry_result what;
    struct gf_limits limits;
    uint32_t count = 0;

    (void)gf_record_mark(worker, partition_of(key));
    entry = gf_journal_begin(worker->durable.journal, partition_of(key));
    gf_entry_read(&reader, (struct gf_bytes){.data = entry->data, .size = entry->size}, &limits);
    while ((what = gf_entry_next(&reader)) != GF_ENTRY_END) {
        cr_assert_neq(what, GF_ENTRY_DAMAGED);
        count += what == wanted;
    }
    gf_entry_reader_deinit(&reader);
    return count;
}

static void expect_silence(struct node_client *who)
{
    node_turn_all(&node, ROUNDS);
    node_client_read(who);
    cr_assert_eq(who->in_size, 0, "it got: %s", who->in);
}

static void expect_joints_on_one_core(void)
{
    static const char *const commands[] = {
        "MSET < 1 = 2",
        "COPY < = REPLACE", /* it only reads the first key */
        "MULTI\r\nGET <\r\nINCR =\r\nEXEC",
        "WATCH <\r\nMULTI\r\nINCR =\r\nEXEC",
        "EVAL \"redis.call('SET', KEYS[1], redis.call('GET', '<'))\" 1 =",
        "DEL < =",
        "RPUSH < 1 2\r\nBLMOVE < = LEFT LEFT 0",
        "SORT < STORE =",
    };

    for (size_t i = 0; i < GF_COUNT(commands); i++) {
        disk_jam(0);
        ask(&client, commands[i]);
        while (steps_count(beside, GF_ENTRY_JOINT) == 0)
            node_turn_all(&node, 1);
        cr_assert_eq(steps_count(near, GF_ENTRY_JOINT), 1, "%s", commands[i]);
        cr_assert_eq(steps_count(near, GF_ENTRY_DONE), 0, "%s", commands[i]);
        cr_assert_not(gf_locks_free(&node_worker(&node, 0)->locks, partition_of(beside)));
        disk_go_on(0);
    }
}

Test(open_joints, two_partitions_of_one_core_need_a_joint_with_sync)
{
    start(GF_DURABILITY_SYNC);
    expect_joints_on_one_core();
}

Test(open_joints, two_partitions_of_one_core_need_a_joint_with_async)
{
    start(GF_DURABILITY_ASYNC);
    expect_joints_on_one_core();
}

static void run_until_answered(struct node_client *who, const char *answer)
{
    while (who->in_size < strlen(answer)) {
        node_turn_all(&node, 1);
        node_client_read(who);
    }
    node_client_expect(who, answer);
}

/* The client waits at `near` and `beside`, and all that it has seen there is committed. */
static void block_on_two_partitions(void)
{
    start(GF_DURABILITY_SYNC);
    ask(&client, "BLPOP < = 0");
    settle(0);
    disk_jam(0);
}

/* A joint would lock the queue for each element: some hundred pops a second. */
Test(open_joints, a_pop_passes_over_a_key_that_is_missing_for_certain_without_a_joint)
{
    block_on_two_partitions();
    ask(&other, "RPUSH = 1");
    cr_assert_eq(node_worker(&node, 0)->waiting.lines, 0, "it was served");
    cr_assert_eq(steps_count(beside, GF_ENTRY_JOINT), 0);
}

/* A failover could keep the pop, and lose the DEL. */
Test(open_joints, a_pop_waits_until_the_key_that_it_passes_over_is_missing_for_certain)
{
    start(GF_DURABILITY_SYNC);
    ask(&other, "RPUSH < 1\r\nRPUSH = 2");
    run_until_answered(&other, ":1\r\n:1\r\n");
    disk_jam(0);
    ask(&other, "DEL <");
    ask(&client, "BLPOP < = 0");
    cr_assert_eq(steps_count(beside, GF_ENTRY_RAN), 0);
    cr_assert_eq(steps_count(beside, GF_ENTRY_JOINT), 0);
    disk_go_on(0);
    run_until_answered(&client, "*2\r\n");
}

/* The client is in line behind a move, which may be aborted. */
static void expect_no_pop_behind_a_move(uint16_t destination_core)
{
    struct node_client mover;
    char destination[16];
    uint32_t index = 0;

    start(GF_DURABILITY_SYNC);
    do
        node_key(&node, destination_core, ++index, destination);
    while (partition_of(destination) == partition_of(near) ||
           partition_of(destination) == partition_of(beside));
    node_client_open(&mover, &node, 0);
    node_client_format(&mover, "BLMOVE %s %s LEFT LEFT 0\r\n", near, destination);
    node_turn_all(&node, ROUNDS);
    ask(&client, "BLPOP < = 0");
    settle(0);
    disk_jam(0);
    ask(&other, "RPUSH < 1\r\nRPUSH = 2");
    cr_assert_eq(steps_count(beside, GF_ENTRY_RAN), 1, "the push, and no pop");
    disk_go_on(0);
    run_until_answered(&client, "*2\r\n");
    node_client_close(&mover);
}

Test(open_joints, a_pop_does_not_pass_over_a_key_that_a_move_on_one_core_has_emptied)
{
    expect_no_pop_behind_a_move(0);
}

Test(open_joints, a_pop_does_not_pass_over_a_key_that_a_move_over_two_cores_empties)
{
    expect_no_pop_behind_a_move(1);
}

Test(open_joints, one_partition_needs_none)
{
    start(GF_DURABILITY_SYNC);
    disk_jam(0);
    ask(&client, "MSET < 1 {<}2 2");
    cr_assert_eq(steps_count(near, GF_ENTRY_RAN), 1);
    cr_assert(gf_locks_idle(&node_worker(&node, 0)->locks));
}

Test(open_joints, a_rewrite_states_an_undecided_part_again)
{
    start(GF_DURABILITY_SYNC);
    disk_jam(1);
    ask(&client, "MSET < 1 > 2");
    disk_jam(0);
    gf_record_anew(node_enter(&node, 0), partition_of(near));
    cr_assert_eq(steps_count(near, GF_ENTRY_JOINT), 1);
}

/* How many outcomes a replica learns that begins to read now. */
static uint32_t outcomes_restated(void)
{
    uint32_t count;

    disk_jam(0);
    gf_record_anew(node_enter(&node, 0), partition_of(near));
    count = steps_count(near, GF_ENTRY_DONE);
    disk_go_on(0);
    return count;
}

Test(open_joints, an_outcome_is_kept_until_every_done_is_committed)
{
    start(GF_DURABILITY_SYNC);
    disk_jam(0);
    ask(&client, "MSET < 1 > 2");
    disk_jam(1); /* it has its part, and will lack its DONE */
    disk_go_on(0);
    node_client_expect(&client, "+OK\r\n");
    ask(&client, "MSET < 1 = 2");
    node_client_expect(&client, "+OK\r\n");
    cr_assert_eq(outcomes_restated(), 2);
    disk_go_on(1);
    settle(1);
    cr_assert_eq(outcomes_restated(), 0);
}

static void subscribe(void)
{
    ask(&other, "SUBSCRIBE c");
    node_client_expect(&other, "*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n");
}

#define MESSAGE(text) "*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\n" text "\r\n"

Test(open_joints, a_message_waits_for_the_slowest_part)
{
    static const char *const commands[][2] = {
        {"MULTI\r\nPUBLISH c m\r\nMSET < 1 > 2\r\nEXEC",
         "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:1\r\n+OK\r\n"},
        {"EVAL \"redis.call('SET', '>', 1) return redis.call('PUBLISH', 'c', 'm')\" 1 <", ":1\r\n"},
        {"SET > 1\r\nPUBLISH c m", "+OK\r\n:1\r\n"},
    };

    start(GF_DURABILITY_SYNC);
    subscribe();
    for (size_t i = 0; i < GF_COUNT(commands); i++) {
        disk_jam(1);
        ask(&client, commands[i][0]);
        settle(0);
        expect_silence(&other);
        disk_go_on(1);
        node_client_expect(&client, commands[i][1]);
        node_client_expect(&other, MESSAGE("m"));
    }
}

Test(open_joints, a_publish_waits_for_a_write_on_its_own_core)
{
    start(GF_DURABILITY_SYNC);
    subscribe();
    disk_jam(0);
    ask(&client, "PUBLISH c 1\r\nSET < 1\r\nPUBLISH c 2\r\nPUBLISH c 3");
    node_client_expect(&other, MESSAGE("1"));
    expect_silence(&other);
    disk_go_on(0);
    node_client_expect(&other, MESSAGE("2") MESSAGE("3"));
}

Test(open_joints, messages_of_pipelined_scripts_keep_their_order)
{
    start(GF_DURABILITY_SYNC);
    subscribe();
    disk_jam(1);
    ask(&client, "EVAL \"redis.call('SET', KEYS[2], 1) redis.call('PUBLISH', 'c', 1)\" 2 < >\r\n"
                 "EVAL \"redis.call('SET', KEYS[1], 1) redis.call('PUBLISH', 'c', 2)\" 1 =");
    settle(0);
    expect_silence(&other);
    disk_go_on(1);
    node_client_expect(&other, MESSAGE("1") MESSAGE("2"));
}

Test(open_joints, an_invalidation_waits_for_the_slowest_part)
{
    static const char *const commands[] = {"MSET < 1 > 2", "RENAME > <"};
    char push[64];

    start(GF_DURABILITY_SYNC);
    snprintf(push, sizeof(push), ">2\r\n$10\r\ninvalidate\r\n*1\r\n$%zu\r\n%s\r\n", strlen(near),
             near);
    ask(&other, "CLIENT REPLY OFF\r\nHELLO 3\r\nCLIENT TRACKING ON");
    for (size_t i = 0; i < GF_COUNT(commands); i++) {
        ask(&other, "GET <");
        disk_jam(1);
        ask(&client, commands[i]);
        settle(0);
        expect_silence(&other);
        disk_go_on(1);
        node_client_expect(&other, push);
    }
}
