/* Asks for outcomes, and keeps them for those who ask. See doubt.h. */
#include "shards/cluster/routing/doubt.h"

#include "core/alloc.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/routing/participant.h"
#include "shards/cluster/routing/round.h"
#include "shards/cluster/routing/state.h"
#include "shards/cluster/transport/resp.h"
#include "shards/cluster/transport/served.h"
#include "shards/worker.h"

#define ASKING_TIMEOUTS 2u /* for which the participant keeps its locks */
#define ASK_AGAIN_PART 10u /* of an election timeout */

struct outcome {
    struct gf_link link; /* gf_spread.outcomes */
    uint64_t id;
    uint64_t since_ns;
};

static void outcome_keep(struct gf_worker *worker, uint64_t id)
{
    struct outcome *outcome = gf_alloc(GF_MEMORY_OTHER, sizeof(*outcome));

    *outcome = (struct outcome){.id = id, .since_ns = worker->core->now_ns};
    gf_list_push_back(&worker->spread->outcomes, &outcome->link);
}

void gf_doubt_leave(struct gf_remote *remote)
{
    if (remote->committed != 0)
        outcome_keep(remote->worker, remote->committed);
    remote->committed = 0;
}

void gf_doubt_forget(struct gf_worker *worker, uint64_t before_ns)
{
    struct gf_link *link;

    while ((link = gf_list_peek_front(&worker->spread->outcomes)) &&
           gf_container(link, struct outcome, link)->since_ns < before_ns) {
        gf_list_remove(link);
        gf_free(GF_MEMORY_OTHER, gf_container(link, struct outcome, link));
    }
}

/* ---- asking ---------------------------------------------------------------------------------- */

static enum gf_outcome nodes_ask(struct gf_batch *batch, uint64_t id, uint64_t coordinator,
                                 uint64_t patience_ns)
{
    const struct gf_directory *directory = batch->hold.worker->directory;
    enum gf_outcome outcome = GF_OUTCOME_ABORTED;
    struct gf_round_of_nodes round;

    gf_round_init(&round, batch);
    for (uint16_t node = 0; node < directory->map.nodes_count; node++) {
        if (directory->map.nodes[node].life != 0 &&
            directory->map.nodes[node].life != coordinator && node != directory->self)
            (void)gf_round_add(&round, node);
    }
    gf_round_ask(&round, GF_WORDS(GF_BYTES("@ask"), GF_WORD_OF(id)), patience_ns);
    for (uint32_t i = 0; i < round.count && outcome != GF_OUTCOME_COMMITTED; i++) {
        struct gf_bytes reply = gf_party_reply(round.parties[i]);

        if (!gf_resp_is(reply, ':'))
            outcome = GF_OUTCOME_UNKNOWN;
        else if (gf_resp_number(reply) == 1)
            outcome = GF_OUTCOME_COMMITTED;
    }
    gf_round_deinit(&round);
    return outcome;
}

enum gf_outcome gf_doubt_resolve(struct gf_batch *batch, uint64_t id, uint64_t coordinator)
{
    struct gf_worker *worker = batch->hold.worker;
    uint64_t timeout_ns = gf_directory_timeouts_ns(worker, 1);
    uint64_t end_ns = worker->core->now_ns + ASKING_TIMEOUTS * timeout_ns;
    enum gf_outcome outcome = nodes_ask(batch, id, coordinator, timeout_ns);

    while (outcome == GF_OUTCOME_UNKNOWN && worker->core->now_ns < end_ns &&
           worker->shutdown.since_ms == 0) {
        gf_hold_yield(&batch->hold, timeout_ns / ASK_AGAIN_PART);
        outcome = nodes_ask(batch, id, coordinator, timeout_ns);
    }
    if (outcome == GF_OUTCOME_COMMITTED)
        outcome_keep(worker, id);
    return outcome;
}

/* ---- answering ------------------------------------------------------------------------------- */

static bool is_committed_here(const struct gf_spread *spread, uint64_t id)
{
    for (struct gf_link *link = gf_list_peek_front(&spread->remotes); link;
         link = gf_list_next(&spread->remotes, link)) {
        if (gf_container(link, struct gf_remote, link)->committed == id)
            return true;
    }
    for (struct gf_link *link = gf_list_peek_front(&spread->outcomes); link;
         link = gf_list_next(&spread->outcomes, link)) {
        if (gf_container(link, struct outcome, link)->id == id)
            return true;
    }
    return false;
}

static int64_t question_on_core(struct gf_worker *worker, uint64_t id)
{
    gf_node_participants_fence(worker, id);
    return is_committed_here(worker->spread, id) ? -1 : 0;
}

void gf_doubt_answer(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    static const struct gf_poll_kind kind = {.look = question_on_core, .base = 0, .vetoed = 1};
    uint64_t id;

    if (count != 2 || !gf_bytes_parse_u64(words[1], &id) || id == 0)
        gf_served_refuse(conn);
    else
        gf_spread_poll(conn, &kind, id);
}
