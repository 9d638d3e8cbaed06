/* Rounds, and the ways in which a transaction gets its keys. See txn.h. */
#include "shards/execution/txn/txn.h"

#include "core/assert.h"
#include "core/core.h"
#include "shards/base/partitions/message.h"
#include "shards/execution/txn/participant_parts.h"
#include "shards/execution/txn/txn_parts.h"
#include "shards/worker.h"

void gf_txn_enlist(struct gf_txn *txn, struct gf_participant *participant, uint16_t core)
{
    participant->outgoing.message =
        (struct gf_message){.home = txn->worker->core->id, .kind = GF_MESSAGE_PARTICIPANT};
    participant->outgoing.to = core;
    participant->terms = &txn->terms;
    participant->txn = txn;
}

struct gf_participant *gf_txn_participant(const struct gf_txn *txn, uint16_t core)
{
    if (core < txn->count && txn->participants[core].outgoing.to == core)
        return &txn->participants[core];
    for (uint32_t i = 0; i < txn->count; i++) {
        if (txn->participants[i].outgoing.to == core)
            return &txn->participants[i];
    }
    return NULL;
}

/* ---- rounds ---------------------------------------------------------------------------------- */

static void participant_send(struct gf_txn *txn, struct gf_participant *p)
{
    GF_ASSERT(!p->is_out);
    p->is_out = true;
    p->step = p->next;
    p->next = GF_STEP_NONE;
    p->verdict = GF_TXN_GO;
    p->sent_us = txn->worker->core->wall_us;
    txn->out_count++;
    if (!gf_participant_is_remote(p)) {
        gf_participant_arrive(txn->worker, p);
        return;
    }
    txn->has_travelled = true;
    /* TRY may use the ring's reserve: the others of its round hold keys out of order meanwhile. */
    p->outgoing.locks = p->step >= GF_STEP_LOCK && p->step <= GF_STEP_TAKE;
    p->outgoing.takes = p->step == GF_STEP_TAKE;
    gf_outbox_post(txn->worker, &p->outgoing);
}

static void round_count_back(struct gf_txn *txn)
{
    GF_ASSERT(txn->out_count > 0);
    if (--txn->out_count == 0)
        txn->then(txn);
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

void gf_txn_send(struct gf_txn *txn, gf_txn_done *then)
{
    GF_ASSERT(txn->out_count == 0);
    txn->then = then;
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

void gf_participant_home(struct gf_worker *worker, struct gf_participant *p)
{
    /* This turn may have begun before the owner's: what has expired there has expired here. */
    if (p->taken_us > worker->core->wall_us && gf_participant_holds(p))
        worker->core->wall_us = p->taken_us;
    if (p->verdict != GF_TXN_GO)
        p->txn->verdict = p->verdict;
    p->is_out = false;
    p->runs_at_once = false;
    round_count_back(p->txn);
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

void gf_txn_abort(struct gf_txn *txn, gf_txn_done *done)
{
    gf_txn_send_holders(txn, GF_STEP_ABORT, done);
}

/* ---- with all locks -------------------------------------------------------------------------- */

/* In ascending order, because a participant may wait for partitions that others have taken. */
static void take_next(struct gf_txn *txn)
{
    for (uint32_t i = 0; i < txn->count; i++) {
        struct gf_participant *p = &txn->participants[i];

        if (!p->has_taken &&
            (p->keys_locked > 0 || p->is_shared || (p->has_whole && txn->terms.names))) {
            p->next = GF_STEP_TAKE;
            gf_txn_send(txn, take_next);
            return;
        }
    }
    txn->done(txn);
}

void gf_txn_resume(struct gf_txn *txn, gf_txn_done *done)
{
    txn->done = done;
    take_next(txn);
}

static void all_locked(struct gf_txn *txn)
{
    if (txn->terms.lends) {
        take_next(txn);
        return;
    }
    for (uint32_t i = 0; i < txn->count; i++) {
        struct gf_participant *p = &txn->participants[i];

        if (p->taken_us / 1000 > txn->terms.since_ms)
            txn->terms.since_ms = p->taken_us / 1000;
        if (!p->has_run)
            p->next = GF_STEP_RUN;
    }
    gf_txn_send(txn, txn->done);
}

/* ---- locking --------------------------------------------------------------------------------- */

bool gf_txn_wants(const struct gf_txn *txn)
{
    for (uint32_t i = 0; i < txn->count; i++) {
        if (gf_participant_wants(&txn->participants[i]))
            return true;
    }
    return false;
}

bool gf_txn_try_here(struct gf_txn *txn)
{
    struct gf_participant *here = gf_txn_participant(txn, txn->worker->core->id);

    return !here || !gf_participant_wants(here) || gf_participant_try(txn->worker, here);
}

static void lock_next(struct gf_txn *txn)
{
    struct gf_participant *p = txn->participants;
    struct gf_participant *end = p + txn->count;
    uint64_t held = 0;

    if (txn->verdict != GF_TXN_GO) {
        gf_txn_abort(txn, txn->done);
        return;
    }
    for (; p < end && !gf_participant_wants(p); p++) {
        if (gf_participant_holds(p) && held != GF_LOCK_ANY_KEY)
            held |= gf_participant_filter(p, 0, p->keys_had);
    }
    if (p == end) {
        all_locked(txn);
        return;
    }
    p->runs_at_once = !txn->terms.lends && p + 1 == end;
    p->held_elsewhere = held;
    p->next = GF_STEP_LOCK;
    gf_txn_send(txn, lock_next);
}

/* Only locks below the first refusal are in order. Partitions are never held during a wait. */
static void all_tried(struct gf_txn *txn)
{
    bool must_go = txn->terms.lends && (!gf_txn_try_here(txn) || gf_txn_wants(txn));

    for (uint32_t i = 0; i < txn->count; i++) {
        struct gf_participant *p = &txn->participants[i];

        must_go |= gf_participant_wants(p);
        if (must_go && gf_participant_holds(p))
            p->next = GF_STEP_ABORT;
    }
    gf_txn_send(txn, lock_next);
}

/* Returns the only other core that is asked; NULL: there are more, or none. */
static struct gf_participant *others_ask(struct gf_txn *txn, bool asks_all)
{
    struct gf_participant *last = NULL;
    uint32_t count = 0;

    for (uint32_t i = 0; i < txn->count; i++) {
        struct gf_participant *p = &txn->participants[i];

        if (gf_participant_is_remote(p) && (asks_all || gf_participant_wants(p))) {
            p->next = GF_STEP_TRY;
            last = p;
            count++;
        }
    }
    return count == 1 ? last : NULL;
}

void gf_txn_try(struct gf_txn *txn, gf_txn_done *done)
{
    (void)others_ask(txn, false);
    gf_txn_round(txn, done);
}

/* This core's partitions are taken last: its other clients need not wait for the round. */
static bool may_ask_others(struct gf_txn *txn)
{
    const struct gf_participant *here = gf_txn_participant(txn, txn->worker->core->id);

    if (!txn->terms.lends)
        return gf_txn_try_here(txn);
    return !here || !gf_participant_wants(here) || gf_participant_is_free(txn->worker, here);
}

void gf_txn_lock(struct gf_txn *txn, gf_txn_done *done)
{
    struct gf_participant *only;

    txn->done = done;
    txn->verdict = GF_TXN_GO;
    for (uint32_t i = 0; i < txn->count; i++)
        txn->participants[i].has_run = false;
    if (!may_ask_others(txn)) {
        lock_next(txn);
        return;
    }
    only = others_ask(txn, txn->terms.is_wide);
    if (only && !txn->terms.lends && only == &txn->participants[txn->count - 1]) {
        only->next = GF_STEP_NONE; /* it is next in order anyway, so it may wait */
        lock_next(txn);
        return;
    }
    if (only)
        only->runs_at_once = !txn->terms.lends;
    gf_txn_send(txn, all_tried);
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
