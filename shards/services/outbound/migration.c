/* See migration.h. */
#include "shards/services/outbound/migration.h"

#include <inttypes.h>

#include "core/text.h"
#include "protocol/rdb/convert.h"
#include "shards/cluster/transport/resp.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/scripts/compound.h"
#include "shards/execution/scripts/job.h"
#include "shards/server.h"
#include "shards/services/outbound/outbound.h"
#include "shards/worker.h"

#define PIECE_SIZE (256u << 10) /* bytes for the target, in one turn */
#define LOOK_MS 100u            /* between two looks at its progress, at most */

/* On the stack of the job's fiber. */
struct migration {
    struct gf_compound *compound;
    struct gf_hold *hold;
    const struct gf_migration_order *order;
    const struct gf_bytes *words;
    struct gf_reply *reply; /* gets the first error */
    bool is_over;           /* the target is asked nothing more */

    struct gf_bytes *command; /* a name, and `keys`; owned */
    struct gf_bytes *keys;    /* those that are sent; the ones that have arrived come first */
    uint32_t greetings_count; /* that are not answered yet */
    uint32_t sent_count, heard_count, arrived_count;

    struct gf_outbound target;
    bool has_dialed;
    struct gf_op drive; /* uses the socket, on the core's stack */
    struct gf_op wake;
    struct gf_timer look;
    uint64_t progress;
    uint64_t silent_ns; /* spent in waits since that progress */
};

static void error_note(struct migration *m, enum gf_message_id id)
{
    if (!m->reply->failed)
        gf_reply_error(m->reply, id);
}

static void migration_fail(struct migration *m, enum gf_message_id id)
{
    error_note(m, id);
    m->is_over = true;
}

/* Returns the reply; empty after an error, which is noted. */
static struct gf_bytes own_call(struct migration *m, const struct gf_bytes *words, uint32_t count)
{
    struct gf_bytes result = m->compound->calls.call(&m->compound->calls, words, count);

    if (result.size == 0)
        migration_fail(m, GF_MSG_MIGRATE_CUT);
    if (!gf_resp_is(result, '-'))
        return result;
    if (!m->reply->failed)
        gf_reply_raw(m->reply, result, 1);
    m->reply->failed = true;
    return GF_BYTES("");
}

/* ---- waiting for the target ------------------------------------------------------------------ */

static void drive_done(struct gf_op *op, int result)
{
    struct migration *m = gf_container(op, struct migration, drive);

    (void)result; /* always GF_OK */
    if (m->is_over)
        gf_outbound_close(&m->target);
    else if (m->has_dialed)
        gf_outbound_advance(&m->target);
    else
        gf_outbound_open(&m->target, m->words[1], m->order->port);
    m->has_dialed = true;
}

static void wake_done(struct gf_op *op, int result)
{
    (void)result; /* always GF_OK */
    gf_hold_wake(gf_container(op, struct migration, wake)->hold);
}

static void look_fired(struct gf_timer *timer)
{
    gf_hold_wake(gf_container(timer, struct migration, look)->hold);
}

static void event_await(struct migration *m)
{
    struct gf_core *core = m->hold->worker->core;
    uint64_t look_ms = m->order->timeout_ms < LOOK_MS ? m->order->timeout_ms : LOOK_MS;
    uint64_t since_ns = core->now_ns;

    gf_core_defer_once(core, GF_PHASE_WORK, &m->drive);
    gf_timer_start(core, &m->look, look_ms * 1000000u);
    gf_hold_wait(m->hold);
    gf_timer_stop(core, &m->look);
    m->silent_ns += core->now_ns - since_ns;
    if (m->progress != gf_outbound_progress(&m->target))
        m->silent_ns = 0;
    m->progress = gf_outbound_progress(&m->target);
}

static bool is_owed_reply(const struct migration *m)
{
    return m->greetings_count > 0 || m->heard_count < m->sent_count;
}

/* A reply that comes before the end of its request confirms nothing. */
static void reply_take(struct migration *m, struct gf_bytes line)
{
    bool is_fine = gf_resp_is(line, '+') && is_owed_reply(m);

    if (!is_fine && !m->reply->failed)
        gf_reply_error_format(m->reply, GF_MSG_MIGRATE_REFUSED,
                              gf_text_take(&line, "-") ? gf_text_cut(&line, '\r')
                                                       : GF_BYTES("it does not speak RESP"),
                              GF_BYTES(""));
    if (m->heard_count < m->sent_count) {
        m->keys[m->arrived_count] = m->keys[m->heard_count++];
        m->arrived_count += is_fine;
    } else if (is_fine) {
        m->greetings_count--;
    } else {
        m->is_over = true;
    }
}

/* Returns whether there were any. */
static bool replies_take(struct migration *m)
{
    struct gf_bytes rest = gf_buf_bytes(&m->target.in);

    while (!m->is_over && rest.size > 0 && memchr(rest.data, '\n', rest.size))
        reply_take(m, gf_text_cut(&rest, '\n'));
    if (rest.size == m->target.in.size)
        return false;
    gf_buf_consume(&m->target.in, m->target.in.size - rest.size);
    return true;
}

/* A transaction or a script goes on without its client. */
static bool is_interrupted(const struct migration *m)
{
    const struct gf_batch *batch = m->compound->batch;
    const struct gf_worker *worker = m->hold->worker;

    if (worker->view.role == GF_ROLE_YIELDING && m->silent_ns / 1000000u >= LOOK_MS)
        return true; /* all clients wait for the next leader */
    return m->hold->killed || atomic_load(&worker->server->stopping) != 0 ||
           worker->view.role == GF_ROLE_DEPOSED ||
           (!batch->run && !batch->job->transaction && batch->job->conn->state == GF_CONN_CLOSED);
}

/* One step of a loop that waits for replies, or for room to send. */
static void target_await(struct migration *m)
{
    if (replies_take(m))
        return;
    if (is_interrupted(m))
        migration_fail(m, GF_MSG_MIGRATE_CUT);
    else if ((m->has_dialed && m->target.state == GF_OUTBOUND_CLOSED) ||
             m->silent_ns / 1000000u >= m->order->timeout_ms)
        migration_fail(m, m->target.was_open ? GF_MSG_MIGRATE_READ : GF_MSG_MIGRATE_CONNECT);
    else
        event_await(m);
}

static void replies_await(struct migration *m)
{
    while (!m->is_over && is_owed_reply(m))
        target_await(m);
}

/* ---- talking to it --------------------------------------------------------------------------- */

static void target_open(struct migration *m)
{
    const struct gf_migration_order *order = m->order;
    struct gf_chain *out = &m->target.out;
    char db[GF_I64_TEXT_MAX];

    gf_outbound_init(&m->target, m->hold->worker, &m->wake);
    if (order->login_count > 0) {
        gf_resp_put_header(out, '*', 1 + order->login_count);
        gf_resp_put_word(out, GF_BYTES("AUTH"));
    }
    for (uint32_t i = 0; i < order->login_count; i++)
        gf_resp_put_word(out, m->words[order->login_first + i]);
    gf_resp_put_request(
        out, (struct gf_bytes[]){GF_BYTES("SELECT"), gf_bytes_of_i64(db, order->target_db)}, 2);
    m->greetings_count = 1 + (order->login_count > 0);
    replies_await(m);
}

static void target_close(struct migration *m)
{
    struct gf_worker *worker = m->hold->worker;

    m->is_over = true;
    while (m->target.state != GF_OUTBOUND_CLOSED)
        event_await(m);
    if (m->target.failure[0] && m->reply->failed)
        gf_incident_log(worker, GF_INCIDENT_CUT_OFF, "MIGRATE to %s port %" PRIu16 ": %s",
                        m->target.host, m->order->port, m->target.failure);
    gf_core_defer_cancel(worker->core, &m->drive);
    gf_core_defer_cancel(worker->core, &m->wake);
    gf_outbound_deinit(&m->target);
}

static void bytes_send(struct migration *m, struct gf_bytes rest)
{
    while (!m->is_over && rest.size > 0) {
        struct gf_bytes piece = gf_text_head(rest, PIECE_SIZE);

        if (gf_chain_size(&m->target.out) >= PIECE_SIZE) {
            target_await(m);
        } else {
            gf_chain_append(&m->target.out, piece);
            rest = gf_text_skip(rest, piece.size);
        }
    }
}

/* The payload is this server's own, so its checksum needs no look. */
static bool is_portable(struct gf_bytes payload)
{
    const struct gf_rdb_reader reader = {
        .type = (uint8_t)payload.data[0],
        .cursor = {.at = payload.data, .end = payload.data + payload.size},
    };

    return gf_rdb_is_portable(&reader);
}

static void key_send(struct migration *m, struct gf_bytes key)
{
    struct gf_chain *out = &m->target.out;
    struct gf_bytes ttl = own_call(m, (struct gf_bytes[]){GF_BYTES("PTTL"), key}, 2);
    int64_t ttl_ms = gf_resp_number(ttl);
    struct gf_bytes dump = own_call(m, (struct gf_bytes[]){GF_BYTES("DUMP"), key}, 2);

    if (ttl.size == 0 || gf_resp_body(dump).size == 0)
        return;
    if (!is_portable(gf_resp_body(dump))) {
        error_note(m, GF_MSG_MIGRATE_ODD_STREAM);
        return;
    }
    gf_resp_put_header(out, '*', 4 + m->order->replaces);
    gf_resp_put_word(out, GF_BYTES("RESTORE"));
    gf_resp_put_word(out, key);
    gf_resp_put_number(out, ttl_ms < 0 ? 0 : (uint64_t)ttl_ms + (ttl_ms == 0));
    bytes_send(m, dump);
    if (m->is_over)
        return;
    if (m->order->replaces)
        gf_resp_put_word(out, GF_BYTES("REPLACE"));
    m->keys[m->sent_count++] = key;
}

/* ---- the command ----------------------------------------------------------------------------- */

/* In a script, this also gets the keys that are not declared. */
static bool keys_exist(struct migration *m)
{
    m->command[0] = GF_BYTES("EXISTS");
    memcpy(m->keys, m->words + m->order->keys_first, m->order->keys_count * sizeof(*m->keys));
    return gf_resp_number(own_call(m, m->command, 1 + m->order->keys_count)) > 0;
}

static void keys_move(struct migration *m)
{
    target_open(m);
    for (uint32_t i = 0; i < m->order->keys_count && !m->is_over; i++)
        key_send(m, m->words[m->order->keys_first + i]);
    replies_await(m);
    target_close(m);
    m->command[0] = GF_BYTES("DEL");
    if (!m->order->keeps && m->arrived_count > 0)
        (void)own_call(m, m->command, 1 + m->arrived_count);
}

void gf_migration_run(struct gf_exec *x, const struct gf_migration_order *order)
{
    struct gf_compound *compound = gf_compound_of(x);
    struct migration m = {
        .compound = compound,
        .hold = &compound->batch->hold,
        .order = order,
        .words = x->args->words,
        .reply = x->reply,
        .command = gf_alloc(GF_MEMORY_BUFFERS, (1 + order->keys_count) * sizeof(*m.command)),
        .drive.done = drive_done,
        .wake.done = wake_done,
        .look.fired = look_fired,
    };

    m.keys = m.command + 1;
    if (order->keys_count > 0 && keys_exist(&m) && gf_compound_begin_effects(compound))
        keys_move(&m);
    if (!x->reply->failed)
        gf_reply_status(x->reply, m.sent_count > 0 ? GF_BYTES("OK") : GF_BYTES("NOKEY"));
    gf_free(GF_MEMORY_BUFFERS, m.command);
}
