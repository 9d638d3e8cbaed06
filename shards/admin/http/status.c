/* See status.h. */
#include "shards/admin/http/status.h"

#include "shards/admin/http/result.h"
#include "shards/storage/log/partial.h"

void gf_http_status_answer_alive(struct gf_http_call *call, struct gf_bytes replies)
{
    (void)replies; /* there are none */
    gf_http_result_answer_one(call, GF_BYTES("+OK\r\n"));
}

void gf_http_status_answer_ready(struct gf_http_call *call, struct gf_bytes replies)
{
    gf_http_result_answer_one(
        call, gf_partial_is_reply(replies) ? GF_BYTES("+" GF_PARTIAL_CODE "\r\n") : replies);
    if (gf_http_response_has_failed(&call->response))
        call->response.status = 503;
}
