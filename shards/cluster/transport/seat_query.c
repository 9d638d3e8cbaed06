/* Dials each seat, and takes one reply from it. See seat_query.h. */
#include "shards/cluster/transport/seat_query.h"

#include "core/alloc.h"
#include "shards/cluster/peers/dial.h"
#include "shards/cluster/peers/wire.h"
#include "shards/cluster/transport/resp.h"
#include "core/text.h"
#include "shards/worker.h"

#define REPLY_SIZE_MAX (64u << 10)

struct asked_seat {
    struct gf_seat_query *query;
    struct gf_dial dial;
    struct gf_wire *wire; /* from the end of the dial until the reply; or NULL */
    struct gf_resp_scanner scanner;
    struct gf_buf reply;
    bool has_answered; /* `reply` is whole */
};

struct gf_seat_query {
    struct gf_worker *worker;
    struct gf_bytes request;
    uint64_t end_ns;
    struct asked_seat seats[GF_SEATS_MAX];
};

static const char *seat_received(void *owner, struct gf_bytes bytes)
{
    struct asked_seat *seat = owner;
    size_t size;

    if (bytes.size == 0)
        return NULL;
    size = gf_resp_scan(&seat->scanner, bytes);
    if (seat->scanner.is_broken || seat->reply.size + bytes.size > REPLY_SIZE_MAX)
        return "its reply is malformed";
    gf_buf_add(&seat->reply, (struct gf_bytes){bytes.data, size > 0 ? size : bytes.size});
    if (size == 0)
        return NULL;
    seat->has_answered = true;
    gf_wire_close(seat->wire);
    seat->wire = NULL;
    return NULL;
}

static void seat_broken(void *owner, const char *why)
{
    struct asked_seat *seat = owner;

    (void)why; /* the link to that node tells the operator */
    seat->wire = NULL;
}

static const struct gf_wire_hooks seat_hooks = {.bytes = seat_received, .broken = seat_broken};

static void dial_done(struct gf_dial *dial, struct gf_socket socket)
{
    struct asked_seat *seat = gf_container(dial, struct asked_seat, dial);

    if (socket.handle < 0)
        return;
    seat->wire = gf_wire_open(seat->query->worker->peers, socket);
    gf_wire_own(seat->wire, &seat_hooks, seat);
    gf_chain_append(gf_wire_out(seat->wire), seat->query->request);
}

struct gf_seat_query *gf_seat_query_create(struct gf_worker *worker, struct gf_bytes request,
                                           uint64_t patience_ns)
{
    struct gf_seat_query *query = gf_alloc(GF_MEMORY_OTHER, sizeof(*query));
    const struct gf_view *view = &worker->view;

    GF_ASSERT(!worker->directory);
    *query = (struct gf_seat_query){
        .worker = worker, .request = request, .end_ns = worker->core->now_ns + patience_ns};
    for (uint32_t i = 0; i < view->seats_count && worker->peers; i++) {
        query->seats[i] = (struct asked_seat){.query = query, .dial.done = dial_done};
        if (i != view->self && view->seats[i].connected)
            gf_dial_start(worker, &query->seats[i].dial, i);
    }
    return query;
}

void gf_seat_query_destroy(struct gf_seat_query *query)
{
    for (uint32_t i = 0; query && i < GF_SEATS_MAX; i++) {
        gf_dial_cancel(&query->seats[i].dial);
        gf_wire_close(query->seats[i].wire);
        gf_buf_deinit(&query->seats[i].reply);
    }
    gf_free(GF_MEMORY_OTHER, query);
}

bool gf_seat_query_is_over(const struct gf_seat_query *query)
{
    for (uint32_t i = 0; i < GF_SEATS_MAX; i++) {
        if (query->seats[i].dial.call || query->seats[i].wire)
            return query->worker->core->now_ns >= query->end_ns;
    }
    return true;
}

struct gf_bytes gf_seat_query_text(const struct gf_seat_query *query, uint32_t seat)
{
    struct gf_bytes reply = gf_buf_bytes(&query->seats[seat].reply);

    return query->seats[seat].has_answered && gf_resp_is(reply, '$') ? gf_resp_body(reply)
                                                                     : GF_BYTES("");
}
