/* Shorter steps for Lua's garbage collector. See layout.h.
 *
 * Lua ends its marking with one atomic step. That step marks everything that was attached to a
 * stack or to a marked table during the cycle, which can be most of the heap. Here a large heap
 * first gets a few more rounds of ordinary steps over those objects, so little is left for the
 * atomic one.
 */
#include "modules/lua/internals.h"
#include "modules/lua/layout.h"

#define LARGE_HEAP_SIZE (8u << 20)
#define ROUNDS_COUNT 4
#define STEP_SIZE 4096 /* bytes that one step marks */
#define OBJECT_SIZE 64 /* about, without the slots of a table */

enum { COLLECTOR_AT_REST, COLLECTOR_MARKING };

void gf_lua_step(lua_State *L) WRAPS(luaC_step);
void real_step(lua_State *L) REAL(luaC_step);

/* Marks one object, or ends the marking. */
static void mark_next(struct gf_lua *lua, lua_State *L)
{
    struct global *global = global_of(L);

    if (global->collector_state == COLLECTOR_MARKING) {
        if (!global->gray && lua->marking_rounds++ < ROUNDS_COUNT) {
            global->gray = global->gray_again;
            global->gray_again = NULL;
        }
        if (global->gray && global->gray->type == LUA_TTABLE)
            lua->marked_size += table_size((const struct table *)global->gray);
    }
    lua->marked_size += OBJECT_SIZE;
    global->step_percent = 1;
    real_step(L);
    global->step_percent = LUAI_GCMUL;
}

/* Only the first object counts in Lua's schedule, so that all of them make one step. */
static void mark_some(struct gf_lua *lua, lua_State *L)
{
    struct global *global = global_of(L);
    size_t threshold, debt;

    mark_next(lua, L);
    threshold = global->threshold;
    debt = global->debt;
    while (global->collector_state == COLLECTOR_MARKING && lua->marked_size < STEP_SIZE)
        mark_next(lua, L);
    global->threshold = threshold;
    global->debt = debt;
    gf_lua_after_work(L, lua->marked_size);
}

void gf_lua_step(lua_State *L)
{
    const struct global *global = global_of(L);
    struct gf_lua *lua = owner_of(L);

    if (lua) {
        lua->marked_size = 0;
        if (global->collector_state == COLLECTOR_AT_REST)
            lua->marking_rounds = 0;
    }
    if (lua && global->size >= LARGE_HEAP_SIZE && global->collector_state <= COLLECTOR_MARKING)
        mark_some(lua, L);
    else
        real_step(L);
}

/* LUA_GCSTEP would work off the collector's whole debt, which can be a full cycle. */
bool gf_lua_collector_step(lua_State *L)
{
    lua_gc(L, LUA_GCRESTART, 0); /* makes a step due, as luaC_step expects */
    gf_lua_step(L);
    return global_of(L)->collector_state == COLLECTOR_AT_REST;
}
