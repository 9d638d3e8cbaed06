/* Arrays of all sizes, through their commands, against a plain table of strings. */
#include "modules/arrays/array.h"

#include <criterion/criterion.h>
#include <stdio.h>

#include "core/random.h"
#include "core/text.h"
#include "support/exec_fixture.h"
#include "support/exec_reload.h"

#define SLOTS 700u
#define STEPS 1500u

static struct exec_fixture fixture;
static struct gf_buf line, expected;
static uint64_t seed = 1;

/* Slot i has the index i * stride. A value is a number, padded with zeroes to a width. */
static struct slot {
    uint32_t width; /* 0: empty */
    uint32_t number;
} slots[SLOTS];
static uint64_t stride, cursor;

static void setup(void)
{
    exec_fixture_init(&fixture);
}

static void teardown(void)
{
    gf_buf_deinit(&line);
    gf_buf_deinit(&expected);
    exec_fixture_deinit(&fixture);
}

TestSuite(array, .init = setup, .fini = teardown, .timeout = 300);

static uint32_t draw(uint32_t limit)
{
    return (uint32_t)(gf_random_next(&seed) % limit);
}

static uint32_t used_count(void)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < SLOTS; i++)
        count += slots[i].width > 0;
    return count;
}

static uint32_t length(void)
{
    uint32_t end = SLOTS;

    while (end > 0 && slots[end - 1].width == 0)
        end--;
    return end;
}

static void value_draw(uint32_t slot)
{
    static const uint32_t widths[] = {1, 1, 1, 1, 1, 1, 1, 1, 1, 7, 7, 7, 16, 32, 200, 512, 513};

    slots[slot] = (struct slot){draw(200) ? widths[draw(GF_COUNT(widths))] : 4097, draw(1000)};
    gf_text_format(&line, " %0*u", (int)slots[slot].width, slots[slot].number);
}

static void line_run(uint64_t answer)
{
    char text[32];

    gf_buf_add(&line, (struct gf_bytes){"", 1});
    snprintf(text, sizeof(text), ":%lu\r\n", answer);
    cr_assert_str_eq(exec_run(&fixture, line.data), text, "%.60s", line.data);
    line.size = 0;
}

static void values_set(void)
{
    uint32_t before = used_count(), first = draw(SLOTS), step = 1 + draw(2) * draw(SLOTS);

    gf_text_format(&line, "ARMSET k");
    for (uint32_t i = draw(20) + 1; i-- > 0;) {
        gf_text_format(&line, " %lu", (first + i * step) % SLOTS * stride);
        value_draw((first + i * step) % SLOTS);
    }
    line_run(used_count() - before);
}

static void range_remove(uint32_t width_max)
{
    uint32_t before = used_count(), first = draw(SLOTS), last = first + draw(width_max);

    gf_text_format(&line, "ARDELRANGE k %lu %lu", last * stride, first * stride);
    for (uint32_t i = first; i <= last && i < SLOTS; i++)
        slots[i].width = 0;
    if (used_count() == 0)
        cursor = 0;
    line_run(before - used_count());
}

static void model_resize(uint32_t size)
{
    uint32_t end = length(), count = 0;
    uint32_t after = cursor == 0 ? end : (uint32_t)(cursor - 1) % end + 1;
    struct slot kept[SLOTS] = {0};

    while (count < size && count < end && slots[(after + end - 1 - count) % end].width > 0)
        count++;
    for (uint32_t i = 0; i < count; i++)
        kept[i] = slots[(after + end - count + i) % end];
    memcpy(slots, kept, sizeof(slots));
    cursor = count;
}

static void ring_push(uint32_t size)
{
    if (size < length() || (size > length() && cursor > 0 && cursor < length()))
        model_resize(size);
    gf_text_format(&line, "ARRING k %u", size);
    for (uint32_t i = draw(20) + 1; i > 0; i--) {
        value_draw((uint32_t)(cursor % size));
        cursor = cursor % size + 1;
    }
    line_run(cursor - 1);
}

static void scan_check(uint32_t first, uint32_t last)
{
    char text[80];
    uint32_t count = 0;

    expected.size = 0;
    for (uint32_t i = first;; i += first < last ? 1 : UINT32_MAX) {
        int width = (int)slots[i].width;

        if (width > 0)
            gf_text_format(&expected, "*2\r\n:%lu\r\n$%d\r\n%0*u\r\n", i * stride,
                           snprintf(NULL, 0, "%0*u", width, slots[i].number), width,
                           slots[i].number);
        count += width > 0;
        if (i == last)
            break;
    }
    gf_buf_add(&expected, (struct gf_bytes){"", 1});
    snprintf(text, sizeof(text), "ARSCAN k %lu %lu", first * stride, last * stride);
    exec_run(&fixture, text);
    cr_assert_eq(strtoul(fixture.answer.data + 1, NULL, 10), count, "%s", text);
    cr_assert(strcmp(strchr(fixture.answer.data, '\n') + 1, expected.data) == 0, "%s", text);
}

static void array_check(void)
{
    struct gf_array array = gf_array_of(exec_find(&fixture, "k"));
    struct gf_packed_view value;
    uint32_t slot = draw(SLOTS);

    if (array.tree)
        gf_array_tree_check(array.tree);
    cr_assert_eq(gf_array_count(&array), used_count());
    cr_assert_eq(array.object != NULL, used_count() > 0);
    cr_assert_eq(gf_array_length(&array), length() ? (length() - 1) * stride + 1 : 0);
    cr_assert_eq(array.cursor, cursor);
    cr_assert_eq(gf_array_find(&array, slot * stride, &value), slots[slot].width > 0);
    scan_check(draw(SLOTS), draw(SLOTS));
}

/* The array grows and shrinks in turns, so it passes through both forms many times. */
static void steps_run(uint64_t index_stride, bool has_rings)
{
    uint32_t size = SLOTS, forms = 0;

    stride = index_stride;
    for (uint32_t step = 0; step < STEPS; step++) {
        const struct gf_object *object;

        if (has_rings && draw(30) == 0)
            size = 1 + draw(SLOTS);
        if (draw(10) < (step / 100 % 2 ? 9 : 1))
            range_remove(step / 100 % 2 ? 100 : 3);
        else if (has_rings && draw(40))
            ring_push(size);
        else
            values_set();
        if (step % 97 == 0)
            (step % 2 ? exec_reload : exec_dump_and_restore)(&fixture);
        array_check();
        object = exec_find(&fixture, "k");
        forms |= !object ? 0 : object->flags & GF_OBJECT_POINTER ? 1 : 2;
    }
    scan_check(0, SLOTS - 1);
    cr_assert_eq(forms, 3);
}

Test(array, dense_agrees_with_a_table)
{
    steps_run(1, false);
}

/* Gaps of one and two bytes meet when the value between them goes. */
Test(array, with_short_gaps_agrees_with_a_table)
{
    steps_run(65, false);
}

Test(array, sparse_agrees_with_a_table)
{
    steps_run(INT64_MAX / SLOTS / 2, false);
}

Test(array, rings_of_changing_sizes_agree_with_a_table)
{
    steps_run(1, true);
}

Test(array, expiry_outlasts_changes_of_form)
{
    exec_run(&fixture, "ARINSERT k a");
    exec_run(&fixture, "EXPIRE k 100");
    for (uint32_t i = 0; i < GF_ARRAY_BLOCK_COUNT_MAX; i++)
        exec_run(&fixture, "ARINSERT k a");
    cr_expect(exec_find(&fixture, "k")->flags & GF_OBJECT_POINTER);
    EXEC_EXPECT(&fixture, "ARRING k 3 b", ":0\r\n");
    cr_expect_not(exec_find(&fixture, "k")->flags & GF_OBJECT_POINTER);
    EXEC_EXPECT(&fixture, "TTL k", ":100\r\n");
}

/* Small blocks that stay apart would cost more than their values. */
Test(array, thinning_out_joins_blocks)
{
    char text[64];

    for (uint32_t i = 0; i < 20000; i += 4)
        exec_run(&fixture, "ARINSERT k a b c d");
    for (uint32_t i = 0; i < 20000; i += 50) {
        snprintf(text, sizeof(text), "ARDELRANGE k %u %u", i + 1, i + 49);
        exec_run(&fixture, text);
    }
    EXEC_EXPECT(&fixture, "ARCOUNT k", ":400\r\n");
    cr_expect_leq(gf_array_of(exec_find(&fixture, "k")).tree->blocks.count, 10);
}

Test(array, damaged_values_are_refused_or_sound)
{
    exec_run(&fixture, "ARMSET small 0 a 2 -7 900 b 18446744073709551614 0123456789abcdef");
    exec_run(&fixture, "ARSEEK small 300");
    for (uint32_t i = 0; i < 50; i++)
        exec_run(&fixture, "ARINSERT large a 1 1000");
    cr_assert_eq(exec_reload(&fixture), 2);
    exec_reload_mutated(&fixture, 200, 1);
}
