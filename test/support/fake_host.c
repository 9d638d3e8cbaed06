/* A host for Lua runs that needs no server. */
#include "support/fake_host.h"

static struct fake_host *fake_of(struct gf_lua_host *host)
{
    return gf_container(host, struct fake_host, host);
}

static void chain_move(struct gf_chain *chain, struct gf_buf *to)
{
    to->size = 0;
    gf_chain_seal(chain);
    for (const struct gf_chunk *chunk = chain->first; chunk; chunk = chunk->next)
        gf_buf_add(to, (struct gf_bytes){.data = chunk->data, .size = chunk->used});
    gf_chain_clear(chain);
}

static void fake_pause(struct gf_pace *pace)
{
    struct fake_host *fake = gf_container(pace, struct fake_host, host.pace);

    if (++fake->pauses_count >= fake->pauses_max)
        fake->host.abort = FAKE_HOST_ABORT;
    if (fake->fiber)
        gf_fiber_leave(fake->fiber);
    pace->left = 1000;
}

static struct gf_bytes fake_call(struct gf_lua_host *host, const struct gf_bytes *words,
                                 uint32_t count, uint8_t resp)
{
    struct fake_host *fake = fake_of(host);
    struct gf_chain chain = {0};
    struct gf_reply reply;

    GF_ASSERT(!host->abort);
    fake->call_resp = resp;
    if (fake->fiber)
        gf_fiber_leave(fake->fiber);
    gf_reply_init(&reply, &chain, resp);
    if (gf_bytes_is(words[0], "abort")) {
        host->abort = FAKE_HOST_ABORT;
    } else if (fake->allows_raw && gf_bytes_is(words[0], "raw")) {
        gf_reply_raw(&reply, words[1], 1);
    } else {
        gf_reply_array(&reply, count);
        for (uint32_t i = 0; i < count; i++)
            gf_reply_bulk(&reply, words[i]);
    }
    chain_move(&chain, &fake->answer);
    return (struct gf_bytes){.data = fake->answer.data, .size = fake->answer.size};
}

static void fake_release_reply(struct gf_lua_host *host)
{
    gf_buf_deinit(&fake_of(host)->answer);
}

static bool fake_knows(struct gf_lua_host *host, const struct gf_bytes *words, uint32_t count,
                       bool *ret_is_allowed)
{
    *ret_is_allowed = true;
    (void)host;
    return count > 0 && gf_bytes_is(words[0], "raw");
}

static void fake_log(struct gf_lua_host *host, int level, struct gf_bytes text)
{
    struct gf_buf *log = &fake_of(host)->log;

    log->size = 0;
    gf_buf_add(log, (struct gf_bytes){.data = &"0123"[level], .size = 1});
    gf_buf_add(log, text);
    gf_buf_add(log, GF_BYTES("\0"));
}

static uint64_t fake_clock_ns(struct gf_lua_host *host)
{
    (void)host;
    return 1500000000;
}

void fake_host_init(struct fake_host *fake)
{
    *fake = (struct fake_host){.resp = 2, .pauses_max = UINT32_MAX, .allows_raw = true};
    fake->host = (struct gf_lua_host){
        .pace.pause = fake_pause,
        .call = fake_call,
        .release_reply = fake_release_reply,
        .knows = fake_knows,
        .log = fake_log,
        .clock_ns = fake_clock_ns,
    };
}

void fake_host_deinit(struct fake_host *fake)
{
    gf_buf_deinit(&fake->answer);
    gf_buf_deinit(&fake->log);
    gf_buf_deinit(&fake->output);
}

static void fake_reset(struct fake_host *fake)
{
    fake->host.abort = NULL;
    fake->pauses_count = 0;
    fake->output.size = 0;
}

static const char *output_finish(struct fake_host *fake)
{
    gf_buf_add(&fake->output, GF_BYTES("\0"));
    fake->output.size--;
    return fake->output.data;
}

const char *fake_host_run(struct fake_host *fake, struct gf_lua_code *code, const char *key)
{
    const struct gf_bytes words[] = {gf_bytes_of(key), GF_BYTES("a"), GF_BYTES("b")};
    struct gf_chain chain = {0};
    struct gf_reply reply;

    fake_reset(fake);
    gf_reply_init(&reply, &chain, fake->resp);
    gf_lua_run(code, words, 1, GF_COUNT(words), &fake->host, &reply);
    gf_reply_end(&reply);
    fake->failure = reply.failed ? reply.failure : GF_MSG_NONE;
    chain_move(&chain, &fake->output);
    return output_finish(fake);
}

const char *fake_host_eval(struct fake_host *fake, struct gf_lua *lua, struct gf_bytes body)
{
    struct gf_lua_code *code;
    uint32_t flags;

    fake_reset(fake);
    code = gf_lua_compile(lua, body, &flags, &fake->output);
    if (code)
        fake_host_run(fake, code, "k");
    gf_lua_code_release(code);
    return output_finish(fake);
}

const char *fake_host_fcall(struct fake_host *fake, struct gf_lua *lua, struct gf_bytes body)
{
    struct gf_lua_library library = {0};

    fake_reset(fake);
    if (gf_lua_load_library(lua, body, &fake->host, &library, &fake->output))
        fake_host_run(fake, library.functions[0].code, "k");
    gf_lua_library_deinit(&library);
    return output_finish(fake);
}
