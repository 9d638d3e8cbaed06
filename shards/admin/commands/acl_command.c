/* ACL: its rows, and the subcommands that only look. */
#include "shards/admin/commands/acl_command.h"

#include "core/assert.h"
#include "core/core.h"
#include "core/text.h"
#include "modules/command/category.h"
#include "modules/command/command.h"
#include "modules/registry.h"
#include "modules/trait.h"
#include "shards/execution/clients/permit.h"
#include "shards/execution/dispatch/session.h"
#include "shards/worker.h"

#define GENPASS_BITS 256 /* when nothing else is asked for */
#define GENPASS_BITS_MAX 4096

static const struct gf_users *users_of(struct gf_exec *x)
{
    return &gf_session_of(x)->worker->users;
}

static void acl_whoami(struct gf_exec *x)
{
    gf_reply_bulk_text(x->reply, gf_permit_user_name(gf_session_of(x)->conn));
}

static void acl_users(struct gf_exec *x)
{
    gf_reply_array(x->reply, users_of(x)->count);
    for (uint32_t i = 0; i < users_of(x)->count; i++)
        gf_reply_bulk_text(x->reply, users_of(x)->by_name[i]->name);
}

static void acl_list(struct gf_exec *x)
{
    struct gf_buf text = {0};

    gf_reply_array(x->reply, users_of(x)->count);
    for (uint32_t i = 0; i < users_of(x)->count; i++) {
        text.size = 0;
        gf_user_format(users_of(x)->by_name[i], &text);
        gf_reply_bulk_joined(x->reply, GF_BYTES("user "), gf_buf_bytes(&text));
    }
    gf_buf_deinit(&text);
}

/* Clients that read the fields by their places know no databases. */
static uint32_t fields_count(const struct gf_selector *selector)
{
    return GF_RULES_KINDS - selector->rules[GF_RULES_DATABASES].has_all;
}

static void reply_selector(struct gf_reply *reply, const struct gf_selector *selector)
{
    static const struct {
        const char *name;
        enum gf_rule_kind kind;
    } fields[] = {
        {.name = "commands", .kind = GF_RULES_COMMANDS},
        {.name = "keys", .kind = GF_RULES_KEYS},
        {.name = "channels", .kind = GF_RULES_CHANNELS},
        {.name = "databases", .kind = GF_RULES_DATABASES},
    };

    for (uint32_t i = 0; i < fields_count(selector); i++) {
        struct gf_buf text = {0};

        gf_selector_format_kind(selector, fields[i].kind, &text);
        gf_reply_bulk_text(reply, fields[i].name);
        gf_reply_bulk(reply, gf_text_skip(gf_buf_bytes(&text), text.size > 0));
        gf_buf_deinit(&text);
    }
}

static void acl_getuser(struct gf_exec *x)
{
    const struct gf_user *user = gf_users_find(users_of(x), x->args->words[2]);
    struct gf_reply *reply = x->reply;

    if (!user) {
        gf_reply_null(reply);
        return;
    }
    gf_reply_map(reply, 3 + fields_count(&user->selectors[0]));
    gf_reply_bulk_text(reply, "flags");
    gf_reply_set(reply, 1u + user->takes_any_password + (user->sanitizing != NULL));
    gf_reply_bulk_text(reply, user->is_on ? "on" : "off");
    if (user->takes_any_password)
        gf_reply_bulk_text(reply, "nopass");
    if (user->sanitizing)
        gf_reply_bulk_text(reply, user->sanitizing);
    gf_reply_bulk_text(reply, "passwords");
    gf_reply_array(reply, user->passwords.size / GF_PASSWORD_HASH_SIZE);
    for (size_t at = 0; at < user->passwords.size; at += GF_PASSWORD_HASH_SIZE)
        gf_reply_bulk(reply, (struct gf_bytes){user->passwords.data + at, GF_PASSWORD_HASH_SIZE});
    reply_selector(reply, &user->selectors[0]);
    gf_reply_bulk_text(reply, "selectors");
    gf_reply_array(reply, user->selectors_count - 1);
    for (uint32_t i = 1; i < user->selectors_count; i++) {
        gf_reply_map(reply, fields_count(&user->selectors[i]));
        reply_selector(reply, &user->selectors[i]);
    }
}

/* What is beyond the words of ACL CAT and GENPASS. */
static bool too_many_words(struct gf_exec *x, uint32_t count_max)
{
    if (x->args->count <= count_max)
        return false;
    gf_reply_error_format(x->reply, GF_MSG_SUBCOMMAND_WORDS, x->args->words[1], GF_BYTES("ACL"));
    return true;
}

/* A digit for every four bits, begun ones included. */
static void acl_genpass(struct gf_exec *x)
{
    struct gf_driver *driver = gf_session_of(x)->worker->core->driver;
    unsigned char random[GENPASS_BITS_MAX / 8];
    char digits[GENPASS_BITS_MAX / 4];
    int64_t bits = GENPASS_BITS;
    size_t size;

    if (too_many_words(x, 3))
        return;
    if (x->args->count == 3 && !gf_bytes_parse_i64(x->args->words[2], &bits)) {
        gf_reply_error(x->reply, GF_MSG_NOT_INTEGER);
        return;
    }
    if (bits <= 0 || bits > GENPASS_BITS_MAX) {
        gf_reply_error(x->reply, GF_MSG_ACL_GENPASS_BITS);
        return;
    }
    size = ((size_t)bits + 3) / 4;
    driver->ops->random(driver, random, (size + 1) / 2);
    for (size_t i = 0; i < size; i++)
        digits[i] = "0123456789abcdef"[random[i / 2] >> (i % 2 * 4) & 15];
    gf_reply_bulk(x->reply, (struct gf_bytes){.data = digits, .size = size});
}

static void reply_verdict(struct gf_exec *x, struct gf_user *user, const struct gf_command *row)
{
    struct gf_permit_refusal refusal = {
        .request = gf_permit_request_of(gf_session_of(x)->conn, row, x->args->words + 3,
                                        x->args->count - 3),
        .user = gf_bytes_of(user->name),
    };
    struct gf_buf text = {0};

    gf_rights_prepare(user, x->registry);
    refusal.denial = gf_rights_check(user, &refusal.request);
    if (refusal.denial.reason == GF_DENIED_NOTHING) {
        gf_reply_ok(x->reply);
        return;
    }
    gf_permit_explain(&refusal, &text);
    gf_reply_bulk(x->reply, gf_buf_bytes(&text));
    gf_buf_deinit(&text);
}

/* user command word ... */
static void acl_dryrun(struct gf_exec *x)
{
    struct gf_user *user = gf_users_find(users_of(x), x->args->words[2]);
    const struct gf_bytes *words = &x->args->words[3];
    uint32_t count = x->args->count - 3;
    const struct gf_command *container = NULL;
    const struct gf_command *row;
    char name[64];

    if (!user) {
        gf_reply_error_format(x->reply, GF_MSG_ACL_USER, x->args->words[2], GF_BYTES(""));
        return;
    }
    row = gf_registry_find_words(x->registry, words, count, &container);
    if (!row) {
        gf_reply_error_format(x->reply, GF_MSG_ACL_COMMAND, words[0], GF_BYTES(""));
    } else if (!gf_command_arity_ok(row, count)) {
        size_t size = gf_registry_row_name(x->registry, gf_registry_row_id(x->registry, row), name);

        gf_reply_error_format(x->reply, GF_MSG_WRONG_ARITY,
                              (struct gf_bytes){.data = name, .size = size}, GF_BYTES(""));
    } else {
        reply_verdict(x, user, row);
    }
}

static void reply_commands(struct gf_exec *x, uint32_t category)
{
    struct gf_reply_open list = gf_reply_array_open(x->reply);
    uint64_t count = 0;

    for (uint32_t id = 0; id < gf_registry_rows(x->registry); id++) {
        const struct gf_command *row = gf_registry_row(x->registry, id);

        if ((gf_command_categories(row) & category) == 0)
            continue;
        count++;
        gf_command_reply_name(x, row);
    }
    gf_reply_close(x->reply, list, count);
}

static void acl_cat(struct gf_exec *x)
{
    uint64_t count = 0;

    if (too_many_words(x, 3))
        return;
    if (x->args->count == 3) {
        uint32_t category = gf_category_find(x->args->words[2]);

        if (category == 0)
            gf_reply_error_format(x->reply, GF_MSG_UNKNOWN_CATEGORY, x->args->words[2],
                                  GF_BYTES(""));
        else
            reply_commands(x, category);
        return;
    }
    while (gf_category_name((uint32_t)count) != NULL)
        count++;
    gf_reply_array(x->reply, count);
    for (uint32_t i = 0; i < count; i++)
        gf_reply_bulk_text(x->reply, gf_category_name(i) + 1); /* without its @ */
}

#define ACL_FLAGS (GF_NOSCRIPT | GF_LOADING_OK | GF_STALE_OK)
#define ACL_ADMIN (ACL_FLAGS | GF_ADMIN | GF_HOME)

static const struct gf_history getuser_history[] = {
    {.since = "6.2.0", .what = "Says the patterns of channels."},
    {.since = "7.0.0", .what = "Has selectors; patterns are rules."},
};

static const struct gf_history setuser_history[] = {
    {.since = "6.2.0", .what = "Patterns of channels."},
    {.since = "7.0.0", .what = "Selectors and rights to single keys."},
};

/* clang-format off */
static const struct gf_command subcommands[] = {
    {
        .name = "CAT", .run = acl_cat, .flags = ACL_FLAGS, .arity = -2,
        .since = "6.0.0", .group = "server", .complexity = "O(1)",
        .summary = "The categories of commands, or the commands of one.",
        GF_ARGS({.name = "category", .type = GF_ARG_STRING, .flags = GF_ARG_OPTIONAL}),
    },
    {
        .name = "DELUSER", .run = gf_acl_deluser, .flags = ACL_ADMIN, .traits = GF_CHANGES_USERS,
        .arity = -3,
        .since = "6.0.0", .group = "server", .complexity = "O(N) in the number of names",
        .summary = "Removes users, and closes their connections.",
        GF_ARGS({.name = "username", .type = GF_ARG_STRING, .flags = GF_ARG_MULTIPLE}),
    },
    {
        .name = "DRYRUN", .run = acl_dryrun, .flags = ACL_ADMIN, .arity = -4,
        .since = "7.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Whether a user may run a command, without running it.",
        GF_ARGS({.name = "username", .type = GF_ARG_STRING},
                {.name = "command", .type = GF_ARG_STRING},
                {.name = "arg", .type = GF_ARG_STRING,
                 .flags = GF_ARG_OPTIONAL | GF_ARG_MULTIPLE}),
    },
    {
        .name = "GENPASS", .run = acl_genpass, .flags = ACL_FLAGS | GF_HOME, .arity = -2,
        .since = "6.0.0", .group = "server", .complexity = "O(1)",
        .summary = "A random password of so many bits, 256 if nothing is said.",
        GF_ARGS({.name = "bits", .type = GF_ARG_INTEGER, .flags = GF_ARG_OPTIONAL}),
    },
    {
        .name = "GETUSER", .run = acl_getuser, .flags = ACL_ADMIN, .arity = 3,
        .since = "6.0.0", .group = "server", .complexity = "O(1)",
        .summary = "What a user may do, and the hashes of its passwords.",
        .history = getuser_history, .history_count = GF_COUNT(getuser_history),
        GF_ARGS({.name = "username", .type = GF_ARG_STRING}),
    },
    {
        .name = "LIST", .run = acl_list, .flags = ACL_ADMIN, .arity = 2,
        .since = "6.0.0", .group = "server", .complexity = "O(1)",
        .summary = "The users with their rules.",
    },
    {
        .name = "LOAD", .run = gf_acl_load, .flags = ACL_ADMIN, .traits = GF_CHANGES_USERS,
        .arity = 2,
        .since = "6.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Replaces all users by those of the aclfile.",
    },
    {
        .name = "LOG", .run = gf_acl_log, .flags = ACL_ADMIN, .arity = -2,
        .since = "6.0.0", .group = "server", .complexity = "O(1)",
        .summary = "The latest requests and logins that this node has denied.",
        GF_ARGS({.name = "operation", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "count", .type = GF_ARG_INTEGER},
                         {.name = "reset", .type = GF_ARG_TOKEN, .token = "RESET"})}),
    },
    {
        .name = "SAVE", .run = gf_acl_save, .flags = ACL_ADMIN, .arity = 2,
        .since = "6.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Writes all users to the aclfile.",
    },
    {
        .name = "SETUSER", .run = gf_acl_setuser, .flags = ACL_ADMIN, .traits = GF_CHANGES_USERS,
        .arity = -3,
        .since = "6.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Makes a user, or changes its rules.",
        .history = setuser_history, .history_count = GF_COUNT(setuser_history),
        GF_ARGS({.name = "username", .type = GF_ARG_STRING},
                {.name = "rule", .type = GF_ARG_STRING,
                 .flags = GF_ARG_OPTIONAL | GF_ARG_MULTIPLE}),
    },
    {
        .name = "USERS", .run = acl_users, .flags = ACL_ADMIN, .arity = 2,
        .since = "6.0.0", .group = "server", .complexity = "O(1)",
        .summary = "The names of the users.",
    },
    {
        .name = "WHOAMI", .run = acl_whoami, .flags = ACL_FLAGS | GF_HOME, .arity = 2,
        .since = "6.0.0", .group = "server", .complexity = "O(1)",
        .summary = "The user of this connection.",
    },
    GF_HELP_ROW("6.0.0", "server"),
};

static const struct gf_command commands[] = {
    {
        .name = "ACL", .arity = -2,
        .since = "6.0.0", .group = "server", .complexity = "As the subcommand's.",
        .summary = "Users and categories of commands.",
        .subcommands = subcommands, .subcommands_count = GF_COUNT(subcommands),
    },
};
/* clang-format on */

const struct gf_module gf_acl_module = {
    .abi = GF_MODULE_ABI,
    .name = "acl",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
