/* The certificate and rules with which a process answers handshakes. All its threads share them.
 *
 * They change with the options, and with the content of the files. A session keeps what it began
 * with. A change that fails has changed nothing.
 */
#pragma once

#include "core/tls_context.h"

struct gf_tls;
struct ssl_st;

/* gf_tls_create - without a certificate; it does not start OpenSSL. */
struct gf_tls *gf_tls_create(void);
void gf_tls_destroy(struct gf_tls *tls);

/* gf_tls_configure - reads the files, and blocks for some milliseconds. It copies the options.
 * Returns GF_OK, or GF_EINVAL and ret_why. */
int gf_tls_configure(struct gf_tls *tls, const struct gf_tls_options *options,
                     struct gf_driver *driver, char ret_why[GF_TLS_WHY_MAX]);

struct gf_tls_certificates gf_tls_certificates(struct gf_tls *tls);

/* gf_tls_reload_start - looks at the files again, off this core, and logs what has changed. A
 * certificate is taken only while it is valid. One reload runs at a time, for the same core. */
void gf_tls_reload_start(struct gf_tls *tls);
bool gf_tls_is_reloading(const struct gf_tls *tls);

/* gf_tls_make_ssl - for tls_session.c, after gf_tls_configure. NULL: there is no memory. */
struct ssl_st *gf_tls_make_ssl(struct gf_tls *tls);

/* gf_tls_create_client - for one session with GF_TLS_SERVER_NAME. It copies the options.
 * gf_tls_make_client_ssl - for tls_session.c, off the core: it reads the files.
 * gf_tls_client_failure - once the session has ended: what is wrong with those. */
struct gf_tls *gf_tls_create_client(const struct gf_tls_options *options, struct gf_driver *driver);
struct ssl_st *gf_tls_make_client_ssl(struct gf_tls *tls);
const char *gf_tls_client_failure(const struct gf_tls *tls, const char *otherwise);
