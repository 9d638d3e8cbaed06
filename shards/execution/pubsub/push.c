/* Pushes and answers in one order. See push.h. */
#include "shards/execution/pubsub/push.h"

#include <stddef.h>

#include "protocol/reply_budget.h"
#include "shards/execution/blocking/waiters.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/requests/answer.h"
#include "shards/execution/requests/request.h"

struct gf_request *gf_push_begin(struct gf_conn *conn, struct gf_reply *ret_reply)
{
    struct gf_request *request;

    if (conn->requests_count == 0) {
        gf_reply_init_budgeted(ret_reply, &conn->out, conn->session.resp, gf_conn_budget(conn));
        return NULL;
    }
    request = gf_answer_park(conn, ret_reply);
    request->discard = false; /* CLIENT REPLY is about answers */
    return request;
}

void gf_push_end(struct gf_conn *conn, struct gf_request *request, struct gf_reply *reply)
{
    gf_reply_end(reply);
    if (request)
        gf_answer_parked(conn, request);
    else
        gf_conn_flush_later(conn);
    gf_waiters_let_pass(conn);
}
