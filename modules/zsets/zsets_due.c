/* Members whose score is a time that has come: ZPOPDUE, ZMOVEDUE and their blocking forms.
 *
 * A member is due when its score is at most x->now_ms, in seconds or in milliseconds. A command
 * that waits is run again when one of its sorted sets changes, and at the earliest score that it
 * has seen (gf_wait.retry_ms). The server keeps nothing else about it, so a new leader needs only
 * the sorted set.
 */
#include "modules/arguments/timeout.h"
#include "modules/lists/lists.h"
#include "modules/registry.h"
#include "modules/zsets/zsets_taken.h"

#define RETRY_MS_MAX 5000 /* timers do not follow a clock that jumps forward */

struct due {
    uint32_t first; /* word of the first sorted set */
    uint32_t sources_count;
    uint64_t count_max;
    uint32_t unit_ms; /* of the scores */
    bool blocks;
    uint64_t timeout_ms;
    bool moves; /* to the list in word 2 */
    bool to_front;
};

/* ---- the words ------------------------------------------------------------------------------- */

static void options_read(struct gf_args *args, struct due *due)
{
    due->count_max = 1;
    due->unit_ms = 1000;
    while (gf_args_left(args) > 0 && args->error == GF_MSG_NONE) {
        if (gf_args_left(args) > 1 && gf_args_skip_if(args, "COUNT"))
            due->count_max =
                (uint64_t)gf_args_next_within(args, 1, INT64_MAX, GF_MSG_COUNT_POSITIVE);
        else if (gf_args_skip_if(args, "MILLISECONDS"))
            due->unit_ms = 1;
        else
            gf_args_fail(args, GF_MSG_SYNTAX);
    }
}

static struct due pop_read(struct gf_exec *x, bool blocks)
{
    struct gf_args *args = x->args;
    struct due due = {.blocks = blocks};
    int64_t count;

    if (blocks)
        due.timeout_ms = gf_timeout_read(x, gf_args_next(args));
    count = gf_args_next_within(args, 1, INT64_MAX, GF_MSG_NUMKEYS);
    if (count > gf_args_left(args)) {
        gf_args_fail(args, GF_MSG_SYNTAX);
        return due;
    }
    due.first = args->index;
    due.sources_count = (uint32_t)count;
    args->index += due.sources_count;
    options_read(args, &due);
    return due;
}

static struct due move_read(struct gf_exec *x, bool blocks)
{
    struct due due = {.first = 1, .sources_count = 1, .blocks = blocks, .moves = true};

    x->args->index = 3;
    if (gf_list_next_end(x->args, &due.to_front) && blocks)
        due.timeout_ms = gf_timeout_read(x, gf_args_next(x->args));
    options_read(x->args, &due);
    return due;
}

/* ---- taking ---------------------------------------------------------------------------------- */

/* The division rounds as the parser does, so a score such as "1700000000.123" is due at once. */
static double score_now(const struct gf_exec *x, const struct due *due)
{
    return (double)x->now_ms / due->unit_ms;
}

/* The lowest score of a sorted set; infinite if there is none. */
static bool earliest_find(struct gf_exec *x, struct gf_bytes key, double *ret_score)
{
    struct gf_subcall_answer pairs = {0};
    bool is_good = gf_subcall_peek(
        x, GF_SUBCALL("ZRANGE", key, GF_BYTES("0"), GF_BYTES("0"), GF_BYTES("WITHSCORES")), &pairs);

    *ret_score = pairs.count == 2 ? gf_zset_score_of(&pairs, 0) : __builtin_inf();
    gf_subcall_answer_deinit(&pairs);
    return is_good;
}

/* How many are taken from a sorted set that has a due member. */
static bool due_count(struct gf_exec *x, const struct due *due, struct gf_bytes key,
                      uint64_t *ret_count)
{
    char text[GF_DOUBLE_TEXT_MAX];
    struct gf_bytes now = {.data = text, .size = gf_double_format(text, score_now(x, due))};
    uint64_t count = 1;

    if (due->count_max > 1 &&
        !gf_subcall_count(x, GF_SUBCALL("ZCOUNT", key, GF_BYTES("-inf"), now), &count))
        return false;
    *ret_count = count < due->count_max ? count : due->count_max;
    return true;
}

/* The push comes first, because only it can fail. */
static void due_take(struct gf_exec *x, const struct due *due, struct gf_bytes key)
{
    struct gf_subcall_answer pairs = {0};
    char text[GF_I64_TEXT_MAX];
    uint64_t count;

    if (due_count(x, due, key, &count) && gf_zset_fetch_end(x, key, count, false, &pairs) &&
        (!due->moves ||
         gf_zset_write_members(x, due->to_front ? "LPUSH" : "RPUSH", x->args->words[2], &pairs)) &&
        gf_subcall_write(x, GF_SUBCALL("ZPOPMIN", key, gf_bytes_of_u64(text, count)))) {
        if (!due->moves) {
            gf_reply_array(x->reply, 2);
            gf_reply_bulk(x->reply, key);
        }
        gf_zset_reply_taken(x, &pairs);
    }
    gf_subcall_answer_deinit(&pairs);
}

/* ---- waiting --------------------------------------------------------------------------------- */

/* For gf_wait.retry_ms. The score is not due yet. */
static uint32_t retry_ms_of(const struct gf_exec *x, const struct due *due, double score)
{
    double left_ms = score * due->unit_ms - (double)x->now_ms;
    uint32_t whole_ms;

    if (left_ms >= RETRY_MS_MAX)
        return __builtin_isinf(score) ? 0 : RETRY_MS_MAX;
    whole_ms = left_ms > 1 ? (uint32_t)left_ms : 1;
    return whole_ms + (whole_ms < left_ms);
}

static void due_run(struct gf_exec *x, struct due due)
{
    double earliest = __builtin_inf();

    if (!gf_args_ok(x->args, x->reply))
        return;
    for (uint32_t i = 0; i < due.sources_count && !gf_timeout_has_passed(x); i++) {
        struct gf_bytes key = x->args->words[due.first + i];
        double score;

        if (!earliest_find(x, key, &score))
            return;
        if (score <= score_now(x, &due)) {
            due_take(x, &due, key);
            return;
        }
        earliest = score < earliest ? score : earliest;
    }
    if (due.blocks && gf_exec_wait(x, due.timeout_ms))
        x->wait->retry_ms = retry_ms_of(x, &due, earliest);
    else
        gf_reply_null_array(x->reply);
}

/* ---- rows ------------------------------------------------------------------------------------ */

static void zpopdue(struct gf_exec *x)
{
    due_run(x, pop_read(x, false));
}

static void bzpopdue(struct gf_exec *x)
{
    due_run(x, pop_read(x, true));
}

static void zmovedue(struct gf_exec *x)
{
    due_run(x, move_read(x, false));
}

static void bzmovedue(struct gf_exec *x)
{
    due_run(x, move_read(x, true));
}

static uint32_t zpopdue_keys_find(const struct gf_bytes *words, uint32_t count,
                                  uint32_t *ret_indexes, uint32_t max)
{
    return gf_command_counted_keys(words, count, 1, ret_indexes, max);
}

static uint32_t bzpopdue_keys_find(const struct gf_bytes *words, uint32_t count,
                                   uint32_t *ret_indexes, uint32_t max)
{
    return gf_command_counted_keys(words, count, 2, ret_indexes, max);
}

/* clang-format off */

#define TAKEN (GF_KEY_RW | GF_KEY_ACCESS | GF_KEY_DELETE)

static const struct gf_key_spec zpopdue_keys[] = {
    {.flags = TAKEN, .begin_index = 1, .counted = true, .step = 1},
};

static const struct gf_key_spec bzpopdue_keys[] = {
    {.flags = TAKEN, .begin_index = 2, .counted = true, .step = 1},
};

static const struct gf_key_spec move_keys[] = {
    {.flags = TAKEN, .begin_index = 1, .step = 1},
    {.flags = GF_KEY_RW | GF_KEY_INSERT, .begin_index = 2, .step = 1},
};

#define TIMEOUT {.name = "timeout", .type = GF_ARG_DOUBLE}
#define SOURCES                                                                                   \
    {.name = "numkeys", .type = GF_ARG_INTEGER},                                                  \
    {.name = "key", .type = GF_ARG_KEY, .flags = GF_ARG_MULTIPLE}
#define ROUTE                                                                                     \
    {.name = "source", .type = GF_ARG_KEY}, {.name = "list", .type = GF_ARG_KEY},                 \
    GF_LIST_ENDS("whereto")
#define OPTIONS                                                                                   \
    {.name = "count", .type = GF_ARG_INTEGER, .token = "COUNT", .flags = GF_ARG_OPTIONAL},        \
    {.name = "milliseconds", .type = GF_ARG_TOKEN, .token = "MILLISECONDS",                       \
     .flags = GF_ARG_OPTIONAL}
#define POP_COMPLEXITY "O(K + M log N), K = keys, N = members of that set, M = members taken"
#define MOVE_COMPLEXITY "O(M log N), N = members of the sorted set, M = members moved"

static const struct gf_command commands[] = {
    {
        .name = "ZPOPDUE", .run = zpopdue, .arity = -3,
        .flags = GF_WRITE | GF_MOVABLE | GF_SLICED | GF_POSTPONES,
        .more_flags = GF_COMPOSED | GF_REPLACEABLE,
        .find_keys = zpopdue_keys_find,
        .key_specs = zpopdue_keys, .key_specs_count = GF_COUNT(zpopdue_keys),
        .since = "8.0.0", .group = "sorted-set", .complexity = POP_COMPLEXITY,
        .summary = "Takes away members whose score is a time that has come. Only go-fish has it.",
        GF_ARGS(SOURCES, OPTIONS),
    },
    {
        .name = "BZPOPDUE", .run = bzpopdue, .arity = -4,
        .flags = GF_WRITE | GF_BLOCKING | GF_MOVABLE | GF_SLICED | GF_POSTPONES | GF_INEXACT,
        .more_flags = GF_COMPOSED | GF_REPLACEABLE,
        .find_keys = bzpopdue_keys_find,
        .key_specs = bzpopdue_keys, .key_specs_count = GF_COUNT(bzpopdue_keys),
        .since = "8.0.0", .group = "sorted-set", .complexity = POP_COMPLEXITY,
        .summary = "As ZPOPDUE; waits until a member is due.",
        GF_ARGS(TIMEOUT, SOURCES, OPTIONS),
    },
    {
        .name = "ZMOVEDUE", .run = zmovedue, .arity = -4,
        .flags = GF_WRITE | GF_GROWS | GF_SLICED | GF_POSTPONES,
        .more_flags = GF_COMPOSED | GF_REPLACEABLE | GF_HANDS_OVER,
        .key_first = 1, .key_last = 2, .key_step = 1,
        .key_specs = move_keys, .key_specs_count = GF_COUNT(move_keys),
        .since = "8.0.0", .group = "sorted-set", .complexity = MOVE_COMPLEXITY,
        .summary = "Moves members whose score is a time that has come to a list. Only go-fish has it.",
        GF_ARGS(ROUTE, OPTIONS),
    },
    {
        .name = "BZMOVEDUE", .run = bzmovedue, .arity = -5,
        .flags = GF_WRITE | GF_GROWS | GF_BLOCKING | GF_SLICED | GF_POSTPONES | GF_INEXACT,
        .more_flags = GF_COMPOSED | GF_REPLACEABLE | GF_HANDS_OVER,
        .key_first = 1, .key_last = 2, .key_step = 1,
        .key_specs = move_keys, .key_specs_count = GF_COUNT(move_keys),
        .since = "8.0.0", .group = "sorted-set", .complexity = MOVE_COMPLEXITY,
        .summary = "As ZMOVEDUE; waits until a member is due.",
        GF_ARGS(ROUTE, TIMEOUT, OPTIONS),
    },
};

/* clang-format on */

const struct gf_module gf_zset_due_module = {
    .abi = GF_MODULE_ABI,
    .name = "zsets_due",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
