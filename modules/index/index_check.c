/* The validator of an index: every record is followed into the columns, and the totals must
 * agree. */
#include "modules/index/index_parts.h"

/* Returns the number of different terms in the document. */
static uint64_t occurrences_check(const struct gf_index *index,
                                  const struct gf_index_column *column, uint32_t doc)
{
    struct gf_occurrences all = gf_index_occurrences(index, column->field, doc);
    uint64_t count = 0;

    for (uint32_t i = 0, last = 0; i < all.count; i++) {
        uint32_t id = gf_occurrences_term_id(&all, i);

        GF_ASSERT(id >= last && gf_roster_has(&column->terms.entries, id));
        GF_ASSERT(gf_docset_has(&gf_terms_at(&column->terms, id)->docs, doc));
        GF_ASSERT(column->field->type != GF_FIELD_TEXT ||
                  gf_occurrences_of(&all, id).count <= gf_terms_frequency_max(&column->terms, id));
        count += i == 0 || id != last;
        last = id;
    }
    return count;
}

static void terms_check(const struct gf_index *index, const struct gf_index_column *column,
                        const struct gf_docset *stored)
{
    struct gf_docset_walk walk = {.set = stored};
    uint64_t pairs_count = 0;

    for (uint32_t doc; gf_docset_next(&walk, &doc);)
        pairs_count += occurrences_check(index, column, doc);
    GF_ASSERT(pairs_count == column->terms.pairs_count);
    gf_terms_check(&column->terms);
}

static void numbers_check(const struct gf_index *index, const struct gf_index_column *column)
{
    struct gf_number_walk walk = {.cursor = gf_tree_at(&column->numbers, 0),
                                  .left = column->numbers.count};
    double number, stored;

    gf_tree_check(&column->numbers);
    for (uint32_t doc; gf_number_walk_next(&walk, &number, &doc);) {
        bool is_stored = false;

        GF_ASSERT(gf_docset_has(&column->having, doc));
        for (uint32_t i = 0; !is_stored && gf_index_number(index, column->field, doc, i, &stored);
             i++)
            is_stored = stored == number;
        GF_ASSERT(is_stored);
    }
}

static void docs_check(const struct gf_index *index)
{
    struct gf_docset_walk walk = {.set = &index->all};
    uint64_t length = 0, members_count = index->retired.count;

    for (uint32_t doc; gf_docset_next(&walk, &doc);) {
        GF_ASSERT(gf_index_find(index, gf_index_key(index, doc)) == doc);
        GF_ASSERT(
            gf_docset_has(gf_index_partition_docs(index, gf_index_partition(index, doc)), doc));
        length += gf_index_norms(index, doc).length;
    }
    for (uint32_t i = 0; i < index->partitions_count; i++)
        members_count += index->partitions[i].docs.count + index->partitions[i].failed.count;
    GF_ASSERT(length == index->total_length);
    GF_ASSERT(members_count == index->keys.count);
    gf_tree_check(&index->keys);
    gf_tree_check(&index->expiries);
}

void gf_index_check(const struct gf_index *index)
{
    struct gf_budget budget = gf_budget_unlimited(NULL);
    struct gf_docset stored = {0};

    gf_docset_unite(&stored, &index->retired, &budget);
    for (uint32_t i = 0; i < index->partitions_count; i++)
        gf_docset_unite(&stored, &index->partitions[i].docs, &budget);
    GF_ASSERT(stored.count == index->stored_count);
    docs_check(index);
    for (uint32_t i = 0; i < index->schema->fields_count; i++) {
        const struct gf_index_column *column = &index->columns[i];

        GF_ASSERT(gf_docset_count_common(&column->having, &stored, &budget) ==
                  column->having.count);
        if (gf_field_has_terms(column->field))
            terms_check(index, column, &stored);
        else
            numbers_check(index, column);
    }
    gf_docset_deinit(&stored);
}
