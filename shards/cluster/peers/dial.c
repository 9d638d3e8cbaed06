/* A call whose result is a socket. See dial.h. */
#include "shards/cluster/peers/dial.h"

#include "shards/cluster/peers/call.h"
#include "shards/worker.h"

static void dial_done(void *owner, const struct gf_call_result *result)
{
    struct gf_dial *dial = owner;

    dial->call = NULL;
    dial->done(dial, result->why ? (struct gf_socket){.handle = GF_EIO} : result->socket);
}

void gf_dial_start(struct gf_worker *worker, struct gf_dial *dial, uint32_t seat)
{
    struct gf_intent intent = {.purpose = GF_PURPOSE_CLIENT, .seat = seat};

    GF_ASSERT(dial->call == NULL);
    dial->call = gf_call_start(worker->peers, &intent, dial_done, dial);
}

bool gf_dial_is_moving_up(const struct gf_dial *dial)
{
    return dial->call && gf_call_is_moving_up(dial->call);
}

void gf_dial_cancel(struct gf_dial *dial)
{
    gf_call_cancel(dial->call);
    dial->call = NULL;
}
