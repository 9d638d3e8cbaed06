/* From text to terms: words, tags, case folding and stems. Documents and queries share this. */
#pragma once

#include "modules/budget.h"
#include "modules/index/characters.h"

#define GF_TERM_SIZE_MAX 4096u /* longer words and tags are cut */
#define GF_TAG_DIGEST_SIZE 64u
#define GF_TAG_ROOM_SIZE (GF_TERM_SIZE_MAX + GF_TAG_DIGEST_SIZE + 1)

/* A word whose stem differs from it is also indexed as this byte and the stem. No word has it. */
#define GF_STEM_MARK '\x01'

/* gf_fold_some - takes as much off `rest` as fits into `room` in lower case. */
struct gf_bytes gf_fold_some(struct gf_bytes *rest, char room[GF_TERM_SIZE_MAX]);

/* gf_term_fold - `text` folded as one word, and cut. Bytes that are not UTF-8 stay as they are. */
struct gf_bytes gf_term_fold(struct gf_bytes text, char room[GF_TERM_SIZE_MAX]);

/* The words of a text. Blanks and punctuation other than _ end a word; a backslash makes those of
 * ASCII letters. In a script without spaces each character is a word, and neighbours make a run. */
struct gf_word_reader {
    struct gf_bytes rest;
    struct gf_budget *budget;
    bool keeps_ascii; /* all of ASCII is letters: the text has lost its backslashes already */

    /* Of the last word: */
    bool is_in_run;
    struct gf_bytes source; /* as it is in the text */
    struct gf_bytes term;   /* folded, in the room */
    struct gf_bytes pair;   /* the term and the next one of its run, in the room; or empty */
};

/* gf_next_word - returns false at the end of the text or of the budget. */
bool gf_next_word(struct gf_word_reader *reader, char room[GF_TERM_SIZE_MAX]);

/* gf_tag_trim - without the blanks around it. */
struct gf_bytes gf_tag_trim(struct gf_bytes tag, struct gf_budget *budget);

/* gf_next_tag - takes a tag off `rest`: trimmed, but not folded. It may be empty.
 * `rest->data` is NULL after the last one. */
struct gf_bytes gf_next_tag(struct gf_bytes *rest, char separator, struct gf_budget *budget);

/* gf_tag_term - the term of a tag. A tag that is cut gets its SHA-256 appended, in hex, so that it
 * equals no other. Only such a term is longer than GF_TERM_SIZE_MAX. */
struct gf_bytes gf_tag_term(struct gf_bytes tag, bool keeps_case, struct gf_budget *budget,
                            char room[GF_TAG_ROOM_SIZE]);

/* Languages have numbers. */
#define GF_LANGUAGE_ENGLISH 0

bool gf_language_find(struct gf_bytes name, uint8_t *ret_language);
const char *gf_language_name(uint8_t language);

/* Zeroed at first. It keeps the stemmer of the last language. */
struct gf_stemmer {
    struct sb_stemmer *snowball; /* owned */
    uint8_t language;
};

#define GF_STEM_SIZE_MAX 128u

/* gf_stem - GF_STEM_MARK and the stem of a folded word. Empty if the word is too long to have one,
 * or memory is short, which ends the budget.
 *
 * A query for a word looks for three terms: the word, and its stem with and without the mark. */
struct gf_bytes gf_stem(struct gf_stemmer *stemmer, uint8_t language, struct gf_bytes word,
                        struct gf_budget *budget, char room[GF_STEM_SIZE_MAX]);
void gf_stemmer_deinit(struct gf_stemmer *stemmer);
