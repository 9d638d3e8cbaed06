/* The inside of Lua 5.1.5, the last release of its line. Only internals.c, collector.c and
 * compiler.c include this.
 *
 * The library is the system's, unpatched. The linker's --wrap sends some of its internal calls to
 * those files. The layouts follow Lua's source. Its licence is in NOTICE, beside this file.
 */
#pragma once

#include "modules/lua/memory.h"

#define NODE_SIZE 40 /* of a slot in the hash part of a table */

#define WRAPS(name) __asm__("__wrap_" #name) __attribute__((used))
#define REAL(name) __asm__("__real_" #name)

/* The beginnings of Lua's GCheader, TString, TValue, Table, global_State and lua_State. */
struct object {
    struct object *next;
    uint8_t type, marks;
};

struct string {
    struct string *next;
    uint8_t type, marks, keyword;
    uint32_t hash;
    size_t size;
    char data[];
};

struct value {
    lua_Number content;
    int type;
};

struct table {
    struct object *next;
    uint8_t type, marks, flags, nodes_count_log2;
    void *metatable, *array, *nodes, *last_free, *next_gray;
    int array_count;
};

struct global {
    struct string **buckets;
    uint32_t strings_count;
    int buckets_count;
    lua_Alloc allocate;
    void *context;
    uint8_t white, collector_state;
    int sweep_bucket;
    void *objects, *sweep_position;
    struct object *gray;       /* objects that wait to be marked */
    struct object *gray_again; /* threads, and tables that changed after they were marked */
    void *weak, *finalizable, *buffer;
    size_t buffer_used, buffer_size;
    size_t threshold, size, estimate, debt;
    int pause_percent, step_percent;
};

struct thread {
    struct object object;
    void *top, *base;
    struct global *global;
    void *frame, *instruction, *stack_last, *stack, *frames_end, *frames;
    int stack_count, frames_count;
    uint16_t c_calls, c_calls_base;
    uint8_t hook_mask, allows_hook;
    int hook_count, hook_left;
};

static inline struct global *global_of(lua_State *L)
{
    return ((struct thread *)L)->global;
}

static inline size_t array_size(const struct table *table)
{
    return (size_t)table->array_count * sizeof(struct value);
}

static inline size_t nodes_size(const struct table *table)
{
    return (size_t)NODE_SIZE << table->nodes_count_log2;
}

static inline size_t table_size(const struct table *table)
{
    return array_size(table) + nodes_size(table);
}

/* NULL for a state that gf_lua_create has not made: the wrappers serve the whole program. */
static inline struct gf_lua *owner_of(lua_State *L)
{
    return global_of(L)->allocate == gf_lua_allocate ? global_of(L)->context : NULL;
}
