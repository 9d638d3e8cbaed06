"""Random scripts that call the functions of the Lua sandbox, with good arguments and bad ones.

The pools hold Lua expressions. They leave out what crashes the reference, and what prints an address.
"""

import re

POOLS = {
    "int": "0 1 2 3 4 7 8 31 32 -1 -2 -8 100".split(),
    "number": "0 1 -1 0.5 -2.5 3.99 127 128 255 256 -32 -33 -129 65535 65536 2^31 2^32+5 -2^31-1 "
              "2^53 1e15 1e-7 1/3 '12' '0x10'".split(),
    "text": ["''", "'a'", "'hello world'", "'Key=Value, a=1'", "'f(a(b)c)d'", "' 12 '", "'1e2'",
             r"'a\0b'", r"'\255\200'", r"'a\r\nb'", r"""'"/\\\t'""", "'ERR no'", "'-MY no'",
             "('ab'):rep(20)", "('x'):rep(300)", "ARGV[1]", "KEYS[1]"],
    "list": ["{}", "{1, 2, 3}", "{'b', 'c', 'a'}", "{3, 1.5, -2}", "{1, 'a', true}",
             "{1, nil, 3}", "{$value, $value}"],
    "value": ["nil", "true", "false", "$number", "$number", "$text", "$text", "$list",
              "{a = $value}", "{[20] = 1}", "{[1.5] = 1}", "cjson.null"],
    "wrong": ["nil", "true", "'x'", "-1"],
    "reply": ["$value", "{ok = $value}", "{err = $text}", "{double = $number}", "{double = 1/0}",
              "{map = {a = $reply}}", "{set = {a = true}}", "{big_number = $text}",
              "{verbatim_string = {format = 'txt', string = $text}}", "{$reply, $reply}", "type"],
    "item": r"a l o . .- .* %a+ %d* %s? %w+ %W %p %u %x %z [a-f] [^%s]+ []] (%w+) (.) () %1 %b() "
            r"%f[%w] ^ ( ) [ % = x*".split(),
    "pattern": ["'$item'", "'$item$item'", "'$item$item$item'", "'^$item$item'", "'$item$'"],
    "replacement": ["''", "'<%0>'", "'%1%1'", "'%2'", "'%%'", "{a = 1, hello = false}",
                    "string.upper", "function() end", "function() return {} end"],
    "format": "'%d' '%5.2f' '%s' '%q' '%x' '%-8s|' '%g' '%05d' '%.3s' '%e' '%y' '%d%d'".split(),
    "token": ["1", "-0.5e2", "null", "true", '"a"', r'"\u00e9\n"', r'"\ud83d\ude00"', r'"\ud83d"',
              "[$token, $token]", '{"k": $token}', "[]", "{}", "12345678901234567890", "", "tru",
              "[1,", '"a', "{1: 2}", "0x10", "1 2"],
    "json": ["[=[ $token ]=]"],
    "field": "b B h H i I l L i3 I2 i8 T f d x s c2 c0 > < !4 ! y i99".split(),
    "layout": ["'$field'", "'>$field$field'", "'$field$field$field'"],
    "packed": ["cmsgpack.pack($value)", "cmsgpack.pack($value, $value)",
               "cmsgpack.pack($value):sub(1, -2)", r"'\193'", r"'\220\0\1\1'", r"'\196\1a'", "'abc'"],
    "source": ["'return 1 + 1'", "'return ...'", "'x = 1'", "'return ('", "'error(\"stop\")'"],
    "command": ["'ping'", "'echo', $text", "'echo', $int", "'echo', 0.5", "'get', KEYS[1]", "'get'",
                "'set', KEYS[1], $text", "'incr', KEYS[1]", "'lpush', KEYS[1], 'a'", "'nosuch'",
                "'get', {}", "'multi'", "'subscribe', 'a'", "'eval', 'return 1', 0", "'select', 1",
                "'publish', 'a', 'b'", "'spublish', 'a', 'b'", "'pubsub', 'numpat'", "'hello'",
                "'config', 'get', 'port'", "'object', 'nosuch'",
                "'watch', 'a'", "'client', 'id'", "'command', 'getkeys', 'get', 'a'"],
    "global": "_G _VERSION assert bit cjson cmsgpack collectgarbage coroutine debug dofile gcinfo "
              "io load loadfile loadstring module package redis require struct xpcall".split(),
}

# Now and then, an argument from one of these pools is replaced by one of another type.
TYPED = {"int", "number", "text", "list", "pattern", "layout", "json", "packed"}


def _each(template, names):
    return [template.replace("@", name) for name in names.split()]


# Lua expressions, by library.
EXPRESSIONS = {
    "replies": ["$reply"],
    "redis": [
        *_each("redis.@($command)", "call pcall call pcall acl_check_cmd"),
        *_each("redis.@($text)", "error_reply status_reply sha1hex debug"),
        *_each("redis.@()", "call pcall error_reply status_reply sha1hex log setresp "
                            "replicate_commands breakpoint acl_check_cmd"),
        "redis.log($int, $text)", "redis.setresp($int), redis.call('get', 'none')",
        "redis.set_repl($int)", "pcall(redis.call, $command)", "#redis.call('time')",
        "redis.LOG_DEBUG, redis.LOG_VERBOSE, redis.LOG_NOTICE, redis.LOG_WARNING",
        "redis.REPL_NONE, redis.REPL_AOF, redis.REPL_SLAVE, redis.REPL_REPLICA, redis.REPL_ALL",
        "type(redis.REDIS_VERSION), type(redis.REDIS_VERSION_NUM)"],
    "base": [
        *_each("@($value)", "type tonumber assert"), "tostring($number)", "tonumber($text, $int)",
        "unpack($list)", "unpack($list, $int, $int)", "select($int, 1, 2, 3)", "next($list)",
        "rawget($list, $int)", "rawset($list, $int, $value)", "rawequal($value, $value)",
        "error('stop', $int)", "error({err = 'MY stop'})", "pcall(error, $text)",
        "xpcall(function() error('stop') end, string.upper)", "assert(loadstring($source))(1)",
        "setmetatable({}, {__index = $list})[1]", "getmetatable($list)", "type($global)",
        "$number + $text", "$text .. $number", "$number % 7", "#$list",
        *_each("collect(@($list))", "pairs ipairs"), "type(collectgarbage('count'))",
        "coroutine.wrap(function(a) coroutine.yield(a, redis.pcall($command)) end)($value)",
        "coroutine.resume(coroutine.create(function() error('stop') end))"],
    "read-only": [
        *_each("(function() @ = 1 end)()", "x redis redis.call string.x cjson.encode _G.y"),
        *_each("rawset(@, 'x', 1)", "_G redis math"), *_each("setmetatable(@, {})", "_G bit")],
    "string": [
        *_each("string.@($text)", "len lower upper reverse"),
        *_each("string.@($text, $int, $int)", "sub byte"), "string.rep($text, $int)",
        "string.char($int, $int)", "string.format($format, $number)", "('%q'):format($text)"],
    "patterns": [
        *_each("string.@($text, $pattern)", "find match"),
        *_each("string.@($text, $pattern, $int)", "find match"),
        "string.find($text, $text, $int, true)", "collect(string.gmatch($text, $pattern))",
        "string.gsub($text, $pattern, $replacement)",
        "string.gsub($text, $pattern, $replacement, $int)"],
    "table": [
        *_each("table.@($list)", "concat getn maxn remove"),
        *_each("table.@($list, function(k, v) return v end)", "foreach foreachi"),
        "table.concat($list, $text, $int, $int)",
        *(f"(function(t) return t, table.{call} end)($list)" for call in (
            "insert(t, $value)", "insert(t, $int, 1)", "remove(t, $int)", "sort(t)",
            "sort(t, function(a, b) return a > b end)"))],
    "math": [
        *_each("tostring(math.@($number))", "abs acos asin atan ceil cos cosh deg exp floor frexp "
                                            "log log10 modf rad sin sinh sqrt tan tanh"),
        *_each("tostring(math.@($number, $int))", "atan2 fmod mod ldexp max min pow"),
        "math.pi, tostring(math.huge)", "math.random() < 1", "type(math.random($int, $int))",
        "math.randomseed($int), math.random(1000), math.random(1000)"],
    "bit": [
        *_each("bit.@($number)", "tobit bnot bswap tohex"),
        *_each("bit.@($number, $number, $number)", "band bor bxor"),
        *_each("bit.@($number, $int)", "lshift rshift arshift rol ror tohex")],
    "cjson": [
        *["cjson.encode($value)", "cjson.decode($json)", "cjson.encode(cjson.decode($json))"] * 5,
        *_each("cjson.encode(@)", "1/0 type {[true]=1}"),
        *_each("cjson.@()", "encode decode encode_max_depth decode_max_depth encode_sparse_array "
                            "encode_number_precision encode_invalid_numbers decode_invalid_numbers "
                            "encode_keep_buffer")],
    "cmsgpack": [
        "$packed", "cmsgpack.pack()", "cmsgpack.unpack($packed)",
        "cmsgpack.unpack_one($packed, $int)", "cmsgpack.unpack_limit($packed, $int, $int)"],
    "struct": [
        "struct.size($layout)", "struct.pack($layout, $number, $number, $number)",
        "struct.pack($layout, $text, $int)", "struct.unpack($layout, $text)",
        "struct.unpack($layout, $text, $int)"],
}

# A reply drops fractions, named fields and everything after a nil. show() keeps them, as text.
SHOW = ("local function show(v) local t = type(v) "
        "if t == 'number' then return ('%.17g'):format(v) end "
        "if t == 'function' or t == 'userdata' then return t end "
        "if t ~= 'table' then return t .. ':' .. tostring(v) end "
        "local all = {} for k, e in pairs(v) do all[#all + 1] = show(k) .. '=' .. show(e) end "
        "table.sort(all) return '{' .. table.concat(all, ' ') .. '}' end\n")
COLLECT = ("local function collect(...) local all = {} "
           "for a, b in ... do all[#all + 1] = {a, b} end return all end\n")
FRAMES = ["return @", "return {@}", "redis.setresp(3)\nreturn @", SHOW + "return show{@}",
          SHOW + "return show{pcall(function() return @ end)}"]


def _expand(g, template):
    def draw(match):
        pool = "wrong" if match[1] in TYPED and g.chance(0.04) else match[1]
        return _expand(g, g.pick(POOLS[pool]))
    return re.sub(r"\$([a-z]+)", draw, template)


def request(g):
    """An EVAL of one random expression."""
    expression = _expand(g, g.pick(g.pick(list(EXPRESSIONS.values()))))
    text = (COLLECT if "collect(" in expression else "") + g.pick(FRAMES).replace("@", expression)
    return (b"EVAL", text.encode(), b"1", g.key(), g.value())
