/* Words the requests, and repeats them until they are done. See admin_request.h. */
#include "shards/cluster/routing/admin_request.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/alloc.h"
#include "core/text.h"
#include "shards/base/placement/directory.h"
#include "shards/base/settings/rope.h"
#include "shards/cluster/ownership/registrar.h"
#include "shards/cluster/peers/identity.h"
#include "shards/cluster/routing/round.h"
#include "shards/cluster/routing/state.h"
#include "shards/cluster/transport/resp.h"
#include "shards/cluster/transport/served.h"
#include "shards/execution/requests/words.h"
#include "shards/server.h"
#include "shards/storage/log/fanout.h"
#include "shards/worker.h"

#define AGAIN_NS 2000000u

/* ---- asking ---------------------------------------------------------------------------------- */

static enum gf_wish_result request_ask(struct gf_batch *batch, struct gf_wish *wish)
{
    struct gf_worker *worker = batch->hold.worker;
    const struct gf_cluster_map *map = &worker->directory->map;
    struct gf_round_of_nodes round;
    struct gf_party *party;
    struct gf_bytes rest;
    int64_t result;

    gf_round_init(&round, batch);
    party = gf_round_add(&round, gf_cluster_map_find_life(map, map->leader_life));
    gf_round_ask(&round,
                 GF_WORDS(GF_BYTES("@wish"), GF_WORD_OF(wish->kind), wish->subject, wish->request,
                          GF_WORD_OF(wish->term), GF_WORD_OF(wish->version),
                          GF_WORD_OF(wish->known_version)),
                 gf_directory_timeouts_ns(worker, 2));
    rest = gf_resp_body(gf_party_reply(party));
    result = gf_resp_number(gf_resp_next(&rest));
    if (rest.size > 0) {
        wish->term = (uint64_t)gf_resp_number(gf_resp_next(&rest));
        wish->version = (uint64_t)gf_resp_number(gf_resp_next(&rest));
    }
    gf_round_deinit(&round);
    return result > 0 && result <= GF_WISH_MISFIT ? (enum gf_wish_result)result : GF_WISH_WAITS;
}

static enum gf_wish_result request_send(struct gf_batch *batch, struct gf_wish wish)
{
    struct gf_worker *worker = batch->hold.worker;
    uint64_t since_ns = worker->core->now_ns;
    enum gf_wish_result result;

    while ((result = request_ask(batch, &wish)) == GF_WISH_WAITS &&
           !gf_directory_is_overdue(worker, since_ns) && !gf_spread_is_down(worker))
        gf_hold_yield(&batch->hold, AGAIN_NS);
    return result;
}

/* A list goes as a whole only if the leader cannot take its patch. */
static enum gf_wish_result proposal_send(struct gf_batch *batch, const struct gf_proposal *proposal,
                                         uint64_t known_version)
{
    struct gf_wish wish = {.kind = GF_WISH_PATCH,
                           .subject = gf_buf_bytes(&proposal->subject),
                           .request = gf_buf_bytes(&proposal->patch),
                           .known_version = known_version};
    enum gf_wish_result result = GF_WISH_MISFIT;
    struct gf_buf whole = {0};

    if (proposal->list && gf_view_has_version(&batch->hold.worker->view, 4))
        result = request_send(batch, wish);
    if (result != GF_WISH_MISFIT)
        return result;
    if (proposal->list)
        gf_resp_add_request(&whole, GF_WORDS(GF_BYTES("CONFIG"), GF_BYTES("SET"), proposal->option,
                                             gf_rope_flatten(proposal->list)));
    wish.kind = GF_WISH_SHARE;
    wish.request = gf_buf_bytes(proposal->list ? &whole : &proposal->request);
    result = request_send(batch, wish);
    gf_buf_deinit(&whole);
    return result;
}

enum gf_message_id gf_admin_request_propose(struct gf_batch *batch,
                                            const struct gf_proposal *proposal,
                                            uint64_t known_version)
{
    bool is_edit = proposal->kind == GF_PROPOSAL_EDIT;
    enum gf_wish_result result;

    GF_ASSERT(is_edit || proposal->kind == GF_PROPOSAL_APPLIED);
    result = proposal_send(batch, proposal, is_edit ? known_version : 0);
    if (result == GF_WISH_DONE)
        return GF_MSG_NONE;
    if (result == GF_WISH_TOO_LARGE)
        return is_edit ? GF_MSG_USERS_NO_ROOM : GF_MSG_SHARED_TOO_LARGE;
    return is_edit || result == GF_WISH_OVERTAKEN ? GF_MSG_USERS_IN_DOUBT : GF_MSG_NOT_SHARED;
}

/* CLUSTER DRAIN [name] [CANCEL]
 * CLUSTER MOVE partition name|RELEASE
 * CLUSTER RECOVER ACCEPT-DATA-LOSS [PARTITION number] */
static struct gf_wish wish_of(const struct gf_worker *worker, const struct gf_call *call)
{
    struct gf_wish wish = {
        .kind = GF_WISH_RECOVER, .subject = GF_BYTES(""), .request = GF_BYTES("")};
    const struct gf_bytes *words = call->words;
    uint32_t count = call->words_count;

    if (gf_bytes_is(words[1], "DRAIN")) {
        bool cancels = count > 2 && gf_bytes_is(words[count - 1], "CANCEL");

        wish.kind = cancels ? GF_WISH_UNDRAIN : GF_WISH_DRAIN;
        wish.subject =
            count > 2u + cancels ? words[2] : gf_bytes_of(worker->server->identity->self.text);
    } else if (gf_bytes_is(words[1], "MOVE")) {
        wish.kind = gf_bytes_is(words[3], "RELEASE") ? GF_WISH_RELEASE : GF_WISH_MOVE;
        wish.subject = words[2];
        wish.request = words[3];
    } else if (count == 5) {
        wish.subject = words[4];
    }
    return wish;
}

void gf_admin_request_send(struct gf_batch *batch, const struct gf_call *call,
                           struct gf_bytes reply)
{
    static const struct {
        enum gf_message_id error;
        const char *why;
    } refusals[] = {
        [GF_WISH_WAITS] = {.error = GF_MSG_CLUSTER_DOWN},
        [GF_WISH_TOO_LARGE] = {.error = GF_MSG_SHARED_TOO_LARGE},
        [GF_WISH_NO_NODE] = {.error = GF_MSG_DRAIN_NO_NODE},
        [GF_WISH_NO_ROOM] = {.error = GF_MSG_DRAIN_NO_ROOM},
        [GF_WISH_NO_DISK] = {.error = GF_MSG_DRAIN_NO_DISK},
        [GF_WISH_FEW_NODES] =
            {.why = "fewer nodes than cluster-copies would be left; add a node first"},
        [GF_WISH_NOT_LOST] = {.why = "the majority is there, so there is nothing to recover"},
        [GF_WISH_OVERTAKEN] = {.error = GF_MSG_USERS_IN_DOUBT},
        [GF_WISH_LAST_NODE] = {.error = GF_MSG_DRAIN_LAST_NODE},
        [GF_WISH_UNFIT] = {.why = "that node is down, drained, stopping or not ready"},
        [GF_WISH_NO_FIT] = {.why = "that node has no room for the partition"},
        [GF_WISH_NO_MAJORITY] = {.why = "the partition has no majority"},
        [GF_WISH_TOO_OLD] = {.error = GF_MSG_CLUSTER_VERSION},
        [GF_WISH_MISFIT] = {.error = GF_MSG_USERS_IN_DOUBT},
    };
    enum gf_wish_result result = request_send(batch, wish_of(batch->hold.worker, call));
    struct gf_reply to;

    if (result == GF_WISH_DONE) {
        gf_call_reply_with(call, reply);
        return;
    }
    gf_reply_init(&to, call->reply, call->caller.resp);
    if (refusals[result].why)
        gf_reply_error_explain(&to, GF_MSG_OFFICE_FAILED, call->command->name,
                               refusals[result].why);
    else
        gf_reply_error(&to, refusals[result].error);
}

/* ---- answering ------------------------------------------------------------------------------- */

struct arrival {
    struct gf_fanout fanout;
    struct gf_conn *conn;   /* pinned */
    struct gf_bytes *words; /* owned */
    struct gf_wish wish;
    enum gf_wish_result result;
};

static void arrival_on_core(struct gf_worker *worker, struct gf_fanout *fanout)
{
    struct arrival *arrival = gf_container(fanout, struct arrival, fanout);

    if (worker->core->id == 0)
        arrival->result = gf_registrar_wish(worker, &arrival->wish);
}

static void arrival_done(struct gf_worker *worker, struct gf_fanout *fanout)
{
    struct arrival *arrival = gf_container(fanout, struct arrival, fanout);
    char text[3 * GF_I64_TEXT_MAX + 16];

    (void)worker;
    snprintf(text, sizeof(text), "*3\r\n:%d\r\n:%" PRIu64 "\r\n:%" PRIu64 "\r\n", arrival->result,
             arrival->wish.term, arrival->wish.version);
    gf_served_answer(arrival->conn, gf_bytes_of(text));
    gf_free(GF_MEMORY_BUFFERS, arrival->words);
    gf_free(GF_MEMORY_OTHER, arrival);
}

void gf_admin_request_receive(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    struct gf_wish wish;
    struct arrival *arrival;
    uint64_t kind;

    if (count != 7 || !gf_bytes_parse_u64(words[1], &kind) || kind > GF_WISH_PATCH ||
        !gf_bytes_parse_u64(words[4], &wish.term) || !gf_bytes_parse_u64(words[5], &wish.version) ||
        !gf_bytes_parse_u64(words[6], &wish.known_version)) {
        gf_served_refuse(conn);
        return;
    }
    arrival = gf_alloc(GF_MEMORY_OTHER, sizeof(*arrival));
    *arrival = (struct arrival){.fanout = {.on_core = arrival_on_core, .done = arrival_done},
                                .conn = conn,
                                .words = gf_words_copy(words, count)};
    wish.kind = kind;
    wish.subject = arrival->words[2];
    wish.request = arrival->words[3];
    arrival->wish = wish;
    gf_served_defer(conn);
    gf_fanout_start(conn->worker, &arrival->fanout);
}
