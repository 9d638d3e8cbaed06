/* Texts become blocks, and come back: their numbers, their sizes, and the end of a budget. */
#include "modules/document/parse.h"

#include <criterion/criterion.h>

#include "core/text.h"
#include "modules/document/check.h"
#include "modules/document/compare.h"
#include "modules/document/floats.h"
#include "modules/document/merge.h"
#include "modules/document/number.h"
#include "modules/document/print.h"

static struct gf_budget budget;
static struct gf_doc_output block = {.budget = &budget};
static struct gf_doc_output text = {.budget = &budget};

static void reset(void)
{
    gf_doc_output_deinit(&block);
    gf_doc_output_deinit(&text);
    budget = gf_budget_unlimited(NULL);
}

TestSuite(document, .init = reset, .fini = reset, .timeout = 60);

/* Returns the printed text, or the mistake. */
static const char *reprint(const char *json, enum gf_doc_floats floats)
{
    struct gf_doc_parsing parsing = {.floats = floats};

    reset();
    if (!gf_doc_parse(&block, gf_bytes_of(json), &parsing))
        return parsing.mistake;
    cr_assert(gf_doc_check(gf_doc_output_bytes(&block), &budget));
    gf_doc_print(&text, gf_doc_at(block.buf.data));
    gf_doc_output_append(&text, GF_BYTES("\0"));
    return text.buf.data;
}

Test(document, texts_come_back_in_their_shortest_form)
{
    static const char *const pairs[][2] = {
        {"[1, 1.0, 1e0, -0, 0.00, 100.50]", "[1,1.0,1.0,-0.0,0.0,100.5]"},
        {"[18446744073709551615,-9223372036854775808]", NULL},
        {"[18446744073709551616,-9223372036854775809]",
         "[1.8446744073709552e19,-9.223372036854776e18]"},
        {"[1e-5,1e-6,1e15,1e16,1e-999]", "[0.00001,1e-6,1000000000000000.0,1e16,0.0]"},
        {"[5e-324,1.7976931348623157e308,0.30000000000000004]", NULL},
        {"{\"a\":1,\"b\":2,\"\\u0061\":[3]}", "{\"a\":[3],\"b\":2}"},
        {"1e309", "number out of range"},
        {"[1,]", "trailing comma"},
        {"\"\xff\"", "invalid unicode code point"},
        {"", "EOF while parsing a value"},
    };

    for (size_t i = 0; i < GF_COUNT(pairs); i++)
        cr_expect_str_eq(reprint(pairs[i][0], GF_DOC_EXACT), pairs[i][pairs[i][1] != NULL]);
}

Test(document, small_documents_are_smaller_than_their_text)
{
    static const char *const texts[] = {"{}", "[1]", "\"\"", "{\"a\":1}", "[0.5,1.5]", "[-1,1e20]"};

    for (size_t i = 0; i < GF_COUNT(texts); i++) {
        reprint(texts[i], GF_DOC_EXACT);
        cr_expect_lt(block.buf.size, strlen(texts[i]), "%s", texts[i]);
    }
}

/* Blocks are saved as they are. */
Test(document, the_bytes_do_not_change)
{
    reprint("{\"x\":[1,null,0.5],\"y\":-514}", GF_DOC_EXACT);
    cr_expect(gf_bytes_equal(gf_doc_output_bytes(&block),
                             GF_BYTES("\x9d\x01x\x85\x41\xca\xb1\x55\x01\x01y\xa9\x01\x02")));
    cr_expect_str_eq(reprint("[1,65504]", GF_DOC_FP16), "[1.0,65504.0]");
    cr_expect(gf_bytes_equal(gf_doc_output_bytes(&block),
                             GF_BYTES("\xc9\x04\0\0\0\xd0\x00\x3c\xff\x7b")));
}

Test(document, bad_blocks_are_refused)
{
    const struct gf_bytes blocks[] = {
        GF_BYTES(""),
        GF_BYTES("\x41\x41"),               /* two values */
        GF_BYTES("\x01\xff"),               /* no UTF-8 */
        GF_BYTES("\x92\x41\x41"),           /* a number as a name */
        GF_BYTES("\x94\0\x41\0\x42"),       /* a name twice */
        GF_BYTES("\xc4\1\0\2\0\x41"),       /* a wrong count */
        GF_BYTES("\xd0\x00\x7c"),           /* infinity */
        GF_BYTES("\xc9\1\0\0\0\xd0\0"),     /* half a float */
        GF_BYTES("\xaf\0\0\0\0\0\0\0\x80"), /* below INT64_MIN */
    };

    for (size_t i = 0; i < GF_COUNT(blocks); i++)
        cr_expect(!gf_doc_check(blocks[i], &budget), "%zu", i);
}

Test(document, floats_of_all_sizes_read_back_from_their_text)
{
    for (uint64_t i = 0; i < 50000; i++) {
        uint8_t tag = GF_DOC_TAG_FP64 + i % 5;
        uint64_t bits = i * 0x9e3779b97f4a7c15 >> (64 - 8 * gf_doc_forms[tag].size);
        char packed[GF_DOC_NUMBER_SIZE_MAX] = {(char)tag};
        char digits[GF_DOC_NUMBER_TEXT_MAX];
        struct gf_bytes printed = {.data = digits};

        gf_doc_field_write(packed + 1, 8, bits);
        if (!gf_doc_number_check(gf_doc_at(packed)))
            continue;
        printed.size = gf_doc_number_format(digits, gf_doc_at(packed));
        if (gf_doc_pack_text(packed, printed) == 0 ||
            gf_doc_float_bits(tag, gf_doc_double(gf_doc_at(packed))) != bits)
            cr_assert_fail("%.*s", (int)printed.size, digits);
    }
}

Test(document, integers_and_floats_compare_exactly)
{
    char integer[GF_DOC_NUMBER_SIZE_MAX];
    char rounded[GF_DOC_NUMBER_SIZE_MAX];

    gf_doc_pack_double(rounded, 0x1p63);
    for (int more = -1; more <= 1; more++) {
        gf_doc_pack_integer(integer, ((__int128)1 << 63) + more);
        cr_expect_eq(gf_doc_compare_numbers(gf_doc_at(integer), gf_doc_at(rounded)), more);
    }
}

/* Parses, merges and prints. Returns whether the budget sufficed. */
static bool work(struct gf_bytes json, uint64_t steps, uint64_t bytes)
{
    reset();
    budget = (struct gf_budget){.steps_left = steps, .bytes_left = bytes};
    if (!gf_doc_parse(&block, json, &(struct gf_doc_parsing){.floats = GF_DOC_FP32}))
        return false;
    gf_doc_merge(&text, gf_doc_at(block.buf.data), gf_doc_at(block.buf.data));
    if (gf_budget_is_open(&budget))
        cr_assert(gf_bytes_equal(gf_doc_output_bytes(&text), gf_doc_output_bytes(&block)));
    return gf_doc_print(&text, gf_doc_at(block.buf.data));
}

Test(document, a_budget_may_end_anywhere)
{
    struct gf_buf json = {0};
    uint64_t steps = 0;

    for (int i = 0; i < 60; i++)
        gf_text_format(&json, "%c\"%d\":[0.5]", i == 0 ? '{' : ',', i % 50);
    gf_buf_add_text(&json, "}");
    while (!work(gf_buf_bytes(&json), steps, INT32_MAX))
        steps++;
    cr_expect_lt(steps, 60 * 25);
    for (uint64_t bytes = 0; !work(gf_buf_bytes(&json), steps, bytes); bytes += 7)
        cr_assert_eq(budget.end, GF_BUDGET_NO_BYTES);
    gf_buf_deinit(&json);
}
