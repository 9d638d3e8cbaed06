/* The certificate and rules for one side of TLS, as OpenSSL's context.
 *
 * Each context has its own key for session tickets. So a client cannot resume a session that an
 * earlier CA has admitted.
 */
#pragma once

#include "core/driver.h"

struct ssl_ctx_st;

#define GF_TLS_WHY_MAX 400
#define GF_TLS_SERIAL_MAX 48 /* RFC 5280 allows 20 bytes */

enum gf_tls_text {
    GF_TLS_CERT_FILE,
    GF_TLS_KEY_FILE,
    GF_TLS_CA_FILE,
    GF_TLS_DH_FILE,
    GF_TLS_CA_DIR,
    GF_TLS_KEY_PASSWORD,
    GF_TLS_PROTOCOLS,
    GF_TLS_CIPHERS,
    GF_TLS_CIPHERSUITES,
    GF_TLS_GROUPS,
    GF_TLS_SERVER_NAME, /* given: this side is a client of that host */
    GF_TLS_TEXTS_COUNT
};
#define GF_TLS_FILES_COUNT (GF_TLS_DH_FILE + 1)

/* Whether a client must show a certificate. */
enum gf_tls_auth { GF_TLS_AUTH_NO, GF_TLS_AUTH_YES, GF_TLS_AUTH_OPTIONAL };

struct gf_tls_options {
    char *texts[GF_TLS_TEXTS_COUNT]; /* empty: not given */
    enum gf_tls_auth auth;
    bool prefers_own_ciphers;
    uint32_t ticket_s; /* for which a session can be resumed; 0: there are no tickets */
};

/* What the files of some options hold. */
struct gf_tls_files {
    struct gf_bytes contents[GF_TLS_FILES_COUNT]; /* borrowed */
    int errors[GF_TLS_TEXTS_COUNT];               /* also that of the directory */
};

struct gf_tls_certificate {
    char serial[GF_TLS_SERIAL_MAX]; /* hexadecimal; empty: there is no certificate */
    int64_t begin_s, end_s;         /* Unix times of its validity */
};

struct gf_tls_certificates {
    struct gf_tls_certificate own;
    struct gf_tls_certificate ca; /* the one of the file that expires first */
};

/* gf_tls_context_create - takes some milliseconds. On any thread. NULL: see ret_why. */
struct ssl_ctx_st *gf_tls_context_create(const struct gf_tls_options *options,
                                         const struct gf_tls_files *files,
                                         struct gf_tls_certificates *ret_certificates,
                                         char ret_why[GF_TLS_WHY_MAX]);

/* gf_tls_take_error - a constant text for this thread's first error in OpenSSL. Forgets them
 * all. */
const char *gf_tls_take_error(void);
