/* Puts the answers of a connection in order. See pipeline.h. */
#include "shards/execution/requests/pipeline.h"

#include "core/assert.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/requests/answer.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/requests/waves.h"
#include "shards/worker.h"

void gf_conn_complete(struct gf_conn *conn, struct gf_request *request)
{
    struct gf_link *link;

    GF_ASSERT(request->answered);
    if (GF_UNLIKELY(conn->worker->maxmemory.clients_limit != 0) && request->command)
        gf_client_memory_fit_window(conn, gf_chain_size(&request->reply));
    if (GF_UNLIKELY(request->reply.sealed_size > 0))
        gf_answer_limit_parked(conn, request);
    while ((link = gf_list_peek_front(&conn->requests))) {
        struct gf_request *first = gf_container(link, struct gf_request, link);

        if (!first->answered)
            break;
        gf_list_remove(link);
        conn->requests_count--;
        if (GF_LIKELY(!conn->order.waves) || !gf_waves_keep(conn, first))
            gf_request_move_reply(first, &conn->out);
        gf_request_release(conn->worker, first);
    }
    if (conn->requests_count == 0)
        gf_order_forget(&conn->order);
    gf_conn_flush_later(conn);
    if (conn->full && conn->requests_count <= conn->requests_max / 2) {
        conn->full = false;
        gf_conn_release(conn);
    }
    if (conn->draining && conn->requests_count == 0) {
        conn->draining = false;
        gf_conn_release(conn);
    }
}

/* Requests on other cores come back to nobody: they are dropped then. */
void gf_pipeline_leave(struct gf_conn *conn)
{
    struct gf_link *link;

    if (conn->state == GF_CONN_DRAINING)
        return;
    while ((link = gf_list_pop_front(&conn->requests))) {
        struct gf_request *request = gf_container(link, struct gf_request, link);

        if (request->answered) {
            gf_request_release(conn->worker, request);
            continue;
        }
        request->conn = NULL;
    }
    conn->requests_count = 0;
    conn->batched_count = 0;
    if (conn->order.waves)
        gf_waves_destroy(conn);
}

void gf_pipeline_check(const struct gf_conn *conn)
{
    uint32_t count = 0;

    for (struct gf_link *link = gf_list_peek_front(&conn->requests); link;
         link = gf_list_next(&conn->requests, link)) {
        const struct gf_request *request = gf_container(link, struct gf_request, link);

        GF_ASSERT(request->conn == conn);
        GF_ASSERT(count > 0 || !request->answered);
        count++;
    }
    GF_ASSERT(count == conn->requests_count);
}
