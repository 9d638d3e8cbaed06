/* Messages to other cores, in order, when the rings are full. */
#include "shards/base/partitions/outbox.h"

#include "core/assert.h"
#include "core/core.h"
#include "shards/worker.h"

_Static_assert(4 * GF_OUTBOX_RESERVE <= GF_MESH_CREDITS_MIN, "half of the places are for requests");

/* Places that it leaves to others. */
static uint32_t outgoing_reserve(const struct gf_outgoing *outgoing)
{
    if (!outgoing->locks)
        return 0;
    return outgoing->takes ? GF_OUTBOX_RESERVE / 2 : GF_OUTBOX_RESERVE;
}

static bool outgoing_try(struct gf_worker *worker, struct gf_outgoing *outgoing)
{
    return gf_mesh_credits(worker->core, outgoing->to) > outgoing_reserve(outgoing) &&
           gf_mesh_post(worker->core, outgoing->to, &outgoing->message);
}

/* Posts what there is room for; comes again next turn while something is left. One core without
 * room does not keep the messages for others: they may be what it waits for. */
static void outbox_done(struct gf_op *op, int result)
{
    struct gf_worker *worker = gf_container(op, struct gf_worker, outbox_op);
    struct gf_link *link = gf_list_peek_front(&worker->outbox);

    (void)result; /* always GF_OK */
    while (link) {
        struct gf_outgoing *outgoing = gf_container(link, struct gf_outgoing, link);
        struct gf_link *next = gf_list_next(&worker->outbox, link);

        /* Off the list first: once posted, it is the other core's. */
        gf_list_remove(link);
        if (!outgoing_try(worker, outgoing)) {
            if (next)
                gf_list_insert_before(next, link);
            else
                gf_list_push_back(&worker->outbox, link);
        }
        link = next;
    }
    if (!gf_list_empty(&worker->outbox))
        gf_core_defer(worker->core, GF_PHASE_WORK, op);
}

void gf_outbox_post(struct gf_worker *worker, struct gf_outgoing *outgoing)
{
    GF_ASSERT(outgoing->to != worker->core->id);
    if (gf_list_empty(&worker->outbox) && outgoing_try(worker, outgoing))
        return;
    gf_list_push_back(&worker->outbox, &outgoing->link);
    worker->outbox_op.done = outbox_done;
    if (!gf_op_is_deferred(&worker->outbox_op))
        gf_core_defer(worker->core, GF_PHASE_WORK, &worker->outbox_op);
}

bool gf_outbox_room_for_request(const struct gf_worker *worker, uint16_t to)
{
    return gf_mesh_credits(worker->core, to) > 2 * GF_OUTBOX_RESERVE;
}
