/* Random changes and look-ups, against a plain scan. */
#include <criterion/criterion.h>
#include <fnmatch.h>
#include <math.h>
#include <stdio.h>

#include "modules/index/index_fixture.h"
#include "support/random.h"

#define KEYS 300u
#define WORDS 3u
#define WORD_SIZE 8u

static struct plain {
    bool exists;
    uint32_t doc;
    char words[WORDS][WORD_SIZE];
    double number;
    struct gf_geo_point point;
} model[KEYS];

static struct index_fixture f;
static struct test_random chance = {1};

static uint32_t below(uint32_t limit)
{
    return (uint32_t)test_random_below(&chance, limit);
}

static void word_draw(char word[WORD_SIZE], const char *letters)
{
    memset(word, 0, WORD_SIZE);
    for (uint32_t size = 1 + below(WORD_SIZE - 1); size-- > 0;)
        word[size] = letters[below((uint32_t)strlen(letters))];
}

static double number_draw(void)
{
    return (below(2) ? -0.5 : 0.5) * (below(10) ? (double)below(30) : INFINITY);
}

static struct gf_geo_point point_draw(void)
{
    return (struct gf_geo_point){.lon = below(37) * 10.0 - 180, .lat = below(171) - 85.0};
}

static void change(uint32_t at)
{
    struct plain *plain = &model[at], old = *plain;
    char key[16], line[200];

    for (uint32_t i = old.exists ? below(WORDS + 1) : 0; i < WORDS; i++)
        word_draw(plain->words[i], "bes");
    plain->number = below(2) ? plain->number : number_draw();
    plain->point = below(2) ? plain->point : point_draw();
    plain->exists = below(4) > 0;
    (void)snprintf(key, sizeof(key), "k%u", at);
    (void)snprintf(line, sizeof(line), "%s %s t %s,%s,%s n %g p %g,%g",
                   plain->exists ? "HSET" : "HDEL", key, plain->words[0], plain->words[1],
                   plain->words[2], plain->number, plain->point.lon, plain->point.lat);
    exec_run(&f.exec, line);
    plain->doc = fixture_follow(&f, key);
    GF_ASSERT(plain->exists ? plain->doc < KEYS : plain->doc == GF_NO_DOC);
    GF_ASSERT(!old.exists || !plain->exists || old.doc == plain->doc);
}

/* Frees the set. */
static void scan_compare(struct gf_docset *set, bool (*wants)(const struct plain *, const void *),
                         const void *query)
{
    uint32_t count = 0;

    for (const struct plain *plain = model; plain < model + KEYS; plain++) {
        if (plain->exists && wants(plain, query)) {
            GF_ASSERT(gf_docset_has(set, plain->doc));
            count++;
        }
    }
    GF_ASSERT(count == set->count);
    gf_docset_deinit(set);
}

static bool is_within(const char *a, const char *b, uint32_t edits)
{
    if (!*a || !*b)
        return strlen(a) + strlen(b) <= edits;
    if (*a == *b)
        return is_within(a + 1, b + 1, edits);
    return edits > 0 && (is_within(a + 1, b, edits - 1) || is_within(a, b + 1, edits - 1) ||
                         is_within(a + 1, b + 1, edits - 1));
}

static bool has_word(const struct plain *plain, const void *query)
{
    const struct gf_term_pattern *pattern = query;
    enum gf_term_match match = pattern->match;
    char glob[WORD_SIZE + 2];

    (void)snprintf(glob, sizeof(glob), "%s%s%s",
                   match == GF_TERM_SUFFIX || match == GF_TERM_INFIX ? "*" : "", pattern->text.data,
                   match == GF_TERM_PREFIX || match == GF_TERM_INFIX ? "*" : "");
    for (uint32_t i = 0; i < WORDS; i++) {
        if (match == GF_TERM_FUZZY ? is_within(glob, plain->words[i], pattern->distance)
                                   : fnmatch(glob, plain->words[i], 0) == 0)
            return true;
    }
    return false;
}

static bool term_unite(void *set, const struct gf_term *term)
{
    return gf_docset_unite(set, term->docs, &f.budget);
}

static void pattern_compare(void)
{
    struct gf_term_pattern pattern = {.match = below(GF_TERM_FUZZY + 1)};
    struct gf_docset set = {0};
    char word[WORD_SIZE];

    word_draw(word, pattern.match == GF_TERM_WILDCARD ? "bes*?" : "bes");
    pattern.text = gf_bytes_of(word);
    pattern.distance = below(4);
    gf_index_expand(f.index, &f.schema->fields[below(2)], &pattern, &f.budget, term_unite, &set);
    scan_compare(&set, has_word, &pattern);
}

static bool is_in_range(const struct plain *plain, const void *query)
{
    const struct gf_number_range *range = query;

    return (range->excludes_min ? plain->number > range->min : plain->number >= range->min) &&
           (range->excludes_max ? plain->number < range->max : plain->number <= range->max);
}

static void range_compare(void)
{
    struct gf_number_range range = {number_draw(), number_draw(), below(2), below(2)};
    struct gf_number_walk walk = gf_index_numbers(f.index, &f.schema->fields[2], range, true);
    struct gf_docset set = {0};
    double number, last = INFINITY;

    gf_index_range(f.index, &f.schema->fields[2], range, &set, &f.budget);
    scan_compare(&set, is_in_range, &range);
    for (uint32_t doc; gf_number_walk_next(&walk, &number, &doc); last = number)
        GF_ASSERT(number <= last && gf_docset_add(&set, doc));
    scan_compare(&set, is_in_range, &range);
}

static bool is_in_area(const struct plain *plain, const void *area)
{
    double distance;

    return gf_geo_area_has(area, plain->point, &distance);
}

static void area_compare(void)
{
    struct gf_geo_area area = {.center = point_draw(), .radius = 1000 << below(17)};
    struct gf_docset set = {0};

    gf_index_area(f.index, &f.schema->fields[3], &area, &set, &f.budget);
    scan_compare(&set, is_in_area, &area);
}

static void positions_compare(const struct plain *plain)
{
    struct gf_occurrences all = gf_index_occurrences(f.index, f.schema->fields, plain->doc), some;
    struct gf_term term;
    uint32_t count = 0;

    GF_ASSERT(gf_index_term(f.index, f.schema->fields, gf_bytes_of(plain->words[1]), &term));
    some = gf_occurrences_of(&all, term.id);
    for (uint32_t i = 0; i < WORDS; i++) {
        if (strcmp(plain->words[i], plain->words[1]) == 0) {
            GF_ASSERT(gf_occurrences_position(&some, count) == i + 1);
            count++;
        }
    }
    GF_ASSERT(count == some.count);
}

Test(index_model, random_changes)
{
    fixture_init(&f, "i STOPWORDS 0 SCHEMA t TEXT SORTABLE t AS g TAG n NUMERIC p GEO");
    for (uint32_t round = 0; round < 2000; round++) {
        uint32_t at = below(KEYS);

        change(at);
        if (model[at].exists)
            positions_compare(&model[at]);
        pattern_compare();
        range_compare();
        area_compare();
        if (round % 50 == 0)
            gf_index_check(f.index);
    }
    for (uint32_t partition = 0; partition < 9; partition++) {
        while (!gf_index_drop_partition(f.index, partition, 20, NULL))
            gf_index_check(f.index);
    }
    while (gf_index_sweep(f.index, NULL))
        continue;
    cr_expect_eq(fixture_figure(&f, GF_INDEX_INVERTED_SIZE), 0);
    cr_expect_lt(fixture_figure(&f, GF_INDEX_DOCS_SIZE), 256);
    fixture_deinit(&f);
}

Test(index_model, hidden_and_retired_documents_count_for_nothing)
{
    fixture_init(&f, "i SCHEMA t TEXT");
    cr_assert(gf_index_hide_partition(f.index, 2));
    fixture_set(&f, "k", "t", "one,two");
    fixture_set(&f, "kk", "t", "one,two,three");
    gf_index_retire(f.index, GF_BYTES("k"), NULL);
    gf_index_check(f.index);
    cr_expect_eq(gf_index_stored_count(f.index), 2);
    cr_expect_eq(gf_index_all(f.index)->count, 0);

    cr_assert(gf_index_show_partition(f.index, 2, NULL));
    cr_expect_eq(gf_index_total_length(f.index), 3);
    fixture_set(&f, "k", "t", "four");
    cr_expect_eq(gf_index_total_length(f.index), 4);
    cr_expect_not(gf_index_sweep(f.index, NULL));
    gf_index_retire(f.index, GF_BYTES("kk"), NULL);
    fixture_deinit(&f);
}

Test(index_model, an_update_may_run_out_of_room_anywhere)
{
    bool is_put = false;

    fixture_init(&f, "i SCHEMA t TEXT SORTABLE t AS g TAG n NUMERIC n AS v VECTOR HNSW 6 TYPE "
                     "FLOAT32 DIM 1 DISTANCE_METRIC L2");
    for (uint64_t size = 0; !is_put; size++) {
        struct gf_budget room = {.steps_left = UINT64_MAX, .bytes_left = size};

        exec_run(&f.exec, "DEL k");
        fixture_set(&f, "k", "t", "running,old");
        exec_run(&f.exec, "HSET k t running,words,running,antidisestablishmentarianism n 1234");
        cr_assert(gf_extract_read(&f.extract, f.schema, exec_find(&f.exec, "k"), 0, &f.budget));
        is_put = gf_index_put(f.index, GF_BYTES("k"), 1, &f.extract, &room);
        cr_assert_eq(room.end, is_put ? GF_BUDGET_OPEN : GF_BUDGET_NO_BYTES);
        cr_assert_eq(fixture_figure(&f, GF_INDEX_INVERTED_SIZE) > 0, is_put);
        gf_index_check(f.index);
    }
    fixture_deinit(&f);
}
