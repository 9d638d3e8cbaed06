/* The layouts (shapes) of a run: how many bytes each needs, and conversion between them. */
#include "core/assert.h"
#include "modules/lists/run.h"
#include "modules/lists/run_parts.h"

#define MIXED_DIGITS_MIN 12u /* so many gain much more by packing than a mixed entry adds */

static uint8_t common_size(const char *prefix, uint32_t max, struct gf_bytes text)
{
    uint32_t size = 0;

    if (max > text.size)
        max = (uint32_t)text.size;
    while (size < max && prefix[size] == text.data[size])
        size++;
    return (uint8_t)size;
}

static inline bool shape_shares(const struct gf_run_shape *shape, const char *prefix,
                                struct gf_bytes text)
{
    return text.size >= shape->prefix_size && memcmp(prefix, text.data, shape->prefix_size) == 0;
}

bool gf_run_takes(const struct gf_run *run, const struct gf_item *item)
{
    const struct gf_run_shape *shape = &run->shape;

    if (run->count == GF_RUN_COUNT_MAX)
        return false;
    if (shape->numbers)
        return item->is_number && gf_number_size(item->number) <= shape->fixed_size;
    if (!gf_run_shape_is_mixed(shape))
        return item->text.size == (size_t)shape->prefix_size + shape->characters &&
               shape_shares(shape, run->data, item->text) &&
               (shape->coding == GF_CODING_PLAIN ||
                gf_digits_codings(gf_run_shape_rest(shape, item->text)) >> shape->coding & 1);
    return item->is_number || item->text.size > GF_RUN_SHORT_MAX ||
           shape_shares(shape, run->data, item->text);
}

struct gf_run_shape gf_run_shape_of(const struct gf_item *item)
{
    struct gf_run_shape shape = {.fixed_size = GF_RUN_MIXED};
    size_t size = item->text.size;

    if (item->is_number)
        return (struct gf_run_shape){.fixed_size = (uint8_t)gf_number_size(item->number),
                                     .numbers = true};
    if (size > GF_RUN_SHORT_MAX)
        return shape;
    shape.prefix_size = (uint8_t)(size < GF_RUN_PREFIX_MAX ? size : GF_RUN_PREFIX_MAX);
    shape.fixed_size = shape.characters = (uint8_t)(size - shape.prefix_size);
    return shape;
}

/* numbers_with - a run of numbers, and an item that is no number or a longer one. */
static struct gf_run_shape numbers_with(const struct gf_run *run, const struct gf_item *item)
{
    struct gf_run_shape shape = run->shape;

    if (item->is_number) {
        shape.fixed_size = (uint8_t)gf_number_size(item->number);
        return shape;
    }
    shape.fixed_size = GF_RUN_MIXED;
    shape.numbers = false;
    return shape;
}

static struct gf_run_shape shape_mixed(struct gf_run_shape shape)
{
    return (struct gf_run_shape){
        .prefix_size = shape.prefix_size, .fixed_size = GF_RUN_MIXED, .backward = shape.backward};
}

/* equal_with - a run of texts, and one more of their size. `shape` has the prefix of them all. Ids
 * without a common coding become a mixed run, in which each has its own. */
static struct gf_run_shape equal_with(const struct gf_run *run, struct gf_run_shape shape,
                                      struct gf_bytes text)
{
    uint32_t codings = gf_digits_codings(gf_run_shape_rest(&shape, text));
    bool has_ids = codings != 0 || (run->shape.coding != GF_CODING_PLAIN &&
                                    run->shape.prefix_size == shape.prefix_size);
    uint32_t offset = run->begin;
    struct gf_element element;

    for (uint32_t i = 0; i < run->count && codings != 0; i++) {
        offset = gf_run_get(run, offset, &element);
        codings &= gf_digits_codings(gf_run_shape_rest(&shape, gf_element_text(&element)));
    }
    shape.characters = (uint8_t)(text.size - shape.prefix_size);
    if (codings == 0 && has_ids && shape.characters >= MIXED_DIGITS_MIN)
        return shape_mixed(shape);
    shape.coding = (uint8_t)gf_digits_choose(codings);
    shape.fixed_size = (uint8_t)gf_digits_size(shape.coding, shape.characters);
    return shape;
}

struct gf_run_shape gf_run_shape_with(const struct gf_run *run, const struct gf_item *item)
{
    struct gf_run_shape shape = run->shape;
    size_t size = item->text.size;
    bool equal =
        !gf_run_shape_is_mixed(&shape) && size == (size_t)shape.prefix_size + shape.characters;

    if (run->count == GF_RUN_COUNT_MAX)
        return shape; /* no shape holds one more */
    if (shape.numbers)
        return numbers_with(run, item);
    if (equal || (!item->is_number && size <= GF_RUN_SHORT_MAX))
        shape.prefix_size = common_size(run->data, shape.prefix_size, item->text);
    return equal ? equal_with(run, shape, item->text) : shape_mixed(shape);
}

uint32_t gf_run_recode_size(const struct gf_run *run, const struct gf_run_shape *shape)
{
    struct gf_element element;
    uint32_t offset = run->begin;
    uint32_t size = 0;

    if (!gf_run_shape_is_mixed(shape))
        return run->count * shape->fixed_size;
    for (uint32_t i = 0; i < run->count; i++) {
        struct gf_item item;

        offset = gf_run_get(run, offset, &element);
        item = gf_element_item(&element);
        size += gf_run_shape_entry_size(shape, &item);
    }
    return size;
}

void gf_run_recode(const struct gf_run *run, uint32_t first, uint32_t count, struct gf_run *to)
{
    uint32_t offset = gf_run_seek(run, first);
    struct gf_element element;

    GF_ASSERT(first + count <= run->count);
    for (uint32_t i = 0; i < count; i++) {
        struct gf_item item;

        offset = gf_run_get(run, offset, &element);
        item = gf_element_item(&element);
        GF_VERIFY(gf_run_takes(to, &item));
        gf_run_insert(to, to->end, &item);
    }
}

void gf_run_check(const struct gf_run *run)
{
    struct gf_element element;
    uint32_t offset = run->begin;
    uint32_t weight = 0;

    GF_ASSERT(run->count <= GF_RUN_COUNT_MAX);
    GF_ASSERT(run->begin >= run->shape.prefix_size);
    GF_ASSERT(run->end <= run->capacity);
    for (uint32_t i = 0; i < run->count; i++) {
        struct gf_item item;

        GF_ASSERT(gf_run_seek(run, i) == offset);
        offset = gf_run_get(run, offset, &element);
        item = gf_element_item(&element);
        weight += gf_item_weight(&item);
        GF_ASSERT(!gf_run_shape_is_mixed(&run->shape) || !item.is_number || element.is_number);
    }
    GF_ASSERT(offset == run->end);
    GF_ASSERT(weight == run->weight);
    GF_ASSERT(run->count == 0 || gf_run_last(run) == gf_run_seek(run, run->count - 1u));
}
