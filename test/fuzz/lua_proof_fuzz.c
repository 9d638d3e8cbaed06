/* Any text goes through the key proof. If it is proven, it is run, and may use only its one key.
 *
 * Few changed texts compile. So the hash of each input also makes scripts from a grammar.
 */
#include "fuzz/fuzz.h"

#include "core/hash.h"
#include "core/random.h"
#include "core/error.h"
#include "modules/builtin/builtin.h"
#include "modules/lua/proof.h"
#include "support/fake_host.h"

#define SCRIPTS_COUNT 30
#define DEPTH_MAX 4
#define LEAVES_COUNT 5 /* the first rules of each list, which do not recurse */
#define KEYS_MAX 16u

const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES("#!lua\nfor i, k in ipairs(KEYS) do redis.call('mset', k, 'x', k, 1e+3) end\n"),
    GF_BYTES("local k = KEYS[1] --[=[ ]] k = 1 ]=] -- k = 2\nredis.call('set', k, '\\'', [[x]])\n"),
    GF_BYTES("#!lua name=a\nredis.register_function('f', function(k) redis.call('del', k[1]) end)"),
    {0},
};

/* `$` stands for a statement, `@` for an expression, and `?` for a variable. */
static const char *const statements[] = {
    "c('get', k)",
    "c('get', ?[1])",
    "c('del', unpack(?))",
    "? = ?",
    "?[1] = 'x'",
    "$; $",
    "? = @",
    "?, ? = @, @",
    "local ? = @",
    "local ?, ? = @",
    "c('mset', k, @)",
    "?('get', @)",
    "do $ end",
    "for ?, ? in @ do $ end",
    "for ?, ? in pairs(@) do $ end",
    "repeat $ until @",
    "pcall(@, @)",
    "if @ then $ else $ end",
    "local function f(?, ...) $ end f(@)",
    "rawset(@, 1, 'x')",
};
static const char *const expressions[] = {
    "?",           "KEYS",
    "ARGV",        "?[1]",
    "'x'",         "(@)",
    "{@}",         "@ or @",
    "#@",          "unpack(@)",
    "ipairs(@)",   "redis.call",
    "nil",         "function(?) $ return @ end",
    "c('get', @)",
};

struct checker {
    struct fake_host fake;
    struct gf_registry *registry;
    struct gf_lua *lua;
};

static void expand(struct gf_buf *text, const char *rule, uint32_t depth, uint64_t *seed)
{
    for (; *rule; rule++) {
        uint64_t pick = gf_random_next(seed) % (depth < DEPTH_MAX ? UINT32_MAX : LEAVES_COUNT);

        if (*rule == '$')
            expand(text, statements[pick % GF_COUNT(statements)], depth + 1, seed);
        else if (*rule == '@')
            expand(text, expressions[pick % GF_COUNT(expressions)], depth + 1, seed);
        else
            gf_buf_add(
                text, (struct gf_bytes){.data = *rule == '?' ? &"ktv"[pick % 3] : rule, .size = 1});
    }
}

static struct gf_bytes call_check(struct gf_lua_host *host, const struct gf_bytes *words,
                                  uint32_t count, uint8_t resp)
{
    const struct gf_registry *registry = gf_container(host, struct checker, fake.host)->registry;
    const struct gf_command *container;
    const struct gf_command *command = gf_registry_find_words(registry, words, count, &container);
    uint32_t indexes[KEYS_MAX];
    uint32_t keys_count = 0;

    (void)resp;
    GF_ASSERT(command && !(command->flags & (GF_ALL_KEYS | GF_CURSOR)));
    if (gf_command_arity_ok(command, count))
        keys_count = gf_command_keys(command, words, count, indexes, KEYS_MAX);
    for (uint32_t i = 0; i < keys_count && i < KEYS_MAX; i++)
        GF_ASSERT(gf_bytes_equal(words[indexes[i]], GF_BYTES("k")));
    return GF_BYTES(":1\r\n");
}

static void text_try(struct checker *checker, struct gf_bytes text)
{
    if (gf_lua_prove_keys(checker->registry, text, false))
        fake_host_eval(&checker->fake, checker->lua, text);
    if (gf_lua_prove_keys(checker->registry, text, true))
        fake_host_fcall(&checker->fake, checker->lua, text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct checker checker = {.lua = gf_lua_create()};
    uint64_t seed = gf_hash64(data, size, 0);
    char why[256];

    GF_ASSERT(gf_registry_create(NULL, 0, &checker.registry, why, sizeof(why)) == GF_OK);
    gf_lua_set_limit(checker.lua, 1u << 20);
    fake_host_init(&checker.fake);
    checker.fake.host.call = call_check;
    checker.fake.pauses_max = 5;
    text_try(&checker, (struct gf_bytes){.data = (const char *)data, .size = size});
    for (int i = 0; i < SCRIPTS_COUNT; i++) {
        struct gf_buf text = {0};

        expand(&text,
               "local v local c, t, k = redis.pcall, KEYS, KEYS[1] for i = 1, 2 do $; $; $ end", 0,
               &seed);
        text_try(&checker, (struct gf_bytes){.data = text.data, .size = text.size});
        gf_buf_deinit(&text);
    }
    fake_host_deinit(&checker.fake);
    gf_registry_destroy(checker.registry);
    gf_lua_destroy(checker.lua);
    return 0;
}
