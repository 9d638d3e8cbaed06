/* Publications that wait until a write is committed (log/embargo.h). Private to publish.c.
 *
 * They count as under way meanwhile, so GF_PUBLISH_WAITING_MAX limits them.
 */
#pragma once

#include <stdint.h>

struct gf_publication;
struct gf_worker;

/* gf_publication_hold - sends it when the running command is committed.
 *
 * publisher  CLIENT ID of a script's or transaction's client; 0 for the server's own messages.
 *            Pipelined scripts may commit in any order, but their messages keep theirs.
 */
void gf_publication_hold(struct gf_worker *worker, struct gf_publication *publication,
                         uint64_t publisher);

/* gf_publication_hold_until - sends it when this position of the core's log is committed. */
void gf_publication_hold_until(struct gf_worker *worker, struct gf_publication *publication,
                               uint64_t position);
