/* A client's session as bytes, for the other end of a tunnel (tunnel.h).
 *
 *     id (8) | db (4) | resp | reply mode | flags | origin | hops | via | user (8) | four texts
 *
 * The user is left out if it is `default`.
 * Numbers are little-endian. The texts end with a zero byte: the client's address, its name, and
 * the name and version of its library.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_buf;
struct gf_session;

#define GF_SESSION_TEXT_MAX 4096u /* a longer name is cut */

void gf_session_record_write(const struct gf_session *session, struct gf_buf *out);

/* gf_session_record_read - false: it is malformed. Otherwise the caller ends `ret_session` with
 * gf_session_deinit. */
bool gf_session_record_read(struct gf_bytes record, uint32_t databases,
                            struct gf_session *ret_session);
