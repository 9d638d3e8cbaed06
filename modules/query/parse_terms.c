/* The syntax for TEXT and TAG fields: words, phrases, patterns and tags. */
#include <ctype.h>

#include "core/text.h"
#include "modules/query/syntax.h"

#define FUZZY_DISTANCE_MAX 3u

static struct gf_clause *as_wildcard(struct gf_clause *clause)
{
    if (clause) {
        clause->term.is_pattern = true;
        clause->term.pattern.match = GF_TERM_WILDCARD;
    }
    return clause;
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

/* Takes a word or a parameter. */
static struct gf_bytes word_take(struct gf_syntax *s)
{
    bool is_param = gf_syntax_take(s, "$");
    struct gf_bytes word = gf_syntax_word(s);

    if (word.size == 0)
        gf_syntax_fail(s);
    return is_param ? gf_syntax_param(s, word) : gf_syntax_unescape(s, word);
}

static struct gf_clause *fuzzy_parse(struct gf_syntax *s)
{
    struct gf_clause *clause;
    uint32_t distance = 0;

    while (distance < FUZZY_DISTANCE_MAX && gf_syntax_accept(s, '%'))
        distance++;
    gf_syntax_pass_blanks(s);
    clause = gf_syntax_words(s, word_take(s), (struct gf_syntax_affixes){.distance = distance});
    while (distance-- > 0)
        gf_syntax_expect(s, '%');
    return clause;
}

/* A pattern sees one term. With stars only at its ends, it can also find a run of several. */
static struct gf_clause *wildcard_create(struct gf_syntax *s, struct gf_bytes pattern)
{
    struct gf_bytes text = gf_text_head(pattern, GF_TERM_SIZE_MAX);
    struct gf_syntax_affixes stars = {.star_before = gf_text_take(&text, "*")};

    stars.star_after = text.size > 0 && text.data[text.size - 1] == '*';
    text.size -= stars.star_after;
    if ((stars.star_before || stars.star_after) && gf_syntax_has_unicode(text) &&
        !gf_text_has_any(text, GF_BYTES("*?\\")))
        return gf_syntax_words(s, text, stars);
    return as_wildcard(gf_syntax_term(s, pattern));
}

static struct gf_clause *quoted_parse(struct gf_syntax *s, struct gf_syntax_affixes stars)
{
    struct gf_bytes text;

    /* Two apostrophes inside of words make no phrase. RediSearch refuses them, too. */
    if (*s->at == '\'' && s->at > s->start && isalnum((uint8_t)s->at[-1]))
        return gf_syntax_fail(s);
    text = gf_syntax_quoted(s);
    stars.star_after = gf_syntax_take(s, "*");
    if (stars.star_before || stars.star_after)
        return gf_syntax_words(s, gf_syntax_unescape(s, text), stars);
    if (text.size > 0)
        return gf_syntax_phrase(s, text);
    empty_check(s, s->scope.field);
    /* Nodes of all releases must number the clauses alike, and a phrase begins with this one. */
    (void)gf_clause_create(s->tree, GF_CLAUSE_IGNORED);
    return gf_syntax_term(s, text);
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
        clause = gf_clause_join(s->tree, GF_CLAUSE_AND, clause,
                                gf_syntax_words(s, word, (struct gf_syntax_affixes){0}));
    }
    return clause;
}

struct gf_clause *gf_syntax_text(struct gf_syntax *s)
{
    struct gf_syntax_affixes stars = {0};
    struct gf_clause *clause;
    struct gf_bytes word;

    if (gf_syntax_sees(s, "%"))
        return fuzzy_parse(s);
    if (wildcard_take(s, &word))
        return wildcard_create(s, word);
    stars.star_before = gf_syntax_take(s, "*");
    if (sees_quote(s))
        return quoted_parse(s, stars);
    if (stars.star_before && !gf_syntax_sees_word(s) && !gf_syntax_sees(s, "$"))
        return s->scope.name.size ? gf_syntax_fail(s) : gf_clause_create(s->tree, GF_CLAUSE_ALL);

    word = word_take(s);
    stars.star_after = gf_syntax_take(s, "*");
    clause = gf_syntax_words(s, word, stars);
    if (stars.star_before || stars.star_after)
        return clause;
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
    struct gf_syntax_affixes stars = {0};
    struct gf_bytes tag;

    gf_syntax_pass_blanks(s);
    if (wildcard_take(s, &tag))
        return as_wildcard(tag_create(s, field, tag));
    stars.star_before = gf_syntax_take(s, "*");
    tag = tag_take(s);
    stars.star_after = gf_syntax_take(s, "*");
    if (field && field->separator && !stars.star_before && !stars.star_after &&
        gf_syntax_has_unicode(tag)) {
        struct gf_bytes trimmed = gf_tag_trim(tag, &s->work->budget); /* as in a document */

        tag = trimmed.size > 0 ? trimmed : tag;
    }
    return gf_syntax_affix(tag_create(s, field, tag), stars);
}

struct gf_clause *gf_syntax_tags(struct gf_syntax *s)
{
    const struct gf_field *field = gf_syntax_field_of(s, GF_FIELD_TAG);
    struct gf_clause *clause = tag_parse(s, field);

    while (gf_syntax_accept(s, '|'))
        clause = gf_clause_join(s->tree, GF_CLAUSE_OR, clause, tag_parse(s, field));
    return gf_syntax_expect(s, '}') ? clause : NULL;
}
