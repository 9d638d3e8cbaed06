/* Sets that are large enough for their graph to answer. */
#include "modules/vectorsets/set.h"

#include <criterion/criterion.h>
#include <stdarg.h>
#include <stdio.h>

#include "core/random.h"
#include "support/exec_reload.h"

#define COUNT 1500u
#define QUERIES 40u

static struct exec_fixture fixture;
static uint64_t seed = 1;

static void setup(void)
{
    exec_fixture_init(&fixture);
}

static void teardown(void)
{
    exec_fixture_deinit(&fixture);
}

TestSuite(vset, .init = setup, .fini = teardown, .timeout = 240);

static uint32_t draw(uint32_t below)
{
    return (uint32_t)(gf_random_next(&seed) % below);
}

__attribute__((format(printf, 2, 3))) static const char *run(struct exec_fixture *in,
                                                             const char *format, ...)
{
    char line[256];
    va_list list;

    va_start(list, format);
    vsnprintf(line, sizeof(line), format, list);
    va_end(list);
    cr_assert_neq(*exec_run(in, line), '-', "%s: %s", line, in->answer.data);
    return in->answer.data;
}

/* Good until the next call. */
static const char *vector_draw(void)
{
    static char text[128];
    int size = sprintf(text, "VALUES 8");

    for (int i = 0; i < 8; i++)
        size += sprintf(text + size, " %d", (int)draw(2001) - 1000);
    return text;
}

static void add(uint32_t number, const char *vector)
{
    run(&fixture, "VADD k %s e%u EF 30 M 8 SETATTR \"{\\\"n\\\":%u}\"", vector, number, number);
}

/* How many queries get exactly the answer of a scan. */
static uint32_t exact_count(const char *options)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < QUERIES; i++) {
        const char *vector = vector_draw();
        char *truth = strdup(run(&fixture, "VSIM k %s %s TRUTH", vector, options));

        count += strcmp(truth, run(&fixture, "VSIM k %s %s", vector, options)) == 0;
        free(truth);
    }
    return count;
}

Test(vset, the_graph_finds_the_nearest_also_after_removals_and_with_a_filter)
{
    for (uint32_t i = 0; i < COUNT; i++)
        add(i, vector_draw());
    cr_expect_geq(exact_count("EF 40"), QUERIES * 9 / 10);
    cr_expect_geq(exact_count("EF 40 FILTER .n%10==0"), QUERIES * 9 / 10);
    cr_expect_str_eq(run(&fixture, "VSIM k ELE e0 FILTER .n==777"), "*1\r\n$4\r\ne777\r\n");
    cr_expect_str_eq(run(&fixture, "VSIM k ELE e0 FILTER .n==777 FILTER-EF 1"), "*0\r\n");
    for (uint32_t i = 0; i < COUNT; i++)
        if (i % 3 != 0)
            run(&fixture, "VREM k e%u", i);
    cr_expect_geq(exact_count("EF 40"), QUERIES * 9 / 10);
}

Test(vset, many_equal_vectors_do_not_trap_a_search)
{
    for (uint32_t i = 0; i < COUNT; i++)
        add(i, i % 3 == 0 ? "VALUES 8 1 1 1 1 1 1 1 1" : vector_draw());
    cr_expect_geq(exact_count("EF 40 COUNT 3 FILTER .n%3"), QUERIES * 9 / 10);
    cr_expect_geq(exact_count("EF 40 COUNT 1"), QUERIES * 9 / 10);
    cr_expect_eq(atoi(run(&fixture, "VSIM k ELE e0 COUNT 300 EF 300 EPSILON 0.001") + 1), 300);
}

/* One of the two is loaded again and again, copied, and read. */
Test(vset, a_loaded_set_goes_on_like_the_original_to_the_last_link)
{
    struct exec_fixture other;

    exec_fixture_init(&other);
    for (uint32_t i = 0; i < COUNT; i++) {
        char line[200];

        if (draw(3) == 0)
            sprintf(line, "VREM k e%u", draw(400));
        else
            sprintf(line, "VADD k %s e%u EF 20 M 4 BIN", vector_draw(), draw(400));
        EXEC_EXPECT(&other, line, exec_run(&fixture, line));
        if (i % 100 != 99)
            continue;
        exec_reload(&other);
        run(&other, "COPY k copy");
        run(&other, "RENAME copy k");
        run(&other, "VSIM k %s EF 5 COUNT 5", vector_draw());
    }
    exec_expect_same(&fixture, &other);
    cr_expect_eq(exec_dump_and_restore(&other), 1);
    exec_fixture_deinit(&other);
}

/* Linking a large set anew would take minutes, and a restore of a backup would time out. */
Test(vset, restore_keeps_the_links)
{
    char *before[100];

    for (uint32_t i = 0; i < 3 * GF_COUNT(before); i++)
        add(i, vector_draw());
    for (uint32_t i = GF_COUNT(before); i < 2 * GF_COUNT(before); i++)
        run(&fixture, "VREM k e%u", i);
    for (uint32_t i = 0; i < GF_COUNT(before); i++)
        before[i] = strdup(run(&fixture, "VLINKS k e%u", i));
    exec_dump_and_restore(&fixture);
    for (uint32_t i = 0; i < GF_COUNT(before); i++) {
        cr_assert_str_eq(run(&fixture, "VLINKS k e%u", i), before[i]);
        free(before[i]);
    }
    exec_reload(&fixture);
}

/* The test suite of redis-py expects this of a hundred binary vectors that are all the same. */
Test(vset, one_of_many_equal_vectors_is_on_an_upper_layer)
{
    const struct gf_vset *set;
    uint32_t count = 0;

    for (uint32_t i = 0; i < 100; i++)
        add(i, "VALUES 1 1");
    set = gf_object_pointer(exec_find(&fixture, "k"));
    for (uint32_t number = 1; number <= gf_vset_count(set); number++)
        count += gf_points_at(set->points, number).level > 0;
    cr_expect_eq(count, 1);
}

Test(vset, names_stay_in_order_and_memory_comes_back)
{
    const struct gf_vset *set;
    size_t size;

    run(&fixture, "VADD k VALUES 1 1 last EF 1 M 4");
    set = gf_object_pointer(exec_find(&fixture, "k"));
    size = gf_vset_memory(set);
    cr_expect_lt(size, 1000);
    for (uint32_t i = 0; i < COUNT; i++)
        run(&fixture, "VADD k VALUES 1 1 %04u EF 1 M 4", i * 7 % COUNT);
    cr_expect_gt(set->order.blocks_count, 2);
    for (uint32_t i = 0; i + 1 < COUNT; i++)
        cr_assert_eq(atoi(run(&fixture, "VRANGE k (%04u + 1", i) + strlen("*1\r\n$4\r\n")), i + 1);
    for (uint32_t i = 0; i < COUNT; i++) {
        cr_assert_str_eq(run(&fixture, "VREM k %04u", i * 11 % COUNT), ":1\r\n");
        if (i % 300 == 0)
            gf_vset_check(set);
    }
    cr_expect_lt(gf_vset_memory(set), size + 400);
}

Test(vset, random_elements_differ_and_each_has_its_chance)
{
    for (uint32_t i = 0; i < 20; i++)
        run(&fixture, "VADD k VALUES 1 1 %c", 'a' + i);
    for (int count = 4; count <= 16; count += 12) {
        int hits[20] = {0};

        for (int round = 1; round <= 400; round++) {
            const char *at = strchr(run(&fixture, "VRANDMEMBER k %d", count), '$');
            uint32_t seen = 0;

            for (; *at; at += strlen("$1\r\nx\r\n")) {
                seen |= 1u << (at[4] - 'a');
                hits[at[4] - 'a']++;
            }
            cr_assert_eq(__builtin_popcount(seen), count);
        }
        for (int i = 0; i < 20; i++)
            cr_expect_leq(abs(hits[i] - 20 * count), 35);
    }
}
