/* Bad input: every long call pauses, can be ended, and stays within the memory limit. */
#include <stdlib.h>

#include "modules/lualibs/expect.h"

TestSuite(lualibs_meter, .init = setup, .fini = teardown);

static const char large_values[] =
    "text, blanks, digits = ('a'):rep(6e5), (' '):rep(5e4), ('0'):rep(5e4) "
    "short, list = ('a'):rep(5e4), {} "
    "for i = 1, 3000 do list[i] = i * 7919 % 3001 end "
    "json, packed, escapes = cjson.encode(list), cmsgpack.pack(list), cjson.encode(('/'):rep(1e4)) "
    "function copy() return {original.unpack(list)} end";

static const char *const long_calls[] = {
    "return text:find('b', 1, true)",
    "return text:find(text, 1, true)",
    "return ('a'):find(short)",
    "return short:find('^a*')",
    "return short:find('%bab', -300)",
    "return ('b'):find('^[' .. short .. ']')",
    "return short:find('^' .. original.rep('a?', 5000))",
    "return short:gmatch('a-$')() == short",
    "return short:gsub('a', '%0b', 2000)",
    "return ('a'):gsub('a', text)",
    "return ('ab'):rep(3e5)",
    "return short:upper()",
    "return blanks:lower()",
    "return short:reverse()",
    "return text:format()",
    "return ('%q'):format(short)",
    "return table.concat(list, ',')",
    "return table.maxn(list)",
    "return table.foreach(list, getmetatable)",
    "return table.foreachi(list, getmetatable)",
    "local t = copy() table.insert(t, 1, 0) return t",
    "local t = copy() table.remove(t, 1) return t",
    "local t = {original.unpack(list, 1, 300)} table.sort(t) return t",
    "local t = {original.unpack(list, 1, 300)} table.sort(t, rawequal) return t",
    "table.sort{text, short, blanks, digits, short, text, blanks, text}",
    "return cjson.encode(list)",
    "return cjson.encode(short)",
    "return cjson.decode(json)",
    "return cjson.decode(escapes)",
    "return cjson.decode(blanks .. 1)",
    "return cjson.decode('\"' .. short .. '\"')",
    "return cmsgpack.pack(list)",
    "return cmsgpack.unpack(packed)",
    "return struct.pack('s', text)",
    "return struct.unpack('s', text .. '\\0')",
    "return struct.size('i' .. digits)",
    "for i = 1, 20 do text:sub(2) end",
    "for i = 1, 20 do text:byte(1, 7000) end",
    "for i = 1, 20 do tonumber(digits) end",
    "for i = 1, 20 do unpack(list) end",
};

static size_t memory_collected(void)
{
    lua_settop(fixture.L, 0);
    for (int i = 0; i < 20; i++) /* each collection only halves Lua's stack and buffers */
        lua_gc(fixture.L, LUA_GCCOLLECT, 0);
    return fixture.memory_used;
}

Test(lualibs_meter, a_long_call_can_be_ended_and_leaves_nothing)
{
    size_t before;

    run(large_values);
    before = memory_collected();
    fixture.pauses_limit = 8;
    for (size_t i = 0; i < GF_COUNT(long_calls); i++)
        expect(long_calls[i], "killed");
    cr_expect(memory_collected() < before + 4096);
}

/* The other run collects garbage, changes its settings and uses the same functions. */
Test(lualibs_meter, another_run_in_a_pause_changes_no_result)
{
    run(large_values);
    for (size_t i = 0; i < GF_COUNT(long_calls); i++) {
        char *alone = strdup(lualibs_fixture_run(&fixture, long_calls[i], GF_BYTES("")));

        fixture.meanwhile = "collectgarbage() cjson.encode_number_precision(1) "
                            "cjson.decode((cjson.encode{'x/'}:gsub('x+', 'y')))";
        expect(long_calls[i], alone);
        fixture.meanwhile = NULL;
        free(alone);
    }
}

Test(lualibs_meter, endless_work_from_small_input_can_be_ended)
{
    run("text = ('a'):rep(3e4) cycle = {} for i = 1, 9 do cycle[i] = cycle end");
    fixture.pauses_limit = 1000;
    expect("text:find('.-.-b')", "killed");
    expect("text:match('(.*)%1b')", "killed");
    expect("text:gsub(('a?'):rep(60) .. 'b', '')", "killed");
    expect("table.insert({}, -2^31, 1)", "killed");
    expect("cmsgpack.pack(cycle)", "killed");
    expect("local t = {} for i = 1, 60 do t = {t, t} end cjson.encode(t)", "killed");
    expect("cjson.encode_sparse_array(false, 0) cjson.encode{[2^31 - 1] = 1}", "killed");
    expect("return #(''):rep(2^31 - 1)", "0");
}

Test(lualibs_meter, gigabytes_are_an_error_and_leave_nothing)
{
    static const char *const scripts[] = {
        "('x'):rep(2^31 - 1)",
        "text:rep(2^31 - 1)",
        "text:gsub('.', text)",
        "('%s'):rep(3000):format(unpack(texts))",
        "table.concat(texts, text)",
        "cjson.encode(texts)",
        "cjson.decode('[' .. ('{},'):rep(2e5))",
        "cmsgpack.pack(texts)",
        "cmsgpack.unpack('\\221\\255\\255\\255\\255' .. ('\\144'):rep(2e5))",
        "struct.pack(('s'):rep(3000), unpack(texts))",
        "text:find(('a?'):rep(4e5))",
    };
    size_t before;

    run("text, texts = ('a'):rep(1e6), {} for i = 1, 3000 do texts[i] = text end");
    before = memory_collected();
    fixture.memory_limit = 8 << 20;
    for (size_t i = 0; i < GF_COUNT(scripts); i++) {
        expect(scripts[i], "not enough memory");
        cr_expect(memory_collected() < before + 4096, "%s", scripts[i]);
    }
}

Test(lualibs_meter, a_map_that_changes_in_a_pause_is_not_packed_wrongly)
{
    run("text = ('a'):rep(1e5) shared = {a = text, b = text}");
    fixture.meanwhile = "shared.a, shared.b = nil";
    expect("cmsgpack.pack(shared)", "Table changed during MessagePack pack.");
}
