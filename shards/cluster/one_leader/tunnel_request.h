/* The requests that keep a client's session the same at both ends of a tunnel.
 *
 *     @session RECORD    this is the session now; the first one opens the tunnel
 *     @reply MODE        ON, OFF or SKIP, as in CLIENT REPLY
 *     @subscribe NAME    a subscription moves over
 *     @report            send the session back
 *
 * Only peers may send them. They have no reply, and are never queued in a transaction.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_conn;

/* gf_tunnel_request - runs one. false: the words are something else. */
bool gf_tunnel_request(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);

/* gf_tunnel_take_report - at the client's end: the result of @report. false: it is malformed. */
bool gf_tunnel_take_report(struct gf_conn *conn, struct gf_bytes record);
