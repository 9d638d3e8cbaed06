/* Runs any command on copies of its keys, and writes back those that it has changed.
 *
 * The copies are fetched when the command looks for their keyspaces. So it also works for keys that
 * only the run tells, as with SORT BY. The keys' own nodes emit the command's events.
 * A composed command (modules/subcall.h) needs no copies: its subcalls go to the keys.
 */
#pragma once

#include "shards/cluster/routing/coordinator.h"
#include "shards/cluster/routing/where.h"

/* gf_copies_run - the transaction has `keys`. */
void gf_copies_run(struct gf_coordinator *c, const struct gf_call *call,
                   const struct gf_keys *keys);

/* gf_copies_rehearse - runs the command as if no key existed, which checks its words. An error
 * enters the statistics.
 *
 * wait       as gf_exec.wait; or NULL
 * ret_reply  gets its reply, unless it waits
 */
void gf_copies_rehearse(struct gf_coordinator *c, const struct gf_call *call, struct gf_wait *wait,
                        struct gf_buf *ret_reply);
