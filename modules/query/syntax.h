/* What the files of the query parser share.
 *
 * There is no stream of tokens, because a byte means different things among words, in a list of
 * tags and in brackets. After a mistake the text seems to be at its end, and clauses are NULL.
 */
#pragma once

#include "modules/query/clause.h"

/* What the innermost "@name:" says about the clauses behind it. */
struct gf_syntax_scope {
    struct gf_bytes name;         /* in the query's text; empty outside of any field */
    const struct gf_field *field; /* NULL if it is unknown, which dialect 1 allows */
    struct gf_text_fields texts;
};

struct gf_syntax {
    struct gf_query_tree *tree;
    struct gf_work *work;
    const char *start, *at, *end;
    struct gf_bytes last_word; /* for errors */
    struct gf_syntax_scope scope;
    struct gf_stemmer stemmer;
    uint32_t depth;
    bool is_dialect_1;
    char *room; /* GF_TAG_ROOM_SIZE bytes */
};

/* ---- bytes (syntax.c) ---------------------------------------------------------------------- */

/* gf_syntax_fail - a syntax error at the next byte. Returns NULL. */
struct gf_clause *gf_syntax_fail(struct gf_syntax *s);

/* gf_syntax_peek - passes blanks and punctuation without a meaning. Returns the next byte, or 0. */
char gf_syntax_peek(struct gf_syntax *s);
void gf_syntax_pass_blanks(struct gf_syntax *s);

/* gf_syntax_sees, gf_syntax_take - whether the very next bytes are `text`. Taking passes it. */
bool gf_syntax_sees(const struct gf_syntax *s, const char *text);
bool gf_syntax_take(struct gf_syntax *s, const char *text);

/* gf_syntax_accept - takes a symbol after gf_syntax_peek. gf_syntax_expect fails without it. */
bool gf_syntax_accept(struct gf_syntax *s, char symbol);
bool gf_syntax_expect(struct gf_syntax *s, char symbol);

/* gf_syntax_arrow - takes "=>" and the bracket, if both follow. */
bool gf_syntax_arrow(struct gf_syntax *s, char bracket);

/* These take text with its backslashes. It is empty if there is none. */
struct gf_bytes gf_syntax_word(struct gf_syntax *s); /* or a number, such as -1.5 */
struct gf_bytes gf_syntax_until(struct gf_syntax *s, const char *stops);
bool gf_syntax_sees_word(const struct gf_syntax *s);

/* gf_syntax_quoted - takes the quote that is next, the text, and the closing quote. */
struct gf_bytes gf_syntax_quoted(struct gf_syntax *s);

struct gf_bytes gf_syntax_unescape(struct gf_syntax *s, struct gf_bytes text);

/* gf_syntax_param - the value of a parameter, which must exist. */
struct gf_bytes gf_syntax_param(struct gf_syntax *s, struct gf_bytes name);

/* gf_syntax_field - takes the name of a field, and makes it that of the scope. */
void gf_syntax_field(struct gf_syntax *s);

/* gf_syntax_field_of - the scope's field, if it has the type. Otherwise NULL, which is a mistake
 * except in dialect 1. */
const struct gf_field *gf_syntax_field_of(struct gf_syntax *s, enum gf_field_type type);

/* ---- from text to terms (parse_words.c) ---------------------------------------------------- */

/* What stands around a word or a tag. Zeroed: nothing. */
struct gf_syntax_affixes {
    bool star_before, star_after;
    uint32_t distance; /* the number of % on each side */
};

/* gf_syntax_affix - makes a TERM the pattern that the affixes ask for, if any. Returns it. */
struct gf_clause *gf_syntax_affix(struct gf_clause *clause, struct gf_syntax_affixes affixes);

/* gf_syntax_term - all of the text, folded, as one TERM. */
struct gf_clause *gf_syntax_term(struct gf_syntax *s, struct gf_bytes text);

/* gf_syntax_words - all words of a text that has lost its backslashes. ASCII does not split it. */
struct gf_clause *gf_syntax_words(struct gf_syntax *s, struct gf_bytes text,
                                  struct gf_syntax_affixes affixes);

/* gf_syntax_phrase - the words that a document with this text would have, in a row. */
struct gf_clause *gf_syntax_phrase(struct gf_syntax *s, struct gf_bytes text);

/* gf_syntax_has_unicode - whether the text has characters beyond ASCII. */
bool gf_syntax_has_unicode(struct gf_bytes text);

/* ---- words and tags (parse_terms.c) -------------------------------------------------------- */

struct gf_clause *gf_syntax_text(struct gf_syntax *s); /* a word, pattern or phrase; or "*" */
struct gf_clause *gf_syntax_tags(struct gf_syntax *s); /* after "{" */

/* ---- numbers, positions, vectors and attributes (parse_values.c) --------------------------- */

struct gf_clause *gf_syntax_brackets(struct gf_syntax *s);                /* after "[" */
struct gf_clause *gf_syntax_comparison(struct gf_syntax *s);              /* after "@name" */
struct gf_clause *gf_syntax_nearest(struct gf_syntax *s);                 /* after "=>[" */
void gf_syntax_attributes(struct gf_syntax *s, struct gf_clause *clause); /* any "=>{...}" */
