/* The canonical request, and its signature. See backup_sign.h. */
#include "tools/backup_sign.h"

#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <time.h>

#include "core/text.h"
#include "tools/backup_file.h"
#include "tools/client.h"

#define ALGORITHM "AWS4-HMAC-SHA256"

struct hex {
    char text[2 * SHA256_DIGEST_LENGTH + 1];
};

struct signer {
    struct backup_http *http;
    char date[sizeof("20260131T235959Z")];
    struct gf_buf canonical;
    struct gf_buf names; /* of the headers, each with a ';' */
};

static struct hex hex_of(const void *digest)
{
    struct hex hex;

    for (size_t i = 0; i < SHA256_DIGEST_LENGTH; i++)
        snprintf(hex.text + 2 * i, 3, "%02x", ((const uint8_t *)digest)[i]);
    return hex;
}

static struct hex hash_of(struct gf_bytes bytes)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];

    SHA256((const uint8_t *)bytes.data, bytes.size, digest);
    return hex_of(digest);
}

/* In the order of their names. */
static void header_add(struct signer *signer, const char *name, const char *value)
{
    backup_http_add_header(signer->http, name, value);
    gf_text_format(&signer->canonical, "%s:%s\n", name, value);
    gf_text_format(&signer->names, "%s;", name);
}

/* A bucket with Object Lock demands a checksum. More stores know this one than x-amz-checksum-*. */
static void content_add(struct signer *signer, struct gf_bytes body)
{
    uint8_t digest[EVP_MAX_MD_SIZE], base64[2 * EVP_MAX_MD_SIZE];
    size_t size;

    if (EVP_Q_digest(NULL, "MD5", "-fips", body.data, body.size, digest, &size)) {
        EVP_EncodeBlock(base64, digest, (int)size);
        header_add(signer, "content-md5", (const char *)base64);
    }
    header_add(signer, "content-type", "application/octet-stream");
}

static void request_add(struct signer *signer, const struct backup_http_request *request,
                        const char *session)
{
    struct gf_bytes query = gf_bytes_of(strstr(request->url, "://") + strlen("://"));
    struct gf_bytes host = gf_text_cut(&query, '/');
    struct gf_bytes path = gf_text_cut(&query, '?');
    struct hex body = hash_of(request->body);
    char text[PATH_MAX];

    gf_text_format(&signer->canonical, "%s\n/%.*s\n%.*s\n", request->method, (int)path.size,
                   path.data, (int)query.size, query.data);
    if (request->body.size > 0)
        content_add(signer, request->body);
    header_add(signer, "host", backup_file_path(text, "%.*s", (int)host.size, host.data));
    header_add(signer, "x-amz-content-sha256", body.text);
    header_add(signer, "x-amz-date", signer->date);
    if (session[0])
        header_add(signer, "x-amz-security-token", session);
    signer->names.data[signer->names.size - 1] = '\0';
    gf_text_format(&signer->canonical, "\n%s\n%s", signer->names.data, body.text);
}

static void key_derive(struct gf_buf *key, struct gf_bytes text)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];

    if (!HMAC(EVP_sha256(), key->data, (int)key->size, (const uint8_t *)text.data, text.size,
              digest, NULL))
        client_fail(CLIENT_FAILED, "OpenSSL cannot sign a request");
    key->size = 0;
    gf_buf_add(key, (struct gf_bytes){(const char *)digest, sizeof(digest)});
}

void backup_sign(struct backup_http *http, const struct backup_keys *keys,
                 const struct backup_http_request *request)
{
    struct signer signer = {.http = http};
    char scope[PATH_MAX], text[PATH_MAX];
    struct gf_buf key = {0};
    time_t now = time(NULL);
    struct tm parts;

    strftime(signer.date, sizeof(signer.date), "%Y%m%dT%H%M%SZ", gmtime_r(&now, &parts));
    request_add(&signer, request, keys->session.data);
    backup_file_path(scope, "%.8s/%s/s3/aws4_request", signer.date, keys->region);
    backup_file_path(text, ALGORITHM "\n%s\n%s\n%s", signer.date, scope,
                     hash_of(gf_buf_bytes(&signer.canonical)).text);

    gf_text_format(&key, "AWS4%s", keys->secret.data);
    for (struct gf_bytes rest = gf_bytes_of(scope); rest.size > 0;)
        key_derive(&key, gf_text_cut(&rest, '/'));
    key_derive(&key, gf_bytes_of(text));
    backup_file_path(text, ALGORITHM " Credential=%s/%s, SignedHeaders=%s, Signature=%s",
                     keys->id.data, scope, signer.names.data, hex_of(key.data).text);
    backup_http_add_header(http, "Authorization", text);
    gf_buf_deinit(&key);
    gf_buf_deinit(&signer.canonical);
    gf_buf_deinit(&signer.names);
}
