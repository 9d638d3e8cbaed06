/* Any bytes, as a block, as JSON text, and as lines of JSON commands. Every document stays valid
 * and prints as JSON, and a command that fails changes nothing. */
#include "core/text.h"
#include "fuzz/fuzz.h"
#include "modules/document/check.h"
#include "modules/document/compare.h"
#include "modules/document/parse.h"
#include "modules/document/print.h"
#include "support/exec_fixture.h"

#define WORDS_MAX 12
#define TEXT "{\"a\":[1,-2.5,\"é\",null,{\"a\":[[],{}],\"b\":true}],\"b\":[0.1,6e4],\"c\":\"x\"}"

/* A line begins with a letter for its command: 'a' is the first. The key is implied. */
static const char *const commands[] = {
    "JSON.SET",       "JSON.GET",      "JSON.MERGE",     "JSON.DEL",       "JSON.CLEAR",
    "JSON.MSET",      "JSON.MGET",     "JSON.ARRAPPEND", "JSON.ARRINSERT", "JSON.ARRPOP",
    "JSON.ARRTRIM",   "JSON.ARRINDEX", "JSON.NUMINCRBY", "JSON.NUMMULTBY", "JSON.NUMPOWBY",
    "JSON.STRAPPEND", "JSON.TOGGLE",   "JSON.TYPE",      "JSON.STRLEN",    "JSON.ARRLEN",
    "JSON.OBJLEN",    "JSON.OBJKEYS",  "JSON.RESP",
};

const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES(TEXT),
    GF_BYTES("[-0,1e-320,18446744073709551615,0.30000000000000004,{\"\\n\":1,\"\\n\":[]}]"),
    GF_BYTES("\x9d\x01x\x85\x41\xca\xb1\x55\x01\x01y\xa9\x01\x02"),
    GF_BYTES("\xc9\x04\0\0\0\xd0\x00\x3c\xff\x7b"),
    GF_BYTES("\xc4\x0a\0\x02\0\xcf\1\2\3\4\xc1\2\0é"),
    GF_BYTES("a$.d " TEXT " NX FPHA BF16\nbINDENT _ NEWLINE / $..a .b\nc$..a {\"a\":null,\"e\":1}"),
    GF_BYTES("h$..* 1 [2]\ni.b -1 {}\nj$..* 0\nk$..* 1 -1\nl$..* 1 0 9\nd$..[1,0,0]\ne$.*"),
    GF_BYTES("m$..* 9\nn$..* 1.5\no.a[0] 63\np$..* \"y\"\nq$..*\nf$.e 1 k $.a[0] [] l $ 2\ngl .e"),
    GF_BYTES("r$..*\ns.c\nt$..*\nu.\nv$..*\nw$..*"),
    {0},
};

static void document_check(struct gf_bytes block)
{
    struct gf_budget budget = gf_budget_unlimited(NULL);
    struct gf_doc_output text = {.budget = &budget};
    struct gf_doc_output again = {.budget = &budget};

    GF_ASSERT(gf_doc_check(block, &budget));
    GF_ASSERT(gf_doc_identical(gf_doc_root(block), gf_doc_root(block), &budget));
    GF_ASSERT(gf_doc_print(&text, gf_doc_root(block)));
    GF_ASSERT(gf_doc_parse(&again, gf_doc_output_bytes(&text), NULL));
    gf_doc_output_deinit(&text);
    gf_doc_output_deinit(&again);
}

static struct gf_bytes stored(struct exec_fixture *fixture)
{
    const struct gf_object *object = exec_find(fixture, "k");

    return object ? gf_object_bytes(object) : GF_BYTES("");
}

static void line_run(struct exec_fixture *fixture, struct gf_bytes line)
{
    const char *name = commands[(uint8_t)(line.data[0] - 'a') % GF_COUNT(commands)];
    struct gf_bytes words[WORDS_MAX] = {gf_bytes_of(name), GF_BYTES("k")};
    struct gf_buf before = {0};
    uint32_t count = 2;

    for (line = gf_text_skip(line, 1); line.size > 0 && count < WORDS_MAX;)
        words[count++] = gf_text_cut(&line, ' ');
    gf_buf_add(&before, stored(fixture));
    if (exec_run_words(fixture, words, count, NULL)[0] == '-')
        GF_ASSERT(gf_bytes_equal(stored(fixture), gf_buf_bytes(&before)));
    else if (stored(fixture).size > 0)
        document_check(stored(fixture));
    gf_buf_deinit(&before);
}

static void lines_run(struct gf_bytes lines)
{
    static struct exec_fixture fixture;

    if (!fixture.registry)
        exec_fixture_init(&fixture);
    fixture.limits.bulk_size_max = 8192;
    fixture.resp = 2 + lines.size % 2;
    line_run(&fixture, GF_BYTES("a$ " TEXT " FPHA FP16"));
    while (lines.size > 0) {
        struct gf_bytes line = gf_text_cut(&lines, '\n');

        if (line.size > 0)
            line_run(&fixture, line);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gf_bytes input = {.data = (const char *)data, .size = size};
    struct gf_budget budget = gf_budget_unlimited(NULL);
    struct gf_doc_output block = {.budget = &budget};

    if (gf_doc_check(input, &budget))
        document_check(input);
    else if (gf_doc_parse(&block, input, NULL))
        document_check(gf_doc_output_bytes(&block));
    else
        lines_run(input);
    gf_doc_output_deinit(&block);
    return 0;
}
