/* See console.h. */
#include "shards/admin/http/console.h"

#include "core/text.h"
#include "shards/admin/console/metrics.h"
#include "shards/admin/console/page.h"
#include "shards/admin/http/result.h"
#include "shards/cluster/transport/resp.h"
#include "shards/worker.h"

void gf_http_console_ask_metrics(struct gf_http_call *call)
{
    gf_http_batch_add_command(&call->batch, "INFO everything");
    gf_http_batch_add_command(&call->batch, "HEALTH");
    gf_http_batch_add_command(&call->batch, "SLOWLOG LEN");
    if (call->worker->settings.cluster_enabled)
        gf_http_batch_add_command(&call->batch, "CLUSTER INFO");
}

/* The other replies become further lines of INFO. */
void gf_http_console_answer_metrics(struct gf_http_call *call, struct gf_bytes replies)
{
    struct gf_bytes info = gf_resp_next(&replies);
    struct gf_bytes health = gf_resp_next(&replies);
    struct gf_bytes slowlog = gf_resp_next(&replies);
    struct gf_buf text = {0};

    if (!gf_resp_is(info, '$')) {
        gf_http_response_fail(&call->response, 503, gf_http_result_text(info));
        return;
    }
    gf_text_format(&text, "ready:%d\n", gf_resp_is(health, '+'));
    if (gf_resp_is(slowlog, ':'))
        gf_text_format(&text, "slowlog_length:%lld\n", (long long)gf_resp_number(slowlog));
    gf_buf_add(&text, gf_resp_body(info));
    if (gf_resp_is(replies, '$'))
        gf_buf_add(&text, gf_resp_body(replies));
    gf_metrics_format(gf_buf_bytes(&text), &call->response.body);
    gf_buf_deinit(&text);
}

void gf_http_console_answer_file(struct gf_http_call *call, struct gf_bytes replies)
{
    (void)replies; /* there are none */
    for (const struct gf_page_file *file = gf_page_files; file->path; file++) {
        if (gf_bytes_is(call->request.path, file->path)) {
            call->response.type = file->type;
            gf_http_response_add(&call->response, file->content);
            return;
        }
    }
    gf_http_response_fail(&call->response, 404, GF_BYTES("ERR the console has no such file"));
}
