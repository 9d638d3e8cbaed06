/* A blocking command on the core of its connection: start, timer, end. See waiters.h. */
#include "shards/execution/blocking/waiters.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "modules/keyspace/keyspace.h"
#include "shards/base/placement/directory.h"
#include "shards/base/stats/timing.h"
#include "shards/execution/blocking/waiter.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/jobs/request_run.h"
#include "shards/execution/requests/answer.h"
#include "shards/execution/requests/pipeline.h"
#include "shards/execution/run/execute.h"
#include "shards/worker.h"

#define NS_PER_MS 1000000u
#define HURRY_EVERY_NS (5 * NS_PER_MS) /* while a pop is overdue and has not seen all its keys */
#define PAUSED_RETRY_NS (50 * NS_PER_MS)

/* ---- the end ------------------------------------------------------------------------------- */

static void conn_unblock(struct gf_conn *conn)
{
    conn->worker->waiting.clients -= conn->blocked;
    conn->waiter = NULL;
    conn->blocked = false;
}

/* The connection will get no answer from its waiter. */
static void conn_detach(struct gf_conn *conn)
{
    struct gf_request *request = conn->waiter->request;

    conn_unblock(conn);
    gf_list_remove(&request->link);
    conn->requests_count--;
    request->conn = NULL;
}

void gf_waiter_answered(struct gf_waiter *waiter)
{
    struct gf_request *request = waiter->request;
    struct gf_conn *conn = request->conn;

    GF_ASSERT(!waiter->finished);
    waiter->finished = true;
    waiter->home->stats.timed_waits -= waiter->blocked && waiter->timeout_ms > 0;
    gf_timer_stop(waiter->home->core, &waiter->timer);
    gf_timer_stop(waiter->home->core, &waiter->retry_timer);
    if (conn)
        conn_unblock(conn);
    if (conn && waiter->hung_up)
        gf_conn_close(conn, true);
    request->state = GF_REQUEST_DONE;
    gf_request_home(waiter->home, request);
    if (conn && conn->held && !waiter->goes_on_elsewhere)
        gf_conn_release(conn);
    gf_waiter_release(waiter);
}

void gf_waiter_released(struct gf_waiter *waiter)
{
    struct gf_request *request = waiter->request;
    struct gf_conn *conn = request->conn;
    struct gf_reply reply;

    GF_ASSERT(waiter->end != GF_WAIT_GOES_ON);
    if (conn && conn->blocked && conn->state == GF_CONN_DRAINING) {
        conn_detach(conn);
        gf_conn_flush_later(conn); /* that closes it */
    }
    atomic_fetch_or(&waiter->ticket, GF_TICKET_CLOSED);
    gf_wait_step_everywhere(waiter->home, waiter, GF_WAIT_LEAVE, waiter->places_count);
    gf_reply_init(&reply, &request->reply, request->caller.resp);
    if (waiter->end == GF_WAIT_AWAY) {
        waiter->goes_on_elsewhere = waiter->home->request_hooks->send_away(waiter);
        gf_waiter_answered(waiter);
        return;
    }
    if (waiter->end == GF_WAIT_UNBLOCKED)
        gf_reply_error(&reply, GF_MSG_UNBLOCKED);
    else if (waiter->end == GF_WAIT_DENIED)
        gf_reply_error(&reply, GF_MSG_WAIT_DENIED);
    else
        gf_reply_null_array(&reply);
    gf_reply_end(&reply);
    if (request->conn)
        gf_answer_confirm(request->conn);
    if (waiter->end == GF_WAIT_OVER)
        gf_timing_book(waiter->home, request->command, request->duration_ns);
    gf_waiter_answered(waiter);
}

/* Redis's commands time out with null. But an XREAD that was woken in time reads its entry: a
 * client that goes on with $ would miss it. And a command that retries each millisecond is still
 * searching for what may have been there all along. */
static bool needs_last_run(const struct gf_waiter *waiter)
{
    if (atomic_load(&waiter->retry_ms) == 1 && !(waiter->home->attention & GF_ATTENTION_PAUSE))
        return true;
    if (strcmp(waiter->command->name, "XREAD") == 0)
        return (atomic_load(&waiter->ticket) & GF_TICKET_ALL_KEYS) != 0;
    return waiter->is_lazy || (!(waiter->command->flags & GF_POPS) &&
                               (!waiter->needs_key || (waiter->command->flags & GF_READ)));
}

/* Returns whether it was still waiting. It may be freed afterwards. */
static bool waiter_end(struct gf_waiter *waiter, enum gf_wait_end end)
{
    struct gf_worker *worker = waiter->home;
    bool last_run = end == GF_WAIT_OVER && needs_last_run(waiter);
    uint32_t before =
        atomic_fetch_or(&waiter->ticket, last_run ? GF_TICKET_OVER : GF_TICKET_ENDING);

    if (waiter->end < end)
        waiter->end = end;
    if (last_run && waiter->is_lazy && (worker->attention & GF_ATTENTION_PAUSE))
        gf_timer_start(worker->core, &waiter->retry_timer,
                       PAUSED_RETRY_NS); /* that run may write */
    else if (last_run)
        gf_waiter_want_all(worker, waiter, 0);
    else if (!(before & GF_TICKET_SPENT))
        gf_waiter_released(waiter);
    gf_waiters_after(worker);
    return !(before & GF_TICKET_SPENT);
}

bool gf_waiters_unblock(struct gf_conn *conn, enum gf_wait_end end)
{
    GF_ASSERT(conn->blocked || end == GF_WAIT_DENIED);
    return !conn->waiter->is_scout && waiter_end(conn->waiter, end);
}

static bool must_go_away(const struct gf_waiter *waiter)
{
    for (uint32_t i = 0; i < waiter->places_count; i++) {
        if (waiter->home->directory->states[waiter->places[i].partition] != GF_PARTITION_SERVED)
            return true;
    }
    return false;
}

uint32_t gf_waiters_send_away(struct gf_worker *worker)
{
    struct gf_link *link = worker->waiting.clients > 0 ? gf_list_peek_front(&worker->conns) : NULL;
    uint32_t count = 0;

    for (; link; link = gf_list_next(&worker->conns, link)) {
        struct gf_conn *conn = gf_container(link, struct gf_conn, link);

        if (!conn->blocked || !must_go_away(conn->waiter))
            continue;
        if (conn->waiter->end == GF_WAIT_GOES_ON)
            (void)waiter_end(conn->waiter, GF_WAIT_AWAY);
        count += conn->blocked;
    }
    return count;
}

void gf_waiters_leave(struct gf_conn *conn)
{
    struct gf_waiter *waiter = conn->waiter;

    /* A connection that drains gets the answer of a command that does not have to wait. */
    if (!waiter || (!conn->blocked && conn->state == GF_CONN_DRAINING))
        return;
    /* It also gets an element that has been popped for it. So it stays until the ticket is free. */
    if (conn->state != GF_CONN_DRAINING)
        conn_detach(conn);
    (void)waiter_end(waiter, GF_WAIT_GONE);
}

/* ---- waiting ------------------------------------------------------------------------------- */

static void timer_fired(struct gf_timer *timer)
{
    struct gf_waiter *waiter = gf_container(timer, struct gf_waiter, timer);
    struct gf_worker *worker = waiter->home;
    const struct gf_request *request = waiter->request;

    if (waiter->blocked) {
        (void)waiter_end(waiter, GF_WAIT_OVER);
        return;
    }
    if (atomic_fetch_or(&waiter->ticket, GF_TICKET_OVER) & GF_TICKET_CLOSED)
        return;
    if (request->conn && gf_list_peek_front(&request->conn->requests) == &request->link)
        atomic_fetch_or(&waiter->ticket, GF_TICKET_ALONE);
    gf_timer_start(worker->core, timer, HURRY_EVERY_NS);
    gf_wait_step_everywhere(worker, waiter, GF_WAIT_HURRY, waiter->places_count);
}

/* The timeout counts from the command's arrival. */
static void timer_start(struct gf_waiter *waiter)
{
    struct gf_core *core = waiter->home->core;
    uint64_t passed_ns = core->now_ns - waiter->since_ns;
    uint64_t timeout_ns = waiter->timeout_ms * NS_PER_MS;

    waiter->timer.fired = timer_fired;
    if (waiter->timeout_ms > 0 && waiter->timeout_ms < GF_TIMER_MAX_MS)
        gf_timer_start(core, &waiter->timer, timeout_ns > passed_ns ? timeout_ns - passed_ns : 0);
}

static void retry_fired(struct gf_timer *timer)
{
    struct gf_waiter *waiter = gf_container(timer, struct gf_waiter, retry_timer);
    struct gf_worker *worker = waiter->home;

    if (worker->attention & GF_ATTENTION_PAUSE) { /* the data must not change */
        gf_timer_start(worker->core, timer, PAUSED_RETRY_NS);
        return;
    }
    atomic_store(&waiter->retry_at_ns, 0);
    atomic_fetch_or(&waiter->ticket, GF_TICKET_LATE);
    gf_waiter_want_all(worker, waiter, 0);
    gf_waiters_after(worker);
}

static void retry_start(struct gf_waiter *waiter)
{
    uint64_t retry_ms = atomic_load(&waiter->retry_ms);

    waiter->retry_timer.fired = retry_fired;
    if (retry_ms > 0 && !(waiter->is_lazy && waiter->end == GF_WAIT_OVER))
        gf_timer_start(waiter->home->core, &waiter->retry_timer, retry_ms * NS_PER_MS);
}

void gf_waiter_end_if_hung_up(struct gf_waiter *waiter)
{
    const struct gf_conn *conn = waiter->finished ? NULL : waiter->request->conn;

    if (conn && conn->ended)
        (void)waiter_end(waiter, GF_WAIT_GONE);
}

void gf_waiters_let_pass(struct gf_conn *conn)
{
    struct gf_request *first;

    /* What comes after the answer was made stays behind it. */
    if (!conn->blocked || (atomic_load(&conn->waiter->ticket) & GF_TICKET_CLOSED))
        return;
    gf_list_remove(&conn->waiter->request->link);
    gf_list_push_back(&conn->requests, &conn->waiter->request->link);
    first = gf_container(gf_list_peek_front(&conn->requests), struct gf_request, link);
    if (first->answered)
        gf_conn_complete(conn, first);
}

void gf_waiter_blocked(struct gf_waiter *waiter)
{
    struct gf_conn *conn = waiter->finished ? NULL : waiter->request->conn;

    if (conn)
        retry_start(waiter);
    if (!conn || waiter->blocked || (atomic_load(&waiter->ticket) & GF_TICKET_CLOSED))
        return;
    GF_ASSERT(conn->waiter == waiter);
    waiter->blocked = true;
    conn->blocked = true;
    gf_request_retire(waiter->home, waiter->request);
    waiter->home->waiting.clients++;
    waiter->home->stats.timed_waits += waiter->timeout_ms > 0;
    timer_start(waiter);
    gf_waiters_let_pass(conn);
    if (waiter->is_scout)
        gf_chain_append(&conn->out, GF_BYTES("+OK\r\n"));
    if (gf_conn_has_output(conn))
        gf_conn_flush_later(conn); /* earlier answers do not wait with it */
    if (conn->ended)
        gf_conn_close(conn, true);
    if (conn->state == GF_CONN_OPEN)
        return;
    gf_waiters_leave(conn);
    gf_conn_close_if_drained(conn);
}

void gf_waiter_woken(struct gf_waiter *waiter)
{
    struct gf_conn *conn = waiter->finished ? NULL : waiter->request->conn;

    if (!conn)
        return;
    gf_chain_append(&conn->out, GF_BYTES(">0\r\n"));
    gf_conn_flush_later(conn);
}

/* ---- the start ----------------------------------------------------------------------------- */

static struct gf_keyspace *find_none(struct gf_space *space, uint32_t db, struct gf_bytes key)
{
    (void)space;
    (void)db;
    (void)key;
    return gf_worker_of(gf_core_here())->waiting.none;
}

/* Runs a pop on no data, which tells its timeout. false: it answers an error instead. */
static bool pop_read_timeout(struct gf_waiter *waiter)
{
    struct gf_worker *worker = waiter->home;
    struct gf_space space = {.find = find_none};
    struct gf_events nobody = {0};
    struct gf_wait wait = {0};
    struct gf_reply reply;
    struct gf_run run = gf_run_of(&space, &waiter->caller, waiter->command, waiter->words,
                                  waiter->words_count, &reply);

    run.wait = &wait;
    gf_caller_reply(&waiter->caller, &reply, &waiter->request->reply);
    gf_run_apart(worker, &run, &(struct gf_apart){.events = &nobody});
    if (!wait.waits)
        gf_request_drop_reply(waiter->request);
    waiter->timeout_ms = wait.timeout_ms;
    return wait.waits;
}

void gf_waiters_start(struct gf_request *request, const uint32_t *key_words, uint32_t count)
{
    struct gf_conn *conn = request->conn;
    struct gf_worker *worker = conn->worker;
    struct gf_waiter *waiter = gf_waiter_create(request, key_words, count);
    uint32_t flags = request->command->flags;

    GF_ASSERT(!conn->waiter);
    conn->waiter = waiter;
    /* A pop that will be refused takes the ordinary way, which words and counts the error. */
    waiter->pops = (flags & GF_POPS) && (!(flags & GF_GROWS) || gf_worker_has_room(worker, 0)) &&
                   pop_read_timeout(waiter);
    waiter->on_one_key = waiter->pops && waiter->places[count - 1].source;
    if (waiter->pops) {
        timer_start(waiter);
        gf_wait_step(worker, waiter, GF_WAIT_LOOK, 0);
    } else {
        gf_waiter_want_all(worker, waiter, 0);
    }
    if (conn->waiter)
        gf_conn_hold(conn);
}

void gf_waiter_start_scout(struct gf_request *request)
{
    struct gf_conn *conn = request->conn;
    uint32_t count = request->words_count - 1;
    uint32_t *key_words = gf_alloc(GF_MEMORY_OTHER, count * sizeof(*key_words));

    GF_ASSERT(!conn->waiter);
    for (uint32_t i = 0; i < count; i++)
        key_words[i] = i + 1;
    conn->waiter = gf_waiter_create(request, key_words, count);
    conn->waiter->is_scout = true;
    gf_free(GF_MEMORY_OTHER, key_words);
    gf_conn_hold(conn);
    gf_wait_step(conn->worker, conn->waiter, GF_WAIT_LOOK, 0);
}
