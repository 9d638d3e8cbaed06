/* Synonyms in the text of the setting. */
#include <criterion/criterion.h>

#include "core/pace.h"
#include "core/text.h"
#include "shards/services/indexes/synonyms_line.h"

static struct gf_buf setting;
static struct gf_rope *rope;
static struct gf_synonyms *synonyms;

static void teardown(void)
{
    gf_buf_deinit(&setting);
    gf_synonyms_release(synonyms);
    gf_rope_release(rope);
}

TestSuite(synonyms_line, .fini = teardown);

static struct gf_pace *line_pace;

/* Borrowed until the next call. */
static const struct gf_rope *rope_of(struct gf_bytes text)
{
    if (!rope)
        rope = gf_rope_create(GF_ROPE_DEFINITIONS);
    gf_rope_assign(&rope, text);
    return rope;
}

static struct gf_synonyms *list_acquire(struct gf_synonyms *old, const char *text)
{
    struct gf_synonyms_line line = {.setting = rope_of(gf_bytes_of(text)), .index = GF_BYTES("i")};

    gf_synonyms_line_find(&line);
    return gf_synonyms_line_acquire(old, &line);
}

static const char *add(const char *text)
{
    struct gf_bytes words[8], rest = gf_bytes_of(text), index = gf_text_cut(&rest, ',');
    struct gf_synonyms_update update = {.words = words};
    struct gf_synonyms_line line = {
        .setting = rope_of(gf_buf_bytes(&setting)), .index = index, .pace = line_pace};
    struct gf_buf added = {0}, next = {0};
    const char *error;
    size_t offset;

    while (rest.size > 0)
        words[update.count++] = gf_text_cut(&rest, ',');
    cr_assert(!gf_synonyms_update_step(&update) && !update.error);
    gf_synonyms_line_find(&line);
    error = gf_synonyms_line_add(&line, update.group, &added, &offset);
    gf_buf_add(&next, gf_text_head(gf_buf_bytes(&setting), offset));
    gf_buf_add(&next, gf_buf_bytes(&added));
    gf_buf_add(&next, gf_text_skip(gf_buf_bytes(&setting), offset));
    gf_buf_deinit(error ? &next : &setting);
    setting = error ? setting : next;
    gf_buf_deinit(&added);
    gf_synonyms_release(update.group);
    return error;
}

Test(synonyms_line, new_terms_go_to_the_end_of_their_group)
{
    static const char *const updates[] = {"ij,g,x",    "i,gh,g,x", "i,g,a b", "i,h,x",
                                          "i,g,A B,;", "i,gh,y,X", "i,h,z,z", "ij,h,y"};

    gf_buf_add_text(&setting, "index i");
    for (size_t i = 0; i < GF_COUNT(updates); i++)
        cr_assert_null(add(updates[i]));
    cr_expect(gf_bytes_is(gf_buf_bytes(&setting), "index i;synonyms ij g x  h y ;"
                                                  "synonyms i gh g x y  g a%20b %3b  h x z ;"));
}

Test(synonyms_line, a_group_and_an_index_have_limits)
{
    gf_buf_add_text(&setting, "synonyms i g");
    for (uint32_t i = 1; i < GF_SYNONYMS_GROUP_MAX; i++)
        gf_text_format(&setting, " w%u", i);
    gf_buf_add_text(&setting, " ;synonyms j g x ");
    for (uint32_t i = 1; i < GF_SYNONYMS_WORDS_MAX / 4; i++)
        gf_text_format(&setting, " %u x y ", i);
    cr_expect(!add("i,g,w1,last") && !add("i,g,last") && !add("j,g,last"));
    cr_expect(strstr(add("i,g,more"), "256"));
    cr_expect(strstr(add("j,g,more"), "16384"));
    cr_expect_null(list_acquire(NULL, "synonyms i g unended"));
}

static uint32_t pauses_count;

static void pause_count(struct gf_pace *pace)
{
    pauses_count++;
    pace->left = 100;
}

Test(synonyms_line, an_update_pauses_within_a_long_line)
{
    struct gf_pace pace = {.pause = pause_count};

    gf_buf_add_text(&setting, "synonyms i");
    for (uint32_t i = 0; i < 1000; i++)
        gf_text_format(&setting, " %u x y ", i);
    line_pace = &pace;
    cr_expect_null(add("i,999,z"));
    cr_expect_geq(pauses_count, 80);
}

static void other_read(struct gf_pace *pace)
{
    cr_expect_eq(synonyms->words_count, 3);
    gf_synonyms_line_read(synonyms, NULL);
    pace->pause = NULL;
}

Test(synonyms_line, a_line_is_read_once_and_by_those_who_can_pause)
{
    const char *line = "synonyms i %25g a%20b x  h x ";
    struct gf_pace pace = {.left = 3, .pause = other_read};

    synonyms = list_acquire(NULL, line);
    cr_expect_eq(synonyms->words_count, 0);
    gf_synonyms_line_read(synonyms, &pace);
    cr_expect(!pace.pause && gf_bytes_is(synonyms->words[0], "%g"));
    cr_expect_eq(gf_synonyms_find(synonyms, GF_BYTES("a b")), 1);
    cr_expect_eq(synonyms->terms[gf_synonyms_find(synonyms, GF_BYTES("x"))].next, 5);
    cr_expect_eq(list_acquire(synonyms, line), synonyms);
    gf_synonyms_release(synonyms);
}
