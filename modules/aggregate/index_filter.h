/* The FILTER of FT.CREATE: an expression that decides which keys are documents of an index. */
#pragma once

#include "modules/index/extract.h"
#include "modules/query/work.h"

struct gf_index_filter {
    const struct gf_schema *schema;         /* borrowed */
    struct gf_work work;                    /* holds the rest */
    const struct gf_expression *expression; /* NULL: the schema has no FILTER */
    struct gf_index_filter_column *columns;
    uint32_t columns_count;
};

/* gf_index_filter_check - whether the schema's FILTER is valid. If not, it writes the error. */
bool gf_index_filter_check(const struct gf_schema *schema, char error[GF_SCHEMA_ERROR_SIZE]);

/* gf_index_filter_stays - the FILTER names none of the fields by which `schema` extends `old`. So
 * it takes the same keys. */
bool gf_index_filter_stays(const struct gf_schema *schema, const struct gf_schema *old);

/* gf_index_filter_init - false: there is no memory, or the FILTER is invalid.
 * Only the error of `work` is left then. pace may be NULL. */
bool gf_index_filter_init(struct gf_index_filter *filter, const struct gf_schema *schema,
                          struct gf_pace *pace);
void gf_index_filter_deinit(struct gf_index_filter *filter);

/* gf_index_filter_read - gf_extract_read, but it may set `is_rejected`. */
bool gf_index_filter_read(const struct gf_index_filter *filter, struct gf_extract *extract,
                          const struct gf_object *object, uint64_t now_ms,
                          struct gf_budget *budget);

/* gf_index_filter_takes - whether a value of the schema's type passes its FILTER. For single keys:
 * it parses the expression each time. */
bool gf_index_filter_takes(const struct gf_schema *schema, const struct gf_object *object,
                           uint64_t now_ms, struct gf_budget *budget);
