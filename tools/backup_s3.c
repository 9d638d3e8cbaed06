/* A store in an S3 bucket. See backup_store.h.
 *
 * A file is one object, written with one PUT. Every request can be repeated without harm.
 * libcurl signs a URL as it is written, so the parameters of a query are sorted and escaped here.
 */
#include <curl/curl.h>
#include <openssl/sha.h>
#include <poll.h>
#include <stdio.h>

#include "core/alloc.h"
#include "core/list.h"
#include "core/text.h"
#include "tools/backup_file.h"
#include "tools/backup_part.h"
#include "tools/backup_store.h"
#include "tools/backup_xml.h"
#include "tools/client.h"

#define TRIES_MAX 8
#define RETRY_FIRST_MS 100 /* it doubles: 13 s in all */
#define SILENCE_MAX_S 15L
#define REQUEST_MAX_S 600L
#define PAGES_MAX 10000 /* of a listing, with 1000 names each */
#define NAMES_SIZE_MAX (256u << 20)

struct s3 {
    struct backup_store store;
    CURL *curl;
    char bucket_url[PATH_MAX];
    char prefix[PATH_MAX]; /* empty, or it ends with a slash */
    char error[CURL_ERROR_SIZE];
    struct gf_buf answer; /* to the last request */
};

static struct s3 *s3_of(struct backup_store *store)
{
    return gf_container(store, struct s3, store);
}

/* The option, or else the environment's variable, or else NULL. */
static const char *setting(const char *option, const char *variable)
{
    const char *value = option ? option : getenv(variable);

    return value && *value ? value : NULL;
}

/* ---- one request --------------------------------------------------------------------------- */

static size_t answer_add(const char *data, size_t one, size_t size, void *context)
{
    struct gf_buf *answer = context;

    (void)one;
    if (answer->size + size > BACKUP_PART_MAX)
        return 0;
    gf_buf_add(answer, (struct gf_bytes){data, size});
    return size;
}

static void header_add(struct curl_slist **headers, const char *name, const char *value)
{
    struct gf_buf line = {0};

    gf_text_format(&line, "%s: %s%c", name, value, 0);
    *headers = curl_slist_append(*headers, line.data);
    if (!*headers)
        client_fail(CLIENT_FAILED, "no memory for a request");
    gf_buf_deinit(&line);
}

static struct curl_slist *headers_create(struct gf_bytes body)
{
    const char *token = setting(NULL, "AWS_SESSION_TOKEN");
    struct curl_slist *headers = NULL;
    uint8_t digest[SHA256_DIGEST_LENGTH];
    char hex[2 * sizeof(digest) + 1];

    SHA256((const uint8_t *)body.data, body.size, digest);
    for (size_t i = 0; i < sizeof(digest); i++)
        snprintf(hex + 2 * i, 3, "%02x", digest[i]);
    header_add(&headers, "x-amz-content-sha256", hex);
    if (body.size > 0)
        header_add(&headers, "content-type", "application/octet-stream");
    if (token)
        header_add(&headers, "x-amz-security-token", token);
    return headers;
}

static struct gf_bytes answer_text(const struct s3 *s3, const char *name)
{
    return backup_xml_text(gf_buf_bytes(&s3->answer), name);
}

static bool is_worth_retry(const struct s3 *s3, CURLcode code, long status)
{
    if (code == CURLE_OK)
        return status >= 500 || status == 429 ||
               (status == 400 && gf_bytes_is(answer_text(s3, "Code"), "RequestTimeout"));
    return code != CURLE_PEER_FAILED_VERIFICATION && code != CURLE_SSL_CACERT_BADFILE &&
           code != CURLE_URL_MALFORMAT && code != CURLE_WRITE_ERROR;
}

/* Returns the status of HTTP, or 0 with s3->error. */
static long request_perform(struct s3 *s3)
{
    for (int tries = 1;; tries++) {
        long status = 0;
        CURLcode code;

        s3->answer.size = 0;
        code = curl_easy_perform(s3->curl);
        if (code == CURLE_OK)
            curl_easy_getinfo(s3->curl, CURLINFO_RESPONSE_CODE, &status);
        else if (code == CURLE_WRITE_ERROR)
            snprintf(s3->error, sizeof(s3->error), "the answer is too large");
        else if (!s3->error[0])
            snprintf(s3->error, sizeof(s3->error), "%s", curl_easy_strerror(code));
        if (tries == TRIES_MAX || !is_worth_retry(s3, code, status))
            return status;
        poll(NULL, 0, RETRY_FIRST_MS << (tries - 1));
    }
}

/* Returns false if there is no such object to read or remove. */
static bool request(struct s3 *s3, const char *method, const char *url, struct gf_bytes body)
{
    struct curl_slist *headers = headers_create(body);
    char code[CLIENT_QUOTED_MAX + 4], message[CLIENT_QUOTED_MAX + 4];
    long status;

    curl_easy_setopt(s3->curl, CURLOPT_URL, url);
    curl_easy_setopt(s3->curl, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(s3->curl, CURLOPT_POSTFIELDSIZE, (long)body.size);
    curl_easy_setopt(s3->curl, CURLOPT_POSTFIELDS, body.data);
    if (body.size == 0)
        curl_easy_setopt(s3->curl, CURLOPT_HTTPGET, 1L);
    curl_easy_setopt(s3->curl, CURLOPT_CUSTOMREQUEST, method);
    status = request_perform(s3);
    curl_slist_free_all(headers);
    if (status == 0)
        client_fail(CLIENT_FAILED, "%s %s: %s", method, url, s3->error);
    if (status == 404 && body.size == 0 && gf_bytes_is(answer_text(s3, "Code"), "NoSuchKey"))
        return false;
    if (status / 100 != 2)
        client_fail(CLIENT_FAILED, "%s %s: status %ld %s %s", method, url, status,
                    client_quote(answer_text(s3, "Code"), code),
                    client_quote(answer_text(s3, "Message"), message));
    return true;
}

/* ---- the store ----------------------------------------------------------------------------- */

static const char *object_url(char url[PATH_MAX], const struct s3 *s3, const char *backup,
                              const char *file)
{
    return backup_file_path(url, "%s/%s%s/%s", s3->bucket_url, s3->prefix, backup, file);
}

static void s3_put(struct backup_store *store, const char *backup, const char *file,
                   struct gf_bytes content)
{
    char url[PATH_MAX];

    request(s3_of(store), "PUT", object_url(url, s3_of(store), backup, file), content);
}

static bool s3_get(struct backup_store *store, const char *backup, const char *file,
                   struct gf_buf *content)
{
    struct s3 *s3 = s3_of(store);
    char url[PATH_MAX];

    content->size = 0;
    if (!request(s3, "GET", object_url(url, s3, backup, file), GF_BYTES("")))
        return false;
    gf_buf_add(content, gf_buf_bytes(&s3->answer));
    return true;
}

static void s3_remove(struct backup_store *store, const char *backup, const char *file)
{
    char url[PATH_MAX];

    request(s3_of(store), "DELETE", object_url(url, s3_of(store), backup, file), GF_BYTES(""));
}

/* Appends "name=value&", unless the value is empty. */
static void query_add(struct s3 *s3, struct gf_buf *url, const char *name, struct gf_bytes value)
{
    char *escaped;

    if (value.size == 0)
        return;
    escaped = curl_easy_escape(s3->curl, value.data, (int)value.size);
    if (!escaped)
        client_fail(CLIENT_FAILED, "no memory for a request");
    gf_text_format(url, "%s=%s&", name, escaped);
    curl_free(escaped);
}

static void page_request(struct s3 *s3, const char *prefix, struct gf_bytes token)
{
    struct gf_buf url = {0};

    gf_text_format(&url, "%s?", s3->bucket_url);
    query_add(s3, &url, "continuation-token", token);
    query_add(s3, &url, "delimiter", GF_BYTES("/"));
    query_add(s3, &url, "list-type", GF_BYTES("2"));
    query_add(s3, &url, "prefix", gf_bytes_of(prefix));
    url.data[url.size - 1] = '\0';
    if (request(s3, "GET", url.data, GF_BYTES("")) && answer_text(s3, "IsTruncated").size == 0)
        client_fail(CLIENT_FAILED, "GET %s: the answer is no listing of S3", url.data);
    gf_buf_deinit(&url);
}

static void s3_list(struct backup_store *store, const char *backup, struct gf_buf *names)
{
    struct s3 *s3 = s3_of(store);
    struct gf_bytes token = GF_BYTES("");
    char prefix[PATH_MAX];

    backup_file_path(prefix, "%s%s%s", s3->prefix, backup, *backup ? "/" : "");
    for (int pages = 0; pages < PAGES_MAX && names->size < NAMES_SIZE_MAX; pages++) {
        page_request(s3, prefix, token);
        backup_xml_names(gf_buf_bytes(&s3->answer), prefix, names);
        if (!gf_bytes_is(answer_text(s3, "IsTruncated"), "true"))
            return;
        token = answer_text(s3, "NextContinuationToken");
        if (token.size == 0)
            break;
    }
    client_fail(CLIENT_FAILED, "the listing of %s/%s does not end", s3->bucket_url, prefix);
}

static void s3_close(struct backup_store *store)
{
    struct s3 *s3 = s3_of(store);

    curl_easy_cleanup(s3->curl);
    gf_buf_deinit(&s3->answer);
    gf_free(GF_MEMORY_OTHER, s3);
}

/* ---- opening ------------------------------------------------------------------------------- */

static const char *slash_after(struct gf_bytes path)
{
    return path.size > 0 && path.data[path.size - 1] != '/' ? "/" : "";
}

static void s3_locate(struct s3 *s3, const struct backup_location *location, const char *region)
{
    const char *endpoint = setting(location->s3_endpoint, "AWS_ENDPOINT_URL");
    struct gf_bytes path = gf_bytes_of(location->text);
    struct gf_bytes bucket;
    char amazon[PATH_MAX];

    if (!gf_text_take(&path, "s3://") || !backup_path_is_plain(path))
        client_fail(CLIENT_USAGE, "%s is not s3://BUCKET/PREFIX, with letters, digits and -_./",
                    location->text);
    if (!endpoint)
        endpoint = backup_file_path(amazon, "https://s3.%s.amazonaws.com", region);
    if (strstr(endpoint, "https://") != endpoint && strstr(endpoint, "http://") != endpoint)
        client_fail(CLIENT_USAGE, "the endpoint of S3 must begin with https:// or http://");
    bucket = gf_text_cut(&path, '/');
    backup_file_path(s3->bucket_url, "%s%s%.*s", endpoint, slash_after(gf_bytes_of(endpoint)),
                     (int)bucket.size, bucket.data);
    backup_file_path(s3->prefix, "%.*s%s", (int)path.size, path.data, slash_after(path));
}

static void s3_sign_in(struct s3 *s3, const char *region)
{
    const char *key = setting(NULL, "AWS_ACCESS_KEY_ID");
    const char *secret = setting(NULL, "AWS_SECRET_ACCESS_KEY");
    char scope[PATH_MAX];

    if (!key || !secret)
        client_fail(CLIENT_USAGE, "S3 needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
    backup_file_path(scope, "aws:amz:%s:s3", region);
    /* Without this option, libcurl would send the secret itself. */
    if (curl_easy_setopt(s3->curl, CURLOPT_AWS_SIGV4, scope) != CURLE_OK)
        client_fail(CLIENT_FAILED, "this libcurl cannot sign requests for S3");
    curl_easy_setopt(s3->curl, CURLOPT_USERNAME, key);
    curl_easy_setopt(s3->curl, CURLOPT_PASSWORD, secret);
}

struct backup_store *backup_s3_open(const struct backup_location *location)
{
    const char *region = setting(setting(location->s3_region, "AWS_REGION"), "AWS_DEFAULT_REGION");
    const char *cacert = setting(location->s3_cacert, "AWS_CA_BUNDLE");
    struct s3 *s3 = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*s3));

    s3->store = (struct backup_store){s3_put, s3_get, s3_list, s3_remove, s3_close};
    s3->curl = curl_easy_init();
    if (!s3->curl)
        client_fail(CLIENT_FAILED, "libcurl does not start");
    if (!region)
        region = "us-east-1";
    s3_locate(s3, location, region);
    s3_sign_in(s3, region);
    if (cacert)
        curl_easy_setopt(s3->curl, CURLOPT_CAINFO, cacert);
    curl_easy_setopt(s3->curl, CURLOPT_ERRORBUFFER, s3->error);
    curl_easy_setopt(s3->curl, CURLOPT_WRITEFUNCTION, answer_add);
    curl_easy_setopt(s3->curl, CURLOPT_WRITEDATA, &s3->answer);
    curl_easy_setopt(s3->curl, CURLOPT_CONNECTTIMEOUT, SILENCE_MAX_S);
    curl_easy_setopt(s3->curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
    curl_easy_setopt(s3->curl, CURLOPT_LOW_SPEED_TIME, SILENCE_MAX_S);
    curl_easy_setopt(s3->curl, CURLOPT_TIMEOUT, REQUEST_MAX_S);
    return &s3->store;
}
