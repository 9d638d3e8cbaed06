/* Answers that wait for their turn. See answer.h. */
#include "shards/requests/answer.h"

#include "shards/clients/conn.h"
#include "shards/figures/stats.h"
#include "shards/requests/request.h"
#include "shards/worker.h"

struct gf_request *gf_answer_park(struct gf_conn *conn, struct gf_reply *ret_reply)
{
    struct gf_request *request = gf_request_acquire(conn->worker, conn);

    gf_reply_init(ret_reply, &request->reply, conn->session.resp);
    return request;
}

void gf_answer_parked(struct gf_conn *conn, struct gf_request *request)
{
    request->state = GF_REQUEST_DONE;
    request->answered = true;
    gf_list_push_back(&conn->requests, &request->link);
    conn->requests_count++;
}

void gf_answer_error(struct gf_conn *conn, enum gf_message_id message)
{
    struct gf_reply *reply = &conn->reply;
    struct gf_request *request = NULL;
    struct gf_reply parked;

    if (conn->requests_count > 0) {
        request = gf_answer_park(conn, &parked);
        reply = &parked;
    }
    gf_reply_error(reply, message);
    gf_reply_end(reply);
    reply->failed = false;
    gf_stats_count_error(conn->worker, message);
    if (request)
        gf_answer_parked(conn, request);
}

/* Any core will do: no other node serves while this one leads a single group. */
void gf_answer_confirm(struct gf_conn *conn)
{
    if (gf_record_is_replicated(&conn->worker->record) && !conn->session.hasty)
        conn->position = gf_durable_seen(conn->worker);
}
