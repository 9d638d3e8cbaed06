/* Commands that do something else when the log is replayed, as one with a bug would. */
#include <stdlib.h>

#include "modules/place.h"

/* Only a replay has nobody who reads its answers. */
static bool is_replay(const struct gf_exec *x)
{
    return x->reply->discard;
}

/* FAULT.REPLAY key ERROR|ABORT|TRAP */
static void replay_fail(struct gf_exec *x)
{
    if (!is_replay(x)) {
        gf_exec_changed(x, x->db, x->args->words[1], GF_EVENT_MODULE, "fault");
        gf_reply_ok(x->reply);
    } else if (gf_bytes_is(x->args->words[2], "ABORT")) {
        abort();
    } else if (gf_bytes_is(x->args->words[2], "TRAP")) {
        *(volatile char *)(uintptr_t)x->command->name =
            '\0'; /* NOLINT(performance-no-int-to-ptr) */
    } else {
        gf_reply_error(x->reply, GF_MSG_NO_KEY);
    }
}

/* FAULT.RENAME source target: the log only deletes the source. Both have the same hash tag. */
static void rename_unlogged(struct gf_exec *x)
{
    struct gf_place source = gf_place_next(x);
    struct gf_place target = gf_place_next(x);
    struct gf_object *object = gf_place_peek(x, &source);
    struct gf_value value;
    uint64_t expire_ms;

    if (!object) {
        gf_reply_error(x->reply, GF_MSG_NO_KEY);
        return;
    }
    gf_keyspace_take(source.keyspace, source.hash, object, &value, &expire_ms);
    if (is_replay(x) ||
        !gf_keyspace_give(target.keyspace, target.hash, target.key, &value, expire_ms, x->now_ms))
        gf_value_deinit(&value, gf_keyspace_context_of(source.keyspace));
    gf_exec_changed(x, x->db, source.key, GF_EVENT_MODULE, "fault");
    gf_reply_ok(x->reply);
}

/* clang-format off */
#define ROW                                                                                        \
    .flags = GF_WRITE, .arity = 3, .key_first = 1, .key_last = 1, .key_step = 1,                   \
    .key_flags = GF_KEY_RW | GF_KEY_UPDATE, .since = "1.0.0", .group = "module",                   \
    .complexity = "O(1)",                                                                          \
    GF_ARGS({.name = "key", .type = GF_ARG_KEY}, {.name = "word", .type = GF_ARG_STRING})

static const struct gf_command commands[] = {
    {.name = "FAULT.REPLAY", .run = replay_fail, .summary = "Fails in a replay.", ROW},
    {.name = "FAULT.RENAME", .run = rename_unlogged, .summary = "Makes copies differ.", ROW},
};
/* clang-format on */

const struct gf_module gf_module = {
    .abi = GF_MODULE_ABI,
    .name = "fault",
    .commands = commands,
    .commands_count = sizeof(commands) / sizeof(commands[0]),
};
