/* From RESP2 to JSON. See result.h. */
#include "shards/admin/http/result.h"

#include "core/text.h"
#include "protocol/json/reader.h"
#include "shards/cluster/transport/resp.h"

static bool wants_base64(const struct gf_http_call *call)
{
    return gf_bytes_is(call->request.fields[GF_HTTP_UPSTASH_ENCODING], "base64");
}

static bool wants_resp(const struct gf_http_call *call)
{
    return gf_bytes_is(call->request.fields[GF_HTTP_UPSTASH_FORMAT], "resp2");
}

void gf_http_result_check_format(struct gf_http_call *call)
{
    struct gf_bytes format = call->request.fields[GF_HTTP_UPSTASH_FORMAT];

    if (!format.data || gf_bytes_is(format, "json"))
        return;
    if (!wants_resp(call) || wants_base64(call) || call->route->is_transaction)
        gf_http_response_fail(&call->response, 400,
                              GF_BYTES("ERR Upstash-Response-Format is json or resp2, and resp2 "
                                       "goes with neither base64 nor /multi-exec"));
}

struct gf_bytes gf_http_result_text(struct gf_bytes reply)
{
    if (gf_resp_is(reply, '$') || reply.size < 3)
        return gf_resp_body(reply);
    return (struct gf_bytes){.data = reply.data + 1, .size = reply.size - 3};
}

static uint16_t status_of(struct gf_bytes reply)
{
    static const struct {
        const char *beginning;
        uint16_t status;
    } errors[] = {
        {"-WRONGPASS ", 401}, {"-NOAUTH ", 401},      {"-DENIED ", 403},
        {"-LOADING ", 503},   {"-CLUSTERDOWN ", 503}, {"-ERR max number of clients", 503},
        {"-", 400},
    };

    for (size_t i = 0; i < GF_COUNT(errors); i++) {
        if (gf_text_take(&reply, errors[i].beginning))
            return errors[i].status;
    }
    return 200;
}

bool gf_http_result_fails(struct gf_http_call *call, struct gf_bytes replies)
{
    struct gf_bytes reply;

    while ((reply = gf_resp_next(&replies)).size > 0) {
        if (gf_resp_is(reply, '-')) {
            gf_http_response_fail(&call->response, status_of(reply), gf_http_result_text(reply));
            return true;
        }
    }
    return false;
}

/* Clients decode every string, except an OK that is the whole result. */
static void scalar_write(struct gf_http_call *call, struct gf_bytes reply, uint32_t depth)
{
    struct gf_json_writer *json = &call->response.json;
    bool is_plain =
        depth == 0 && (gf_resp_is(reply, '-') || gf_bytes_equal(reply, GF_BYTES("+OK\r\n")));

    if (gf_resp_is_null(reply))
        gf_json_write_literal(json, GF_BYTES("null"));
    else if (gf_resp_is(reply, ':'))
        gf_json_write_literal(json, gf_http_result_text(reply));
    else if (wants_base64(call) && !is_plain)
        gf_json_write_base64(json, gf_http_result_text(reply));
    else
        gf_json_write_string(json, gf_http_result_text(reply));
}

/* Takes one value off `rest`. */
static void value_write(struct gf_http_call *call, struct gf_bytes *rest, uint32_t depth)
{
    struct gf_json_writer *json = &call->response.json;
    uint64_t count = gf_resp_count(*rest);

    if (!gf_resp_is(*rest, '*') || gf_resp_is_null(*rest)) {
        scalar_write(call, gf_resp_next(rest), depth);
        return;
    }
    json->has_failed |= depth == GF_JSON_NESTING_MAX;
    *rest = gf_resp_body(*rest);
    gf_json_write_begin(json, '[');
    for (; count > 0 && !json->has_failed; count--)
        value_write(call, rest, depth + 1);
    gf_json_write_end(json, ']');
}

static void result_write(struct gf_http_call *call, struct gf_bytes reply)
{
    struct gf_json_writer *json = &call->response.json;

    gf_json_write_begin(json, '{');
    gf_json_write_name(json, gf_bytes_of(gf_resp_is(reply, '-') ? "error" : "result"));
    value_write(call, &reply, 0);
    gf_json_write_end(json, '}');
}

/* Writes the next slice. */
static void results_write(struct gf_http_call *call, struct gf_bytes replies)
{
    struct gf_bytes rest = gf_text_skip(replies, call->answered_size);
    size_t size_goal = call->answered_size + GF_HTTP_SLICE_SIZE;
    struct gf_bytes reply;

    if (!call->is_unfinished)
        gf_json_write_begin(&call->response.json, '[');
    while (call->answered_size < size_goal && (reply = gf_resp_next(&rest)).size > 0) {
        result_write(call, reply);
        call->answered_size += reply.size;
    }
    call->is_unfinished = call->answered_size >= size_goal;
    if (!call->is_unfinished)
        gf_json_write_end(&call->response.json, ']');
}

static void resp_write(struct gf_http_call *call, struct gf_bytes replies)
{
    call->response.type = "application/octet-stream";
    gf_http_response_add(&call->response, replies);
}

void gf_http_result_answer_one(struct gf_http_call *call, struct gf_bytes replies)
{
    call->response.status = status_of(replies);
    if (wants_resp(call))
        resp_write(call, replies);
    else
        result_write(call, replies);
}

void gf_http_result_answer_pipeline(struct gf_http_call *call, struct gf_bytes replies)
{
    if (wants_resp(call))
        resp_write(call, replies);
    else
        results_write(call, replies);
}

/* The error of a command that was not queued says more than EXECABORT. */
void gf_http_result_answer_transaction(struct gf_http_call *call, struct gf_bytes replies)
{
    struct gf_bytes rest = replies;

    if (call->is_unfinished) {
        results_write(call, replies);
        return;
    }
    while (gf_resp_is(rest, '+'))
        gf_resp_next(&rest);
    if (gf_resp_is_null(rest)) {
        gf_http_response_fail(&call->response, 503, GF_BYTES("EXECABORT nothing has run"));
    } else if (gf_resp_is(rest, '*') || !gf_http_result_fails(call, rest)) {
        call->answered_size = replies.size - gf_resp_body(rest).size;
        results_write(call, replies);
    }
}
