/* The choice of where an admitted command runs: here, on the owner of its key, or on several cores.
 */
#pragma once

#include <stdbool.h>

struct gf_ahead;
struct gf_bytes;
struct gf_conn;
struct gf_worker;

/* gf_route - run the command, or send it on its way.
 *
 * ahead      its command is the row that runs: the subcommand's, if there is one
 * Returns    false: nothing was done, and the request must be tried again later
 */
bool gf_route(struct gf_conn *conn, const struct gf_ahead *ahead, const struct gf_bytes *words);

/* gf_route_to_slices - the command has run on `owner`, its home or a core that is taken, and found
 * that it is long. It becomes a request that locks its keys and runs again in slices. */
void gf_route_to_slices(struct gf_conn *conn, struct gf_worker *owner, const struct gf_ahead *ahead,
                        const struct gf_bytes *words);
