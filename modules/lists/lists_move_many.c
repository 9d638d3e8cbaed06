/* Moving several elements between lists: LMOVEM, BLMOVEM. They are composed (subcall.h). */
#include "core/alloc.h"
#include "modules/arguments/timeout.h"
#include "modules/lists/lists.h"
#include "modules/subcall.h"

struct move {
    struct gf_bytes from;
    struct gf_bytes to;
    bool from_front;
    bool to_front;
    bool blocks;
    uint64_t timeout_ms;
    uint64_t count;
    bool is_exact; /* fewer than `count` are not moved */
    bool is_bulk;  /* they keep their order; otherwise they go one by one */
};

static struct move move_read(struct gf_exec *x, bool blocks)
{
    struct gf_args *args = x->args;
    struct move move = {.from = gf_args_next(args), .blocks = blocks, .count = 1};

    move.to = gf_args_next(args);
    if (!gf_list_next_end(args, &move.from_front) || !gf_list_next_end(args, &move.to_front))
        return move;
    if (blocks)
        move.timeout_ms = gf_timeout_read(x, gf_args_next(args));
    if (gf_args_left(args) != 3)
        return move;
    move.is_exact = gf_args_skip_if(args, "EXACTLY");
    if (!move.is_exact && !gf_args_skip_if(args, "COUNT"))
        return move;
    move.count = (uint64_t)gf_args_next_within(args, 1, INT64_MAX, GF_MSG_COUNT_POSITIVE);
    move.is_bulk = gf_args_skip_if(args, "BULK");
    if (!move.is_bulk && !gf_args_skip_if(args, "OBO"))
        gf_args_fail(args, GF_MSG_SYNTAX);
    return move;
}

static struct gf_bytes end_word(bool front)
{
    return front ? GF_BYTES("LEFT") : GF_BYTES("RIGHT");
}

/* The elements, in the order that they will have in the destination. */
static bool elements_fetch(struct gf_exec *x, const struct move *move,
                           struct gf_subcall_answer *elements)
{
    char text[GF_I64_TEXT_MAX];
    int64_t count = (int64_t)move->count;
    struct gf_bytes index = gf_bytes_of_i64(text, move->from_front ? count - 1 : -count);
    bool reverses = !move->is_bulk && move->from_front == move->to_front;

    if (!gf_subcall_fetch(x,
                          GF_SUBCALL("LRANGE", move->from, move->from_front ? GF_BYTES("0") : index,
                                     move->from_front ? index : GF_BYTES("-1")),
                          elements))
        return false;
    for (uint32_t i = 0; reverses && i < elements->count / 2; i++) {
        struct gf_bytes first = elements->texts[i];

        elements->texts[i] = elements->texts[elements->count - 1 - i];
        elements->texts[elements->count - 1 - i] = first;
    }
    return true;
}

/* The element that the index-th push brings. */
static struct gf_bytes pushed_at(const struct move *move, const struct gf_subcall_answer *elements,
                                 uint32_t index)
{
    return elements->texts[move->to_front ? elements->count - 1 - index : index];
}

static bool move_between(struct gf_exec *x, const struct move *move,
                         const struct gf_subcall_answer *elements)
{
    struct gf_bytes *push =
        gf_subcall_words(x, move->to_front ? "LPUSH" : "RPUSH", move->to, elements->count);
    char text[GF_I64_TEXT_MAX];
    const struct gf_bytes pop[] = {move->from_front ? GF_BYTES("LPOP") : GF_BYTES("RPOP"),
                                   move->from, gf_bytes_of_u64(text, elements->count)};
    bool is_done;

    if (!push)
        return false;
    for (uint32_t i = 0; i < elements->count; i++)
        push[2 + i] = pushed_at(move, elements, i);
    is_done =
        gf_subcall_write(x, push, 2 + elements->count) && gf_subcall_write(x, pop, GF_COUNT(pop));
    gf_free(GF_MEMORY_OTHER, push);
    return is_done;
}

/* Adds copies where the elements will be once the originals have gone. Returns how many there was
 * memory for: those whose originals are nearest to their end. */
static uint32_t copies_add(struct gf_exec *x, const struct move *move, struct gf_list_value *list,
                           const struct gf_subcall_answer *elements)
{
    uint32_t count = elements->count, added = 0;

    for (; added < count; added++) {
        struct gf_bytes text = pushed_at(move, elements, added);
        uint64_t inner = move->to_front ? count : gf_list_count(list) - count;

        if (move->from_front != move->to_front ? !gf_list_push(list, text, move->to_front)
                                               : !gf_list_insert(list, inner, text))
            break;
        gf_exec_pause(x, 2);
    }
    return added;
}

/* Returns false if memory has run out. The list has all its elements then, in some order. */
static bool list_rearrange(struct gf_exec *x, const struct move *move,
                           const struct gf_subcall_answer *elements)
{
    struct gf_list_value list;
    uint32_t added;

    if (move->is_bulk && move->from_front == move->to_front)
        return true;
    (void)gf_list_find(x, gf_place_of(x, x->db, move->from), &list);
    gf_list_grows(x, &list, 0, 0);
    added = copies_add(x, move, &list, elements);
    gf_list_drop(&list, added, move->from_front, &x->pace);
    return gf_list_store(x, &list, true) && added == elements->count;
}

/* A pop and a push would delete the list in between, with its expiry, if all elements move. */
static bool move_within(struct gf_exec *x, const struct move *move,
                        const struct gf_subcall_answer *elements)
{
    char text[GF_I64_TEXT_MAX];
    const struct gf_bytes words[] = {GF_BYTES("LMOVEM"),
                                     move->from,
                                     move->to,
                                     end_word(move->from_front),
                                     end_word(move->to_front),
                                     GF_BYTES("COUNT"),
                                     gf_bytes_of_u64(text, move->count),
                                     move->is_bulk ? GF_BYTES("BULK") : GF_BYTES("OBO")};
    bool is_done;

    if (gf_subcall_is_remote(x))
        return gf_subcall_write(x, words, GF_COUNT(words));
    is_done = list_rearrange(x, move, elements);
    if (!is_done)
        gf_reply_error(x->reply, GF_MSG_OOM);
    else if (x->events->did)
        x->events->did(x->events, x, words, GF_COUNT(words));
    gf_exec_changed(x, x->db, move->to, GF_EVENT_LIST, move->to_front ? "lpush" : "rpush");
    gf_exec_event(x, x->db, move->from, GF_EVENT_LIST, move->from_front ? "lpop" : "rpop");
    return is_done;
}

static void elements_move(struct gf_exec *x, const struct move *move)
{
    struct gf_subcall_answer elements = {0};

    if (elements_fetch(x, move, &elements) &&
        (gf_bytes_equal(move->from, move->to) ? move_within(x, move, &elements)
                                              : move_between(x, move, &elements))) {
        gf_reply_array(x->reply, elements.count);
        for (uint32_t i = 0; i < elements.count; i++) {
            gf_reply_bulk(x->reply, elements.texts[i]);
            gf_exec_pause(x, 1);
        }
    }
    gf_subcall_answer_deinit(&elements);
}

static void move_run(struct gf_exec *x, struct move move)
{
    uint64_t length = 0;

    if (!gf_args_finish(x->args, x->reply) ||
        (!gf_timeout_has_passed(x) && !gf_subcall_count(x, GF_SUBCALL("LLEN", move.from), &length)))
        return;
    if (length < move.count)
        move.count = move.is_exact ? 0 : length;
    if (move.count > 0)
        elements_move(x, &move);
    else if (!move.blocks || !gf_exec_wait(x, move.timeout_ms))
        gf_reply_null_array(x->reply);
}

static void lmovem(struct gf_exec *x)
{
    move_run(x, move_read(x, false));
}

static void blmovem(struct gf_exec *x)
{
    move_run(x, move_read(x, true));
}

/* clang-format off */

static const struct gf_key_spec move_keys[] = {
    {.flags = GF_KEY_RW | GF_KEY_ACCESS | GF_KEY_DELETE, .begin_index = 1, .step = 1},
    {.flags = GF_KEY_RW | GF_KEY_INSERT, .begin_index = 2, .step = 1},
};

#define MOVE                                                                                      \
    .more_flags = GF_COMPOSED | GF_REPLACEABLE | GF_HANDS_OVER,                                   \
    .key_first = 1, .key_last = 2, .key_step = 1,                                                 \
    .key_specs = move_keys, .key_specs_count = GF_COUNT(move_keys),                               \
    .since = "8.10.0", .group = "list", .complexity = "O(N) in the elements moved"
#define ROUTE                                                                                     \
    {.name = "source", .type = GF_ARG_KEY}, {.name = "destination", .type = GF_ARG_KEY},          \
    GF_LIST_ENDS("wherefrom"), GF_LIST_ENDS("whereto")
#define HOW_MANY                                                                                  \
    {.name = "how-many", .type = GF_ARG_BLOCK, .flags = GF_ARG_OPTIONAL,                          \
     GF_ARGS({.name = "selector", .type = GF_ARG_ONEOF,                                           \
              GF_ARGS({.name = "count", .type = GF_ARG_INTEGER, .token = "COUNT"},                \
                      {.name = "exactly", .type = GF_ARG_INTEGER, .token = "EXACTLY"})},          \
             {.name = "ordering", .type = GF_ARG_ONEOF,                                           \
              GF_ARGS({.name = "obo", .type = GF_ARG_TOKEN, .token = "OBO"},                      \
                      {.name = "bulk", .type = GF_ARG_TOKEN, .token = "BULK"})})}

static const struct gf_command commands[] = {
    {
        .name = "LMOVEM", .run = lmovem, .arity = -5, MOVE,
        .flags = GF_WRITE | GF_GROWS | GF_SLICED | GF_POSTPONES,
        .summary = "Moves up to, or exactly, a number of elements to another list and answers them.",
        GF_ARGS(ROUTE, HOW_MANY),
    },
    {
        /* No GF_POPS: with EXACTLY it may wait though its source exists. */
        .name = "BLMOVEM", .run = blmovem, .arity = -6, MOVE,
        .flags = GF_WRITE | GF_GROWS | GF_BLOCKING | GF_SLICED | GF_POSTPONES | GF_INEXACT,
        .summary = "As LMOVEM; waits for enough elements to move.",
        GF_ARGS(ROUTE, {.name = "timeout", .type = GF_ARG_DOUBLE}, HOW_MANY),
    },
};

/* clang-format on */

const struct gf_module gf_list_move_many_module = {
    .abi = GF_MODULE_ABI,
    .name = "lists_move_many",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
