/* The search for places inside an area, and the arguments and replies that geo commands share. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "modules/geo/geohash.h"
#include "modules/shapes/rows.h"
#include "modules/zsets/zsets.h"

/* Words. They return false when what they found is a mistake, and have answered it then. */

/* gf_geo_read_point - the next two words: longitude and latitude. */
bool gf_geo_read_point(struct gf_exec *x, struct gf_geo_point *ret_point);
/* gf_geo_parse_unit - "m", "km", "ft", "mi". */
bool gf_geo_parse_unit(struct gf_exec *x, struct gf_bytes word, double *ret_metres);

/* gf_geo_reply_distance - with four digits behind the point. */
void gf_geo_reply_distance(struct gf_reply *reply, double distance);
/* gf_geo_reply_point - longitude and latitude. */
void gf_geo_reply_point(struct gf_reply *reply, struct gf_geo_point point);

enum gf_geo_order { GF_GEO_UNSORTED, GF_GEO_NEAREST, GF_GEO_FARTHEST };

/* Members whose scores are in one cell. */
struct gf_geo_stretch {
    uint64_t first; /* rank */
    double end;     /* score of the next cell */
};

/* A search. */
struct gf_geo_search {
    struct gf_geo_area area;
    double unit; /* metres of what distances are told in */
    enum gf_geo_order order;
    uint64_t count;                                /* 0 = all */
    bool any;                                      /* any `count` of them, not the nearest */
    struct gf_geo_stretch stretches[GF_GEO_CELLS]; /* where to look: gf_geo_search_begin */
    uint32_t stretches_count;
};

/* A place that was found. */
struct gf_geo_found {
    struct gf_packed_view member; /* good as long as the sorted set */
    double score;
    double distance; /* metres */
};

/* gf_geo_search_begin - finds out where to look. Returns about how much work that is, for
 * gf_exec_is_long. */
uint64_t gf_geo_search_begin(struct gf_geo_search *search, const struct gf_zset *zset);

/* gf_geo_search_run - the places, in order, no more than were asked for. May pause.
 *
 * ret_found  of struct gf_geo_found; the caller's
 * Returns    false when there is no memory: then there is nothing to free
 */
bool gf_geo_search_run(struct gf_exec *x, const struct gf_geo_search *search,
                       const struct gf_zset *zset, struct gf_rows *ret_found);
