/* One TLS session, from bytes to bytes. It knows no socket. This is the server's side, unless `psk`
 * says otherwise; "the client" is the other end.
 *
 * One thread uses it at a time. OpenSSL takes no more of `in` than the record that it works on. So
 * when `in` is empty, no whole record is left inside.
 */
#pragma once

#include "core/buf.h"
#include "core/tls.h"
#include "core/tls_psk.h"

#define GF_TLS_RECORD_SIZE 16384u     /* plain bytes, at most */
#define GF_TLS_KEY_RECORDS (1u << 22) /* then a new key; RFC 8446, section 5.5, allows 2^24.5 */

enum gf_tls_state {
    GF_TLS_HANDSHAKE,
    GF_TLS_OPEN,
    GF_TLS_HALF_CLOSED, /* the client has sent close_notify, and may still read */
    GF_TLS_ENDED,       /* by a failure, or by this side's close_notify */
};

/* Zeroed, it awaits the client's hello. It must not move. */
struct gf_tls_session {
    struct ssl_st *ssl;           /* owned */
    struct bio_method_st *method; /* owned */
    struct gf_tls_psk psk;        /* without a context, it uses certificates */
    uint32_t records_count;       /* written, with `psk` */
    enum gf_tls_state state;
    struct gf_bytes in;    /* from the client; borrowed; what has been used is taken off */
    struct gf_buf out;     /* for the client; the owner takes it */
    bool needs_room;       /* the handshake has more for `out`, without further input */
    uint32_t chores_count; /* of OpenSSL after the handshake, such as new keys ... */
    uint64_t chores_s;     /* ... in this second */
    const char *failure;   /* constant; or NULL */
};

/* gf_tls_session_step - the handshake, as far as `in` and the free room of `out` go. It may take
 * milliseconds. It books no memory, so it needs no core. */
void gf_tls_session_step(struct gf_tls_session *session, struct gf_tls *tls);

/* gf_tls_session_read - one record of an OPEN session. Returns its size; or 0, and then `in` is
 * empty or the state has changed. */
size_t gf_tls_session_read(struct gf_tls_session *session, char plain[GF_TLS_RECORD_SIZE]);

/* gf_tls_session_write - appends records to `out`, or fails the session. */
void gf_tls_session_write(struct gf_tls_session *session, struct gf_bytes plain);

/* gf_tls_session_release - OpenSSL's part becomes the caller's. Only the deinit may follow. */
struct ssl_st *gf_tls_session_release(struct gf_tls_session *session);

/* gf_tls_session_end - without a failure, close_notify goes to `out`. Fine in any state. */
void gf_tls_session_end(struct gf_tls_session *session, const char *failure);

void gf_tls_session_deinit(struct gf_tls_session *session);

/* gf_tls_session_names - appends the common name or the URIs of the client's certificate, with a
 * zero byte behind each. It leaves out a name with a zero byte, and several common names.
 * Returns false: there is no verified certificate. */
bool gf_tls_session_names(const struct gf_tls_session *session, bool wants_uris,
                          struct gf_buf *out);
