/* The table `cmsgpack`, and the arguments of its functions. */
#include "modules/lualibs/msgpack.h"

#include "modules/lualibs/convert.h"
#include "modules/lualibs/libraries.h"

static int msgpack_pack(lua_State *L)
{
    int count = lua_gettop(L);

    luaL_argcheck(L, count > 0, 0, "MessagePack pack needs input.");
    luaL_argcheck(L, count <= LUAI_MAXCSTACK / 2, 0, "Too many arguments for MessagePack pack.");
    gf_msgpack_pack(L);
    return 1;
}

static int msgpack_unpack(lua_State *L)
{
    struct gf_bytes input = gf_lualibs_check_bytes(L, 1);

    return gf_msgpack_unpack(L, &input, INT_MAX);
}

/* The results are the next offset, which is -1 at the end of the input, and then the values. */
static int unpack_part(lua_State *L, int limit, int offset)
{
    struct gf_bytes input = gf_lualibs_check_bytes(L, 1);
    struct gf_bytes rest;
    int count;

    if (offset < 0 || limit < 0) /* Redis prints the size in the place of the limit */
        return luaL_error(L, "Invalid request to unpack with offset of %d and limit of %d.", offset,
                          (int)input.size);
    if ((size_t)offset > input.size)
        return luaL_error(L, "Start offset %d greater than input length %d.", offset,
                          (int)input.size);
    lua_settop(L, 1);
    rest = (struct gf_bytes){.data = input.data + offset, .size = input.size - offset};
    count = gf_msgpack_unpack(L, &rest, limit);
    luaL_checkstack(L, 1, "in function mp_unpack_full");
    lua_pushinteger(L, rest.size > 0 ? rest.data - input.data : -1);
    lua_replace(L, 1);
    return 1 + count;
}

static int msgpack_unpack_one(lua_State *L)
{
    return unpack_part(L, 1, luaL_optint(L, 2, 0));
}

static int msgpack_unpack_limit(lua_State *L)
{
    int limit = luaL_checkint(L, 2);
    int offset = luaL_optint(L, 3, 0);

    return limit == 0 && offset == 0 ? msgpack_unpack(L) : unpack_part(L, limit, offset);
}

void gf_lualibs_open_msgpack(lua_State *L)
{
    static const luaL_Reg functions[] = {
        {"pack", msgpack_pack},
        {"unpack", msgpack_unpack},
        {"unpack_one", msgpack_unpack_one},
        {"unpack_limit", msgpack_unpack_limit},
        {0},
    };

    luaL_register(L, "cmsgpack", functions);
    lua_pushliteral(L, "cmsgpack");
    lua_setfield(L, -2, "_NAME");
    lua_pushliteral(L, "lua-cmsgpack 0.4.0");
    lua_setfield(L, -2, "_VERSION");
    lua_pushliteral(L, "MessagePack C implementation for Lua");
    lua_setfield(L, -2, "_DESCRIPTION");
}
