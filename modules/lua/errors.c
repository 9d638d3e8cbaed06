/* Errors of scripts. */
#include "modules/lua/errors.h"

#include "core/text.h"

#define QUOTE_SIZE_MAX (64u << 10)

void gf_lua_error_push(lua_State *L, struct gf_bytes text)
{
    const char *space = memchr(text.data, ' ', text.size);
    const char *start = space ? space + 1 : text.data;
    const char *end = text.data + text.size;

    lua_newtable(L);
    if (space)
        lua_pushlstring(L, text.data, (size_t)(start - text.data));
    else
        lua_pushliteral(L, "ERR ");
    while (start < end && gf_lua_is_line_break(*start))
        start++;
    while (start < end && gf_lua_is_line_break(end[-1]))
        end--;
    lua_pushlstring(L, start, (size_t)(end - start));
    lua_concat(L, 2);
    lua_setfield(L, -2, "err");
}

int gf_lua_error_raise(lua_State *L, const char *text)
{
    gf_lua_error_push(L, gf_bytes_of(text));
    return lua_error(L);
}

bool gf_lua_error_add(struct gf_buf *error, const char *text, struct gf_bytes quote)
{
    gf_buf_add_text(error, text);
    if (quote.size == 0)
        return false;
    quote.size = strnlen(quote.data, quote.size < QUOTE_SIZE_MAX ? quote.size : QUOTE_SIZE_MAX);
    gf_buf_add(error, quote);
    for (size_t i = error->size - quote.size; i < error->size; i++) {
        if (gf_lua_is_line_break(error->data[i]))
            error->data[i] = ' ';
    }
    return false;
}

/* What tostring() gives for the value on top, which is not a table. */
static struct gf_bytes value_text(lua_State *L)
{
    if (lua_isnil(L, -1))
        return GF_BYTES("nil");
    if (lua_isboolean(L, -1))
        return gf_bytes_of(lua_toboolean(L, -1) ? "true" : "false");
    if (!lua_isstring(L, -1))
        lua_pushfstring(L, "%s: %p", luaL_typename(L, -1), lua_topointer(L, -1));
    return gf_lua_to_bytes(L, -1);
}

void gf_lua_error_note_origin(struct gf_lua_run *run, int index)
{
    gf_lua_push_name(run, GF_LUA_COUNTED);
    lua_rawget(run->thread, index - 1);
    run->host->error_of_call = lua_toboolean(run->thread, -1);
    lua_pop(run->thread, 1);
}

void gf_lua_error_describe(struct gf_lua_run *run, struct gf_buf *error)
{
    lua_State *L = run->thread;

    if (run->host->abort) {
        gf_buf_add_text(error, run->host->abort);
    } else if (lua_istable(L, -1)) {
        gf_lua_error_note_origin(run, -1);
        gf_lua_push_name(run, GF_LUA_ERR);
        lua_rawget(L, -2);
        gf_lua_error_add(error, lua_isstring(L, -1) ? "" : "ERR unknown error",
                         gf_lua_to_bytes(L, -1));
    } else {
        gf_lua_error_add(error, "ERR ", value_text(L));
    }
}

void gf_lua_error_note_text(struct gf_lua_run *run, struct gf_bytes text)
{
    struct gf_lua_host *host = run->host;

    text = gf_text_head(text, sizeof(host->error_head) - 1);
    *(char *)mempcpy(host->error_head, text.data, text.size) = '\0';
    host->has_error = true;
}
