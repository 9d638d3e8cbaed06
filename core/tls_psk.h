/* TLS 1.3 without certificates: both ends know one key beforehand (RFC 8446, section 2.2).
 *
 * The key only authenticates. The traffic's keys come from X25519, so a key that leaks later does
 * not open a recording. There are no tickets and no early data, and the size of each message is the
 * same in every run, as the simulator needs.
 */
#pragma once

#include <stdbool.h>

#define GF_TLS_PSK_SIZE 32

struct ssl_ctx_st;
struct ssl_st;

/* One end of one session. */
struct gf_tls_psk {
    struct ssl_ctx_st *context; /* borrowed */
    bool is_client;
    char key[GF_TLS_PSK_SIZE];
};

/* gf_tls_psk_context_create - for both ends, on any thread. NULL: see gf_tls_take_error. */
struct ssl_ctx_st *gf_tls_psk_context_create(void);
void gf_tls_psk_context_destroy(struct ssl_ctx_st *context);

/* gf_tls_psk_make_ssl - for tls_session.c. `psk` must stay until the handshake is over. NULL: there
 * is no memory. */
struct ssl_st *gf_tls_psk_make_ssl(struct gf_tls_psk *psk);
