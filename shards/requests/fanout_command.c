/* Asking every core on behalf of a connection. */
#include "shards/requests/fanout_command.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "shards/clients/conn.h"
#include "shards/figures/slow_event.h"
#include "shards/requests/session.h"
#include "shards/worker.h"

struct gf_fanout_command *gf_fanout_command_create(struct gf_exec *x,
                                                   const struct gf_fanout_command_kind *kind)
{
    struct gf_session_exec *session = gf_session_of(x);
    struct gf_fanout_command *ask = gf_alloc_zero(GF_MEMORY_OTHER, kind->size);
    size_t slot_size = kind->slot_size + kind->whole;
    size_t stride = (slot_size + GF_CACHE_LINE - 1) / GF_CACHE_LINE * GF_CACHE_LINE;

    GF_ASSERT(kind->size >= sizeof(*ask));
    GF_ASSERT(!kind->whole || !kind->again); /* hand-overs stop for one round only */
    ask->kind = kind;
    ask->worker = session->worker;
    ask->conn = session->conn;
    ask->command = x->command;
    ask->draft = gf_slow_event_draft(session->conn, x->command, x->args->words, x->args->count);
    ask->duration_ns = gf_timing_measure(session->worker, &session->span);
    session->books_itself = true;
    ask->cores_count = session->worker->core->count;
    ask->discard = session->conn->reply.discard;
    ask->step = kind->whole ? GF_FANOUT_COMMAND_STOP : GF_FANOUT_COMMAND_RUN;
    ask->slot_stride = stride;
    if (stride > 0) {
        ask->slots = gf_alloc_aligned(GF_MEMORY_OTHER, ask->cores_count * stride, GF_CACHE_LINE);
        memset(ask->slots, 0, ask->cores_count * stride);
    }
    return ask;
}

static char *ask_unsettled(const struct gf_fanout_command *ask, uint32_t core)
{
    return (char *)gf_fanout_command_slot(ask, core) + ask->slot_stride - 1;
}

static void ask_run(struct gf_worker *worker, struct gf_fanout_command *ask)
{
    struct gf_timing_span span;

    gf_timing_begin(worker, &span);
    ask->kind->on_core(worker, ask);
    ask->duration_ns += gf_timing_measure(worker, &span);
}

static void ask_on_core(struct gf_worker *worker, struct gf_fanout *call)
{
    struct gf_fanout_command *ask = gf_container(call, struct gf_fanout_command, call);

    switch (ask->step) {
    case GF_FANOUT_COMMAND_STOP:
        worker->handovers_stopped++;
        break;
    case GF_FANOUT_COMMAND_SETTLE:
        *ask_unsettled(ask, worker->core->id) = worker->handovers_live > 0;
        break;
    case GF_FANOUT_COMMAND_RUN:
        ask_run(worker, ask);
        if (ask->kind->whole) {
            GF_ASSERT(worker->handovers_stopped > 0);
            worker->handovers_stopped--;
        }
        break;
    }
}

/* Whether another step must come before the answer; whether the client still waits for it or
 * not, what has begun goes on to its end. */
static bool ask_steps_on(struct gf_fanout_command *ask)
{
    if (ask->step == GF_FANOUT_COMMAND_RUN)
        return false;
    if (ask->step == GF_FANOUT_COMMAND_STOP) {
        ask->step = GF_FANOUT_COMMAND_SETTLE;
        return true;
    }
    for (uint32_t core = 0; core < ask->cores_count; core++) {
        if (*ask_unsettled(ask, core))
            return true;
    }
    ask->step = GF_FANOUT_COMMAND_RUN;
    return true;
}

static void ask_reply(struct gf_fanout_command *ask)
{
    struct gf_conn *conn = ask->conn;
    struct gf_reply *reply = &conn->reply;
    bool discard = reply->discard;

    /* Whether this answer is wanted was decided when the command came. */
    reply->discard = ask->discard;
    if (ask->kind->answer)
        ask->kind->answer(ask, reply);
    else
        gf_reply_ok(reply);
    gf_session_end_reply(conn, ask->command);
    reply->discard = discard;
    gf_conn_flush_later(conn);
}

/* A client that will send nothing more (DRAINING) still reads what it asked for. */
static bool ask_is_read(const struct gf_fanout_command *ask)
{
    return ask->conn->state == GF_CONN_OPEN || ask->conn->state == GF_CONN_DRAINING;
}

static void ask_end(struct gf_fanout_command *ask)
{
    struct gf_timing_span span;
    uint64_t duration_ns;

    gf_timing_begin(ask->worker, &span);
    if (ask_is_read(ask))
        ask_reply(ask);
    duration_ns = ask->duration_ns + gf_timing_measure(ask->worker, &span);
    gf_timing_book(ask->worker, ask->command, duration_ns);
    gf_slow_event_drafted(ask->conn, ask->command, ask->draft, duration_ns);
    gf_conn_release(ask->conn);
    if (ask->close)
        gf_conn_close(ask->conn, true);
}

void gf_fanout_command_answer(struct gf_fanout_command *ask)
{
    GF_ASSERT(!ask->ahead);
    ask->ahead = true;
    ask_end(ask);
}

void gf_fanout_command_hold(struct gf_fanout_command *ask)
{
    gf_conn_pin(ask->conn);
    gf_conn_hold(ask->conn);
}

void gf_fanout_command_finish(struct gf_fanout_command *ask)
{
    struct gf_conn *conn = ask->conn;

    if (!ask->ahead)
        ask_end(ask);
    if (ask->kind->deinit)
        ask->kind->deinit(ask);
    gf_free(GF_MEMORY_OTHER, ask->slots);
    gf_free(GF_MEMORY_OTHER, ask);
    gf_conn_unpin(conn);
}

static void ask_done(struct gf_worker *worker, struct gf_fanout *call)
{
    struct gf_fanout_command *ask = gf_container(call, struct gf_fanout_command, call);

    if (ask_steps_on(ask) || (ask_is_read(ask) && ask->kind->again && ask->kind->again(ask))) {
        gf_fanout_start(worker, call);
        return;
    }
    gf_fanout_command_finish(ask);
}

void gf_fanout_command_start(struct gf_fanout_command *ask)
{
    ask->call.settled = ask->kind->settled;
    ask->call.on_core = ask_on_core;
    ask->call.done = ask_done;
    gf_fanout_command_hold(ask);
    gf_fanout_start(ask->worker, &ask->call);
}
