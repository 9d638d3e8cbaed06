/* A store in an S3 bucket. See backup_store.h.
 *
 * A file is one object, written with one PUT. Every request can be repeated without harm.
 */
#include <poll.h>

#include "core/alloc.h"
#include "core/list.h"
#include "core/text.h"
#include "tools/backup_file.h"
#include "tools/backup_sign.h"
#include "tools/backup_store.h"
#include "tools/backup_xml.h"
#include "tools/client.h"
#include "tools/progress.h"

#define PATIENCE_MS 60000u       /* as long as a node keeps its log for a silent backup */
#define FIRST_PATIENCE_MS 13000u /* an endpoint that has never answered is most likely wrong */
#define PAUSE_FIRST_MS 100
#define PAUSE_MAX_MS 3200
#define DOUBTS_MAX 6u   /* with their pauses, six seconds */
#define PAGES_MAX 10000 /* of a listing, with 1000 names each */
#define NAMES_SIZE_MAX (256u << 20)

struct s3 {
    struct backup_store store;
    struct backup_http http;
    struct backup_keys keys;
    char bucket_url[PATH_MAX];
    char prefix[PATH_MAX]; /* empty, or it ends with a slash */
    bool is_given_up;      /* the clean-up after an outage does not wait again */
    bool has_succeeded;    /* any request */
    uint32_t doubts_count; /* refusals of the token or of its keys before that */
};

static struct s3 *s3_of(struct backup_store *store)
{
    return gf_container(store, struct s3, store);
}

/* ---- one request --------------------------------------------------------------------------- */

static _Noreturn void request_fail(const struct s3 *s3)
{
    if (s3->keys.flaw[0])
        client_fail(CLIENT_FAILED, "%s", s3->keys.flaw);
    backup_http_fail(&s3->http);
}

static bool are_keys_refused(const struct backup_http *http)
{
    return backup_http_has_code(http, "ExpiredToken") ||
           backup_http_has_code(http, "InvalidToken") ||
           backup_http_has_code(http, "TokenRefreshRequired") ||
           backup_http_has_code(http, "InvalidAccessKeyId");
}

/* Returns false after a failure that may pass.
 *
 * No code tells whether a refusal of a web identity lasts: STS may have missed the issuer, a role
 * may be new, or the token's file is being replaced. So each is tried again. If the identity has
 * never worked, it is most likely wrong, and gets only a few tries. */
static bool request_try(struct s3 *s3, const struct backup_http_request *request)
{
    struct backup_http *http = &s3->http;
    bool is_doubtful = true;

    if (backup_keys_renew(&s3->keys, http)) {
        backup_sign(http, &s3->keys, request);
        if (backup_http_send(http, request) ||
            (request->body.size == 0 && backup_http_has_code(http, "NoSuchKey"))) {
            s3->has_succeeded = true;
            return true;
        }
        is_doubtful = are_keys_refused(http) && backup_keys_expire(&s3->keys);
    }
    if (!s3->keys.flaw[0] && backup_http_is_worth_retry(http))
        return false;
    if (!is_doubtful || (!s3->has_succeeded && s3->doubts_count++ >= DOUBTS_MAX))
        request_fail(s3);
    return false;
}

/* Returns false if there is no such object to read or remove. */
static bool request(struct s3 *s3, const char *method, const char *url, struct gf_bytes body)
{
    uint64_t failed_ms = 0;
    int pause_ms = PAUSE_FIRST_MS;

    while (!request_try(s3, &(struct backup_http_request){method, url, body})) {
        if (failed_ms == 0)
            failed_ms = progress_now_ms();
        s3->is_given_up |= progress_now_ms() - failed_ms >=
                           (s3->http.was_answered ? PATIENCE_MS : FIRST_PATIENCE_MS);
        if (s3->is_given_up)
            request_fail(s3);
        poll(NULL, 0, pause_ms);
        if (pause_ms < PAUSE_MAX_MS)
            pause_ms *= 2;
    }
    return s3->http.status / 100 == 2;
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

static bool s3_offer(struct backup_store *store, const char *backup, const char *file,
                     struct gf_bytes content)
{
    char url[PATH_MAX];

    object_url(url, s3_of(store), backup, file);
    return request_try(s3_of(store), &(struct backup_http_request){"PUT", url, content});
}

static bool s3_get(struct backup_store *store, const char *backup, const char *file,
                   struct gf_buf *content)
{
    struct s3 *s3 = s3_of(store);
    char url[PATH_MAX];

    content->size = 0;
    if (!request(s3, "GET", object_url(url, s3, backup, file), GF_BYTES("")))
        return false;
    gf_buf_add(content, gf_buf_bytes(&s3->http.answer));
    return true;
}

static void s3_remove(struct backup_store *store, const char *backup, const char *file)
{
    char url[PATH_MAX];

    request(s3_of(store), "DELETE", object_url(url, s3_of(store), backup, file), GF_BYTES(""));
}

static void page_request(struct s3 *s3, const char *prefix, struct gf_bytes token)
{
    struct gf_buf url = {0};

    gf_text_format(&url, "%s?", s3->bucket_url);
    backup_http_add_parameter(&url, "continuation-token", token);
    backup_http_add_parameter(&url, "delimiter", GF_BYTES("/"));
    backup_http_add_parameter(&url, "list-type", GF_BYTES("2"));
    backup_http_add_parameter(&url, "prefix", gf_bytes_of(prefix));
    url.data[url.size - 1] = '\0';
    if (request(s3, "GET", url.data, GF_BYTES("")) &&
        backup_http_text(&s3->http, "IsTruncated").size == 0)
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
        backup_xml_names(gf_buf_bytes(&s3->http.answer), prefix, names);
        if (!gf_bytes_is(backup_http_text(&s3->http, "IsTruncated"), "true"))
            return;
        token = backup_http_text(&s3->http, "NextContinuationToken");
        if (token.size == 0)
            break;
    }
    client_fail(CLIENT_FAILED, "the listing of %s/%s does not end", s3->bucket_url, prefix);
}

static void s3_close(struct backup_store *store)
{
    struct s3 *s3 = s3_of(store);

    backup_http_deinit(&s3->http);
    backup_keys_deinit(&s3->keys);
    gf_free(GF_MEMORY_OTHER, s3);
}

/* ---- opening ------------------------------------------------------------------------------- */

static const char *slash_after(struct gf_bytes path)
{
    return path.size > 0 && path.data[path.size - 1] != '/' ? "/" : "";
}

static void s3_locate(struct s3 *s3, const struct backup_location *location, const char *endpoint,
                      const char *region)
{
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

struct backup_store *backup_s3_open(const struct backup_location *location)
{
    const char *endpoint = backup_http_setting(location->s3_endpoint, "AWS_ENDPOINT_URL");
    const char *region = backup_http_setting(backup_http_setting(location->s3_region, "AWS_REGION"),
                                             "AWS_DEFAULT_REGION");
    struct s3 *s3 = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*s3));

    s3->store = (struct backup_store){s3_put, s3_offer, s3_get, s3_list, s3_remove, s3_close};
    if (!region)
        region = "us-east-1";
    s3_locate(s3, location, endpoint, region);
    backup_keys_init(&s3->keys, region, endpoint);
    backup_http_init(&s3->http, backup_http_setting(location->s3_cacert, "AWS_CA_BUNDLE"));
    return &s3->store;
}
