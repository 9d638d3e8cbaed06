/* The rows of EVAL, EVALSHA, FCALL and their read-only variants. job.c starts them. */
#include "core/assert.h"
#include "modules/row.h"
#include "modules/trait.h"
#include "shards/execution/scripts/eval.h"

static void refuse(struct gf_exec *x)
{
    gf_reply_error(x->reply, GF_MSG_SCRIPT_FORBIDDEN); /* the log never holds a script */
}

static uint32_t keys_find(const struct gf_bytes *words, uint32_t count, uint32_t *ret_indexes,
                          uint32_t max)
{
    return gf_command_counted_keys(words, count, 2, ret_indexes, max);
}

/* clang-format off */
#define FLAGS (GF_HOME | GF_NOSCRIPT | GF_STALE_OK | GF_NO_MONITOR | GF_MOVABLE)
#define ARGS(first)                                                                                \
    GF_ARGS({.name = (first), .type = GF_ARG_STRING},                                              \
            {.name = "numkeys", .type = GF_ARG_INTEGER},                                           \
            {.name = "key", .type = GF_ARG_KEY, .flags = GF_ARG_OPTIONAL | GF_ARG_MULTIPLE},       \
            {.name = "arg", .type = GF_ARG_STRING, .flags = GF_ARG_OPTIONAL | GF_ARG_MULTIPLE})

static const struct gf_key_spec written_keys[] = {
    {.flags = GF_KEY_RW | GF_KEY_ACCESS | GF_KEY_UPDATE, .begin_index = 2, .counted = true, .step = 1},
};

static const struct gf_key_spec read_keys[] = {
    {.flags = GF_KEY_RO | GF_KEY_ACCESS, .begin_index = 2, .counted = true, .step = 1},
};

static const struct gf_command commands[] = {
    {
        .name = "EVAL", .run = refuse, .arity = -3, .flags = FLAGS | GF_MAY_REPLICATE,
        .traits = GF_RUNS_SCRIPT,
        .find_keys = keys_find, .key_specs = written_keys, .key_specs_count = 1,
        .since = "2.6.0", .group = "scripting", .complexity = "That of the script",
        .summary = "Runs a Lua script.",
        ARGS("script"),
    },
    {
        .name = "EVAL_RO", .run = refuse, .arity = -3, .flags = FLAGS | GF_READ,
        .traits = GF_RUNS_SCRIPT,
        .find_keys = keys_find, .key_specs = read_keys, .key_specs_count = 1, .categories = "-@read",
        .since = "7.0.0", .group = "scripting", .complexity = "That of the script",
        .summary = "As EVAL, but writes are refused.",
        ARGS("script"),
    },
    {
        .name = "EVALSHA", .run = refuse, .arity = -3, .flags = FLAGS | GF_MAY_REPLICATE,
        .traits = GF_RUNS_SCRIPT,
        .find_keys = keys_find, .key_specs = written_keys, .key_specs_count = 1,
        .since = "2.6.0", .group = "scripting", .complexity = "That of the script",
        .summary = "Runs the cached script with this SHA-1.",
        ARGS("sha1"),
    },
    {
        .name = "EVALSHA_RO", .run = refuse, .arity = -3, .flags = FLAGS | GF_READ,
        .traits = GF_RUNS_SCRIPT,
        .find_keys = keys_find, .key_specs = read_keys, .key_specs_count = 1, .categories = "-@read",
        .since = "7.0.0", .group = "scripting", .complexity = "That of the script",
        .summary = "As EVALSHA, but writes are refused.",
        ARGS("sha1"),
    },
    {
        .name = "FCALL", .run = refuse, .arity = -3, .flags = FLAGS | GF_MAY_REPLICATE,
        .traits = GF_RUNS_SCRIPT,
        .find_keys = keys_find, .key_specs = written_keys, .key_specs_count = 1,
        .since = "7.0.0", .group = "scripting", .complexity = "That of the function",
        .summary = "Runs a function of a loaded library.",
        ARGS("function"),
    },
    {
        .name = "FCALL_RO", .run = refuse, .arity = -3, .flags = FLAGS | GF_READ,
        .traits = GF_RUNS_SCRIPT,
        .find_keys = keys_find, .key_specs = read_keys, .key_specs_count = 1, .categories = "-@read",
        .since = "7.0.0", .group = "scripting", .complexity = "That of the function",
        .summary = "As FCALL, but writes are refused.",
        ARGS("function"),
    },
};
/* clang-format on */

const struct gf_module gf_eval_module = {
    .abi = GF_MODULE_ABI,
    .name = "eval",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
