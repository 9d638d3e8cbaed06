/* What the port serves. A route turns a request into commands, and their replies into a response.
 * It never waits, and sees no socket. routes.c has the table.
 */
#pragma once

#include "shards/admin/http/batch.h"
#include "shards/admin/http/request.h"
#include "shards/admin/http/response.h"

struct gf_worker;

#define GF_HTTP_SLICE_SIZE (32u << 10) /* bytes converted in a turn; a word or reply is not cut */

/* Only the commands of GF_HTTP_FOR_USERS are checked by ACL, so all others must be fixed. */
enum gf_http_audience {
    GF_HTTP_FOR_USERS,    /* needs http-commands, and a token */
    GF_HTTP_FOR_BROWSERS, /* needs http-commands */
    GF_HTTP_FOR_SCRAPERS, /* needs http-metrics */
    GF_HTTP_FOR_PROBES,   /* is served under any host name, and without TLS */
};

/* One request on its way. */
struct gf_http_call {
    struct gf_worker *worker;
    struct gf_http_request request;
    const struct gf_http_route *route;
    struct gf_http_batch batch;
    bool changes_session; /* the batch may: a reset must follow it */
    struct gf_http_response response;

    bool is_unfinished; /* set by `ask` or `answer`, which is called again in the next turn */
    struct gf_json_reader reader; /* how far `ask` has come */
    size_t answered_size;         /* how far `answer` has come */
};

struct gf_http_route {
    const char *path; /* with a * at its end: every path that begins so */
    uint32_t methods; /* enum gf_http_method */
    enum gf_http_audience audience;
    const char *type;    /* of the response; NULL: JSON */
    const char *command; /* a fixed one, such as "INFO everything"; or NULL */
    bool is_transaction; /* MULTI has succeeded before its commands run */
    bool is_stream;      /* `answer` is called again for all further replies */

    /* Adds commands to call->batch, or fails call->response. May be NULL. */
    void (*ask)(struct gf_http_call *call);
    /* Writes call->response. `replies` has one in RESP2 for each command; see transport/resp.h. */
    void (*answer)(struct gf_http_call *call, struct gf_bytes replies);
};

/* gf_http_route_choose - sets call->route by the head of the request, or fails call->response. */
void gf_http_route_choose(struct gf_http_call *call);
