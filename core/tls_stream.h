/* A socket with TLS, as a driver for that one handle. Its owner receives and sends plain bytes.
 *
 *     owner <-- recv, send, close --> stream <-- the same --> the driver of the current core
 *                                       |
 *                                       '-- steps of the handshake --> its thread for tasks
 *
 * Happy path: the handshake runs during the owner's first receive. Sends wait for it, and so does a
 * recv_stop. Then each record is delivered when it is whole, and a send is encrypted in pieces.
 * While the owner has no operation in flight, the stream has none either. So it may move to another
 * core then, as a bare handle may.
 *
 * Failure: a client that breaks the protocol, or takes too long for its part of the handshake, ends
 * the receive and all sends with GF_EIO. An end without close_notify counts as an ordinary one.
 *
 * On close: with `linger`, close_notify or the alert gets a second to leave. The socket does not
 * wait for a step of the handshake, but the close ends only after that.
 */
#pragma once

#include "core/buf.h"
#include "core/ration.h"
#include "core/tls.h"
#include "core/tls_psk.h"

#define GF_TLS_FIRST_BYTE 0x16                   /* of a client's hello: the type of its record */
#define GF_TLS_PATIENCE_NS UINT64_C(10000000000) /* for a handshake, without the server's part */

/* gf_tls_stream_create - it has recv_start, recv_stop, send, close, hung_up and destroy.
 * The owner begins with recv_start, and destroys it after the close.
 *
 * received   what has come from the socket already; it is taken
 */
struct gf_driver *gf_tls_stream_create(struct gf_tls *tls, int handle, struct gf_buf *received);

/* gf_tls_stream_create_psk - either end of a session with a shared key; `received` may be empty.
 * Its steps are short, and run in this core's `ration`. There they wait behind no client's
 * handshake, and for no thread of low priority. So the owner should know already that the other end
 * is no stranger. */
struct gf_driver *gf_tls_stream_create_psk(const struct gf_tls_psk *psk, struct gf_ration *ration,
                                           int handle, struct gf_buf *received);

/* gf_tls_stream_create_client - the end that has connected; `tls` is of gf_tls_create_client. */
struct gf_driver *gf_tls_stream_create_client(struct gf_tls *tls, int handle);

/* gf_tls_stream_set_wide - a stream with a shared key then sends 512 KiB in a turn, and not 64. */
void gf_tls_stream_set_wide(struct gf_driver *driver, bool is_wide);

/* gf_tls_stream_watch - `progress` is done whenever bytes arrive that complete no record. They are
 * not authenticated yet. It is borrowed until the close, or until a call with NULL. */
void gf_tls_stream_watch(struct gf_driver *driver, struct gf_op *progress);

/* gf_tls_stream_piece_sent - bytes that have left, and that gf_send_op.sent does not count yet. */
size_t gf_tls_stream_piece_sent(struct gf_driver *driver);

/* gf_tls_stream_dissolve - destroys an open stream that has nothing in flight. The handle and the
 * result are the caller's, for tls_socket.h. */
struct ssl_st *gf_tls_stream_dissolve(struct gf_driver *driver);

bool gf_tls_stream_is_in_handshake(struct gf_driver *driver);

/* gf_tls_stream_failure - after the close: what went wrong with TLS; or NULL. */
const char *gf_tls_stream_failure(struct gf_driver *driver);

/* gf_tls_stream_names - as gf_tls_session_names; false, too, unless the session is open. */
bool gf_tls_stream_names(struct gf_driver *driver, bool wants_uris, struct gf_buf *out);
