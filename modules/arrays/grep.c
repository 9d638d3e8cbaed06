/* ARGREP: the indexes of the values that meet any, or all, of some predicates. */
#include <ctype.h>

#include "core/alloc.h"
#include "core/text.h"
#include "modules/arrays/call.h"
#include "modules/arrays/posix_regex.h"

#define PREDICATES_MAX 250u
#define PATTERN_SIZE_MAX 2048u
#define COMPILE_STEPS_MAX (1u << 20) /* of all patterns; it bounds the memory of their programs */
#define REGEX_STEPS 16u              /* of a short value, where a comparison takes 1 */
#define SEARCH_SIZE 65536u           /* bytes between two pauses */

enum kind { EXACT, MATCH, GLOB, RE, KINDS_COUNT };

struct predicate {
    enum kind kind;
    struct gf_bytes text;
    struct gf_regex *regex; /* owned; or NULL */
};

struct grep {
    struct gf_exec *x;
    struct predicate *predicates; /* owned */
    uint32_t count;
    uint64_t limit;
    bool needs_all;
    bool ignores_case;
    bool with_values;
    uint64_t value_steps;   /* that all predicates take for a short value */
    uint64_t compile_steps; /* a guess */
};

/* ---- reading the request --------------------------------------------------------------------- */

static bool predicate_read(struct grep *grep, enum kind kind)
{
    struct gf_exec *x = grep->x;
    struct gf_bytes text = gf_args_next(x->args);

    if (!gf_args_ok(x->args, x->reply))
        return false;
    if (grep->count == PREDICATES_MAX)
        return gf_array_refuse(x, "ERR too many predicates, maximum is 250");
    if (kind == RE && text.size > PATTERN_SIZE_MAX)
        return gf_array_refuse(x, "ERR regular expression is too long, maximum is 2048 bytes");
    grep->predicates[grep->count++] = (struct predicate){.kind = kind, .text = text};
    grep->value_steps += (kind == RE ? REGEX_STEPS : 1) + text.size / 16;
    if (kind == RE)
        grep->compile_steps +=
            gf_text_has_any(text, GF_BYTES("{")) ? GF_REGEX_CODES_MAX : text.size;
    return true;
}

static bool word_read(struct grep *grep)
{
    static const char *const kinds[] = {"EXACT", "MATCH", "GLOB", "RE"};
    struct gf_args *args = grep->x->args;

    for (enum kind kind = 0; kind < KINDS_COUNT; kind++) {
        if (gf_args_skip_if(args, kinds[kind]))
            return predicate_read(grep, kind);
    }
    if (gf_args_skip_if(args, "LIMIT"))
        return gf_array_next_limit(grep->x, &grep->limit);
    if (gf_args_skip_if(args, "AND"))
        grep->needs_all = true;
    else if (gf_args_skip_if(args, "OR"))
        grep->needs_all = false;
    else if (gf_args_skip_if(args, "WITHVALUES"))
        grep->with_values = true;
    else if (gf_args_skip_if(args, "NOCASE"))
        grep->ignores_case = true;
    else
        return gf_args_finish(args, grep->x->reply);
    return true;
}

static bool words_read(struct grep *grep)
{
    struct gf_args *args = grep->x->args;

    while (gf_args_left(args) > 0) {
        if (!word_read(grep))
            return false;
    }
    if (grep->count == 0)
        gf_args_fail(args, GF_MSG_SYNTAX);
    return gf_args_finish(args, grep->x->reply);
}

/* "+" stands for the last index in use, which is not known yet. */
static bool bound_read(struct gf_exec *x, uint64_t *ret_index)
{
    bool is_last = gf_args_skip_if(x->args, "+");

    *ret_index = is_last ? UINT64_MAX : 0;
    return is_last || gf_args_skip_if(x->args, "-") || gf_array_next_index(x, ret_index);
}

static bool patterns_compile(struct grep *grep)
{
    struct gf_budget budget = gf_budget_unlimited(&grep->x->pace);

    budget.steps_left = COMPILE_STEPS_MAX;
    for (struct predicate *p = grep->predicates; p < grep->predicates + grep->count; p++) {
        const char *error =
            p->kind == RE ? gf_posix_regex_compile(p->text, grep->ignores_case, &budget, &p->regex)
                          : NULL;

        if (error)
            return gf_array_refuse(grep->x, error);
    }
    return true;
}

/* ---- matching -------------------------------------------------------------------------------- */

/* Whether `text`, which is long enough, begins with `part` in any case. */
static bool begins_with(const char *text, struct gf_bytes part, struct gf_pace *pace)
{
    for (size_t i = 0; i < part.size; i++) {
        if (tolower((uint8_t)text[i]) != tolower((uint8_t)part.data[i]))
            return false;
        if (i % 16 == 15)
            gf_pace_step(pace, 1);
    }
    return true;
}

static bool contains_in_any_case(struct gf_bytes text, struct gf_bytes part, struct gf_pace *pace)
{
    for (size_t at = 0; at + part.size <= text.size; at++) {
        if (begins_with(text.data + at, part, pace))
            return true;
        if (at % 16 == 15)
            gf_pace_step(pace, 1);
    }
    return false;
}

static bool contains(struct gf_bytes text, struct gf_bytes part, struct gf_pace *pace)
{
    for (size_t at = 0; at + part.size <= text.size; at += SEARCH_SIZE + part.size) {
        struct gf_bytes piece = gf_text_head(gf_text_skip(text, at), SEARCH_SIZE + 2 * part.size);

        if (part.size == 0 || memmem(piece.data, piece.size, part.data, part.size))
            return true;
        gf_pace_step(pace, (uint32_t)(piece.size / GF_PACE_STEP_SIZE));
    }
    return false;
}

static bool predicate_holds(const struct grep *grep, const struct predicate *p,
                            struct gf_bytes text)
{
    struct gf_budget budget = gf_budget_unlimited(&grep->x->pace);

    if (p->kind == RE)
        return gf_regex_matches(p->regex, text, &budget);
    if (p->kind == MATCH)
        return (grep->ignores_case ? contains_in_any_case : contains)(text, p->text, budget.pace);
    if (p->kind == GLOB && text.size > 0) /* not even "*" matches an empty value */
        return gf_bytes_match(p->text, text, grep->ignores_case);
    if (!grep->ignores_case)
        return gf_bytes_equal(text, p->text);
    return text.size == p->text.size && begins_with(text.data, p->text, budget.pace);
}

static bool value_matches(const struct grep *grep, const struct gf_packed_view *value)
{
    char room[GF_PACKED_TEXT_MAX];
    struct gf_bytes text = gf_packed_text(value, room);

    for (uint32_t i = 0; i < grep->count; i++) {
        gf_exec_pause(grep->x, gf_packed_steps(value));
        if (predicate_holds(grep, &grep->predicates[i], text) != grep->needs_all)
            return !grep->needs_all;
    }
    return grep->needs_all;
}

static void matches_reply(const struct grep *grep, const struct gf_array *array,
                          struct gf_array_range range)
{
    struct gf_reply *reply = grep->x->reply;
    struct gf_reply_open open = gf_reply_array_open(reply);
    struct gf_array_walk walk;
    struct gf_array_element element;
    uint64_t count = 0;

    gf_array_walk_init(&walk, array, range);
    while (count < grep->limit && gf_array_walk_next(&walk, &element)) {
        if (!value_matches(grep, &element.value))
            continue;
        count++;
        if (grep->with_values)
            gf_array_reply_element(reply, &element);
        else
            gf_array_reply_index(reply, element.index);
    }
    gf_reply_close(reply, open, count);
}

static void grep_run(struct grep *grep, const struct gf_place *place, struct gf_array_range range)
{
    struct gf_exec *x = grep->x;
    struct gf_array array;
    uint64_t last;

    if (!words_read(grep) || gf_exec_is_long(x, grep->compile_steps) || !patterns_compile(grep) ||
        !gf_array_open(x, place, &array))
        return;
    last = array.object ? gf_array_length(&array) - 1 : 0;
    if (range.first == UINT64_MAX)
        range.first = last;
    if (range.last == UINT64_MAX)
        range.last = last;
    if (!gf_exec_is_long(x,
                         gf_array_steps(&array, gf_array_range_count(range)) * grep->value_steps))
        matches_reply(grep, &array, range);
}

static void argrep(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct grep grep = {.x = x, .limit = UINT64_MAX};
    struct gf_array_range range;
    uint32_t count_max = gf_args_left(x->args) / 2;

    if (!bound_read(x, &range.first) || !bound_read(x, &range.last))
        return;
    if (count_max > PREDICATES_MAX)
        count_max = PREDICATES_MAX;
    grep.predicates = gf_alloc(GF_MEMORY_OTHER, count_max * sizeof(*grep.predicates));
    grep_run(&grep, &place, range);
    for (uint32_t i = 0; i < grep.count; i++)
        gf_regex_free(grep.predicates[i].regex);
    gf_free(GF_MEMORY_OTHER, grep.predicates);
}

/* clang-format off */
#define TOKEN(lower, upper) {.name = (lower), .type = GF_ARG_TOKEN, .token = (upper)}
#define PREDICATE(lower, upper, operand)                                                           \
    {.name = (lower), .type = GF_ARG_BLOCK,                                                        \
     GF_ARGS(TOKEN(lower, upper), {.name = (operand), .type = GF_ARG_STRING})}

static const struct gf_command commands[] = {
    {
        .name = "ARGREP", .run = argrep, .flags = GF_READ | GF_SLICED,
        .arity = -6, GF_ARRAY_READ_ROW,
        .complexity = "O(log N + M * P), M = values in the range, P = predicates",
        .summary = "The indexes in a range of an array whose values match texts or patterns.",
        GF_ARGS(GF_ARRAY_ARG_KEY,
                {.name = "start", .type = GF_ARG_STRING}, {.name = "end", .type = GF_ARG_STRING},
                {.name = "predicate", .type = GF_ARG_ONEOF, .flags = GF_ARG_MULTIPLE,
                 GF_ARGS(PREDICATE("exact", "EXACT", "string"),
                         PREDICATE("match", "MATCH", "string"),
                         PREDICATE("glob", "GLOB", "pattern"), PREDICATE("re", "RE", "pattern"))},
                {.name = "options", .type = GF_ARG_ONEOF,
                 .flags = GF_ARG_OPTIONAL | GF_ARG_MULTIPLE,
                 GF_ARGS(TOKEN("and", "AND"), TOKEN("or", "OR"),
                         {.name = "limit", .type = GF_ARG_INTEGER, .token = "LIMIT"},
                         TOKEN("withvalues", "WITHVALUES"), TOKEN("nocase", "NOCASE"))}),
    },
};
/* clang-format on */

const struct gf_module gf_array_grep_module = {
    .abi = GF_MODULE_ABI,
    .name = "array_grep",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
