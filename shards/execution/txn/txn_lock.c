/* The ways in which a transaction gets its keys and their partitions. See txn.h. */
#include "core/core.h"
#include "shards/execution/txn/participant_parts.h"
#include "shards/execution/txn/txn_parts.h"
#include "shards/server.h"
#include "shards/worker.h"

static struct gf_participant *end_of(const struct gf_txn *txn)
{
    return txn->participants + txn->count;
}

/* ---- intents --------------------------------------------------------------------------------- */

void gf_txn_announce(struct gf_txn *txn, uint64_t hash)
{
    gf_intents_add(&txn->worker->server->intents, &txn->intent, hash);
}

void gf_txn_announce_all(struct gf_txn *txn)
{
    gf_intents_add_all(&txn->worker->server->intents, &txn->intent);
}

void gf_txn_announce_keys(struct gf_txn *txn)
{
    txn->terms.is_placed = false;
    if (txn->terms.is_whole)
        gf_txn_announce_all(txn);
    for (const struct gf_participant *p = txn->participants; p < end_of(txn); p++) {
        for (uint32_t i = 0; i < p->keys_count; i++)
            gf_txn_announce(txn, p->hashes[i]);
    }
}

bool gf_txn_meets_intents(const struct gf_txn *txn)
{
    const struct gf_intents *intents = &txn->worker->server->intents;

    if (!gf_intents_exist(intents))
        return false;
    for (const struct gf_participant *p = txn->participants; p < end_of(txn); p++) {
        if (p->keys_count > 0 && gf_intents_meet(intents, p->hashes, p->keys_count))
            return true;
    }
    return txn->terms.is_whole;
}

/* ---- partitions ------------------------------------------------------------------------------ */

static bool lacks_partitions(const struct gf_participant *p)
{
    return !p->has_taken &&
           (p->keys_locked > 0 || p->is_shared || (p->has_whole && p->terms->names));
}

static void partitions_take(struct gf_txn *txn)
{
    for (struct gf_participant *p = txn->participants; p < end_of(txn); p++) {
        if (lacks_partitions(p))
            p->next = GF_STEP_TAKE;
    }
    gf_txn_send(txn, txn->done);
}

void gf_txn_resume(struct gf_txn *txn, gf_txn_done *done)
{
    txn->done = done;
    partitions_take(txn);
}

/* ---- the first keys -------------------------------------------------------------------------- */

/* It does not wait for some partitions while it has others. */
static void locked(struct gf_txn *txn)
{
    bool lacks_some = false;

    if (txn->verdict != GF_TXN_GO) {
        gf_txn_send_holders(txn, GF_STEP_COMMIT, txn->done); /* of nothing: they let go */
        return;
    }
    for (const struct gf_participant *p = txn->participants; p < end_of(txn); p++) {
        lacks_some |= lacks_partitions(p);
        if (txn->terms.is_placed && gf_participant_holds(p)) {
            txn->placed_us = p->placed_us;
            txn->terms.moment = p->moment;
        }
    }
    for (struct gf_participant *p = txn->participants; lacks_some && p < end_of(txn); p++) {
        if (p->has_taken)
            p->next = GF_STEP_PAUSE;
    }
    gf_txn_send(txn, partitions_take);
}

/* Each participant gets the filters of those before it, and then of those behind it. */
static void filters_deal(struct gf_txn *txn)
{
    uint64_t before = 0, behind = 0;

    for (uint32_t i = 0; i < txn->count; i++) {
        struct gf_participant *first = &txn->participants[i];
        struct gf_participant *last = end_of(txn) - 1 - i;

        first->held_elsewhere |= before;
        last->held_elsewhere |= behind;
        before |= gf_participant_filter(first, 0, first->keys_count);
        behind |= gf_participant_filter(last, 0, last->keys_count);
    }
}

void gf_txn_lock(struct gf_txn *txn, gf_txn_done *done)
{
    txn->done = done;
    txn->placed_us = 0;
    txn->terms.since_ms = gf_core_now_ms(txn->worker->core);
    for (struct gf_participant *p = txn->participants; p < end_of(txn); p++) {
        p->held_elsewhere = 0;
        if (gf_participant_wants(p) || (txn->terms.is_wide && gf_participant_is_remote(p)))
            p->next = GF_STEP_LOCK;
    }
    if (!txn->terms.is_placed) /* one that is placed is in no script's way for long */
        filters_deal(txn);
    gf_txn_round(txn, locked);
}

/* ---- more keys ------------------------------------------------------------------------------- */

bool gf_txn_wants(const struct gf_txn *txn)
{
    for (const struct gf_participant *p = txn->participants; p < end_of(txn); p++) {
        if (gf_participant_wants(p))
            return true;
    }
    return false;
}

bool gf_txn_try_here(struct gf_txn *txn)
{
    struct gf_participant *here = &txn->participants[txn->worker->core->id];

    return !gf_participant_wants(here) ||
           (!gf_txn_must_catch_up(txn) && gf_participant_try(txn->worker, here));
}

void gf_txn_try(struct gf_txn *txn, gf_txn_done *done)
{
    for (struct gf_participant *p = txn->participants; p < end_of(txn); p++) {
        if (gf_participant_wants(p))
            p->next = GF_STEP_TRY;
    }
    gf_txn_round(txn, done);
}
