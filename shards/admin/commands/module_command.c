/* MODULE LIST, LOAD, UNLOAD: data types and commands from outside the tree.
 *
 * LOAD opens the shared object on the home core, and builds a new set of modules. Then every core
 * switches to that set. A core that has not switched yet can already run the new commands, because
 * a request carries its row and all cores share one table of types.
 *
 * UNLOAD first has every core search all its keys for values of the module's type. If there are
 * none, the module's commands are removed. Its code stays in memory for requests that are under
 * way. A value that was created between the two steps remains, and generic commands can read and
 * delete it.
 *
 * Only one LOAD or UNLOAD runs at a time. A second one is refused.
 */
#include "shards/admin/commands/module_command.h"

#include <stdio.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "core/error.h"
#include "core/log.h"
#include "modules/command/command.h"
#include "modules/keyspace/keyspace.h"
#include "modules/keyspace/object.h"
#include "modules/keyspace/stub.h"
#include "modules/module.h"
#include "shards/admin/commands/reply_field.h"
#include "shards/base/partitions/partition.h"
#include "shards/base/partitions/plugin.h"
#include "shards/execution/clients/auth.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/server.h"
#include "shards/worker.h"

#define WHY_SIZE 512
#define PATH_SIZE_MAX 4096
#define ROUNDS_MAX 100u /* until an UNLOAD gives up: a long command has its keys */

static const char busy[] = "the server is busy, try again";

/* A change of what is loaded. */
struct module_fanout {
    struct gf_fanout_command fanout; /* first */
    struct gf_server *server;
    const struct gf_module *unloaded; /* NULL: something is loaded */
    uint32_t rounds;                  /* UNLOAD: in which values were counted ... */
    bool counted;                     /* ... and that is over */
    enum gf_message_id error;         /* GF_MSG_NONE so far */
    const char *why;
};

/* What a core answers while an UNLOAD counts. */
struct module_slot {
    uint64_t values; /* of the module's type */
    bool busy;       /* a partition is at another core */
};

struct values_count {
    uint8_t type;
    uint64_t count;
};

static void values_visit(void *context, struct gf_object *object)
{
    struct values_count *count = context;

    count->count += gf_object_type(object) == count->type;
}

static uint64_t values_of_type(struct gf_keyspace *keyspace, uint8_t type)
{
    struct values_count count = {.type = type};
    uint64_t cursor = 0;

    do {
        /* At time 0: what has expired and is still there counts as well. */
        cursor = gf_keyspace_scan_keys(keyspace, cursor, UINT32_MAX, 0, values_visit, &count);
    } while (cursor != 0);
    return count.count;
}

static void count_on_core(struct gf_worker *worker, struct module_slot *slot, uint8_t type)
{
    *slot = (struct module_slot){0};
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        const struct gf_partition *partition = worker->partitions[worker->owned[i]];

        if (!gf_locks_free(&worker->locks, worker->owned[i])) {
            slot->busy = true;
            continue;
        }
        for (uint32_t db = 0; db < partition->databases_count; db++) {
            if (partition->databases[db] != NULL)
                slot->values += values_of_type(partition->databases[db], type);
        }
    }
}

static void module_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    struct module_fanout *change = gf_container(fanout, struct module_fanout, fanout);

    if (change->unloaded != NULL && !change->counted) {
        if (change->unloaded->type != NULL)
            count_on_core(worker, gf_fanout_command_slot(fanout, worker->core->id),
                          change->unloaded->type->id);
        return;
    }
    if (change->error == GF_MSG_NONE)
        worker->plugins = change->server->plugins_newest;
}

/* Why the module cannot go; NULL: nothing is in the way. */
static const char *hindrance(const struct gf_fanout_command *fanout)
{
    const char *why = NULL;

    for (uint32_t core = 0; core < fanout->cores_count; core++) {
        const struct module_slot *slot = gf_fanout_command_slot(fanout, core);

        if (slot->values > 0)
            return "there are values of its type";
        if (slot->busy)
            why = busy;
    }
    return why;
}

/* After a round of an UNLOAD: is there another one? Commands that were answered may keep their keys
 * until the disk has them, which each round waits for. */
static bool module_again(struct gf_fanout_command *fanout)
{
    struct module_fanout *change = gf_container(fanout, struct module_fanout, fanout);
    struct gf_plugin_set **newest = &change->server->plugins_newest;
    int index;

    if (change->unloaded == NULL || change->counted)
        return false;
    change->why = hindrance(fanout);
    if (change->why == busy && ++change->rounds < ROUNDS_MAX)
        return true;
    change->counted = true;
    if (change->why != NULL) {
        change->error = GF_MSG_MODULE_UNLOAD;
        return false;
    }
    index = gf_plugin_set_find(*newest, gf_bytes_of(change->unloaded->name));
    GF_ASSERT(index >= 0); /* nobody else changes what is loaded */
    gf_plugin_set_remove(newest, (uint32_t)index);
    return true;
}

static void module_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    const struct module_fanout *change = gf_container(fanout, struct module_fanout, fanout);

    if (change->error == GF_MSG_NONE)
        gf_reply_ok(reply);
    else
        gf_reply_error_explain(reply, change->error, change->why, "");
}

static void module_deinit(struct gf_fanout_command *fanout)
{
    struct module_fanout *change = gf_container(fanout, struct module_fanout, fanout);

    atomic_store(&change->server->plugins_busy, 0);
}

static const struct gf_fanout_command_kind module_kind = {
    .size = sizeof(struct module_fanout),
    .slot_size = sizeof(struct module_slot),
    .settled = true,
    .on_core = module_on_core,
    .again = module_again,
    .answer = module_answer,
    .deinit = module_deinit,
};

/* May this client change what is loaded, and is nobody else about to? Otherwise it is told. */
static bool change_begin(struct gf_exec *x, enum gf_message_id error)
{
    struct gf_conn *conn = gf_session_of(x)->conn;
    struct gf_server *server = conn->worker->server;
    uint32_t idle = 0;

    if (!gf_auth_allows(conn, conn->worker->settings.enable_module_command)) {
        gf_reply_error(x->reply, GF_MSG_MODULE_NOT_ALLOWED);
        return false;
    }
    if (conn->worker->layout.has_peers) {
        gf_reply_error_explain(
            x->reply, error, "all nodes of a cluster need the same modules; use --load-module", "");
        return false;
    }
    if (atomic_compare_exchange_strong(&server->plugins_busy, &idle, 1))
        return true;
    gf_reply_error_explain(x->reply, error, "another module is being loaded or unloaded", "");
    return false;
}

static void change_start(struct gf_exec *x, const struct gf_module *unloaded)
{
    struct gf_fanout_command *fanout = gf_fanout_command_create(x, &module_kind);
    struct module_fanout *change = gf_container(fanout, struct module_fanout, fanout);

    change->server = fanout->worker->server;
    change->unloaded = unloaded;
    gf_fanout_command_start(fanout);
}

/* Opens and adds; false when that failed, for the reason given. */
static bool load(struct gf_server *server, const char *path, char *ret_why, size_t why_size)
{
    const struct gf_module *module;

    if (server->open_module == NULL) {
        snprintf(ret_why, why_size, "this server does not load modules");
        return false;
    }
    if (server->open_module(path, &module, ret_why, why_size) != GF_OK)
        return false;
    if (gf_module_observer(module)) {
        snprintf(ret_why, why_size, "a module with an observer must be named in --load-module");
        return false;
    }
    return gf_plugin_set_add(&server->plugins_newest, module, path, ret_why, why_size) == GF_OK;
}

static void module_load_with(struct gf_exec *x, bool has_arguments)
{
    struct gf_server *server = gf_session_of(x)->worker->server;
    char path[PATH_SIZE_MAX + 1];
    char why[WHY_SIZE];

    x->args->index = 2;

    struct gf_bytes word = gf_args_next(x->args);

    if (!change_begin(x, GF_MSG_MODULE_LOAD))
        return;
    if (has_arguments) {
        snprintf(why, sizeof(why), "modules take no arguments here");
    } else if (word.size > PATH_SIZE_MAX || memchr(word.data, '\0', word.size) != NULL) {
        snprintf(why, sizeof(why), "this is no path");
    } else {
        memcpy(path, word.data, word.size);
        path[word.size] = '\0';
        if (load(server, path, why, sizeof(why))) {
            gf_log_line(GF_LOG_NOTICE, "module %s is loaded", path);
            change_start(x, NULL);
            return;
        }
    }
    atomic_store(&server->plugins_busy, 0);
    gf_reply_error_explain(x->reply, GF_MSG_MODULE_LOAD, why, "");
}

/* Modules have neither settings nor arguments, so only an empty ARGS can follow the path. */
static void module_load_extended(struct gf_exec *x)
{
    module_load_with(x, x->args->count > 4 ||
                            (x->args->count == 4 && !gf_bytes_is(x->args->words[3], "ARGS")));
}

static void module_load(struct gf_exec *x)
{
    module_load_with(x, x->args->count > 3);
}

static void module_unload(struct gf_exec *x)
{
    struct gf_server *server = gf_session_of(x)->worker->server;
    int index;

    if (!change_begin(x, GF_MSG_MODULE_UNLOAD))
        return;
    index = gf_plugin_set_find(server->plugins_newest, x->args->words[2]);
    if (index >= 0) {
        change_start(x, server->plugins_newest->plugins[index].module);
        return;
    }
    atomic_store(&server->plugins_busy, 0);
    gf_reply_error_explain(x->reply, GF_MSG_MODULE_UNLOAD, "no such module with that name", "");
}

/* Clients choose their syntax by these versions. They are those that came with Redis 7.4, which
 * INFO reports. */
static const struct gf_listed_module built_in[] = {
    {.name = "search", .version = 21005, .path = ""},
    {.name = "ReJSON", .version = 20803, .path = ""},
    {.name = "bf", .version = 20802, .path = ""},
    {.name = "timeseries", .version = 11202, .path = ""},
};

bool gf_modules_next(const struct gf_plugin_set *set, uint32_t *cursor,
                     struct gf_listed_module *ret_module)
{
    if (*cursor < set->count) {
        *ret_module = (struct gf_listed_module){.name = set->plugins[*cursor].module->name,
                                                .version = 1,
                                                .path = set->plugins[*cursor].path};
        ++*cursor;
        return true;
    }
    while (*cursor < set->count + GF_COUNT(built_in)) {
        *ret_module = built_in[(*cursor)++ - set->count];
        if (gf_plugin_set_find(set, gf_bytes_of(ret_module->name)) < 0)
            return true;
    }
    return false;
}

void gf_modules_reply(struct gf_exec *x)
{
    const struct gf_plugin_set *set = gf_session_of(x)->worker->plugins;
    struct gf_listed_module module;
    uint32_t count = 0;

    for (uint32_t cursor = 0; gf_modules_next(set, &cursor, &module);)
        count++;
    gf_reply_array(x->reply, count);
    for (uint32_t cursor = 0; gf_modules_next(set, &cursor, &module);) {
        gf_reply_map(x->reply, 4);
        gf_reply_field_text(x->reply, "name", module.name);
        gf_reply_field_int(x->reply, "ver", module.version);
        gf_reply_field_text(x->reply, "path", module.path);
        gf_reply_bulk_text(x->reply, "args");
        gf_reply_array(x->reply, 0);
    }
}

#define MODULE_CHANGE (GF_ADMIN | GF_NOSCRIPT | GF_NO_ASYNC_LOADING | GF_HOME | GF_NO_MULTI)

/* clang-format off */
static const struct gf_command subcommands[] = {
    {
        .name = "LIST", .run = gf_modules_reply, .arity = 2,
        .flags = GF_ADMIN | GF_NOSCRIPT | GF_HOME,
        .since = "4.0.0", .group = "server", .complexity = "O(N), N = modules that were loaded",
        .summary = "The modules that were loaded, and the built-in ones that clients look for.",
        .tips = "nondeterministic_output_order",
    },
    {
        .name = "LOAD", .run = module_load, .arity = -3, .flags = MODULE_CHANGE,
        .since = "4.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Loads a module, where enable-module-command allows it.",
        GF_ARGS({.name = "path", .type = GF_ARG_STRING},
                {.name = "arg", .type = GF_ARG_STRING,
                 .flags = GF_ARG_OPTIONAL | GF_ARG_MULTIPLE}),
    },
    {
        .name = "LOADEX", .run = module_load_extended, .arity = -3, .flags = MODULE_CHANGE,
        .since = "7.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Loads a module as LOAD does. Settings and arguments are refused.",
        GF_ARGS({.name = "path", .type = GF_ARG_STRING},
                {.name = "configs", .type = GF_ARG_BLOCK, .token = "CONFIG",
                 .flags = GF_ARG_OPTIONAL | GF_ARG_MULTIPLE | GF_ARG_MULTIPLE_TOKEN,
                 GF_ARGS({.name = "name", .type = GF_ARG_STRING},
                         {.name = "value", .type = GF_ARG_STRING})},
                {.name = "args", .type = GF_ARG_STRING, .token = "ARGS",
                 .flags = GF_ARG_OPTIONAL | GF_ARG_MULTIPLE}),
    },
    {
        .name = "UNLOAD", .run = module_unload, .arity = 3, .flags = MODULE_CHANGE,
        .since = "4.0.0", .group = "server", .complexity = "O(N), N = keys, which are looked at",
        .summary = "Takes a module away, unless there are values of its type.",
        GF_ARGS({.name = "name", .type = GF_ARG_STRING}),
    },
    GF_HELP_ROW("5.0.0", "server"),
};

static const struct gf_command commands[] = {
    {
        .name = "MODULE", .arity = -2,
        .since = "4.0.0", .group = "server", .complexity = "As the subcommand's.",
        .summary = "Data types and commands from outside the server.",
        .subcommands = subcommands, .subcommands_count = GF_COUNT(subcommands),
    },
};
/* clang-format on */

const struct gf_module gf_plugin_module = {
    .abi = GF_MODULE_ABI,
    .name = "module",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
