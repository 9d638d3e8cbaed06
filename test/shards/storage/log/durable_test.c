/* What answers wait for, while the disk takes its time. */
#include "shards/storage/log/durable.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/core.h"
#include "core/error.h"
#include "shards/execution/batches/batching.h"
#include "shards/storage/memory/background.h"
#include "support/folder.h"
#include "support/pair_fixture.h"

#define ROUNDS 50  /* more than any answer needs that waits for nothing */
#define WRITES 16u /* that the disk may keep waiting: one of each core, in truth */

static struct node_client client;
static char folder[] = "/tmp/gofish-durable-XXXXXX";
static enum gf_durability level;
static const struct gf_driver_ops *real;
static struct gf_driver_ops slow; /* a disk that is, on demand */
static bool holds_back;
static struct {
    uint16_t core; /* whose it is */
    struct gf_file_op *op;
    int handle;
} held[WRITES];
static uint32_t held_count;

static void slow_write(struct gf_driver *driver, int handle, struct gf_file_op *op)
{
    if (!holds_back) {
        real->file_write_at(driver, handle, op);
        return;
    }
    cr_assert_lt(held_count, WRITES);
    held[held_count].core = gf_core_here()->id;
    held[held_count].handle = handle;
    held[held_count++].op = op;
}

static void disk_go_on(void)
{
    holds_back = false;
    for (uint32_t i = 0; i < held_count; i++)
        real->file_write_at(node_enter(&node, held[i].core)->core->driver, held[i].handle,
                            held[i].op);
    held_count = 0;
}

static void configure(struct gf_settings *settings)
{
    settings->durability = level;
    settings->durability_segment_size = 1 << 20;
    node_use_folder(settings, folder);
}

static void start(enum gf_durability durability)
{
    level = durability;
    cr_assert_not_null(mkdtemp(folder));
    node_start(&node, 2, configure);
    for (uint16_t id = 0; id < 2; id++) {
        struct gf_worker *worker = node_enter(&node, id);

        real = worker->core->driver->ops;
        slow = *real;
        slow.file_write_at = slow_write;
        worker->core->driver->ops = &slow;
    }
    node_load_logs(&node);
    node_key(&node, 0, 0, near);
    node_key(&node, 1, 0, far);
    node_client_open(&client, &node, 0);
}

static void end(void)
{
    node_client_close(&client);
    node_end_with_logs(&node);
    folder_remove(folder);
}

TestSuite(durable, .timeout = 60);

/* Sends it, and says whether all of the answer is there while the disk does nothing. */
static bool is_answered_at_once(const char *text, const char *answer)
{
    bool answered;

    holds_back = true;
    node_client_send(&client, text);
    node_turn_all(&node, ROUNDS);
    node_client_read(&client);
    answered = client.in_size == strlen(answer);
    disk_go_on();
    return answered;
}

static void expect_hasty(const char *format, const char *key, const char *answer)
{
    char text[100];

    snprintf(text, sizeof(text), format, key);
    cr_assert_not(is_answered_at_once(text, answer), "it has not waited: %s", text);
    node_client_expect(&client, answer);
    node_client_send(&client, "CLIENT DURABILITY async\r\n");
    node_client_expect(&client, "+OK\r\n");
    cr_assert(is_answered_at_once(text, answer), "it has waited: %s", text);
    node_client_expect(&client, answer);
    node_client_send(&client, "CLIENT DURABILITY sync\r\n");
    node_client_expect(&client, "+OK\r\n");
}

Test(durable, a_client_in_haste_does_not_wait)
{
    start(GF_DURABILITY_SYNC);
    expect_hasty("SET %s 1\r\n", near, "+OK\r\n");
    expect_hasty("SET %s 1\r\n", far, "+OK\r\n");
    expect_hasty("MULTI\r\nSET %s 1\r\nEXEC\r\n", near, "+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n");
    end();
}

/* ... and others wait for what he has written, when they read it. */
Test(durable, haste_is_nobody_elses)
{
    struct node_client other;

    start(GF_DURABILITY_SYNC);
    node_client_open(&other, &node, 0);
    node_client_send(&other, "CLIENT DURABILITY none\r\n");
    node_client_expect(&other, "+OK\r\n");
    holds_back = true;
    node_client_format(&other, "SET %s 7\r\n", near);
    node_client_expect(&other, "+OK\r\n");
    node_client_format(&client, "GET %s\r\n", near);
    node_turn_all(&node, ROUNDS);
    node_client_read(&client);
    cr_assert_eq(client.in_size, 0);
    disk_go_on();
    node_client_expect(&client, "$1\r\n7\r\n");
    node_client_close(&other);
    end();
}

/* All four clients have their commands in one batch. */
Test(durable, only_the_replies_that_speak_of_a_write_wait_with_their_batch)
{
    struct node_client others[3];
    char clean[16];

    start(GF_DURABILITY_SYNC);
    node_key(&node, 1, 1, clean);
    for (size_t i = 0; i < GF_COUNT(others); i++)
        node_client_open(&others[i], &node, 0);
    node_turn_all(&node, ROUNDS);
    holds_back = true;
    node_client_format(&client, "INCR %s\r\nINCR %s\r\nGET %s\r\n", far, far, clean);
    node_client_format(&others[0], "GET %s\r\n", clean);
    node_client_format(&others[1], "GET %s\r\n", far);
    node_client_format(&others[2], "MGET %s %s\r\n", near, far);
    node_turn_all(&node, ROUNDS);
    cr_assert_eq(node_worker(&node, 0)->requests_live, 3, "one for each client that waits");
    node_client_expect(&others[0], "$-1\r\n");
    node_client_read(&client);
    node_client_read(&others[1]);
    node_client_read(&others[2]);
    cr_assert_eq(client.in_size + others[1].in_size + others[2].in_size, 0);
    node_client_close(&others[1]);
    node_turn_all(&node, ROUNDS);
    disk_go_on();
    node_client_expect(&client, ":1\r\n:2\r\n$-1\r\n");
    node_client_expect(&others[2], "*2\r\n$-1\r\n$1\r\n2\r\n");
    cr_assert_eq(node_worker(&node, 0)->counters.lock_rounds, 0);
    node_client_close(&others[0]);
    node_client_close(&others[2]);
    end();
}

/* LPOP asks for slices, and so runs outside of its batch. */
Test(durable, a_write_that_leaves_its_batch_waits_for_the_disk)
{
    start(GF_DURABILITY_SYNC);
    node_client_format(&client, "CONFIG SET command-slice-elements 1\r\nRPUSH %s a b c\r\n", far);
    node_client_expect(&client, "+OK\r\n:3\r\n");
    node_turn_all(&node, ROUNDS);
    node_stop_clock(&node);
    holds_back = true;
    node_client_format(&client, "LPOP %s 2\r\nEXISTS %s %s\r\n", far, near, far);
    node_turn_all(&node, ROUNDS);
    gf_batching_tick(node_enter(&node, 0));
    node_client_read(&client);
    cr_assert_eq(client.in_size + gf_conn_output_size(client.conn), 0);
    disk_go_on();
    node_client_expect(&client, "*2\r\n$1\r\na\r\n$1\r\nb\r\n:1\r\n");
    end();
}

/* A batch before each push would cost a write to the disk for each job. */
Test(durable, a_pipeline_of_large_jobs_waits_for_the_disk_only_three_times)
{
    uint64_t before;

    start(GF_DURABILITY_SYNC);
    node_turn_all(&node, ROUNDS);
    node_stop_clock(&node); /* a batch of jobs ends by time */
    before = gf_durable_written(node_worker(&node, 1));
    for (uint32_t job = 0; job < 10; job++) {
        for (uint32_t i = 0; i < 20; i++)
            node_client_format(&client, "SET %s %u\r\n", far, i);
        node_client_format(&client, "ZADD %s XX 1 job\r\n", near);
    }
    for (uint32_t job = 0; job < 10; job++) {
        node_client_expect_times(&client, "+OK\r\n", 20);
        node_client_expect(&client, ":0\r\n");
    }
    cr_assert_leq(gf_durable_written(node_worker(&node, 1)) - before, 3);
    end();
}

/* `first` writes `near`, and `push` writes `far`. A crash must not keep only the push. */
static void expect_push_behind(const char *first, const char *push, const char *replies)
{
    uint64_t before;

    start(GF_DURABILITY_SYNC);
    node_client_format(&client, "RPUSH %s a\r\n", far);
    node_client_expect(&client, ":1\r\n");
    node_turn_all(&node, ROUNDS);
    holds_back = true;
    before = gf_durable_written(node_worker(&node, 1));
    node_client_format(&client, first, near);
    node_turn_all(&node, ROUNDS);
    node_client_format(&client, push, far);
    node_turn_all(&node, ROUNDS);
    cr_assert_eq(gf_durable_written(node_worker(&node, 1)), before);
    disk_go_on();
    node_client_expect(&client, replies);
    end();
}

Test(durable, a_push_waits_for_a_write_that_has_run_at_once)
{
    expect_push_behind("INCR %s\r\n", "RPUSH %s b\r\n", ":1\r\n:2\r\n");
}

Test(durable, a_job_waits_for_the_commit_of_the_one_before)
{
    expect_push_behind("EVAL \"return redis.call('INCR', KEYS[1])\" 1 %s\r\n",
                       "RPOPLPUSH %1$s %1$s\r\n", ":1\r\n$1\r\na\r\n");
}

Test(durable, strict_order_lets_the_writes_of_one_key_share_the_disk)
{
    uint64_t before;

    start(GF_DURABILITY_SYNC);
    node_client_send(&client, "CONFIG SET pipeline-order strict\r\n");
    node_client_expect(&client, "+OK\r\n");
    node_turn_all(&node, ROUNDS);
    before = gf_durable_written(node_worker(&node, 1));
    for (uint32_t i = 0; i < 10; i++)
        node_client_format(&client, "SET %s %u\r\n", far, i);
    node_client_expect_times(&client, "+OK\r\n", 10);
    cr_assert_leq(gf_durable_written(node_worker(&node, 1)) - before, 2);
    end();
}

/* Counts and aborts tell of a write, too. */
Test(durable, no_answer_tells_of_a_write_that_the_disk_lacks)
{
    static const char *const requests[] = {
        "DBSIZE",
        "KEYS *",
        "SCAN 0",
        "RANDOMKEY",
        "MEMORY USAGE foo",
        "OBJECT ENCODING foo",
        "LLEN foo",
        "INFO keyspace",
        "EXEC",
        "CLUSTER COUNTKEYSINSLOT 12182",
        "CLUSTER GETKEYSINSLOT 12182 1",
    };

    start(GF_DURABILITY_SYNC);
    node_client_send(&client, "CLIENT DURABILITY async\r\n");
    node_client_expect(&client, "+OK\r\n");
    for (size_t i = 0; i < 2 * GF_COUNT(requests); i++) {
        const char *request = requests[i / 2];
        struct node_client reader;

        node_client_open(&reader, &node, i % 2);
        if (strcmp(request, "EXEC") == 0) {
            node_client_send(&reader, "WATCH foo\r\nMULTI\r\n");
            node_client_expect(&reader, "+OK\r\n+OK\r\n");
        }
        holds_back = true;
        node_client_send(&client, "SET foo 1\r\n");
        node_client_expect(&client, "+OK\r\n");
        node_client_format(&reader, "%s\r\n", request);
        node_turn_all(&node, ROUNDS);
        node_client_read(&reader);
        cr_expect_eq(reader.in_size, 0, "it has not waited: %s", request);
        disk_go_on();
        while (reader.in_size == 0) {
            node_turn_all(&node, 1);
            node_client_read(&reader);
        }
        node_client_close(&reader);
    }
    end();
}

/* Or the answer to each write of its keys would wait for the disk. */
Test(durable, a_core_without_clients_notices_the_end_of_loading)
{
    start(GF_DURABILITY_ASYNC);
    while (!gf_timer_is_idle(&node_worker(&node, 1)->loading.meet))
        node_turn_all(&node, 1);
    cr_assert_eq(node_worker(&node, 1)->attention, 0);
    end();
}

/* Its keys are locked until all cores have it on the disk: after a crash it is whole. But with
 * `async` nobody was promised that he need wait for it. */
Test(durable, a_command_over_several_cores_is_answered_before_the_disk_has_it)
{
    char text[100];

    start(GF_DURABILITY_ASYNC);
    snprintf(text, sizeof(text), "MSET %s 1 %s 2\r\n", near, far);
    cr_assert(is_answered_at_once(text, "+OK\r\n"));
    node_client_expect(&client, "+OK\r\n");
    node_client_format(&client, "MGET %s %s\r\n", near, far); /* when their locks are free */
    node_client_expect(&client, "*2\r\n$1\r\n1\r\n$1\r\n2\r\n");
    snprintf(text, sizeof(text), "RENAME %s %s\r\n", near, far);
    cr_assert(is_answered_at_once(text, "+OK\r\n"));
    node_client_expect(&client, "+OK\r\n");
    node_client_format(&client, "GET %s\r\n", far);
    node_client_expect(&client, "$1\r\n1\r\n");
    end();
}

/* ... and nobody who wants others of the keys that are there, or what it has only read. */
Test(durable, a_command_over_several_cores_locks_no_more_than_it_must)
{
    start(GF_DURABILITY_ASYNC);
    node_client_format(&client, "MSET %s 1 {%s}2 2 {%s}3 3\r\n", near, near, far);
    node_client_expect(&client, "+OK\r\n");
    node_client_format(&client, "MGET %s {%s}2 {%s}3\r\n", near, near, far); /* it is over */
    node_client_expect(&client, "*3\r\n$1\r\n1\r\n$1\r\n2\r\n$1\r\n3\r\n");
    holds_back = true;
    node_client_format(&client, "RENAME %s %s\r\n", near, far);
    node_client_expect(&client, "+OK\r\n");
    node_client_format(&client, "GET {%s}2\r\nINCR {%s}3\r\n", near, far);
    node_client_expect(&client, "$1\r\n2\r\n:4\r\n");
    disk_go_on();
    node_client_format(&client, "SADD {%s}2s a\r\nEXISTS %s\r\n", near, far);
    node_client_expect(&client, ":1\r\n:1\r\n");
    holds_back = true;
    node_client_format(&client, "SUNIONSTORE %s {%s}2s\r\n", far, near);
    node_client_expect(&client, ":1\r\n");
    node_client_format(&client, "SADD {%s}2s b\r\nSCARD %s\r\n", near, far);
    node_client_expect(&client, ":1\r\n:1\r\n");
    disk_go_on();
    end();
}

/* ... and nobody who wants the same keys, either: his command counts when this one does. */
Test(durable, commands_over_several_cores_follow_each_other_while_the_disk_works)
{
    char text[200];

    start(GF_DURABILITY_ASYNC);
    snprintf(text, sizeof(text), "MSET %s 1 %s 2\r\nMSET %s 3 %s 4\r\nRENAME %s %s\r\nGET %s\r\n",
             near, far, far, near, near, far, far);
    cr_assert(is_answered_at_once(text, "+OK\r\n+OK\r\n+OK\r\n$1\r\n4\r\n"));
    end();
}

/* An epoch is safe when every disk has it, and not before. Meanwhile others go on. */
Test(durable, an_epoch_is_safe_when_all_disks_have_it)
{
    uint64_t last;

    start(GF_DURABILITY_ASYNC);
    holds_back = true;
    node_client_format(&client, "MSET %s 1 %s 2\r\n", near, far);
    node_client_expect(&client, "+OK\r\n");
    last = gf_epochs_last(node_worker(&node, 0));
    cr_assert_gt(last, 0);
    while (atomic_load(&node.server.epochs.current) == last)
        node_turn_all(&node, 1);
    node_client_format(&client, "MSET %s 3 %s 4\r\n", near, far);
    node_client_expect(&client, "+OK\r\n");
    node_turn_all(&node, ROUNDS);
    cr_assert_not(gf_epochs_are_safe(node_worker(&node, 0), last));
    disk_go_on();
    while (!gf_epochs_are_safe(node_worker(&node, 0), last + 1))
        node_turn_all(&node, 1);
    end();
}

/* Core 0 has logged its part. In a later epoch, a crash could take only the other one. */
Test(durable, an_epoch_does_not_end_between_the_parts_of_a_batched_write)
{
    uint64_t epoch;

    start(GF_DURABILITY_ASYNC);
    node_turn_all(&node, ROUNDS);
    node_client_format(&client, "MSET %s 1 %s 2\r\n", near, far);
    while (gf_epochs_last(node_worker(&node, 0)) == 0)
        node_turn(&node, 0);
    epoch = gf_epochs_last(node_worker(&node, 0));
    gf_epochs_close(node_enter(&node, 0));
    for (uint32_t turn = 0; turn < ROUNDS; turn++)
        node_turn(&node, 0);
    node_client_expect(&client, "+OK\r\n");
    cr_assert_eq(node_worker(&node, 1)->epoch.tied, epoch);
    cr_assert_eq(node_worker(&node, 0)->counters.lock_rounds, 0);
    end();
}

/* The part of core 1 waits behind BITCOUNT for many turns. */
Test(durable, an_epoch_lasts_while_a_write_is_queued_and_keeps_nobody_waiting)
{
    const struct gf_epochs *epochs = &node.server.epochs;
    uint64_t epoch;

    start(GF_DURABILITY_ASYNC);
    node_client_format(&client, "CONFIG SET command-slice-elements 1\r\nSETBIT %s 40000000 1\r\n",
                       far);
    node_client_expect(&client, "+OK\r\n:0\r\n");
    node_client_format(&client, "BITCOUNT %s\r\nMSET %s 1 %s 2\r\n", far, near, far);
    while (atomic_load(&epochs->lingering) == 0)
        node_turn_all(&node, 1);
    epoch = atomic_load(&epochs->current);
    for (uint32_t turn = 0; turn < 20; turn++) {
        gf_epochs_close(node_enter(&node, 0));
        node_turn_all(&node, 1);
    }
    cr_assert_eq(atomic_load(&epochs->current), epoch);
    cr_assert_not(atomic_load(&epochs->closing));
    node_client_expect(&client, ":1\r\n+OK\r\n");
    cr_assert_eq(node_worker(&node, 1)->epoch.tied, epoch);
    while (!gf_epochs_are_safe(node_worker(&node, 0), epoch))
        node_turn_all(&node, 1);
    end();
}

/* What is written anew has what was done in an epoch that may still be void. The file that tells so
 * may go; then what was written anew must. */
Test(durable, what_is_written_anew_says_of_which_epoch_it_is)
{
    struct gf_entry_reader reader = {0};
    enum gf_entry_result before = GF_ENTRY_END;
    enum gf_entry_result what;
    struct gf_limits limits;
    const struct gf_buf *entry;
    struct gf_worker *worker;
    uint16_t partition;

    start(GF_DURABILITY_ASYNC);
    holds_back = true;
    node_client_format(&client, "MSET %s 1 %s 2\r\n", near, far);
    node_client_expect(&client, "+OK\r\n");
    node_turn_all(&node, ROUNDS);
    worker = node_enter(&node, 0);
    partition = (uint16_t)gf_router_partition(&node.server.router, gf_bytes_of(near));
    gf_record_anew(worker, partition);
    entry = gf_journal_begin(worker->durable.journal, partition);
    gf_entry_read(&reader, (struct gf_bytes){.data = entry->data, .size = entry->size}, &limits);
    while ((what = gf_entry_next(&reader)) != GF_ENTRY_ANEW) {
        cr_assert(what != GF_ENTRY_END && what != GF_ENTRY_DAMAGED);
        before = what;
    }
    cr_expect_eq(before, GF_ENTRY_EPOCH);
    cr_expect_eq(reader.epoch, gf_epochs_last(worker));
    gf_entry_reader_deinit(&reader);
    gf_record_written(worker, partition);
    disk_go_on();
    end();
}

/* A second's writes may be lost, so there are no more than a second's. */
static void expect_writes_to_wait(void)
{
    char text[40];

    snprintf(text, sizeof(text), "SET %s 1\r\n", near);
    holds_back = true;
    node_client_send(&client, text);
    node_client_expect(&client, "+OK\r\n");
    while (!node_worker(&node, 0)->durable.disk[GF_DISK_BEHIND])
        node_turn_all(&node, 1);
    cr_assert_not(is_answered_at_once(text, "+OK\r\n"));
    node_client_expect(&client, "+OK\r\n");
    end();
}

Test(durable, writes_wait_for_a_disk_that_has_stopped)
{
    start(GF_DURABILITY_ASYNC);
    expect_writes_to_wait();
}

Test(durable, a_client_in_haste_waits_for_a_disk_that_has_stopped)
{
    start(GF_DURABILITY_SYNC);
    node_client_send(&client, "CLIENT DURABILITY async\r\n");
    node_client_expect(&client, "+OK\r\n");
    expect_writes_to_wait();
}

/* Trying the write again in each turn would take a whole CPU from the disk, or from a follower. */
Test(durable, a_write_that_waits_lets_the_core_sleep)
{
    const struct gf_conn *conn;

    start(GF_DURABILITY_ASYNC);
    holds_back = true;
    node_client_format(&client, "SET %s 1\r\n", near);
    node_client_expect(&client, "+OK\r\n");
    while (!node_worker(&node, 0)->durable.disk[GF_DISK_BEHIND])
        node_turn_all(&node, 1);
    conn = gf_container(gf_list_peek_front(&node_worker(&node, 0)->conns), struct gf_conn, link);
    node_client_format(&client, "SET %s 2\r\n", near);
    while (conn->in.size == 0 || gf_op_is_deferred(&conn->resume))
        node_turn_all(&node, 1);
    cr_expect(conn->held);
    disk_go_on();
    node_client_expect(&client, "+OK\r\n");
    end();
}

/* The second holds however rarely the core looks: it may have much to do, or little time. */
Test(durable, writes_wait_in_time_though_turns_are_long)
{
    start(GF_DURABILITY_ASYNC);
    holds_back = true;
    node_client_format(&client, "SET %s 1\r\n", near);
    node_client_expect(&client, "+OK\r\n");
    for (int i = 0; i < 3; i++) {
        usleep(350000);
        node_turn(&node, 0);
    }
    cr_expect(node_worker(&node, 0)->durable.disk[GF_DISK_BEHIND]);
    disk_go_on();
    end();
}

static int no_room(struct gf_driver *driver, int handle, uint64_t size)
{
    (void)driver;
    (void)handle;
    (void)size;
    return GF_ENOSPACE;
}

/* A disk without room for another segment. What one core finds out, the other one must be told:
 * none looks by itself. */
static void start_without_room(void)
{
    start(GF_DURABILITY_SYNC);
    slow.file_allocate = no_room;
    for (uint16_t id = 0; id < 2; id++)
        gf_timer_stop(node_enter(&node, id)->core, &node_worker(&node, id)->tick);
}

/* Writes to the other core's log: a segment has room for a few hundred. Returns whether that was
 * refused. */
static bool far_write_is_refused(void)
{
    static const char refused[] = "-MISCONF ";
    char value[3000];

    memset(value, 'v', sizeof(value) - 1);
    value[sizeof(value) - 1] = '\0';
    client.in_size = 0;
    node_client_format(&client, "EXISTS %s\r\n", near); /* or it would be handed over */
    node_client_expect(&client, ":0\r\n");
    node_client_format(&client, "SET %s %s\r\n", far, value);
    while (client.in_size < 5) {
        node_turn_all(&node, 1);
        node_client_read(&client);
    }
    return memcmp(client.in, refused, strlen(refused)) == 0;
}

/* The client's core does not know yet that the other one's log is full. Once a core had taken what
 * has no place there, and its client waited until there was some. */
Test(durable, who_writes_to_a_full_log_of_another_core_is_refused)
{
    uint32_t writes = 0;

    start_without_room();
    while (!far_write_is_refused())
        cr_assert_lt(writes++, 1000);
    slow.file_allocate = real->file_allocate;
    end();
}

/* Of a command over several cores nothing can be taken back: it is refused before any of it has
 * run, as soon as one of them knows that the disk is full. */
Test(durable, what_changes_several_cores_is_refused_as_a_whole)
{
    start_without_room();
    while (gf_journal_room(node_worker(&node, 1)->durable.journal) == SIZE_MAX)
        cr_assert_not(far_write_is_refused());
    client.in_size = 0;
    node_client_format(&client, "MSET %s 1 %s 1\r\nEXISTS %s\r\n", near, far, near);
    node_client_expect(&client,
                       "-MISCONF the disk is full, and the log has no room for more: writes "
                       "are refused until there is some\r\n:0\r\n");
    slow.file_allocate = real->file_allocate;
    end();
}

/* ... and no longer than the client says; and it says no more than is true. */
Test(durable, waitaof_waits_for_the_disk)
{
    char text[100];

    start(GF_DURABILITY_ASYNC);
    snprintf(text, sizeof(text), "SET %s 1\r\nWAITAOF 1 0 0\r\n", near);
    cr_assert_not(is_answered_at_once(text, "+OK\r\n*2\r\n:1\r\n:0\r\n"));
    node_client_expect(&client, "+OK\r\n*2\r\n:1\r\n:0\r\n");
    holds_back = true;
    node_client_format(&client, "SET %s 2\r\nWAITAOF 1 0 20\r\nWAITAOF 0 0 0\r\nPING\r\n", far);
    node_client_expect(&client, "+OK\r\n*2\r\n:0\r\n:0\r\n*2\r\n:0\r\n:0\r\n+PONG\r\n");
    node_client_format(&client, "MULTI\r\nSET %s 3\r\nWAITAOF 1 0 0\r\nEXEC\r\n", near);
    node_client_expect(&client, "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n*2\r\n:0\r\n:0\r\n");
    disk_go_on();
    node_client_send(&client, "WAITAOF 1 0 0\r\n");
    node_client_expect(&client, "*2\r\n:1\r\n:0\r\n");
    while (node_worker(&node, 0)->requests_live > 0) /* those that timed out wait for its epoch */
        node_turn_all(&node, 1);
    end();
}

Test(durable, no_client_is_promised_more_than_there_is)
{
    start(GF_DURABILITY_ASYNC);
    node_client_send(&client, "CLIENT DURABILITY sync\r\nCLIENT DURABILITY async\r\n"
                              "CLIENT DURABILITY none\r\nCLIENT DURABILITY never\r\n");
    node_client_expect(&client,
                       "-ERR the server promises less: it needs another --durability; WAITAOF "
                       "waits for the disk\r\n+OK\r\n+OK\r\n-ERR syntax error\r\n");
    end();
}

static bool info_has(const char *line)
{
    struct node_client other;
    bool found;

    node_client_open(&other, &node, 0);
    node_client_send(&other, "INFO clients\r\n");
    while (other.in_size == 0 || !strstr(other.in, "monitor_clients:")) {
        node_turn_all(&node, 1);
        node_client_read(&other);
    }
    found = strstr(other.in, line) != NULL;
    node_client_close(&other);
    return found;
}

Test(durable, waitaof_counts_as_blocked)
{
    start(GF_DURABILITY_ASYNC);
    holds_back = true;
    node_client_format(&client, "SET %s 1\r\nWAITAOF 1 0 0\r\n", near);
    node_client_expect(&client, "+OK\r\n");
    cr_assert(info_has("\nblocked_clients:1\r"));
    disk_go_on();
    node_client_expect(&client, "*2\r\n:1\r\n:0\r\n");
    cr_assert(info_has("\nblocked_clients:0\r"));
    end();
}

/* The answer of COPY leaves before the other core has tied its change to an epoch. */
Test(durable, waitaof_waits_for_the_epoch_of_a_change_on_its_way)
{
    uint64_t safe;

    start(GF_DURABILITY_ASYNC);
    node_client_format(&client, "SET %s 1\r\nCOPY %s %s\r\nWAITAOF 1 0 0\r\n", near, near, far);
    node_client_expect(&client, "+OK\r\n:1\r\n*2\r\n:1\r\n:0\r\n");
    safe = atomic_load(&node.server.epochs.safe);
    node_turn_all(&node, ROUNDS);
    cr_expect_gt(safe, 0);
    cr_expect_eq(safe, atomic_load(&node.server.epochs.tied));
    end();
}

Test(durable, the_disk_works_before_writes_have_to_wait_for_it)
{
    start(GF_DURABILITY_ASYNC);
    node_worker(&node, 0)->durable.waiting_max = 1000;
    node_worker(&node, 0)->durable.waiting_alarm = 0;
    gf_timer_stop(node_enter(&node, 0)->core, &node_worker(&node, 0)->tick);
    holds_back = true;
    node_client_format(&client, "SET %s %0600d\r\n", near, 0);
    node_client_expect(&client, "+OK\r\n");
    node_turn_all(&node, 2);
    cr_expect_gt(held_count, 0);
    disk_go_on();
    end();
}
