/* JSON text as a sequence of tokens. */
#include "modules/lualibs/json_scan.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

#include "protocol/json/escape.h"

#define EXACT_DIGITS_MAX 15  /* an integer of so many digits is exact as a double */
#define NUMBER_SIZE_MAX 4096 /* longer numbers are refused, because strtod cannot pause */

static enum gf_json_token invalid(struct gf_json_scanner *scanner, const char *mistake)
{
    scanner->token_start = scanner->at;
    scanner->mistake = mistake;
    return GF_JSON_INVALID;
}

static bool is_digit(char byte)
{
    return byte >= '0' && byte <= '9';
}

/* Returns the mistake, or NULL. */
static const char *scan_escape(struct gf_json_scanner *scanner)
{
    bool is_unicode = scanner->at[1] == 'u';
    struct gf_bytes text = {scanner->at, is_unicode ? strnlen(scanner->at, GF_JSON_PAIR_SIZE) : 2};
    struct gf_json_character character;
    size_t size = gf_json_unescape(text, &character);

    if (size == 0)
        return is_unicode ? "invalid unicode escape code" : "invalid escape code";
    for (size_t i = 0; i < character.size; i++)
        gf_builder_add_byte(&scanner->string, (uint8_t)character.bytes[i]);
    scanner->at += size;
    return NULL;
}

/* Advances over the bytes of a string that stand for themselves, and returns them. */
static inline struct gf_bytes scan_plain(struct gf_json_scanner *scanner)
{
    static const bool stops[256] = {['\0'] = true, ['"'] = true, ['\\'] = true};
    const char *start = scanner->at;
    size_t size;

    do {
        size = 0;
        while (size < GF_METER_CHUNK_SIZE && !stops[(uint8_t)scanner->at[size]])
            size++;
        scanner->at += size;
        gf_meter_add(&scanner->string.meter, size + 2);
    } while (size == GF_METER_CHUNK_SIZE);
    return (struct gf_bytes){.data = start, .size = scanner->at - start};
}

static enum gf_json_token scan_string(struct gf_json_scanner *scanner)
{
    struct gf_bytes plain;

    scanner->at++;
    plain = scan_plain(scanner);
    if (*scanner->at == '"') {
        lua_pushlstring(scanner->L, plain.data, plain.size);
    } else {
        gf_builder_add(&scanner->string, plain);
        while (*scanner->at != '"') {
            const char *mistake = *scanner->at ? scan_escape(scanner) : "unexpected end of string";

            if (mistake)
                return invalid(scanner, mistake);
            gf_builder_add(&scanner->string, scan_plain(scanner));
        }
        gf_builder_push(&scanner->string);
    }
    scanner->at++;
    return GF_JSON_STRING;
}

/* Whether a number starts here that only a lenient scanner accepts. */
static bool number_is_irregular(const char *at)
{
    if (*at == '+')
        return true;
    at += *at == '-';
    if (*at == '0')
        return is_digit(at[1]) || at[1] == 'x' || at[1] == 'X';
    return strncasecmp(at, "inf", 3) == 0 || strncasecmp(at, "nan", 3) == 0;
}

/* Whether strtod may read this byte as a part of a number, as in -0x1.8p+3 or nan(a_b). */
static bool number_may_have(uint8_t byte)
{
    return isalnum(byte) || byte == '.' || byte == '+' || byte == '-' || byte == '(' || byte == '_';
}

/* The fast path, for numbers like -12.5. Both operands of the division are exact, so the result is
 * the one that strtod gives. */
static bool scan_short_number(struct gf_json_scanner *scanner)
{
    bool is_negative = *scanner->at == '-';
    const char *at = scanner->at + is_negative;
    int64_t digits = 0, scale = 1;
    int count = 0;

    for (; is_digit(*at) && count < EXACT_DIGITS_MAX; count++)
        digits = digits * 10 + (*at++ - '0');
    if (*at == '.') {
        for (at++; is_digit(*at) && count < EXACT_DIGITS_MAX; count++, scale *= 10)
            digits = digits * 10 + (*at++ - '0');
    }
    if (count == 0 || number_may_have(*at))
        return false;
    lua_pushnumber(scanner->L, (double)digits / (double)(is_negative ? -scale : scale));
    scanner->at = at;
    return true;
}

static bool scan_any_number(struct gf_json_scanner *scanner)
{
    size_t size = 0;
    double number;
    char *end;

    while (number_may_have(scanner->at[size])) {
        if (++size > NUMBER_SIZE_MAX)
            return false;
    }
    gf_meter_add(&scanner->string.meter, 4 * size);
    /* tidy: allow banned - a number ends where strtod stops, as in Redis */
    number = strtod(scanner->at, &end);
    if (end == scanner->at)
        return false;
    lua_pushnumber(scanner->L, number);
    scanner->at = end;
    return true;
}

static enum gf_json_token scan_number(struct gf_json_scanner *scanner)
{
    bool is_allowed = scanner->is_lenient || !number_is_irregular(scanner->at);

    if (is_allowed && (scan_short_number(scanner) || scan_any_number(scanner)))
        return GF_JSON_NUMBER;
    return invalid(scanner, "invalid number");
}

static bool skip_word(struct gf_json_scanner *scanner, const char *word)
{
    const char *at = scanner->at;

    while (*word != '\0') {
        if (*at++ != *word++)
            return false;
    }
    scanner->at = at;
    return true;
}

static enum gf_json_token scan_word(struct gf_json_scanner *scanner)
{
    if (skip_word(scanner, "true") || skip_word(scanner, "false")) {
        lua_pushboolean(scanner->L, *scanner->token_start == 't');
        return GF_JSON_BOOLEAN;
    }
    if (skip_word(scanner, "null")) {
        lua_pushlightuserdata(scanner->L, NULL);
        return GF_JSON_NULL;
    }
    if (scanner->is_lenient && number_is_irregular(scanner->at))
        return scan_number(scanner);
    return invalid(scanner, "invalid token");
}

enum gf_json_token gf_json_scan(struct gf_json_scanner *scanner)
{
    static const uint8_t punctuation[256] = {
        ['\0'] = GF_JSON_END,         [':'] = GF_JSON_COLON,      [','] = GF_JSON_COMMA,
        ['{'] = GF_JSON_OBJECT_BEGIN, ['}'] = GF_JSON_OBJECT_END, ['['] = GF_JSON_ARRAY_BEGIN,
        [']'] = GF_JSON_ARRAY_END,
    };
    uint8_t byte = *scanner->at;

    for (; byte == ' ' || byte == '\t' || byte == '\n' || byte == '\r'; byte = *++scanner->at)
        gf_meter_add(&scanner->string.meter, 1);
    scanner->token_start = scanner->at;
    if (punctuation[byte] != GF_JSON_INVALID) {
        scanner->at++;
        return punctuation[byte];
    }
    if (byte == '"')
        return scan_string(scanner);
    return byte == '-' || is_digit(byte) ? scan_number(scanner) : scan_word(scanner);
}
