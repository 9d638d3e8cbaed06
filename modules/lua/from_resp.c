/* From the reply of a command to a Lua value. README.md has the table of conversions. */
#include "modules/lua/from_resp.h"

#include <math.h>

#include "modules/lua/errors.h"

#define LEVEL_SLOTS 8 /* of Lua's stack, for one level of nesting */
#define LEVELS_MAX 64 /* far more than any command's reply has; each takes C stack */

struct reader {
    struct gf_lua_run *run;
    lua_State *L;
    const char *next, *end;
    uint32_t level;
};

static void value_push(struct reader *reader);

/* In a spread cluster, the reply may be another node's. So a fault is an error of the script. */
static void require(const struct reader *reader, bool holds)
{
    if (GF_UNLIKELY(!holds))
        luaL_error(reader->L, "the reply of a command is malformed");
}

/* Takes `size` bytes, and skips the CR LF behind them. */
static struct gf_bytes bytes_read(struct reader *reader, size_t size)
{
    struct gf_bytes bytes = {.data = reader->next, .size = size};

    require(reader, size <= INT64_MAX && size + 2 <= (size_t)(reader->end - reader->next));
    reader->next += size + 2;
    return bytes;
}

static struct gf_bytes line_read(struct reader *reader)
{
    const char *p = reader->next;

    while (p < reader->end && *p != '\r')
        p++;
    return bytes_read(reader, (size_t)(p - reader->next));
}

static int64_t integer_read(struct reader *reader)
{
    int64_t value = 0;
    bool is_integer = gf_bytes_parse_i64(line_read(reader), &value);

    require(reader, is_integer);
    return value;
}

static void line_push(struct reader *reader)
{
    gf_lua_push_bytes(reader->L, line_read(reader));
}

static void error_push(struct reader *reader)
{
    gf_lua_error_push(reader->L, line_read(reader));
    lua_pushboolean(reader->L, true);
    lua_setfield(reader->L, -2, "ignore_error_stats_update"); /* scripts see it in Redis, too */
}

static void double_push(struct reader *reader)
{
    double value;

    lua_pushnumber(reader->L, gf_bytes_parse_double(line_read(reader), &value) ? value : NAN);
}

static void bulk_push(struct reader *reader)
{
    int64_t size = integer_read(reader);

    if (size < 0) {
        lua_pushboolean(reader->L, false);
        return;
    }
    gf_lua_push_bytes(reader->L, bytes_read(reader, (size_t)size));
    gf_pace_step(&reader->run->pace, (uint32_t)(size / GF_PACE_STEP_SIZE));
}

static void verbatim_push(struct reader *reader)
{
    struct gf_bytes text = bytes_read(reader, (size_t)integer_read(reader)); /* "txt:…" */
    lua_State *L = reader->L;

    require(reader, text.size >= 4);
    lua_newtable(L);
    lua_pushlstring(L, text.data + 4, text.size - 4);
    lua_setfield(L, -2, "string");
    lua_pushlstring(L, text.data, 3);
    lua_setfield(L, -2, "format");
}

static void array_push(struct reader *reader)
{
    int count = (int)integer_read(reader);

    if (count < 0) {
        lua_pushboolean(reader->L, false);
        return;
    }
    luaL_checkstack(reader->L, LEVEL_SLOTS, "reply is nested too deeply");
    lua_createtable(reader->L, count, 0);
    for (int i = 0; i < count; i++) {
        value_push(reader);
        lua_rawseti(reader->L, -2, i + 1);
    }
}

static void pairs_push(struct reader *reader, bool has_values)
{
    luaL_checkstack(reader->L, LEVEL_SLOTS, "reply is nested too deeply");
    lua_newtable(reader->L); /* not sized ahead, which would change the order of pairs() */
    for (int64_t left = integer_read(reader); left > 0; left--) {
        value_push(reader);
        if (has_values)
            value_push(reader);
        else
            lua_pushboolean(reader->L, true);
        lua_rawset(reader->L, -3);
    }
}

static void map_push(struct reader *reader)
{
    pairs_push(reader, true);
}

static void set_push(struct reader *reader)
{
    pairs_push(reader, false);
}

/* Pushes {tag = content}. */
static void tagged_push(struct reader *reader, enum gf_lua_name tag,
                        void (*content_push)(struct reader *reader))
{
    lua_createtable(reader->L, 0, 1);
    gf_lua_push_name(reader->run, tag);
    content_push(reader);
    lua_rawset(reader->L, -3);
}

static void value_push(struct reader *reader)
{
    require(reader, reader->next < reader->end && ++reader->level <= LEVELS_MAX);
    gf_pace_step(&reader->run->pace, 1);
    switch (*reader->next++) {
    case '$':
        bulk_push(reader);
        break;
    case ':':
        lua_pushnumber(reader->L, (lua_Number)integer_read(reader));
        break;
    case '*':
    case '>':
        array_push(reader);
        break;
    case '-':
        error_push(reader);
        break;
    case '+':
        tagged_push(reader, GF_LUA_OK, line_push);
        break;
    case ',':
        tagged_push(reader, GF_LUA_DOUBLE, double_push);
        break;
    case '(':
        tagged_push(reader, GF_LUA_BIG_NUMBER, line_push);
        break;
    case '=':
        tagged_push(reader, GF_LUA_VERBATIM, verbatim_push);
        break;
    case '%':
        tagged_push(reader, GF_LUA_MAP, map_push);
        break;
    case '~':
        tagged_push(reader, GF_LUA_SET, set_push);
        break;
    case '#':
        lua_pushboolean(reader->L, bytes_read(reader, 1).data[0] == 't');
        break;
    default:
        require(reader, reader->next[-1] == '_');
        bytes_read(reader, 0);
        lua_pushnil(reader->L);
    }
    reader->level--;
}

void gf_lua_from_resp(struct gf_lua_run *run, struct gf_bytes reply)
{
    struct reader reader = {.run = run, .L = run->current, .next = reply.data};

    reader.end = reader.next + reply.size;
    value_push(&reader);
}
