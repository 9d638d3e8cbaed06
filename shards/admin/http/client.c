/* See client.h. Each event only defers `wake`, and wake_done does what follows. */
#include "shards/admin/http/client.h"

#include "core/alloc.h"
#include "shards/admin/http/guard.h"
#include "shards/admin/http/login.h"
#include "shards/admin/http/result.h"
#include "shards/admin/http/socket.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/services/outbound/bridge.h"
#include "shards/worker.h"

#define HEAD_PATIENCE_S 10u
#define LAST_PATIENCE_S 5u
#define LOGIN_RETRY_NS 1000000u

enum state {
    HEAD,   /* waits for the head of a request */
    LOGIN,  /* waits until the connection is done with the last request */
    BEGIN,  /* waits for the reply to MULTI, if the route has one */
    BODY,   /* waits for the rest of the request */
    ASK,    /* the route makes its commands, a slice in each turn */
    RUN,    /* waits for the replies to the route's commands */
    STREAM, /* passes events on, until either side closes */
    LAST,   /* has responded for the last time */
};

struct client {
    struct gf_http_socket socket;
    struct gf_bridge bridge;
    struct gf_http_call call;
    struct gf_http_login login;
    enum state state;
    bool needs_tls;
    bool is_overdue;
    struct gf_timer timer; /* limits HEAD, BODY and LAST; repeats LOGIN */
    struct gf_op wake;
};

static void client_wake(struct client *client)
{
    gf_core_defer_once(client->bridge.core, GF_PHASE_WORK, &client->wake);
}

/* patience_s: 0 is for ever. */
static void client_enter(struct client *client, enum state state, uint64_t patience_s)
{
    client->state = state;
    client->is_overdue = false;
    if (patience_s > 0)
        gf_timer_start(client->bridge.core, &client->timer, patience_s * 1000000000u);
    else
        gf_timer_stop(client->bridge.core, &client->timer);
}

static void timer_fired(struct gf_timer *timer)
{
    struct client *client = gf_container(timer, struct client, timer);

    client->is_overdue = true;
    client_wake(client);
}

static void call_renew(struct gf_http_call *call, struct gf_worker *worker)
{
    gf_http_request_deinit(&call->request);
    gf_buf_deinit(&call->batch.bytes);
    gf_buf_deinit(&call->response.body);
    *call = (struct gf_http_call){.worker = worker};
    gf_http_response_init(&call->response);
}

static void client_respond(struct client *client)
{
    struct gf_http_call *call = &client->call;
    struct gf_http_response *response = &call->response;
    struct gf_conn *conn = client->bridge.conn;
    struct gf_buf head;

    call->is_unfinished = false;
    response->closes |= !call->request.is_whole || !call->request.keeps_alive ||
                        !gf_conn_is_open(conn) || conn->lobby_state != GF_LOBBY_NONE;
    head = gf_http_response_head(response);
    if (call->request.method == GF_HTTP_HEAD)
        gf_buf_deinit(&response->body);
    gf_http_socket_send(&client->socket, &head, &response->body);
    gf_bridge_consume(&client->bridge);
    gf_buf_deinit(&call->request.body);
    conn->session.active_ms = gf_conn_turn_ms(call->worker);
    if (response->is_stream) {
        client_enter(client, STREAM, 0);
    } else if (response->closes) {
        client_enter(client, LAST, LAST_PATIENCE_S);
    } else {
        call_renew(call, call->worker);
        client_enter(client, HEAD, 0);
    }
}

/* Runs the batch, and waits in `state`; or responds, if the request has failed. */
static void client_submit(struct client *client, enum state state)
{
    struct gf_http_call *call = &client->call;

    if (call->batch.has_failed)
        gf_http_response_refuse(&call->response, 503);
    if (gf_http_response_has_failed(&call->response)) {
        client_respond(client);
        return;
    }
    gf_bridge_submit(&client->bridge, &call->batch.bytes, call->batch.count);
    call->batch = (struct gf_http_batch){0};
    client_enter(client, state, 0);
}

/* Returns whether the part that this state waits for is there. It responds if that cannot come. */
static bool client_read(struct client *client)
{
    struct gf_http_call *call = &client->call;
    struct gf_http_request *request = &call->request;
    size_t size = gf_http_request_parse(request, gf_http_socket_input(&client->socket),
                                        call->worker->settings.http_max_body_size);

    gf_http_socket_consume(&client->socket, size);
    if (!gf_maxmemory_may_reply(call->worker, request->body.size))
        request->refusal = 503;
    if (request->refusal == 0 && (client->state == HEAD ? request->has_head : request->is_whole))
        return true;
    if (request->refusal != 0 || client->is_overdue) {
        gf_http_response_refuse(&call->response, request->refusal != 0 ? request->refusal : 408);
        client_respond(client);
    } else if (client->socket.has_ended) {
        gf_conn_close(client->bridge.conn, false);
    }
    return false;
}

/* ---- the states, in their order -------------------------------------------------------------- */

static void head_expect(struct client *client)
{
    uint64_t timeout_s = client->call.worker->settings.client_request_timeout;

    client_enter(client, HEAD, timeout_s < HEAD_PATIENCE_S ? timeout_s : HEAD_PATIENCE_S);
}

static void head_step(struct client *client)
{
    struct gf_http_call *call = &client->call;

    if (client->socket.in.size > 0 && gf_timer_is_idle(&client->timer) && !client->is_overdue)
        head_expect(client);
    if (!client_read(client))
        return;
    gf_http_route_choose(call);
    if (call->route)
        gf_http_guard_check(call, client->bridge.conn, client->needs_tls && !client->socket.tls);
    client_submit(client, LOGIN);
}

static void login_step(struct client *client)
{
    struct gf_http_call *call = &client->call;
    struct gf_conn *conn = client->bridge.conn;
    bool needs_user = call->route->audience == GF_HTTP_FOR_USERS;

    if (conn->lobby_state == GF_LOBBY_WAITING)
        gf_lobby_decide(conn, !needs_user);
    if (!gf_conn_is_open(conn))
        return;
    if (!gf_http_login_renew(&client->login, conn)) {
        gf_timer_start(client->bridge.core, &client->timer, LOGIN_RETRY_NS);
        return;
    }
    if (needs_user && !gf_http_login_as_user(&client->login, conn, client->socket.tls,
                                             gf_http_guard_token(&call->request))) {
        gf_http_response_fail(&call->response, 401, gf_bytes_of(gf_message_text(GF_MSG_WRONGPASS)));
        call->response.closes = true;
    }
    client->login.needs_reset = call->route->is_transaction;
    if (call->route->is_transaction)
        gf_http_batch_add_command(&call->batch, "MULTI");
    client_submit(client, BEGIN);
}

/* After a refused MULTI, the commands would run singly. */
static void begin_step(struct client *client)
{
    struct gf_http_call *call = &client->call;
    struct gf_buf head = {0};

    if (client->bridge.has_overflowed)
        gf_http_response_refuse(&call->response, 503);
    if (client->bridge.has_overflowed ||
        gf_http_result_fails(call, gf_bridge_replies(&client->bridge))) {
        call->response.closes = true;
        client_respond(client);
        return;
    }
    if (client->bridge.owed_count > 0)
        return;
    gf_bridge_consume(&client->bridge);
    client_enter(client, BODY, call->worker->settings.client_request_timeout);
    if (gf_bytes_is(call->request.fields[GF_HTTP_EXPECT], "100-continue")) {
        gf_buf_add_text(&head, "HTTP/1.1 100 Continue\r\n\r\n");
        gf_http_socket_send(&client->socket, &head, &call->response.body);
    }
}

static void body_step(struct client *client)
{
    if (client_read(client))
        client_enter(client, ASK, 0);
}

static void ask_step(struct client *client)
{
    struct gf_http_call *call = &client->call;
    const struct gf_http_route *route = call->route;

    if (route->command)
        gf_http_batch_add_command(&call->batch, route->command);
    if (route->ask)
        route->ask(call);
    if (call->is_unfinished)
        return;
    gf_buf_deinit(&call->request.body);
    client->login.needs_reset |= call->changes_session;
    client_submit(client, RUN);
    if (route->audience != GF_HTTP_FOR_USERS && client->bridge.owed_count > 0)
        gf_http_login_as_server(client->bridge.conn);
}

/* Returns false: the replies do not fit. */
static bool route_answer(struct client *client)
{
    struct gf_http_call *call = &client->call;

    if (client->bridge.has_overflowed)
        return false;
    call->route->answer(call, gf_bridge_replies(&client->bridge));
    if (!call->is_unfinished)
        gf_bridge_consume(&client->bridge);
    return !call->response.json.has_failed &&
           gf_maxmemory_may_reply(call->worker, call->response.body.size);
}

static void run_step(struct client *client)
{
    const struct gf_http_route *route = client->call.route;
    struct gf_http_response *response = &client->call.response;

    if (client->bridge.owed_count > 0)
        return;
    gf_http_login_end_as_server(client->bridge.conn);
    if (route->type)
        response->type = route->type;
    if (!route_answer(client))
        gf_http_response_fail(response, 500,
                              GF_BYTES("ERR the commands have run, but their replies are too deep, "
                                       "or too large for http-max-body-size or the free memory"));
    else if (client->call.is_unfinished)
        return;
    response->closes |= route->is_stream;
    response->is_stream = route->is_stream && !gf_http_response_has_failed(response);
    client_respond(client);
}

static void stream_step(struct client *client)
{
    struct gf_buf *events = &client->call.response.body;

    gf_http_socket_consume(&client->socket, client->socket.in.size);
    if (!route_answer(client))
        gf_conn_cut_off(client->bridge.conn, GF_INCIDENT_CUT_OFF, "no memory for its events");
    else if (events->size > 0)
        gf_http_socket_send(&client->socket, &(struct gf_buf){0}, events);
}

/* The rest of a body is parsed only to find its end. */
static void last_step(struct client *client)
{
    struct gf_http_request *request = &client->call.request;
    struct gf_bytes input = gf_http_socket_input(&client->socket);

    if (request->has_head)
        gf_http_request_parse(request, input, client->call.worker->settings.http_max_body_size);
    gf_buf_deinit(&request->body);
    gf_http_socket_consume(&client->socket, input.size);
    if (request->is_whole || client->socket.has_ended || client->is_overdue)
        gf_conn_close(client->bridge.conn, false);
}

/* ---- its life -------------------------------------------------------------------------------- */

static bool may_step(const struct client *client)
{
    return !client->socket.is_sending && !client->socket.is_broken && !client->bridge.close;
}

/* The server's own commands have replies of a modest size, which a low limit must not refuse.
 * Events have client-output-buffer-limit. */
static size_t replies_size_max(const struct gf_http_call *call)
{
    return call->route && call->route->audience == GF_HTTP_FOR_USERS && !call->route->is_stream
               ? call->worker->settings.http_max_body_size
               : SIZE_MAX;
}

/* The lobby sends one error, however many replies are owed. That becomes the response. */
static bool lobby_refuses(struct client *client)
{
    return client->bridge.conn->lobby_state == GF_LOBBY_REFUSED &&
           gf_http_result_fails(&client->call, gf_bridge_replies(&client->bridge));
}

static void client_advance(struct client *client)
{
    static void (*const steps[])(struct client * client) = {
        [HEAD] = head_step, [LOGIN] = login_step, [BEGIN] = begin_step,   [BODY] = body_step,
        [ASK] = ask_step,   [RUN] = run_step,     [STREAM] = stream_step, [LAST] = last_step,
    };

    while (may_step(client)) {
        enum state state = client->state;

        gf_bridge_collect(&client->bridge, replies_size_max(&client->call));
        if (state != LAST && lobby_refuses(client))
            client_respond(client);
        else
            steps[state](client);
        if (client->state == state)
            break;
    }
    if (may_step(client) && client->call.is_unfinished)
        client_wake(client);
    else if (may_step(client))
        gf_bridge_confirm(&client->bridge);
    gf_bridge_deliver(&client->bridge, client->socket.has_ended &&
                                           (client->state == RUN || client->state == STREAM));
    gf_http_socket_balance(&client->socket);
    gf_client_memory_count(client->bridge.conn);
}

static void client_destroy(struct client *client)
{
    gf_timer_stop(client->bridge.core, &client->timer);
    gf_bridge_deinit(&client->bridge);
    gf_http_socket_deinit(&client->socket);
    call_renew(&client->call, NULL);
    GF_ASSERT(!gf_op_is_deferred(&client->wake));
    gf_free(GF_MEMORY_OTHER, client);
}

static void wake_done(struct gf_op *op, int result)
{
    struct client *client = gf_container(op, struct client, wake);

    (void)result; /* always GF_OK */
    if (client->socket.is_closed)
        client_destroy(client);
    else if (client->bridge.close && !client->socket.is_closing)
        gf_http_socket_close(&client->socket, client->bridge.lingers || client->state == LAST);
    else if (client->socket.is_broken || client->bridge.scanner.is_broken)
        gf_conn_close(client->bridge.conn, false);
    else if (!client->bridge.close)
        client_advance(client);
}

struct gf_conn *gf_http_client_open(struct gf_worker *worker, int handle,
                                    const struct gf_session *session)
{
    struct client *client = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*client));

    client->wake.done = wake_done;
    client->timer.fired = timer_fired;
    client->needs_tls = session->needs_tls;
    call_renew(&client->call, worker);
    gf_http_socket_init(&client->socket, worker, handle, &client->wake);
    gf_bridge_init(&client->bridge, worker->core, &client->wake);
    client->bridge.conn = gf_conn_open_on(worker, &client->bridge.driver, handle, session);
    client->bridge.conn->session.needs_tls = false; /* the connection never sees the handshake */
    head_expect(client);
    return client->bridge.conn;
}

size_t gf_http_client_held_size(const struct gf_conn *conn)
{
    const struct client *client;

    if (!conn->session.on_http_port)
        return 0;
    client = gf_container(conn->driver, struct client, bridge.driver);
    return client->socket.in.size + client->call.request.body.size + client->call.batch.bytes.size +
           client->call.response.body.size + client->bridge.commands.size +
           client->bridge.replies.size + client->socket.leaving[1].size;
}
