/* OpenSSL's calls for one session, and the BIO that gives it memory for a socket. */
#include "core/tls_session.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <string.h>

#include "core/core.h"

/* Far more than one send's records. A client can ask for alerts and new keys, and never read. */
#define OUT_SIZE_MAX (256u << 10)
#define PSK_OUT_SIZE_MAX (2u << 20)
#define CHORES_MAX 256u /* a second: about 50 new keys, which take a millisecond in all */

static int bio_read(BIO *bio, char *data, size_t size, size_t *ret_size)
{
    struct gf_bytes *in = &((struct gf_tls_session *)BIO_get_data(bio))->in;

    *ret_size = size < in->size ? size : in->size;
    if (in->size == 0) {
        BIO_set_retry_read(bio);
        return 0;
    }
    memcpy(data, in->data, *ret_size);
    in->data += *ret_size;
    in->size -= *ret_size;
    return 1;
}

/* After the handshake it takes all or fails, so no write is ever repeated. */
static int bio_write(BIO *bio, const char *data, size_t size, size_t *ret_size)
{
    struct gf_tls_session *session = BIO_get_data(bio);
    size_t room = session->out.capacity - session->out.size;

    BIO_clear_retry_flags(bio);
    *ret_size = session->state == GF_TLS_HANDSHAKE && room < size ? room : size;
    if (*ret_size == 0) {
        BIO_set_retry_write(bio);
        return 0;
    }
    if (session->out.size > (session->psk.context ? PSK_OUT_SIZE_MAX : OUT_SIZE_MAX))
        gf_tls_session_end(session, "the client does not read");
    else if (gf_buf_append(&session->out, (struct gf_bytes){data, *ret_size}) != GF_OK)
        gf_tls_session_end(session, gf_error_text(GF_ENOMEM));
    return session->state != GF_TLS_ENDED;
}

static long bio_control(BIO *bio, int command, long number, void *pointer)
{
    (void)bio;
    (void)number;
    (void)pointer;
    return command == BIO_CTRL_FLUSH;
}

/* A client may change its key as often as it likes, before any AUTH, and the core does that
 * work. */
static void chore_count(const SSL *ssl, int where, int result)
{
    struct gf_tls_session *session = BIO_get_data(SSL_get_rbio(ssl));
    uint64_t now_s = gf_core_here()->now_ns / 1000000000u;

    (void)where;
    (void)result;
    session->chores_count = now_s == session->chores_s ? session->chores_count + 1 : 1;
    session->chores_s = now_s;
    if (session->chores_count > CHORES_MAX) {
        gf_tls_session_end(session, "the client changes its keys too often");
        session->in.size = 0;
    }
}

static bool session_begin(struct gf_tls_session *session, struct gf_tls *tls)
{
    BIO *bio;

    if (session->psk.context)
        session->ssl = gf_tls_psk_make_ssl(&session->psk);
    else
        session->ssl = session->psk.is_client ? gf_tls_make_client_ssl(tls) : gf_tls_make_ssl(tls);
    session->method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "gofish");
    if (!session->ssl || !session->method)
        return false;
    BIO_meth_set_read_ex(session->method, bio_read);
    BIO_meth_set_write_ex(session->method, bio_write);
    BIO_meth_set_ctrl(session->method, bio_control);
    bio = BIO_new(session->method);
    if (!bio)
        return false;
    BIO_set_data(bio, session);
    SSL_set_bio(session->ssl, bio, bio);
    return true;
}

static void session_fail(struct gf_tls_session *session)
{
    long verdict = session->ssl ? SSL_get_verify_result(session->ssl) : X509_V_OK;
    const char *reason = gf_tls_take_error();

    gf_tls_session_end(session,
                       verdict != X509_V_OK ? X509_verify_cert_error_string(verdict) : reason);
}

/* A server may pass over the shared key, and show some certificate. */
static void session_open(struct gf_tls_session *session)
{
    session->state = GF_TLS_OPEN;
    if (!session->psk.context)
        SSL_set_info_callback(session->ssl, chore_count);
    else if (!SSL_session_reused(session->ssl))
        gf_tls_session_end(session, "the other end does not know the key");
}

void gf_tls_session_step(struct gf_tls_session *session, struct gf_tls *tls)
{
    int error = SSL_ERROR_SSL;

    GF_ASSERT(session->state == GF_TLS_HANDSHAKE);
    if (session->ssl || session_begin(session, tls))
        error = SSL_get_error(session->ssl, session->psk.is_client ? SSL_connect(session->ssl)
                                                                   : SSL_accept(session->ssl));
    session->needs_room = error == SSL_ERROR_WANT_WRITE;
    if (error == SSL_ERROR_NONE) {
        session_open(session);
    } else if (error != SSL_ERROR_WANT_READ && error != SSL_ERROR_WANT_WRITE) {
        session_fail(session);
    }
}

size_t gf_tls_session_read(struct gf_tls_session *session, char plain[GF_TLS_RECORD_SIZE])
{
    int result;

    GF_ASSERT(session->state == GF_TLS_OPEN);
    result = SSL_read(session->ssl, plain, GF_TLS_RECORD_SIZE);
    if (GF_LIKELY(result > 0))
        return (size_t)result;
    result = SSL_get_error(session->ssl, result);
    if (result == SSL_ERROR_ZERO_RETURN && session->state == GF_TLS_OPEN)
        session->state = GF_TLS_HALF_CLOSED;
    else if (result != SSL_ERROR_WANT_READ || session->in.size > 0)
        session_fail(session);
    return 0;
}

void gf_tls_session_write(struct gf_tls_session *session, struct gf_bytes plain)
{
    size_t size;

    GF_ASSERT(session->state != GF_TLS_HANDSHAKE);
    if (session->psk.context && ++session->records_count % GF_TLS_KEY_RECORDS == 0 &&
        SSL_key_update(session->ssl, SSL_KEY_UPDATE_NOT_REQUESTED) != 1)
        session_fail(session);
    if (session->state != GF_TLS_ENDED &&
        SSL_write_ex(session->ssl, plain.data, plain.size, &size) != 1)
        session_fail(session);
}

SSL *gf_tls_session_release(struct gf_tls_session *session)
{
    SSL *ssl = session->ssl;

    SSL_set_bio(ssl, NULL, NULL);
    session->ssl = NULL;
    return ssl;
}

void gf_tls_session_end(struct gf_tls_session *session, const char *failure)
{
    if (session->state == GF_TLS_ENDED)
        return;
    if (!failure && session->state != GF_TLS_HANDSHAKE && SSL_shutdown(session->ssl) < 0)
        ERR_clear_error();
    session->state = GF_TLS_ENDED;
    session->failure = failure;
}

void gf_tls_session_deinit(struct gf_tls_session *session)
{
    SSL_free(session->ssl);
    BIO_meth_free(session->method);
    gf_buf_deinit(&session->out);
}

/* ---- the client's certificate ---------------------------------------------------------------- */

static void name_add(const ASN1_STRING *name, struct gf_buf *out)
{
    unsigned char *text = NULL;
    int size = ASN1_STRING_to_UTF8(&text, name);

    if (size > 0 && !memchr(text, '\0', (size_t)size)) {
        gf_buf_add(out, (struct gf_bytes){.data = (const char *)text, .size = (size_t)size});
        gf_buf_add(out, GF_BYTES("\0"));
    }
    OPENSSL_free(text);
}

static void common_name_add(const X509_NAME *subject, struct gf_buf *out)
{
    int index = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);

    if (index >= 0 && X509_NAME_get_index_by_NID(subject, NID_commonName, index) < 0)
        name_add(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, index)), out);
}

static void uris_add(const X509 *certificate, struct gf_buf *out)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);

    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);

        if (name->type == GEN_URI)
            name_add(name->d.uniformResourceIdentifier, out);
    }
    GENERAL_NAMES_free(names);
}

bool gf_tls_session_names(const struct gf_tls_session *session, bool wants_uris, struct gf_buf *out)
{
    const X509 *certificate = SSL_get0_peer_certificate(session->ssl);

    GF_ASSERT(session->state == GF_TLS_OPEN);
    if (!certificate || SSL_get_verify_result(session->ssl) != X509_V_OK)
        return false;
    if (wants_uris)
        uris_add(certificate, out);
    else
        common_name_add(X509_get_subject_name(certificate), out);
    ERR_clear_error();
    return true;
}
