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
    static struct gf_fanout_command_kind hasty[2]; /* of LIST, which has much to say, and of KILL */
    struct gf_fanout_command_kind *own;

    if (!kind->whole)
        return fanout_create_honest(x, kind);
    own = kind->slot_size > 2 * sizeof(uint64_t) ? &hasty[0] : &hasty[1];
    *own = *kind;
    own->whole = false;
    return fanout_create_honest(x, own);
}
