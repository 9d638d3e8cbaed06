/* What an index makes of hashes and JSON documents. */
#include <criterion/criterion.h>

#include "modules/index/index_fixture.h"

static struct index_fixture f;

static void teardown(void)
{
    fixture_deinit(&f);
}

TestSuite(index_extract, .fini = teardown);

static bool term_list(void *context, const struct gf_term *term)
{
    gf_text_format(context, "%.*s|", (int)term->text.size, term->text.data);
    return true;
}

static void expect_text(struct gf_bytes text, const char *expected)
{
    cr_expect(gf_bytes_equal(text, gf_bytes_of(expected)), "%.*s, not %s", (int)text.size,
              text.data, expected);
}

static void expect_terms(uint32_t field, const char *expected)
{
    struct gf_buf list = {0};

    gf_index_expand(f.index, &f.schema->fields[field], &(struct gf_term_pattern){0}, &f.budget,
                    term_list, &list);
    expect_text(gf_buf_bytes(&list), expected);
    gf_buf_deinit(&list);
}

/* The first one in document 0; or 0. */
static uint32_t position_of(uint32_t field, const char *word)
{
    struct gf_occurrences all = gf_index_occurrences(f.index, &f.schema->fields[field], 0);
    struct gf_term term;

    if (!gf_index_term(f.index, &f.schema->fields[field], gf_bytes_of(word), &term))
        return 0;
    all = gf_occurrences_of(&all, term.id);
    return all.count > 0 ? gf_occurrences_position(&all, 0) : 0;
}

Test(index_extract, words_and_tags)
{
    struct gf_bytes text;

    fixture_init(&f, "i SCHEMA t TEXT WEIGHT 2.5 u TEXT NOSTEM g TAG SORTABLE "
                     "h TAG SEPARATOR ; CASESENSITIVE INDEXEMPTY n TAG NOINDEX SORTABLE UNF");
    fixture_set(&f, "k", "t", "The Running,e\\-mail of\nÄRGER x_1 x_1 \xff\\");
    fixture_set(&f, "k", "u", "jumping");
    fixture_set(&f, "k", "g", " New York ,,É");
    fixture_set(&f, "k", "h", "A,b;a;");
    fixture_set(&f, "k", "n", "Z");
    expect_terms(0, "e-mail|running|x_1|ärger|\xff|");
    expect_terms(2, "new york|é|");
    expect_terms(3, "|A,b|a|");
    expect_terms(4, "");
    cr_expect_eq(position_of(0, "\1run"), 1);
    cr_expect_eq(position_of(1, "jumping"), 7);
    cr_expect_eq(position_of(1, "\1jump"), 0);
    cr_expect_eq(gf_index_norms(f.index, 0).length, 13);
    cr_expect_eq(gf_index_norms(f.index, 0).frequency_max, 4);
    cr_assert(gf_index_sort_text(f.index, &f.schema->fields[2], 0, &text));
    expect_text(text, " new york ,,é");
    cr_assert(gf_index_sort_text(f.index, &f.schema->fields[4], 0, &text));
    expect_text(text, "Z");
}

Test(index_extract, a_language_and_a_score_of_its_own)
{
    fixture_init(&f, "i LANGUAGE_FIELD l SCORE 0.5 SCORE_FIELD s SCHEMA t TEXT");
    fixture_set(&f, "k", "t", "Katzen");
    fixture_set(&f, "k", "s", "high");
    cr_expect_eq(position_of(0, "\1katz"), 0);
    cr_expect_eq(gf_index_norms(f.index, 0).score, 0.5);
    fixture_set(&f, "k", "l", "german");
    fixture_set(&f, "k", "s", "0.25");
    cr_expect_eq(position_of(0, "\1katz"), 1);
    cr_expect_eq(gf_index_norms(f.index, 0).score, 0.25);
}

Test(index_extract, a_failure_ends_when_its_field_expires)
{
    fixture_init(&f, "i SCHEMA t TAG n NUMERIC");
    fixture_set(&f, "k", "t", "x");
    cr_expect_eq(fixture_set(&f, "k", "n", "many"), GF_NO_DOC);
    cr_expect_eq(fixture_figure(&f, GF_INDEX_FAILURES), 1);
    exec_run(&f.exec, "HPEXPIRE k 10 FIELDS 1 n");
    exec_run(&f.exec, "PEXPIRE k 30");
    cr_expect_eq(fixture_follow(&f, "k"), GF_NO_DOC);
    cr_expect_eq(gf_index_pop_due(f.index, f.exec.now_ms + 9), GF_NO_DOC);
    f.exec.now_ms += 10;
    expect_text(gf_index_key(f.index, gf_index_pop_due(f.index, f.exec.now_ms)), "k");
    cr_expect_eq(gf_index_first_expire_ms(f.index), UINT64_MAX);
    cr_expect_eq(fixture_follow(&f, "k"), 0);
    cr_expect_eq(gf_index_first_expire_ms(f.index), f.exec.now_ms + 20);
}

Test(index_extract, json_values)
{
    static const char *const failing[] = {
        "{\"t\":1}",     "{\"t\":[[\"a\"]]}", "{\"g\":[{}]}",
        "{\"n\":\"1\"}", "{\"n\":true}",      "{\"p\":\"1,91\"}",
        "{\"v\":[1]}",   "{\"v\":[1,\"2\"]}", "{\"v\":[1,1e99]}",
    };

    fixture_init(&f, "i ON JSON SCHEMA $.t TEXT $.g[*] TAG $.n NUMERIC $.p GEO "
                     "$.v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2");
    fixture_set(&f, "k", "$",
                "{\"t\":[\"x\",null,\"y\"],\"g\":[\"a, B\",true,null],\"n\":[1,2.5,1],"
                "\"p\":null,\"v\":[[1,2.5],[3,4]]}");
    cr_expect_eq(position_of(0, "y"), 101);
    expect_terms(1, "a, b|true|");
    cr_expect(gf_index_is_multivalued(f.index, &f.schema->fields[2]));
    cr_expect_eq(gf_index_having(f.index, &f.schema->fields[3])->count, 1);
    cr_expect_eq(gf_vectors_count(gf_index_vectors(f.index, &f.schema->fields[4])), 2);
    for (size_t i = 0; i < GF_COUNT(failing); i++)
        cr_expect_eq(fixture_set(&f, "k", "$", failing[i]), GF_NO_DOC, "%s", failing[i]);
    cr_expect_eq(fixture_figure(&f, GF_INDEX_INVERTED_SIZE), 0);
}

Test(index_extract, json_is_loaded_as_text)
{
    struct gf_buf text = {0};

    fixture_init(&f, "i ON JSON SCHEMA $[*] TAG");
    fixture_set(&f, "k", "$", "[\"a\\n\",true]");
    for (int wants_all = 0; wants_all < 2; wants_all++)
        gf_locator_load(&f.schema->fields[0].locator, exec_find(&f.exec, "k"), 0, wants_all,
                        &f.budget, &text);
    expect_text(gf_buf_bytes(&text), "a\n[\"a\\n\",true]");
    gf_buf_deinit(&text);
}

Test(index_extract, a_path_that_explodes_is_a_failure)
{
    char nested[201] = {0};

    fixture_init(&f, "i ON JSON SCHEMA $..*..*..*..*..*..x TAG");
    memset(nested, '[', 100);
    memset(nested + 100, ']', 100);
    cr_expect_eq(fixture_set(&f, "k", "$", nested), GF_NO_DOC);
}

static uint32_t pauses;

static void pause_count(struct gf_pace *pace)
{
    pace->left = 1000;
    pauses++;
}

Test(index_extract, a_long_text_pauses_and_a_long_word_is_cut)
{
    static struct gf_pace pace = {.pause = pause_count};
    char room[GF_TERM_SIZE_MAX];
    struct gf_buf text = {0};
    struct gf_term term;

    fixture_init(&f, "i SCHEMA t TEXT SORTABLE");
    for (uint32_t i = 0; i < 5000; i++)
        gf_buf_add_text(&text, "É");
    for (uint32_t i = 0; i < 10000; i++)
        gf_text_format(&text, " longprefix%u", i % 7000);
    gf_buf_add(&text, GF_BYTES("\0"));
    f.pace = &pace;
    fixture_set(&f, "k", "t", text.data);
    cr_expect_gt(pauses, 100);
    cr_expect_eq(position_of(0, "longprefix6999"), 7001);
    cr_expect(
        gf_index_term(f.index, f.schema->fields, gf_term_fold(gf_buf_bytes(&text), room), &term));
    fixture_set(&f, "k", "t", "longprefix5");
    expect_terms(0, "longprefix5|");
    gf_buf_deinit(&text);
}

/* A text of 6 KB, which is valid until the next call. */
static const char *long_text(const char *letter, const char *end)
{
    static char text[6100];
    char *at = text;

    while (at < text + 6000)
        at = stpcpy(at, letter);
    stpcpy(at, end);
    return text;
}

/* Returns no documents if the field lacks the tag. */
static struct gf_term tag_find(uint32_t field, const char *tag)
{
    bool keeps_case = f.schema->fields[field].flags & GF_FIELD_CASESENSITIVE;
    char room[GF_TAG_ROOM_SIZE];
    struct gf_term term = {0};

    gf_index_term(f.index, &f.schema->fields[field],
                  gf_tag_term(gf_bytes_of(tag), keeps_case, &f.budget, room), &term);
    return term;
}

Test(index_extract, long_tags_differ_by_their_ends)
{
    fixture_init(&f, "i SCHEMA g TAG g AS h TAG CASESENSITIVE");
    fixture_set(&f, "a", "g", long_text("€", "a"));
    fixture_set(&f, "A", "g", long_text("€", "A"));
    fixture_set(&f, "b", "g", long_text("€", "b ,c"));
    for (uint32_t field = 0; field < 2; field++) {
        cr_expect_eq(tag_find(field, long_text("€", "A")).docs->count, 2 - field);
        cr_expect_eq(tag_find(field, long_text("€", "b")).text.size, 4095 + GF_TAG_DIGEST_SIZE);
        cr_expect_null(tag_find(field, long_text("€", "c")).docs);
    }
}

static bool pattern_matches(enum gf_term_match match, const char *text, struct gf_term term)
{
    struct gf_term_pattern pattern = {.match = match, .text = gf_bytes_of(text)};

    return gf_term_matches(&pattern, term.text, &f.budget);
}

Test(index_extract, patterns_see_neither_the_cut_nor_the_digest_of_a_tag)
{
    struct gf_term term;

    fixture_init(&f, "i SCHEMA g TAG");
    fixture_set(&f, "k", "g", long_text("x", "y"));
    term = tag_find(0, long_text("x", "y"));
    cr_expect(pattern_matches(GF_TERM_PREFIX, "xx", term));
    cr_expect(pattern_matches(GF_TERM_WILDCARD, "?x*", term));
    cr_expect_not(pattern_matches(GF_TERM_WILDCARD, "*x", term));
    cr_expect_not(pattern_matches(GF_TERM_SUFFIX, "xx", term));
    cr_expect_not(pattern_matches(GF_TERM_INFIX, "1", term));
}

Test(index_extract, a_word_that_shrinks_in_lower_case_is_found)
{
    const char *word = long_text("İ", "");
    char room[GF_TERM_SIZE_MAX];
    struct gf_term term;

    fixture_init(&f, "i SCHEMA t TEXT");
    fixture_set(&f, "k", "t", word);
    cr_expect(
        gf_index_term(f.index, f.schema->fields, gf_term_fold(gf_bytes_of(word), room), &term));
}

Test(index_extract, the_key_of_a_failure_is_cut_between_characters)
{
    struct gf_index_statistics sum = {0};

    fixture_init(&f, "i SCHEMA n NUMERIC");
    fixture_set(&f, long_text("€", ""), "n", "many");
    gf_index_add_statistics(f.index, &sum);
    cr_expect_eq(strnlen(sum.failed_key, sizeof(sum.failed_key)) % strlen("€"), 0);
}
