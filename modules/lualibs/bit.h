/* The library `bit`: LuaBitOp, with a guard for bit.tohex. */
#pragma once

#include "modules/lualibs/lualibs.h"

void gf_lualibs_open_bit(lua_State *L);
