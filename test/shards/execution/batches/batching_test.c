/* Commands that travel in batches, on three cores that the test turns by hand. */
#include "shards/execution/batches/batching.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "core/multicast.h"
#include "core/visit.h"
#include "modules/registry.h"
#include "shards/execution/jobs/job_fiber.h"
#include "shards/storage/memory/expiry.h"
#include "support/node_fixture.h"

static struct node three;
static struct node_client clients[3]; /* by core */
static char keys[3][16];

static void setup(void)
{
    node_start(&three, 3, NULL);
    for (uint16_t core = 0; core < 3; core++) {
        node_key(&three, core, 0, keys[core]);
        node_client_open(&clients[core], &three, core);
    }
    node_turn_all(&three, 2);
    node_stop_clock(&three);
}

static void teardown(void)
{
    for (uint16_t core = 0; core < 3; core++)
        node_client_close(&clients[core]);
    node_end(&three);
}

TestSuite(batching, .init = setup, .fini = teardown, .timeout = 60);

static void ask(uint16_t core, const char *text, const char *answer)
{
    node_client_play(&clients[core], text);
    node_client_expect(&clients[core], answer);
}

Test(batching, a_pipeline_takes_one_request_and_one_send)
{
    node_client_play(&clients[0], "INCR @0\nINCR @1\nINCR @2\nINCR @1\nLLEN @2\nDEL @0\n");
    cr_assert_eq(node_worker(&three, 0)->requests_live, 1);
    node_client_expect(&clients[0], ":1\r\n:1\r\n:1\r\n:2\r\n-WRONGTYPE Operation against a key "
                                    "holding the wrong kind of value\r\n:1\r\n");
    node_turn_all(&three, 1);
    cr_assert_eq(node_worker(&three, 0)->counters.sends, 1);
}

Test(batching, a_split_read_sees_earlier_writes_and_takes_no_lock)
{
    ask(0, "SET @2 c\nSET @0 a\nMGET @2 @1 @0 @2\nEXISTS @0 @1 @2\nSET @1 b\n",
        "+OK\r\n+OK\r\n*4\r\n$1\r\nc\r\n$-1\r\n$1\r\na\r\n$1\r\nc\r\n:2\r\n+OK\r\n");
    cr_assert_eq(node_worker(&three, 0)->counters.lock_rounds, 0);
}

/* Core 1 has not had a turn between the write and the arrival of its own client's read. */
Test(batching, whoever_has_seen_a_later_write_sees_the_earlier_one)
{
    node_client_play(&clients[0], "SET @1 job\nSET @2 ready\n");
    node_client_play(&clients[2], "GET @2\n");
    node_client_play(&clients[1], "GET @1\n");
    node_client_expect(&clients[2], "$5\r\nready\r\n");
    node_client_expect(&clients[1], "$3\r\njob\r\n");
}

/* Core 1 finds the later set in the ring that it looks at first. */
Test(batching, all_owners_run_two_sets_in_the_same_order)
{
    node_client_play(&clients[2], "SET @0 x\nSET @1 x\nSET @2 x\n");
    node_client_play(&clients[0], "MGET @0 @1 @2\n");
    node_client_expect(&clients[0], "*3\r\n$1\r\nx\r\n$1\r\nx\r\n$1\r\nx\r\n");
}

Test(batching, a_locked_key_holds_up_only_its_own_commands)
{
    struct node_lock lock;

    node_lock(&three, &lock, keys[1]);
    node_client_play(&clients[0], "INCR @1\nINCR @2\nINCRBY @1 10\nINCRBY @0 5\n");
    ask(2, "MGET @0 @2\n", "*2\r\n$1\r\n5\r\n$1\r\n1\r\n");
    node_unlock(&three, &lock);
    node_client_expect(&clients[0], ":1\r\n:1\r\n:11\r\n:5\r\n");
}

Test(batching, a_request_may_be_home_before_its_set)
{
    struct node_lock lock;

    node_lock(&three, &lock, keys[1]);
    node_client_play(&clients[0], "INCRBY @2 2\nINCR @1\n");
    node_turn(&three, 1);
    node_unlock(&three, &lock);
    node_turn(&three, 1);
    node_turn(&three, 0);
    node_client_expect(&clients[0], ":2\r\n:1\r\n");
}

Test(batching, a_read_that_waits_takes_effect_at_its_number)
{
    struct node_lock lock;

    node_lock(&three, &lock, keys[1]);
    node_client_play(&clients[0], "MGET @1 @2\nMGET @0 @2\n");
    node_turn(&three, 1);
    node_client_play(&clients[2], "SET @1 new\nSET @2 new\n");
    node_turn_all(&three, 4);
    node_unlock(&three, &lock);
    node_client_expect_times(&clients[0], "*2\r\n$-1\r\n$-1\r\n", 2);
    cr_assert_eq(node_worker(&three, 0)->counters.lock_rounds, 0);
}

Test(batching, whoever_has_seen_half_of_a_write_waits_for_the_other)
{
    struct node_lock lock;

    node_lock(&three, &lock, keys[1]);
    node_client_play(&clients[0], "MSET @1 a @2 b\n");
    ask(2, "GET @2\n", "$1\r\nb\r\n");
    node_client_play(&clients[1], "GET @1\n");
    node_turn_all(&three, 4);
    node_unlock(&three, &lock);
    node_client_expect(&clients[1], "$1\r\na\r\n");
    node_client_expect(&clients[0], "+OK\r\n");
}

/* OBJECT ENCODING is a rider. */
Test(batching, a_split_read_follows_an_earlier_request)
{
    ask(0, "OBJECT ENCODING @1\nEXISTS @0 @1\n", "$-1\r\n:0\r\n");
    cr_assert_eq(node_worker(&three, 0)->counters.lock_rounds, 0);
}

Test(batching, a_split_read_passes_no_write_that_waits_for_another_read)
{
    struct node_lock lock;

    node_lock(&three, &lock, keys[2]);
    node_client_play(&clients[0], "EXISTS @0 @2\n");
    node_turn_all(&three, 10);
    node_client_play(&clients[1], "SET @0 x\nEXISTS @0 @1\n");
    node_turn_all(&three, 10);
    node_unlock(&three, &lock);
    node_client_expect(&clients[1], "+OK\r\n:1\r\n");
}

Test(batching, a_key_does_not_expire_under_a_row_that_waits_for_another)
{
    struct node_lock lock;
    char other[16];

    ask(0, "SET @0 x PX 100000\n", "+OK\r\n");
    node_key(&three, 0, 1, other);
    node_lock(&three, &lock, other);
    node_client_format(&clients[1], "EXISTS %s %s\r\n", other, keys[0]);
    node_turn_all(&three, 10);
    for (uint16_t core = 0; core < 3; core++)
        gf_core_raise_clock(node_enter(&three, core)->core,
                            three.server.cores[core].wall_us + 200000000);
    node_turn_all(&three, 2);
    (void)gf_expiry_reclaim(node_enter(&three, 0));
    node_unlock(&three, &lock);
    node_client_expect(&clients[1], ":1\r\n");
    ask(1, "EXISTS @0\n", ":0\r\n");
}

/* What core 0 has written there would reach a core that has yet to run its part of the read. */
Test(batching, a_sleeping_core_is_not_taken_from_both_sides_of_a_set)
{
    struct gf_core *cores = three.server.cores;

    gf_visits_open(node_enter(&three, 2)->core);
    node_client_play(&clients[0], "MGET @0 @1\n");
    cr_assert(gf_core_take(node_enter(&three, 0)->core, &cores[2]));
    gf_core_give_back(&cores[0], &cores[2]);
    cr_assert_not(gf_core_take(node_enter(&three, 1)->core, &cores[2]));
    gf_visits_close(node_enter(&three, 2)->core);
}

/* Otherwise the key of core 1 would have expired, and that of core 0 not. */
Test(batching, all_parts_run_at_one_time)
{
    ask(0, "MSETEX 2 @0 x @1 x PX 5000\n", ":1\r\n");
    node_client_play(&clients[0], "EXISTS @0 @1\n");
    gf_clock_raise(gf_core_node_clock(&three.server.cores[0]), three.server.cores[0].now_ns,
                   three.server.cores[0].wall_us + 10000000);
    node_client_expect(&clients[0], ":2\r\n");
    ask(0, "EXISTS @0 @1\n", ":0\r\n");
}

/* A node of a cluster lowers a clock that was wrong. */
Test(batching, a_set_does_not_run_at_a_time_that_was_taken_back)
{
    struct gf_core *core = node_enter(&three, 0)->core;
    uint64_t right_us = core->wall_us;

    ask(0, "SET @1 x PX 1000000\n", "+OK\r\n");
    gf_core_raise_clock(node_enter(&three, 0)->core, right_us + UINT64_C(3600000000));
    gf_clock_lower(gf_core_node_clock(core), core->now_ns, right_us);
    node_turn_all(&three, 1);
    gf_multicast_forget_time(node_enter(&three, 0)->core);
    ask(0, "EXISTS @0 @1\n", ":1\r\n");
}

Test(batching, split_commands_neither_lock_nor_hold_their_pipeline)
{
    node_client_play(&clients[0], "MSET @0 a @1 b @2 c\nAPPEND @1 b\nMGET @2 @1\nDEL @0 @2 @0\n"
                                  "MSET @1 x @1 y\nGET @1\nEXISTS @0 @1 @2\n");
    cr_assert_eq(node_worker(&three, 0)->requests_live, 1);
    cr_assert_not(clients[0].conn->held);
    node_client_expect(&clients[0], "+OK\r\n:2\r\n*2\r\n$1\r\nc\r\n$2\r\nbb\r\n:2\r\n"
                                    "+OK\r\n$1\r\ny\r\n:1\r\n");
    cr_assert_eq(node_worker(&three, 0)->counters.lock_rounds, 0);
}

Test(batching, a_split_write_without_its_last_value_changes_nothing)
{
    ask(0, "SET @2 x\nMSET @0 a @1\nEXISTS @0 @1\n",
        "+OK\r\n-ERR wrong number of arguments for 'mset' command\r\n:0\r\n");
}

/* LPOP asks for slices, and so has not run when the parts behind it come. */
Test(batching, a_part_queues_behind_the_waiting_commands_of_its_key)
{
    ask(1, "CONFIG SET command-slice-elements 1\nRPUSH @1 a b c\n", "+OK\r\n:3\r\n");
    ask(0, "LPOP @1 2\nRPUSH @1 d\nDEL @0 @1\nEXISTS @1 @2\n",
        "*2\r\n$1\r\na\r\n$1\r\nb\r\n:2\r\n:1\r\n:0\r\n");
    cr_assert_eq(node_worker(&three, 0)->counters.lock_rounds, 0);
}

Test(batching, a_long_command_keeps_its_slices_before_a_split_write_of_its_key)
{
    ask(1, "CONFIG SET command-slice-elements 1\nSETBIT @1 1000000 1\n", "+OK\r\n:0\r\n");
    node_client_play(&clients[0], "BITCOUNT @1\nDEL @0 @1\n");
    node_turn(&three, 1);
    node_turn(&three, 1);
    cr_assert(gf_slices_anywhere(node_worker(&three, 1)));
    node_client_expect(&clients[0], ":1\r\n:1\r\n");
    cr_assert_eq(node_worker(&three, 0)->counters.lock_rounds, 0);
}

/* The data of the home core does not grow, so only the owner can notice the limit in time. */
Test(batching, a_write_to_one_other_core_obeys_maxmemory_there)
{
    ask(0, "CONFIG SET maxmemory 1gb\n", "+OK\r\n");
    node_client_play(&clients[0], "MSET @1 a @1 b\n");
    cr_assert_eq(node_worker(&three, 0)->requests_live, 1);
    cr_assert(gf_container(gf_list_peek_front(&clients[0].conn->requests), struct gf_request, link)
                  ->row.is_rider);
    node_client_expect(&clients[0], "+OK\r\n");
}

Test(batching, a_busy_core_holds_up_only_its_own_clients)
{
    struct node_client other;

    node_client_open(&other, &three, 0);
    node_turn_all(&three, 2);
    for (uint32_t set = 0; set < 100; set++) { /* more than core 2 may have */
        node_client_format(&other, "GET %s\r\n", keys[2]);
        node_client_play(&clients[0], "GET @1\n");
        node_turn(&three, 1);
        node_turn(&three, 0);
    }
    node_turn(&three, 0);
    node_client_read(&clients[0]);
    cr_assert_eq(clients[0].in_size, 100 * strlen("$-1\r\n"));
    node_client_expect_times(&other, "$-1\r\n", 100);
    node_client_close(&other);
}

Test(batching, long_replies_keep_their_places)
{
    static char line[7000], answer[20000];

    snprintf(line, sizeof(line), "SET @1 x%05999d\n", 0);
    ask(1, line, "+OK\r\n");
    snprintf(answer, sizeof(answer),
             ":1\r\n$6000\r\nx%05999d\r\n:2\r\n*2\r\n$1\r\n2\r\n$6000\r\nx%05999d\r\n:2\r\n", 0, 0);
    ask(0, "INCR @2\nGET @1\nINCR @2\nMGET @2 @1\nEXISTS @1 @2\n", answer);
}

Test(batching, a_command_that_cannot_join_waits_for_those_before_it)
{
    ask(0, "SET @1 a\nSELECT 1\nGET @1\nSELECT 0\nAPPEND @1 b\nRENAME @1 @2\nGET @2\n",
        "+OK\r\n+OK\r\n$-1\r\n+OK\r\n:2\r\n+OK\r\n$2\r\nab\r\n");
}

Test(batching, a_connection_with_too_much_under_way_is_not_read)
{
    for (uint32_t i = 0; i < 10; i++)
        node_client_send_gets(&clients[0], keys[1], 1000);
    for (uint32_t i = 0; i < 20; i++)
        node_turn(&three, 0);
    cr_assert_leq(clients[0].conn->batched_count, GF_CONN_REQUESTS_MAX);
    cr_assert_not(clients[0].conn->receiving);
    node_client_expect_times(&clients[0], "$-1\r\n", 10000);
}

Test(batching, maxmemory_clients_lets_few_commands_go_at_first)
{
    ask(0, "CONFIG SET maxmemory-clients 64mb\n", "+OK\r\n");
    node_client_send_gets(&clients[0], keys[1], 1000);
    node_turn(&three, 0);
    cr_assert_eq(clients[0].conn->batched_count, 16);
    node_client_expect_times(&clients[0], "$-1\r\n", 1000);
}

Test(batching, that_window_grows_with_each_key_of_a_split_read)
{
    ask(0, "CONFIG SET maxmemory-clients 64mb\n", "+OK\r\n");
    ask(0, "EXISTS @0 @1 @2 @0 @1 @2 @0 @1 @2 @0\n", ":0\r\n");
    cr_assert_geq(clients[0].conn->requests_max, 16 + 10);
}

/* The teardown finds whatever is left behind. */
Test(batching, the_commands_of_a_closed_connection_still_run)
{
    struct node_lock lock;

    ask(2, "SETRANGE @2 9000 x\n", ":9001\r\n");
    node_lock(&three, &lock, keys[1]);
    node_client_play(&clients[0], "INCR @1\nGET @2\nMGET @1 @2\n");
    (void)node_enter(&three, 0);
    gf_conn_close(clients[0].conn, false);
    node_turn_all(&three, 5);
    node_unlock(&three, &lock);
    ask(1, "GET @1\n", "$1\r\n1\r\n");
}

static const struct gf_command_stats *stats_of(uint16_t core, const char *name)
{
    struct gf_worker *worker = node_worker(&three, core);

    return gf_worker_stats_of(worker,
                              gf_registry_find(worker->plugins->registry, gf_bytes_of(name)));
}

/* The clock runs here. Core 1 has a short part of the MSET, and core 2 a long one of the MGET. */
Test(batching_time, the_time_of_a_part_counts_for_its_command, .fini = teardown, .timeout = 60)
{
    const struct gf_command_stats *mset, *mget;

    node_start(&three, 3, NULL);
    for (uint16_t core = 0; core < 3; core++)
        node_client_open(&clients[core], &three, core);
    node_client_play(&clients[0],
                     "MSET @0 a @1 b\nMGET @0 @2 @2 @2 @2 @2 @2 @2 @2 @2 @2 @2 @2 @2 @2 @2 @2"
                     " @2 @2 @2 @2 @2 @2 @2 @2 @2 @2 @2 @2 @2 @2 @2 @2 @2\n");
    node_turn_all(&three, 4);
    cr_assert_eq(node_worker(&three, 0)->counters.lock_rounds, 0);
    mset = stats_of(1, "mset");
    mget = stats_of(2, "mget");
    cr_assert(mset->calls == 0 && mset->duration_ns > 0);
    cr_assert(mget->calls == 0 && mget->duration_ns > 0);
    cr_assert_eq(stats_of(0, "mset")->calls, 1);
}
