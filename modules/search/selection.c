/* The options that say how a query is read and matched. */
#include <math.h>

#include "modules/search/selection_parts.h"

#define WORD_SIZE_MAX (1u << 20) /* so no word of a request takes long to read or compare */
#define PARAMS_MAX 4096u
#define DIALECT_MAX 4

struct gf_selection *gf_selection_create(struct gf_search_plan *plan)
{
    const struct gf_search_request *request = &plan->request;
    struct gf_selection *selection;

    for (uint32_t i = 0; i < request->words_count && gf_work_step(plan->work, 1); i++)
        if (request->words[i].size > WORD_SIZE_MAX)
            gf_work_fail(plan->work, "ERR a query or one of its arguments is longer than 1 MB");
    selection = gf_work_alloc(plan->work, 1, sizeof(*selection));
    if (!selection)
        return NULL;
    plan->timeout_ms = -1;
    selection->plan = plan;
    selection->query = request->words[2];
    selection->tree.work = plan->work;
    selection->tree.options = (struct gf_query_options){
        .schema = request->schema,
        .synonyms = request->synonyms,
        .texts = GF_TEXT_FIELDS_ALL,
        .proximity.slop = GF_SLOP_ANY,
        .dialect = request->dialect ? request->dialect : 1,
        .language = request->schema->language,
    };
    return selection;
}

void gf_selection_check_option(struct gf_work *work, const struct gf_args *args, const char *name)
{
    if (args->error != GF_MSG_NONE)
        gf_work_fail(work, "Bad arguments for %s: %s", name,
                     args->error == GF_MSG_SYNTAX ? "Expected an argument, but none provided"
                                                  : "Could not convert argument to expected type");
}

int64_t gf_selection_next_integer(struct gf_args *args)
{
    struct gf_bytes word = gf_args_next(args);
    int64_t integer;
    double number;

    if (gf_bytes_parse_i64(word, &integer))
        return integer;
    if (gf_bytes_parse_double(word, &number) && fabs(number) < 0x1p63 && number == floor(number))
        return (int64_t)number;
    gf_args_fail(args, GF_MSG_NOT_INTEGER);
    return 0;
}

struct gf_args gf_selection_next_list(struct gf_args *args)
{
    uint64_t count = (uint64_t)gf_args_next_i64(args);
    struct gf_args list = {.words = args->words + args->index};

    if (count > gf_args_left(args))
        gf_args_fail(args, GF_MSG_SYNTAX);
    else
        list.count = (uint32_t)count;
    args->index += list.count;
    return list;
}

static void dialect_read(struct gf_selection *selection, struct gf_args *args)
{
    int64_t dialect = gf_args_next_i64(args);

    if (dialect < 1 || dialect > DIALECT_MAX)
        gf_work_fail(selection->plan->work, "DIALECT requires a non negative integer >=1 and <= %d",
                     DIALECT_MAX);
    selection->tree.options.dialect = (uint8_t)dialect;
}

static void params_read(struct gf_selection *selection, struct gf_args *args)
{
    struct gf_query_options *options = &selection->tree.options;
    struct gf_args list = gf_selection_next_list(args);
    struct gf_work *work = selection->plan->work;

    if (options->params)
        gf_work_fail(work, "Multiple PARAMS are not allowed. Parameters can be defined only once");
    if (list.count % 2 != 0)
        gf_work_fail(work, "Parameters must be specified in PARAM VALUE pairs");
    if (list.count > 2 * PARAMS_MAX)
        gf_work_fail(work, "A query has at most %u parameters", PARAMS_MAX);
    options->params = list.words;
    for (; options->params_count < list.count && gf_work_ok(work); options->params_count += 2) {
        struct gf_bytes name = list.words[options->params_count], value;

        if (gf_query_param(&selection->tree, name, &value))
            gf_work_fail(work, "Duplicate parameter `%.*s`", GF_WORK_QUOTE(name));
    }
}

static void timeout_read(struct gf_selection *selection, struct gf_args *args)
{
    selection->plan->timeout_ms = gf_selection_next_integer(args);
    if (selection->plan->timeout_ms < 0)
        gf_work_fail(selection->plan->work, "TIMEOUT requires a non negative integer");
}

static void slop_read(struct gf_selection *selection, struct gf_args *args)
{
    uint64_t slop = (uint64_t)gf_args_next_i64(args); /* a negative one allows any distance */

    selection->tree.options.proximity.slop = slop < GF_SLOP_ANY ? (uint32_t)slop : GF_SLOP_ANY;
}

static void language_read(struct gf_selection *selection, struct gf_args *args)
{
    if (!gf_language_find(gf_args_next(args), &selection->tree.options.language))
        gf_work_fail(selection->plan->work, "No such language");
}

/* Stems and synonyms are used anyway. */
static void expander_read(struct gf_selection *selection, struct gf_args *args)
{
    struct gf_bytes name = gf_args_next(args);

    if (args->error == GF_MSG_NONE && !gf_bytes_is(name, "SYNONYM"))
        gf_work_fail(selection->plan->work, "No such expander %.*s", GF_WORK_QUOTE(name));
}

static void scorer_read(struct gf_selection *selection, struct gf_args *args)
{
    struct gf_bytes name = gf_args_next(args);

    if (!gf_scorer_find(name, &selection->scorer))
        gf_work_fail(selection->plan->work, "No such scorer %.*s", GF_WORK_QUOTE(name));
    selection->tree.is_ranked |= gf_scorer_is_standard(selection->scorer);
}

static void inkeys_read(struct gf_selection *selection, struct gf_args *args)
{
    selection->keys = gf_selection_next_list(args);
}

struct gf_text_fields gf_selection_next_texts(const struct gf_search_plan *plan,
                                              struct gf_args *args)
{
    const struct gf_schema *schema = plan->request.schema;
    struct gf_args names = gf_selection_next_list(args);
    struct gf_text_fields texts = {0};

    while (gf_args_left(&names) > 0 && gf_work_step(plan->work, schema->fields_count))
        gf_text_fields_add(&texts, gf_work_field(plan->work, schema, gf_args_next(&names)));
    return names.count > 0 ? texts : GF_TEXT_FIELDS_ALL;
}

static void infields_read(struct gf_selection *selection, struct gf_args *args)
{
    selection->tree.options.texts = gf_selection_next_texts(selection->plan, args);
}

bool gf_selection_option(struct gf_selection *selection, struct gf_args *args)
{
    static const struct {
        const char *name;
        void (*read)(struct gf_selection *selection, struct gf_args *args);
    } readers[] = {
        {"DIALECT", dialect_read}, {"PARAMS", params_read},     {"TIMEOUT", timeout_read},
        {"SLOP", slop_read},       {"LANGUAGE", language_read}, {"SCORER", scorer_read},
        {"INKEYS", inkeys_read},   {"INFIELDS", infields_read}, {"EXPANDER", expander_read},
    };
    struct gf_query_options *options = &selection->tree.options;

    for (uint32_t i = 0; i < GF_COUNT(readers); i++) {
        if (gf_args_skip_if(args, readers[i].name)) {
            readers[i].read(selection, args);
            gf_selection_check_option(selection->plan->work, args, readers[i].name);
            return true;
        }
    }
    if (gf_args_skip_if(args, "VERBATIM"))
        options->is_verbatim = true;
    else if (gf_args_skip_if(args, "NOSTOPWORDS"))
        options->keeps_stop_words = true;
    else if (gf_args_skip_if(args, "INORDER"))
        options->proximity.in_order = true;
    else
        return false;
    return true;
}

bool gf_selection_compile(struct gf_selection *selection, bool scored)
{
    if (!gf_query_parse(&selection->tree, selection->query))
        return false;
    selection->is_scored = scored;
    selection->tree.is_ranked |= scored && gf_scorer_is_standard(selection->scorer) &&
                                 selection->tree.options.schema->texts_count > 0;
    if (!selection->tree.is_ranked)
        selection->scorer = GF_SCORER_DOCSCORE;
    return true;
}

uint32_t gf_selection_dialect(const struct gf_selection *selection)
{
    return selection->tree.options.dialect;
}

bool gf_selection_param(const struct gf_selection *selection, struct gf_bytes name,
                        struct gf_bytes *ret_value)
{
    return gf_query_param(&selection->tree, name, ret_value);
}

uint32_t gf_selection_distances_count(const struct gf_selection *selection)
{
    return selection->tree.distances_count;
}

struct gf_bytes gf_selection_distance_name(const struct gf_selection *selection, uint32_t index)
{
    return selection->tree.distances[index]->vector.name;
}

uint64_t gf_selection_nearest(const struct gf_selection *selection)
{
    return selection->tree.nearest ? selection->tree.nearest->vector.query.k : UINT64_MAX;
}
