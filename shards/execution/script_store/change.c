/* A message to the keeper, and a fanout from there. See change.h. */
#include "shards/execution/script_store/change.h"

#include "core/assert.h"
#include "core/core.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/server.h"
#include "shards/storage/log/hooks.h"
#include "shards/worker.h"

static void change_arrive(struct gf_worker *keeper, struct gf_message *message)
{
    struct gf_change *change = gf_container(message, struct gf_change, message);

    change->decide(keeper, change);
}

static void change_home(struct gf_worker *home, struct gf_message *message)
{
    struct gf_change *change = gf_container(message, struct gf_change, message);

    GF_ASSERT(home->catalog->changes_live > 0);
    home->catalog->changes_live--;
    if (change->scope)
        change->scope->awaits_commit |= change->awaits_commit;
    change->done(home, change);
}

static const struct gf_message_kind change_kind = {.arrive = change_arrive, .home = change_home};

void gf_change_start(struct gf_worker *home, struct gf_change *change)
{
    change->message =
        gf_message_of(home, &change_kind, home->server->router.owners[GF_LIBRARIES_PARTITION]);
    home->catalog->changes_live++;
    gf_message_send(home, &change->message);
}

static void spread_on_core(struct gf_worker *worker, struct gf_fanout *round)
{
    const struct gf_change *change = gf_container(round, struct gf_change, round);

    if (worker != round->home)
        change->apply(worker, change);
}

static void spread_done(struct gf_worker *keeper, struct gf_fanout *round)
{
    gf_message_return(keeper, &gf_container(round, struct gf_change, round)->message);
}

void gf_change_spread(struct gf_worker *keeper, struct gf_change *change)
{
    change->round = (struct gf_fanout){.on_core = spread_on_core,
                                       .done = spread_done,
                                       .settled = change->awaits_commit && !change->scope};
    gf_fanout_start(keeper, &change->round);
}
