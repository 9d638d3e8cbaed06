/* The texts of the scripts, and the keys that they declare. */
#include "sim/script.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "core/assert.h"

#define TEXT_MAX 512
#define SPINS 3000 /* enough instructions for the interpreter's count hook to run */

/* In an unproven script, A holds the words, and c() is redis.call followed by a loop. */
#define PRELUDE                                                                                    \
    "local A=ARGV local function c(...) local r=redis.call(...) for i=1,%d do end "                \
    "return r end "
#define PROVEN_PRELUDE "local c=redis.call local function spin() for i=1,%d do end end "
#define AS_IT_IS "return c(unpack(A))"
#define EACH_MEMBER "local n=0 for i=3,#A do n=n+c(A[1],A[2],A[i]) end return n"
#define EACH_COMMAND "local r={} for i=1,#A,3 do r[#r+1]=c(unpack(A,i,i+2)) end return r"

enum variant { DECLARES_ALL, DECLARES_NONE, DECLARES_FIRST, PROVEN };

static const struct substitute {
    const char *name;
    const char *body;
    const char *proven; /* the same in a form that needs no token; or NULL */
} substitutes[] = {
    {.name = "INCR",
     .body = "local n=(c('get',A[2]) or 0)+1 c('set',A[2],n) return n",
     .proven = "local n=(c('get',KEYS[1]) or 0)+1 spin() c('set',KEYS[1],n) return n"},
    {.name = "MSET",
     .body = "for i=2,#A,2 do c('set',A[i],A[i+1]) end return {ok='OK'}",
     .proven = "for i,k in ipairs(KEYS) do c('set',k,ARGV[2*i+1]) spin() end return {ok='OK'}"},
    {.name = "MGET", .body = "local r={} for i=2,#A do r[i-1]=c('get',A[i]) end return r"},
    {.name = "EXISTS", .body = "local n=0 for i=2,#A do n=n+c('exists',A[i]) end return n"},
    {.name = "MSETNX",
     .body = "local n=0 for i=2,#A,2 do n=n+c('exists',A[i]) end if n>0 then return 0 end "
             "for i=2,#A,2 do c('set',A[i],A[i+1]) end return 1"},
    {.name = "RENAME",
     .body = "local v=c('getdel',A[2]) if v then return c('set',A[3],v) end "
             "c('exists',A[3]) return {err='ERR no such key'}"},
    {.name = "SADD", .body = EACH_MEMBER},
    {.name = "SREM", .body = EACH_MEMBER},
    {.name = "GET", .body = AS_IT_IS},
    {.name = "INCRBY", .body = AS_IT_IS},
    {.name = "ZADD", .body = AS_IT_IS},
    {.name = "COPY", .body = AS_IT_IS},
    {.name = "SORT", .body = AS_IT_IS},
    {.name = "SUNION", .body = AS_IT_IS},
    {.name = "SUNIONSTORE", .body = AS_IT_IS},
    {.name = "KEYS", .body = AS_IT_IS},
    {.name = "DBSIZE", .body = AS_IT_IS},
    {.name = "RANDOMKEY", .body = AS_IT_IS},
};

/* Shared keys look like "account:3". */
static bool is_key(struct gf_bytes word)
{
    return word.size > 0 && islower((unsigned char)word.data[0]) &&
           memchr(word.data, ':', word.size);
}

/* `variant` goes into a comment, so the server takes each variant for another script. */
static void text_add(struct sim_world *world, struct sim_command *script, const char *body,
                     enum variant variant)
{
    char text[TEXT_MAX];
    int spins = sim_one_in(world, 4) ? SPINS : 0;
    int size = snprintf(text, sizeof(text),
                        variant == PROVEN ? PROVEN_PRELUDE "%s --%d" : PRELUDE "%s --%d", spins,
                        body, (int)variant);

    GF_ASSERT(size < TEXT_MAX);
    sim_command_add(script, gf_bytes_of(text));
}

static void replace(struct sim_world *world, struct sim_command *command, const char *body,
                    const char *proven)
{
    struct sim_command script = {0};
    struct gf_bytes keys[SIM_WORDS_MAX];
    uint32_t count = 0;
    enum variant variant = DECLARES_ALL;

    for (uint32_t i = 0; i < command->count; i++) {
        if (is_key(sim_command_word(command, i)))
            keys[count++] = sim_command_word(command, i);
    }
    if (sim_one_in(world, 4)) {
        variant = DECLARES_NONE;
        count = 0;
    } else if (count > 1 && sim_one_in(world, 2)) {
        variant = DECLARES_FIRST;
        count = 1;
    } else if (proven && count == command->count / 2) {
        variant = PROVEN;
        body = proven;
    }
    sim_command_print(&script, "EVAL");
    text_add(world, &script, body, variant);
    sim_command_print(&script, "%u", count);
    for (uint32_t i = 0; i < count; i++)
        sim_command_add(&script, keys[i]);
    for (uint32_t i = 0; i < command->count; i++)
        sim_command_add(&script, sim_command_word(command, i));
    sim_command_deinit(command);
    *command = script;
}

void sim_script_substitute(struct sim_world *world, struct sim_command *command)
{
    if (!world->kind.scripts || sim_one_in(world, 2))
        return;
    for (size_t i = 0; i < GF_COUNT(substitutes); i++) {
        if (gf_bytes_equal(sim_command_word(command, 0), gf_bytes_of(substitutes[i].name))) {
            replace(world, command, substitutes[i].body, substitutes[i].proven);
            return;
        }
    }
}

void sim_script_join(struct sim_world *world, struct sim_command *commands)
{
    GF_ASSERT(commands->count % 3 == 0);
    replace(world, commands, EACH_COMMAND, NULL);
}
