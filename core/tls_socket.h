/* An open TLS session right on its socket, for a thread that has no driver. Nothing blocks. */
#pragma once

#include <stdbool.h>

struct ssl_st;

/* gf_tls_socket_attach - the handle stays the caller's. False: the session is of no use. */
bool gf_tls_socket_attach(struct ssl_st *ssl, int handle);

/* gf_tls_socket_signal - sends a byte, unless the socket is full or broken. */
void gf_tls_socket_signal(struct ssl_st *ssl);

/* gf_tls_socket_drain - drops up to `count_max` bytes that have come. Returns their number, or
 * GF_EIO if the session has ended. */
int gf_tls_socket_drain(struct ssl_st *ssl, int count_max);

/* gf_tls_socket_destroy - accepts NULL. */
void gf_tls_socket_destroy(struct ssl_st *ssl);
