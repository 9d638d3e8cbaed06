/* Any bytes, as JSON and as a string. Whatever the writer makes of them is read back unchanged. */
#include "fuzz/fuzz.h"
#include "support/json_copy.h"

const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES("[[\"SET\", \"k\", -1.50e+3], [true, false, null, 0]]"),
    GF_BYTES("{\"a\": {\"b\": [{}, [[[]]]]}, \"\": \"c\"}"),
    GF_BYTES("\"\\u0000\\n\\\\\\ud83d\\udc1f \xc3\xa9 \xe2\x82\xac \xf0\x9f\x90\x9f\""),
    {0},
};

static void check_stable(struct gf_bytes written)
{
    struct gf_buf again = {0};

    GF_ASSERT(json_copy(written, &again));
    GF_ASSERT(gf_bytes_equal(gf_buf_bytes(&again), written));
    gf_buf_deinit(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gf_bytes input = {.data = (const char *)data, .size = size};
    struct gf_buf out = {0};
    struct gf_json_writer json = {.out = &out};

    if (json_copy(input, &out))
        check_stable(gf_buf_bytes(&out));
    out.size = 0;
    gf_json_write_begin(&json, '[');
    gf_json_write_string(&json, input);
    gf_json_write_base64(&json, input);
    gf_json_write_end(&json, ']');
    check_stable(gf_buf_bytes(&out));
    gf_buf_deinit(&out);
    return 0;
}
