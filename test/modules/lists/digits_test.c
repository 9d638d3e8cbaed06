/* Lists of ids: what they take, and that each element comes back as it was. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/text.h"
#include "modules/lists/deque.h"
#include "support/exec_fixture.h"
#include "support/random.h"

#define UUID "xxxxxxxx-xxxx-4xxx-xxxx-xxxxxxxxxxxx"
#define UPPER_UUID "XXXXXXXX-XXXX-4XXX-XXXX-XXXXXXXXXXXX"
#define TEXT_MAX 260

static struct test_random chance = {.state = 1};

/* Each x and X of the pattern becomes a digit of that case. */
static struct gf_bytes id_draw(const char *pattern, char *text)
{
    size_t size = strlen(pattern);

    for (size_t i = 0; i < size; i++) {
        const char *digits = pattern[i] == 'x' ? "0123456789abcdef" : "0123456789ABCDEF";

        text[i] = pattern[i];
        if (strchr("xX", pattern[i]))
            text[i] = digits[test_random_below(&chance, 16)];
    }
    return (struct gf_bytes){text, size};
}

/* The two patterns take turns. */
static double size_per_id(const char *first, const char *second)
{
    struct gf_deque *deque = gf_deque_create();
    double size;

    for (uint32_t i = 0; i < 20000; i++) {
        char text[TEXT_MAX];
        struct gf_item item = gf_item_of(id_draw(i % 2 && second ? second : first, text));

        cr_assert(gf_deque_push(deque, &item, false));
    }
    size = (double)gf_deque_memory(deque, 0, NULL) / (double)deque->count;
    gf_deque_destroy(deque);
    return size;
}

Test(digits, ids_take_half_their_size)
{
    cr_expect_lt(size_per_id("xxxxxxxx", NULL), 4.6);
    cr_expect_lt(size_per_id("xxxxxxxxxxxxxxxxxxxxxxxx", NULL), 12.6);
    cr_expect_lt(size_per_id("XXXXXXXXXXXXXXXXXXXXXXX", NULL), 12.6);
    cr_expect_lt(size_per_id(UUID, NULL), 17);
    cr_expect_lt(size_per_id("order:" UPPER_UUID, NULL), 17);
    cr_expect_lt(size_per_id(UUID, UPPER_UUID), 20);
    cr_expect_lt(size_per_id("xxxxxxxxxxxxxxxx", "xxxxxxxxxxxxxxxxxxxxxxxx"), 14);
}

/* Each element keeps a part of the one before, so the prefix shrinks in steps. Some are spoiled by
 * a character that is next to the digits, and some are shorter. */
static void list_try(struct exec_fixture *fixture, const char *pattern)
{
    static const char spoilers[] = "/:@G`g-aA0\xb0\xe1";
    uint32_t count = 1 + (uint32_t)test_random_below(&chance, 24);
    char text[TEXT_MAX];
    size_t size = id_draw(pattern, text).size;
    struct gf_buf expected = {0};

    gf_text_format(&expected, "*%u\r\n", count);
    for (uint32_t i = 0; i < count; i++) {
        size_t kept = test_random_below(&chance, size);
        struct gf_bytes id = {text, size - (test_random_below(&chance, 30) == 0)};
        struct gf_bytes words[] = {GF_BYTES("RPUSH"), GF_BYTES("k"), id};

        (void)id_draw(pattern + kept, text + kept);
        if (test_random_below(&chance, 12) == 0)
            text[kept] = spoilers[test_random_below(&chance, sizeof(spoilers) - 1)];
        (void)exec_run_words(fixture, words, GF_COUNT(words), NULL);
        gf_text_format(&expected, "$%zu\r\n%.*s\r\n", id.size, (int)id.size, id.data);
    }
    cr_assert(gf_bytes_equal(gf_bytes_of(exec_run(fixture, "LPOP k 99")), gf_buf_bytes(&expected)),
              "%s", pattern);
    gf_buf_deinit(&expected);
}

Test(digits, ids_and_what_resembles_them_come_back)
{
    struct exec_fixture fixture;

    exec_fixture_init(&fixture);
    for (size_t size = 1; size < TEXT_MAX; size++) {
        char pattern[TEXT_MAX] = "";

        list_try(&fixture, memset(pattern, 'x', size));
        list_try(&fixture, memset(pattern, 'X', size));
        list_try(&fixture, &("id:xxx" UUID)[size % 40]);
        list_try(&fixture, &UPPER_UUID[size % 30]);
    }
    exec_fixture_deinit(&fixture);
}
