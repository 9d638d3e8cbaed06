/* Replies in Upstash's shape: {"result": ...} or {"error": "..."} for each command. */
#pragma once

#include "shards/admin/http/routes.h"

/* gf_http_result_check_format - fails call->response if it cannot have the format asked for. */
void gf_http_result_check_format(struct gf_http_call *call);

void gf_http_result_answer_one(struct gf_http_call *call, struct gf_bytes replies);
void gf_http_result_answer_pipeline(struct gf_http_call *call, struct gf_bytes replies);
void gf_http_result_answer_transaction(struct gf_http_call *call, struct gf_bytes replies);

/* gf_http_result_text - of a whole reply that is no array. */
struct gf_bytes gf_http_result_text(struct gf_bytes reply);

/* gf_http_result_fails - whether any of the replies is an error. The first one is then the
 * response, with the status that fits it. */
bool gf_http_result_fails(struct gf_http_call *call, struct gf_bytes replies);
