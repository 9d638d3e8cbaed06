/* Terms, their frequencies and their positions. */
#include "modules/query/words.h"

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

/* Counts the occurrences of the terms in a document, and adds them to any `positions`. */
static uint32_t occurrences_find(const struct gf_match *match, const struct gf_match_terms *terms,
                                 uint32_t doc, struct gf_subset *positions)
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
        if (positions)
            gf_subset_add(positions, gf_occurrences_position(&all, i), match->work);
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
        uint32_t count =
            is_tallied(terms, doc) ? terms->tally.count : occurrences_find(match, terms, doc, NULL);

        frequency += terms->field->weight * count;
    }
    return frequency > 0 ? frequency + frequency_elsewhere(match, state->elsewhere, doc) : 0;
}

void gf_words_locate(const struct gf_match *match, const struct gf_clause *clause, uint32_t doc,
                     struct gf_subset *positions)
{
    GF_ASSERT(!clause->field);
    for (const struct gf_match_terms *it = gf_match_state(match, clause)->terms; it; it = it->next)
        occurrences_find(match, it, doc, positions);
}
