/* The interpreter, behind a fake host. Error texts are those of Redis 7.2. */
#include "modules/lua/lua.h"

#include <criterion/criterion.h>
#include <stdio.h>

#include "support/fake_host.h"

#define LIMIT_SIZE (4u << 20)
#define LIBRARY "#!lua name=lib\n"
#define FUNCTION(body) LIBRARY "redis.register_function('f', function(keys, args) " body " end)"
#define NO_MEMORY "-ERR *not enough memory*"
#define READ_ONLY "*ERR *Attempt to modify a readonly table*"

static struct gf_lua *lua;
static struct fake_host fake;
static struct gf_fibers fibers;

static void setup(void)
{
    lua = gf_lua_create();
    fake_host_init(&fake);
    gf_fibers_init(&fibers);
}

static void teardown(void)
{
    gf_fibers_deinit(&fibers);
    fake_host_deinit(&fake);
    gf_lua_destroy(lua);
}

TestSuite(lua, .init = setup, .fini = teardown);

static const char *eval(const char *script)
{
    return fake_host_eval(&fake, lua, gf_bytes_of(script));
}

static void expect(const char *script, const char *reply)
{
    const char *got = eval(script);

    cr_expect(strcmp(got, reply) == 0, "%s\ngave %.300s", script, got);
}

static void expect_match(const char *text, const char *got, const char *glob)
{
    cr_expect(gf_bytes_match(gf_bytes_of(glob), gf_bytes_of(got), false), "%s\ngave %.300s", text,
              got);
}

static void expect_like(const char *script, const char *glob)
{
    expect_match(script, eval(script), glob);
}

static void expect_library(const char *body, const char *glob)
{
    expect_match(body, fake_host_fcall(&fake, lua, gf_bytes_of(body)), glob);
}

static struct gf_lua_code *compile(const char *script, uint32_t expected_flags)
{
    uint32_t flags;
    struct gf_lua_code *code = gf_lua_compile(lua, gf_bytes_of(script), &flags, &fake.output);

    cr_assert(code);
    cr_expect_eq(flags, expected_flags);
    return code;
}

static size_t settled_size(void)
{
    for (int i = 0; i < 1000; i++)
        gf_lua_collect(lua);
    return gf_lua_memory(lua);
}

/* Conversions. */

Test(lua, results_become_replies)
{
    expect("return", "$-1\r\n");
    expect("return KEYS[1] .. ARGV[1] .. ARGV[2] .. #KEYS .. #ARGV", "$5\r\nkab12\r\n");
    expect("return {-3.9, true, false, type, nil, 5}", "*4\r\n:-3\r\n:1\r\n$-1\r\n$-1\r\n");
    expect("return 0/0", ":-9223372036854775808\r\n");
    expect("return {{ok = 'a\\r\\nb\\0c'}, {err = 'a\\nb\\n'}, {ok = 1}}",
           "*3\r\n+a  b\r\n-a b\r\n*0\r\n");
    expect("return {{double = 1.5}, {big_number = '1\\n2'}}", "*2\r\n$3\r\n1.5\r\n$3\r\n1 2\r\n");
    expect("return {{map = {7}}, {set = {7}}}", "*2\r\n*2\r\n:1\r\n:7\r\n*1\r\n:1\r\n");
    expect("return {verbatim_string = {format = 'md', string = 'x'}}", "$1\r\nx\r\n");
    expect("return {verbatim_string = {format = 'md'}, 1}", "*1\r\n:1\r\n");
    expect("return setmetatable({}, {__index = error})", "*0\r\n");
}

Test(lua, every_type_of_reply_comes_back_unchanged)
{
    static const char *const replies[] = {
        "+OK",
        "-CODE text",
        ":-5",
        "$0\r\n",
        "*2\r\n*0\r\n:1",
        "_",
        "#t",
        "#f",
        ",1.5",
        ",-inf",
        "(123",
        "=5\r\ntxt:x",
        "%1\r\n:1\r\n~1\r\n$1\r\na",
    };
    struct gf_lua_code *code =
        compile("redis.setresp(3) return server.pcall('raw', KEYS[1])", GF_SCRIPT_LEGACY);

    fake.resp = 3;
    for (size_t i = 0; i < GF_COUNT(replies); i++) {
        char reply[64];

        (void)snprintf(reply, sizeof(reply), "%s\r\n", replies[i]);
        cr_expect_str_eq(fake_host_run(&fake, code, reply), reply);
    }
    gf_lua_code_release(code);
    cr_expect_eq(fake.call_resp, 3);
    expect("return redis.call('raw', '$-1\\r\\n') == false", ":1\r\n");
    expect("return redis.call('raw', '*-1\\r\\n') == false", ":1\r\n");
    cr_expect_eq(fake.call_resp, 2);
}

Test(lua, numbers_reach_commands_with_all_their_digits)
{
    expect("return table.concat(redis.call(2^53, 1/3, 1e20), ' ')",
           "$41\r\n9007199254740992 0.3333333333333333 1e+20\r\n");
    expect("local t = {} for i = 1, 7997 do t[i] = i end return redis.call(unpack(t))[7997]",
           "$4\r\n7997\r\n");
}

Test(lua, long_replies_are_converted_with_pauses)
{
    expect_like("return redis.call('raw', '*50000\\r\\n' .. (':7\\r\\n'):rep(50000))",
                "?50000\r\n*");
    cr_expect_eq(fake.output.size, 8 + 4 * 50000);
    cr_expect_gt(fake.pauses_count, 500);
    expect_like("return {ok = ('x'):rep(9999) .. '\\n'}", "+x*x \r\n");
    expect_like("return ('x'):rep(99999) .. 'y'", "$100000\r\nx*y\r\n");
    cr_expect_eq(fake.output.size, 9 + 100000 + 2);
}

/* The sandbox. */

Test(lua, errors_name_the_script_and_the_line)
{
    expect("error('a')", "-ERR user_script:1: a script: 3f8862f632f58c3e896c8feb3d34ba65b6daf85e, "
                         "on @user_script:1.\r\n");
    expect_like("#!lua\n\nredis.call('raw', '-OOM x\\r\\n')", "-OOM x script: *:3.\r\n");
    expect_like("error()", "-ERR nil script: *");
    expect_like("error({})", "-ERR unknown error script: *");
    expect_like("error('a\\r\\n+b', 0)", "-ERR a  +b script: *");
    expect_like("redis.call('x', {})", "-ERR Lua redis lib command arguments must be strings *");
    expect("return select(2, pcall(redis.call, 'raw', '-A b\\r\\n'))", "$3\r\nA b\r\n");
    expect_like("return +", "ERR Error compiling script (new function): user_script:1: unexp*");
}

Test(lua, errors_are_counted_under_their_code)
{
    eval("redis.call('raw', '-WRONGTYPE x\\r\\n')");
    cr_expect_eq(strncmp(fake.host.error_head, "WRONGTYPE x", 11), 0);
    eval("return redis.error_reply('WRONG x')");
    cr_expect_str_eq(fake.host.error_head, "WRONG x");
    cr_expect_neq(fake.failure, GF_MSG_NONE);
    eval("return {redis.error_reply('WRONGTYPE x')}");
    cr_expect_eq(fake.failure, GF_MSG_NONE);
}

Test(lua, small_functions_answer_as_in_redis)
{
    expect("return redis.sha1hex(('a'):rep(1e6))",
           "$40\r\n34aa973cd4c4daa4f61eeb2bdbad27316534016f\r\n");
    expect("return {redis.error_reply('-a'), redis.status_reply('b')}", "*2\r\n-ERR a\r\n+b\r\n");
    expect("return {redis.acl_check_cmd('raw'), os.clock() * 10}", "*2\r\n:1\r\n:15\r\n");
    expect_like("redis.acl_check_cmd('x')", "-ERR Invalid command passed *");
    expect("local a, b, c = redis.REDIS_VERSION:match('(%d+).(%d+).(%d+)') "
           "return a * 65536 + b * 256 + c == redis.REDIS_VERSION_NUM",
           ":1\r\n");
    eval("redis.log(redis.LOG_NOTICE, 'a', {}, 5)");
    cr_expect_str_eq(fake.log.data, "2a 5");
    eval("redis.log(0, ('x'):rep(5000), 'y')");
    cr_expect_eq(strlen(fake.log.data), 1 + 1024);
}

/* Lua's own hash would skip the one byte in which these keys differ. */
Test(lua, similar_keys_come_in_the_order_of_redis)
{
    expect("local t, order = {}, '' for i = 1, 9 do t[('x'):rep(40) .. i .. 'y'] = i end "
           "for _, i in pairs(t) do order = order .. i end return order",
           "$9\r\n615478923\r\n");
}

Test(lua, random_numbers_follow_the_seed)
{
    expect("math.randomseed(10) return {math.random(1000), math.random(5, 1000)}",
           "*2\r\n:879\r\n:797\r\n");
    fake.host.seed = 10 << 16 | 0x330e;
    expect("return math.random(1000)", ":879\r\n");
    expect("return math.random(1000)", ":879\r\n");
}

Test(lua, shared_tables_cannot_be_changed)
{
    static const char *const scripts[] = {
        "x = 1",
        "KEYS = {}",
        "redis.call = nil",
        "rawset(_G, 'x', 1)",
        "table.insert(math, 1)",
        "setmetatable(_G, nil)",
        "getmetatable(_G).__index = nil",
        "getmetatable('').__index = nil",
        "setmetatable({}, {__newindex = bit}).x = 1",
        "collectgarbage() loadstring('os.x = 1')()",
    };

    for (size_t i = 0; i < GF_COUNT(scripts); i++)
        expect_like(scripts[i], READ_ONLY);
    expect_library(LIBRARY "x = 1", READ_ONLY);
    expect_library(FUNCTION("x = 1"), READ_ONLY);
    expect_library(FUNCTION("_G.x = 1"), READ_ONLY);
}

Test(lua, files_bytecode_and_finalizers_are_out_of_reach)
{
    expect("for name in ('io debug package require dofile loadfile print newproxy getfenv setfenv')"
           ":gmatch('%a+') do assert(not rawget(_G, name), name) end return next(os, 'clock')",
           "$-1\r\n");
    expect_like("return io", "*nonexistent global variable 'io'*");
    expect_like("\033Lua", "ERR Error compiling *char(27)'");
    expect_like("assert(loadstring(string.dump(function() end)))", "-*char(27)*");
    expect_like("assert(load(string.dump(function() end):gmatch('.')))", "-*char(27)*");
    expect("local read = ('return 42'):gmatch('.') "
           "return load(function() collectgarbage() return read() end)()",
           ":42\r\n");
}

Test(lua, coroutines_work_and_hide_the_thread_of_the_run)
{
    expect("return type(coroutine.running())", "$3\r\nnil\r\n");
    expect_like("coroutine.yield()", "-ERR attempt to yield across *");
    expect("local f = coroutine.wrap(function(a) return coroutine.yield(a + 1) * 2 end) "
           "return {f(1), f(5)}",
           "*2\r\n:2\r\n:10\r\n");
    expect_like("local f = coroutine.wrap(function() end) f() f(1)", "*:1: cannot resume dead *");
    expect_like("local f f = coroutine.wrap(function() f() end) f()", "*cannot resume running *");
    expect("return {coroutine.resume(coroutine.create(function(e) error(e, 0) end), 'x')}",
           "*2\r\n$-1\r\n$1\r\nx\r\n");
}

Test(lua, shebang_gives_the_flags)
{
    gf_lua_code_release(compile("#!lua flags=\n", 0));
    gf_lua_code_release(compile("#!lua flags=no-writes,allow-oom 'flags=no-cluster'\r\n",
                                GF_SCRIPT_NO_WRITES | GF_SCRIPT_ALLOW_OOM | GF_SCRIPT_NO_CLUSTER));
    expect("#!lua", "ERR Invalid script shebang");
    expect("#!js\n", "ERR Unexpected engine in script shebang: #!js");
    expect("#!lua a=b\n", "ERR Unknown lua shebang option: a=b");
    expect("#!lua flags=no-writes,\n", "ERR Unexpected flag in script shebang: ");
}

/* Libraries. */

Test(lua, library_registers_its_functions)
{
    struct gf_lua_library library;
    const char *body = LIBRARY
        "redis.register_function{function_name = 'first', description = 'text', "
        "    flags = {'no-writes'}, callback = function(keys, args) return keys[1] .. #args end} "
        "for i = 1, 9 do server.register_function('f' .. i, function() return math.abs(i) end) end";

    cr_assert(gf_lua_load_library(lua, gf_bytes_of(body), &fake.host, &library, &fake.output));
    cr_assert_eq(library.functions_count, 10);
    cr_expect(library.name.size == 3 && memcmp(library.name.data, "lib", 3) == 0);
    cr_expect(gf_bytes_is(library.functions[0].name, "first"));
    cr_expect(gf_bytes_is(library.functions[0].description, "text"));
    cr_expect_eq(library.functions[0].flags, GF_SCRIPT_NO_WRITES);
    cr_expect_null(library.functions[9].description.data);
    cr_expect_str_eq(fake_host_run(&fake, library.functions[0].code, "k"), "$2\r\nk2\r\n");
    cr_expect_str_eq(fake_host_run(&fake, library.functions[9].code, "k"), ":9\r\n");
    gf_lua_library_deinit(&library);
}

Test(lua, mistakes_in_libraries_are_explained)
{
    expect_library("", "ERR Missing library metadata");
    expect_library("#!js name=a\n", "ERR Engine 'js' not found");
    expect_library(LIBRARY, "ERR No functions registered");
    expect_library(LIBRARY "+", "ERR Error compiling function: user_function:2: *");
    expect_library(LIBRARY "redis.call('x')", "ERR Error registering functions: ERR *'call'");
    expect_library(FUNCTION("") "redis.register_function('F', redis.log)", "*already exists *");
    expect_library(LIBRARY "redis.register_function{flags = {{}}}", "*: ERR unknown flag given");
    expect_library(FUNCTION("loadstring('return KEYS')()"), "-*nonexistent global variable *");
    expect_library(FUNCTION("error('a')"),
                   "-ERR user_function:2: a script: f, on @user_function:2.*");
    expect_library(LIBRARY "redis.register_function('f', redis.register_function)",
                   "-*only be called*");
    fake.pauses_max = 10;
    expect_library(FUNCTION("") "while 1 do end",
                   "ERR Error registering functions: " FAKE_HOST_ABORT);
}

/* Bad input. */

static void expect_abort(const char *script)
{
    fake.pauses_max = 50;
    expect_like(script, "-" FAKE_HOST_ABORT "*");
    expect("return 1", ":1\r\n");
}

/* The fake host panics if it is called after the abort. */
Test(lua, nothing_outlasts_an_abort)
{
    expect_abort("while true do end");
    expect_abort("local function f() return f() end f()");
    expect_abort("local function f() while true do pcall(f) end end f()");
    expect_abort("local function f() while true do xpcall(f, f) end end f()");
    expect_abort("xpcall(error, function() while true do end end) redis.call('x')");
    expect_abort(
        "local function f() while true do coroutine.resume(coroutine.create(f)) end end f()");
    expect_abort("local function f(n) if n > 0 then coroutine.wrap(f)(n - 1) "
                 "coroutine.wrap(f)(n - 1) end end f(60)");
    expect_abort("coroutine.wrap(function() load(math.random) end)()");
    expect_abort("while true do load(function() while true do end end) end");
    expect_abort("loadstring(('x = 1 '):rep(2e4)) return 1");
    expect_abort("redis.pcall('abort') redis.call('x')");
    expect_abort("return xpcall(function() redis.call('abort') end, redis.call)");
    expect_abort("local t = {} t[1] = t t[2] = t return t");
}

Test(lua, recursion_ends_with_an_error)
{
    expect_like("local function f() return 1 + f() end f()",
                "-ERR user_script:1: stack overflow *");
    expect_like("local function f() ('x'):gsub('.', f) end f()", "-*C stack overflow *");
    expect_like("local function f() coroutine.wrap(f)() end f()", "-*C stack overflow *");
    expect_like("assert(loadstring(('('):rep(1000)))", "-*too many syntax levels *");
    expect_like("local t = {} t[1] = t return t", "*1\r\n-ERR reached lua stack limit\r\n");
    expect_like("local t = {} t.map = {t} return t", "*1\r\n-ERR reached lua stack limit\r\n");
}

Test(lua, greedy_scripts_fail_and_leave_nothing)
{
    static const char *const scripts[] = {
        "local s = 'x' while true do s = s .. s end",
        "return ('x'):rep(1e8)",
        "local t while true do t = {t} end",
        "local t = {} for i = 1, 1e9 do t[i] = 'x' .. i end",
        "local t = ('x'):rep(100) for i = 1, 60 do t = {t, t} end return t",
        "local s = ('x'):rep(1e6) return {s, s, s, s, s, s}",
        "for i = 1, 1e9 do ARGV[i] = coroutine.wrap(function() end) end",
    };
    size_t size = settled_size();

    gf_lua_set_limit(lua, LIMIT_SIZE);
    for (size_t i = 0; i < GF_COUNT(scripts); i++) {
        expect_like(scripts[i], NO_MEMORY);
        cr_expect_lt(gf_lua_memory(lua), LIMIT_SIZE / 8, "%s", scripts[i]);
    }
    expect_library(LIBRARY "for i = 1, 1e9 do redis.register_function(i, redis.log) end",
                   "*not enough memory");
    cr_expect_lt(settled_size(), size + LIMIT_SIZE / 4); /* the registry does not shrink */
}

Test(lua, garbage_does_not_count_against_a_script)
{
    gf_lua_set_limit(lua, 32u << 20);
    expect("collectgarbage('stop') local s = ('x'):rep(1e6) "
           "for i = 1, 100 do local copy = s .. i end return 1",
           ":1\r\n");
}

Test(lua, heavy_run_collects_its_garbage)
{
    expect("local t = {} for i = 1, 1e5 do t[i] = {} end", "$-1\r\n");
    cr_expect_lt(gf_lua_memory(lua), 1u << 20);
}

/* The compiler keeps their jumps in another order than Lua's own. */
Test(lua, long_chains_of_branches_compile)
{
    expect("local t = {} "
           "for i = 1, 5000 do t[i] = ('elseif x == %d then y = x if x % 2 == 0 then break end ')"
           "    :gsub('%%d', i) end "
           "local f = assert(loadstring('local x, y = ..., 9 repeat if not x then ' .. "
           "    table.concat(t) .. 'end y = -y until true return y')) "
           "return {f(0), f(1), f(2), f(4999), f(5000)}",
           "*5\r\n:-9\r\n:-1\r\n:2\r\n:-4999\r\n:5000\r\n");
    expect("local chain = ('a and '):rep(5000) .. 'b' .. (' or c'):rep(5000) "
           "local f = assert(loadstring('local a, b, c = ... return ' .. chain)) "
           "return {f(1, 2, 3), f(nil, 2, 3), f(1, nil, false)}",
           "*3\r\n:2\r\n:3\r\n$-1\r\n");
}

Test(lua, long_strings_bring_pauses_closer)
{
    uint32_t pauses_count;

    eval("local s = ('x'):rep(4e6)");
    pauses_count = fake.pauses_count;
    eval("local s = ('x'):rep(4e6) for i = 1, 10000 do end");
    cr_expect_gt(fake.pauses_count, pauses_count + 400);
    eval("for i = 1, 10000 do end");
    cr_expect_eq(fake.pauses_count, 10);
}

static void expect_pauses_added(const char *setup_text, const char *work, uint32_t count)
{
    char script[512];
    uint32_t pauses_count;

    expect(setup_text, "$-1\r\n");
    pauses_count = fake.pauses_count;
    (void)snprintf(script, sizeof(script), "%s %s", setup_text, work);
    expect(script, "$-1\r\n");
    cr_expect_geq(fake.pauses_count, pauses_count + count, "%s", work);
}

Test(lua, long_numerals_are_read_with_pauses)
{
    static const char *const works[] = {
        "assert(math.max(unpack(t)) == 7)",
        "assert(math.min(unpack(t)) == 7)",
        "assert(bit.band(unpack(t)) == 7)",
        "assert(bit.bor(unpack(t)) == 7)",
        "assert(bit.bxor(unpack(t)) == 0)",
        "assert(string.char(unpack(t)) == ('\\7'):rep(100))",
        "assert(struct.pack(('b'):rep(100), unpack(t)) == ('\\7'):rep(100))",
        "assert(('%d'):rep(100):format(unpack(t)) == ('7'):rep(100))",
    };

    for (size_t i = 0; i < GF_COUNT(works); i++)
        expect_pauses_added("local s, t = ('0'):rep(1e4) .. 7, {} for i = 1, 100 do t[i] = s end",
                            works[i], 90);
    expect_like("math.max(1, ('x'):rep(1e4))", "*bad argument #2 to 'max' *");
}

Test(lua, long_literals_bring_pauses_closer)
{
    static char text[(1u << 20) + 256];

    (void)snprintf(text, sizeof(text), "local s = '%*d' for i = 1, 1e6 do end", 1 << 20, 1);
    expect(text, "$-1\r\n");
    cr_expect_gt(fake.pauses_count, 10000);
    (void)snprintf(text, sizeof(text), FUNCTION("local s = '%*d' for i = 1, 1e6 do end"), 1 << 20,
                   1);
    expect_library(text, "$-1\r\n");
    cr_expect_gt(fake.pauses_count, 10000);
}

Test(lua, skipping_empty_slots_brings_pauses_closer)
{
    static const char *const tables[] = {
        "local t = {} for i = 1, 3e4 do t[i] = 1 end for i = 1, 3e4 do t[i] = nil end",
        "local t = {} for i = 1, 1e4 do t[-i] = 1 end for i = 1, 1e4 do t[-i] = nil end",
    };

    for (size_t i = 0; i < GF_COUNT(tables); i++)
        expect_pauses_added(tables[i], "for i = 1, 100 do next(t) end", 100);
    eval("local t = {} for i = 1, 1e4 do t[i], t[-i] = 1, 1 end "
         "for k in pairs(t) do end for i = 1, 1e6 do end");
    cr_expect_lt(fake.pauses_count, 2000);
}

Test(lua, a_long_string_in_a_library_brings_the_pauses_of_later_calls_closer)
{
    struct gf_lua_library library;
    const char *body = LIBRARY
        "local s "
        "redis.register_function('set', function(keys) s = ('1'):rep(keys[1]) end) "
        "redis.register_function('use', function() for i = 1, 100 do local _ = s < s end end)";

    cr_assert(gf_lua_load_library(lua, gf_bytes_of(body), &fake.host, &library, &fake.output));
    fake_host_run(&fake, library.functions[0].code, "2e6");
    cr_expect_str_eq(fake_host_run(&fake, library.functions[1].code, "k"), "$-1\r\n");
    cr_expect_geq(fake.pauses_count, 15);
    fake_host_run(&fake, library.functions[0].code, "1");
    settled_size();
    fake_host_run(&fake, library.functions[1].code, "k");
    cr_expect_eq(fake.pauses_count, 0);
    gf_lua_library_deinit(&library);
}

Test(lua, a_pause_follows_each_large_rehash)
{
    const char *work = "for i = 1, 100 do t['k' .. i] = 1 t['k' .. i] = nil end";

    expect_pauses_added("local t = {} for i = 1, 4096 do t[-i] = 1 end",
                        "for i = 1, 100 do t[-i] = nil t[-i - 4096] = 1 end", 90);
    expect_pauses_added("local t = {x = 1} for i = 1, 4096 do t[i] = 1 end", work, 30);
}

Test(lua, a_pause_follows_each_refusal_of_memory)
{
    expect_pauses_added("", "for i = 1, 100 do pcall(string.rep, 'x', 2e9) end", 100);
}

Test(lua, short_coroutines_over_long_strings_pause)
{
    expect_pauses_added("local s, t = ('x'):rep(6e5), {} for i = 1, 1000 do t[i] = i end",
                        "table.foreach(t, coroutine.wrap(function() "
                        "while s <= s do coroutine.yield() end end))",
                        800);
}

Test(lua, comparing_strings_with_many_zero_bytes_pauses)
{
    expect_pauses_added("local a = ('\\0'):rep(1e4) local b = a .. 'x'",
                        "assert(a < b and a <= a and not (b <= a))", 100);
}

Test(lua, many_short_arguments_count_as_work)
{
    const char *numerals = "local t = {} for i = 1, 1000 do t[i] = '1.5' end t[1001] = {} "
                           "local function calls(f, ...) for i = 1, 100 do pcall(f, ...) end end";

    expect_pauses_added(numerals, "calls(math.max, unpack(t))", 100);
    expect_pauses_added(numerals, "calls(redis.call, unpack(t))", 100);
}

Test(lua, what_cannot_pause_is_bounded)
{
    expect("local s = ('0'):rep(65535) .. 7 return {s + 1, tonumber(s, 8)}", "*2\r\n:8\r\n:7\r\n");
    expect_like("return ('0'):rep(65537) + 1", "*attempt to perform arithmetic on *");
    expect("return tonumber(('0'):rep(65537), 8)", "$-1\r\n");
    expect_like("local s = ('x'):rep(5e6) return #(s .. s .. s .. s .. s .. s)", NO_MEMORY);
    expect("local s = ('x'):rep(7e6) return #table.concat{s:rep(2), s}", ":21000000\r\n");
    expect_like("local t = {} for i = 1, 2^20 + 1 do t[i] = i end", NO_MEMORY);
    gf_lua_set_limit(lua, 1u << 30);
    expect("return #('x'):rep(3e7)", ":30000000\r\n");
}

Test(lua, compiling_a_script_is_bounded)
{
    static char text[3u << 20];
    char *at = text;

    memset(text, ' ', sizeof(text) - 1);
    cr_expect(strstr(eval(text), "script is longer than 2684354 bytes"));
    for (int i = 0; i < 5000; i++)
        at = stpcpy(at, i % 100 == 0 ? "local function f() " : "local a ");
    for (int i = 0; i < 5000; i++)
        at = stpcpy(at, "x = y ");
    cr_expect(strstr(eval(text), "script is too complex"));
    at = text;
    for (int i = 0; i < 120000; i++)
        at = stpcpy(at, "do end ");
    cr_expect(strstr(eval(text), "script is too complex"));
}

/* The list moves from a table that the collector has not reached to a stack that it has marked. */
Test(lua, objects_that_move_during_a_collection_are_marked_in_steps)
{
    expect("local function list(n, t) for i = 1, n do t = {t} end return t end "
           "local function steps() local n = 0 repeat n = n + 1 until collectgarbage('step') "
           "return n end "
           "local function take(t) for i = 2, 2e4 do t = t[1] end return table.remove(t) end "
           "local head = list(2e5) "
           "collectgarbage() local plain = steps() "
           "for i = 1, 100 do collectgarbage('step') end "
           "local tail = take(head) "
           "return steps() > plain - 500",
           ":1\r\n");
}

Test(lua, the_words_of_a_command_must_fit_the_limit)
{
    gf_lua_set_limit(lua, LIMIT_SIZE);
    expect_like("local s, t = ('x'):rep(1e5), {} for i = 1, 50 do t[i] = s end "
                "redis.call('mget', unpack(t))",
                "-ERR * add up to more than lua-memory-limit *");
}

Test(lua, runs_leave_no_memory_behind)
{
    size_t size = 0;

    for (int i = 0; i < 200; i++) {
        eval("ARGV[1] = ('x'):rep(1e4) error(ARGV)");
        eval("return +");
        expect_library(FUNCTION("return 1"), ":1\r\n");
        if (i == 10)
            size = settled_size();
    }
    cr_expect_leq(settled_size(), size);
}

/* Several runs at once. */

struct client {
    struct fake_host fake;
    struct gf_lua_code *code;
    char key[16];
};

static void client_main(void *context)
{
    struct client *client = context;

    fake_host_run(&client->fake, client->code, client->key);
}

static void client_start(struct client *client, struct gf_lua_code *code, int number)
{
    fake_host_init(&client->fake);
    client->code = code;
    (void)snprintf(client->key, sizeof(client->key), "%d", number);
    cr_assert(gf_fiber_start(&fibers, client_main, client, &client->fake.fiber));
}

/* Lets a client run up to its next pause. Returns false when it has ended. */
static bool client_step(struct client *client)
{
    if (client->fake.fiber && gf_fiber_enter(&fibers, client->fake.fiber))
        client->fake.fiber = NULL;
    return client->fake.fiber != NULL;
}

Test(lua, paused_runs_do_not_disturb_each_other)
{
    struct client clients[20];
    struct gf_lua_code *code = compile(
        "local key, count = KEYS[1], 0 "
        "math.randomseed(key) local first = math.random() math.randomseed(key) "
        "local function f() "
        "    for i = 1, 300 + key do assert(KEYS[1] == key) end "
        "    assert(redis.call(key .. 'x')[1] == KEYS[1] .. 'x') "
        "    count = count + 1 "
        "end "
        "pcall(f) xpcall(error, f) coroutine.wrap(f)() string.gsub('x', '.', f) load(f) "
        "local _ = setmetatable({}, {__index = f}).x "
        "collectgarbage() "
        "assert(loadstring(('do local x = \"y\" end '):rep(300) .. 'return KEYS[1]')() == key) "
        "return math.random() == first and count",
        GF_SCRIPT_LEGACY);

    for (size_t i = 0; i < GF_COUNT(clients); i++)
        client_start(&clients[i], code, (int)i * 50);
    gf_lua_code_release(code);
    while (fibers.busy_count > 0) {
        for (size_t i = 0; i < GF_COUNT(clients); i++)
            client_step(&clients[i]);
        expect("collectgarbage() return KEYS[1]", "$1\r\nk\r\n");
    }
    for (size_t i = 0; i < GF_COUNT(clients); i++) {
        cr_expect_str_eq(clients[i].fake.output.data, ":6\r\n");
        fake_host_deinit(&clients[i].fake);
    }
}

Test(lua, small_scripts_run_while_a_greedy_one_holds_all_memory)
{
    struct gf_lua_code *code =
        compile("local t pcall(function() while true do t = {t} end end) redis.call('abort')",
                GF_SCRIPT_LEGACY);
    struct client greedy;

    gf_lua_set_limit(lua, LIMIT_SIZE);
    client_start(&greedy, code, 0);
    while (greedy.fake.call_resp == 0)
        cr_assert(client_step(&greedy));
    cr_expect_gt(gf_lua_memory(lua), LIMIT_SIZE);
    expect("return #('x'):rep(10000)", ":10000\r\n");
    while (client_step(&greedy))
        continue;
    fake_host_deinit(&greedy.fake);
    gf_lua_code_release(code);
}
