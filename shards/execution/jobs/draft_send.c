/* Makes the pieces of a draft, and sends them to their log. See draft_send.h. */
#include "shards/execution/jobs/draft_send.h"

#include "core/alloc.h"
#include "core/core.h"
#include "core/text.h"
#include "modules/keyspace/pieces.h"
#include "modules/store.h"
#include "shards/base/partitions/command_run.h"
#include "shards/base/partitions/message.h"
#include "shards/execution/run/slice.h"
#include "shards/server.h"
#include "shards/storage/log/draft.h"
#include "shards/storage/log/record.h"
#include "shards/worker.h"

#define LOOK_NS 250000u /* between two questions to a log that is behind */

/* A message; it lives on the command's fiber. */
struct draft_batch {
    struct gf_message message;
    uint16_t partition;
    struct gf_buf entry; /* DRAFT steps; empty: it only asks. Owned */
    bool must_wait;      /* the answer */
    bool is_out;         /* the home core's */
};

static void batch_arrive(struct gf_worker *worker, struct gf_message *message)
{
    struct draft_batch *batch = gf_container(message, struct draft_batch, message);

    if (batch->entry.size > 0)
        gf_record_pieces(worker, batch->partition, gf_buf_bytes(&batch->entry));
    batch->must_wait = gf_draft_must_wait(worker);
    gf_message_return(worker, message);
}

static void batch_home(struct gf_worker *worker, struct gf_message *message)
{
    (void)worker;
    gf_container(message, struct draft_batch, message)->is_out = false;
}

static const struct gf_message_kind batch_kind = {.arrive = batch_arrive, .home = batch_home};

/* Returns with an empty batch, when the log has the pieces and can take more. */
static void batch_send(struct gf_worker *worker, struct gf_slice *slice, struct draft_batch *batch)
{
    uint64_t rest_ns = 0;

    do {
        batch->is_out = true;
        gf_message_send(worker, &batch->message);
        do
            gf_slice_pause(slice, rest_ns);
        while (batch->is_out);
        batch->entry.size = 0;
        rest_ns = LOOK_NS;
    } while (batch->must_wait);
}

/* Adds pieces until the slice is over. Returns false when the last one is among them. */
static bool batch_fill(struct gf_slice *slice, struct draft_batch *batch, struct gf_tap *tap,
                       const struct gf_value *value)
{
    struct gf_entry_state state = {0};
    struct gf_entry_value piece = {.draft = slice->drafts->id};

    do {
        struct gf_chain bytes = {0};

        piece.is_first = !tap->has_begun;
        piece.is_last = gf_tap_next(tap, value, &bytes, slice->worker->settings.log_piece_size);
        gf_chain_seal(&bytes);
        gf_entry_add_draft(&batch->entry, &state, &piece, &bytes);
        gf_chain_clear(&bytes);
    } while (!piece.is_last && !gf_slice_is_over(slice));
    return !piece.is_last;
}

static void draft_write(struct gf_slice *slice, uint16_t partition, const struct gf_value *value)
{
    struct gf_worker *worker = slice->worker;
    const struct gf_registry *registry = worker->plugins->registry;
    struct draft_batch batch = {
        .message = gf_message_of(worker, &batch_kind, worker->server->router.owners[partition]),
        .partition = partition,
    };
    struct gf_draft *draft = gf_alloc(GF_MEMORY_LOG, sizeof(*draft));
    struct gf_tap tap;
    bool has_more;

    *draft = (struct gf_draft){
        .next = slice->drafts, .value = gf_draft_address(value), .partition = partition};
    while (draft->id == 0)
        draft->id = gf_worker_seed(worker);
    slice->drafts = draft;
    gf_tap_open(&tap, value, gf_registry_pieces(registry, value->type),
                gf_registry_types(registry)[value->type]->name);
    do {
        has_more = batch_fill(slice, &batch, &tap, value);
        batch_send(worker, slice, &batch);
    } while (has_more);
    gf_buf_deinit(&batch.entry);
}

bool gf_draft_send(struct gf_exec *x, struct gf_bytes key, const struct gf_value *value,
                   bool is_moved)
{
    struct gf_worker *worker = gf_worker_of(gf_core_here());
    struct gf_slice *slice = x->pace.pause ? worker->slicing.running : NULL;

    if (!worker->record.on ||
        (slice && !gf_exec_is_inexact(x) && gf_draft_words_suffice(worker, slice->inner)))
        return true;
    if (!slice || x->changed || !gf_draft_is_possible(worker, value))
        return gf_draft_fits_whole(worker, value, &x->pace);
    if (is_moved && !gf_draft_fits_twice(worker, value))
        return false;
    draft_write(slice, (uint16_t)gf_router_partition(&worker->server->router, key), value);
    return true;
}
