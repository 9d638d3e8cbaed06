/* Who is served while a node reads its logs. */
#include "shards/storage/log/loading.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "support/folder.h"
#include "support/node_fixture.h"

#define TURNS_MAX 20000
#define LOADING "-LOADING go-fish is reading its log, try again soon\r\n"

static struct node node;
static struct node_client client; /* of the first core */
static char folder[] = "/tmp/gofish-loading-XXXXXX";
static char keys[2][16]; /* by core */

static void configure(struct gf_settings *settings)
{
    settings->durability = GF_DURABILITY_SYNC;
    settings->durability_segment_size = 64 * GF_FILE_BLOCK;
    node_use_folder(settings, folder);
}

/* Two cores that have not begun to read. */
static void start(void)
{
    node_start(&node, 2, configure);
    node_start_logs(&node);
    for (uint16_t core = 0; core < 2; core++)
        node_key(&node, core, 0, keys[core]);
    node_client_open(&client, &node, 0);
}

static void finish_loading(void)
{
    for (int i = 0; i < TURNS_MAX && gf_loading_is_on(node_worker(&node, 0)); i++) {
        node_turn_all(&node, 1);
        usleep(100); /* the disk is a real one */
    }
    cr_assert_not(gf_loading_is_on(node_worker(&node, 0)));
}

/* Only the first core has its turns. */
static void turn_first(int turns)
{
    for (int i = 0; i < turns; i++) {
        node_turn(&node, 0);
        usleep(100);
    }
}

static void expect_of_first(const char *command, const char *answer)
{
    node_client_send(&client, command);
    for (int i = 0; i < TURNS_MAX && client.in_size < strlen(answer); i++) {
        turn_first(1);
        node_client_read(&client);
    }
    cr_assert_str_eq(client.in, answer, "%s: %s", command, client.in);
    client.in_size = 0;
    client.in[0] = '\0';
}

static void expect_of_first_with_key(const char *format, int core, const char *answer)
{
    char command[64];

    snprintf(command, sizeof(command), format, keys[core]);
    expect_of_first(command, answer);
}

static void stop(void)
{
    node_client_close(&client);
    node_end_with_logs(&node);
}

static void setup(void)
{
    cr_assert_not_null(mkdtemp(folder));
    start();
    finish_loading();
    for (int core = 0; core < 2; core++) {
        node_client_format(&client, "SET %s old\r\n", keys[core]);
        node_client_expect(&client, "+OK\r\n");
    }
    stop();
    start();
}

static void teardown(void)
{
    stop();
    folder_remove(folder);
}

TestSuite(loading, .init = setup, .fini = teardown, .timeout = 60);

static void first_serves(void)
{
    for (int i = 0; i < TURNS_MAX && !node_worker(&node, 0)->loading.serves; i++)
        turn_first(1);
    cr_assert(node_worker(&node, 0)->loading.serves);
}

/* The second core reads its log for as long as it gets no turn. */
Test(loading, a_core_serves_its_keys_while_another_one_reads)
{
    char both[64];

    expect_of_first_with_key("GET %s\r\n", 0, LOADING);
    first_serves();
    expect_of_first_with_key("GET %s\r\n", 0, "$3\r\nold\r\n");
    expect_of_first_with_key("APPEND %s er\r\n", 0, ":5\r\n");
    expect_of_first_with_key("GET %s\r\n", 1, LOADING);
    snprintf(both, sizeof(both), "EXISTS %s %s\r\n", keys[0], keys[1]);
    expect_of_first(both, LOADING);
    expect_of_first("PING\r\n", LOADING);
    expect_of_first("DBSIZE\r\n", LOADING);
    finish_loading();
    expect_of_first("PING\r\n", "+PONG\r\n");
    node_client_send(&client, both);
    node_client_expect(&client, ":2\r\n");
}

/* A transaction may be about keys of all cores. */
Test(loading, transactions_wait_for_all_cores)
{
    first_serves();
    expect_of_first("MULTI\r\n", "+OK\r\n");
    expect_of_first_with_key("GET %s\r\n", 0, LOADING);
    expect_of_first("DISCARD\r\n", "+OK\r\n");
    finish_loading();
}

/* What was written before the others had read is kept, behind what was there. */
Test(loading, what_is_written_meanwhile_is_kept)
{
    first_serves();
    expect_of_first_with_key("APPEND %s er\r\n", 0, ":5\r\n");
    finish_loading();
    stop();
    start();
    finish_loading();
    node_client_format(&client, "GET %s\r\n", keys[0]);
    node_client_expect(&client, "$5\r\nolder\r\n");
}

/* The first core's log has its part of a command over both cores, and does not say whether that
 * counts: only the second one's can. */
Test(loading, a_core_waits_for_what_another_ones_log_decides)
{
    struct gf_worker *worker = node_enter(&node, 0);
    const struct gf_bytes words[] = {GF_BYTES("SET"), gf_bytes_of(keys[0]), GF_BYTES("new")};
    uint16_t partitions[2];
    struct gf_entry_state state = {0};
    struct gf_buf inner = {0};
    struct gf_buf entry = {0};

    for (int core = 0; core < 2; core++)
        partitions[core] =
            (uint16_t)gf_router_partition(&node.server.router, gf_bytes_of(keys[core]));
    gf_entry_add_words(&inner, &state, &(struct gf_entry_seen){.now_ms = 1}, words,
                       GF_COUNT(words));
    state = (struct gf_entry_state){0};
    gf_entry_add_joint(&entry, &state,
                       &(struct gf_entry_joint){.number = 4711,
                                                .partitions = partitions,
                                                .partitions_count = 2,
                                                .entry = {.data = inner.data, .size = inner.size}});
    cr_assert(gf_replay_entry(worker, partitions[0],
                              (struct gf_bytes){.data = entry.data, .size = entry.size}));
    gf_buf_deinit(&inner);
    gf_buf_deinit(&entry);

    while (atomic_load(&node.server.reading) == 2)
        turn_first(1);
    turn_first(100);
    expect_of_first_with_key("GET %s\r\n", 0, LOADING);
    finish_loading();
    expect_of_first_with_key("GET %s\r\n", 0, "$3\r\nold\r\n");
}
