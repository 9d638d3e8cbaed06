/* The states of a blocking command on other nodes. See blocked.h.
 *
 *   RESTING ----> AWAY                                    on one node's circuit
 *      ^ |  '---> SCOUTING --> ATTEMPTING <--> SLEEPING   on several
 *      | '------------------------^                       the first attempt, and the last
 *      '--- from each of them, if the map or a node is not as it was taken to be
 */
#include "shards/cluster/routing/blocked.h"

#include "core/alloc.h"
#include "modules/registry.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/routing/coordinator.h"
#include "shards/cluster/routing/state.h"
#include "shards/cluster/routing/where.h"
#include "shards/cluster/transport/relay.h"
#include "shards/cluster/transport/resp.h"
#include "shards/cluster/transport/served.h"
#include "shards/execution/blocking/waiter.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/clients/envelope.h"
#include "shards/execution/clients/permit.h"
#include "shards/execution/clients/slow_event.h"
#include "shards/execution/jobs/request_run.h"
#include "shards/execution/requests/words.h"
#include "shards/worker.h"

#define REST_NS 2000000u
#define NS_PER_MS 1000000u
#define LEAST_DURATION_NS 1u /* it reaches only a slow log threshold of 0 */

enum state { RESTING, AWAY, ATTEMPTING, SCOUTING, SLEEPING };

/* Waits for the keys of one node. */
struct scout {
    struct scout *next;
    struct gf_blocked *blocked;
    struct gf_circuit *circuit; /* or NULL */
    struct gf_relay *relay;     /* of that circuit */
    bool has_turn;              /* a line may stand still for it */
};

struct gf_blocked {
    struct gf_conn *conn; /* pinned and held */
    const struct gf_command *command;
    struct gf_bytes *words; /* owned */
    uint32_t words_count;
    struct gf_circuit_terms terms; /* `version`: it goes on when the map has reached it */
    bool discard;
    enum state state;
    uint64_t since_ns;
    uint64_t since_us; /* the same by the wall clock */
    uint64_t end_ns;   /* of its timeout; 0: not known yet */
    uint64_t retry_ns; /* the longest sleep; 0: any */
    struct gf_timer timer;
    struct gf_circuit *circuit; /* while it is AWAY */
    struct gf_request *plug;    /* keeps pushes behind an attempt; or NULL */
    struct scout *scouts;       /* owned */
    uint32_t unlined_count;     /* of them: those that are not in their lines yet */
    bool is_woken;              /* by a scout, since the last attempt began */
    bool is_amiss;              /* a scout is lost */
    enum gf_wait_end end;
    struct gf_chain reply; /* of an attempt */
};

static void words_replace(struct gf_blocked *blocked, const struct gf_bytes *words, uint32_t count)
{
    struct gf_bytes *copy = gf_words_copy(words, count);

    gf_free(GF_MEMORY_BUFFERS, blocked->words);
    blocked->words = copy;
    blocked->words_count = count;
}

static void scouts_drop(struct gf_blocked *blocked)
{
    while (blocked->scouts) {
        struct scout *scout = blocked->scouts;

        blocked->scouts = scout->next;
        gf_circuit_close(scout->circuit);
        gf_free(GF_MEMORY_OTHER, scout);
    }
    blocked->is_woken = blocked->is_amiss = false;
}

static struct gf_request *request_add(struct gf_conn *conn, const struct gf_command *command)
{
    struct gf_request *request = gf_request_acquire(conn, command);

    gf_request_line_up(request);
    return request;
}

static void plug_pull(struct gf_blocked *blocked)
{
    struct gf_request *plug = blocked->plug;

    if (!plug)
        return;
    blocked->plug = NULL;
    plug->state = GF_REQUEST_DONE;
    gf_request_home(blocked->conn->worker, plug);
}

/* From now on its client is shown as blocked, and may not shut its socket for sending. */
static void wait_begin(struct gf_blocked *blocked)
{
    blocked->conn->upstream_state = GF_STATE_BLOCKED;
    if (blocked->conn->ended)
        gf_conn_close(blocked->conn, true);
}

/* Sends blocked->reply, which may be empty. */
static void finish(struct gf_blocked *blocked)
{
    struct gf_conn *conn = blocked->conn;
    struct gf_remote *remote = conn->remote;
    size_t size = gf_chain_size(&blocked->reply);

    if (size > 0 &&
        gf_slow_event_is_large(size, conn->worker->settings.commandlog_reply_larger_than))
        gf_slow_event_reply(conn, blocked->command, blocked->words, blocked->words_count, size);
    if (conn->state <= GF_CONN_DRAINING && !blocked->discard)
        gf_chain_splice(&conn->out, &blocked->reply);
    gf_chain_clear(&blocked->reply);
    plug_pull(blocked);
    scouts_drop(blocked);
    gf_timer_stop(conn->worker->core, &blocked->timer);
    gf_free(GF_MEMORY_BUFFERS, blocked->words);
    gf_free(GF_MEMORY_OTHER, blocked);
    remote->blocked = NULL;
    gf_remote_tidy(remote);
    conn->upstream_state = 0;
    gf_conn_flush_later(conn);
    gf_conn_release(conn);
    gf_conn_unpin(conn);
}

static void fail(struct gf_blocked *blocked, enum gf_message_id message)
{
    struct gf_reply reply;

    gf_reply_init(&reply, &blocked->reply, 2);
    gf_reply_error(&reply, message);
    gf_stats_count_error(blocked->conn->worker, message);
    finish(blocked);
}

static void rest(struct gf_blocked *blocked, uint64_t delay_ns)
{
    blocked->state = RESTING;
    gf_timer_start(blocked->conn->worker->core, &blocked->timer, delay_ns);
}

/* ---- on one node ----------------------------------------------------------------------------- */

static void words_take(struct gf_blocked *blocked, struct gf_bytes push)
{
    struct gf_bytes *words = gf_alloc(GF_MEMORY_OTHER, blocked->words_count * sizeof(*words));
    struct gf_bytes rest = gf_resp_body(push);

    for (uint32_t i = 0; i < blocked->words_count; i++)
        words[i] = gf_resp_next_text(&rest);
    if (gf_resp_number(push) == blocked->words_count)
        words_replace(blocked, words, blocked->words_count);
    gf_free(GF_MEMORY_OTHER, words);
}

static void away_replied(void *owner, struct gf_bytes reply)
{
    struct gf_blocked *blocked = owner;

    if (gf_resp_is(reply, GF_RESP_PUSH)) {
        words_take(blocked, reply);
        return;
    }
    gf_circuit_release(blocked->circuit);
    blocked->circuit = NULL;
    if (gf_resp_is(reply, GF_RESP_BOUNCE)) {
        blocked->terms.version = (uint64_t)gf_resp_number(reply);
        rest(blocked, 0);
        return;
    }
    gf_chain_append(&blocked->reply, reply);
    finish(blocked);
}

static void away_ended(void *owner, bool may_have_run)
{
    struct gf_blocked *blocked = owner;

    blocked->circuit = NULL;
    rest(blocked, gf_conn_is_open(blocked->conn) ? REST_NS : 0);
    if (may_have_run && (blocked->command->flags & GF_WRITE))
        gf_conn_cut_off(blocked->conn, GF_INCIDENT_CLOSED,
                        "the node at which it was blocked is gone");
}

static const struct gf_circuit_hooks away_hooks = {away_replied, away_ended};

static void away_send(struct gf_blocked *blocked, struct gf_relay *relay)
{
    struct gf_worker *worker = blocked->conn->worker;
    uint64_t waited_ms = (worker->core->now_ns - blocked->since_ns) / NS_PER_MS;

    blocked->state = AWAY;
    blocked->terms.version = worker->directory->map.version;
    blocked->terms.waited_ms = waited_ms < UINT32_MAX ? (uint32_t)waited_ms : UINT32_MAX;
    blocked->circuit = gf_circuit_open(relay, &blocked->terms, &away_hooks, blocked);
    gf_resp_put_request(gf_circuit_out(blocked->circuit), blocked->words, blocked->words_count);
    blocked->terms.waited_since_us = blocked->since_us;
    wait_begin(blocked);
}

/* ---- on several nodes ------------------------------------------------------------------------ */

static bool is_over(const struct gf_blocked *blocked)
{
    return blocked->end == GF_WAIT_OVER ||
           (blocked->end_ns != 0 && blocked->conn->worker->core->now_ns >= blocked->end_ns);
}

static void wait_note(struct gf_blocked *blocked, const struct gf_wait *wait)
{
    bool has_end = wait->timeout_ms > 0 && wait->timeout_ms < GF_TIMER_MAX_MS;

    blocked->end_ns = has_end ? blocked->since_ns + wait->timeout_ms * NS_PER_MS : UINT64_MAX;
    blocked->retry_ns = (uint64_t)wait->retry_ms * NS_PER_MS;
    if (wait->words)
        words_replace(blocked, wait->words, wait->words_count);
}

/* A move that may not wait at all answers another null than one that has timed out. */
static void time_out(const struct gf_call *call)
{
    struct gf_reply reply;

    gf_reply_init(&reply, call->reply, call->caller.resp);
    gf_reply_null_array(&reply);
}

/* A client that has hung up while it waited gets nothing, though this core may not know yet. */
static bool is_forsaken(const struct gf_blocked *blocked)
{
    struct gf_conn *conn = blocked->conn;

    return conn->state > GF_CONN_DRAINING ||
           (conn->upstream_state != 0 && conn->handle >= 0 &&
            conn->driver->ops->hung_up(conn->driver, conn->handle));
}

static enum gf_txn_verdict attempt_run(struct gf_batch *batch, struct gf_job *job)
{
    struct gf_blocked *blocked = job->owner;
    struct gf_call call = gf_job_call(job);
    struct gf_wait wait = {.again = blocked->end_ns != 0};
    bool is_last = is_over(blocked);
    enum gf_txn_verdict verdict;

    if (is_forsaken(blocked))
        return GF_TXN_GO;
    call.command = blocked->command;
    call.words = blocked->words;
    call.words_count = blocked->words_count;
    /* A strict command comes here only for its last run, which must be on the owner of its key. */
    gf_coordinator_begin(batch, false)->wait = gf_command_is_strict(call.command) ? NULL : &wait;
    verdict = gf_coordinator_end(batch, gf_call_on_keys(batch, &call));
    if (verdict == GF_TXN_GO && wait.waits && !gf_chain_is_cut(call.reply)) {
        wait_note(blocked, &wait);
        if (is_last)
            time_out(&call);
    }
    gf_free(GF_MEMORY_OTHER, (struct gf_bytes *)wait.words);
    if (verdict == GF_TXN_RESTART)
        return verdict;
    if (verdict != GF_TXN_GO)
        gf_request_refuse(batch->hold.worker, job->request, gf_txn_verdict_message(verdict));
    job->request->discard = false;
    gf_request_move_reply(job->request, &blocked->reply);
    return GF_TXN_GO;
}

static void pass_answered(void *owner, struct gf_bytes reply)
{
    (void)owner;
    (void)reply; /* always OK; the circuit ends only with its relay, and so with the scout */
}

/* A scout's own circuit takes no request while it waits. */
static void turns_pass(struct gf_blocked *blocked)
{
    for (struct scout *scout = blocked->scouts; scout; scout = scout->next) {
        struct gf_chain *out;

        if (!scout->has_turn)
            continue;
        scout->has_turn = false;
        out = gf_circuit_out(
            gf_circuit_ask(scout->relay, &(struct gf_circuit_terms){0}, pass_answered, NULL));
        gf_resp_put_request(
            out, GF_WORDS(GF_BYTES("@pass"), GF_WORD_OF(gf_circuit_number(scout->circuit))));
    }
}

static void sleep_timer_start(struct gf_blocked *blocked)
{
    struct gf_core *core = blocked->conn->worker->core;
    uint64_t left_ns = blocked->end_ns - core->now_ns;

    if (blocked->is_woken)
        gf_timer_start(core, &blocked->timer, 0);
    else if (blocked->retry_ns > 0 && blocked->retry_ns < left_ns)
        gf_timer_start(core, &blocked->timer, blocked->retry_ns);
    else if (blocked->end_ns != UINT64_MAX)
        gf_timer_start(core, &blocked->timer, left_ns);
}

static void attempt_ended(void *owner)
{
    struct gf_blocked *blocked = owner;

    if (gf_chain_empty(&blocked->reply) && is_forsaken(blocked))
        gf_conn_close(blocked->conn, true);
    if (!gf_chain_empty(&blocked->reply) || !gf_conn_is_open(blocked->conn)) {
        finish(blocked);
        return;
    }
    plug_pull(blocked);
    if (blocked->end_ns == 0) {
        fail(blocked, GF_MSG_SCRIPT_NO_STACK);
    } else if (!blocked->scouts || blocked->is_amiss || is_over(blocked) ||
               blocked->end != GF_WAIT_GOES_ON) {
        rest(blocked, blocked->is_amiss ? REST_NS : 0);
    } else {
        blocked->state = SLEEPING;
        if (!blocked->is_woken)
            turns_pass(blocked);
        sleep_timer_start(blocked);
        wait_begin(blocked);
    }
}

static void attempt_start(struct gf_blocked *blocked)
{
    struct gf_conn *conn = blocked->conn;
    struct gf_request *request =
        gf_spread_job_aside(conn, attempt_run, attempt_ended, blocked)->request;

    blocked->state = ATTEMPTING;
    blocked->is_woken = false;
    blocked->plug = request_add(conn, blocked->command);
    gf_request_retire(conn->worker, blocked->plug);
    request->caller.tracks = blocked->terms.flags & GF_CIRCUIT_TRACKS;
    gf_request_retire(conn->worker, request);
    gf_request_arrive(conn->worker, request);
}

static void scout_ended(void *owner, bool may_have_run)
{
    struct scout *scout = owner;

    (void)may_have_run; /* it changes nothing */
    scout->circuit = NULL;
    scout->blocked->is_amiss = true;
    if (scout->blocked->state == SLEEPING || scout->blocked->state == SCOUTING)
        rest(scout->blocked, REST_NS);
}

static void scout_replied(void *owner, struct gf_bytes reply)
{
    struct scout *scout = owner;
    struct gf_blocked *blocked = scout->blocked;

    if (gf_resp_is(reply, GF_RESP_PUSH)) {
        blocked->is_woken = true;
        scout->has_turn = blocked->command->flags & GF_WRITE;
        if (blocked->state == SLEEPING)
            gf_timer_start(blocked->conn->worker->core, &blocked->timer, 0);
    } else if (!gf_resp_is(reply, '+')) {
        gf_circuit_close(scout->circuit);
        scout_ended(scout, false);
    } else if (--blocked->unlined_count == 0 && blocked->state == SCOUTING) {
        attempt_start(blocked);
    }
}

static const struct gf_circuit_hooks scout_hooks = {scout_replied, scout_ended};

static uint16_t node_of(struct gf_worker *worker, struct gf_bytes key)
{
    return worker->directory->map.partitions[gf_hold_key_of(worker, key).partition].owner;
}

/* Does nothing if the node has one. */
static void scout_send(struct gf_blocked *blocked, const struct gf_keys *keys, uint16_t node)
{
    struct gf_worker *worker = blocked->conn->worker;
    struct gf_circuit_terms terms = {.client = blocked->terms.client,
                                     .db = blocked->terms.db,
                                     .waited_since_us = blocked->terms.waited_since_us};
    struct gf_relay *relay = gf_relay_to(worker, node);
    struct scout *scout = blocked->scouts;
    struct gf_bytes *words;
    uint32_t count = 0;

    while (scout && scout->relay != relay)
        scout = scout->next;
    if (scout)
        return;
    words = gf_alloc(GF_MEMORY_OTHER, (2 + keys->count) * sizeof(*words));
    words[count++] = GF_BYTES("@scout");
    words[count++] = blocked->words[0];
    for (uint32_t i = 0; i < keys->count; i++) {
        words[count] = blocked->words[keys->indexes[i]];
        count += gf_waiter_awaits_key(blocked->command, i) && node_of(worker, words[count]) == node;
    }
    scout = gf_alloc(GF_MEMORY_OTHER, sizeof(*scout));
    *scout = (struct scout){.next = blocked->scouts, .blocked = blocked, .relay = relay};
    scout->circuit = gf_circuit_open(relay, &terms, &scout_hooks, scout);
    gf_resp_put_request(gf_circuit_out(scout->circuit), words, count);
    gf_free(GF_MEMORY_OTHER, words);
    blocked->scouts = scout;
    blocked->unlined_count++;
}

/* An attempt follows when they are in line, because a value may have come before them. */
static void scouts_send(struct gf_blocked *blocked)
{
    struct gf_keys keys;

    blocked->state = SCOUTING;
    blocked->unlined_count = 0;
    gf_keys_init(&keys, blocked->command, blocked->words, blocked->words_count);
    for (uint32_t i = 0; i < keys.count; i++) {
        if (gf_waiter_awaits_key(blocked->command, i))
            scout_send(blocked, &keys,
                       node_of(blocked->conn->worker, blocked->words[keys.indexes[i]]));
    }
    gf_keys_deinit(&keys);
    blocked->terms.waited_since_us = blocked->since_us;
}

/* ---- the next state -------------------------------------------------------------------------- */

static bool is_cached(const struct gf_blocked *blocked)
{
    return blocked->conn->tracking && !(blocked->command->flags & GF_WRITE);
}

/* After the loss of a scout, an attempt tells whether there is hope. */
static void go_on(struct gf_blocked *blocked)
{
    struct gf_worker *worker = blocked->conn->worker;
    struct gf_where where = GF_WHERE_NOWHERE;
    bool was_amiss = blocked->is_amiss;
    struct gf_relay *relay;

    scouts_drop(blocked);
    (void)gf_directory_look(worker);
    gf_where_add_command(&where, worker, blocked->command, blocked->words, blocked->words_count);
    relay = where.node == GF_NO_NODE ? NULL : gf_relay_to(worker, where.node);
    if (!gf_conn_is_open(blocked->conn))
        finish(blocked);
    else if (blocked->end == GF_WAIT_UNBLOCKED)
        fail(blocked, GF_MSG_UNBLOCKED);
    else if (blocked->end == GF_WAIT_DENIED)
        fail(blocked, GF_MSG_WAIT_DENIED);
    else if (where.is_down || gf_spread_is_down(worker) || (relay && gf_relay_is_overdue(relay)))
        fail(blocked, GF_MSG_CLUSTER_DOWN);
    else if (!relay || where.must_wait || gf_relay_is_resting(relay) ||
             worker->directory->map.version < blocked->terms.version)
        rest(blocked, REST_NS);
    else if (!where.is_several && blocked->end == GF_WAIT_GOES_ON && !is_cached(blocked))
        away_send(blocked, relay);
    else if (blocked->end_ns == 0 || is_over(blocked) || was_amiss)
        attempt_start(blocked);
    else
        scouts_send(blocked);
}

static void retry(struct gf_blocked *blocked)
{
    if (blocked->conn->worker->attention & GF_ATTENTION_PAUSE) /* the data must not change */
        sleep_timer_start(blocked);
    else
        attempt_start(blocked);
}

static void timer_fired(struct gf_timer *timer)
{
    struct gf_blocked *blocked = gf_container(timer, struct gf_blocked, timer);

    if (blocked->state == SLEEPING && blocked->is_woken)
        attempt_start(blocked);
    else if (blocked->state == SLEEPING && !is_over(blocked))
        retry(blocked);
    else
        go_on(blocked);
}

static struct gf_blocked *blocked_create(struct gf_conn *conn, const struct gf_command *command,
                                         const struct gf_bytes *words, uint32_t count)
{
    struct gf_blocked *blocked = gf_alloc(GF_MEMORY_OTHER, sizeof(*blocked));

    *blocked = (struct gf_blocked){
        .conn = conn,
        .command = command,
        .terms = gf_circuit_terms_of(conn),
        .discard = conn->reply.discard,
        .since_ns = conn->worker->core->now_ns,
        .since_us = conn->worker->core->wall_us,
        .timer.fired = timer_fired,
    };
    words_replace(blocked, words, count);
    gf_remote_of(conn)->blocked = blocked;
    gf_conn_pin(conn);
    return blocked;
}

void gf_blocked_start(struct gf_conn *conn, const struct gf_command *command,
                      const struct gf_bytes *words, uint32_t count)
{
    /* Its wait does not count, and this node cannot tell the wait from the rest of its time. */
    if (GF_UNLIKELY(conn->worker->notable_ns <= LEAST_DURATION_NS))
        gf_slow_event_add(conn, command, words, count, LEAST_DURATION_NS);
    gf_conn_hold(conn);
    rest(blocked_create(conn, command, words, count), 0);
}

/* XREAD has replaced its "$" by ids, which go along. */
bool gf_blocked_send_away(struct gf_waiter *waiter)
{
    struct gf_request *request = waiter->request;
    struct gf_conn *conn = request->conn;
    const struct gf_bytes *words = waiter->run_words ? waiter->run_words : waiter->words;
    struct gf_blocked *blocked;
    char text[GF_BOUNCE_TEXT_MAX];

    if (!conn)
        return false;
    if (conn->session.is_circuit) {
        gf_resp_put_header(&request->reply, GF_RESP_PUSH, waiter->words_count);
        for (uint32_t i = 0; i < waiter->words_count; i++)
            gf_resp_put_word(&request->reply, words[i]);
        gf_chain_append(&request->reply, gf_bounce_text(text, 1));
        return false;
    }
    blocked = blocked_create(conn, waiter->command, words, waiter->words_count);
    blocked->since_ns = waiter->since_ns;
    blocked->since_us = blocked->terms.waited_since_us = waiter->since_us;
    blocked->discard = request->discard;
    conn->upstream_state = GF_STATE_BLOCKED;
    blocked->terms.flags |= request->caller.tracks ? GF_CIRCUIT_TRACKS : 0;
    rest(blocked, 0);
    return true;
}

void gf_blocked_scout(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    struct gf_worker *worker = conn->worker;
    const struct gf_command *command =
        count > 2 ? gf_registry_find(worker->plugins->registry, words[1]) : NULL;
    struct gf_where where = GF_WHERE_NOWHERE;
    struct gf_request *request;

    if (!command || !(command->flags & GF_BLOCKING) || !command->group || conn->transaction) {
        gf_served_refuse(conn);
        return;
    }
    for (uint32_t i = 2; i < count && worker->directory->map.version != 0; i++)
        gf_where_add_key(&where, worker, words[i]);
    if (where.node == GF_NO_NODE || !gf_where_is_here(&where, worker)) {
        gf_spread_bounce(conn, 1);
        return;
    }
    request = request_add(conn, command);
    gf_request_set_words(request, words + 1, count - 1);
    gf_waiter_start_scout(request);
}

void gf_blocked_pass(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    uint64_t number;
    struct gf_conn *scout;

    if (count != 2 || !gf_bytes_parse_u64(words[1], &number)) {
        gf_served_refuse(conn);
        return;
    }
    scout = gf_served_sibling(conn, number);
    if (scout && scout->blocked && scout->waiter->is_scout)
        gf_wait_step(conn->worker, scout->waiter, GF_WAIT_LOOK, 0);
    gf_spread_answer(conn, GF_BYTES("+OK\r\n"));
}

bool gf_blocked_is_counted(const struct gf_conn *conn)
{
    if (conn->blocked)
        return !conn->waiter->is_scout;
    return conn->remote && conn->remote->blocked && conn->upstream_state != 0 &&
           conn->remote->blocked->state != AWAY;
}

bool gf_blocked_may_write(const struct gf_blocked *blocked)
{
    return (blocked->command->flags & GF_WRITE) && blocked->state != AWAY &&
           (blocked->state != SLEEPING || blocked->is_woken);
}

bool gf_blocked_end(struct gf_conn *conn, enum gf_wait_end end)
{
    struct gf_blocked *blocked = conn->remote ? conn->remote->blocked : NULL;

    if (!blocked || blocked->state == AWAY || blocked->end != GF_WAIT_GOES_ON)
        return false;
    blocked->end = end;
    if (blocked->state != ATTEMPTING)
        rest(blocked, 0);
    return true;
}

/* The node on which it blocks ends it, too. */
void gf_blocked_review(struct gf_conn *conn)
{
    struct gf_blocked *blocked = conn->remote ? conn->remote->blocked : NULL;
    struct gf_permit_refusal refusal;

    if (blocked &&
        gf_permit_refuses(
            conn,
            gf_permit_request_of(conn, blocked->command, blocked->words, blocked->words_count),
            &refusal) &&
        !gf_blocked_end(conn, GF_WAIT_DENIED))
        blocked->end = GF_WAIT_DENIED; /* in case it bounces */
}

void gf_blocked_leave(struct gf_remote *remote)
{
    struct gf_blocked *blocked = remote->blocked;

    if (!blocked || blocked->state == ATTEMPTING)
        return;
    if (blocked->circuit && blocked->conn->state == GF_CONN_DRAINING) {
        gf_circuit_finish(blocked->circuit);
        return;
    }
    gf_circuit_close(blocked->circuit);
    blocked->circuit = NULL;
    scouts_drop(blocked);
    rest(blocked, 0);
}
