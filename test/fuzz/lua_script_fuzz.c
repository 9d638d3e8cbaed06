/* Any text as a script and as a library. It gets one whole reply or a refusal, the next script
 * works, and the interpreter gives all memory back.
 *
 * Few changed texts compile, so each input also runs one of the good ones. The hash of the input
 * chooses where memory runs out and where the run is aborted.
 */
#include "fuzz/fuzz.h"

#include "core/hash.h"
#include "core/random.h"
#include "support/fake_host.h"

#define LIMIT_SIZE_MAX (256u << 10)
#define PAUSES_MAX 60

const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES("#!lua flags=no-writes,allow-oom\nreturn redis.call('get', KEYS[1], 1.5, ARGV[2])\n"),
    GF_BYTES("redis.setresp(3) return {{ok='a\\n'}, {err='b'}, {double=1}, {big_number='2'}, true, "
             "{map={a={set={1}}}}, {verbatim_string={format='t', string='x'}}}\n"),
    GF_BYTES("local t = {('x'):rep(300)} t[2] = {map=t} t[3] = t return t\n"),
    GF_BYTES("local function f(s) xpcall(function() f(s .. s) end, f) end f('ab')\n"),
    GF_BYTES("local function f(...) return {coroutine.wrap(f)(1, 2, 3, ...)} end return f()\n"),
    GF_BYTES("for i = 1, 999 do KEYS[i] = coroutine.create(function() coroutine.yield() end) "
             "coroutine.resume(KEYS[i]) coroutine.resume(KEYS[i], unpack({}, 1, i * 9)) end\n"),
    GF_BYTES(
        "for i = 1, 999 do ARGV[i] = loadstring('return function() return [[' .. i .. ']] end') "
        "collectgarbage('step') end load(os.clock)\n"),
    GF_BYTES("local t = {} for i = 1, 99 do t = {t, cjson.encode(t), cmsgpack.pack(t)} end\n"),
    GF_BYTES("for i = 1, 999 do ARGV[i] = i KEYS[i] = redis.pcall(unpack(ARGV)) end\n"),
    GF_BYTES("redis.log(1, redis.sha1hex(math.random(9))) error(redis.error_reply('-A b\\r'))\n"),
    GF_BYTES("#!lua name=a\nfor i = 1, 999 do redis.register_function{function_name='f' .. i, "
             "description=('x'):rep(i), flags={'no-writes'}, callback=function() end} end\n"),
    GF_BYTES("#!lua name=b\nredis.register_function('f', function(k, a) return {k, a, _G} end)\n"),
    {0},
};

/* Counts elements instead of descending, because a result can be nested very deeply. */
static void reply_check(const char *next, const char *end)
{
    for (int64_t owed = 1; owed > 0; owed--) {
        const char *line_end = memchr(next, '\r', (size_t)(end - next));
        char type = *next++;
        int64_t count = -1;

        GF_ASSERT(line_end && memchr(next, '\n', (size_t)(end - next)) == line_end + 1);
        if (!strchr("+-:_#,(", type)) {
            struct gf_bytes number = {.data = next, .size = (size_t)(line_end - next)};

            GF_ASSERT(strchr("$=*~%", type) && gf_bytes_parse_i64(number, &count));
        }
        next = line_end + 2;
        if (count >= 0 && strchr("$=", type))
            next += count + 2;
        else if (count >= 0)
            owed += type == '%' ? 2 * count : count;
        GF_ASSERT(next <= end);
    }
    GF_ASSERT(next == end);
}

static void output_check(const struct gf_buf *output)
{
    if (strncmp(output->data, "ERR ", 4) == 0)
        GF_ASSERT(strcspn(output->data, "\r\n") == output->size);
    else
        reply_check(output->data, output->data + output->size);
}

static void text_try(struct gf_lua *lua, struct gf_bytes text, uint64_t *seed)
{
    struct fake_host fake;

    fake_host_init(&fake);
    fake.allows_raw = false;
    fake.resp = 2 + gf_random_next(seed) % 2;
    fake.pauses_max = gf_random_next(seed) % PAUSES_MAX;
    gf_lua_set_limit(lua, gf_random_next(seed) % LIMIT_SIZE_MAX);
    fake_host_eval(&fake, lua, text);
    output_check(&fake.output);
    fake_host_fcall(&fake, lua, text);
    output_check(&fake.output);

    fake.pauses_max = UINT32_MAX;
    fake_host_eval(&fake, lua, GF_BYTES("return redis.call(KEYS[1]:upper())[1]"));
    GF_ASSERT(strcmp(fake.output.data, "$1\r\nK\r\n") == 0);
    fake_host_deinit(&fake);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gf_lua *lua = gf_lua_create();
    uint64_t seed = gf_hash64(data, size, 0);

    text_try(lua, (struct gf_bytes){.data = (const char *)data, .size = size}, &seed);
    text_try(lua, fuzz_seeds[seed % (GF_COUNT(fuzz_seeds) - 1)], &seed);
    gf_lua_destroy(lua); /* asserts that no memory is left */
    return 0;
}
