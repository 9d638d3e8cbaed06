/* CLIENT LIST and CLIENT INFO: one line per connection.
 *
 * Each core writes the lines of its own connections, and the home core sorts them by id. A
 * connection that moved meanwhile may have two lines; one of them is dropped.
 */

#include "core/buf.h"
#include "core/core.h"
#include "core/text.h"
#include "modules/registry.h"
#include "shards/admin/commands/client_command.h"
#include "shards/admin/commands/client_filter.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/permit.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/execution/pubsub/pubsub.h"
#include "shards/execution/transactions/transaction.h"
#include "shards/server.h"
#include "shards/worker.h"

/* Answers on their way: how many blocks, and how much memory they take. */
static size_t output_memory(const struct gf_conn *conn, size_t *ret_blocks)
{
    const struct gf_chunk *chunks[] = {conn->out.first, conn->leaving.first};
    size_t size = 0;
    size_t blocks = 0;

    for (size_t i = 0; i < GF_COUNT(chunks); i++) {
        for (const struct gf_chunk *c = chunks[i]; c; c = c->next) {
            size += sizeof(*c) + (gf_chunk_is_shared(c) ? c->used : c->capacity);
            blocks++;
        }
    }
    *ret_blocks = blocks;
    return size;
}

static size_t text_size(const char *text)
{
    return text ? strlen(text) + 1 : 0;
}

static size_t total_memory(const struct gf_conn *conn, size_t output)
{
    const struct gf_session *session = &conn->session;

    return sizeof(*conn) + conn->in.capacity + output + text_size(session->name) +
           text_size(session->library_name) + text_size(session->library_version) +
           text_size(session->peer) + text_size(session->local) +
           conn->requests_count * sizeof(struct gf_request);
}

static void add_state(struct gf_buf *out, const struct gf_conn *conn)
{
    const struct gf_session *session = &conn->session;
    char flags[GF_CLIENT_FLAGS_SIZE];
    size_t blocks;
    size_t output = output_memory(conn, &blocks);

    gf_client_format_flags(conn, flags);
    gf_text_format(
        out,
        " age=%llu idle=%llu flags=%s db=%u sub=%u psub=%u ssub=%u multi=%d qbuf=%zu "
        "qbuf-free=%zu argv-mem=0 multi-mem=%zu rbs=0 rbp=0 obl=0 oll=%zu omem=%zu "
        "tot-mem=%zu events=%s%s cmd=",
        (unsigned long long)gf_conn_age_ms(conn) / 1000,
        (unsigned long long)gf_conn_idle_ms(conn) / 1000, flags, session->db,
        gf_pubsub_count(conn, GF_SUBSCRIPTION_CHANNEL),
        gf_pubsub_count(conn, GF_SUBSCRIPTION_PATTERN),
        gf_pubsub_count(conn, GF_SUBSCRIPTION_SHARD),
        conn->transaction ? (int)conn->transaction->commands_count : -1, conn->in.size,
        conn->in.capacity - conn->in.size, conn->transaction ? conn->transaction->size : 0, blocks,
        output, total_memory(conn, output), conn->receiving ? "r" : "", conn->sending ? "w" : "");
}

void gf_client_describe(struct gf_buf *out, struct gf_conn *conn)
{
    const struct gf_session *session = &conn->session;
    const struct gf_registry *registry = conn->worker->plugins->registry;
    char command[64] = "NULL";

    if (session->last_command)
        gf_registry_row_name(registry, gf_registry_row_id(registry, session->last_command),
                             command);
    gf_text_format(out, "id=%llu addr=%s laddr=%s fd=%d name=%s", (unsigned long long)session->id,
                   gf_conn_peer(conn), gf_conn_local(conn), conn->handle, session->name ?: "");
    add_state(out, conn);
    gf_text_format(out, "%s user=%s redir=%lld resp=%u lib-name=%s lib-ver=%s\n", command,
                   gf_permit_user_name(conn),
                   conn->tracking ? (long long)conn->tracking->redirect : -1, session->resp,
                   session->library_name ?: "", session->library_version ?: "");
}

static void client_info(struct gf_exec *x)
{
    struct gf_conn *conn = gf_session_of(x)->conn;
    struct gf_buf text = {0};

    conn->session.active_ms = gf_conn_turn_ms(conn->worker);
    gf_client_describe(&text, conn);
    gf_reply_verbatim(x->reply, "txt", (struct gf_bytes){.data = text.data, .size = text.size});
    gf_buf_deinit(&text);
}

struct list_fanout {
    struct gf_fanout_command fanout; /* first */
    struct gf_client_filter *filter; /* owned */
};

static void list_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    struct list_fanout *list = gf_container(fanout, struct list_fanout, fanout);
    struct gf_link *link = gf_list_peek_front(&worker->conns);
    struct gf_buf line = {0};

    for (; link; link = gf_list_next(&worker->conns, link)) {
        struct gf_conn *conn = gf_container(link, struct gf_conn, link);

        if (!gf_client_filter_matches(list->filter, conn))
            continue;
        line.size = 0;
        gf_client_describe(&line, conn);
        gf_fanout_command_add_row(fanout, worker, conn->session.id, gf_buf_bytes(&line));
    }
    gf_buf_deinit(&line);
}

static void list_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    struct gf_buf text = {0};
    size_t count;
    const struct gf_fanout_row *rows = gf_fanout_command_rows(fanout, &count);

    for (size_t i = 0; i < count; i++) {
        if (i == 0 || rows[i].rank != rows[i - 1].rank)
            gf_buf_add(&text, rows[i].bytes);
    }
    gf_reply_verbatim(reply, "txt", gf_buf_bytes(&text));
    gf_buf_deinit(&text);
}

static void list_deinit(struct gf_fanout_command *fanout)
{
    gf_client_filter_destroy(gf_container(fanout, struct list_fanout, fanout)->filter);
}

static const struct gf_fanout_command_kind list_kind = {
    .size = sizeof(struct list_fanout),
    .has_rows = true,
    .whole = true,
    .on_core = list_on_core,
    .answer = list_answer,
    .deinit = list_deinit,
};

static void client_list(struct gf_exec *x)
{
    struct gf_client_filter *filter = gf_client_filter_create(x, GF_FILTER_LIST);
    struct list_fanout *list;

    if (!filter)
        return;
    list = gf_container(gf_fanout_command_create(x, &list_kind), struct list_fanout, fanout);
    list->filter = filter;
    gf_fanout_command_start(&list->fanout);
}

static const struct gf_history list_history[] = {
    {.since = "2.8.12", .what = "Says each client's id."},
    {.since = "5.0.0", .what = "Takes TYPE."},
    {.since = "6.0.0", .what = "Says the user."},
    {.since = "6.2.0", .what = "Says argv-mem, tot-mem, laddr and redir; takes ID."},
    {.since = "7.0.0", .what = "Says resp, multi-mem, rbs and rbp."},
    {.since = "7.0.3", .what = "Says ssub."},
};

/* clang-format off */
#define LIST_FLAGS (GF_HOME | GF_NOSCRIPT | GF_LOADING_OK | GF_STALE_OK)

static const struct gf_command client_list_subcommands[] = {
    {
        .name = "INFO", .run = client_info, .flags = LIST_FLAGS, .arity = 2,
        .since = "6.2.0", .group = "connection", .complexity = "O(1)",
        .summary = "The line of CLIENT LIST for this connection.",
        .tips = "nondeterministic_output",
    },
    {
        .name = "LIST", .run = client_list, .flags = LIST_FLAGS | GF_ADMIN, .arity = -2,
        .since = "2.4.0", .group = "connection", .complexity = "O(N) in the number of clients",
        .summary = "The clients of all cores, one line each.",
        .tips = "nondeterministic_output",
        .history = list_history, .history_count = GF_COUNT(list_history),
        GF_ARGS({.name = "normal_master_replica_pubsub", .type = GF_ARG_ONEOF, .token = "TYPE",
                 .flags = GF_ARG_OPTIONAL, .since = "5.0.0",
                 GF_ARGS({.name = "normal", .type = GF_ARG_TOKEN, .token = "NORMAL"},
                         {.name = "master", .type = GF_ARG_TOKEN, .token = "MASTER"},
                         {.name = "replica", .type = GF_ARG_TOKEN, .token = "REPLICA"},
                         {.name = "pubsub", .type = GF_ARG_TOKEN, .token = "PUBSUB"})},
                {.name = "id", .type = GF_ARG_BLOCK, .token = "ID", .flags = GF_ARG_OPTIONAL,
                 .since = "6.2.0",
                 GF_ARGS({.name = "client-id", .type = GF_ARG_INTEGER,
                          .flags = GF_ARG_MULTIPLE})},
                GF_FILTER_ARG("user", "USER", GF_ARG_STRING, "8.1.0"),
                GF_FILTER_ARG("addr", "ADDR", GF_ARG_STRING, "8.1.0"),
                GF_FILTER_ARG("laddr", "LADDR", GF_ARG_STRING, "8.1.0"),
                GF_FILTER_ARG("skipme", "SKIPME", GF_ARG_STRING, "8.1.0"),
                GF_FILTER_ARG("maxage", "MAXAGE", GF_ARG_INTEGER, "8.1.0"),
                GF_FILTER_ARGS),
    },
};

static const struct gf_command commands[] = {
    GF_CLIENT_ROW(client_list_subcommands),
};
/* clang-format on */

const struct gf_module gf_client_list_module = {
    .abi = GF_MODULE_ABI,
    .name = "client_list",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
