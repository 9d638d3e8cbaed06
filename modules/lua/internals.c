/* The only file that knows the inside of Lua 5.1.5, which is the last release of its line.
 *
 * The library is the system's, unpatched. The linker's --wrap sends six of its internal calls
 * here: one that interns strings, three that assign to or walk tables, and two of the compiler.
 *
 * The layouts and the interning follow Lua's source. Its licence is in NOTICE, beside this file.
 */
#include "modules/lua/internals.h"

#include <limits.h>
#include <stdint.h>
#include <string.h>

#include "core/assert.h"
#include "core/bytes.h"
#include "core/hash.h"
#include "modules/lualibs/lualibs.h"

#define MARK_WHITES 0x03u    /* the collector's two whites, which swap meanings every cycle */
#define MARK_READ_ONLY 0x80u /* Lua neither uses nor clears this bit */
#define COLLECTOR_AT_REST 0
#define OPERATOR_AND 13
#define OPERATOR_OR 14
#define NO_JUMPS (-1)

#define SHORT_SIZE_MAX 64 /* of a string that is hashed as in Redis */
#define LONG_SIZE_MIN (64u << 10)
#define HOOK_WORK_SIZE (64u << 20) /* bytes that instructions may touch between two hooks */
#define HOOK_COUNT_MIN 4
#define NODE_SIZE 40 /* of a slot in the hash part of a table */

/* The beginnings of Lua's GCheader, TString, TValue, Table, global_State, lua_State and expdesc. */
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
};

struct thread {
    struct object object;
    void *top, *base;
    struct global *global;
};

struct expression {
    int kind;
    lua_Number value;
    int jumps_if_true, jumps_if_false;
};

void luaC_step(lua_State *L);
_Noreturn void luaD_throw(lua_State *L, int status);
_Noreturn void luaG_runerror(lua_State *L, const char *format, ...);
const struct value *luaH_get(const struct table *table, const struct value *key);
void *luaM_realloc_(lua_State *L, void *block, size_t old_size, size_t size);
void luaS_resize(lua_State *L, int buckets_count);

#define WRAPS(name) __asm__("__wrap_" #name) __attribute__((used))
#define REAL(name) __asm__("__real_" #name)

struct string *gf_lua_intern(lua_State *L, const char *data, size_t size) WRAPS(luaS_newlstr);
void *gf_lua_assign(lua_State *L, void *table, const void *key) WRAPS(luaH_set);
void *gf_lua_assign_index(lua_State *L, void *table, int index) WRAPS(luaH_setnum);
int gf_lua_next(lua_State *L, struct table *table, struct value *key) WRAPS(luaH_next);
void gf_lua_join_jumps(void *function, int *list, int more) WRAPS(luaK_concat);
void gf_lua_infix(void *function, int operation, struct expression *left) WRAPS(luaK_infix);
struct string *real_intern(lua_State *L, const char *data, size_t size) REAL(luaS_newlstr);
void *real_assign(lua_State *L, void *table, const void *key) REAL(luaH_set);
void *real_assign_index(lua_State *L, void *table, int index) REAL(luaH_setnum);
int real_next(lua_State *L, struct table *table, struct value *key) REAL(luaH_next);
void real_join_jumps(void *function, int *list, int more) REAL(luaK_concat);
void real_infix(void *function, int operation, struct expression *left) REAL(luaK_infix);

static struct global *global_of(lua_State *L)
{
    return ((struct thread *)L)->global;
}

/* Strings. */

/* Lua hashes at most 32 bytes of a string, so similar strings share a bucket. Here all bytes count.
 * Short strings keep Lua's formula, because it decides the order of pairs() and of cjson.encode. */
static uint32_t string_hash(struct gf_bytes bytes)
{
    uint32_t hash = (uint32_t)bytes.size;

    if (bytes.size > SHORT_SIZE_MAX)
        return (uint32_t)gf_hash64(bytes.data, bytes.size, 0);
    for (size_t i = bytes.size; i > 0; i--)
        hash ^= (hash << 5) + (hash >> 2) + (uint8_t)bytes.data[i - 1];
    return hash;
}

static struct string **string_bucket(const struct global *global, uint32_t hash)
{
    return &global->buckets[hash & (uint32_t)(global->buckets_count - 1)];
}

static struct string *string_add(lua_State *L, struct gf_bytes bytes, uint32_t hash)
{
    struct global *global = global_of(L);
    struct string *string = luaM_realloc_(L, NULL, 0, sizeof(*string) + bytes.size + 1);
    struct string **bucket = string_bucket(global, hash);

    *string = (struct string){
        .next = *bucket,
        .type = LUA_TSTRING,
        .marks = global->white & MARK_WHITES,
        .hash = hash,
        .size = bytes.size,
    };
    if (bytes.size > 0)
        memcpy(string->data, bytes.data, bytes.size);
    string->data[bytes.size] = '\0';
    *bucket = string;
    global->strings_count++;
    if (global->strings_count > (uint32_t)global->buckets_count &&
        global->buckets_count <= INT_MAX / 2)
        luaS_resize(L, global->buckets_count * 2);
    return string;
}

struct string *gf_lua_intern(lua_State *L, const char *data, size_t size)
{
    const struct global *global = global_of(L);
    struct gf_bytes bytes = {.data = data, .size = size};
    uint32_t hash = string_hash(bytes);

    /* From now on, a single instruction may copy or compare this many bytes. */
    if (GF_UNLIKELY(size >= LONG_SIZE_MIN))
        gf_lua_hook_within(L, gf_lua_hook_count_for(size));

    for (struct string *string = *string_bucket(global, hash); string; string = string->next) {
        if (string->hash != hash ||
            !gf_bytes_equal(bytes, (struct gf_bytes){.data = string->data, .size = string->size}))
            continue;
        /* A string with the other white is about to be swept, and must be rescued. */
        if (string->marks & ~global->white & MARK_WHITES)
            string->marks ^= MARK_WHITES;
        return string;
    }
    return string_add(L, bytes, hash);
}

/* Read-only tables. Proxy tables would slow every read, and hide the fields from pairs(). */

void gf_lua_set_read_only(const void *table, bool is_read_only)
{
    struct object *object = (struct object *)table;

    GF_ASSERT(object->type == LUA_TTABLE);
    object->marks = (object->marks & ~MARK_READ_ONLY) | (is_read_only ? MARK_READ_ONLY : 0);
}

bool gf_lua_is_read_only(const void *table)
{
    return ((const struct object *)table)->marks & MARK_READ_ONLY;
}

void *gf_lua_assign(lua_State *L, void *table, const void *key)
{
    if (GF_UNLIKELY(gf_lua_is_read_only(table)))
        luaG_runerror(L, GF_LUA_READ_ONLY_ERROR);
    return real_assign(L, table, key);
}

void *gf_lua_assign_index(lua_State *L, void *table, int index)
{
    if (GF_UNLIKELY(gf_lua_is_read_only(table)))
        luaG_runerror(L, GF_LUA_READ_ONLY_ERROR);
    return real_assign_index(L, table, index);
}

/* Walking a table: first its array, then its hash part. */

static size_t array_size(const struct table *table)
{
    return (size_t)table->array_count * sizeof(struct value);
}

static size_t nodes_size(const struct table *table)
{
    return (size_t)NODE_SIZE << table->nodes_count_log2;
}

/* Returns the bytes that a walk passes before it reaches the key; 0 if the key has no slot. */
static size_t slot_offset(const struct table *table, const struct value *key)
{
    uintptr_t slot = (uintptr_t)luaH_get(table, key);

    if (slot - (uintptr_t)table->array < array_size(table))
        return slot - (uintptr_t)table->array;
    if (slot - (uintptr_t)table->nodes < nodes_size(table))
        return array_size(table) + slot - (uintptr_t)table->nodes;
    return 0;
}

/* One call may skip millions of empty slots. It cannot pause, but it brings the pauses closer. */
int gf_lua_next(lua_State *L, struct table *table, struct value *key)
{
    const struct gf_lualibs_context *context = global_of(L)->context;
    size_t size = array_size(table) + nodes_size(table);
    size_t from, to;
    int is_found;

    if (GF_LIKELY(size < LONG_SIZE_MIN))
        return real_next(L, table, key);
    from = slot_offset(table, key);
    is_found = real_next(L, table, key);
    to = is_found ? slot_offset(table, key) : size;
    if (to >= from + LONG_SIZE_MIN && context && context->pace) {
        gf_lua_hook_within(L, gf_lua_hook_count_for(to - from));
        context->pace->left = 0; /* for loops in C */
    }
    return is_found;
}

/* The compiler. */

/* For each `elseif` and `break`, Lua walks to the end of a list of jumps, so a megabyte of them
 * takes seconds. The order of the list does not matter: here the new jumps go in front. */
void gf_lua_join_jumps(void *function, int *list, int more)
{
    real_join_jumps(function, &more, *list);
    *list = more;
}

/* Each `and` and `or` walks such a list, too. So the list is set aside while Lua adds to it. */
void gf_lua_infix(void *function, int operation, struct expression *left)
{
    int *list = operation == OPERATOR_AND ? &left->jumps_if_false : &left->jumps_if_true;
    int earlier = NO_JUMPS;

    if (operation == OPERATOR_AND || operation == OPERATOR_OR) {
        earlier = *list;
        *list = NO_JUMPS;
    }
    real_infix(function, operation, left);
    real_join_jumps(function, list, earlier);
}

/* Control. */

void gf_lua_throw(lua_State *L)
{
    luaD_throw(L, LUA_ERRMEM);
}

/* LUA_GCSTEP would work off the collector's whole debt, which can be a full cycle. */
bool gf_lua_collector_step(lua_State *L)
{
    lua_gc(L, LUA_GCRESTART, 0); /* makes a step due, as luaC_step expects */
    luaC_step(L);
    return global_of(L)->collector_state == COLLECTOR_AT_REST;
}

int gf_lua_hook_count_for(size_t size)
{
    return size < LONG_SIZE_MIN ? INT_MAX : HOOK_COUNT_MIN + (int)(HOOK_WORK_SIZE / size);
}

void gf_lua_hook_within(lua_State *L, int count)
{
    if (count < lua_gethookcount(L))
        lua_sethook(L, lua_gethook(L), LUA_MASKCOUNT, count);
}

/* The check at start. */

static void check_string(lua_State *L, struct gf_bytes bytes)
{
    const struct string *string;

    lua_pushlstring(L, bytes.data, bytes.size);
    string = gf_lua_intern(L, bytes.data, bytes.size);
    GF_ASSERT(lua_tostring(L, -1) == string->data);
    GF_ASSERT(lua_objlen(L, -1) == bytes.size);
    lua_pop(L, 1);
}

static void check_table(lua_State *L)
{
    lua_createtable(L, 3, 4);
    GF_ASSERT(array_size(lua_topointer(L, -1)) == 3 * sizeof(struct value));
    GF_ASSERT(nodes_size(lua_topointer(L, -1)) / NODE_SIZE == 4);
    lua_pop(L, 1);
}

static int check_assignment(lua_State *L)
{
    lua_newtable(L);
    gf_lua_set_read_only(lua_topointer(L, -1), true);
    lua_gc(L, LUA_GCCOLLECT, 0);
    lua_pushboolean(L, true);
    lua_setfield(L, -2, "field");
    return 0;
}

void gf_lua_internals_check(lua_State *L)
{
    void *context;
    lua_Alloc allocate = lua_getallocf(L, &context);
    const struct string *theirs = real_intern(L, "short", 5);
    const struct string *ours = gf_lua_intern(L, "short", 5);
    int status;

    GF_ASSERT(global_of(L)->allocate == allocate);
    GF_ASSERT(global_of(L)->context == context);
    GF_ASSERT(ours == theirs);
    check_string(L, GF_BYTES("a string of which Lua itself would hash only a part"));
    check_table(L);
    status = lua_cpcall(L, check_assignment, NULL);
    GF_ASSERT(status == LUA_ERRRUN);
    lua_pop(L, 1);
}
