/* Members that move to another sorted set, with their scores: ZMOVE, BZMOVE, ZMOVEMEMBER.
 *
 * They are composed (subcall.h): a read chooses the pairs, and ZADD and ZREM move them.
 */
#include "core/alloc.h"
#include "modules/arguments/timeout.h"
#include "modules/zsets/zsets_bounds.h"
#include "modules/zsets/zsets_taken.h"

#define SOURCE(x) ((x)->args->words[1])
#define DESTINATION(x) ((x)->args->words[2])

/* Checks the keys' types. A source that is its own destination counts as empty. */
static bool source_count(struct gf_exec *x, uint64_t *ret_count)
{
    uint64_t count, unused;

    if (!gf_subcall_count(x, GF_SUBCALL("ZCARD", SOURCE(x)), &count) ||
        (count > 0 && !gf_subcall_count(x, GF_SUBCALL("ZCARD", DESTINATION(x)), &unused)))
        return false;
    *ret_count = gf_bytes_equal(SOURCE(x), DESTINATION(x)) ? 0 : count;
    return true;
}

/* Moves and answers them. If ZADD runs out of memory, both sets have some of them. */
static void pairs_move(struct gf_exec *x, const struct gf_subcall_answer *pairs)
{
    struct gf_bytes *words;

    if (pairs->count == 0) {
        gf_reply_null_array(x->reply);
        return;
    }
    words = gf_subcall_words(x, "ZADD", DESTINATION(x), pairs->count);
    if (!words)
        return;
    for (uint32_t i = 0; i < pairs->count; i++)
        words[2 + i] = pairs->texts[i ^ 1]; /* the score comes first */
    if (gf_subcall_write(x, words, 2 + pairs->count) &&
        gf_zset_write_members(x, "ZREM", SOURCE(x), pairs))
        gf_zset_reply_taken(x, pairs);
    gf_free(GF_MEMORY_OTHER, words);
}

/* ---- ZMOVE and BZMOVE ------------------------------------------------------------------------ */

struct choice {
    bool highest;
    const struct gf_bytes *bounds; /* the two words behind BYSCORE; or NULL */
    uint64_t count;                /* at most */
    bool blocks;
    uint64_t timeout_ms;
};

static struct choice choice_read(struct gf_exec *x, bool blocks)
{
    struct gf_args *args = x->args;
    struct choice choice = {.count = 1, .blocks = blocks};
    struct gf_zset_bounds bounds;

    args->index = 3;
    if (gf_args_skip_if(args, "MAX")) {
        choice.highest = true;
    } else if (!blocks && gf_args_left(args) > 2 && gf_args_skip_if(args, "BYSCORE")) {
        choice.bounds = &args->words[args->index];
        choice.count = INT64_MAX;
        gf_zset_bounds_read(args, GF_ZSET_BY_SCORE, false, &bounds);
    } else if (!gf_args_skip_if(args, "MIN")) {
        gf_args_fail(args, GF_MSG_SYNTAX);
    }
    if (blocks)
        choice.timeout_ms = gf_timeout_read(x, gf_args_next(args));
    if (gf_args_left(args) == 2 && gf_args_skip_if(args, "COUNT"))
        choice.count = (uint64_t)gf_args_next_within(
            args, blocks, INT64_MAX, blocks ? GF_MSG_COUNT_POSITIVE : GF_MSG_MUST_BE_POSITIVE);
    return choice;
}

static bool choice_fetch(struct gf_exec *x, const struct choice *choice,
                         struct gf_subcall_answer *pairs)
{
    char text[GF_I64_TEXT_MAX];

    if (!choice->bounds)
        return gf_zset_fetch_end(x, SOURCE(x), choice->count, choice->highest, pairs);
    return gf_subcall_fetch(x,
                            GF_SUBCALL("ZRANGE", SOURCE(x), choice->bounds[0], choice->bounds[1],
                                       GF_BYTES("BYSCORE"), GF_BYTES("WITHSCORES"),
                                       GF_BYTES("LIMIT"), GF_BYTES("0"),
                                       gf_bytes_of_u64(text, choice->count)),
                            pairs);
}

static void choice_move(struct gf_exec *x, struct choice choice)
{
    struct gf_subcall_answer pairs = {0};
    uint64_t count;

    if (!gf_args_finish(x->args, x->reply) || !source_count(x, &count))
        return;
    if (count == 0 && choice.blocks && !gf_bytes_equal(SOURCE(x), DESTINATION(x)) &&
        gf_exec_wait(x, choice.timeout_ms))
        return;
    if (count == 0 || choice.count == 0 || choice_fetch(x, &choice, &pairs))
        pairs_move(x, &pairs);
    gf_subcall_answer_deinit(&pairs);
}

static void zmove(struct gf_exec *x)
{
    choice_move(x, choice_read(x, false));
}

static void bzmove(struct gf_exec *x)
{
    choice_move(x, choice_read(x, true));
}

/* ---- ZMOVEMEMBER ----------------------------------------------------------------------------- */

struct named {
    const struct gf_bytes *members;
    uint32_t count;
    uint32_t flags; /* GF_ZSET_NX or GF_ZSET_XX */
};

/* The condition stands before the members, or behind them. */
static struct named named_read(struct gf_args *args)
{
    struct named named = {0};

    for (args->index = 3; gf_args_left(args) > 0 && args->error == GF_MSG_NONE;) {
        if (gf_args_skip_if(args, "NX")) {
            named.flags |= GF_ZSET_NX;
        } else if (gf_args_skip_if(args, "XX")) {
            named.flags |= GF_ZSET_XX;
        } else if (!named.members && gf_args_skip_if(args, "MEMBERS")) {
            int64_t count = gf_args_next_within(args, 1, INT64_MAX, GF_MSG_MUST_BE_POSITIVE);

            if (count > gf_args_left(args))
                break;
            named.members = &args->words[args->index];
            named.count = (uint32_t)count;
            args->index += named.count;
        } else {
            gf_args_fail(args, GF_MSG_SYNTAX);
        }
    }
    if (!named.members)
        gf_args_fail(args, GF_MSG_SYNTAX);
    if (named.flags == (GF_ZSET_NX | GF_ZSET_XX))
        gf_args_fail(args, GF_MSG_ZADD_NX_XX);
    return named;
}

static bool scores_fetch(struct gf_exec *x, const struct named *named, struct gf_bytes key,
                         struct gf_subcall_answer *scores)
{
    struct gf_bytes *words = gf_subcall_words(x, "ZMSCORE", key, named->count);
    bool is_done;

    if (!words)
        return false;
    memcpy(words + 2, named->members, named->count * sizeof(*words));
    is_done = gf_subcall_peek(x, words, 2 + named->count, scores);
    gf_free(GF_MEMORY_OTHER, words);
    return is_done;
}

/* Those that the source has, and that meet the condition, each once. False: there is no memory. */
static bool pairs_choose(struct gf_exec *x, const struct named *named,
                         const struct gf_subcall_answer scores[2], struct gf_subcall_answer *pairs)
{
    enum gf_dict_put_result put = GF_DICT_ADDED;
    struct gf_dict seen;

    pairs->texts = gf_alloc_try(GF_MEMORY_OTHER, 2 * sizeof(*pairs->texts) * named->count);
    if (!pairs->texts)
        return false;
    gf_dict_init(&seen, GF_DICT_KEYS, x->key_hash);
    for (uint32_t i = 0; i < scores[0].count && put != GF_DICT_NO_MEMORY; i++) {
        bool is_there = i < scores[1].count && scores[1].texts[i].data;

        gf_exec_pause(x, 2);
        if (!scores[0].texts[i].data || (named->flags & (is_there ? GF_ZSET_NX : GF_ZSET_XX)))
            continue;
        put = gf_dict_put(&seen, named->members[i], NULL, NULL);
        if (put != GF_DICT_ADDED)
            continue;
        pairs->texts[pairs->count++] = named->members[i];
        pairs->texts[pairs->count++] = scores[0].texts[i];
    }
    gf_dict_free_paced(&seen, &x->pace);
    return put != GF_DICT_NO_MEMORY;
}

static void zmovemember(struct gf_exec *x)
{
    struct named named = named_read(x->args);
    struct gf_subcall_answer scores[2] = {0}; /* in the source, and in the destination */
    struct gf_subcall_answer pairs = {0};
    uint64_t count;

    if (!gf_args_ok(x->args, x->reply) || gf_exec_is_long(x, named.count) ||
        !source_count(x, &count))
        return;
    if (count == 0 || (scores_fetch(x, &named, SOURCE(x), &scores[0]) &&
                       (!named.flags || scores_fetch(x, &named, DESTINATION(x), &scores[1])))) {
        if (pairs_choose(x, &named, scores, &pairs))
            pairs_move(x, &pairs);
        else
            gf_reply_error(x->reply, GF_MSG_OOM);
    }
    gf_subcall_answer_deinit(&pairs);
    gf_subcall_answer_deinit(&scores[0]);
    gf_subcall_answer_deinit(&scores[1]);
}

/* ---- rows ------------------------------------------------------------------------------------ */

/* clang-format off */

static const struct gf_key_spec move_keys[] = {
    {.flags = GF_KEY_RW | GF_KEY_ACCESS | GF_KEY_DELETE, .begin_index = 1, .step = 1},
    {.flags = GF_KEY_RW | GF_KEY_INSERT | GF_KEY_UPDATE, .begin_index = 2, .step = 1},
};

#define FLAGS (GF_WRITE | GF_GROWS | GF_SLICED | GF_POSTPONES)
#define MOVE                                                                                      \
    .more_flags = GF_COMPOSED | GF_REPLACEABLE | GF_HANDS_OVER,                                   \
    .key_first = 1, .key_last = 2, .key_step = 1,                                                 \
    .key_specs = move_keys, .key_specs_count = GF_COUNT(move_keys),                               \
    .since = "8.12.0", .group = "sorted-set",                                                     \
    .complexity = "O(M log N), N = members of the larger sorted set, M = members moved"
#define ROUTE {.name = "source", .type = GF_ARG_KEY}, {.name = "destination", .type = GF_ARG_KEY}
#define ENDS                                                                                      \
    {.name = "min", .type = GF_ARG_TOKEN, .token = "MIN"},                                        \
    {.name = "max", .type = GF_ARG_TOKEN, .token = "MAX"}
#define COUNT {.name = "count", .type = GF_ARG_INTEGER, .token = "COUNT", .flags = GF_ARG_OPTIONAL}

static const struct gf_command commands[] = {
    {
        .name = "ZMOVE", .run = zmove, .flags = FLAGS, .arity = -4, MOVE,
        .summary = "Moves the lowest or highest members, or a range of scores, to another sorted set.",
        GF_ARGS(ROUTE,
                {.name = "where", .type = GF_ARG_ONEOF,
                 GF_ARGS(ENDS,
                         {.name = "byscore", .type = GF_ARG_BLOCK, .token = "BYSCORE",
                          GF_ARGS({.name = "score-min", .type = GF_ARG_DOUBLE},
                                  {.name = "score-max", .type = GF_ARG_DOUBLE})})},
                COUNT),
    },
    {
        .name = "BZMOVE", .run = bzmove, .flags = FLAGS | GF_BLOCKING | GF_POPS | GF_INEXACT,
        .arity = -5, MOVE,
        .summary = "As ZMOVE with MIN or MAX; waits for a member to move.",
        GF_ARGS(ROUTE, {.name = "where", .type = GF_ARG_ONEOF, GF_ARGS(ENDS)},
                {.name = "timeout", .type = GF_ARG_DOUBLE}, COUNT),
    },
    {
        .name = "ZMOVEMEMBER", .run = zmovemember, .flags = FLAGS, .arity = -6, MOVE,
        .summary = "Moves the members that are named to another sorted set.",
        GF_ARGS(ROUTE,
                {.name = "condition", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "nx", .type = GF_ARG_TOKEN, .token = "NX"},
                         {.name = "xx", .type = GF_ARG_TOKEN, .token = "XX"})},
                {.name = "members", .type = GF_ARG_BLOCK, .token = "MEMBERS",
                 GF_ARGS({.name = "nummembers", .type = GF_ARG_INTEGER},
                         {.name = "member", .type = GF_ARG_STRING, .flags = GF_ARG_MULTIPLE})}),
    },
};

/* clang-format on */

const struct gf_module gf_zset_move_module = {
    .abi = GF_MODULE_ABI,
    .name = "zsets_move",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
