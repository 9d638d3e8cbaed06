/* Sums in plain C, in a shape that compilers turn into SIMD instructions.
 *
 * Floats are added in independent lanes, and the lanes in a fixed order. So SSE2, AVX2 and NEON
 * give the same bits, and all nodes of a cluster agree on a distance. Inlining makes one loop for
 * each type and term.
 */
#include "modules/vectors/sums.h"

#include <math.h>
#include <string.h>

#include "core/half.h"

#define INLINE static inline __attribute__((always_inline))
#define FLOAT_LANES 32u /* four AVX2 registers: they hide the latency of an addition */
#define DOUBLE_LANES 16u

struct operands {
    const char *a;
    const char *b;
    size_t dim;
    enum gf_vector_term term;
};

INLINE float float_at(enum gf_vector_type type, const char *data, size_t i)
{
    float number;
    uint16_t half;

    if (type == GF_VECTOR_FLOAT32) {
        memcpy(&number, data + i * sizeof(number), sizeof(number));
        return number;
    }
    memcpy(&half, data + i * sizeof(half), sizeof(half));
    return gf_half_value(type == GF_VECTOR_FLOAT16 ? GF_FLOAT16 : GF_BFLOAT16, half);
}

INLINE double double_at(enum gf_vector_type type, const char *data, size_t i)
{
    double number;

    if (type != GF_VECTOR_FLOAT64)
        return float_at(type, data, i);
    memcpy(&number, data + i * sizeof(number), sizeof(number));
    return number;
}

INLINE float float_term(enum gf_vector_type type, struct operands of, size_t i)
{
    float a = float_at(type, of.a, i);
    float b = float_at(type, of.b, i);

    return of.term == GF_VECTOR_PRODUCT ? a * b : (a - b) * (a - b);
}

INLINE double double_term(enum gf_vector_type type, struct operands of, size_t i)
{
    double a = double_at(type, of.a, i);
    double b = double_at(type, of.b, i);

    return of.term == GF_VECTOR_PRODUCT ? a * b : (a - b) * (a - b);
}

INLINE float sum_floats(enum gf_vector_type type, struct operands of)
{
    float lanes[FLOAT_LANES] = {0};
    float sum = 0;
    size_t i = 0;

    for (; i + FLOAT_LANES <= of.dim; i += FLOAT_LANES)
        for (size_t lane = 0; lane < FLOAT_LANES; lane++)
            lanes[lane] += float_term(type, of, i + lane);
    for (size_t lane = 0; lane < 8; lane++)
        sum += (lanes[lane] + lanes[lane + 8]) + (lanes[lane + 16] + lanes[lane + 24]);
    for (; i < of.dim; i++)
        sum += float_term(type, of, i);
    return sum;
}

INLINE double sum_doubles(enum gf_vector_type type, struct operands of)
{
    double lanes[DOUBLE_LANES] = {0};
    double sum = 0;
    size_t i = 0;

    for (; i + DOUBLE_LANES <= of.dim; i += DOUBLE_LANES)
#pragma GCC unroll 4 /* unrolled in full, gcc would not vectorize it */
        for (size_t lane = 0; lane < DOUBLE_LANES; lane++)
            lanes[lane] += double_term(type, of, i + lane);
    for (size_t lane = 0; lane < DOUBLE_LANES; lane++)
        sum += lanes[lane];
    for (; i < of.dim; i++)
        sum += double_term(type, of, i);
    return sum;
}

INLINE int32_t sum_bytes(enum gf_vector_type type, struct operands of)
{
    int32_t sum = 0;

    for (size_t i = 0; i < of.dim; i++) {
        int16_t a = (int16_t)(type == GF_VECTOR_INT8 ? (int8_t)of.a[i] : (uint8_t)of.a[i]);
        int16_t b = (int16_t)(type == GF_VECTOR_INT8 ? (int8_t)of.b[i] : (uint8_t)of.b[i]);
        int16_t difference = (int16_t)(a - b);

        sum += of.term == GF_VECTOR_PRODUCT ? a * b : difference * difference;
    }
    return sum;
}

INLINE uint32_t sum_bits(struct operands of)
{
    uint32_t sum = 0;

    for (size_t i = 0; i < of.dim; i++) {
        uint64_t a, b;

        memcpy(&a, of.a + i * sizeof(a), sizeof(a));
        memcpy(&b, of.b + i * sizeof(b), sizeof(b));
        sum += (uint32_t)__builtin_popcountll(of.term == GF_VECTOR_PRODUCT ? a & b : a ^ b);
    }
    return sum;
}

INLINE double sum_by_type(enum gf_vector_type type, struct operands of)
{
    switch (type) {
    case GF_VECTOR_FLOAT32:
        return sum_floats(GF_VECTOR_FLOAT32, of);
    case GF_VECTOR_FLOAT16:
        return sum_floats(GF_VECTOR_FLOAT16, of);
    case GF_VECTOR_BFLOAT16:
        return sum_floats(GF_VECTOR_BFLOAT16, of);
    case GF_VECTOR_INT8:
        return sum_bytes(GF_VECTOR_INT8, of);
    case GF_VECTOR_UINT8:
        return sum_bytes(GF_VECTOR_UINT8, of);
    case GF_VECTOR_BITS:
        return sum_bits(of);
    case GF_VECTOR_FLOAT64:
        break;
    }
    return sum_doubles(GF_VECTOR_FLOAT64, of);
}

INLINE double sum_by_term(const struct gf_vector_space *space, enum gf_vector_term term,
                          const char *a, const char *b)
{
    struct operands products = {a, b, space->dim, GF_VECTOR_PRODUCT};
    struct operands differences = {a, b, space->dim, GF_VECTOR_SQUARED_DIFFERENCE};

    return term == GF_VECTOR_PRODUCT ? sum_by_type(space->type, products)
                                     : sum_by_type(space->type, differences);
}

double gf_vector_sum_portable(const struct gf_vector_space *space, enum gf_vector_term term,
                              const char *a, const char *b)
{
    return sum_by_term(space, term, a, b);
}

#ifdef __x86_64__
__attribute__((target("avx2"))) static double sum_avx2(const struct gf_vector_space *space,
                                                       enum gf_vector_term term, const char *a,
                                                       const char *b)
{
    return sum_by_term(space, term, a, b);
}
#define SUM_FASTEST (__builtin_cpu_supports("avx2") ? sum_avx2 : gf_vector_sum_portable)
#else
#define SUM_FASTEST gf_vector_sum_portable
#endif

double gf_vector_sum_doubles(const struct gf_vector_space *space, enum gf_vector_term term,
                             const char *a, const char *b)
{
    if (space->type == GF_VECTOR_INT8 || space->type == GF_VECTOR_UINT8 ||
        space->type == GF_VECTOR_BITS)
        return SUM_FASTEST(space, term, a, b); /* their sums are exact */
    return sum_doubles(space->type, (struct operands){a, b, space->dim, term});
}

double gf_vector_sum(const struct gf_vector_space *space, enum gf_vector_term term, const char *a,
                     const char *b)
{
    double sum = SUM_FASTEST(space, term, a, b);

    return isfinite(sum) ? sum : gf_vector_sum_doubles(space, term, a, b);
}
