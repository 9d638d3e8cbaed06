/* From a value to an extract: which values a field takes, and which make the document fail. */
#include "modules/index/extract.h"

#include <float.h>
#include <math.h>

#include "modules/document/tables.h"
#include "modules/exec.h"
#include "modules/hashes/hashes.h"
#include "modules/index/sections.h"
#include "modules/index/tokens.h"

#define EXTRACT_SIZE_MAX (64u << 20)
#define STEPS_MIN (1u << 20) /* for the paths of any document, and ... */
#define STEPS_PER_BYTE 16u   /* ... more for a large one */
#define TERMS_FACTOR 14u     /* index bytes for a byte of short, distinct words; prose takes 2 */
#define FIELD_SIZE 256u      /* index bytes beside that, such as the links of a vector */
#define PRESENT GF_BYTES("+")

#define TOO_LARGE "The indexed values of a document are limited to 64 MB"
#define TOO_SLOW "The paths of the schema need too much work in this document"
#define BAD_NUMBER "Invalid numeric value"
#define BAD_POINT "Invalid geo string"
#define BAD_TYPE "Invalid JSON type for the field"
#define BAD_VECTOR_SIZE "Invalid vector length"
#define BAD_VECTOR_ELEMENT "Invalid vector element"

struct reading {
    struct gf_extract *extract;
    struct gf_budget budget;
    struct gf_hash hash;     /* either this ... */
    struct gf_doc_node root; /* ... or this */
    struct gf_doc_tables tables;
    const struct gf_field *field;
    bool has_match;                /* of the field's path */
    bool has_array;                /* among those matches */
    uint64_t field_expire_ms;      /* of the last hash field */
    char text[GF_PACKED_TEXT_MAX]; /* for its value */
};

static bool fail(struct reading *reading, const char *why)
{
    reading->extract->failure = why;
    return false;
}

static bool append(struct reading *reading, struct gf_bytes bytes)
{
    return gf_section_append(&reading->extract->values, bytes, &reading->budget);
}

static bool number_add(struct reading *reading, double number)
{
    return append(reading, (struct gf_bytes){(const char *)&number, sizeof(number)});
}

/* ---- strings ------------------------------------------------------------------------------- */

bool gf_index_parse_point(struct gf_bytes text, struct gf_geo_point *ret_point)
{
    struct gf_bytes lon;

    if (text.size == 0 || text.size > GF_LONG_DOUBLE_TEXT_MAX)
        return false;
    lon = gf_text_cut(&text, memchr(text.data, ',', text.size) ? ',' : ' ');
    return lon.size > 0 && text.size > 0 && gf_bytes_parse_double_loose(lon, &ret_point->lon) &&
           gf_bytes_parse_double_loose(text, &ret_point->lat) && gf_geo_is_valid(*ret_point);
}

static bool blob_add(struct reading *reading, struct gf_bytes blob)
{
    const struct gf_vector_space *space = &reading->field->vector.space;

    if (blob.size != gf_vector_size(space))
        return fail(reading, BAD_VECTOR_SIZE);
    if (!gf_vector_is_finite(space, blob.data))
        return fail(reading, BAD_VECTOR_ELEMENT);
    return append(reading, blob);
}

/* On the eastern and northern edge, a point would be in a cell outside of the grid. */
static bool point_add(struct reading *reading, struct gf_geo_point point)
{
    const double margin = 1e-9;

    point.lon = fmin(point.lon, GF_GEO_LON_MAX - margin);
    point.lat = fmin(point.lat, GF_GEO_LAT_MAX - margin);
    return number_add(reading, gf_geo_score(point));
}

static bool string_add(struct reading *reading, struct gf_bytes text)
{
    struct gf_geo_point point;
    double number;

    gf_pace_step(reading->budget.pace, 1 + (uint32_t)(text.size / GF_PACE_STEP_SIZE));
    switch (reading->field->type) {
    case GF_FIELD_NUMERIC:
        return gf_bytes_parse_double(text, &number) ? number_add(reading, number)
                                                    : fail(reading, BAD_NUMBER);
    case GF_FIELD_GEO:
        return gf_index_parse_point(text, &point) ? point_add(reading, point)
                                                  : fail(reading, BAD_POINT);
    case GF_FIELD_VECTOR:
        return blob_add(reading, text);
    case GF_FIELD_TEXT:
    case GF_FIELD_TAG:
        break;
    }
    return gf_section_add(&reading->extract->values, text, &reading->budget);
}

/* Also notes the field's expiry. */
static bool hash_find(struct reading *reading, const struct gf_locator *locator,
                      struct gf_bytes *ret_text)
{
    uint64_t *first_ms = &reading->extract->expire_ms;
    struct gf_dict_entry entry;

    if (!gf_hash_get(&reading->hash, locator->identifier, &entry))
        return false;
    reading->field_expire_ms = entry.expire_ms;
    if (entry.expire_ms != 0 && (*first_ms == 0 || entry.expire_ms < *first_ms))
        *first_ms = entry.expire_ms;
    *ret_text = gf_packed_text(&entry.value, reading->text);
    return true;
}

/* ---- JSON ---------------------------------------------------------------------------------- */

static bool vector_add(struct reading *reading, struct gf_doc_node array)
{
    const struct gf_vector_space *space = &reading->field->vector.space;
    struct gf_doc_walk walk = gf_doc_walk_of(array);
    char *data;

    if (gf_doc_count(array) != space->dim)
        return fail(reading, BAD_VECTOR_SIZE);
    data = gf_section_extend(&reading->extract->values, gf_vector_size(space), &reading->budget);
    for (uint32_t i = 0; data && gf_doc_next(&walk); i++) {
        if (!gf_doc_is_number(walk.node) ||
            !gf_vector_put(space, data, i, gf_doc_double(walk.node)))
            return fail(reading, BAD_VECTOR_ELEMENT);
    }
    return gf_budget_step(&reading->budget, space->dim / 4);
}

static bool node_add(struct reading *reading, struct gf_doc_node node)
{
    enum gf_field_type type = reading->field->type;

    if (node.kind == GF_DOC_NULL)
        return true;
    if (type == GF_FIELD_NUMERIC)
        return gf_doc_is_number(node) ? number_add(reading, gf_doc_double(node))
                                      : fail(reading, BAD_TYPE);
    if (type == GF_FIELD_VECTOR)
        return node.kind == GF_DOC_ARRAY ? vector_add(reading, node) : fail(reading, BAD_TYPE);
    if (type == GF_FIELD_TAG && node.kind == GF_DOC_BOOLEAN)
        return string_add(reading, gf_bytes_of(gf_doc_is_true(node) ? "true" : "false"));
    return node.kind == GF_DOC_STRING ? string_add(reading, gf_doc_string(node))
                                      : fail(reading, BAD_TYPE);
}

/* Whether a node is an array of the field's values, and not one value. */
static bool is_list(const struct gf_field *field, struct gf_doc_node node)
{
    struct gf_doc_walk walk = gf_doc_walk_of(node);

    if (node.kind != GF_DOC_ARRAY)
        return false;
    return field->type != GF_FIELD_VECTOR || (gf_doc_next(&walk) && walk.node.kind == GF_DOC_ARRAY);
}

/* A path finds values, or else one array of values. */
static bool match_add(void *context, struct gf_doc_node match)
{
    struct reading *reading = context;
    struct gf_doc_walk walk = gf_doc_walk_of(match);

    reading->has_array |= is_list(reading->field, match);
    if (reading->has_match && reading->has_array)
        return fail(reading, BAD_TYPE);
    if (!reading->has_match)
        append(reading, PRESENT);
    reading->has_match = true;
    if (!reading->has_array)
        return node_add(reading, match);
    while (gf_doc_next(&walk)) {
        if (!gf_budget_step(&reading->budget, 1) || !node_add(reading, walk.node))
            return false;
    }
    return true;
}

/* Cores share the schema, so a copy of the path borrows the document's tables. */
static void matches_add(struct reading *reading, struct gf_jsonpath path)
{
    path.tables = &reading->tables;
    gf_jsonpath_run(&path, reading->root, &reading->budget, match_add, reading);
}

static bool first_find(struct reading *reading, struct gf_jsonpath path,
                       struct gf_doc_node *ret_node)
{
    path.tables = &reading->tables;
    return gf_jsonpath_first(&path, reading->root, &reading->budget, ret_node);
}

/* ---- a document ---------------------------------------------------------------------------- */

static bool field_read(struct reading *reading, const struct gf_field *field)
{
    size_t begin = gf_section_begin(&reading->extract->values, &reading->budget);
    struct gf_bytes text;

    reading->field = field;
    reading->has_match = reading->has_array = false;
    if (reading->root.body)
        matches_add(reading, field->locator.path);
    else if (hash_find(reading, &field->locator, &text) && append(reading, PRESENT))
        string_add(reading, text);
    gf_budget_step(&reading->budget, 1);
    return gf_section_end(&reading->extract->values, begin, &reading->budget) &&
           !reading->extract->failure;
}

/* The text of a document's language or score; empty if it has none. */
static struct gf_bytes setting_read(struct reading *reading, const struct gf_locator *locator)
{
    struct gf_bytes text = GF_BYTES("");
    struct gf_doc_node node;

    if (!reading->root.body)
        return hash_find(reading, locator, &text) ? text : GF_BYTES("");
    if (!first_find(reading, locator->path, &node))
        return text;
    if (gf_doc_is_number(node))
        return (struct gf_bytes){reading->text,
                                 gf_double_format(reading->text, gf_doc_double(node))};
    return node.kind == GF_DOC_STRING ? gf_doc_string(node) : text;
}

/* A language or score that is not valid leaves the default. */
static void settings_read(struct reading *reading, const struct gf_schema *schema)
{
    double score = schema->score;

    reading->extract->language = schema->language;
    if (schema->language_field.identifier.size > 0)
        gf_language_find(setting_read(reading, &schema->language_field),
                         &reading->extract->language);
    if (schema->score_field.identifier.size > 0)
        gf_bytes_parse_double(setting_read(reading, &schema->score_field), &score);
    reading->extract->score = (float)(fabs(score) <= FLT_MAX ? score : schema->score);
}

static void fields_read(struct reading *reading, const struct gf_schema *schema)
{
    for (uint32_t i = 0; i < schema->fields_count && field_read(reading, &schema->fields[i]);)
        i++;
    if (reading->extract->failure)
        reading->extract->expire_ms = reading->field_expire_ms;
    else if (reading->budget.end == GF_BUDGET_NO_BYTES)
        fail(reading, TOO_LARGE);
    else if (reading->budget.end == GF_BUDGET_NO_STEPS)
        fail(reading, TOO_SLOW);
}

bool gf_schema_takes(const struct gf_schema *schema, const struct gf_object *object)
{
    return gf_object_type(object) == (schema->is_json ? GF_TYPE_JSON : GF_TYPE_HASH);
}

bool gf_extract_read(struct gf_extract *extract, const struct gf_schema *schema,
                     const struct gf_object *object, uint64_t now_ms, struct gf_budget *budget)
{
    uint64_t room = budget->bytes_left < EXTRACT_SIZE_MAX ? budget->bytes_left : EXTRACT_SIZE_MAX;
    struct gf_exec x = {.now_ms = now_ms};
    struct reading reading = {
        .extract = extract,
        .budget = {.pace = budget->pace, .steps_left = STEPS_MIN, .bytes_left = room},
        .hash = {.x = &x, .object = (struct gf_object *)object},
    };

    GF_ASSERT(gf_schema_takes(schema, object));
    if (schema->is_json) {
        reading.root = gf_doc_root(gf_object_bytes(object));
        reading.tables.owner = reading.hash.object;
        reading.budget.steps_left += (uint64_t)reading.root.size * STEPS_PER_BYTE;
    }
    gf_sections_reset(&extract->values);
    extract->expire_ms = gf_object_expire_ms(object);
    extract->failure = NULL;
    extract->is_rejected = false;
    settings_read(&reading, schema);
    fields_read(&reading, schema);
    if (reading.budget.end == GF_BUDGET_NO_MEMORY ||
        (reading.budget.end == GF_BUDGET_NO_BYTES && room < EXTRACT_SIZE_MAX))
        return gf_budget_close(budget, reading.budget.end);
    return gf_budget_take(budget, extract->values.size);
}

uint64_t gf_extract_index_size(const struct gf_schema *schema, const struct gf_object *object,
                               uint64_t now_ms)
{
    struct gf_exec x = {.now_ms = now_ms};
    struct gf_hash hash = {.x = &x, .object = (struct gf_object *)object};
    uint64_t size = (uint64_t)schema->fields_count * FIELD_SIZE;
    struct gf_dict_entry entry;
    char text[GF_PACKED_TEXT_MAX];

    if (schema->is_json)
        return size + gf_object_bytes(object).size * TERMS_FACTOR;
    for (uint32_t i = 0; i < schema->fields_count; i++) {
        const struct gf_field *field = &schema->fields[i];

        if (gf_hash_get(&hash, field->locator.identifier, &entry))
            size += gf_packed_text(&entry.value, text).size *
                    (field->type == GF_FIELD_VECTOR ? 1 : TERMS_FACTOR);
    }
    return size;
}

void gf_extract_depend(struct gf_extract *extract, const struct gf_locator *locator,
                       const struct gf_object *object, uint64_t now_ms)
{
    struct gf_exec x = {.now_ms = now_ms};
    struct reading reading = {.extract = extract,
                              .hash = {.x = &x, .object = (struct gf_object *)object}};
    struct gf_bytes text;

    if (gf_object_type(object) == GF_TYPE_HASH)
        (void)hash_find(&reading, locator, &text);
}

void gf_extract_deinit(struct gf_extract *extract)
{
    gf_buf_deinit(&extract->values);
}
