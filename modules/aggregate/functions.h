/* The functions that expressions can call. */
#pragma once

#include "modules/aggregate/datum.h"

/* This function gets a hidden first argument: the list of the query's terms in the document. */
#define GF_MATCHED_TERMS "matched_terms"
#define GF_MATCHED_TERMS_MAX 100

struct gf_apply_call {
    const struct gf_apply_function *function;
    struct gf_scratch *scratch; /* for the result */
    const struct gf_datum *arguments;
    uint32_t count;
};

struct gf_apply_function {
    const char *name;
    uint32_t arguments_min;
    uint32_t arguments_max;
    uint32_t texts_count; /* so many of the first arguments must be texts */
    struct gf_datum (*run)(const struct gf_apply_call *call);
    double (*math)(double number); /* for a `run` that several functions share */
};

/* gf_apply_function_find - ignores case; NULL if there is none. */
const struct gf_apply_function *gf_apply_function_find(struct gf_bytes name);

/* gf_apply_function_call - a wrong argument gives null or NaN, or fails the work, as in Redis. */
struct gf_datum gf_apply_function_call(const struct gf_apply_call *call);
