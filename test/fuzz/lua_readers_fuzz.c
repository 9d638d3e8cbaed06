/* Any bytes for cjson.decode, cmsgpack.unpack and struct.unpack, whose format is the first line.
 * Each raises an error or gives values. JSON and MessagePack values stay the same when they are
 * written and read again, and the three functions of struct agree on the size of a record.
 */
#include "fuzz/fuzz.h"

#include <stdio.h>

#include "core/assert.h"
#include "support/lualibs_fixture.h"

const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES("{\"a\": [1, -2.5e3, null, true, false], \"b\": {\"c\": {}}}"),
    GF_BYTES("[\"\\n\\/\\u00e9\\ud83d\\ude00\", 0x1f, -inf]"),
    GF_BYTES("-123456.789012345"),
    GF_BYTES("\x96\1\xc0\xc3\xa1k\xff\x82\xa1k\x90\2\xd9\1v"),
    GF_BYTES("\xdc\0\4\xcd\1\2\xd3\xff\2\3\4\5\6\7\0\xca\x3f\0\0\0\xcb\x40\1\2\3\4\5\6\7"),
    GF_BYTES("\xdf\0\0\0\1\xdb\0\0\0\1k\xdd\0\0\0\1\xc2"),
    GF_BYTES(">bHi3 <I4xs\n0123456789-text\0"),
    GF_BYTES("!4Bc0dfc2i16\n\3abc012345670123ab--0123456789abcdef"),
    {0},
};

static const char script[] =
    "local input = ... "
    "local function same(a, b) "
    "  a, b = original.gsub(show(a), '%-+([0n])', '%1'), original.gsub(show(b), '%-+([0n])', '%1') "
    /* Writing drops the sign of 0 and of NaN, and that can change the order of keys. */
    "  assert(a == b or #a == #b and original.find(a, '[{,]0='), a .. ' became ' .. b) "
    "end "
    "cjson.encode_invalid_numbers(true) "
    "local ok, value = pcall(cjson.decode, input) "
    "if ok then same(value, cjson.decode(cjson.encode(value))) end "
    "if type(value) == 'number' and value == value then "
    "  assert(value == original.tonumber(input)) "
    "end "

    "local function depth(t) "
    "  if type(t) ~= 'table' then return 0 end "
    "  local deepest = 0 "
    "  for k, v in pairs(t) do deepest = math.max(deepest, depth(k), depth(v)) end "
    "  return deepest + 1 "
    "end "
    "pcall(cmsgpack.unpack, input) "
    "local ok, offset, value = pcall(cmsgpack.unpack_one, input) "
    "assert(not ok or offset < #input) "
    "if ok and depth(value) <= 16 then same(value, cmsgpack.unpack(cmsgpack.pack(value))) end "

    "local format, record = original.match(input, '([^\\n]*)\\n?(.*)') "
    "local values = {pcall(struct.unpack, format, record)} "
    "local is_fixed, size = pcall(struct.size, format) "
    "assert(not values[1] or values[#values] <= #record + 1) "
    "if values[1] and is_fixed then "
    "  assert(values[#values] == size + 1 and #struct.pack(format, unpack(values, 2)) == size) "
    "end";

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct lualibs_fixture fixture;
    const char *error;

    lualibs_fixture_init(&fixture);
    error = lualibs_fixture_run(&fixture, script, (struct gf_bytes){(const char *)data, size});
    fputs(error, stderr);
    GF_ASSERT(*error == '\0');
    lualibs_fixture_deinit(&fixture);
    return 0;
}
