/* The dictionary of one field: its words or tags in order, each with the documents that have it.
 *
 * A term exists as long as it has a document. A short term with up to three documents needs no
 * block of its own. For `held`, see held.h.
 */
#pragma once

#include "modules/index/docset.h"
#include "modules/index/roster.h"
#include "modules/index/tree.h"

#define GF_TERM_NEAR_MAX 10u
#define GF_TERM_SIZE_BITS 13

#define GF_STEM_UNKNOWN UINT32_MAX
#define GF_STEM_NONE (UINT32_MAX - 1)

struct gf_terms_entry {
    struct gf_docset docs;
    uint32_t stem; /* the id of the word's stem, which is in all documents of the word */
    uint16_t size : GF_TERM_SIZE_BITS;
    uint16_t frequency_class : 3; /* see gf_terms_frequency_max */
    char text[GF_TERM_NEAR_MAX];  /* or an owned pointer to a longer one */
};

struct gf_terms {
    struct gf_roster entries; /* by id */
    struct gf_tree order;     /* the first eight bytes, and the id */
    uint64_t pairs_count;     /* of a term and a document */
};

void gf_terms_init(struct gf_terms *terms);
void gf_terms_deinit(struct gf_terms *terms, size_t *held, struct gf_pace *pace);

static inline struct gf_terms_entry *gf_terms_at(const struct gf_terms *terms, uint32_t id)
{
    return gf_roster_at(&terms->entries, id);
}

struct gf_bytes gf_terms_text(const struct gf_terms *terms, uint32_t id);

/* gf_terms_seek - the first term that is not before `text`. */
struct gf_tree_cursor gf_terms_seek(const struct gf_terms *terms, struct gf_bytes text);
bool gf_terms_find(const struct gf_terms *terms, struct gf_bytes text, uint32_t *ret_id);

/* These give a term a document, which it may have already. They return false without memory. */
bool gf_terms_add(struct gf_terms *terms, struct gf_bytes text, uint32_t doc, size_t *held,
                  uint32_t *ret_id);
bool gf_terms_add_id(struct gf_terms *terms, uint32_t id, uint32_t doc, size_t *held);

/* gf_terms_frequency_max - at least 1, and at least every frequency that was ever noted. */
uint32_t gf_terms_frequency_max(const struct gf_terms *terms, uint32_t id);
void gf_terms_note_frequency(struct gf_terms *terms, uint32_t id, uint32_t frequency);

/* gf_terms_remove - takes a document from a term. Either may be gone already. */
void gf_terms_remove(struct gf_terms *terms, uint32_t id, uint32_t doc, size_t *held);

void gf_terms_check(const struct gf_terms *terms);
