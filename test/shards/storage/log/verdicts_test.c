/* A new leader decides the joints that it finds in the logs of two cores. */
#include "shards/storage/log/verdicts.h"

#include <criterion/criterion.h>

#include "shards/storage/log/replay_joint.h"
#include "support/pair_fixture.h"

#define NUMBER (UINT64_C(1) << 50)
#define CORES 2
#define PARTITIONS 16

static struct node_client client;
static uint16_t partitions[CORES]; /* of near and far */

static void setup(void)
{
    node_start(&node, CORES, NULL);
    node_client_open(&client, &node, 0);
    for (uint16_t core = 0; core < CORES; core++) {
        struct gf_worker *worker = node_enter(&node, core);
        char *key = core == 0 ? near : far;

        gf_replay_init(&worker->replay, worker);
        node_key(&node, core, 0, key);
        partitions[core] = (uint16_t)gf_router_partition(&node.server.router, gf_bytes_of(key));
    }
}

static void teardown(void)
{
    for (uint16_t core = 0; core < CORES; core++)
        gf_replay_deinit(&node_enter(&node, core)->replay);
    node_client_close(&client);
    node_end(&node);
}

TestSuite(verdicts, .init = setup, .fini = teardown, .timeout = 60);

static void apply(uint16_t core, struct gf_buf *entry)
{
    struct gf_worker *worker = node_enter(&node, core);

    worker->layout.has_copies = true;
    cr_assert(gf_replay_entry(worker, partitions[core],
                              (struct gf_bytes){.data = entry->data, .size = entry->size}));
    worker->layout.has_copies = false;
    gf_buf_deinit(entry);
}

static void apply_part(uint16_t core, uint64_t number)
{
    const struct gf_bytes words[] = {GF_BYTES("INCR"), gf_bytes_of(core == 0 ? near : far)};
    struct gf_entry_joint joint = {
        .number = number, .partitions = partitions, .partitions_count = CORES};
    struct gf_entry_state state = {0};
    struct gf_buf inner = {0}, entry = {0};

    gf_entry_add_words(&inner, &state, &(struct gf_entry_seen){.now_ms = 1}, words, 2);
    joint.entry = (struct gf_bytes){.data = inner.data, .size = inner.size};
    gf_entry_add_joint(&entry, &state, &joint);
    apply(core, &entry);
    gf_buf_deinit(&inner);
}

static void apply_outcome(uint16_t core, enum gf_entry_result what, uint64_t number)
{
    struct gf_buf entry = {0};

    gf_entry_add_outcome(&entry, &(struct gf_entry_state){0}, what, number);
    apply(core, &entry);
}

/* The leader falls after the verdicts of so many cores are committed. */
static void decide(uint16_t cores_count)
{
    struct gf_verdicts *verdicts = gf_verdicts_create(CORES);
    struct gf_buf entries[PARTITIONS] = {0};

    for (uint16_t core = 0; core < CORES; core++)
        gf_verdicts_list(node_enter(&node, core), verdicts);
    for (uint16_t core = 0; core < CORES; core++)
        gf_verdicts_testify(node_enter(&node, core), verdicts);
    for (uint16_t core = 0; core < cores_count; core++) {
        gf_verdicts_write(node_enter(&node, core), verdicts, entries);
        if (entries[partitions[core]].size > 0)
            apply(core, &entries[partitions[core]]);
        cr_assert_not(gf_verdicts_are_needed(node_worker(&node, core)));
    }
    gf_verdicts_destroy(verdicts);
}

static void expect_one_has_counted(void)
{
    node_client_format(&client, "GET %s\r\nGET %s\r\n", near, far);
    node_client_expect_times(&client, "$1\r\n1\r\n", 2);
}

Test(verdicts, only_a_joint_with_all_its_parts_counts)
{
    apply_part(0, NUMBER + 1);
    apply_part(0, NUMBER);
    apply_part(1, NUMBER);
    apply_part(1, NUMBER - 1);
    decide(CORES);
    expect_one_has_counted();
}

Test(verdicts, the_next_leader_finishes_what_one_has_begun)
{
    apply_part(0, NUMBER);
    apply_part(1, NUMBER);
    decide(1);
    cr_assert(gf_verdicts_are_needed(node_worker(&node, 1)));
    decide(CORES);
    expect_one_has_counted();
}

Test(verdicts, a_part_that_is_stated_again_is_still_one_part)
{
    for (int i = 0; i < 2; i++) {
        apply_part(0, NUMBER);
        apply_part(1, NUMBER);
        apply_part(1, NUMBER + 1);
    }
    decide(CORES);
    expect_one_has_counted();
}

Test(verdicts, an_outcome_outlasts_any_number_of_later_ones)
{
    apply_part(0, NUMBER);
    apply_part(1, NUMBER);
    for (uint32_t i = 0; i <= 2 * GF_JOINTS_KEPT; i++)
        apply_outcome(0, GF_ENTRY_DONE, NUMBER + i);
    apply_outcome(0, GF_ENTRY_FORGET, NUMBER);
    decide(CORES);
    expect_one_has_counted();
}

Test(verdicts, lower_outcomes_and_those_of_other_leaders_are_forgotten)
{
    const struct gf_outcomes *outcomes =
        gf_replay_outcomes(&node_enter(&node, 0)->replay, partitions[0]);

    apply_outcome(0, GF_ENTRY_DONE, 2 * NUMBER);
    apply_outcome(0, GF_ENTRY_DONE, NUMBER + 1);
    apply_outcome(0, GF_ENTRY_DONE, NUMBER - 1);
    apply_outcome(0, GF_ENTRY_FORGET, NUMBER);
    cr_assert_eq(outcomes->count, 1);
    cr_assert_eq(outcomes->numbers[0], NUMBER + 1);
}

Test(verdicts, an_emptied_partition_has_no_parts)
{
    apply_part(0, NUMBER);
    gf_replay_joints_forget(node_enter(&node, 0), partitions[0]);
    cr_assert_not(gf_verdicts_are_needed(node_worker(&node, 0)));
}
