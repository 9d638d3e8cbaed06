/* SUBSCRIBE, PSUBSCRIBE and MONITOR as server-sent events: "data: message,channel,text". */
#pragma once

#include "shards/admin/http/routes.h"

void gf_http_events_ask(struct gf_http_call *call);
void gf_http_events_answer(struct gf_http_call *call, struct gf_bytes replies);
