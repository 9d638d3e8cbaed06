/* The terms that a text of the query looks for: words, stems, pairs of characters and synonyms. */
#include "core/hash.h"
#include "core/text.h"
#include "modules/index/spellings.h"
#include "modules/index/stop_words.h"
#include "modules/index/synonyms.h"
#include "modules/query/syntax.h"

#define FOLDED_PER_STEP 4u
#define BUCKETS 128u

bool gf_syntax_has_unicode(struct gf_bytes text)
{
    uint8_t bits = 0;

    for (size_t i = 0; i < text.size && i < GF_TERM_SIZE_MAX; i++)
        bits |= (uint8_t)text.data[i];
    return bits >= 0x80;
}

static struct gf_bytes folded(struct gf_syntax *s, struct gf_bytes text)
{
    gf_work_step(s->work, text.size / FOLDED_PER_STEP);
    return gf_work_copy(s->work, gf_term_fold(text, s->room));
}

static bool is_stop_word(const struct gf_syntax *s, struct gf_bytes word)
{
    const struct gf_query_options *options = &s->tree->options;

    if (options->keeps_stop_words)
        return false;
    return gf_schema_is_stop_word(options->schema, word);
}

static bool is_pattern(struct gf_syntax_affixes affixes)
{
    return affixes.star_before || affixes.star_after || affixes.distance > 0;
}

struct gf_clause *gf_syntax_affix(struct gf_clause *clause, struct gf_syntax_affixes affixes)
{
    if (!clause || !is_pattern(affixes))
        return clause;
    clause->term.is_pattern = true;
    clause->term.pattern.distance = affixes.distance;
    if (affixes.star_before)
        clause->term.pattern.match = affixes.star_after ? GF_TERM_INFIX : GF_TERM_SUFFIX;
    else
        clause->term.pattern.match = affixes.star_after ? GF_TERM_PREFIX : GF_TERM_FUZZY;
    return clause;
}

/* ---- terms and stems ----------------------------------------------------------------------- */

/* The index has each word also in its blurred form, so that finds all its spellings. */
static struct gf_bytes blurred(struct gf_syntax *s, struct gf_bytes term)
{
    char *room;

    if (!gf_syntax_has_unicode(term) || term.data[0] == GF_STEM_MARK)
        return term;
    gf_work_step(s->work, term.size / FOLDED_PER_STEP);
    room = gf_work_alloc(s->work, term.size, 1);
    return room ? gf_term_blur(term, room) : term;
}

static struct gf_clause *term_create(struct gf_syntax *s, struct gf_bytes term)
{
    struct gf_clause *clause = gf_clause_create(s->tree, GF_CLAUSE_TERM);

    if (!clause)
        return NULL;
    if (s->scope.field)
        (void)gf_syntax_field_of(s, GF_FIELD_TEXT); /* only checks */
    clause->term.pattern.text = blurred(s, term);
    clause->term.texts = s->scope.texts;
    s->tree->is_ranked = true;
    return clause;
}

struct gf_clause *gf_syntax_term(struct gf_syntax *s, struct gf_bytes text)
{
    return term_create(s, folded(s, text));
}

/* The fields of the scope that have stems. Returns whether there are any. */
static bool stemmed_fields(const struct gf_syntax *s, struct gf_text_fields *ret_texts)
{
    const struct gf_schema *schema = s->tree->options.schema;
    bool any = false;

    *ret_texts = (struct gf_text_fields){0};
    for (uint32_t i = 0; i < schema->fields_count; i++) {
        const struct gf_field *field = &schema->fields[i];

        if (gf_text_fields_has(s->scope.texts, field) && !(field->flags & GF_FIELD_NOSTEM)) {
            gf_text_fields_add(ret_texts, field);
            any = true;
        }
    }
    return gf_work_step(s->work, schema->fields_count / 8) && any;
}

static struct gf_clause *stem_add(struct gf_syntax *s, struct gf_clause *clause,
                                  struct gf_bytes stem, struct gf_text_fields texts)
{
    struct gf_clause *added = term_create(s, stem);

    if (added) {
        added->term.texts = texts;
        added->term.is_stem = true;
    }
    return gf_clause_join(s->tree, GF_CLAUSE_OR, clause, added);
}

/* A folded word, the words that have its stem, and the stem itself. */
static struct gf_clause *stemmed_create(struct gf_syntax *s, struct gf_bytes word)
{
    const struct gf_query_options *options = &s->tree->options;
    struct gf_clause *clause = term_create(s, word);
    struct gf_text_fields texts;
    struct gf_bytes stem;

    if (options->is_verbatim || !stemmed_fields(s, &texts))
        return clause;
    stem = gf_stem(&s->stemmer, options->language, word, &s->work->budget, s->room);
    stem = gf_work_copy(s->work, stem);
    if (stem.size <= 1)
        return clause;
    clause = stem_add(s, clause, stem, texts);
    stem = gf_text_skip(stem, 1);
    if (gf_bytes_equal(blurred(s, stem), blurred(s, word)))
        return clause;
    return stem_add(s, clause, stem, texts);
}

/* ---- phrases and runs ---------------------------------------------------------------------- */

static struct gf_clause *ignored_create(struct gf_syntax *s)
{
    return gf_clause_create(s->tree, GF_CLAUSE_IGNORED);
}

/* Adds the pairs of the run that the reader has begun, and leaves the reader at its last character.
 * That is a term only if it is alone, or holds its position for the words that follow. */
static struct gf_clause *run_add(struct gf_syntax *s, struct gf_clause *phrase,
                                 struct gf_word_reader *reader, bool words_may_follow)
{
    GF_ASSERT(reader->is_in_run);
    for (bool is_linked = false;; is_linked = true) {
        bool is_pair = reader->pair.size > 0;
        struct gf_clause *term;

        if (!is_pair && is_linked && !(words_may_follow && reader->rest.size > 0))
            return phrase;
        term = term_create(s, gf_work_copy(s->work, is_pair ? reader->pair : reader->term));
        if (!term)
            return NULL;
        term->term.is_pair = is_pair;
        term->term.is_linked = is_linked;
        phrase = gf_clause_join(s->tree, GF_CLAUSE_AND, phrase, term);
        if (!is_pair || !gf_next_word(reader, s->room))
            return phrase;
    }
}

static struct gf_clause *phrase_close(struct gf_clause *phrase)
{
    if (phrase && phrase->kind == GF_CLAUSE_AND) {
        phrase->all_of.proximity = (struct gf_proximity){.slop = 0, .in_order = true};
        phrase->all_of.is_closed = true;
    }
    return phrase;
}

struct gf_clause *gf_syntax_phrase(struct gf_syntax *s, struct gf_bytes text)
{
    struct gf_word_reader reader = {.rest = text, .budget = &s->work->budget};
    struct gf_clause *phrase = ignored_create(s);

    while (gf_next_word(&reader, s->room)) {
        if (reader.is_in_run)
            phrase = run_add(s, phrase, &reader, true);
        else
            phrase = gf_clause_join(s->tree, GF_CLAUSE_AND, phrase,
                                    is_stop_word(s, reader.term)
                                        ? ignored_create(s)
                                        : term_create(s, gf_work_copy(s->work, reader.term)));
    }
    return phrase_close(phrase);
}

/* ---- synonyms ------------------------------------------------------------------------------ */

/* The first place of a text of the query among the synonyms; or 0. */
static uint32_t synonym_find(struct gf_syntax *s, struct gf_bytes text)
{
    const struct gf_synonyms *synonyms = s->tree->options.synonyms;

    if (!synonyms)
        return 0;
    return gf_synonyms_find(synonyms, gf_synonym_term(text, &s->work->budget, s->room));
}

/* A term or a phrase that a word stands for, in a hash table. */
struct meaning {
    struct meaning *next;
    struct gf_clause *clause;
};

static bool phrases_equal(const struct gf_clause *a, const struct gf_clause *b)
{
    if (!a->first && !b->first)
        return gf_bytes_equal(a->term.pattern.text, b->term.pattern.text);
    for (a = a->first, b = b->first; a && b && phrases_equal(a, b); a = a->next)
        b = b->next;
    return !a && !b;
}

/* Returns whether the clause is a term or a phrase that the table did not have. */
static bool meaning_add(struct gf_syntax *s, struct meaning **buckets, struct gf_clause *clause)
{
    struct meaning **at;
    uint64_t hash = 0;

    if (clause->kind == GF_CLAUSE_TERM)
        hash = gf_hash64(clause->term.pattern.text.data, clause->term.pattern.text.size, 0);
    else if (clause->kind != GF_CLAUSE_AND || !clause->all_of.is_closed)
        return false;
    for (const struct gf_clause *it = clause->first; it && gf_work_step(s->work, 1); it = it->next)
        hash = gf_hash64(it->term.pattern.text.data, it->term.pattern.text.size, hash);
    for (at = &buckets[hash % BUCKETS]; *at && gf_work_step(s->work, 1); at = &(*at)->next) {
        if (!phrases_equal((*at)->clause, clause))
            continue;
        if (clause->kind == GF_CLAUSE_TERM) /* as a stem, it left out the NOSTEM fields */
            (*at)->clause->term.texts = clause->term.texts;
        return false;
    }
    *at = gf_work_alloc(s->work, 1, sizeof(**at));
    if (*at)
        (*at)->clause = clause;
    return true;
}

static struct gf_clause *synonym_add(struct gf_syntax *s, struct meaning **buckets,
                                     struct gf_clause *clause, struct gf_bytes synonym)
{
    struct gf_clause *phrase = gf_syntax_phrase(s, synonym);

    if (phrase && !meaning_add(s, buckets, phrase))
        return clause;
    if (phrase && phrase->kind == GF_CLAUSE_AND)
        phrase->all_of.is_synonym = true;
    return gf_clause_join(s->tree, GF_CLAUSE_OR, clause, phrase);
}

/* The clause of a typed word, or any other term of the word's groups. Each is there only once,
 * because an OR adds up the scores of its children. */
static struct gf_clause *synonyms_add(struct gf_syntax *s, struct gf_clause *clause,
                                      struct gf_bytes word)
{
    const struct gf_synonyms *synonyms = s->tree->options.synonyms;
    uint32_t own = synonym_find(s, word);
    struct meaning **buckets;

    if (own == 0 || s->tree->options.is_verbatim || !clause || clause->kind == GF_CLAUSE_IGNORED)
        return clause;
    buckets = gf_work_alloc(s->work, BUCKETS, sizeof(void *));
    for (struct gf_clause *it = clause->kind == GF_CLAUSE_OR ? clause->first : clause;
         it && gf_work_step(s->work, 1); it = it->next)
        meaning_add(s, buckets, it);
    for (; own != 0 && gf_work_step(s->work, 1); own = synonyms->terms[own].next) {
        for (uint32_t at = synonyms->terms[own].group + 1u; synonyms->words[at].size > 0; at++)
            if (at != own)
                clause = synonym_add(s, buckets, clause, synonyms->words[at]);
    }
    return clause;
}

/* ---- words --------------------------------------------------------------------------------- */

static struct gf_clause *word_create(struct gf_syntax *s, struct gf_bytes word,
                                     struct gf_bytes typed, struct gf_syntax_affixes affixes)
{
    if (is_pattern(affixes))
        return gf_syntax_affix(term_create(s, word), affixes);
    return is_stop_word(s, word) ? ignored_create(s)
                                 : synonyms_add(s, stemmed_create(s, word), typed);
}

/* A run is found inside of longer ones anyway. A star behind it allows for marks not yet typed. */
static struct gf_clause *run_create(struct gf_syntax *s, struct gf_word_reader *reader,
                                    struct gf_syntax_affixes affixes)
{
    const char *start = reader->source.data;
    struct gf_clause *run = phrase_close(run_add(s, ignored_create(s), reader, false));
    struct gf_bytes typed = {start, (size_t)(reader->rest.data - start)};

    if (!is_pattern(affixes))
        return is_stop_word(s, folded(s, typed)) ? ignored_create(s) : synonyms_add(s, run, typed);
    if (run && affixes.star_after && reader->rest.size == 0)
        gf_syntax_affix(run->last ? run->last : run,
                        (struct gf_syntax_affixes){.star_after = true});
    return run;
}

struct gf_clause *gf_syntax_words(struct gf_syntax *s, struct gf_bytes text,
                                  struct gf_syntax_affixes affixes)
{
    struct gf_word_reader reader = {.rest = text, .budget = &s->work->budget, .keeps_ascii = true};
    struct gf_clause *all = NULL;
    uint32_t count = 0;

    if (!gf_syntax_has_unicode(text))
        return word_create(s, folded(s, text), text, affixes);
    for (; gf_next_word(&reader, s->room); count++) {
        struct gf_syntax_affixes own = {.star_before = affixes.star_before && count == 0,
                                        .star_after = affixes.star_after && reader.rest.size == 0,
                                        .distance = affixes.distance};
        struct gf_clause *one =
            reader.is_in_run
                ? run_create(s, &reader, affixes)
                : word_create(s, gf_work_copy(s->work, reader.term), reader.source, own);

        all = count == 0 ? one : gf_clause_join(s->tree, GF_CLAUSE_AND, all, one);
    }
    if (count == 0)
        return ignored_create(s);
    return count > 1 && !is_pattern(affixes) ? synonyms_add(s, all, text) : all;
}
