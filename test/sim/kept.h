/* What a crash may leave of a connection's own keys.
 *
 * A model is followed by a second one, the base, that knows only what is certainly on the disk:
 * with `--durability sync` whatever was answered, with async what was answered a second ago. Of the
 * commands behind that, in their order, each key has kept the first ones, up to some place that is
 * its own (commands of a connection take effect in their order for each key, not among keys):
 *
 *     base   SET a   SET b   MSET a c   INCR b          a: may have its SET, and MSET
 *                                                       b: may have its SET, and INCR
 *                                                       c: has MSET when a has it: it is a whole
 *
 * With async, a command that is kept also implies all that were answered before it was sent.
 *
 * When the node is there again, its keys must be what one such choice makes of them.
 */
#pragma once

#include "core/list.h"
#include "sim/model.h"
#include "sim/node.h"

struct sim_step;

struct sim_kept {
    struct sim_model base; /* its keys without a time to live                     */
    struct gf_list steps;  /* sim_step.kept_link: what came after, in order       */
    uint64_t late_ns;      /* an answered one is safe after so long               */
    uint64_t cut_ns;       /* the node crashed then; 0 = it has not               */
    bool is_ordered;       /* ... with a log format that has epochs */
    bool refused;          /* some of them may have been: any of their effects may be missing */
    bool unsure[SIM_MODEL_DATABASES][SIM_MODEL_VOLATILE]; /* keys with a time to live */
};

struct sim_kept *sim_kept_create(const struct sim_model *model);
void sim_kept_destroy(struct sim_kept *kept);

/* sim_kept_take - a command of the model is over. reply: NULL when the connection ended before.
 * Owner: the step is this one's from now on. */
void sim_kept_take(struct sim_kept *kept, struct sim_step *step, const struct sim_reply *reply);

/* sim_kept_check - the node has crashed and is there again: can this be? Afterwards the model holds
 * what is there. */
void sim_kept_check(struct sim_model *model, const struct sim_node *node);
