/* A call whose result is a plain handle. See dial.h. */
#include "shards/peers/dial.h"

#include "shards/peers/call.h"
#include "shards/worker.h"

static void dial_done(void *owner, const struct gf_call_result *result)
{
    struct gf_dial *dial = owner;

    dial->call = NULL;
    dial->done(dial, result->why ? GF_EIO : result->handle);
}

void gf_dial_start(struct gf_worker *worker, struct gf_dial *dial, uint32_t seat)
{
    struct gf_intent intent = {.purpose = GF_PURPOSE_CLIENT, .seat = seat};

    GF_ASSERT(dial->call == NULL);
    dial->call = gf_call_start(worker->peers, &intent, dial_done, dial);
}

void gf_dial_cancel(struct gf_dial *dial)
{
    gf_call_cancel(dial->call);
    dial->call = NULL;
}
