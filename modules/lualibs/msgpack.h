/* The library `cmsgpack`: MessagePack without the bin and ext families, as in Redis. */
#pragma once

#include <lua5.1/lua.h>

#include "core/bytes.h"

/* The first byte of a value. A FIX tag has a number or a count in its low bits. The others are
 * followed by one in big-endian order, whose size doubles from one tag of a family to the next. */
enum gf_msgpack_tag {
    GF_MSGPACK_FIXMAP = 0x80, /* the tags below it are the integers 0 to 127 */
    GF_MSGPACK_FIXARRAY = 0x90,
    GF_MSGPACK_FIXSTR = 0xa0,
    GF_MSGPACK_NIL = 0xc0,
    GF_MSGPACK_FALSE = 0xc2,
    GF_MSGPACK_TRUE = 0xc3,
    GF_MSGPACK_FLOAT32 = 0xca,
    GF_MSGPACK_FLOAT64 = 0xcb,
    GF_MSGPACK_UINT8 = 0xcc,
    GF_MSGPACK_UINT64 = 0xcf,
    GF_MSGPACK_INT8 = 0xd0,
    GF_MSGPACK_INT64 = 0xd3,
    GF_MSGPACK_STR8 = 0xd9,
    GF_MSGPACK_STR32 = 0xdb,
    GF_MSGPACK_ARRAY16 = 0xdc,
    GF_MSGPACK_ARRAY32 = 0xdd,
    GF_MSGPACK_MAP16 = 0xde,
    GF_MSGPACK_MAP32 = 0xdf,
    GF_MSGPACK_FIXNEGATIVE = 0xe0, /* the integers -32 to -1 */
};

/* gf_msgpack_pack - push one string that holds all values of the stack. */
void gf_msgpack_pack(lua_State *L);

/* gf_msgpack_unpack - push at most `limit` values, and advance `input` over them. Returns their
 * number. */
int gf_msgpack_unpack(lua_State *L, struct gf_bytes *input, int limit);
