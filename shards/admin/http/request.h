/* An HTTP/1 request, and its parser. request.c is the only file that knows the library.
 *
 * It refuses what a proxy in front might read in another way: a line without CR LF, a folded
 * header, a space in a name, a known header twice, two ways to tell the body's size, and trailers.
 */
#pragma once

#include "core/buf.h"

#define GF_HTTP_HEAD_SIZE_MAX 16384u /* the request line and all headers */

enum gf_http_method {
    GF_HTTP_GET = 1u << 0,
    GF_HTTP_HEAD = 1u << 1,
    GF_HTTP_POST = 1u << 2,
    GF_HTTP_PUT = 1u << 3,
    GF_HTTP_OPTIONS = 1u << 4,
};

/* The headers that the server looks at. */
enum gf_http_field {
    GF_HTTP_HOST,
    GF_HTTP_ORIGIN,
    GF_HTTP_AUTHORIZATION,
    GF_HTTP_EXPECT,
    GF_HTTP_CONTENT_LENGTH,
    GF_HTTP_TRANSFER_ENCODING,
    GF_HTTP_UPSTASH_ENCODING,
    GF_HTTP_UPSTASH_FORMAT,
    GF_HTTP_UPSTASH_SDK,
    GF_HTTP_FIELDS_COUNT
};

/* Zeroed: nothing has arrived. */
struct gf_http_request {
    bool has_head; /* from then on, everything but `body` is final */
    bool is_whole;
    bool keeps_alive;
    uint16_t refusal; /* the status for a request that cannot be read; or 0 */
    uint32_t method;  /* enum gf_http_method; 0 for any other */
    struct gf_bytes fields[GF_HTTP_FIELDS_COUNT]; /* `data` is NULL for one that is missing */
    struct gf_bytes path, query;                  /* of the target, not decoded */
    struct gf_buf body;
    struct gf_http_parser *parser; /* owned; it has the bytes of the fields */
};

/* gf_http_request_parse - takes whole lines up to the end of the head. Once it has the head, it
 * takes bytes up to the end of the body. Returns how many; the caller offers the rest again. */
size_t gf_http_request_parse(struct gf_http_request *request, struct gf_bytes bytes,
                             size_t body_size_max);

/* gf_http_request_deinit - it is zeroed afterwards. */
void gf_http_request_deinit(struct gf_http_request *request);
