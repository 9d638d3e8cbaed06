/* From names to columns, stage by stage. Meanwhile `plan->output` is the layout so far. */
#include "modules/aggregate/plan.h"

#include <ctype.h>

#include "modules/index/schema.h"

#define SAMPLE_MAX 1000
#define GENERATED_ALIAS "__generated_alias"

/* ---- columns --------------------------------------------------------------------------------- */

struct gf_property *gf_layout_find(const struct gf_layout *layout, struct gf_work *work,
                                   struct gf_bytes name)
{
    uint64_t steps = 1 + name.size / GF_DATUM_STEP_SIZE;

    for (uint32_t i = 0; i < layout->width && gf_work_step(work, steps); i++) {
        if (!layout->columns[i].is_hidden && gf_bytes_equal(layout->columns[i].name, name))
            return &layout->columns[i];
    }
    return NULL;
}

static uint32_t column_add(struct gf_layout *layout, struct gf_work *work,
                           struct gf_property column)
{
    struct gf_property *all = gf_work_grow(work, layout->columns, layout->width, sizeof(*all));

    if (layout->width == GF_PROPERTIES_MAX)
        gf_work_fail(work, "A row has more than %u properties", GF_PROPERTIES_MAX - 1);
    if (!column.is_hidden && gf_layout_find(layout, work, column.name))
        gf_work_fail(work, "Property `%.*s` specified more than once", GF_WORK_QUOTE(column.name));
    if (!all || !gf_work_ok(work))
        return 0;
    layout->columns = all;
    all[layout->width] = column;
    return layout->width++;
}

static struct gf_bytes without_at(struct gf_bytes word)
{
    if (word.size == 0 || word.data[0] != '@')
        return word;
    return (struct gf_bytes){.data = word.data + 1, .size = word.size - 1};
}

static bool is_key(struct gf_bytes name)
{
    return gf_bytes_equal(name, GF_BYTES("__key"));
}

static const struct gf_given_property *given_find(const struct gf_aggregate_plan *plan,
                                                  struct gf_bytes name)
{
    for (uint32_t i = 0; i < plan->given_count && name.size > 0; i++) {
        if (gf_bytes_equal(plan->given[i].name, name))
            return &plan->given[i];
    }
    return NULL;
}

static uint32_t loaded_add(struct gf_aggregate_plan *plan, struct gf_bytes identifier,
                           struct gf_bytes name)
{
    struct gf_property column = {.name = name, .origin = GF_PROPERTY_KEY};
    const struct gf_given_property *given = given_find(plan, identifier);
    uint32_t index;

    if (given) {
        column.origin = GF_PROPERTY_GIVEN;
        column.given_index = (uint32_t)(given - plan->given);
    } else if (!is_key(identifier)) {
        column.origin = GF_PROPERTY_LOADED;
        column.field = gf_schema_find(plan->base.request.schema, identifier);
        column.source = gf_content_source(&plan->content, identifier);
        column.shows_next = gf_content_shows_arrays(&plan->content);
    }
    index = column_add(&plan->documents, plan->base.work, column);
    if (column.shows_next) {
        column.is_hidden = column.is_array = true;
        column.shows_next = false;
        column_add(&plan->documents, plan->base.work, column);
    }
    return index;
}

static bool is_in_index(const struct gf_field *field)
{
    if (field->type == GF_FIELD_NUMERIC && !(field->flags & GF_FIELD_NOINDEX))
        return true;
    return (field->type == GF_FIELD_TEXT || field->type == GF_FIELD_TAG) &&
           (field->flags & GF_FIELD_SORTABLE);
}

/* The column of a name. Before the first GROUPBY, a field of the schema needs no LOAD. */
static uint32_t column_of(void *context, struct gf_bytes name)
{
    struct gf_aggregate_plan *plan = context;
    struct gf_work *work = plan->base.work;
    const struct gf_property *known = gf_layout_find(plan->output, work, name);
    struct gf_property indexed = {.name = name, .origin = GF_PROPERTY_INDEXED};

    if (known)
        return (uint32_t)(known - plan->output->columns);
    if (plan->output != &plan->documents)
        return gf_work_fail(work, "Property `%.*s` not loaded nor in pipeline",
                            GF_WORK_QUOTE(name));
    indexed.field = gf_work_field(work, plan->base.request.schema, name);
    if (indexed.field && is_in_index(indexed.field) && !plan->loads_all) {
        indexed.source = gf_content_source(&plan->content, name);
        return column_add(&plan->documents, work, indexed);
    }
    if (indexed.field || plan->loads_all || is_key(name) || given_find(plan, name))
        return loaded_add(plan, name, name);
    return gf_work_fail(work, "Property `%.*s` not loaded nor in schema", GF_WORK_QUOTE(name));
}

/* To sort, group or reduce by. A NUMERIC field is then a number, also after LOAD *. */
static uint32_t typed_column(struct gf_aggregate_plan *plan, struct gf_bytes name)
{
    uint32_t index = column_of(plan, name);

    if (gf_work_ok(plan->base.work))
        plan->output->columns[index].is_text = false;
    return index;
}

static uint32_t column_next(struct gf_aggregate_plan *plan, struct gf_args *words)
{
    return typed_column(plan, without_at(gf_args_next(words)));
}

/* Returns whether the next word is DESC. It skips that, or ASC. */
static bool descends_next(struct gf_args *words)
{
    return !gf_args_skip_if(words, "ASC") && gf_args_skip_if(words, "DESC");
}

/* The next word must be a property with its @. */
static struct gf_bytes property_next(struct gf_work *work, const char *clause,
                                     struct gf_args *words)
{
    struct gf_bytes word = gf_args_next(words);

    if (without_at(word).size == word.size)
        gf_work_fail(work, "Bad arguments for %s: Unknown property `%.*s`. Did you mean `@%.*s`?",
                     clause, GF_WORK_QUOTE(word), GF_WORK_QUOTE(word));
    return without_at(word);
}

/* ---- LOAD, APPLY, FILTER, SORTBY ------------------------------------------------------------- */

static void field_bind(struct gf_aggregate_plan *plan, struct gf_args *words)
{
    struct gf_bytes identifier = without_at(gf_args_next(words));
    struct gf_bytes name = gf_args_skip_if(words, "AS") ? gf_args_next(words) : identifier;
    struct gf_property *known = gf_layout_find(&plan->documents, plan->base.work, name);

    if (words->error != GF_MSG_NONE)
        gf_work_fail(plan->base.work, "LOAD path AS name - must be accompanied with NAME");
    if (known && (known->origin == GF_PROPERTY_DISTANCE || known->origin == GF_PROPERTY_SCORE))
        return;
    if (known)
        known->is_hidden = true; /* earlier stages still use it */
    loaded_add(plan, identifier, name);
}

/* Earlier stages keep the index's texts in lower case. From here on, rows have the originals. */
static void originals_add(struct gf_aggregate_plan *plan)
{
    for (uint32_t i = 0; i < plan->documents.width && gf_work_ok(plan->base.work); i++) {
        struct gf_property *column = &plan->documents.columns[i];

        if (column->origin == GF_PROPERTY_INDEXED && !column->is_hidden &&
            column->field->type != GF_FIELD_NUMERIC) {
            column->is_hidden = true;
            loaded_add(plan, column->name, column->name);
        }
    }
}

static void load_bind(struct gf_aggregate_plan *plan, struct gf_stage *stage)
{
    struct gf_work *work = plan->base.work;

    if (plan->output != &plan->documents)
        gf_work_fail(work, "LOAD cannot be applied after projectors or reducers");
    if (stage->kind == GF_STAGE_LOAD_ALL && !plan->loads_all) {
        plan->loads_all = true;
        originals_add(plan);
        column_add(&plan->documents, work,
                   (struct gf_property){.origin = GF_PROPERTY_ALL_FIELDS, .is_hidden = true});
    }
    while (gf_args_left(&stage->words) > 0 && gf_work_step(work, 1))
        field_bind(plan, &stage->words);
}

/* As in Redis, LOAD * gives an expression the strings of a hash, unless they are SORTABLE. */
static uint32_t operand_column(void *context, struct gf_bytes name)
{
    struct gf_aggregate_plan *plan = context;
    uint32_t width = plan->output->width, index = column_of(plan, name);

    if (plan->loads_all && plan->output->width > width) {
        struct gf_property *added = &plan->output->columns[index];

        added->is_text = added->field && !(added->field->flags & GF_FIELD_SORTABLE);
    }
    return index;
}

static struct gf_bytes parameter_of(void *context, struct gf_bytes name)
{
    struct gf_aggregate_plan *plan = context;
    struct gf_bytes value = GF_BYTES("");

    if (!gf_selection_param(plan->selection, name, &value))
        gf_work_fail(plan->base.work, "No such parameter `%.*s`", GF_WORK_QUOTE(name));
    return value;
}

static uint32_t terms_column_add(void *context)
{
    struct gf_aggregate_plan *plan = context;

    if (plan->output != &plan->documents)
        gf_work_fail(plan->base.work, GF_MATCHED_TERMS " cannot be used after GROUPBY");
    return column_add(plan->output, plan->base.work,
                      (struct gf_property){.origin = GF_PROPERTY_TERMS, .is_hidden = true});
}

static void expression_bind(struct gf_aggregate_plan *plan, struct gf_stage *stage)
{
    struct gf_expression_names names = {operand_column, parameter_of, terms_column_add, plan,
                                        false};
    struct gf_bytes text = gf_args_next(&stage->words);
    struct gf_property column = {.name = stage->alias.size ? stage->alias : text};
    struct gf_work *work = plan->base.work;

    stage->expression = gf_expression_parse(work, text, &names);
    if (stage->kind != GF_STAGE_APPLY)
        return;
    stage->column = gf_layout_find(plan->output, work, column.name)
                        ? column_of(plan, column.name)
                        : column_add(plan->output, work, column);
    if (gf_work_ok(work))
        plan->output->columns[stage->column].shows_next = false;
}

static void sort_bind(struct gf_aggregate_plan *plan, struct gf_stage *stage)
{
    struct gf_work *work = plan->base.work;
    struct gf_best_key *keys = gf_work_alloc(work, stage->words.count, sizeof(*keys));

    stage->order.keys = keys;
    while (keys && gf_args_left(&stage->words) > 0 && gf_work_step(work, 1)) {
        struct gf_best_key *key = &keys[stage->order.keys_count++];

        key->column = typed_column(plan, property_next(work, "SORTBY", &stage->words));
        key->descends = descends_next(&stage->words);
    }
}

/* ---- GROUPBY --------------------------------------------------------------------------------- */

static char *lowered(struct gf_work *work, char *to, struct gf_bytes word)
{
    for (size_t i = 0; i < word.size && gf_work_step(work, 1); i++)
        *to++ = (char)tolower((uint8_t)word.data[i]);
    return to;
}

/* `QUANTILE 2 @price 0.5` is called __generated_aliasquantileprice,0.5. */
static struct gf_bytes alias_generate(struct gf_work *work, const struct gf_reduce_clause *clause)
{
    struct gf_bytes name = gf_bytes_of(clause->reducer.type->name);
    size_t size = sizeof(GENERATED_ALIAS) + name.size;
    char *alias, *end;

    for (uint32_t i = 0; i < clause->words.count && gf_work_ok(work); i++)
        size += clause->words.words[i].size + 1;
    alias = gf_work_alloc(work, size, 1);
    if (!alias)
        return name;
    end = lowered(work, lowered(work, alias, GF_BYTES(GENERATED_ALIAS)), name);
    for (uint32_t i = 0; i < clause->words.count; i++) {
        if (i > 0)
            *end++ = ',';
        end = lowered(work, end, without_at(clause->words.words[i]));
    }
    return (struct gf_bytes){.data = alias, .size = (size_t)(end - alias)};
}

/* Returns whether the words fit the reducer's form. */
static bool reducer_bind(struct gf_aggregate_plan *plan, struct gf_reducer *reducer,
                         struct gf_args words)
{
    enum gf_reducer_form form = reducer->type->form;

    if (form == GF_REDUCER_BARE || words.count == 0)
        return form == GF_REDUCER_BARE && words.count == 0;
    reducer->column = column_next(plan, &words);
    reducer->parameter = 1;
    if (form == GF_REDUCER_FRACTION) {
        reducer->parameter = gf_args_next_double(&words);
        if (reducer->parameter < 0 || reducer->parameter > 1)
            gf_work_fail(plan->base.work, "Percentage must be between 0.0 and 1.0");
        if (gf_args_left(&words) > 0)
            (void)gf_args_next_i64(&words); /* a resolution; the quantile is exact anyway */
    } else if (form == GF_REDUCER_SIZE) {
        reducer->parameter = (double)gf_args_next_i64(&words);
        if (reducer->parameter < 0 || reducer->parameter > SAMPLE_MAX)
            gf_work_fail(plan->base.work, "Sample size must be between 0 and %u", SAMPLE_MAX);
    } else if (form == GF_REDUCER_BY && words.count > 2 && gf_args_skip_if(&words, "BY")) {
        reducer->has_by = true;
        reducer->by.column = column_next(plan, &words);
        reducer->by.descends = descends_next(&words);
    }
    return words.error == GF_MSG_NONE && gf_args_left(&words) == 0;
}

static void group_bind(struct gf_aggregate_plan *plan, struct gf_stage *stage)
{
    struct gf_grouping *grouping = &stage->grouping;
    struct gf_work *work = plan->base.work;

    grouping->keys = gf_work_alloc(work, stage->words.count, sizeof(*grouping->keys));
    while (grouping->keys && gf_args_left(&stage->words) > 0 && gf_work_ok(work)) {
        struct gf_property key = {.name = property_next(work, "GROUPBY", &stage->words)};

        grouping->keys[grouping->keys_count++] = typed_column(plan, key.name);
        column_add(&grouping->layout, work, key);
    }
    for (uint32_t i = 0; i < grouping->clauses_count && gf_work_ok(work); i++) {
        struct gf_reduce_clause *clause = &grouping->clauses[i];

        if (!reducer_bind(plan, &clause->reducer, clause->words))
            gf_aggregate_refuse(work, clause->reducer.type->name, "Wrong number or kind");
        if (clause->alias.size == 0)
            clause->alias = alias_generate(work, clause);
        column_add(&grouping->layout, work, (struct gf_property){.name = clause->alias});
    }
    plan->output = &grouping->layout;
}

/* ---- the plan -------------------------------------------------------------------------------- */

static void matches_bind(struct gf_aggregate_plan *plan)
{
    struct gf_work *work = plan->base.work;

    plan->output = &plan->documents;
    column_add(plan->output, work,
               (struct gf_property){.origin = GF_PROPERTY_KEY, .is_hidden = true});
    for (uint32_t i = 0; i < gf_selection_distances_count(plan->selection); i++)
        column_add(plan->output, work,
                   (struct gf_property){.name = gf_selection_distance_name(plan->selection, i),
                                        .origin = GF_PROPERTY_DISTANCE,
                                        .distance_index = i});
    if (plan->adds_scores)
        column_add(plan->output, work,
                   (struct gf_property){.name = GF_BYTES("__score"), .origin = GF_PROPERTY_SCORE});
    for (uint32_t i = 0; i < plan->given_count; i++) {
        if (plan->given[i].is_shown)
            loaded_add(plan, plan->given[i].name, plan->given[i].name);
    }
}

/* Each part matches its own k nearest documents. A first stage keeps the k nearest of all. */
static void nearest_add(struct gf_aggregate_plan *plan, uint64_t count)
{
    static const struct gf_best_key distance = {.column = GF_KEY_PROPERTY + 1};
    struct gf_stage *stage = gf_work_alloc(plan->base.work, 1, sizeof(*stage));

    if (!stage)
        return;
    *stage = (struct gf_stage){.next = plan->stages,
                               .kind = GF_STAGE_SORT,
                               .layout = &plan->documents,
                               .order = {.keys = &distance, .keys_count = 1, .limit = count}};
    plan->stages = stage;
}

bool gf_aggregate_bind(struct gf_aggregate_plan *plan)
{
    struct gf_work *work = plan->base.work;

    matches_bind(plan);
    for (struct gf_stage *it = plan->stages; it && gf_work_step(work, 1); it = it->next) {
        it->layout = plan->output;
        if (it->kind == GF_STAGE_LOAD || it->kind == GF_STAGE_LOAD_ALL)
            load_bind(plan, it);
        else if (it->kind == GF_STAGE_APPLY || it->kind == GF_STAGE_FILTER)
            expression_bind(plan, it);
        else if (it->kind == GF_STAGE_SORT)
            sort_bind(plan, it);
        else if (it->kind == GF_STAGE_GROUP)
            group_bind(plan, it);
    }
    if (gf_selection_nearest(plan->selection) != UINT64_MAX)
        nearest_add(plan, gf_selection_nearest(plan->selection));
    for (struct gf_stage *it = plan->stages; it && gf_work_step(work, 1); it = it->next)
        it->order.width = it->layout->width; /* later stages may have added columns */
    return gf_work_ok(work);
}
