/* The library `struct`: Lua values as binary records. A format is a sequence of these letters:
 *
 *   b B   h H   l L   T   integers of 1, 2, 8 and 8 bytes; upper case is unsigned
 *   i[n]  I[n]            integers of n bytes, 4 by default
 *   f  d                  floats of 4 and 8 bytes
 *   c[n]                  n bytes; c0 packs a whole string, and unpacks as many bytes as the
 *                         value before it says
 *   s                     a string and a zero byte
 *   x                     a byte of padding
 *   <  >                  from here on little-endian (the default) or big-endian
 *   ![n]                  from here on, align numbers to their size, but to n at most
 */
#include <ctype.h>

#include "modules/lualibs/builder.h"
#include "modules/lualibs/convert.h"
#include "modules/lualibs/libraries.h"

#define INTEGER_SIZE_MAX 32
#define NATIVE_ALIGNMENT 8

enum kind { OPTION, SIGNED, UNSIGNED, FLOAT, CHARS, STRING, PADDING };

struct field {
    enum kind kind;
    size_t size; /* 0 if the format does not say it */
};

struct format {
    struct gf_meter meter;
    const char *at;
    bool is_big_endian;
    size_t alignment;
};

static const struct field fields[256] = {
    ['b'] = {SIGNED, 1},   ['B'] = {UNSIGNED, 1}, ['h'] = {SIGNED, 2}, ['H'] = {UNSIGNED, 2},
    ['i'] = {SIGNED, 4},   ['I'] = {UNSIGNED, 4}, ['l'] = {SIGNED, 8}, ['L'] = {UNSIGNED, 8},
    ['T'] = {UNSIGNED, 8}, ['f'] = {FLOAT, 4},    ['d'] = {FLOAT, 8},  ['c'] = {CHARS, 1},
    ['s'] = {STRING, 0},   ['x'] = {PADDING, 1},
};

static struct format format_of(lua_State *L)
{
    return (struct format){.meter = {.L = L}, .at = luaL_checkstring(L, 1), .alignment = 1};
}

static size_t format_number(struct format *format, size_t otherwise)
{
    const char *start = format->at;
    size_t number = 0;

    for (; *format->at >= '0' && *format->at <= '9'; format->at++) {
        number = number * 10 + (*format->at - '0');
        if (number > INT_MAX)
            luaL_error(format->meter.L, "integral size overflow");
        gf_meter_add(&format->meter, 1);
    }
    return format->at > start ? number : otherwise;
}

/* Reads the next letter. For an OPTION, the caller goes on with format_apply_option. */
static inline struct field format_next(struct format *format)
{
    uint8_t letter = *format->at++;
    struct field field = fields[letter];

    gf_meter_add(&format->meter, GF_METER_VALUE);
    if (letter == 'c' || letter == 'i' || letter == 'I')
        field.size = format_number(format, field.size);
    if (letter != 'c' && field.size > INTEGER_SIZE_MAX)
        luaL_error(format->meter.L, "integral size %d is larger than limit of %d", (int)field.size,
                   INTEGER_SIZE_MAX);
    return field;
}

static void format_apply_option(struct format *format)
{
    lua_State *L = format->meter.L;
    char letter = format->at[-1];

    if (letter == '<' || letter == '>') {
        format->is_big_endian = letter == '>';
    } else if (letter == '!') {
        format->alignment = format_number(format, NATIVE_ALIGNMENT);
        if (__builtin_popcountl(format->alignment) != 1)
            luaL_error(L, "alignment %d is not a power of 2", (int)format->alignment);
    } else if (letter != ' ') {
        luaL_argerror(L, 1, lua_pushfstring(L, "invalid format option '%c'", letter));
    }
}

/* The bytes to skip at `offset` before a field. Sizes such as 3 give the gaps that Redis leaves. */
static size_t format_gap(const struct format *format, struct field field, size_t offset)
{
    size_t unit = field.size < format->alignment ? field.size : format->alignment;

    if (unit <= 1 || field.kind == CHARS)
        return 0;
    return (unit - (offset & (unit - 1))) & (unit - 1);
}

/* Bytes beyond the eighth are zero, also in a negative integer. */
static void pack_bits(struct gf_builder *record, const struct format *format, uint64_t bits,
                      size_t size)
{
    char *to = gf_builder_reserve(record, size);

    for (size_t i = 0; i < size; i++, bits >>= 8)
        to[format->is_big_endian ? size - 1 - i : i] = (char)bits;
    record->at += size;
}

static void pack_argument(struct gf_builder *record, const struct format *format,
                          struct field field, int argument)
{
    lua_State *L = record->meter.L;

    if (field.kind == CHARS || field.kind == STRING) {
        struct gf_bytes text = gf_lualibs_check_bytes(L, argument);

        /* Redis names the argument after the short one. */
        luaL_argcheck(L, text.size >= field.size, argument + 1, "string too short");
        text.size = field.size > 0 ? field.size : text.size + (field.kind == STRING);
        gf_builder_add(record, text);
    } else {
        double number = gf_meter_check_number(&record->meter, argument);
        uint64_t bits = field.kind == FLOAT ? gf_lualibs_float_bits(number, field.size)
                                            : gf_lualibs_to_u64(number);

        pack_bits(record, format, bits, field.size);
    }
}

static int struct_pack(lua_State *L)
{
    struct format format = format_of(L);
    struct gf_builder record;
    int argument = 2;

    lua_pushnil(L); /* what a missing argument reads as */
    gf_builder_init(&record, L);
    while (*format.at != '\0') {
        struct field field = format_next(&format);

        pack_bits(&record, &format, 0, format_gap(&format, field, record.at - record.start));
        if (field.kind == OPTION)
            format_apply_option(&format);
        else if (field.kind == PADDING)
            gf_builder_add_byte(&record, '\0');
        else
            pack_argument(&record, &format, field, argument++);
    }
    gf_builder_push(&record);
    return 1;
}

static double unpack_number(const struct format *format, struct field field, const char *at)
{
    /* The sign bit and all above it. Redis takes the shift of a wider integer modulo 64. */
    uint64_t sign = UINT64_MAX << (8 * field.size - 1) % 64;
    uint64_t bits = 0;

    for (size_t i = 0; i < field.size; i++)
        bits = bits << 8 | (uint8_t)at[format->is_big_endian ? i : field.size - 1 - i];
    if (field.kind == FLOAT)
        return gf_lualibs_float_of(bits, field.size);
    if (field.kind == UNSIGNED)
        return (double)bits;
    return (double)(int64_t)(bits & sign ? bits | sign : bits);
}

/* Pushes the field's value, if it has one. Returns the number of bytes that the field takes. */
static size_t unpack_field(struct format *format, struct field field, const char *at,
                           const char *end)
{
    const char *zero;

    switch (field.kind) {
    case SIGNED:
    case UNSIGNED:
    case FLOAT:
        lua_pushnumber(format->meter.L, unpack_number(format, field, at));
        break;
    case CHARS:
        gf_meter_push(&format->meter, at, field.size);
        break;
    case STRING:
        zero = gf_meter_find(&format->meter, at, end, '\0');
        if (!zero)
            return luaL_error(format->meter.L, "unfinished string in data");
        gf_meter_push(&format->meter, at, zero - at);
        return zero - at + 1;
    case OPTION:
        format_apply_option(format);
        break;
    case PADDING:
        break;
    }
    return field.size;
}

static void check_inside(lua_State *L, struct gf_bytes record, size_t offset, size_t size)
{
    if (offset > record.size || size > record.size - offset)
        luaL_argerror(L, 2, "data string too short");
}

static int struct_unpack(lua_State *L)
{
    struct format format = format_of(L);
    struct gf_bytes record = gf_lualibs_check_bytes(L, 2);
    lua_Integer position = luaL_optinteger(L, 3, 1);
    size_t offset = (size_t)position - 1; /* a negative position is far beyond the end */
    int base = lua_gettop(L);

    luaL_argcheck(L, position != 0, 3, "offset must be 1 or greater");
    while (*format.at != '\0') {
        struct field field = format_next(&format);

        offset += format_gap(&format, field, offset);
        check_inside(L, record, offset, field.size);
        luaL_checkstack(L, 2, "too many results");
        if (field.kind == CHARS && field.size == 0) {
            if (lua_gettop(L) == base || !lua_isnumber(L, -1))
                return luaL_error(L, "format 'c0' needs a previous size");
            field.size = gf_lualibs_to_u64(lua_tonumber(L, -1));
            lua_pop(L, 1);
            check_inside(L, record, offset, field.size);
        }
        offset += unpack_field(&format, field, record.data + offset, record.data + record.size);
    }
    lua_pushinteger(L, (lua_Integer)(offset + 1));
    return lua_gettop(L) - base;
}

/* As in Redis, this function ignores unknown letters and digits. */
static int struct_size(lua_State *L)
{
    struct format format = format_of(L);
    size_t size = 0;

    while (*format.at != '\0') {
        struct field field = format_next(&format);

        if (field.kind == STRING)
            return luaL_argerror(L, 1, "option 's' has no fixed size");
        if (field.kind == CHARS && field.size == 0)
            return luaL_argerror(L, 1, "option 'c0' has no fixed size");
        if (field.kind == OPTION && !isalnum((uint8_t)format.at[-1]))
            format_apply_option(&format);
        size += format_gap(&format, field, size) + field.size;
    }
    lua_pushinteger(L, (lua_Integer)size);
    return 1;
}

void gf_lualibs_open_struct(lua_State *L)
{
    static const luaL_Reg functions[] = {
        {"pack", struct_pack},
        {"unpack", struct_unpack},
        {"size", struct_size},
        {0},
    };

    luaL_register(L, "struct", functions);
}
