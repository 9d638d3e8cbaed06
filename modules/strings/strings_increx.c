/* INCREX: a counter with bounds and an expiry.
 *
 * Integers and floats share the arithmetic. A long double holds every 64-bit integer exactly, and
 * also the sum or difference of any two.
 */
#include <float.h>
#include <math.h>

#include "modules/strings/strings.h"
#include "modules/strings/strings_options.h"

_Static_assert(LDBL_MANT_DIG >= 64, "integers are counted in a long double");

/* A command line, read. */
struct increx {
    bool has_increment;
    bool is_float;
    bool saturates;
    bool keeps_expiry;                 /* ENX */
    const struct gf_bytes *lower_word; /* or NULL */
    const struct gf_bytes *upper_word; /* or NULL */
    struct gf_string_options ttl;
    long double increment, lower, upper;
    uint64_t expire_ms; /* 0: none was given */
};

static bool fail(struct gf_exec *x, enum gf_message_id error)
{
    gf_reply_error(x->reply, error);
    return false;
}

static bool fail_for(struct gf_exec *x, enum gf_message_id error, const char *name)
{
    gf_reply_error_explain(x->reply, error, name, "");
    return false;
}

/* `name` is what the error calls the word. */
static bool number_parse(struct gf_exec *x, const struct increx *c, const char *name,
                         struct gf_bytes word, long double *ret_number)
{
    int64_t integer;

    if (c->is_float)
        return gf_bytes_parse_long_double(word, ret_number) ||
               fail_for(x, GF_MSG_NAMED_NOT_FLOAT, name);
    if (!gf_bytes_parse_i64(word, &integer))
        return fail_for(x, GF_MSG_NAMED_NOT_INTEGER, name);
    *ret_number = (long double)integer;
    return true;
}

static bool increment_parse(struct gf_exec *x, struct increx *c, bool is_float,
                            struct gf_bytes word)
{
    c->has_increment = true;
    c->is_float = is_float;
    if (!number_parse(x, c, "Increment", word, &c->increment))
        return false;
    return !isinf(c->increment) || fail_for(x, GF_MSG_NAMED_INFINITE, "BYFLOAT increment");
}

/* An option that is one word; false when there is none. */
static bool flag_read(struct gf_args *args, struct increx *c)
{
    if (!c->saturates && gf_args_skip_if(args, "SATURATE"))
        c->saturates = true;
    else if (!c->keeps_expiry && c->ttl.given != GF_STRING_PERSIST && gf_args_skip_if(args, "ENX"))
        c->keeps_expiry = true;
    else if (!c->keeps_expiry && c->ttl.given == 0 && gf_args_skip_if(args, "PERSIST"))
        c->ttl.given = GF_STRING_PERSIST;
    else
        return false;
    return true;
}

/* An option with a value; false when an error was answered. */
static bool pair_read(struct gf_exec *x, struct increx *c)
{
    struct gf_bytes name = gf_args_next(x->args);
    uint32_t unit = gf_string_option_of(name) & GF_STRING_EXPIRES;
    bool is_float = gf_bytes_is(name, "BYFLOAT");
    const struct gf_bytes *value;

    if (gf_args_left(x->args) == 0)
        return fail(x, GF_MSG_SYNTAX);
    value = &x->args->words[x->args->index++];
    if (!c->has_increment && (is_float || gf_bytes_is(name, "BYINT")))
        return increment_parse(x, c, is_float, *value);
    if (c->lower_word == NULL && gf_bytes_is(name, "LBOUND"))
        c->lower_word = value;
    else if (c->upper_word == NULL && gf_bytes_is(name, "UBOUND"))
        c->upper_word = value;
    else if (c->ttl.given == 0 && unit != 0)
        c->ttl = (struct gf_string_options){.given = unit, .amount = *value};
    else
        return fail(x, GF_MSG_SYNTAX);
    return true;
}

static bool bounds_parse(struct gf_exec *x, struct increx *c)
{
    c->lower = c->is_float ? -LDBL_MAX : (long double)INT64_MIN;
    c->upper = c->is_float ? LDBL_MAX : (long double)INT64_MAX;
    if (c->lower_word != NULL && !number_parse(x, c, "LBOUND", *c->lower_word, &c->lower))
        return false;
    if (c->upper_word != NULL && !number_parse(x, c, "UBOUND", *c->upper_word, &c->upper))
        return false;
    return c->lower <= c->upper || fail(x, GF_MSG_INCREX_BOUNDS);
}

static bool options_read(struct gf_exec *x, struct increx *c)
{
    while (gf_args_left(x->args) > 0) {
        if (!flag_read(x->args, c) && !pair_read(x, c))
            return false;
    }
    if (!bounds_parse(x, c))
        return false;
    if (c->keeps_expiry && c->ttl.given == 0)
        return fail(x, GF_MSG_INCREX_ENX);
    return gf_string_options_expire(x, &c->ttl, &c->expire_ms);
}

static bool value_parse(struct gf_exec *x, const struct increx *c, const struct gf_object *object,
                        long double *ret_number)
{
    char text[GF_I64_TEXT_MAX];

    *ret_number = 0;
    if (object != NULL && !number_parse(x, c, "value", gf_string_bytes(object, text), ret_number))
        return false;
    return !isinf(*ret_number) || fail_for(x, GF_MSG_NAMED_INFINITE, "value");
}

/* A jump to a bound can be too large for the reply. */
static bool change_check(struct gf_exec *x, const struct increx *c, long double change)
{
    if (c->is_float)
        return !isinf(change) || fail(x, GF_MSG_INCREX_INFINITE);
    return (change >= INT64_MIN && change <= INT64_MAX) || fail(x, GF_MSG_INCREX_OVERFLOW);
}

/* A float is stored as text even when it is whole, as by INCRBYFLOAT. */
static bool number_put(struct gf_exec *x, const struct increx *c, long double number,
                       uint64_t expire_ms)
{
    struct gf_bytes key = x->args->words[1];
    struct gf_value value = {.type = GF_TYPE_STRING, .encoding = GF_STRING_INT};
    char text[GF_LONG_DOUBLE_TEXT_MAX];
    int64_t integer;

    if (c->is_float) {
        value.bytes = (struct gf_bytes){.data = text, .size = gf_long_double_format(text, number)};
        value.encoding =
            value.bytes.size <= GF_STRING_EMBSTR_MAX ? GF_STRING_EMBSTR : GF_STRING_RAW;
    } else {
        integer = (int64_t)number;
        value.bytes = (struct gf_bytes){.data = (const char *)&integer, .size = sizeof(integer)};
    }
    if (gf_keyspace_put(x->keyspace, x->key_hash, key, &value, expire_ms, x->now_ms) == NULL)
        return fail(x, GF_MSG_OOM);
    gf_exec_changed(x, x->db, key, GF_EVENT_STRING, c->is_float ? "incrbyfloat" : "incrby");
    return true;
}

/* An expiry in the past removes the key instead. */
static bool store(struct gf_exec *x, const struct increx *c, struct gf_object *object,
                  long double number)
{
    struct gf_bytes key = x->args->words[1];
    uint64_t old_ms = object != NULL ? gf_object_expire_ms(object) : 0;
    bool expires = c->expire_ms != 0 && !(c->keeps_expiry && old_ms != 0);
    bool persists = c->ttl.given == GF_STRING_PERSIST && old_ms != 0;

    if (expires && c->expire_ms <= x->now_ms) {
        if (object != NULL) {
            gf_keyspace_remove(x->keyspace, x->key_hash, object);
            gf_exec_changed(x, x->db, key, GF_EVENT_GENERIC, "del");
        }
        return true;
    }
    if (!number_put(x, c, number, expires || persists ? c->expire_ms : old_ms))
        return false;
    if (expires || persists)
        gf_exec_event(x, x->db, key, GF_EVENT_GENERIC, expires ? "expire" : "persist");
    return true;
}

static void answer(struct gf_exec *x, const struct increx *c, long double number,
                   long double change)
{
    gf_reply_array(x->reply, 2);
    if (c->is_float) {
        gf_reply_long_double(x->reply, number);
        gf_reply_long_double(x->reply, change);
    } else {
        gf_reply_int(x->reply, (int64_t)number);
        gf_reply_int(x->reply, (int64_t)change);
    }
}

static void increx(struct gf_exec *x)
{
    struct gf_bytes key = gf_args_next(x->args);
    struct increx c = {.increment = 1};
    struct gf_object *object;
    long double old, sum, number;

    if (!options_read(x, &c) || !gf_string_find(x, key, &object) ||
        !value_parse(x, &c, object, &old))
        return;
    sum = old + c.increment;
    number = fminl(fmaxl(sum, c.lower), c.upper);
    if (!c.saturates && (number != sum || isinf(sum)))
        answer(x, &c, old, 0);
    else if (change_check(x, &c, number - old) && store(x, &c, object, number))
        answer(x, &c, number, number - old);
}

/* clang-format off */

static const struct gf_command commands[] = {
    {
        .name = "INCREX", .run = increx, .arity = -2,
        .more_flags = GF_REPLACEABLE,
        .flags = GF_WRITE | GF_GROWS | GF_FAST | GF_INEXACT,
        .key_first = 1, .key_last = 1, .key_step = 1,
        .key_flags = GF_KEY_RW | GF_KEY_ACCESS | GF_KEY_UPDATE,
        .since = "8.8.0", .group = "string", .complexity = "O(1)",
        .summary = "Adds to a number within bounds, and sets or removes its expiry.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                {.name = "increment", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "float", .type = GF_ARG_DOUBLE, .token = "BYFLOAT"},
                         {.name = "integer", .type = GF_ARG_INTEGER, .token = "BYINT"})},
                {.name = "saturate", .type = GF_ARG_TOKEN, .token = "SATURATE",
                 .flags = GF_ARG_OPTIONAL},
                {.name = "lowerbound", .type = GF_ARG_STRING, .token = "LBOUND",
                 .flags = GF_ARG_OPTIONAL},
                {.name = "upperbound", .type = GF_ARG_STRING, .token = "UBOUND",
                 .flags = GF_ARG_OPTIONAL},
                {.name = "expiration", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS(GF_STRING_ARGS_IN(NULL), GF_STRING_ARGS_AT(NULL),
                         {.name = "persist", .type = GF_ARG_TOKEN, .token = "PERSIST"})},
                {.name = "enx", .type = GF_ARG_TOKEN, .token = "ENX", .flags = GF_ARG_OPTIONAL}),
    },
};

/* clang-format on */

const struct gf_module gf_string_increx_module = {
    .abi = GF_MODULE_ABI,
    .name = "strings_increx",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
