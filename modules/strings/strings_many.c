/* Several strings at once: MGET, MSET, MSETNX, MSETEX. */
#include "modules/key_batch.h"
#include "modules/key_counts.h"
#include "modules/place_key.h"
#include "modules/strings/strings.h"
#include "modules/strings/strings_options.h"

#define MSETEX_OPTIONS (GF_STRING_EXISTENCE | GF_STRING_EXPIRES | GF_STRING_KEEPTTL)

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
            found = found || gf_place_find_key(x, &batch.places[i]) != NULL;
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

/* MSETEX numkeys key value ... options */
struct msetex {
    uint32_t end; /* the word behind the last value */
    struct gf_string_options options;
    uint64_t expire_ms; /* 0 = for good, GF_KEEP_EXPIRE = as it is */
};

static bool msetex_read(struct gf_exec *x, struct msetex *m)
{
    int64_t count = gf_args_next_within(x->args, 1, INT32_MAX, GF_MSG_MSETEX_NUMKEYS);

    if (count > gf_args_left(x->args) / 2)
        gf_args_fail(x->args, GF_MSG_MSETEX_PAIRS);
    if (!gf_args_ok(x->args, x->reply))
        return false;
    x->args->index += 2 * (uint32_t)count;
    m->end = x->args->index;
    if (!gf_string_options_read(x, MSETEX_OPTIONS, &m->options))
        return false;
    m->expire_ms = (m->options.given & GF_STRING_KEEPTTL) != 0 ? GF_KEEP_EXPIRE : 0;
    return gf_string_options_expire(x, &m->options, &m->expire_ms);
}

static bool msetex_is_allowed(struct gf_exec *x, const struct msetex *m)
{
    if ((m->options.given & GF_STRING_EXISTENCE) == 0)
        return true;
    for (uint32_t i = 2; i < m->end; i += 2) {
        struct gf_place place = gf_place_of(x, x->db, x->args->words[i]);

        if (!gf_string_options_allow(&m->options, gf_place_find_key(x, &place) != NULL))
            return false;
    }
    return true;
}

/* False when there is no memory. Unlike SET, Redis tells of the expiry first. */
static bool msetex_store(struct gf_exec *x, const struct msetex *m, const struct gf_bytes *pair)
{
    struct gf_place place = gf_place_of(x, x->db, pair[0]);
    bool expires = (m->options.given & GF_STRING_EXPIRES) != 0;
    bool over = expires && m->expire_ms <= x->now_ms;
    int64_t number;
    struct gf_value value = gf_string_value(pair[1], &number);

    if (over) {
        struct gf_object *object = gf_place_find_key(x, &place);

        if (object != NULL)
            gf_keyspace_remove(place.keyspace, place.hash, object);
    } else if (gf_keyspace_put(place.keyspace, place.hash, place.key, &value, m->expire_ms,
                               x->now_ms) == NULL) {
        return false;
    }
    if (expires) {
        gf_exec_changed(x, x->db, place.key, GF_EVENT_GENERIC, "expire");
        gf_exec_event(x, x->db, place.key, GF_EVENT_STRING, "set");
    } else {
        gf_exec_changed(x, x->db, place.key, GF_EVENT_STRING, "set");
    }
    if (over)
        gf_exec_changed(x, x->db, place.key, GF_EVENT_EXPIRED, "expired");
    return true;
}

static void msetex(struct gf_exec *x)
{
    struct msetex m;

    if (!msetex_read(x, &m))
        return;
    if (!msetex_is_allowed(x, &m)) {
        gf_reply_int(x->reply, 0);
        return;
    }
    for (uint32_t i = 2; i < m.end; i += 2) {
        if (!msetex_store(x, &m, &x->args->words[i])) {
            gf_reply_error(x->reply, GF_MSG_OOM);
            return;
        }
    }
    gf_exec_count_changes(x, m.end / 2 - 1);
    gf_reply_int(x->reply, 1);
}

static uint32_t msetex_keys_find(const struct gf_bytes *words, uint32_t count,
                                 uint32_t *ret_indexes, uint32_t max)
{
    int64_t keys;

    if (count < 2 || !gf_bytes_parse_i64(words[1], &keys) || keys < 1 || keys > (count - 2) / 2)
        return 0;
    for (uint32_t i = 0; i < keys && i < max; i++)
        ret_indexes[i] = 2 + 2 * i;
    return (uint32_t)keys;
}

/* clang-format off */

static const struct gf_key_spec msetex_keys[] = {
    {.flags = GF_KEY_OW | GF_KEY_UPDATE, .begin_index = 1, .counted = true, .step = 2},
};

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
        .more_flags = GF_NEEDS_NO_VALUE,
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
        .more_flags = GF_NEEDS_NO_VALUE,
        .since = "1.0.1", .group = "string", .complexity = "O(N) in the number of keys",
        .summary = "Stores several values, all of them or, when one key exists, none.",
        GF_ARGS({.name = "key_value", .type = GF_ARG_BLOCK, .flags = GF_ARG_MULTIPLE,
                 GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                         {.name = "value", .type = GF_ARG_STRING})}),
    },
    {
        .name = "MSETEX", .run = msetex, .flags = GF_WRITE | GF_GROWS | GF_MOVABLE, .arity = -4,
        .more_flags = GF_NEEDS_NO_VALUE | GF_REPLACEABLE,
        .find_keys = msetex_keys_find,
        .key_specs = msetex_keys, .key_specs_count = GF_COUNT(msetex_keys),
        .tips = "request_policy:multi_shard|response_policy:all_succeeded",
        .since = "8.4.0", .group = "string", .complexity = "O(N) in the number of keys",
        .summary = "Stores several values that expire together, all of them or none.",
        GF_ARGS({.name = "numkeys", .type = GF_ARG_INTEGER},
                {.name = "data", .type = GF_ARG_BLOCK, .flags = GF_ARG_MULTIPLE,
                 GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                         {.name = "value", .type = GF_ARG_STRING})},
                {.name = "condition", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS(GF_STRING_ARGS_EXISTENCE)},
                {.name = "expiration", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS(GF_STRING_ARGS_IN(NULL), GF_STRING_ARGS_AT(NULL),
                         {.name = "keepttl", .type = GF_ARG_TOKEN, .token = "KEEPTTL"})}),
    },
};

/* clang-format on */

const struct gf_module gf_string_many_module = {
    .abi = GF_MODULE_ABI,
    .name = "strings_many",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
