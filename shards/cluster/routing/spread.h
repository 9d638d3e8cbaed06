/* Starts and ends a node of a spread cluster on one core. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_conn;
struct gf_worker;

/* gf_spread_start - before the core's first turn. */
void gf_spread_start(struct gf_worker *worker);

/* gf_spread_leave - once its clients have gone: closes all connections to other nodes. */
void gf_spread_leave(struct gf_worker *worker);
bool gf_spread_is_quiet(const struct gf_worker *worker);
void gf_spread_stop(struct gf_worker *worker);

/* gf_spread_conn_leave - on any node: the connection drains or closes. It still has its
 * requests. */
void gf_spread_conn_leave(struct gf_conn *conn);

/* gf_spread_step - runs a circuit's request that is no command. false: it is unknown. */
bool gf_spread_step(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);
