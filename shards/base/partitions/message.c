/* Hands a message to the ring, or to its handler. See message.h. */
#include "shards/base/partitions/message.h"

#include "shards/worker.h"

struct gf_message gf_message_of(const struct gf_worker *worker, const struct gf_message_kind *kind,
                                uint16_t to)
{
    return (struct gf_message){
        .kind = kind, .home = worker->core->id, .to = to, .may_visit = kind->may_visit};
}

void gf_message_send(struct gf_worker *worker, struct gf_message *message)
{
    if (message->to == worker->core->id)
        message->kind->arrive(worker, message);
    else
        gf_mesh_post(worker->core, message);
}

void gf_message_return(struct gf_worker *worker, struct gf_message *message)
{
    if (message->home == worker->core->id)
        message->kind->home(worker, message);
    else
        gf_mesh_return(worker->core, message);
}
