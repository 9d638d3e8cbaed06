/* Terms, their frequencies and their positions. */
#include "modules/query/words.h"

#include <math.h>

#include "modules/query/hits.h"

#define FEW_CLAUSES 32u   /* to ask so many for their positions costs less than gf_hits_find */
#define NOWHERE GF_NO_DOC /* positions are kept in the same kind of set as documents */

/* ---- dictionaries -------------------------------------------------------------------------- */

struct look_up {
    struct gf_work *work;
    struct gf_match_state *state;
    const struct gf_field *field;
    bool is_ranked; /* otherwise nothing needs the ids of tags */
};

static bool term_add(void *context, const struct gf_term *term)
{
    const struct look_up *look_up = context;
    struct gf_match_state *state = look_up->state;

    gf_subset_unite(&state->docs, gf_subset_view(term->docs), look_up->work);
    if (look_up->field->type == GF_FIELD_TEXT)
        state->frequency_max += look_up->field->weight * term->frequency_max;
    else if (look_up->is_ranked)
        state->frequency_max = 1;
    else
        return true;
    if (!state->terms || state->terms->field != look_up->field) {
        struct gf_match_terms *terms = gf_work_alloc(look_up->work, 1, sizeof(*terms));

        if (!terms)
            return false;
        *terms = (struct gf_match_terms){.next = state->terms, .field = look_up->field};
        state->terms = terms;
    }
    gf_subset_add(&state->terms->ids, term->id, look_up->work);
    return true;
}

static void field_look_up(const struct gf_match *match, const struct gf_clause *clause,
                          const struct gf_field *field)
{
    struct look_up look_up = {match->work, gf_match_state(match, clause), field,
                              match->tree->is_ranked};
    const struct gf_term_pattern *pattern = &clause->term.pattern;
    struct gf_term term;

    if (clause->term.is_pattern)
        gf_index_expand(match->index, field, pattern, &match->work->budget, term_add, &look_up);
    else if (gf_index_term(match->index, field, pattern->text, &term))
        term_add(&look_up, &term);
    if (look_up.state->terms)
        gf_subset_own(&look_up.state->terms->ids, match->work);
}

static void elsewhere_look_up(const struct gf_match *match, const struct gf_clause *clause,
                              const struct gf_field *field)
{
    struct gf_match_state *state = gf_match_state(match, clause);
    struct gf_match_elsewhere found = {.next = state->elsewhere, .field = field};

    if (!gf_index_term(match->index, field, clause->term.pattern.text, &found.term))
        return;
    state->frequency_max += field->weight * found.term.frequency_max;
    state->elsewhere = gf_work_alloc(match->work, 1, sizeof(found));
    if (state->elsewhere)
        *state->elsewhere = found;
}

static void texts_look_up(const struct gf_match *match, const struct gf_clause *clause)
{
    const struct gf_schema *schema = match->tree->options.schema;

    for (uint32_t i = 0; i < schema->fields_count && gf_work_step(match->work, 1); i++) {
        const struct gf_field *field = &schema->fields[i];

        if (gf_text_fields_has(clause->term.texts, field))
            field_look_up(match, clause, field);
        else if (field->type == GF_FIELD_TEXT && !clause->term.is_pattern)
            elsewhere_look_up(match, clause, field);
    }
}

void gf_words_look_up(const struct gf_match *match, const struct gf_clause *clause)
{
    struct gf_subset *docs = &gf_match_state(match, clause)->docs;

    if (clause->field)
        field_look_up(match, clause, clause->field);
    else
        texts_look_up(match, clause);
    if (!docs->is_view)
        gf_subset_own(docs, match->work);
}

/* ---- occurrences --------------------------------------------------------------------------- */

/* Counts the occurrences of the terms in a document, and adds `width` positions from each to any
 * `positions`. */
static uint32_t occurrences_find(const struct gf_match *match, const struct gf_match_terms *terms,
                                 uint32_t doc, struct gf_subset *positions, uint32_t width)
{
    struct gf_occurrences all = gf_index_occurrences(match->index, terms->field, doc);
    const struct gf_docset *ids = &terms->ids.docs;
    uint32_t count = 0;

    gf_work_step(match->work, 1);
    if (ids->count == 1) {
        all = gf_occurrences_of(&all, gf_docset_from(ids, 0));
        if (!positions)
            return all.count;
    }
    for (uint32_t i = 0; i < all.count && gf_work_step(match->work, 1); i++) {
        if (!gf_docset_has(ids, gf_occurrences_term_id(&all, i)))
            continue;
        count++;
        for (uint32_t k = 0; k < width; k++)
            gf_subset_add(positions, gf_occurrences_position(&all, i) + k, match->work);
    }
    return count;
}

static bool is_tallied(const struct gf_match_terms *terms, uint32_t doc)
{
    return terms->tally.count > 0 && terms->tally.doc == doc;
}

static double frequency_elsewhere(const struct gf_match *match,
                                  const struct gf_match_elsewhere *other, uint32_t doc)
{
    double frequency = 0;

    for (; other && gf_work_step(match->work, 1); other = other->next) {
        struct gf_occurrences all = gf_index_occurrences(match->index, other->field, doc);

        frequency += other->field->weight * gf_occurrences_of(&all, other->term.id).count;
    }
    return frequency;
}

double gf_words_frequency(const struct gf_match *match, const struct gf_clause *clause,
                          uint32_t doc)
{
    const struct gf_match_state *state = gf_match_state(match, clause);
    double frequency = 0;

    if (clause->field)
        return (state->terms && is_tallied(state->terms, doc)) ||
               gf_docset_has(&state->docs.docs, doc);
    for (const struct gf_match_terms *terms = state->terms; terms; terms = terms->next) {
        uint32_t count = is_tallied(terms, doc) ? terms->tally.count
                                                : occurrences_find(match, terms, doc, NULL, 0);

        frequency += terms->field->weight * count;
    }
    return frequency > 0 ? frequency + frequency_elsewhere(match, state->elsewhere, doc) : 0;
}

static bool is_pair(const struct gf_clause *clause)
{
    return clause->kind == GF_CLAUSE_TERM && clause->term.is_pair;
}

static bool is_linked(const struct gf_clause *clause)
{
    return clause && clause->kind == GF_CLAUSE_TERM && clause->term.is_linked;
}

/* Of several pairs. */
static bool is_run(const struct gf_clause *clause)
{
    return clause->kind == GF_CLAUSE_AND && is_pair(clause->last) && is_linked(clause->last);
}

static void positions_add(const struct gf_match *match, const uint64_t *hits,
                          const struct gf_clause *clause, uint32_t doc, struct gf_subset *positions,
                          uint32_t width)
{
    const struct gf_match_terms *terms = gf_match_state(match, clause)->terms;

    if (clause->field || !gf_words_apply(match, clause, doc))
        return;
    for (; terms; terms = terms->next)
        occurrences_find(match, terms, doc, positions, width);
    for (const struct gf_clause *child = NULL; (child = gf_hits_next(match, hits, clause, child));)
        positions_add(match, hits, child, doc, positions, is_pair(child) ? 2 : 1);
}

/* ---- proximity ----------------------------------------------------------------------------- */

/* Moves to the first position that is at least `from`. Returns whether there is one. */
static bool seek(const struct gf_match *match, struct gf_match_state *state, uint32_t from)
{
    state->position = gf_docset_from(&state->positions.docs, from);
    return state->position != NOWHERE && gf_work_step(match->work, 1);
}

/* The positions that a child takes up. A run is placed at its first character. */
static uint32_t width_of(const struct gf_match *match, const struct gf_match_state *state)
{
    const struct gf_clause *clause = match->clauses[state->place];

    if (is_run(clause))
        return state->end - state->place;
    return is_pair(clause) && !is_linked(clause->next) ? 2 : 1;
}

/* Returns the list of the children that have words in the document, each at its first position. */
static struct gf_match_state *children_place(const struct gf_match *match,
                                             const struct gf_clause *clause, uint32_t doc)
{
    const struct gf_match_state *parent = gf_match_state(match, clause);
    const uint64_t *hits =
        parent->end - parent->place > FEW_CLAUSES ? gf_hits_find(match, doc) : match->possible;
    struct gf_match_state *first = NULL, **end = &first;

    for (const struct gf_clause *it = NULL; (it = gf_hits_next(match, hits, clause, it));) {
        struct gf_match_state *state = gf_match_state(match, it);

        gf_subset_deinit(&state->positions, match->work);
        if (gf_words_apply(match, it, doc))
            positions_add(match, hits, is_run(it) ? it->first : it, doc, &state->positions, 1);
        gf_subset_own(&state->positions, match->work);
        if (seek(match, state, 0)) {
            *end = state;
            end = &state->next_placed;
        }
    }
    *end = NULL;
    return first;
}

static bool are_near_in_order(const struct gf_match *match, struct gf_match_state *first,
                              uint32_t slop)
{
    do {
        uint32_t between = 0;

        for (struct gf_match_state *at = first; between <= slop; at = at->next_placed) {
            uint32_t end = at->position + width_of(match, at);

            if (!at->next_placed)
                return true;
            if (!seek(match, at->next_placed, end))
                return false;
            between += at->next_placed->position - end;
        }
    } while (seek(match, first, first->position + 1));
    return false;
}

static bool are_near_in_any_order(const struct gf_match *match, struct gf_match_state *first,
                                  uint32_t slop)
{
    for (;;) {
        struct gf_match_state *lowest = first;
        uint64_t highest = 0, count = 0;

        for (struct gf_match_state *at = first; at; at = at->next_placed) {
            uint32_t width = width_of(match, at), last = at->position + width - 1;

            count += width;
            lowest = at->position < lowest->position ? at : lowest;
            highest = last > highest ? last : highest;
        }
        if (highest > lowest->position && highest - lowest->position < count + slop)
            return true;
        if (!gf_work_step(match->work, count) || !seek(match, lowest, lowest->position + 1))
            return false;
    }
}

bool gf_words_are_near(const struct gf_match *match, const struct gf_clause *clause, uint32_t doc)
{
    struct gf_match_state *first = children_place(match, clause, doc);
    struct gf_proximity proximity = clause->all_of.proximity;

    if (!first || !first->next_placed)
        return true;
    return proximity.in_order ? are_near_in_order(match, first, proximity.slop)
                              : are_near_in_any_order(match, first, proximity.slop);
}

static double least_distance(const struct gf_match *match, struct gf_match_state *a,
                             struct gf_match_state *b)
{
    struct gf_match_state *lower;
    double least = INFINITY;

    seek(match, a, 0);
    do {
        lower = a->position < b->position ? a : b;
        least = fmin(least, fabs((double)a->position - b->position));
    } while (least > 1 && seek(match, lower, lower->position + 1));
    return least;
}

double gf_words_spread(const struct gf_match *match, const struct gf_clause *clause, uint32_t doc)
{
    struct gf_match_state *at = children_place(match, clause, doc);
    double sum = 0;

    for (; at && at->next_placed; at = at->next_placed) {
        double distance = least_distance(match, at, at->next_placed);

        sum += distance * distance;
    }
    return fmax(1, floor(sqrt(sum)));
}
