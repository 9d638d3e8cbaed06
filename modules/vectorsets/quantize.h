/* From numbers to a stored vector and back, and the distance between two stored vectors.
 *
 * The float operations come in the order that gives the bits of Redis 8.8. IEEE 754 defines each of
 * them exactly, so all processors agree.
 */
#pragma once

#include "modules/vectors/space.h"
#include "protocol/rdb/vector_set.h"

/* gf_vset_space - how the graph measures the vectors of this shape. */
struct gf_vector_space gf_vset_space(const struct gf_vset_shape *shape);

/* gf_vset_project - makes `dim` numbers of `input_dim`. */
void gf_vset_project(const struct gf_vset_shape *shape, const float *input, float *ret_numbers,
                     struct gf_pace *pace);

/* gf_vset_project_steps - what that takes; 0 without a projection. */
uint64_t gf_vset_project_steps(const struct gf_vset_shape *shape);

/* gf_vset_quantize - changes `numbers`, and writes the vector's data to `room`. If a number or the
 * norm is not finite, the direction is all zeroes. */
struct gf_vset_vector gf_vset_quantize(const struct gf_vset_shape *shape, float *numbers,
                                       char *room);

/* gf_vset_clean - for outside data: zeroes what is not finite, and the bits behind the last. */
void gf_vset_clean(const struct gf_vset_shape *shape, char *data);

/* gf_vset_number - about the number that was stored at `index`. */
float gf_vset_number(const struct gf_vset_shape *shape, struct gf_vset_vector vector,
                     uint32_t index);

/* gf_vset_distance - from 0 for the same direction to 2 for the opposite one. */
float gf_vset_distance(const struct gf_vset_shape *shape, struct gf_vset_vector a,
                       struct gf_vset_vector b);
