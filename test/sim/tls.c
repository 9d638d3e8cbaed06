/* OpenSSL's client between two buffers and a simulated socket. See tls.h. */
#define OPENSSL_SUPPRESS_DEPRECATED /* the successor of RAND_METHOD is a whole provider */
#include "sim/tls.h"

#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/ssl.h>
#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/tls_session.h"
#include "shards/base/settings/settings.h"

#define PEM_PATH "/tls.pem"

struct sim_tls {
    struct sim_socket *socket; /* borrowed */
    SSL *ssl;                  /* owned */
    int record_size;           /* plain bytes of the record that is leaving; or 0 */
};

static SSL_CTX *context;

/* ---- The certificate ---- */

static int constant_bytes(unsigned char *bytes, int size)
{
    memset(bytes, 0x5a, (size_t)size);
    return 1;
}

/* It is its own CA. OpenSSL checks it by the real clock, so it is valid for ever. */
static X509 *certificate_create(EVP_PKEY *key)
{
    X509 *certificate = X509_new();
    X509_NAME *name = X509_get_subject_name(certificate);

    X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC, (const unsigned char *)"sim", -1, -1, 0);
    X509_set_issuer_name(certificate, name);
    ASN1_TIME_set_string_X509(X509_getm_notBefore(certificate), "19700101000000Z");
    ASN1_TIME_set_string_X509(X509_getm_notAfter(certificate), "99991231235959Z");
    X509_set_pubkey(certificate, key);
    GF_ASSERT(X509_sign(certificate, key, NULL) > 0);
    return certificate;
}

static void certificate_install(struct sim_disk *disk)
{
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
    X509 *certificate = certificate_create(key);
    BIO *file = BIO_new(BIO_s_mem());
    char *data;
    size_t size;

    SSL_CTX_use_cert_and_key(context, certificate, key, NULL, 1);
    PEM_write_bio_X509(file, certificate);
    PEM_write_bio_PrivateKey(file, key, NULL, NULL, 0, NULL, NULL);
    size = (size_t)BIO_get_mem_data(file, &data);
    GF_ASSERT(sim_disk_replace(disk, PEM_PATH, (struct gf_bytes){data, size}) == GF_OK);
    BIO_free(file);
    X509_free(certificate);
    EVP_PKEY_free(key);
}

static void option_set(struct gf_settings *settings, const char *name, const char *value)
{
    char why[256];
    int error = gf_settings_set(settings, gf_settings_find(gf_bytes_of(name)), gf_bytes_of(value),
                                why, sizeof(why));

    GF_ASSERT(error == GF_OK);
}

void sim_tls_install(struct sim_machine *machine, struct gf_settings *settings)
{
    static const RAND_METHOD constant = {.bytes = constant_bytes};

    RAND_set_rand_method(&constant);
    context = SSL_CTX_new(TLS_client_method());
    /* The system's openssl.cnf must not change the size of a hello. */
    SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
    SSL_CTX_set1_groups_list(context, "X25519");
    SSL_CTX_set1_sigalgs_list(context, "ed25519");
    SSL_CTX_set_cipher_list(context, "ECDHE-ECDSA-AES256-GCM-SHA384");
    SSL_CTX_set_ciphersuites(context, "TLS_AES_256_GCM_SHA384");
    certificate_install(&machine->disk);
    option_set(settings, "tls-cert-file", PEM_PATH);
    option_set(settings, "tls-key-file", PEM_PATH);
    option_set(settings, "tls-ca-cert-file", PEM_PATH);
    option_set(settings, "tls-groups", "X25519");
    settings->tls_port = SIM_TLS_PORT;
    settings->tls_auth_clients = sim_one_in(machine->world, 3) ? GF_TLS_AUTH_YES : GF_TLS_AUTH_NO;
    settings->tls_session_caching = sim_one_in(machine->world, 2);
    settings->tls_auto_reload_interval = 1;
}

void sim_tls_uninstall(void)
{
    SSL_CTX_free(context);
    context = NULL;
}

/* ---- A connection ---- */

struct sim_tls *sim_tls_create(struct sim_socket *socket)
{
    struct sim_tls *tls = gf_alloc(GF_MEMORY_OTHER, sizeof(*tls));

    *tls = (struct sim_tls){.socket = socket, .ssl = SSL_new(context)};
    SSL_set_bio(tls->ssl, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    if (sim_one_in(socket->world, 3))
        SSL_set_max_proto_version(tls->ssl, TLS1_2_VERSION);
    SSL_set_connect_state(tls->ssl);
    return tls;
}

void sim_tls_destroy(struct sim_tls *tls)
{
    if (!tls)
        return;
    SSL_free(tls->ssl);
    gf_free(GF_MEMORY_OTHER, tls);
}

/* The bytes that a call of OpenSSL has moved. */
static int size_of(const struct sim_tls *tls, int result)
{
    int error = SSL_get_error(tls->ssl, result);

    if (error != SSL_ERROR_NONE && error != SSL_ERROR_WANT_READ && error != SSL_ERROR_ZERO_RETURN)
        sim_fail(tls->socket->world, "a client has failed in TLS: %s", gf_tls_take_error());
    return result > 0 ? result : 0;
}

/* Some of what is encrypted goes to the socket. Returns as sim_write. */
static int piece_write(struct sim_tls *tls)
{
    char taken[2 * GF_TLS_RECORD_SIZE];
    char *data;
    size_t size = (size_t)BIO_get_mem_data(SSL_get_wbio(tls->ssl), &data);
    int result;

    GF_ASSERT(size <= sizeof(taken));
    if (size == 0)
        return 0;
    if (sim_one_in(tls->socket->world, 3))
        size = sim_size(tls->socket->world, size);
    result = sim_write(tls->socket, data, size);
    if (result > 0) {
        BIO_read(SSL_get_wbio(tls->ssl), taken, result);
        tls->socket->writable(tls->socket);
    }
    return result;
}

int sim_tls_write(struct sim_tls *tls, const char *data, size_t size)
{
    int result;

    if (size > GF_TLS_RECORD_SIZE)
        size = GF_TLS_RECORD_SIZE;
    if (tls->record_size == 0)
        tls->record_size = size_of(tls, SSL_write(tls->ssl, data, (int)size));
    if (piece_write(tls) < 0)
        return GF_EIO;
    if (BIO_pending(SSL_get_wbio(tls->ssl)) > 0)
        return 0;
    result = tls->record_size;
    tls->record_size = 0;
    return result;
}

int sim_tls_read(struct sim_tls *tls, char *data, size_t size)
{
    int result = size_of(tls, SSL_read(tls->ssl, data, (int)size));

    if (result > 0)
        return result;
    result = sim_read(tls->socket, data, size);
    if (result <= 0)
        return result;
    BIO_write(SSL_get_rbio(tls->ssl), data, result);
    tls->socket->readable(tls->socket);
    if (!SSL_is_init_finished(tls->ssl))
        tls->socket->writable(tls->socket);
    return size_of(tls, SSL_read(tls->ssl, data, (int)size));
}

void sim_tls_end(struct sim_tls *tls)
{
    if (!SSL_is_init_finished(tls->ssl) || sim_one_in(tls->socket->world, 3))
        return;
    SSL_shutdown(tls->ssl);
    (void)piece_write(tls); /* the next read finds a broken connection */
}
