/* The answers to probes. They follow `gofish alive` and `gofish ready`. */
#pragma once

#include "shards/admin/http/routes.h"

void gf_http_status_answer_alive(struct gf_http_call *call, struct gf_bytes replies);

/* gf_http_status_answer_ready - by the reply to HEALTH. */
void gf_http_status_answer_ready(struct gf_http_call *call, struct gf_bytes replies);
