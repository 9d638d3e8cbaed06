/* A parsed FT.HYBRID: two rankings, their fusion, and the stages after it. */
#pragma once

#include "modules/aggregate/distinct.h"
#include "modules/aggregate/plan.h"
#include "modules/search/find.h"

/* In the order in which they run. The numbers cross nodes. */
enum gf_hybrid_phase {
    GF_HYBRID_TEXT,   /* the ranking of SEARCH */
    GF_HYBRID_VECTOR, /* the ranking of VSIM */
    GF_HYBRID_ROWS,   /* the fields of the candidates */
};

#define GF_HYBRID_RANKINGS 2u

/* The properties that the stages are given. They begin with the score in each ranking. */
enum gf_hybrid_given {
    GF_HYBRID_KEY = GF_HYBRID_RANKINGS,
    GF_HYBRID_SCORE,         /* the fused one, as __score ... */
    GF_HYBRID_YIELDED_SCORE, /* ... and under the client's name */
    GF_HYBRID_GIVEN_COUNT,
};

struct gf_hybrid_ranking {
    double weight;                  /* ALPHA or BETA */
    struct gf_selection *selection; /* of SEARCH, or of VSIM with its FILTER */
    struct gf_find *find;           /* owned */
};

/* A document that is in at least one ranking. */
struct gf_hybrid_candidate {
    uint32_t part;
    double scores[GF_HYBRID_RANKINGS]; /* NAN: it is not in that ranking */
    double fused_score;
    struct gf_datum *row; /* NULL: not loaded, gone, or no longer a match */
};

struct gf_hybrid_plan {
    struct gf_search_plan base;
    struct gf_hybrid_ranking rankings[GF_HYBRID_RANKINGS];
    bool normalizes_text; /* BM25STD.NORM */
    const struct gf_field *vector_field;
    struct gf_vectors_query vector_query; /* until it is bound, `vector` may be "$name" */

    bool is_linear;  /* otherwise RRF */
    double constant; /* of RRF */
    uint32_t window; /* documents of each ranking */

    struct gf_given_property given[GF_HYBRID_GIVEN_COUNT];
    struct gf_aggregate_plan tail; /* its selection has PARAMS, and matches either query */

    /* On the origin: */
    enum gf_hybrid_phase phase;
    struct gf_distinct candidates; /* by key; each `state` is a gf_hybrid_candidate */
    struct gf_page fused;          /* the candidates that can reach the reply, the best first */
};

/* gf_hybrid_parse - reads the request's words into a plan that has its three selections. */
bool gf_hybrid_parse(struct gf_hybrid_plan *plan);

/* gf_hybrid_bind - compiles the queries and the stages, which need PARAMS. */
bool gf_hybrid_bind(struct gf_hybrid_plan *plan);
