/* A call that fails, as for lack of memory, costs a rule neither its life nor a bucket. */
#include <criterion/criterion.h>

#include "core/text.h"
#include "modules/calls.h"
#include "support/exec_fixture.h"

static struct exec_fixture fixture;
static struct gf_bytes failing[2]; /* the key and the next word of the calls that fail */
static struct gf_bytes failure;

static struct gf_bytes calls_call(struct gf_calls *calls, const struct gf_bytes *words,
                                  uint32_t count)
{
    struct gf_bytes reply;

    (void)calls;
    if (gf_bytes_equal(words[1], failing[0]) &&
        (failing[1].size == 0 || gf_bytes_equal(words[2], failing[1])))
        return failure;
    reply.data = exec_run_words(&fixture, words, count, &reply.size);
    return reply;
}

static void calls_run_plain(struct gf_calls *calls)
{
    gf_reply_raw(calls->exec.reply,
                 calls_call(calls, calls->exec.args->words, calls->exec.args->count), 1);
}

static void source_add(const char *time)
{
    const struct gf_bytes words[] = {GF_BYTES("TS.ADD"), GF_BYTES("a"), gf_bytes_of(time),
                                     GF_BYTES("1")};
    const struct gf_command *row = gf_registry_find(fixture.registry, words[0]);
    struct gf_calls calls = {.call = calls_call, .run_plain = calls_run_plain};
    struct gf_chain chain = {0};
    struct gf_reply reply;
    struct gf_args args;

    gf_args_init(&args, words, GF_COUNT(words));
    gf_reply_init(&reply, &chain, 2);
    calls.exec = (struct gf_exec){.args = &args, .reply = &reply, .command = row};
    row->run(&calls.exec);
    gf_reply_end(&reply);
    gf_chain_clear(&chain);
}

static void check_bucket_arrives(struct gf_bytes word, struct gf_bytes reply)
{
    exec_fixture_init(&fixture);
    (void)exec_run(&fixture, "TS.CREATE a");
    (void)exec_run(&fixture, "TS.CREATE b");
    EXEC_EXPECT(&fixture, "TS._EDIT a LINK b sum 10", "+OK\r\n");
    EXEC_EXPECT(&fixture, "TS._EDIT b LINK a", "+OK\r\n");
    source_add("1");
    failing[0] = GF_BYTES("b");
    failing[1] = word;
    failure = reply;
    source_add("11");
    failing[0] = GF_BYTES("");
    source_add("12");
    EXEC_EXPECT(&fixture, "TS.RANGE b - +", "*1\r\n*2\r\n:0\r\n+1\r\n");
    exec_fixture_deinit(&fixture);
}

Test(series_rules, a_bucket_that_its_target_refuses_stays_due)
{
    check_bucket_arrives(GF_BYTES("PUT"), GF_BYTES("-OOM\r\n"));
}

Test(series_rules, a_target_that_gives_no_answer_is_not_gone)
{
    check_bucket_arrives(GF_BYTES(""), GF_BYTES("*1\r\n-OOM\r\n"));
}
