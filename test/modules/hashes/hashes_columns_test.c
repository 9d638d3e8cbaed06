/* Small hashes whose fields are alike: they take less, and nobody can tell otherwise. */
#include <criterion/criterion.h>
#include <criterion/new/assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "modules/hashes/hashes_packed.h"
#include "support/random.h"

#define FIELDS_MAX 200u
#define TEXT_MAX 48u
#define STEPS 4000u
#define HEAD 2u /* bytes in front of the first field of a hash that is not in columns */

/* What the hash must hold, in order. */
struct pair {
    char field[TEXT_MAX];
    char value[TEXT_MAX];
};

static struct gf_hash_packed packed;
static struct pair pairs[FIELDS_MAX + 1];
static uint32_t pairs_count;

static void init(void)
{
    pairs_count = 0;
    cr_assert(gf_hash_packed_init(&packed, false));
}

static void fini(void)
{
    gf_free(GF_MEMORY_DATA, packed.block.data);
}

TestSuite(hashes_columns, .init = init, .fini = fini);

static struct gf_packed_draft draft_of(const char *text)
{
    struct gf_packed_draft draft;

    gf_packed_draft(gf_bytes_of(text), &draft);
    return draft;
}

static void put(const char *field, const char *value)
{
    struct gf_packed_draft field_draft = draft_of(field);
    struct gf_packed_draft value_draft = draft_of(value);
    uint32_t index = 0;
    size_t offset;

    while (index < pairs_count && strcmp(pairs[index].field, field) != 0)
        index++;
    snprintf(pairs[index].field, TEXT_MAX, "%s", field);
    snprintf(pairs[index].value, TEXT_MAX, "%s", value);
    if (gf_hash_packed_find(&packed, &field_draft, &offset)) {
        cr_assert(index < pairs_count);
        cr_assert(gf_hash_packed_change(&packed, offset, &value_draft, 0));
    } else {
        cr_assert(eq(u32, index, pairs_count));
        cr_assert(gf_hash_packed_append(&packed, &field_draft, &value_draft, 0));
        pairs_count++;
    }
}

static void remove_at(uint32_t index)
{
    struct gf_packed_draft draft = draft_of(pairs[index].field);
    size_t offset;

    cr_assert(gf_hash_packed_find(&packed, &draft, &offset));
    gf_hash_packed_remove(&packed, offset);
    pairs_count--;
    memmove(&pairs[index], &pairs[index + 1], (pairs_count - index) * sizeof(pairs[0]));
}

static bool is_in_columns(void)
{
    uint16_t count;

    memcpy(&count, packed.block.data, sizeof(count));
    return (count & GF_HASH_IN_COLUMNS) != 0;
}

/* It holds the pairs, in their order, and decides by the bytes that they have with their heads. */
static void expect_pairs(void)
{
    size_t offset = gf_hash_packed_first(&packed);
    size_t size = HEAD;

    cr_assert(eq(u32, gf_hash_packed_count(&packed), pairs_count));
    for (uint32_t i = 0; i < pairs_count; i++) {
        struct gf_packed_draft field = draft_of(pairs[i].field);
        struct gf_packed_draft value = draft_of(pairs[i].value);
        struct gf_dict_entry entry;
        size_t found;

        cr_assert(gf_hash_packed_find(&packed, &field, &found));
        cr_assert(eq(sz, found, offset));
        offset = gf_hash_packed_read(&packed, offset, &entry);
        cr_assert(gf_packed_view_equals(&entry.key, gf_bytes_of(pairs[i].field)));
        cr_assert(gf_packed_view_equals(&entry.value, gf_bytes_of(pairs[i].value)));
        size += gf_packed_draft_size(&field) + gf_packed_draft_size(&value);
    }
    cr_assert(eq(sz, offset, packed.block.size));
    cr_assert(gf_hash_packed_fits(&packed, 0, size));
    cr_assert_not(gf_hash_packed_fits(&packed, 1, size));
}

/* Texts that are packed in different ways; number is below 1000. */
enum kind { BYTES, NUMBERS, DIGITS, UUIDS, NOTHING, KINDS };

static const char *text_of(enum kind kind, uint32_t number, char *text)
{
    switch (kind) {
    case BYTES:
        snprintf(text, TEXT_MAX, "name-%03" PRIu32, number);
        break;
    case NUMBERS: /* of two and of three bytes, on both sides of 0 */
        snprintf(text, TEXT_MAX, "%d", ((int)number - 500) * 131 + 7);
        break;
    case DIGITS:
        snprintf(text, TEXT_MAX, "%03" PRIu32 "000000000000f", number);
        break;
    case UUIDS:
        snprintf(text, TEXT_MAX, "%08" PRIx32 "-1111-4222-8333-%012" PRIx32, number * 7919, number);
        break;
    case NOTHING:
    case KINDS:
        text[0] = '\0';
        break;
    }
    return text;
}

static void fill(enum kind field, enum kind value, uint32_t count)
{
    char field_text[TEXT_MAX];
    char value_text[TEXT_MAX];

    for (uint32_t i = 0; i < count; i++)
        put(text_of(field, 400 + i, field_text), text_of(value, 600 - i, value_text));
}

/* Whatever the fields and values are, their heads stand once, and all is read back. */
Test(hashes_columns, alike_ones_are_without_heads)
{
    static const size_t sizes[KINDS] = {[BYTES] = 8, [NUMBERS] = 2, [DIGITS] = 8, [UUIDS] = 16};

    for (enum kind field = BYTES; field < NOTHING; field++)
        for (enum kind value = BYTES; value < KINDS; value++) {
            fill(field, value, 50);
            cr_expect(is_in_columns());
            cr_expect(eq(sz, packed.block.size - gf_hash_packed_first(&packed),
                         50 * (sizes[field] + sizes[value])));
            expect_pairs();
            fini();
            init();
        }
}

/* One of another kind, and each has its heads again: the fields stay what they are. */
Test(hashes_columns, another_kind_ends_it)
{
    fill(BYTES, NUMBERS, 20);
    cr_expect(is_in_columns());
    put("name-405", "12345678901");
    cr_expect_not(is_in_columns());
    expect_pairs();

    fini();
    init();
    fill(NUMBERS, UUIDS, 20);
    put("another", "thing");
    cr_expect_not(is_in_columns());
    expect_pairs();
}

/* Fields that expire are not in columns. */
Test(hashes_columns, an_expiry_ends_it)
{
    struct gf_packed_draft draft = draft_of("name-419");
    struct gf_dict_entry entry;
    size_t offset;

    fill(BYTES, BYTES, 20);
    cr_assert(gf_hash_packed_make_expiring(&packed));
    cr_assert(gf_hash_packed_find(&packed, &draft, &offset));
    cr_assert(gf_hash_packed_set_expire(&packed, offset, 1000));
    gf_hash_packed_read(&packed, offset, &entry);
    cr_expect(gf_packed_view_equals(&entry.value, gf_bytes_of("name-581")));
    cr_expect(eq(u64, entry.expire_ms, 1000));
    cr_expect(eq(u32, gf_hash_packed_purge(&packed, 1000, NULL), 1));
    cr_expect(eq(u32, gf_hash_packed_count(&packed), 19));
}

/* A hash of mostly one kind, changed in every way, against a plain list of its pairs. */
Test(hashes_columns, any_changes_in_any_order)
{
    struct test_random random = {.state = 7};
    enum kind field = BYTES, value = BYTES;
    uint32_t changes = 0; /* into columns, and out of them */
    char field_text[TEXT_MAX];
    char value_text[TEXT_MAX];

    for (uint32_t step = 0; step < STEPS; step++) {
        bool was_in_columns = is_in_columns();
        uint64_t chance = test_random_below(&random, 100);

        if (pairs_count == FIELDS_MAX || test_random_below(&random, 150) == 0) {
            while (pairs_count > 0)
                remove_at((uint32_t)test_random_below(&random, pairs_count));
            field = (enum kind)test_random_below(&random, KINDS);
            value = (enum kind)test_random_below(&random, KINDS);
        } else if (chance < 15 && pairs_count > 0) {
            remove_at((uint32_t)test_random_below(&random, pairs_count));
        } else {
            enum kind other = (enum kind)test_random_below(&random, KINDS);

            text_of(chance == 99 ? other : field, (uint32_t)test_random_below(&random, 1000),
                    field_text);
            text_of(chance == 98 ? other : value, (uint32_t)test_random_below(&random, 1000),
                    value_text);
            put(field_text, value_text);
        }
        changes += was_in_columns != is_in_columns();
        expect_pairs();
    }
    cr_expect(gt(u32, changes, 20));
}
