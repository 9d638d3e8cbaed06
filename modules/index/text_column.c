/* The strings of a TEXT or TAG field become terms in its dictionary, and occurrences in a
 * record. */
#include "modules/index/index_parts.h"

#include <math.h>

#include "modules/index/spellings.h"

#define VALUES_GAP 100u /* positions from one value of an array to the next */
#define POSITION_MAX ((uint32_t)INT32_MAX)
#define STEMMED_SIZE_MIN 4u /* as in Redis */
#define INSERTION_SORT_MAX 128u
#define TERM_STEPS 4u
#define FOLDED_PER_STEP 32u

static uint64_t *row_at(const struct gf_index_change *change, uint64_t at)
{
    return gf_rows_at(&change->index->occurrences, at);
}

static uint32_t id_at(const struct gf_index_change *change, uint64_t at)
{
    return (uint32_t)(*row_at(change, at) >> 32);
}

static uint32_t position_in(const struct gf_index_change *change, const struct gf_field *field)
{
    return field->type == GF_FIELD_TEXT ? change->position : 0;
}

static void position_advance(struct gf_index_change *change, uint32_t count)
{
    change->position =
        change->position < POSITION_MAX - count ? change->position + count : POSITION_MAX;
}

static double repeats_of(const struct gf_field *field)
{
    return field->weight < 2 ? 1 : floor(field->weight);
}

/* ---- terms --------------------------------------------------------------------------------- */

static void term_remove(struct gf_index_change *change, struct gf_index_column *column, uint32_t id)
{
    gf_terms_remove(&column->terms, id, change->doc, &change->index->columns_size);
    gf_pace_step(change->budget->pace, TERM_STEPS);
}

/* Notes a term that has just got the document. */
static bool occurrence_add(struct gf_index_change *change, struct gf_index_column *column,
                           uint32_t id)
{
    uint64_t *row = gf_rows_add(&change->index->occurrences);

    if (!row) {
        term_remove(change, column, id);
        return gf_index_change_require(change, false);
    }
    *row = (uint64_t)id << 32 | position_in(change, column->field);
    return gf_budget_take(change->budget, sizeof(*row)) && gf_index_change_pay(change) &&
           gf_budget_step(change->budget, TERM_STEPS);
}

static bool term_add(struct gf_index_change *change, struct gf_index_column *column,
                     struct gf_bytes text, uint32_t *ret_id)
{
    if (!gf_terms_add(&column->terms, text, change->doc, &change->index->columns_size, ret_id))
        return gf_index_change_require(change, false);
    return occurrence_add(change, column, *ret_id);
}

/* Returns the stem's id, or GF_STEM_NONE. */
static uint32_t stem_compute(struct gf_index_change *change, struct gf_index_column *column,
                             struct gf_bytes word)
{
    char room[GF_STEM_SIZE_MAX];
    struct gf_bytes stem =
        gf_stem(&change->index->stemmer, change->language, word, change->budget, room);
    uint32_t id = GF_STEM_NONE;

    if (stem.size > 0 && !gf_bytes_equal(gf_text_skip(stem, 1), word))
        term_add(change, column, stem, &id);
    return id;
}

/* A word remembers its stem, unless each document has a language of its own. */
static void stem_add(struct gf_index_change *change, struct gf_index_column *column,
                     struct gf_bytes word, struct gf_terms_entry *entry)
{
    struct gf_index *index = change->index;
    uint32_t id = entry->stem;

    if (id == GF_STEM_UNKNOWN) {
        id = stem_compute(change, column, word);
        if (gf_budget_is_open(change->budget) && index->schema->language_field.identifier.size == 0)
            entry->stem = id;
    } else if (id != GF_STEM_NONE) {
        if (gf_index_change_require(
                change, gf_terms_add_id(&column->terms, id, change->doc, &index->columns_size)))
            occurrence_add(change, column, id);
    }
}

struct destination {
    struct gf_index_change *change;
    struct gf_index_column *column;
};

static void spelling_add(void *context, struct gf_bytes term)
{
    const struct destination *to = context;
    bool has_stem = term.size >= STEMMED_SIZE_MIN && !(to->column->field->flags & GF_FIELD_NOSTEM);
    uint32_t id;

    if (term_add(to->change, to->column, term, &id) && has_stem)
        stem_add(to->change, to->column, term, gf_terms_at(&to->column->terms, id));
}

static void word_add(struct gf_index_change *change, struct gf_index_column *column,
                     struct gf_bytes word)
{
    struct destination to = {change, column};

    position_advance(change, 1);
    change->length += repeats_of(column->field);
    spelling_add(&to, word);
    gf_spellings_visit(word, change->budget, spelling_add, &to);
}

static void words_add(struct gf_index_change *change, struct gf_index_column *column,
                      struct gf_bytes text)
{
    struct gf_word_reader reader = {.rest = text, .budget = change->budget};
    char room[GF_TERM_SIZE_MAX];
    uint32_t id;

    if (text.size == 0 && (column->field->flags & GF_FIELD_INDEXEMPTY))
        word_add(change, column, text);
    while (gf_next_word(&reader, room)) {
        if (reader.is_in_run || !gf_schema_is_stop_word(change->index->schema, reader.term))
            word_add(change, column, reader.term);
        if (reader.pair.size > 0 && gf_budget_is_open(change->budget))
            term_add(change, column, reader.pair, &id); /* at the position of its first half */
    }
}

static void tags_add(struct gf_index_change *change, struct gf_index_column *column,
                     struct gf_bytes text)
{
    const struct gf_field *field = column->field;
    char room[GF_TAG_ROOM_SIZE];
    uint32_t id;

    while (text.data && gf_budget_is_open(change->budget)) {
        struct gf_bytes tag = gf_next_tag(&text, field->separator, change->budget);

        tag = gf_tag_term(tag, field->flags & GF_FIELD_CASESENSITIVE, change->budget, room);
        if (tag.size > 0 || (field->flags & GF_FIELD_INDEXEMPTY))
            term_add(change, column, tag, &id);
    }
}

static void strings_add(struct gf_index_change *change, struct gf_index_column *column,
                        struct gf_bytes strings)
{
    const char *at = strings.data, *end = at + strings.size;

    while (at < end && gf_budget_step(change->budget, 1)) {
        if (column->field->type == GF_FIELD_TAG) {
            tags_add(change, column, gf_section_next(&at));
        } else {
            position_advance(change, at > strings.data ? VALUES_GAP - 1 : 0);
            words_add(change, column, gf_section_next(&at));
        }
    }
}

/* ---- sections ------------------------------------------------------------------------------ */

static int row_compare(const void *context, const void *a, const void *b)
{
    (void)context;
    return *(const uint64_t *)a < *(const uint64_t *)b ? -1 : 0;
}

static bool rows_sort(struct gf_rows *rows, struct gf_pace *pace)
{
    if (rows->count > INSERTION_SORT_MAX)
        return gf_rows_sort(rows, row_compare, NULL, pace);
    for (uint64_t i = 1; i < rows->count; i++) {
        uint64_t *first = gf_rows_at(rows, 0), *place = first + i, row = *place;

        for (; place > first && place[-1] > row; place--)
            place[0] = place[-1];
        *place = row;
    }
    return true;
}

/* The sort needs a second set of rows. */
static bool occurrences_sort(struct gf_index_change *change)
{
    struct gf_rows *rows = &change->index->occurrences;
    bool is_sorted;

    if (!gf_budget_take(change->budget, rows->count * rows->size))
        return false;
    is_sorted = rows_sort(rows, change->budget->pace);
    gf_budget_give(change->budget, rows->count * rows->size);
    return gf_index_change_require(change, is_sorted);
}

static void frequency_note(struct gf_index_change *change, struct gf_index_column *column)
{
    uint32_t most = 0, run = 0;

    for (uint64_t i = 0; i < change->index->occurrences.count; i++) {
        run = i > 0 && id_at(change, i) == id_at(change, i - 1) ? run + 1 : 1;
        most = run > most ? run : most;
        if (run > 1)
            gf_terms_note_frequency(&column->terms, id_at(change, i), run);
        gf_pace_step(change->budget->pace, 1);
    }
    change->frequency_max = fmax(change->frequency_max, (double)most * repeats_of(column->field));
}

void gf_text_column_add(struct gf_index_change *change, struct gf_index_column *column,
                        struct gf_bytes strings)
{
    const struct gf_field *field = column->field;
    struct gf_rows *rows = &change->index->occurrences;
    struct gf_budget *budget = change->budget;

    if (!(field->flags & GF_FIELD_NOINDEX))
        strings_add(change, column, strings);
    if (occurrences_sort(change) && field->type == GF_FIELD_TEXT)
        frequency_note(change, column);
    if (!gf_occurrences_write(&change->index->draft, rows, position_in(change, field), budget)) {
        for (uint64_t i = 0; i < rows->count; i++)
            term_remove(change, column, id_at(change, i));
    }
    gf_budget_give(budget, rows->count * rows->size);
    if (rows->capacity >= GF_ROWS_CHUNK)
        gf_rows_deinit(rows, budget->pace);
    rows->count = 0;
}

static void folded_append(struct gf_buf *draft, struct gf_bytes text, struct gf_budget *budget)
{
    char room[GF_TERM_SIZE_MAX];

    while (text.size > 0 && gf_budget_is_open(budget)) {
        struct gf_bytes piece = gf_fold_some(&text, room);

        gf_section_append(draft, piece, budget);
        gf_budget_step(budget, piece.size / FOLDED_PER_STEP);
    }
}

void gf_text_column_add_sort_text(struct gf_index_change *change, const struct gf_field *field,
                                  struct gf_bytes strings)
{
    struct gf_buf *draft = &change->index->draft;
    size_t begin = gf_section_begin(draft, change->budget);

    if (strings.size > 0 && gf_section_append(draft, GF_BYTES("+"), change->budget)) {
        if (field->flags & GF_FIELD_UNF)
            gf_section_append(draft, gf_section_next(&strings.data), change->budget);
        else
            folded_append(draft, gf_section_next(&strings.data), change->budget);
    }
    gf_section_end(draft, begin, change->budget);
}

void gf_text_column_remove(struct gf_index_change *change, struct gf_index_column *column,
                           struct gf_bytes section, struct gf_bytes kept)
{
    struct gf_occurrences going = gf_occurrences_in(section), staying = gf_occurrences_in(kept);

    for (uint32_t i = 0; i < going.count; i++) {
        uint32_t id = gf_occurrences_term_id(&going, i);
        bool is_first = i == 0 || id != gf_occurrences_term_id(&going, i - 1);

        if (is_first && gf_occurrences_of(&staying, id).count == 0)
            term_remove(change, column, id);
        gf_pace_step(change->budget->pace, 1);
    }
}
