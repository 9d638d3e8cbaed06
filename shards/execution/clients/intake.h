/* Long words arrive in turn while memory is short, so that many clients with large values cannot
 * take the process far over maxmemory.
 *
 * A connection reserves the rest of such a word (memory/passing.h), and is not read meanwhile. It
 * gives that back when the request is answered or has run for half a second, or when its client
 * sends too slowly to make others wait. If its socket has unread input, the core is slow and not
 * the client, so the reservation lasts up to a second longer.
 *
 * For a second, further words of the same request or transaction are added to the reservation, and
 * go first: the earlier ones stay in memory until the last has come.
 */
#pragma once

#include <stdbool.h>

struct gf_conn;

/* gf_intake_follow - after input was parsed; only if some is left, or gf_conn.intake is set. */
void gf_intake_follow(struct gf_conn *conn);

/* gf_intake_dispatched - its request has begun, or is queued.
 * gf_intake_answered - replies leave. Both only with gf_conn.intake. */
void gf_intake_dispatched(struct gf_conn *conn);
void gf_intake_answered(struct gf_conn *conn);

/* gf_intake_waits - it is not to be read. gf_conn.resume follows when it is. */
bool gf_intake_waits(const struct gf_conn *conn);

void gf_intake_end(struct gf_conn *conn);
