/* Counts invalidations on the key's core, and waits for them on the client's. See barrier.h. */
#include "shards/execution/pubsub/barrier.h"

#include "core/alloc.h"
#include "modules/trait.h"
#include "shards/execution/pubsub/pubsub.h"
#include "shards/execution/requests/request.h"
#include "shards/server.h"
#include "shards/worker.h"

#define LOOK_NS 1000000u /* nothing tells a barrier that its listener has sent */

/* What a barrier waits for, in this order. */
enum stage {
    ANSWERS,   /* the connection's outstanding requests */
    CORES,     /* the invalidations that those have caused */
    REDIRECTS, /* those that this core has passed on to another connection */
    LISTENER,  /* of a circuit: the listener's output */
};

struct gf_barrier {
    struct gf_conn *conn; /* NULL: it has ended, and its last message frees it */
    enum stage stage;
    uint32_t messages_count; /* under way */
    uint64_t progress;       /* of the connection, when CORES began */
    uint64_t listener_size;  /* bytes that the listener must have sent */
    struct gf_timer look;
};

static _Atomic uint32_t *count_of(const struct gf_worker *worker, uint16_t core, uint64_t writer)
{
    return &worker->server->workers[core].audience.undelivered[writer % GF_AUDIENCE_WRITERS];
}

/* ---- on the key's core ----------------------------------------------------------------------- */

void gf_barrier_note(struct gf_worker *worker, struct gf_publication *invalidation, uint64_t writer)
{
    invalidation->writer = writer;
    if (writer == 0)
        return;
    gf_list_push_back(&worker->tracking->undelivered, &invalidation->link);
    atomic_fetch_add(count_of(worker, worker->core->id, writer), 1);
}

/* Its transaction is still open, and may need the held reply in order to go on. */
static bool is_undecided(const struct gf_publication *invalidation)
{
    return invalidation->embargo && invalidation->embargo->position == 0;
}

/* While a leg is detained, `receivers` counts the invalidations that it waits for. */
bool gf_barrier_detains(struct gf_worker *worker, struct gf_publish_leg *leg)
{
    const struct gf_list *list = &worker->tracking->undelivered;

    if (leg->sequence != 0)
        return false;
    leg->sequence = ++worker->pubsub->sequence;
    for (struct gf_link *link = gf_list_peek_front(list); link; link = gf_list_next(list, link)) {
        struct gf_publication *it = gf_container(link, struct gf_publication, link);

        if (it->writer != leg->publication->writer || is_undecided(it))
            continue;
        it->counted = it->counted != 0 ? it->counted : leg->sequence;
        leg->receivers++;
    }
    if (leg->receivers > 0)
        gf_list_push_back(&worker->tracking->detained, &leg->link);
    return leg->receivers > 0;
}

static void invalidation_delivered(struct gf_worker *worker, struct gf_publication *it)
{
    const struct gf_list *list = &worker->tracking->detained;

    gf_list_remove(&it->link);
    atomic_fetch_sub(count_of(worker, worker->core->id, it->writer), 1);
    for (struct gf_link *link = gf_list_peek_front(list); link && it->counted != 0;) {
        struct gf_publish_leg *leg = gf_container(link, struct gf_publish_leg, link);

        link = gf_list_next(list, link);
        if (leg->publication->writer != it->writer || leg->sequence < it->counted ||
            --leg->receivers > 0)
            continue;
        gf_list_remove(&leg->link);
        gf_publish_leg_arrive(worker, &leg->message);
    }
}

/* ---- on the connection's core ---------------------------------------------------------------- */

static void core_ask(struct gf_barrier *barrier, uint16_t core)
{
    struct gf_conn *conn = barrier->conn;
    struct gf_publication *message;

    if (atomic_load(count_of(conn->worker, core, conn->session.id)) == 0)
        return;
    message = gf_publication_create(conn->worker, GF_PUBLICATION_BARRIER, core, 0);
    message->writer = conn->session.id;
    message->barrier = barrier;
    barrier->messages_count++;
    gf_publication_send(conn->worker, message);
}

static void core_answered(struct gf_barrier *barrier)
{
    GF_ASSERT(barrier->messages_count > 0);
    if (--barrier->messages_count > 0)
        return;
    if (barrier->conn)
        gf_conn_flush_later(barrier->conn);
    else
        gf_free(GF_MEMORY_OTHER, barrier);
}

void gf_barrier_reached(struct gf_worker *worker, struct gf_publication *publication)
{
    if (publication->barrier)
        core_answered(publication->barrier);
    else if (publication->writer != 0)
        invalidation_delivered(worker, publication);
}

/* Earlier replies do not wait for a command that may block for ever. */
static bool expects_answers(const struct gf_conn *conn)
{
    struct gf_link *link = gf_list_peek_front(&conn->requests);
    const struct gf_request *first = link ? gf_container(link, struct gf_request, link) : NULL;

    if (!conn->tracking || !first)
        return false;
    if (!first->command)
        return first->errand != NULL; /* it waits for the disk (batches/order.c) */
    return !(first->command->flags & GF_BLOCKING) && !(first->command->traits & GF_CONFIRMS_WRITES);
}

/* It changes when a further reply joins the output. A client's output also grows by pushes, but
 * the client has at most one command left, which blocks or holds it. */
static uint64_t progress_of(const struct gf_conn *conn)
{
    if (!conn->tracking)
        return gf_chain_size(&conn->out);
    return conn->requests_count > 0 || (conn->held && !conn->tracking->holds_conn);
}

static uint64_t sent_size(const struct gf_conn *conn)
{
    return conn->session.bytes_out + (conn->sending ? conn->send.sent : 0);
}

/* Returns whether there is nothing left to wait for. */
static bool barrier_advance(struct gf_barrier *barrier, const struct gf_conn *receiver)
{
    const struct gf_conn *conn = barrier->conn;

    if (expects_answers(conn) || barrier->progress != progress_of(conn))
        barrier->stage = ANSWERS;
    while (barrier->messages_count == 0 && !expects_answers(conn)) {
        switch (barrier->stage) {
        case ANSWERS:
            barrier->stage = CORES;
            barrier->progress = progress_of(conn);
            for (uint16_t core = 0; core < conn->worker->core->count; core++)
                core_ask(barrier, core);
            break;
        case CORES:
            barrier->stage = REDIRECTS;
            if (receiver->tracking->redirect != 0)
                core_ask(barrier, conn->worker->core->id);
            break;
        case REDIRECTS:
            barrier->stage = LISTENER;
            barrier->listener_size = sent_size(receiver) + gf_conn_output_size(receiver);
            break;
        case LISTENER:
            return receiver == conn || gf_conn_output_size(receiver) == 0 ||
                   sent_size(receiver) >= barrier->listener_size;
        }
    }
    return false;
}

/* The connection that gets the invalidations of this one's writes; or NULL. */
static const struct gf_conn *receiver_of(const struct gf_conn *conn)
{
    const struct gf_tracking *listener;

    if (!conn->session.is_circuit)
        return conn;
    if (gf_list_empty(&conn->worker->tracking->list) || conn->tracking || !gf_conn_is_open(conn))
        return NULL;
    listener = gf_tracking_find(conn->worker, conn->session.id);
    return listener && listener->conn->session.is_circuit ? listener->conn : NULL;
}

static bool needs_barrier(const struct gf_conn *conn, const struct gf_conn *receiver)
{
    for (uint16_t core = 0; core < conn->worker->core->count; core++) {
        if (atomic_load(count_of(conn->worker, core, conn->session.id)) > 0)
            return true;
    }
    return receiver == conn ? conn->tracking->has_parked : gf_conn_output_size(receiver) > 0;
}

static void look_fired(struct gf_timer *timer)
{
    struct gf_conn *conn = gf_container(timer, struct gf_barrier, look)->conn;

    gf_timer_start(conn->worker->core, timer, LOOK_NS);
    gf_conn_flush_later(conn);
    if (conn->broken || !gf_conn_has_output(conn))
        gf_barrier_end(conn);
}

bool gf_barrier_holds(struct gf_conn *conn)
{
    const struct gf_conn *receiver = receiver_of(conn);

    if (!conn->barrier) {
        if (!receiver || !needs_barrier(conn, receiver))
            return false;
        conn->barrier = gf_alloc(GF_MEMORY_OTHER, sizeof(*conn->barrier));
        *conn->barrier = (struct gf_barrier){.conn = conn, .look.fired = look_fired};
        gf_timer_start(conn->worker->core, &conn->barrier->look, LOOK_NS);
    }
    if (!receiver || barrier_advance(conn->barrier, receiver))
        gf_barrier_end(conn);
    return conn->barrier != NULL;
}

void gf_barrier_end(struct gf_conn *conn)
{
    struct gf_barrier *barrier = conn->barrier;
    struct gf_tracking *tracking = conn->tracking;

    if (!barrier)
        return;
    gf_timer_stop(conn->worker->core, &barrier->look);
    conn->barrier = NULL;
    barrier->conn = NULL;
    if (barrier->messages_count == 0)
        gf_free(GF_MEMORY_OTHER, barrier);
    if (!tracking)
        return;
    if (tracking->holds_conn)
        gf_conn_release(conn);
    tracking->holds_conn = tracking->has_parked = false;
}
