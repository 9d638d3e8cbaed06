/* VSIM: by a walk through the graph, or by a scan where that is cheaper or the walk falls short.
 *
 * The scores of bytes are not quite their true cosine, which the graph uses. So the walk's finds
 * are measured again. Of equal scores, the lower number comes first.
 */
#include <stdio.h>

#include "core/text.h"
#include "modules/vectors/scratch.h"
#include "modules/vectorsets/filter.h"
#include "modules/vectorsets/quantize.h"
#include "modules/vectorsets/request.h"

#define COUNT_DEFAULT 10u
#define EF_DEFAULT 100u
#define EFFORT_PER_HIT 100u         /* the default of FILTER-EF, for each of COUNT */
#define SCAN_PER_EF 4u              /* a walk would measure most of a set that is smaller */
#define QUOTED_SIZE_MAX 256u        /* of a filter, in an error */
#define SEARCH_SIZE_MAX (64u << 20) /* of the working memory: a million hits, and their filter */
#define MAXMEMORY_PARTS 8u          /* ... and it takes at most one of these */

struct search {
    const struct gf_vset *set;
    struct gf_budget budget;
    struct gf_vset_input input;
    struct gf_vset_vector target;
    struct gf_vset_filter filter; /* without a budget: there is none */
    uint64_t count;
    uint64_t ef;
    uint64_t effort; /* candidates whose links a filtered walk follows; 0: the default */
    double epsilon;  /* the farthest that a score may be below 1 */
    bool is_exact;
    bool with_scores;
    bool with_attributes;
    struct gf_vectors_hits hits;
};

/* ---- the words ------------------------------------------------------------------------------- */

/* As in Redis, the element's numbers are quantized once more. */
static bool element_read(struct gf_exec *x, struct search *search)
{
    const struct gf_vset *set = search->set;
    uint32_t number = gf_vset_find(set, gf_args_next(x->args));
    struct gf_vset_vector vector;

    if (!number)
        return gf_vset_refuse(x, "ERR element not found in set");
    if (!gf_vset_input_create(x, &search->input, set->shape.dim))
        return false;
    vector = gf_vset_at(set, number).vector;
    for (uint32_t i = 0; i < set->shape.dim; i++)
        search->input.numbers[i] = gf_vset_number(&set->shape, vector, i);
    return true;
}

/* As in Redis, a vector of the stored dimension counts as projected already. */
static bool target_read(struct gf_exec *x, struct search *search)
{
    const struct gf_vset_shape *shape = &search->set->shape;
    struct gf_vset_input *input = &search->input;
    bool is_projected;

    if (!(gf_args_skip_if(x->args, "ELE") ? element_read(x, search) : gf_vset_input_read(x, input)))
        return false;
    is_projected = input->dim != shape->dim;
    if (is_projected && input->dim != shape->input_dim)
        return gf_vset_refuse_dim(x, shape, input->dim, shape->input_dim > 0);
    search->target = gf_vset_input_quantize(x, input, shape, is_projected);
    return true;
}

/* An ended budget is answered later. */
static bool filter_read(struct gf_exec *x, struct search *search)
{
    char error[64 + QUOTED_SIZE_MAX];
    struct gf_bytes mistake;

    gf_vset_filter_deinit(&search->filter);
    if (gf_vset_filter_compile(&search->filter, gf_args_next(x->args), &search->budget, &mistake) ||
        !gf_budget_is_open(&search->budget))
        return true;
    mistake = gf_text_head(mistake, QUOTED_SIZE_MAX);
    snprintf(error, sizeof(error), "ERR syntax error in FILTER expression near: %.*s",
             (int)mistake.size, mistake.size > 0 ? mistake.data : "");
    return gf_vset_refuse(x, error);
}

/* Returns false if it has answered an error. */
static bool option_read(struct gf_exec *x, struct search *search)
{
    struct gf_args *args = x->args;

    if (gf_vset_skip_option(args, "COUNT"))
        return gf_vset_next_within(args, INT64_MAX, &search->count) ||
               gf_vset_refuse(x, "ERR invalid COUNT");
    if (gf_vset_skip_option(args, "EF"))
        return gf_vset_next_within(args, GF_VSET_EF_MAX, &search->ef) ||
               gf_vset_refuse(x, "ERR invalid EF");
    if (gf_vset_skip_option(args, "FILTER-EF"))
        return gf_vset_next_within(args, INT64_MAX, &search->effort) ||
               gf_vset_refuse(x, "ERR invalid FILTER-EF");
    if (gf_vset_skip_option(args, "EPSILON"))
        return (gf_bytes_parse_double(gf_args_next(args), &search->epsilon) &&
                search->epsilon > 0) ||
               gf_vset_refuse(x, "ERR invalid EPSILON");
    if (gf_vset_skip_option(args, "FILTER"))
        return filter_read(x, search);
    if (gf_args_skip_if(args, "WITHSCORES"))
        search->with_scores = true;
    else if (gf_args_skip_if(args, "WITHATTRIBS"))
        search->with_attributes = true;
    else if (gf_args_skip_if(args, "TRUTH"))
        search->is_exact = true;
    else if (!gf_args_skip_if(args, "NOTHREAD"))
        return gf_vset_refuse(x, "ERR syntax error in VSIM command");
    return true;
}

static bool search_read(struct gf_exec *x, struct search *search)
{
    if (!target_read(x, search))
        return false;
    while (gf_args_left(x->args) > 0 && gf_budget_step(&search->budget, 1))
        if (!option_read(x, search))
            return false;
    if (search->count > gf_vset_count(search->set))
        search->count = gf_vset_count(search->set);
    if (search->ef < search->count)
        search->ef = search->count;
    return true;
}

/* ---- the search ------------------------------------------------------------------------------ */

/* `context` points at a pointer to the search, since matching changes the filter's scratch. */
static bool is_matched(const void *context, uint32_t number)
{
    struct search *search = *(struct search *const *)context;

    return gf_vset_filter_matches(&search->filter, gf_vset_at(search->set, number).attributes);
}

static void hit_add(struct search *search, uint32_t number)
{
    const struct gf_vset_shape *shape = &search->set->shape;
    struct gf_vectors_hit hit = {
        .distance = gf_vset_distance(shape, search->target, gf_vset_at(search->set, number).vector),
        .number = number};

    gf_vectors_hits_push(&search->hits, hit, (uint32_t)search->count, &search->budget);
    gf_budget_step(&search->budget, 1 + gf_vset_vector_size(shape) / GF_PACE_STEP_SIZE);
}

static void scan(struct search *search)
{
    search->hits.count = 0;
    for (uint32_t number = gf_vset_count(search->set);
         number > 0 && gf_budget_step(&search->budget, 1); number--)
        if (!search->filter.budget || is_matched(&search, number))
            hit_add(search, number);
}

/* How many elements the search may look at. Each candidate but the first brings about M. */
static uint64_t visits_max(const struct search *search)
{
    uint64_t effort = search->effort ?: EFFORT_PER_HIT * search->count;

    if (!search->filter.budget || effort > UINT32_MAX)
        return UINT64_MAX;
    return (effort - 1) * search->set->shape.m;
}

/* Returns whether the walk's finds are the answer. */
static bool walk(struct search *search)
{
    struct gf_vectors_filter filter = {.context = &search, .has = is_matched};
    struct gf_points_query query = {.data = search->target.data,
                                    .filter = search->filter.budget ? &filter : NULL,
                                    .ef = search->ef,
                                    .visits_max = visits_max(search)};
    bool may_scan = query.visits_max >= gf_vset_count(search->set);
    struct gf_vectors_hits found;
    bool is_done;

    if (may_scan && gf_vset_count(search->set) <= SCAN_PER_EF * search->ef)
        return false;
    is_done = gf_points_walk(search->set->points, &query, &search->budget, &found);
    for (uint32_t i = 0; i < found.count; i++)
        hit_add(search, found.items[i].number);
    gf_vectors_hits_deinit(&found, &search->budget);
    return search->hits.count == search->count || (is_done && !may_scan);
}

static void search_run(struct search *search)
{
    struct gf_vectors_hits *hits = &search->hits;

    if (search->is_exact || !walk(search))
        scan(search);
    gf_vectors_hits_sort(hits, &search->budget);
    while (hits->count > 0 && hits->items[hits->count - 1].distance / 2 > search->epsilon)
        hits->count--;
}

/* ---- the answer ------------------------------------------------------------------------------ */

static void hit_reply(struct gf_exec *x, const struct search *search, struct gf_vectors_hit hit)
{
    struct gf_vset_element element = gf_vset_at(search->set, hit.number);

    gf_vset_reply_bytes(x, element.name);
    if (search->with_scores && search->with_attributes && x->reply->resp == 3)
        gf_reply_array(x->reply, 2);
    if (search->with_scores)
        gf_vset_reply_score(x, hit.distance);
    if (search->with_attributes && element.attributes.size > 0)
        gf_vset_reply_bytes(x, element.attributes);
    else if (search->with_attributes)
        gf_reply_null(x->reply);
}

static void search_reply(struct gf_exec *x, const struct search *search)
{
    uint64_t count = search->hits.count;
    uint32_t details = search->with_scores + search->with_attributes;

    if (search->budget.end == GF_BUDGET_NO_MEMORY) {
        gf_reply_error(x->reply, GF_MSG_OOM);
    } else if (!gf_budget_is_open(&search->budget)) {
        if (!gf_exec_postpone(x))
            gf_reply_error_text(x->reply, "ERR the result is too large");
    } else {
        if (details > 0 && x->reply->resp == 3)
            gf_reply_map(x->reply, count);
        else
            gf_reply_array(x->reply, count * (1 + details));
        for (uint32_t i = 0; i < count; i++)
            hit_reply(x, search, search->hits.items[i]);
    }
}

/* Nobody knows the work of a filter beforehand. So the first run is a trial. */
static struct gf_budget budget_of(struct gf_exec *x)
{
    uint64_t cap = ((uint64_t)x->space->value_mib_max << 20) / MAXMEMORY_PARTS;

    return (struct gf_budget){.pace = &x->pace,
                              .steps_left = x->may_postpone ? x->at_once : UINT64_MAX,
                              .bytes_left =
                                  cap > 0 && cap < SEARCH_SIZE_MAX ? cap : SEARCH_SIZE_MAX};
}

static void vsim(struct gf_exec *x)
{
    struct gf_vset_key key = gf_vset_key_next(x);
    struct search search = {.set = key.set,
                            .budget = budget_of(x),
                            .count = COUNT_DEFAULT,
                            .ef = EF_DEFAULT,
                            .epsilon = 1};

    if (!key.set) {
        if (gf_vset_key_check(x, &key))
            gf_reply_array(x->reply, 0);
        return;
    }
    if (gf_exec_is_long(x, x->args->count + gf_vset_steps(key.set) +
                               gf_vset_project_steps(&key.set->shape)))
        return;
    if (search_read(x, &search)) {
        if (gf_budget_is_open(&search.budget))
            search_run(&search);
        search_reply(x, &search);
    }
    gf_vectors_hits_deinit(&search.hits, &search.budget);
    gf_vset_filter_deinit(&search.filter);
    gf_vset_input_deinit(&search.input);
}

/* clang-format off */
static const struct gf_command commands[] = {
    {
        .name = "VSIM", .run = vsim, .flags = GF_READ | GF_SLICED, .arity = -4,
        GF_VSET_READS, .since = "8.0.0", .complexity = "About O(log N), N = elements",
        .summary = "The elements that are most similar to a vector, or to an element.",
        GF_ARGS(GF_VSET_ARG_KEY,
                {.name = "format", .type = GF_ARG_ONEOF,
                 GF_ARGS(GF_VSET_ARG_TOKEN("ele", "ELE"), GF_VSET_ARG_TOKEN("fp32", "FP32"),
                         GF_VSET_ARG_TOKEN("values", "VALUES"))},
                GF_VSET_ARG("vector_or_element", GF_ARG_STRING),
                GF_VSET_ARG_OPTION("withscores", GF_ARG_TOKEN, "WITHSCORES"),
                GF_VSET_ARG_OPTION("withattribs", GF_ARG_TOKEN, "WITHATTRIBS"),
                GF_VSET_ARG_OPTION("count", GF_ARG_INTEGER, "COUNT"),
                GF_VSET_ARG_OPTION("max_distance", GF_ARG_DOUBLE, "EPSILON"),
                GF_VSET_ARG_OPTION("search-exploration-factor", GF_ARG_INTEGER, "EF"),
                GF_VSET_ARG_OPTION("expression", GF_ARG_STRING, "FILTER"),
                GF_VSET_ARG_OPTION("max-filtering-effort", GF_ARG_INTEGER, "FILTER-EF"),
                GF_VSET_ARG_OPTION("truth", GF_ARG_TOKEN, "TRUTH"),
                GF_VSET_ARG_OPTION("nothread", GF_ARG_TOKEN, "NOTHREAD")),
    },
};
/* clang-format on */

const struct gf_module gf_vset_similar_module = {
    .abi = GF_MODULE_ABI,
    .name = "vectorset_similar",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
