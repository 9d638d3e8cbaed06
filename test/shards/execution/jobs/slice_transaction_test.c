/* EXEC over large values runs in slices: others see all of it or nothing, and so does the log. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/alloc.h"
#include "raft/journal.h"
#include "shards/execution/jobs/job_fiber.h"
#include "support/node_fixture.h"

#define MEMBERS 999 /* of a large set: a COPY of it pauses once a bucket */
#define TURNS_MAX 10000

static struct node node;
static struct node_client client; /* asks for what takes long */
static struct node_client other;
static const char *directory; /* of the log; NULL: there is none */
static enum gf_durability level = GF_DURABILITY_ASYNC;

static void one_element(struct gf_settings *settings)
{
    settings->command_slice_elements = 1;
    settings->set_max_listpack_entries = 4;
    if (!directory)
        return;
    settings->durability = level;
    gf_free(GF_MEMORY_OTHER, settings->dir);
    settings->dir = gf_alloc(GF_MEMORY_OTHER, strlen(directory) + 1);
    strcpy(settings->dir, directory);
}

static void start(uint16_t cores)
{
    node_start(&node, cores, one_element);
    node_client_open(&client, &node, 0);
    node_client_open(&other, &node, 0);
}

static void setup(void)
{
    start(1);
}

static void teardown(void)
{
    node_client_close(&client);
    node_client_close(&other);
    gf_durable_end(node_enter(&node, 0));
    node_end(&node);
}

TestSuite(slice_transaction, .init = setup, .fini = teardown, .timeout = 60);

/* A set of MEMBERS members. */
static void set_make(const char *key)
{
    for (unsigned i = 0; i < MEMBERS; i++) {
        node_client_format(&other, "SADD %s member:%u\r\n", key, i);
        node_client_expect(&other, ":1\r\n");
    }
}

static bool is_suspended(void)
{
    return gf_slices_anywhere(node_worker(&node, 0));
}

/* Sends a transaction, and leaves it in the middle. */
static void begin(const char *commands)
{
    node_client_format(&client, "MULTI\r\n%sEXEC\r\n", commands);
    node_turn(&node, 0);
    cr_assert(is_suspended());
}

static void expect_nothing(struct node_client *from)
{
    node_client_read(from);
    cr_assert_eq(from->in_size, 0, "%s", from->in);
}

Test(slice_transaction, others_are_answered_while_it_pauses)
{
    set_make("a");
    begin("INCR n\r\nCOPY a b\r\nCOPY b c\r\nINCR n\r\n");
    node_client_send(&other, "SET x 1\r\nGET x\r\n");
    node_client_expect(&other, "+OK\r\n$1\r\n1\r\n");
    cr_assert(is_suspended(), "not answered between the slices");
    node_client_send(&other, "INCR n\r\nSCARD c\r\n"); /* it sees all of it, or nothing */
    node_turn(&node, 0);
    expect_nothing(&other);
    node_client_expect(&client, "+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n"
                                "*4\r\n:1\r\n:1\r\n:1\r\n:2\r\n");
    node_client_expect(&other, ":3\r\n:999\r\n");
}

Test(slice_transaction, waits_for_its_keys)
{
    set_make("a");
    node_client_send(&client, "COPY a b\r\n");
    node_turn(&node, 0);
    cr_assert(is_suspended());
    node_client_send(&other, "MULTI\r\nSCARD b\r\nCOPY b c\r\nEXEC\r\nSCARD c\r\n");
    node_client_expect(&other, "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:999\r\n:1\r\n:999\r\n");
    node_client_expect(&client, ":1\r\n");
}

/* Nor do those who look at which keys there are see a half of it. */
Test(slice_transaction, shows_all_its_keys_or_none)
{
    set_make("a");
    begin("SET n 1\r\nCOPY a b\r\nSET m 1\r\n");
    node_client_send(&other, "DBSIZE\r\n");
    node_client_expect(&other, ":4\r\n");
    cr_assert_not(is_suspended());
}

Test(slice_transaction, has_one_time)
{
    set_make("a");
    node_client_send(&client, "SET k v PX 60\r\n");
    node_client_expect(&client, "+OK\r\n");
    begin("EXISTS k\r\nCOPY a b\r\nEXISTS k\r\n");
    usleep(80000);
    node_client_expect(&client, "+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*3\r\n:1\r\n:1\r\n:1\r\n");
}

/* CLIENT NO-TOUCH is about its own commands, also when they pause. */
Test(slice_transaction, leaves_the_access_times_of_others_alone)
{
    set_make("a");
    node_client_send(&client, "CLIENT NO-TOUCH ON\r\n");
    node_client_expect(&client, "+OK\r\n");
    begin("SCARD a\r\nSMEMBERS a\r\n");
    while (is_suspended())
        node_turn(&node, 0);
    for (uint32_t i = 0; i < node.server.router.partitions_count; i++)
        cr_assert_not(node_worker(&node, 0)->partitions[i]->context.untouched, "partition %u", i);
}

Test(slice_transaction, keeps_all_keys_when_it_may_look_at_any)
{
    set_make("a");
    begin("SORT a BY w_* LIMIT 0 0\r\nEXISTS w_x\r\n");
    node_client_send(&other, "SET w_x 1\r\n");
    while (is_suspended()) {
        expect_nothing(&other);
        node_turn(&node, 0);
    }
    node_client_expect(&client, "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n*0\r\n:0\r\n");
    node_client_expect(&other, "+OK\r\n");
}

/* It has the keys of both cores until its end. */
Test(slice_transaction_spread, pauses, .timeout = 60)
{
    char near[16], far[16];

    start(2);
    node_key(&node, 0, 0, near);
    node_key(&node, 1, 0, far);
    set_make(near);
    node_client_format(&client, "MULTI\r\nCOPY %s %s\r\nSREM %s member:0\r\nEXEC\r\n", near, far,
                       near);
    node_turn_all(&node, 5);
    node_client_send(&other, "SET x 1\r\n");
    node_client_expect(&other, "+OK\r\n");
    node_client_format(&other, "SCARD %s\r\nSCARD %s\r\n", near, far);
    node_turn_all(&node, 5);
    expect_nothing(&other);
    node_client_expect(&client, "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:1\r\n:1\r\n");
    node_client_expect(&other, ":998\r\n:999\r\n");
    teardown();
}

/* ---- the log ------------------------------------------------------------------------------- */

static struct gf_durable *durable(void)
{
    return &node_worker(&node, 0)->durable;
}

/* Starts it with the log that is there. */
static void log_start(void)
{
    start(1);
    gf_durable_start(node_enter(&node, 0));
    for (int i = 0; i < TURNS_MAX && gf_loading_is_on(node_worker(&node, 0)); i++) {
        node_turn_all(&node, 1);
        usleep(100);
    }
    cr_assert_not(gf_loading_is_on(node_worker(&node, 0)));
}

static void log_setup(void)
{
    static char path[] = "/tmp/gofish-slice-XXXXXX";

    directory = mkdtemp(path);
    cr_assert_not_null(directory);
    log_start();
}

static void log_teardown(void)
{
    char command[100];

    teardown();
    snprintf(command, sizeof(command), "rm -r %s", directory);
    cr_assert_eq(system(command), 0);
    directory = NULL;
}

TestSuite(slice_log, .init = log_setup, .fini = log_teardown, .timeout = 60);

static uint64_t written(void)
{
    return gf_journal_waiting(durable()->journal);
}

static void settle(void)
{
    for (int i = 0; i < TURNS_MAX && written() > 0; i++) {
        node_turn_all(&node, 1);
        usleep(100);
    }
    cr_assert_eq(written(), 0);
}

/* As another process would: this one still has the lock of the first server. */
static void restart(void)
{
    char lock[100];

    settle();
    teardown();
    snprintf(lock, sizeof(lock), "%s/lock", directory);
    cr_assert_eq(unlink(lock), 0);
    log_start();
}

/* What was allowed when it began may be forbidden when it ends: the log is read all the same. */
Test(slice_log, can_be_read_when_a_limit_was_lowered_in_between)
{
    set_make("a");
    begin("SETRANGE k 1500000 x\r\nCOPY a b\r\n");
    node_client_send(&other, "CONFIG SET proto-max-bulk-len 1048576\r\n");
    node_client_expect(&other, "+OK\r\n");
    cr_assert(is_suspended());
    node_client_expect(&client, "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:1500001\r\n:1\r\n");
    restart();
    node_client_send(&client, "STRLEN k\r\nSCARD b\r\n");
    node_client_expect(&client, ":1500001\r\n:999\r\n");
}

Test(slice_log, has_the_words_of_a_transaction_not_its_values)
{
    set_make("a");
    settle();
    node_client_send(&client, "MULTI\r\nSUNIONSTORE {a}b a\r\nEXPIRE {a}b 100\r\nEXEC\r\n");
    while (written() == 0)
        node_turn(&node, 0);
    cr_assert_lt(written(), 400);
    node_client_expect(&client, "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:999\r\n:1\r\n");
}

static void sync_setup(void)
{
    level = GF_DURABILITY_SYNC;
    log_setup();
}

/* Answers that speak of what it changed wait for the disk; others do not. */
Test(slice_sync, keeps_nobody_waiting_who_reads_other_keys, .init = sync_setup,
     .fini = log_teardown, .timeout = 60)
{
    uint64_t before = durable()->changed;

    node_client_send(&client, "MULTI\r\nSADD x 1 2\r\nSMEMBERS x\r\nEXEC\r\n");
    while (written() == 0)
        node_turn(&node, 0);
    cr_assert_eq(durable()->changed, before);
    node_client_send(&other, "GET y\r\n");
    node_client_expect(&other, "$-1\r\n");
}
