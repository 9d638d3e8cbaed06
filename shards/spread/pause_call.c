/* See pause_call.h. */
#include "shards/spread/pause_call.h"

#include <string.h>

#include "shards/clients/conn.h"
#include "shards/placement/directory.h"
#include "shards/relay/resp.h"
#include "shards/spread/quiescence.h"
#include "shards/spread/round.h"
#include "shards/spread/state.h"
#include "shards/spread/wishes.h"
#include "shards/worker.h"

/* A silent node counts as busy until others have its partitions. */
static int64_t wave_run(struct gf_batch *batch)
{
    struct gf_worker *worker = batch->hold.worker;
    struct gf_quiescence wave = {0};
    struct gf_round_of_nodes round;

    gf_round_init(&round, batch);
    gf_round_add_all(&round, true);
    for (uint32_t i = 0; i < round.count; i++)
        gf_resp_put_request(gf_party_request(round.parties[i]), &GF_BYTES("@writes"), 1);
    (void)gf_round_await(&round, gf_directory_timeouts_ns(worker, GF_LEASE_TIMEOUTS));
    for (uint32_t i = 0; i < round.count; i++) {
        struct gf_party *party = round.parties[i];
        struct gf_bytes reply = gf_party_reply(party);

        if (gf_resp_is(reply, ':') && gf_resp_number(reply) != GF_QUIESCENCE_BUSY)
            wave.changes += (uint64_t)gf_resp_number(reply);
        else if (reply.size > 0 || gf_cluster_map_owned(&worker->directory->map, party->node) > 0)
            wave.is_busy = true;
    }
    gf_round_deinit(&round);
    return gf_quiescence_result(&wave);
}

static enum gf_message_id writes_await(struct gf_batch *batch)
{
    struct gf_worker *worker = batch->hold.worker;
    int64_t last = GF_QUIESCENCE_BUSY;

    while (worker->pause.until_ms != 0 && batch->job->conn->state <= GF_CONN_DRAINING) {
        int64_t result = wave_run(batch);

        if (gf_spread_is_down(worker))
            return GF_MSG_CLUSTER_DOWN;
        if (result == GF_QUIESCENCE_BUSY)
            gf_hold_yield(&batch->hold, GF_QUIESCENCE_REST_NS);
        else if (result == last)
            break;
        last = result;
    }
    return GF_MSG_NONE;
}

/* Sharing the same pause again could undo another client's UNPAUSE. */
static bool is_news(const struct gf_worker *worker, const char *status)
{
    return worker->pause.until_ms != 0 && strcmp(status, worker->settings.client_pause_status) != 0;
}

void gf_pause_call_share(struct gf_batch *batch, const struct gf_call *call)
{
    bool ends = gf_bytes_is(call->words[1], "UNPAUSE");
    enum gf_message_id error = GF_MSG_NONE;
    char status[GF_PAUSE_STATUS_MAX];
    struct gf_reply reply;

    if (ends)
        gf_pause_format_end(batch->hold.worker, status);
    else
        gf_pause_format(batch->hold.worker, status);
    if ((ends || is_news(batch->hold.worker, status)) &&
        !gf_wishes_set(batch, GF_BYTES(GF_PAUSE_OPTION), gf_bytes_of(status)))
        error = GF_MSG_NOT_SHARED;
    else if (!ends && !batch->job->transaction) /* the writes may need a transaction's keys */
        error = writes_await(batch);
    gf_reply_init_budgeted(&reply, call->reply, call->resp, call->budget);
    if (error == GF_MSG_NONE)
        gf_reply_ok(&reply);
    else
        gf_reply_error(&reply, error);
}
