/* The rounds of a transaction. See txn.h. */
#include "shards/execution/txn/txn.h"

#include "core/assert.h"
#include "core/core.h"
#include "core/multicast.h"
#include "shards/execution/txn/participant_parts.h"
#include "shards/execution/txn/txn_parts.h"
#include "shards/worker.h"

static void round_count_back(struct gf_txn *txn)
{
    GF_ASSERT(txn->out_count > 0);
    if (--txn->out_count == 0)
        txn->then(txn);
}

static void participant_home(struct gf_worker *worker, struct gf_message *message)
{
    struct gf_participant *p = gf_container(message, struct gf_participant, message);

    if (gf_participant_is_remote(p))
        gf_core_hurry(worker->core);
    /* This turn may have begun before the owner's: what has expired there has expired here. */
    if (p->taken_us > worker->core->wall_us && gf_participant_holds(p))
        worker->core->wall_us = p->taken_us;
    if (p->verdict != GF_TXN_GO)
        p->txn->verdict = p->verdict;
    p->is_out = false;
    p->is_in_set = false;
    round_count_back(p->txn);
}

static const struct gf_message_kind participant_kind = {
    .arrive = gf_participant_arrive, .home = participant_home, .may_visit = true};

void gf_txn_enlist(struct gf_txn *txn, struct gf_participant *participant, uint16_t core)
{
    participant->message = gf_message_of(txn->worker, &participant_kind, core);
    participant->terms = &txn->terms;
    participant->txn = txn;
}

/* ---- rounds of messages ---------------------------------------------------------------------- */

static void participant_leave(struct gf_txn *txn, struct gf_participant *p, bool is_in_set)
{
    GF_ASSERT(!p->is_out);
    p->is_out = true;
    p->is_in_set = is_in_set;
    p->step = p->next;
    p->next = GF_STEP_NONE;
    p->verdict = GF_TXN_GO;
    p->sent_us = txn->worker->core->wall_us;
    txn->out_count++;
    txn->has_travelled |= gf_participant_is_remote(p);
}

static void participant_send(struct gf_txn *txn, struct gf_participant *p)
{
    participant_leave(txn, p, false);
    gf_message_send(txn->worker, &p->message);
}

/* This core's participant is the last, because its step may run other requests. */
static void round_send(struct gf_txn *txn)
{
    struct gf_participant *here = NULL;

    txn->out_count++;
    for (uint32_t i = 0; i < txn->count; i++) {
        struct gf_participant *p = &txn->participants[i];

        if (p->next != GF_STEP_NONE && gf_participant_is_remote(p))
            participant_send(txn, p);
        else if (p->next != GF_STEP_NONE)
            here = p;
    }
    if (here)
        participant_send(txn, here);
    round_count_back(txn);
}

/* ---- rounds in a set ------------------------------------------------------------------------- */

bool gf_txn_must_catch_up(const struct gf_txn *txn)
{
    return !txn->terms.is_placed && !gf_multicast_has_caught_up(txn->worker->core);
}

/* Whoever may wait on several cores must be queued on all of them in one order. */
static bool round_needs_number(const struct gf_txn *txn)
{
    uint32_t count = 0;

    for (const struct gf_participant *p = txn->participants; p < txn->participants + txn->count;
         p++) {
        count += p->next == GF_STEP_LOCK || p->next == GF_STEP_TAKE;
        if (p->next >= GF_STEP_TRY && p->next < GF_STEP_TAKE && !gf_participant_is_remote(p) &&
            gf_txn_must_catch_up(txn))
            return true;
    }
    return count > 1;
}

static void round_post(struct gf_op *op, int result)
{
    struct gf_txn *txn = gf_container(op, struct gf_txn, set_op);

    (void)result; /* always GF_OK */
    op->done = round_post;
    if (!txn->worker->txn_hooks->post(txn->worker, txn->participants, txn->count))
        gf_core_defer(txn->worker->core, GF_PHASE_WORK, op);
}

static void round_number(struct gf_txn *txn)
{
    GF_ASSERT(txn->in_set_count == 0);
    for (struct gf_participant *p = txn->participants; p < txn->participants + txn->count; p++) {
        if (p->next == GF_STEP_NONE)
            continue;
        participant_leave(txn, p, true);
        txn->in_set_count++;
    }
    txn->out_count++; /* until round_placed */
    round_post(&txn->set_op, GF_OK);
}

/* While a LOCK waits for keys, their holder may need the partitions that the others have got. */
static void round_placed(struct gf_op *op, int result)
{
    struct gf_txn *txn = gf_container(op, struct gf_txn, set_op);
    struct gf_participant *end = txn->participants + txn->count;
    bool waits = false;

    (void)result; /* always GF_OK */
    for (const struct gf_participant *p = txn->participants; p < end; p++)
        waits |= p->is_out && p->step == GF_STEP_LOCK;
    for (struct gf_participant *p = txn->participants; waits && p < end; p++) {
        if (!p->is_out && p->has_taken)
            p->next = GF_STEP_PAUSE;
    }
    round_send(txn);
    round_count_back(txn);
}

void gf_participant_placed(struct gf_worker *worker, struct gf_participant *p, bool is_back)
{
    struct gf_txn *txn = p->txn;

    GF_ASSERT(txn->in_set_count > 0);
    gf_core_hurry(worker->core);
    if (is_back)
        participant_home(worker, &p->message);
    if (--txn->in_set_count > 0)
        return;
    txn->set_op.done = round_placed;
    gf_core_defer(worker->core, GF_PHASE_WORK, &txn->set_op);
}

/* ---- any round ------------------------------------------------------------------------------- */

void gf_txn_send(struct gf_txn *txn, gf_txn_done *then)
{
    GF_ASSERT(txn->out_count == 0);
    txn->then = then;
    if (round_needs_number(txn))
        round_number(txn);
    else
        round_send(txn);
}

void gf_txn_send_holders(struct gf_txn *txn, enum gf_txn_step step, gf_txn_done *then)
{
    for (uint32_t i = 0; i < txn->count; i++) {
        if (gf_participant_holds(&txn->participants[i]))
            txn->participants[i].next = step;
    }
    gf_txn_send(txn, then);
}

void gf_txn_round(struct gf_txn *txn, gf_txn_done *done)
{
    txn->verdict = GF_TXN_GO;
    gf_txn_send(txn, done);
}

void gf_txn_back_off(struct gf_txn *txn)
{
    for (uint32_t i = 0; i < txn->count; i++) {
        if (!txn->participants[i].is_out)
            txn->participants[i].next = GF_STEP_BACK_OFF;
    }
    round_send(txn);
}

void gf_txn_pause(struct gf_txn *txn, gf_txn_done *done)
{
    gf_txn_send_holders(txn, GF_STEP_PAUSE, done);
}

void gf_txn_offer(struct gf_txn *txn, gf_txn_done *done)
{
    gf_txn_send_holders(txn, GF_STEP_OFFER, done);
}

enum gf_message_id gf_txn_verdict_message(enum gf_txn_verdict verdict)
{
    GF_ASSERT(verdict != GF_TXN_GO);
    if (verdict == GF_TXN_DEADLOCK)
        return GF_MSG_SCRIPT_DEADLOCK;
    if (verdict == GF_TXN_DOWN || verdict == GF_TXN_LOST)
        return verdict == GF_TXN_DOWN ? GF_MSG_CLUSTER_DOWN : GF_MSG_NODE_LOST;
    if (verdict == GF_TXN_NO_MEMORY)
        return GF_MSG_OOM;
    if (verdict != GF_TXN_BUSY_SCRIPT && verdict != GF_TXN_BUSY_FUNCTION)
        return GF_MSG_SCRIPT_KILLED;
    return gf_claim_refusal_message(verdict == GF_TXN_BUSY_SCRIPT ? GF_CLAIM_BUSY_SCRIPT
                                                                  : GF_CLAIM_BUSY_FUNCTION);
}
