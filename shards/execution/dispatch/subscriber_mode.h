/* Subscriber mode: the state of a RESP2 connection that has subscriptions.
 *
 * Answers and messages look alike in RESP2, so such a connection may use only the commands with
 * GF_SUBSCRIBER_OK.
 */
#pragma once

#include <stdbool.h>

struct gf_conn;
struct gf_exec;

bool gf_subscriber_mode_is_on(const struct gf_conn *conn);

/* gf_subscriber_mode_ping - PING in this mode. Its answer has the shape of a message. */
void gf_subscriber_mode_ping(struct gf_exec *x);
