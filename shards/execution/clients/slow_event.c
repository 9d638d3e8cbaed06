/* Adds slow and large commands to their logs and the latency monitor, without passwords. */
#include "shards/execution/clients/slow_event.h"

#include <stdio.h>

#include "core/assert.h"
#include "core/core.h"
#include "modules/module.h"
#include "modules/trait.h"
#include "shards/base/settings/secret.h"
#include "shards/execution/clients/auth.h"
#include "shards/execution/clients/conn.h"
#include "shards/server.h"
#include "shards/worker.h"

#define NS_PER_US 1000u
#define NS_PER_MS 1000000u
#define US_PER_S 1000000u

/* In nanoseconds; what is too long to be one is never reached. */
static uint64_t to_ns(uint64_t time, uint64_t ns_each)
{
    uint64_t ns;

    return __builtin_mul_overflow(time, ns_each, &ns) ? UINT64_MAX : ns;
}

void gf_slow_event_settings(struct gf_worker *worker)
{
    const struct gf_settings *settings = &worker->settings;
    int64_t slow_us = settings->slowlog_log_slower_than;
    uint64_t latency_ms = settings->latency_monitor_threshold;
    uint64_t notable_ns = UINT64_MAX;

    /* With a threshold of 0 every command that was timed is slow; 0 ns means "was not timed". */
    if (slow_us >= 0)
        notable_ns = slow_us > 0 ? to_ns((uint64_t)slow_us, NS_PER_US) : 1;
    if (latency_ms > 0 && to_ns(latency_ms, NS_PER_MS) < notable_ns)
        notable_ns = to_ns(latency_ms, NS_PER_MS);
    worker->notable_ns = notable_ns;
}

void gf_slow_event_turns(struct gf_worker *worker)
{
    uint64_t threshold_ms = worker->settings.latency_monitor_threshold;
    uint64_t longest_ms = worker->core->turn_longest_ns / NS_PER_MS;

    worker->core->turn_longest_ns = 0;
    if (threshold_ms > 0 && longest_ms >= threshold_ms)
        gf_latency_add(&worker->latency, GF_LATENCY_TURN, worker->core->wall_us / US_PER_S,
                       longest_ms);
}

/* A slow log must not tell passwords. Words beyond those it keeps are not looked at. */
static void redact(const struct gf_command *command, const struct gf_slowlog_event *event,
                   struct gf_bytes *ret_words)
{
    for (uint32_t i = 0; i < event->words_count && i < GF_SLOWLOG_ARGS_MAX; i++) {
        ret_words[i] = event->words[i];
        if (gf_config_is_secret(command, event->words, i) ||
            gf_auth_secret(event->words, event->words_count, i))
            ret_words[i] = GF_BYTES("(redacted)");
    }
}

struct gf_slowlog_entry *gf_slow_event_draft(const struct gf_conn *conn,
                                             const struct gf_command *command,
                                             const struct gf_bytes *words, uint32_t words_count)
{
    struct gf_slowlog_event event = {.words = words, .words_count = words_count};
    struct gf_bytes shown[GF_SLOWLOG_ARGS_MAX];

    redact(command, &event, shown);
    event.words = shown;
    if (conn->session.name)
        event.name = gf_bytes_of(conn->session.name);
    return gf_slowlog_entry_create(&event);
}

uint64_t gf_slow_event_max_len(const struct gf_settings *settings, enum gf_slowlog_kind kind)
{
    if (kind == GF_SLOWLOG_SLOW)
        return settings->slowlog_max_len;
    return kind == GF_SLOWLOG_LARGE_REQUEST ? settings->commandlog_large_request_max_len
                                            : settings->commandlog_large_reply_max_len;
}

void gf_slow_event_keep(struct gf_conn *conn, enum gf_slowlog_kind kind,
                        struct gf_slowlog_entry *draft, uint64_t amount)
{
    struct gf_worker *worker = conn->worker;

    /* Above INT64_MAX the output has shrunk: its client was closed. */
    if (amount > INT64_MAX || gf_conn_is_own_circuit(conn)) {
        gf_free(GF_MEMORY_OTHER, draft);
        return;
    }
    draft->id =
        atomic_fetch_add_explicit(&worker->server->next_slow[kind], 1, memory_order_relaxed);
    draft->time_s = worker->core->wall_us / US_PER_S;
    draft->amount = amount;
    if (gf_conn_is_open(conn) || conn->state == GF_CONN_DRAINING)
        snprintf(draft->peer.text, sizeof(draft->peer.text), "%s", gf_conn_peer(conn));
    gf_slowlog_add(&worker->slowlogs[kind], draft, gf_slow_event_max_len(&worker->settings, kind));
}

void gf_slow_event_reply(struct gf_conn *conn, const struct gf_command *command,
                         const struct gf_bytes *words, uint32_t words_count, size_t size)
{
    if (command->traits & GF_RUNS_TRANSACTION)
        words_count = 1; /* one for another node carries its commands as a second word */
    gf_slow_event_keep(conn, GF_SLOWLOG_LARGE_REPLY,
                       gf_slow_event_draft(conn, command, words, words_count), size);
}

void gf_slow_event_drafted(struct gf_conn *conn, const struct gf_command *command,
                           struct gf_slowlog_entry *draft, uint64_t duration_ns)
{
    struct gf_worker *worker = conn->worker;
    const struct gf_settings *settings = &worker->settings;
    uint64_t duration_ms = duration_ns / NS_PER_MS;

    if (settings->slowlog_log_slower_than >= 0 &&
        duration_ns >= to_ns((uint64_t)settings->slowlog_log_slower_than, NS_PER_US) &&
        settings->slowlog_max_len > 0 && !(command->flags & GF_NO_SLOWLOG))
        gf_slow_event_keep(conn, GF_SLOWLOG_SLOW, draft, duration_ns / NS_PER_US);
    else
        gf_free(GF_MEMORY_OTHER, draft);
    if (settings->latency_monitor_threshold > 0 &&
        duration_ms >= settings->latency_monitor_threshold)
        gf_latency_add(&worker->latency,
                       command->flags & GF_FAST ? GF_LATENCY_FAST_COMMAND : GF_LATENCY_COMMAND,
                       worker->core->wall_us / US_PER_S, duration_ms);
}

void gf_slow_event_add(struct gf_conn *conn, const struct gf_command *command,
                       const struct gf_bytes *words, uint32_t words_count, uint64_t duration_ns)
{
    gf_slow_event_drafted(conn, command, gf_slow_event_draft(conn, command, words, words_count),
                          duration_ns);
}
