/* The words of FT.CREATE and FT.ALTER. */
#include <criterion/criterion.h>

#include "modules/index/index_fixture.h"

Test(index_schema, refuses_mistakes)
{
    static const char *const cases[][2] = {
        {"i ON HASH", "No schema found"},
        {"i SCHEMA", "Fields arguments are missing"},
        {"i ON SET SCHEMA t TEXT", "Invalid rule type: SET"},
        {"i PREFIX 2 a SCHEMA t TEXT", "Unknown argument `t`"},
        {"i PREFIX 9 a", "PREFIX: Expected an argument"},
        {"i STOPWORDS -1", "STOPWORDS: Value is outside"},
        {"i LANGUAGE elvish", "Invalid language"},
        {"i SCORE 1.5", "Invalid score"},
        {"i SKIPINITIALSCAN", "No schema found"},
        {"i SCHEMA t AS", "AS requires an argument"},
        {"i SCHEMA t DATE", "Invalid field type for field `t`"},
        {"i SCHEMA t TAG NOSTEM", "Field `NOSTEM` does not have a type"},
        {"i SCHEMA t TAG u AS t TEXT", "Duplicate field in schema - t"},
        {"i SCHEMA t TAG SEPARATOR ab", "single character. Got `ab`"},
        {"i SCHEMA t TEXT WEIGHT x", "weight: Could not convert"},
        {"i SCHEMA t TEXT NOINDEX INDEXMISSING", "both `NOINDEX` and"},
        {"i ON JSON SCHEMA $[ TEXT", "Invalid JSONPath '$['"},
        {"i SCHEMA v VECTOR FLAT 3", "expected even number"},
        {"i SCHEMA v VECTOR FLAT 4 DIM 1", "Expected 4 parameters but got 2"},
        {"i SCHEMA v VECTOR FLAT 2 M 1", "algorithm FLAT: M"},
        {"i SCHEMA v VECTOR HNSW 2 DIM 32769", "`DIM`: Value is outside"},
        {"i SCHEMA v VECTOR HNSW 2 DIM 1", "without specifying TYPE"},
    };
    char error[GF_SCHEMA_ERROR_SIZE];

    for (size_t i = 0; i < GF_COUNT(cases); i++) {
        cr_assert_null(fixture_schema(gf_bytes_of(cases[i][0]), error), "%s", cases[i][0]);
        cr_expect(strstr(error, cases[i][1]), "%s: %s", cases[i][0], error);
    }
}

static struct gf_schema *altered(const struct gf_schema *schema, const char *line)
{
    struct gf_bytes words[FIXTURE_WORDS_MAX];
    char error[GF_SCHEMA_ERROR_SIZE];

    return gf_schema_alter(schema, words, fixture_split(gf_bytes_of(line), words), error);
}

Test(index_schema, an_altered_one_keeps_the_options_and_fields)
{
    char error[GF_SCHEMA_ERROR_SIZE];
    struct gf_schema *old = fixture_schema(
        GF_BYTES("i async prefix 2 a: b: stopwords 2 Und der schema t as u text weight 0.5"),
        error);
    struct gf_schema *schema = altered(old, "SCHEMA ADD weight NUMERIC SORTABLE");

    cr_expect_null(altered(old, "SCHEMA ADD SORTABLE"));
    cr_expect_null(altered(old, "SCHEMA ADD u TAG"));
    cr_expect_null(altered(old, "SCHEMA ADD"));
    gf_schema_release(old);
    cr_expect_eq(gf_schema_find(schema, GF_BYTES("u"))->weight, 0.5);
    cr_expect_eq(gf_schema_find(schema, GF_BYTES("weight"))->type, GF_FIELD_NUMERIC);
    cr_expect(gf_schema_covers(schema, GF_BYTES("b:")));
    cr_expect_not(gf_schema_covers(schema, GF_BYTES("b")));
    cr_expect(gf_schema_is_stop_word(schema, GF_BYTES("und")));
    cr_expect_not(gf_schema_is_stop_word(schema, GF_BYTES("the")));
    gf_schema_release(schema);
}

/* A node may see a drop and a new definition as one change. */
Test(index_schema, only_further_fields_extend_one)
{
    static const char *const lines[] = {"i SCHEMA t TAG u TEXT",   "i SCHEMA t TAG SORTABLE u TEXT",
                                        "i SCHEMA t TAG SORTABLE", "i SCHEMA t TEXT u TEXT",
                                        "j SCHEMA t TAG u TEXT",   "i SCHEMA t TAG"};
    char error[GF_SCHEMA_ERROR_SIZE];
    struct gf_schema *old = fixture_schema(GF_BYTES("i SCHEMA t TAG"), error);

    for (uint32_t i = 0; i < GF_COUNT(lines); i++) {
        struct gf_schema *schema = fixture_schema(gf_bytes_of(lines[i]), error);

        cr_expect_eq(gf_schema_extends(schema, old), i == 0, "%s", lines[i]);
        gf_schema_release(schema);
    }
    gf_schema_release(old);
}

Test(index_schema, every_language_has_a_stemmer)
{
    struct gf_budget budget = gf_budget_unlimited(NULL);
    struct gf_stemmer stemmer = {0};
    char room[GF_STEM_SIZE_MAX];
    uint8_t last;

    cr_assert(gf_language_find(GF_BYTES("Yiddish"), &last));
    for (uint8_t language = 0; language <= last; language++)
        cr_expect_gt(gf_stem(&stemmer, language, GF_BYTES("fishes"), &budget, room).size, 1);
    gf_stemmer_deinit(&stemmer);
}
