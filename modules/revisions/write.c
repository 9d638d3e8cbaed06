/* REV.SET, REV.DEL, REV.LIMIT and REV.BUMP. */
#include "modules/revisions/call.h"
#include "modules/revisions/type.h"

static void set(struct gf_exec *x)
{
    struct gf_rev_call call = gf_rev_call_of(x);
    struct gf_rev_draft draft = {.path = gf_args_next(x->args)};
    uint64_t revision = GF_REV_UNSET;
    const struct gf_rev_entry *old;

    draft.value = gf_args_next(x->args);
    while (gf_rev_option(x->args, "IFREV", 0, &revision) ||
           gf_rev_option(x->args, "LEASE", 1, &draft.lease))
        continue;
    if (!gf_rev_open(&call) || !gf_rev_begin(&call, 0) ||
        (draft.lease != 0 && !gf_rev_live_lease(&call, draft.lease)))
        return;

    draft.handle = gf_rev_find(&call, draft.path);
    old = gf_rev_at(&call, draft.handle);
    draft.is_lock = old && old->is_lock;
    if (revision != GF_REV_UNSET && !gf_rev_matches(old, revision)) {
        gf_reply_null(x->reply);
    } else if (draft.is_lock && old->lease != draft.lease) {
        gf_reply_error_text(x->reply, "LOCKED the path is a lock. Set it with its holder's LEASE, "
                                      "or delete it first");
    } else if (gf_rev_store(&call, &draft)) {
        gf_rev_changed(&call, "rev.set");
        gf_reply_int(x->reply, (int64_t)call.tree->head.revision);
    }
}

static void del(struct gf_exec *x)
{
    struct gf_rev_call call = gf_rev_call_of(x);
    struct gf_bytes path = gf_args_next(x->args);
    bool is_prefix = gf_args_skip_if(x->args, "PREFIX");
    uint64_t count = is_prefix ? UINT64_MAX : 1;
    uint64_t revision = GF_REV_UNSET;
    const struct gf_rev_entry *old;

    if (!is_prefix)
        (void)gf_rev_option(x->args, "IFREV", 0, &revision);
    if (!gf_rev_open(&call) ||
        !gf_rev_begin(&call,
                      is_prefix ? gf_rev_walk_steps(x, gf_rev_under(&call, path), count) : 0))
        return;

    old = gf_rev_at(&call, gf_rev_find(&call, path));
    if (revision != GF_REV_UNSET && !gf_rev_matches(old, revision)) {
        gf_reply_null(x->reply);
        return;
    }
    revision = 0;
    if (call.tree && (old || is_prefix))
        revision =
            gf_rev_tree_delete(call.tree, gf_rev_under(&call, path), count, gf_rev_now(&call));
    if (revision != 0)
        gf_rev_changed(&call, "rev.del");
    gf_reply_int(x->reply, (int64_t)revision);
}

static bool is_too_high(uint64_t limit)
{
    return limit != GF_REV_UNSET && limit > GF_REV_LIMIT_MAX;
}

static void limit(struct gf_exec *x)
{
    struct gf_rev_call call = gf_rev_call_of(x);
    uint64_t size = GF_REV_UNSET;
    uint64_t history = GF_REV_UNSET;

    while (gf_rev_option(x->args, "SIZE", 0, &size) ||
           gf_rev_option(x->args, "HISTORY", 0, &history))
        continue;
    if (!gf_rev_open(&call))
        return;
    if (is_too_high(size) || is_too_high(history)) {
        gf_reply_error_text(x->reply, "ERR a limit may be 134217728 bytes (128 MiB) at most. Use "
                                      "several trees");
        return;
    }
    if (call.tree ? !gf_rev_begin(&call, call.tree->history.count)
                  : !gf_rev_fits(&call, sizeof(*call.tree), 0) || !gf_rev_make(&call))
        return;

    if (size != GF_REV_UNSET)
        call.tree->head.size_limit = size;
    if (history != GF_REV_UNSET)
        call.tree->head.history_limit = history;
    gf_rev_changed(&call, "rev.limit");
    gf_reply_ok(x->reply);
}

/* A replay must reach the same revision, so only the clock decides it. */
static bool bump_all(struct gf_rev_call *call)
{
    struct gf_rev_tree *tree = call->tree;

    if (!gf_rev_begin(call, 0) || !gf_rev_fits(call, 0, 0))
        return false;
    gf_rev_tree_expire(tree, (struct gf_rev_moment){UINT64_MAX, &call->x->pace});
    gf_rev_tree_forget(tree, ++tree->head.revision, &call->x->pace);
    gf_rev_skip(call, (call->x->now_ms + 1) * 1000);
    return true;
}

/* The partition's later trees start above the goal, whoever owns them. A replay has no `did`. */
static bool is_too_far(const struct gf_exec *x, uint64_t goal)
{
    return x->events->did && goal > (x->now_ms + 1) * 1000 && goal > x->strict->highest + 1;
}

/* TO ends no lease, not even one that is due: its end must get a revision behind the gap. */
static void bump(struct gf_exec *x)
{
    struct gf_rev_call call = gf_rev_call_of(x);
    bool has_goal = gf_args_skip_if(x->args, "TO");
    int64_t goal =
        has_goal ? gf_args_next_range(x->args, 0, GF_REV_SKIP_MAX, GF_MSG_NOT_INTEGER) : 0;

    if (!gf_rev_open(&call))
        return;
    if (!call.tree) {
        gf_reply_int(x->reply, 0);
        return;
    }
    if (is_too_far(x, (uint64_t)goal)) {
        gf_reply_error_text(x->reply, "ERR a tree cannot skip beyond the server's time in "
                                      "microseconds. See TIME");
        return;
    }
    if (gf_exec_is_long(x, gf_rev_type.length(call.tree)))
        return;

    if (has_goal) {
        gf_rev_mend(&call);
        gf_rev_skip(&call, (uint64_t)goal);
    } else if (!bump_all(&call)) {
        return;
    }
    gf_rev_changed(&call, "rev.bump");
    gf_reply_int(x->reply, (int64_t)call.tree->head.revision);
}

/* clang-format off */
static const struct gf_command commands[] = {
    {
        .name = "REV.SET", .run = set, .flags = GF_REV_FLAGS | GF_GROWS, .arity = -4,
        GF_REV_ROW, GF_REV_WRITES, .traits = GF_STRICT, .complexity = "O(log N)",
        .summary = "Sets a path of a tree, and answers the new revision.",
        GF_ARGS(GF_REV_KEY_ARG, GF_REV_PATH_ARG, {.name = "value", .type = GF_ARG_STRING},
                GF_REV_OPTION("IFREV", "revision", INTEGER), GF_REV_OPTION("LEASE", "id", INTEGER)),
    },
    {
        .name = "REV.DEL", .run = del, .flags = GF_REV_FLAGS, .arity = -3,
        GF_REV_ROW, GF_REV_WRITES, .traits = GF_STRICT, .complexity = "O(log N) per path",
        .summary = "Deletes paths of a tree in one revision, or releases a lock.",
        GF_ARGS(GF_REV_KEY_ARG, GF_REV_PATH_ARG,
                {.name = "which", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "prefix", .type = GF_ARG_TOKEN, .token = "PREFIX"},
                         {.name = "revision", .type = GF_ARG_INTEGER, .token = "IFREV"})}),
    },
    {
        .name = "REV.LIMIT", .run = limit, .flags = GF_REV_FLAGS, .arity = -2,
        GF_REV_ROW, GF_REV_WRITES, .traits = GF_STRICT,
        .complexity = "O(N), N = changes that leave the history",
        .summary = "Sets how large a tree and its history may grow.",
        GF_ARGS(GF_REV_KEY_ARG, GF_REV_OPTION("SIZE", "size", INTEGER),
                GF_REV_OPTION("HISTORY", "history", INTEGER)),
    },
    {
        .name = "REV.BUMP", .run = bump, .flags = GF_REV_FLAGS | GF_DANGEROUS, .arity = -2,
        GF_REV_ROW, GF_REV_WRITES, .traits = GF_STRICT, .complexity = "O(N log N)",
        .summary = "Raises a tree's revision, and ends its watches; without TO also its leases.",
        GF_ARGS(GF_REV_KEY_ARG, GF_REV_OPTION("TO", "revision", INTEGER)),
    },
};
/* clang-format on */

const struct gf_module gf_revisions_module = {
    .abi = GF_MODULE_ABI,
    .name = "revisions",
    .type = &gf_rev_type,
    .pieces = &gf_rev_pieces,
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
