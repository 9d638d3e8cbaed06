/* The pattern is checked, and written anew in the syntax of modules/jsonpath/regex.h.
 *
 * Whatever takes one byte becomes a set of bytes first. So classes, case and negation are settled
 * here, and in ASCII. Each function returns false if the pattern is wrong.
 */
#include "modules/arrays/posix_regex.h"

#include <ctype.h>
#include <utf8proc.h>

#include "core/text.h"
#include "modules/jsonpath/rest.h"

#define INVALID(why) "ERR invalid regular expression: " why
#define BAD_RANGE INVALID("Invalid character range")
#define BAD_BRACES INVALID("Invalid contents of {}")
#define NO_BRACE INVALID("Missing '}'")
#define TOO_LARGE INVALID("Out of memory")

#define BYTES 256
#define REPEATS_MAX 255
#define NESTING_MAX 32

enum { IGNORES_CASE = 1, DOT_AVOIDS_NEWLINE = 2 };

struct translation {
    struct gf_bytes rest;
    struct gf_buf out;
    const char *error;
    unsigned flags;
    unsigned nesting;
    unsigned groups_open;
    unsigned groups_count; /* of those that a reference could name */
    bool is_quoted;        /* between \Q and \E */
    int last_reference;    /* the highest of \0 .. \9; or -1 */
};

struct set {
    bool has[BYTES];
    bool is_negated;
};

static bool sequence_parse(struct translation *t);

static bool fail(struct translation *t, const char *error)
{
    t->error = error;
    return false;
}

static bool takes(struct translation *t, const char *text)
{
    return gf_rest_accept(&t->rest, text);
}

static uint8_t take(struct translation *t)
{
    t->rest = gf_text_skip(t->rest, 1);
    return (uint8_t)t->rest.data[-1];
}

static bool emit(struct translation *t, const char *text)
{
    gf_buf_add_text(&t->out, text);
    return true;
}

/* ---- sets of bytes --------------------------------------------------------------------------- */

static void byte_emit(struct translation *t, int byte)
{
    utf8proc_uint8_t text[4];
    utf8proc_ssize_t size = utf8proc_encode_char(gf_regex_character_of((uint8_t)byte), text);

    if (ispunct(byte) && byte != '<' && byte != '>')
        emit(t, "\\");
    gf_buf_add(&t->out, (struct gf_bytes){(const char *)text, (size_t)size});
}

static bool set_emit(struct translation *t, struct set *set)
{
    int count = 0;
    bool is_single;

    for (int lower = 'a'; lower <= 'z' && (t->flags & IGNORES_CASE); lower++)
        set->has[lower] = set->has[toupper(lower)] |= set->has[lower];
    for (int byte = 0; byte < BYTES; byte++)
        count += set->has[byte];
    if (count == 0) /* no byte is in the category of surrogates */
        return emit(t, set->is_negated ? "\\P{Cs}" : "\\p{Cs}");

    is_single = count == 1 && !set->is_negated;
    emit(t, is_single ? "" : set->is_negated ? "[^" : "[");
    for (int first = 0, last; first < BYTES; first = last + 1) {
        last = first;
        if (!set->has[first])
            continue;
        while (last + 1 < BYTES && set->has[last + 1])
            last++;
        byte_emit(t, first);
        if (last > first && emit(t, "-"))
            byte_emit(t, last);
    }
    return emit(t, is_single ? "" : "]");
}

/* A number beyond a byte matches nothing. */
static bool literal_emit(struct translation *t, uint32_t byte)
{
    struct set set = {0};

    if (byte < BYTES)
        set.has[byte] = true;
    return set_emit(t, &set);
}

/* Behind "[:". */
static bool named_class_parse(struct translation *t, struct set *set)
{
    static const struct {
        const char *name;
        int (*has)(int byte);
    } classes[] = {
        {"alnum:]", isalnum}, {"alpha:]", isalpha}, {"blank:]", isblank}, {"cntrl:]", iscntrl},
        {"digit:]", isdigit}, {"graph:]", isgraph}, {"lower:]", islower}, {"print:]", isprint},
        {"punct:]", ispunct}, {"space:]", isspace}, {"upper:]", isupper}, {"xdigit:]", isxdigit},
    };

    for (size_t i = 0; i < GF_COUNT(classes); i++) {
        if (!takes(t, classes[i].name))
            continue;
        for (int byte = 0; byte < 0x80; byte++)
            set->has[byte] |= classes[i].has(byte) != 0;
        return true;
    }
    return fail(t, INVALID("Unknown character class name"));
}

/* Within brackets, a backslash is a byte like any other. */
static bool class_item_parse(struct translation *t, struct set *set, bool is_first)
{
    const uint8_t *at = (const uint8_t *)t->rest.data;

    if (t->rest.size == 0)
        return fail(t, INVALID("Missing ']'"));
    if (t->rest.size >= 3 && at[1] == '-' && at[2] != ']') {
        for (int byte = at[0]; byte <= at[2]; byte++)
            set->has[byte] = true;
        t->rest = gf_text_skip(t->rest, 3);
        return at[0] <= at[2] || fail(t, BAD_RANGE);
    }
    if (takes(t, "[.") || takes(t, "[="))
        return fail(t, INVALID("Unknown collating element"));
    if (takes(t, "[:"))
        return named_class_parse(t, set);
    if (at[0] == '-' && !is_first && t->rest.size >= 2 && at[1] != ']')
        return fail(t, BAD_RANGE);
    set->has[take(t)] = true;
    return true;
}

static bool class_parse(struct translation *t)
{
    struct set set = {.is_negated = takes(t, "^")};

    for (bool is_first = true; is_first || !takes(t, "]"); is_first = false) {
        if (!class_item_parse(t, &set, is_first))
            return false;
    }
    return set_emit(t, &set);
}

/* ---- atoms ----------------------------------------------------------------------------------- */

/* Behind \x: up to two digits, or any number of them in braces. */
static bool hex_parse(struct translation *t)
{
    bool has_braces = takes(t, "{");
    uint32_t number = 0;

    for (int count = 0; (has_braces || count < 2) && t->rest.size > 0; count++) {
        if (gf_text_hex_value(t->rest.data[0]) < 0)
            break;
        number =
            (number < BYTES ? number : BYTES) * 16 + (uint32_t)gf_text_hex_value((char)take(t));
    }
    if (has_braces && !takes(t, "}"))
        return fail(t, NO_BRACE);
    return literal_emit(t, number);
}

/* Behind a backslash. */
static bool escape_parse(struct translation *t)
{
    static const char controls[BYTES] = {
        ['a'] = '\a', ['e'] = '\033', ['f'] = '\f', ['n'] = '\n', ['r'] = '\r', ['t'] = '\t'};
    uint8_t letter;

    if (t->rest.size == 0)
        return fail(t, INVALID("Trailing backslash"));
    if (gf_rest_is_at(&t->rest, "dDsSwWbB<>"))
        return emit(t, (char[]){'\\', (char)take(t), '\0'});
    letter = take(t);
    if (letter == 'x')
        return hex_parse(t);
    if (isdigit(letter) && letter - '0' > t->last_reference)
        t->last_reference = letter - '0';
    return literal_emit(t, controls[letter] ? (uint8_t)controls[letter] : letter);
}

/* What follows, up to the end of the enclosing group, as one atom. */
static bool nested_parse(struct translation *t, unsigned flags)
{
    unsigned outer_flags = t->flags;

    if (++t->nesting > NESTING_MAX)
        return fail(t, TOO_LARGE);
    t->flags = flags;
    if (!emit(t, "(") || !sequence_parse(t))
        return false;
    t->flags = outer_flags;
    t->nesting--;
    return emit(t, ")");
}

/* Of "i-n"; r and U choose among matches, which makes no difference here. */
static unsigned flags_parse(struct translation *t)
{
    unsigned flags = t->flags;
    bool sets = true;

    while (gf_rest_is_at(&t->rest, "inrU-")) {
        uint8_t letter = take(t);
        unsigned flag = letter == 'i' ? IGNORES_CASE : letter == 'n' ? DOT_AVOIDS_NEWLINE : 0;

        sets &= letter != '-';
        flags = sets ? flags | flag : flags & ~flag;
    }
    return flags;
}

static bool group_parse(struct translation *t, unsigned flags)
{
    t->groups_open++;
    if (!nested_parse(t, flags))
        return false;
    t->groups_open--;
    return takes(t, ")") || fail(t, INVALID("Missing ')'"));
}

/* Behind "(?". Flags without a group of their own, and comments, open one that is never closed. */
static bool extension_parse(struct translation *t)
{
    unsigned flags = flags_parse(t);

    if (takes(t, ":"))
        return group_parse(t, flags);
    if (takes(t, "#")) {
        while (t->rest.size > 0 && t->rest.data[0] != ')')
            take(t);
    }
    return takes(t, ")") ? nested_parse(t, flags) : fail(t, INVALID("Invalid regexp"));
}

static bool atom_parse(struct translation *t)
{
    if (t->is_quoted)
        return literal_emit(t, take(t));
    if (takes(t, "(?"))
        return extension_parse(t);
    if (takes(t, "(")) {
        t->groups_count++;
        return group_parse(t, t->flags);
    }
    if (takes(t, "["))
        return class_parse(t);
    if (takes(t, "\\"))
        return escape_parse(t);
    if (takes(t, "."))
        return emit(t, t->flags & DOT_AVOIDS_NEWLINE ? "[^\\n]" : "\\P{Cs}");
    if (gf_rest_is_at(&t->rest, "^$"))
        return emit(t, take(t) == '^' ? "^" : "$");
    return gf_rest_is_at(&t->rest, "*+?{") ? emit(t, "()") : literal_emit(t, take(t));
}

/* ---- repetitions ----------------------------------------------------------------------------- */

/* Returns -1 if there are no digits. */
static int repeats_parse(struct translation *t)
{
    int count = -1;

    while (gf_rest_is_at(&t->rest, "0123456789")) {
        count = (count < 0 ? 0 : count) * 10 + take(t) - '0';
        if (count > 100 * REPEATS_MAX)
            count = 100 * REPEATS_MAX;
    }
    return count;
}

/* Behind "{". */
static bool bounds_parse(struct translation *t)
{
    int min = repeats_parse(t);
    bool has_comma = takes(t, ",");
    int max = has_comma ? repeats_parse(t) : min;

    if (max >= 0 && min > max)
        return fail(t, BAD_BRACES);
    if (min > REPEATS_MAX || max > REPEATS_MAX)
        return fail(t, INVALID("Maximum repetition in {} larger than 255"));
    if (t->rest.size == 0)
        return fail(t, NO_BRACE);
    if (!takes(t, "}") || (min < 0 && !has_comma))
        return fail(t, BAD_BRACES);
    gf_text_format(&t->out, "{%d,", min < 0 ? 0 : min);
    if (max >= 0)
        gf_text_format(&t->out, "%d", max);
    return emit(t, "}");
}

/* Puts all from `start` on into parentheses. */
static void enclose(struct translation *t, size_t start)
{
    emit(t, "))");
    memmove(t->out.data + start + 1, t->out.data + start, t->out.size - start - 2);
    t->out.data[start] = '(';
}

static bool piece_parse(struct translation *t)
{
    size_t start = t->out.size;

    if (!atom_parse(t))
        return false;
    for (int count = 0; !t->is_quoted && gf_rest_is_at(&t->rest, "*+?{"); count++) {
        char sign[] = {(char)take(t), '\0'};

        if (count > 0)
            enclose(t, start);
        if (!(sign[0] == '{' ? bounds_parse(t) : emit(t, sign)))
            return false;
        if (!takes(t, "?") && gf_rest_is_at(&t->rest, "*+"))
            return fail(t, INVALID("Invalid use of repetition operators"));
    }
    return true;
}

/* Up to the end of the group. Outside of any, a closing parenthesis is a byte like any other. */
static bool sequence_parse(struct translation *t)
{
    while (t->rest.size > 0) {
        if (takes(t, t->is_quoted ? "\\E" : "\\Q"))
            t->is_quoted = !t->is_quoted;
        else if (!t->is_quoted && t->groups_open > 0 && t->rest.data[0] == ')')
            break;
        else if (!t->is_quoted && takes(t, "|"))
            emit(t, "|");
        else if (!piece_parse(t))
            return false;
    }
    return true;
}

static bool pattern_parse(struct translation *t)
{
    if (t->rest.size == 0)
        return fail(t, "ERR regular expression is empty");
    if (!sequence_parse(t))
        return false;
    if (t->last_reference > (int)t->groups_count)
        return fail(t, INVALID("Invalid back reference"));
    return t->last_reference < 0 ||
           fail(t, "ERR regular expression backreferences are not supported");
}

const char *gf_posix_regex_compile(struct gf_bytes pattern, bool ignores_case,
                                   struct gf_budget *budget, struct gf_regex **ret_regex)
{
    struct translation t = {
        .rest = pattern, .flags = ignores_case ? IGNORES_CASE : 0, .last_reference = -1};

    if (pattern_parse(&t)) {
        *ret_regex = gf_regex_compile(gf_buf_bytes(&t.out), GF_REGEX_BYTES, budget);
        if (!*ret_regex)
            t.error = TOO_LARGE;
    }
    gf_buf_deinit(&t.out);
    return t.error;
}
