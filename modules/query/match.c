/* Narrowing a set of documents by each kind of clause. */
#include "modules/query/match.h"

#include <math.h>

#include "modules/query/hits.h"
#include "modules/query/nearest.h"
#include "modules/query/proximity.h"
#include "modules/query/words.h"

#define LOOK_UP_STEPS 8u
#define PROBE_COST 20u       /* a document's number costs as much as so many pairs of a range */
#define AREA_PROBES_MAX 1024 /* up to so many candidates are tested against an area one by one */

static void narrow(struct gf_match *match, const struct gf_clause *clause, struct gf_subset *set);
static void narrow_to(struct gf_match *match, struct gf_subset docs, struct gf_subset *set);

/* ---- estimates ----------------------------------------------------------------------------- */

static uint64_t prepare(struct gf_match *match, const struct gf_clause *clause,
                        const struct gf_match_state *parent)
{
    struct gf_match_state *state = gf_match_state(match, clause);
    uint64_t least = UINT64_MAX, sum = 0;

    state->parent = parent;
    state->place = match->places_count++;
    match->clauses[state->place] = clause;
    for (const struct gf_clause *child = clause->first;
         child && gf_work_step(match->work, LOOK_UP_STEPS); child = child->next) {
        uint64_t estimate = prepare(match, child, state);

        least = estimate < least ? estimate : least;
        sum += estimate;
    }
    if (clause->kind == GF_CLAUSE_TERM) {
        gf_words_look_up(match, clause);
        state->estimate = state->docs.docs.count;
    } else if (clause->kind == GF_CLAUSE_RANGE) {
        state->estimate = gf_index_numbers(match->index, clause->field, clause->range, false).left;
    } else if (clause->kind == GF_CLAUSE_AND || clause->kind == GF_CLAUSE_OR) {
        state->estimate = clause->kind == GF_CLAUSE_AND ? least : sum;
    } else {
        state->estimate = gf_index_all(match->index)->count;
    }
    state->end = match->places_count;
    gf_proximity_prepare(match, clause);
    if (gf_match_is_leaf(match, clause)) {
        gf_hits_add(match->possible, state);
        match->leaves_count++;
    }
    return state->estimate;
}

bool gf_match_init(struct gf_match *match, const struct gf_query_tree *tree,
                   const struct gf_index *index)
{
    *match = (struct gf_match){
        .work = tree->work,
        .tree = tree,
        .index = index,
        .states = gf_work_alloc(tree->work, tree->clauses_count, sizeof(*match->states)),
        .distances = gf_work_alloc(tree->work, tree->distances_count, sizeof(*match->distances)),
        .found = gf_subset_view(gf_index_all(index)),
        .clauses = gf_work_alloc(tree->work, tree->clauses_count, sizeof(void *)),
        .possible = gf_work_alloc(tree->work, gf_hits_words_count(tree), sizeof(uint64_t)),
    };
    if (gf_work_ok(match->work))
        prepare(match, tree->root, NULL);
    return gf_work_ok(match->work);
}

void gf_match_deinit(struct gf_match *match)
{
    struct gf_work *work = match->work;

    gf_subset_deinit(&match->found, work);
    for (uint32_t i = 0; match->states && i < match->tree->clauses_count; i++) {
        gf_subset_deinit(&match->states[i].docs, work);
        gf_subset_deinit(&match->states[i].spans.starts, work);
        for (struct gf_match_terms *terms = match->states[i].terms; terms; terms = terms->next)
            gf_subset_deinit(&terms->ids, work);
        gf_pace_step(work->budget.pace, 1);
    }
    for (uint32_t i = 0; match->distances && i < match->tree->distances_count; i++) {
        gf_budget_give(&work->budget, match->distances[i].count * match->distances[i].size);
        gf_rows_deinit(&match->distances[i], work->budget.pace);
    }
}

/* ---- one document at a time ---------------------------------------------------------------- */

/* An audience that is far behind gets about as much work as the set would take without it. */
bool gf_match_keep(struct gf_match *match, struct gf_subset *set, struct gf_match_filter filter)
{
    struct gf_match_walk walk = {.match = match, .docs.set = &set->docs};
    struct gf_subset kept = {0};
    struct gf_audience_update update = {filter.test, filter.context, 2 * (uint64_t)set->docs.count,
                                        &match->work->budget};

    if (!filter.test)
        return false;
    if (filter.audience && gf_audience_update(filter.audience, update)) {
        narrow_to(match, gf_subset_view(&filter.audience->docs), set);
        return true;
    }
    for (uint32_t doc; gf_match_next(&walk, &doc);)
        if (filter.test(filter.context, doc))
            gf_subset_add(&kept, doc, match->work);
    gf_subset_replace(set, kept, match->work);
    return false;
}

struct probe {
    const struct gf_match *match;
    const struct gf_clause *clause;
};

static bool number_fits(const struct gf_clause *clause, double number)
{
    const struct gf_number_range *range = &clause->range;
    double distance;

    if (clause->kind == GF_CLAUSE_AREA)
        return gf_geo_area_has(&clause->area, gf_geo_point_of(number), &distance);
    return (range->excludes_min ? number > range->min : number >= range->min) &&
           (range->excludes_max ? number < range->max : number <= range->max);
}

static bool probe_numbers(void *context, uint32_t doc)
{
    const struct probe *probe = context;
    const struct gf_match *match = probe->match;
    double number;

    for (uint32_t i = 0; gf_index_number(match->index, probe->clause->field, doc, i, &number); i++)
        if (number_fits(probe->clause, number) || !gf_work_step(match->work, 1))
            return true;
    return false;
}

static bool probe_words(void *context, uint32_t doc)
{
    const struct probe *probe = context;

    return gf_proximity_holds(probe->match, probe->clause, doc);
}

/* ---- whole sets ---------------------------------------------------------------------------- */

static void narrow_to(struct gf_match *match, struct gf_subset docs, struct gf_subset *set)
{
    if (gf_match_is_all(match, set))
        gf_subset_replace(set, docs, match->work);
    else
        gf_subset_intersect(set, docs, match->work);
}

static void narrow_numbers(struct gf_match *match, const struct gf_clause *clause,
                           struct gf_subset *set)
{
    bool is_area = clause->kind == GF_CLAUSE_AREA;
    uint64_t probes_max =
        is_area ? AREA_PROBES_MAX : gf_match_state(match, clause)->estimate / PROBE_COST;
    struct gf_budget *budget = &match->work->budget;
    struct probe probe = {match, clause};
    struct gf_subset inside = {0};

    if (set->docs.count <= probes_max) {
        gf_match_keep(match, set, (struct gf_match_filter){probe_numbers, &probe, NULL});
        return;
    }
    if (is_area)
        gf_index_area(match->index, clause->field, &clause->area, &inside.docs, budget);
    else
        gf_index_range(match->index, clause->field, clause->range, &inside.docs, budget);
    narrow_to(match, inside, set);
}

/* The rarest child goes first. Terms come next, because their sets are ready. */
static void narrow_and(struct gf_match *match, const struct gf_clause *clause,
                       struct gf_subset *set)
{
    const struct gf_clause *rarest = clause->first, *child;
    struct gf_proximity proximity = gf_proximity_of(match, clause);
    struct probe probe = {match, clause};

    while (gf_match_state(match, rarest)->estimate != gf_match_state(match, clause)->estimate &&
           gf_work_step(match->work, 1))
        rarest = rarest->next;
    narrow(match, rarest, set);
    for (child = clause->first; child && gf_work_step(match->work, 1); child = child->next)
        if (child != rarest && child->kind == GF_CLAUSE_TERM)
            narrow(match, child, set);
    for (child = clause->first; child && gf_work_step(match->work, 1); child = child->next)
        if (child != rarest && child->kind != GF_CLAUSE_TERM)
            narrow(match, child, set);
    if (proximity.in_order || proximity.slop != GF_SLOP_ANY)
        gf_match_keep(match, set, (struct gf_match_filter){probe_words, &probe, NULL});
}

/* The candidates that match any child. Only if that is all of them can it be a view of `set`. */
static struct gf_subset children_unite(struct gf_match *match, const struct gf_clause *clause,
                                       const struct gf_subset *set)
{
    struct gf_subset any = {0};

    for (const struct gf_clause *child = clause->first; child && gf_work_step(match->work, 1);
         child = child->next) {
        struct gf_match_state *state = gf_match_state(match, child);
        struct gf_subset some = gf_subset_view(&set->docs);

        narrow(match, child, &some);
        if (child->kind == GF_CLAUSE_AND && match->tree->is_ranked) {
            gf_subset_own(&some, match->work);
            state->docs = some;
            state->is_alternative = true;
            some = gf_subset_view(&state->docs.docs);
        }
        gf_subset_unite(&any, some, match->work);
    }
    return any;
}

/* An OPTIONAL removes nothing. Its child is matched for the sake of scores and distances. */
static void narrow_by_children(struct gf_match *match, const struct gf_clause *clause,
                               struct gf_subset *set)
{
    struct gf_subset any = children_unite(match, clause, set);

    if (any.docs.count == set->docs.count || clause->kind == GF_CLAUSE_OPTIONAL) {
        gf_subset_deinit(&any, match->work);
        if (clause->kind == GF_CLAUSE_NOT)
            gf_subset_deinit(set, match->work);
    } else if (clause->kind == GF_CLAUSE_NOT) {
        gf_subset_subtract(set, any, match->work);
    } else {
        gf_subset_replace(set, any, match->work);
    }
}

static void narrow(struct gf_match *match, const struct gf_clause *clause, struct gf_subset *set)
{
    if (set->docs.count == 0 || !gf_work_ok(match->work))
        return;
    switch (clause->kind) {
    case GF_CLAUSE_IGNORED:
    case GF_CLAUSE_NOTHING:
        gf_subset_deinit(set, match->work);
        break;
    case GF_CLAUSE_ALL:
        break;
    case GF_CLAUSE_TERM:
        narrow_to(match, gf_subset_view(&gf_match_state(match, clause)->docs.docs), set);
        break;
    case GF_CLAUSE_RANGE:
    case GF_CLAUSE_AREA:
        narrow_numbers(match, clause, set);
        break;
    case GF_CLAUSE_MISSING:
        gf_subset_subtract(set, gf_subset_view(gf_index_having(match->index, clause->field)),
                           match->work);
        break;
    case GF_CLAUSE_VECTOR:
        gf_nearest_narrow(match, clause, set);
        break;
    case GF_CLAUSE_AND:
        narrow_and(match, clause, set);
        break;
    case GF_CLAUSE_OR:
    case GF_CLAUSE_NOT:
    case GF_CLAUSE_OPTIONAL:
        narrow_by_children(match, clause, set);
        break;
    }
    if (!set->is_view)
        gf_subset_own(set, match->work);
}

void gf_match_confirm(struct gf_match *match)
{
    match->is_exact = true;
    narrow(match, match->tree->root, &match->found);
}

bool gf_match_run(struct gf_match *match, struct gf_match_filter filter)
{
    const struct gf_clause *root = match->tree->root, *nearest = match->tree->nearest;

    /* A lone range needs no set: the tree of numbers counts it and lists it. */
    if (root->kind == GF_CLAUSE_RANGE && !nearest && !filter.test &&
        gf_match_is_all(match, &match->found) &&
        !gf_index_is_multivalued(match->index, root->field)) {
        match->range = root;
        match->total = gf_match_state(match, root)->estimate;
        return gf_work_ok(match->work);
    }
    match->filter = filter;
    gf_hits_prepare(match);
    narrow(match, root, &match->found);
    gf_match_keep(match, &match->found, filter);
    if (nearest)
        narrow(match, nearest, &match->found);
    match->total = match->found.docs.count;
    return gf_work_ok(match->work);
}

/* ---- the result ---------------------------------------------------------------------------- */

bool gf_match_has(const struct gf_match *match, uint32_t doc)
{
    if (match->range)
        return probe_numbers(&(struct probe){match, match->range}, doc);
    return gf_docset_has(&match->found.docs, doc);
}

struct gf_match_walk gf_match_walk(const struct gf_match *match)
{
    struct gf_match_walk walk = {.match = match, .docs.set = &match->found.docs};

    if (match->range)
        walk.numbers =
            gf_index_numbers(match->index, match->range->field, match->range->range, false);
    return walk;
}

static void walk_fetch(struct gf_match_walk *walk)
{
    uint32_t count = 0;

    while (count < GF_MATCH_AHEAD && gf_match_skim(walk, &walk->ahead[count]))
        count++;
    for (uint32_t i = 0; i < count; i++)
        gf_index_prefetch(walk->match->index, walk->ahead[i]);
    walk->ahead_count = count;
    walk->ahead_index = 0;
}

bool gf_match_next(struct gf_match_walk *walk, uint32_t *ret_doc)
{
    if (walk->ahead_index == walk->ahead_count)
        walk_fetch(walk);
    if (walk->ahead_count == 0)
        return false;
    *ret_doc = walk->ahead[walk->ahead_index++];
    return gf_work_step(walk->match->work, 1);
}

struct gf_number_range gf_match_bounds(const struct gf_match *match, const struct gf_field *field)
{
    const struct gf_clause *root = match->tree->root;

    for (const struct gf_clause *clause = root->kind == GF_CLAUSE_AND ? root->first : root;
         clause && gf_work_step(match->work, 1); clause = clause->next)
        if (clause->kind == GF_CLAUSE_RANGE && clause->field == field)
            return clause->range;
    return (struct gf_number_range){.min = -INFINITY, .max = INFINITY};
}
