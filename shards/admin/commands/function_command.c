/* The FUNCTION subcommands that change libraries: LOAD, RESTORE, DELETE, FLUSH.
 *
 *     LOAD, RESTORE --> library_load: run the texts --> library_change --> answer
 *     DELETE, FLUSH ------------------------------------^
 */
#include <inttypes.h>
#include <stdio.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "modules/command/command.h"
#include "modules/lua/shebang.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/execution/requests/answer.h"
#include "shards/execution/run/execute.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/execution/script_store/library_change.h"
#include "shards/execution/script_store/library_load.h"
#include "shards/worker.h"
#include "core/hash.h"
#include "shards/admin/commands/shared_state.h"

struct edit {
    struct gf_fanout_command fanout; /* first */
    struct gf_library_load load;
    struct gf_library_change change;
};

static void reply_refusal(struct gf_reply *reply, enum gf_message_id message, struct gf_bytes name)
{
    if (strchr(gf_message_text(message), '%'))
        gf_reply_error_format(reply, message, name, GF_BYTES(""));
    else
        gf_reply_error(reply, message);
}

static void edit_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    struct edit *edit = gf_container(fanout, struct edit, fanout);
    struct gf_library_load *load = &edit->load;
    const struct gf_library_change *change = &edit->change;
    const struct gf_library_entry *added = gf_library_set_next(&change->added, NULL);

    if (load->failure != GF_MSG_NONE || change->refusal != GF_MSG_NONE)
        gf_answer_confirm(fanout->conn);
    if (load->failure == GF_MSG_NOT_COMPILED)
        gf_catalog_reply_error(reply, &load->detail);
    else if (load->failure != GF_MSG_NONE)
        reply_refusal(reply, load->failure,
                      (struct gf_bytes){.data = load->detail.data, .size = load->detail.size});
    else if (change->refusal == GF_MSG_LIBRARY_EXISTS && load->is_dump)
        reply_refusal(reply, GF_MSG_RESTORED_LIBRARY_EXISTS, change->name);
    else if (change->refusal != GF_MSG_NONE)
        reply_refusal(reply, change->refusal, change->name);
    else if (added && !load->is_dump)
        gf_reply_bulk(reply, added->library->name);
    else
        gf_reply_ok(reply);
}

static void edit_deinit(struct gf_fanout_command *fanout)
{
    struct edit *edit = gf_container(fanout, struct edit, fanout);

    gf_library_change_deinit(&edit->change);
    gf_buf_deinit(&edit->load.detail);
}

static const struct gf_fanout_command_kind edit_kind = {
    .size = sizeof(struct edit),
    .answer = edit_answer,
    .deinit = edit_deinit,
};

/* What adds libraries is proposed with REPLACE, because this node may run it again. */
static void edit_propose(struct edit *edit)
{
    const struct gf_library_change *change = &edit->change;
    const struct gf_bytes *words = edit->fanout.words;
    struct gf_bytes input = edit->load.input;
    char digest[sizeof("-ffffffffffffffff")];

    if (change->action == GF_LIBRARY_DELETE || change->action == GF_LIBRARY_FLUSH) {
        gf_shared_propose_libraries(&edit->fanout,
                                    change->action == GF_LIBRARY_DELETE ? words[2] : GF_BYTES(""),
                                    words, edit->fanout.words_count);
    } else if (edit->load.is_dump) {
        const struct gf_bytes restore[] = {words[0], words[1], input, GF_BYTES("REPLACE")};

        snprintf(digest, sizeof(digest), "-%" PRIx64, gf_hash64(input.data, input.size, 0));
        gf_shared_propose_libraries(&edit->fanout, gf_bytes_of(digest), restore, GF_COUNT(restore));
    } else {
        const struct gf_bytes load[] = {words[0], words[1], GF_BYTES("REPLACE"), input};

        gf_shared_propose_libraries(&edit->fanout,
                                    gf_library_set_next(&change->added, NULL)->library->name, load,
                                    GF_COUNT(load));
    }
}

static void change_done(struct gf_worker *worker, struct gf_change *change)
{
    struct edit *edit = gf_container(change, struct edit, change.change);

    (void)worker;
    if (edit->change.refusal == GF_MSG_NONE)
        edit_propose(edit);
    gf_fanout_command_finish(&edit->fanout);
}

static struct edit *edit_create(struct gf_exec *x, enum gf_library_action action)
{
    struct edit *edit = gf_container(gf_fanout_command_create(x, &edit_kind), struct edit, fanout);

    gf_fanout_command_keep_words(&edit->fanout, x);
    gf_library_change_init(&edit->change, edit->fanout.worker, action, change_done);
    edit->change.may_repeat =
        gf_conn_sees_one_core(edit->fanout.conn) &&
        (edit->fanout.cores_count > 1 || edit->fanout.worker->layout.splits_keys);
    gf_fanout_command_hold(&edit->fanout);
    return edit;
}

static void reply_too_many_words(struct gf_exec *x)
{
    gf_reply_error_format(x->reply, GF_MSG_SUBCOMMAND_WORDS, x->args->words[1],
                          GF_BYTES("FUNCTION"));
}

/* ---- LOAD, RESTORE ------------------------------------------------------------------------- */

/* Redis reports a name that is taken before it looks at the rest of the text. */
static void prefer_name_error(const struct gf_worker *worker, struct gf_library_load *load)
{
    struct gf_bytes text = load->input;
    struct gf_buf name = {0};
    struct gf_buf error = {0};
    const struct gf_library_entry *other = NULL;

    if (gf_lua_shebang_parse_library(&text, &name, &error))
        other = gf_library_set_find(&worker->catalog->libraries,
                                    (struct gf_bytes){.data = name.data, .size = name.size});
    if (other) {
        load->failure = GF_MSG_LIBRARY_EXISTS;
        load->detail.size = 0;
        gf_buf_add(&load->detail, other->library->name);
    }
    gf_buf_deinit(&name);
    gf_buf_deinit(&error);
}

static void load_done(struct gf_worker *worker, struct gf_library_load *load)
{
    struct edit *edit = gf_container(load, struct edit, load);

    edit->fanout.duration_ns += load->duration_ns;
    if (load->failure == GF_MSG_NONE) {
        gf_change_start(worker, &edit->change.change);
        return;
    }
    if (!load->is_dump && edit->change.action == GF_LIBRARY_APPEND)
        prefer_name_error(worker, load);
    gf_fanout_command_finish(&edit->fanout);
}

/* LOAD has its text in the last word, and RESTORE its dump in the third. */
static void load_start(struct gf_exec *x, enum gf_library_action action, bool is_dump)
{
    uint32_t input = is_dump ? 2 : x->args->count - 1;
    const struct gf_session_exec *session = gf_session_of(x);
    struct edit *edit;

    /* EXEC has checked the memory for all its commands. A circuit brings a library that the
     * cluster has taken already. */
    if (!session->queued && !session->conn->session.is_circuit &&
        !gf_worker_has_room(session->worker, x->args->words[input].size)) {
        gf_reply_error(x->reply, GF_MSG_OOM);
        return;
    }
    edit = edit_create(x, action);
    edit->load = (struct gf_library_load){
        .input = edit->fanout.words[input],
        .is_dump = is_dump,
        .into = &edit->change.added,
        .done = load_done,
    };
    gf_library_load_start(session->worker, &edit->load);
}

static void function_load(struct gf_exec *x)
{
    enum gf_library_action action = GF_LIBRARY_APPEND;

    x->args->index = 2;
    while (gf_args_left(x->args) > 1 && gf_args_skip_if(x->args, "REPLACE"))
        action = GF_LIBRARY_REPLACE;
    if (gf_args_left(x->args) > 1)
        reply_refusal(x->reply, GF_MSG_FUNCTION_LOAD_OPTION, gf_args_next(x->args));
    else
        load_start(x, action, false);
}

static void function_restore(struct gf_exec *x)
{
    const struct gf_bytes *words = x->args->words;

    if (x->args->count > 4)
        reply_too_many_words(x);
    else if (x->args->count == 3 || gf_bytes_is(words[3], "APPEND"))
        load_start(x, GF_LIBRARY_APPEND, true);
    else if (gf_bytes_is(words[3], "REPLACE"))
        load_start(x, GF_LIBRARY_REPLACE, true);
    else if (gf_bytes_is(words[3], "FLUSH"))
        load_start(x, GF_LIBRARY_FLUSH, true);
    else
        gf_reply_error(x->reply, GF_MSG_RESTORE_POLICY);
}

/* ---- DELETE, FLUSH ------------------------------------------------------------------------- */

static void removal_start(struct gf_exec *x, enum gf_library_action action)
{
    struct edit *edit = edit_create(x, action);

    edit->change.name = action == GF_LIBRARY_DELETE ? edit->fanout.words[2] : GF_BYTES("");
    gf_change_start(edit->fanout.worker, &edit->change.change);
}

static void function_delete(struct gf_exec *x)
{
    removal_start(x, GF_LIBRARY_DELETE);
}

static void function_flush(struct gf_exec *x)
{
    const struct gf_bytes *words = x->args->words;

    if (x->args->count > 3)
        reply_too_many_words(x);
    else if (x->args->count == 2 || gf_bytes_is(words[2], "ASYNC") || gf_bytes_is(words[2], "SYNC"))
        removal_start(x, GF_LIBRARY_FLUSH);
    else
        gf_reply_error(x->reply, GF_MSG_FUNCTION_FLUSH_MODE);
}

/* ---- rows ---------------------------------------------------------------------------------- */

#define EDIT_FLAGS (GF_HOME | GF_WRITE | GF_NOSCRIPT)
#define EDIT_TIPS "request_policy:all_shards|response_policy:all_succeeded"

/* clang-format off */
static const struct gf_command subcommands[] = {
    {
        .name = "DELETE", .run = function_delete, .flags = EDIT_FLAGS, .arity = 3,
        .since = "7.0.0", .group = "scripting", .complexity = "O(N), N = its functions",
        .summary = "Removes one library.", .tips = EDIT_TIPS,
        GF_ARGS({.name = "library-name", .type = GF_ARG_STRING}),
    },
    {
        .name = "FLUSH", .run = function_flush, .flags = EDIT_FLAGS, .arity = -2,
        .since = "7.0.0", .group = "scripting", .complexity = "O(N), N = functions",
        .summary = "Removes all libraries.", .tips = EDIT_TIPS,
        GF_ARGS({.name = "flush-type", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "async", .type = GF_ARG_TOKEN, .token = "ASYNC"},
                         {.name = "sync", .type = GF_ARG_TOKEN, .token = "SYNC"})}),
    },
    {
        .name = "LOAD", .run = function_load, .flags = EDIT_FLAGS | GF_GROWS, .arity = -3,
        .since = "7.0.0", .group = "scripting", .complexity = "O(N), N = bytes of the text",
        .summary = "Stores a library, and answers its name.", .tips = EDIT_TIPS,
        GF_ARGS({.name = "replace", .type = GF_ARG_TOKEN, .token = "REPLACE",
                 .flags = GF_ARG_OPTIONAL},
                {.name = "function-code", .type = GF_ARG_STRING}),
    },
    {
        .name = "RESTORE", .run = function_restore, .flags = EDIT_FLAGS | GF_GROWS, .arity = -3,
        .since = "7.0.0", .group = "scripting", .complexity = "O(N), N = bytes of the dump",
        .summary = "Stores the libraries of a FUNCTION DUMP: all of them, or none.",
        .tips = EDIT_TIPS,
        GF_ARGS({.name = "serialized-value", .type = GF_ARG_STRING},
                {.name = "policy", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "flush", .type = GF_ARG_TOKEN, .token = "FLUSH"},
                         {.name = "append", .type = GF_ARG_TOKEN, .token = "APPEND"},
                         {.name = "replace", .type = GF_ARG_TOKEN, .token = "REPLACE"})}),
    },
    GF_HELP_ROW("7.0.0", "scripting"),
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

const struct gf_module gf_function_module = {
    .abi = GF_MODULE_ABI,
    .name = "function",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
