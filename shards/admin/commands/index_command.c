/* The commands that change and list indexes, aliases and synonyms.
 *
 * Each change is an edit of the setting `search-indexes` (shared_state.h).
 */
#include "core/text.h"
#include "modules/index/synonyms.h"
#include "modules/trait.h"
#include "shards/admin/commands/shared_state.h"
#include "shards/base/settings/list_option.h"
#include "shards/execution/clients/permit.h"
#include "shards/execution/dispatch/session.h"
#include "shards/execution/requests/words.h"
#include "shards/execution/run/execute.h"
#include "shards/services/indexes/edit.h"
#include "shards/services/indexes/indexes.h"
#include "shards/services/search/origin.h"
#include "shards/storage/log/upkeep.h"
#include "shards/worker.h"

struct indexes_change {
    struct gf_shared_edit shared;              /* first */
    void (*run)(struct gf_indexes_edit *edit); /* NULL: `task` makes the edit */
    struct gf_indexes_edit edit;
    struct gf_link link; /* gf_indexes.edits, of the keeper */
    struct gf_task task;
    struct gf_rope *base; /* the setting when `task` began; held while that runs */
};

/* ---- on the keeper --------------------------------------------------------------------------- */

static bool change_decide(struct gf_worker *keeper, struct gf_shared_edit *shared)
{
    struct indexes_change *it = gf_container(shared, struct indexes_change, shared);

    if (gf_worker_follows(keeper))
        gf_indexes_edit_fail(&it->edit, "ERR only the leader can change the cluster's indexes");
    else if (it->run)
        it->run(&it->edit);
    if (!it->edit.error[0])
        gf_shared_propose_list(shared, "search-indexes", it->edit.setting);
    return true; /* "already exists" is a promise, too */
}

static void synonyms_add(struct gf_task *task)
{
    struct indexes_change *it = gf_container(task, struct indexes_change, task);

    it->base = gf_rope_acquire(gf_settings_indexes(&task->worker->settings));
    gf_indexes_edit_add_synonyms(&it->edit, &task->pace);
}

/* Edits take turns, so that none makes another begin again. */
static void changes_advance(struct gf_worker *keeper)
{
    for (struct gf_link *link; (link = gf_list_peek_front(&keeper->indexes->edits));) {
        struct indexes_change *it = gf_container(link, struct indexes_change, link);

        if (!it->run) {
            gf_task_start(keeper, &it->task);
            return;
        }
        gf_list_remove(link);
        gf_shared_edit_decide(keeper, &it->shared);
    }
}

/* The map or another leader may have brought a new setting during a pause. */
static void synonyms_add_done(struct gf_task *task)
{
    struct indexes_change *it = gf_container(task, struct indexes_change, task);
    struct gf_worker *keeper = task->worker;
    bool is_stale = it->base && it->base != gf_settings_indexes(&keeper->settings);

    if (!it->base)
        gf_indexes_edit_fail(&it->edit, "OOM no memory for the change");
    gf_rope_release(it->base);
    it->base = NULL;
    if (is_stale) {
        gf_indexes_edit_reset(&it->edit);
    } else {
        gf_list_remove(&it->link);
        gf_shared_edit_decide(keeper, &it->shared);
    }
    changes_advance(keeper);
}

static void change_prepare(struct gf_worker *keeper, struct gf_shared_edit *shared)
{
    struct indexes_change *it = gf_container(shared, struct indexes_change, shared);
    bool is_first = gf_list_empty(&keeper->indexes->edits);

    it->edit.worker = keeper;
    it->task = (struct gf_task){.main = synonyms_add, .done = synonyms_add_done};
    gf_list_push_back(&keeper->indexes->edits, &it->link);
    if (is_first)
        changes_advance(keeper);
}

/* ---- at home --------------------------------------------------------------------------------- */

static void denial_log(const struct gf_indexes_edit *edit, struct gf_conn *conn)
{
    if (edit->is_denied && gf_conn_is_open(conn))
        gf_permit_log(&(struct gf_permit_refusal){
            .denial = {.reason = GF_DENIED_KEY, .word = 1},
            .request =
                gf_permit_request_of(conn, edit->command, edit->words - 1, edit->words_count + 1),
            .user = gf_bytes_of(gf_permit_user_name(conn)),
            .conn = conn,
        });
}

static void edit_refuse(const struct gf_indexes_edit *edit, struct gf_conn *conn,
                        struct gf_reply *reply)
{
    denial_log(edit, conn);
    gf_reply_error_text(reply, edit->error);
}

static void change_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    const struct indexes_change *it = gf_container(fanout, struct indexes_change, shared.fanout);

    if (it->edit.error[0])
        edit_refuse(&it->edit, fanout->conn, reply);
    else
        gf_reply_ok(reply);
}

static void change_deinit(struct gf_fanout_command *fanout)
{
    struct indexes_change *it = gf_container(fanout, struct indexes_change, shared.fanout);

    gf_indexes_edit_reset(&it->edit);
    gf_shared_edit_deinit(&it->shared);
}

static const struct gf_shared_edit_kind change_kind = {
    .fanout = {.size = sizeof(struct indexes_change),
               .answer = change_answer,
               .deinit = change_deinit},
    .prepare = change_prepare,
    .decide = change_decide,
    .apply_settings = gf_indexes_apply_settings,
};

static struct gf_indexes_edit edit_of(struct gf_exec *x, const struct gf_bytes *words)
{
    return (struct gf_indexes_edit){
        .worker = gf_session_of(x)->worker,
        .user = gf_session_of(x)->conn->session.user,
        .command = x->command,
        .words = words + 1,
        .words_count = x->args->count - 1,
    };
}

static void change_start(struct gf_exec *x, void (*run)(struct gf_indexes_edit *edit))
{
    struct gf_worker *worker = gf_session_of(x)->worker;
    struct gf_shared_edit *shared;
    struct indexes_change *it;

    if (x->args->count > GF_SCHEMA_WORDS_MAX ||
        gf_words_size(x->args->words, x->args->count) > GF_SCHEMA_SIZE_MAX) {
        gf_reply_error_text(x->reply, "ERR a definition has at most 16384 words, and 256 KB");
        return;
    }
    if ((x->command->flags & GF_GROWS) && !gf_worker_has_room(worker, 0)) {
        gf_reply_error(x->reply, GF_MSG_OOM);
        return;
    }
    if (!(shared = gf_shared_edit_create(x, &change_kind)))
        return;
    it = gf_container(shared, struct indexes_change, shared);
    it->run = run;
    it->edit = edit_of(x, shared->fanout.words);
    gf_shared_edit_start(shared);
}

/* ---- the commands ---------------------------------------------------------------------------- */

static void ft_create(struct gf_exec *x)
{
    if (x->db == 0)
        change_start(x, gf_indexes_edit_create);
    else
        gf_reply_error_text(x->reply, "Cannot create index on db != 0");
}

static void ft_alter(struct gf_exec *x)
{
    change_start(x, gf_indexes_edit_alter);
}

/* No document is deleted for a user who could not drop the index afterwards. */
static void documents_drop(struct gf_exec *x)
{
    struct gf_indexes_edit edit = edit_of(x, x->args->words);

    if (gf_indexes_edit_permit(&edit, edit.words[0]))
        edit.worker->indexes->drop_documents(x);
    else
        edit_refuse(&edit, gf_session_of(x)->conn, x->reply);
}

/* redis-py sends an empty word in the place of the option. */
static void drop(struct gf_exec *x, const char *option, bool option_deletes)
{
    bool has_option = x->args->count > 2 && x->args->words[2].size > 0;

    if (x->args->count > 3 || (has_option && !gf_bytes_is(x->args->words[2], option)))
        gf_reply_error_text(x->reply, "Unknown argument");
    else if (has_option == option_deletes)
        documents_drop(x);
    else
        change_start(x, gf_indexes_edit_drop);
}

static void ft_dropindex(struct gf_exec *x)
{
    drop(x, "DD", true);
}

static void ft_drop(struct gf_exec *x)
{
    drop(x, "KEEPDOCS", false);
}

static void ft_dropall(struct gf_exec *x)
{
    change_start(x, gf_indexes_edit_drop_all);
}

static void ft_aliasadd(struct gf_exec *x)
{
    change_start(x, gf_indexes_edit_add_alias);
}

static void ft_aliasupdate(struct gf_exec *x)
{
    change_start(x, gf_indexes_edit_update_alias);
}

static void ft_aliasdel(struct gf_exec *x)
{
    change_start(x, gf_indexes_edit_remove_alias);
}

static void ft_synupdate(struct gf_exec *x)
{
    change_start(x, NULL);
}

/* On the fiber of a query. The list is held, since its index may go during a pause. */
static void synonyms_dump(struct gf_origin *origin)
{
    struct gf_indexes_edit edit = {.worker = origin->conn->worker,
                                   .user = origin->order.user,
                                   .command = origin->order.command,
                                   .words = origin->order.words + 1,
                                   .words_count = 1};
    const struct gf_schema *schema;
    struct gf_synonyms *synonyms;

    if (!gf_indexes_edit_permit_reading(&edit)) {
        denial_log(&edit, origin->conn);
        gf_runner_fail(&origin->runner, edit.error);
        return;
    }
    schema = gf_schema_acquire(gf_indexes_find(edit.worker, edit.words[0])->schema);
    synonyms = gf_indexes_read_synonyms(edit.worker, schema->name, origin->runner.work.budget.pace);
    gf_schema_release(schema);
    gf_synonyms_dump(synonyms, &origin->reply, origin->runner.work.budget.pace);
    gf_synonyms_release(synonyms);
}

static void ft_syndump(struct gf_exec *x)
{
    (void)gf_origin_start(x, synonyms_dump);
}

/* Returns how many there are. `reply` may be NULL. */
static uint64_t names_list(const struct gf_list *instances, struct gf_reply *reply)
{
    uint64_t count = 0;

    for (struct gf_link *link = gf_list_peek_front(instances); link;
         link = gf_list_next(instances, link)) {
        const struct gf_instance *instance = gf_container(link, struct gf_instance, link);

        count += !instance->is_dropped;
        if (reply && !instance->is_dropped)
            gf_reply_bulk(reply, instance->schema->name);
    }
    return count;
}

static void ft_list(struct gf_exec *x)
{
    const struct gf_list *instances = &gf_session_of(x)->worker->indexes->instances;

    gf_reply_set(x->reply, names_list(instances, NULL));
    (void)names_list(instances, x->reply);
}

/* clang-format off */
#define EDIT_FLAGS (GF_HOME | GF_WRITE | GF_NOSCRIPT)
#define WORD(text) {.name = (text), .type = GF_ARG_STRING}
#define OPTION(text, word) \
    {.name = (text), .type = GF_ARG_TOKEN, .token = (word), .flags = GF_ARG_OPTIONAL}
#define FIELDS(word) \
    {.name = "fields", .type = GF_ARG_BLOCK, .token = (word), .flags = GF_ARG_MULTIPLE, \
     GF_ARGS(WORD("field"), WORD("type"), \
             {.name = "option", .type = GF_ARG_STRING, .flags = GF_ARG_OPTIONAL | GF_ARG_MULTIPLE})}

static const struct gf_command commands[] = {
    {
        .name = "FT.CREATE", .run = ft_create, .flags = EDIT_FLAGS | GF_GROWS, .arity = -5,
        .traits = GF_MAKES_INDEX,
        .since = "8.0.0", .group = "search", .complexity = "O(N) in the background, N = keys",
        .summary = "Defines an index over hashes or JSON documents.",
        GF_ARGS(WORD("index"),
                {.name = "type", .type = GF_ARG_STRING, .token = "ON", .flags = GF_ARG_OPTIONAL},
                {.name = "prefixes", .type = GF_ARG_BLOCK, .token = "PREFIX",
                 .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "count", .type = GF_ARG_INTEGER},
                         {.name = "prefix", .type = GF_ARG_STRING, .flags = GF_ARG_MULTIPLE})},
                FIELDS("SCHEMA")),
    },
    {
        .name = "FT.ALTER", .run = ft_alter, .flags = EDIT_FLAGS | GF_GROWS, .arity = -6,
        .since = "8.0.0", .group = "search", .complexity = "O(N) in the background, N = keys",
        .summary = "Adds fields to an index, and builds it anew.",
        GF_ARGS(WORD("index"), {.name = "schema", .type = GF_ARG_TOKEN, .token = "SCHEMA"},
                FIELDS("ADD")),
    },
    {
        .name = "FT.DROPINDEX", .run = ft_dropindex, .flags = EDIT_FLAGS | GF_DANGEROUS,
        .arity = -2, .since = "8.0.0", .group = "search", .complexity = "O(N), N = documents",
        .summary = "Removes an index and its aliases; with DD, its documents too.",
        GF_ARGS(WORD("index"), OPTION("dd", "DD")),
    },
    {
        .name = "FT.DROP", .run = ft_drop, .flags = EDIT_FLAGS | GF_DANGEROUS, .arity = -2,
        .since = "8.0.0", .group = "search", .complexity = "O(N), N = documents",
        .summary = "Removes an index; without KEEPDOCS, its documents too.",
        .deprecated_since = "8.0.0", .replaced_by = "`FT.DROPINDEX`",
        GF_ARGS(WORD("index"), OPTION("keepdocs", "KEEPDOCS")),
    },
    {
        .name = "FT._DROPALL", .run = ft_dropall, .flags = EDIT_FLAGS | GF_DANGEROUS, .arity = 1,
        .since = "8.0.0", .group = "search", .complexity = "O(N), N = indexes",
        .summary = "Removes all indexes and aliases, as FLUSHALL does, but keeps the documents.",
    },
    {
        .name = "FT.ALIASADD", .run = ft_aliasadd, .flags = EDIT_FLAGS, .arity = 3,
        .since = "8.0.0", .group = "search", .complexity = "O(1)",
        .summary = "Gives an index a further name.",
        GF_ARGS(WORD("alias"), WORD("index")),
    },
    {
        .name = "FT.ALIASUPDATE", .run = ft_aliasupdate, .flags = EDIT_FLAGS, .arity = 3,
        .since = "8.0.0", .group = "search", .complexity = "O(1)",
        .summary = "Gives an index a further name, which another index may have had.",
        GF_ARGS(WORD("alias"), WORD("index")),
    },
    {
        .name = "FT.ALIASDEL", .run = ft_aliasdel, .flags = EDIT_FLAGS, .arity = 2,
        .since = "8.0.0", .group = "search", .complexity = "O(1)",
        .summary = "Removes an alias.",
        GF_ARGS(WORD("alias")),
    },
    {
        .name = "FT.SYNUPDATE", .run = ft_synupdate, .flags = EDIT_FLAGS | GF_GROWS, .arity = -4,
        .since = "8.0.0", .group = "search", .complexity = "O(N), N = synonyms",
        .summary = "Adds terms to a group of synonyms.",
        GF_ARGS(WORD("index"), WORD("group"), OPTION("skipinitialscan", "SKIPINITIALSCAN"),
                {.name = "term", .type = GF_ARG_STRING, .flags = GF_ARG_MULTIPLE}),
    },
    {
        .name = "FT.SYNDUMP", .run = ft_syndump, .flags = GF_HOME | GF_READ | GF_NOSCRIPT,
        .traits = GF_SEARCHES,
        .arity = 2, .since = "8.0.0", .group = "search", .complexity = "O(N), N = synonyms",
        .summary = "The synonyms of an index, each with its groups.",
        GF_ARGS(WORD("index")),
    },
    {
        .name = "FT._LIST", .run = ft_list, .flags = GF_HOME | GF_READ | GF_NOSCRIPT, .arity = 1,
        .since = "8.0.0", .group = "search", .complexity = "O(N), N = indexes",
        .summary = "The names of all indexes.",
    },
};
/* clang-format on */

const struct gf_module gf_index_module = {
    .abi = GF_MODULE_ABI,
    .name = "indexes",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
