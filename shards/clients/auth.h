/* Authentication, and access to restricted commands. There is one user, "default". Its password is
 * the option `requirepass` or `second-password`. The Sentinel's port has two options of its own.
 * Without a password, every client starts authenticated.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_conn;
struct gf_session;
struct gf_worker;

/* gf_auth_check - the name and password of the user; counts wrong ones. The time it takes says
 * nothing about how much of the password was right. */
bool gf_auth_check(struct gf_conn *conn, struct gf_bytes user, struct gf_bytes password);

/* gf_auth_digest - all members of a cluster get the same for one password. */
uint64_t gf_auth_digest(const struct gf_worker *worker, struct gf_bytes password);

/* gf_auth_needed - the port of this session has a password. */
bool gf_auth_needed(const struct gf_worker *worker, const struct gf_session *session);

/* gf_auth_is_provisional - if the client gets in now, it may be by an outdated password. */
bool gf_auth_is_provisional(const struct gf_worker *worker, const struct gf_session *session);

/* gf_auth_is_stranger - it is in, but would not get in the same way by the present settings. */
bool gf_auth_is_stranger(const struct gf_conn *conn);

/* gf_auth_set - from now on it is, or is not, authenticated. */
void gf_auth_set(struct gf_conn *conn, bool authenticated);

/* gf_auth_is_local - the client runs on this machine; the connection is open. */
bool gf_auth_is_local(const struct gf_conn *conn);

/* gf_auth_keeps_out - protected-mode refuses this new connection. */
bool gf_auth_keeps_out(const struct gf_conn *conn);

/* gf_auth_allows - by the value of enable-debug-command or enable-module-command. */
bool gf_auth_allows(const struct gf_conn *conn, uint64_t access);

/* gf_auth_secret - the index-th word of a command is a password (or the name that goes with it): it
 * must not be shown to others. */
bool gf_auth_secret(const struct gf_bytes *words, uint32_t count, uint32_t index);
