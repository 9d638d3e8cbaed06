/* WAIT and WAITAOF in a spread cluster with copies.
 *
 * A connection's writes may be in any partition. So its node asks all owners, again and again, and
 * answers with the lowest count of any partition. An owner notes the ends of its logs, and waits
 * for its followers as in wait_copies.h, but only for a few election timeouts:
 *
 *     WAITAOF local followers milliseconds   ---->
 *                                            <----   [version, loss_version, a byte for each
 *                                                    partition]
 *
 * The versions are those of the owner's map. A partition that changes hands is answered for by its
 * next owner, whose log has all that was committed. Writes that were only acknowledged may be lost
 * if that was no hand-over. Then `loss_version` has risen, and the client gets an error.
 */
#pragma once

#include "shards/admin/commands/wait_copies.h"

/* gf_wait_nodes - for a client, or on a circuit. It holds the connection, and answers later. */
void gf_wait_nodes(struct gf_exec *x, struct gf_copies_wanted wanted);
