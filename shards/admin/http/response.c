/* See response.h. */
#include "shards/admin/http/response.h"

#include "core/error.h"
#include "core/text.h"

#define JSON_TYPE "application/json"

static const char policy[] =
    "Cache-Control: no-store\r\n"
    "X-Content-Type-Options: nosniff\r\n"
    "Cross-Origin-Resource-Policy: same-origin\r\n"
    "Content-Security-Policy: default-src 'self'; base-uri 'none'; form-action 'none'; "
    "frame-ancestors 'none'\r\n";

static const struct status {
    uint16_t code;
    const char *name;
    const char *refusal;
} statuses[] = {
    {200, "OK", NULL},
    {400, "Bad Request", "ERR malformed HTTP request"},
    {401, "Unauthorized", NULL},
    {403, "Forbidden", NULL},
    {404, "Not Found", NULL},
    {405, "Method Not Allowed", NULL},
    {408, "Request Timeout", "ERR the request takes too long to arrive"},
    {413, "Content Too Large", "ERR the body is larger than http-max-body-size"},
    {431, "Request Header Fields Too Large", "ERR the URL and headers are larger than 16 KiB"},
    {500, "Internal Server Error", NULL},
    {503, "Service Unavailable", "OOM there is no memory for this request"},
};

static const struct status *status_find(uint16_t code)
{
    size_t i = 0;

    while (i + 1 < GF_COUNT(statuses) && statuses[i].code != code)
        i++;
    GF_ASSERT(statuses[i].code == code);
    return &statuses[i];
}

void gf_http_response_init(struct gf_http_response *response)
{
    *response =
        (struct gf_http_response){.status = 200, .type = JSON_TYPE, .json.out = &response->body};
}

void gf_http_response_add(struct gf_http_response *response, struct gf_bytes bytes)
{
    if (bytes.size > 0 && gf_buf_append(&response->body, bytes) != GF_OK)
        response->json.has_failed = true;
}

void gf_http_response_fail(struct gf_http_response *response, uint16_t status, struct gf_bytes text)
{
    gf_buf_deinit(&response->body);
    response->status = status;
    response->type = JSON_TYPE;
    response->json = (struct gf_json_writer){.out = &response->body};
    gf_json_write_begin(&response->json, '{');
    gf_json_write_name(&response->json, GF_BYTES("error"));
    gf_json_write_string(&response->json, text);
    gf_json_write_end(&response->json, '}');
}

void gf_http_response_refuse(struct gf_http_response *response, uint16_t status)
{
    gf_http_response_fail(response, status, gf_bytes_of(status_find(status)->refusal));
}

struct gf_buf gf_http_response_head(const struct gf_http_response *response)
{
    struct gf_buf head = {0};

    gf_text_format(&head, "HTTP/1.1 %u %s\r\nContent-Type: %s\r\nConnection: %s\r\n%s%s",
                   response->status, status_find(response->status)->name, response->type,
                   response->closes ? "close" : "keep-alive", policy,
                   response->headers ? response->headers : "");
    if (!response->is_stream)
        gf_text_format(&head, "Content-Length: %zu\r\n", response->body.size);
    if (response->status == 401)
        gf_buf_add_text(&head, "WWW-Authenticate: Bearer\r\n");
    if (response->origin.size > 0)
        gf_text_format(&head, "Access-Control-Allow-Origin: %.*s\r\nVary: Origin\r\n",
                       (int)response->origin.size, response->origin.data);
    gf_buf_add_text(&head, "\r\n");
    return head;
}
