/* Notes the ends of a core's logs, and holds its writes. See cut.h. */
#include "shards/storage/log/cut.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "shards/base/placement/wire_format.h"
#include "shards/server.h"
#include "shards/worker.h"

/* Of a core, from its first cut on. */
struct gf_cuts {
    struct gf_list prepared;    /* gf_cut.link; borrowed */
    uint64_t time_ms;           /* of gf_durable.cut_number */
    struct gf_log_place ends[]; /* ... in the order of gf_worker.owned */
};

static struct gf_cut *cut_next(const struct gf_worker *worker, const struct gf_cut *cut)
{
    const struct gf_cuts *cuts = worker->durable.cuts;
    struct gf_link *link = NULL;

    if (cuts)
        link =
            cut ? gf_list_next(&cuts->prepared, &cut->link) : gf_list_peek_front(&cuts->prepared);
    return link ? gf_container(link, struct gf_cut, link) : NULL;
}

/* ---- the moment ------------------------------------------------------------------------------ */

static struct gf_log_place end_of(const struct gf_worker *worker, uint16_t partition)
{
    if (!worker->record.on || !gf_serving_has(worker->durable.serving, partition))
        return (struct gf_log_place){0};
    return gf_tail_end_of(worker->durable.journal, partition);
}

static __attribute__((noinline)) void ends_note(struct gf_worker *worker)
{
    struct gf_cuts *cuts = worker->durable.cuts;

    worker->durable.cut_number = atomic_load(&worker->server->epochs.cut_number);
    if (!gf_cut_is_prepared(worker))
        return;
    cuts->time_ms = atomic_load(&worker->server->epochs.cut_ms);
    for (uint32_t i = 0; i < worker->owned_count; i++)
        cuts->ends[i] = end_of(worker, worker->owned[i]);
}

/* A relaxed load is enough: the write has come by a socket or a ring, which orders it. */
void gf_cut_look(struct gf_worker *worker)
{
    if (GF_UNLIKELY(atomic_load_explicit(&worker->server->epochs.cut_number,
                                         memory_order_relaxed) != worker->durable.cut_number))
        ends_note(worker);
}

static void number_raise(struct gf_worker *worker)
{
    atomic_store(&worker->server->epochs.cut_ms, gf_core_clock_ms(worker->core));
    atomic_fetch_add(&worker->server->epochs.cut_number, 1);
}

void gf_cut_between_epochs(struct gf_worker *worker)
{
    if (atomic_exchange(&worker->server->epochs.wants_cut, false))
        number_raise(worker);
}

uint64_t gf_cut_next(const struct gf_worker *worker)
{
    return atomic_load(&worker->server->epochs.cut_number) + 1;
}

bool gf_cut_reach(struct gf_worker *worker, uint64_t number)
{
    if (gf_cut_next(worker) > number)
        return true;
    if (!gf_epochs_are_on(worker)) {
        number_raise(worker);
        return true;
    }
    atomic_store(&worker->server->epochs.wants_cut, true);
    (void)gf_epochs_tie_all(worker); /* an epoch without writes would not end */
    gf_epochs_close(worker);
    return false;
}

/* ---- one backup's cut ------------------------------------------------------------------------ */

bool gf_cut_prepare(struct gf_worker *worker, struct gf_cut *cut)
{
    struct gf_durable *durable = &worker->durable;

    if (!durable->cuts) {
        durable->cuts =
            gf_alloc_zero(GF_MEMORY_OTHER, sizeof(struct gf_cuts) +
                                               worker->owned_count * sizeof(struct gf_log_place));
        gf_list_init(&durable->cuts->prepared);
    }
    if (gf_link_is_free(&cut->link))
        gf_list_push_back(&durable->cuts->prepared, &cut->link);
    return durable->early_count == 0;
}

bool gf_cut_is_prepared(const struct gf_worker *worker)
{
    return cut_next(worker, NULL) != NULL;
}

void gf_cut_hold(struct gf_worker *worker, struct gf_cut *cut, uint64_t limit_ns)
{
    if (gf_link_is_free(&cut->link))
        return;
    cut->hold_end_ns = worker->core->now_ns + limit_ns;
    cut->is_spoiled = false;
    worker->attention |= GF_ATTENTION_DISK;
}

/* Writers ask by the same clock. So a hold that lasts now has let no write pass. */
static bool hold_lasts(const struct gf_worker *worker, const struct gf_cut *cut)
{
    return worker->core->now_ns < cut->hold_end_ns;
}

bool gf_cut_holds(const struct gf_worker *worker)
{
    for (const struct gf_cut *cut = NULL; (cut = cut_next(worker, cut));) {
        if (hold_lasts(worker, cut))
            return true;
    }
    return false;
}

void gf_cut_spoil(const struct gf_worker *worker)
{
    for (struct gf_cut *cut = NULL; (cut = cut_next(worker, cut));)
        cut->is_spoiled |= hold_lasts(worker, cut);
}

void gf_cut_cancel(struct gf_cut *cut)
{
    if (!gf_link_is_free(&cut->link))
        gf_list_remove(&cut->link);
    *cut = (struct gf_cut){0};
}

static enum gf_cut_result result_of(const struct gf_worker *worker, const struct gf_cut *cut)
{
    if (gf_link_is_free(&cut->link) || !worker->record.on)
        return GF_CUT_BROKEN;
    if (worker->layout.mixes_leaders && !hold_lasts(worker, cut))
        return GF_CUT_LATE;
    return cut->is_spoiled ? GF_CUT_SPOILED : GF_CUT_GOOD;
}

static void ends_copy(const struct gf_worker *worker, struct gf_cut_ends *ends)
{
    const struct gf_cuts *cuts = worker->durable.cuts;
    struct gf_chain places = {0};

    GF_ASSERT(ends->number == 0);
    ends->number = worker->durable.cut_number;
    ends->time_ms = cuts->time_ms;
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        if (cuts->ends[i].index != 0)
            gf_archive_save_place(&(struct gf_saver){.chain = &places}, worker->owned[i],
                                  cuts->ends[i]);
    }
    gf_buf_take_chain(&ends->places, &places);
}

enum gf_cut_result gf_cut_take(struct gf_worker *worker, struct gf_cut *cut,
                               struct gf_cut_ends *ends)
{
    enum gf_cut_result result = result_of(worker, cut);

    gf_cut_look(worker);
    if (result == GF_CUT_GOOD)
        ends_copy(worker, ends);
    if (ends->places.size > 0 && worker->durable.replicas) {
        ends->position = gf_durable_certain(worker);
        gf_journal_flush(worker->durable.journal);
    }
    gf_cut_cancel(cut);
    if (worker->layout.mixes_leaders && worker->record.on)
        gf_durable_relax(worker);
    return result;
}

bool gf_cut_is_lost(const struct gf_worker *worker, const struct gf_cut_ends *ends)
{
    struct gf_loader loader = gf_loader_of(gf_buf_bytes(&ends->places));

    while (worker->durable.replicas && gf_loader_left(&loader) > 0) {
        struct gf_log_place place;
        uint16_t partition =
            gf_archive_load_place(&loader, worker->server->router.partitions_count, &place);

        if (end_of(worker, partition).term != place.term)
            return true;
    }
    return false;
}

void gf_cut_stop(struct gf_worker *worker)
{
    GF_ASSERT(!gf_cut_is_prepared(worker));
    gf_free(GF_MEMORY_OTHER, worker->durable.cuts);
    worker->durable.cuts = NULL;
}
