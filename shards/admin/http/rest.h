/* The commands of a REST request, from JSON in its body or from its URL.
 *
 * A request with any mistake runs nothing. Neither does one with a command that needs a connection
 * of its own, such as MULTI or SUBSCRIBE. So each command gets exactly one reply, in RESP2.
 */
#pragma once

#include "shards/admin/http/routes.h"

/* gf_http_rest_ask_one - ["SET", "k", 1] */
void gf_http_rest_ask_one(struct gf_http_call *call);

/* gf_http_rest_ask_pipeline - [["SET", "k", 1], ["GET", "k"]] */
void gf_http_rest_ask_pipeline(struct gf_http_call *call);

/* gf_http_rest_ask_transaction - the same, and EXEC. */
void gf_http_rest_ask_transaction(struct gf_http_call *call);

/* gf_http_rest_ask_path - /set/k, then the body if there is one, then ?EX=100&NX */
void gf_http_rest_ask_path(struct gf_http_call *call);

/* gf_http_rest_add_path - adds the parts of the path as words, and leaves the command open. */
void gf_http_rest_add_path(struct gf_http_call *call);
