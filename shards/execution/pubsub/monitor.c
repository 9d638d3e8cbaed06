/* MONITOR: lines written where the command runs, delivered where the monitor is. */
#include "shards/execution/pubsub/monitor.h"

#include <stdio.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "core/reserve.h"
#include "shards/execution/clients/auth.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/execution/requests/words.h"
#include "shards/worker.h"

/* ---- who monitors -------------------------------------------------------------------------- */

/* A monitor of core `core` came or went. */
static void monitors_count(struct gf_worker *worker, uint16_t core, int by)
{
    struct gf_monitors *monitors = worker->monitors;

    GF_ASSERT(by > 0 || monitors->counts[core] > 0);
    monitors->counts[core] += (uint32_t)by;
    monitors->total += (uint32_t)by;
    if (monitors->counts[core] == 0) {
        /* Nobody waits for these any more; one who comes later must not get them. */
        gf_chain_clear(&monitors->batches[core].lines);
        monitors->batches[core].lost = false;
    }
    if (monitors->total > 0)
        worker->attention |= GF_ATTENTION_MONITOR;
    else
        worker->attention &= ~(uint32_t)GF_ATTENTION_MONITOR;
}

static void gone_on_core(struct gf_worker *worker, struct gf_fanout *fanout)
{
    monitors_count(worker, fanout->home->core->id, -1);
}

static void gone_done(struct gf_worker *worker, struct gf_fanout *fanout)
{
    worker->monitors->fanouts_live--;
    gf_free(GF_MEMORY_OTHER, fanout);
}

/* One monitor of this core less: tell everybody. */
static void monitors_announce_gone(struct gf_worker *worker)
{
    struct gf_fanout *fanout = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*fanout));

    fanout->on_core = gone_on_core;
    fanout->done = gone_done;
    worker->monitors->fanouts_live++;
    gf_fanout_start(worker, fanout);
}

void gf_monitor_remove(struct gf_conn *conn)
{
    if (!conn->session.monitor)
        return;
    conn->session.monitor = false;
    conn->attention &= ~(uint32_t)GF_ATTENTION_MONITORING;
    gf_list_remove(&conn->monitor_link);
    monitors_announce_gone(conn->worker);
}

static void monitor_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    monitors_count(worker, fanout->worker->core->id, 1);
}

/* All cores write lines for it from now on; it is told so before the first. */
static void monitor_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    struct gf_conn *conn = fanout->conn;

    gf_reply_ok(reply);
    if (!gf_conn_is_open(conn))
        return;
    conn->session.monitor = true;
    conn->attention |= GF_ATTENTION_MONITORING;
    gf_list_push_back(&fanout->worker->monitors->conns, &conn->monitor_link);
}

static void monitor_deinit(struct gf_fanout_command *fanout)
{
    if (!fanout->conn->session.monitor)
        monitors_announce_gone(fanout->worker); /* hung up before it began */
}

static const struct gf_fanout_command_kind monitor_kind = {
    .size = sizeof(struct gf_fanout_command),
    .on_core = monitor_on_core,
    .answer = monitor_answer,
    .deinit = monitor_deinit,
};

static void monitor(struct gf_exec *x)
{
    if (gf_session_of(x)->conn->session.monitor)
        gf_reply_ok(x->reply);
    else
        gf_fanout_command_start(gf_fanout_command_create(x, &monitor_kind));
}

/* ---- delivery ------------------------------------------------------------------------------ */

/* Appends `lines`, sealed, to what every monitor of this core is sent. */
static void monitors_deliver(struct gf_worker *worker, const struct gf_chain *lines)
{
    const struct gf_list *conns = &worker->monitors->conns;
    struct gf_link *link = gf_list_peek_front(conns);

    for (; link; link = gf_list_next(conns, link)) {
        struct gf_conn *conn = gf_container(link, struct gf_conn, monitor_link);
        struct gf_reply reply;

        gf_reply_init_budgeted(&reply, &conn->out, conn->session.resp, gf_conn_budget(conn));
        if (gf_chain_is_cut(lines))
            gf_reply_cut(&reply);
        for (const struct gf_chunk *c = lines->first; c; c = c->next)
            gf_reply_raw(&reply, (struct gf_bytes){.data = c->data, .size = c->used}, 0);
        gf_conn_flush_later(conn);
    }
}

static void monitors_flush_later(struct gf_worker *worker)
{
    gf_core_defer_once(worker->core, GF_PHASE_WORK, &worker->monitors->flush);
}

static void batch_arrive(struct gf_worker *worker, struct gf_message *message)
{
    struct gf_monitor_batch *batch = gf_container(message, struct gf_monitor_batch, message);
    struct gf_link *link;

    monitors_deliver(worker, &batch->lent);
    while (batch->lent_lost && (link = gf_list_peek_front(&worker->monitors->conns))) {
        struct gf_conn *conn = gf_container(link, struct gf_conn, monitor_link);

        worker->counters.output_limit_disconnects++;
        gf_monitor_remove(conn);
        gf_conn_cut_off(conn, GF_INCIDENT_CUT_OFF, "MONITOR cannot keep up with the commands");
    }
    gf_message_return(worker, &batch->message);
}

static void batch_home(struct gf_worker *worker, struct gf_message *message)
{
    struct gf_monitor_batch *batch = gf_container(message, struct gf_monitor_batch, message);

    GF_ASSERT(batch->away);
    batch->away = false;
    worker->monitors->batches_away--;
    gf_chain_clear(&batch->lent);
    if (batch->lost || !gf_chain_empty(&batch->lines))
        monitors_flush_later(worker);
}

static const struct gf_message_kind batch_kind = {.arrive = batch_arrive, .home = batch_home};

static void batch_lend(struct gf_worker *worker, struct gf_monitor_batch *batch, uint16_t core)
{
    GF_ASSERT(!batch->away);
    batch->lent = batch->lines;
    gf_chain_seal(&batch->lent);
    batch->lines = (struct gf_chain){0};
    batch->lent_lost = batch->lost;
    batch->lost = false;
    batch->away = true;
    batch->message = gf_message_of(worker, &batch_kind, core);
    worker->monitors->batches_away++;
    gf_message_send(worker, &batch->message);
}

static void monitors_flush_done(struct gf_op *op, int result)
{
    struct gf_monitors *monitors = gf_container(op, struct gf_monitors, flush);
    struct gf_worker *worker = monitors->worker;

    (void)result; /* always GF_OK */
    for (uint16_t core = 0; core < worker->core->count; core++) {
        struct gf_monitor_batch *batch = &monitors->batches[core];

        if (!batch->away && (batch->lost || !gf_chain_empty(&batch->lines)))
            batch_lend(worker, batch, core);
    }
}

/* ---- lines --------------------------------------------------------------------------------- */

#define QUOTED_SIZE_MAX 4 /* characters of one byte */

/* One byte as Redis quotes it. Returns how many characters that takes. */
static size_t quote_byte(char *text, unsigned char byte)
{
    static const char digits[] = "0123456789abcdef";
    static const char plain[] = "\n\r\t\a\b\\\"";
    static const char quoted[] = "nrtab\\\"";
    const char *found = byte ? strchr(plain, byte) : NULL;

    if (found) {
        text[0] = '\\';
        text[1] = quoted[found - plain];
        return 2;
    }
    if (byte >= ' ' && byte <= '~') {
        text[0] = (char)byte;
        return 1;
    }
    memcpy(text, "\\x", 2);
    text[2] = digits[byte >> 4];
    text[3] = digits[byte & 15];
    return 4;
}

/* Quotes in pieces: an argument may be as big as a value. */
static void line_add_word(struct gf_chain *line, struct gf_bytes word)
{
    gf_chain_append(line, GF_BYTES(" \""));
    for (size_t at = 0; at < word.size;) {
        size_t end = word.size - at < 1024 ? word.size : at + 1024;
        char *start = gf_chain_reserve(line, QUOTED_SIZE_MAX * (end - at));
        char *p = start;

        for (; at < end; at++)
            p += quote_byte(p, (unsigned char)word.data[at]);
        gf_chain_commit(line, (size_t)(p - start));
    }
    gf_chain_append(line, GF_BYTES("\""));
}

static void line_write(struct gf_chain *line, struct gf_conn *conn, const struct gf_bytes *words,
                       uint32_t words_count)
{
    uint64_t wall_us = conn->worker->core->wall_us;
    bool is_unix = conn->session.on_unix_socket;
    char start[64];
    int size = snprintf(
        start, sizeof(start), "+%llu.%06llu [%u %s", (unsigned long long)(wall_us / 1000000),
        (unsigned long long)(wall_us % 1000000), conn->session.db, is_unix ? "unix:" : "");

    gf_chain_append(line, (struct gf_bytes){.data = start, .size = (size_t)size});
    gf_chain_append(line,
                    gf_bytes_of(is_unix ? conn->worker->settings.unixsocket : gf_conn_peer(conn)));
    gf_chain_append(line, GF_BYTES("]"));
    for (uint32_t i = 0; i < words_count; i++) {
        bool secret = gf_auth_secret(words, words_count, i);

        line_add_word(line, secret ? GF_BYTES("(redacted)") : words[i]);
    }
    gf_chain_append(line, GF_BYTES("\r\n"));
    gf_chain_seal(line);
}

static void batch_add(struct gf_monitor_batch *batch, const struct gf_chain *line)
{
    if (batch->lost || gf_chain_is_cut(line) ||
        gf_chain_size(&batch->lines) + gf_chain_size(line) > GF_MONITOR_BATCH_MAX) {
        batch->lost = true;
        return;
    }
    for (const struct gf_chunk *c = line->first; c; c = c->next)
        gf_chain_append(&batch->lines, (struct gf_bytes){.data = c->data, .size = c->used});
}

void gf_monitor_feed(struct gf_conn *conn, const struct gf_bytes *words, uint32_t words_count)
{
    struct gf_worker *worker = conn->worker;
    struct gf_monitors *monitors = worker->monitors;

    /* Own circuits bring what was shown before it was sent. Waves began before the monitor came. */
    if (gf_conn_is_own_circuit(conn) || conn->order.waves)
        return;
    if (gf_reserve_promise(QUOTED_SIZE_MAX * gf_words_size(words, words_count), 0))
        line_write(&monitors->line, conn, words, words_count);
    else
        gf_chain_cut(&monitors->line); /* closes the monitors */
    monitors_deliver(worker, &monitors->line);
    for (uint16_t core = 0; core < worker->core->count; core++) {
        if (core == worker->core->id || monitors->counts[core] == 0)
            continue;
        batch_add(&monitors->batches[core], &monitors->line);
        monitors_flush_later(worker);
    }
    gf_chain_clear(&monitors->line);
}

/* ---- life ---------------------------------------------------------------------------------- */

void gf_monitors_init(struct gf_worker *worker)
{
    struct gf_monitors *monitors = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*monitors));
    uint16_t count = worker->core->count;

    worker->monitors = monitors;
    monitors->worker = worker;
    gf_list_init(&monitors->conns);
    monitors->flush.done = monitors_flush_done;
    monitors->counts = gf_alloc_zero(GF_MEMORY_OTHER, count * sizeof(*monitors->counts));
    monitors->batches = gf_alloc_zero(GF_MEMORY_OTHER, count * sizeof(*monitors->batches));
}

bool gf_monitors_quiet(const struct gf_worker *worker)
{
    const struct gf_monitors *monitors = worker->monitors;

    return monitors->fanouts_live == 0 && monitors->batches_away == 0 &&
           !gf_op_is_deferred(&monitors->flush);
}

void gf_monitors_deinit(struct gf_worker *worker)
{
    struct gf_monitors *monitors = worker->monitors;

    gf_core_defer_cancel(worker->core, &monitors->flush);
    for (uint16_t core = 0; core < worker->core->count; core++)
        gf_chain_clear(&monitors->batches[core].lines);
    gf_free(GF_MEMORY_OTHER, monitors->batches);
    gf_free(GF_MEMORY_OTHER, monitors->counts);
    gf_free(GF_MEMORY_OTHER, monitors);
    worker->monitors = NULL;
}

/* clang-format off */
static const struct gf_command commands[] = {
    {
        .name = "MONITOR", .run = monitor, .arity = 1,
        .flags = GF_HOME | GF_ADMIN | GF_NOSCRIPT | GF_LOADING_OK | GF_STALE_OK,
        .since = "1.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Shows every command that the server runs from now on.",
    },
};
/* clang-format on */

const struct gf_module gf_monitor_module = {
    .abi = GF_MODULE_ABI,
    .name = "monitor",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
