/* REV.LEASE, REV.LOCK and REV.CHECK.
 *
 * Their rows lack GF_GROWS, so that a full server still renews leases and hands locks over. */
#include "modules/revisions/call.h"
#include "modules/revisions/wake.h"

/* ---- leases ---------------------------------------------------------------------------------- */

static void lease_grant(struct gf_rev_call *call, uint64_t granted_ms)
{
    struct gf_exec *x = call->x;
    struct gf_rev_lease lease = {.granted_ms = granted_ms, .deadline_ms = x->now_ms + granted_ms};

    if (granted_ms == 0 || granted_ms > GF_REV_LEASE_MS_MAX) {
        gf_reply_error_text(x->reply, "ERR a lease lasts from 1 millisecond to a year");
        return;
    }
    if (!gf_rev_begin(call, 0) || !gf_rev_fits(call, GF_REV_LEASE_SIZE, 0) || !gf_rev_make(call))
        return;
    lease.id = ++call->tree->head.last_lease;
    gf_rev_tree_grant(call->tree, &lease);
    gf_rev_changed(call, "rev.grant"); /* blocked clients set their timers by the new deadline */
    gf_reply_int(x->reply, (int64_t)lease.id);
}

static void lease_revoke(struct gf_rev_call *call, uint64_t id)
{
    uint64_t paths_count = call->tree ? gf_rev_paths_count(&call->tree->paths, id) : 0;
    uint64_t revision;

    if (!gf_rev_begin(call, paths_count * GF_REV_CHANGE_STEPS) || !gf_rev_live_lease(call, id))
        return;
    revision = gf_rev_tree_revoke(call->tree, id, gf_rev_now(call));
    gf_rev_changed(call, "rev.revoke");
    gf_reply_int(call->x->reply, (int64_t)revision);
}

static void lease_renew(struct gf_rev_call *call, uint64_t id)
{
    struct gf_rev_lease *lease = gf_rev_begin(call, 0) ? gf_rev_live_lease(call, id) : NULL;

    if (!lease)
        return;
    gf_rev_tree_renew(call->tree, lease, call->x->now_ms);
    gf_rev_changed(call, NULL);
    gf_reply_int(call->x->reply, (int64_t)lease->granted_ms);
}

static void lease_ttl(struct gf_rev_call *call, uint64_t id)
{
    const struct gf_rev_lease *lease = gf_rev_begin(call, 0) ? gf_rev_live_lease(call, id) : NULL;

    if (lease)
        gf_reply_int(call->x->reply, (int64_t)(lease->deadline_ms - call->x->now_ms));
}

static void lease_command(struct gf_exec *x)
{
    static const struct {
        const char *word;
        void (*run)(struct gf_rev_call *call, uint64_t number);
    } verbs[] = {{"RENEW", lease_renew},
                 {"GRANT", lease_grant},
                 {"REVOKE", lease_revoke},
                 {"TTL", lease_ttl}};
    struct gf_rev_call call = gf_rev_call_of(x);
    uint64_t number;

    for (size_t i = 0; i < GF_COUNT(verbs); i++) {
        if (!gf_rev_option(x->args, verbs[i].word, 0, &number))
            continue;
        if (gf_rev_open(&call))
            verbs[i].run(&call, number);
        return;
    }
    gf_reply_error(x->reply, GF_MSG_SYNTAX);
}

/* ---- locks ----------------------------------------------------------------------------------- */

struct request {
    struct gf_rev_draft draft;
    uint64_t block_ms;
    bool stays_queued;
};

static struct request request_read(struct gf_args *args)
{
    struct request request = {
        .draft = {.path = gf_args_next(args), .value = GF_BYTES(""), .is_lock = true},
        .block_ms = GF_REV_UNSET};

    for (;;) {
        if (gf_args_skip_if(args, "QUEUE"))
            request.stays_queued = true;
        else if (gf_args_skip_if(args, "VALUE"))
            request.draft.value = gf_args_next(args);
        else if (!gf_rev_option(args, "LEASE", 1, &request.draft.lease) &&
                 !gf_rev_option(args, "BLOCK", 0, &request.block_ms))
            break;
    }
    if (request.draft.lease == 0)
        gf_args_fail(args, GF_MSG_SYNTAX);
    return request;
}

/* A replay does not block, so the log says QUEUE. */
static bool queue_join(struct gf_rev_call *call, const struct gf_rev_draft *draft)
{
    char id[GF_I64_TEXT_MAX];
    const struct gf_bytes words[] = {GF_BYTES("REV.LOCK"),
                                     call->place.key,
                                     draft->path,
                                     GF_BYTES("LEASE"),
                                     {id, gf_u64_format(id, draft->lease)},
                                     GF_BYTES("VALUE"),
                                     draft->value,
                                     GF_BYTES("QUEUE")};

    if (!gf_rev_store(call, draft))
        return false;
    gf_rev_changed_as(call, NULL, words, GF_COUNT(words));
    return true;
}

/* Another lease holds the lock. */
static void lock_contend(struct gf_rev_call *call, struct request *request)
{
    struct gf_rev_draft *draft = &request->draft;
    bool blocks = gf_rev_may_wait(call, request->block_ms);
    bool is_queued = gf_rev_tree_is_queued(call->tree, draft->handle, draft->lease);

    draft->waits = blocks || request->stays_queued;
    if (draft->waits && !is_queued && !queue_join(call, draft))
        return;
    if (!draft->waits && is_queued) {
        gf_rev_tree_dequeue(call->tree, draft->handle, draft->lease);
        gf_rev_changed(call, NULL);
    }
    if (blocks)
        gf_rev_wait(call, request->block_ms,
                    (struct gf_interest){.path_hash = gf_rev_prefix_hash(draft->path),
                                         .lease = draft->lease,
                                         .handle = draft->handle});
    else
        gf_reply_null(call->x->reply);
}

static void lock(struct gf_exec *x)
{
    struct gf_rev_call call = gf_rev_call_of(x);
    struct request request = request_read(x->args);
    struct gf_rev_draft *draft = &request.draft;
    const struct gf_rev_entry *holder;

    if (!gf_rev_open(&call) || !gf_rev_begin(&call, 0) || !gf_rev_live_lease(&call, draft->lease))
        return;

    draft->handle = gf_rev_find(&call, draft->path);
    holder = gf_rev_at(&call, draft->handle);
    if (holder && !holder->is_lock) {
        gf_reply_error_text(x->reply, "LOCKED REV.SET has made this path, so it is no lock. Use "
                                      "another path, or delete this one");
    } else if (holder && holder->lease == draft->lease) {
        gf_reply_int(x->reply, (int64_t)holder->created);
    } else if (holder) {
        lock_contend(&call, &request);
    } else if (gf_rev_store(&call, draft)) {
        gf_rev_changed(&call, "rev.lock");
        gf_reply_int(x->reply, (int64_t)call.tree->head.revision);
    }
}

static void check(struct gf_exec *x)
{
    struct gf_rev_call call = gf_rev_call_of(x);
    struct gf_bytes path = gf_args_next(x->args);
    uint64_t token = (uint64_t)gf_args_next_range(x->args, 0, INT64_MAX, GF_MSG_NOT_INTEGER);
    const struct gf_rev_entry *entry;

    if (!gf_rev_open(&call) || !gf_rev_begin(&call, 0))
        return;
    entry = gf_rev_at(&call, gf_rev_find(&call, path));
    if (entry && gf_rev_matches(entry, token))
        gf_reply_ok(x->reply);
    else
        gf_reply_error_text(x->reply, "FENCED that token does not hold the path. Stop the guarded "
                                      "work, and take the lock again");
}

/* clang-format off */
static const struct gf_command commands[] = {
    {
        .name = "REV.LEASE", .run = lease_command, .flags = GF_REV_FLAGS, .arity = 4,
        GF_REV_ROW, GF_REV_WRITES, .traits = GF_STRICT,
        .complexity = "O(log N); for REVOKE, per path of the lease",
        .summary = "Grants, renews or revokes a lease of a tree, or tells its time left.",
        GF_ARGS(GF_REV_KEY_ARG,
                {.name = "action", .type = GF_ARG_ONEOF,
                 GF_ARGS({.name = "milliseconds", .type = GF_ARG_INTEGER, .token = "GRANT"},
                         {.name = "id", .type = GF_ARG_INTEGER, .token = "RENEW"},
                         {.name = "id", .type = GF_ARG_INTEGER, .token = "REVOKE"},
                         {.name = "id", .type = GF_ARG_INTEGER, .token = "TTL"})}),
    },
    {
        .name = "REV.LOCK", .run = lock, .flags = GF_REV_FLAGS | GF_BLOCKING, .arity = -5,
        GF_REV_ROW, GF_REV_WRITES, .traits = GF_STRICT, .complexity = "O(log N)",
        .summary = "Takes a fair lock for a lease, and answers its fencing token.",
        GF_ARGS(GF_REV_KEY_ARG, GF_REV_PATH_ARG, {.name = "id", .type = GF_ARG_INTEGER, .token = "LEASE"},
                GF_REV_OPTION("VALUE", "value", STRING), GF_REV_OPTION("QUEUE", "queue", TOKEN),
                GF_REV_OPTION("BLOCK", "milliseconds", INTEGER)),
    },
    {
        .name = "REV.CHECK", .run = check, .flags = GF_REV_FLAGS, .arity = 4,
        GF_REV_ROW, GF_REV_READS, .traits = GF_STRICT | GF_GUARDS, .complexity = "O(log N)",
        .summary = "Stops a script or transaction unless a token still holds its lock.",
        GF_ARGS(GF_REV_KEY_ARG, GF_REV_PATH_ARG, {.name = "token", .type = GF_ARG_INTEGER}),
    },
};
/* clang-format on */

const struct gf_module gf_revisions_lock_module = {
    .abi = GF_MODULE_ABI,
    .name = "revisions_lock",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
