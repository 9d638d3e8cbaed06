/* The end of a command over several cores, on its home core: commit, merge the answers, and
 * deliver them. See multi.h. */
#include "core/core.h"
#include "shards/base/stats/stats.h"
#include "shards/base/stats/timing.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/requests/merge.h"
#include "shards/execution/requests/multi.h"
#include "shards/execution/requests/multi_state.h"
#include "shards/execution/requests/request.h"
#include "shards/storage/log/cut.h"
#include "shards/worker.h"

/* ---- answering ----------------------------------------------------------------------------- */

static void member_merge(struct gf_worker *worker, const struct gf_member *member)
{
    struct gf_request *request = member->request;
    struct gf_chain *replies[GF_CORES_MAX];
    struct gf_merge_input input = {
        .kind = request->command->merge,
        .replies = replies,
        .replies_count = member->parts_count,
        .key_parts = member->key_parts,
        .keys_count = member->keys_count,
        .seed = gf_worker_seed(worker),
    };
    struct gf_reply reply;
    enum gf_message_id failure = GF_MSG_NONE;

    for (uint32_t i = 0; i < member->parts_count; i++) {
        const struct gf_part *part = &member->parts[i];

        replies[i] = &member->parts[i].reply;
        if (GF_UNLIKELY(part->changed.size > 0))
            worker->request_hooks->broadcast(worker, &member->parts[i].changed,
                                             request->caller.client);
        if (failure == GF_MSG_NONE)
            failure = part->failure;
        /* The slowest part: that is how long its client waited. */
        if (part->duration_ns > request->duration_ns)
            request->duration_ns = part->duration_ns;
    }
    gf_caller_reply(&request->caller, &reply, &request->reply);
    gf_merge(&reply, &input);
    gf_reply_end(&reply);
    request->state = GF_REQUEST_DONE;
    gf_timing_book(worker, request->command, request->duration_ns);
    if (reply.failed) {
        gf_worker_stats_of(worker, request->command)->failed++;
        gf_stats_count_error(worker, failure);
    }
}

/* Takes the requests from the multi, unless that was done earlier: it may be freed before they are
 * delivered. Returns the first, and the others follow by `together`. */
static struct gf_request *multi_finish(struct gf_worker *worker, struct gf_multi *multi)
{
    if (multi->finished)
        return NULL;
    multi->finished = true;
    for (struct gf_member *member = &multi->first; member; member = member->next) {
        if (member->request->state != GF_REQUEST_DONE)
            member_merge(worker, member);
        member->request->together = member->next ? member->next->request : NULL;
    }
    return multi->first.request;
}

static void requests_deliver(struct gf_worker *worker, struct gf_request *request)
{
    struct gf_conn *conn = request ? request->conn : NULL;

    for (struct gf_request *next; request; request = next) {
        next = request->together;
        gf_request_home(worker, request);
    }
    if (conn)
        gf_conn_release(conn);
}

/* ---- the end --------------------------------------------------------------------------------- */

static void committed(struct gf_txn *txn)
{
    gf_multi_end(txn->worker, gf_container(txn, struct gf_multi, txn));
}

static void committed_after_answer(struct gf_txn *txn)
{
    GF_ASSERT(txn->worker->durable.early_count > 0);
    txn->worker->durable.early_count--;
    committed(txn);
}

/* The client waits for the disks only with `sync`. Otherwise it is answered now: the keys stay
 * locked until the commit has reached them. */
void gf_multi_commit(struct gf_worker *worker, struct gf_multi *multi)
{
    struct gf_request *answered = NULL;
    bool is_early = multi->txn.terms.is_logged && !gf_epochs_are_on(worker); /* as in log/cut.h */

    /* The client of a stand-in is on another core, whose messages could overtake these. */
    if (!worker->durable.sync && !multi->first.request->waiter &&
        !(is_early && gf_cut_is_prepared(worker)) && gf_txn_try_enter_epoch(&multi->txn))
        answered = multi_finish(worker, multi);
    is_early &= answered != NULL;
    worker->durable.early_count += is_early;
    gf_txn_commit(&multi->txn, is_early ? committed_after_answer : committed);
    requests_deliver(worker, answered);
}

struct gf_staged_entry **gf_multi_staged(struct gf_multi *multi)
{
    return multi->txn.terms.is_logged ? &multi->txn.terms.joint.staged : NULL;
}

void gf_multi_end(struct gf_worker *worker, struct gf_multi *multi)
{
    struct gf_request *answered = multi_finish(worker, multi);

    gf_multi_free(worker, multi);
    requests_deliver(worker, answered);
}
