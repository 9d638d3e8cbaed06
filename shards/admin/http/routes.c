/* The table of routes. The first one that has the path and the method is taken. */
#include "shards/admin/http/routes.h"

#include "core/text.h"
#include "shards/admin/http/cluster_action.h"
#include "shards/admin/http/cluster_state.h"
#include "shards/admin/http/console.h"
#include "shards/admin/http/events.h"
#include "shards/admin/http/guard.h"
#include "shards/admin/http/rest.h"
#include "shards/admin/http/result.h"
#include "shards/admin/http/status.h"

#define READ (GF_HTTP_GET | GF_HTTP_HEAD)
#define WRITE (GF_HTTP_POST | GF_HTTP_PUT)
#define STREAM                                                                                     \
    .methods = GF_HTTP_GET | WRITE, .type = "text/event-stream", .is_stream = true,                \
    .ask = gf_http_events_ask, .answer = gf_http_events_answer

/* clang-format off */
static const struct gf_http_route routes[] = {
    {.path = "/", .methods = READ, .audience = GF_HTTP_FOR_BROWSERS,
     .answer = gf_http_console_answer_file},
    {.path = "/console/*", .methods = READ, .audience = GF_HTTP_FOR_BROWSERS,
     .answer = gf_http_console_answer_file},
    {.path = "/metrics", .methods = READ, .audience = GF_HTTP_FOR_SCRAPERS,
     .type = "text/plain; version=0.0.4; charset=utf-8",
     .ask = gf_http_console_ask_metrics, .answer = gf_http_console_answer_metrics},

    {.path = "/healthz", .methods = READ, .audience = GF_HTTP_FOR_PROBES,
     .answer = gf_http_status_answer_alive},
    {.path = "/readyz", .methods = READ, .audience = GF_HTTP_FOR_PROBES,
     .command = "HEALTH", .answer = gf_http_status_answer_ready},

    {.path = "/subscribe/*", STREAM},
    {.path = "/psubscribe/*", STREAM},
    {.path = "/monitor", STREAM},

    {.path = "/api/cluster", .methods = READ,
     .ask = gf_http_cluster_state_ask, .answer = gf_http_cluster_state_answer},
    {.path = "/api/cluster/*", .methods = WRITE,
     .ask = gf_http_cluster_action_ask, .answer = gf_http_result_answer_one},

    {.path = "/", .methods = WRITE,
     .ask = gf_http_rest_ask_one, .answer = gf_http_result_answer_one},
    {.path = "/pipeline", .methods = WRITE,
     .ask = gf_http_rest_ask_pipeline, .answer = gf_http_result_answer_pipeline},
    {.path = "/multi-exec", .methods = WRITE, .is_transaction = true,
     .ask = gf_http_rest_ask_transaction, .answer = gf_http_result_answer_transaction},
};

/* For every path that the table lacks. */
static const struct gf_http_route command_in_path = {
    .methods = READ | WRITE, .ask = gf_http_rest_ask_path, .answer = gf_http_result_answer_one,
};

static const struct gf_http_route preflight = {
    .audience = GF_HTTP_FOR_BROWSERS, .answer = gf_http_guard_answer_preflight,
};
/* clang-format on */

static const char *allow_header(uint32_t methods)
{
    if (!(methods & WRITE))
        return "Allow: GET, HEAD\r\n";
    return methods & READ ? "Allow: GET, POST, PUT\r\n" : "Allow: POST, PUT\r\n";
}

void gf_http_route_choose(struct gf_http_call *call)
{
    const struct gf_http_request *request = &call->request;
    uint32_t methods = 0; /* that the path has */

    for (const struct gf_http_route *route = routes; route < routes + GF_COUNT(routes); route++) {
        if (!gf_bytes_match(gf_bytes_of(route->path), request->path, true))
            continue;
        if (route->methods & request->method) {
            call->route = route;
            return;
        }
        methods |= route->methods;
    }
    if (request->method == GF_HTTP_OPTIONS) {
        call->route = &preflight;
    } else if (methods == 0 && (command_in_path.methods & request->method)) {
        call->route = &command_in_path;
    } else {
        gf_http_response_fail(&call->response, 405, GF_BYTES("ERR method not allowed"));
        call->response.headers = allow_header(methods != 0 ? methods : command_in_path.methods);
    }
}
