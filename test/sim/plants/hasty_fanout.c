/* A planted fault: CLIENT LIST and KILL do not wait for connections that are between two cores. In
 * the place of shards/execution/dispatch/fanout_command.c, and of
 * shards/execution/dispatch/handover.c: connections move sooner, so that many do. */
#include "shards/execution/dispatch/handover.h"
#undef GF_HANDOVER_AFTER
#define GF_HANDOVER_AFTER 1
#include "shards/execution/dispatch/handover.c"

#define gf_fanout_command_create fanout_create_honest
#include "shards/execution/dispatch/fanout_command.c"
#undef gf_fanout_command_create

struct gf_fanout_command *gf_fanout_command_create(struct gf_exec *x,
                                                   const struct gf_fanout_command_kind *kind);

struct gf_fanout_command *gf_fanout_command_create(struct gf_exec *x,
                                                   const struct gf_fanout_command_kind *kind)
{
    static struct gf_fanout_command_kind hasty[3]; /* of LIST, KILL and TRACKING */
    struct gf_fanout_command_kind *own = hasty;

    if (!kind->whole)
        return fanout_create_honest(x, kind);
    while (own->on_core && own->on_core != kind->on_core)
        own++;
    *own = *kind;
    own->whole = false;
    return fanout_create_honest(x, own);
}
