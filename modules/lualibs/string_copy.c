/* The functions that pass once over a string: string.rep, lower, upper, reverse, sub and byte, and
 * tonumber. The first four pause. The others are Lua's own, with their work counted, so that a loop
 * of calls pauses in time.
 */
#include "modules/lualibs/builder.h"
#include "modules/lualibs/convert.h"
#include "modules/lualibs/libraries.h"

/* Asks for all memory first, so that a result beyond the limit fails at once. */
static int string_rep(lua_State *L)
{
    struct gf_bytes piece = gf_lualibs_check_bytes(L, 1);
    int count = luaL_checkint(L, 2);
    struct gf_builder result;
    ptrdiff_t size;

    if (count <= 0) {
        lua_pushliteral(L, "");
        return 1;
    }
    if (__builtin_mul_overflow(piece.size, count, &size))
        return luaL_error(L, "not enough memory");
    gf_builder_init(&result, L);
    gf_builder_reserve(&result, size);
    gf_builder_add(&result, piece);
    for (size_t done = piece.size; done < (size_t)size; done *= 2) {
        size_t left = size - done;

        gf_builder_add_range(&result, result.start, result.start + (left < done ? left : done));
    }
    gf_builder_push(&result);
    return 1;
}

/* Makes a string as long as the argument, with each byte from `byte_at`. */
static inline int string_map(lua_State *L, char (*byte_at)(struct gf_bytes text, size_t index))
{
    struct gf_bytes text = gf_lualibs_check_bytes(L, 1);
    struct gf_builder result;
    char *to;

    gf_builder_init(&result, L);
    to = gf_builder_reserve(&result, text.size);
    for (size_t done = 0, chunk; done < text.size; done += chunk) {
        chunk = gf_meter_chunk(text.size - done);
        for (size_t i = done; i < done + chunk; i++)
            to[i] = byte_at(text, i);
        gf_meter_add(&result.meter, chunk);
    }
    result.at += text.size;
    gf_builder_push(&result);
    return 1;
}

static char lower_at(struct gf_bytes text, size_t index)
{
    char byte = text.data[index];

    return byte >= 'A' && byte <= 'Z' ? byte - 'A' + 'a' : byte;
}

static char upper_at(struct gf_bytes text, size_t index)
{
    char byte = text.data[index];

    return byte >= 'a' && byte <= 'z' ? byte - 'a' + 'A' : byte;
}

static char reverse_at(struct gf_bytes text, size_t index)
{
    return text.data[text.size - 1 - index];
}

static int string_lower(lua_State *L)
{
    return string_map(L, lower_at);
}

static int string_upper(lua_State *L)
{
    return string_map(L, upper_at);
}

static int string_reverse(lua_State *L)
{
    return string_map(L, reverse_at);
}

static int string_sub(lua_State *L)
{
    int count = gf_lualibs_call_original(L);

    gf_meter_add(&(struct gf_meter){.L = L}, lua_objlen(L, -1));
    return count;
}

static int string_byte(lua_State *L)
{
    int count = gf_lualibs_call_original(L);

    gf_meter_add(&(struct gf_meter){.L = L}, count);
    return count;
}

static int base_tonumber(lua_State *L)
{
    if (lua_type(L, 1) == LUA_TSTRING) {
        struct gf_bytes text = gf_lualibs_check_bytes(L, 1);
        int64_t integer;

        /* Most arguments are plain integers, for which the original would call strtod twice. */
        if (lua_gettop(L) == 1 && gf_bytes_parse_i64(text, &integer)) {
            lua_pushnumber(L, (double)integer);
            return 1;
        }
        if (text.size > GF_LUALIBS_NUMERAL_SIZE_MAX) {
            lua_pushnil(L);
            return 1;
        }
        gf_meter_add(&(struct gf_meter){.L = L}, text.size);
    }
    return gf_lualibs_call_original(L);
}

void gf_lualibs_open_string_copy(lua_State *L)
{
    static const luaL_Reg functions[] = {
        {"rep", string_rep},
        {"lower", string_lower},
        {"upper", string_upper},
        {"reverse", string_reverse},
        {0},
    };

    luaL_register(L, "string", functions);
    gf_lualibs_guard(L, "sub", string_sub);
    gf_lualibs_guard(L, "byte", string_byte);
    lua_pushvalue(L, LUA_GLOBALSINDEX);
    gf_lualibs_guard(L, "tonumber", base_tonumber);
}
