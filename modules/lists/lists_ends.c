/* Both ends of one list: LPUSH, LPOP and their relatives, LLEN. */
#include "core/assert.h"
#include "modules/lists/lists.h"
#include "modules/subcall.h"

/* Pushing. */

static size_t words_size(const struct gf_args *args)
{
    size_t size = 0;

    for (uint32_t i = args->index; i < args->count; i++)
        size += args->words[i].size;
    return size;
}

/* push_all - the words left, one after the other; none of them when there is no memory. */
static bool push_all(struct gf_exec *x, struct gf_list_value *list, bool front)
{
    uint64_t before = gf_list_count(list);

    if (!list->quick) /* else it stays one */
        gf_list_grows(x, list, words_size(x->args), gf_args_left(x->args));
    while (gf_args_left(x->args) > 0) {
        if (gf_list_push(list, gf_args_next(x->args), front)) {
            gf_subcall_pause(x, 1);
            continue;
        }
        if (list->deque != NULL)
            gf_list_drop(list, gf_list_count(list) - before, front, NULL);
        gf_list_forget(list);
        return false;
    }
    return gf_list_store(x, list, false);
}

/* push_run - all four pushes.
 *
 * make       make the key when there is none
 */
static void push_run(struct gf_exec *x, bool front, bool make)
{
    struct gf_list_value list;

    if (!gf_list_find_next(x, &list))
        return;
    if (list.object == NULL && !make) {
        gf_reply_int(x->reply, 0);
        return;
    }
    if (!push_all(x, &list, front)) {
        gf_reply_error(x->reply, GF_MSG_OOM);
        return;
    }
    gf_exec_changed(x, x->db, list.place.key, GF_EVENT_LIST, front ? "lpush" : "rpush");
    gf_reply_int(x->reply, (int64_t)gf_list_count(&list));
}

static void lpush(struct gf_exec *x)
{
    push_run(x, true, true);
}

static void rpush(struct gf_exec *x)
{
    push_run(x, false, true);
}

static void lpushx(struct gf_exec *x)
{
    push_run(x, true, false);
}

static void rpushx(struct gf_exec *x)
{
    push_run(x, false, false);
}

/* Popping. */

void gf_list_popped(struct gf_exec *x, struct gf_list_value *list, uint64_t count, bool front)
{
    char text[GF_I64_TEXT_MAX];
    bool empty = gf_list_count(list) == 0;
    /* Nothing grows, so storing a small list cannot fail; a big one stays where it is. */
    bool stored = gf_list_store(x, list, true);

    GF_ASSERT(stored);
    GF_EXEC_DID(x, front ? GF_BYTES("LPOP") : GF_BYTES("RPOP"), list->place.key,
                gf_bytes_of_u64(text, count));
    gf_exec_changed(x, x->db, list->place.key, GF_EVENT_LIST, front ? "lpop" : "rpop");
    if (empty)
        gf_exec_event(x, x->db, list->place.key, GF_EVENT_GENERIC, "del");
}

void gf_list_pop_reply(struct gf_exec *x, struct gf_list_value *list, uint64_t count, bool front)
{
    struct gf_element element;
    uint32_t steps;

    GF_ASSERT(count <= gf_list_count(list));
    for (; count > 0; count--) {
        gf_list_peek(list, front, &element);
        gf_list_reply(x->reply, &element);
        steps = element.is_number ? 1 : 1 + (uint32_t)(element.rest.size / 512);
        gf_list_pop(list, front, &element);
        if (count > 1)
            gf_exec_pause(x, steps);
    }
}

/* pop_one - LPOP and RPOP without a count. */
static void pop_one(struct gf_exec *x, bool front)
{
    struct gf_list_value list;

    if (!gf_list_find_next(x, &list))
        return;
    if (list.object == NULL) {
        gf_reply_null(x->reply);
        return;
    }
    gf_list_pop_reply(x, &list, 1, front);
    gf_list_popped(x, &list, 1, front);
}

/* pop_many - with one: an array of so many, as far as there are. */
static void pop_many(struct gf_exec *x, bool front)
{
    struct gf_place place = gf_place_next(x);
    uint64_t count = (uint64_t)gf_args_next_within(x->args, 0, INT64_MAX, GF_MSG_MUST_BE_POSITIVE);
    struct gf_list_value list;

    if (!gf_args_ok(x->args, x->reply) || !gf_list_find(x, place, &list))
        return;
    if (list.object == NULL) {
        gf_reply_null_array(x->reply);
        return;
    }
    if (count > gf_list_count(&list))
        count = gf_list_count(&list);
    if (gf_list_pop_is_long(x, &list, count, front))
        return;
    gf_reply_array(x->reply, count);
    if (count == 0)
        return;
    gf_list_pop_reply(x, &list, count, front);
    gf_list_popped(x, &list, count, front);
}

static void pop_run(struct gf_exec *x, bool front)
{
    if (GF_LIKELY(x->args->count == 2))
        pop_one(x, front);
    else if (x->args->count == 3)
        pop_many(x, front);
    else
        gf_reply_error_format(x->reply, GF_MSG_WRONG_ARITY, gf_bytes_of(front ? "lpop" : "rpop"),
                              GF_BYTES(""));
}

static void lpop(struct gf_exec *x)
{
    pop_run(x, true);
}

static void rpop(struct gf_exec *x)
{
    pop_run(x, false);
}

static void llen(struct gf_exec *x)
{
    struct gf_list_value list;

    if (gf_list_find_next(x, &list))
        gf_reply_int(x->reply, (int64_t)gf_list_count(&list));
}

/* clang-format off */

static const struct gf_history push_history[] = {
    {.since = "2.4.0", .what = "More than one element."},
};

static const struct gf_history pushx_history[] = {
    {.since = "4.0.0", .what = "More than one element."},
};

static const struct gf_history pop_history[] = {
    {.since = "6.2.0", .what = "The number of elements."},
};

static const struct gf_command commands[] = {
    {
        .name = "LPUSH", .run = lpush, .flags = GF_WRITE | GF_GROWS | GF_FAST, .arity = -3,
        .more_flags = GF_HANDS_OVER,
        .key_first = 1, .key_last = 1, .key_step = 1,
        .key_flags = GF_KEY_RW | GF_KEY_INSERT,
        .history = push_history, .history_count = GF_COUNT(push_history),
        .since = "1.0.0", .group = "list",
        .complexity = "O(N) in the number of elements added",
        .summary = "Puts elements in front of a list, one after the other; makes the list when there is none.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                {.name = "element", .type = GF_ARG_STRING, .flags = GF_ARG_MULTIPLE}),
    },
    {
        .name = "RPUSH", .run = rpush, .flags = GF_WRITE | GF_GROWS | GF_FAST, .arity = -3,
        .more_flags = GF_HANDS_OVER,
        .key_first = 1, .key_last = 1, .key_step = 1,
        .key_flags = GF_KEY_RW | GF_KEY_INSERT,
        .history = push_history, .history_count = GF_COUNT(push_history),
        .since = "1.0.0", .group = "list",
        .complexity = "O(N) in the number of elements added",
        .summary = "Puts elements behind the last of a list; makes the list when there is none.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                {.name = "element", .type = GF_ARG_STRING, .flags = GF_ARG_MULTIPLE}),
    },
    {
        .name = "LPUSHX", .run = lpushx, .flags = GF_WRITE | GF_GROWS | GF_FAST, .arity = -3,
        .more_flags = GF_HANDS_OVER,
        .key_first = 1, .key_last = 1, .key_step = 1,
        .key_flags = GF_KEY_RW | GF_KEY_INSERT,
        .history = pushx_history, .history_count = GF_COUNT(pushx_history),
        .since = "2.2.0", .group = "list",
        .complexity = "O(N) in the number of elements added",
        .summary = "Puts elements in front of a list that exists.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                {.name = "element", .type = GF_ARG_STRING, .flags = GF_ARG_MULTIPLE}),
    },
    {
        .name = "RPUSHX", .run = rpushx, .flags = GF_WRITE | GF_GROWS | GF_FAST, .arity = -3,
        .more_flags = GF_HANDS_OVER,
        .key_first = 1, .key_last = 1, .key_step = 1,
        .key_flags = GF_KEY_RW | GF_KEY_INSERT,
        .history = pushx_history, .history_count = GF_COUNT(pushx_history),
        .since = "2.2.0", .group = "list",
        .complexity = "O(N) in the number of elements added",
        .summary = "Puts elements behind the last of a list that exists.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                {.name = "element", .type = GF_ARG_STRING, .flags = GF_ARG_MULTIPLE}),
    },
    {
        .name = "LPOP", .run = lpop, .flags = GF_WRITE | GF_FAST | GF_SLICED, .arity = -2,
        .key_first = 1, .key_last = 1, .key_step = 1,
        .key_flags = GF_KEY_RW | GF_KEY_ACCESS | GF_KEY_DELETE,
        .history = pop_history, .history_count = GF_COUNT(pop_history),
        .since = "1.0.0", .group = "list",
        .complexity = "O(N) in the number of elements taken",
        .summary = "Takes the first elements of a list and answers them.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                {.name = "count", .type = GF_ARG_INTEGER, .flags = GF_ARG_OPTIONAL, .since = "6.2.0"}),
    },
    {
        .name = "RPOP", .run = rpop, .flags = GF_WRITE | GF_FAST | GF_SLICED, .arity = -2,
        .key_first = 1, .key_last = 1, .key_step = 1,
        .key_flags = GF_KEY_RW | GF_KEY_ACCESS | GF_KEY_DELETE,
        .history = pop_history, .history_count = GF_COUNT(pop_history),
        .since = "1.0.0", .group = "list",
        .complexity = "O(N) in the number of elements taken",
        .summary = "Takes the last elements of a list and answers them.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                {.name = "count", .type = GF_ARG_INTEGER, .flags = GF_ARG_OPTIONAL, .since = "6.2.0"}),
    },
    {
        .name = "LLEN", .run = llen, .flags = GF_READ | GF_FAST, .arity = 2,
        .key_first = 1, .key_last = 1, .key_step = 1,
        .key_flags = GF_KEY_RO,
        .since = "1.0.0", .group = "list",
        .complexity = "O(1)",
        .summary = "How many elements a list has.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY}),
    },
};

/* clang-format on */

const struct gf_module gf_list_ends_module = {
    .abi = GF_MODULE_ABI,
    .name = "lists_ends",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
