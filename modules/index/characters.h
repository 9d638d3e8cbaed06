/* What Unicode says of a character: its part in words, and the one form of its many spellings. */
#pragma once

#include "core/bytes.h"

#define GF_CHARACTER_SIZE_MAX 4u
#define GF_CLUSTER_SIZE_MAX 256u
#define GF_ZERO_WIDTH_SPACE 0x200b

enum gf_character_kind {
    GF_CHARACTER_LETTER,    /* also a digit, and a byte that is not UTF-8 */
    GF_CHARACTER_UNSPACED,  /* a letter of a script without spaces between its words */
    GF_CHARACTER_SYMBOL,    /* a word by itself, such as an emoji */
    GF_CHARACTER_MARK,      /* it belongs to the character before it, such as an accent */
    GF_CHARACTER_INVISIBLE, /* a word goes on without it, such as a soft hyphen */
    GF_CHARACTER_BLANK,
    GF_CHARACTER_PUNCTUATION,
};

/* Which spellings count as the same. A tag may name a tenant, so it must not equal a look-alike. */
enum gf_fold {
    GF_FOLD_ACCENTS, /* composed and decomposed ones: NFC */
    GF_FOLD_TAG,     /* also upper and lower case */
    GF_FOLD_WORD,    /* also what only looks the same, NFKC, and full case folding */
};

/* gf_next_character - takes a code point off `rest`, which is not empty. A byte that is not UTF-8
 * is returned as its negative value. */
int32_t gf_next_character(struct gf_bytes *rest);

/* gf_characters_head - at most `size` bytes of `text`, without half a character at their end. */
struct gf_bytes gf_characters_head(struct gf_bytes text, size_t size);

enum gf_character_kind gf_character_kind(int32_t code);

/* gf_character_lower - takes a character off `rest`, and writes it in lower case. Returns the size
 * written. */
size_t gf_character_lower(struct gf_bytes *rest, char to[GF_CHARACTER_SIZE_MAX]);

/* gf_cluster_fold - the same for a character with its marks, which is folded. It may vanish. */
size_t gf_cluster_fold(struct gf_bytes *rest, enum gf_fold fold, char to[GF_CLUSTER_SIZE_MAX]);
