/* An element of a vector set: a point of the graph, whose label holds all but the direction. */
#pragma once

#include "modules/vectors/points.h"
#include "protocol/rdb/vector_set.h"

/* A view. */
struct gf_vset_element {
    struct gf_bytes name;
    struct gf_bytes attributes; /* empty: it has none */
    struct gf_vset_vector vector;
};

struct gf_vset_label {
    float norm;
    float range;
    uint32_t name_size;
    uint32_t attributes_size;
    char bytes[]; /* the name, then the attributes */
};

static inline struct gf_vset_element gf_vset_element_at(const struct gf_points *points,
                                                        uint32_t number)
{
    struct gf_point point = gf_points_at(points, number);
    const struct gf_vset_label *label = point.label;

    return (struct gf_vset_element){
        .name = {label->bytes, label->name_size},
        .attributes = {label->bytes + label->name_size, label->attributes_size},
        .vector = {.data = point.data, .norm = label->norm, .range = label->range},
    };
}
