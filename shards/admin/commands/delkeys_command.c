/* DELKEYS: deletes the keys that have a prefix, or match a pattern.
 *
 * Happy path: the server is its own client. SCAN finds the keys of all cores and nodes, and each
 * goes by an UNLINK of its own. So no lock outlasts one key, and the log, feeds and links see
 * ordinary deletions. With coroutines this would be:
 *
 *     do {
 *         cursor, keys += await SCAN(cursor)
 *         if (keys are enough, or cursor == 0)
 *             count += await UNLINK(each of keys)
 *     } while (cursor != 0)
 *
 * Failure: the first error ends it, and so do a client that leaves and REPLICAOF. What is deleted
 * stays so, and the error says how many keys that were.
 *
 * On close: the answer waits until the server's own connection has ended.
 */
#include <inttypes.h>

#include "core/text.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/permit.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/services/outbound/self_client.h"
#include "shards/worker.h"

#define SCAN_COUNT 128u           /* keys of one step, for which other clients wait */
#define BATCH_COUNT 64u           /* deletions that share a wait for the disk, at least */
#define TEXT_SIZE_MAX (64u << 10) /* of a pattern, which is copied for each step */
#define WATCH_NS 20000000u        /* between two looks at a deletion that CLIENT PAUSE may hold */

struct deletion {
    struct gf_fanout_command fanout; /* first */
    struct gf_self_client client;
    struct gf_timer watch;
    struct gf_buf pattern;
    uint64_t cursor;
    bool has_seen_all;
    struct gf_buf commands; /* that are not submitted yet */
    uint32_t commands_count;
    uint64_t deleted_count;
    struct gf_buf error; /* the first one, without its sign */
};

static void deletion_fail(struct deletion *deletion, struct gf_bytes error)
{
    if (deletion->error.size == 0)
        gf_buf_add(&deletion->error, error);
}

static void command_add(struct deletion *deletion, const struct gf_bytes *words, uint32_t count)
{
    gf_resp_add_request(&deletion->commands, words, count);
    deletion->commands_count++;
}

/* The user's rights are looked up for each step, because they may change. */
static void page_take(struct deletion *deletion, struct gf_bytes page)
{
    const struct gf_fanout_command *fanout = &deletion->fanout;
    struct gf_user *user = gf_permit_limits_of(fanout->worker, fanout->conn->session.user);
    struct gf_rights_request request =
        gf_permit_request_of(fanout->conn, fanout->command, fanout->words, fanout->words_count);
    bool has_cursor = gf_bytes_parse_u64(gf_resp_next_text(&page), &deletion->cursor);

    GF_ASSERT(has_cursor);
    deletion->has_seen_all = deletion->cursor == 0;
    for (struct gf_bytes keys = gf_resp_next_text(&page); keys.size > 0;) {
        struct gf_bytes key = gf_resp_next_text(&keys);

        if (!user || gf_rights_allow_writing(user, &request, key))
            command_add(deletion, GF_WORDS(GF_BYTES("UNLINK"), key));
    }
}

static void replies_take(struct deletion *deletion)
{
    struct gf_bridge *bridge = &deletion->client.bridge;
    struct gf_bytes rest = gf_bridge_replies(bridge);

    if (bridge->has_overflowed)
        deletion_fail(deletion, GF_BYTES("OOM no memory for the names of the keys"));
    for (struct gf_bytes reply; (reply = gf_resp_next(&rest)).size > 0;) {
        if (gf_resp_is(reply, ':'))
            deletion->deleted_count += (uint64_t)gf_resp_number(reply);
        else if (gf_resp_is(reply, '*'))
            page_take(deletion, gf_resp_body(reply));
        else if (gf_resp_is(reply, '-'))
            deletion_fail(deletion, gf_resp_error_text(reply));
    }
    gf_bridge_consume(bridge);
}

static void scan_submit(struct deletion *deletion)
{
    struct gf_buf scan = {0};

    gf_resp_add_request(&scan, GF_WORDS(GF_BYTES("SCAN"), GF_WORD_OF(deletion->cursor),
                                        GF_BYTES("MATCH"), gf_buf_bytes(&deletion->pattern),
                                        GF_BYTES("COUNT"), GF_WORD_OF(SCAN_COUNT)));
    gf_self_client_submit(&deletion->client, &scan, 1);
}

static void commands_submit(struct deletion *deletion)
{
    gf_self_client_submit(&deletion->client, &deletion->commands, deletion->commands_count);
    deletion->commands_count = 0;
}

static bool is_complete(const struct deletion *deletion)
{
    return deletion->has_seen_all && deletion->commands_count == 0;
}

/* The server's own connection may write to a replica, so nobody else would stop it. */
static void deletion_check(struct deletion *deletion)
{
    if (gf_fanout_command_is_deserted(&deletion->fanout))
        deletion_fail(deletion, GF_BYTES("ERR the client has left"));
    else if (deletion->fanout.worker->settings.replicaof[0])
        deletion_fail(deletion, GF_BYTES("READONLY the server has become a replica"));
}

static void watch_fired(struct gf_timer *timer)
{
    struct deletion *deletion = gf_container(timer, struct deletion, watch);

    deletion_check(deletion);
    if (deletion->error.size > 0)
        gf_self_client_hang_up(&deletion->client);
    else
        gf_timer_start(deletion->fanout.worker->core, timer, WATCH_NS);
}

static void deletion_advance(struct deletion *deletion)
{
    if (!is_complete(deletion))
        deletion_check(deletion);
    if (deletion->error.size > 0 || is_complete(deletion))
        gf_self_client_hang_up(&deletion->client);
    else if (deletion->has_seen_all || deletion->commands_count >= BATCH_COUNT)
        commands_submit(deletion);
    else
        scan_submit(deletion);
}

static void client_pumped(struct gf_self_client *client)
{
    struct deletion *deletion = gf_container(client, struct deletion, client);

    if (!client->is_open) {
        if (!client->closes)
            deletion_fail(deletion, GF_BYTES("ERR a node has stopped or changed its role"));
        gf_fanout_command_finish(&deletion->fanout);
    } else if (!client->closes) {
        replies_take(deletion);
        if (!gf_self_client_is_busy(client))
            deletion_advance(deletion);
    }
}

static void deletion_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    struct deletion *deletion = gf_container(fanout, struct deletion, fanout);

    if (deletion->error.size == 0) {
        gf_reply_int(reply, (int64_t)deletion->deleted_count);
        return;
    }
    gf_text_format(&deletion->error, " (DELKEYS has removed at least %" PRIu64 " keys)",
                   deletion->deleted_count);
    gf_reply_error_format(reply, GF_MSG_VERBATIM, gf_buf_bytes(&deletion->error), GF_BYTES(""));
}

static void deletion_deinit(struct gf_fanout_command *fanout)
{
    struct deletion *deletion = gf_container(fanout, struct deletion, fanout);

    gf_timer_stop(fanout->worker->core, &deletion->watch);
    gf_buf_deinit(&deletion->pattern);
    gf_buf_deinit(&deletion->commands);
    gf_buf_deinit(&deletion->error);
}

static const struct gf_fanout_command_kind deletion_kind = {
    .size = sizeof(struct deletion),
    .answer = deletion_answer,
    .deinit = deletion_deinit,
};

static void pattern_add_prefix(struct gf_buf *pattern, struct gf_bytes prefix)
{
    for (; prefix.size > 0; prefix = gf_text_skip(prefix, 1)) {
        if (gf_text_has_any(gf_text_head(prefix, 1), GF_BYTES("*?[\\")))
            gf_buf_add_text(pattern, "\\");
        gf_buf_add(pattern, gf_text_head(prefix, 1));
    }
    gf_buf_add_text(pattern, "*");
}

static void deletion_start(struct gf_exec *x, struct gf_bytes text, bool is_prefix)
{
    struct gf_fanout_command *fanout = gf_fanout_command_create(x, &deletion_kind);
    struct deletion *deletion = gf_container(fanout, struct deletion, fanout);

    if (is_prefix)
        pattern_add_prefix(&deletion->pattern, text);
    else
        gf_buf_add(&deletion->pattern, text);
    gf_fanout_command_keep_words(fanout, x);
    gf_fanout_command_hold(fanout);
    gf_fanout_command_mark_waiting(fanout);
    gf_self_client_open(&deletion->client, fanout->worker, client_pumped);
    deletion->client.bridge.conn->session.db = fanout->conn->session.db;
    scan_submit(deletion);
    deletion->watch.fired = watch_fired;
    gf_timer_start(fanout->worker->core, &deletion->watch, WATCH_NS);
}

/* An empty prefix is what a missing variable leaves, and would delete all keys. */
static void delkeys(struct gf_exec *x)
{
    bool is_prefix = gf_args_skip_if(x->args, "PREFIX");
    struct gf_bytes text;

    if (!is_prefix && !gf_args_skip_if(x->args, "MATCH"))
        gf_args_fail(x->args, GF_MSG_SYNTAX);
    text = gf_args_next(x->args);
    if (!gf_args_finish(x->args, x->reply))
        return;
    if (text.size == 0)
        gf_reply_error_text(x->reply, "ERR the prefix or pattern is empty; MATCH * is all keys");
    else if (text.size > TEXT_SIZE_MAX)
        gf_reply_error_text(x->reply, "ERR the prefix or pattern is longer than 64 KB");
    else
        deletion_start(x, text, is_prefix);
}

/* clang-format off */
static const struct gf_command commands[] = {
    {
        .name = "DELKEYS", .run = delkeys, .arity = 3, .more_flags = GF_REPLACEABLE,
        .flags = GF_WRITE | GF_HOME | GF_DANGEROUS | GF_NOSCRIPT | GF_NO_MULTI,
        .since = "8.0.0", .group = "generic", .complexity = "O(N), N = keys of the database",
        .summary = "Deletes the keys with a prefix or pattern, in slices; answers how many.",
        .tips = "nondeterministic_output",
        GF_ARGS({.name = "keys", .type = GF_ARG_ONEOF,
                 GF_ARGS({.name = "prefix", .type = GF_ARG_STRING, .token = "PREFIX"},
                         {.name = "pattern", .type = GF_ARG_PATTERN, .token = "MATCH"})}),
    },
};
/* clang-format on */

const struct gf_module gf_delkeys_module = {
    .abi = GF_MODULE_ABI,
    .name = "delkeys",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
