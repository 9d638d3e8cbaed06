/* The interpreter's memory.
 *
 * All runs share one limit. Beyond it lies a reserve, of which each run may take a little. So small
 * scripts go on working while a greedy one is paused at the limit.
 *
 * Lua 5.1 cannot collect garbage when an allocation fails, and its collector falls behind a script
 * that makes long strings. So runs stop to collect well before the limit, at `size_urgent`.
 *
 * Lua cannot pause while it copies a string or rehashes a table. So each block has a limit, too.
 */
#include "modules/lua/memory.h"

#include "core/alloc.h"
#include "modules/lua/internals.h"

#define RESERVE_SIZE (16u << 20)
#define RESERVE_RUN_SIZE (256u << 10)
#define BLOCK_LIMIT_MIN (25u << 20)
#define BLOCK_LIMIT_PART 20 /* of the whole limit */
#define STEP_SIZE_MIN 512   /* a cycle takes less than one step for so many bytes */
#define IDLE_STEPS_COUNT 32 /* about 0.1 ms */

static bool reserve_take(struct gf_lua *lua, size_t size)
{
    struct gf_lua_run *run = lua->running;

    if (run) {
        if (size > RESERVE_RUN_SIZE - run->reserve_size) {
            lua->size_urgent = 0;
            return false;
        }
        run->reserve_size += size;
    }
    return size <= RESERVE_SIZE && lua->size + size - lua->size_limit <= RESERVE_SIZE;
}

static bool fits(const struct gf_lua *lua, size_t size)
{
    return size <= lua->size_limit && lua->size <= lua->size_limit - size;
}

bool gf_lua_charge_host(struct gf_lua *lua, size_t size)
{
    if (fits(lua, size))
        return gf_lua_charge(lua, size);
    lua->size_urgent = 0;
    return false;
}

bool gf_lua_charge(struct gf_lua *lua, size_t size)
{
    if (GF_UNLIKELY(!fits(lua, size)) && lua->is_limited && !reserve_take(lua, size))
        return false;
    lua->size += size;
    if (lua->running)
        lua->running->allocated_size += size;
    return true;
}

void gf_lua_refund(struct gf_lua *lua, size_t size)
{
    GF_ASSERT(size <= lua->size);
    lua->size -= size;
}

static void *block_grow(struct gf_lua *lua, void *block, size_t old_size, size_t size)
{
    bool is_too_large = size > lua->libs.block_size_max && lua->is_limited;

    if (is_too_large || !gf_lua_charge(lua, size - old_size)) {
        gf_lua_after_work(lua->main, SIZE_MAX); /* Lua may have counted a whole table in vain */
        return NULL;
    }
    block =
        block ? gf_realloc_try(GF_MEMORY_OTHER, block, size) : gf_alloc_try(GF_MEMORY_OTHER, size);
    if (!block)
        gf_lua_refund(lua, size - old_size);
    return block;
}

static void *block_resize(struct gf_lua *lua, void *block, size_t old_size, size_t size)
{
    void *smaller;

    if (size == old_size)
        return block;
    if (size > old_size)
        return block_grow(lua, block, old_size, size);
    gf_lua_refund(lua, old_size - size);
    if (size == 0) {
        gf_free(GF_MEMORY_OTHER, block);
        return NULL;
    }
    smaller = gf_realloc_try(GF_MEMORY_OTHER, block, size);
    return smaller ? smaller : block; /* Lua relies on shrinking never to fail */
}

static inline void large_count(struct gf_lua *lua, size_t size, int change)
{
    if (GF_UNLIKELY(size >= GF_LUA_LARGE_SIZE_MIN)) {
        int bit = 63 - __builtin_clzll(size);

        lua->large_counts[bit] += (uint32_t)change;
        lua->large_bits &= ~(UINT64_C(1) << bit);
        lua->large_bits |= (uint64_t)(lua->large_counts[bit] > 0) << bit;
    }
}

void *gf_lua_allocate(void *context, void *block, size_t old_size, size_t size)
{
    block = block_resize(context, block, old_size, size);
    if (block || size == 0) {
        large_count(context, old_size, -1);
        large_count(context, size, 1);
    }
    return block;
}

size_t gf_lua_largest_size(const struct gf_lua *lua)
{
    return lua->large_bits;
}

size_t gf_lua_memory(const struct gf_lua *lua)
{
    return lua->size;
}

bool gf_lua_has_room(const struct gf_lua *lua)
{
    return lua->size < lua->size_limit / 2;
}

static size_t room_size(const struct gf_lua *lua)
{
    return lua->size < lua->size_limit ? lua->size_limit - lua->size : 0;
}

/* The next urgent collection comes when about a quarter of the remaining room is used. */
static void urgent_schedule(struct gf_lua *lua)
{
    lua->size_urgent = lua->size + room_size(lua) / 4 + lua->size_limit / 32;
}

/* The limit may change all the time. So a change can bring the urgent collection nearer, but never
 * puts it off. */
void gf_lua_set_limit(struct gf_lua *lua, size_t size)
{
    size_t size_urgent = lua->size_limit > 0 ? lua->size_urgent : SIZE_MAX;

    if (size == lua->size_limit)
        return;
    lua->size_limit = size;
    lua->libs.block_size_max =
        size / BLOCK_LIMIT_PART > BLOCK_LIMIT_MIN ? size / BLOCK_LIMIT_PART : BLOCK_LIMIT_MIN;
    if (size_urgent > lua->size + room_size(lua) / 2)
        size_urgent = lua->size + room_size(lua) / 4;
    lua->size_urgent = size_urgent;
}

/* Other runs may finish the cycle during a pause, again and again. So this takes no more steps than
 * a whole cycle can need. */
static void cycle_finish(struct gf_lua *lua, struct gf_pace *pace)
{
    for (size_t left = lua->size / STEP_SIZE_MIN; left > 0; left--) {
        gf_pace_step(pace, lua->marked_size < GF_LUA_LARGE_SIZE_MIN ? GF_LUA_COLLECTOR_STEP_ELEMENTS
                                                                    : UINT32_MAX);
        if (gf_lua_collector_step(lua->main))
            return;
    }
}

void gf_lua_collect_all(struct gf_lua *lua, struct gf_pace *pace)
{
    size_t size_before;

    GF_ASSERT(!lua->is_limited);
    urgent_schedule(lua);    /* other runs need not stop as well */
    cycle_finish(lua, pace); /* the cycle under way keeps what it has marked already */
    /* A cycle only halves Lua's stacks, its string table and its buffer for concatenation. */
    do {
        size_before = lua->size;
        cycle_finish(lua, pace);
    } while (lua->size < size_before - size_before / 8);
    urgent_schedule(lua);
}

void gf_lua_collect(struct gf_lua *lua)
{
    GF_ASSERT(!lua->is_limited);
    if (lua->is_settled && lua->size == lua->size_collected)
        return;
    for (int i = 0; i < IDLE_STEPS_COUNT; i++) {
        if (gf_lua_collector_step(lua->main)) {
            lua->is_settled = lua->size == lua->size_collected;
            lua->size_collected = lua->size;
            urgent_schedule(lua);
            return;
        }
        if (lua->marked_size >= GF_LUA_LARGE_SIZE_MIN)
            return;
    }
}
