/* REV.GET and REV.WATCH: the paths as they are, and their changes. */
#include "modules/revisions/call.h"
#include "modules/revisions/wake.h"

#define READ_AGAIN ". Read the paths again with REV.GET, and watch after the revision of its reply"

static void entry_reply(struct gf_exec *x, const struct gf_rev_entry *entry)
{
    gf_reply_array(x->reply, 5);
    gf_reply_bulk(x->reply, gf_rev_path(entry));
    if (entry->created != 0)
        gf_reply_bulk(x->reply, gf_rev_value(entry));
    else
        gf_reply_null(x->reply);
    gf_reply_int(x->reply, (int64_t)entry->revision);
    gf_reply_int(x->reply, (int64_t)entry->created);
    gf_reply_int(x->reply, (int64_t)entry->lease);
    gf_exec_pause(x, gf_rev_entry_steps(entry));
}

/* ---- REV.GET --------------------------------------------------------------------------------- */

struct range {
    struct gf_bytes path;
    struct gf_bytes after; /* without data: from the first path */
    uint64_t count;
    bool is_prefix;
};

static struct range range_read(struct gf_args *args)
{
    struct range range = {.path = gf_args_next(args), .count = GF_REV_UNSET};

    for (;;) {
        if (gf_args_skip_if(args, "PREFIX"))
            range.is_prefix = true;
        else if (gf_args_skip_if(args, "AFTER"))
            range.after = gf_args_next(args);
        else if (!gf_rev_option(args, "COUNT", 1, &range.count))
            return range;
    }
}

static struct gf_rev_walk range_walk(const struct gf_rev_call *call, const struct range *range)
{
    struct gf_rev_walk walk = gf_rev_under(call, range->path);

    if (call->tree && range->after.data)
        gf_rev_walk_skip(&walk, range->after);
    return walk;
}

static void get(struct gf_exec *x)
{
    struct gf_rev_call call = gf_rev_call_of(x);
    struct range range = range_read(x->args);
    const struct gf_rev_entry *entry;
    struct gf_reply_open entries;
    struct gf_rev_walk walk;
    uint64_t count = 0;

    if (!gf_rev_open(&call) ||
        !gf_rev_begin(&call, range.is_prefix
                                 ? gf_rev_walk_steps(x, range_walk(&call, &range), range.count)
                                 : 0))
        return;

    walk = range_walk(&call, &range);
    gf_reply_array(x->reply, 2);
    gf_reply_int(x->reply, call.tree ? (int64_t)call.tree->head.revision : 0);
    entries = gf_reply_array_open(x->reply);
    while (count < range.count && (entry = gf_rev_walk_next(&walk)) &&
           (range.is_prefix || entry->path_size == range.path.size)) {
        entry_reply(x, entry);
        count++;
    }
    gf_reply_close(x->reply, entries, count);
}

/* ---- REV.WATCH ------------------------------------------------------------------------------- */

struct watch {
    struct gf_bytes prefix;
    uint64_t after; /* the client has all up to this revision */
    uint64_t seen;  /* ... and earlier runs of its request have found nothing up to this one */
    uint64_t count;
    uint64_t block_ms;
};

/* The changes for one reply. */
struct found {
    uint64_t count;
    uint64_t last; /* the revision up to which the history was searched */
    uint64_t steps;
};

static struct watch watch_read(struct gf_args *args)
{
    struct watch watch = {.prefix = gf_args_next(args),
                          .after = GF_REV_UNSET,
                          .count = GF_REV_UNSET,
                          .block_ms = GF_REV_UNSET};

    while (gf_rev_option(args, "AFTER", 0, &watch.after) ||
           gf_rev_option(args, "COUNT", 1, &watch.count) ||
           gf_rev_option(args, "BLOCK", 0, &watch.block_ms))
        continue;
    if (watch.after == GF_REV_UNSET)
        gf_args_fail(args, GF_MSG_SYNTAX);
    return watch;
}

static struct gf_id_cursor changes_after(const struct gf_rev_tree *tree, uint64_t revision)
{
    return gf_id_tree_seek(&tree->history, (struct gf_id){revision + 1, 0});
}

/* Gives up after `steps_max`. */
static struct found changes_find(const struct gf_rev_call *call, const struct watch *watch,
                                 uint64_t steps_max)
{
    struct gf_id_cursor cursor = changes_after(call->tree, watch->seen);
    struct found found = {.last = call->tree->head.revision};
    const struct gf_rev_entry *entry;

    while (found.steps <= steps_max &&
           (entry = gf_rev_record_next(&call->tree->history, &cursor, found.last))) {
        bool matches = gf_rev_has_prefix(entry, watch->prefix);

        found.steps += matches ? gf_rev_entry_steps(entry) : 1;
        if (matches && ++found.count == watch->count)
            found.last = entry->revision;
        gf_exec_pause(call->x, 1);
    }
    return found;
}

static void changes_reply(const struct gf_rev_call *call, const struct watch *watch,
                          struct found found)
{
    struct gf_id_cursor cursor;

    gf_reply_array(call->x->reply, 2);
    gf_reply_int(call->x->reply, (int64_t)found.last);
    gf_reply_array(call->x->reply, found.count);
    if (found.count == 0)
        return;
    for (cursor = changes_after(call->tree, watch->seen); found.count > 0;) {
        const struct gf_rev_entry *entry =
            gf_rev_record_next(&call->tree->history, &cursor, found.last);

        if (gf_rev_has_prefix(entry, watch->prefix)) {
            entry_reply(call->x, entry);
            found.count--;
        }
        gf_exec_pause(call->x, 1);
    }
}

static void watch_tree(struct gf_rev_call *call, struct watch *watch)
{
    struct gf_exec *x = call->x;
    const struct gf_rev_head *head = &call->tree->head;
    bool has_searched = x->wait && gf_interest_of(x->wait)->start == head->start;
    struct found found = {0};

    if (watch->after == 0)
        watch->after = head->start;
    watch->seen = has_searched ? gf_interest_of(x->wait)->seen : watch->after;
    if (x->may_postpone)
        found = changes_find(call, watch, x->at_once);
    if (!gf_rev_begin(call, found.steps))
        return;
    if (watch->seen < head->oldest || watch->seen > head->revision) {
        gf_reply_error_text(x->reply,
                            watch->seen < head->oldest
                                ? "COMPACTED that revision has left the history" READ_AGAIN
                                : "COMPACTED this tree has not had that revision" READ_AGAIN);
        return;
    }
    if (!x->may_postpone || x->changed || found.steps > x->at_once)
        found = changes_find(call, watch, UINT64_MAX);

    if (found.count > 0 || !gf_rev_may_wait(call, watch->block_ms) ||
        gf_rev_is_falling_behind(call->tree, watch->after)) {
        changes_reply(call, watch, found);
        return;
    }
    gf_rev_wait(call, watch->block_ms,
                (struct gf_interest){.path_hash = gf_rev_prefix_hash(watch->prefix),
                                     .after = watch->after,
                                     .seen = found.last});
}

static void watch_command(struct gf_exec *x)
{
    struct gf_rev_call call = gf_rev_call_of(x);
    struct watch watch = watch_read(x->args);

    if (!gf_rev_open(&call))
        return;
    if (call.tree)
        watch_tree(&call, &watch);
    else if (watch.after != 0)
        gf_reply_error_text(x->reply, "COMPACTED the tree does not exist any more" READ_AGAIN);
    else if (gf_rev_may_wait(&call, watch.block_ms))
        gf_rev_wait(&call, watch.block_ms, (struct gf_interest){0});
    else
        changes_reply(&call, &watch, (struct found){0});
}

/* clang-format off */
static const struct gf_command commands[] = {
    {
        .name = "REV.GET", .run = get, .flags = GF_REV_FLAGS, .arity = -3,
        GF_REV_ROW, GF_REV_READS, .traits = GF_STRICT,
        .complexity = "O(log N + M), M = entries in the reply",
        .summary = "A tree's revision, and one of its paths or all with a prefix.",
        GF_ARGS(GF_REV_KEY_ARG, GF_REV_PATH_ARG, GF_REV_OPTION("PREFIX", "prefix", TOKEN),
                GF_REV_OPTION("AFTER", "last-path", STRING),
                GF_REV_OPTION("COUNT", "count", INTEGER)),
    },
    {
        .name = "REV.WATCH", .run = watch_command, .flags = GF_REV_FLAGS | GF_BLOCKING, .arity = -5,
        GF_REV_ROW, GF_REV_READS, .traits = GF_STRICT,
        .complexity = "O(N), N = changes after the revision",
        .summary = "The changes of a tree after a revision; can wait for them.",
        GF_ARGS(GF_REV_KEY_ARG, {.name = "prefix", .type = GF_ARG_STRING},
                {.name = "revision", .type = GF_ARG_INTEGER, .token = "AFTER"},
                GF_REV_OPTION("COUNT", "count", INTEGER),
                GF_REV_OPTION("BLOCK", "milliseconds", INTEGER)),
    },
};
/* clang-format on */

const struct gf_module gf_revisions_read_module = {
    .abi = GF_MODULE_ABI,
    .name = "revisions_read",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
