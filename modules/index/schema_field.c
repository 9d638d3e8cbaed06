/* The words of one field in FT.CREATE. */
#include "modules/index/schema_reader.h"

#include <stdio.h>

#include "core/alloc.h"

#define FLAGS_OF_NUMBERS                                                                           \
    (GF_FIELD_SORTABLE | GF_FIELD_UNF | GF_FIELD_NOINDEX | GF_FIELD_INDEXMISSING)
#define FLAGS_OF_TERMS (FLAGS_OF_NUMBERS | GF_FIELD_WITHSUFFIXTRIE | GF_FIELD_INDEXEMPTY)

const char *const gf_field_flag_names[GF_FIELD_FLAGS_COUNT] = {
    "CASESENSITIVE", "SORTABLE",       "UNF",        "NOSTEM",
    "NOINDEX",       "WITHSUFFIXTRIE", "INDEXEMPTY", "INDEXMISSING",
};

static const char *const type_names[] = {"TEXT", "TAG", "NUMERIC", "GEO", "VECTOR"};

static const uint32_t type_flags[] = {
    [GF_FIELD_TEXT] = FLAGS_OF_TERMS | GF_FIELD_NOSTEM,
    [GF_FIELD_TAG] = FLAGS_OF_TERMS | GF_FIELD_CASESENSITIVE,
    [GF_FIELD_NUMERIC] = FLAGS_OF_NUMBERS,
    [GF_FIELD_GEO] = FLAGS_OF_NUMBERS,
    [GF_FIELD_VECTOR] = GF_FIELD_INDEXMISSING,
};

const char *gf_field_type_name(enum gf_field_type type)
{
    return type_names[type];
}

/* ---- vectors ------------------------------------------------------------------------------- */

enum parameter {
    TYPE, /* this and the next two are required */
    DIM,
    METRIC,
    INITIAL_CAP, /* this and the next are hints that go-fish does not need */
    BLOCK_SIZE,
    LINKS, /* from here on, only for HNSW */
    EF_CONSTRUCTION,
    EF_RUNTIME,
    EPSILON,
    PARAMETERS_COUNT,
};

static const char *const parameter_names[PARAMETERS_COUNT] = {
    "TYPE",       "DIM",     "DISTANCE_METRIC", "INITIAL_CAP", "BLOCK_SIZE", "M", "EF_CONSTRUCTION",
    "EF_RUNTIME", "EPSILON",
};

static const char *const algorithm_names[] = {"FLAT", "HNSW"};

struct parameters {
    uint32_t algorithm;
    bool is_given[PARAMETERS_COUNT];
    uint32_t values[PARAMETERS_COUNT];
    double epsilon;
};

static bool parameter_read(struct gf_schema_reader *reader, struct parameters *parameters)
{
    const char *algorithm = algorithm_names[parameters->algorithm];
    uint32_t known = parameters->algorithm > 0 ? PARAMETERS_COUNT : LINKS;
    uint32_t which = gf_schema_take(reader, parameter_names, known);
    uint32_t *value = parameters->values + which;
    char option[64];

    if (which == known)
        return gf_schema_fail(reader, "Bad arguments for algorithm %s: %s", algorithm,
                              gf_args_next(&reader->args).data);
    (void)snprintf(option, sizeof(option), "vector similarity %s index `%s`", algorithm,
                   parameter_names[which]);
    parameters->is_given[which] = true;
    if (which == TYPE)
        return gf_schema_read_choice(reader, option, gf_vector_type_names, GF_VECTOR_TYPES_COUNT,
                                     value);
    if (which == METRIC)
        return gf_schema_read_choice(reader, option, gf_vector_metric_names,
                                     GF_VECTOR_METRICS_COUNT, value);
    if (which == EPSILON)
        return gf_schema_read_factor(reader, option, &parameters->epsilon);
    return gf_schema_read_count(reader, option, which == INITIAL_CAP ? 0 : 1,
                                which == DIM ? GF_VECTOR_DIM_MAX : UINT32_MAX, value);
}

static bool parameters_read(struct gf_schema_reader *reader, struct parameters *parameters)
{
    uint32_t count;

    if (!gf_schema_read_count(reader, "vector similarity number of parameters", 0, UINT32_MAX,
                              &count))
        return false;
    if (count % 2 != 0)
        return gf_schema_fail(reader,
                              "Bad number of arguments for vector similarity index: "
                              "got %u but expected even number",
                              count);
    for (uint32_t i = 0; i < count; i += 2) {
        if (gf_args_left(&reader->args) == 0)
            return gf_schema_fail(reader, "Expected %u parameters but got %u", count, i);
        if (!parameter_read(reader, parameters))
            return false;
    }
    for (uint32_t i = TYPE; i <= METRIC; i++) {
        if (!parameters->is_given[i])
            return gf_schema_fail(reader,
                                  "Missing mandatory parameter: cannot create %s index "
                                  "without specifying %s argument",
                                  algorithm_names[parameters->algorithm], parameter_names[i]);
    }
    return true;
}

static bool vector_read(struct gf_schema_reader *reader, struct gf_field *field)
{
    struct parameters given = {
        .values = {[LINKS] = GF_VECTORS_M_DEFAULT,
                   [EF_CONSTRUCTION] = GF_VECTORS_EF_CONSTRUCTION_DEFAULT},
    };

    if (!gf_schema_read_choice(reader, "vector similarity algorithm", algorithm_names,
                               GF_COUNT(algorithm_names), &given.algorithm) ||
        !parameters_read(reader, &given))
        return false;
    field->vector = (struct gf_vectors_options){
        .space = {.type = (enum gf_vector_type)given.values[TYPE],
                  .metric = (enum gf_vector_metric)given.values[METRIC],
                  .dim = given.values[DIM]},
        .hnsw = given.algorithm > 0,
        .m = given.values[LINKS],
        .ef_construction = given.values[EF_CONSTRUCTION],
        .ef_runtime = given.values[EF_RUNTIME],
        .epsilon = given.epsilon,
    };
    return true;
}

/* ---- any field ----------------------------------------------------------------------------- */

static bool name_read(struct gf_schema_reader *reader, struct gf_field *field)
{
    field->name = field->locator.identifier = gf_args_next(&reader->args);
    if (gf_args_skip_if(&reader->args, "AS")) {
        if (gf_args_left(&reader->args) == 0)
            return gf_schema_fail(reader, "AS requires an argument");
        field->name = gf_args_next(&reader->args);
    }
    return !gf_schema_find(reader->schema, field->name) ||
           gf_schema_fail(reader, "Duplicate field in schema - %s", field->name.data);
}

static bool type_read(struct gf_schema_reader *reader, struct gf_field *field)
{
    uint32_t type;

    if (gf_args_left(&reader->args) == 0)
        return gf_schema_fail(reader, "Field `%s` does not have a type", field->name.data);
    if (gf_args_skip_if(&reader->args, "GEOSHAPE"))
        return gf_schema_fail(reader, "GEOSHAPE is not supported");
    type = gf_schema_take(reader, type_names, GF_COUNT(type_names));
    if (type == GF_COUNT(type_names))
        return gf_schema_fail(reader, "Invalid field type for field `%s`", field->name.data);
    field->type = (enum gf_field_type)type;
    if (type == GF_FIELD_TEXT)
        field->text_index = reader->schema->texts_count++;
    if (reader->schema->texts_count > GF_SCHEMA_TEXTS_MAX)
        return gf_schema_fail(reader, "Schema is limited to %u TEXT fields", GF_SCHEMA_TEXTS_MAX);
    return type != GF_FIELD_VECTOR || vector_read(reader, field);
}

static bool separator_read(struct gf_schema_reader *reader, struct gf_field *field)
{
    struct gf_bytes word;

    if (gf_args_left(&reader->args) == 0)
        return gf_schema_fail(reader, "SEPARATOR requires an argument");
    word = gf_args_next(&reader->args);
    field->separator = word.data[0];
    return word.size == 1 ||
           gf_schema_fail(reader, "Tag separator must be a single character. Got `%s`", word.data);
}

static bool flag_take(struct gf_schema_reader *reader, struct gf_field *field)
{
    for (uint32_t bit = 0; bit < GF_FIELD_FLAGS_COUNT; bit++) {
        if ((type_flags[field->type] >> bit & 1) &&
            gf_args_skip_if(&reader->args, gf_field_flag_names[bit])) {
            field->flags |= 1u << bit;
            return true;
        }
    }
    return false;
}

/* Whether the next word is followed by a type or by AS, as in `weight NUMERIC`. */
static bool is_at_field(struct gf_schema_reader ahead)
{
    gf_args_next(&ahead.args);
    return gf_args_skip_if(&ahead.args, "AS") ||
           gf_schema_take(&ahead, type_names, GF_COUNT(type_names)) < GF_COUNT(type_names);
}

static bool options_read(struct gf_schema_reader *reader, struct gf_field *field)
{
    for (bool is_good = true; is_good;) {
        if (flag_take(reader, field))
            continue;
        if (is_at_field(*reader))
            return true;
        if (field->type == GF_FIELD_TEXT && gf_args_skip_if(&reader->args, "WEIGHT"))
            is_good = gf_schema_read_factor(reader, "weight", &field->weight);
        else if (field->type == GF_FIELD_TEXT && gf_args_skip_if(&reader->args, "PHONETIC"))
            is_good = gf_schema_fail(reader, "PHONETIC is not supported");
        else if (field->type == GF_FIELD_TAG && gf_args_skip_if(&reader->args, "SEPARATOR"))
            is_good = separator_read(reader, field);
        else
            return true;
    }
    return false;
}

static bool flags_finish(struct gf_schema_reader *reader, struct gf_field *field)
{
    if ((field->flags & GF_FIELD_NOINDEX) && (field->flags & GF_FIELD_INDEXMISSING))
        return gf_schema_fail(reader,
                              "Field cannot be defined with both `NOINDEX` and "
                              "`INDEXMISSING` `%s`",
                              field->name.data);
    if ((field->flags & GF_FIELD_SORTABLE) &&
        (field->type == GF_FIELD_NUMERIC || (field->flags & GF_FIELD_CASESENSITIVE)))
        field->flags |= GF_FIELD_UNF;
    return true;
}

bool gf_schema_read_field(struct gf_schema_reader *reader)
{
    struct gf_schema *schema = reader->schema;
    struct gf_field field = {
        .number = schema->fields_count, .weight = 1, .separator = schema->is_json ? '\0' : ','};
    struct gf_field *fields;

    if (field.number == GF_SCHEMA_FIELDS_MAX)
        return gf_schema_fail(reader, "Schema is limited to %u fields", GF_SCHEMA_FIELDS_MAX);
    fields = gf_realloc_try(GF_MEMORY_OTHER, schema->fields, (field.number + 1) * sizeof(field));
    if (!fields)
        return gf_schema_fail_memory(reader);
    schema->fields = fields;
    if (!name_read(reader, &field) || !type_read(reader, &field) || !options_read(reader, &field) ||
        !flags_finish(reader, &field) || !gf_schema_compile(reader, &field.locator))
        return false;
    fields[schema->fields_count++] = field;
    return true;
}
