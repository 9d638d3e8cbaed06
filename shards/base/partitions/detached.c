/* Frees the ring places of waiting messages. See detached.h. */
#include "shards/base/partitions/detached.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "shards/base/partitions/message.h"
#include "shards/worker.h"

void gf_detached_begin(struct gf_worker *worker, struct gf_message *message)
{
    if (message->home == worker->core->id || message->kind == GF_MESSAGE_DETACHED)
        return;
    if (worker->places_kept[message->home] < GF_ATTACHED_MAX) {
        worker->places_kept[message->home]++;
        return;
    }
    message->kind = GF_MESSAGE_DETACHED;
    gf_mesh_return(worker->core, message);
}

void gf_detached_end(struct gf_worker *worker, struct gf_message *message)
{
    if (message->home == worker->core->id || message->kind == GF_MESSAGE_DETACHED)
        return;
    GF_ASSERT(worker->places_kept[message->home] > 0);
    worker->places_kept[message->home]--;
}

void gf_detached_return(struct gf_worker *worker, struct gf_message *message, uint16_t kind)
{
    struct gf_reattach *reattach;

    if (GF_LIKELY(message->kind != GF_MESSAGE_DETACHED)) {
        message->kind = kind;
        gf_mesh_return(worker->core, message);
        return;
    }
    reattach = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*reattach));
    reattach->outgoing.message =
        (struct gf_message){.home = worker->core->id, .kind = GF_MESSAGE_REATTACH};
    reattach->outgoing.to = message->home;
    reattach->message = message;
    reattach->kind = kind;
    worker->reattaches_live++;
    (void)gf_shutdown_try_more(worker); /* the home core still waits for its message */
    gf_outbox_post(worker, &reattach->outgoing);
}

struct gf_message *gf_reattach_arrive(struct gf_worker *worker, struct gf_reattach *reattach)
{
    struct gf_message *message = reattach->message;

    GF_ASSERT(message->home == worker->core->id);
    GF_ASSERT(message->kind == GF_MESSAGE_DETACHED);
    message->kind = reattach->kind;
    gf_mesh_return(worker->core, &reattach->outgoing.message);
    return message;
}

void gf_reattach_home(struct gf_worker *worker, struct gf_reattach *reattach)
{
    GF_ASSERT(worker->reattaches_live > 0);
    worker->reattaches_live--;
    gf_free(GF_MEMORY_OTHER, reattach);
}
