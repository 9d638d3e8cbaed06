/* The work of one call of a C function, counted so that long calls pause. */
#include "modules/lualibs/meter.h"

#include <lua5.1/lauxlib.h>

void gf_meter_flush(struct gf_meter *meter)
{
    size_t elements = meter->ticks / GF_METER_VALUE;

    meter->ticks = 0;
    gf_pace_step(gf_lualibs_context_of(meter->L)->pace,
                 elements < UINT32_MAX ? (uint32_t)elements : UINT32_MAX);
}

void gf_meter_coerce(struct gf_meter *meter, int argument)
{
    lua_State *L = meter->L;
    size_t size = lua_type(L, argument) == LUA_TSTRING ? lua_objlen(L, argument) : 0;
    double number;

    gf_meter_add(meter, GF_METER_VALUE + size);
    if (size < GF_METER_BATCH)
        return;
    number = lua_tonumber(L, argument);
    if (number != 0 || lua_isnumber(L, argument)) {
        lua_pushnumber(L, number);
        lua_replace(L, argument);
    }
}

double gf_meter_check_number(struct gf_meter *meter, int argument)
{
    gf_meter_coerce(meter, argument);
    return luaL_checknumber(meter->L, argument);
}

void gf_meter_copy(struct gf_meter *meter, char *to, const char *from, size_t size)
{
    for (size_t done = 0, chunk; done < size; done += chunk) {
        chunk = gf_meter_chunk(size - done);
        memcpy(to + done, from + done, chunk);
        gf_meter_add_bulk(meter, chunk);
    }
}

bool gf_meter_equal(struct gf_meter *meter, const char *a, const char *b, size_t size)
{
    for (size_t done = 0, chunk; done < size; done += chunk) {
        chunk = gf_meter_chunk(size - done);
        gf_meter_add_bulk(meter, chunk);
        if (memcmp(a + done, b + done, chunk) != 0)
            return false;
    }
    return true;
}

const char *gf_meter_find(struct gf_meter *meter, const char *from, const char *end, char byte)
{
    while (from < end) {
        size_t chunk = gf_meter_chunk(end - from);
        const char *found = memchr(from, byte, chunk);

        gf_meter_add_bulk(meter, found ? (size_t)(found - from) : chunk);
        if (found)
            return found;
        from += chunk;
    }
    return NULL;
}
