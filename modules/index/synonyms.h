/* The groups of synonyms of one index. Only queries use them, so the index knows nothing of them.
 *
 * They are a list of words. Each group is its name, its terms, and an empty word:
 *
 *     young boy child "" plants tree wood ""
 *
 * A list never changes, and belongs to one core. NULL is the list without groups.
 */
#pragma once

#include "core/bytes.h"

#define GF_SYNONYMS_WORDS_MAX 16384u
#define GF_SYNONYMS_GROUP_MAX 256u /* terms */
#define GF_SYNONYM_SIZE_MAX 128u
#define GF_SYNONYM_ROOM_SIZE (GF_SYNONYM_SIZE_MAX + 1)

struct gf_budget;
struct gf_pace;
struct gf_reply;

/* One word of the list, if it is a term. Place 0 has a name, so it stands for "none". */
struct gf_synonym {
    uint16_t group; /* the place of its group's name */
    uint16_t next;  /* the next place with the same term */
};

/* One block. */
struct gf_synonyms {
    struct gf_synonym *terms; /* by place */
    uint16_t *slots;          /* a hash table: the first place of each term */
    uint32_t terms_count;     /* different ones */
    uint32_t holders_count;
    uint32_t words_count;
    struct gf_bytes words[];
};

/* gf_synonym_term - the form in which a text is listed and looked up: its folded words, with only
 * ASCII between them. Empty if it has no word, or is too long. */
struct gf_bytes gf_synonym_term(struct gf_bytes text, struct gf_budget *budget,
                                char room[GF_SYNONYM_ROOM_SIZE]);

/* gf_synonyms_create - copies the words. NULL: they are no such list. It dies without memory. */
struct gf_synonyms *gf_synonyms_create(const struct gf_bytes *words, uint32_t count);
struct gf_synonyms *gf_synonyms_acquire(struct gf_synonyms *synonyms);
void gf_synonyms_release(struct gf_synonyms *synonyms);

/* gf_synonyms_replace - makes `*held` the list of these words, unless it is that already. */
void gf_synonyms_replace(struct gf_synonyms **held, const struct gf_bytes *words, uint32_t count);

/* gf_synonyms_update - a new list, from the words after FT.SYNUPDATE and the index: at least one.
 * Returns NULL, or the whole error reply. */
const char *gf_synonyms_update(const struct gf_synonyms *old, const struct gf_bytes *words,
                               uint32_t count, struct gf_synonyms **ret_synonyms);

/* gf_synonyms_find - the first place of a term; or 0. */
uint32_t gf_synonyms_find(const struct gf_synonyms *synonyms, struct gf_bytes term);

/* gf_synonyms_dump - the reply of FT.SYNDUMP: each term, with the names of its groups. */
void gf_synonyms_dump(const struct gf_synonyms *synonyms, struct gf_reply *reply,
                      struct gf_pace *pace);
