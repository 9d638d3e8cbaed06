/* A table.sort that pauses.
 *
 * It is a quicksort with the median of three as its pivot. It compares the same pairs in the same
 * order as Lua 5.1, so equal elements end up where they do in Redis.
 */
#include "modules/lualibs/libraries.h"
#include "modules/lualibs/meter.h"

/* The slots of the Lua stack. */
enum { TABLE = 1, ORDER, PIVOT, ELEMENT };

struct sort {
    struct gf_meter meter;
    bool has_order;     /* the script gave a function to compare with */
    size_t pivot_ticks; /* the most that a comparison with the pivot can cost */
};

static void pivot_load(struct sort *sort, int index)
{
    lua_State *L = sort->meter.L;

    lua_settop(L, ORDER);
    lua_rawgeti(L, TABLE, index);
    sort->pivot_ticks = GF_METER_VALUE;
    if (lua_type(L, PIVOT) == LUA_TSTRING)
        sort->pivot_ticks += lua_objlen(L, PIVOT);
}

/* Whether an element belongs before the pivot (`side` -1), or after it (`side` 1). */
static inline bool belongs(struct sort *sort, int index, int side)
{
    lua_State *L = sort->meter.L;
    int left = side < 0 ? ELEMENT : PIVOT;
    int right = side < 0 ? PIVOT : ELEMENT;
    bool is_less;

    gf_meter_add(&sort->meter, sort->pivot_ticks);
    lua_rawgeti(L, TABLE, index);
    if (sort->has_order) {
        lua_pushvalue(L, ORDER);
        lua_pushvalue(L, left);
        lua_pushvalue(L, right);
        lua_call(L, 2, 1);
        is_less = lua_toboolean(L, -1);
    } else {
        is_less = lua_lessthan(L, left, right);
    }
    lua_settop(L, PIVOT);
    return is_less;
}

static void swap(lua_State *L, int a, int b)
{
    lua_rawgeti(L, TABLE, a);
    lua_rawgeti(L, TABLE, b);
    lua_rawseti(L, TABLE, a);
    lua_rawseti(L, TABLE, b);
}

/* Returns whether the two elements had to change places. */
static bool sort_pair(struct sort *sort, int first, int second)
{
    pivot_load(sort, first);
    if (!belongs(sort, second, -1))
        return false;
    swap(sort->meter.L, first, second);
    return true;
}

/* Walks from `index` towards `bound`, to the next element that does not belong on this `side`. Only
 * an inconsistent order lets it pass the bound. */
static inline int scan(struct sort *sort, int index, int bound, int side)
{
    for (index -= side; belongs(sort, index, side); index -= side) {
        if (side < 0 ? index > bound : index < bound)
            luaL_error(sort->meter.L, "invalid order function for sorting");
    }
    return index;
}

/* The three elements are in order, and the middle one is the pivot. Returns its final index. */
static int partition(struct sort *sort, int first, int middle, int last)
{
    int low = first, high = last - 1;

    pivot_load(sort, middle);
    swap(sort->meter.L, middle, last - 1);
    do {
        low = scan(sort, low, last, -1);
        high = scan(sort, high, first, 1);
        swap(sort->meter.L, low, low <= high ? high : last - 1);
    } while (low <= high);
    return low;
}

/* Recurses only into the shorter part, so the depth is logarithmic. */
static void sort_range(struct sort *sort, int first, int last)
{
    while (first < last) {
        int middle = first + (last - first) / 2;

        sort_pair(sort, first, last);
        if (middle > first && !sort_pair(sort, first, middle))
            sort_pair(sort, middle, last);
        if (last - first < 3)
            return;
        middle = partition(sort, first, middle, last);
        if (middle - first < last - middle) {
            sort_range(sort, first, middle - 1);
            first = middle + 1;
        } else {
            sort_range(sort, middle + 1, last);
            last = middle - 1;
        }
    }
}

static int table_sort(lua_State *L)
{
    struct sort sort = {.meter = {.L = L}, .has_order = !lua_isnoneornil(L, ORDER)};

    luaL_checktype(L, TABLE, LUA_TTABLE);
    if (sort.has_order)
        luaL_checktype(L, ORDER, LUA_TFUNCTION);
    sort_range(&sort, 1, (int)lua_objlen(L, TABLE));
    return 0;
}

void gf_lualibs_open_table_sort(lua_State *L)
{
    luaL_register(L, "table", (const luaL_Reg[]){{"sort", table_sort}, {0}});
}
