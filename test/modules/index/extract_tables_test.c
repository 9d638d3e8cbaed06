/* An index reads a document after each write, so that must not cost the document's size. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "core/text.h"
#include "modules/index/extract.h"
#include "support/exec_fixture.h"

static void pause_refuse(struct gf_pace *pace)
{
    (void)pace;
    cr_assert_fail("too many steps");
}

Test(extract_tables, fields_of_a_large_object_are_found_in_few_steps)
{
    struct gf_bytes words[] = {
        GF_BYTES("i"),           GF_BYTES("ON"),      GF_BYTES("JSON"),
        GF_BYTES("SCORE_FIELD"), GF_BYTES("$.m3998"), GF_BYTES("SCHEMA"),
        GF_BYTES("$.m3999"),     GF_BYTES("NUMERIC"), GF_BYTES("$.missing[*]"),
        GF_BYTES("TAG")};
    char text[GF_SCHEMA_ERROR_SIZE];
    const struct gf_schema *schema = gf_schema_create(words, GF_COUNT(words), text);
    struct gf_pace pace = {.left = 100, .pause = pause_refuse};
    struct gf_budget budget = gf_budget_unlimited(&pace);
    struct gf_extract extract = {0};
    struct gf_buf loaded = {0};
    struct exec_fixture fixture;

    exec_fixture_init(&fixture);
    exec_run(&fixture, "JSON.SET k $ {}");
    for (uint32_t i = 0; i < 4000; i++) {
        snprintf(text, sizeof(text), "JSON.SET k $.m%u 0.5", i);
        exec_run(&fixture, text);
    }
    cr_assert(gf_extract_read(&extract, schema, exec_find(&fixture, "k"), 0, &budget));
    cr_expect_eq(extract.score, 0.5f);
    gf_locator_load(&schema->fields[0].locator, exec_find(&fixture, "k"), 0, false, &budget,
                    &loaded);
    cr_expect(gf_bytes_is(gf_buf_bytes(&loaded), "0.5"));
    gf_buf_deinit(&loaded);
    gf_extract_deinit(&extract);
    gf_schema_release(schema);
    exec_fixture_deinit(&fixture);
}
