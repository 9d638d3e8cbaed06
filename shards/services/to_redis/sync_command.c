/* See sync_command.h. */
#include "shards/services/to_redis/sync_command.h"

#include <stdio.h>

#include "core/alloc.h"
#include "core/text.h"
#include "modules/trait.h"
#include "protocol/rdb/format.h"
#include "shards/base/users/rights.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/clients/envelope.h"
#include "shards/execution/dispatch/session.h"
#include "shards/services/to_redis/catch_up.h"
#include "shards/services/to_redis/counts.h"
#include "shards/services/to_redis/outflow.h"
#include "shards/services/to_redis/rounds.h"
#include "shards/services/to_redis/tap.h"
#include "shards/worker.h"

#define VALKEY_WITH_FIELD_EXPIRY 9u

struct gf_export {
    struct gf_outflow_terms terms;
    struct gf_outflow *outflow; /* of a replica; or NULL */
    struct gf_tap *tap;         /* of an outflow's connection to this node; or NULL */
};

static struct gf_export *export_of(struct gf_conn *conn)
{
    GF_ASSERT(gf_conn_is_open(conn));
    if (!conn->exporting)
        conn->exporting = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*conn->exporting));
    conn->session.is_anchored = true;
    return conn->exporting;
}

void gf_export_leave(struct gf_conn *conn)
{
    if (!conn->exporting)
        return;
    if (conn->exporting->outflow)
        gf_outflow_leave(conn->exporting->outflow);
    gf_tap_close(conn->exporting->tap);
    gf_free(GF_MEMORY_OTHER, conn->exporting);
    conn->exporting = NULL;
}

static void refuse(struct gf_exec *x, const char *why)
{
    gf_reply_error_explain(x->reply, GF_MSG_PROTOCOL, why, "");
}

/* ---- SYNC, PSYNC ----------------------------------------------------------------------------- */

static const char *why_no_outflow(const struct gf_conn *conn)
{
    const struct gf_session *session = &conn->session;

    if (!conn->exporting || !conn->exporting->terms.takes_eof)
        return "the size of a snapshot is not known ahead: send REPLCONF capa eof first";
    if (session->is_replica || session->from_peer || session->on_http_port ||
        session->is_internal || gf_client_state(conn) != 0)
        return "this connection cannot become a replica";
    if (conn->worker->layout.needs_lease && session->is_provisional)
        return "this node has not joined its cluster yet";
    return NULL;
}

static void sync_run(struct gf_exec *x)
{
    struct gf_conn *conn = gf_session_of(x)->conn;
    const char *why = why_no_outflow(conn);

    if (conn->limits && !gf_rights_allow_reading_all(conn->limits)) {
        gf_reply_error_explain(x->reply, GF_MSG_NOPERM,
                               "a replica's user must be able to read all keys and databases", "");
        return;
    }
    if (why) {
        refuse(x, why);
        return;
    }
    conn->exporting->terms.is_psync = x->args->count > 1;
    conn->exporting->outflow = gf_outflow_create(conn, &conn->exporting->terms, gf_export_run);
    if (!conn->exporting->outflow) {
        refuse(x, "this node has too many replicas");
        return;
    }
    gf_conn_log(conn, GF_INCIDENT_REPLICA, "asks for a snapshot");
    conn->session.is_replica = true;
    conn->session.reply_mode = GF_REPLY_OFF;
    conn->attention |= GF_ATTENTION_REPLY;
    conn->reply.discard = true;
}

/* ---- REPLCONF: the terms. Each returns whether the value is good. ---------------------------- */

static bool port_take(struct gf_outflow_terms *terms, struct gf_bytes value)
{
    uint64_t port;

    if (!gf_bytes_parse_u64(value, &port) || port > UINT16_MAX)
        return false;
    terms->port = (uint16_t)port;
    terms->has_told_port = true;
    return true;
}

static bool ip_take(struct gf_outflow_terms *terms, struct gf_bytes value)
{
    if (value.size >= sizeof(terms->ip) || gf_text_has_any(value, GF_BYTES(",= \r\n\0")))
        return false;
    snprintf(terms->ip, sizeof(terms->ip), "%.*s", (int)value.size, value.data);
    return true;
}

/* Redis does not tell its version, but only Redis 8 offers a second channel by this name. */
static bool capability_take(struct gf_outflow_terms *terms, struct gf_bytes value)
{
    terms->takes_eof |= gf_bytes_is(value, "eof");
    terms->takes_psync2 |= gf_bytes_is(value, "psync2");
    if (gf_bytes_is(value, "rdb-channel-repl"))
        terms->rdb_version = GF_RDB_VERSION_FIELD_EXPIRY;
    return true;
}

static bool version_take(struct gf_outflow_terms *terms, struct gf_bytes value)
{
    uint64_t major;

    if (!gf_bytes_parse_u64(gf_text_cut(&value, '.'), &major))
        return false;
    terms->is_valkey = true;
    terms->rdb_version =
        major >= VALKEY_WITH_FIELD_EXPIRY ? GF_RDB_VERSION_VALKEY : GF_RDB_VERSION_STREAM_2;
    return true;
}

static bool rdb_only_take(struct gf_outflow_terms *terms, struct gf_bytes value)
{
    terms->is_file = gf_bytes_is(value, "1");
    return terms->is_file || gf_bytes_is(value, "0");
}

static bool filter_take(struct gf_outflow_terms *terms, struct gf_bytes value)
{
    if (value.size > 0 && !gf_bytes_is(value, "functions"))
        return false;
    terms->omits_keys = true;
    terms->omits_libraries = value.size == 0;
    return true;
}

/* ---- REPLCONF: the actions. Each answers, and ends the command. ------------------------------ */

static void ack_run(struct gf_exec *x, struct gf_export *state, struct gf_bytes value)
{
    if (!state->outflow || !gf_bytes_parse_u64(value, &state->outflow->acked_offset)) {
        refuse(x, "only a replica can acknowledge an offset");
        return;
    }
    state->outflow->has_acked = true;
    gf_audit_note_ack(&state->outflow->audit, state->outflow->acked_offset);
    gf_reply_ok(x->reply);
}

static void catch_up_run(struct gf_exec *x, struct gf_export *state, struct gf_bytes value)
{
    uint64_t timeout_ms;

    (void)state;
    if (gf_bytes_parse_u64(value, &timeout_ms) && timeout_ms > 0 && timeout_ms <= INT32_MAX)
        gf_catch_up_start(x, (uint32_t)timeout_ms);
    else
        gf_reply_error(x->reply, GF_MSG_TIMEOUT_INTEGER);
}

/* After a failover, a poll comes to a connection that has no tap. */
static void tap_run(struct gf_exec *x, struct gf_export *state, struct gf_bytes value)
{
    const struct gf_conn *conn = gf_session_of(x)->conn;

    if (conn->session.user != GF_USER_UNCHECKED) {
        refuse(x, "only the server itself uses taps");
        return;
    }
    if (!state->tap && !gf_bytes_is(value, "poll"))
        state->tap = gf_tap_create(conn->worker, gf_bytes_is(value, "guard"));
    if (state->tap)
        gf_tap_poll(state->tap, x);
    else
        refuse(x, GF_TAP_MOVED);
}

static const struct option {
    const char *name;
    bool (*take)(struct gf_outflow_terms *terms, struct gf_bytes value);
    void (*run)(struct gf_exec *x, struct gf_export *state, struct gf_bytes value);
} options[] = {
    {.name = "listening-port", .take = port_take},
    {.name = "ip-address", .take = ip_take},
    {.name = "capa", .take = capability_take},
    {.name = "version", .take = version_take},
    {.name = "rdb-only", .take = rdb_only_take},
    {.name = "rdb-filter-only", .take = filter_take},
    {.name = "ack", .run = ack_run},
    {.name = "catch-up", .run = catch_up_run},
    {.name = "tap", .run = tap_run},
};

/* Returns whether the command goes on. */
static bool option_apply(struct gf_exec *x, struct gf_bytes name, struct gf_bytes value)
{
    struct gf_export *state = export_of(gf_session_of(x)->conn);
    const struct option *option = options;

    while (option < options + GF_COUNT(options) && !gf_bytes_is(name, option->name))
        option++;
    if (option == options + GF_COUNT(options))
        gf_reply_error_format(x->reply, GF_MSG_REPLCONF_OPTION, name, GF_BYTES(""));
    else if (option->run)
        option->run(x, state, value);
    else if (!option->take(&state->terms, value))
        gf_reply_error_format(x->reply, GF_MSG_REPLCONF_VALUE, name, GF_BYTES(""));
    else
        return true;
    return false;
}

static void replconf(struct gf_exec *x)
{
    if (x->args->count == 3 && gf_bytes_is(x->args->words[1], "COUNT")) {
        gf_export_count(x, x->args->words[2]);
        return;
    }
    if (gf_session_of(x)->queued) {
        refuse(x, "REPLCONF is not allowed in a transaction");
        return;
    }
    if (x->args->count % 2 == 0) {
        gf_reply_error(x->reply, GF_MSG_SYNTAX);
        return;
    }
    for (uint32_t i = 1; i < x->args->count; i += 2) {
        if (!option_apply(x, x->args->words[i], x->args->words[i + 1]))
            return;
    }
    gf_reply_ok(x->reply);
}

/* clang-format off */
static const struct gf_command commands[] = {
    {
        .name = "SYNC", .run = sync_run, .arity = 1,
        .more_flags = GF_REPLACEABLE,
        .flags = GF_HOME | GF_ADMIN | GF_NOSCRIPT | GF_NO_ASYNC_LOADING | GF_NO_MULTI,
        .since = "1.0.0", .group = "server", .complexity = "O(N), N = bytes of all keys",
        .summary = "Sends the keys as an RDB file, which is not of one moment; then their changes.",
    },
    {
        .name = "PSYNC", .run = sync_run, .arity = -3,
        .more_flags = GF_REPLACEABLE,
        .flags = GF_HOME | GF_ADMIN | GF_NOSCRIPT | GF_NO_ASYNC_LOADING | GF_NO_MULTI,
        .since = "2.8.0", .group = "server", .complexity = "O(N), N = bytes of all keys",
        .summary = "SYNC for a Redis or Valkey that follows this server. It always sends all keys.",
        GF_ARGS({.name = "replicationid", .type = GF_ARG_STRING},
                {.name = "offset", .type = GF_ARG_INTEGER}),
    },
    {
        .name = "REPLCONF", .run = replconf, .arity = -1,
        .more_flags = GF_REPLACEABLE,
        .traits = GF_PAUSE_OK,
        .flags = GF_HOME | GF_ADMIN | GF_NOSCRIPT | GF_LOADING_OK | GF_STALE_OK | GF_ALLOW_BUSY,
        .since = "3.0.0", .group = "server", .complexity = "O(1)",
        .summary = "A replica's handshake. `CATCH-UP ms` waits until replicas have all writes.",
    },
};
/* clang-format on */

const struct gf_module gf_sync_module = {
    .abi = GF_MODULE_ABI,
    .name = "sync",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
