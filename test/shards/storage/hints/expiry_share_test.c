/* Many keys expire at once under a feed. No tick comes, so none takes the search up again. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "core/core.h"
#include "shards/base/stats/bounds.h"
#include "shards/services/courier/couriers.h"
#include "shards/storage/hints/survey.h"
#include "shards/storage/memory/background.h"
#include "shards/tick.h"
#include "support/pair_fixture.h"

#define KEYS_COUNT 20000u /* their hints are three times what a writer would wait for */
#define BATCH_KEYS 500u

static struct gf_worker *worker;
static struct node_client client;

static void configure(struct gf_settings *settings)
{
    settings->maxmemory = 32u << 20;
}

static void setup(void)
{
    node_start(&node, 1, configure);
    worker = node_enter(&node, 0);
    gf_tick_stop(worker);
    worker->background->expire_paused = true; /* until there is a feed */
    node_client_open(&client, &node, 0);
}

static void teardown(void)
{
    gf_couriers_leave(worker);
    while (!gf_couriers_are_quiet(worker))
        gf_core_turn(worker->core, false);
    node_client_close(&client);
    node_end(&node);
}

TestSuite(expiry_share, .init = setup, .fini = teardown, .timeout = 120);

/* The commands are `head`, a number, and `tail`. */
static void batch_send(const char *head, uint32_t first, uint32_t count, const char *tail)
{
    static char text[64 << 10];
    char *end = text;

    for (uint32_t i = first; i < first + count; i++)
        end += sprintf(end, "%s%u %s\r\n", head, i, tail);
    node_client_send(&client, text);
}

static void keys_write(const char *head, uint32_t count, const char *tail, const char *reply)
{
    uint32_t batch = strlen(tail) > 64 ? 10 : BATCH_KEYS;

    for (uint32_t i = 0; i < count; i += batch) {
        batch_send(head, i, batch, tail);
        node_client_expect_times(&client, reply, batch);
    }
}

static void feed_create(const char *options)
{
    node_client_format(&client, "FEED.CREATE changes MAXLEN 100 %s\r\n", options);
    node_client_expect(&client, "+OK\r\n");
    gf_couriers_tick(worker);
    worker->background->expire_paused = false;
}

static void expect_no_writer_held(const uint64_t *expired, uint64_t count)
{
    cr_assert_eq(*expired, 0);
    gf_background_poke(worker);
    while (*expired < count) {
        gf_core_turn(worker->core, false);
        cr_assert_eq(gf_survey_held(worker), 0);
    }
}

Test(expiry_share, keys_hold_no_writer)
{
    keys_write("SET day:", KEYS_COUNT, "1 PX 1", "+OK\r\n");
    feed_create("");
    expect_no_writer_held(&worker->counters.keys_expired, KEYS_COUNT);
}

Test(expiry_share, nor_do_their_values)
{
    char tail[1024];

    snprintf(tail, sizeof(tail), "%01000d PX 1", 0);
    keys_write("SET day:", KEYS_COUNT / 4, tail, "+OK\r\n");
    feed_create("VALUES");
    expect_no_writer_held(&worker->counters.keys_expired, KEYS_COUNT / 4);
}

/* The last of them are sparse, and wait for a tick as they would without a feed. */
Test(expiry_share, nor_do_fields_under_a_feed_that_is_not_told_of_keys)
{
    keys_write("HSETEX day:", 3 * KEYS_COUNT, "PX 1 FIELDS 1 f 1", ":1\r\n");
    feed_create("EVENTS h");
    expect_no_writer_held(&worker->counters.fields_expired, KEYS_COUNT);
}

/* One turn, with a few batches of writes under way. Returns how many have been sent by then. */
static uint32_t writer_turn(const char *head, uint32_t sent)
{
    node_client_read(&client);
    if (sent < client.in_size / strlen("+OK\r\n") + 4 * BATCH_KEYS) {
        batch_send(head, sent, BATCH_KEYS, "1");
        sent += BATCH_KEYS;
    }
    /* However slow the machine is, the feed counts as flowing. */
    gf_figure_store(&node.server.hints_flowed_ns[0], gf_core_clock_ns(worker->core));
    gf_core_turn(worker->core, false);
    return sent;
}

/* While writers outrun the courier, the search keeps finding expired keys. */
static void expect_search_beside(const char *head)
{
    uint32_t sent = 0;

    while (gf_survey_held(worker) == 0)
        sent = writer_turn(head, sent);
    worker->stats.expiry_removed = 0;
    gf_background_poke(worker);
    while (worker->stats.expiry_removed < KEYS_COUNT / 4) {
        sent = writer_turn(head, sent);
        cr_assert_lt(sent, 7 * KEYS_COUNT);
    }
}

Test(expiry_share, writers_that_outrun_the_courier_do_not_stop_the_search)
{
    keys_write("SET day:", KEYS_COUNT, "1 PX 1", "+OK\r\n");
    feed_create("");
    expect_search_beside("SET new:");
}

Test(expiry_share, nor_do_writers_that_meet_expired_keys)
{
    keys_write("SET day:", 8 * KEYS_COUNT, "1 PX 1", "+OK\r\n");
    feed_create("EVENTS x");
    expect_search_beside("SET day:");
}
