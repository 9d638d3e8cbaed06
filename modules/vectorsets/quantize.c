/* See quantize.h. */
#include "modules/vectorsets/quantize.h"

#include <math.h>

#include "modules/vectors/sums.h"

#define BYTE_MAX 127.0f
#define STEP_WEIGHTS 32u

/* The graph takes the true cosine of bytes, so it needs no range. */
struct gf_vector_space gf_vset_space(const struct gf_vset_shape *shape)
{
    if (shape->quantization == GF_VSET_BITS)
        return (struct gf_vector_space){GF_VECTOR_BITS, GF_VECTOR_L2, (shape->dim + 63) / 64};
    if (shape->quantization == GF_VSET_BYTES)
        return (struct gf_vector_space){GF_VECTOR_INT8, GF_VECTOR_COSINE, shape->dim};
    return (struct gf_vector_space){GF_VECTOR_FLOAT32, GF_VECTOR_IP, shape->dim};
}

void gf_vset_project(const struct gf_vset_shape *shape, const float *input, float *ret_numbers,
                     struct gf_pace *pace)
{
    float size = gf_vset_weight_size(shape);
    const float weights[] = {size, -size};

    for (uint32_t row = 0; row < shape->dim; row++) {
        float sum = 0;

        for (uint32_t column = 0; column < shape->input_dim; column++)
            sum += input[column] * weights[gf_vset_weight_is_negative(row, column)];
        ret_numbers[row] = sum;
        gf_pace_step(pace, 1 + shape->input_dim / STEP_WEIGHTS);
    }
}

uint64_t gf_vset_project_steps(const struct gf_vset_shape *shape)
{
    return (uint64_t)shape->dim * shape->input_dim / STEP_WEIGHTS;
}

/* Returns the norm. Numbers whose squares underflow stay as they are. */
static float normalize(float *numbers, uint32_t dim)
{
    float sum = 0, norm;
    uint32_t i = 0;

    for (const float *at = numbers; i + 4 <= dim; i += 4, at += 4)
        sum += at[0] * at[0] + at[1] * at[1] + at[2] * at[2] + at[3] * at[3];
    for (; i < dim; i++)
        sum += numbers[i] * numbers[i];
    if (!isfinite(sum)) {
        memset(numbers, 0, dim * sizeof(*numbers));
        return INFINITY;
    }
    norm = sum > 0 ? sqrtf(sum) : 1;
    for (i = 0; i < dim; i++)
        numbers[i] /= norm;
    return norm;
}

/* Returns the range. */
static float bytes_write(const float *numbers, uint32_t dim, char *room)
{
    float range = 0, scale;

    for (uint32_t i = 0; i < dim; i++)
        range = fabsf(numbers[i]) > range ? fabsf(numbers[i]) : range;
    scale = isfinite(BYTE_MAX / range) ? BYTE_MAX / range : 0;
    for (uint32_t i = 0; i < dim; i++)
        room[i] = (char)(int)roundf(numbers[i] * scale);
    return range;
}

struct gf_vset_vector gf_vset_quantize(const struct gf_vset_shape *shape, float *numbers,
                                       char *room)
{
    struct gf_vset_vector vector = {.data = room, .norm = normalize(numbers, shape->dim)};

    switch (shape->quantization) {
    case GF_VSET_FLOATS:
        memcpy(room, numbers, gf_vset_vector_size(shape));
        break;
    case GF_VSET_BYTES:
        vector.range = bytes_write(numbers, shape->dim, room);
        break;
    case GF_VSET_BITS:
        memset(room, 0, gf_vset_vector_size(shape));
        for (uint32_t i = 0; i < shape->dim; i++)
            room[i / 8] |= (char)((numbers[i] > 0) << i % 8);
        break;
    }
    return vector;
}

static float float_at(const char *data, uint32_t index)
{
    float number;

    memcpy(&number, data + index * sizeof(number), sizeof(number));
    return number;
}

void gf_vset_clean(const struct gf_vset_shape *shape, char *data)
{
    if (shape->quantization == GF_VSET_BITS) {
        for (uint32_t i = shape->dim; i % 64 != 0; i++)
            data[i / 8] &= (char)~(1u << i % 8);
    } else if (shape->quantization == GF_VSET_FLOATS) {
        for (uint32_t i = 0; i < shape->dim; i++)
            if (!isfinite(float_at(data, i)))
                memset(data + i * sizeof(float), 0, sizeof(float));
    }
}

float gf_vset_number(const struct gf_vset_shape *shape, struct gf_vset_vector vector,
                     uint32_t index)
{
    if (shape->quantization == GF_VSET_BITS)
        return vector.data[index / 8] >> index % 8 & 1 ? 1 : -1;
    if (shape->quantization == GF_VSET_BYTES)
        return (float)(int8_t)vector.data[index] * vector.range / BYTE_MAX * vector.norm;
    return float_at(vector.data, index) * vector.norm;
}

float gf_vset_distance(const struct gf_vset_shape *shape, struct gf_vset_vector a,
                       struct gf_vset_vector b)
{
    struct gf_vector_space space = gf_vset_space(shape);
    float cosine;

    if (shape->quantization == GF_VSET_BITS)
        return (float)gf_vector_sum(&space, GF_VECTOR_SQUARED_DIFFERENCE, a.data, b.data) * 2 /
               (float)shape->dim;
    cosine = (float)gf_vector_sum(&space, GF_VECTOR_PRODUCT, a.data, b.data);
    if (shape->quantization == GF_VSET_BYTES)
        cosine *= (a.range / BYTE_MAX) * (b.range / BYTE_MAX);
    if (cosine >= 1)
        return 0;
    return cosine > -1 ? 1 - cosine : 2;
}
