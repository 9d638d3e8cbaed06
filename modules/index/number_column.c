/* The tree of a NUMERIC or GEO field: its changes, ranges and areas. */
#include "modules/index/index_parts.h"

#include <math.h>

#include "core/alloc.h"
#include "modules/index/docset_chunk.h"

#define SIGN ((uint64_t)1 << 63)
#define RADIANS (M_PI / 180) /* of a degree */
#define CELLS_MAX 32u        /* that cover a circle */
#define CHANGE_STEPS 6u
#define LEAF_STEPS 4u
#define DISTANCE_STEPS 2u
#define ADDED_PER_CHUNK_MAX 48u /* more matches are collected as bits */

/* Keys are in the order of their numbers. -0 has the key of 0. */
static uint64_t key_of(double number)
{
    uint64_t bits = 0;

    if (number != 0)
        memcpy(&bits, &number, sizeof(bits));
    return bits & SIGN ? ~bits : bits | SIGN;
}

static double number_of(uint64_t key)
{
    uint64_t bits = key & SIGN ? key ^ SIGN : ~key;
    double number;

    memcpy(&number, &bits, sizeof(number));
    return number;
}

static bool number_at(struct gf_bytes numbers, size_t at, double *ret_number)
{
    if (at >= numbers.size / sizeof(double))
        return false;
    memcpy(ret_number, numbers.data + at * sizeof(double), sizeof(double));
    return true;
}

/* ---- changes ------------------------------------------------------------------------------- */

void gf_number_column_add(struct gf_index_change *change, struct gf_index_column *column,
                          struct gf_bytes numbers)
{
    size_t *held = &change->index->columns_size;
    double number;

    if (numbers.size > sizeof(double))
        gf_index_change_require(change, gf_docset_insert(&column->multivalued, change->doc, held));
    if (column->field->flags & GF_FIELD_NOINDEX)
        return;
    for (size_t i = 0;
         number_at(numbers, i, &number) && gf_budget_step(change->budget, CHANGE_STEPS); i++) {
        struct gf_tree_probe pair = {.key = key_of(number), .id = change->doc};

        gf_index_change_require(change, gf_tree_add(&column->numbers, &pair, held));
        gf_index_change_pay(change);
    }
}

void gf_number_column_remove(struct gf_index_change *change, struct gf_index_column *column,
                             struct gf_bytes numbers)
{
    size_t *held = &change->index->columns_size;
    double number;

    if (numbers.size > sizeof(double))
        gf_docset_remove(&column->multivalued, change->doc, held);
    for (size_t i = 0; number_at(numbers, i, &number); i++) {
        struct gf_tree_probe pair = {.key = key_of(number), .id = change->doc};

        gf_tree_remove(&column->numbers, &pair, held);
        gf_pace_step(change->budget->pace, CHANGE_STEPS);
    }
}

/* ---- numbers ------------------------------------------------------------------------------- */

bool gf_index_number(const struct gf_index *index, const struct gf_field *field, uint32_t doc,
                     uint32_t at, double *ret_number)
{
    return number_at(gf_index_field_section(index, field, doc, 0), at, ret_number);
}

bool gf_index_is_multivalued(const struct gf_index *index, const struct gf_field *field)
{
    return index->columns[field->number].multivalued.count > 0;
}

struct gf_number_walk gf_index_numbers(const struct gf_index *index, const struct gf_field *field,
                                       struct gf_number_range range, bool descends)
{
    const struct gf_tree *tree = &index->columns[field->number].numbers;
    uint64_t first = gf_tree_rank(tree, key_of(range.min) + range.excludes_min);
    uint64_t end = gf_tree_rank(tree, key_of(range.max) + !range.excludes_max);

    if (first >= end)
        return (struct gf_number_walk){0};
    return (struct gf_number_walk){
        .cursor = gf_tree_at(tree, descends ? end - 1 : first),
        .left = end - first,
        .descends = descends,
    };
}

bool gf_number_walk_next(struct gf_number_walk *walk, double *ret_number, uint32_t *ret_doc)
{
    if (walk->left == 0)
        return false;
    *ret_number = number_of(gf_tree_key(walk->cursor));
    *ret_doc = gf_tree_id(walk->cursor);
    walk->left--;
    if (walk->descends)
        gf_tree_previous(&walk->cursor);
    else
        gf_tree_next(&walk->cursor);
    return true;
}

static void walk_set_bits(struct gf_number_walk walk, uint64_t *bits, struct gf_budget *budget)
{
    while (walk.left > 0 && gf_budget_step(budget, LEAF_STEPS)) {
        const struct gf_tree_node *leaf = walk.cursor.leaf;

        for (uint32_t i = 0; leaf->next && i < GF_TREE_WIDTH; i += 16)
            __builtin_prefetch(&leaf->next->ids[i]);
        __builtin_prefetch(leaf->next);
        for (uint32_t i = walk.cursor.at; i < leaf->count && walk.left > 0; i++, walk.left--)
            bits[leaf->ids[i] / 64] |= (uint64_t)1 << (leaf->ids[i] % 64);
        walk.cursor = (struct gf_tree_cursor){.leaf = leaf->next};
    }
}

static bool walk_unite_bits(struct gf_number_walk walk, uint64_t bits_count, struct gf_docset *set,
                            struct gf_budget *budget)
{
    uint64_t *bits = gf_alloc_zero_try(GF_MEMORY_OTHER, bits_count / 8);

    if (!bits)
        return gf_budget_close(budget, GF_BUDGET_NO_MEMORY);
    walk_set_bits(walk, bits, budget);
    gf_docset_unite_bits(set, bits, bits_count, budget);
    gf_free(GF_MEMORY_OTHER, bits);
    return gf_budget_is_open(budget);
}

/* Adds the documents of a walk one by one: all, or those in an area. */
static bool walk_add(struct gf_number_walk walk, const struct gf_geo_area *area,
                     struct gf_docset *set, struct gf_budget *budget)
{
    double number, distance;
    uint32_t doc;

    while (gf_budget_step(budget, area ? DISTANCE_STEPS : 1) &&
           gf_number_walk_next(&walk, &number, &doc)) {
        if (area && !gf_geo_area_has(area, gf_geo_point_of(number), &distance))
            continue;
        if (!gf_docset_add(set, doc))
            gf_budget_close(budget, GF_BUDGET_NO_MEMORY);
    }
    return gf_budget_is_open(budget);
}

bool gf_index_range(const struct gf_index *index, const struct gf_field *field,
                    struct gf_number_range range, struct gf_docset *set, struct gf_budget *budget)
{
    const struct gf_index_column *column = &index->columns[field->number];
    struct gf_number_walk walk = gf_index_numbers(index, field, range, false);
    uint64_t chunks_count = gf_roster_end(&index->docs) / GF_DOCSET_CHUNK_RANGE + 1;

    if (column->multivalued.count == 0 && walk.left == column->having.count)
        return gf_docset_unite(set, &column->having, budget);
    if (walk.left > chunks_count * ADDED_PER_CHUNK_MAX)
        return walk_unite_bits(walk, chunks_count * GF_DOCSET_CHUNK_RANGE, set, budget);
    return walk_add(walk, NULL, set, budget);
}

/* ---- positions ----------------------------------------------------------------------------- */

static struct gf_number_range range_of(struct gf_geo_cell cell)
{
    uint32_t shift = 2 * (GF_GEO_STEPS - cell.steps);
    uint64_t number = gf_geo_cell_number(cell);

    return (struct gf_number_range){.min = (double)(number << shift),
                                    .max = (double)((number + 1) << shift),
                                    .excludes_max = true};
}

/* West and east may be beyond the 180th meridian. The cells of GEOSEARCH are of no use here: like
 * those of Redis, they miss points of a circle that comes near a pole. */
static struct gf_geo_box box_around(struct gf_geo_point center, double radius)
{
    double degree = gf_geo_distance((struct gf_geo_point){0}, (struct gf_geo_point){.lat = 1});
    double height = (fmax(radius, 0) + 1) / degree, width = GF_GEO_LON_MAX;

    if (fabs(center.lat) + height < 90)
        width = asin(fmin(1, sin(height * RADIANS) / cos(center.lat * RADIANS))) / RADIANS;
    return (struct gf_geo_box){
        .west = center.lon - width,
        .east = center.lon + width,
        .south = fmax(center.lat - height, -GF_GEO_LAT_MAX),
        .north = fmin(center.lat + height, GF_GEO_LAT_MAX),
    };
}

/* The columns or rows of a grid that cover some degrees. They are to be taken modulo 2^steps. */
struct lines {
    uint32_t first, count;
};

static struct lines lines_over(double from, double to, double max, uint32_t steps)
{
    double all = 1u << steps;
    double first = floor((from + max) / (2 * max) * all),
           last = floor((to + max) / (2 * max) * all);

    return (struct lines){(uint32_t)(first + all), (uint32_t)fmin(last - first + 1, all)};
}

bool gf_index_area(const struct gf_index *index, const struct gf_field *field,
                   const struct gf_geo_area *area, struct gf_docset *set, struct gf_budget *budget)
{
    struct gf_geo_box box = box_around(area->center, area->radius);
    struct gf_geo_cell cell = {.steps = GF_GEO_STEPS + 1};
    struct lines columns, rows;

    GF_ASSERT(!area->is_box && !area->polygon && gf_geo_is_valid(area->center));
    do {
        cell.steps--;
        columns = lines_over(box.west, box.east, GF_GEO_LON_MAX, cell.steps);
        rows = lines_over(box.south, box.north, GF_GEO_LAT_MAX, cell.steps);
    } while ((uint64_t)columns.count * rows.count > CELLS_MAX);
    for (uint32_t i = 0; i < columns.count * rows.count; i++) {
        cell.column = (columns.first + i / rows.count) % (1u << cell.steps);
        cell.row = (rows.first + i % rows.count) % (1u << cell.steps);
        walk_add(gf_index_numbers(index, field, range_of(cell), false), area, set, budget);
    }
    return gf_budget_is_open(budget);
}
