/* MONITOR: lines written where the command runs, delivered where the monitor is. */
#include "shards/execution/pubsub/monitor.h"

#include <stdio.h>
#include <string.h>

#include "core/core.h"
#include "core/reserve.h"
#include "shards/execution/clients/auth.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/execution/pubsub/pubsub.h"
#include "shards/execution/requests/words.h"
#include "shards/worker.h"

/* ---- who monitors -------------------------------------------------------------------------- */

void gf_monitor_remove(struct gf_conn *conn)
{
    if (!conn->session.monitor)
        return;
    conn->session.monitor = false;
    conn->attention &= ~(uint32_t)GF_ATTENTION_MONITORING;
    gf_list_remove(&conn->monitor_link);
    atomic_fetch_sub(&conn->worker->audience.monitors, 1);
}

static void monitor_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    (void)fanout;
    worker->attention |= GF_ATTENTION_MONITOR;
}

/* All cores write lines for it from now on; it is told so before the first. */
static void monitor_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    struct gf_pubsub *pubsub = fanout->worker->pubsub;
    struct gf_conn *conn = fanout->conn;

    gf_reply_ok(reply);
    if (!gf_conn_is_open(conn))
        return;
    conn->session.monitor = true;
    conn->attention |= GF_ATTENTION_MONITORING;
    if (gf_list_empty(&pubsub->monitors))
        pubsub->monitors_since = pubsub->sequence;
    gf_list_push_back(&pubsub->monitors, &conn->monitor_link);
}

static void monitor_deinit(struct gf_fanout_command *fanout)
{
    if (!fanout->conn->session.monitor)
        atomic_fetch_sub(&fanout->worker->audience.monitors, 1); /* hung up before it began */
}

static const struct gf_fanout_command_kind monitor_kind = {
    .size = sizeof(struct gf_fanout_command),
    .on_core = monitor_on_core,
    .answer = monitor_answer,
    .deinit = monitor_deinit,
};

static void monitor(struct gf_exec *x)
{
    if (gf_session_of(x)->conn->session.monitor) {
        gf_reply_ok(x->reply);
        return;
    }
    atomic_fetch_add(&gf_session_of(x)->worker->audience.monitors, 1);
    gf_fanout_command_start(gf_fanout_command_create(x, &monitor_kind));
}

/* ---- delivery ------------------------------------------------------------------------------ */

static void monitors_deliver(struct gf_worker *worker, struct gf_bytes text, bool is_lost)
{
    const struct gf_list *conns = &worker->pubsub->monitors;

    for (struct gf_link *link = gf_list_peek_front(conns); link; link = gf_list_next(conns, link)) {
        struct gf_conn *conn = gf_container(link, struct gf_conn, monitor_link);
        struct gf_reply reply;

        gf_reply_init_budgeted(&reply, &conn->out, conn->session.resp, gf_conn_budget(conn));
        if (is_lost)
            gf_reply_cut(&reply); /* closes it */
        else
            gf_reply_raw(&reply, text, 0);
        gf_conn_flush_later(conn);
    }
}

void gf_monitor_deliver(struct gf_worker *worker, const struct gf_publish_leg *leg)
{
    /* Otherwise it was for earlier monitors, or these have had the line. */
    if (leg->sequence > worker->pubsub->monitors_since && leg->message.home != worker->core->id)
        monitors_deliver(worker, leg->publication->message, leg->publication->gap);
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

static void line_send(struct gf_worker *worker, const struct gf_chain *line)
{
    size_t size = gf_chain_size(line) + sizeof(struct gf_publication); /* short ones count, too */
    struct gf_publication *publication = NULL;

    if (gf_chain_is_cut(line))
        gf_publish_gap(worker, GF_PUBLICATION_MONITOR, GF_ALL_CORES);
    else
        publication = gf_publication_create(worker, GF_PUBLICATION_MONITOR, GF_ALL_CORES, size);
    if (!publication)
        return;
    publication->message.data = publication->bytes;
    for (const struct gf_chunk *c = line->first; c; c = c->next) {
        memcpy(publication->bytes + publication->message.size, c->data, c->used);
        publication->message.size += c->used;
    }
    gf_publication_send(worker, publication);
}

void gf_monitor_feed(struct gf_conn *conn, const struct gf_bytes *words, uint32_t words_count)
{
    struct gf_worker *worker = conn->worker;
    struct gf_chain line = {0};

    /* Own circuits bring what was shown before it was sent. Waves began before the monitor came. */
    if (gf_conn_is_own_circuit(conn) || conn->order.waves)
        return;
    if (gf_reserve_promise(QUOTED_SIZE_MAX * gf_words_size(words, words_count), 0))
        line_write(&line, conn, words, words_count);
    else
        gf_chain_cut(&line);
    if (gf_chain_is_cut(&line))
        monitors_deliver(worker, GF_BYTES(""), true);
    for (const struct gf_chunk *c = line.first; c; c = c->next)
        monitors_deliver(worker, gf_chunk_bytes(c), false);
    if (worker->core->count > 1)
        line_send(worker, &line);
    gf_chain_clear(&line);
    gf_monitor_tick(worker);
}

void gf_monitor_tick(struct gf_worker *worker)
{
    if ((worker->attention & GF_ATTENTION_MONITOR) &&
        !gf_publish_is_wanted(worker, GF_PUBLICATION_MONITOR))
        worker->attention &= ~(uint32_t)GF_ATTENTION_MONITOR;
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
