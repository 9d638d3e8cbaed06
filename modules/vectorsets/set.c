/* See set.h. */
#include "modules/vectorsets/set.h"

#include "core/alloc.h"
#include "core/hash.h"
#include "core/random.h"
#include "modules/vectorsets/quantize.h"

#define ELEMENT_STEPS 4u

struct gf_vset *gf_vset_create(const struct gf_vset_shape *shape)
{
    struct gf_vset *set = gf_alloc_zero(GF_MEMORY_DATA, sizeof(*set));

    if (shape)
        gf_vset_shape_set(set, shape);
    return set;
}

void gf_vset_shape_set(struct gf_vset *set, const struct gf_vset_shape *shape)
{
    struct gf_vector_space space = gf_vset_space(shape);

    GF_ASSERT(!set->points && gf_vset_shape_is_valid(shape));
    set->shape = *shape;
    set->points = gf_points_create(&space, shape->m);
}

bool gf_vset_destroy_slice(struct gf_vset *set, uint64_t budget)
{
    if (!gf_vset_order_free_slice(&set->order, budget) ||
        (set->points && !gf_points_destroy_slice(set->points, 1 + budget / ELEMENT_STEPS)))
        return false;
    gf_free(GF_MEMORY_DATA, set);
    return true;
}

void gf_vset_destroy(struct gf_vset *set, struct gf_pace *pace)
{
    while (!gf_vset_destroy_slice(set, 64))
        gf_pace_step(pace, 64);
}

struct gf_vset *gf_vset_copy(const struct gf_vset *set, struct gf_pace *pace)
{
    struct gf_vset *copy = gf_vset_create(NULL);

    *copy = (struct gf_vset){.shape = set->shape,
                             .points = gf_points_copy(set->points, pace),
                             .puts_count = set->puts_count,
                             .digest = set->digest,
                             .attributes_count = set->attributes_count};
    if (copy->points && gf_vset_order_copy(&copy->order, &set->order, pace))
        return copy;
    gf_vset_destroy(copy, pace);
    return NULL;
}

bool gf_vset_defrag(struct gf_vset *set, struct gf_defrag_walk *walk)
{
    return gf_points_defrag(set->points, walk) && gf_vset_order_defrag(&set->order, walk);
}

size_t gf_vset_memory(const struct gf_vset *set)
{
    return gf_alloc_size(set) + set->order.memory +
           (set->points ? gf_points_memory(set->points) : 0);
}

uint64_t gf_vset_steps(const struct gf_vset *set)
{
    return (uint64_t)gf_vset_count(set) * ELEMENT_STEPS + gf_vset_memory(set) / GF_PACE_STEP_SIZE;
}

static struct gf_vset_spot spot_of(const struct gf_vset *set, struct gf_bytes name)
{
    return gf_vset_order_seek(&set->order, set->points, name);
}

static uint32_t number_at(const struct gf_vset *set, struct gf_vset_spot spot, struct gf_bytes name)
{
    const uint32_t *number = gf_vset_order_at(&set->order, spot);

    return number && gf_bytes_equal(gf_vset_at(set, *number).name, name) ? *number : 0;
}

uint32_t gf_vset_find(const struct gf_vset *set, struct gf_bytes name)
{
    return number_at(set, spot_of(set, name), name);
}

/* ---- changes --------------------------------------------------------------------------------- */

static uint64_t element_digest(const struct gf_vset *set, struct gf_vset_element element)
{
    const float scales[] = {element.vector.norm, element.vector.range};
    uint64_t hash = gf_hash64(element.name.data, element.name.size, 0);

    hash = gf_hash64(element.attributes.data, element.attributes.size, hash);
    hash = gf_hash64(scales, sizeof(scales), hash);
    return gf_hash64(element.vector.data, gf_vset_vector_size(&set->shape), hash);
}

/* Takes an element into the set's sums with `sign` 1, and out of them with -1. */
static void sums_add(struct gf_vset *set, uint32_t number, int sign)
{
    struct gf_vset_element element = gf_vset_at(set, number);

    set->digest += (uint64_t)sign * element_digest(set, element);
    set->attributes_count += (uint32_t)sign * (element.attributes.size > 0);
}

/* NULL without memory. */
static struct gf_vset_label *label_create(const struct gf_vset_element *element,
                                          struct gf_pace *pace)
{
    size_t size = element->name.size + element->attributes.size;
    struct gf_vset_label *label =
        size <= UINT32_MAX ? gf_alloc_try(GF_MEMORY_DATA, sizeof(*label) + size) : NULL;

    if (!label)
        return NULL;
    *label = (struct gf_vset_label){.norm = element->vector.norm,
                                    .range = element->vector.range,
                                    .name_size = (uint32_t)element->name.size,
                                    .attributes_size = (uint32_t)element->attributes.size};
    gf_pace_copy(pace, label->bytes, element->name);
    gf_pace_copy(pace, label->bytes + label->name_size, element->attributes);
    return label;
}

bool gf_vset_relabel(struct gf_vset *set, uint32_t number, const struct gf_vset_element *element,
                     struct gf_pace *pace)
{
    struct gf_vset_label *label = label_create(element, pace);

    if (!label)
        return false;
    sums_add(set, number, -1);
    gf_points_relabel(set->points, number, label);
    sums_add(set, number, 1);
    return true;
}

/* A new point comes first, since that can fail. It is the last, so it gets the old one's number. */
static uint32_t point_put(struct gf_vset *set, const struct gf_vset_element *element, uint32_t ef,
                          struct gf_pace *pace)
{
    struct gf_point point = {.data = element->vector.data, .label = label_create(element, pace)};
    struct gf_vset_spot spot = spot_of(set, element->name);
    uint32_t number = number_at(set, spot, element->name);
    uint64_t seed = set->puts_count;

    if (!point.label || !gf_points_add(set->points, point, gf_random_next(&seed), ef, pace))
        return 0;
    if (number) {
        sums_add(set, number, -1);
        gf_points_remove(set->points, number, pace);
    } else if (gf_vset_order_insert(&set->order, spot, gf_vset_count(set))) {
        number = gf_vset_count(set);
    } else {
        gf_points_remove(set->points, gf_vset_count(set), pace);
        return 0;
    }
    sums_add(set, number, 1);
    return number;
}

uint32_t gf_vset_put(struct gf_vset *set, const struct gf_vset_element *element, uint32_t ef,
                     struct gf_pace *pace)
{
    uint32_t number = gf_vset_find(set, element->name);

    if (!number || memcmp(gf_vset_at(set, number).vector.data, element->vector.data,
                          gf_vset_vector_size(&set->shape)) != 0)
        number = point_put(set, element, ef, pace);
    else if (!gf_vset_relabel(set, number, element, pace))
        number = 0;
    set->puts_count += number != 0;
    return number;
}

/* Leaves the element only in the graph. */
static void element_forget(struct gf_vset *set, uint32_t number)
{
    sums_add(set, number, -1);
    gf_vset_order_remove(&set->order, spot_of(set, gf_vset_at(set, number).name));
}

void gf_vset_remove(struct gf_vset *set, uint32_t number, struct gf_pace *pace)
{
    uint32_t last = gf_vset_count(set);

    element_forget(set, number);
    if (number != last)
        *gf_vset_order_at(&set->order, spot_of(set, gf_vset_at(set, last).name)) = number;
    gf_points_remove(set->points, number, pace);
}

/* The reverse of element_forget. False without memory, or if another element has its name. */
static bool element_enter(struct gf_vset *set, uint32_t number)
{
    struct gf_bytes name = gf_vset_at(set, number).name;
    struct gf_vset_spot spot = spot_of(set, name);

    sums_add(set, number, 1);
    return !number_at(set, spot, name) && gf_vset_order_insert(&set->order, spot, number);
}

bool gf_vset_add_unlinked(struct gf_vset *set, const struct gf_vset_element *element,
                          uint32_t level, struct gf_pace *pace)
{
    struct gf_point point = {element->vector.data, label_create(element, pace), level};

    set->puts_count++;
    return point.label && gf_points_add_unlinked(set->points, point) &&
           element_enter(set, gf_vset_count(set));
}

bool gf_vset_load(struct gf_vset *set, uint32_t number, const struct gf_vset_element *element,
                  uint32_t level)
{
    struct gf_point point = {element->vector.data, label_create(element, NULL), level};

    if (number >= 1 && number <= gf_vset_count(set))
        element_forget(set, number);
    return point.label && gf_points_put(set->points, number, point) && element_enter(set, number);
}

void gf_vset_pop(struct gf_vset *set)
{
    element_forget(set, gf_vset_count(set));
    gf_points_pop(set->points);
}

void gf_vset_check(const struct gf_vset *set)
{
    uint64_t digest = 0;
    uint32_t attributes_count = 0, count = 0;

    for (struct gf_vset_spot spot = {0}; gf_vset_order_at(&set->order, spot); count++)
        gf_vset_order_next(&set->order, &spot);
    GF_ASSERT(count == gf_vset_count(set));
    for (uint32_t number = 1; number <= count; number++) {
        struct gf_vset_element element = gf_vset_at(set, number);

        GF_ASSERT(gf_vset_find(set, element.name) == number);
        digest += element_digest(set, element);
        attributes_count += element.attributes.size > 0;
    }
    GF_ASSERT(digest == set->digest && attributes_count == set->attributes_count);
}
