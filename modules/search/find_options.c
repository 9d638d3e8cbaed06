/* The arguments of FT.SEARCH. */
#include "core/text.h"
#include "modules/search/find.h"

#define LIMIT_DEFAULT 10u
#define LIMIT_MAX 1000000 /* of the offset and of the count, as in RediSearch */
#define COLUMNS_MAX 4096u

static void limit_read(struct gf_find *find, struct gf_args *args)
{
    int64_t offset = gf_selection_next_integer(args), limit = gf_selection_next_integer(args);
    struct gf_work *work = find->plan.work;

    if (args->error != GF_MSG_NONE || offset < 0 || limit < 0)
        gf_work_fail(work, "LIMIT needs two numeric arguments");
    if (limit == 0 && offset > 0)
        gf_work_fail(work, "The `offset` of the LIMIT must be 0 when `num` is 0");
    if (limit > LIMIT_MAX || offset > LIMIT_MAX)
        gf_work_fail(work, "%s exceeds maximum of %d", limit > LIMIT_MAX ? "LIMIT" : "OFFSET",
                     LIMIT_MAX);
    find->offset = (uint64_t)offset;
    find->limit = (uint64_t)limit;
}

static void sortby_read(struct gf_find *find, struct gf_args *args)
{
    struct gf_bytes name = gf_args_next(args);

    if (find->order != GF_PAGE_UNORDERED)
        gf_work_fail(find->plan.work, "Multiple SORTBY steps are not allowed");
    if (!gf_schema_find(find->plan.request.schema, name))
        (void)gf_text_take(&name, "@");
    find->sort_column = (struct gf_find_column){.identifier = name, .name = name};
    find->order = gf_args_skip_if(args, "ASC") || !gf_args_skip_if(args, "DESC")
                      ? GF_PAGE_ASCENDING
                      : GF_PAGE_DESCENDING;
}

/* A name is answered once, however often it is asked for. */
static void column_add(struct gf_find *find, struct gf_bytes identifier, struct gf_bytes name)
{
    struct gf_work *work = find->plan.work;

    for (uint32_t i = 0; i < find->columns_count; i++)
        if (!gf_work_step(work, 1 + name.size / GF_PACE_STEP_SIZE) ||
            gf_bytes_equal(find->columns[i].name, name))
            return;
    if (find->columns_count == COLUMNS_MAX)
        gf_work_fail(work, "RETURN takes at most %u fields", COLUMNS_MAX);
    find->columns = gf_work_grow(work, find->columns, find->columns_count, sizeof(*find->columns));
    if (find->columns)
        find->columns[find->columns_count++] =
            (struct gf_find_column){.identifier = identifier, .name = name};
}

static void return_read(struct gf_find *find, struct gf_args *args)
{
    struct gf_args list = gf_selection_next_list(args);

    find->returns_all = false;
    find->columns_count = 0; /* the last RETURN counts */
    while (gf_args_left(&list) > 0 && gf_work_ok(find->plan.work)) {
        struct gf_bytes name = gf_args_next(&list);

        column_add(find, name, gf_args_skip_if(&list, "AS") ? gf_args_next(&list) : name);
    }
    if (list.error != GF_MSG_NONE)
        gf_work_fail(find->plan.work, "RETURN path AS name - must be accompanied with NAME");
}

static void filter_add(struct gf_find *find, struct gf_args *args, enum gf_field_type type)
{
    const struct gf_field *field =
        gf_work_field(find->plan.work, find->plan.request.schema, gf_args_next(args));
    struct gf_query_tree *tree = &find->selection->tree;
    const struct gf_bytes *words = args->words + args->index;
    uint32_t count = type == GF_FIELD_GEO ? 4 : 2;
    struct gf_clause *clause;

    if (gf_args_left(args) < count) {
        gf_args_fail(args, GF_MSG_SYNTAX);
        return;
    }
    args->index += count;
    field = field && field->type == type ? field : NULL;
    clause = (type == GF_FIELD_GEO ? gf_clause_area : gf_clause_range)(tree, field, words);
    find->filters =
        find->filters ? gf_clause_join(tree, GF_CLAUSE_AND, find->filters, clause) : clause;
}

static void filter_read(struct gf_find *find, struct gf_args *args)
{
    filter_add(find, args, GF_FIELD_NUMERIC);
}

static void geofilter_read(struct gf_find *find, struct gf_args *args)
{
    filter_add(find, args, GF_FIELD_GEO);
}

static bool flag_read(struct gf_find *find, struct gf_args *args)
{
    if (gf_args_skip_if(args, "NOCONTENT"))
        find->has_content = false;
    else if (gf_args_skip_if(args, "WITHSCORES"))
        find->with_scores = true;
    else if (gf_args_skip_if(args, "WITHSORTKEYS"))
        find->with_sort_keys = true;
    else if (gf_args_skip_if(args, "WITHPAYLOADS"))
        find->with_payloads = true;
    else /* the total is always exact */
        return gf_args_skip_if(args, "WITHCOUNT") || gf_args_skip_if(args, "WITHOUTCOUNT");
    return true;
}

static void option_read(struct gf_find *find, struct gf_args *args)
{
    static const struct {
        const char *name;
        void (*read)(struct gf_find *find, struct gf_args *args);
    } readers[] = {
        {"LIMIT", limit_read},   {"SORTBY", sortby_read},       {"RETURN", return_read},
        {"FILTER", filter_read}, {"GEOFILTER", geofilter_read},
    };

    for (uint32_t i = 0; i < GF_COUNT(readers); i++) {
        if (gf_args_skip_if(args, readers[i].name)) {
            readers[i].read(find, args);
            gf_selection_check_option(find->plan.work, args, readers[i].name);
            return;
        }
    }
    if (!flag_read(find, args) && !gf_selection_option(find->selection, args) &&
        !gf_highlight_option(&find->highlight, args))
        gf_work_fail(find->plan.work, "Unknown argument `%.*s` at position %u for <main>",
                     GF_WORK_QUOTE(args->words[args->index]), args->index - 2);
}

/* ---- once the query is known --------------------------------------------------------------- */

static void column_resolve(struct gf_find *find, struct gf_find_column *column)
{
    const struct gf_query_tree *tree = &find->selection->tree;

    for (; column->distance < tree->distances_count; column->distance++)
        if (gf_bytes_equal(tree->distances[column->distance]->vector.name, column->identifier))
            return;
    column->source = gf_content_source(&find->content, column->identifier);
}

static void sortby_resolve(struct gf_find *find)
{
    struct gf_find_column *column = &find->sort_column;
    const struct gf_field *field =
        gf_work_field(find->plan.work, find->plan.request.schema, column->name);

    column_resolve(find, column);
    find->sort_field = field;
    if (!column->source)
        find->sort = GF_FIND_BY_DISTANCE;
    else if (!field)
        gf_work_fail(find->plan.work, "Property `%.*s` not loaded nor in schema",
                     GF_WORK_QUOTE(column->name));
    else if (field->type == GF_FIELD_NUMERIC)
        find->sort = GF_FIND_BY_NUMBER;
    else if (field->type <= GF_FIELD_TAG && (field->flags & GF_FIELD_SORTABLE))
        find->sort = GF_FIND_BY_TEXT;
    else
        find->sort = GF_FIND_BY_LOADED_TEXT;
}

static void order_resolve(struct gf_find *find)
{
    const struct gf_query_tree *tree = &find->selection->tree;

    if (find->order != GF_PAGE_UNORDERED) {
        sortby_resolve(find);
    } else if (tree->nearest) {
        find->sort = GF_FIND_BY_DISTANCE;
        find->order = GF_PAGE_ASCENDING;
    } else if (tree->is_ranked || tree->options.schema->score_field.identifier.size > 0) {
        find->sort = GF_FIND_BY_SCORE;
        find->order = GF_PAGE_DESCENDING;
    }
    find->selection->is_scored =
        find->limit > 0 && (find->with_scores || find->sort == GF_FIND_BY_SCORE);
}

/* Without RETURN, a row begins with its distances, and with its sort value unless that follows. */
static void columns_add_implied(struct gf_find *find)
{
    const struct gf_query_tree *tree = &find->selection->tree;
    const struct gf_field *field = find->sort_field;

    for (uint32_t i = 0; i < tree->distances_count; i++)
        column_add(find, tree->distances[i]->vector.name, tree->distances[i]->vector.name);
    if (field &&
        (tree->options.schema->is_json || !gf_bytes_equal(field->name, field->locator.identifier)))
        column_add(find, field->name, field->name);
}

static struct gf_bytes sort_number_name(const struct gf_find *find)
{
    const struct gf_field *field = find->sort_field;

    for (uint32_t i = 0; i < find->columns_count; i++)
        if (gf_bytes_equal(find->columns[i].identifier, field->name))
            return find->columns[i].name;
    return find->returns_all ? field->name : GF_BYTES("");
}

static void columns_resolve(struct gf_find *find)
{
    if (find->returns_all)
        columns_add_implied(find);
    find->loads_keys = find->returns_all;
    for (uint32_t i = 0; i < find->columns_count && gf_work_ok(find->plan.work); i++) {
        column_resolve(find, &find->columns[i]);
        find->loads_keys |= find->columns[i].source != NULL;
    }
    if (find->sort == GF_FIND_BY_NUMBER && gf_work_ok(find->plan.work))
        find->sort_number_name = sort_number_name(find);
}

static bool plan_resolve(struct gf_find *find)
{
    struct gf_query_tree *tree = &find->selection->tree;

    if (find->filters && tree->root->kind != GF_CLAUSE_IGNORED)
        tree->root = gf_clause_join(tree, GF_CLAUSE_AND, tree->root, find->filters);
    find->content.selection = find->selection;
    find->content.dialect = tree->options.dialect;
    order_resolve(find);
    find->has_content &= find->returns_all || find->columns_count > 0;
    if (find->has_content)
        columns_resolve(find);
    find->round =
        gf_selection_needs_statistics(find->selection) ? GF_FIND_STATISTICS : GF_FIND_ROWS;
    return gf_work_ok(find->plan.work);
}

struct gf_search_plan *gf_find_parse(struct gf_work *work, const struct gf_search_request *request)
{
    struct gf_args args = {.words = request->words, .count = request->words_count, .index = 3};
    struct gf_find *find = gf_work_alloc(work, 1, sizeof(*find));

    if (!find)
        return NULL;
    find->plan = (struct gf_search_plan){.work = work, .request = *request};
    find->selection = find->highlight.selection = gf_selection_create(&find->plan);
    find->content.plan = &find->plan;
    find->limit = LIMIT_DEFAULT;
    find->has_content = find->returns_all = true;

    while (gf_args_left(&args) > 0 && gf_work_step(work, 2))
        option_read(find, &args);
    if (gf_work_ok(work) && gf_selection_compile(find->selection, find->with_scores) &&
        plan_resolve(find))
        return &find->plan;
    gf_find_destroy(&find->plan);
    return NULL;
}

struct gf_find *gf_find_ranking(struct gf_selection *selection, uint64_t count)
{
    struct gf_find *find = gf_work_alloc(selection->plan->work, 1, sizeof(*find));

    if (!find)
        return NULL;
    find->plan = *selection->plan;
    find->selection = selection;
    find->limit = count;
    find->with_scores = selection->is_scored;
    selection->tree.is_ranked = true; /* so even a query without words has its ties by key */
    return plan_resolve(find) ? find : NULL;
}

void gf_find_destroy(struct gf_search_plan *plan)
{
    struct gf_find *find = (struct gf_find *)plan;

    gf_content_deinit(&find->content);
    gf_highlight_deinit(&find->highlight);
    gf_buf_deinit(&find->explanation);
}
