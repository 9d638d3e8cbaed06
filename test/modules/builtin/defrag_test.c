/* Every block of a value moves, and nobody can tell. */
#include "modules/builtin/defrag.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/alloc.h"
#include "modules/zsets/zsets.h"
#include "support/exec_reload.h"

#define ELEMENTS 1500u

/* A command is its text, then the element's number if it has one, then the element likewise. */
struct form {
    const char *text;
    const char *behind_number; /* NULL: it has none */
    const char *behind_element;
};

static const struct kind {
    struct form add, remove;
} kinds[] = {
    {{"RPUSH k", NULL, ""}, {"LREM k 1", NULL, ""}},
    {{"XADD k", " f", ""}, {"XDEL k", "", NULL}},
    {{"HSETEX k EX 100 FIELDS 1", "", ""}, {"HDEL k", "", NULL}},
    {{"ARSET k", "", ""}, {"ARDEL k", "", NULL}},
    {{"SADD k", NULL, ""}, {"SREM k", NULL, ""}},
    {{"ZADD k", "", ""}, {"ZREM k", NULL, ""}},
    {{"VADD k VALUES 2 1", "", " M 4 EF 1"}, {"VREM k", NULL, ""}},
    {{"FT.SUGADD k", NULL, " 1"}, {"FT.SUGDEL k", NULL, ""}},
};

static struct exec_fixture moved, still;
static size_t moved_size;

static void setup(void)
{
    exec_fixture_init(&moved);
    exec_fixture_init(&still);
}

static void teardown(void)
{
    exec_fixture_deinit(&moved);
    exec_fixture_deinit(&still);
}

TestSuite(defrag_values, .init = setup, .fini = teardown, .timeout = 120);

/* Every other element has a block of its own in a dict. */
static void run(const struct form *form, uint32_t number)
{
    int width = number % 2 && form->text[0] != 'F' ? (form->text[0] == 'A' ? 600 : 300) : 40;
    char line[1024];
    int size = sprintf(line, "%s", form->text);

    if (form->behind_number)
        size += sprintf(line + size, " %u%s", number, form->behind_number);
    if (form->behind_element)
        sprintf(line + size, " \"%-*ux\"%s", width, number, form->behind_element);
    cr_assert_neq(*exec_run(&still, line), '-', "%s", still.answer.data);
    EXEC_EXPECT(&moved, line, still.answer.data);
}

/* Returns the value's bytes. */
static size_t fill(const struct kind *kind)
{
    run(&(struct form){.text = "DEL k"}, 0);
    for (uint32_t i = 1; i <= ELEMENTS; i++)
        run(&kind->add, i);
    return strtoul(exec_run(&moved, "MEMORY USAGE k SAMPLES 0") + 1, NULL, 10);
}

static void *move_any(struct gf_defrag_walk *walk, const void *block, size_t size)
{
    void *other = gf_alloc(GF_MEMORY_DATA, size);

    (void)walk;
    moved_size += gf_alloc_size(block);
    if (gf_alloc_size(other) == size)
        return other;
    gf_free(GF_MEMORY_DATA, other);
    return NULL;
}

static bool step(struct gf_defrag_walk *walk)
{
    const struct gf_object *object = exec_find(&moved, "k");
    bool is_done;

    walk->budget = 16;
    is_done = gf_object_defrag(object, walk);
    cr_assert_gt(walk->budget, -256);
    if (is_done && gf_object_type(object) == GF_TYPE_ZSET)
        gf_order_check(&((struct gf_zset_tree *)gf_object_pointer(object))->order);
    return is_done;
}

Test(defrag_values, a_walk_meets_each_block_once)
{
    for (const struct kind *kind = kinds; kind < kinds + GF_COUNT(kinds); kind++) {
        struct gf_defrag_walk walk = {.visit = move_any};
        size_t size = fill(kind);

        moved_size = 0;
        while (!step(&walk))
            continue;
        cr_expect(moved_size <= size && moved_size > size - size / 25, "%s: %zu of %zu bytes",
                  kind->add.text, moved_size, size);
        exec_expect_same(&moved, &still);
    }
}

Test(defrag_values, commands_may_change_the_value_between_steps)
{
    for (const struct kind *kind = kinds; kind < kinds + GF_COUNT(kinds); kind++) {
        struct gf_defrag_walk walk = {.visit = move_any};

        (void)fill(kind);
        for (uint32_t i = 1; i <= ELEMENTS; i++) {
            run(&kind->remove, i * 7 % ELEMENTS + 1);
            if (i % 5 == 0)
                run(&kind->add, ELEMENTS + i);
            if (step(&walk))
                walk = (struct gf_defrag_walk){.visit = move_any};
        }
        exec_expect_same(&moved, &still);
    }
}

/* Room inside a block would be out of any walk's reach. */
Test(defrag_values, blocks_shrink_when_half_of_their_elements_go)
{
    for (const struct kind *kind = kinds; kind < kinds + GF_COUNT(kinds); kind++) {
        size_t size = fill(kind);

        for (uint32_t i = 1; i <= ELEMENTS; i++) {
            if (i % 4 < 2)
                run(&kind->remove, i);
        }
        cr_expect_lt(strtoul(exec_run(&moved, "MEMORY USAGE k SAMPLES 0") + 1, NULL, 10),
                     size / 4 * 3, "%s", kind->add.text);
    }
}
