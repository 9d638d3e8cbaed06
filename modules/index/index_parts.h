/* The inside of an index.
 *
 * Dictionaries and trees lead from a value to its documents. A document's record leads back: it
 * says what to remove when the document changes, and it has the positions and the sort values.
 *
 *   SECTION OF A RECORD     CONTENTS (empty if there is no value)
 *   the first               the key
 *   TEXT, TAG               entry_size, position_bits, and the entries of struct gf_occurrences
 *   one more if SORTABLE    one byte, and the sort text
 *   NUMERIC, GEO            doubles
 *   VECTOR                  nothing
 */
#pragma once

#include "modules/index/audience.h"
#include "modules/index/lookup.h"
#include "modules/index/sections.h"
#include "modules/index/statistics.h"
#include "modules/index/terms.h"
#include "modules/shapes/rows.h"

struct gf_index_record {
    uint64_t digest;    /* of the language and all strings; 0: the key is the only section */
    uint64_t expire_ms; /* as in the tree of expiries; or 0 */
    uint32_t frequency_max;
    float score;
    uint16_t fields_count; /* that have sections; later ones came with gf_index_extend */
    char sections[];
};

struct gf_index_doc {
    struct gf_index_record *record; /* owned */
    uint32_t length;
    uint32_t partition;
};

/* What the index has of one field. */
struct gf_index_column {
    const struct gf_field *field;
    uint32_t section;             /* the place of its first one in a record */
    struct gf_docset multivalued; /* the documents with several numbers */
    struct gf_docset having;
    struct gf_terms terms;
    struct gf_tree numbers;
    struct gf_vectors *vectors; /* owned; or NULL */
};

/* A failed or rejected document is only kept if an expiry may admit it.
 * Its record has just the key. */
struct gf_index_members {
    struct gf_docset docs;
    struct gf_docset failed;
    bool is_hidden;
};

struct gf_index {
    const struct gf_schema *schema; /* held */
    uint64_t seed;
    struct gf_roster docs;    /* struct gf_index_doc */
    struct gf_docset all;     /* without the failed, hidden and retired ones */
    struct gf_docset retired; /* in the columns and in `keys`, but of no partition */
    struct gf_tree keys;      /* by gf_key_rank, and then by their bytes */
    struct gf_tree expiries;
    struct gf_index_members *partitions; /* owned */
    uint32_t partitions_count;
    uint32_t stored_count;               /* documents in the columns */
    uint64_t total_length;               /* of `all` */
    size_t docs_size;                    /* bytes held by all of the above */
    size_t columns_size;                 /* the same of the columns, without vectors */
    struct gf_index_statistics failures; /* the other figures are 0 */
    struct gf_audiences audiences;

    /* Used during a change, and kept for the next one. */
    struct gf_buf draft;        /* the new record */
    struct gf_rows occurrences; /* of one field: a term id << 32 | a position */
    struct gf_stemmer stemmer;

    struct gf_index_column *columns; /* one for each field; owned */
};

/* A document on its way in or out. */
struct gf_index_change {
    struct gf_index *index;
    struct gf_budget *budget; /* only a lack of memory ends it */
    size_t columns_size;      /* of the index, as far as the budget has paid for it */
    uint32_t doc;
    uint8_t language;
    bool keeps_terms;  /* its strings are the same as before */
    uint32_t position; /* of the last word */
    double length;
    double frequency_max;
};

static inline struct gf_index_doc *gf_index_doc_at(const struct gf_index *index, uint32_t doc)
{
    return gf_roster_at(&index->docs, doc);
}

static inline bool gf_field_has_terms(const struct gf_field *field)
{
    return field->type == GF_FIELD_TEXT || field->type == GF_FIELD_TAG;
}

static inline bool gf_field_has_sort_text(const struct gf_field *field)
{
    return gf_field_has_terms(field) && (field->flags & GF_FIELD_SORTABLE);
}

static inline struct gf_bytes gf_index_section(const struct gf_index *index, uint32_t doc,
                                               uint32_t place)
{
    const char *at = gf_index_doc_at(index, doc)->record->sections;

    while (place-- > 0)
        gf_section_next(&at);
    return gf_section_next(&at);
}

/* gf_index_field_section - the first section of a field, or with `offset` 1 its sort text. */
static inline struct gf_bytes gf_index_field_section(const struct gf_index *index,
                                                     const struct gf_field *field, uint32_t doc,
                                                     uint32_t offset)
{
    if (field->number >= gf_index_doc_at(index, doc)->record->fields_count)
        return GF_BYTES("");
    return gf_index_section(index, doc, index->columns[field->number].section + offset);
}

/* gf_index_change_require - ends the budget if an allocation has failed. Returns whether it is
 * open. */
static inline bool gf_index_change_require(struct gf_index_change *change, bool has_memory)
{
    return has_memory ? gf_budget_is_open(change->budget)
                      : gf_budget_close(change->budget, GF_BUDGET_NO_MEMORY);
}

/* gf_index_change_pay - takes the growth of the columns from the budget.
 * Returns whether it is open. */
static inline bool gf_index_change_pay(struct gf_index_change *change)
{
    size_t before = change->columns_size, now = change->index->columns_size;

    change->columns_size = now;
    return gf_budget_take(change->budget, now > before ? now - before : 0);
}

/* gf_columns_write - gives the document the extract's values, and a new record.
 * Returns false without memory: it keeps the old record then, and must be removed. */
bool gf_columns_write(struct gf_index_change *change, const struct gf_extract *extract);
void gf_columns_erase(struct gf_index_change *change);

/* gf_text_column_add - adds the terms of some strings, and appends the field's first section to the
 * draft. Without memory it does neither. */
void gf_text_column_add(struct gf_index_change *change, struct gf_index_column *column,
                        struct gf_bytes strings);
void gf_text_column_add_sort_text(struct gf_index_change *change, const struct gf_field *field,
                                  struct gf_bytes strings);
/* gf_text_column_remove - removes the terms of a section, except for those of another. */
void gf_text_column_remove(struct gf_index_change *change, struct gf_index_column *column,
                           struct gf_bytes section, struct gf_bytes kept);

/* gf_occurrences_write - appends sorted rows of gf_index.occurrences as a section. */
bool gf_occurrences_write(struct gf_buf *draft, const struct gf_rows *rows, uint32_t position_max,
                          struct gf_budget *budget);
struct gf_occurrences gf_occurrences_in(struct gf_bytes section);

void gf_number_column_add(struct gf_index_change *change, struct gf_index_column *column,
                          struct gf_bytes numbers);
void gf_number_column_remove(struct gf_index_change *change, struct gf_index_column *column,
                             struct gf_bytes numbers);
