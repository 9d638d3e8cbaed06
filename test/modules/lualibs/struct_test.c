/* struct. The expected results are those of redis-server 7.2, unless a test says otherwise. */
#include "modules/lualibs/expect.h"

TestSuite(lualibs_struct, .init = setup, .fini = teardown);

Test(lualibs_struct, fields_are_packed)
{
    expect("return hex(struct.pack('bH>Hi3 x', -1, 258, 258, -2))", "ff02010102fffffe00");
    expect("return hex(struct.pack('>fd', 1.5, 0.1))", "3fc000003fb999999999999a");
    expect("return hex(struct.pack('sc2c0', 'a', 'bcd', 'ef'))", "610062636566");
    expect("return hex(struct.pack('!4bl', 1, 2)), struct.size('!bdc3h')",
           "010000000200000000000000 22");
}

Test(lualibs_struct, fields_are_unpacked)
{
    expect("return struct.unpack('bB>i3', '\\255\\255\\255\\255\\254')", "-1 255 -2 6");
    expect("return struct.unpack('Bc0sx', '-\\2abc\\0-', 2)", "ab c 8");
    expect("return struct.unpack('!bfdL', struct.pack('!bfdL', 1, 1.5, 0.1, 2^63))",
           "1 1.5 0.1 9.2233720368548e+18 25");
}

Test(lualibs_struct, a_broken_format_is_an_error)
{
    expect("struct.pack('y')", "bad argument #1 to 'pack' (invalid format option 'y')");
    expect("struct.pack('i33', 1)", "integral size 33 is larger than limit of 32");
    expect("struct.pack('c99999999999', '')", "integral size overflow");
    expect("struct.pack('c2147483647', '')", "bad argument #3 to 'pack' (string too short)");
    expect("struct.pack('!3')", "alignment 3 is not a power of 2");
    expect("struct.pack('i')", "bad argument #2 to 'pack' (number expected, got nil)");
    expect("struct.size('s')", "bad argument #1 to 'size' (option 's' has no fixed size)");
    expect("struct.unpack('c0', '1')", "format 'c0' needs a previous size");
}

Test(lualibs_struct, broken_bytes_are_an_error)
{
    expect("struct.unpack('i', 'abc')", "bad argument #2 to 'unpack' (data string too short)");
    expect("struct.unpack('bc0', '\\255abc')",
           "bad argument #2 to 'unpack' (data string too short)");
    expect("struct.unpack('s', 'abc')", "unfinished string in data");
    expect("struct.unpack('b', 'a', 0)",
           "bad argument #3 to 'unpack' (offset must be 1 or greater)");
    expect("struct.unpack('i', 'abcd', -1)", "bad argument #2 to 'unpack' (data string too short)");
    expect("struct.unpack(('b'):rep(1e4), ('a'):rep(1e4))", "stack overflow (too many results)");
}
