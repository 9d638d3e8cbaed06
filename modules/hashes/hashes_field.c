/* Commands on fields that the client names: HSET, HGET and their relatives, HINCRBY. */
#include "core/assert.h"
#include "modules/hashes/hashes.h"

/* Storing. */

static void field_changed(struct gf_hash *hash, const char *event, struct gf_bytes field)
{
    struct gf_buf fields = {0};

    gf_hash_note(hash, &fields, field);
    gf_hash_changed(hash, event, &fields);
}

/* Sets pairs of words from the next one on, and tells of it; false when an error was answered. What
 * was set before memory ran out stays set.
 *
 * ret_added  how many fields are new
 */
static bool pairs_put(struct gf_exec *x, struct gf_hash *hash, uint64_t *ret_added)
{
    struct gf_buf fields = {0};
    uint64_t added = 0;

    while (gf_args_left(x->args) > 0) {
        struct gf_bytes field = gf_args_next(x->args);
        struct gf_dict_draft draft = {.value = gf_args_next(x->args)};
        enum gf_dict_put_result result = gf_hash_put(hash, field, &draft);

        if (result == GF_DICT_NO_MEMORY) {
            gf_hash_changed(hash, "hset", &fields);
            gf_reply_error(x->reply, GF_MSG_OOM);
            return false;
        }
        added += result == GF_DICT_ADDED;
        gf_hash_note(hash, &fields, field);
    }
    gf_hash_changed(hash, "hset", &fields);
    *ret_added = added;
    return true;
}

/* HSET and HMSET up to the answer. */
static bool hash_set(struct gf_exec *x, const char *name, uint64_t *ret_added)
{
    struct gf_bytes key = gf_args_next(x->args);
    struct gf_hash hash;

    if (gf_args_left(x->args) % 2 != 0) {
        gf_reply_error_explain(x->reply, GF_MSG_WRONG_ARITY, name, "");
        return false;
    }
    return gf_hash_find_to_change(x, key, &hash) && pairs_put(x, &hash, ret_added);
}

static void hset(struct gf_exec *x)
{
    uint64_t added;

    if (hash_set(x, "hset", &added))
        gf_reply_int(x->reply, (int64_t)added);
}

static void hmset(struct gf_exec *x)
{
    uint64_t added;

    if (hash_set(x, "hmset", &added))
        gf_reply_ok(x->reply);
}

static void hsetnx(struct gf_exec *x)
{
    struct gf_bytes key = gf_args_next(x->args);
    struct gf_bytes field = gf_args_next(x->args);
    struct gf_dict_draft draft = {.value = gf_args_next(x->args)};
    struct gf_dict_entry entry;
    struct gf_hash hash;

    if (!gf_hash_find_to_change(x, key, &hash))
        return;
    if (gf_hash_get(&hash, field, &entry)) {
        gf_reply_int(x->reply, 0);
        return;
    }
    if (gf_hash_put(&hash, field, &draft) == GF_DICT_NO_MEMORY) {
        gf_hash_changed(&hash, NULL, NULL);
        gf_reply_error(x->reply, GF_MSG_OOM);
        return;
    }
    field_changed(&hash, "hset", field);
    gf_reply_int(x->reply, 1);
}

/* Reading. */

static void value_reply(const struct gf_hash *hash, struct gf_bytes field)
{
    struct gf_dict_entry entry;

    if (gf_hash_get(hash, field, &entry))
        gf_packed_reply(hash->x->reply, &entry.value);
    else
        gf_reply_null(hash->x->reply);
}

static void hget(struct gf_exec *x)
{
    struct gf_hash hash;

    if (gf_hash_find(x, x->args->words[1], &hash))
        value_reply(&hash, x->args->words[2]);
}

static void hmget(struct gf_exec *x)
{
    struct gf_hash hash;

    if (!gf_hash_find(x, gf_args_next(x->args), &hash))
        return;
    gf_reply_array(x->reply, gf_args_left(x->args));
    while (gf_args_left(x->args) > 0)
        value_reply(&hash, gf_args_next(x->args));
}

static void hlen(struct gf_exec *x)
{
    struct gf_hash hash;

    if (gf_hash_find(x, x->args->words[1], &hash))
        gf_reply_int(x->reply, (int64_t)gf_hash_count(&hash));
}

static void hexists(struct gf_exec *x)
{
    struct gf_dict_entry entry;
    struct gf_hash hash;

    if (gf_hash_find(x, x->args->words[1], &hash))
        gf_reply_int(x->reply, gf_hash_get(&hash, x->args->words[2], &entry));
}

static void hstrlen(struct gf_exec *x)
{
    struct gf_dict_entry entry;
    struct gf_hash hash;

    if (!gf_hash_find(x, x->args->words[1], &hash))
        return;
    if (gf_hash_get(&hash, x->args->words[2], &entry))
        gf_reply_int(x->reply, (int64_t)gf_packed_text_size(&entry.value));
    else
        gf_reply_int(x->reply, 0);
}

/* Removing. */

static void hdel(struct gf_exec *x)
{
    struct gf_buf fields = {0};
    uint64_t removed = 0;
    struct gf_hash hash;

    if (!gf_hash_find_to_change(x, gf_args_next(x->args), &hash))
        return;
    while (gf_args_left(x->args) > 0) {
        struct gf_bytes field = gf_args_next(x->args);

        if (!gf_hash_remove(&hash, field))
            continue;
        gf_hash_note(&hash, &fields, field);
        removed++;
    }
    if (removed > 0)
        gf_hash_changed(&hash, "hdel", &fields);
    gf_reply_int(x->reply, (int64_t)removed);
}

/* Numbers. */

/* Another value for a field that keeps its expiry; false when an error was answered. */
static bool value_change(struct gf_hash *hash, struct gf_bytes field,
                         const struct gf_dict_draft *draft, const char *event)
{
    if (gf_hash_put(hash, field, draft) != GF_DICT_NO_MEMORY) {
        GF_EXEC_DID(hash->x, GF_BYTES("HSETEX"), hash->key, GF_BYTES("KEEPTTL"), GF_BYTES("FIELDS"),
                    GF_BYTES("1"), field, draft->value);
        field_changed(hash, event, field);
        return true;
    }
    gf_hash_changed(hash, NULL, NULL);
    gf_reply_error(hash->x->reply, GF_MSG_OOM);
    return false;
}

static void hincrby(struct gf_exec *x)
{
    struct gf_bytes key = gf_args_next(x->args);
    struct gf_bytes field = gf_args_next(x->args);
    int64_t delta = gf_args_next_i64(x->args);
    struct gf_dict_entry entry = {.value = {.number = 0}};
    char text[GF_I64_TEXT_MAX];
    struct gf_hash hash;

    if (!gf_args_finish(x->args, x->reply) || !gf_hash_find_to_change(x, key, &hash))
        return;
    bool found = gf_hash_get(&hash, field, &entry);
    int64_t number = found ? entry.value.number : 0;

    if (found && !gf_packed_view_is_int(&entry.value)) {
        gf_reply_error(x->reply, GF_MSG_HASH_NOT_INTEGER);
        return;
    }
    if (__builtin_add_overflow(number, delta, &number)) {
        gf_reply_error(x->reply, GF_MSG_OVERFLOW);
        return;
    }
    struct gf_dict_draft draft = {
        .value = {.data = text, .size = gf_i64_format(text, number)},
        .expire_ms = found ? entry.expire_ms : 0,
    };

    if (value_change(&hash, field, &draft, "hincrby"))
        gf_reply_int(x->reply, number);
}

/* The number in a field, 0 without one; false when an error was answered. */
static bool float_of(struct gf_exec *x, const struct gf_dict_entry *entry, long double *ret_number)
{
    char text[GF_PACKED_TEXT_MAX];

    *ret_number = 0;
    if (!entry || gf_bytes_parse_long_double(gf_packed_text(&entry->value, text), ret_number))
        return true;
    gf_reply_error(x->reply, GF_MSG_HASH_NOT_FLOAT);
    return false;
}

/* HINCRBYFLOAT's words; false when an error was answered. */
static bool float_read(struct gf_exec *x, struct gf_bytes word, long double *ret_delta)
{
    if (!gf_bytes_parse_long_double(word, ret_delta)) {
        gf_reply_error(x->reply, GF_MSG_NOT_FLOAT);
        return false;
    }
    if (__builtin_isnan(*ret_delta) || __builtin_isinf(*ret_delta)) {
        gf_reply_error(x->reply, GF_MSG_VALUE_NAN_OR_INFINITY);
        return false;
    }
    return true;
}

static void hincrbyfloat(struct gf_exec *x)
{
    const struct gf_bytes *words = x->args->words;
    char text[GF_LONG_DOUBLE_TEXT_MAX];
    struct gf_dict_entry entry;
    struct gf_hash hash;
    long double number, delta;

    if (!float_read(x, words[3], &delta) || !gf_hash_find_to_change(x, words[1], &hash))
        return;
    bool found = gf_hash_get(&hash, words[2], &entry);

    if (!float_of(x, found ? &entry : NULL, &number))
        return;
    number += delta;
    if (__builtin_isnan(number) || __builtin_isinf(number)) {
        gf_reply_error(x->reply, GF_MSG_NAN_OR_INFINITY);
        return;
    }
    struct gf_dict_draft draft = {
        .value = {.data = text, .size = gf_long_double_format(text, number)},
        .expire_ms = found ? entry.expire_ms : 0,
    };

    if (value_change(&hash, words[2], &draft, "hincrbyfloat"))
        gf_reply_bulk(x->reply, draft.value);
}

/* clang-format off */
static const struct gf_history hset_history[] = {
    {.since = "4.0.0", .what = "More than one field."},
};

static const struct gf_history hdel_history[] = {
    {.since = "2.4.0", .what = "More than one field."},
};

#define KEY {.name = "key", .type = GF_ARG_KEY}
#define FIELD {.name = "field", .type = GF_ARG_STRING}
#define FIELDS {.name = "field", .type = GF_ARG_STRING, .flags = GF_ARG_MULTIPLE}
#define VALUE {.name = "value", .type = GF_ARG_STRING}
#define FIELD_VALUES                                                                              \
    {.name = "field_value", .type = GF_ARG_BLOCK, .flags = GF_ARG_MULTIPLE, GF_ARGS(FIELD, VALUE)}

static const struct gf_command commands[] = {
    {
        .name = "HSET", .run = hset, .arity = -4,
        .flags = GF_WRITE | GF_GROWS | GF_FAST,
        .key_first = 1, .key_last = 1, .key_step = 1, .element = 2,
        .key_flags = GF_KEY_RW | GF_KEY_UPDATE,
        .history = hset_history, .history_count = GF_COUNT(hset_history),
        .since = "2.0.0", .group = "hash", .complexity = "O(N) in the number of fields set",
        .summary = "Sets fields of a hash; answers how many are new.",
        GF_ARGS(KEY,
                FIELD_VALUES),
    },
    {
        .name = "HMSET", .run = hmset, .arity = -4,
        .flags = GF_WRITE | GF_GROWS | GF_FAST,
        .key_first = 1, .key_last = 1, .key_step = 1, .element = 2,
        .key_flags = GF_KEY_RW | GF_KEY_UPDATE,
        .deprecated_since = "4.0.0", .replaced_by = "`HSET` with multiple field-value pairs",
        .since = "2.0.0", .group = "hash", .complexity = "O(N) in the number of fields set",
        .summary = "Sets fields of a hash.",
        GF_ARGS(KEY,
                FIELD_VALUES),
    },
    {
        .name = "HSETNX", .run = hsetnx, .arity = 4,
        .flags = GF_WRITE | GF_GROWS | GF_FAST,
        .key_first = 1, .key_last = 1, .key_step = 1, .element = 2,
        .key_flags = GF_KEY_RW | GF_KEY_INSERT,
        .since = "2.0.0", .group = "hash", .complexity = "O(1)",
        .summary = "Sets a field of a hash that does not have it yet.",
        GF_ARGS(KEY,
                FIELD,
                VALUE),
    },
    {
        .name = "HGET", .run = hget, .arity = 3,
        .flags = GF_READ | GF_FAST,
        .key_first = 1, .key_last = 1, .key_step = 1, .element = 2,
        .key_flags = GF_KEY_RO | GF_KEY_ACCESS,
        .since = "2.0.0", .group = "hash", .complexity = "O(1)",
        .summary = "The value of a field.",
        GF_ARGS(KEY,
                FIELD),
    },
    {
        .name = "HMGET", .run = hmget, .arity = -3,
        .flags = GF_READ | GF_FAST,
        .key_first = 1, .key_last = 1, .key_step = 1, .element = 2,
        .key_flags = GF_KEY_RO | GF_KEY_ACCESS,
        .since = "2.0.0", .group = "hash", .complexity = "O(N) in the number of fields asked for",
        .summary = "The values of several fields.",
        GF_ARGS(KEY,
                FIELDS),
    },
    {
        .name = "HDEL", .run = hdel, .arity = -3,
        .flags = GF_WRITE | GF_FAST,
        .key_first = 1, .key_last = 1, .key_step = 1, .element = 2,
        .key_flags = GF_KEY_RW | GF_KEY_DELETE,
        .history = hdel_history, .history_count = GF_COUNT(hdel_history),
        .since = "2.0.0", .group = "hash", .complexity = "O(N) in the number of fields removed",
        .summary = "Removes fields; the key goes with the last one.",
        GF_ARGS(KEY,
                FIELDS),
    },
    {
        .name = "HLEN", .run = hlen, .arity = 2,
        .flags = GF_READ | GF_FAST,
        .key_first = 1, .key_last = 1, .key_step = 1,
        .key_flags = GF_KEY_RO,
        .since = "2.0.0", .group = "hash",
        .complexity = "O(1), or O(N) in the fields that have expired since the last change",
        .summary = "The number of fields.",
        GF_ARGS(KEY),
    },
    {
        .name = "HEXISTS", .run = hexists, .arity = 3,
        .flags = GF_READ | GF_FAST,
        .key_first = 1, .key_last = 1, .key_step = 1, .element = 2,
        .key_flags = GF_KEY_RO,
        .since = "2.0.0", .group = "hash", .complexity = "O(1)",
        .summary = "Whether a hash has a field.",
        GF_ARGS(KEY,
                FIELD),
    },
    {
        .name = "HSTRLEN", .run = hstrlen, .arity = 3,
        .flags = GF_READ | GF_FAST,
        .key_first = 1, .key_last = 1, .key_step = 1, .element = 2,
        .key_flags = GF_KEY_RO,
        .since = "3.2.0", .group = "hash", .complexity = "O(1)",
        .summary = "The size of a field's value in bytes.",
        GF_ARGS(KEY,
                FIELD),
    },
    {
        .name = "HINCRBY", .run = hincrby, .arity = 4,
        .flags = GF_WRITE | GF_GROWS | GF_FAST,
        .key_first = 1, .key_last = 1, .key_step = 1, .element = 2,
        .key_flags = GF_KEY_RW | GF_KEY_ACCESS | GF_KEY_UPDATE,
        .since = "2.0.0", .group = "hash", .complexity = "O(1)",
        .summary = "Adds to the integer in a field.",
        GF_ARGS(KEY,
                FIELD,
                {.name = "increment", .type = GF_ARG_INTEGER}),
    },
    {
        .name = "HINCRBYFLOAT", .run = hincrbyfloat, .arity = 4,
        .flags = GF_WRITE | GF_GROWS | GF_FAST | GF_INEXACT,
        .key_first = 1, .key_last = 1, .key_step = 1, .element = 2,
        .key_flags = GF_KEY_RW | GF_KEY_ACCESS | GF_KEY_UPDATE,
        .since = "2.6.0", .group = "hash", .complexity = "O(1)",
        .summary = "Adds to the floating-point number in a field.",
        GF_ARGS(KEY,
                FIELD,
                {.name = "increment", .type = GF_ARG_DOUBLE}),
    },
};
/* clang-format on */

const struct gf_module gf_hash_field_module = {
    .abi = GF_MODULE_ABI,
    .name = "hash_field",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
