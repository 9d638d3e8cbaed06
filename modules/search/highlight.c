/* Marking words, and cutting fragments around them. */
#include "modules/search/highlight.h"

#include "core/text.h"
#include "modules/index/spellings.h"

#define FRAGMENTS_DEFAULT 3u
#define FRAGMENT_WORDS_DEFAULT 20u

void gf_highlight_deinit(struct gf_highlight *highlight)
{
    gf_stemmer_deinit(&highlight->stemmer);
    gf_buf_deinit(&highlight->text);
}

static struct gf_text_fields fields_read(const struct gf_highlight *highlight, struct gf_args *args)
{
    if (!gf_args_skip_if(args, "FIELDS"))
        return GF_TEXT_FIELDS_ALL;
    return gf_selection_next_texts(highlight->selection->plan, args);
}

static void highlight_read(struct gf_highlight *highlight, struct gf_args *args)
{
    bool has_tags;

    highlight->marked = fields_read(highlight, args);
    has_tags = gf_args_skip_if(args, "TAGS");
    highlight->open_tag = has_tags ? gf_args_next(args) : GF_BYTES("<b>");
    highlight->close_tag = has_tags ? gf_args_next(args) : GF_BYTES("</b>");
    gf_selection_check_option(highlight->selection->plan->work, args, "HIGHLIGHT");
}

static uint64_t count_read(struct gf_args *args)
{
    return (uint64_t)gf_args_next_range(args, 1, INT32_MAX, GF_MSG_NOT_INTEGER);
}

static void summarize_read(struct gf_highlight *highlight, struct gf_args *args)
{
    struct gf_work *work = highlight->selection->plan->work;

    highlight->shortened = fields_read(highlight, args);
    highlight->fragments_count = FRAGMENTS_DEFAULT;
    highlight->fragment_words = FRAGMENT_WORDS_DEFAULT;
    highlight->separator = GF_BYTES("... ");
    while (gf_work_step(work, 1)) {
        if (gf_args_skip_if(args, "FRAGS"))
            highlight->fragments_count = count_read(args);
        else if (gf_args_skip_if(args, "LEN"))
            highlight->fragment_words = count_read(args);
        else if (gf_args_skip_if(args, "SEPARATOR"))
            highlight->separator = gf_args_next(args);
        else
            break;
    }
    gf_selection_check_option(work, args, "SUMMARIZE");
}

bool gf_highlight_option(struct gf_highlight *highlight, struct gf_args *args)
{
    if (gf_args_skip_if(args, "HIGHLIGHT"))
        highlight_read(highlight, args);
    else if (gf_args_skip_if(args, "SUMMARIZE"))
        summarize_read(highlight, args);
    else
        return false;
    highlight->is_wanted = true;
    return true;
}

/* ---- words --------------------------------------------------------------------------------- */

struct reader {
    struct gf_highlight *highlight;
    struct gf_work *work;
    const struct gf_field *field;
    struct gf_word_reader words;
    struct gf_bytes gap; /* the text before the last word */
    uint32_t hit_left;   /* words of a hit, from the last word on; only a run has several */
    bool begins_hit;
};

static bool term_fits(const struct reader *reader, const struct gf_clause *clause,
                      struct gf_bytes term)
{
    const struct gf_term_pattern *pattern = &clause->term.pattern;

    return clause->term.is_pattern ? gf_term_matches(pattern, term, &reader->work->budget)
                                   : gf_bytes_equal(pattern->text, term);
}

static bool is_later_pair(const struct gf_clause *clause)
{
    return clause && clause->kind == GF_CLAUSE_TERM && clause->term.is_linked &&
           clause->term.is_pair;
}

/* The characters of the run that begins with this pair, if the text has all of it here; or 0.
 * It is not inlined, so that its room is not in each frame of a recursion. */
__attribute__((noinline)) static uint32_t run_length(const struct reader *reader,
                                                     const struct gf_clause *pair)
{
    struct gf_word_reader ahead = reader->words;
    char room[GF_TERM_SIZE_MAX];

    for (uint32_t length = 2; term_fits(reader, pair, ahead.pair); length++) {
        pair = pair->next;
        if (!is_later_pair(pair))
            return length;
        if (!gf_next_word(&ahead, room))
            break;
    }
    return 0;
}

static uint32_t term_length(const struct reader *reader, const struct gf_clause *clause,
                            struct gf_bytes stem)
{
    if (!gf_text_fields_has(clause->term.texts, reader->field) || clause->term.is_linked)
        return 0;
    if (clause->term.is_pair)
        return run_length(reader, clause);
    return term_fits(reader, clause, reader->words.term) ||
           (clause->term.is_stem && gf_bytes_equal(clause->term.pattern.text, stem));
}

/* How many words from the last one on this clause, or one of its later siblings, looks for. */
static uint32_t hit_length(const struct reader *reader, const struct gf_clause *clause,
                           struct gf_bytes stem)
{
    uint32_t most = 0;

    for (; clause && gf_work_step(reader->work, 1); clause = clause->next) {
        uint32_t length = 0;

        if (clause->kind == GF_CLAUSE_TERM)
            length = term_length(reader, clause, stem);
        else if (clause->kind != GF_CLAUSE_NOT)
            length = hit_length(reader, clause->first, stem);
        most = length > most ? length : most;
    }
    return most;
}

static void spelling_try(void *context, struct gf_bytes term)
{
    struct reader *reader = context;
    const struct gf_query_tree *tree = &reader->highlight->selection->tree;
    char room[GF_STEM_SIZE_MAX];
    struct gf_bytes stem = gf_stem(&reader->highlight->stemmer, tree->options.language, term,
                                   reader->words.budget, room);
    uint32_t length;

    reader->words.term = term;
    length = hit_length(reader, tree->root, stem);
    reader->hit_left = length > reader->hit_left ? length : reader->hit_left;
}

static bool word_next(struct reader *reader)
{
    uint32_t left = reader->hit_left > 0 ? reader->hit_left - 1 : 0;
    struct gf_word_reader *words = &reader->words;
    char room[GF_TERM_SIZE_MAX];

    reader->gap = words->rest;
    if (!gf_next_word(words, room))
        return false;
    reader->gap.size = (size_t)(words->source.data - reader->gap.data);
    reader->hit_left = left;
    spelling_try(reader, words->term);
    gf_spellings_visit(words->term, words->budget, spelling_try, reader);
    reader->begins_hit = reader->hit_left > 0 && left == 0;
    return gf_work_ok(reader->work);
}

static void text_add(const struct reader *reader, struct gf_bytes text)
{
    gf_work_append(reader->work, &reader->highlight->text, text);
}

static void word_add(const struct reader *reader)
{
    const struct gf_highlight *highlight = reader->highlight;
    bool is_marked = gf_text_fields_has(highlight->marked, reader->field);

    if (is_marked && reader->begins_hit)
        text_add(reader, highlight->open_tag);
    text_add(reader, reader->words.source);
    if (is_marked && reader->hit_left == 1)
        text_add(reader, highlight->close_tag);
}

static void all_add(struct reader *reader)
{
    while (word_next(reader)) {
        text_add(reader, reader->gap);
        word_add(reader);
    }
    text_add(reader, reader->gap);
}

/* Passes all but half a fragment of the words before the next hit. Returns whether there is one. */
static bool hit_approach(struct reader *reader)
{
    struct reader ahead = *reader, behind = *reader;

    for (uint64_t count = 0; word_next(&ahead); count++) {
        if (ahead.begins_hit) {
            *reader = behind;
            return true;
        }
        if (count >= reader->highlight->fragment_words / 2)
            word_next(&behind);
    }
    return false;
}

/* A fragment does not end inside of a hit. */
static void fragment_add(struct reader *reader)
{
    uint64_t count = reader->highlight->fragment_words;

    for (uint64_t i = 0; (i < count || reader->hit_left > 1) && word_next(reader); i++) {
        if (i > 0)
            text_add(reader, reader->gap);
        word_add(reader);
    }
}

static void fragments_add(struct reader *reader)
{
    uint64_t count = 0;

    for (; count < reader->highlight->fragments_count && hit_approach(reader); count++) {
        fragment_add(reader);
        text_add(reader, reader->highlight->separator);
    }
    if (count == 0)
        fragment_add(reader);
}

static const struct gf_field *field_find(const struct gf_search_plan *plan, struct gf_bytes name)
{
    const struct gf_schema *schema = plan->request.schema;

    for (uint32_t i = 0; i < schema->fields_count && gf_work_step(plan->work, 1); i++) {
        const struct gf_field *field = &schema->fields[i];

        if (field->type == GF_FIELD_TEXT &&
            (gf_bytes_equal(field->name, name) || gf_bytes_equal(field->locator.identifier, name)))
            return field;
    }
    return NULL;
}

struct gf_bytes gf_highlight_apply(struct gf_highlight *highlight, struct gf_bytes name,
                                   struct gf_bytes value)
{
    const struct gf_search_plan *plan = highlight->selection->plan;
    struct reader reader = {.highlight = highlight,
                            .work = plan->work,
                            .field = field_find(plan, name),
                            .words = {.rest = value, .budget = &plan->work->budget}};

    gf_budget_give(&plan->work->budget, highlight->text.size);
    highlight->text.size = 0;
    if (reader.field && gf_text_fields_has(highlight->shortened, reader.field))
        fragments_add(&reader);
    else if (reader.field && gf_text_fields_has(highlight->marked, reader.field))
        all_add(&reader);
    else
        return value;
    return gf_buf_bytes(&highlight->text);
}
