/* Repairs to Lua's strings and tables, and control over its hook. layout.h says how they get in.
 *
 * The interning follows Lua's source. Its licence is in NOTICE, beside this file.
 */
#include "modules/lua/internals.h"

#include <limits.h>
#include <stdint.h>
#include <string.h>

#include "core/assert.h"
#include "core/bytes.h"
#include "core/hash.h"
#include "modules/lua/layout.h"

#define MARK_WHITES 0x03u    /* the collector's two whites, which swap meanings every cycle */
#define MARK_READ_ONLY 0x80u /* Lua neither uses nor clears this bit */

#define SHORT_SIZE_MAX 64          /* of a string that is hashed as in Redis */
#define HOOK_WORK_SIZE (16u << 20) /* bytes that instructions may touch between two hooks */

_Noreturn void luaD_throw(lua_State *L, int status);
_Noreturn void luaG_runerror(lua_State *L, const char *format, ...);
const struct value *luaH_get(const struct table *table, const struct value *key);
void *luaM_realloc_(lua_State *L, void *block, size_t old_size, size_t size);
void luaS_resize(lua_State *L, int buckets_count);

struct string *gf_lua_intern(lua_State *L, const char *data, size_t size) WRAPS(luaS_newlstr);
void *gf_lua_assign(lua_State *L, void *table, const void *key) WRAPS(luaH_set);
void *gf_lua_assign_index(lua_State *L, void *table, int index) WRAPS(luaH_setnum);
int gf_lua_next(lua_State *L, struct table *table, struct value *key) WRAPS(luaH_next);
int gf_lua_parse_number(const char *text, lua_Number *ret_number) WRAPS(luaO_str2d);
int gf_lua_collate(const char *left, const char *right) WRAPS(strcoll);
struct string *real_intern(lua_State *L, const char *data, size_t size) REAL(luaS_newlstr);
void *real_assign(lua_State *L, void *table, const void *key) REAL(luaH_set);
void *real_assign_index(lua_State *L, void *table, int index) REAL(luaH_setnum);
int real_next(lua_State *L, struct table *table, struct value *key) REAL(luaH_next);
int real_parse_number(const char *text, lua_Number *ret_number) REAL(luaO_str2d);
int real_collate(const char *left, const char *right) REAL(strcoll);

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

/* Doubling visits every string without a pause. Beyond this bound the chains grow instead. */
static bool buckets_may_double(lua_State *L)
{
    const struct gf_lua *lua = owner_of(L);
    size_t count = (size_t)global_of(L)->buckets_count;

    return count <= INT_MAX / 2 && (!lua || count * NODE_SIZE <= lua->libs.block_size_max);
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
    if (global->strings_count > (uint32_t)global->buckets_count && buckets_may_double(L))
        luaS_resize(L, global->buckets_count * 2);
    return string;
}

struct string *gf_lua_intern(lua_State *L, const char *data, size_t size)
{
    const struct global *global = global_of(L);
    struct gf_bytes bytes = {.data = data, .size = size};
    uint32_t hash = string_hash(bytes);

    /* From now on, a single instruction may copy or compare this many bytes. */
    if (GF_UNLIKELY(size >= GF_LUA_LARGE_SIZE_MIN)) {
        gf_lua_hook_within(L, gf_lua_hook_count_for(size));
        gf_lua_after_work(L, size);
    }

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

/* tidy: allow mutable - strcoll has no argument that leads to the run */
static _Thread_local struct gf_pace *comparison_pace;

/* Not inlined: its caller may go on in another thread (core/visit.h). */
__attribute__((noinline)) void gf_lua_set_comparison_pace(struct gf_pace *pace)
{
    comparison_pace = pace;
}

/* Lua compares two strings with one call for each zero byte in them. A pause is safe here, because
 * Lua expects a metamethod to run in any comparison. */
int gf_lua_collate(const char *left, const char *right)
{
    int order = real_collate(left, right);

    if (order == 0)
        gf_pace_step(comparison_pace, 1);
    return order;
}

/* Every conversion of a string to a number comes here. */
int gf_lua_parse_number(const char *text, lua_Number *ret_number)
{
    return strnlen(text, GF_LUALIBS_NUMERAL_SIZE_MAX + 1) <= GF_LUALIBS_NUMERAL_SIZE_MAX &&
           real_parse_number(text, ret_number);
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

/* Assignments. Any new key may rehash the whole table, even if the table does not grow. */

struct shape {
    const void *nodes;
    size_t size;
};

static inline struct shape assignment_begin(lua_State *L, const struct table *table)
{
    if (GF_UNLIKELY(gf_lua_is_read_only(table)))
        luaG_runerror(L, GF_LUA_READ_ONLY_ERROR);
    return (struct shape){.nodes = table->nodes, .size = table_size(table)};
}

static inline void assignment_end(lua_State *L, const struct table *table, struct shape before)
{
    if (GF_UNLIKELY(table->nodes != before.nodes || table_size(table) != before.size))
        gf_lua_after_work(L, before.size);
}

void *gf_lua_assign(lua_State *L, void *table, const void *key)
{
    struct shape before = assignment_begin(L, table);
    void *slot = real_assign(L, table, key);

    assignment_end(L, table, before);
    return slot;
}

void *gf_lua_assign_index(lua_State *L, void *table, int index)
{
    struct shape before = assignment_begin(L, table);
    void *slot = real_assign_index(L, table, index);

    assignment_end(L, table, before);
    return slot;
}

/* Walking a table: first its array, then its hash part. */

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

/* One call may skip millions of empty slots. It cannot pause, but a pause follows it. */
int gf_lua_next(lua_State *L, struct table *table, struct value *key)
{
    size_t size = table_size(table);
    size_t from, to;
    int is_found;

    if (GF_LIKELY(size < GF_LUA_LARGE_SIZE_MIN))
        return real_next(L, table, key);
    from = slot_offset(table, key);
    is_found = real_next(L, table, key);
    to = is_found ? slot_offset(table, key) : size;
    if (to > from)
        gf_lua_after_work(L, to - from);
    return is_found;
}

/* Control. */

void gf_lua_throw(lua_State *L)
{
    luaD_throw(L, LUA_ERRMEM);
}

int gf_lua_hook_count_for(size_t size)
{
    return size < GF_LUA_LARGE_SIZE_MIN ? INT_MAX : 1 + (int)(HOOK_WORK_SIZE / size);
}

void gf_lua_hook_within(lua_State *L, int count)
{
    if (count < lua_gethookcount(L))
        lua_sethook(L, lua_gethook(L), LUA_MASKCOUNT, count);
}

void gf_lua_after_work(lua_State *L, size_t size)
{
    const struct gf_lua *lua = owner_of(L);

    if (size < GF_LUA_LARGE_SIZE_MIN || !lua || !lua->running)
        return;
    ((struct thread *)lua->running->current)->hook_left = 1;
    lua->running->pace.left = 0; /* for loops in C */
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
    GF_ASSERT(global_of(L)->size == gf_lua_memory(context));
    GF_ASSERT(global_of(L)->step_percent == LUAI_GCMUL);
    lua_sethook(L, NULL, 0, INT_MAX);
    GF_ASSERT(((struct thread *)L)->hook_left == INT_MAX);
    GF_ASSERT(ours == theirs);
    check_string(L, GF_BYTES("a string of which Lua itself would hash only a part"));
    check_table(L);
    status = lua_cpcall(L, check_assignment, NULL);
    GF_ASSERT(status == LUA_ERRRUN);
    lua_pop(L, 1);
}
