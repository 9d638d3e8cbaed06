/* One try of a request, and what its failure means. See backup_http.h. */
#include "tools/backup_http.h"

#include "core/text.h"
#include "tools/backup_part.h"
#include "tools/backup_xml.h"
#include "tools/client.h"

#define SILENCE_MAX_S 15L
#define REQUEST_MAX_S 600L

const char *backup_http_setting(const char *option, const char *variable)
{
    const char *value = option ? option : getenv(variable);

    return value && *value ? value : NULL;
}

static size_t answer_add(const char *data, size_t one, size_t size, void *context)
{
    struct gf_buf *answer = context;

    (void)one;
    if (answer->size + size > BACKUP_PART_MAX)
        return 0;
    gf_buf_add(answer, (struct gf_bytes){data, size});
    return size;
}

void backup_http_init(struct backup_http *http, const char *cacert)
{
    *http = (struct backup_http){.curl = curl_easy_init()};
    if (!http->curl)
        client_fail(CLIENT_FAILED, "libcurl does not start");
    if (!cacert) /* OpenSSL's way to name the system's file; libcurl knows only Debian's */
        cacert = backup_http_setting(NULL, "SSL_CERT_FILE");
    if (cacert)
        curl_easy_setopt(http->curl, CURLOPT_CAINFO, cacert);
    curl_easy_setopt(http->curl, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(http->curl, CURLOPT_ERRORBUFFER, http->error);
    curl_easy_setopt(http->curl, CURLOPT_WRITEFUNCTION, answer_add);
    curl_easy_setopt(http->curl, CURLOPT_WRITEDATA, &http->answer);
    curl_easy_setopt(http->curl, CURLOPT_CONNECTTIMEOUT, SILENCE_MAX_S);
    curl_easy_setopt(http->curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
    curl_easy_setopt(http->curl, CURLOPT_LOW_SPEED_TIME, SILENCE_MAX_S);
    curl_easy_setopt(http->curl, CURLOPT_TIMEOUT, REQUEST_MAX_S);
}

void backup_http_deinit(struct backup_http *http)
{
    curl_easy_cleanup(http->curl);
    gf_buf_deinit(&http->answer);
}

void backup_http_add_parameter(struct gf_buf *query, const char *name, struct gf_bytes value)
{
    char *escaped;

    if (value.size == 0)
        return;
    escaped = curl_easy_escape(NULL, value.data, (int)value.size);
    if (!escaped)
        client_fail(CLIENT_FAILED, "no memory for a request");
    gf_text_format(query, "%s=%s&", name, escaped);
    curl_free(escaped);
}

void backup_http_add_header(struct backup_http *http, const char *name, const char *value)
{
    struct gf_buf line = {0};

    if (strpbrk(value, "\r\n"))
        client_fail(CLIENT_FAILED, "a key or setting for S3 has a line break");
    gf_text_format(&line, "%s: %s%c", name, value, 0);
    http->headers = curl_slist_append(http->headers, line.data);
    if (!http->headers)
        client_fail(CLIENT_FAILED, "no memory for a request");
    gf_buf_deinit(&line);
}

bool backup_http_send(struct backup_http *http, const struct backup_http_request *request)
{
    curl_easy_setopt(http->curl, CURLOPT_URL, request->url);
    curl_easy_setopt(http->curl, CURLOPT_HTTPHEADER, http->headers);
    curl_easy_setopt(http->curl, CURLOPT_POSTFIELDSIZE, (long)request->body.size);
    curl_easy_setopt(http->curl, CURLOPT_POSTFIELDS, request->body.data);
    if (request->body.size == 0)
        curl_easy_setopt(http->curl, CURLOPT_HTTPGET, 1L);
    curl_easy_setopt(http->curl, CURLOPT_CUSTOMREQUEST, request->method);
    http->method = request->method;
    http->url = request->url;
    http->answer.size = 0;
    http->status = 0;
    http->code = curl_easy_perform(http->curl);
    if (http->code == CURLE_OK)
        curl_easy_getinfo(http->curl, CURLINFO_RESPONSE_CODE, &http->status);
    http->was_answered |= http->status != 0;
    curl_slist_free_all(http->headers);
    http->headers = NULL;
    return http->status / 100 == 2;
}

struct gf_bytes backup_http_text(const struct backup_http *http, const char *name)
{
    return backup_xml_text(gf_buf_bytes(&http->answer), name);
}

bool backup_http_has_code(const struct backup_http *http, const char *code)
{
    return http->status / 100 == 4 && gf_bytes_is(backup_http_text(http, "Code"), code);
}

bool backup_http_is_worth_retry(const struct backup_http *http)
{
    static const char *const passing[] = {
        "RequestTimeout",       "OperationAborted",    "BadDigest",
        "Throttling",           "ThrottlingException", "RequestLimitExceeded",
        "IDPCommunicationError"};
    CURLcode code = http->code;

    if (code != CURLE_OK)
        return code != CURLE_PEER_FAILED_VERIFICATION && code != CURLE_SSL_CACERT_BADFILE &&
               code != CURLE_URL_MALFORMAT && code != CURLE_UNSUPPORTED_PROTOCOL &&
               code != CURLE_WRITE_ERROR;
    for (size_t i = 0; i < GF_COUNT(passing); i++) {
        if (backup_http_has_code(http, passing[i]))
            return true;
    }
    return http->status >= 500 || http->status == 429 || http->status == 408;
}

_Noreturn void backup_http_fail(const struct backup_http *http)
{
    char code[CLIENT_QUOTED_MAX + 4], message[CLIENT_QUOTED_MAX + 4];
    const char *error = http->error[0] ? http->error : curl_easy_strerror(http->code);

    if (http->status == 0)
        client_fail(CLIENT_FAILED, "%s %s: %s", http->method, http->url,
                    http->code == CURLE_WRITE_ERROR ? "the answer is too large" : error);
    client_fail(CLIENT_FAILED, "%s %s: status %ld %s %s", http->method, http->url, http->status,
                client_quote(backup_http_text(http, "Code"), code),
                client_quote(backup_http_text(http, "Message"), message));
}
