/* The end of a command over several cores, on its home core: merge the answers, get the changes
 * into the logs, and unlock. See multi.h. */
#include "core/assert.h"
#include "core/core.h"
#include "protocol/reply_budget.h"
#include "shards/clients/conn.h"
#include "shards/figures/stats.h"
#include "shards/figures/timing.h"
#include "shards/requests/joint_parts.h"
#include "shards/requests/merge.h"
#include "shards/requests/multi.h"
#include "shards/requests/multi_state.h"
#include "shards/requests/request.h"
#include "shards/worker.h"

#define NO_STEP (-1)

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
            worker->request_hooks->broadcast(worker, &member->parts[i].changed, request->client);
        if (failure == GF_MSG_NONE)
            failure = part->failure;
        /* The slowest part: that is how long its client waited. */
        if (part->duration_ns > request->duration_ns)
            request->duration_ns = part->duration_ns;
    }
    gf_reply_init_budgeted(&reply, &request->reply, request->resp, GF_BUDGET_CLIENT);
    gf_merge(&reply, &input);
    gf_reply_end(&reply);
    request->state = GF_REQUEST_DONE;
    gf_timing_book(worker, request->command, request->duration_ns);
    if (reply.failed) {
        gf_worker_stats_of(worker, request->command)->failed++;
        gf_stats_count_error(worker, failure);
    }
}

/* Who goes on when a multi has finished. The multi itself may be freed before they do. */
struct finish {
    struct gf_request *requests; /* that have their answers, linked by `together` */
    struct gf_list followers;
};

static void finish_init(struct finish *finish)
{
    finish->requests = NULL;
    gf_list_init(&finish->followers);
}

/* Takes the requests and the followers from the multi, unless that was done earlier. */
static void multi_finish(struct gf_worker *worker, struct gf_multi *multi, struct finish *finish)
{
    if (multi->finished)
        return;
    multi->finished = true;
    for (struct gf_member *member = &multi->first, *next; member; member = next) {
        next = gf_member_next(member);
        if (member->request->state != GF_REQUEST_DONE)
            member_merge(worker, member);
        member->request->together = next ? next->request : NULL;
    }
    finish->requests = multi->first.request;
    gf_convoy_resign(worker, multi, &finish->followers);
}

/* Answers the requests of one client, and releases its connection. Returns the next client's. */
static struct gf_request *client_answer(struct gf_worker *worker, struct gf_request *request)
{
    struct gf_conn *conn = request->conn;
    uint64_t client = request->client;

    while (request && request->client == client) {
        struct gf_request *next = request->together;

        gf_request_home(worker, request);
        request = next;
    }
    if (conn)
        gf_conn_release(conn);
    return request;
}

static void finish_deliver(struct gf_worker *worker, struct finish *finish)
{
    while (finish->requests)
        finish->requests = client_answer(worker, finish->requests);
    gf_convoy_resume(worker, &finish->followers);
}

/* ---- keeping, and giving back -------------------------------------------------------------- */

/* What a part does now; or NO_STEP. */
static int keep_step(const struct gf_worker *worker, const struct gf_multi *multi,
                     const struct gf_part *part)
{
    bool sync = worker->durable.sync;
    bool alone = multi->joint.number == 0 && !sync; /* nobody waits for a disk */

    switch (multi->keeping) {
    case GF_KEEPING_SEEN:
        return sync && !part->staged ? GF_PART_KEEP : NO_STEP;
    case GF_KEEPING_STAGED:
        if (alone)
            return NO_STEP;
        if (part->staged)
            return GF_PART_KEEP;
        return sync ? NO_STEP : GF_PART_UNLOCK;
    case GF_KEEPING_LOCKS:
        if (alone)
            return GF_PART_KEEP_UNLOCK;
        return sync || part->staged ? GF_PART_UNLOCK : NO_STEP;
    case GF_KEEPING_NOTHING:
        break;
    }
    GF_ASSERT(multi->keeping != GF_KEEPING_NOTHING);
    return NO_STEP;
}

/* Returns false: no part has anything to do now. */
static bool multi_send_keep(struct gf_worker *worker, struct gf_multi *multi)
{
    struct gf_part *part = multi->parts;

    multi->parts_out = 0;
    for (uint32_t i = 0; i < multi->parts_count; i++)
        multi->parts_out += keep_step(worker, multi, &multi->parts[i]) != NO_STEP;
    if (multi->parts_out == 0)
        return false;
    /* The last one home may go on with the multi, and free it: nothing of it is looked at then. */
    for (uint32_t left = multi->parts_out; left > 0; part++) {
        int step = keep_step(worker, multi, part);

        if (step != NO_STEP) {
            left--;
            gf_part_send(worker, part, (enum gf_part_step)step);
        }
    }
    return true;
}

void gf_multi_keep_next(struct gf_worker *worker, struct gf_multi *multi)
{
    do {
        if (multi->keeping == GF_KEEPING_LOCKS) {
            gf_multi_end(worker, multi);
            return;
        }
        if (++multi->keeping == GF_KEEPING_LOCKS)
            gf_embargo_lift(worker, &multi->joint.staged);
    } while (!multi_send_keep(worker, multi));
}

static void multi_entered(struct gf_worker *worker, struct gf_epoch_guest *guest)
{
    struct gf_multi *multi = gf_container(guest, struct gf_multi, guest);

    multi->joint.epoch = guest->epoch;
    gf_multi_keep_next(worker, multi);
}

/* Its staged entries are written in one epoch; that may have to be the next one. */
static void multi_keep_begin(struct gf_worker *worker, struct gf_multi *multi)
{
    bool tied = multi->joint.cores_count > 1 && gf_epochs_are_on(worker);

    multi->guest.go = multi_entered;
    if (!tied)
        gf_multi_keep_next(worker, multi);
    else if (gf_epoch_enter(worker, &multi->guest))
        multi_entered(worker, &multi->guest);
}

/* The client waits for the disks only with `sync`. Otherwise it is answered now: its next command
 * reaches every core after these messages. */
void gf_multi_keep(struct gf_worker *worker, struct gf_multi *multi)
{
    /* The client of a stand-in is on another core, whose messages could overtake these. */
    bool answers = !worker->durable.sync && !multi->first.request->waiter;
    struct finish finish;

    finish_init(&finish);
    if (answers)
        multi_finish(worker, multi, &finish);
    gf_joint_deal(worker, &multi->joint, multi->parts, multi->parts_count);
    multi->keeping = GF_KEEPING_NOTHING;
    multi_keep_begin(worker, multi);
    finish_deliver(worker, &finish);
}

struct gf_staged_entry **gf_multi_staged(struct gf_multi *multi)
{
    return multi->kept ? &multi->joint.staged : NULL;
}

void gf_multi_end(struct gf_worker *worker, struct gf_multi *multi)
{
    struct finish finish;

    finish_init(&finish);
    multi_finish(worker, multi, &finish);
    if (multi->joint.epoch != 0)
        gf_epoch_leave(worker);
    for (uint32_t i = 0; i < multi->parts_count; i++)
        gf_staged_entries_free(multi->parts[i].staged);
    gf_joint_deinit(&multi->joint);
    gf_multi_free(worker, multi);
    finish_deliver(worker, &finish);
}

void gf_multi_refuse(struct gf_worker *worker, struct gf_multi *multi, enum gf_claim_refusal why)
{
    for (struct gf_member *member = &multi->first; member; member = member->next)
        gf_request_refuse(worker, member->request, gf_claim_refusal_message(why));
    gf_multi_end(worker, multi);
}
