/* The clauses for TEXT and TAG fields: words with their stems, phrases, patterns and tags. */
#include <ctype.h>

#include "core/text.h"
#include "modules/query/syntax.h"

#define FUZZY_DISTANCE_MAX 3u

static struct gf_bytes folded(struct gf_syntax *s, struct gf_bytes text)
{
    return gf_work_copy(s->work, gf_term_fold(text, s->room));
}

static struct gf_clause *as_pattern(struct gf_clause *clause, enum gf_term_match match)
{
    if (clause) {
        clause->term.is_pattern = true;
        clause->term.pattern.match = match;
    }
    return clause;
}

static struct gf_clause *with_stars(struct gf_clause *clause, bool before, bool after)
{
    if (before)
        return as_pattern(clause, after ? GF_TERM_INFIX : GF_TERM_SUFFIX);
    return after ? as_pattern(clause, GF_TERM_PREFIX) : clause;
}

static bool sees_quote(const struct gf_syntax *s)
{
    return gf_syntax_sees(s, "\"") || (!s->is_dialect_1 && gf_syntax_sees(s, "'"));
}

/* Takes w'...', if that follows. The pattern keeps its backslashes. */
static bool wildcard_take(struct gf_syntax *s, struct gf_bytes *ret_pattern)
{
    if (s->is_dialect_1 || !gf_syntax_sees(s, "w'"))
        return false;
    s->at++;
    *ret_pattern = gf_syntax_quoted(s);
    if (gf_text_take(ret_pattern, "$"))
        *ret_pattern = gf_syntax_param(s, *ret_pattern);
    return true;
}

static void empty_check(struct gf_syntax *s, const struct gf_field *field)
{
    if (field && !(field->flags & GF_FIELD_INDEXEMPTY))
        gf_work_fail(s->work, "Use `INDEXEMPTY` in field creation in order to index and query for "
                              "empty strings");
}

/* ---- words --------------------------------------------------------------------------------- */

static struct gf_clause *term_create(struct gf_syntax *s, struct gf_bytes term)
{
    struct gf_clause *clause = gf_clause_create(s->tree, GF_CLAUSE_TERM);

    if (!clause)
        return NULL;
    if (s->scope.field)
        (void)gf_syntax_field_of(s, GF_FIELD_TEXT); /* only checks */
    clause->term.pattern.text = term;
    clause->term.texts = s->scope.texts;
    s->tree->is_ranked = true;
    return clause;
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

/* A folded word; with `stems` also the words that have its stem, and the stem itself. */
static struct gf_clause *word_create(struct gf_syntax *s, struct gf_bytes word, bool stems)
{
    const struct gf_query_options *options = &s->tree->options;
    struct gf_text_fields texts;
    struct gf_clause *clause;
    struct gf_bytes stem;

    if (!options->keeps_stop_words && gf_schema_is_stop_word(options->schema, word))
        return gf_clause_create(s->tree, GF_CLAUSE_IGNORED);
    clause = term_create(s, word);
    if (!stems || options->is_verbatim || !stemmed_fields(s, &texts))
        return clause;

    stem = gf_stem(&s->stemmer, options->language, word, &s->work->budget, s->room);
    stem = gf_work_copy(s->work, stem);
    if (stem.size <= 1)
        return clause;
    clause = stem_add(s, clause, stem, texts);
    stem = gf_text_skip(stem, 1);
    return gf_bytes_equal(stem, word) ? clause : stem_add(s, clause, stem, texts);
}

static struct gf_clause *phrase_create(struct gf_syntax *s, struct gf_bytes text)
{
    struct gf_clause *clause = gf_clause_create(s->tree, GF_CLAUSE_IGNORED);

    if (text.size == 0) {
        empty_check(s, s->scope.field);
        return term_create(s, text);
    }
    for (struct gf_bytes word; gf_next_word(&text, &s->work->budget, s->room, &word);)
        clause = gf_clause_join(s->tree, GF_CLAUSE_AND, clause,
                                word_create(s, gf_work_copy(s->work, word), false));
    if (clause && clause->kind == GF_CLAUSE_AND) {
        clause->all_of.proximity = (struct gf_proximity){.slop = 0, .in_order = true};
        clause->all_of.is_closed = true;
    }
    return clause;
}

/* Takes a word or a parameter, and folds it. */
static struct gf_bytes word_take(struct gf_syntax *s)
{
    bool is_param = gf_syntax_take(s, "$");
    struct gf_bytes word = gf_syntax_word(s);

    if (word.size == 0)
        gf_syntax_fail(s);
    return folded(s, is_param ? gf_syntax_param(s, word) : gf_syntax_unescape(s, word));
}

static struct gf_clause *fuzzy_parse(struct gf_syntax *s)
{
    struct gf_clause *clause;
    uint32_t distance = 0;

    while (distance < FUZZY_DISTANCE_MAX && gf_syntax_accept(s, '%'))
        distance++;
    gf_syntax_pass_blanks(s);
    clause = as_pattern(term_create(s, word_take(s)), GF_TERM_FUZZY);
    if (clause)
        clause->term.pattern.distance = distance;
    while (distance-- > 0)
        gf_syntax_expect(s, '%');
    return clause;
}

static struct gf_clause *quoted_parse(struct gf_syntax *s, bool star_before)
{
    struct gf_bytes text;
    bool star_after;

    /* Two apostrophes inside of words make no phrase. RediSearch refuses them, too. */
    if (*s->at == '\'' && s->at > s->start && isalnum((uint8_t)s->at[-1]))
        return gf_syntax_fail(s);
    text = gf_syntax_quoted(s);
    star_after = gf_syntax_take(s, "*");
    if (!star_before && !star_after)
        return phrase_create(s, text);
    return with_stars(term_create(s, folded(s, gf_syntax_unescape(s, text))), star_before,
                      star_after);
}

/* Dialect 1 binds the plain words after a word to it. */
static struct gf_clause *words_parse(struct gf_syntax *s, struct gf_clause *clause)
{
    while (gf_syntax_peek(s) && gf_syntax_sees_word(s)) {
        const char *start = s->at;
        struct gf_bytes word = word_take(s);

        if (gf_syntax_sees(s, "*")) {
            s->at = start;
            break;
        }
        clause = gf_clause_join(s->tree, GF_CLAUSE_AND, clause, word_create(s, word, true));
    }
    return clause;
}

struct gf_clause *gf_syntax_text(struct gf_syntax *s)
{
    bool star_before, star_after;
    struct gf_clause *clause;
    struct gf_bytes word;

    if (gf_syntax_sees(s, "%"))
        return fuzzy_parse(s);
    if (wildcard_take(s, &word))
        return as_pattern(term_create(s, folded(s, word)), GF_TERM_WILDCARD);
    star_before = gf_syntax_take(s, "*");
    if (sees_quote(s))
        return quoted_parse(s, star_before);
    if (star_before && !gf_syntax_sees_word(s) && !gf_syntax_sees(s, "$"))
        return s->scope.name.size ? gf_syntax_fail(s) : gf_clause_create(s->tree, GF_CLAUSE_ALL);

    word = word_take(s);
    star_after = gf_syntax_take(s, "*");
    if (star_before || star_after)
        return with_stars(term_create(s, word), star_before, star_after);
    clause = word_create(s, word, true);
    return s->is_dialect_1 ? words_parse(s, clause) : clause;
}

/* ---- tags ---------------------------------------------------------------------------------- */

static struct gf_clause *tag_create(struct gf_syntax *s, const struct gf_field *field,
                                    struct gf_bytes tag)
{
    struct gf_clause *clause = gf_clause_on(s->tree, GF_CLAUSE_TERM, field);

    if (tag.size == 0)
        empty_check(s, field);
    if (clause && field)
        clause->term.pattern.text =
            gf_work_copy(s->work, gf_tag_term(tag, field->flags & GF_FIELD_CASESENSITIVE,
                                              &s->work->budget, s->room));
    return clause;
}

/* Without the blanks at its end that have no backslash. */
static struct gf_bytes tag_trim(struct gf_bytes tag)
{
    size_t size = 0;

    for (size_t i = 0; i < tag.size; i++) {
        bool is_escaped = tag.data[i] == '\\' && i + 1 < tag.size;

        i += is_escaped;
        if (is_escaped || !isspace((uint8_t)tag.data[i]))
            size = i + 1;
    }
    return gf_text_head(tag, size);
}

static struct gf_bytes tag_take(struct gf_syntax *s)
{
    struct gf_bytes tag;

    if (sees_quote(s))
        return gf_syntax_unescape(s, gf_syntax_quoted(s));
    if (!s->is_dialect_1 && gf_syntax_take(s, "$"))
        return gf_syntax_param(s, gf_syntax_word(s));
    tag = tag_trim(gf_syntax_until(s, "{}|*"));
    if (tag.size == 0)
        gf_syntax_fail(s);
    return gf_syntax_unescape(s, tag);
}

static struct gf_clause *tag_parse(struct gf_syntax *s, const struct gf_field *field)
{
    struct gf_clause *clause;
    struct gf_bytes pattern;
    bool star_before;

    gf_syntax_pass_blanks(s);
    if (wildcard_take(s, &pattern))
        return as_pattern(tag_create(s, field, pattern), GF_TERM_WILDCARD);
    star_before = gf_syntax_take(s, "*");
    clause = tag_create(s, field, tag_take(s));
    return with_stars(clause, star_before, gf_syntax_take(s, "*"));
}

struct gf_clause *gf_syntax_tags(struct gf_syntax *s)
{
    const struct gf_field *field = gf_syntax_field_of(s, GF_FIELD_TAG);
    struct gf_clause *clause = tag_parse(s, field);

    while (gf_syntax_accept(s, '|'))
        clause = gf_clause_join(s->tree, GF_CLAUSE_OR, clause, tag_parse(s, field));
    return gf_syntax_expect(s, '}') ? clause : NULL;
}
