/* One SCAN in several stops. It moves on when a core has too few keys for COUNT, and pauses when a
 * core has too many for one turn.
 *
 *     home: start --> owner of the cursor: keys, next cursor --> home: enough? -- yes --> answer
 *                      ^                                          |
 *                      +---- owner of the next partition <-- no --+
 *
 * Each stop is an ordinary run of SCAN. The home core collects the keys from its answer. Partitions
 * are walked core by core (router.h), with one stop for about 2000 keys, and a few extra stops
 * behind locks. When those are used up, SCAN answers with the keys found so
 * far.
 *
 * The connection is held meanwhile, so that the rest of its pipeline cannot overtake a later stop.
 */
#pragma once

#include <stdbool.h>

struct gf_conn;
struct gf_request;
struct gf_worker;

/* gf_scan_relay_begin - give the request of a GF_CURSOR command a relay, and hold the connection.
 * Called before gf_batching_start. */
void gf_scan_relay_begin(struct gf_conn *conn, struct gf_request *request);

/* gf_scan_relay_goes_on - on the home core: a stop has answered. false: that was the last one, the
 * request's reply is complete. */
bool gf_scan_relay_goes_on(struct gf_worker *worker, struct gf_request *request);
