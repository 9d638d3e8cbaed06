/* An HTTP response. Its head tells browsers to cache, guess, embed and load nothing. */
#pragma once

#include "protocol/json/writer.h"

/* It must stay where gf_http_response_init has made it. */
struct gf_http_response {
    uint16_t status;        /* 200 at first */
    const char *type;       /* Content-Type; that of JSON at first */
    const char *headers;    /* further lines, each with its CR LF; or NULL */
    struct gf_bytes origin; /* the foreign page that may read it; or empty */
    bool closes;            /* it is the connection's last */
    bool is_stream;         /* its body ends with the connection */
    struct gf_buf body;
    struct gf_json_writer json; /* writes to `body` */
};

void gf_http_response_init(struct gf_http_response *response);

/* gf_http_response_add - appends to the body. Without memory, it sets json.has_failed. */
void gf_http_response_add(struct gf_http_response *response, struct gf_bytes bytes);

/* gf_http_response_fail - replaces the body by {"error": text}. */
void gf_http_response_fail(struct gf_http_response *response, uint16_t status,
                           struct gf_bytes text);

/* gf_http_response_refuse - the same with the usual text for 400, 408, 413, 431 or 503. */
void gf_http_response_refuse(struct gf_http_response *response, uint16_t status);

static inline bool gf_http_response_has_failed(const struct gf_http_response *response)
{
    return response->status >= 400;
}

/* gf_http_response_head - the caller owns it. */
struct gf_buf gf_http_response_head(const struct gf_http_response *response);
