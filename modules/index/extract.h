/* Reads fields out of a hash or a JSON document: for the index, and for the rows of a reply. */
#pragma once

#include "modules/geo/geohash.h"
#include "modules/index/schema.h"
#include "modules/keyspace/object.h"

/* gf_schema_takes - whether the value has the schema's type. The functions below require that. */
bool gf_schema_takes(const struct gf_schema *schema, const struct gf_object *object);

/* A copy of all that the index needs of one value. Zeroed at first; it may be used many times.
 *
 * `values` has a section for each field (sections.h), which is empty if the field is missing.
 * Otherwise it has one byte, and then doubles, vectors, or a section for each string. */
struct gf_extract {
    struct gf_buf values;
    uint64_t expire_ms; /* the first expiry of the key or of a field that was read; 0: none */
    float score;
    uint8_t language;
    bool is_rejected;    /* by the schema's FILTER; it has no values then */
    const char *failure; /* why the value cannot be indexed; or NULL */
};

/* gf_extract_read - the object must stay as it is during pauses. The budget pays for the bytes.
 * Returns false if it has ended. A value that does not fit the schema only sets `failure`. */
bool gf_extract_read(struct gf_extract *extract, const struct gf_schema *schema,
                     const struct gf_object *object, uint64_t now_ms, struct gf_budget *budget);
void gf_extract_deinit(struct gf_extract *extract);

/* gf_extract_index_size - bytes that the value may take in an index, judged by its sizes alone. It
 * errs on the high side. */
uint64_t gf_extract_index_size(const struct gf_schema *schema, const struct gf_object *object,
                               uint64_t now_ms);

/* gf_extract_depend - the extract also expires with this field, if the object is a hash. */
void gf_extract_depend(struct gf_extract *extract, const struct gf_locator *locator,
                       const struct gf_object *object, uint64_t now_ms);

/* gf_index_parse_point - "longitude,latitude", or with a space. False if it is not on the grid. */
bool gf_index_parse_point(struct gf_bytes text, struct gf_geo_point *ret_point);

/* gf_locator_init - for a name in RETURN or LOAD that is no field. It borrows `identifier`.
 * Returns false if the schema is of JSON and the identifier is no path. */
bool gf_locator_init(struct gf_locator *locator, const struct gf_schema *schema,
                     struct gf_bytes identifier);
void gf_locator_deinit(struct gf_locator *locator);

enum gf_loaded {
    GF_LOADED_NOTHING, /* it is missing, or the budget has ended */
    GF_LOADED_STRING,  /* a hash field, or a JSON string without quotes and escapes */
    GF_LOADED_NUMBER,  /* the others are JSON text */
    GF_LOADED_BOOLEAN,
    GF_LOADED_NULL,
    GF_LOADED_JSON, /* an array or an object */
};

/* gf_locator_load - appends a hash field, or a path's first match, to `text`. The appended bytes
 * are taken from the budget.
 *
 * wants_all  JSON: an array of all matches, as dialect 3 answers
 */
enum gf_loaded gf_locator_load(const struct gf_locator *locator, const struct gf_object *object,
                               uint64_t now_ms, bool wants_all, struct gf_budget *budget,
                               struct gf_buf *text);

/* Returns whether to go on. The views are valid during the call. */
typedef bool gf_load_visit(void *context, struct gf_bytes name, struct gf_bytes value);

/* gf_load_all_fields - visits the live fields of a hash, or a JSON document's text under the name
 * $. Returns false if the budget or the visitor has ended it. */
bool gf_load_all_fields(const struct gf_object *object, uint64_t now_ms, struct gf_budget *budget,
                        gf_load_visit *visit, void *context);
