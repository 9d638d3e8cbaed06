/* The arguments of FT.HYBRID. Those that it shares with FT.AGGREGATE go to that parser. */
#include "modules/hybrid/plan.h"

#include <math.h>

#include "core/text.h"

/* The defaults of Redis. */
#define K_DEFAULT 10
#define WINDOW_DEFAULT 20
#define CONSTANT_DEFAULT 60
#define ALPHA_DEFAULT 0.3
#define BETA_DEFAULT 0.7

#define COUNT_MAX 1000000 /* as for the LIMIT of FT.SEARCH */
#define YIELD "YIELD_SCORE_AS"

struct parser {
    struct gf_hybrid_plan *plan;
    struct gf_work *work;
    struct gf_args args;
    bool has_combine, has_load, has_sortby, has_nosort;
};

/* ---- names and values ------------------------------------------------------------------------ */

enum option_kind {
    OPTION_COUNT,
    OPTION_AMOUNT,
    OPTION_NUMBER,
    OPTION_WORD,
};

struct option {
    const char *name;
    enum option_kind kind;
    double number; /* the default, until it is given */
    struct gf_bytes word;
    bool is_given;
};

/* A list of pointers to options, up to NULL. */
#define OPTIONS(...) ((struct option *const[]){__VA_ARGS__, NULL})

static struct gf_bytes word_next(struct gf_work *work, struct gf_args *args, const char *clause)
{
    struct gf_bytes word = gf_args_next(args);

    gf_selection_check_option(work, args, clause);
    return word;
}

static void number_read(struct gf_work *work, struct option *option)
{
    double number = 0;

    if (!gf_bytes_parse_double(option->word, &number) || !isfinite(number))
        gf_aggregate_refuse(work, option->name, "Expected a finite number");
    else if (option->kind == OPTION_COUNT &&
             (number < 1 || number > COUNT_MAX || number != floor(number)))
        gf_work_fail(work, "Bad arguments for %s: Expected an integer from 1 to %d", option->name,
                     COUNT_MAX);
    else if (option->kind == OPTION_AMOUNT && number < 0)
        gf_aggregate_refuse(work, option->name, "Expected a number that is not negative");
    else
        option->number = number;
}

static void option_read(struct gf_work *work, struct gf_args *args, struct option *option)
{
    if (option->is_given)
        gf_work_fail(work, "Duplicate %s argument", option->name);
    option->is_given = true;
    option->word = word_next(work, args, option->name);
    if (option->kind != OPTION_WORD)
        number_read(work, option);
    else if (option->word.size == 0)
        gf_aggregate_refuse(work, option->name, "Expected a name");
}

/* Reads pairs of a name and a value, as long as the name is that of one of the options. */
static void options_read(struct gf_work *work, struct gf_args *args, struct option *const *options)
{
    for (struct option *const *it = options; *it && gf_work_step(work, 1);) {
        if (gf_args_skip_if(args, (*it)->name)) {
            option_read(work, args, *it);
            it = options;
        } else {
            it++;
        }
    }
}

static void rest_refuse(struct gf_work *work, const struct gf_args *args, const char *clause)
{
    if (gf_args_left(args) > 0)
        gf_work_fail(work, "Unknown argument `%.*s` in %s", GF_WORK_QUOTE(args->words[args->index]),
                     clause);
}

static struct gf_args list_next(struct parser *parser, const char *clause)
{
    struct gf_args list = gf_selection_next_list(&parser->args);

    if (parser->args.error != GF_MSG_NONE)
        gf_aggregate_refuse(parser->work, clause, "Expected a count, and that many arguments");
    return list;
}

/* Reads a count, and options of so many words. */
static void block_read(struct parser *parser, const char *clause, struct option *const *options)
{
    struct gf_args list = list_next(parser, clause);

    options_read(parser->work, &list, options);
    rest_refuse(parser->work, &list, clause);
}

static void option_require(struct gf_work *work, const struct option *option)
{
    if (!option->is_given)
        gf_work_fail(work, "Missing required argument %s", option->name);
}

static void yield_set(struct parser *parser, uint32_t index, const struct option *yield)
{
    struct gf_given_property *given = parser->plan->given;
    struct gf_bytes name = yield->word;

    if (!yield->is_given)
        return;
    if (gf_schema_find(parser->plan->base.request.schema, name))
        gf_work_fail(parser->work, "Property `%.*s` already exists in schema", GF_WORK_QUOTE(name));
    for (uint32_t i = 0; i < GF_HYBRID_GIVEN_COUNT; i++)
        if (gf_bytes_equal(given[i].name, name))
            gf_work_fail(parser->work, "Property `%.*s` specified more than once",
                         GF_WORK_QUOTE(name));
    given[index] = (struct gf_given_property){.name = name, .is_shown = true};
}

/* ---- SEARCH and VSIM ------------------------------------------------------------------------- */

static void search_parse(struct parser *parser)
{
    struct gf_hybrid_ranking *text = &parser->plan->rankings[GF_HYBRID_TEXT];
    struct option scorer = {.name = "SCORER", .kind = OPTION_WORD};
    struct option yield = {.name = YIELD, .kind = OPTION_WORD};

    (void)gf_args_skip_if(&parser->args, "2"); /* some clients count the rankings */
    if (!gf_args_skip_if(&parser->args, "SEARCH"))
        gf_work_fail(parser->work, "SEARCH must follow the name of the index");
    text->selection->query = word_next(parser->work, &parser->args, "SEARCH");
    options_read(parser->work, &parser->args, OPTIONS(&scorer, &yield));
    yield_set(parser, GF_HYBRID_TEXT, &yield);
    if (gf_bytes_is(scorer.word, "BM25STD.NORM"))
        parser->plan->normalizes_text = true;
    else if (scorer.is_given && !gf_scorer_find(scorer.word, &text->selection->scorer))
        gf_work_fail(parser->work, "No such scorer %.*s", GF_WORK_QUOTE(scorer.word));
}

static void field_parse(struct parser *parser)
{
    struct gf_bytes name = word_next(parser->work, &parser->args, "VSIM");
    const struct gf_field *field;

    if (!gf_text_take(&name, "@"))
        gf_aggregate_refuse(parser->work, "VSIM", "The name of the field must begin with @");
    field = gf_work_field(parser->work, parser->plan->base.request.schema, name);
    if (!field || field->type != GF_FIELD_VECTOR)
        gf_work_fail(parser->work, "Bad arguments for VSIM: `%.*s` is not a VECTOR field",
                     GF_WORK_QUOTE(name));
    parser->plan->vector_field = field;
}

static void knn_parse(struct parser *parser, struct option *yield)
{
    struct option k = {.name = "K", .kind = OPTION_COUNT};
    struct option ef_runtime = {.name = "EF_RUNTIME", .kind = OPTION_COUNT};
    struct option ignored = {.name = "SHARD_K_RATIO", .kind = OPTION_AMOUNT};

    block_read(parser, "KNN", OPTIONS(&k, &ef_runtime, &ignored, yield));
    option_require(parser->work, &k);
    parser->plan->vector_query.k = (uint32_t)k.number;
    parser->plan->vector_query.ef_runtime = (uint32_t)ef_runtime.number;
}

static void range_parse(struct parser *parser, struct option *yield)
{
    struct gf_vectors_query *query = &parser->plan->vector_query;
    struct option radius = {.name = "RADIUS", .kind = OPTION_AMOUNT};
    struct option epsilon = {.name = "EPSILON", .kind = OPTION_AMOUNT};

    block_read(parser, "RANGE", OPTIONS(&radius, &epsilon, yield));
    option_require(parser->work, &radius);
    query->is_range = true;
    query->radius = radius.number;
    query->epsilon = epsilon.number;
}

static void filter_read(struct parser *parser, struct gf_args *args)
{
    struct option policy = {.name = "POLICY", .kind = OPTION_WORD, .word = GF_BYTES("BATCHES")};
    struct option ignored = {.name = "BATCH_SIZE", .kind = OPTION_COUNT};

    parser->plan->rankings[GF_HYBRID_VECTOR].selection->query =
        word_next(parser->work, args, "FILTER");
    options_read(parser->work, args, OPTIONS(&policy, &ignored));
    if (gf_bytes_is(policy.word, "ADHOC") || gf_bytes_is(policy.word, "ADHOC_BF"))
        parser->plan->vector_query.exact = true;
    else if (!gf_bytes_is(policy.word, "BATCHES"))
        gf_aggregate_refuse(parser->work, "POLICY", "Expected ADHOC or BATCHES");
}

/* Its words may have a count before them. */
static void filter_parse(struct parser *parser)
{
    struct gf_args ahead = parser->args, list;
    int64_t count;

    if (!gf_bytes_parse_i64(gf_args_next(&ahead), &count)) {
        filter_read(parser, &parser->args);
        return;
    }
    list = list_next(parser, "FILTER");
    filter_read(parser, &list);
    rest_refuse(parser->work, &list, "FILTER");
}

/* The order matters: a FILTER after YIELD_SCORE_AS is a stage. */
static void vsim_parse(struct parser *parser)
{
    struct option yield = {.name = YIELD, .kind = OPTION_WORD};

    if (!gf_args_skip_if(&parser->args, "VSIM")) {
        rest_refuse(parser->work, &parser->args, "SEARCH, which VSIM must follow");
        gf_work_fail(parser->work, "Missing required argument VSIM");
    }
    field_parse(parser);
    parser->plan->vector_query.vector = word_next(parser->work, &parser->args, "VSIM");
    if (gf_args_skip_if(&parser->args, "KNN"))
        knn_parse(parser, &yield);
    else if (gf_args_skip_if(&parser->args, "RANGE"))
        range_parse(parser, &yield);
    if (gf_args_skip_if(&parser->args, "FILTER"))
        filter_parse(parser);
    options_read(parser->work, &parser->args, OPTIONS(&yield));
    yield_set(parser, GF_HYBRID_VECTOR, &yield);
}

/* ---- the clauses after them ------------------------------------------------------------------ */

static void combine_parse(struct parser *parser)
{
    struct option window = {.name = "WINDOW", .kind = OPTION_COUNT, .number = WINDOW_DEFAULT};
    struct option constant = {
        .name = "CONSTANT", .kind = OPTION_AMOUNT, .number = CONSTANT_DEFAULT};
    struct option alpha = {.name = "ALPHA", .kind = OPTION_NUMBER, .number = ALPHA_DEFAULT};
    struct option beta = {.name = "BETA", .kind = OPTION_NUMBER, .number = BETA_DEFAULT};
    struct option yield = {.name = YIELD, .kind = OPTION_WORD};
    struct gf_hybrid_plan *plan = parser->plan;

    if (parser->has_combine)
        gf_work_fail(parser->work, "Duplicate COMBINE argument");
    parser->has_combine = true;
    plan->is_linear = gf_args_skip_if(&parser->args, "LINEAR");
    if (plan->is_linear)
        block_read(parser, "LINEAR", OPTIONS(&alpha, &beta, &window, &yield));
    else if (gf_args_skip_if(&parser->args, "RRF"))
        block_read(parser, "RRF", OPTIONS(&constant, &window, &yield));
    else
        gf_aggregate_refuse(parser->work, "COMBINE", "Expected RRF or LINEAR");
    if (alpha.is_given != beta.is_given)
        gf_aggregate_refuse(parser->work, "LINEAR", "Expected both ALPHA and BETA, or neither");
    options_read(parser->work, &parser->args, OPTIONS(&yield));
    if (gf_bytes_equal(yield.word, plan->given[GF_HYBRID_SCORE].name))
        plan->given[GF_HYBRID_SCORE].is_shown = true;
    else
        yield_set(parser, GF_HYBRID_YIELDED_SCORE, &yield);
    plan->window = (uint32_t)window.number;
    plan->constant = constant.number;
    plan->rankings[GF_HYBRID_TEXT].weight = alpha.number;
    plan->rankings[GF_HYBRID_VECTOR].weight = beta.number;
}

static bool is_shared(struct gf_bytes clause)
{
    static const char *const names[] = {"LOAD",   "APPLY", "FILTER", "GROUPBY",
                                        "SORTBY", "LIMIT", "PARAMS", "TIMEOUT"};

    for (size_t i = 0; i < GF_COUNT(names); i++)
        if (gf_bytes_is(clause, names[i]))
            return true;
    return false;
}

static void clause_parse(struct parser *parser)
{
    struct gf_bytes clause = parser->args.words[parser->args.index];

    parser->has_load |= gf_bytes_is(clause, "LOAD");
    parser->has_sortby |= gf_bytes_is(clause, "SORTBY");
    if (is_shared(clause))
        gf_aggregate_parse_clause(&parser->plan->tail, &parser->args);
    else if (gf_args_skip_if(&parser->args, "COMBINE"))
        combine_parse(parser);
    else if (gf_args_skip_if(&parser->args, "NOSORT"))
        parser->has_nosort = true; /* it allows any order, so also the usual one */
    else
        rest_refuse(parser->work, &parser->args, "FT.HYBRID");
}

static void omitted_clauses_add(struct parser *parser)
{
    const struct gf_bytes limit[] = {GF_BYTES("LIMIT"), GF_BYTES("0"), GF_BYTES("10")};
    struct gf_hybrid_plan *plan = parser->plan;

    if (!plan->tail.page)
        gf_aggregate_parse_clause(&plan->tail,
                                  &(struct gf_args){.words = limit, .count = GF_COUNT(limit)});
    if (!parser->has_load) {
        plan->given[GF_HYBRID_KEY].is_shown = true;
        plan->given[GF_HYBRID_SCORE].is_shown = !plan->given[GF_HYBRID_YIELDED_SCORE].is_shown;
    }
}

bool gf_hybrid_parse(struct gf_hybrid_plan *plan)
{
    const struct gf_search_request *request = &plan->base.request;
    struct parser parser = {
        .plan = plan,
        .work = plan->base.work,
        .args = {.words = request->words, .count = request->words_count, .index = 2},
    };

    plan->rankings[GF_HYBRID_VECTOR].selection->query = GF_BYTES("*");
    plan->vector_query.k = K_DEFAULT;
    plan->window = WINDOW_DEFAULT;
    plan->constant = CONSTANT_DEFAULT;
    plan->given[GF_HYBRID_KEY].name = GF_BYTES("__key");
    plan->given[GF_HYBRID_SCORE].name = GF_BYTES("__score");

    search_parse(&parser);
    vsim_parse(&parser);
    while (gf_args_left(&parser.args) > 0 && gf_work_step(parser.work, 2))
        clause_parse(&parser);
    if (parser.has_nosort && parser.has_sortby)
        gf_work_fail(parser.work, "NOSORT is not allowed with SORTBY");
    omitted_clauses_add(&parser);
    plan->base.timeout_ms = plan->tail.base.timeout_ms;
    return gf_work_ok(parser.work);
}
