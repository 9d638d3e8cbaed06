/* MIGRATE: its words and its row. outbound/migration.h does the work. */
#include "core/assert.h"
#include "modules/module.h"
#include "modules/trait.h"
#include "shards/services/outbound/migration.h"

#define KEY_WORD 3
#define FIRST_OPTION 6
#define TIMEOUT_DEFAULT_MS 1000

static void login_read(struct gf_args *args, struct gf_migration_order *order, uint32_t count)
{
    order->login_first = args->index;
    order->login_count = count;
    for (uint32_t i = 0; i < count; i++)
        (void)gf_args_next(args);
}

static struct gf_migration_order options_read(struct gf_args *args)
{
    struct gf_migration_order order = {.keys_first = KEY_WORD, .keys_count = 1};

    args->index = FIRST_OPTION;
    while (gf_args_left(args) > 0 && args->error == GF_MSG_NONE) {
        if (gf_args_skip_if(args, "COPY")) {
            order.keeps = true;
        } else if (gf_args_skip_if(args, "REPLACE")) {
            order.replaces = true;
        } else if (gf_args_skip_if(args, "AUTH")) {
            login_read(args, &order, 1);
        } else if (gf_args_skip_if(args, "AUTH2")) {
            login_read(args, &order, 2);
        } else if (!gf_args_skip_if(args, "KEYS")) {
            gf_args_fail(args, GF_MSG_SYNTAX);
        } else if (args->words[KEY_WORD].size > 0) {
            gf_args_fail(args, GF_MSG_MIGRATE_KEYS);
        } else {
            order.keys_first = args->index;
            order.keys_count = gf_args_left(args);
            break;
        }
    }
    return order;
}

static void migrate(struct gf_exec *x)
{
    struct gf_migration_order order = options_read(x->args);
    int64_t timeout_ms;

    x->args->index = 2;
    order.port = (uint16_t)gf_args_next_range(x->args, 1, UINT16_MAX, GF_MSG_NOT_INTEGER);
    (void)gf_args_next(x->args);
    order.target_db = gf_args_next_i64(x->args);
    timeout_ms = gf_args_next_i64(x->args);
    order.timeout_ms = timeout_ms > 0 ? (uint64_t)timeout_ms : TIMEOUT_DEFAULT_MS;
    if (gf_args_ok(x->args, x->reply))
        gf_migration_run(x, &order);
}

static uint32_t keys_find(const struct gf_bytes *words, uint32_t count, uint32_t *ret_indexes,
                          uint32_t max)
{
    struct gf_migration_order order;
    struct gf_args args;

    if (count < FIRST_OPTION)
        return 0;
    gf_args_init(&args, words, count);
    order = options_read(&args);
    if (args.error == GF_MSG_MIGRATE_KEYS)
        return 0;
    if (order.keys_count == 0) /* as in Redis */
        order = (struct gf_migration_order){.keys_first = KEY_WORD, .keys_count = 1};
    for (uint32_t i = 0; i < order.keys_count && i < max; i++)
        ret_indexes[i] = order.keys_first + i;
    return order.keys_count;
}

#define KEY_FLAGS (GF_KEY_RW | GF_KEY_ACCESS | GF_KEY_DELETE)

/* clang-format off */
static const struct gf_key_spec key_specs[] = {
    {.flags = KEY_FLAGS, .begin_index = KEY_WORD, .step = 1},
    {.flags = KEY_FLAGS | GF_KEY_INCOMPLETE, .begin_keyword = "KEYS", .begin_from = -2, .last = -1,
     .step = 1},
};

static const struct gf_command commands[] = {
    {
        .name = "MIGRATE", .run = migrate, .arity = -FIRST_OPTION,
        .more_flags = GF_REPLACEABLE,
        .flags = GF_WRITE | GF_MOVABLE | GF_DANGEROUS | GF_HOME, .traits = GF_COMPOUND,
        .key_first = KEY_WORD, .key_last = KEY_WORD, .key_step = 1, .key_flags = KEY_FLAGS,
        .find_keys = keys_find, .key_specs = key_specs, .key_specs_count = GF_COUNT(key_specs),
        .since = "2.6.0", .group = "generic", .complexity = "O(N) in the size of the values",
        .summary = "Moves keys to another server.", .tips = "nondeterministic_output",
        GF_ARGS({.name = "host", .type = GF_ARG_STRING},
                {.name = "port", .type = GF_ARG_INTEGER},
                {.name = "key_or_empty_string", .type = GF_ARG_ONEOF,
                 GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                         {.name = "empty_string", .type = GF_ARG_TOKEN, .token = ""})},
                {.name = "destination-db", .type = GF_ARG_INTEGER},
                {.name = "timeout", .type = GF_ARG_INTEGER},
                {.name = "copy", .type = GF_ARG_TOKEN, .token = "COPY", .since = "3.0.0",
                 .flags = GF_ARG_OPTIONAL},
                {.name = "replace", .type = GF_ARG_TOKEN, .token = "REPLACE", .since = "3.0.0",
                 .flags = GF_ARG_OPTIONAL},
                {.name = "authentication", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "password", .type = GF_ARG_STRING, .token = "AUTH",
                          .since = "4.0.7", .flags = GF_ARG_OPTIONAL},
                         {.name = "username_password", .type = GF_ARG_BLOCK, .token = "AUTH2",
                          .since = "6.0.0", .flags = GF_ARG_OPTIONAL,
                          GF_ARGS({.name = "username", .type = GF_ARG_STRING},
                                  {.name = "password", .type = GF_ARG_STRING})})},
                {.name = "key", .type = GF_ARG_KEY, .token = "KEYS", .since = "3.0.6",
                 .flags = GF_ARG_OPTIONAL | GF_ARG_MULTIPLE}),
    },
};
/* clang-format on */

const struct gf_module gf_migrate_module = {
    .abi = GF_MODULE_ABI,
    .name = "migrate",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
