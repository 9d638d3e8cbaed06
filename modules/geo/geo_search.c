/* A search: the cells around the area are ranges of scores; what is in them and in the area is
 * found, then sorted.
 */
#include "modules/geo/geo_search.h"

#include <stdio.h>

#include "core/assert.h"

#define DISTANCE_TEXT_MAX 340
#define EDGES_PER_STEP 16

bool gf_geo_read_point(struct gf_exec *x, struct gf_geo_point *ret_point)
{
    struct gf_geo_point point;
    char lon[DISTANCE_TEXT_MAX];
    char lat[DISTANCE_TEXT_MAX];

    point.lon = gf_args_next_double(x->args);
    point.lat = gf_args_next_double(x->args);
    if (!gf_args_ok(x->args, x->reply))
        return false;
    if (!gf_geo_is_valid(point)) {
        snprintf(lon, sizeof(lon), "%f", point.lon);
        snprintf(lat, sizeof(lat), "%f", point.lat);
        gf_reply_error_explain(x->reply, GF_MSG_GEO_POINT, lon, lat);
        return false;
    }
    *ret_point = point;
    return true;
}

bool gf_geo_parse_unit(struct gf_exec *x, struct gf_bytes word, double *ret_metres)
{
    double metres = gf_geo_unit_metres(word);

    if (metres == 0) {
        gf_reply_error(x->reply, GF_MSG_GEO_UNIT);
        return false;
    }
    *ret_metres = metres;
    return true;
}

void gf_geo_reply_distance(struct gf_reply *reply, double distance)
{
    char text[DISTANCE_TEXT_MAX];
    int size = snprintf(text, sizeof(text), "%.4f", distance);

    GF_ASSERT(size > 0);
    GF_ASSERT(size < DISTANCE_TEXT_MAX);
    gf_reply_bulk(reply, (struct gf_bytes){.data = text, .size = (size_t)size});
}

void gf_geo_reply_point(struct gf_reply *reply, struct gf_geo_point point)
{
    gf_reply_array(reply, 2);
    gf_reply_long_double(reply, point.lon);
    gf_reply_long_double(reply, point.lat);
}

/* As many as were asked for, where any will do. */
static bool has_enough(const struct gf_geo_search *search, const struct gf_rows *found)
{
    return search->any && found->count >= search->count;
}

/* Steps of gf_exec_pause that it takes to test one place. */
static uint32_t place_cost(const struct gf_geo_search *search)
{
    return 1 + (search->area.polygon != NULL ? search->area.polygon->count / EDGES_PER_STEP : 0);
}

static bool same_cell(struct gf_geo_cell a, struct gf_geo_cell b)
{
    return a.column == b.column && a.row == b.row && a.steps == b.steps;
}

/* Returns how many members have scores in the cell. */
static uint64_t cell_begin(struct gf_geo_cell cell, const struct gf_zset *zset,
                           struct gf_geo_stretch *ret_stretch)
{
    uint32_t shift = 2 * (GF_GEO_STEPS - cell.steps);
    uint64_t number = gf_geo_cell_number(cell);
    struct gf_order_bound first = gf_order_bound_score((double)(number << shift), false);
    struct gf_order_bound end = gf_order_bound_score((double)((number + 1) << shift), false);

    ret_stretch->first = gf_zset_below(zset, &first);
    ret_stretch->end = end.score;
    return zset->tree == NULL ? zset->count : gf_zset_below(zset, &end) - ret_stretch->first;
}

/* Big areas have few cells around them: the same one may come twice, and once is enough. */
uint64_t gf_geo_search_begin(struct gf_geo_search *search, const struct gf_zset *zset)
{
    struct gf_geo_cell cells[GF_GEO_CELLS];
    uint64_t count = 0;
    uint32_t last = 0;

    search->stretches_count = 0;
    gf_geo_area_cells(&search->area, cells);
    for (uint32_t i = 0; i < GF_GEO_CELLS; i++) {
        if (cells[i].steps == 0 || (last > 0 && same_cell(cells[i], cells[last])))
            continue;
        count += cell_begin(cells[i], zset, &search->stretches[search->stretches_count++]);
        last = i;
    }
    return count * place_cost(search);
}

/* The places in the area out of one stretch; false when there is no memory. */
static bool stretch_search(struct gf_exec *x, const struct gf_geo_search *search,
                           struct gf_zset_walk *walk, double end, struct gf_rows *found)
{
    struct gf_order_pair pair;

    while (!has_enough(search, found) && gf_zset_walk_next(walk, &pair) && pair.score < end) {
        struct gf_geo_found *place;
        double distance;

        gf_exec_pause(x, place_cost(search));
        if (!gf_geo_area_has(&search->area, gf_geo_point_of(pair.score), &distance))
            continue;
        place = gf_rows_add(found);
        if (place == NULL)
            return false;
        *place = (struct gf_geo_found){
            .member = walk->member, .score = pair.score, .distance = distance};
    }
    return true;
}

static bool stretches_search(struct gf_exec *x, const struct gf_geo_search *search,
                             const struct gf_zset *zset, struct gf_rows *found)
{
    struct gf_zset_walk walk;

    for (uint32_t i = 0; i < search->stretches_count && !has_enough(search, found); i++) {
        gf_zset_walk_init(&walk, zset, search->stretches[i].first, UINT64_MAX, false);
        if (!stretch_search(x, search, &walk, search->stretches[i].end, found))
            return false;
    }
    return true;
}

/* Equally far ones stay in the order in which they were found. */
static int nearer(const void *context, const void *a, const void *b)
{
    const struct gf_geo_found *left = a;
    const struct gf_geo_found *right = b;

    (void)context;
    return (left->distance > right->distance) - (left->distance < right->distance);
}

static int farther(const void *context, const void *a, const void *b)
{
    return nearer(context, b, a);
}

bool gf_geo_search_run(struct gf_exec *x, const struct gf_geo_search *search,
                       const struct gf_zset *zset, struct gf_rows *ret_found)
{
    struct gf_rows found = {.size = sizeof(struct gf_geo_found)};
    enum gf_geo_order order = search->order;
    bool room = stretches_search(x, search, zset, &found);

    /* The first few of them are the nearest, unless any will do. */
    if (search->count > 0 && !search->any && order == GF_GEO_UNSORTED)
        order = GF_GEO_NEAREST;
    if (room && order != GF_GEO_UNSORTED)
        room = gf_rows_sort(&found, order == GF_GEO_NEAREST ? nearer : farther, NULL, &x->pace);
    if (!room) {
        gf_rows_deinit(&found, &x->pace);
        return false;
    }
    if (search->count > 0 && found.count > search->count)
        found.count = search->count;
    *ret_found = found;
    return true;
}
