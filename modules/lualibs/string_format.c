/* A string.format that pauses in long formats and long arguments. */
#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>

#include "modules/lualibs/builder.h"
#include "modules/lualibs/convert.h"
#include "modules/lualibs/libraries.h"

#define FLAGS_MAX 5
#define PRINTED_MAX 512       /* "%.99f" of -1e308 has 410 bytes */
#define WHOLE_STRING_SIZE 100 /* Lua cuts only shorter strings at their first zero byte */

/* One directive, such as %-5.2f. */
struct directive {
    struct gf_bytes modifiers; /* flags, width and precision */
    bool has_precision;
    char conversion;
};

static const char *skip_two_digits(const char *at)
{
    for (int i = 0; i < 2 && isdigit((uint8_t)*at); i++)
        at++;
    return at;
}

/* `start` is after the `%`. */
static struct directive directive_parse(lua_State *L, const char *start)
{
    const char *at = start;
    bool has_precision;

    for (; *at == '-' || *at == '+' || *at == ' ' || *at == '#' || *at == '0'; at++) {
        if (at - start == FLAGS_MAX)
            luaL_error(L, "invalid format (repeated flags)");
    }
    at = skip_two_digits(at);
    has_precision = *at == '.';
    if (has_precision)
        at = skip_two_digits(at + 1);
    if (isdigit((uint8_t)*at))
        luaL_error(L, "invalid format (width or precision too long)");
    return (struct directive){
        .modifiers = {.data = start, .size = at - start},
        .has_precision = has_precision,
        .conversion = *at,
    };
}

/* Prints one value with the C library. `length` is the length modifier for the value's type. */
static void add_printed(struct gf_builder *result, const struct directive *directive,
                        const char *length, ...)
{
    char *to = gf_builder_reserve(result, PRINTED_MAX);
    char format[sizeof("%-+ #099.99lld")] = "%";
    char *at = mempcpy(format + 1, directive->modifiers.data, directive->modifiers.size);
    va_list value;

    at = mempcpy(at, length, strlen(length));
    *at = directive->conversion;
    va_start(value, length);
    vsnprintf(to, PRINTED_MAX, format, value);
    va_end(value);
    result->at += strlen(to); /* as in Lua, %c of 0 ends the text */
    gf_meter_add(&result->meter, 8 * GF_METER_VALUE);
}

static void add_quoted(struct gf_builder *result, struct gf_bytes text)
{
    static const char *const escapes[256] = {
        ['\0'] = "\\000", ['\n'] = "\\\n", ['\r'] = "\\r", ['"'] = "\\\"", ['\\'] = "\\\\",
    };

    gf_builder_add_byte(result, '"');
    for (size_t i = 0; i < text.size; i++) {
        const char *escape = escapes[(uint8_t)text.data[i]];

        if (escape)
            gf_builder_add(result, gf_bytes_of(escape));
        else
            gf_builder_add_byte(result, text.data[i]);
        gf_meter_add(&result->meter, 1);
    }
    gf_builder_add_byte(result, '"');
}

static void add_string(struct gf_builder *result, const struct directive *directive,
                       struct gf_bytes text)
{
    if (!directive->has_precision && text.size >= WHOLE_STRING_SIZE)
        gf_builder_add(result, text);
    else if (directive->modifiers.size == 0)
        gf_builder_add(result, gf_bytes_of(text.data));
    else
        add_printed(result, directive, "", text.data);
}

static void add_number(struct gf_builder *result, const struct directive *directive, double number)
{
    int64_t integer = gf_lualibs_to_i64(number);
    char text[GF_I64_TEXT_MAX];

    if (directive->conversion == 'd' && directive->modifiers.size == 0)
        gf_builder_add(result, gf_bytes_of_i64(text, integer));
    else if (directive->conversion == 'c')
        add_printed(result, directive, "", integer == (int)integer ? (int)integer : 0);
    else if (strchr("di", directive->conversion))
        add_printed(result, directive, "ll", (long long)integer);
    else if (strchr("ouxX", directive->conversion))
        add_printed(result, directive, "ll", (unsigned long long)gf_lualibs_to_u64(number));
    else
        add_printed(result, directive, "", number);
}

/* Returns the place after the directive. */
static const char *add_argument(struct gf_builder *result, const char *start, int argument)
{
    lua_State *L = result->meter.L;
    struct directive directive = directive_parse(L, start);

    if (directive.conversion == 's')
        add_string(result, &directive, gf_lualibs_check_bytes(L, argument));
    else if (directive.conversion == 'q')
        add_quoted(result, gf_lualibs_check_bytes(L, argument));
    else if (directive.conversion != '\0' && strchr("cdiouxXeEfgG", directive.conversion))
        add_number(result, &directive, gf_meter_check_number(&result->meter, argument));
    else
        luaL_error(L, "invalid option '%%%c' to 'format'", directive.conversion);
    return start + directive.modifiers.size + 1;
}

static int string_format(lua_State *L)
{
    struct gf_bytes format = gf_lualibs_check_bytes(L, 1);
    const char *at = format.data;
    int last = lua_gettop(L);
    struct gf_builder result;
    int argument = 2;

    gf_builder_init(&result, L);
    while ((at = gf_builder_add_until(&result, at, format.data + format.size, '%'))) {
        if (at[1] == '%') {
            gf_builder_add_byte(&result, '%');
            at += 2;
        } else {
            luaL_argcheck(L, argument <= last, argument, "no value");
            at = add_argument(&result, at + 1, argument++);
        }
    }
    gf_builder_push(&result);
    return 1;
}

void gf_lualibs_open_string_format(lua_State *L)
{
    luaL_register(L, "string", (const luaL_Reg[]){{"format", string_format}, {0}});
}
