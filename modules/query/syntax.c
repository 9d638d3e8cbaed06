/* The bytes of a query: blanks, symbols, words, quotes and names. */
#include "modules/query/syntax.h"

#include <ctype.h>

#define BYTES_PER_STEP 8u

static bool is_among(char byte, const char *set)
{
    return byte != 0 && strchr(set, byte);
}

static char byte_at(const struct gf_syntax *s, const char *at)
{
    return (char)(at < s->end ? *at : 0);
}

static bool is_escape(const char *at, const char *end)
{
    struct gf_bytes rest;

    if (end - at < 2 || at[0] != '\\')
        return false;
    if ((uint8_t)at[1] < 0x80)
        return ispunct((uint8_t)at[1]) || isspace((uint8_t)at[1]);
    rest = (struct gf_bytes){at + 1, (size_t)(end - at - 1)};
    return gf_character_kind(gf_next_character(&rest)) == GF_CHARACTER_PUNCTUATION;
}

/* The size of the blank at `at`, if it is not ASCII; or 0. */
static size_t wide_blank_size(const struct gf_syntax *s, const char *at)
{
    struct gf_bytes rest = {at, (size_t)(s->end - at)};

    if ((uint8_t)byte_at(s, at) < 0xc0)
        return 0;
    gf_work_step(s->work, 1);
    return gf_character_kind(gf_next_character(&rest)) == GF_CHARACTER_BLANK
               ? (size_t)(rest.data - at)
               : 0;
}

/* Punctuation beyond ASCII is never syntax. gf_syntax_words splits at it. */
static bool is_letter(const struct gf_syntax *s, const char *at)
{
    uint8_t byte = (uint8_t)byte_at(s, at);

    return isalnum(byte) || byte == '_' || (byte >= 0x80 && wide_blank_size(s, at) == 0);
}

static const char *digits_end(const struct gf_syntax *s, const char *at)
{
    while (isdigit((uint8_t)byte_at(s, at)))
        at++;
    return at;
}

static const char *number_end(const struct gf_syntax *s)
{
    const char *digits = s->at + (byte_at(s, s->at) == '-');
    const char *at = digits_end(s, digits);

    if (at == digits)
        return s->at;
    return byte_at(s, at) == '.' && isdigit((uint8_t)byte_at(s, at + 1)) ? digits_end(s, at + 1)
                                                                         : at;
}

static const char *stop_find(const struct gf_syntax *s, const char *at, const char *stops)
{
    for (size_t count = 1; at < s->end && !is_among(*at, stops); count++) {
        at += is_escape(at, s->end) ? 2 : 1;
        if (count % BYTES_PER_STEP == 0)
            gf_work_step(s->work, 1);
    }
    return at;
}

static struct gf_bytes take_up_to(struct gf_syntax *s, const char *end)
{
    struct gf_bytes text = {s->at, (size_t)(end - s->at)};

    s->at = end;
    if (text.size > 0)
        s->last_word = text;
    gf_work_step(s->work, 1 + text.size / BYTES_PER_STEP);
    return text;
}

bool gf_syntax_sees_word(const struct gf_syntax *s)
{
    return is_letter(s, s->at) || is_escape(s->at, s->end) || number_end(s) > s->at;
}

struct gf_bytes gf_syntax_word(struct gf_syntax *s)
{
    const char *number = number_end(s), *at = s->at;

    while (is_letter(s, at) || is_escape(at, s->end))
        at += *at == '\\' ? 2 : 1;
    return take_up_to(s, at > number ? at : number);
}

struct gf_bytes gf_syntax_until(struct gf_syntax *s, const char *stops)
{
    return take_up_to(s, stop_find(s, s->at, stops));
}

struct gf_clause *gf_syntax_fail(struct gf_syntax *s)
{
    ptrdiff_t offset = s->at - s->start;

    (void)gf_syntax_word(s); /* becomes the last word, if there is one */
    gf_work_fail(s->work, "Syntax error at offset %td near %.*s", offset,
                 GF_WORK_QUOTE(s->last_word));
    return NULL;
}

bool gf_syntax_sees(const struct gf_syntax *s, const char *text)
{
    for (const char *at = s->at; *text; at++, text++)
        if (byte_at(s, at) != *text)
            return false;
    return gf_work_ok(s->work);
}

bool gf_syntax_take(struct gf_syntax *s, const char *text)
{
    if (!gf_syntax_sees(s, text))
        return false;
    s->at += strlen(text);
    return true;
}

static bool has_meaning(const struct gf_syntax *s)
{
    if (*s->at == '\'')
        return !s->is_dialect_1 && stop_find(s, s->at + 1, "'") < s->end;
    return is_among(*s->at, "@:(){}[]|-~*%\"$;") || gf_syntax_sees_word(s) ||
           gf_syntax_sees(s, "=>");
}

char gf_syntax_peek(struct gf_syntax *s)
{
    while (s->at < s->end && gf_work_step(s->work, 1)) {
        size_t blank_size = wide_blank_size(s, s->at);

        if (has_meaning(s))
            return *s->at;
        s->at += blank_size > 0 ? blank_size : 1;
    }
    return 0;
}

void gf_syntax_pass_blanks(struct gf_syntax *s)
{
    while (isspace((uint8_t)byte_at(s, s->at)) && gf_work_step(s->work, 1))
        s->at++;
}

bool gf_syntax_accept(struct gf_syntax *s, char symbol)
{
    if (gf_syntax_peek(s) != symbol)
        return false;
    s->at++;
    return true;
}

bool gf_syntax_expect(struct gf_syntax *s, char symbol)
{
    if (!gf_syntax_accept(s, symbol))
        gf_syntax_fail(s);
    return gf_work_ok(s->work);
}

bool gf_syntax_arrow(struct gf_syntax *s, char bracket)
{
    const char *arrow;

    if (gf_syntax_peek(s) != '=')
        return false;
    arrow = s->at;
    if (gf_syntax_take(s, "=>") && gf_syntax_accept(s, bracket))
        return true;
    s->at = arrow;
    return false;
}

struct gf_bytes gf_syntax_quoted(struct gf_syntax *s)
{
    const char quote[] = {*s->at++, 0};
    struct gf_bytes text = gf_syntax_until(s, quote);

    if (!gf_syntax_take(s, quote))
        gf_syntax_fail(s);
    return text;
}

struct gf_bytes gf_syntax_unescape(struct gf_syntax *s, struct gf_bytes text)
{
    char *plain = memchr(text.data, '\\', text.size) ? gf_work_alloc(s->work, text.size, 1) : NULL;
    const char *end = text.data + text.size;
    size_t size = 0;

    if (!plain)
        return text;
    for (const char *at = text.data; at < end; at++) {
        at += is_escape(at, end);
        plain[size++] = *at;
    }
    return (struct gf_bytes){plain, size};
}

struct gf_bytes gf_syntax_param(struct gf_syntax *s, struct gf_bytes name)
{
    struct gf_bytes value = {0};

    if (s->is_dialect_1 || name.size == 0)
        gf_syntax_fail(s);
    else if (!gf_query_param(s->tree, name, &value))
        gf_work_fail(s->work, "No such parameter `%.*s`", GF_WORK_QUOTE(name));
    gf_work_step(s->work, value.size / BYTES_PER_STEP);
    return value.size ? value : GF_BYTES("");
}

static ptrdiff_t scope_offset(const struct gf_syntax *s)
{
    return s->scope.name.data - 1 - s->start;
}

void gf_syntax_field(struct gf_syntax *s)
{
    const struct gf_schema *schema = s->tree->options.schema;
    struct gf_bytes name = gf_syntax_until(s, ":|=!<>(){}[] \t\r\n");

    s->scope.name = name;
    s->scope.field = gf_work_field(s->work, schema, gf_syntax_unescape(s, name));
    gf_work_step(s->work, schema->fields_count / 8);
    if (name.size == 0)
        gf_syntax_fail(s);
    if (!s->scope.field && !s->is_dialect_1)
        gf_work_fail(s->work, "Unknown field at offset %td near %.*s", scope_offset(s),
                     GF_WORK_QUOTE(name));
    gf_syntax_pass_blanks(s);
}

const struct gf_field *gf_syntax_field_of(struct gf_syntax *s, enum gf_field_type type)
{
    if (s->scope.field && s->scope.field->type == type)
        return s->scope.field;
    if (s->scope.name.size == 0)
        gf_syntax_fail(s);
    else if (!s->is_dialect_1)
        gf_work_fail(s->work, "Expected a %s field at offset %td near %.*s",
                     gf_field_type_name(type), scope_offset(s), GF_WORK_QUOTE(s->scope.name));
    return NULL;
}
