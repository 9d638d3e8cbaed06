/* The replaced standard functions behave as Lua's own, except where those crash. */
#include "modules/lualibs/expect.h"

TestSuite(lualibs, .init = setup, .fini = teardown);

Test(lualibs, what_crashes_the_originals_has_an_answer)
{
    expect("unpack({1, 2, 3}, 0, 2^31 - 1)", "too many results to unpack");
    expect("unpack({1, 2, 3}, -2^31, 2^31 - 1)", "too many results to unpack");
    expect("return unpack({[2^31 - 1] = 1}, 2^31 - 2, 2^31 - 1)", "nil 1");
    expect("return bit.tohex(65535, -2^31), bit.tohex(65535, 2^31 + 0.25)", "0000FFFF 0000FFFF");
    expect("return ('a'):rep(4e5):find(('a?'):rep(4e5))", "1 400000");
}

Test(lualibs, errors_of_a_guarded_function_name_it)
{
    expect("bit.tohex({})", "bad argument #1 to 'tohex' (number expected, got table)");
    expect("table.foreach({}, 1)", "bad argument #2 to 'foreach' (function expected, got number)");
}

Test(lualibs, any_arguments_give_the_same_as_in_lua)
{
    run("local values = {'', 'aZ\\0\\200a', 'a', '10', -2, 0, 2.5, 9, {3, 1, 2}, {'b', {}}, type} "
        "for name in ('find match gsub rep lower upper reverse sub byte format tonumber unpack '"
        "    .. 'concat insert remove maxn sort foreach foreachi'):gmatch('%a+') do "
        "  for a = 0, #values do "
        "    agree(name, values[a]) "
        "    for b = 0, #values do "
        "      agree(name, values[a], values[b]) "
        "      for c = 4, #values do agree(name, values[a], values[b], values[c]) end "
        "    end "
        "  end "
        "end");
}

Test(lualibs, every_class_has_the_same_bytes_as_in_lua)
{
    run("local bytes = '' "
        "for i = 0, 255 do bytes = bytes .. string.char(i) end "
        "for name in bytes:gmatch('.') do "
        "  agree('gsub', bytes, '%' .. name, '') "
        "  agree('gsub', bytes, '[^%' .. name .. ']', '') "
        "end "
        "agree('lower', bytes) agree('upper', bytes) agree('format', '%q', bytes)");
}

Test(lualibs, numbers_and_formats_print_as_in_lua)
{
    run("for _, value in ipairs{0, -1 / math.huge, 65, -1.5, 1e14 - 1, 1e14, -1e13, 2^53, '-0', "
        "    '9007199254740993', 'a\\0b', ('\\0x'):rep(50)} do "
        "  agree('concat', {value}) agree('tonumber', value) "
        "  for _, flags in ipairs{'', '5', '-5', '+08.3', '#', '.', '99.99', '100', '------'} do "
        "    for letter in ('cdiouxXeEfgGqsnl%'):gmatch('.?') do "
        "      agree('format', 'a%' .. flags .. letter, value) "
        "    end "
        "  end "
        "end "
        "agree('format', '%99.99f', -1e308)");
}

Test(lualibs, a_long_sort_gives_the_same_as_in_lua)
{
    run("local t = {} for i = 1, 1000 do t[i] = i * 7919 % 101 end "
        "agree('sort', t) agree('sort', t, math.max) t[500] = 'x' agree('sort', t)");
}

/* With ties, with an order that is not strict, and with one that contradicts itself. */
Test(lualibs, sort_compares_the_same_pairs_as_lua)
{
    run("local function trace(sort, length, less) "
        "  local t, seen = {}, {} "
        "  for i = 1, length do t[i] = i * length * 7919 % 101 end "
        "  local ok, why = pcall(sort, t, function(a, b) "
        "    seen[#seen + 1] = show(a, b) "
        "    return less(a or 0, b or 0, #seen) "
        "  end) "
        "  return show(ok, why, t, table.concat(seen, ',')) "
        "end "
        "for _, less in ipairs{function(a, b) return a % 7 < b % 7 end, "
        "    function(a, b) return a % 3 <= b % 3 end, "
        "    function(a, b, n) return (a + n * n) % 5 < 3 end} do "
        "  for length = 0, 60 do "
        "    assert(trace(table.sort, length, less) == trace(original.sort, length, less), length) "
        "  end "
        "end");
}
