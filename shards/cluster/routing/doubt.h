/* The outcome of a transaction for a participant that has lost its coordinator.
 *
 * The coordinator sends @commit only after all participants have run their calls. So the
 * transaction is committed as soon as one of them has taken it. The participant asks all nodes, and
 * each that says no also sees to it that its own participant never takes one. This is the
 * cooperative termination of two-phase commit (Bernstein, Hadzilacos and Goodman, 1987, section
 * 7.4).
 *
 * The coordinator's node is not asked, because that is the one that has failed as a rule. Its own
 * participant commits only after another one has.
 */
#pragma once

#include <stdint.h>

#include "core/bytes.h"

struct gf_batch;
struct gf_conn;
struct gf_remote;
struct gf_worker;

enum gf_outcome {
    GF_OUTCOME_COMMITTED,
    GF_OUTCOME_ABORTED,
    GF_OUTCOME_UNKNOWN, /* a further node does not answer */
};

/* gf_doubt_resolve - on the participant's fiber. `coordinator` is the life of that one's node. */
enum gf_outcome gf_doubt_resolve(struct gf_batch *batch, uint64_t id, uint64_t coordinator);

/* gf_doubt_answer - "@ask id". */
void gf_doubt_answer(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);

/* gf_doubt_leave - the connection closes. A coordinator uses a circuit again only when all its
 * participants have committed, so only the outcome of a closed one must be kept for a time. */
void gf_doubt_leave(struct gf_remote *remote);

/* gf_doubt_forget - the outcomes from before that time. */
void gf_doubt_forget(struct gf_worker *worker, uint64_t before_ns);
