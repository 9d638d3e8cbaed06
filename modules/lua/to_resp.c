/* From the result of a script to its reply. README.md has the table of conversions.
 *
 * Tables are read raw, so no code of the script runs here.
 */
#include "modules/lua/to_resp.h"

#include "modules/lua/errors.h"
#include "modules/lua/internals.h"
#include "modules/lua/memory.h"
#include "protocol/line.h"
#include "protocol/reply_budget.h"

#define DEPTH_MAX 1000 /* ends a table that contains itself */
#define LEVEL_SLOTS 6  /* of Lua's stack, for one level of nesting */
#define PIECE_SIZE 4096

static lua_State *thread_of(const struct gf_lua_draft *draft)
{
    return draft->lua->running->thread;
}

static struct gf_pace *pace_of(const struct gf_lua_draft *draft)
{
    return &draft->lua->running->pace;
}

/* Every element begins a new gf_reply, because results nest deeper than GF_REPLY_DEPTH_MAX. */
static struct gf_reply *element(struct gf_lua_draft *draft)
{
    gf_reply_init(&draft->element, &draft->chain, draft->resp);
    return &draft->element;
}

/* Charges for what was written, and for `coming_size` bytes more. */
static void draft_charge(struct gf_lua_draft *draft, size_t coming_size)
{
    size_t size = gf_chain_size(&draft->chain) + coming_size;

    if (size <= GF_LUA_DRAFT_INSIDE_SIZE || size <= draft->charged_size)
        return;
    if (!gf_lua_charge(draft->lua, size - draft->charged_size))
        gf_lua_throw(thread_of(draft));
    draft->charged_size = size;
}

/* Texts, which can be of any length. */

static void header_write(struct gf_lua_draft *draft, char type, size_t size)
{
    char *line = gf_chain_reserve(&draft->chain, GF_LINE_SIZE_MAX);

    gf_chain_commit(&draft->chain, (size_t)(gf_line_write(line, type, size) - line));
}

static void body_write(struct gf_lua_draft *draft, struct gf_bytes bytes)
{
    draft_charge(draft, bytes.size);
    gf_pace_append(pace_of(draft), &draft->chain, bytes);
    gf_chain_append(&draft->chain, GF_BYTES("\r\n"));
}

static void bulk_write(struct gf_lua_draft *draft, struct gf_bytes bytes)
{
    if (bytes.size <= GF_PACE_STEP_SIZE) {
        gf_reply_bulk(element(draft), bytes);
        return;
    }
    header_write(draft, '$', bytes.size);
    body_write(draft, bytes);
}

/* Writes `text` as one line: its line breaks become spaces. */
static void line_write(struct gf_lua_draft *draft, struct gf_bytes type, struct gf_bytes text)
{
    draft_charge(draft, text.size);
    gf_chain_append(&draft->chain, type);
    for (size_t done = 0; done < text.size; done += PIECE_SIZE) {
        size_t size = text.size - done < PIECE_SIZE ? text.size - done : PIECE_SIZE;
        char *to = gf_chain_reserve(&draft->chain, size);

        for (size_t i = 0; i < size; i++)
            to[i] = gf_lua_is_line_break(text.data[done + i]) ? ' ' : text.data[done + i];
        gf_chain_commit(&draft->chain, size);
        gf_pace_step(pace_of(draft), (uint32_t)(size / GF_PACE_STEP_SIZE));
    }
    gf_chain_append(&draft->chain, GF_BYTES("\r\n"));
}

/* Tables. Each function finds its value on top of the stack, and may leave more there. */

/* Pushes a field of the table at `index`, if it has the given type. */
static bool field_push(struct gf_lua_draft *draft, int index, enum gf_lua_name name, int type)
{
    lua_State *L = thread_of(draft);

    gf_lua_push_name(draft->lua->running, name);
    lua_rawget(L, index - 1);
    if (lua_type(L, -1) == type)
        return true;
    lua_pop(L, 1);
    return false;
}

static void error_write(struct gf_lua_draft *draft)
{
    struct gf_bytes text = gf_bytes_of(lua_tostring(thread_of(draft), -1));

    while (text.size > 0 && gf_lua_is_line_break(text.data[text.size - 1]))
        text.size--;
    if (draft->depth == 1) {
        draft->is_error = true;
        gf_lua_error_note_text(gf_lua_running(thread_of(draft)), text);
        gf_lua_error_note_origin(gf_lua_running(thread_of(draft)), -2);
    }
    line_write(draft, GF_BYTES("-"), text);
}

static void big_number_write(struct gf_lua_draft *draft)
{
    struct gf_bytes digits = gf_lua_to_bytes(thread_of(draft), -1);

    if (draft->resp == 2)
        header_write(draft, '$', digits.size);
    line_write(draft, draft->resp == 2 ? GF_BYTES("") : GF_BYTES("("), digits);
}

/* Pushes the format and the string of a verbatim string, if the table is one. */
static bool verbatim_push(struct gf_lua_draft *draft)
{
    int top = lua_gettop(thread_of(draft));

    if (field_push(draft, -1, GF_LUA_VERBATIM, LUA_TTABLE) &&
        field_push(draft, -1, GF_LUA_FORMAT, LUA_TSTRING) &&
        field_push(draft, -2, GF_LUA_STRING, LUA_TSTRING))
        return true;
    lua_settop(thread_of(draft), top);
    return false;
}

static void verbatim_write(struct gf_lua_draft *draft)
{
    const char *format = lua_tostring(thread_of(draft), -2);
    struct gf_bytes text = gf_lua_to_bytes(thread_of(draft), -1);
    char prefix[] = "   :";

    if (draft->resp == 2) {
        bulk_write(draft, text);
        return;
    }
    memcpy(prefix, format, strnlen(format, 3));
    header_write(draft, '=', strlen(prefix) + text.size);
    gf_chain_append(&draft->chain, gf_bytes_of(prefix));
    body_write(draft, text);
}

static void pairs_write(struct gf_lua_draft *draft, bool has_values)
{
    lua_State *L = thread_of(draft);
    uint64_t count = 0;

    for (lua_pushnil(L); lua_next(L, -2); lua_pop(L, 1)) {
        gf_pace_step(pace_of(draft), 1);
        count++;
    }
    if (has_values)
        gf_reply_map(element(draft), count);
    else
        gf_reply_set(element(draft), count);

    for (lua_pushnil(L); count > 0; count--) {
        /* The collector can remove entries of a weak table between the two walks. */
        if (!lua_next(L, -2))
            gf_lua_error_raise(L, "ERR table changed while it was returned");
        lua_pushvalue(L, -2);
        gf_lua_to_resp(draft);
        if (has_values)
            gf_lua_to_resp(draft);
        else
            lua_pop(L, 1);
    }
}

/* An array ends before its first nil. */
static void array_write(struct gf_lua_draft *draft)
{
    lua_State *L = thread_of(draft);
    int count = 0;

    for (lua_rawgeti(L, -1, 1); !lua_isnil(L, -1); lua_rawgeti(L, -1, count + 1)) {
        lua_pop(L, 1);
        gf_pace_step(pace_of(draft), 1);
        count++;
    }
    lua_pop(L, 1);
    gf_reply_array(element(draft), (uint64_t)count);
    for (int i = 1; i <= count; i++) {
        lua_rawgeti(L, -1, i);
        gf_lua_to_resp(draft);
    }
}

static void table_write(struct gf_lua_draft *draft)
{
    lua_State *L = thread_of(draft);
    int top = lua_gettop(L);

    draft->depth++;
    if (draft->depth > DEPTH_MAX || !lua_checkstack(L, LEVEL_SLOTS))
        line_write(draft, GF_BYTES("-"), GF_BYTES("ERR reached lua stack limit"));
    else if (field_push(draft, -1, GF_LUA_ERR, LUA_TSTRING))
        error_write(draft);
    else if (field_push(draft, -1, GF_LUA_OK, LUA_TSTRING))
        line_write(draft, GF_BYTES("+"), gf_bytes_of(lua_tostring(L, -1)));
    else if (field_push(draft, -1, GF_LUA_DOUBLE, LUA_TNUMBER))
        gf_reply_double(element(draft), lua_tonumber(L, -1));
    else if (field_push(draft, -1, GF_LUA_BIG_NUMBER, LUA_TSTRING))
        big_number_write(draft);
    else if (verbatim_push(draft))
        verbatim_write(draft);
    else if (field_push(draft, -1, GF_LUA_MAP, LUA_TTABLE))
        pairs_write(draft, true);
    else if (field_push(draft, -1, GF_LUA_SET, LUA_TTABLE))
        pairs_write(draft, false);
    else
        array_write(draft);
    draft->depth--;
    lua_settop(L, top);
}

/* Other values. */

/* A number that does not fit becomes the lowest integer, as in Redis on x86-64. */
static void number_write(struct gf_lua_draft *draft, double number)
{
    gf_reply_int(element(draft),
                 number >= -0x1p63 && number < 0x1p63 ? (int64_t)number : INT64_MIN);
}

static void boolean_write(struct gf_lua_draft *draft, bool value)
{
    if (draft->lua->running->resp == 3)
        gf_reply_bool(element(draft), value);
    else if (value)
        gf_reply_int(element(draft), 1);
    else
        gf_reply_null(element(draft));
}

void gf_lua_to_resp(struct gf_lua_draft *draft)
{
    lua_State *L = thread_of(draft);

    switch (lua_type(L, -1)) {
    case LUA_TSTRING:
        bulk_write(draft, gf_lua_to_bytes(L, -1));
        break;
    case LUA_TNUMBER:
        number_write(draft, lua_tonumber(L, -1));
        break;
    case LUA_TBOOLEAN:
        boolean_write(draft, lua_toboolean(L, -1));
        break;
    case LUA_TTABLE:
        table_write(draft);
        break;
    default:
        gf_reply_null(element(draft));
    }
    lua_pop(L, 1);
    draft_charge(draft, 0);
    gf_pace_step(pace_of(draft), 1);
}

/* The draft. */

void gf_lua_draft_init(struct gf_lua_draft *draft, struct gf_lua *lua, uint8_t resp)
{
    draft->lua = lua;
    draft->charged_size = 0;
    draft->depth = 0;
    draft->resp = resp;
    draft->is_error = false;
    gf_chain_init_inside(&draft->chain, (struct gf_chunk *)draft->inside, GF_LUA_DRAFT_INSIDE_SIZE);
}

static void draft_deinit(struct gf_lua_draft *draft)
{
    gf_chain_clear(&draft->chain);
    gf_lua_refund(draft->lua, draft->charged_size);
}

void gf_lua_draft_fail(struct gf_lua_draft *draft, struct gf_bytes text)
{
    draft_deinit(draft);
    gf_lua_draft_init(draft, draft->lua, draft->resp);
    draft->is_error = true;
    gf_chain_append(&draft->chain, GF_BYTES("-"));
    gf_chain_append(&draft->chain, text);
    gf_chain_append(&draft->chain, GF_BYTES("\r\n"));
}

void gf_lua_draft_send(struct gf_lua_draft *draft, struct gf_reply *reply)
{
    const struct gf_chunk *first = draft->chain.first;

    /* The first chunk is inside the draft, and is copied. The others change hands. */
    gf_chain_seal(&draft->chain);
    gf_reply_raw(reply, (struct gf_bytes){.data = first->data, .size = first->used}, 1);
    if (first->next) {
        gf_chain_consume(&draft->chain, first->used);
        gf_reply_splice(reply, &draft->chain, 0);
    }
    if (draft->is_error) {
        reply->failed = true;
        reply->failure = GF_MSG_PROTOCOL;
    }
    draft_deinit(draft);
}
