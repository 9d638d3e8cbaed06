/* What a vector is, and how far apart two vectors are.
 *
 * A vector is its elements as clients send them: little-endian, at any alignment.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define GF_VECTOR_DIM_MAX 32768u         /* sums over 8-bit elements then fit in 31 bits */
#define GF_VECTOR_PRODUCT_DIM_MAX 65536u /* ... as do sums of products of signed ones */

enum gf_vector_type {
    GF_VECTOR_FLOAT32,
    GF_VECTOR_FLOAT64,
    GF_VECTOR_FLOAT16,
    GF_VECTOR_BFLOAT16,
    GF_VECTOR_INT8,
    GF_VECTOR_UINT8,
    GF_VECTOR_BITS, /* an element is 64 bits, and L2 counts those that differ; not in FT.CREATE */
};
#define GF_VECTOR_TYPES_COUNT 6 /* that have a name */

enum gf_vector_metric {
    GF_VECTOR_L2,     /* the square of the Euclidean distance */
    GF_VECTOR_IP,     /* 1 - the inner product */
    GF_VECTOR_COSINE, /* 1 - the cosine; 1 if a vector is all zeroes */
};
#define GF_VECTOR_METRICS_COUNT 3

/* The names as in FT.CREATE: "FLOAT32", "L2". */
extern const char *const gf_vector_type_names[GF_VECTOR_TYPES_COUNT];
extern const char *const gf_vector_metric_names[GF_VECTOR_METRICS_COUNT];

struct gf_vector_space {
    enum gf_vector_type type;
    enum gf_vector_metric metric;
    uint32_t dim; /* elements of a vector: 1 to GF_VECTOR_DIM_MAX */
};

/* A vector that is ready to be measured. */
struct gf_vector {
    const char *data; /* borrowed */
    double square;    /* of its length; only for COSINE */
};

/* gf_vector_size - the bytes of one vector. */
size_t gf_vector_size(const struct gf_vector_space *space);

/* gf_vector_is_finite - whether no element is infinite or NaN. */
bool gf_vector_is_finite(const struct gf_vector_space *space, const char *data);

/* gf_vector_put - stores a number, as from a JSON array, as element `index`. Floats are rounded to
 * the nearest, integers towards zero. Returns false if the number is out of the type's range. */
bool gf_vector_put(const struct gf_vector_space *space, char *data, uint32_t index, double number);

struct gf_vector gf_vector_of(const struct gf_vector_space *space, const char *data);

/* gf_vector_distance - of finite vectors. It is never NaN, and the same on every processor. It has
 * the precision of a float, unless the type is FLOAT64. */
double gf_vector_distance(const struct gf_vector_space *space, struct gf_vector a,
                          struct gf_vector b);
