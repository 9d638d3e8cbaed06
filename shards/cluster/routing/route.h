/* Decides which node runs an admitted request.
 *
 *   its keys are            a client's request                  a request on a circuit
 *   here, and served        runs here                           runs here
 *   on one other node       is passed on; on a core's port,     bounces
 *                           MOVED
 *   on several nodes        is a read in one round, or a        bounces
 *                           transaction over them
 *   paused, or unowned      waits                               waits
 */
#pragma once

#include "shards/execution/dispatch/admission.h"
#include "shards/execution/scripts/over_nodes.h"

struct gf_ahead;

/* gf_spread_route - GO: it runs here, as on a single node. PASSED: it is under way, or answered. */
enum gf_admission_verdict gf_spread_route(struct gf_conn *conn, const struct gf_ahead *ahead,
                                          const struct gf_bytes *words);

/* gf_spread_place_script - the same for a script, once its program is known. */
enum gf_script_place gf_spread_place_script(struct gf_conn *conn, const struct gf_eval *script);
