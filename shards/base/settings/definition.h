/* The text of a setting that lists definitions, which logs and backups store. A line ends with a
 * semicolon. destinations.h has the lines of `hint-destinations`. `search-indexes` has one for each
 * index and alias, behind that of the index that it names:
 *
 *     index books PREFIX 1 book: SCHEMA title TEXT;     the words of FT.CREATE
 *     alias catalog books;
 *     synonyms books sea ocean main ;                   all groups (modules/index/synonyms.h)
 *
 * Each word follows one space. A byte that is no visible ASCII, or is % or ;, is written as %XX.
 */
#pragma once

#include "core/buf.h"

#define GF_DEFINITION_INDEX "index"
#define GF_DEFINITION_ALIAS "alias"
#define GF_DEFINITION_SYNONYMS "synonyms"

/* Zeroed at first. It can be used for one line after the other. */
struct gf_definition {
    struct gf_bytes line; /* without its end */
    struct gf_bytes kind;
    struct gf_bytes *words; /* decoded, at least two; the first is the name; owned */
    uint32_t words_count;
    bool wants_names_only; /* set by the caller: only the first two words are decoded */
};

/* gf_definition_next - takes a line off `rest`. At the end it frees the words and returns false. */
bool gf_definition_next(struct gf_bytes *rest, struct gf_definition *definition);

/* gf_definition_write - appends a line. */
void gf_definition_write(struct gf_buf *text, const char *kind, const struct gf_bytes *words,
                         uint32_t count);

/* gf_definition_write_word - appends a space and a word. */
void gf_definition_write_word(struct gf_buf *text, struct gf_bytes word);

/* gf_definition_read_word - decodes at most `text.size` bytes. `to` may overlap from below. */
struct gf_bytes gf_definition_read_word(struct gf_bytes text, char *to);
