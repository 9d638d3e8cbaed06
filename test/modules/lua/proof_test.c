/* Which texts are proven to use only their declared keys. */
#include "modules/lua/proof.h"

#include <criterion/criterion.h>

#include "core/error.h"
#include "modules/builtin/builtin.h"
#include "modules/lua/lua.h"

#define GET " redis.call('get', KEYS[1]) "
#define GET_K " redis.call('get', k) "
#define GET_OWN " redis.call('get', keys[1]) "
#define HELPER "local function f(n, k)" GET_K "end "
#define FUNCTION(body) " redis.register_function('f', function(keys, args) " body " end)"

static struct gf_registry *registry;
static struct gf_lua *lua;

static void setup(void)
{
    char why[256];

    cr_assert_eq(gf_registry_create(NULL, 0, &registry, why, sizeof(why)), GF_OK);
    lua = gf_lua_create();
}

static void teardown(void)
{
    gf_lua_destroy(lua);
    gf_registry_destroy(registry);
}

TestSuite(lua_proof, .init = setup, .fini = teardown);

static void check(const char *text, bool is_library, bool expected)
{
    struct gf_buf error = {0};
    uint32_t flags;
    struct gf_lua_code *code = gf_lua_compile(lua, gf_bytes_of(text), &flags, &error);

    cr_assert(code, "does not compile: %s", text);
    gf_lua_code_release(code);
    cr_expect_eq(gf_lua_prove_keys(registry, gf_bytes_of(text), is_library), expected, "%s", text);
}

static void proven(const char *script)
{
    check(script, false, true);
}

static void refused(const char *script)
{
    check(script, false, false);
}

Test(lua_proof, accepts_locks_and_limiters)
{
    proven("#!lua\nif" GET
           "== ARGV[1] then return server.pcall(\"DEL\", KEYS[1]) else return; end");
    proven(
        "for i, k in ipairs(KEYS) do redis.call('set', k, ARGV[1], 'px', 1e+3) end return #KEYS");
    proven("for i = 1, #KEYS, 2 do redis.call('rename', KEYS[i], KEYS[i + 1]) end");
    proven("local call, k = redis.call, KEYS[1] call('hset', k, unpack(ARGV))");
    proven("local a, k = unpack(KEYS)" GET_K "redis.call('del', a, unpack(KEYS, 3))");
    proven("local k, n if ARGV[1] then k = KEYS[1] else k = KEYS[2] end n = 1" GET_K);
    proven("local k = KEYS[1] local function f() return {n =" GET_K ", [2] = k:len()} end f()");
    proven("redis.call('mset', KEYS[1], 'a', KEYS[2], 'b') redis.call('object', 'freq', KEYS[1])");
    proven("local k = KEYS[1] for k in next, {} do end do local k = 1 end" GET_K);
    proven("-- _G\n--[=[ ]] _G ]=]\nredis.log(1, '\\' _G' .. [[ _G ]])" GET);
}

Test(lua_proof, refuses_other_keys_and_unknown_commands)
{
    refused("redis.call('get', ARGV[1])");
    refused("redis.call('get', KEYS[1] .. 'x')");
    refused("redis.call('get', KEYS[2] or 'x')");
    refused("redis.call('get', KEYS[1]:upper())");
    refused("redis.call('get', -KEYS[1])");
    refused("redis.call('rename', unpack(KEYS), 'x')");
    refused("redis.call('mset', KEYS[1], unpack(ARGV))");
    refused("redis.call('mset', KEYS[1], ...)");
    refused("redis.call('object', ARGV[1], 'x')");
    refused("redis.call('sort', KEYS[1], 'by', '*')");
    refused("redis.call('zunionstore', KEYS[1], 1, 'x')");
    refused("redis.call('get' .. 'x', KEYS[1])");
    refused("redis.call(unpack(KEYS))");
    refused("redis.call('unknown')");
    refused("redis.call('scan', 0)");
    refused("--\rredis.call'dbsize'");
}

Test(lua_proof, refuses_when_keys_may_change)
{
    refused("for i = 1, 2 do" GET "KEYS[1] = 'x' end");
    refused("local t, n = KEYS t[1], n = 'x'" GET);
    refused("table.insert(KEYS, 1, 'x')" GET);
    refused("local f, t = ipairs(KEYS) t[1] = 'x'" GET);
    refused("local n = #KEYS ^ ARGV" GET);
    refused("local KEYS = ARGV" GET);
    refused("local k = KEYS[1] while true do" GET_K "k = 'x' end");
    refused("local a = KEYS[1] a = 'x' local k = a" GET_K);
    refused("local a, k = unpack(ARGV)" GET_K);
    refused("for k in ipairs(KEYS) do" GET_K "end");
    refused("for i, k in ipairs(KEYS), ARGV, 0 do" GET_K "end");
    refused("local k = KEYS[1] repeat local k = 'x' until" GET_K);
    refused("local arg = KEYS local function f(...) redis.call('get', arg[1]) end");
    refused("local self = KEYS function ARGV:f() redis.call('get', self[1]) end");
    refused("local u = unpack u = tostring redis.call('get', u(KEYS))");
}

Test(lua_proof, follows_keys_into_helpers)
{
    proven(HELPER "f(ARGV[1], KEYS[1]) f(unpack(KEYS)) f(tostring(1), KEYS[2], 'x') f(1)");
    proven(HELPER "local g = function(a) local b = a f(1, b) end g(KEYS[1])");
    proven("local function f(k, n)" GET_K "if n > 0 then f(k, n - 1) end end f(KEYS[1], 3)");
    proven("local m m = 1 local function f(a, b) local n n = a b = m end f(m, 2) pcall(f)" GET);
    refused(HELPER "f(1, KEYS[1]) f(KEYS[1], 'x')");
    refused(HELPER "f(unpack(ARGV))");
    refused(HELPER "pcall(f, 1, 'x')");
    refused(HELPER "local g = f g(1, 'x')");
    refused(HELPER "local g g = f g(1, 'x')");
    refused(HELPER "local t = {f} t[1](1, 'x')");
    refused(HELPER "for _ in f, 1, 'x' do end");
    refused(HELPER "local a = KEYS[1] while true do f(1, a) a = 'x' end");
    refused(HELPER "local function g(a) f(1, a) end g'x'");
    refused("local function f(k) k = k .. 'x'" GET_K "end f(KEYS[1])");
    refused("local function f(k, n) if n then f(n) end" GET_K "end f(KEYS[1], 'x')");
    refused("local function f(n, k)" GET_K "f('x', n) end f(KEYS[1], KEYS[1])");
    refused("table.sort(ARGV, function(k)" GET_K "end)");
}

Test(lua_proof, refuses_hidden_calls)
{
    refused("pcall(redis.call, 'get', 'x')");
    refused("redis['call']('get', 'x')");
    refused("local t = {redis}");
    refused("local c c = redis.call");
    refused("_G.redis.call('get', 'x')");
    refused("loadstring(ARGV[1])()");
}

Test(lua_proof, follows_the_keys_of_a_function_within_one_run)
{
    check(FUNCTION(GET_OWN), true, true);
    check("local function f(keys)" GET_OWN "end redis.register_function{callback = f}", true, true);
    check("local function g(n) return n + 1 end" FUNCTION("g(1)" GET_OWN), true, true);
    check("local function g(keys)" GET_OWN "end" FUNCTION("g(args)"), true, false);
    check(FUNCTION("redis.call('get', args[1])"), true, false);
    check("local k" FUNCTION("if k then" GET_K "end k = keys[1]"), true, false);
    check("local g" FUNCTION("g = g or function()" GET_OWN "end g()"), true, false);
}

Test(lua_proof, gives_up_at_its_limits)
{
    static const char *const pieces[] = {"(", "do ", "local a ", "do local a end ", "type{", GET};

    for (size_t i = 0; i < GF_COUNT(pieces); i++) {
        struct gf_buf text = {0};

        for (int n = 0; n < 4000; n++)
            gf_buf_add_text(&text, pieces[i]);
        cr_expect_not(gf_lua_prove_keys(
            registry, (struct gf_bytes){.data = text.data, .size = text.size}, false));
        gf_buf_deinit(&text);
    }
}
