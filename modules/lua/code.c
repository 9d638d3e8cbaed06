/* Compiled code. */
#include "modules/lua/code.h"

#include "modules/lua/internals.h"
#include "modules/lua/memory.h"

#define PIECE_SIZE 1024
#define TOKEN_SIZE 4               /* bytes of text that take about as long as an element */
#define TEXT_SIZE_MAX (512u << 20) /* the lexer counts in ints */

struct source {
    struct gf_bytes rest;
    bool has_begun;
};

static const char *source_read(lua_State *L, void *context, size_t *ret_size)
{
    struct source *source = context;
    const char *piece = source->rest.data;

    /* Lua recognises bytecode by its first byte. Behind a space it is a syntax error. */
    if (!source->has_begun) {
        source->has_begun = true;
        *ret_size = 1;
        return " ";
    }
    *ret_size = source->rest.size < PIECE_SIZE ? source->rest.size : PIECE_SIZE;
    if (*ret_size == 0)
        return NULL;
    source->rest.data += *ret_size;
    source->rest.size -= *ret_size;
    gf_pace_step(gf_lua_of(L)->libs.pace, (uint32_t)(*ret_size / TOKEN_SIZE));
    return piece;
}

int gf_lua_load_text(lua_State *L, struct gf_bytes text, const char *name)
{
    struct source source = {.rest = text};
    int status;

    if (text.size > TEXT_SIZE_MAX)
        gf_lua_throw(L);
    /* The parser does not protect the name from the collector (CVE-2025-49844). */
    lua_pushstring(L, name);
    status = lua_load(L, source_read, &source, name);
    lua_remove(L, -2);
    return status;
}

static size_t code_size(struct gf_bytes name, struct gf_bytes description)
{
    return sizeof(struct gf_lua_code) + name.size + description.size;
}

static struct gf_bytes text_copy(char *to, struct gf_bytes text)
{
    if (text.data)
        text.data = memcpy(to, text.data, text.size);
    return text;
}

struct gf_lua_code *gf_lua_code_create(lua_State *L, struct gf_bytes name,
                                       struct gf_bytes description)
{
    struct gf_lua *lua = gf_lua_of(L);
    int function_ref = luaL_ref(L, LUA_REGISTRYINDEX);
    struct gf_lua_code *code = gf_lua_allocate(lua, NULL, 0, code_size(name, description));

    if (!code) {
        luaL_unref(L, LUA_REGISTRYINDEX, function_ref);
        gf_lua_throw(L);
    }
    *code = (struct gf_lua_code){.lua = lua, .references = 1, .function_ref = function_ref};
    code->name = text_copy(code->texts, name);
    code->description = text_copy(code->texts + name.size, description);
    lua->codes_count++;
    return code;
}

void gf_lua_code_release(struct gf_lua_code *code)
{
    if (!code)
        return;
    GF_ASSERT(code->references > 0);
    if (--code->references > 0)
        return;
    luaL_unref(code->lua->main, LUA_REGISTRYINDEX, code->function_ref);
    code->lua->codes_count--;
    gf_lua_allocate(code->lua, code, code_size(code->name, code->description), 0);
}
