/* The inner loops of distances: sums over the elements of two vectors. */
#pragma once

#include "modules/vectors/space.h"

enum gf_vector_term {
    GF_VECTOR_PRODUCT,           /* a * b */
    GF_VECTOR_SQUARED_DIFFERENCE /* (a - b)^2 */
};

/* gf_vector_sum - adds up the term. Floats are summed as floats, unless that overflows. */
double gf_vector_sum(const struct gf_vector_space *space, enum gf_vector_term term, const char *a,
                     const char *b);

/* gf_vector_sum_portable - the same bits without optional instructions, and without the second try
 * after an overflow. */
double gf_vector_sum_portable(const struct gf_vector_space *space, enum gf_vector_term term,
                              const char *a, const char *b);

/* gf_vector_sum_doubles - slower; for terms that are too large or too small for a float. */
double gf_vector_sum_doubles(const struct gf_vector_space *space, enum gf_vector_term term,
                             const char *a, const char *b);
