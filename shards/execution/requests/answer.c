/* Answers that wait for their turn. See answer.h. */
#include "shards/execution/requests/answer.h"

#include "protocol/reply_budget.h"
#include "shards/base/stats/stats.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/requests/request.h"
#include "shards/worker.h"

struct gf_request *gf_answer_park(struct gf_conn *conn, struct gf_reply *ret_reply)
{
    struct gf_request *request = gf_request_acquire(conn, NULL);

    gf_reply_init_budgeted(ret_reply, &request->reply, conn->session.resp, gf_conn_budget(conn));
    return request;
}

void gf_answer_parked(struct gf_conn *conn, struct gf_request *request)
{
    request->state = GF_REQUEST_DONE;
    request->answered = true;
    if (GF_UNLIKELY(conn->worker->layout.splits_keys))
        gf_request_retire(conn->worker, request); /* it may wait behind one of another node */
    gf_request_line_up(request);
    if (GF_UNLIKELY(request->reply.sealed_size > 0))
        gf_answer_limit_parked(conn, request);
}

void gf_answer_limit_parked(struct gf_conn *conn, struct gf_request *request)
{
    size_t size = gf_conn_output_size(conn);

    if (gf_chain_size(&request->reply) <= GF_CHUNK_SIZE)
        return;
    for (struct gf_link *link = gf_list_peek_front(&conn->requests); link;
         link = gf_list_next(&conn->requests, link)) {
        const struct gf_request *parked = gf_container(link, struct gf_request, link);

        if (parked->answered && !parked->discard)
            size += gf_chain_size(&parked->reply);
    }
    if (size <= gf_chain_size(&request->reply)) /* alone: its own budget has allowed it */
        return;
    if (!gf_chain_is_cut(&conn->out) &&
        gf_conn_may_buffer(conn->worker->core, (uint8_t)gf_conn_budget(conn), size))
        return;
    gf_request_drop_reply(request);
    gf_chain_cut(&conn->out);
    gf_conn_flush_later(conn);
}

void gf_answer_error(struct gf_conn *conn, enum gf_message_id message, const char *detail)
{
    struct gf_reply *reply = &conn->reply;
    struct gf_request *request = NULL;
    struct gf_reply parked;

    if (conn->requests_count > 0) {
        request = gf_answer_park(conn, &parked);
        reply = &parked;
    }
    if (detail)
        gf_reply_error_explain(reply, message, detail, "");
    else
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

void gf_answer_end(struct gf_conn *conn, const struct gf_command *command)
{
    gf_reply_end(&conn->reply);
    if (conn->reply.failed) {
        gf_stats_count_error(conn->worker, conn->reply.failure);
        gf_worker_stats_of(conn->worker, command)->failed++;
        conn->reply.failed = false;
    }
}
