/* Any bytes as a filter, as attributes, and as damage to a saved vector set.
 *
 * Input: a filter, a line feed, and attributes. Its bytes also choose the set's shape, and where
 * the payloads are changed, in go-fish's format and in Redis's. What loads must bear every command.
 */
#include "fuzz/fuzz.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/hash.h"
#include "core/text.h"
#include "modules/keyspace/payload.h"
#include "protocol/rdb/format.h"
#include "support/exec_reload.h"

#define ELEMENTS 20u
#define KEY GF_BYTES("k")

const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES(
        ".n >= 2 and (.s in ['a', \"b\\\"\", -3.5e2] or not .t)\n{\"n\":2,\"s\":\"a\",\"t\":true}"),
    GF_BYTES(".s in .a || .s == .s && !(2 ** .x % 3 != null)\n"
             "{\"o\":{\"a\":[]},\"s\":\"\\u00e9\\n\",\"a\":[[1],\"\\t\",null,1e9],\"x\":-1}"),
    GF_BYTES("'b' in .a-b * 1 / 0 < - .c\n{\"a-b\":\"abc\",\"c\":false}"),
    {0},
};

static struct exec_fixture fixture; /* one for all inputs: it is slow to make */

static void fixture_end(void)
{
    exec_fixture_deinit(&fixture);
}

#define RUN(...)                                                                                   \
    exec_run_words(&fixture, (const struct gf_bytes[]){__VA_ARGS__},                               \
                   GF_COUNT(((const struct gf_bytes[]){__VA_ARGS__})), NULL)

static void element_add(uint32_t number, uint64_t choice, uint64_t *seed)
{
    char line[128];

    snprintf(line, sizeof(line), "VADD k %s VALUES 3 %d %d 1 e%u M 4 %s",
             choice % 2 ? "REDUCE 2" : "", (int8_t)gf_random_next(seed),
             (int8_t)gf_random_next(seed), number,
             (const char *[]){"Q8", "BIN", "NOQUANT"}[choice % 3]);
    (void)exec_run(&fixture, line);
}

static void set_use(uint64_t choice, uint64_t *seed)
{
    static const char *const reads[] = {"VSIM k ELE e1 COUNT 2 EF 2 WITHSCORES", "VEMB k e1",
                                        "VLINKS k e2 WITHSCORES", "VRANGE k - +", "VINFO k"};
    struct gf_buf payload = {0};
    char line[32];

    for (size_t i = 0; i < GF_COUNT(reads); i++)
        (void)exec_run(&fixture, reads[i]);
    for (uint32_t i = 0; i < ELEMENTS / 2; i++) {
        snprintf(line, sizeof(line), "VREM k e%u", (unsigned)(gf_random_next(seed) % ELEMENTS));
        (void)exec_run(&fixture, line);
        element_add(2 * i, choice, seed);
    }
    (void)exec_dump(&fixture, KEY, &payload);
    gf_buf_deinit(&payload);
    exec_reload(&fixture);
}

static void damage_try(bool is_rdb, uint64_t choice, uint64_t *seed)
{
    struct gf_buf payload = {0};

    if (!(is_rdb ? exec_dump : exec_payload)(&fixture, KEY, &payload))
        return;
    payload.size -= GF_PAYLOAD_FOOTER_SIZE;
    for (uint64_t left = 1 + gf_random_next(seed) % 2; left > 0; left--) {
        uint64_t random = gf_random_next(seed);
        size_t range = random % 4 == 0 && payload.size > 32 ? 32 : payload.size;

        payload.data[(random >> 16) % range] = (char)(random >> 8 & (random & 4 ? 0xff : 0x0f));
    }
    if (is_rdb)
        exec_rdb_seal(&payload, GF_RDB_VERSION_MODULE);
    else
        exec_payload_seal(&payload);
    if (*RUN(GF_BYTES("RESTORE"), KEY, GF_BYTES("0"), gf_buf_bytes(&payload),
             GF_BYTES("REPLACE")) == '+')
        set_use(choice, seed);
    gf_buf_deinit(&payload);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gf_bytes attributes = {(const char *)data, size};
    struct gf_bytes filter = gf_text_cut(&attributes, '\n');
    uint64_t seed = gf_hash64(data, size, 0);
    uint64_t choice = gf_random_next(&seed);
    bool damages = gf_random_next(&seed) % 4 == 0;

    if (!fixture.registry) {
        exec_fixture_init(&fixture);
        atexit(fixture_end);
    }
    for (uint32_t i = 0; i < (damages ? ELEMENTS : 1); i++)
        element_add(i, choice, &seed);
    GF_ASSERT(*RUN(GF_BYTES("VSETATTR"), KEY, GF_BYTES("e0"), attributes) == ':');
    (void)RUN(GF_BYTES("VSIM"), KEY, GF_BYTES("ELE"), GF_BYTES("e0"), GF_BYTES("FILTER"), filter);
    if (damages) {
        damage_try(false, choice, &seed);
        damage_try(true, choice, &seed);
    }
    (void)exec_run(&fixture, "DEL k");
    return 0;
}
