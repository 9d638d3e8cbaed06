/* A circuit: one ordered stream of requests to a node, and of their replies. Many circuits share a
 * relay. Over there a circuit is a connection like any other, without a socket (served.h).
 *
 * Happy path: the owner opens it, appends requests, gets each reply, and releases it. The relay
 * keeps it for its next owner, so that the other node need not make a connection for each request.
 *
 * Failure: `ended` tells whether the unanswered requests may have run. Nothing is sent twice. A
 * reply that is no RESP, or is above the output limit of clients, ends its circuit.
 *
 * A *stream* is a circuit of a cluster with one leader that carries the bytes of a whole
 * connection. Over there its session is `from_peer` and `authenticated`, and neither protected-mode
 * nor maxclients applies to it. Each direction has credit (state.h), so an end that does not read
 * holds up only its own stream.
 *
 * No hook runs inside a call of this header.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"

struct gf_circuit;
struct gf_conn;
struct gf_relay;

enum gf_circuit_flag {
    GF_CIRCUIT_RESP3 = 1u << 0,
    GF_CIRCUIT_NO_TOUCH = 1u << 1,
    GF_CIRCUIT_TRACKS = 1u << 2,   /* its client caches what it reads */
    GF_CIRCUIT_FORWARDS = 1u << 3, /* the other end passes requests on, and does not bounce them */
    GF_CIRCUIT_IMPORTS = 1u << 4,
};

/* For whom the requests run. */
struct gf_circuit_terms {
    uint64_t client;  /* CLIENT ID */
    uint64_t user;    /* its id (users/user.h) */
    uint64_t version; /* of the map by which they were sent */
    uint32_t db;
    uint32_t waited_ms;       /* a blocking command has used so much of its timeout */
    uint64_t waited_since_us; /* it has stood in line before, since this time of day; or 0 */
    uint8_t flags;            /* enum gf_circuit_flag */
};

struct gf_circuit_hooks {
    /* A whole reply, a bounce or a push (resp.h); of a stream, any bytes. Borrowed until this
     * returns. */
    void (*replied)(void *owner, struct gf_bytes reply);
    /* The circuit is gone. */
    void (*ended)(void *owner, bool may_have_run);
};

/* gf_circuit_terms_of - those of the connection's next request. */
struct gf_circuit_terms gf_circuit_terms_of(const struct gf_conn *conn);

struct gf_circuit *gf_circuit_open(struct gf_relay *relay, const struct gf_circuit_terms *terms,
                                   const struct gf_circuit_hooks *hooks, void *owner);

/* gf_circuit_ask - opens one for a single request, which may run or not, and leaves no state at the
 * other end. `answered` runs once, unless the owner closes the circuit before. It gets the reply,
 * or no bytes if the circuit has ended. By then the circuit is not the owner's any more. */
struct gf_circuit *gf_circuit_ask(struct gf_relay *relay, const struct gf_circuit_terms *terms,
                                  void (*answered)(void *owner, struct gf_bytes reply),
                                  void *owner);

/* gf_circuit_open_stream - on a relay to a seat. `writable` tells that it has opened, or that all
 * it was given has left. It takes no bytes before it has opened, so a node that hangs gets no
 * request of a new client. One that does not open ends within about two election timeouts, unless
 * one of the nodes is busy. */
struct gf_circuit *gf_circuit_open_stream(struct gf_relay *relay,
                                          const struct gf_circuit_hooks *hooks,
                                          void (*writable)(void *owner), void *owner);

/* gf_circuit_own - gives a circuit that has nothing unanswered to another owner. */
void gf_circuit_own(struct gf_circuit *circuit, const struct gf_circuit_hooks *hooks, void *owner);

/* gf_circuit_out - what is appended to the result leaves at the end of the turn. */
struct gf_chain *gf_circuit_out(struct gf_circuit *circuit);

/* gf_circuit_unsent - bytes that wait for their turn on the relay. */
size_t gf_circuit_unsent(const struct gf_circuit *circuit);

/* gf_circuit_hold - of a stream: its other end gets no further credit for now. */
void gf_circuit_hold(struct gf_circuit *circuit, bool holds);

/* gf_circuit_number - by which another circuit of its relay can name it (gf_served_sibling). */
uint32_t gf_circuit_number(const struct gf_circuit *circuit);

/* gf_circuit_finish - no more requests follow, as when a client shuts its socket for sending. A
 * blocked command gives up. The other replies come, and then `ended`. */
void gf_circuit_finish(struct gf_circuit *circuit);

/* After these two, the circuit is not the owner's any more.
 *
 * gf_circuit_release - all requests are answered, and have left no state at the other end.
 * gf_circuit_close - in any state; accepts NULL. */
void gf_circuit_release(struct gf_circuit *circuit);
void gf_circuit_close(struct gf_circuit *circuit);
