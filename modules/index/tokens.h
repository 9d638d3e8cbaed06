/* From text to terms: words, tags, case folding and stems. Documents and queries share this. */
#pragma once

#include "modules/budget.h"

#define GF_TERM_SIZE_MAX 4096u /* longer words and tags are cut */
#define GF_TAG_DIGEST_SIZE 64u
#define GF_TAG_ROOM_SIZE (GF_TERM_SIZE_MAX + GF_TAG_DIGEST_SIZE + 1)

/* A word whose stem differs from it is also indexed as this byte and the stem. No word has it. */
#define GF_STEM_MARK '\x01'

/* gf_next_character - takes a code point off `rest`, which is not empty. A byte that is not UTF-8
 * is returned as its negative value. */
int32_t gf_next_character(struct gf_bytes *rest);

/* gf_characters_head - at most `size` bytes of `text`, without half a character at their end. */
struct gf_bytes gf_characters_head(struct gf_bytes text, size_t size);

/* gf_fold_some - takes as much off `rest` as fits into `room` in lower case. */
struct gf_bytes gf_fold_some(struct gf_bytes *rest, char room[GF_TERM_SIZE_MAX]);

/* gf_term_fold - `text` in lower case, and cut. Bytes that are not UTF-8 stay as they are. */
struct gf_bytes gf_term_fold(struct gf_bytes text, char room[GF_TERM_SIZE_MAX]);

/* gf_is_word_separator - a blank, a line end, or ASCII punctuation other than _ and \. */
bool gf_is_word_separator(char byte);

/* gf_next_word - takes a word off `rest`, and folds it. A backslash makes a separator a letter.
 * Returns false at the end of the text or of the budget. */
bool gf_next_word(struct gf_bytes *rest, struct gf_budget *budget, char room[GF_TERM_SIZE_MAX],
                  struct gf_bytes *ret_word);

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
