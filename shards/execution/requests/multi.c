/* Locking and running a command over several cores, on its home core. See multi.h. */
#include "shards/execution/requests/multi.h"

#include "core/assert.h"
#include "core/core.h"
#include "shards/execution/requests/multi_state.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/requests/request_fetch.h"
#include "shards/execution/requests/slice.h"
#include "shards/worker.h"

static struct gf_multi *multi_of(struct gf_txn *txn)
{
    return gf_container(txn, struct gf_multi, txn);
}

/* ---- lent partitions ------------------------------------------------------------------------- */

static void lent_run(struct gf_worker *worker, struct gf_multi *multi)
{
    gf_events_lend(&worker->events);
    if (gf_request_run(worker, multi->first.request)) /* or else it calls this later */
        gf_multi_ran(worker, multi);
}

void gf_multi_ran(struct gf_worker *worker, struct gf_multi *multi)
{
    gf_events_return(&worker->events);
    gf_multi_commit(worker, multi);
}

bool gf_multi_has_keys(const struct gf_multi *multi)
{
    return multi->keys_count > 0;
}

static void paused(struct gf_txn *txn)
{
    gf_slice_held(txn->worker, multi_of(txn)->slice);
}

void gf_multi_hold(struct gf_worker *worker, struct gf_multi *multi, struct gf_sliced *slice)
{
    GF_ASSERT(multi->txn.terms.lends);
    gf_events_return(&worker->events);
    multi->slice = slice;
    gf_txn_pause(&multi->txn, paused);
}

static void resumed(struct gf_txn *txn)
{
    gf_events_lend(&txn->worker->events);
    gf_slice_go(txn->worker, multi_of(txn)->slice);
}

void gf_multi_take(struct gf_multi *multi)
{
    GF_ASSERT(multi->slice != NULL);
    gf_txn_resume(&multi->txn, resumed);
}

/* ---- cold values in lent partitions ---------------------------------------------------------- */

static void page_in_step(struct gf_txn *txn);

static void page_in_count_down(struct gf_txn *txn)
{
    struct gf_multi *multi = multi_of(txn);

    GF_ASSERT(multi->awaited_count > 0);
    if (--multi->awaited_count == 0)
        gf_txn_resume(txn, page_in_step);
}

static void page_in_fetched(struct gf_fetch *fetch)
{
    struct gf_txn *txn = &gf_container(fetch, struct gf_multi, page_in.fetch)->txn;
    struct gf_worker *worker = txn->worker;

    gf_timing_begin(worker, &(struct gf_timing_span){0});
    page_in_count_down(txn);
    (void)gf_timing_batch(worker);
}

/* While the disk works, it keeps what it would keep between two slices. */
static void page_in_step(struct gf_txn *txn)
{
    struct gf_multi *multi = multi_of(txn);
    bool is_done;

    gf_events_lend(&txn->worker->events); /* a value that is lost is an event */
    is_done = gf_page_in_step(&multi->page_in);
    gf_events_return(&txn->worker->events);
    if (is_done) {
        lent_run(txn->worker, multi);
        return;
    }
    multi->awaited_count = 2;
    gf_txn_pause(txn, page_in_count_down);
}

static void page_in_start(struct gf_worker *worker, struct gf_multi *multi)
{
    bool fits;

    multi->page_in = (struct gf_page_in){.worker = worker, .fetch.done = page_in_fetched};
    gf_events_lend(&worker->events);
    fits = gf_request_find_cold(multi->first.request, &multi->page_in);
    gf_events_return(&worker->events);
    if (fits)
        page_in_step(&multi->txn);
    else
        gf_multi_commit(worker, multi);
}

/* ---- locking --------------------------------------------------------------------------------- */

static void refused(struct gf_worker *worker, struct gf_multi *multi)
{
    if (multi->txn.verdict == GF_TXN_RESTART || multi->first.request->waiter) {
        gf_multi_go(worker, multi);
        return;
    }
    for (struct gf_member *member = &multi->first; member; member = member->next)
        gf_request_refuse(worker, member->request, gf_txn_verdict_message(multi->txn.verdict));
    gf_multi_end(worker, multi);
}

static void locked(struct gf_txn *txn)
{
    struct gf_multi *multi = multi_of(txn);

    if (txn->verdict != GF_TXN_GO)
        refused(txn->worker, multi);
    else if (txn->terms.lends && txn->worker->cold)
        page_in_start(txn->worker, multi);
    else if (txn->terms.lends)
        lent_run(txn->worker, multi);
    else if (txn->terms.is_logged)
        gf_multi_commit(txn->worker, multi);
    else
        gf_multi_end(txn->worker, multi);
}

void gf_multi_go(struct gf_worker *worker, struct gf_multi *multi)
{
    worker->counters.lock_rounds++;
    gf_multi_enlist(multi);
    gf_txn_lock(&multi->txn, locked);
}
