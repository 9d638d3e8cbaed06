/* The reducers of GROUPBY.
 *
 * A reducer has one state for each group. A part adds its rows to the state and puts it on the
 * wire. The origin merges the states of all parts, and takes the result.
 */
#pragma once

#include "modules/aggregate/best.h"

/* The arguments of a reducer. */
enum gf_reducer_form {
    GF_REDUCER_BARE,
    GF_REDUCER_PROPERTY,
    GF_REDUCER_FRACTION, /* property fraction [resolution] */
    GF_REDUCER_SIZE,     /* property size */
    GF_REDUCER_BY,       /* property [BY property [ASC|DESC]] */
};

struct gf_reducer {
    const struct gf_reducer_type *type;
    uint32_t column;
    double parameter; /* the fraction or size */
    bool has_by;
    struct gf_best_key by;
};

/* One reducer at work on one group. */
struct gf_reduction {
    const struct gf_reducer *reducer;
    void *state; /* zeroed at first */
    struct gf_scratch *scratch;
    struct gf_datum position; /* of the row that is added: it says which of two rows is first */
    uint64_t *seed;
};

/* A kind of state, which several types of reducers share. */
struct gf_reducer_state {
    size_t size; /* a multiple of 8 */
    void (*put)(const struct gf_reduction *r, struct gf_search_wire *wire);
    void (*merge)(const struct gf_reduction *r, struct gf_loader *loader);
};

struct gf_reducer_type {
    const char *name;
    enum gf_reducer_form form;
    const struct gf_reducer_state *state;
    void (*add)(const struct gf_reduction *r, const struct gf_datum *row);
    struct gf_datum (*result)(const struct gf_reduction *r); /* may be in scratch memory */
};

/* gf_reducer_type_find - ignores case; NULL if there is none. */
const struct gf_reducer_type *gf_reducer_type_find(struct gf_bytes name);
