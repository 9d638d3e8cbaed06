/* Gives OpenSSL the key, in the form of a session to resume. See tls_psk.h. */
#include "core/tls_psk.h"

#include <openssl/ssl.h>

#define SUITE "TLS_AES_128_GCM_SHA256"

static const unsigned char suite_id[] = {0x13, 0x01};
static const unsigned char key_name[] = "gofish";

static SSL_SESSION *session_create(SSL *ssl)
{
    const struct gf_tls_psk *psk = SSL_get_app_data(ssl);
    SSL_SESSION *session = SSL_SESSION_new();

    if (session &&
        SSL_SESSION_set1_master_key(session, (const unsigned char *)psk->key, sizeof(psk->key)) &&
        SSL_SESSION_set_cipher(session, SSL_CIPHER_find(ssl, suite_id)) &&
        SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION))
        return session;
    SSL_SESSION_free(session);
    return NULL;
}

static int key_offer(SSL *ssl, const EVP_MD *digest, const unsigned char **ret_name,
                     size_t *ret_size, SSL_SESSION **ret_session)
{
    (void)digest; /* there is one suite */
    *ret_name = key_name;
    *ret_size = sizeof(key_name) - 1;
    *ret_session = session_create(ssl);
    return *ret_session != NULL;
}

static int key_find(SSL *ssl, const unsigned char *name, size_t size, SSL_SESSION **ret_session)
{
    (void)name; /* there is one key */
    (void)size;
    *ret_session = session_create(ssl);
    return *ret_session != NULL;
}

SSL_CTX *gf_tls_psk_context_create(void)
{
    SSL_CTX *context = SSL_CTX_new(TLS_method());

    if (!context || !SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) ||
        !SSL_CTX_set_max_proto_version(context, TLS1_3_VERSION) ||
        !SSL_CTX_set_ciphersuites(context, SUITE) || !SSL_CTX_set1_groups_list(context, "X25519") ||
        !SSL_CTX_set1_sigalgs_list(context, "ECDSA+SHA256")) { /* a hello must name one */
        SSL_CTX_free(context);
        return NULL;
    }
    SSL_CTX_clear_options(context, SSL_OP_ENABLE_MIDDLEBOX_COMPAT | SSL_OP_ALLOW_NO_DHE_KEX);
    SSL_CTX_set_num_tickets(context, 0);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_psk_use_session_callback(context, key_offer);
    SSL_CTX_set_psk_find_session_callback(context, key_find);
    return context;
}

void gf_tls_psk_context_destroy(SSL_CTX *context)
{
    SSL_CTX_free(context);
}

SSL *gf_tls_psk_make_ssl(struct gf_tls_psk *psk)
{
    SSL *ssl = SSL_new(psk->context);

    if (ssl && SSL_set_app_data(ssl, psk))
        return ssl;
    SSL_free(ssl);
    return NULL;
}
