/* When fields expire: HEXPIRE and its relatives, HTTL and its relatives, HPERSIST.
 *
 * The words are read in Redis's order, which is not always from left to right.
 */
#include "modules/hashes/hashes_expire.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "modules/arguments/expire.h"

#define EXPIRE_MS_MAX ((INT64_C(1) << 46) - 1) /* Redis keeps two of its 48 bits for later */

/* What became of one field: HEXPIRE's and HPERSIST's answers. */
enum outcome {
    OUTCOME_NO_FIELD = -2,
    OUTCOME_NO_EXPIRY = -1,
    OUTCOME_CONDITION = 0, /* not met */
    OUTCOME_DONE = 1,
    OUTCOME_REMOVED = 2, /* its time had come already */
};

/* Reading. */

bool gf_hash_read_when(struct gf_exec *x, struct gf_bytes word, int64_t unit_ms, uint64_t base_ms,
                       uint64_t *ret_when_ms)
{
    int64_t time;

    if (!gf_bytes_parse_i64(word, &time)) {
        gf_reply_error(x->reply, GF_MSG_NOT_INTEGER);
        return false;
    }
    if (time < 0) {
        gf_reply_error(x->reply, GF_MSG_FIELD_EXPIRE_NEGATIVE);
        return false;
    }
    if (time > EXPIRE_MS_MAX / unit_ms || time * unit_ms > EXPIRE_MS_MAX - (int64_t)base_ms) {
        gf_expire_reply_invalid(x);
        return false;
    }
    *ret_when_ms = (uint64_t)(time * unit_ms) + base_ms;
    return true;
}

bool gf_hash_read_fields(struct gf_exec *x)
{
    struct gf_args *args = x->args;
    int64_t count;

    if (!gf_args_skip_if(args, "FIELDS")) {
        gf_reply_error(x->reply, GF_MSG_FIELDS_MISSING);
        return false;
    }
    if (gf_args_left(args) == 0 || !gf_bytes_parse_i64(gf_args_next(args), &count) || count < 1) {
        gf_reply_error(x->reply, GF_MSG_FIELDS_NUMBER);
        return false;
    }
    if (count != gf_args_left(args)) {
        gf_reply_error(x->reply, GF_MSG_FIELDS_MISMATCH);
        return false;
    }
    return true;
}

bool gf_hash_take_fields(struct gf_exec *x, uint32_t step, enum gf_message_id number_error,
                         struct gf_args *fields)
{
    struct gf_args *args = x->args;
    int64_t count;

    if (fields->count > 0)
        gf_args_fail(args, GF_MSG_FIELDS_TWICE);
    count = step * gf_args_next_within(args, 1, INT32_MAX, number_error);
    if (count > gf_args_left(args))
        gf_args_fail(args, GF_MSG_FIELDS_TOO_FEW);
    if (!gf_args_ok(args, x->reply))
        return false;
    *fields = *args;
    args->index += (uint32_t)count;
    fields->count = args->index;
    return true;
}

/* HEXPIRE and its relatives. */

static const struct gf_expiring_type field_type = {
    .get = gf_hash_get,
    .set_expire = gf_hash_set_expire,
    .remove = gf_hash_remove,
    .changed = gf_hash_changed,
    .subkeys = GF_EVENT_FIELDS,
    .expire_event = "hexpire",
    .remove_event = "hdel",
    .persist_event = "hpersist",
};

enum gf_expiry_condition gf_expiry_condition_read(struct gf_args *args)
{
    static const char *const words[] = {"NX", "XX", "GT", "LT"};

    for (uint32_t i = 0; i < GF_COUNT(words); i++)
        if (gf_args_skip_if(args, words[i]))
            return (enum gf_expiry_condition)(GF_EXPIRY_NX + i);
    return GF_EXPIRY_ALWAYS;
}

/* The fields and a condition, in any order; false when an error was answered. */
static bool expire_read(struct gf_exec *x, struct gf_args *fields,
                        enum gf_expiry_condition *condition)
{
    struct gf_args *args = x->args;
    bool conflicts = false;

    while (gf_args_left(args) > 0) {
        enum gf_expiry_condition next = gf_expiry_condition_read(args);

        if (next != GF_EXPIRY_ALWAYS) {
            conflicts |= *condition != GF_EXPIRY_ALWAYS && *condition != next;
            *condition = next;
            continue;
        }
        if (!gf_args_skip_if(args, "FIELDS")) {
            gf_reply_error_format(x->reply, GF_MSG_UNKNOWN_ARGUMENT, gf_args_next(args),
                                  GF_BYTES(""));
            return false;
        }
        if (fields->count == 0 && gf_args_left(args) < 2)
            gf_args_fail(args, GF_MSG_FIELDS_EMPTY);
        if (!gf_hash_take_fields(x, 1, GF_MSG_FIELDS_NUMBER_PARAMETER, fields))
            return false;
    }
    if (fields->count == 0)
        gf_args_fail(args, GF_MSG_FIELDS_NONE);
    if (conflicts)
        gf_args_fail(args, GF_MSG_HEXPIRE_CONDITIONS);
    return gf_args_ok(args, x->reply);
}

/* Does a field that expires at `current_ms` (0 = never) get the new time? */
static bool condition_holds(enum gf_expiry_condition condition, uint64_t current_ms,
                            uint64_t when_ms)
{
    switch (condition) {
    case GF_EXPIRY_ALWAYS:
        return true;
    case GF_EXPIRY_NX:
        return current_ms == 0;
    case GF_EXPIRY_XX:
        return current_ms != 0;
    case GF_EXPIRY_GT:
        return current_ms != 0 && when_ms > current_ms;
    case GF_EXPIRY_LT:
        return current_ms == 0 || when_ms < current_ms;
    }
    gf_panic(__FILE__, __LINE__, "a condition is one of them");
}

/* False when there is no memory. */
static bool part_expire(const struct gf_expiring_type *type, struct gf_hash *hash,
                        struct gf_bytes part, struct gf_expiry expiry, enum outcome *ret_outcome)
{
    struct gf_dict_entry entry;

    if (!type->get(hash, part, &entry)) {
        *ret_outcome = OUTCOME_NO_FIELD;
    } else if (!condition_holds(expiry.condition, entry.expire_ms, expiry.when_ms)) {
        *ret_outcome = OUTCOME_CONDITION;
    } else if (expiry.when_ms <= hash->x->now_ms) {
        type->remove(hash, part);
        *ret_outcome = OUTCOME_REMOVED;
    } else {
        *ret_outcome = OUTCOME_DONE;
        return type->set_expire(hash, part, expiry.when_ms);
    }
    return true;
}

#define OUTCOMES_INLINE 64u /* fields of a command that need no memory */

/* The answer comes last, because there may be no memory; what was done before that stays. */
void gf_expiries_set(const struct gf_expiring_type *type, struct gf_hash *hash,
                     struct gf_args *parts, struct gf_expiry expiry)
{
    struct gf_exec *x = hash->x;
    uint32_t count = gf_args_left(parts);
    int8_t few[OUTCOMES_INLINE];
    int8_t *outcomes = count <= OUTCOMES_INLINE ? few : gf_alloc_try(GF_MEMORY_OTHER, count);
    bool good = outcomes != NULL;
    struct gf_buf names = {0};
    bool changed = false;

    if (hash->object)
        gf_hash_purge(hash);
    for (uint32_t i = 0; good && i < count; i++) {
        struct gf_bytes part = gf_args_next(parts);
        enum outcome outcome;

        good = part_expire(type, hash, part, expiry, &outcome);
        outcomes[i] = (int8_t)outcome;
        changed |= outcome >= OUTCOME_DONE;
        if (outcome >= OUTCOME_DONE)
            gf_subkeys_note(x, type->subkeys, &names, part);
    }
    if (changed)
        type->changed(hash, expiry.when_ms <= x->now_ms ? type->remove_event : type->expire_event,
                      &names);
    if (good) {
        gf_reply_array(x->reply, count);
        for (uint32_t i = 0; i < count; i++)
            gf_reply_int(x->reply, outcomes[i]);
    } else {
        gf_reply_error(x->reply, GF_MSG_OOM);
    }
    if (outcomes != few)
        gf_free(GF_MEMORY_OTHER, outcomes);
}

static void expire_in(struct gf_exec *x, int64_t unit_ms, uint64_t base_ms)
{
    struct gf_expiry expiry = {0};
    struct gf_args fields = {0};
    struct gf_hash hash;

    if (gf_hash_find(x, gf_args_next(x->args), &hash) &&
        gf_hash_read_when(x, gf_args_next(x->args), unit_ms, base_ms, &expiry.when_ms) &&
        expire_read(x, &fields, &expiry.condition))
        gf_expiries_set(&field_type, &hash, &fields, expiry);
}

static void hexpire(struct gf_exec *x)
{
    expire_in(x, 1000, x->now_ms);
}

static void hpexpire(struct gf_exec *x)
{
    expire_in(x, 1, x->now_ms);
}

static void hexpireat(struct gf_exec *x)
{
    expire_in(x, 1000, 0);
}

static void hpexpireat(struct gf_exec *x)
{
    expire_in(x, 1, 0);
}

/* HTTL and its relatives. */

void gf_expiries_answer(const struct gf_expiring_type *type, const struct gf_hash *hash,
                        struct gf_args *parts, uint64_t unit_ms, uint64_t base_ms)
{
    struct gf_reply *reply = hash->x->reply;

    gf_reply_array(reply, gf_args_left(parts));
    while (gf_args_left(parts) > 0) {
        struct gf_dict_entry entry;

        if (!type->get(hash, gf_args_next(parts), &entry))
            gf_reply_int(reply, OUTCOME_NO_FIELD);
        else if (entry.expire_ms == 0)
            gf_reply_int(reply, OUTCOME_NO_EXPIRY);
        else
            gf_reply_int(reply, (int64_t)((entry.expire_ms - base_ms + unit_ms - 1) / unit_ms));
    }
}

static void expiry_answer(struct gf_exec *x, uint64_t unit_ms, uint64_t base_ms)
{
    struct gf_hash hash;

    if (gf_hash_find(x, gf_args_next(x->args), &hash) && gf_hash_read_fields(x))
        gf_expiries_answer(&field_type, &hash, x->args, unit_ms, base_ms);
}

static void httl(struct gf_exec *x)
{
    expiry_answer(x, 1000, x->now_ms);
}

static void hpttl(struct gf_exec *x)
{
    expiry_answer(x, 1, x->now_ms);
}

static void hexpiretime(struct gf_exec *x)
{
    expiry_answer(x, 1000, 0);
}

static void hpexpiretime(struct gf_exec *x)
{
    expiry_answer(x, 1, 0);
}

/* Taking an expiry away needs no memory: its number gets shorter. */
static enum outcome part_persist(const struct gf_expiring_type *type, struct gf_hash *hash,
                                 struct gf_bytes part)
{
    struct gf_dict_entry entry;
    bool done;

    if (!type->get(hash, part, &entry))
        return OUTCOME_NO_FIELD;
    if (entry.expire_ms == 0)
        return OUTCOME_NO_EXPIRY;
    done = type->set_expire(hash, part, 0);
    GF_ASSERT(done);
    return OUTCOME_DONE;
}

void gf_expiries_remove(const struct gf_expiring_type *type, struct gf_hash *hash,
                        struct gf_args *parts)
{
    struct gf_exec *x = hash->x;
    struct gf_buf names = {0};
    bool changed = false;

    if (hash->object)
        gf_hash_purge(hash);
    gf_reply_array(x->reply, gf_args_left(parts));
    while (gf_args_left(parts) > 0) {
        struct gf_bytes part = gf_args_next(parts);
        enum outcome outcome = part_persist(type, hash, part);

        changed |= outcome == OUTCOME_DONE;
        if (outcome == OUTCOME_DONE)
            gf_subkeys_note(x, type->subkeys, &names, part);
        gf_reply_int(x->reply, outcome);
    }
    if (changed)
        type->changed(hash, type->persist_event, &names);
}

static void hpersist(struct gf_exec *x)
{
    struct gf_hash hash;

    if (gf_hash_find(x, gf_args_next(x->args), &hash) && gf_hash_read_fields(x))
        gf_expiries_remove(&field_type, &hash, x->args);
}

/* clang-format off */
#define KEY {.name = "key", .type = GF_ARG_KEY}
#define FIELDS                                                                                    \
    {.name = "fields", .type = GF_ARG_BLOCK, .token = "FIELDS",                                   \
     GF_ARGS({.name = "numfields", .type = GF_ARG_INTEGER},                                       \
             {.name = "field", .type = GF_ARG_STRING, .flags = GF_ARG_MULTIPLE})}
/* A row of the four setters, and one of the four getters. */
#define SETTER(command, function, time, kind, what)                                               \
    {                                                                                             \
        .name = command, .run = function, .flags = GF_WRITE | GF_GROWS | GF_FAST, .arity = -6,    \
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RW | GF_KEY_UPDATE,     \
        .since = "7.4.0", .group = "hash", .complexity = "O(N) in the number of fields named",    \
        .summary = what,                                                                          \
        GF_ARGS(KEY, {.name = time, .type = kind}, GF_EXPIRY_CONDITION, FIELDS),                  \
    }
#define GETTER(command, function, what)                                                           \
    {                                                                                             \
        .name = command, .run = function, .flags = GF_READ | GF_FAST, .arity = -5,                \
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RO | GF_KEY_ACCESS,     \
        .since = "7.4.0", .group = "hash", .complexity = "O(N) in the number of fields named",    \
        .summary = what,                                                                          \
        GF_ARGS(KEY, FIELDS),                                                                     \
    }

static const struct gf_command commands[] = {
    SETTER("HEXPIRE", hexpire, "seconds", GF_ARG_INTEGER,
           "Lets fields expire in some seconds."),
    SETTER("HPEXPIRE", hpexpire, "milliseconds", GF_ARG_INTEGER,
           "Lets fields expire in some milliseconds."),
    SETTER("HEXPIREAT", hexpireat, "unix-time-seconds", GF_ARG_UNIX_TIME,
           "Lets fields expire at a Unix time in seconds."),
    SETTER("HPEXPIREAT", hpexpireat, "unix-time-milliseconds", GF_ARG_UNIX_TIME,
           "Lets fields expire at a Unix time in milliseconds."),
    GETTER("HTTL", httl, "The seconds that fields have left."),
    GETTER("HPTTL", hpttl, "The milliseconds that fields have left."),
    GETTER("HEXPIRETIME", hexpiretime, "When fields expire, as a Unix time in seconds."),
    GETTER("HPEXPIRETIME", hpexpiretime, "When fields expire, as a Unix time in milliseconds."),
    {
        .name = "HPERSIST", .run = hpersist, .flags = GF_WRITE | GF_FAST, .arity = -5,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RW | GF_KEY_UPDATE,
        .since = "7.4.0", .group = "hash", .complexity = "O(N) in the number of fields named",
        .summary = "Takes the expiry of fields away.",
        GF_ARGS(KEY, FIELDS),
    },
};
/* clang-format on */

const struct gf_module gf_hash_expire_module = {
    .abi = GF_MODULE_ABI,
    .name = "hash_expire",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
