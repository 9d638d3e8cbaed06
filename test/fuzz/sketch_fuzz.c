/* Any commands on sketches: a copy that is saved and loaded between them answers alike, and no read
 * changes anything.
 *
 * Input: a byte that chooses a command, and one for each of its arguments. At the end the sketches
 * are saved, damaged and loaded; what loads gets the same commands again.
 */
#include "fuzz/fuzz.h"

#include <string.h>

#include "core/assert.h"
#include "support/exec_reload.h"

#define INPUT_MAX 400

const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES("\x00\x10\x01\x02\x02"
             "\x01qrst\x01qqqq\x01qqqq\x02q\x03\x04\x01\x05\x09\x06\x01z"),
    GF_BYTES("\x07\x09\x02\x01\x08\x09\x02\x09q1r2\x09s9q9\x0a\x02\x01\x0bq"),
    GF_BYTES("\x0c\x03\x04\x02\x0dqrst\x0eq9r3\x0duvwx\x0fq\x10"),
    GF_BYTES("\x11\x02\x12qrstuvwx\x12zyx12345\x13\x03\x14\x15q\x16\x05\x17\x18"),
    {0},
};

/* '#' is a byte's value, or for a high one an odd number. */
static const char *const patterns[] = {
    "CF.RESERVE f # BUCKETSIZE # EXPANSION # MAXITERATIONS #",
    "CF.INSERT f CAPACITY 4 ITEMS # # # #",
    "CF.DEL f #",
    "CF.COMPACT f",
    "CF.COUNT f #",
    "CF.SCANDUMP f #",
    "CF.LOADCHUNK f # #",
    "CMS.INITBYDIM c # # CELL_SIZE #",
    "CMS.INITBYPROB c 0.0# 0.#",
    "CMS.INCRBY c # # # #",
    "CMS.MERGE c 2 c c WEIGHTS # #",
    "CMS.QUERY c #",
    "TOPK.RESERVE t # # # 0.9",
    "TOPK.ADD t # # # #",
    "TOPK.INCRBY t # # # #",
    "TOPK.COUNT t #",
    "TOPK.LIST t WITHCOUNT",
    "TDIGEST.CREATE d COMPRESSION #",
    "TDIGEST.ADD d # # # # # # # #",
    "TDIGEST.MERGE d 2 d d COMPRESSION #",
    "TDIGEST.QUANTILE d 0 0.01 0.5 0.99 1",
    "TDIGEST.CDF d #",
    "TDIGEST.BYREVRANK d #",
    "TDIGEST.TRIMMED_MEAN d 0.1 0.7",
    "TDIGEST.RANK d 0 1 100 1e308",
    "CF.RESERVE f # # #",
    "CF.INSERTNX f # # # #",
    "CMS.MERGE c # c # #",
    "TDIGEST.MERGE d # d # #",
    "DEL f c t d",
};

static const char *const odd_words[] = {
    "\"\"",    "-1",      "-0",          "4294967296",          "nan",      "inf",
    "1.7e308", "5e-324",  "-1.7e308",    "EXPANSION",           "CAPACITY", "OVERRIDE",
    "ITEMS",   "WEIGHTS", "COMPRESSION", "9223372036854775807",
};

static struct exec_fixture reader, reloaded;

/* Returns how many bytes it has taken. */
static size_t line_make(char *line, const uint8_t *data, size_t size)
{
    size_t taken = 1;

    for (const char *at = patterns[data[0] % GF_COUNT(patterns)]; *at; at++) {
        uint8_t byte = *at == '#' && taken < size ? data[taken++] : 1;

        if (*at != '#')
            *line++ = *at;
        else if (byte >= 256 - GF_COUNT(odd_words))
            line = stpcpy(line, odd_words[byte % GF_COUNT(odd_words)]);
        else
            line += gf_u64_format(line, byte);
    }
    *line = '\0';
    return taken;
}

static void commands_run(const uint8_t *data, size_t size, bool compares)
{
    static const char *const reads[] = {"TDIGEST.QUANTILE d 0.5", "TOPK.QUERY t 1",
                                        "CMS.QUERY c 1"};
    char line[256];

    for (size_t at = 0; at < size;) {
        at += line_make(line, data + at, size - at);
        reloaded.seed = reader.seed;
        (void)exec_run(&reader, line);
        if (!compares)
            continue;
        GF_ASSERT(strcmp(exec_run(&reloaded, line), reader.answer.data) == 0);
        (void)exec_run(&reader, reads[at % GF_COUNT(reads)]);
        if (at % 8 == 0)
            (void)exec_reload(&reloaded);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0 || size > INPUT_MAX)
        return 0;
    exec_fixture_init(&reader);
    exec_fixture_init(&reloaded);
    reader.space.value_mib_max = reloaded.space.value_mib_max = 1;
    commands_run(data, size, true);
    exec_expect_same(&reader, &reloaded);

    exec_reload_mutated(&reader, 8, size << 8 | data[size - 1]);
    commands_run(data, size, false);
    exec_fixture_deinit(&reader);
    exec_fixture_deinit(&reloaded);
    return 0;
}
