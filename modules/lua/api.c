/* The table `redis`: calls of commands, and the small functions around them. */
#include "modules/lua/api.h"

#include <math.h>

#include "modules/lua/errors.h"
#include "modules/lua/from_resp.h"
#include "modules/lua/run.h"
#include "modules/lua/sha.h"
#include "protocol/version.h"

#define WORDS_INSIDE_COUNT 32
#define LOG_SIZE_MAX 1024 /* as in Redis */

enum { LEVEL_DEBUG, LEVEL_VERBOSE, LEVEL_NOTICE, LEVEL_WARNING };
enum { REPL_NONE, REPL_AOF, REPL_REPLICA, REPL_ALL };

/* The arguments of a Lua function as the words of a command. */
struct command {
    struct gf_bytes *words;
    uint32_t count;
    struct gf_bytes words_inside[WORDS_INSIDE_COUNT];
    char numbers_inside[WORDS_INSIDE_COUNT * GF_DOUBLE_TEXT_MAX];
};

/* Lua's own conversion keeps only 14 digits. */
static struct gf_bytes number_format(char *text, double number)
{
    if (fabs(number) <= 0x1p62 && number == (double)(int64_t)number)
        return gf_bytes_of_i64(text, (int64_t)number);
    if (isnan(number) && signbit(number))
        return GF_BYTES("-nan");
    return (struct gf_bytes){.data = text, .size = gf_double_format(text, number)};
}

/* Returns NULL, or the error. The words are valid until the Lua function returns. */
static const char *command_read(lua_State *L, struct command *command)
{
    char *numbers = command->numbers_inside;
    size_t size = 0;

    command->words = command->words_inside;
    command->count = (uint32_t)lua_gettop(L);
    if (command->count == 0)
        return "ERR Please specify at least one argument for this redis lib call";
    if (command->count > WORDS_INSIDE_COUNT) {
        gf_pace_step(&gf_lua_running(L)->pace, command->count);
        command->words =
            lua_newuserdata(L, command->count * (sizeof(struct gf_bytes) + GF_DOUBLE_TEXT_MAX));
        numbers = (char *)(command->words + command->count);
    }
    for (int i = 0; i < (int)command->count; i++, numbers += GF_DOUBLE_TEXT_MAX) {
        int type = lua_type(L, i + 1);

        if (type == LUA_TSTRING)
            command->words[i] = gf_lua_to_bytes(L, i + 1);
        else if (type == LUA_TNUMBER)
            command->words[i] = number_format(numbers, lua_tonumber(L, i + 1));
        else
            return "ERR Lua redis lib command arguments must be strings or integers";
        size += command->words[i].size;
    }
    /* Lua holds a repeated string once, but the command would hash or copy it every time. */
    if (size > gf_lua_of(L)->size_limit)
        return "ERR Lua redis lib command arguments add up to more than lua-memory-limit";
    return NULL;
}

/* Pushes the command's reply. Returns false if that is an error. */
static bool command_call(lua_State *L)
{
    struct gf_lua_run *run = gf_lua_running(L);
    struct command command;
    const char *error = command_read(L, &command);
    struct gf_bytes reply;
    bool is_error;

    if (error) {
        gf_lua_error_push(L, gf_bytes_of(error));
        return false;
    }
    gf_lua_run_leave(run);
    reply = run->host->call(run->host, command.words, command.count, run->resp);
    gf_lua_run_enter(run);

    GF_ASSERT(reply.size > 0);
    is_error = reply.data[0] == '-';
    lua_settop(L, 0); /* the words may have filled the stack */
    gf_lua_from_resp(run, reply);
    run->host->release_reply(run->host);
    return !is_error;
}

static int api_call(lua_State *L)
{
    return command_call(L) ? 1 : lua_error(L);
}

static int api_pcall(lua_State *L)
{
    (void)command_call(L); /* an error is returned like any other reply */
    return 1;
}

static int api_acl_check_cmd(lua_State *L)
{
    struct gf_lua_run *run = gf_lua_running(L);
    struct command command;
    const char *error = command_read(L, &command);
    bool is_allowed = true;
    bool is_known;

    if (error)
        return gf_lua_error_raise(L, error);
    gf_lua_run_leave(run);
    is_known = run->host->knows(run->host, command.words, command.count, &is_allowed);
    gf_lua_run_enter(run);
    if (!is_known)
        return gf_lua_error_raise(L, "ERR Invalid command passed to redis.acl_check_cmd()");
    lua_pushboolean(L, is_allowed);
    return 1;
}

/* Pushes an error unless the only argument is a string. */
static bool has_one_string(lua_State *L)
{
    if (lua_gettop(L) == 1 && lua_type(L, 1) == LUA_TSTRING)
        return true;
    gf_lua_error_push(L, GF_BYTES("ERR wrong number or type of arguments"));
    return false;
}

static int api_error_reply(lua_State *L)
{
    if (has_one_string(L)) {
        const char *text = lua_tostring(L, 1);

        gf_lua_error_push(L, gf_bytes_of(text[0] == '-' ? text + 1 : text));
    }
    return 1;
}

static int api_status_reply(lua_State *L)
{
    if (has_one_string(L)) {
        lua_createtable(L, 0, 1);
        lua_pushvalue(L, 1);
        lua_setfield(L, -2, "ok");
    }
    return 1;
}

static int api_sha1hex(lua_State *L)
{
    char text[GF_SHA_TEXT_SIZE];

    if (lua_gettop(L) != 1)
        return gf_lua_error_raise(L, "ERR wrong number of arguments");
    gf_lua_sha_paced(&gf_lua_running(L)->pace, gf_lua_to_bytes(L, 1), text);
    lua_pushlstring(L, text, sizeof(text));
    return 1;
}

/* Joins the arguments behind the level with spaces, as far as they fit. */
static struct gf_bytes log_format(lua_State *L, char text[LOG_SIZE_MAX])
{
    size_t size = 0;

    for (int i = 2; i <= lua_gettop(L) && size < LOG_SIZE_MAX; i++) {
        struct gf_bytes part = gf_lua_to_bytes(L, i);

        if (!part.data)
            continue;
        if (i > 2)
            text[size++] = ' ';
        if (part.size > LOG_SIZE_MAX - size)
            part.size = LOG_SIZE_MAX - size;
        memcpy(text + size, part.data, part.size);
        size += part.size;
    }
    return (struct gf_bytes){.data = text, .size = size};
}

static int api_log(lua_State *L)
{
    struct gf_lua_run *run = gf_lua_running(L);
    lua_Integer level = lua_tointeger(L, 1);
    char text[LOG_SIZE_MAX];
    struct gf_bytes line;

    if (lua_gettop(L) < 2)
        return gf_lua_error_raise(L, "ERR redis.log() requires two arguments or more.");
    if (!lua_isnumber(L, 1))
        return gf_lua_error_raise(L, "ERR First argument must be a number (log level).");
    if (level < LEVEL_DEBUG || level > LEVEL_WARNING)
        return gf_lua_error_raise(L, "ERR Invalid debug level.");
    line = log_format(L, text);
    gf_lua_run_leave(run);
    run->host->log(run->host, (int)level, line);
    gf_lua_run_enter(run);
    return 0;
}

static int api_setresp(lua_State *L)
{
    lua_Integer resp = lua_tointeger(L, 1);

    if (lua_gettop(L) != 1)
        return gf_lua_error_raise(L, "ERR redis.setresp() requires one argument.");
    if (resp != 2 && resp != 3)
        return gf_lua_error_raise(L, "ERR RESP version must be 2 or 3.");
    gf_lua_running(L)->resp = (uint8_t)resp;
    return 0;
}

/* The flags are checked and then ignored: later commands in the log depend on every write. */
static int api_set_repl(lua_State *L)
{
    lua_Integer flags = lua_tointeger(L, 1);

    if (lua_gettop(L) != 1)
        return gf_lua_error_raise(L, "ERR redis.set_repl() requires one argument.");
    if (flags < REPL_NONE || flags > REPL_ALL)
        return gf_lua_error_raise(L, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, "
                                     "REPL_ALL or REPL_NONE.");
    return 0;
}

/* The log always holds a script's commands, never the script. */
static int api_replicate_commands(lua_State *L)
{
    lua_pushboolean(L, true);
    return 1;
}

/* This and the next one answer as Redis does outside a debugging session. */
static int api_breakpoint(lua_State *L)
{
    lua_pushboolean(L, false);
    return 1;
}

static int api_debug(lua_State *L)
{
    (void)L;
    return 0;
}

static const struct field {
    const char *name;
    lua_CFunction function;
    const char *text;
    int number;
    enum gf_lua_api api;
} fields[] = {
    {.name = "log", .api = GF_LUA_API_LIBRARY, .function = api_log},
    {.name = "LOG_DEBUG", .api = GF_LUA_API_LIBRARY, .number = LEVEL_DEBUG},
    {.name = "LOG_VERBOSE", .api = GF_LUA_API_LIBRARY, .number = LEVEL_VERBOSE},
    {.name = "LOG_NOTICE", .api = GF_LUA_API_LIBRARY, .number = LEVEL_NOTICE},
    {.name = "LOG_WARNING", .api = GF_LUA_API_LIBRARY, .number = LEVEL_WARNING},
    {.name = "REDIS_VERSION", .api = GF_LUA_API_LIBRARY, .text = GF_REDIS_VERSION},
    {.name = "REDIS_VERSION_NUM", .api = GF_LUA_API_LIBRARY, .number = GF_REDIS_VERSION_NUMBER},
    {.name = "call", .api = GF_LUA_API_FUNCTION, .function = api_call},
    {.name = "pcall", .api = GF_LUA_API_FUNCTION, .function = api_pcall},
    {.name = "acl_check_cmd", .api = GF_LUA_API_FUNCTION, .function = api_acl_check_cmd},
    {.name = "error_reply", .api = GF_LUA_API_FUNCTION, .function = api_error_reply},
    {.name = "status_reply", .api = GF_LUA_API_FUNCTION, .function = api_status_reply},
    {.name = "sha1hex", .api = GF_LUA_API_FUNCTION, .function = api_sha1hex},
    {.name = "setresp", .api = GF_LUA_API_FUNCTION, .function = api_setresp},
    {.name = "set_repl", .api = GF_LUA_API_FUNCTION, .function = api_set_repl},
    {.name = "REPL_NONE", .api = GF_LUA_API_FUNCTION, .number = REPL_NONE},
    {.name = "REPL_AOF", .api = GF_LUA_API_FUNCTION, .number = REPL_AOF},
    {.name = "REPL_REPLICA", .api = GF_LUA_API_FUNCTION, .number = REPL_REPLICA},
    {.name = "REPL_SLAVE", .api = GF_LUA_API_FUNCTION, .number = REPL_REPLICA},
    {.name = "REPL_ALL", .api = GF_LUA_API_FUNCTION, .number = REPL_ALL},
    {.name = "replicate_commands", .api = GF_LUA_API_SCRIPT, .function = api_replicate_commands},
    {.name = "breakpoint", .api = GF_LUA_API_SCRIPT, .function = api_breakpoint},
    {.name = "debug", .api = GF_LUA_API_SCRIPT, .function = api_debug},
};

void gf_lua_api_push(lua_State *L, enum gf_lua_api api)
{
    lua_newtable(L);
    for (const struct field *field = fields; field < fields + GF_COUNT(fields); field++) {
        if (field->api > api)
            continue;
        if (field->function)
            lua_pushcfunction(L, field->function);
        else if (field->text)
            lua_pushstring(L, field->text);
        else
            lua_pushinteger(L, field->number);
        lua_setfield(L, -2, field->name);
    }
}
