/* cjson. The expected results are those of redis-server 7.2, unless a test says otherwise. */
#include "modules/lualibs/expect.h"

TestSuite(lualibs_json, .init = setup, .fini = teardown);

Test(lualibs_json, values_are_encoded)
{
    expect("return cjson.encode{1, 'a', true, cjson.null, {}, {k = {false}}}",
           "[1,\"a\",true,null,{},{\"k\":[false]}]");
    expect("return cjson.encode{0.1, -7, 1e14 - 1, 1e14, 2^53, -1 / math.huge}",
           "[0.1,-7,99999999999999,1e+14,9.007199254741e+15,-0]");
    expect("return cjson.encode('\\0\\b\\t\\n\\v\\f\\r\"/\\\\\\127')",
           "\"\\u0000\\b\\t\\n\\u000b\\f\\r\\\"\\/\\\\\\u007f\"");
    expect("return cjson.encode{{[3] = 1}, {[0] = 1}, {[1.5] = 1}, {[2^40] = 1}}",
           "[[null,null,1],{\"0\":1},{\"1.5\":1},{\"1099511627776\":1}]");
}

Test(lualibs_json, what_json_cannot_hold_is_refused)
{
    expect("cjson.encode{[11] = 1}", "Cannot serialise table: excessively sparse array");
    expect("cjson.encode{[true] = 1}",
           "Cannot serialise boolean: table key must be a number or string");
    expect("cjson.encode{type}", "Cannot serialise function: type not supported");
    expect("cjson.encode(1 / 0)", "Cannot serialise number: must not be NaN or Inf");
    expect("cjson.encode()", "bad argument #1 to 'encode' (expected 1 argument)");
}

Test(lualibs_json, texts_are_decoded)
{
    expect("return cjson.decode(' {\"a\": [1, null, true, {}],\\n\"b\": \"x\\\\/y\"} ')",
           "{a={1=1,2=null,3=true,4={}},b=x/y}");
    expect("return unpack(cjson.decode('[-0, 1.25, 1e3, 0x10, +1, 01, 1., -Infinity]'))",
           "-0 1.25 1000 16 1 1 1 -inf");
    expect("return cjson.decode('0.1234567890123456789') == 0.1234567890123456789", "true");
    expect("return hex(cjson.decode([[\"\\u0000\\u00e9\\u20AC\\ud83d\\ude00\"]]))",
           "00c3a9e282acf09f9880");
}

Test(lualibs_json, a_mistake_is_reported_with_its_place)
{
    expect("cjson.decode('')", "Expected value but found T_END at character 1");
    expect("cjson.decode('[1,]')", "Expected value but found T_ARR_END at character 4");
    expect("cjson.decode('[1 2]')",
           "Expected comma or array end but found T_NUMBER at character 4");
    expect("cjson.decode('{1:2}')", "Expected object key string but found T_NUMBER at character 2");
    expect("cjson.decode('{\"a\",')", "Expected colon but found T_COMMA at character 5");
    expect("cjson.decode('{\"a\":1]')",
           "Expected comma or object end but found T_ARR_END at character 7");
    expect("cjson.decode('1 nul')", "Expected the end but found invalid token at character 3");
    expect("cjson.decode('-')", "Expected value but found invalid number at character 1");
    expect("cjson.decode('\"abc')",
           "Expected value but found unexpected end of string at character 5");
    expect("cjson.decode([[\"a\\x\"]])",
           "Expected value but found invalid escape code at character 3");
    expect("cjson.decode([[\"\\ud83d\\u0041\"]])",
           "Expected value but found invalid unicode escape code at character 2");
    expect("cjson.decode('1\\0')", "JSON parser does not support UTF-16 or UTF-32");
}

Test(lualibs_json, strings_hold_any_byte_but_zero_which_ends_the_text)
{
    expect("return hex(cjson.decode('\"\\1\\n\\255\"')), hex(cjson.encode('\\255'))",
           "010aff 22ff22");
    expect("return cjson.decode('[1]\\0]')", "{1=1}");
    expect("cjson.decode('\"a\\0\"')",
           "Expected value but found unexpected end of string at character 3");
}

Test(lualibs_json, arrays_and_objects_nest_deeper_than_in_rest)
{
    expect("local text = ('[{\"a\":'):rep(500) .. 1 .. ('},2]'):rep(500) "
           "return cjson.encode(cjson.decode(text)) == text",
           "true");
}

Test(lualibs_json, deep_nesting_is_an_error)
{
    expect("local t = {} t[1] = t cjson.encode(t)", "Cannot serialise, excessive nesting (1001)");
    expect("cjson.decode(('['):rep(1e5))",
           "Found too many nested data structures (1001) at character 1001");
    expect("cjson.encode_max_depth(1e9) local t = {} t[1] = t return (pcall(cjson.encode, t))",
           "false");
    expect("cjson.decode_max_depth(1e9) return (pcall(cjson.decode, ('['):rep(1e6)))", "false");
}

Test(lualibs_json, settings_take_effect)
{
    expect("return cjson.encode_sparse_array(nil, 3)", "false 3 10");
    expect("cjson.encode_sparse_array('on') return cjson.encode{[11] = 1}", "{\"11\":1}");
    expect("cjson.encode_number_precision(3) return cjson.encode{math.pi, 1234, -123}",
           "[3.14,1.23e+03,-123]");
    expect("return cjson.encode_invalid_numbers('null'), cjson.encode(1 / 0)", "null null");
    expect("return cjson.encode_invalid_numbers(true), cjson.encode{-1 / 0, 0 / 0}",
           "true [-inf,nan]");
    expect("cjson.decode_invalid_numbers(false) cjson.decode('01')",
           "Expected value but found invalid number at character 1");
    expect("cjson.encode_number_precision(15)",
           "bad argument #1 to 'encode_number_precision' (expected integer between 1 and 14)");
    expect("cjson.encode_keep_buffer(true, 1)",
           "bad argument #2 to 'encode_keep_buffer' (found too many arguments)");
}

/* In Redis, the settings of the global cjson outlast the script. */
Test(lualibs_json, settings_belong_to_the_run_or_to_a_new_table)
{
    expect("own = cjson.new() return own.encode_max_depth(5), cjson.encode_max_depth(7)", "5 7");
    expect("return own.encode_max_depth(), cjson.encode_max_depth()", "5 1000");
}

/* Redis has no such limit. */
Test(lualibs_json, a_number_of_thousands_of_digits_is_refused)
{
    expect("return cjson.decode(('0'):rep(4095) .. 7)", "7");
    expect("cjson.decode(('0'):rep(4096) .. 7)",
           "Expected value but found invalid number at character 1");
}
