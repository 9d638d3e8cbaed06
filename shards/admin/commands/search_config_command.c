/* FT.CONFIG: the few options of RediSearch that clients ask for, as other names of settings. */
#include <string.h>

#include "modules/command/command.h"
#include "modules/registry.h"
#include "shards/admin/commands/config_command.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/permit.h"
#include "shards/execution/dispatch/session.h"
#include "shards/execution/script_store/caseless.h"
#include "shards/worker.h"

static const struct search_option {
    const char *name;
    const char *setting; /* NULL: it is always "fail" */
} options[] = {
    {.name = "TIMEOUT", .setting = "search-timeout"},
    {.name = "ON_TIMEOUT"},
    {.name = "DEFAULT_DIALECT", .setting = "search-default-dialect"},
};

static struct gf_bytes value_of(struct gf_exec *x, const struct search_option *option,
                                char text[GF_SETTINGS_VALUE_SIZE])
{
    if (!option->setting)
        return GF_BYTES("fail");
    return gf_settings_value(&gf_session_of(x)->worker->settings,
                             gf_settings_find(gf_bytes_of(option->setting)), text);
}

static void config_get(struct gf_exec *x)
{
    bool is_map = x->reply->resp == 3;
    struct gf_reply_open open = (is_map ? gf_reply_map_open : gf_reply_array_open)(x->reply);
    struct gf_bytes name = x->args->words[2];
    char text[GF_SETTINGS_VALUE_SIZE];
    uint32_t count = 0;

    for (const struct search_option *it = options; it < options + GF_COUNT(options); it++) {
        if (!gf_bytes_is(name, "*") && !gf_bytes_is(name, it->name))
            continue;
        if (!is_map)
            gf_reply_array(x->reply, 2);
        gf_reply_bulk_text(x->reply, it->name);
        gf_reply_bulk(x->reply, value_of(x, it, text));
        count++;
    }
    gf_reply_close(x->reply, open, count);
}

/* A change takes what CONFIG SET takes. Returns NULL, or the whole error reply. */
static const char *why_forbidden(struct gf_exec *x)
{
    const struct gf_bytes words[] = {GF_BYTES("CONFIG"), GF_BYTES("SET"), x->args->words[2],
                                     x->args->words[3]};
    const struct gf_conn *conn = gf_session_of(x)->conn;
    struct gf_user *user = gf_permit_limits_of(conn->worker, conn->session.user);
    struct gf_rights_request request = gf_permit_request_of(conn, NULL, words, GF_COUNT(words));
    const struct gf_command *config = gf_registry_find(request.registry, words[0]), *container;

    if (conn->session.peer && strcmp(conn->session.peer, "lua") == 0) /* gf_call_conn */
        return "ERR a script cannot change a setting";
    if ((config->flags & GF_DISABLED) ||
        gf_registry_find_public(request.registry, words[0]) != config)
        return "ERR CONFIG is renamed or disabled, so FT.CONFIG changes nothing";
    request.command = gf_registry_find_words(request.registry, words, GF_COUNT(words), &container);
    if (user && gf_rights_check(user, &request).reason != GF_DENIED_NOTHING)
        return "NOPERM changing this option takes the right to CONFIG SET";
    return NULL;
}

/* Anybody may set the value that an option has, as applications do at their start. */
static void option_set(struct gf_exec *x, const struct search_option *option)
{
    const char *error =
        option->setting ? why_forbidden(x) : "ERR a query that times out always fails";
    char text[GF_SETTINGS_VALUE_SIZE];

    if (!error)
        gf_config_set_one(x, option->setting, x->args->words[3]);
    else if (gf_caseless_equal(x->args->words[3], value_of(x, option, text)))
        gf_reply_ok(x->reply);
    else
        gf_reply_error_text(x->reply, error);
}

static void config_set(struct gf_exec *x)
{
    for (const struct search_option *it = options; it < options + GF_COUNT(options); it++) {
        if (gf_bytes_is(x->args->words[2], it->name)) {
            option_set(x, it);
            return;
        }
    }
    gf_reply_error_text(x->reply, "Invalid option");
}

/* clang-format off */
static const struct gf_command subcommands[] = {
    {
        .name = "GET", .run = config_get, .flags = GF_HOME, .arity = 3,
        .since = "8.0.0", .group = "search", .complexity = "O(1)",
        .summary = "The value of TIMEOUT, ON_TIMEOUT or DEFAULT_DIALECT; with *, of all three.",
        GF_ARGS({.name = "option", .type = GF_ARG_STRING}),
    },
    {
        .name = "SET", .run = config_set, .flags = GF_HOME, .arity = 4,
        .since = "8.0.0", .group = "search", .complexity = "O(1)",
        .summary = "Changes TIMEOUT or DEFAULT_DIALECT, as CONFIG SET does.",
        GF_ARGS({.name = "option", .type = GF_ARG_STRING},
                {.name = "value", .type = GF_ARG_STRING}),
    },
    GF_HELP_ROW("8.0.0", "search"),
};

static const struct gf_command commands[] = {
    {
        .name = "FT.CONFIG", .arity = -2,
        .since = "8.0.0", .group = "search", .complexity = "As the subcommand's.",
        .summary = "The options of search, by RediSearch's names.",
        .subcommands = subcommands, .subcommands_count = GF_COUNT(subcommands),
    },
};
/* clang-format on */

const struct gf_module gf_search_config_module = {
    .abi = GF_MODULE_ABI,
    .name = "search_config",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
