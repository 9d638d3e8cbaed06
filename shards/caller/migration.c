/* See migration.h. */
#include "shards/caller/migration.h"

#include <inttypes.h>

#include "core/text.h"
#include "protocol/rdb/convert.h"
#include "shards/caller/bridge.h"
#include "shards/caller/outbound.h"
#include "shards/clients/conn_log.h"
#include "shards/requests/fanout_command.h"
#include "shards/requests/words.h"
#include "shards/worker.h"

#define ROUNDS_MAX 32
#define PIECE_SIZE (256u << 10) /* bytes for the target, in one turn */
#define LOOK_MS 100u            /* between two looks at its progress, at most */

enum state { READ, GREET, COPY, DELETE, END };

enum key_state {
    KEY_HERE,      /* it is not sent yet, was refused, or has gone here */
    KEY_RESTORING, /* the reply to its RESTORE is awaited */
    KEY_ARRIVED,
};

struct migration {
    struct gf_fanout_command fanout;
    struct gf_migration_order order;
    struct gf_bytes *words; /* owned */
    uint8_t *keys;          /* enum key_state; owned */
    enum state state;
    uint32_t rounds_count;
    struct gf_bridge bridge; /* its `conn` is NULL after the close */
    struct gf_outbound target;

    /* Of a round. */
    uint32_t first, end;     /* its keys */
    struct gf_bytes dumps;   /* the replies to PTTL and DUMP from key `sent_count` on */
    struct gf_bytes payload; /* what is still to be sent of the key before that */
    bool payload_replaces;
    uint32_t sent_count;
    uint32_t heard_count; /* keys; or greetings */

    struct gf_chain outcome; /* the reply; empty: OK */
    struct gf_reply reply;   /* writes there */
    uint64_t progress, progress_ms;
    struct gf_timer timer;
    struct gf_op wake;
};

static struct gf_bytes key_of(const struct migration *m, uint32_t index)
{
    return m->words[m->order.keys_first + index];
}

static void migration_wake(struct migration *m)
{
    if (!gf_op_is_deferred(&m->wake))
        gf_core_defer(m->fanout.worker->core, GF_PHASE_WORK, &m->wake);
}

static void state_enter(struct migration *m, enum state state)
{
    m->state = state;
    m->sent_count = m->heard_count = m->first;
    m->progress_ms = gf_conn_turn_ms(m->fanout.worker);
    migration_wake(m);
}

/* Forgets an earlier outcome. */
static struct gf_reply *outcome_begin(struct migration *m)
{
    gf_chain_clear(&m->outcome);
    gf_reply_init(&m->reply, &m->outcome, 2);
    return &m->reply;
}

static void migration_fail(struct migration *m, enum gf_message_id id)
{
    gf_reply_error(outcome_begin(m), id);
    state_enter(m, END);
}

/* ---- this server ----------------------------------------------------------------------------- */

static void own_add(struct gf_buf *commands, const char *name, struct gf_bytes key)
{
    gf_text_format(commands, "*2\r\n$%zu\r\n%s\r\n$%zu\r\n", strlen(name), name, key.size);
    gf_buf_add(commands, key);
    gf_buf_add_text(commands, "\r\n");
}

/* COPY has no EXEC at its end that would notice a change, so it reads in a transaction. */
static void read_start(struct migration *m)
{
    struct gf_buf commands = {0};
    uint32_t count = m->end - m->first;

    if (m->order.keeps)
        gf_buf_add_text(&commands, "MULTI\r\n");
    for (uint32_t i = m->first; i < m->end && !m->order.keeps; i++)
        own_add(&commands, "WATCH", key_of(m, i));
    for (uint32_t i = m->first; i < m->end; i++) {
        own_add(&commands, "PTTL", key_of(m, i));
        own_add(&commands, "DUMP", key_of(m, i));
    }
    if (m->order.keeps)
        gf_buf_add_text(&commands, "EXEC\r\n");
    gf_bridge_consume(&m->bridge);
    gf_bridge_submit(&m->bridge, &commands, 2 * count + (m->order.keeps ? 2 : count));
    state_enter(m, READ);
}

static void delete_start(struct migration *m)
{
    struct gf_buf commands = {0};
    uint32_t count = 2;

    gf_buf_add_text(&commands, "MULTI\r\n");
    for (uint32_t i = m->first; i < m->end; i++) {
        if (m->keys[i] == KEY_ARRIVED) {
            own_add(&commands, "DEL", key_of(m, i));
            count++;
        }
    }
    gf_buf_add_text(&commands, "EXEC\r\n");
    gf_bridge_consume(&m->bridge);
    gf_bridge_submit(&m->bridge, &commands, count);
    state_enter(m, DELETE);
}

/* The replies behind OK and QUEUED, without the array of an EXEC that has run. */
static struct gf_bytes own_results(const struct migration *m)
{
    struct gf_bytes rest = gf_bridge_replies(&m->bridge);

    while (gf_resp_is(rest, '+'))
        (void)gf_resp_next(&rest);
    return gf_resp_is(rest, '*') && !gf_resp_is_null(rest) ? gf_resp_body(rest) : rest;
}

/* An error among the replies becomes the outcome. */
static bool own_succeeds(struct migration *m)
{
    if (m->bridge.owed_count > 0)
        return false;
    if (m->bridge.has_overflowed) {
        migration_fail(m, GF_MSG_OOM);
        return false;
    }
    for (struct gf_bytes rest = own_results(m); rest.size > 0;) {
        struct gf_bytes result = gf_resp_next(&rest);

        if (gf_resp_is(result, '-')) {
            gf_reply_raw(outcome_begin(m), result, 1);
            state_enter(m, END);
            return false;
        }
    }
    return true;
}

/* ---- the target ------------------------------------------------------------------------------ */

static void greet_start(struct migration *m)
{
    struct gf_chain *out = &m->target.out;
    char db[GF_I64_TEXT_MAX];

    if (m->order.login_count > 0) {
        gf_resp_put_header(out, '*', 1 + m->order.login_count);
        gf_resp_put_word(out, GF_BYTES("AUTH"));
    }
    for (uint32_t i = 0; i < m->order.login_count; i++)
        gf_resp_put_word(out, m->words[m->order.login_first + i]);
    gf_resp_put_request(
        out, (struct gf_bytes[]){GF_BYTES("SELECT"), gf_bytes_of_i64(db, m->order.target_db)}, 2);
    gf_outbound_open(&m->target, m->words[1], m->order.port);
    state_enter(m, GREET);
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

static void key_send(struct migration *m, uint32_t index)
{
    struct gf_chain *out = &m->target.out;
    int64_t ttl_ms = gf_resp_number(gf_resp_next(&m->dumps));
    struct gf_bytes dump = gf_resp_next(&m->dumps);

    if (gf_resp_is_null(dump) || !is_portable(gf_resp_body(dump))) {
        if (!gf_resp_is_null(dump))
            gf_reply_error(outcome_begin(m), GF_MSG_MIGRATE_ODD_STREAM);
        m->keys[index] = KEY_HERE;
        return;
    }
    m->payload = gf_resp_body(dump);
    m->payload_replaces = m->order.replaces || m->keys[index] == KEY_ARRIVED;
    m->keys[index] = KEY_RESTORING;
    gf_resp_put_header(out, '*', 4 + m->payload_replaces);
    gf_resp_put_word(out, GF_BYTES("RESTORE"));
    gf_resp_put_word(out, key_of(m, index));
    gf_resp_put_number(out, ttl_ms < 0 ? 0 : (uint64_t)ttl_ms + (ttl_ms == 0));
    gf_resp_put_header(out, '$', m->payload.size);
}

static void payload_send(struct migration *m)
{
    struct gf_bytes piece = gf_text_head(m->payload, PIECE_SIZE);

    gf_chain_append(&m->target.out, piece);
    m->payload = gf_text_skip(m->payload, piece.size);
    if (m->payload.size > 0)
        return;
    gf_chain_append(&m->target.out, GF_BYTES("\r\n"));
    if (m->payload_replaces)
        gf_resp_put_word(&m->target.out, GF_BYTES("REPLACE"));
}

/* Takes one reply off `rest`; false: it is not there yet. The first refusal becomes the outcome. */
static bool reply_take(struct migration *m, struct gf_bytes *rest, bool *ret_is_fine)
{
    struct gf_bytes line;

    if (!memchr(rest->data, '\n', rest->size))
        return false;
    line = gf_text_cut(rest, '\n');
    *ret_is_fine = gf_resp_is(line, '+');
    if (!*ret_is_fine && gf_chain_empty(&m->outcome))
        gf_reply_error_format(outcome_begin(m), GF_MSG_MIGRATE_REFUSED,
                              gf_text_take(&line, "-") ? gf_text_cut(&line, '\r')
                                                       : GF_BYTES("it does not speak RESP"),
                              GF_BYTES(""));
    return true;
}

static bool waits_for_target(const struct migration *m)
{
    return m->state == GREET || m->state == COPY;
}

static void target_fail(struct migration *m)
{
    if (m->target.failure[0])
        gf_incident_log(m->fanout.worker, GF_INCIDENT_CUT_OFF, "MIGRATE to %s port %" PRIu16 ": %s",
                        m->target.host, m->order.port, m->target.failure);
    if (gf_chain_empty(&m->outcome))
        migration_fail(m, m->target.was_open ? GF_MSG_MIGRATE_READ : GF_MSG_MIGRATE_CONNECT);
    else
        state_enter(m, END);
}

static void timer_fired(struct gf_timer *timer)
{
    struct migration *m = gf_container(timer, struct migration, timer);
    uint64_t now_ms = gf_conn_turn_ms(m->fanout.worker);
    uint64_t look_ms = m->order.timeout_ms < LOOK_MS ? m->order.timeout_ms : LOOK_MS;

    if (m->progress != gf_outbound_progress(&m->target)) {
        m->progress = gf_outbound_progress(&m->target);
        m->progress_ms = now_ms;
    }
    if (waits_for_target(m) &&
        (now_ms - m->progress_ms >= m->order.timeout_ms || m->fanout.conn->state == GF_CONN_CLOSED))
        target_fail(m);
    gf_timer_start(m->fanout.worker->core, timer, look_ms * 1000000u);
}

/* ---- the states ------------------------------------------------------------------------------ */

static void read_step(struct migration *m)
{
    bool has_key = false;

    m->dumps = own_results(m);
    for (struct gf_bytes rest = m->dumps; rest.size > 0 && !has_key;) {
        (void)gf_resp_next(&rest);
        has_key = !gf_resp_is_null(gf_resp_next(&rest));
    }
    if (m->target.was_open) {
        state_enter(m, COPY);
    } else if (has_key) {
        greet_start(m);
    } else {
        gf_reply_status(outcome_begin(m), GF_BYTES("NOKEY"));
        state_enter(m, END);
    }
}

static void greet_step(struct migration *m, struct gf_bytes *input)
{
    bool is_fine;

    while (m->state == GREET && reply_take(m, input, &is_fine)) {
        if (!is_fine)
            state_enter(m, END);
        else if (++m->heard_count > (m->order.login_count > 0))
            state_enter(m, COPY);
    }
}

static void copy_step(struct migration *m, struct gf_bytes *input)
{
    while (gf_chain_size(&m->target.out) < PIECE_SIZE &&
           (m->payload.size > 0 || m->sent_count < m->end)) {
        if (m->payload.size > 0)
            payload_send(m);
        else
            key_send(m, m->sent_count++);
    }
    for (; m->heard_count < m->sent_count; m->heard_count++) {
        uint8_t *key = &m->keys[m->heard_count];
        bool is_fine = false;

        if (*key == KEY_RESTORING && !reply_take(m, input, &is_fine))
            return;
        *key = is_fine ? KEY_ARRIVED : KEY_HERE;
    }
    if (m->heard_count < m->end || m->payload.size > 0)
        return;
    if (m->order.keeps)
        state_enter(m, END);
    else
        delete_start(m);
}

/* After a conflict the keys go one by one, so that a busy one does not hold back the others. */
static void delete_step(struct migration *m)
{
    bool has_changed = gf_resp_is_null(own_results(m));

    if (!has_changed || ++m->rounds_count == ROUNDS_MAX) {
        if (has_changed)
            gf_reply_error(outcome_begin(m), GF_MSG_MIGRATE_CHANGING);
        m->first = m->end;
        m->rounds_count = 0;
    }
    while (m->first < m->order.keys_count && m->keys[m->first] != KEY_ARRIVED)
        m->first++;
    m->end = m->first + 1;
    if (m->first == m->order.keys_count)
        state_enter(m, END);
    else
        read_start(m);
}

static void migration_advance(struct migration *m)
{
    struct gf_bytes input = gf_buf_bytes(&m->target.in);

    gf_bridge_collect(&m->bridge, SIZE_MAX);
    if (m->state == READ && own_succeeds(m))
        read_step(m);
    else if (m->state == DELETE && own_succeeds(m))
        delete_step(m);
    else if (m->state == GREET)
        greet_step(m, &input);
    else if (m->state == COPY)
        copy_step(m, &input);
    if (input.size < m->target.in.size)
        gf_buf_consume(&m->target.in, m->target.in.size - input.size);
    if (waits_for_target(m) && m->target.state == GF_OUTBOUND_CLOSED)
        target_fail(m);
    gf_outbound_advance(&m->target);
    gf_bridge_confirm(&m->bridge);
    gf_bridge_deliver(&m->bridge, false);
}

static void wake_done(struct gf_op *op, int result)
{
    struct migration *m = gf_container(op, struct migration, wake);

    (void)result; /* always GF_OK */
    if (m->bridge.conn && m->bridge.close) {
        gf_bridge_deinit(&m->bridge);
        m->bridge.conn = NULL;
        if (m->state != END)
            migration_fail(m, GF_MSG_MIGRATE_CUT);
    }
    if (m->state != END) {
        migration_advance(m);
        return;
    }
    gf_outbound_close(&m->target);
    if (m->bridge.conn)
        gf_conn_close(m->bridge.conn, false);
    else if (m->target.state == GF_OUTBOUND_CLOSED)
        gf_fanout_command_finish(&m->fanout);
}

/* ---- the command ----------------------------------------------------------------------------- */

static void migration_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    struct migration *m = gf_container(fanout, struct migration, fanout);

    if (gf_chain_empty(&m->outcome)) {
        gf_reply_ok(reply);
        return;
    }
    gf_chain_seal(&m->outcome);
    for (const struct gf_chunk *chunk = m->outcome.first; chunk; chunk = chunk->next)
        gf_reply_raw(reply, gf_chunk_bytes(chunk), chunk->next == NULL);
    reply->failed = m->reply.failed;
    reply->failure = m->reply.failure;
}

static void migration_deinit(struct gf_fanout_command *fanout)
{
    struct migration *m = gf_container(fanout, struct migration, fanout);

    gf_timer_stop(fanout->worker->core, &m->timer);
    gf_core_defer_cancel(fanout->worker->core, &m->wake);
    gf_outbound_deinit(&m->target);
    gf_chain_clear(&m->outcome);
    gf_free(GF_MEMORY_BUFFERS, m->words);
    gf_free(GF_MEMORY_BUFFERS, m->keys);
}

void gf_migration_start(struct gf_exec *x, const struct gf_migration_order *order)
{
    static const struct gf_fanout_command_kind kind = {
        .size = sizeof(struct migration), .answer = migration_answer, .deinit = migration_deinit};
    struct gf_fanout_command *fanout = gf_fanout_command_create(x, &kind);
    struct migration *m = gf_container(fanout, struct migration, fanout);

    GF_ASSERT(order->keys_count > 0 && !fanout->queued);
    m->order = *order;
    m->end = order->keys_count;
    m->words = gf_words_copy(x->args->words, x->args->count);
    m->keys = gf_alloc_zero(GF_MEMORY_BUFFERS, order->keys_count);
    m->wake.done = wake_done;
    m->timer.fired = timer_fired;
    gf_outbound_init(&m->target, fanout->worker, &m->wake);
    gf_bridge_open(&m->bridge, fanout->worker, &m->wake);
    m->bridge.conn->session.db = x->db;
    gf_fanout_command_hold(fanout);
    read_start(m);
    timer_fired(&m->timer);
}
