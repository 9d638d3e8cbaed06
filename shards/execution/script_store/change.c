/* A message to the keeper, and a fanout from there. See change.h. */
#include "shards/execution/script_store/change.h"

#include "core/assert.h"
#include "core/core.h"
#include "shards/base/partitions/message.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/server.h"
#include "shards/storage/log/hooks.h"
#include "shards/worker.h"

void gf_change_start(struct gf_worker *home, struct gf_change *change)
{
    change->outgoing = (struct gf_outgoing){
        .message = {.home = home->core->id, .kind = GF_MESSAGE_CHANGE},
        .to = home->server->router.owners[GF_LIBRARIES_PARTITION],
    };
    home->catalog->changes_live++;
    if (change->outgoing.to == home->core->id)
        gf_change_arrive(home, change);
    else
        gf_outbox_post(home, &change->outgoing);
}

void gf_change_arrive(struct gf_worker *keeper, struct gf_change *change)
{
    GF_ASSERT(change->outgoing.to == keeper->core->id);
    change->decide(keeper, change);
}

static void spread_on_core(struct gf_worker *worker, struct gf_fanout *round)
{
    const struct gf_change *change = gf_container(round, struct gf_change, round);

    if (worker != round->home)
        change->apply(worker, change);
}

static void spread_done(struct gf_worker *keeper, struct gf_fanout *round)
{
    struct gf_change *change = gf_container(round, struct gf_change, round);

    if (change->outgoing.message.home == keeper->core->id)
        gf_change_home(keeper, change);
    else
        gf_mesh_return(keeper->core, &change->outgoing.message);
}

void gf_change_spread(struct gf_worker *keeper, struct gf_change *change)
{
    change->round = (struct gf_fanout){.on_core = spread_on_core,
                                       .done = spread_done,
                                       .settled = change->awaits_commit && !change->scope};
    gf_fanout_start(keeper, &change->round);
}

void gf_change_home(struct gf_worker *home, struct gf_change *change)
{
    GF_ASSERT(home->catalog->changes_live > 0);
    home->catalog->changes_live--;
    if (change->scope)
        change->scope->awaits_commit |= change->awaits_commit;
    change->done(home, change);
}
