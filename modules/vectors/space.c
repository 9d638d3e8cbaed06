/* The types of elements, and the metrics. */
#include "modules/vectors/space.h"

#include <math.h>
#include <string.h>

#include "core/half.h"
#include "modules/vectors/sums.h"

#define SQUARE_TINY 1e-30 /* of a length; below it, products underflow in floats */

const char *const gf_vector_type_names[] = {
    [GF_VECTOR_FLOAT32] = "FLOAT32", [GF_VECTOR_FLOAT64] = "FLOAT64",
    [GF_VECTOR_FLOAT16] = "FLOAT16", [GF_VECTOR_BFLOAT16] = "BFLOAT16",
    [GF_VECTOR_INT8] = "INT8",       [GF_VECTOR_UINT8] = "UINT8",
};

const char *const gf_vector_metric_names[] = {
    [GF_VECTOR_L2] = "L2",
    [GF_VECTOR_IP] = "IP",
    [GF_VECTOR_COSINE] = "COSINE",
};

static const struct {
    size_t size;
    uint16_t exponent; /* its mask in the last two bytes; all set in infinity and NaN */
} elements[] = {
    [GF_VECTOR_FLOAT32] = {.size = 4, .exponent = 0x7f80},
    [GF_VECTOR_FLOAT64] = {.size = 8, .exponent = 0x7ff0},
    [GF_VECTOR_FLOAT16] = {.size = 2, .exponent = GF_FLOAT16},
    [GF_VECTOR_BFLOAT16] = {.size = 2, .exponent = GF_BFLOAT16},
    [GF_VECTOR_INT8] = {.size = 1},
    [GF_VECTOR_UINT8] = {.size = 1},
    [GF_VECTOR_BITS] = {.size = 8},
};

size_t gf_vector_size(const struct gf_vector_space *space)
{
    return space->dim * elements[space->type].size;
}

static bool float_is_finite(enum gf_vector_type type, const char *element)
{
    uint16_t top;

    memcpy(&top, element + elements[type].size - sizeof(top), sizeof(top));
    return (top & elements[type].exponent) != elements[type].exponent;
}

bool gf_vector_is_finite(const struct gf_vector_space *space, const char *data)
{
    if (elements[space->type].exponent == 0)
        return true;
    for (uint32_t i = 0; i < space->dim; i++)
        if (!float_is_finite(space->type, data + i * elements[space->type].size))
            return false;
    return true;
}

static bool put_byte(char *element, double number, int min, int max)
{
    if (number < min || number > max)
        return false;
    *element = (char)(int)number;
    return true;
}

bool gf_vector_put(const struct gf_vector_space *space, char *data, uint32_t index, double number)
{
    size_t size = elements[space->type].size;
    char *element = data + index * size;

    if (!isfinite(number))
        return false;
    switch (space->type) {
    case GF_VECTOR_INT8:
        return put_byte(element, number, INT8_MIN, INT8_MAX);
    case GF_VECTOR_UINT8:
        return put_byte(element, number, 0, UINT8_MAX);
    case GF_VECTOR_BITS:
        return false;
    case GF_VECTOR_FLOAT64:
        memcpy(element, &number, sizeof(double));
        break;
    case GF_VECTOR_FLOAT32:
        memcpy(element, &(float){(float)number}, sizeof(float));
        break;
    case GF_VECTOR_FLOAT16:
    case GF_VECTOR_BFLOAT16:
        memcpy(element, &(uint16_t){gf_half_of(elements[space->type].exponent, number)},
               sizeof(uint16_t));
        break;
    }
    return float_is_finite(space->type, element);
}

struct gf_vector gf_vector_of(const struct gf_vector_space *space, const char *data)
{
    struct gf_vector vector = {.data = data};

    if (space->metric != GF_VECTOR_COSINE)
        return vector;
    vector.square = gf_vector_sum(space, GF_VECTOR_PRODUCT, data, data);
    if (vector.square < SQUARE_TINY)
        vector.square = gf_vector_sum_doubles(space, GF_VECTOR_PRODUCT, data, data);
    return vector;
}

/* One root is better than two: it makes the cosine of equal vectors exactly 1. */
static double cosine(double product, double square_a, double square_b)
{
    double squares = square_a * square_b;
    double lengths = isnormal(squares) ? sqrt(squares) : sqrt(square_a) * sqrt(square_b);
    double ratio = lengths > 0 ? product / lengths : 0;

    return fabs(ratio) > 1 ? copysign(1, ratio) : ratio;
}

static double distance_unrounded(const struct gf_vector_space *space, struct gf_vector a,
                                 struct gf_vector b)
{
    double product;

    if (space->metric == GF_VECTOR_L2)
        return gf_vector_sum(space, GF_VECTOR_SQUARED_DIFFERENCE, a.data, b.data);
    if (space->metric == GF_VECTOR_COSINE && (a.square < SQUARE_TINY || b.square < SQUARE_TINY))
        product = gf_vector_sum_doubles(space, GF_VECTOR_PRODUCT, a.data, b.data);
    else
        product = gf_vector_sum(space, GF_VECTOR_PRODUCT, a.data, b.data);
    return 1 - (space->metric == GF_VECTOR_IP ? product : cosine(product, a.square, b.square));
}

double gf_vector_distance(const struct gf_vector_space *space, struct gf_vector a,
                          struct gf_vector b)
{
    double distance = distance_unrounded(space, a, b);

    if (isnan(distance)) /* doubles have overflowed */
        return INFINITY;
    return space->type == GF_VECTOR_FLOAT64 ? distance : (float)distance;
}
