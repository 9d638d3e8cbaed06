/* FUNCTION LIST and FUNCTION DUMP, from the catalog of the client's core. */
#include "core/assert.h"
#include "protocol/rdb/functions.h"
#include "protocol/rdb/payload.h"
#include "shards/admin/commands/reply_field.h"
#include "shards/execution/dispatch/session.h"
#include "shards/execution/requests/answer.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/worker.h"

static void reply_flags(struct gf_reply *reply, uint32_t flags)
{
    static const struct {
        enum gf_script_flag flag;
        const char *name;
    } names[] = {
        {GF_SCRIPT_NO_WRITES, "no-writes"},
        {GF_SCRIPT_ALLOW_OOM, "allow-oom"},
        {GF_SCRIPT_ALLOW_STALE, "allow-stale"},
        {GF_SCRIPT_NO_CLUSTER, "no-cluster"},
        {GF_SCRIPT_ALLOW_CROSS_SLOT, "allow-cross-slot-keys"},
    };
    struct gf_reply_open open = gf_reply_set_open(reply);
    uint32_t count = 0;

    for (size_t i = 0; i < GF_COUNT(names); i++) {
        if (flags & names[i].flag) {
            gf_reply_status(reply, gf_bytes_of(names[i].name));
            count++;
        }
    }
    gf_reply_close(reply, open, count);
}

static void reply_function(struct gf_reply *reply, const struct gf_function *function)
{
    gf_reply_map(reply, 3);
    gf_reply_bulk_text(reply, "name");
    gf_reply_bulk(reply, function->program.name);
    gf_reply_bulk_text(reply, "description");
    if (function->description.data)
        gf_reply_bulk(reply, function->description);
    else
        gf_reply_null(reply);
    gf_reply_bulk_text(reply, "flags");
    reply_flags(reply, function->program.flags);
}

static void reply_library(struct gf_reply *reply, const struct gf_library *library, bool with_code)
{
    gf_reply_map(reply, with_code ? 4 : 3);
    gf_reply_bulk_text(reply, "library_name");
    gf_reply_bulk(reply, library->name);
    gf_reply_field_text(reply, "engine", "LUA");
    gf_reply_bulk_text(reply, "functions");
    gf_reply_array(reply, library->functions_count);
    for (uint32_t i = 0; i < library->functions_count; i++)
        reply_function(reply, &library->functions[i]);
    if (with_code) {
        gf_reply_bulk_text(reply, "library_code");
        gf_reply_bulk(reply, library->text);
    }
}

static void reply_libraries(struct gf_exec *x, struct gf_bytes pattern, bool with_code)
{
    const struct gf_library_set *set = &gf_session_of(x)->worker->catalog->libraries;
    struct gf_reply_open open = gf_reply_array_open(x->reply);
    uint32_t count = 0;

    for (const struct gf_library_entry *at = NULL; (at = gf_library_set_next(set, at));) {
        if (gf_bytes_match(pattern, at->library->name, true)) {
            reply_library(x->reply, at->library, with_code);
            count++;
        }
    }
    gf_reply_close(x->reply, open, count);
}

static void function_list(struct gf_exec *x)
{
    struct gf_bytes pattern = GF_BYTES("*");
    bool has_pattern = false;
    bool with_code = false;

    gf_answer_confirm(gf_session_of(x)->conn);
    x->args->index = 2;
    while (gf_args_left(x->args) > 0) {
        if (!with_code && gf_args_skip_if(x->args, "WITHCODE")) {
            with_code = true;
        } else if (!has_pattern && gf_args_skip_if(x->args, "LIBRARYNAME")) {
            if (gf_args_left(x->args) == 0)
                gf_args_fail(x->args, GF_MSG_NO_LIBRARY_NAME);
            pattern = gf_args_next(x->args);
            has_pattern = true;
        } else {
            gf_reply_error_format(x->reply, GF_MSG_FUNCTION_LIST_OPTION, gf_args_next(x->args),
                                  GF_BYTES(""));
            return;
        }
    }
    if (gf_args_finish(x->args, x->reply))
        reply_libraries(x, pattern, with_code);
}

static void function_dump(struct gf_exec *x)
{
    const struct gf_library_set *set = &gf_session_of(x)->worker->catalog->libraries;
    struct gf_chain payload = {0};

    gf_answer_confirm(gf_session_of(x)->conn);
    for (const struct gf_library_entry *at = NULL; (at = gf_library_set_next(set, at));)
        gf_rdb_function_write(&payload, at->library->text);
    gf_rdb_payload_seal(&payload, GF_RDB_VERSION_FUNCTION, NULL);
    gf_reply_bulk_chain(x->reply, &payload);
}

/* clang-format off */
static const struct gf_command subcommands[] = {
    {
        .name = "DUMP", .run = function_dump, .flags = GF_HOME | GF_NOSCRIPT, .arity = 2,
        .since = "7.0.0", .group = "scripting", .complexity = "O(N), N = bytes of all libraries",
        .summary = "All libraries, as a payload for FUNCTION RESTORE here or in Redis.",
    },
    {
        .name = "LIST", .run = function_list, .flags = GF_HOME | GF_NOSCRIPT, .arity = -2,
        .since = "7.0.0", .group = "scripting", .complexity = "O(N), N = functions",
        .summary = "The libraries, with the name, description and flags of each function.",
        .tips = "nondeterministic_output_order",
        GF_ARGS({.name = "library-name-pattern", .type = GF_ARG_STRING, .token = "LIBRARYNAME",
                 .flags = GF_ARG_OPTIONAL},
                {.name = "withcode", .type = GF_ARG_TOKEN, .token = "WITHCODE",
                 .flags = GF_ARG_OPTIONAL}),
    },
};

static const struct gf_command commands[] = {
    {
        .name = "FUNCTION", .arity = -2,
        .since = "7.0.0", .group = "scripting", .complexity = "As the subcommand's.",
        .summary = "The libraries of Lua functions that FCALL can run.",
        .subcommands = subcommands, .subcommands_count = GF_COUNT(subcommands),
    },
};
/* clang-format on */

const struct gf_module gf_function_list_module = {
    .abi = GF_MODULE_ABI,
    .name = "function-list",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
