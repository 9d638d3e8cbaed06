/* REV.INFO: a tree's figures, leases and locks. */
#include "modules/revisions/call.h"

static void figures_reply(struct gf_exec *x, const struct gf_rev_tree *tree)
{
    const struct {
        const char *name;
        uint64_t value;
    } figures[] = {
        {"revision", tree->head.revision},
        {"oldest", tree->head.oldest},
        {"paths", gf_rev_paths_count(&tree->paths, GF_REV_ALL)},
        {"leases", tree->leases.count},
        {"locks", gf_rev_paths_count(&tree->paths, GF_REV_LOCKS)},
        {"waiters", tree->queues.count},
        {"size", tree->size},
        {"size-limit", tree->head.size_limit},
        {"history", tree->history_size},
        {"history-limit", tree->head.history_limit},
    };

    gf_reply_map(x->reply, GF_COUNT(figures));
    for (size_t i = 0; i < GF_COUNT(figures); i++) {
        gf_reply_bulk_text(x->reply, figures[i].name);
        gf_reply_int(x->reply, (int64_t)figures[i].value);
    }
}

/* How many records have a key that begins with `major`. */
static uint64_t records_count(struct gf_exec *x, const struct gf_id_tree *records, uint64_t major)
{
    struct gf_id_cursor cursor = gf_id_tree_seek(records, (struct gf_id){major, 0});
    const struct gf_id *key;
    uint64_t count = 0;

    for (; (key = gf_id_cursor_at(records, cursor)) && key->ms == major; count++) {
        gf_id_cursor_next(&cursor);
        gf_exec_pause(x, 1);
    }
    return count;
}

static void leases_reply(struct gf_exec *x, const struct gf_rev_tree *tree, uint64_t count_max)
{
    struct gf_id_cursor cursor = gf_id_tree_seek(&tree->leases, GF_ID_MIN);
    uint64_t count = tree->leases.count < count_max ? tree->leases.count : count_max;

    for (gf_reply_array(x->reply, count); count > 0; count--, gf_id_cursor_next(&cursor)) {
        const struct gf_rev_lease *lease = gf_id_cursor_at(&tree->leases, cursor);
        uint64_t listed_count = gf_rev_paths_count(&tree->paths, lease->id);

        gf_reply_array(x->reply, 4);
        gf_reply_int(x->reply, (int64_t)lease->id);
        gf_reply_int(x->reply, (int64_t)lease->granted_ms);
        gf_reply_int(x->reply, (int64_t)(lease->deadline_ms - x->now_ms));
        gf_reply_int(x->reply, (int64_t)(listed_count - records_count(x, &tree->waits, lease->id)));
        gf_exec_pause(x, GF_REV_CHANGE_STEPS);
    }
}

static void locks_reply(struct gf_exec *x, const struct gf_rev_tree *tree, uint64_t count_max)
{
    struct gf_rev_walk walk = gf_rev_walk_of(&tree->paths, GF_REV_LOCKS, GF_BYTES(""));
    uint64_t locks_count = gf_rev_paths_count(&tree->paths, GF_REV_LOCKS);
    uint64_t count = locks_count < count_max ? locks_count : count_max;

    for (gf_reply_array(x->reply, count); count > 0; count--) {
        const struct gf_rev_entry *lock = gf_rev_walk_next(&walk);
        struct gf_id_cursor queue = gf_id_tree_seek(&tree->queues, (struct gf_id){walk.handle, 0});
        const struct gf_rev_entry *waiter;

        gf_reply_array(x->reply, 5);
        gf_reply_bulk(x->reply, gf_rev_path(lock));
        gf_reply_bulk(x->reply, gf_rev_value(lock));
        gf_reply_int(x->reply, (int64_t)lock->created);
        gf_reply_int(x->reply, (int64_t)lock->lease);
        gf_reply_array(x->reply, records_count(x, &tree->queues, walk.handle));
        while ((waiter = gf_rev_record_next(&tree->queues, &queue, walk.handle))) {
            gf_reply_int(x->reply, (int64_t)waiter->lease);
            gf_exec_pause(x, 1);
        }
        gf_exec_pause(x, gf_rev_entry_steps(lock));
    }
}

static void info(struct gf_exec *x)
{
    struct gf_rev_call call = gf_rev_call_of(x);
    bool lists_leases = gf_args_skip_if(x->args, "LEASES");
    bool lists = lists_leases || gf_args_skip_if(x->args, "LOCKS");
    uint64_t count = GF_REV_UNSET;

    if (lists)
        (void)gf_rev_option(x->args, "COUNT", 1, &count);
    if (!gf_rev_open(&call) ||
        !gf_rev_begin(&call, lists && call.tree ? call.tree->size / GF_REV_LEASE_SIZE : 0))
        return;

    if (call.tree && lists)
        (lists_leases ? leases_reply : locks_reply)(x, call.tree, count);
    else if (call.tree)
        figures_reply(x, call.tree);
    else if (lists)
        gf_reply_array(x->reply, 0);
    else
        gf_reply_null(x->reply);
}

/* clang-format off */
static const struct gf_command commands[] = {
    {
        .name = "REV.INFO", .run = info, .flags = GF_REV_FLAGS, .arity = -2,
        GF_REV_ROW, GF_REV_READS, .traits = GF_STRICT,
        .complexity = "O(log N); in a list, per lease or lock",
        .summary = "The figures of a tree, its leases, or its locks with holders and waiters.",
        GF_ARGS(GF_REV_KEY_ARG,
                {.name = "list", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "leases", .type = GF_ARG_TOKEN, .token = "LEASES"},
                         {.name = "locks", .type = GF_ARG_TOKEN, .token = "LOCKS"})},
                GF_REV_OPTION("COUNT", "count", INTEGER)),
    },
};
/* clang-format on */

const struct gf_module gf_revisions_inspect_module = {
    .abi = GF_MODULE_ABI,
    .name = "revisions_inspect",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
