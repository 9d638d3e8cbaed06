/* OpenSSL on a socket that blocks only during the handshake. See client_tls.h. */
#include "tools/client_tls.h"

#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <signal.h>

static _Noreturn void tls_fail(const struct client *client)
{
    long verdict = SSL_get_verify_result(client->tls);
    const char *reason = ERR_reason_error_string(ERR_peek_error());

    ERR_clear_error(); /* after client_try, other connections go on */
    if (verdict != X509_V_OK)
        client_fail(client->failure, "the server's certificate: %s; see --cacert and --sni",
                    X509_verify_cert_error_string(verdict));
    client_fail(client->failure, "TLS: %s",
                reason ? reason : "the server has closed the connection");
}

static SSL_CTX *context_create(const struct client_options *options)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    const char *key = options->key ? options->key : options->cert;

    if (!context || (!options->cacert && SSL_CTX_set_default_verify_paths(context) != 1))
        client_fail(CLIENT_FAILED, "OpenSSL does not start");
    if (options->cacert && SSL_CTX_load_verify_file(context, options->cacert) != 1)
        client_fail(CLIENT_USAGE, "--cacert: no certificate can be read from %s", options->cacert);
    if (options->cert && SSL_CTX_use_certificate_chain_file(context, options->cert) != 1)
        client_fail(CLIENT_USAGE, "--cert: no certificate can be read from %s", options->cert);
    if (key && (SSL_CTX_use_PrivateKey_file(context, key, SSL_FILETYPE_PEM) != 1 ||
                SSL_CTX_check_private_key(context) != 1))
        client_fail(CLIENT_USAGE, "--key: the key of --cert cannot be read from %s", key);
    if (options->cacert) /* it may be the server's own certificate, as with curl */
        X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE);
    return context;
}

/* An address is checked like a name, but is not sent (RFC 6066, section 3). */
static bool name_expect(SSL *ssl, const char *name)
{
    return X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), name) == 1 ||
           (SSL_set1_host(ssl, name) == 1 && SSL_set_tlsext_host_name(ssl, name) == 1);
}

void client_tls_open(struct client *client, const struct client_options *options)
{
    SSL_CTX *context = context_create(options);

    (void)signal(SIGPIPE, SIG_IGN); /* OpenSSL sends without MSG_NOSIGNAL */
    client->tls = SSL_new(context);
    SSL_CTX_free(context);
    if (!client->tls)
        client_fail(CLIENT_FAILED, "no memory for TLS");
    if (!name_expect(client->tls, options->sni ? options->sni : options->host) ||
        SSL_set_fd(client->tls, client->fd) != 1 || SSL_connect(client->tls) != 1 ||
        fcntl(client->fd, F_SETFL, O_NONBLOCK) != 0)
        tls_fail(client);
}

void client_tls_close(struct client *client)
{
    SSL_free(client->tls);
}

/* Returns the bytes that a read or write has moved. */
static size_t size_of(const struct client *client, int result)
{
    int error = SSL_get_error(client->tls, result);

    if (result <= 0 && error != SSL_ERROR_WANT_READ && error != SSL_ERROR_WANT_WRITE)
        tls_fail(client);
    return result > 0 ? (size_t)result : 0;
}

void client_tls_receive(struct client *client)
{
    char *end = client->in.data + client->in.size;

    client->in.size += size_of(client, SSL_read(client->tls, end, SSL3_RT_MAX_PLAIN_LENGTH));
}

size_t client_tls_send(struct client *client, const char *data, size_t size)
{
    return size_of(client, SSL_write(client->tls, data, size < INT32_MAX ? (int)size : INT32_MAX));
}
