/* Feeds llhttp. It gets the head in whole lines, so no name or value comes in pieces. */
#include "shards/admin/http/request.h"

#include <llhttp.h>

#include "core/alloc.h"
#include "core/error.h"
#include "core/text.h"

struct gf_http_parser {
    llhttp_t library;
    size_t body_size_max;
    struct gf_bytes *field; /* gets the next value; or NULL */
    size_t head_size;
    char head[];
};

static const char *const names[GF_HTTP_FIELDS_COUNT] = {
    [GF_HTTP_HOST] = "Host",
    [GF_HTTP_ORIGIN] = "Origin",
    [GF_HTTP_AUTHORIZATION] = "Authorization",
    [GF_HTTP_EXPECT] = "Expect",
    [GF_HTTP_CONTENT_LENGTH] = "Content-Length",
    [GF_HTTP_TRANSFER_ENCODING] = "Transfer-Encoding",
    [GF_HTTP_UPSTASH_ENCODING] = "Upstash-Encoding",
    [GF_HTTP_UPSTASH_FORMAT] = "Upstash-Response-Format",
    [GF_HTTP_UPSTASH_SDK] = "Upstash-Telemetry-Sdk",
};

/* Returns what makes the library stop. */
static int refuse(struct gf_http_request *request, uint16_t status)
{
    request->refusal = status;
    return -1;
}

static int on_target(llhttp_t *library, const char *data, size_t size)
{
    struct gf_http_request *request = library->data;

    request->query = (struct gf_bytes){.data = data, .size = size};
    request->path = gf_text_cut(&request->query, '?');
    return size > 0 && data[0] == '/' ? 0 : refuse(request, 400);
}

static int on_name(llhttp_t *library, const char *data, size_t size)
{
    struct gf_http_request *request = library->data;
    struct gf_bytes name = {.data = data, .size = size};

    if (request->has_head || gf_text_has_any(name, GF_BYTES(" \t")))
        return refuse(request, 400);
    request->parser->field = NULL;
    for (size_t i = 0; i < GF_COUNT(names); i++) {
        if (!gf_bytes_is(name, names[i]))
            continue;
        if (request->fields[i].data)
            return refuse(request, 400);
        request->fields[i] = GF_BYTES("");
        request->parser->field = &request->fields[i];
    }
    return 0;
}

static int on_value(llhttp_t *library, const char *data, size_t size)
{
    struct gf_http_request *request = library->data;

    while (size > 0 && (data[size - 1] == ' ' || data[size - 1] == '\t'))
        size--;
    if (request->parser->field)
        *request->parser->field = (struct gf_bytes){.data = data, .size = size};
    return 0;
}

static uint32_t method_of(const llhttp_t *library)
{
    static const uint32_t methods[] = {
        [HTTP_GET] = GF_HTTP_GET, [HTTP_HEAD] = GF_HTTP_HEAD,       [HTTP_POST] = GF_HTTP_POST,
        [HTTP_PUT] = GF_HTTP_PUT, [HTTP_OPTIONS] = GF_HTTP_OPTIONS,
    };

    return library->method < GF_COUNT(methods) ? methods[library->method] : 0;
}

/* llhttp 8 is lax about the ends of chunks, so no request may follow a chunked one. */
static int on_head_end(llhttp_t *library)
{
    struct gf_http_request *request = library->data;
    struct gf_bytes coding = request->fields[GF_HTTP_TRANSFER_ENCODING];
    bool has_length = request->fields[GF_HTTP_CONTENT_LENGTH].data != NULL;

    request->method = method_of(library);
    if (library->http_major != 1 ||
        (coding.data && (has_length || !gf_bytes_is(coding, "chunked"))))
        return refuse(request, 400);
    if (has_length && library->content_length > request->parser->body_size_max)
        return refuse(request, 413);
    request->has_head = true;
    request->keeps_alive = llhttp_should_keep_alive(library) && !coding.data;
    return 0;
}

static int on_body(llhttp_t *library, const char *data, size_t size)
{
    struct gf_http_request *request = library->data;

    if (request->body.size + size > request->parser->body_size_max)
        return refuse(request, 413);
    if (size > 0 && gf_buf_append(&request->body, (struct gf_bytes){data, size}) != GF_OK)
        return refuse(request, 503);
    return 0;
}

static int on_end(llhttp_t *library)
{
    struct gf_http_request *request = library->data;

    request->is_whole = true;
    return HPE_PAUSED;
}

static const llhttp_settings_t callbacks = {
    .on_url = on_target,
    .on_header_field = on_name,
    .on_header_value = on_value,
    .on_headers_complete = on_head_end,
    .on_body = on_body,
    .on_message_complete = on_end,
};

static size_t library_feed(struct gf_http_request *request, struct gf_bytes bytes)
{
    llhttp_t *library = &request->parser->library;

    if (llhttp_execute(library, bytes.data, bytes.size) == HPE_OK)
        return bytes.size;
    if (request->is_whole)
        return (size_t)(llhttp_get_error_pos(library) - bytes.data);
    if (request->refusal == 0)
        request->refusal = 400;
    return bytes.size;
}

static bool line_is_regular(struct gf_bytes line)
{
    return line.size >= 2 && line.data[0] != ' ' && line.data[0] != '\t' &&
           memchr(line.data, '\r', line.size) == line.data + line.size - 2;
}

/* Returns the size of the line that it has taken, or 0. */
static size_t line_parse(struct gf_http_request *request, struct gf_bytes bytes)
{
    struct gf_http_parser *parser = request->parser;
    struct gf_bytes line = gf_text_head(bytes, GF_HTTP_HEAD_SIZE_MAX - parser->head_size);
    const char *end = memchr(line.data, '\n', line.size);

    if (!end) {
        request->refusal = line.size < bytes.size ? 431 : 0;
        return 0;
    }
    line.size = (size_t)(end + 1 - line.data);
    line.data = memcpy(parser->head + parser->head_size, line.data, line.size);
    parser->head_size += line.size;
    if (line_is_regular(line))
        library_feed(request, line);
    else
        request->refusal = 400;
    return line.size;
}

static void parser_create(struct gf_http_request *request, size_t body_size_max)
{
    struct gf_http_parser *parser =
        gf_alloc(GF_MEMORY_BUFFERS, sizeof(*parser) + GF_HTTP_HEAD_SIZE_MAX);

    *parser = (struct gf_http_parser){.body_size_max = body_size_max};
    llhttp_init(&parser->library, HTTP_REQUEST, &callbacks);
    parser->library.data = request;
    request->parser = parser;
}

size_t gf_http_request_parse(struct gf_http_request *request, struct gf_bytes bytes,
                             size_t body_size_max)
{
    size_t used = 0;

    if (bytes.size == 0 || request->is_whole || request->refusal != 0)
        return 0;
    if (request->has_head)
        return library_feed(request, bytes);
    if (!request->parser)
        parser_create(request, body_size_max);
    for (size_t size = 1; size > 0 && !request->has_head && request->refusal == 0; used += size)
        size = line_parse(request, gf_text_skip(bytes, used));
    return used;
}

void gf_http_request_deinit(struct gf_http_request *request)
{
    gf_free(GF_MEMORY_BUFFERS, request->parser);
    gf_buf_deinit(&request->body);
    *request = (struct gf_http_request){0};
}
