/* See guard.h. A page cannot send Authorization to another origin without that origin's consent.
 * It can make its own name point here, but then Host has that name. */
#include "shards/admin/http/guard.h"

#include "core/text.h"
#include "shards/base/settings/word_list.h"
#include "shards/execution/clients/auth.h"
#include "shards/worker.h"

static bool list_matches(const char *patterns, struct gf_bytes text)
{
    struct gf_bytes rest = gf_bytes_of(patterns);
    struct gf_bytes pattern;

    while ((pattern = gf_word_list_next(&rest)).size > 0) {
        if (gf_bytes_equal(pattern, text) || gf_bytes_match(pattern, text, true))
            return true;
    }
    return false;
}

/* No browser asks DNS for a name of digits and dots, or for one in brackets. */
static bool host_is_allowed(const struct gf_settings *settings, struct gf_bytes host)
{
    struct gf_bytes name = gf_text_cut(&host, ':');

    return name.size > 0 &&
           (name.data[0] == '[' || !gf_bytes_match(GF_BYTES("*[^0-9.]*"), name, false) ||
            gf_bytes_is(name, "localhost") || list_matches(settings->http_hosts, name));
}

/* Either scheme will do, because a proxy in front may have ended TLS. */
static bool origin_is_own(struct gf_bytes origin, struct gf_bytes host)
{
    return (gf_text_take(&origin, "http://") || gf_text_take(&origin, "https://")) &&
           gf_bytes_equal(origin, host);
}

/* NULL: nothing forbids it. */
static const char *why_forbidden(struct gf_http_call *call, bool lacks_tls)
{
    const struct gf_settings *settings = &call->worker->settings;
    struct gf_bytes host = call->request.fields[GF_HTTP_HOST];
    struct gf_bytes origin = call->request.fields[GF_HTTP_ORIGIN];

    if (origin.data && !origin_is_own(origin, host)) {
        if (!list_matches(settings->http_origins, origin))
            return "DENIED this Origin is not in http-origins";
        call->response.origin = origin;
    }
    if (call->route->audience == GF_HTTP_FOR_PROBES)
        return NULL;
    if (lacks_tls)
        return "DENIED this server takes only clients with TLS; use https";
    if (!host_is_allowed(settings, host))
        return "DENIED this Host is not in http-hosts";
    if (call->route->audience == GF_HTTP_FOR_SCRAPERS)
        return settings->http_metrics ? NULL : "DENIED http-metrics is off";
    return settings->http_commands ? NULL : "DENIED http-commands is off";
}

struct gf_bytes gf_http_guard_token(const struct gf_http_request *request)
{
    struct gf_bytes token = request->fields[GF_HTTP_AUTHORIZATION];

    return gf_text_take(&token, "Bearer ") ? token : GF_BYTES("");
}

static bool announces_body(const struct gf_http_request *request)
{
    struct gf_bytes size = request->fields[GF_HTTP_CONTENT_LENGTH];

    return request->fields[GF_HTTP_TRANSFER_ENCODING].data ||
           (size.data && !gf_bytes_is(size, "0"));
}

void gf_http_guard_check(struct gf_http_call *call, const struct gf_conn *conn, bool lacks_tls)
{
    const char *why = why_forbidden(call, lacks_tls);

    if (!why && gf_auth_keeps_out(conn))
        why = gf_message_text(GF_MSG_PROTECTED);
    if (why)
        gf_http_response_fail(&call->response, 403, gf_bytes_of(why));
    else if (call->route->audience == GF_HTTP_FOR_USERS &&
             gf_http_guard_token(&call->request).size == 0)
        gf_http_response_fail(&call->response, 401,
                              GF_BYTES("NOAUTH send the header 'Authorization: Bearer PASSWORD'; "
                                       "where there is no password, any word will do"));
    else if (call->route->audience != GF_HTTP_FOR_USERS && announces_body(&call->request))
        gf_http_response_fail(&call->response, 413, GF_BYTES("ERR this path takes no body"));
}

void gf_http_guard_answer_preflight(struct gf_http_call *call, struct gf_bytes replies)
{
    (void)replies; /* there are none */
    if (call->response.origin.size > 0)
        call->response.headers = "Access-Control-Allow-Methods: GET, POST, PUT\r\n"
                                 "Access-Control-Allow-Headers: Authorization, *\r\n"
                                 "Access-Control-Max-Age: 600\r\n";
}
