/* Asks the nodes for their keys. See walk.h. */
#include "shards/cluster/routing/walk.h"

#include "core/alloc.h"
#include "modules/arguments/scan.h"
#include "shards/base/placement/directory.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/routing/calls.h"
#include "shards/cluster/routing/coordinator.h"
#include "shards/cluster/transport/resp.h"
#include "shards/server.h"
#include "shards/worker.h"

#define COUNT_DEFAULT 10u

bool gf_walk_partition_of(const struct gf_worker *worker, struct gf_bytes cursor,
                          uint32_t *ret_partition)
{
    const struct gf_router *router = &worker->server->router;
    uint64_t number;

    if (!gf_scan_cursor_parse(cursor, &number) ||
        gf_scan_cursor_place(number) >= router->partitions_count)
        return false;
    *ret_partition = router->order[gf_scan_cursor_place(number)];
    return true;
}

static enum gf_txn_verdict round_end(struct gf_round_of_nodes *round, struct gf_job *job,
                                     bool is_done)
{
    enum gf_txn_verdict verdict = is_done ? GF_TXN_GO : gf_round_failure(round, job);

    gf_round_deinit(round);
    return verdict;
}

/* A node may take a partition in while KEYS waits there. Its old owner has named those keys. */
static void newcomers_drop(struct gf_party *party, const struct gf_cluster_map *map)
{
    const struct gf_router *router = &party->round->hold->worker->server->router;
    struct gf_bytes rest = gf_resp_body(gf_buf_bytes(&party->replies));
    struct gf_chain reply = {0}, keys = {0};
    uint64_t count = 0;

    if (!gf_resp_is(gf_buf_bytes(&party->replies), '*'))
        return;
    for (struct gf_bytes key; (key = gf_resp_next(&rest)).size > 0;) {
        if (map->partitions[gf_router_partition(router, gf_resp_body(key))].owner != party->node)
            continue;
        gf_chain_append(&keys, key);
        count++;
    }
    gf_resp_put_header(&reply, '*', count);
    gf_chain_splice(&reply, &keys);
    party->replies.size = 0;
    gf_buf_take_chain(&party->replies, &reply);
}

/* A count may include such a partition. So it asks again: a node with a newer map bounces. */
static enum gf_txn_verdict count_run(struct gf_batch *batch, const struct gf_call *call)
{
    struct gf_round_of_nodes round;
    struct gf_call first = *call;
    struct gf_chain sum = {0};
    bool is_done;

    first.reply = &sum;
    gf_round_init(&round, batch);
    gf_round_add_all(&round, true);
    gf_round_ask(&round, call->words, call->words_count, 0);
    is_done = gf_calls_merge(&round, &first, NULL, 0);
    if (is_done)
        gf_round_ask(&round, call->words, call->words_count, 0);
    for (uint32_t i = 0; i < round.count && is_done; i++) {
        struct gf_bytes reply = gf_party_reply(round.parties[i]);

        is_done = reply.size > 0 && !gf_resp_is(reply, GF_RESP_BOUNCE);
    }
    if (is_done)
        gf_chain_splice(call->reply, &sum);
    gf_chain_clear(&sum);
    return round_end(&round, batch->job, is_done);
}

static enum gf_txn_verdict gather(struct gf_batch *batch, const struct gf_call *call)
{
    struct gf_cluster_map map = {0};
    struct gf_round_of_nodes round;

    if (gf_bytes_is(call->words[0], "KEYS"))
        gf_cluster_map_copy(&map, &batch->hold.worker->directory->map);
    gf_round_init(&round, batch);
    gf_round_add_all(&round, true);
    gf_round_ask(&round, call->words, call->words_count, 0);
    for (uint32_t i = 0; i < round.count && map.partitions; i++)
        newcomers_drop(round.parties[i], &map);
    gf_cluster_map_deinit(&map);
    return round_end(&round, batch->job, gf_calls_merge(&round, call, NULL, 0));
}

/* ---- SCAN ------------------------------------------------------------------------------------ */

struct scan {
    const struct gf_call *call;
    struct gf_bytes *words; /* with the cursor of the next stop; owned */
    char cursor[GF_I64_TEXT_MAX];
    struct gf_chain keys;
    uint64_t keys_count;
    bool goes_on;
    bool has_answered;
};

static uint64_t count_of(const struct gf_call *call)
{
    uint64_t count = COUNT_DEFAULT;

    for (uint32_t i = 2; i + 1 < call->words_count; i += 2) {
        if (gf_bytes_is(call->words[i], "COUNT"))
            (void)gf_bytes_parse_u64(call->words[i + 1], &count);
    }
    return count;
}

/* A stop that ends within a partition has looked at as many keys as it may. */
static void stop_take(struct scan *scan, struct gf_bytes reply)
{
    struct gf_bytes rest = gf_resp_body(reply);
    struct gf_bytes cursor = gf_resp_next_text(&rest);
    uint64_t number;

    scan->has_answered =
        !gf_resp_is(reply, '*') || !gf_resp_is(rest, '*') || !gf_bytes_parse_u64(cursor, &number);
    scan->goes_on = false;
    if (scan->has_answered) {
        gf_call_reply_with(scan->call, reply);
        return;
    }
    scan->words[1] = (struct gf_bytes){scan->cursor, gf_u64_format(scan->cursor, number)};
    scan->keys_count += gf_resp_count(rest);
    gf_chain_append(&scan->keys, gf_resp_body(rest));
    scan->goes_on = number != 0 && gf_scan_cursor_position(number) == 0 &&
                    scan->keys_count < count_of(scan->call);
}

static enum gf_txn_verdict stop_run(struct gf_batch *batch, struct scan *scan)
{
    struct gf_worker *worker = batch->hold.worker;
    struct gf_round_of_nodes round;
    struct gf_party *party;
    struct gf_bytes reply;
    uint32_t partition = 0;
    bool is_done;

    (void)gf_walk_partition_of(worker, scan->words[1], &partition);
    gf_round_init(&round, batch);
    party = gf_round_add(&round, worker->directory->map.partitions[partition].owner);
    gf_round_ask(&round, scan->words, scan->call->words_count, 0);
    reply = gf_party_reply(party);
    is_done = reply.size > 0 && !gf_resp_is(reply, GF_RESP_BOUNCE);
    if (is_done)
        stop_take(scan, reply);
    return round_end(&round, batch->job, is_done);
}

/* If a later stop cannot run now, the client gets the cursor in front of it. */
static enum gf_txn_verdict scan_run(struct gf_batch *batch, const struct gf_call *call)
{
    size_t size = call->words_count * sizeof(*call->words);
    struct scan scan = {.call = call,
                        .words = memcpy(gf_alloc(GF_MEMORY_OTHER, size), call->words, size)};
    enum gf_txn_verdict verdict = stop_run(batch, &scan);

    while (scan.goes_on && stop_run(batch, &scan) == GF_TXN_GO)
        continue;
    if (verdict == GF_TXN_GO && !scan.has_answered) {
        gf_resp_put_header(call->reply, '*', 2);
        gf_resp_put_word(call->reply, scan.words[1]);
        gf_resp_put_header(call->reply, '*', scan.keys_count);
        gf_chain_splice(call->reply, &scan.keys);
    }
    gf_chain_clear(&scan.keys);
    gf_free(GF_MEMORY_OTHER, scan.words);
    return verdict;
}

enum gf_txn_verdict gf_walk_run(struct gf_batch *batch, struct gf_job *job)
{
    struct gf_call call = gf_job_call(job);

    if (call.command->flags & GF_CURSOR)
        return scan_run(batch, &call);
    return gf_bytes_is(call.words[0], "DBSIZE") ? count_run(batch, &call) : gather(batch, &call);
}

enum gf_txn_verdict gf_walk_read_alone(struct gf_batch *batch, struct gf_call *call)
{
    if (call->command->flags & GF_ALL_KEYS)
        return gather(batch, call);
    gf_coordinator_begin(batch, false)->only_reads = true;
    return gf_coordinator_end(batch, gf_call_on_keys(batch, call));
}
