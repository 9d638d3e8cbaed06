/* Popping from the first list that is not empty: LMPOP, and the blocking BLPOP, BRPOP, BLMPOP. */
#include "modules/arguments/timeout.h"
#include "modules/lists/lists.h"
#include "modules/registry.h"

/* first_found - the first list of so many keys, from the next word on.
 *
 * Returns    false when one that comes first is no list: the error is answered then. object NULL:
 *            there is none.
 */
static bool first_found(struct gf_exec *x, uint64_t keys, struct gf_list_value *ret_list)
{
    ret_list->object = NULL;
    for (; keys > 0; keys--) {
        if (!gf_list_find_next(x, ret_list))
            return false;
        if (ret_list->object != NULL)
            return true;
    }
    return true;
}

/* pop_or_wait - BLPOP and BRPOP: the last word is the time. */
static void pop_or_wait(struct gf_exec *x, bool front)
{
    uint64_t timeout_ms = gf_timeout_read(x, x->args->words[x->args->count - 1]);
    struct gf_list_value list;

    if (!gf_args_ok(x->args, x->reply) || !first_found(x, x->args->count - 2, &list))
        return;
    if (list.object != NULL) {
        gf_reply_array(x->reply, 2);
        gf_reply_bulk(x->reply, list.place.key);
        gf_list_pop_reply(x, &list, 1, front);
        gf_list_popped(x, &list, 1, front);
    } else if (!gf_exec_wait(x, timeout_ms)) {
        gf_reply_null_array(x->reply);
    }
}

static void blpop(struct gf_exec *x)
{
    pop_or_wait(x, true);
}

static void brpop(struct gf_exec *x)
{
    pop_or_wait(x, false);
}

/* What LMPOP and BLMPOP are to do. */
struct many {
    uint64_t keys;
    uint32_t keys_index; /* word of the first */
    uint64_t count;
    bool front;
};

/* many_read - keys, end and count, from the number of keys on. */
static struct many many_read(struct gf_args *args)
{
    struct many many = {.count = 1};

    many.keys = (uint64_t)gf_args_next_within(args, 1, INT64_MAX, GF_MSG_NUMKEYS);
    many.keys_index = args->index;
    if (many.keys >= gf_args_left(args)) {
        gf_args_fail(args, GF_MSG_SYNTAX);
        return many;
    }
    args->index += (uint32_t)many.keys;
    if (!gf_list_next_end(args, &many.front))
        return many;
    if (gf_args_left(args) >= 2 && gf_args_skip_if(args, "COUNT"))
        many.count = (uint64_t)gf_args_next_within(args, 1, INT64_MAX, GF_MSG_COUNT_POSITIVE);
    if (gf_args_left(args) > 0)
        gf_args_fail(args, GF_MSG_SYNTAX);
    return many;
}

/* many_pop - false when all lists are empty: nothing is answered then. */
static bool many_pop(struct gf_exec *x, const struct many *many)
{
    uint64_t count = many->count;
    struct gf_list_value list;

    x->args->index = many->keys_index;
    if (!first_found(x, many->keys, &list))
        return true;
    if (list.object == NULL)
        return false;
    if (count > gf_list_count(&list))
        count = gf_list_count(&list);
    if (gf_list_pop_is_long(x, &list, count, many->front))
        return true;
    gf_reply_array(x->reply, 2);
    gf_reply_bulk(x->reply, list.place.key);
    gf_reply_array(x->reply, count);
    gf_list_pop_reply(x, &list, count, many->front);
    gf_list_popped(x, &list, count, many->front);
    return true;
}

static void lmpop(struct gf_exec *x)
{
    struct many many = many_read(x->args);

    if (gf_args_ok(x->args, x->reply) && !many_pop(x, &many))
        gf_reply_null_array(x->reply);
}

static void blmpop(struct gf_exec *x)
{
    struct gf_bytes time = gf_args_next(x->args);
    struct many many = many_read(x->args);
    uint64_t timeout_ms = gf_timeout_read(x, time);

    if (gf_args_ok(x->args, x->reply) && !many_pop(x, &many) && !gf_exec_wait(x, timeout_ms))
        gf_reply_null_array(x->reply);
}

static uint32_t lmpop_keys_find(const struct gf_bytes *words, uint32_t count, uint32_t *ret_indexes,
                                uint32_t max)
{
    return gf_command_counted_keys(words, count, 1, ret_indexes, max);
}

static uint32_t blmpop_keys_find(const struct gf_bytes *words, uint32_t count,
                                 uint32_t *ret_indexes, uint32_t max)
{
    return gf_command_counted_keys(words, count, 2, ret_indexes, max);
}

/* clang-format off */

static const struct gf_history wait_history[] = {
    {.since = "6.0.0", .what = "The time may have a fraction."},
};

static const struct gf_key_spec lmpop_keys[] = {
    {.flags = GF_KEY_RW | GF_KEY_ACCESS | GF_KEY_DELETE,
     .begin_index = 1, .counted = true, .step = 1},
};

static const struct gf_key_spec blmpop_keys[] = {
    {.flags = GF_KEY_RW | GF_KEY_ACCESS | GF_KEY_DELETE,
     .begin_index = 2, .counted = true, .step = 1},
};

static const struct gf_command commands[] = {
    {
        .name = "LMPOP", .run = lmpop,
        .flags = GF_WRITE | GF_MOVABLE | GF_SLICED | GF_POSTPONES, .arity = -4,
        .find_keys = lmpop_keys_find,
        .key_specs = lmpop_keys, .key_specs_count = GF_COUNT(lmpop_keys),
        .since = "7.0.0", .group = "list",
        .complexity = "O(N+M), N: keys given; M: elements taken",
        .summary = "Takes elements from an end of the first of several lists that has some.",
        GF_ARGS({.name = "numkeys", .type = GF_ARG_INTEGER},
                {.name = "key", .type = GF_ARG_KEY, .flags = GF_ARG_MULTIPLE},
                GF_LIST_ENDS("where"),
                {.name = "count", .type = GF_ARG_INTEGER, .flags = GF_ARG_OPTIONAL, .token = "COUNT"}),
    },
    {
        .name = "BLPOP", .run = blpop,
        .flags = GF_WRITE | GF_BLOCKING | GF_POPS | GF_INEXACT, .arity = -3,
        .key_first = 1, .key_last = -2, .key_step = 1,
        .key_flags = GF_KEY_RW | GF_KEY_ACCESS | GF_KEY_DELETE,
        .history = wait_history, .history_count = GF_COUNT(wait_history),
        .since = "2.0.0", .group = "list",
        .complexity = "O(N) in the number of keys",
        .summary = "Takes the first element of the first of several lists that has some; waits for one.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY, .flags = GF_ARG_MULTIPLE},
                {.name = "timeout", .type = GF_ARG_DOUBLE}),
    },
    {
        .name = "BRPOP", .run = brpop,
        .flags = GF_WRITE | GF_BLOCKING | GF_POPS | GF_INEXACT, .arity = -3,
        .key_first = 1, .key_last = -2, .key_step = 1,
        .key_flags = GF_KEY_RW | GF_KEY_ACCESS | GF_KEY_DELETE,
        .history = wait_history, .history_count = GF_COUNT(wait_history),
        .since = "2.0.0", .group = "list",
        .complexity = "O(N) in the number of keys",
        .summary = "Takes the last element of the first of several lists that has some; waits for one.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY, .flags = GF_ARG_MULTIPLE},
                {.name = "timeout", .type = GF_ARG_DOUBLE}),
    },
    {
        .name = "BLMPOP", .run = blmpop,
        .flags = GF_WRITE | GF_BLOCKING | GF_POPS | GF_MOVABLE | GF_SLICED | GF_POSTPONES |
                 GF_INEXACT,
        .arity = -5,
        .find_keys = blmpop_keys_find,
        .key_specs = blmpop_keys, .key_specs_count = GF_COUNT(blmpop_keys),
        .since = "7.0.0", .group = "list",
        .complexity = "O(N+M), N: keys given; M: elements taken",
        .summary = "As LMPOP; waits for a list that has some.",
        GF_ARGS({.name = "timeout", .type = GF_ARG_DOUBLE},
                {.name = "numkeys", .type = GF_ARG_INTEGER},
                {.name = "key", .type = GF_ARG_KEY, .flags = GF_ARG_MULTIPLE},
                GF_LIST_ENDS("where"),
                {.name = "count", .type = GF_ARG_INTEGER, .flags = GF_ARG_OPTIONAL, .token = "COUNT"}),
    },
};

/* clang-format on */

const struct gf_module gf_list_wait_module = {
    .abi = GF_MODULE_ABI,
    .name = "lists_wait",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
