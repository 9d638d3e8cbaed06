/* The serving end of a circuit: a connection whose driver reads and writes frames of a relay.
 *
 * So a relayed request takes the way of any other, with its checks, limits and statistics.
 */
#pragma once

#include "shards/cluster/transport/circuit.h"

/* gf_served_terms - of a connection with `is_circuit`. */
const struct gf_circuit_terms *gf_served_terms(const struct gf_conn *conn);

/* gf_served_sibling - the open connection of another circuit of the same relay; or NULL. */
struct gf_conn *gf_served_sibling(const struct gf_conn *conn, uint64_t number);

/* gf_served_caller - the life of the node at the other end. */
uint64_t gf_served_caller(const struct gf_conn *conn);

/* gf_served_bounce - from now on, and until the circuit has its next owner, requests do not run.
 * Otherwise one could overtake a request that is sent again. `version` is that of a map which
 * knows better. */
void gf_served_bounce(struct gf_conn *conn, uint64_t version);

/* gf_served_bounced - that version; 0: it does not bounce. */
uint64_t gf_served_bounced(const struct gf_conn *conn);

/* gf_served_defer - the request that is being dispatched is answered later, by gf_served_answer.
 * The connection may be gone after that. */
void gf_served_defer(struct gf_conn *conn);
void gf_served_answer(struct gf_conn *conn, struct gf_bytes reply);

/* gf_served_refuse - the request is malformed: the circuit ends. */
void gf_served_refuse(struct gf_conn *conn);
