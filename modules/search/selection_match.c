/* A selection on one part: the statistics of its terms, and its matches. */
#include "core/text.h"
#include "modules/query/hits.h"
#include "modules/query/nearest.h"
#include "modules/query/words.h"
#include "modules/search/selection_parts.h"
#include "modules/search/wire.h"

static bool is_readable(void *context, uint32_t doc)
{
    const struct gf_matches *matches = context;

    return matches->host->may_read(matches->host, gf_index_key(matches->match.index, doc));
}

static struct gf_match_filter readable_filter(struct gf_matches *matches)
{
    return (struct gf_match_filter){matches->host->may_read ? is_readable : NULL, matches,
                                    matches->audience};
}

bool gf_matches_close(struct gf_matches *matches)
{
    gf_match_deinit(&matches->match);
    gf_audience_release(matches->audience);
    matches->host->leave(matches->host);
    return gf_work_ok(matches->match.work);
}

static bool matches_enter(struct gf_matches *matches, const struct gf_selection *selection,
                          struct gf_search_host *host)
{
    struct gf_index *index = gf_work_ok(selection->plan->work) ? host->enter(host) : NULL;

    if (!index)
        return false;
    matches->host = host;
    matches->audience = host->rights ? gf_audience_acquire(index, host->rights) : NULL;
    matches->scoring = (struct gf_scoring){.match = &matches->match, .scorer = selection->scorer};
    return gf_match_init(&matches->match, &selection->tree, index) || gf_matches_close(matches);
}

/* ---- statistics ---------------------------------------------------------------------------- */

static bool uses_statistics(const struct gf_selection *selection)
{
    return selection->is_scored && selection->scorer != GF_SCORER_DOCSCORE;
}

bool gf_selection_needs_statistics(const struct gf_selection *selection)
{
    return uses_statistics(selection) &&
           (selection->plan->request.parts_count > 1 || selection->plan->keeps_statistics);
}

static uint64_t *statistics_create(const struct gf_query_tree *tree)
{
    return gf_work_alloc(tree->work, gf_score_statistics_count(tree), sizeof(uint64_t));
}

static bool statistics_put(const struct gf_query_tree *tree, const uint64_t *counts,
                           struct gf_buf *buf)
{
    uint32_t own_count = gf_score_statistics_count(tree);
    struct gf_search_wire wire = {tree->work, buf};

    for (uint32_t i = 0; i < own_count && gf_work_step(tree->work, 1); i++)
        gf_search_put_u64(&wire, counts[i]);
    return gf_work_ok(tree->work);
}

/* The sender's tree may differ during FT.SYNUPDATE, or an update of the nodes. That skews the
 * scores, but must not fail the query. */
static void statistics_add(const struct gf_query_tree *tree, uint64_t *counts,
                           struct gf_bytes bytes)
{
    struct gf_loader loader = gf_search_loader(bytes);

    for (uint32_t i = 0; i < GF_SCORE_CLAUSES || gf_loader_left(&loader) > 0; i++) {
        uint64_t count = gf_load_u64(&loader);

        if (!gf_loader_ok(&loader) || !gf_work_step(tree->work, 1))
            break;
        if (i < gf_score_statistics_count(tree))
            counts[i] += count;
    }
    gf_search_loaded(tree->work, &loader);
}

bool gf_selection_count(struct gf_selection *selection, struct gf_search_host *host,
                        struct gf_buf *answer)
{
    uint64_t *counts = statistics_create(&selection->tree);
    struct gf_matches matches;

    if (!matches_enter(&matches, selection, host))
        return false;
    gf_score_count(&matches.match, readable_filter(&matches), counts);
    return gf_matches_close(&matches) && statistics_put(&selection->tree, counts, answer);
}

bool gf_selection_sum(struct gf_selection *selection, const struct gf_bytes *answers,
                      struct gf_buf *statistics)
{
    uint64_t *counts = statistics_create(&selection->tree);

    for (uint32_t i = 0; i < selection->plan->request.parts_count; i++)
        statistics_add(&selection->tree, counts, answers[i]);
    return statistics_put(&selection->tree, counts, statistics);
}

/* ---- matches ------------------------------------------------------------------------------- */

static void scoring_prepare(struct gf_matches *matches, const struct gf_selection *selection,
                            struct gf_bytes statistics)
{
    uint64_t *counts = statistics_create(&selection->tree);

    if (!counts)
        return;
    if (gf_selection_needs_statistics(selection))
        statistics_add(&selection->tree, counts, statistics);
    else
        gf_score_count(&matches->match, readable_filter(matches), counts);
    gf_score_prepare(&matches->scoring, counts);
}

static void narrow_to_keys(struct gf_match *match, struct gf_args keys)
{
    gf_subset_deinit(&match->found, match->work);
    while (gf_args_left(&keys) > 0 && gf_work_ok(match->work)) {
        struct gf_bytes key = gf_args_next(&keys);
        uint32_t doc = gf_index_find(match->index, key);

        if (doc != GF_NO_DOC)
            gf_subset_add(&match->found, doc, match->work);
        gf_work_step(match->work, 2 + key.size / GF_PACE_STEP_SIZE);
    }
}

bool gf_matches_open(struct gf_matches *matches, struct gf_selection *selection,
                     struct gf_search_host *host, struct gf_bytes statistics)
{
    if (!matches_enter(matches, selection, host))
        return false;
    if (uses_statistics(selection))
        scoring_prepare(matches, selection, statistics);
    if (selection->keys.words)
        narrow_to_keys(&matches->match, selection->keys);
    return gf_match_run(&matches->match, readable_filter(matches)) || gf_matches_close(matches);
}

bool gf_selection_visit(struct gf_selection *selection, struct gf_search_host *host,
                        struct gf_bytes statistics, gf_selection_visitor visitor, void *context,
                        uint64_t *ret_total)
{
    double distances[GF_QUERY_DISTANCES_MAX];
    struct gf_selection_hit hit = {.distances = distances};
    struct gf_match_walk walk;
    struct gf_matches matches;

    if (!gf_matches_open(&matches, selection, host, statistics))
        return false;
    hit.match = &matches.match;
    hit.index = matches.match.index;
    for (walk = gf_match_walk(&matches.match); gf_match_next(&walk, &hit.document);) {
        hit.key = gf_index_key(hit.index, hit.document);
        hit.score = selection->is_scored ? gf_score(&matches.scoring, hit.document) : 0;
        for (uint32_t i = 0; i < selection->tree.distances_count; i++)
            distances[i] = gf_nearest_distance(&matches.match, i, hit.document);
        if (!visitor(context, &hit))
            break;
    }
    *ret_total = matches.match.total;
    return gf_matches_close(&matches);
}

/* ---- keys that may have changed since they matched ----------------------------------------- */

const bool *gf_selection_confirm_keys(const struct gf_selection *selection,
                                      struct gf_search_host *host, const struct gf_bytes *keys,
                                      uint32_t count)
{
    bool *are_matches = gf_work_alloc(selection->plan->work, count, sizeof(*are_matches));
    struct gf_matches matches;
    struct gf_match *match = &matches.match;

    if (count == 0)
        return are_matches;
    if (!matches_enter(&matches, selection, host))
        return NULL;
    narrow_to_keys(match, (struct gf_args){.words = keys, .count = count});
    gf_match_keep(match, &match->found, readable_filter(&matches));
    gf_match_confirm(match);
    for (uint32_t i = 0; i < count && gf_work_step(match->work, 2); i++)
        are_matches[i] = match->found.docs.count == count ||
                         gf_match_has(match, gf_index_find(match->index, keys[i]));
    return gf_matches_close(&matches) ? are_matches : NULL;
}

static bool has_match(const struct gf_query_tree *tree, const struct gf_index *index)
{
    struct gf_work_mark mark = gf_work_mark(tree->work);
    struct gf_match match;
    bool has_any;

    if (gf_match_init(&match, tree, index))
        gf_match_confirm(&match);
    has_any = match.found.docs.count > 0;
    gf_match_deinit(&match);
    gf_work_rewind(tree->work, mark);
    return has_any;
}

/* The value gets an index of its own, so there is only one way to match. */
bool gf_selection_confirm_value(const struct gf_selection *selection,
                                const struct gf_object *object, uint64_t now_ms)
{
    const struct gf_query_tree *tree = &selection->tree;
    struct gf_budget *budget = &tree->work->budget;
    struct gf_budget room = gf_budget_unlimited(budget->pace);
    struct gf_extract extract = {0};
    struct gf_index *index;
    bool is_match;

    if (tree->root->kind == GF_CLAUSE_ALL)
        return true;
    index = gf_index_create(tree->options.schema, 0);
    room.bytes_left = budget->bytes_left;
    if (!index)
        gf_budget_close(budget, GF_BUDGET_NO_MEMORY);
    else if (!gf_extract_read(&extract, tree->options.schema, object, now_ms, &room) ||
             !gf_budget_step(budget, extract.values.size) ||
             !gf_index_put(index, GF_BYTES(""), 0, &extract, &room))
        gf_budget_close(budget, room.end);
    is_match = gf_budget_is_open(budget) && has_match(tree, index);
    gf_extract_deinit(&extract);
    gf_index_destroy(index, budget->pace);
    return is_match;
}

/* ---- the terms of a hit -------------------------------------------------------------------- */

struct term_list {
    struct gf_bytes *terms;
    uint32_t count, max;
};

static void term_list_add(struct term_list *list, struct gf_bytes term)
{
    for (uint32_t i = 0; i < list->count; i++)
        if (gf_bytes_equal(list->terms[i], term))
            return;
    list->terms[list->count++] = term;
}

static void terms_collect(const struct gf_selection_hit *hit, const uint64_t *hits,
                          const struct gf_clause *clause, struct term_list *list)
{
    const struct gf_match *match = hit->match;

    if (list->count == list->max || !gf_work_step(match->work, list->count) ||
        !gf_words_apply(match, clause, hit->document))
        return;
    if (clause->kind == GF_CLAUSE_TERM && gf_words_frequency(match, clause, hit->document) > 0)
        term_list_add(list, gf_text_skip(clause->term.pattern.text, gf_clause_has_mark(clause)));
    for (const struct gf_clause *child = NULL; (child = gf_hits_next(match, hits, clause, child));)
        terms_collect(hit, hits, child, list);
}

uint32_t gf_selection_terms(const struct gf_selection_hit *hit, struct gf_bytes *terms,
                            uint32_t max)
{
    struct term_list list = {.terms = terms, .max = max};

    terms_collect(hit, gf_hits_find(hit->match, hit->document), hit->match->tree->root, &list);
    return list.count;
}
