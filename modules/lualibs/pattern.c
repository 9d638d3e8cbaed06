/* A matcher for the patterns of Lua 5.1 that pauses and does not recurse.
 *
 * A pattern is a sequence of items. The matcher takes them from left to right. An item that could
 * also match another number of bytes leaves a choice on a stack. When an item fails, the newest
 * choice gives up a byte (`*`, `+`, `?`) or takes one more (`-`), and matching resumes after it.
 * So the stack holds at most one choice for each item.
 *
 * Patterns cannot repeat a group. Going back therefore never has to restore the bounds of a
 * capture: those before the choice are unchanged, and those after it will be set again.
 */
#include "modules/lualibs/pattern.h"

#include <ctype.h>

#include <lua5.1/lauxlib.h>

#define ITEM_TICKS 4

_Static_assert(LUA_MAXCAPTURES <= 32, "`unfinished` has a bit for each capture");

/* How far an attempt has come. The take_ functions advance it over one item, or return false. */
struct cursor {
    const char *at;   /* in the subject */
    const char *item; /* in the pattern */
};

/* Whether %name stands for `byte`. An upper-case name is the complement of the lower-case one. */
static inline bool class_has(uint8_t name, uint8_t byte)
{
    bool is_complement = !(name & 0x20);

    switch (name | 0x20) {
    case 'a':
        return !isalpha(byte) == is_complement;
    case 'c':
        return !iscntrl(byte) == is_complement;
    case 'd':
        return !isdigit(byte) == is_complement;
    case 'l':
        return !islower(byte) == is_complement;
    case 'p':
        return !ispunct(byte) == is_complement;
    case 's':
        return !isspace(byte) == is_complement;
    case 'u':
        return !isupper(byte) == is_complement;
    case 'w':
        return !isalnum(byte) == is_complement;
    case 'x':
        return !isxdigit(byte) == is_complement;
    case 'z':
        return (byte != 0) == is_complement;
    default:
        return name == byte;
    }
}

/* `set` is at a `[`, and `end` is after its `]`. */
static bool set_has(struct gf_matcher *matcher, const char *set, const char *end, uint8_t byte)
{
    bool is_complement = set[1] == '^';
    const uint8_t *member = (const uint8_t *)set + 1 + is_complement;
    const uint8_t *bracket = (const uint8_t *)end - 1;
    bool is_found = false;

    while (!is_found && member < bracket) {
        gf_meter_add(&matcher->meter, 1);
        if (member[0] == '%') {
            is_found = class_has(member[1], byte);
            member += 2;
        } else if (member[1] == '-' && bracket - member > 2) {
            is_found = byte >= member[0] && byte <= member[2];
            member += 3;
        } else {
            is_found = byte == *member++;
        }
    }
    return is_found != is_complement;
}

static const char *set_end(struct gf_matcher *matcher, const char *set)
{
    const char *first = set + 1 + (set[1] == '^');
    const char *member = first;

    while (*member != ']' || member == first) {
        if (*member == '\0')
            luaL_error(matcher->meter.L, "malformed pattern (missing ']')");
        member += member[0] == '%' && member[1] != '\0' ? 2 : 1;
        gf_meter_add(&matcher->meter, 1);
    }
    return member + 1;
}

/* A single stands for one byte: it is a literal, a dot, a class or a set. */
static inline const char *single_end(struct gf_matcher *matcher, const char *single)
{
    if (*single == '[')
        return set_end(matcher, single);
    if (*single != '%')
        return single + 1;
    if (single[1] == '\0')
        luaL_error(matcher->meter.L, "malformed pattern (ends with '%%')");
    return single + 2;
}

static inline bool single_matches(struct gf_matcher *matcher, const char *single, const char *end,
                                  const char *at)
{
    if (at == matcher->subject.end)
        return false;
    if (*single == '%')
        return class_has(single[1], *at);
    if (*single == '[')
        return set_has(matcher, single, end, *at);
    return *single == *at || *single == '.';
}

/* The end of the longest run of bytes from `at` that match a single. */
static const char *single_run(struct gf_matcher *matcher, const char *single, const char *end,
                              const char *at)
{
    if (*single == '.')
        return matcher->subject.end;
    for (; single_matches(matcher, single, end, at); at++)
        gf_meter_add(&matcher->meter, 1);
    return at;
}

static void choices_grow(struct gf_matcher *matcher)
{
    size_t size = matcher->choices_capacity * sizeof(*matcher->choices);
    void *choices = lua_newuserdata(matcher->meter.L, 2 * size);

    gf_meter_copy(&matcher->meter, choices, (const char *)matcher->choices, size);
    lua_replace(matcher->meter.L, matcher->slot);
    matcher->choices = choices;
    matcher->choices_capacity *= 2;
}

static bool take_repeated(struct gf_matcher *matcher, struct cursor *cursor, const char *quantifier)
{
    const char *item = cursor->item;
    const char *shortest = cursor->at + (*quantifier == '+');

    if (*quantifier == '?')
        cursor->at += single_matches(matcher, item, quantifier, cursor->at);
    else if (*quantifier != '-')
        cursor->at = single_run(matcher, item, quantifier, cursor->at);
    cursor->item = quantifier + 1;
    if (*quantifier != '-' && cursor->at <= shortest)
        return cursor->at == shortest;

    if (matcher->choices_count == matcher->choices_capacity)
        choices_grow(matcher);
    matcher->choices[matcher->choices_count++] = (struct gf_matcher_choice){
        .item = item,
        .quantifier = quantifier,
        .at = cursor->at,
        .shortest = shortest,
        .captures_count = matcher->captures_count,
        .unfinished = matcher->unfinished,
    };
    return true;
}

static bool take_single(struct gf_matcher *matcher, struct cursor *cursor)
{
    const char *single = cursor->item;
    const char *end = single_end(matcher, single);

    if (*end == '*' || *end == '+' || *end == '-' || *end == '?')
        return take_repeated(matcher, cursor, end);
    cursor->item = end;
    return single_matches(matcher, single, end, cursor->at++);
}

static bool take_capture_start(struct gf_matcher *matcher, struct cursor *cursor)
{
    bool is_position = cursor->item[1] == ')';

    if (matcher->captures_count == LUA_MAXCAPTURES)
        return luaL_error(matcher->meter.L, "too many captures");
    if (!is_position)
        matcher->unfinished |= 1u << matcher->captures_count;
    matcher->captures[matcher->captures_count++] = (struct gf_matcher_span){.start = cursor->at};
    cursor->item += 1 + is_position;
    return true;
}

static bool take_capture_end(struct gf_matcher *matcher, struct cursor *cursor)
{
    int innermost;

    if (matcher->unfinished == 0)
        return luaL_error(matcher->meter.L, "invalid pattern capture");
    innermost = 31 - __builtin_clz(matcher->unfinished);
    matcher->unfinished &= ~(1u << innermost);
    matcher->captures[innermost].end = cursor->at;
    cursor->item++;
    return true;
}

/* %1 to %9 */
static bool take_back_reference(struct gf_matcher *matcher, struct cursor *cursor)
{
    int index = cursor->item[1] - '1';
    struct gf_matcher_span capture;
    const char *start = cursor->at;

    if (index < 0 || index >= matcher->captures_count || matcher->unfinished & 1u << index)
        return luaL_error(matcher->meter.L, "invalid capture index");
    capture = matcher->captures[index];
    if (!capture.end || capture.end - capture.start > matcher->subject.end - start)
        return false;
    cursor->at += capture.end - capture.start;
    cursor->item += 2;
    return gf_meter_equal(&matcher->meter, capture.start, start, cursor->at - start);
}

/* %bxy */
static bool take_balanced(struct gf_matcher *matcher, struct cursor *cursor)
{
    const char *pair = cursor->item + 2;
    size_t depth = 1;

    if (pair[0] == '\0' || pair[1] == '\0')
        return luaL_error(matcher->meter.L, "unbalanced pattern");
    if (*cursor->at++ != pair[0])
        return false;
    for (; depth > 0 && cursor->at < matcher->subject.end; cursor->at++) {
        if (*cursor->at == pair[1])
            depth--;
        else
            depth += *cursor->at == pair[0];
        gf_meter_add(&matcher->meter, 1);
    }
    cursor->item = pair + 2;
    return depth == 0;
}

/* %f[set]. The subject counts as surrounded by zero bytes. */
static bool take_frontier(struct gf_matcher *matcher, struct cursor *cursor)
{
    const char *set = cursor->item + 2;
    char before = cursor->at == matcher->subject.start ? '\0' : cursor->at[-1];

    if (*set != '[')
        return luaL_error(matcher->meter.L, "missing '[' after '%%f' in pattern");
    cursor->item = set_end(matcher, set);
    return !set_has(matcher, set, cursor->item, before) &&
           set_has(matcher, set, cursor->item, *cursor->at);
}

static bool take_item(struct gf_matcher *matcher, struct cursor *cursor)
{
    const char *item = cursor->item;

    if (item[0] == '(')
        return take_capture_start(matcher, cursor);
    if (item[0] == ')')
        return take_capture_end(matcher, cursor);
    if (item[0] == '$' && item[1] == '\0') {
        cursor->item++;
        return cursor->at == matcher->subject.end;
    }
    if (item[0] == '%') {
        if (item[1] == 'b')
            return take_balanced(matcher, cursor);
        if (item[1] == 'f')
            return take_frontier(matcher, cursor);
        if (item[1] >= '0' && item[1] <= '9')
            return take_back_reference(matcher, cursor);
    }
    return take_single(matcher, cursor);
}

/* Moves a choice to its next alternative, if it has one. */
static bool choice_advance(struct gf_matcher *matcher, struct gf_matcher_choice *choice)
{
    if (*choice->quantifier == '-')
        return single_matches(matcher, choice->item, choice->quantifier, choice->at++);
    if (choice->at == choice->shortest)
        return false;
    choice->at--;
    return true;
}

static bool backtrack(struct gf_matcher *matcher, struct cursor *cursor)
{
    for (; matcher->choices_count > 0; matcher->choices_count--) {
        struct gf_matcher_choice *choice = &matcher->choices[matcher->choices_count - 1];

        if (choice_advance(matcher, choice)) {
            *cursor = (struct cursor){.at = choice->at, .item = choice->quantifier + 1};
            matcher->captures_count = choice->captures_count;
            matcher->unfinished = choice->unfinished;
            return true;
        }
        gf_meter_add(&matcher->meter, 1);
    }
    return false;
}

static bool matches_at(struct gf_matcher *matcher, const char *start)
{
    struct cursor cursor = {.at = start, .item = matcher->pattern};

    matcher->captures_count = 0;
    matcher->unfinished = 0;
    matcher->choices_count = 0;
    while (*cursor.item != '\0') {
        gf_meter_add(&matcher->meter, ITEM_TICKS);
        if (!take_item(matcher, &cursor) && !backtrack(matcher, &cursor))
            return false;
    }
    matcher->match = (struct gf_matcher_span){.start = start, .end = cursor.at};
    return true;
}

void gf_matcher_init(struct gf_matcher *matcher, lua_State *L, struct gf_bytes subject,
                     const char *pattern, bool may_anchor)
{
    lua_pushnil(L);
    matcher->slot = lua_gettop(L);
    matcher->meter = (struct gf_meter){.L = L};
    matcher->subject.start = subject.data;
    matcher->subject.end = subject.data + subject.size;
    matcher->is_anchored = may_anchor && *pattern == '^';
    matcher->pattern = pattern + matcher->is_anchored;
    matcher->choices = matcher->first_choices;
    matcher->choices_capacity = GF_MATCHER_INLINE_CHOICES;
}

bool gf_matcher_find(struct gf_matcher *matcher, const char *from)
{
    for (; from <= matcher->subject.end; from++) {
        if (matches_at(matcher, from))
            return true;
        if (matcher->is_anchored)
            break;
    }
    return false;
}

void gf_matcher_push_capture(struct gf_matcher *matcher, int index)
{
    lua_State *L = matcher->meter.L;
    struct gf_matcher_span span = matcher->match;

    if (index < matcher->captures_count)
        span = matcher->captures[index];
    else if (index > 0)
        luaL_error(L, "invalid capture index");
    if (matcher->unfinished & 1u << index)
        luaL_error(L, "unfinished capture");
    if (span.end)
        gf_meter_push(&matcher->meter, span.start, span.end - span.start);
    else
        lua_pushinteger(L, span.start - matcher->subject.start + 1);
}

int gf_matcher_push_captures(struct gf_matcher *matcher)
{
    int count = matcher->captures_count > 0 ? matcher->captures_count : 1;

    luaL_checkstack(matcher->meter.L, count, "too many captures");
    for (int i = 0; i < count; i++)
        gf_matcher_push_capture(matcher, i);
    return count;
}
