/* Logging in, and access to restricted commands.
 *
 * A client begins as the user `default`, and is authenticated if that needs no password. The
 * Sentinel's port has no users, but two passwords of its own.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_conn;

/* gf_auth_reset - the state of a new client. */
void gf_auth_reset(struct gf_conn *conn);

/* gf_auth_review - after a change of users: closes the connection if its user is gone, and lets it
 * in if the password is gone. */
void gf_auth_review(struct gf_conn *conn);

/* gf_auth_log_in - false: the name or the password is wrong, and nothing has changed. The time that
 * it takes says nothing about how much of the password was right. */
bool gf_auth_log_in(struct gf_conn *conn, struct gf_bytes name, struct gf_bytes password);

/* gf_auth_by_certificate - as the first of `names` that is a user and on. A zero byte ends each. */
void gf_auth_by_certificate(struct gf_conn *conn, struct gf_bytes names);

/* gf_auth_has_password - AUTH without a name has something to check on this connection. */
bool gf_auth_has_password(const struct gf_conn *conn);

/* gf_auth_is_stranger - it is in, but would not get in the same way by the present settings. */
bool gf_auth_is_stranger(const struct gf_conn *conn);

/* gf_auth_is_local - the client runs on this machine; the connection is open. */
bool gf_auth_is_local(const struct gf_conn *conn);

/* gf_auth_keeps_out - protected-mode refuses this new connection. */
bool gf_auth_keeps_out(const struct gf_conn *conn);

/* gf_auth_allows - by the value of enable-debug-command or enable-module-command. */
bool gf_auth_allows(const struct gf_conn *conn, uint64_t access);

/* gf_auth_secret - the index-th word of a command is a password (or the name that goes with it): it
 * must not be shown to others. */
bool gf_auth_secret(const struct gf_bytes *words, uint32_t count, uint32_t index);
