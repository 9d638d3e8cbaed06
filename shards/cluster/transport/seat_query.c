/* Opens a stream to each seat, and takes one reply from it. See seat_query.h. */
#include "shards/cluster/transport/seat_query.h"

#include "core/alloc.h"
#include "core/text.h"
#include "shards/cluster/transport/circuit.h"
#include "shards/cluster/transport/relay.h"
#include "shards/cluster/transport/resp.h"
#include "shards/worker.h"

#define REPLY_SIZE_MAX (4u << 20) /* 128 entries of a slow log have up to 0.6 MB */

struct asked_seat {
    struct gf_seat_query *query;
    struct gf_circuit *stream; /* until the reply; or NULL; owned */
    struct gf_resp_scanner scanner;
    struct gf_buf reply;
    bool is_asked;
    bool has_answered; /* `reply` is whole */
};

struct gf_seat_query {
    struct gf_worker *worker;
    struct gf_bytes request;
    uint64_t end_ns;
    struct asked_seat seats[GF_SEATS_MAX];
};

static void seat_writable(void *owner)
{
    struct asked_seat *seat = owner;

    if (!seat->is_asked)
        gf_chain_append(gf_circuit_out(seat->stream), seat->query->request);
    seat->is_asked = true;
}

static void seat_received(void *owner, struct gf_bytes bytes)
{
    struct asked_seat *seat = owner;
    size_t size = bytes.size > 0 ? gf_resp_scan(&seat->scanner, bytes) : 0;
    bool is_bad = seat->scanner.is_broken || seat->reply.size + bytes.size > REPLY_SIZE_MAX;

    if (!is_bad && bytes.size > 0)
        gf_buf_add(&seat->reply, (struct gf_bytes){bytes.data, size > 0 ? size : bytes.size});
    if (!is_bad && size == 0)
        return;
    seat->has_answered = !is_bad;
    gf_circuit_close(seat->stream);
    seat->stream = NULL;
}

/* The link to that node tells the operator why. */
static void seat_ended(void *owner, bool may_have_run)
{
    struct asked_seat *seat = owner;

    (void)may_have_run; /* it is not asked again */
    seat->stream = NULL;
}

static const struct gf_circuit_hooks seat_hooks = {seat_received, seat_ended};

struct gf_seat_query *gf_seat_query_create(struct gf_worker *worker, struct gf_bytes request,
                                           uint64_t patience_ns)
{
    struct gf_seat_query *query = gf_alloc(GF_MEMORY_OTHER, sizeof(*query));
    const struct gf_view *view = &worker->view;

    *query = (struct gf_seat_query){
        .worker = worker, .request = request, .end_ns = worker->core->now_ns + patience_ns};
    for (uint32_t i = 0; i < view->seats_count; i++) {
        query->seats[i] = (struct asked_seat){.query = query};
        if (i != view->self && view->seats[i].connected)
            query->seats[i].stream = gf_circuit_open_stream(
                gf_relay_to_seat(worker, i), &seat_hooks, seat_writable, &query->seats[i]);
    }
    return query;
}

void gf_seat_query_destroy(struct gf_seat_query *query)
{
    for (uint32_t i = 0; query && i < GF_SEATS_MAX; i++) {
        gf_circuit_close(query->seats[i].stream);
        gf_buf_deinit(&query->seats[i].reply);
    }
    gf_free(GF_MEMORY_OTHER, query);
}

bool gf_seat_query_is_over(const struct gf_seat_query *query)
{
    for (uint32_t i = 0; i < GF_SEATS_MAX; i++) {
        if (query->seats[i].stream)
            return query->worker->core->now_ns >= query->end_ns;
    }
    return true;
}

struct gf_bytes gf_seat_query_reply(const struct gf_seat_query *query, uint32_t seat)
{
    return query->seats[seat].has_answered ? gf_buf_bytes(&query->seats[seat].reply) : GF_BYTES("");
}

struct gf_bytes gf_seat_query_text(const struct gf_seat_query *query, uint32_t seat)
{
    struct gf_bytes reply = gf_seat_query_reply(query, seat);

    return gf_resp_is(reply, '$') ? gf_resp_body(reply) : GF_BYTES("");
}
