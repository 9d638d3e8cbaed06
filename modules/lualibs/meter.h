/* The work of one call of a C function, counted so that long calls pause.
 *
 * Lua's count hook does not fire inside C functions. So every loop whose length a script chooses
 * adds its work to a meter, and the meter steps the run's pace. The unit is a tick: the time to
 * examine one byte.
 *
 * Every function here may let other runs use the interpreter, or raise a Lua error. The caller
 * keeps all values that it points into on the Lua stack, and owns no other memory.
 */
#pragma once

#include "core/bytes.h"
#include "modules/lualibs/lualibs.h"

#define GF_METER_VALUE 16u        /* ticks to handle one Lua value: one element of a pace */
#define GF_METER_BATCH 256u       /* a call with fewer ticks never looks at the pace */
#define GF_METER_CHUNK_SIZE 4096u /* bytes that a loop may handle before it counts them */

struct gf_meter {
    lua_State *L;
    size_t ticks; /* not yet passed on to the pace */
};

/* gf_meter_flush - pass the ticks on to the pace. */
void gf_meter_flush(struct gf_meter *meter);

static inline void gf_meter_add(struct gf_meter *meter, size_t ticks)
{
    meter->ticks += ticks;
    if (__builtin_expect(meter->ticks >= GF_METER_BATCH, 0))
        gf_meter_flush(meter);
}

/* gf_meter_add_bulk - `size` bytes were copied or compared at the speed of memcpy. */
static inline void gf_meter_add_bulk(struct gf_meter *meter, size_t size)
{
    gf_meter_add(meter, 4 + size / (GF_PACE_STEP_SIZE / GF_METER_VALUE));
}

/* gf_meter_chunk - how many of the bytes that are `left` a loop may handle next. */
static inline size_t gf_meter_chunk(size_t left)
{
    return left < GF_METER_CHUNK_SIZE ? left : GF_METER_CHUNK_SIZE;
}

/* gf_meter_push - lua_pushlstring, which cannot pause: its work is counted afterwards. */
static inline void gf_meter_push(struct gf_meter *meter, const char *data, size_t size)
{
    lua_pushlstring(meter->L, data, size);
    gf_meter_add(meter, GF_METER_VALUE + size);
}

/* gf_meter_coerce - count the work of reading an argument as a number. A long string that holds a
 * number is replaced by it. */
void gf_meter_coerce(struct gf_meter *meter, int argument);
/* gf_meter_check_number - luaL_checknumber, with its work counted. */
double gf_meter_check_number(struct gf_meter *meter, int argument);

/* memcpy, memcmp and memchr for any size. */
void gf_meter_copy(struct gf_meter *meter, char *to, const char *from, size_t size);
bool gf_meter_equal(struct gf_meter *meter, const char *a, const char *b, size_t size);
const char *gf_meter_find(struct gf_meter *meter, const char *from, const char *end, char byte);
