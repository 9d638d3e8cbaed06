/* The functions that take any number of numbers. Each argument may be a long string of digits, so
 * a guard converts the arguments first, with pauses between them. */
#include "modules/lualibs/libraries.h"
#include "modules/lualibs/meter.h"

static int numbers_guard(lua_State *L)
{
    struct gf_meter meter = {.L = L};

    for (int i = 1, count = lua_gettop(L); i <= count; i++)
        gf_meter_coerce(&meter, i);
    return gf_lualibs_call_original(L);
}

void gf_lualibs_open_numbers(lua_State *L)
{
    lua_getglobal(L, "math");
    gf_lualibs_guard(L, "max", numbers_guard);
    gf_lualibs_guard(L, "min", numbers_guard);
    lua_getglobal(L, "string");
    gf_lualibs_guard(L, "char", numbers_guard);
    lua_getglobal(L, "bit");
    gf_lualibs_guard(L, "band", numbers_guard);
    gf_lualibs_guard(L, "bor", numbers_guard);
    gf_lualibs_guard(L, "bxor", numbers_guard);
    lua_pop(L, 3);
}
