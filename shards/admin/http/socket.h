/* The socket of an HTTP client. With a tls-port, its first byte tells whether it uses TLS.
 *
 * Happy path: bytes collect in `in`, and one send is in flight at most. Each event defers `wake`.
 *
 * Failure: after an error, or a send without progress for client-request-timeout, it is broken.
 *
 * On close: a send in flight is cut.
 */
#pragma once

#include "core/buf.h"
#include "core/driver.h"
#include "core/timer.h"

struct gf_worker;

struct gf_http_socket {
    struct gf_worker *worker;
    struct gf_op *wake; /* the owner's */
    int handle;
    struct gf_driver *tls; /* or NULL; owned */
    struct gf_buf in;
    struct gf_buf leaving[2];
    bool has_spoken;
    bool is_in_hello; /* `in` has the beginning of TLS, and the plain receive is to stop */
    bool is_receiving;
    bool is_stopping;
    bool is_sending;
    bool has_ended; /* no more bytes will come */
    bool is_broken;
    bool is_closing;
    bool is_closed;
    size_t sent_size; /* when `stall` was started */
    struct gf_timer stall;
    struct gf_bytes parts[2];
    struct gf_recv_op recv;
    struct gf_send_op send;
    struct gf_op close;
};

/* gf_http_socket_init - takes the handle. gf_http_socket_deinit - once it is closed. */
void gf_http_socket_init(struct gf_http_socket *socket, struct gf_worker *worker, int handle,
                         struct gf_op *wake);
void gf_http_socket_deinit(struct gf_http_socket *socket);

/* gf_http_socket_balance - it receives only while it has little input. */
void gf_http_socket_balance(struct gf_http_socket *socket);

struct gf_bytes gf_http_socket_input(const struct gf_http_socket *socket);
void gf_http_socket_consume(struct gf_http_socket *socket, size_t size);

/* gf_http_socket_send - takes both buffers; one may be empty. A send during the handshake breaks
 * the socket, because it could not leave. */
void gf_http_socket_send(struct gf_http_socket *socket, struct gf_buf *head, struct gf_buf *body);

void gf_http_socket_close(struct gf_http_socket *socket, bool linger);
