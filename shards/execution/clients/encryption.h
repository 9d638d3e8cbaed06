/* TLS for clients: its options, and how a connection comes to use it.
 *
 * With a `tls-port`, every TCP port tells TLS by a client's first byte. So one slot map and one
 * Sentinel answer serve both kinds of clients.
 *
 *     peers/door --> the first bytes --+-- a hello of TLS --> core/tls_stream --> lobby
 *                                      +-- plain, where that is allowed --------> lobby
 *                                      +-- a plain HEALTH: it alone is answered
 *                                      '-- any other: an error
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

struct gf_conn;
struct gf_driver;
struct gf_op;
struct gf_server;
struct gf_settings;
struct gf_worker;

/* gf_encryption_configure - new connections follow `settings`, if those have a tls-port. It blocks.
 * Returns GF_OK; or GF_EINVAL and ret_why, and then nothing has changed. */
int gf_encryption_configure(struct gf_server *server, const struct gf_settings *settings,
                            struct gf_driver *driver, char *ret_why, size_t why_size);

/* gf_encryption_create_client - the certificate and rules for one connection to `host`. */
struct gf_tls *gf_encryption_create_client(struct gf_worker *worker, char *host);

/* gf_encryption_tick - on core 0, starts a reload of the files when one is due. */
void gf_encryption_tick(struct gf_worker *worker);
/* gf_encryption_is_quiet - this core has no reload under way. */
bool gf_encryption_is_quiet(const struct gf_worker *worker);

/* gf_encryption_recv_done - gets the first bytes of a connection, and passes them on. */
void gf_encryption_recv_done(struct gf_op *op, int result);

/* gf_encryption_is_in_handshake - no reply can reach its client yet. */
bool gf_encryption_is_in_handshake(const struct gf_conn *conn);

/* gf_encryption_is_overdue - it must use TLS, and has not begun for too long. */
bool gf_encryption_is_overdue(const struct gf_conn *conn);

/* gf_encryption_end - the socket of a connection with TLS is closed. Logs what has failed. */
void gf_encryption_end(struct gf_conn *conn);
