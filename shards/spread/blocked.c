/* The states of a blocking command on other nodes. See blocked.h.
 *
 *   RESTING --> AWAY                         on one node's circuit
 *      ^  '---> ATTEMPTING --> SLEEPING      on several
 *      |            ^  '---------> ARMING    the first time, and after each change
 *      |            '----------------'
 *      '--- from each of them, if the map or a node is not as it was taken to be
 */
#include "shards/spread/blocked.h"

#include "core/alloc.h"
#include "shards/clients/conn_log.h"
#include "shards/clients/envelope.h"
#include "shards/placement/directory.h"
#include "shards/relay/relay.h"
#include "shards/relay/resp.h"
#include "shards/relay/served.h"
#include "shards/requests/waiter.h"
#include "shards/requests/words.h"
#include "shards/spread/coordinator.h"
#include "shards/spread/state.h"
#include "shards/spread/where.h"
#include "shards/worker.h"

#define REST_NS 2000000u
#define NS_PER_MS 1000000u
#define ALARM_ID (UINT64_C(1) << 62) /* sets the id of its alarms apart from the client's own */

enum state { RESTING, AWAY, ATTEMPTING, ARMING, SLEEPING };

/* A circuit that tracks the keys of one node. */
struct alarm {
    struct alarm *next;
    struct gf_blocked *blocked;
    struct gf_circuit *circuit; /* or NULL */
    uint16_t node;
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
    uint64_t end_ns; /* of its timeout; 0: not known yet */
    struct gf_timer timer;
    struct gf_circuit *circuit; /* while it is AWAY */
    struct alarm *alarms;       /* owned */
    uint32_t unarmed_count;     /* replies that the alarms owe */
    bool has_rung;              /* since they were set */
    bool is_amiss;              /* ... and not for a change */
    enum gf_wait_end end;
    struct gf_chain reply; /* of an attempt */
};

static void go_on(struct gf_blocked *blocked);

static void words_replace(struct gf_blocked *blocked, const struct gf_bytes *words, uint32_t count)
{
    struct gf_bytes *copy = gf_words_copy(words, count);

    gf_free(GF_MEMORY_BUFFERS, blocked->words);
    blocked->words = copy;
    blocked->words_count = count;
}

static void alarms_drop(struct gf_blocked *blocked)
{
    while (blocked->alarms) {
        struct alarm *alarm = blocked->alarms;

        blocked->alarms = alarm->next;
        gf_circuit_close(alarm->circuit);
        gf_free(GF_MEMORY_OTHER, alarm);
    }
}

/* Sends blocked->reply, which may be empty. */
static void finish(struct gf_blocked *blocked)
{
    struct gf_conn *conn = blocked->conn;
    struct gf_remote *remote = conn->remote;

    if (conn->state <= GF_CONN_DRAINING && !blocked->discard)
        gf_chain_splice(&conn->out, &blocked->reply);
    gf_chain_clear(&blocked->reply);
    alarms_drop(blocked);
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
    rest(blocked, gf_conn_is_open(blocked->conn) && !may_have_run ? REST_NS : 0);
    if (may_have_run)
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
    if (blocked->conn->ended)
        gf_conn_close(blocked->conn, true);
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
    if (wait->words)
        words_replace(blocked, wait->words, wait->words_count);
}

/* A move that may not wait at all answers another null than one that has timed out. */
static void time_out(const struct gf_call *call)
{
    struct gf_reply reply;

    gf_reply_init(&reply, call->reply, call->resp);
    gf_reply_null_array(&reply);
}

static enum gf_txn_verdict attempt_run(struct gf_batch *batch, struct gf_job *job)
{
    struct gf_blocked *blocked = job->owner;
    struct gf_call call = gf_spread_job_call(job);
    struct gf_wait wait = {.again = blocked->end_ns != 0};
    bool is_last = is_over(blocked);
    enum gf_txn_verdict verdict;

    if (blocked->conn->state > GF_CONN_DRAINING)
        return GF_TXN_GO;
    call.command = blocked->command;
    call.words = blocked->words;
    call.words_count = blocked->words_count;
    gf_coordinator_begin(batch, false)->wait = &wait;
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

static void attempt_ended(void *owner)
{
    struct gf_blocked *blocked = owner;
    struct gf_core *core = blocked->conn->worker->core;

    if (!gf_chain_empty(&blocked->reply) || !gf_conn_is_open(blocked->conn)) {
        finish(blocked);
    } else if (blocked->end_ns == 0) {
        fail(blocked, GF_MSG_SCRIPT_NO_STACK);
    } else if (!blocked->alarms || blocked->has_rung || is_over(blocked) ||
               blocked->end != GF_WAIT_GOES_ON) {
        rest(blocked, blocked->is_amiss ? REST_NS : 0);
    } else {
        blocked->state = SLEEPING;
        if (blocked->end_ns != UINT64_MAX)
            gf_timer_start(core, &blocked->timer, blocked->end_ns - core->now_ns);
    }
}

static void attempt_start(struct gf_blocked *blocked)
{
    struct gf_conn *conn = blocked->conn;
    struct gf_request *request =
        gf_spread_job_aside(conn, attempt_run, attempt_ended, blocked)->request;

    blocked->state = ATTEMPTING;
    request->tracks = blocked->terms.flags & GF_CIRCUIT_TRACKS;
    gf_request_retire(conn->worker, request);
    gf_request_start(conn->worker, request);
}

static void alarm_ring(struct gf_blocked *blocked, bool is_amiss)
{
    blocked->has_rung = true;
    blocked->is_amiss |= is_amiss;
    if (blocked->state == SLEEPING || (blocked->state == ARMING && is_amiss))
        rest(blocked, is_amiss ? REST_NS : 0);
}

static void alarm_replied(void *owner, struct gf_bytes reply)
{
    struct gf_blocked *blocked = ((struct alarm *)owner)->blocked;

    if (gf_resp_is(reply, GF_RESP_PUSH) || gf_resp_is(reply, GF_RESP_BOUNCE) ||
        gf_resp_is(reply, '-'))
        alarm_ring(blocked, !gf_resp_is(reply, GF_RESP_PUSH));
    else if (--blocked->unarmed_count == 0 && blocked->state == ARMING)
        attempt_start(blocked);
}

static void alarm_ended(void *owner, bool may_have_run)
{
    struct alarm *alarm = owner;

    (void)may_have_run; /* it only reads */
    alarm->circuit = NULL;
    alarm_ring(alarm->blocked, true);
}

static const struct gf_circuit_hooks alarm_hooks = {alarm_replied, alarm_ended};

static void alarm_set(struct gf_blocked *blocked, struct gf_bytes key)
{
    static const struct gf_bytes on[] = {{"CLIENT", 6}, {"TRACKING", 8}, {"ON", 2}};
    struct gf_worker *worker = blocked->conn->worker;
    const struct gf_cluster_map *map = &worker->directory->map;
    uint16_t node = map->partitions[gf_hold_key_of(worker, key).partition].owner;
    struct gf_bytes read[] = {GF_BYTES("TYPE"), key};
    struct alarm *alarm = blocked->alarms;

    while (alarm && alarm->node != node)
        alarm = alarm->next;
    if (!alarm) {
        struct gf_circuit_terms terms = {.client = blocked->terms.client | ALARM_ID,
                                         .version = map->version,
                                         .db = blocked->terms.db,
                                         .flags = GF_CIRCUIT_RESP3};

        alarm = gf_alloc(GF_MEMORY_OTHER, sizeof(*alarm));
        *alarm = (struct alarm){.next = blocked->alarms, .blocked = blocked, .node = node};
        alarm->circuit = gf_circuit_open(gf_relay_to(worker, node), &terms, &alarm_hooks, alarm);
        blocked->alarms = alarm;
        gf_resp_put_request(gf_circuit_out(alarm->circuit), on, GF_COUNT(on));
        blocked->unarmed_count++;
    }
    gf_resp_put_request(gf_circuit_out(alarm->circuit), read, GF_COUNT(read));
    blocked->unarmed_count++;
}

static void alarms_set(struct gf_blocked *blocked)
{
    struct gf_keys keys;

    blocked->state = ARMING;
    blocked->unarmed_count = 0;
    gf_keys_init(&keys, blocked->command, blocked->words, blocked->words_count);
    for (uint32_t i = 0; i < keys.count; i++)
        alarm_set(blocked, blocked->words[keys.indexes[i]]);
    gf_keys_deinit(&keys);
}

/* ---- the next state -------------------------------------------------------------------------- */

/* After a failure of an alarm, an attempt tells whether there is hope. */
static void go_on(struct gf_blocked *blocked)
{
    struct gf_worker *worker = blocked->conn->worker;
    struct gf_where where = GF_WHERE_NOWHERE;
    bool was_amiss = blocked->is_amiss;
    struct gf_relay *relay;

    alarms_drop(blocked);
    blocked->has_rung = blocked->is_amiss = false;
    (void)gf_directory_look(worker);
    gf_where_add_command(&where, worker, blocked->command, blocked->words, blocked->words_count);
    relay = where.node == GF_NO_NODE ? NULL : gf_relay_to(worker, where.node);
    if (!gf_conn_is_open(blocked->conn))
        finish(blocked);
    else if (blocked->end == GF_WAIT_UNBLOCKED)
        fail(blocked, GF_MSG_UNBLOCKED);
    else if (gf_spread_is_down(worker) || (relay && gf_relay_is_overdue(relay)))
        fail(blocked, GF_MSG_CLUSTER_DOWN);
    else if (!relay || where.must_wait || gf_relay_is_resting(relay) ||
             worker->directory->map.version < blocked->terms.version)
        rest(blocked, REST_NS);
    else if (!where.is_several && blocked->end == GF_WAIT_GOES_ON)
        away_send(blocked, relay);
    else if (blocked->end_ns == 0 || is_over(blocked) || was_amiss)
        attempt_start(blocked);
    else if (blocked->conn->ended)
        gf_conn_close(blocked->conn, true);
    else
        alarms_set(blocked);
}

static void timer_fired(struct gf_timer *timer)
{
    go_on(gf_container(timer, struct gf_blocked, timer));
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
        .timer.fired = timer_fired,
    };
    words_replace(blocked, words, count);
    gf_remote_of(conn)->blocked = blocked;
    conn->upstream_state = GF_STATE_BLOCKED;
    gf_conn_pin(conn);
    return blocked;
}

void gf_blocked_start(struct gf_conn *conn, const struct gf_command *command,
                      const struct gf_bytes *words, uint32_t count)
{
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
    blocked->discard = request->discard;
    blocked->terms.flags |= request->tracks ? GF_CIRCUIT_TRACKS : 0;
    rest(blocked, 0);
    return true;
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
    alarms_drop(blocked);
    rest(blocked, 0);
}
