/* A document enters all columns, or leaves them.
 *
 * An update first adds the new terms, and then removes the old ones that are left over. So no term
 * id is used again while a record still has it, and to remove a term twice does no harm.
 */
#include "modules/index/index_parts.h"

#include <math.h>

#include "core/hash.h"
#include "modules/index/held.h"

#define HASHED_SIZE 65536u    /* bytes between two pauses */
#define VECTOR_ENTRY_SIZE 32u /* bytes beside its elements and links; an estimate */

/* The sections of a record after its key. They may end early: the rest counts as empty. */
struct fields {
    const char *at;
    uint32_t left; /* fields */
};

static struct fields fields_of(const void *record, uint32_t count)
{
    struct fields fields = {((const struct gf_index_record *)record)->sections, count};

    gf_section_next(&fields.at);
    return fields;
}

static struct fields fields_stored(const struct gf_index_change *change)
{
    const struct gf_index_record *record = gf_index_doc_at(change->index, change->doc)->record;

    return fields_of(record, record->fields_count);
}

/* Returns the field's first section. */
static struct gf_bytes fields_next(struct fields *fields, const struct gf_field *field)
{
    struct gf_bytes section;

    if (fields->left == 0)
        return GF_BYTES("");
    section = gf_section_next(&fields->at);
    if (--fields->left > 0 && gf_field_has_sort_text(field))
        gf_section_next(&fields->at);
    return section;
}

/* ---- digests ------------------------------------------------------------------------------- */

static uint64_t digest_add(uint64_t digest, struct gf_bytes rest, struct gf_pace *pace)
{
    do {
        size_t size = gf_text_head(rest, HASHED_SIZE).size;

        digest = gf_hash64(rest.data, size, digest);
        rest = gf_text_skip(rest, size);
        gf_pace_step(pace, 1 + (uint32_t)size / GF_PACE_STEP_SIZE);
    } while (rest.size > 0);
    return digest;
}

/* Never 0. Numbers and vectors need none: the index has them, and compares them. */
static uint64_t digest_of(const struct gf_index *index, const struct gf_extract *extract,
                          struct gf_pace *pace)
{
    uint64_t digest = gf_hash64(&extract->language, sizeof(extract->language), index->seed);
    const char *at = extract->values.data;

    for (uint32_t i = 0; i < index->schema->fields_count; i++) {
        const char *begin = at;

        gf_section_next(&at);
        if (gf_field_has_terms(&index->schema->fields[i]))
            digest = digest_add(digest, (struct gf_bytes){begin, (size_t)(at - begin)}, pace);
    }
    return digest != 0 ? digest : 1;
}

/* ---- leaving ------------------------------------------------------------------------------- */

static void columns_remove(struct gf_index_change *change, struct fields fields)
{
    struct gf_index *index = change->index;

    for (uint32_t i = 0; i < index->schema->fields_count; i++) {
        struct gf_index_column *column = &index->columns[i];
        struct gf_bytes section = fields_next(&fields, column->field);

        if (column->vectors)
            gf_vectors_remove(column->vectors, change->doc, change->budget->pace);
        else if (gf_field_has_terms(column->field))
            gf_text_column_remove(change, column, section, GF_BYTES(""));
        else
            gf_number_column_remove(change, column, section);
        gf_docset_remove(&column->having, change->doc, &index->columns_size);
        gf_pace_step(change->budget->pace, 1);
    }
}

void gf_columns_erase(struct gf_index_change *change)
{
    columns_remove(change, fields_stored(change));
    change->index->stored_count -= gf_index_doc_at(change->index, change->doc)->record->digest != 0;
}

static void old_terms_remove(struct gf_index_change *change, struct fields fresh)
{
    struct fields old = fields_stored(change);

    for (struct gf_index_column *column = change->index->columns; old.left > 0; column++) {
        struct gf_bytes section = fields_next(&old, column->field);
        struct gf_bytes kept = fields_next(&fresh, column->field);

        if (gf_field_has_terms(column->field) && !gf_doc_bytes_equal(section, kept, change->budget))
            gf_text_column_remove(change, column, section, kept);
    }
}

/* ---- entering ------------------------------------------------------------------------------ */

/* Returns the values in a section of an extract. */
static struct gf_bytes presence_note(struct gf_index_change *change, struct gf_index_column *column,
                                     struct gf_bytes section)
{
    size_t *held = &change->index->columns_size;

    if (section.size == 0) {
        gf_docset_remove(&column->having, change->doc, held);
        return section;
    }
    gf_index_change_require(change, gf_docset_insert(&column->having, change->doc, held));
    return gf_text_skip(section, 1);
}

static uint64_t vectors_size(const struct gf_vectors_options *options, struct gf_bytes values)
{
    uint64_t m = options->m < GF_VECTORS_M_MAX ? options->m : GF_VECTORS_M_MAX;
    uint64_t links_size = options->hnsw ? 3 * sizeof(uint32_t) * m : 0;

    return values.size +
           values.size / gf_vector_size(&options->space) * (VECTOR_ENTRY_SIZE + links_size);
}

static void vectors_set(struct gf_index_change *change, struct gf_vectors *vectors,
                        struct gf_bytes values)
{
    struct gf_pace *pace = change->budget->pace;

    if (values.size == 0)
        gf_vectors_remove(vectors, change->doc, pace);
    else
        gf_index_change_require(change, gf_vectors_set(vectors, change->doc, values, pace) ==
                                            GF_VECTORS_OK);
}

static void strings_add(struct gf_index_change *change, struct gf_index_column *column,
                        struct gf_bytes strings, struct gf_bytes old)
{
    const char *old_sort_text = old.data + old.size;

    if (change->keeps_terms) {
        gf_section_add(&change->index->draft, old, change->budget);
        if (gf_field_has_sort_text(column->field))
            gf_section_add(&change->index->draft, gf_section_next(&old_sort_text), change->budget);
    } else {
        gf_text_column_add(change, column, strings);
        if (gf_field_has_sort_text(column->field))
            gf_text_column_add_sort_text(change, column->field, strings);
    }
}

static void column_add(struct gf_index_change *change, struct gf_index_column *column,
                       struct gf_bytes values, struct gf_bytes old)
{
    struct gf_buf *draft = &change->index->draft;

    if (gf_field_has_terms(column->field)) {
        strings_add(change, column, values, old);
    } else if (column->vectors) {
        if (gf_section_add(draft, GF_BYTES(""), change->budget) &&
            gf_budget_take(change->budget, vectors_size(&column->field->vector, values)))
            vectors_set(change, column->vectors, values);
    } else if (gf_section_add(draft, values, change->budget) &&
               !gf_doc_bytes_equal(old, values, change->budget)) {
        gf_number_column_remove(change, column, old);
        gf_number_column_add(change, column, values);
    }
}

/* Returns the fields that have reached the draft. */
static struct fields columns_add(struct gf_index_change *change, const struct gf_extract *extract)
{
    struct gf_index *index = change->index;
    struct fields old = fields_stored(change);
    const char *at = extract->values.data;
    uint32_t count = 0;

    while (count < index->schema->fields_count && gf_budget_step(change->budget, 1)) {
        struct gf_index_column *column = &index->columns[count];
        struct gf_bytes values = presence_note(change, column, gf_section_next(&at));
        size_t before = index->draft.size;

        column_add(change, column, values, fields_next(&old, column->field));
        count += index->draft.size > before;
    }
    return fields_of(index->draft.data, count);
}

static void record_replace(struct gf_index_change *change, struct gf_index_record *record)
{
    struct gf_index *index = change->index;
    struct gf_index_doc *doc = gf_index_doc_at(index, change->doc);

    gf_pace_copy(change->budget->pace, (char *)record, gf_buf_bytes(&index->draft));
    index->stored_count += doc->record->digest == 0;
    gf_held_free(&index->docs_size, doc->record);
    doc->record = record;
    if (change->keeps_terms)
        return;
    record->frequency_max = (uint32_t)fmin(change->frequency_max, UINT32_MAX);
    doc->length = (uint32_t)fmin(change->length, UINT32_MAX);
}

bool gf_columns_write(struct gf_index_change *change, const struct gf_extract *extract)
{
    struct gf_index *index = change->index;
    const struct gf_index_record *old = gf_index_doc_at(index, change->doc)->record;
    struct gf_bytes head_and_key = {(const char *)old,
                                    (size_t)(fields_of(old, 0).at - (const char *)old)};
    uint64_t digest = digest_of(index, extract, change->budget->pace);
    struct gf_index_record *record = NULL;
    struct fields fresh;

    if (!gf_section_append(&index->draft, head_and_key, change->budget))
        return false;
    change->keeps_terms = digest == old->digest;
    fresh = columns_add(change, extract);
    if (gf_budget_take(change->budget, index->draft.size))
        record = gf_held_resize(&index->docs_size, NULL, index->draft.size);
    if (record) {
        old_terms_remove(change, fresh);
        record_replace(change, record);
        record->digest = digest;
        record->fields_count = (uint16_t)index->schema->fields_count;
        record->score = extract->score;
    } else {
        columns_remove(change, fresh);
    }
    gf_sections_reset(&index->draft);
    return record != NULL;
}
