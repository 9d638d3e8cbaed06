/* Moving a connection to the core that owns its keys.
 *
 * When a connection's commands keep going to one other core, it moves there as soon as it has
 * nothing in flight. For example, redis-benchmark without -r uses one key. All its connections end
 * up on that key's owner, and then no command crosses cores.
 *
 * It also moves when the node gathers or spreads its connections (balance.h).
 *
 * A connection does not move if it came in on a core's own port, or if it has subscriptions.
 *
 * No connection moves while a command must see all of them (fanout_command.h). None moves while a
 * client monitors, because lines from the old core could arrive after those from the new one.
 *
 * A change of users misses a connection that is between two cores. So a core with other users sends
 * it back, and the old core reviews it.
 */
#pragma once

#include "shards/execution/clients/conn.h"

#define GF_HANDOVER_AFTER 64 /* commands in a row for one other core: no accident */
#define GF_HANDOVER_WORTH 16 /* commands: a connection that has sent so many is worth a move */

/* gf_handover_consider - begin to move it if it should and can. */
void gf_handover_consider(struct gf_conn *conn);

/* gf_handover_spread - moves new connections to each core in turn. */
void gf_handover_spread(struct gf_conn *conn);

/* gf_handover_try - called when a moving connection has stopped receiving. Sends it off if it has
 * nothing in flight. If hand-overs are stopped, the connection continues on this core. */
void gf_handover_try(struct gf_conn *conn);
