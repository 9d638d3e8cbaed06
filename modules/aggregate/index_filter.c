/* Binds the names of an index's FILTER, and evaluates it for one key. */
#include "modules/aggregate/index_filter.h"

#include <stdio.h>

#include "core/text.h"
#include "modules/aggregate/expression.h"

#define STEPS_MAX (1u << 22) /* for one key */
#define BYTES_MAX (64u << 20)
#define TOO_COSTLY "The FILTER needs too much work or memory in this document"

struct gf_index_filter_column {
    struct gf_bytes name;
    struct gf_locator locator; /* a path is borrowed from the schema */
    bool is_key;
    bool is_unknown; /* JSON has only the fields of the schema */
};

/* ---- names ----------------------------------------------------------------------------------- */

static uint32_t column_add(struct gf_index_filter *filter, struct gf_bytes name)
{
    const struct gf_field *field = gf_work_field(&filter->work, filter->schema, name);
    struct gf_index_filter_column *all =
        gf_work_grow(&filter->work, filter->columns, filter->columns_count, sizeof(*all));

    if (!all)
        return 0;
    filter->columns = all;
    all[filter->columns_count] = (struct gf_index_filter_column){
        .name = name,
        .locator = field ? field->locator : (struct gf_locator){.identifier = name},
        .is_key = gf_bytes_equal(name, GF_BYTES("__key")),
        .is_unknown = !field && filter->schema->is_json,
    };
    return filter->columns_count++;
}

static uint32_t column_of(void *context, struct gf_bytes name)
{
    struct gf_index_filter *filter = context;

    gf_work_step(&filter->work, (filter->columns_count + filter->schema->fields_count) / 8);
    for (uint32_t i = 0; i < filter->columns_count; i++) {
        if (gf_bytes_equal(filter->columns[i].name, name))
            return i;
    }
    return column_add(filter, name);
}

static uint32_t query_refuse(void *context)
{
    struct gf_index_filter *filter = context;

    return gf_work_fail(&filter->work,
                        "The FILTER of an index has no parameters and no matched terms");
}

static struct gf_bytes parameter_refuse(void *context, struct gf_bytes name)
{
    query_refuse(context);
    return name;
}

bool gf_index_filter_init(struct gf_index_filter *filter, const struct gf_schema *schema,
                          struct gf_pace *pace)
{
    struct gf_expression_names names = {.column = column_of,
                                        .parameter = parameter_refuse,
                                        .terms_column = query_refuse,
                                        .context = filter,
                                        .is_lenient = true};

    *filter = (struct gf_index_filter){.schema = schema, .work.budget = gf_budget_unlimited(pace)};
    if (schema->filter.data)
        filter->expression = gf_expression_parse(&filter->work, schema->filter, &names);
    if (!gf_work_ok(&filter->work))
        gf_index_filter_deinit(filter);
    return gf_work_ok(&filter->work);
}

void gf_index_filter_deinit(struct gf_index_filter *filter)
{
    gf_work_deinit(&filter->work);
}

bool gf_index_filter_check(const struct gf_schema *schema, char error[GF_SCHEMA_ERROR_SIZE])
{
    struct gf_index_filter filter;

    if (!gf_index_filter_init(&filter, schema, NULL)) {
        (void)snprintf(error, GF_SCHEMA_ERROR_SIZE, "%s", gf_work_error(&filter.work));
        return false;
    }
    gf_index_filter_deinit(&filter);
    return true;
}

bool gf_index_filter_stays(const struct gf_schema *schema, const struct gf_schema *old)
{
    struct gf_index_filter filter;
    bool stays;

    if (!gf_index_filter_init(&filter, schema, NULL))
        return false;
    stays = filter.work.fields_count <= old->fields_count;
    gf_index_filter_deinit(&filter);
    return stays;
}

/* ---- one key --------------------------------------------------------------------------------- */

/* As in Redis, all fields of a hash are strings, whatever the schema says. */
static struct gf_datum datum_of(struct gf_scratch *scratch, enum gf_loaded kind,
                                struct gf_bytes text)
{
    double number;

    if (kind == GF_LOADED_NOTHING)
        return (struct gf_datum){.kind = GF_DATUM_MISSING};
    if (kind == GF_LOADED_NULL)
        return GF_NULL_DATUM;
    if (kind == GF_LOADED_BOOLEAN)
        return gf_datum_of_number(gf_bytes_is(text, "true"));
    if (kind == GF_LOADED_NUMBER && gf_bytes_parse_double(text, &number))
        return gf_datum_of_number(number);
    return gf_scratch_text(scratch, text);
}

/* NULL: the work has failed. */
static const struct gf_datum *row_load(const struct gf_index_filter *filter,
                                       const struct gf_object *object, uint64_t now_ms,
                                       struct gf_scratch *scratch)
{
    struct gf_work *work = scratch->work;
    struct gf_datum *row = gf_scratch_alloc(scratch, filter->columns_count * sizeof(*row));
    struct gf_buf text = {0};

    for (uint32_t i = 0; row && i < filter->columns_count && gf_work_step(work, 1); i++) {
        const struct gf_index_filter_column *column = &filter->columns[i];
        enum gf_loaded kind = GF_LOADED_NOTHING;

        text.size = 0;
        if (!column->is_key && !column->is_unknown)
            kind = gf_locator_load(&column->locator, object, now_ms, false, &work->budget, &text);
        row[i] = column->is_key ? gf_datum_of_text(work, gf_object_key(object))
                                : datum_of(scratch, kind, gf_buf_bytes(&text));
    }
    gf_buf_deinit(&text);
    return gf_work_ok(work) ? row : NULL;
}

/* An error of the expression only rejects the key. A limit makes it a failure as well. */
static void key_judge(const struct gf_index_filter *filter, struct gf_extract *extract,
                      const struct gf_object *object, uint64_t now_ms, struct gf_budget *budget)
{
    uint64_t room = budget->bytes_left < BYTES_MAX ? budget->bytes_left : BYTES_MAX;
    struct gf_work work = {
        .budget = {.pace = budget->pace, .steps_left = STEPS_MAX, .bytes_left = room}};
    struct gf_scratch scratch = {.work = &work};
    const struct gf_datum *row = row_load(filter, object, now_ms, &scratch);
    bool is_true =
        row && gf_datum_is_true(gf_expression_evaluate(filter->expression, row, &scratch));
    enum gf_budget_end end = work.budget.end;

    extract->expire_ms = 0;
    extract->is_rejected = !is_true || end != GF_BUDGET_OPEN;
    extract->failure =
        !row || end == GF_BUDGET_NO_STEPS || end == GF_BUDGET_NO_BYTES ? TOO_COSTLY : NULL;
    if (end == GF_BUDGET_NO_MEMORY || (end == GF_BUDGET_NO_BYTES && room < BYTES_MAX))
        gf_budget_close(budget, end);
    gf_work_deinit(&work);
}

bool gf_index_filter_read(const struct gf_index_filter *filter, struct gf_extract *extract,
                          const struct gf_object *object, uint64_t now_ms, struct gf_budget *budget)
{
    if (filter->expression)
        key_judge(filter, extract, object, now_ms, budget);
    if (!filter->expression || !extract->is_rejected)
        gf_extract_read(extract, filter->schema, object, now_ms, budget);
    for (uint32_t i = 0; i < filter->columns_count; i++) {
        gf_extract_depend(extract, &filter->columns[i].locator, object, now_ms);
        gf_pace_step(budget->pace, 1);
    }
    return gf_budget_is_open(budget);
}

bool gf_index_filter_takes(const struct gf_schema *schema, const struct gf_object *object,
                           uint64_t now_ms, struct gf_budget *budget)
{
    struct gf_extract verdict = {0};
    struct gf_index_filter filter;

    if (!gf_index_filter_init(&filter, schema, budget->pace))
        return gf_budget_close(budget, GF_BUDGET_NO_MEMORY);
    if (filter.expression)
        key_judge(&filter, &verdict, object, now_ms, budget);
    gf_index_filter_deinit(&filter);
    return !verdict.is_rejected;
}
