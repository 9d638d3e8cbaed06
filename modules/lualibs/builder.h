/* A Lua string under construction.
 *
 * A short string stays on the C stack. A longer one moves to a userdata in one slot of the Lua
 * stack, so it counts towards the memory limit, and the collector frees it after an error. Unlike
 * luaL_Buffer, a builder leaves the stack above that slot to its user, and it pauses (meter.h).
 */
#pragma once

#include "modules/lualibs/meter.h"

#define GF_BUILDER_INLINE_SIZE 4096u

struct gf_builder {
    struct gf_meter meter;
    char *start;
    char *at; /* where the next byte goes */
    char *end;
    int slot;
    char first[GF_BUILDER_INLINE_SIZE];
};

/* gf_builder_init - pushes the builder's slot. There is no deinit. */
static inline void gf_builder_init(struct gf_builder *builder, lua_State *L)
{
    lua_pushnil(L);
    builder->meter = (struct gf_meter){.L = L};
    builder->slot = lua_gettop(L);
    builder->start = builder->at = builder->first;
    builder->end = builder->first + sizeof(builder->first);
}

void gf_builder_grow(struct gf_builder *builder, size_t more);

/* gf_builder_reserve - make room for `size` bytes, and return `at`. The caller advances `at`. */
static inline char *gf_builder_reserve(struct gf_builder *builder, size_t size)
{
    if (__builtin_expect(size > (size_t)(builder->end - builder->at), 0))
        gf_builder_grow(builder, size);
    return builder->at;
}

/* gf_builder_add_byte - the caller counts the work. */
static inline void gf_builder_add_byte(struct gf_builder *builder, char byte)
{
    *gf_builder_reserve(builder, 1) = byte;
    builder->at++;
}

static inline void gf_builder_add(struct gf_builder *builder, struct gf_bytes bytes)
{
    gf_meter_copy(&builder->meter, gf_builder_reserve(builder, bytes.size), bytes.data, bytes.size);
    builder->at += bytes.size;
}

static inline void gf_builder_add_range(struct gf_builder *builder, const char *from,
                                        const char *end)
{
    gf_builder_add(builder, (struct gf_bytes){.data = from, .size = end - from});
}

/* gf_builder_add_until - add the bytes before the first `stop`. Returns its place, or NULL if all
 * bytes were added. */
const char *gf_builder_add_until(struct gf_builder *builder, const char *from, const char *end,
                                 char stop);

/* gf_builder_add_number - as "%.*g" prints it, with at most 14 `digits`. */
void gf_builder_add_number(struct gf_builder *builder, double number, int digits);
/* gf_builder_format_number - the same into GF_DOUBLE_TEXT_MAX bytes at `to`. Returns the size. */
size_t gf_builder_format_number(struct gf_builder *builder, char *to, double number, int digits);

/* gf_builder_add_top - add the string or number on top of the stack, and pop it. Returns false,
 * and does nothing, for other types. */
bool gf_builder_add_top(struct gf_builder *builder);

/* gf_builder_push - push the string, and empty the builder. */
static inline void gf_builder_push(struct gf_builder *builder)
{
    gf_meter_push(&builder->meter, builder->start, builder->at - builder->start);
    builder->at = builder->start;
}
