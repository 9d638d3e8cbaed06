/* string.find, match, gmatch and gsub, on the matcher of pattern.h. */
#include "modules/lualibs/builder.h"
#include "modules/lualibs/convert.h"
#include "modules/lualibs/libraries.h"
#include "modules/lualibs/pattern.h"

#define REPLACEMENT 3 /* the argument of gsub */

/* Where the third argument of find and match tells the search to start. */
static const char *search_start(lua_State *L, struct gf_bytes subject)
{
    lua_Integer size = (lua_Integer)subject.size;
    lua_Integer position = luaL_optinteger(L, 3, 1);
    lua_Integer offset = position < 0 ? size + position : position - 1;

    if (offset < 0)
        return subject.data;
    return subject.data + (offset < size ? offset : size);
}

static int push_no_match(lua_State *L)
{
    lua_pushnil(L);
    return 1;
}

static int push_bounds(lua_State *L, struct gf_bytes subject, const char *start, const char *end)
{
    lua_pushinteger(L, start - subject.data + 1);
    lua_pushinteger(L, end - subject.data);
    return 2;
}

static bool pattern_is_plain(lua_State *L, const char *pattern)
{
    static const bool stops[256] = {
        ['\0'] = true, ['^'] = true, ['$'] = true, ['*'] = true, ['+'] = true, ['?'] = true,
        ['.'] = true,  ['('] = true, ['['] = true, ['%'] = true, ['-'] = true,
    };
    struct gf_meter meter = {.L = L};

    for (; !stops[(uint8_t)*pattern]; pattern++)
        gf_meter_add(&meter, 1);
    return *pattern == '\0';
}

static int find_plain(lua_State *L, struct gf_bytes subject, const char *at, struct gf_bytes needle)
{
    struct gf_meter meter = {.L = L};
    const char *starts_end;

    if (needle.size == 0)
        return push_bounds(L, subject, at, at);
    if (needle.size > subject.size)
        return push_no_match(L);
    starts_end = subject.data + (subject.size - needle.size) + 1;
    for (; (at = gf_meter_find(&meter, at, starts_end, needle.data[0])); at++) {
        if (gf_meter_equal(&meter, at + 1, needle.data + 1, needle.size - 1))
            return push_bounds(L, subject, at, at + needle.size);
    }
    return push_no_match(L);
}

static int string_find(lua_State *L)
{
    struct gf_bytes subject = gf_lualibs_check_bytes(L, 1);
    struct gf_bytes pattern = gf_lualibs_check_bytes(L, 2);
    const char *from = search_start(L, subject);
    struct gf_matcher matcher;

    if (lua_toboolean(L, 4) || pattern_is_plain(L, pattern.data))
        return find_plain(L, subject, from, pattern);
    gf_matcher_init(&matcher, L, subject, pattern.data, true);
    if (!gf_matcher_find(&matcher, from))
        return push_no_match(L);
    push_bounds(L, subject, matcher.match.start, matcher.match.end);
    return 2 + (matcher.captures_count > 0 ? gf_matcher_push_captures(&matcher) : 0);
}

static int string_match(lua_State *L)
{
    struct gf_bytes subject = gf_lualibs_check_bytes(L, 1);
    const char *pattern = luaL_checkstring(L, 2);
    const char *from = search_start(L, subject);
    struct gf_matcher matcher;

    gf_matcher_init(&matcher, L, subject, pattern, true);
    return gf_matcher_find(&matcher, from) ? gf_matcher_push_captures(&matcher) : push_no_match(L);
}

/* Where the search for the next match starts. An empty match must not be found again. */
static const char *search_resume(const struct gf_matcher *matcher)
{
    return matcher->match.end + (matcher->match.start == matcher->match.end);
}

/* The upvalues are the subject, the pattern, and the offset of the next search. */
static int gmatch_next(lua_State *L)
{
    struct gf_bytes subject = gf_lualibs_check_bytes(L, lua_upvalueindex(1));
    struct gf_matcher matcher;

    gf_matcher_init(&matcher, L, subject, lua_tostring(L, lua_upvalueindex(2)), false);
    if (!gf_matcher_find(&matcher, subject.data + lua_tointeger(L, lua_upvalueindex(3))))
        return 0;
    lua_pushinteger(L, search_resume(&matcher) - subject.data);
    lua_replace(L, lua_upvalueindex(3));
    return gf_matcher_push_captures(&matcher);
}

static int string_gmatch(lua_State *L)
{
    for (int argument = 1; argument <= 2; argument++)
        luaL_checkstring(L, argument);
    lua_settop(L, 2);
    lua_pushinteger(L, 0);
    lua_pushcclosure(L, gmatch_next, 3);
    return 1;
}

/* As in Lua, a `%` at the end of the template yields a zero byte. */
static void replace_by_template(struct gf_builder *result, struct gf_matcher *matcher)
{
    struct gf_bytes text = gf_lualibs_check_bytes(result->meter.L, REPLACEMENT);
    const char *end = text.data + text.size;

    for (const char *at = text.data; at < end; at += 2) {
        at = gf_builder_add_until(result, at, end, '%');
        if (!at)
            return;
        if (at[1] == '0') {
            gf_builder_add_range(result, matcher->match.start, matcher->match.end);
        } else if (at[1] >= '1' && at[1] <= '9') {
            gf_matcher_push_capture(matcher, at[1] - '1');
            gf_builder_add_top(result);
        } else {
            gf_builder_add_byte(result, at[1]);
        }
    }
}

/* Asks a function or a table. If the answer is false or nil, the match stays. */
static void replace_by_lookup(struct gf_builder *result, struct gf_matcher *matcher)
{
    lua_State *L = result->meter.L;

    if (lua_istable(L, REPLACEMENT)) {
        gf_matcher_push_capture(matcher, 0);
        lua_gettable(L, REPLACEMENT);
    } else {
        lua_pushvalue(L, REPLACEMENT);
        lua_call(L, gf_matcher_push_captures(matcher), 1);
    }
    if (gf_builder_add_top(result))
        return;
    if (lua_toboolean(L, -1))
        luaL_error(L, "invalid replacement value (a %s)", luaL_typename(L, -1));
    lua_pop(L, 1);
    gf_builder_add_range(result, matcher->match.start, matcher->match.end);
}

static int string_gsub(lua_State *L)
{
    struct gf_bytes subject = gf_lualibs_check_bytes(L, 1);
    const char *pattern = luaL_checkstring(L, 2);
    int limit = luaL_optint(L, 4, INT_MAX);
    bool is_template = lua_isstring(L, REPLACEMENT);
    const char *copied = subject.data;
    const char *from = subject.data;
    struct gf_matcher matcher;
    struct gf_builder result;
    int count = 0;

    if (!is_template && !lua_isfunction(L, REPLACEMENT) && !lua_istable(L, REPLACEMENT))
        return luaL_argerror(L, REPLACEMENT, "string/function/table expected");
    gf_matcher_init(&matcher, L, subject, pattern, true);
    gf_builder_init(&result, L);
    if (matcher.is_anchored && limit > 1)
        limit = 1;
    for (; count < limit && gf_matcher_find(&matcher, from); count++) {
        gf_builder_add_range(&result, copied, matcher.match.start);
        if (is_template)
            replace_by_template(&result, &matcher);
        else
            replace_by_lookup(&result, &matcher);
        copied = matcher.match.end;
        from = search_resume(&matcher);
        gf_meter_add(&result.meter, GF_METER_VALUE);
    }
    if (count == 0) {
        lua_pushvalue(L, 1);
    } else {
        gf_builder_add_range(&result, copied, matcher.subject.end);
        gf_builder_push(&result);
    }
    lua_pushinteger(L, count);
    return 2;
}

void gf_lualibs_open_string_search(lua_State *L)
{
    static const luaL_Reg functions[] = {
        {"find", string_find},
        {"match", string_match},
        {"gmatch", string_gmatch},
        {"gsub", string_gsub},
        {0},
    };

    luaL_register(L, "string", functions);
    lua_getfield(L, -1, "gmatch");
    lua_setfield(L, -2, "gfind"); /* its name in Lua 5.0 */
}
