/* From a pattern to its program, by recursive descent. Jumps are relative, so that the codes of an
 * atom can be moved and copied. Each function returns false if the compilation has failed. */
#include <ctype.h>

#include "core/error.h"
#include "modules/jsonpath/rest.h"
#include "modules/jsonpath/regex_code.h"

#define PATTERN_SIZE_MAX 65536
#define NESTING_MAX 32
#define UNBOUNDED UINT64_MAX

enum { IGNORES_CASE = 1, HAS_LINES = 2, DOT_IS_ALL = 4 };

#define CODE(name, ...) ((struct gf_regex_code){.op = GF_REGEX_##name, __VA_ARGS__})

struct compiler {
    struct gf_bytes rest;
    struct gf_buf program;
    struct gf_budget *budget;
    enum gf_regex_mode mode;
    unsigned flags;
    unsigned nesting;
    bool only_checks; /* repetitions are not written out */
};

static bool alternatives_parse(struct compiler *c);

static struct gf_regex_code *codes(const struct compiler *c)
{
    return (void *)c->program.data;
}

static int32_t count(const struct compiler *c)
{
    return (int32_t)(c->program.size / sizeof(struct gf_regex_code));
}

static bool insert(struct compiler *c, int32_t at, struct gf_regex_code code)
{
    size_t moved = (size_t)(count(c) - at) * sizeof(code);

    if (count(c) == GF_REGEX_CODES_MAX)
        return gf_budget_close(c->budget, GF_BUDGET_NO_STEPS);
    if (gf_buf_try_reserve(&c->program, sizeof(code)) != GF_OK)
        return gf_budget_close(c->budget, GF_BUDGET_NO_MEMORY);
    memmove(codes(c) + at + 1, codes(c) + at, moved);
    codes(c)[at] = code;
    c->program.size += sizeof(code);
    return gf_budget_step(c->budget, 1 + moved / GF_PACE_STEP_SIZE);
}

static bool emit(struct compiler *c, struct gf_regex_code code)
{
    return insert(c, count(c), code);
}

static struct gf_regex_code literal(int32_t character)
{
    return CODE(RANGE, .number = character, .last = character);
}

/* Behind \p: {Lu}, {L} or L. Returns a set of categories; 0 for an unknown name. */
static int32_t categories_parse(struct gf_bytes *rest)
{
    /* In the order of utf8proc_category_t, and then GF_REGEX_CONTROL_SPACES. */
    static const char names[] = "CnLuLlLtLmLoMnMcMeNdNlNoPcPdPsPePiPfPoSmScSkSoZsZlZpCcCfCsCoCc";
    bool has_braces = gf_rest_accept(rest, "{");
    int32_t major = gf_regex_take(rest);
    int32_t minor = has_braces && gf_rest_peek(rest) >= 'a' && gf_rest_peek(rest) <= 'z'
                        ? gf_regex_take(rest)
                        : 0;
    int32_t set = 0;

    for (size_t i = 0; names[2 * i]; i++)
        if (names[2 * i] == major && (!minor || names[2 * i + 1] == minor))
            set |= 1 << i;
    return !has_braces || gf_rest_accept(rest, "}") ? set : 0;
}

/* Behind a backslash. */
static bool escape_parse(struct gf_bytes *rest, struct gf_regex_code *item)
{
    static const char controls[128] = {
        ['t'] = '\t', ['n'] = '\n', ['v'] = '\v', ['f'] = '\f', ['r'] = '\r'};
    static const int32_t sets[128] = {
        ['d'] = GF_REGEX_DIGITS, ['s'] = GF_REGEX_SPACES, ['w'] = GF_REGEX_WORDS};
    int32_t letter = gf_regex_take(rest);

    if (letter < ' ' || letter > '~' || letter == '<' || letter == '>')
        return false;
    if (controls[letter] || !isalnum(letter)) {
        *item = literal(controls[letter] ? controls[letter] : letter);
        return true;
    }
    *item = CODE(CATEGORY, .is_negated = isupper(letter));
    item->number = tolower(letter) == 'p' ? categories_parse(rest) : sets[tolower(letter)];
    return item->number != 0;
}

/* One character, or an escape. */
static bool item_parse(struct compiler *c, struct gf_regex_code *item)
{
    int32_t character = gf_regex_take(&c->rest);

    *item = literal(character);
    if (character == '\\' && !escape_parse(&c->rest, item))
        return false;
    item->ignores_case = c->flags & IGNORES_CASE;
    return character != GF_REGEX_NO_CHARACTER && character != '[';
}

static bool class_item_parse(struct compiler *c)
{
    struct gf_regex_code item, last;

    /* Redis would intersect two classes. */
    if (c->mode == GF_REGEX_REDIS && gf_rest_accept(&c->rest, "&&"))
        return false;
    if (!item_parse(c, &item))
        return false;
    if (c->rest.size < 2 || c->rest.data[1] == ']' || !gf_rest_accept(&c->rest, "-"))
        return emit(c, item);
    if (!item_parse(c, &last) || item.op != GF_REGEX_RANGE || last.op != GF_REGEX_RANGE)
        return false;
    item.last = last.number;
    return item.number <= item.last && emit(c, item);
}

static bool class_parse(struct compiler *c)
{
    bool is_negated = gf_rest_accept(&c->rest, "^");
    int32_t start = count(c);

    do {
        if (!class_item_parse(c))
            return false;
    } while (!gf_rest_accept(&c->rest, "]"));
    return insert(c, start, CODE(CLASS, .is_negated = is_negated, .number = count(c) - start));
}

static bool dot_emit(struct compiler *c)
{
    int32_t excluded = c->flags & DOT_IS_ALL ? 0 : c->mode == GF_REGEX_REDIS ? 1 : 2;

    return emit(c, CODE(CLASS, .is_negated = true, .number = excluded)) &&
           (excluded < 1 || emit(c, literal('\n'))) && (excluded < 2 || emit(c, literal('\r')));
}

static unsigned flags_parse(struct gf_bytes *rest)
{
    static const char letters[] = "ims"; /* in the order of their bits */
    unsigned flags = 0;

    while (gf_rest_is_at(rest, letters))
        flags |= 1u << (strchr(letters, gf_regex_take(rest)) - letters);
    return flags;
}

/* (a), (?i-s:a); or (?i), which holds for the rest of the enclosing group. */
static bool group_parse(struct compiler *c)
{
    unsigned outer_flags = c->flags;

    if (gf_rest_accept(&c->rest, "?")) {
        c->flags |= flags_parse(&c->rest);
        if (gf_rest_accept(&c->rest, "-"))
            c->flags &= ~flags_parse(&c->rest);
        if (!gf_rest_accept(&c->rest, ":"))
            return gf_rest_accept(&c->rest, ")");
    }
    if (++c->nesting > NESTING_MAX)
        return gf_budget_close(c->budget, GF_BUDGET_NO_STEPS);
    if (!alternatives_parse(c))
        return false;
    c->nesting--;
    c->flags = outer_flags;
    return gf_rest_accept(&c->rest, ")");
}

static bool posix_edge_accept(struct gf_bytes *rest)
{
    return gf_rest_accept(rest, "\\b") || gf_rest_accept(rest, "\\B") ||
           gf_rest_accept(rest, "\\<") || gf_rest_accept(rest, "\\>");
}

static bool atom_parse(struct compiler *c)
{
    int32_t line_end = c->flags & HAS_LINES ? '\n' : GF_REGEX_NO_CHARACTER;
    struct gf_regex_code item;

    if (gf_rest_accept(&c->rest, "("))
        return group_parse(c);
    if (gf_rest_accept(&c->rest, "["))
        return class_parse(c);
    if (gf_rest_accept(&c->rest, "."))
        return dot_emit(c);
    if (gf_rest_accept(&c->rest, "^"))
        return emit(c, CODE(START, .number = line_end));
    if (gf_rest_accept(&c->rest, "$"))
        return emit(c, CODE(END, .number = line_end));
    if (c->mode == GF_REGEX_BYTES && posix_edge_accept(&c->rest))
        return emit(c, CODE(POSIX_EDGE, .number = c->rest.data[-1]));
    if (gf_rest_accept(&c->rest, "\\b") || gf_rest_accept(&c->rest, "\\B"))
        return emit(c, CODE(WORD_EDGE, .is_negated = c->rest.data[-1] == 'B'));
    return !gf_rest_is_at(&c->rest, "*+?{") && item_parse(c, &item) && emit(c, item);
}

/* Repeats the codes from `start` on. Each optional copy has a fork to the end in front of it. */
static bool repeat(struct compiler *c, int32_t start, uint64_t min, uint64_t max)
{
    uint64_t copies = max == UNBOUNDED ? min : max;
    int32_t size = count(c) - start;

    if (max == 0 || size == 0 || c->only_checks) {
        c->program.size = (size_t)start * sizeof(struct gf_regex_code);
        return true;
    }
    if (copies > GF_REGEX_CODES_MAX)
        return gf_budget_close(c->budget, GF_BUDGET_NO_STEPS);
    for (uint64_t i = 1; i < copies; i++) {
        if (i >= min && !emit(c, CODE(FORK, .number = (int32_t)(copies - i) * (size + 1))))
            return false;
        for (int32_t at = start; at < start + size; at++)
            if (!emit(c, codes(c)[at]))
                return false;
    }
    if (max == UNBOUNDED && !emit(c, CODE(FORK, .number = -size)))
        return false;
    return min > 0 || insert(c, start, CODE(FORK, .number = count(c) - start + 1));
}

static bool quantifier_parse(struct gf_bytes *rest, uint64_t *min, uint64_t *max)
{
    int32_t sign = gf_regex_take(rest);

    *min = sign == '+';
    *max = sign == '?' ? 1 : UNBOUNDED;
    if (sign != '{')
        return true;
    if (!gf_bytes_parse_u64(gf_rest_span(rest, '0', '9'), min))
        return false;
    if (!gf_rest_accept(rest, ","))
        *max = *min;
    else if (gf_rest_peek(rest) != '}' && !gf_bytes_parse_u64(gf_rest_span(rest, '0', '9'), max))
        return false;
    return *min <= *max && gf_rest_accept(rest, "}");
}

static bool branch_parse(struct compiler *c)
{
    while (c->rest.size > 0 && !gf_rest_is_at(&c->rest, "|)")) {
        int32_t start = count(c);
        uint64_t min, max;

        if (!atom_parse(c))
            return false;
        if (!gf_rest_is_at(&c->rest, "*+?{"))
            continue;
        if (!quantifier_parse(&c->rest, &min, &max) || !repeat(c, start, min, max))
            return false;
        gf_rest_accept(&c->rest, "?"); /* a lazy repetition matches the same texts */
    }
    return true;
}

/* Each branch but the last begins with a fork to the next one, and ends in a jump over that one. */
static bool alternatives_parse(struct compiler *c)
{
    for (bool is_first = true;; is_first = false) {
        int32_t start = count(c);
        bool has_more;

        if (!branch_parse(c))
            return false;
        has_more = gf_rest_accept(&c->rest, "|");
        if (has_more && !insert(c, start, CODE(FORK, .number = count(c) - start + 2)))
            return false;
        if (!is_first)
            codes(c)[start - 1].number = count(c) - start + 1;
        if (!has_more)
            return true;
        if (!emit(c, CODE(JUMP)))
            return false;
    }
}

static bool pattern_parse(struct compiler *c)
{
    if (c->rest.size > PATTERN_SIZE_MAX)
        return gf_budget_close(c->budget, GF_BUDGET_NO_STEPS);
    if (!gf_budget_step(c->budget, c->rest.size) || !alternatives_parse(c) || c->rest.size > 0)
        return false;
    if (c->mode == GF_REGEX_WHOLE && !(insert(c, 0, CODE(START, .number = GF_REGEX_NO_CHARACTER)) &&
                                       emit(c, CODE(END, .number = GF_REGEX_NO_CHARACTER))))
        return false;
    return emit(c, CODE(ACCEPT));
}

bool gf_regex_check(struct gf_bytes pattern, enum gf_regex_mode mode, struct gf_budget *budget)
{
    struct compiler c = {.rest = pattern, .budget = budget, .mode = mode, .only_checks = true};
    bool is_valid = pattern_parse(&c);

    gf_buf_deinit(&c.program);
    return is_valid;
}

struct gf_regex *gf_regex_compile(struct gf_bytes pattern, enum gf_regex_mode mode,
                                  struct gf_budget *budget)
{
    struct compiler c = {.rest = pattern, .budget = budget, .mode = mode};
    struct gf_regex *regex = NULL;

    if (pattern_parse(&c)) {
        regex = gf_regex_create(codes(&c), (size_t)count(&c), mode == GF_REGEX_BYTES);
        if (!regex)
            gf_budget_close(budget, GF_BUDGET_NO_MEMORY);
    }
    gf_buf_deinit(&c.program);
    return regex;
}
