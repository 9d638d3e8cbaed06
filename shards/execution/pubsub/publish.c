/* The publisher's side: creating a publication, sending its legs, and answering PUBLISH. */
#include "shards/execution/pubsub/publish.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "modules/trait.h"
#include "protocol/reply.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/execution/jobs/request_run.h"
#include "shards/execution/pubsub/barrier.h"
#include "shards/execution/pubsub/publish_held.h"
#include "shards/execution/pubsub/pubsub.h"
#include "shards/execution/pubsub/tracking.h"
#include "shards/execution/requests/request.h"
#include "shards/server.h"
#include "shards/worker.h"

#define SECOND_NS 1000000000u

/* A PUBLISH within a transaction, which waits for its answer. */
struct gf_publish_fanout {
    struct gf_fanout_command fanout; /* first */
    uint64_t receivers;
};

/* ---- at home ------------------------------------------------------------------------------- */

static struct gf_publish_backlog *backlog_of(struct gf_worker *worker, int kind)
{
    struct gf_deliveries *deliveries = &worker->pubsub->deliveries;

    return kind == GF_PUBLICATION_MONITOR ? &deliveries->lines : &deliveries->messages;
}

/* Those whom it has closed may be back, and have missed more. */
static void gap_reached(struct gf_worker *worker, int kind)
{
    struct gf_publish_backlog *backlog = backlog_of(worker, kind);

    backlog->has_gap = false;
    if (backlog->has_lost_more)
        gf_publish_gap(worker, kind, GF_EVERY_CORE);
}

/* Every core has delivered: the client that published learns to how many. */
static void request_answer(struct gf_worker *worker, struct gf_request *request, uint64_t receivers)
{
    struct gf_reply reply;

    gf_reply_init(&reply, &request->reply, request->caller.resp);
    gf_reply_int(&reply, (int64_t)receivers);
    gf_reply_end(&reply);
    request->state = GF_REQUEST_DONE;
    gf_request_home(worker, request);
}

void gf_publication_reached(struct gf_worker *worker, struct gf_publication *publication,
                            uint64_t receivers)
{
    struct gf_deliveries *deliveries = &worker->pubsub->deliveries;

    publication->receivers += receivers;
    GF_ASSERT(publication->legs_out > 0);
    if (--publication->legs_out > 0)
        return;
    deliveries->publications_live--;
    backlog_of(worker, publication->kind)->size -= publication->size;
    if (publication->fenced && publication->receivers > 0)
        deliveries->in_use_until_ns = worker->core->now_ns + SECOND_NS;
    if (publication->gap)
        gap_reached(worker, publication->kind);
    if (publication->kind == GF_PUBLICATION_REDIRECT && publication->receivers == 0)
        gf_tracking_lost(worker, publication);
    if (publication->kind >= GF_PUBLICATION_INVALIDATE)
        gf_barrier_reached(worker, publication);
    deliveries->fenced_live -= publication->request && publication->fenced;
    if (publication->request)
        request_answer(worker, publication->request, publication->receivers);
    if (publication->queued) {
        publication->queued->receivers = publication->receivers;
        gf_fanout_command_finish(&publication->queued->fanout);
    }
    if (publication->awaiting)
        gf_core_defer(worker->core, GF_PHASE_WORK, publication->awaiting);
    gf_free(GF_MEMORY_BUFFERS, publication);
}

static void leg_home(struct gf_worker *worker, struct gf_message *message)
{
    const struct gf_publish_leg *leg = gf_container(message, struct gf_publish_leg, message);

    gf_publication_reached(worker, leg->publication, leg->receivers);
}

static const struct gf_message_kind leg_kind = {.arrive = gf_publish_leg_arrive, .home = leg_home};

static bool core_wants(const struct gf_worker *worker, uint16_t core, int kind)
{
    const struct gf_audience *audience = &worker->server->workers[core].audience;

    if (kind == GF_PUBLICATION_MONITOR)
        return atomic_load_explicit(&audience->monitors, memory_order_seq_cst) > 0;
    if (kind == GF_PUBLICATION_BCAST)
        return atomic_load_explicit(&audience->bcast_trackers, memory_order_seq_cst) > 0;
    if (kind == GF_PUBLICATION_FLUSH)
        return atomic_load_explicit(&audience->trackers, memory_order_seq_cst) > 0;
    return gf_pubsub_has_interest(worker, core, (enum gf_subscription_kind)kind);
}

/* With GF_ALL_CORES this core gets a leg in any case, so that there always is one. */
static bool core_gets_leg(const struct gf_worker *worker, uint16_t core, int kind, uint16_t only)
{
    if (only == GF_ALL_CORES)
        return core == worker->core->id || core_wants(worker, core, kind);
    return only == GF_EVERY_CORE || core == only;
}

static struct gf_publication *publication_create(struct gf_worker *worker, int kind, uint16_t only,
                                                 size_t size)
{
    struct gf_publication *publication;
    uint16_t cores[GF_CORES_MAX];
    uint32_t count = 0;
    size_t legs_size;

    for (uint16_t core = 0; core < worker->core->count; core++) {
        if (core_gets_leg(worker, core, kind, only))
            cores[count++] = core;
    }
    legs_size = count * sizeof(struct gf_publish_leg);
    publication = gf_alloc(GF_MEMORY_BUFFERS, sizeof(*publication) + legs_size + size);
    *publication = (struct gf_publication){
        .kind = (uint8_t)kind,
        .fenced = only == GF_EVERY_CORE,
        .key_owner = GF_ALL_CORES,
        .size = size,
        .legs = (struct gf_publish_leg *)(void *)(publication + 1),
        .bytes = (char *)(publication + 1) + legs_size,
    };
    for (uint32_t i = 0; i < count; i++) {
        publication->legs[i] = (struct gf_publish_leg){
            .publication = publication,
            .message = gf_message_of(worker, &leg_kind, cores[i]),
        };
    }
    publication->legs_out = count;
    return publication;
}

/* Keys go on expiring on a core that is done. That must not keep the node from stopping. */
static bool is_too_late(struct gf_worker *worker)
{
    uint32_t clients_count = 0;

    if (GF_LIKELY(!worker->shutdown.quiet))
        return false;
    for (uint16_t core = 0; core < worker->core->count; core++)
        clients_count += atomic_load(&worker->server->workers[core].conns_count);
    return clients_count == 0 || !gf_shutdown_try_more(worker);
}

void gf_publication_send(struct gf_worker *worker, struct gf_publication *publication)
{
    uint32_t count = publication->legs_out;

    GF_ASSERT(count > 0);
    worker->pubsub->deliveries.publications_live++;
    backlog_of(worker, publication->kind)->size += publication->size;
    if (is_too_late(worker)) {
        publication->legs_out = 1;
        gf_publication_reached(worker, publication, 0);
        return;
    }
    for (uint32_t i = 0; i < count; i++)
        gf_message_send(worker, &publication->legs[i].message);
    if (publication->leaves_node)
        worker->pubsub->deliveries.to_nodes(worker, publication);
}

void gf_publication_start(struct gf_worker *worker, struct gf_publication *publication)
{
    if (gf_embargo_is_on(worker))
        gf_publication_hold(worker, publication, 0);
    else
        gf_publication_send(worker, publication);
}

bool gf_publish_is_wanted(const struct gf_worker *worker, int kind)
{
    for (uint16_t core = 0; core < worker->core->count; core++) {
        if (core_wants(worker, core, kind))
            return true;
    }
    return false;
}

void gf_publish_gap(struct gf_worker *worker, int kind, uint16_t only)
{
    struct gf_publish_backlog *backlog = backlog_of(worker, kind);
    struct gf_publication *publication;

    backlog->has_lost_more = backlog->has_gap;
    if (backlog->has_gap)
        return;
    backlog->has_gap = true;
    publication = publication_create(worker, kind, only, 0);
    publication->gap = true;
    gf_publication_send(worker, publication);
}

struct gf_publication *gf_publication_create(struct gf_worker *worker, int kind, uint16_t core,
                                             size_t size)
{
    if (kind == GF_PUBLICATION_BARRIER ||
        backlog_of(worker, kind)->size + size <= GF_PUBLISH_WAITING_MAX)
        return publication_create(worker, kind, core, size);
    gf_publish_gap(worker, kind, core);
    return NULL;
}

static char *bytes_put(char *to, struct gf_bytes from, struct gf_bytes *ret_bytes)
{
    if (from.size > 0)
        memcpy(to, from.data, from.size);
    *ret_bytes = (struct gf_bytes){.data = to, .size = from.size};
    return to + from.size;
}

static void publication_fill(struct gf_publication *publication, struct gf_bytes channel,
                             struct gf_bytes message)
{
    bytes_put(bytes_put(publication->bytes, channel, &publication->channel), message,
              &publication->message);
}

static void nodes_tell_of_loss(struct gf_worker *worker)
{
    if (worker->pubsub->deliveries.to_nodes)
        worker->pubsub->deliveries.to_nodes(worker, NULL);
}

void gf_publish_loss(struct gf_worker *worker)
{
    nodes_tell_of_loss(worker);
    gf_publish_gap(worker, GF_SUBSCRIPTION_CHANNEL, GF_EVERY_CORE);
}

void gf_publish_event(struct gf_worker *worker, uint16_t key_owner, struct gf_bytes channel,
                      struct gf_bytes message)
{
    struct gf_publication *publication = gf_publication_create(
        worker, GF_SUBSCRIPTION_CHANNEL, GF_ALL_CORES, channel.size + message.size);

    if (!publication && key_owner != GF_OTHER_NODE)
        nodes_tell_of_loss(worker);
    if (!publication)
        return;
    publication->key_owner = key_owner;
    publication->moment = gf_moment_now(worker);
    publication->leaves_node = worker->pubsub->deliveries.to_nodes && key_owner != GF_OTHER_NODE;
    publication_fill(publication, channel, message);
    gf_publication_start(worker, publication);
}

void gf_publish_here(struct gf_worker *worker, int kind, struct gf_bytes channel,
                     struct gf_bytes message)
{
    struct gf_publication *publication =
        gf_publication_create(worker, kind, worker->core->id, channel.size + message.size);

    if (!publication)
        return;
    publication_fill(publication, channel, message);
    gf_publication_send(worker, publication);
}

/* ---- PUBLISH ------------------------------------------------------------------------------- */

static enum gf_subscription_kind kind_of(const struct gf_command *command)
{
    return command && command->name[0] == 'S' ? GF_SUBSCRIPTION_SHARD : GF_SUBSCRIPTION_CHANNEL;
}

/* Whether this PUBLISH is fenced (publish.h). `wanted`: some core has subscribers now. */
static bool fence_acquire(struct gf_worker *worker, bool wanted)
{
    struct gf_deliveries *deliveries = &worker->pubsub->deliveries;
    uint64_t now_ns = worker->core->now_ns;

    if (worker->core->count == 1)
        return false;
    if (wanted || gf_embargo_is_on(worker)) /* then an earlier message may still be held */
        deliveries->in_use_until_ns = now_ns + SECOND_NS;
    if (now_ns < deliveries->in_use_until_ns)
        return true;
    if (now_ns >= deliveries->idle_until_ns) {
        deliveries->idle_until_ns = now_ns + SECOND_NS;
        deliveries->idle_fences = 0;
    }
    if (deliveries->idle_fences == GF_IDLE_FENCES_MAX)
        return false;
    deliveries->idle_fences++;
    return true;
}

/* Whether a write of the connection is still on its way. None is before an earlier PUBLISH. */
static bool has_write_under_way(const struct gf_conn *conn)
{
    const struct gf_link *end = &conn->requests.head;

    for (struct gf_link *link = end->prev; link != end; link = link->prev) {
        const struct gf_request *request = gf_container(link, struct gf_request, link);

        if (request->answered)
            continue;
        if (request->command && (request->command->traits & GF_PUBLISHES))
            return false;
        if (!request->command || gf_request_writes(request)) /* rows have no command */
            return true;
    }
    return false;
}

/* A new subscriber may still get that message. It would then miss one that is not fenced. */
static bool has_fenced_under_way(const struct gf_conn *conn)
{
    return conn->requests_count > 0 && conn->worker->pubsub->deliveries.fenced_live > 0;
}

/* The publication answers a request with these words. */
static struct gf_publication *request_create(struct gf_conn *conn, const struct gf_command *command,
                                             const struct gf_bytes words[3], bool fenced)
{
    struct gf_worker *worker = conn->worker;
    struct gf_request *request = gf_request_acquire(conn, command);
    struct gf_publication *publication =
        publication_create(worker, kind_of(command), fenced ? GF_EVERY_CORE : worker->core->id, 0);

    gf_request_set_words(request, words, 3);
    gf_request_line_up(request);
    worker->pubsub->deliveries.fenced_live += fenced;
    publication->request = request;
    publication->channel = request->words[1];
    publication->message = request->words[2];
    return publication;
}

bool gf_publish_dispatch(struct gf_conn *conn, const struct gf_ahead *ahead,
                         const struct gf_bytes *words)
{
    struct gf_worker *worker = conn->worker;
    bool wanted = gf_publish_is_wanted(worker, kind_of(ahead->command));
    bool fenced = fence_acquire(worker, wanted);
    bool leaves_node = worker->pubsub->deliveries.to_nodes && !conn->session.is_circuit;
    struct gf_publication *publication;
    struct gf_request *request;

    if (!wanted && !fenced && !leaves_node && conn->requests_count == 0) {
        gf_reply_int(&conn->reply, 0);
        gf_reply_end(&conn->reply);
        return true;
    }
    if ((!fenced && has_fenced_under_way(conn)) ||
        (gf_embargo_is_on(worker) && has_write_under_way(conn))) {
        gf_conn_drain(conn);
        return false;
    }
    publication = request_create(conn, ahead->command, words, fenced);
    request = publication->request;
    publication->moment = gf_moment_next(worker);
    publication->leaves_node = leaves_node;
    if (gf_embargo_is_on(worker))
        gf_publication_hold_until(worker, publication, conn->position);
    else
        gf_publication_send(worker, publication);
    if (leaves_node)
        gf_request_retire(worker, request); /* a move need not wait for it */
    return true;
}

/* It waits for a message that nobody gets. A Sentinel's PING must not wait for a lock. */
bool gf_publish_has_heard_all(struct gf_conn *conn)
{
    const struct gf_bytes words[] = {GF_BYTES(""), GF_BYTES(""), GF_BYTES("")};
    struct gf_worker *worker = conn->worker;

    if (conn->subscriber->has_waited || (conn->attention & GF_ATTENTION_SENTINEL) ||
        !(worker->events.moments.are_used || worker->pubsub->deliveries.order.first)) {
        conn->subscriber->has_waited = false;
        return true;
    }
    if (conn->requests_count == 0) {
        struct gf_publication *publication = request_create(conn, NULL, words, false);

        conn->subscriber->has_waited = true;
        publication->only_counts = publication->request->discard = true;
        publication->moment = gf_moment_next(worker);
        gf_publication_send(worker, publication);
    }
    gf_conn_drain(conn);
    return false;
}

void gf_publish_count(struct gf_conn *conn, const struct gf_command *command,
                      struct gf_bytes channel)
{
    struct gf_bytes words[] = {gf_bytes_of(command->name), channel, GF_BYTES("")};
    bool fenced = fence_acquire(conn->worker, gf_publish_is_wanted(conn->worker, kind_of(command)));
    struct gf_publication *publication = request_create(conn, command, words, fenced);

    publication->only_counts = true;
    gf_publication_send(conn->worker, publication);
}

/* A count takes the same way as those messages, behind them. */
void gf_publish_await(struct gf_worker *worker, uint64_t position, struct gf_op *op)
{
    struct gf_publication *publication =
        publication_create(worker, GF_SUBSCRIPTION_CHANNEL, GF_ALL_CORES, 0);

    GF_ASSERT(worker->pubsub->deliveries.to_nodes);
    publication_fill(publication, GF_BYTES(""), GF_BYTES(""));
    publication->only_counts = publication->leaves_node = true;
    publication->awaiting = op;
    gf_publication_hold_until(worker, publication, position);
}

static void receivers_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    gf_reply_int(reply, (int64_t)gf_container(fanout, struct gf_publish_fanout, fanout)->receivers);
}

static const struct gf_fanout_command_kind receivers_kind = {
    .size = sizeof(struct gf_publish_fanout),
    .answer = receivers_answer,
};

/* A script or transaction needs the number of receivers now, long before it is committed, and the
 * rows of a watermark may wait for its keys. So `publication` only counts them, and a copy follows.
 * Any core may have subscribers by then. */
static void publication_postpone(struct gf_conn *conn, struct gf_publication *publication)
{
    struct gf_worker *worker = conn->worker;
    uint16_t core = worker->core->count > 1 ? GF_EVERY_CORE : worker->core->id;
    struct gf_publication *copy =
        (gf_embargo_is_on(worker) ? gf_publication_create : publication_create)(
            worker, publication->kind, core, publication->size);

    publication->only_counts = true;
    if (!copy) {
        nodes_tell_of_loss(worker);
        return;
    }
    copy->leaves_node = worker->pubsub->deliveries.to_nodes != NULL;
    publication_fill(copy, publication->channel, publication->message);
    copy->moment = gf_moment_now(worker);
    if (gf_embargo_is_on(worker))
        gf_publication_hold(worker, copy, conn->session.id);
    else
        gf_publication_send(worker, copy);
}

void gf_publish_run(struct gf_exec *x)
{
    struct gf_worker *worker = gf_session_of(x)->worker;
    enum gf_subscription_kind kind = kind_of(x->command);
    struct gf_bytes channel = gf_args_next(x->args);
    struct gf_bytes message = gf_args_next(x->args);
    bool wanted = gf_publish_is_wanted(worker, kind);
    bool fenced = fence_acquire(worker, wanted);
    struct gf_publication *publication;

    if (!wanted && !fenced && !worker->pubsub->deliveries.to_nodes && !gf_embargo_is_on(worker)) {
        gf_reply_int(x->reply, 0);
        return;
    }
    publication = publication_create(worker, kind, fenced ? GF_EVERY_CORE : worker->core->id,
                                     channel.size + message.size);
    publication_fill(publication, channel, message);
    publication->queued = gf_container(gf_fanout_command_create(x, &receivers_kind),
                                       struct gf_publish_fanout, fanout);
    gf_fanout_command_hold(&publication->queued->fanout);
    publication->leaves_node = worker->pubsub->deliveries.to_nodes != NULL;
    if (gf_embargo_is_on(worker) || worker->events.moments.are_used)
        publication_postpone(gf_session_of(x)->conn, publication);
    gf_publication_send(worker, publication);
}
