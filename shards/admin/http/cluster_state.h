/* GET /api/cluster: HEALTH, and the lines of INFO replication or CLUSTER STATUS, as JSON. */
#pragma once

#include "shards/admin/http/routes.h"

void gf_http_cluster_state_ask(struct gf_http_call *call);
void gf_http_cluster_state_answer(struct gf_http_call *call, struct gf_bytes replies);
