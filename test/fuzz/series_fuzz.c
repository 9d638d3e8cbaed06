/* Any TS commands leave series that survive a reload, and damaged series load safely or not at all.
 *
 * Input: lines of words. Commands that call get their calls run on the same fixture. The input's
 * bytes also go to the codec: as packed samples, and as samples to be packed.
 */
#include "fuzz/fuzz.h"

#include "modules/series/codec.h"
#include "modules/series/type.h"
#include "modules/series/wire.h"
#include "support/exec_reload.h"

#define INPUT_MAX 1200
#define WORDS_MAX 40
#define FILL_COUNT 600

const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES("TS.CREATE b RETENTION 900 CHUNK_SIZE 64 DUPLICATE_POLICY sum LABELS x 1 y 2\n"
             "TS.CREATERULE a b AGGREGATION twa 50 7\nTS.MADD a 1900 1.5 a 1999 nan a 7 -3e9\n"
             "TS.INCRBY a 2 TIMESTAMP 2100\nTS.DEL a 100 1950\nTS.GET b LATEST\nTS.INFO b DEBUG\n"
             "TS.DELETERULE a b"),
    GF_BYTES(
        "TS.RANGE a - 900 FILTER_BY_VALUE 1 9 COUNT 9 ALIGN + AGGREGATION last,twa 7 EMPTY\n"
        "TS.REVRANGE a 3 + FILTER_BY_TS 3 9 600 AGGREGATION std.s 99 BUCKETTIMESTAMP ~\n"
        "TS.NRANGE 2 a a - + LATEST AGGREGATION min,avg sum 500\nTS.READ a $ BLOCK 1 2 MAX_COUNT "
        "3\n"
        "TS.ALTER a RETENTION 100 IGNORE 5 0.5\nTS.ADD a 9223372036854775807 1 ON_DUPLICATE max"),
    GF_BYTES(
        "TS.ADD b 3 4 ENCODING UNCOMPRESSED LABELS x 2 y 1\nTS.QUERYINDEX x=(1,2) y!= z=\n"
        "TS.MREVRANGE - + WITHLABELS AGGREGATION max 9 FILTER x=(1,2) GROUPBY x REDUCE var.p\n"
        "TS.ALTER a LABELS x 2\nTS.MGET LATEST SELECTED_LABELS y FILTER x=2 y!=(3)\n"
        "TS.MRANGE 0 9 EXCLUDEEMPTY FILTER x=2\nTS.QUERYLABELS VALUES x FILTER y=1\nTS._FIND x=2\n"
        "TS._PEEK a R \1\177\5\1\1\1aaaaaaaa\1\16\7\1\1\1\1aaaaaaaazzzzzzzz\1\3 a T 5 a F 1\n"
        "TS._EDIT b LINK a\nTS._EDIT b PUT a \1\11\20\2\1\1\1\1\1\1\1aaaaaaaa"),
    {0},
};

static struct exec_fixture fixture;

static struct gf_bytes calls_call(struct gf_calls *calls, const struct gf_bytes *words,
                                  uint32_t count)
{
    struct gf_bytes reply;

    (void)calls;
    reply.data = exec_run_words(&fixture, words, count, &reply.size);
    return reply;
}

static void calls_run_plain(struct gf_calls *calls)
{
    gf_reply_raw(calls->exec.reply,
                 calls_call(calls, calls->exec.args->words, calls->exec.args->count), 1);
}

static bool calls_may_read(struct gf_calls *calls, struct gf_bytes key)
{
    (void)calls;
    return key.size < 3;
}

static void words_run(const struct gf_bytes *words, uint32_t count, uint8_t resp)
{
    const struct gf_command *row = gf_registry_find(fixture.registry, words[0]);
    struct gf_calls calls = {
        .call = calls_call, .run_plain = calls_run_plain, .may_read = calls_may_read};
    struct gf_chain chain = {0};
    struct gf_reply reply;
    struct gf_args args;

    if (!row || strcmp(row->group, "timeseries") != 0 || !gf_command_arity_ok(row, count))
        return;
    gf_args_init(&args, words, count);
    gf_reply_init(&reply, &chain, resp);
    calls.exec = (struct gf_exec){.args = &args, .reply = &reply, .command = row};
    if (gf_command_may_call(row, words, count))
        row->run(&calls.exec);
    else
        calls_run_plain(&calls);
    gf_reply_end(&reply);
    gf_chain_clear(&chain);
}

static void lines_run(struct gf_bytes rest, uint8_t resp)
{
    while (rest.size > 0) {
        struct gf_bytes line = gf_text_cut(&rest, '\n'), words[WORDS_MAX];
        uint32_t count = 0;

        while (line.size > 0 && count < WORDS_MAX)
            words[count++] = gf_text_cut(&line, ' ');
        if (count > 0)
            words_run(words, count, resp);
    }
}

static void codec_try(struct gf_bytes input)
{
    struct gf_sample samples[GF_BLOCK_SAMPLES], unpacked[GF_BLOCK_SAMPLES];
    uint32_t count = (uint32_t)(input.size / sizeof(double));
    char room[GF_CODEC_ROOM];

    (void)gf_codec_unpack(input, 1 + (uint8_t)input.data[0], unpacked);
    for (uint32_t i = 0; i < count; i++) {
        samples[i].time_ms = (int64_t)i << 50 | (uint8_t)input.data[i];
        memcpy(&samples[i].value, input.data + i * sizeof(double), sizeof(double));
    }
    GF_ASSERT(count == 0 ||
              (gf_codec_unpack(gf_codec_pack(samples, count, false, room), count, unpacked) &&
               memcmp(samples, unpacked, count * sizeof(*samples)) == 0));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gf_bytes input = {(const char *)data, size};

    if (size == 0 || size > INPUT_MAX)
        return 0;
    codec_try(input);
    exec_fixture_init(&fixture);
    (void)exec_run(&fixture, "TS.CREATE a LABELS x 1");
    for (int64_t i = 0; i < FILL_COUNT; i++)
        gf_series_put(gf_series_of(exec_find(&fixture, "a")),
                      (struct gf_sample){3 * i, (double)data[(size_t)i % size] / 10});
    lines_run(input, 2);
    (void)exec_reload(&fixture);
    exec_reload_mutated(&fixture, 2, size << 8 | data[size - 1]);
    lines_run(input, 3);
    exec_fixture_deinit(&fixture);
    return 0;
}
