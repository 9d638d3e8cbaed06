/* cmsgpack. The expected results are those of redis-server 7.2, unless a test says otherwise. */
#include "modules/lualibs/expect.h"

TestSuite(lualibs_msgpack, .init = setup, .fini = teardown);

Test(lualibs_msgpack, values_take_their_shortest_form)
{
    expect("return hex(cmsgpack.pack(127, 128, 256, 65536, 2^32))",
           "7fcc80cd0100ce00010000cf0000000100000000");
    expect("return hex(cmsgpack.pack(-32, -33, -128, -129, -32769, -2^31 - 1))",
           "e0d0dfd080d1ff7fd2ffff7fffd3ffffffff7fffffff");
    expect("return hex(cmsgpack.pack(0.5, 0.1, 2^63, 1 / 0))",
           "ca3f000000cb3fb999999999999aca5f000000ca7f800000");
    expect("return hex(cmsgpack.pack(nil, true, type, 'a', {}, {1}, {[2] = 1}))",
           "c0c3c0a161909101810201");
    expect("return hex(cmsgpack.pack(('a'):rep(32)):sub(1, 3))", "d92061");
    expect("return hex(cmsgpack.pack{('a'):rep(16):byte(1, -1)}:sub(1, 4))", "dc001061");
    expect("local t = {} t[1] = t return hex(cmsgpack.pack(t))",
           "91919191919191919191919191919191c0");
}

Test(lualibs_msgpack, what_was_packed_is_unpacked)
{
    expect("return cmsgpack.unpack(cmsgpack.pack(200, -200, -2^40, 0.1, 0.5, nil, {a = {false}}))",
           "200 -200 -1099511627776 0.1 0.5 nil {a={1=false}}");
    expect("return #cmsgpack.unpack(cmsgpack.pack(('a'):rep(7e4)))", "70000");
    expect("local t = {} for i = 1, 7e4 do t[i] = i end return #cmsgpack.unpack(cmsgpack.pack(t))",
           "70000");
}

Test(lualibs_msgpack, a_stream_is_unpacked_in_parts)
{
    expect("return cmsgpack.unpack_one('\\1\\2\\3')", "1 1");
    expect("return cmsgpack.unpack_limit('\\1\\2\\3', 5, 1)", "-1 2 3");
    expect("return cmsgpack.unpack_limit('\\1\\2\\3', 0)", "1 2 3");
    expect("cmsgpack.unpack_one('\\1', 2)", "Start offset 2 greater than input length 1.");
    expect("cmsgpack.unpack_one('\\1', -1)",
           "Invalid request to unpack with offset of -1 and limit of 1.");
}

/* Queues pass their optional arguments as nil. */
Test(lualibs_msgpack, an_array_with_holes_has_the_length_it_has_in_redis)
{
    expect("return #cmsgpack.unpack('\\148\\1\\192\\192\\4')", "1");
    expect("return #cmsgpack.unpack('\\148\\192\\2\\3\\4')", "4");
    expect("return #cmsgpack.unpack('\\152\\1\\2\\3\\4\\192\\192\\192\\8')", "8");
}

Test(lualibs_msgpack, broken_bytes_are_an_error)
{
    expect("cmsgpack.unpack('\\193')", "Bad data format in input.");
    expect("cmsgpack.unpack('\\205\\1')", "Missing bytes in input.");
    expect("cmsgpack.unpack('\\219\\255\\255\\255\\255a')", "Missing bytes in input.");
    expect("cmsgpack.unpack('\\221\\255\\255\\255\\255\\1')", "Missing bytes in input.");
    expect("cmsgpack.unpack('\\129\\192\\1')", "table index is nil");
    expect("cmsgpack.unpack(('\\145'):rep(1e6))",
           "stack overflow (in function mp_decode_to_lua_array)");
    expect(
        "cmsgpack.unpack(('\\129'):rep(1e6))",
        "stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)");
    expect(
        "cmsgpack.unpack(('\\1'):rep(1e4))",
        "stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)");
}
