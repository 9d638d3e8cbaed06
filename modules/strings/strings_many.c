/* Several strings at once: MGET, MSET, MSETNX. */
#include "modules/key_batch.h"
#include "modules/key_counts.h"
#include "modules/strings/strings.h"

static void mget(struct gf_exec *x)
{
    struct gf_key_batch batch;

    gf_reply_array(x->reply, gf_args_left(x->args));
    while (gf_key_batch_next(x, false, &batch)) {
        for (uint32_t i = 0; i < batch.count; i++) {
            struct gf_object *object = gf_place_find(x, &batch.places[i]);

            /* Another type is no error here: one key must not spoil the others' answers. */
            if (object != NULL && gf_object_type(object) != GF_TYPE_STRING)
                object = NULL;
            if (GF_LIKELY(object == NULL || (object->flags & GF_OBJECT_BLOCK) == 0) ||
                !gf_string_answer_shared(x->reply, batch.places[i].keyspace, object))
                gf_string_reply(x->reply, object);
        }
    }
}

/* pairs_complete - every key has its value; otherwise the error is answered. */
static bool pairs_complete(struct gf_exec *x, const char *name)
{
    if (gf_args_left(x->args) % 2 == 0)
        return true;
    gf_reply_error_format(x->reply, GF_MSG_WRONG_ARITY, gf_bytes_of(name), GF_BYTES(""));
    return false;
}

/* pairs_store - every key and the value behind it; false when there is no memory for one of them:
 * the error is answered then, and the pairs before it are stored. */
static bool pairs_store(struct gf_exec *x)
{
    struct gf_key_batch batch;

    while (gf_key_batch_next(x, true, &batch)) {
        for (uint32_t i = 0; i < batch.count; i++) {
            const struct gf_place *place = &batch.places[i];
            int64_t number;
            struct gf_value value = gf_string_value(batch.values[i], &number);

            if (gf_keyspace_put(place->keyspace, place->hash, place->key, &value, 0, x->now_ms) ==
                NULL) {
                gf_reply_error(x->reply, GF_MSG_OOM);
                return false;
            }
            gf_exec_changed(x, x->db, place->key, GF_EVENT_STRING, "set");
        }
    }
    gf_exec_count_changes(x, x->args->count / 2);
    return true;
}

/* pairs_any_exists - reads all keys and goes back to the first. */
static bool pairs_any_exists(struct gf_exec *x)
{
    uint32_t first = x->args->index;
    bool found = false;
    struct gf_key_batch batch;

    while (!found && gf_key_batch_next(x, true, &batch)) {
        for (uint32_t i = 0; i < batch.count; i++)
            found = found || gf_place_find(x, &batch.places[i]) != NULL;
    }
    x->args->index = first;
    return found;
}

static void mset(struct gf_exec *x)
{
    if (!pairs_complete(x, "mset"))
        return;
    if (pairs_store(x))
        gf_reply_ok(x->reply);
}

static void msetnx(struct gf_exec *x)
{
    if (!pairs_complete(x, "msetnx"))
        return;
    if (pairs_any_exists(x)) {
        gf_reply_int(x->reply, 0);
        return;
    }
    if (pairs_store(x))
        gf_reply_int(x->reply, 1);
}

/* clang-format off */

static const struct gf_command commands[] = {
    {
        .name = "MGET", .run = mget, .flags = GF_READ | GF_FAST, .arity = -2,
        .key_first = 1, .key_last = -1, .key_step = 1, .key_flags = GF_KEY_RO | GF_KEY_ACCESS,
        .merge = GF_MERGE_KEYS, .tips = "request_policy:multi_shard",
        .since = "1.0.0", .group = "string", .complexity = "O(N) in the number of keys",
        .summary = "The values of several keys.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY, .flags = GF_ARG_MULTIPLE}),
    },
    {
        .name = "MSET", .run = mset, .flags = GF_WRITE | GF_GROWS, .arity = -3,
        .key_first = 1, .key_last = -1, .key_step = 2, .key_flags = GF_KEY_OW | GF_KEY_UPDATE,
        .merge = GF_MERGE_OK,
        .tips = "request_policy:multi_shard|response_policy:all_succeeded",
        .since = "1.0.1", .group = "string", .complexity = "O(N) in the number of keys",
        .summary = "Stores several values, all at once.",
        GF_ARGS({.name = "key_value", .type = GF_ARG_BLOCK, .flags = GF_ARG_MULTIPLE,
                 GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                         {.name = "value", .type = GF_ARG_STRING})}),
    },
    {
        .name = "MSETNX", .run = msetnx, .flags = GF_WRITE | GF_GROWS, .arity = -3,
        .key_first = 1, .key_last = -1, .key_step = 2, .key_flags = GF_KEY_OW | GF_KEY_INSERT,
        .tips = "request_policy:multi_shard|response_policy:agg_min",
        .since = "1.0.1", .group = "string", .complexity = "O(N) in the number of keys",
        .summary = "Stores several values, all of them or, when one key exists, none.",
        GF_ARGS({.name = "key_value", .type = GF_ARG_BLOCK, .flags = GF_ARG_MULTIPLE,
                 GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                         {.name = "value", .type = GF_ARG_STRING})}),
    },
};

/* clang-format on */

const struct gf_module gf_string_many_module = {
    .abi = GF_MODULE_ABI,
    .name = "strings_many",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
