/* Connection hand-over: stop receiving, wait until quiet, post handle and session. */
#include "shards/execution/dispatch/handover.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "shards/base/partitions/lifecycle.h"
#include "shards/base/partitions/message.h"
#include "shards/execution/clients/auth.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/worker.h"

struct handover {
    struct gf_message message;
    int handle;
    struct gf_session session;
    struct gf_buf in;
    uint64_t users_digest; /* of the old core */
    bool is_adopted;       /* set by the new core */
};

/* Something of it is its core's. */
static bool conn_must_stay(const struct gf_conn *conn)
{
    return conn->session.monitor || conn->subscriber || conn->tracking || conn->redirect_target ||
           conn->transaction || !gf_list_empty(&conn->watches) || conn->upstream ||
           conn->session.tunnel.hops > 1 || conn->session.is_circuit || conn->session.is_stream ||
           conn->remote || conn->session.is_anchored || conn->session.on_http_port ||
           conn->session.is_internal;
}

static bool conn_is_quiet(const struct gf_conn *conn)
{
    return conn->state == GF_CONN_OPEN && !conn->held && conn->requests_count == 0 &&
           !conn->sending && !gf_conn_has_output(conn) && conn->pins == 0 && !conn->order.waves;
}

static bool may_move(const struct gf_conn *conn)
{
    return conn->worker->handovers_stopped == 0 && !gf_access_may_review(conn) &&
           !(conn->worker->attention & GF_ATTENTION_MONITOR);
}

/* It goes on as if it had never been asked to move; its next command may begin anew. */
static void handover_give_up(struct gf_conn *conn)
{
    conn->moving = false;
    gf_core_defer_once(conn->worker->core, GF_PHASE_WORK, &conn->resume);
}

/* Sets away_core, if the balance wants the connection on another core. */
static bool balance_moves(struct gf_conn *conn)
{
    const struct gf_worker *worker = conn->worker;
    uint16_t core;

    if (conn->round == worker->balance.round ||
        (conn->session.commands < GF_HANDOVER_WORTH && !conn->has_hopped))
        return false;
    core = gf_balance_core_of(conn);
    if (core == worker->core->id) {
        conn->round = worker->balance.round;
        return false;
    }
    if (core != conn->away_core)
        conn->away_count = 0;
    conn->away_core = core;
    return true;
}

void gf_handover_consider(struct gf_conn *conn)
{
    struct gf_driver *driver = conn->driver;

    if (conn->moving) {
        gf_handover_try(conn);
        return;
    }
    if (GF_LIKELY(conn->away_count < GF_HANDOVER_AFTER && !balance_moves(conn)))
        return;
    if (conn->session.on_core_port)
        return; /* its client chose this core */
    if (conn->lobby_state != GF_LOBBY_NONE)
        return; /* on another core it would count as a client */
    if (conn_must_stay(conn) || !conn_is_quiet(conn) || !conn->receiving || conn->stopping_recv ||
        !may_move(conn))
        return;
    conn->moving = true;
    conn->stopping_recv = true;
    driver->ops->recv_stop(driver, &conn->recv);
}

void gf_handover_spread(struct gf_conn *conn)
{
    uint16_t core = (uint16_t)(conn->session.id % conn->worker->core->count);

    if (core == conn->worker->core->id)
        return;
    conn->away_core = core;
    conn->away_count = GF_HANDOVER_AFTER;
    gf_handover_consider(conn);
}

static void handover_arrive(struct gf_worker *worker, struct gf_message *message)
{
    struct handover *handover = gf_container(message, struct handover, message);

    gf_shutdown_more(worker);
    gf_balance_follow(worker);
    handover->is_adopted = handover->users_digest == worker->users.digest;
    if (handover->is_adopted)
        (void)gf_conn_adopt(worker, handover->handle, &handover->session, &handover->in,
                            handover->session.commands > 0 ? worker->balance.round : 0);
    gf_message_return(worker, &handover->message);
}

static void handover_home(struct gf_worker *worker, struct gf_message *message)
{
    struct handover *handover = gf_container(message, struct handover, message);

    GF_ASSERT(worker->handovers_live > 0);
    worker->handovers_live--;
    if (!handover->is_adopted) {
        gf_shutdown_more(worker);
        gf_auth_review(
            gf_conn_adopt(worker, handover->handle, &handover->session, &handover->in, 0));
    }
    gf_free(GF_MEMORY_OTHER, handover);
}

static const struct gf_message_kind handover_kind = {.arrive = handover_arrive,
                                                     .home = handover_home};

void gf_handover_try(struct gf_conn *conn)
{
    struct gf_worker *worker = conn->worker;
    struct handover *handover;

    GF_ASSERT(conn->moving);
    GF_ASSERT(conn->away_core != worker->core->id);
    if (conn->receiving || !gf_conn_is_open(conn))
        return;
    if (conn_must_stay(conn) || !may_move(conn)) { /* others redirect to it since: tracking.h */
        handover_give_up(conn);
        return;
    }
    if (!conn_is_quiet(conn))
        return; /* when its answers are sent */
    gf_conn_log(conn, GF_INCIDENT_CONNECTION, "moves to core %u", conn->away_core);
    handover = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*handover));
    handover->message = gf_message_of(worker, &handover_kind, conn->away_core);
    handover->handle = conn->handle;
    handover->session = conn->session;
    handover->in = conn->in;
    handover->users_digest = worker->users.digest;
    conn->session = (struct gf_session){0};
    conn->in = (struct gf_buf){0};
    worker->counters.handovers++;
    worker->handovers_live++;
    gf_conn_forget(conn);
    gf_message_send(worker, &handover->message);
}
