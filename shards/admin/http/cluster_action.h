/* POST /api/cluster/ACTION: an operator's command, with its arguments as a JSON object. */
#pragma once

#include "shards/admin/http/routes.h"

void gf_http_cluster_action_ask(struct gf_http_call *call);
