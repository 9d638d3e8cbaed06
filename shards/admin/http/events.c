/* See events.h. */
#include "shards/admin/http/events.h"

#include "core/text.h"
#include "protocol/json/reader.h"
#include "shards/admin/http/rest.h"
#include "shards/admin/http/result.h"
#include "shards/cluster/transport/resp.h"

void gf_http_events_ask(struct gf_http_call *call)
{
    gf_http_rest_add_path(call);
    gf_http_batch_end_command(&call->batch);
}

/* A line break continues the event. Upstash's client takes each line with "data: " for an event,
 * so further lines have no space there: a message must not pose as another. A line's own first
 * space needs one more, because readers of the standard drop the first. */
static void text_write(struct gf_http_response *response, struct gf_bytes text)
{
    while (text.size > 0) {
        size_t size = 0;

        while (size < text.size && text.data[size] != '\r' && text.data[size] != '\n')
            size++;
        gf_http_response_add(response, gf_text_head(text, size));
        text = gf_text_skip(text, size);
        if (gf_text_take(&text, "\r\n") || gf_text_take(&text, "\r") || gf_text_take(&text, "\n"))
            gf_http_response_add(response, GF_BYTES("\ndata:"));
        if (text.size > 0 && text.data[0] == ' ')
            gf_http_response_add(response, GF_BYTES(" "));
    }
}

static bool is_json(struct gf_bytes text)
{
    struct gf_json_reader reader = {.rest = text};
    enum gf_json_token token;

    do
        token = gf_json_read(&reader);
    while (token != GF_JSON_END && token != GF_JSON_INVALID);
    return token == GF_JSON_END;
}

/* Upstash's client reads one line, and parses it as JSON if it can. So JSON goes without its line
 * breaks, which are only white space there, and any other text goes as a string of JSON. */
static void line_write(struct gf_http_response *response, struct gf_bytes text)
{
    if (!is_json(text)) {
        response->json.needs_comma = false;
        gf_json_write_string(&response->json, text);
        return;
    }
    while (text.size > 0) {
        for (struct gf_bytes line = gf_text_cut(&text, '\n'); line.size > 0;)
            gf_http_response_add(response, gf_text_cut(&line, '\r'));
    }
}

static void event_write(struct gf_http_response *response, struct gf_bytes reply, bool is_upstash)
{
    struct gf_bytes rest = gf_resp_is(reply, '*') ? gf_resp_body(reply) : reply;
    struct gf_bytes part;

    for (const char *lead = "data: "; (part = gf_resp_next(&rest)).size > 0; lead = ",") {
        struct gf_bytes text = gf_http_result_text(part);

        gf_http_response_add(response, gf_bytes_of(lead));
        if (is_upstash && gf_text_has_any(text, GF_BYTES("\r\n")))
            line_write(response, text);
        else
            text_write(response, text);
    }
    gf_http_response_add(response, GF_BYTES("\n\n"));
}

void gf_http_events_answer(struct gf_http_call *call, struct gf_bytes replies)
{
    const struct gf_bytes *fields = call->request.fields;
    bool is_upstash = fields[GF_HTTP_UPSTASH_ENCODING].data || fields[GF_HTTP_UPSTASH_SDK].data;
    struct gf_bytes reply;

    if (!call->response.is_stream && gf_http_result_fails(call, replies))
        return;
    while ((reply = gf_resp_next(&replies)).size > 0)
        event_write(&call->response, reply, is_upstash);
}
