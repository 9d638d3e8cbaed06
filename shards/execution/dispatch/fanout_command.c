/* The rounds and the answer of a command that runs on every core. See fanout_command.h. */
#include "shards/execution/dispatch/fanout_command.h"

#include <stdlib.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "core/text.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/slow_event.h"
#include "shards/execution/dispatch/session.h"
#include "shards/execution/requests/answer.h"
#include "shards/execution/requests/words.h"
#include "shards/server.h"
#include "shards/worker.h"

struct gf_fanout_command *gf_fanout_command_create(struct gf_exec *x,
                                                   const struct gf_fanout_command_kind *kind)
{
    struct gf_session_exec *session = gf_session_of(x);
    size_t size = kind->size ?: sizeof(struct gf_fanout_command);
    struct gf_fanout_command *fanout = gf_alloc_zero(GF_MEMORY_OTHER, size);
    size_t slot_size = kind->has_rows ? sizeof(struct gf_buf) : kind->slot_size;
    size_t stride = (slot_size + GF_CACHE_LINE - 1) / GF_CACHE_LINE * GF_CACHE_LINE;

    GF_ASSERT(size >= sizeof(*fanout));
    GF_ASSERT(!kind->whole || !kind->again); /* hand-overs stop for one round only */
    fanout->kind = kind;
    fanout->worker = session->worker;
    fanout->conn = session->conn;
    fanout->command = x->command;
    fanout->draft = gf_slow_event_draft(session->conn, x->command, x->args->words, x->args->count);
    fanout->duration_ns = gf_timing_measure(session->worker, &session->span);
    session->books_itself = true;
    fanout->cores_count = session->worker->core->count;
    fanout->queued = session->queued;
    fanout->discard = session->conn->reply.discard;
    fanout->step = kind->whole ? GF_FANOUT_COMMAND_STOP : GF_FANOUT_COMMAND_RUN;
    fanout->slot_stride = stride;
    if (stride > 0) {
        fanout->slots =
            gf_alloc_aligned(GF_MEMORY_OTHER, fanout->cores_count * stride, GF_CACHE_LINE);
        memset(fanout->slots, 0, fanout->cores_count * stride);
    }
    return fanout;
}

void gf_fanout_command_keep_words(struct gf_fanout_command *fanout, const struct gf_exec *x)
{
    fanout->words = gf_words_copy(x->args->words, x->args->count);
    fanout->words_count = x->args->count;
}

static void fanout_run(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    struct gf_timing_span span;

    gf_timing_begin(worker, &span);
    fanout->kind->on_core(worker, fanout);
    fanout->duration_ns += gf_timing_measure(worker, &span);
}

static void fanout_on_core(struct gf_worker *worker, struct gf_fanout *round)
{
    struct gf_fanout_command *fanout = gf_container(round, struct gf_fanout_command, round);

    switch (fanout->step) {
    case GF_FANOUT_COMMAND_STOP:
        worker->handovers_stopped++;
        break;
    case GF_FANOUT_COMMAND_SETTLE:
        fanout->total += worker->handovers_live > 0;
        break;
    case GF_FANOUT_COMMAND_RUN:
        if (fanout->kind->on_core)
            fanout_run(worker, fanout);
        if (fanout->kind->whole) {
            GF_ASSERT(worker->handovers_stopped > 0);
            worker->handovers_stopped--;
        }
        break;
    case GF_FANOUT_COMMAND_CONFIRM:
        break;
    }
}

/* Whether another step must come before the answer; whether the client still waits for it or
 * not, what has begun goes on to its end. */
static bool fanout_steps_on(struct gf_fanout_command *fanout)
{
    if (fanout->step == GF_FANOUT_COMMAND_RUN)
        return false;
    if (fanout->step == GF_FANOUT_COMMAND_STOP)
        fanout->step = GF_FANOUT_COMMAND_SETTLE;
    else if (fanout->total == 0)
        fanout->step = GF_FANOUT_COMMAND_RUN;
    return true;
}

static void fanout_reply(struct gf_fanout_command *fanout)
{
    struct gf_conn *conn = fanout->conn;
    struct gf_reply *reply = &conn->reply;
    bool discard = reply->discard;
    size_t size = gf_chain_size(reply->chain);

    /* Whether this answer is wanted was decided when the command came. */
    reply->discard = fanout->discard;
    if (fanout->kind->answer)
        fanout->kind->answer(fanout, reply);
    else
        gf_reply_ok(reply);
    gf_answer_end(conn, fanout->command);
    reply->discard = discard;
    size = gf_chain_size(reply->chain) - size;
    if (gf_slow_event_is_large(size, conn->worker->settings.commandlog_reply_larger_than) &&
        !fanout->queued)
        gf_slow_event_keep(conn, GF_SLOWLOG_LARGE_REPLY, gf_slowlog_copy(fanout->draft), size);
    gf_conn_flush_later(conn);
}

/* A client that will send nothing more (DRAINING) still reads what it asked for. */
static bool fanout_is_read(const struct gf_fanout_command *fanout)
{
    return fanout->conn->state == GF_CONN_OPEN || fanout->conn->state == GF_CONN_DRAINING;
}

static void fanout_end(struct gf_fanout_command *fanout)
{
    struct gf_timing_span span;
    uint64_t duration_ns;

    if (fanout->is_waiting)
        fanout->conn->in_waitaof = false;
    gf_timing_begin(fanout->worker, &span);
    if (fanout_is_read(fanout))
        fanout_reply(fanout);
    duration_ns = fanout->duration_ns + gf_timing_measure(fanout->worker, &span);
    gf_timing_book(fanout->worker, fanout->command, duration_ns);
    gf_slow_event_drafted(fanout->conn, fanout->command, fanout->draft, duration_ns);
    gf_conn_release(fanout->conn);
    if (fanout->close)
        gf_conn_close(fanout->conn, true);
}

void gf_fanout_command_answer(struct gf_fanout_command *fanout)
{
    GF_ASSERT(!fanout->answered);
    fanout->answered = true;
    fanout_end(fanout);
}

void gf_fanout_command_hold(struct gf_fanout_command *fanout)
{
    gf_conn_pin(fanout->conn);
    gf_conn_hold(fanout->conn);
}

void gf_fanout_command_mark_waiting(struct gf_fanout_command *fanout)
{
    if (!fanout->queued)
        fanout->is_waiting = fanout->conn->in_waitaof = true;
}

void gf_fanout_command_finish(struct gf_fanout_command *fanout)
{
    struct gf_conn *conn = fanout->conn;

    if (!fanout->answered)
        fanout_end(fanout);
    if (fanout->kind->deinit)
        fanout->kind->deinit(fanout);
    for (uint32_t core = 0; fanout->kind->has_rows && core < fanout->cores_count; core++)
        gf_buf_deinit(gf_fanout_command_slot(fanout, core));
    gf_buf_deinit(&fanout->rows);
    gf_free(GF_MEMORY_BUFFERS, fanout->words);
    gf_free(GF_MEMORY_OTHER, fanout->slots);
    gf_free(GF_MEMORY_OTHER, fanout);
    gf_conn_unpin(conn);
}

static void writes_await(struct gf_fanout_command *fanout, uint16_t core);

static void writes_ended(struct gf_worker *worker, struct gf_partition_task *task)
{
    (void)worker;
    (void)task;
}

static void writes_await_done(struct gf_worker *worker, struct gf_partition_task *task)
{
    (void)worker;
    writes_await(gf_container(task, struct gf_fanout_command, writes), task->message.to + 1);
}

/* Goes through the cores from this one on, and then asks all logs. A transaction cannot wait for
 * locks, because it may hold them itself. */
static void writes_await(struct gf_fanout_command *fanout, uint16_t core)
{
    const struct gf_worker *workers = fanout->worker->server->workers;

    if (core == fanout->cores_count || fanout->queued) {
        fanout->step = GF_FANOUT_COMMAND_CONFIRM;
        fanout->round.confirms = true;
        gf_fanout_start(fanout->worker, &fanout->round);
        return;
    }
    fanout->writes = (struct gf_partition_task){
        .partitions = workers[core].owned, /* which never change */
        .partitions_count = workers[core].owned_count,
        .names = true,
        .run = writes_ended,
        .done = writes_await_done,
    };
    gf_partition_task_start(fanout->worker, &fanout->writes, core);
}

static bool fanout_must_confirm(const struct gf_fanout_command *fanout)
{
    return fanout->reads_keys && fanout->worker->record.on && fanout->worker->durable.sync &&
           fanout_is_read(fanout) && !fanout->conn->session.hasty;
}

static void fanout_done(struct gf_worker *worker, struct gf_fanout *round)
{
    struct gf_fanout_command *fanout = gf_container(round, struct gf_fanout_command, round);

    if (fanout->step == GF_FANOUT_COMMAND_CONFIRM) {
        gf_fanout_command_finish(fanout);
        return;
    }
    if (fanout_steps_on(fanout) ||
        (fanout_is_read(fanout) && fanout->kind->again && fanout->kind->again(fanout))) {
        fanout->total = 0;
        if (fanout->rest_ns > 0)
            gf_timer_start(worker->core, &fanout->rest, fanout->rest_ns);
        else
            gf_fanout_start(worker, round);
        return;
    }
    if (fanout_must_confirm(fanout))
        writes_await(fanout, 0);
    else
        gf_fanout_command_finish(fanout);
}

/* A follower ends the tunnel of a client that has gone only if it knows that the client waits. */
bool gf_fanout_command_is_deserted(struct gf_fanout_command *fanout)
{
    if (!gf_conn_is_open(fanout->conn) || fanout->conn->ended)
        return true;
    if (gf_conn_is_tunnel(fanout->conn))
        gf_conn_flush_later(fanout->conn);
    return false;
}

static void fanout_rested(struct gf_timer *timer)
{
    struct gf_fanout_command *fanout = gf_container(timer, struct gf_fanout_command, rest);

    gf_fanout_start(fanout->worker, &fanout->round);
}

void gf_fanout_command_start(struct gf_fanout_command *fanout)
{
    fanout->rest.fired = fanout_rested;
    fanout->round.settled = fanout->kind->settled;
    fanout->round.on_core = fanout_on_core;
    fanout->round.done = fanout_done;
    gf_fanout_command_hold(fanout);
    gf_fanout_start(fanout->worker, &fanout->round);
}

/* ---- rows ---------------------------------------------------------------------------------- */

/* In a core's buffer, each row is followed by its bytes, and by padding of this size. */
static size_t row_padding(const struct gf_fanout_row *row)
{
    return -row->bytes.size % _Alignof(struct gf_fanout_row);
}

void gf_fanout_command_add_row(struct gf_fanout_command *fanout, const struct gf_worker *worker,
                               uint64_t rank, struct gf_bytes bytes)
{
    static const char zeros[_Alignof(struct gf_fanout_row)];
    struct gf_buf *own = gf_fanout_command_slot(fanout, worker->core->id);
    struct gf_fanout_row row = {.rank = rank, .bytes.size = bytes.size};

    gf_buf_add(own, (struct gf_bytes){(const char *)&row, sizeof(row)});
    gf_buf_add(own, bytes);
    gf_buf_add(own, (struct gf_bytes){zeros, row_padding(&row)});
}

static int row_compare(const void *a, const void *b)
{
    const struct gf_fanout_row *left = a, *right = b;

    if (left->rank != right->rank)
        return left->rank < right->rank ? -1 : 1;
    return (left->index > right->index) - (left->index < right->index);
}

struct gf_fanout_row *gf_fanout_command_rows(struct gf_fanout_command *fanout, size_t *ret_count)
{
    struct gf_fanout_row row;
    size_t count = 0;
    bool has_ranks = false;

    for (uint32_t core = 0; core < fanout->cores_count; core++) {
        struct gf_bytes rest = gf_buf_bytes(gf_fanout_command_slot(fanout, core));

        while (rest.size > 0) {
            memcpy(&row, rest.data, sizeof(row));
            row.bytes.data = rest.data + sizeof(row);
            row.index = count++;
            has_ranks |= row.rank != 0;
            gf_buf_add(&fanout->rows, (struct gf_bytes){(const char *)&row, sizeof(row)});
            rest = gf_text_skip(rest, sizeof(row) + row.bytes.size + row_padding(&row));
        }
    }
    if (has_ranks)
        qsort(fanout->rows.data, count, sizeof(row), row_compare);
    *ret_count = count;
    return (void *)fanout->rows.data;
}

/* ---- simple commands ----------------------------------------------------------------------- */

void gf_fanout_command_run(struct gf_exec *x, const struct gf_fanout_command_kind *kind,
                           uint64_t argument)
{
    struct gf_fanout_command *fanout = gf_fanout_command_create(x, kind);

    fanout->argument = argument;
    gf_fanout_command_start(fanout);
}

void gf_fanout_command_answer_total(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    gf_reply_int(reply, (int64_t)fanout->total);
}

struct call_fanout {
    struct gf_fanout_command fanout; /* first */
    void (*call)(struct gf_worker *worker);
    const char *status;
};

static void call_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    gf_container(fanout, struct call_fanout, fanout)->call(worker);
}

static void call_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    gf_reply_status(reply, gf_bytes_of(gf_container(fanout, struct call_fanout, fanout)->status));
}

void gf_fanout_command_call(struct gf_exec *x, void (*call)(struct gf_worker *worker),
                            const char *status)
{
    static const struct gf_fanout_command_kind kind = {
        .size = sizeof(struct call_fanout), .on_core = call_on_core, .answer = call_answer};
    struct call_fanout *it =
        gf_container(gf_fanout_command_create(x, &kind), struct call_fanout, fanout);

    it->call = call;
    it->status = status;
    gf_fanout_command_start(&it->fanout);
}
