/* The look-ups of a query that need no search. */
#include "modules/index/lookup.h"

#include "core/hash.h"
#include "modules/index/index_parts.h"

const struct gf_docset *gf_index_all(const struct gf_index *index)
{
    return &index->all;
}

const struct gf_docset *gf_index_partition_docs(const struct gf_index *index, uint32_t partition)
{
    static const struct gf_docset none;

    return partition < index->partitions_count ? &index->partitions[partition].docs : &none;
}

const struct gf_docset *gf_index_having(const struct gf_index *index, const struct gf_field *field)
{
    return &index->columns[field->number].having;
}

uint64_t gf_key_rank(struct gf_bytes key)
{
    return gf_hash64(key.data, key.size, 0) >> 12;
}

struct gf_tree_cursor gf_index_by_rank(const struct gf_index *index)
{
    return gf_tree_at(&index->keys, 0);
}

struct gf_index_norms gf_index_norms(const struct gf_index *index, uint32_t doc)
{
    const struct gf_index_doc *entry = gf_index_doc_at(index, doc);

    return (struct gf_index_norms){
        .length = entry->length,
        .frequency_max = entry->record->frequency_max,
        .score = entry->record->score,
    };
}

uint32_t gf_index_length(const struct gf_index *index, uint32_t doc)
{
    return gf_index_doc_at(index, doc)->length;
}

uint64_t gf_index_total_length(const struct gf_index *index)
{
    return index->total_length;
}

void gf_index_prefetch(const struct gf_index *index, uint32_t doc)
{
    const char *record = (const char *)gf_index_doc_at(index, doc)->record;

    __builtin_prefetch(record);
    __builtin_prefetch(record + 64);
}

bool gf_index_sort_text(const struct gf_index *index, const struct gf_field *field, uint32_t doc,
                        struct gf_bytes *ret_text)
{
    struct gf_bytes section;

    if (!gf_field_has_sort_text(field))
        return false;
    section = gf_index_field_section(index, field, doc, 1);
    if (section.size > 0)
        *ret_text = gf_text_skip(section, 1);
    return section.size > 0;
}

struct gf_vectors *gf_index_vectors(const struct gf_index *index, const struct gf_field *field)
{
    return index->columns[field->number].vectors;
}
