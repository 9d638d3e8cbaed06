/* Builds a context, one option at a time. See tls_context.h. */
#include "core/tls_context.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define NO_PASSWORD ((void *)"") /* with NULL, OpenSSL would ask at the terminal */

struct build {
    SSL_CTX *context;
    const struct gf_tls_options *options;
    struct gf_tls_certificates certificates;
    const char *text; /* of the option that is being taken */
    BIO *file;        /* its content, if it names a file */
};

const char *gf_tls_take_error(void)
{
    const char *reason = ERR_reason_error_string(ERR_peek_error());

    ERR_clear_error();
    return reason ? reason : "OpenSSL gives no reason";
}

static const char *failure_of(long result)
{
    return result == 1 ? NULL : gf_tls_take_error();
}

/* ---- certificates ---------------------------------------------------------------------------- */

static int64_t unix_s(const ASN1_TIME *moment)
{
    struct tm parts;

    return ASN1_TIME_to_tm(moment, &parts) == 1 ? timegm(&parts) : 0;
}

static struct gf_tls_certificate certificate_describe(const X509 *certificate)
{
    const ASN1_INTEGER *serial = X509_get0_serialNumber(certificate);
    struct gf_tls_certificate it = {.begin_s = unix_s(X509_get0_notBefore(certificate)),
                                    .end_s = unix_s(X509_get0_notAfter(certificate))};

    for (size_t i = 0; i < (size_t)serial->length && 2 * i + 3 <= sizeof(it.serial); i++)
        snprintf(it.serial + 2 * i, 3, "%02X", serial->data[i]);
    return it;
}

/* A file that ends within a certificate is refused: somebody may still be writing it. */
static const char *certificates_take(struct build *build,
                                     long (*take)(struct build *build, X509 *certificate))
{
    const char *failure = "it has no certificate in PEM form";
    X509 *certificate;

    while ((certificate = PEM_read_bio_X509_AUX(build->file, NULL, NULL, NO_PASSWORD))) {
        /* Parses the extensions now. Otherwise the first handshake writes them, and shares them
         * with other threads by an atomic flag that ThreadSanitizer cannot see. */
        (void)X509_check_purpose(certificate, -1, 0);
        failure = failure_of(take(build, certificate));
        X509_free(certificate);
        if (failure)
            return failure;
    }
    if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE)
        return "a certificate in it is damaged";
    return failure;
}

static long chain_add(struct build *build, X509 *certificate)
{
    if (SSL_CTX_get0_certificate(build->context))
        return SSL_CTX_add1_chain_cert(build->context, certificate);
    build->certificates.own = certificate_describe(certificate);
    return SSL_CTX_use_certificate(build->context, certificate);
}

static long ca_add(struct build *build, X509 *certificate)
{
    struct gf_tls_certificate it = certificate_describe(certificate);

    if (!build->certificates.ca.serial[0] || it.end_s < build->certificates.ca.end_s)
        build->certificates.ca = it;
    return X509_STORE_add_cert(SSL_CTX_get_cert_store(build->context), certificate);
}

/* ---- the options; each returns NULL, or what is wrong ---------------------------------------- */

static const char *take_chain(struct build *build)
{
    return certificates_take(build, chain_add);
}

static const char *take_key(struct build *build)
{
    EVP_PKEY *key = PEM_read_bio_PrivateKey(build->file, NULL, NULL,
                                            build->options->texts[GF_TLS_KEY_PASSWORD]);
    bool fits;

    if (!key)
        return "it has no key in PEM form, or tls-key-file-pass is wrong";
    fits = SSL_CTX_use_PrivateKey(build->context, key) == 1 &&
           SSL_CTX_check_private_key(build->context) == 1;
    EVP_PKEY_free(key);
    return fits ? NULL : "it is not the key of tls-cert-file";
}

static const char *take_ca_file(struct build *build)
{
    return certificates_take(build, ca_add);
}

static const char *take_dh(struct build *build)
{
    EVP_PKEY *parameters = PEM_read_bio_Parameters(build->file, NULL);

    if (parameters && EVP_PKEY_is_a(parameters, "DH") &&
        SSL_CTX_set0_tmp_dh_pkey(build->context, parameters) == 1)
        return failure_of(SSL_CTX_set_dh_auto(build->context, 0));
    EVP_PKEY_free(parameters);
    return "it has no Diffie-Hellman parameters that are strong enough";
}

static const char *take_ca_dir(struct build *build)
{
    return failure_of(SSL_CTX_load_verify_dir(build->context, build->text));
}

/* The option of OpenSSL that turns a version off; 0: there is no such version. */
static uint64_t switch_of(struct gf_bytes version)
{
    if (gf_bytes_is(version, "TLSv1"))
        return SSL_OP_NO_TLSv1;
    if (gf_bytes_is(version, "TLSv1.1"))
        return SSL_OP_NO_TLSv1_1;
    if (gf_bytes_is(version, "TLSv1.2"))
        return SSL_OP_NO_TLSv1_2;
    return gf_bytes_is(version, "TLSv1.3") ? SSL_OP_NO_TLSv1_3 : 0;
}

static const char *take_protocols(struct build *build)
{
    const char *at = build->text + strspn(build->text, " ");

    SSL_CTX_set_options(build->context, SSL_OP_NO_SSL_MASK);
    do {
        struct gf_bytes version = {.data = at, .size = strcspn(at, " ")};

        if (switch_of(version) == 0)
            return "the versions are TLSv1, TLSv1.1, TLSv1.2 and TLSv1.3";
        SSL_CTX_clear_options(build->context, switch_of(version));
        at += version.size + strspn(at + version.size, " ");
    } while (*at);
    return NULL;
}

static const char *take_ciphers(struct build *build)
{
    return failure_of(SSL_CTX_set_cipher_list(build->context, build->text));
}

static const char *take_ciphersuites(struct build *build)
{
    return failure_of(SSL_CTX_set_ciphersuites(build->context, build->text));
}

static const char *take_groups(struct build *build)
{
    return SSL_CTX_set1_groups_list(build->context, build->text) == 1
               ? NULL
               : "it must name groups like X25519:P-256";
}

/* A CA of the operator's vouches for any name, as in Redis. Those of the system do not. */
static const char *take_server_name(struct build *build)
{
    X509_VERIFY_PARAM *checks = SSL_CTX_get0_param(build->context);

    if (build->options->texts[GF_TLS_CA_FILE][0] || build->options->texts[GF_TLS_CA_DIR][0])
        return NULL;
    return failure_of(SSL_CTX_set_default_verify_paths(build->context) == 1 &&
                      (X509_VERIFY_PARAM_set1_ip_asc(checks, build->text) == 1 ||
                       X509_VERIFY_PARAM_set1_host(checks, build->text, 0) == 1));
}

/* The ciphers come first, because they may set the level of security that keys must meet. */
static const struct step {
    enum gf_tls_text option;
    const char *name;
    const char *(*take)(struct build *build);
} steps[] = {
    {.option = GF_TLS_CIPHERS, .name = "tls-ciphers", .take = take_ciphers},
    {.option = GF_TLS_CIPHERSUITES, .name = "tls-ciphersuites", .take = take_ciphersuites},
    {.option = GF_TLS_PROTOCOLS, .name = "tls-protocols", .take = take_protocols},
    {.option = GF_TLS_GROUPS, .name = "tls-groups", .take = take_groups},
    {.option = GF_TLS_CERT_FILE, .name = "tls-cert-file", .take = take_chain},
    {.option = GF_TLS_KEY_FILE, .name = "tls-key-file", .take = take_key},
    {.option = GF_TLS_CA_FILE, .name = "tls-ca-cert-file", .take = take_ca_file},
    {.option = GF_TLS_CA_DIR, .name = "tls-ca-cert-dir", .take = take_ca_dir},
    {.option = GF_TLS_DH_FILE, .name = "tls-dh-params-file", .take = take_dh},
    {.option = GF_TLS_SERVER_NAME, .name = "the host", .take = take_server_name},
};

static const char *step_take(struct build *build, const struct step *step,
                             const struct gf_tls_files *files)
{
    const char *failure;

    build->text = build->options->texts[step->option];
    if (!build->text[0])
        return NULL;
    if (files->errors[step->option] != GF_OK)
        return gf_error_text(files->errors[step->option]);
    if (step->option >= GF_TLS_FILES_COUNT)
        return step->take(build);
    build->file = BIO_new_mem_buf(files->contents[step->option].data,
                                  (int)files->contents[step->option].size);
    failure = build->file ? step->take(build) : gf_error_text(GF_ENOMEM);
    BIO_free(build->file);
    return failure;
}

/* ---- the whole ------------------------------------------------------------------------------- */

/* Renegotiation would be a handshake on a core, and a cache of sessions a lock between cores. */
static void rules_set(SSL_CTX *context, const struct gf_tls_options *options)
{
    static const int modes[] = {
        [GF_TLS_AUTH_NO] = SSL_VERIFY_NONE,
        [GF_TLS_AUTH_YES] = SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT,
        [GF_TLS_AUTH_OPTIONAL] = SSL_VERIFY_PEER,
    };
    static const unsigned char name[] = "gofish"; /* without one, verified sessions do not resume */

    SSL_CTX_set_options(context, SSL_OP_NO_SSLv3 | SSL_OP_NO_TLSv1 | SSL_OP_NO_TLSv1_1 |
                                     SSL_OP_NO_COMPRESSION | SSL_OP_NO_RENEGOTIATION);
    if (options->prefers_own_ciphers)
        SSL_CTX_set_options(context, SSL_OP_CIPHER_SERVER_PREFERENCE);
    if (options->ticket_s == 0)
        SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
    SSL_CTX_set_num_tickets(context, options->ticket_s > 0);
    SSL_CTX_set_timeout(context, options->ticket_s);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_session_id_context(context, name, sizeof(name));
    SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_dh_auto(context, 1);
    SSL_CTX_set_verify(context, modes[options->auth], NULL);
}

static const char *lack_of(const struct gf_tls_options *options)
{
    char *const *texts = options->texts;

    if (!texts[GF_TLS_CERT_FILE][0] || !texts[GF_TLS_KEY_FILE][0])
        return "it needs tls-cert-file and tls-key-file";
    if (options->auth != GF_TLS_AUTH_NO && !texts[GF_TLS_CA_FILE][0] && !texts[GF_TLS_CA_DIR][0])
        return "it needs tls-ca-cert-file or tls-ca-cert-dir to check clients, or else "
               "tls-auth-clients no";
    return NULL;
}

SSL_CTX *gf_tls_context_create(const struct gf_tls_options *options,
                               const struct gf_tls_files *files,
                               struct gf_tls_certificates *ret_certificates,
                               char ret_why[GF_TLS_WHY_MAX])
{
    bool is_client = options->texts[GF_TLS_SERVER_NAME][0];
    const SSL_METHOD *side = is_client ? TLS_client_method() : TLS_server_method();
    const char *failure = is_client ? NULL : lack_of(options);
    struct build build = {.options = options, .context = failure ? NULL : SSL_CTX_new(side)};

    if (!build.context) {
        snprintf(ret_why, GF_TLS_WHY_MAX, "tls-port: %s", failure ? failure : gf_tls_take_error());
        return NULL;
    }
    rules_set(build.context, options);
    for (const struct step *step = steps; step < steps + GF_COUNT(steps); step++) {
        failure = step_take(&build, step, files);
        ERR_clear_error();
        if (failure) {
            snprintf(ret_why, GF_TLS_WHY_MAX, "%s %.250s: %s", step->name, build.text, failure);
            SSL_CTX_free(build.context);
            return NULL;
        }
    }
    *ret_certificates = build.certificates;
    return build.context;
}
