/* Elements and distances of vectors. */
#include "modules/vectors/space.h"

#include <criterion/criterion.h>
#include <math.h>
#include <string.h>

#include "modules/vectors/sums.h"
#include "support/random.h"

#define DIM_MAX 100u

/* The vectors lie at odd addresses, as they may in a request. */
static double distance_of(struct gf_vector_space space, const double *a, const double *b)
{
    char data[2][(DIM_MAX + 1) * sizeof(double)];

    for (uint32_t i = 0; i < space.dim; i++) {
        cr_assert(gf_vector_put(&space, data[0] + 1, i, a[i]));
        cr_assert(gf_vector_put(&space, data[1] + 3, i, b[i]));
    }
    return gf_vector_distance(&space, gf_vector_of(&space, data[0] + 1),
                              gf_vector_of(&space, data[1] + 3));
}

static void check_metrics(struct gf_vector_space space, struct test_random *random)
{
    double low = space.type == GF_VECTOR_UINT8 ? 1 : -127;
    double a[DIM_MAX];
    double b[DIM_MAX];
    double aa = 0;
    double ab = 0;
    double bb = 0;

    for (uint32_t i = 0; i < space.dim; i++) {
        a[i] = low + 2 * (double)test_random_below(random, 128);
        b[i] = low + 2 * (double)test_random_below(random, 128);
        aa += a[i] * a[i];
        ab += a[i] * b[i];
        bb += b[i] * b[i];
    }
    space.metric = GF_VECTOR_L2;
    cr_assert(distance_of(space, a, b) == aa - 2 * ab + bb);
    space.metric = GF_VECTOR_IP;
    cr_assert(distance_of(space, a, b) == 1 - ab);
    space.metric = GF_VECTOR_COSINE;
    cr_assert(fabs(distance_of(space, a, b) - (1 - ab / sqrt(aa * bb))) < 1e-6);
    cr_assert(distance_of(space, a, a) == 0);
    cr_assert(distance_of(space, a, (double[DIM_MAX]){0}) == 1);
}

Test(vector_space, every_type_and_length_follows_the_formulas)
{
    struct test_random random = {.state = 1};

    for (int type = 0; type < GF_VECTOR_TYPES_COUNT; type++)
        for (uint32_t dim = 1; dim <= DIM_MAX; dim++)
            check_metrics((struct gf_vector_space){.type = type, .dim = dim}, &random);
}

/* Nodes with different processors must sort the same rows alike. */
Test(vector_space, the_portable_sums_have_the_same_bits)
{
    char a[DIM_MAX * sizeof(double)];
    char b[DIM_MAX * sizeof(double)];

    for (int type = 0; type < GF_VECTOR_TYPES_COUNT; type++) {
        struct gf_vector_space space = {.type = type, .dim = DIM_MAX};

        for (uint32_t i = 0; i < DIM_MAX; i++)
            cr_assert(gf_vector_put(&space, a, i, 50 + 50 * sin(i)) &&
                      gf_vector_put(&space, b, i, sqrt(i)));
        for (int term = GF_VECTOR_PRODUCT; term <= GF_VECTOR_SQUARED_DIFFERENCE; term++)
            cr_assert(gf_vector_sum(&space, term, a, b) ==
                      gf_vector_sum_portable(&space, term, a, b));
    }
}

Test(vector_space, every_finite_half_reads_back_as_itself)
{
    for (int type = GF_VECTOR_FLOAT16; type <= GF_VECTOR_BFLOAT16; type++) {
        struct gf_vector_space space = {.type = type, .dim = 1};
        uint32_t same = 0;
        char one[2];

        gf_vector_put(&space, one, 0, 1);
        for (uint16_t half = 1; half != 0; half++) {
            double number = gf_vector_sum(&space, GF_VECTOR_PRODUCT, (char *)&half, one);
            uint16_t back = 0;

            same += gf_vector_is_finite(&space, (char *)&half) &&
                    gf_vector_put(&space, (char *)&back, 0, number) && back == half;
        }
        cr_assert_eq(same, type == GF_VECTOR_FLOAT16 ? 2 * 0x7bff : 2 * 0x7f7f);
    }
}

Test(vector_space, numbers_out_of_range_are_refused)
{
    const double too_large[GF_VECTOR_TYPES_COUNT] = {1e39, INFINITY, 65520, 1e39, 128, 256};
    char data[sizeof(double)];

    for (int type = 0; type < GF_VECTOR_TYPES_COUNT; type++) {
        struct gf_vector_space space = {.type = type, .dim = 1};

        cr_assert_not(gf_vector_put(&space, data, 0, too_large[type]));
        cr_assert_not(gf_vector_put(&space, data, 0, -too_large[type] - 1));
        cr_assert_not(gf_vector_put(&space, data, 0, NAN));
    }
}

/* NaN has no order, and would break every heap. */
Test(vector_space, an_overflow_gives_no_nan)
{
    struct gf_vector_space space = {
        .type = GF_VECTOR_FLOAT32, .metric = GF_VECTOR_COSINE, .dim = 2};

    cr_assert(distance_of(space, (double[]){1e38, 1e38}, (double[]){1e38, -1e38}) == 1);
    space.type = GF_VECTOR_FLOAT64;
    cr_assert(isinf(distance_of(space, (double[]){1e300, 1e300}, (double[]){1e300, -1e300})));
}

Test(vector_space, the_longest_byte_vectors_do_not_overflow)
{
    struct gf_vector_space space = {.type = GF_VECTOR_UINT8, .dim = GF_VECTOR_DIM_MAX};
    char data[GF_VECTOR_DIM_MAX];

    memset(data, 0xff, sizeof(data));
    cr_assert(gf_vector_sum(&space, GF_VECTOR_PRODUCT, data, data) == 255.0 * 255 * space.dim);
}

/* A vector without a length takes the way of tiny floats, whose elements are wider. */
Test(vector_space, a_zero_vector_of_bytes_is_read_to_its_end_and_no_further)
{
    const char zero[8] = {0, 0, 0, 0, 0x40, 0x40, 0x40, 0x40};
    const char other[8] = {1, 2, 3, 4, 0x40, 0x40, 0x40, 0x40};
    const enum gf_vector_type types[] = {GF_VECTOR_INT8, GF_VECTOR_UINT8};

    for (size_t i = 0; i < 2; i++) {
        struct gf_vector_space space = {types[i], GF_VECTOR_COSINE, 4};

        cr_expect_eq(
            gf_vector_distance(&space, gf_vector_of(&space, zero), gf_vector_of(&space, other)), 1);
    }
}
