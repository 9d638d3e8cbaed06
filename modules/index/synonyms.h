/* The groups of synonyms of one index. Only queries use them, so the index knows nothing of them.
 *
 * They are a list of words. Each group is its name, its terms, and an empty word:
 *
 *     young boy child "" plants tree wood ""
 *
 * A list is filled once, and belongs to one core. NULL is the list without groups.
 */
#pragma once

#include "core/bytes.h"

#define GF_SYNONYMS_WORDS_MAX 16384u
#define GF_SYNONYMS_GROUP_MAX 256u /* terms */
#define GF_SYNONYM_SIZE_MAX 128u
#define GF_SYNONYM_ROOM_SIZE (GF_SYNONYM_SIZE_MAX + 1)
#define GF_SYNONYMS_GROUP_FULL "ERR a group has at most 256 synonyms"

struct gf_budget;
struct gf_pace;
struct gf_reply;

/* One word of the list, if it is a term. Place 0 has a name, so it stands for "none". */
struct gf_synonym {
    uint16_t group; /* the place of its group's name */
    uint16_t next;  /* the next place with the same term */
    uint16_t last;  /* the last such place; only the first one knows it */
    uint16_t hash;  /* some bits of it */
};

/* One block. */
struct gf_synonyms {
    struct gf_synonym *terms; /* by place */
    uint16_t *slots;          /* a hash table: the first place of each term */
    uint32_t terms_count;     /* different ones */
    uint32_t holders_count;
    uint32_t words_count, words_max;
    char *room; /* for the texts of further words */
    size_t room_size;

    /* For one who fills the list from a text: */
    uint64_t source_hash;
    struct gf_bytes unread;

    struct gf_bytes words[];
};

/* gf_synonym_term - the form in which a text is listed and looked up: its folded words, with only
 * ASCII between them. Empty if it has no word, or is too long. */
struct gf_bytes gf_synonym_term(struct gf_bytes text, struct gf_budget *budget,
                                char room[GF_SYNONYM_ROOM_SIZE]);

/* gf_synonyms_create - an empty list, for so many words and bytes. It dies without memory. */
struct gf_synonyms *gf_synonyms_create(uint32_t words_max, size_t room_size);
struct gf_synonyms *gf_synonyms_acquire(struct gf_synonyms *synonyms);
void gf_synonyms_release(struct gf_synonyms *synonyms);

/* gf_synonyms_add - copies the next word, which may be in the list's room already. */
void gf_synonyms_add(struct gf_synonyms *synonyms, struct gf_bytes word);

/* The words after FT.SYNUPDATE and the index become a list of one group, without repeated terms. */
struct gf_synonyms_update {
    const struct gf_bytes *words; /* not yet read; at first at least one */
    uint32_t count;
    struct gf_synonyms *group; /* out; the caller releases it, also after an error */
    const char *error;         /* out: the whole reply; or NULL */
};

/* gf_synonyms_update_step - reads some words. Returns whether it must be called again. */
bool gf_synonyms_update_step(struct gf_synonyms_update *update);

/* gf_synonyms_find - the first place of a term, or of one that is the same when blurred; or 0. */
uint32_t gf_synonyms_find(const struct gf_synonyms *synonyms, struct gf_bytes term);

/* gf_synonyms_dump - the reply of FT.SYNDUMP: each term, with the names of its groups. */
void gf_synonyms_dump(const struct gf_synonyms *synonyms, struct gf_reply *reply,
                      struct gf_pace *pace);
