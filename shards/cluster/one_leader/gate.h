/* What becomes of a core's clients when the leader changes. Not called on a single node. */
#pragma once

#include <stdbool.h>

#include "shards/cluster/tenure/tenure.h"
#include "shards/execution/dispatch/admission.h"

/* gf_gate_start - before the core's first turn; its role is GF_ROLE_FOLLOWER, without a leader. */
void gf_gate_start(struct gf_worker *worker);
void gf_gate_stop(struct gf_worker *worker);

/* The clients that a deposed or suspended leader closes. */
extern const struct gf_fence gf_gate_fence;

/* gf_gate_look - worker->view has been renewed. A node that is now suspended closes that fence. */
void gf_gate_look(struct gf_worker *worker);

/* gf_gate_is_drained - while it leaves office: nothing that this core has admitted can
 * still use data, on any core. */
bool gf_gate_is_drained(const struct gf_worker *worker);

/* gf_gate_may_stop - the node is about to stop: no other node still passes requests to this core,
 * and no request waits for a leader that is about to come. */
bool gf_gate_may_stop(const struct gf_worker *worker);

/* gf_gate_holds_requests - GF_NODE_HOLDS_REQUESTS, of this core. */
bool gf_gate_holds_requests(const struct gf_worker *worker);

/* gf_gate_shut - the node spreads: every request waits, and the connections that only suit one
 * leader are closed. It may be repeated. gf_gate_lift - the requests go on, without a gate. */
void gf_gate_shut(struct gf_worker *worker);
void gf_gate_lift(struct gf_worker *worker);

/* gf_gate_admit - the check of admission while GF_ATTENTION_GATE is set. */
enum gf_admission_verdict gf_gate_admit(const struct gf_admission *a);

/* gf_gate_is_loading - the node can neither run requests nor pass them on yet. It may be called on
 * a single node. */
bool gf_gate_is_loading(const struct gf_worker *worker);

/* These two may be called on a single node. gf_gate_leave - the connection drains or closes.
 * gf_gate_is_quiet - all connections to the leader are closed. */
void gf_gate_leave(struct gf_conn *conn);
bool gf_gate_is_quiet(const struct gf_worker *worker);
