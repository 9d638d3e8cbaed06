/* Passes a request on, behind whatever the leader must first learn about the session.
 *
 * The connection's upstream is connected, and it has no requests of its own under way.
 */
#pragma once

#include <stdbool.h>

struct gf_admission;

/* gf_pass_on - EXEC takes its whole transaction along. */
void gf_pass_on(const struct gf_admission *a);

/* gf_pass_cleanup - the request is to run on this node. If it also ends something that the client
 * has on the leader, that is sent now, and the result is true. */
bool gf_pass_cleanup(const struct gf_admission *a);
