/* The routes to what shards/admin/console/ has: /metrics, and the files of the page. */
#pragma once

#include "shards/admin/http/routes.h"

void gf_http_console_ask_metrics(struct gf_http_call *call);
void gf_http_console_answer_metrics(struct gf_http_call *call, struct gf_bytes replies);

void gf_http_console_answer_file(struct gf_http_call *call, struct gf_bytes replies);
