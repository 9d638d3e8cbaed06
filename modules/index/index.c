/* The table of documents: their keys, partitions and expiries. */
#include "modules/index/index.h"

#include "modules/index/held.h"
#include "modules/index/index_parts.h"

#define DOC_STEPS 8u

/* ---- the whole index ----------------------------------------------------------------------- */

/* Fills in the columns from `first` on. Without memory it leaves nothing to free. */
static bool columns_init(struct gf_index_column *columns, uint32_t first,
                         const struct gf_schema *schema, uint64_t seed)
{
    for (uint32_t i = first; i < schema->fields_count; i++) {
        gf_terms_init(&columns[i].terms);
        if (schema->fields[i].type != GF_FIELD_VECTOR)
            continue;
        columns[i].vectors = gf_vectors_create(&schema->fields[i].vector, seed);
        if (columns[i].vectors)
            continue;
        while (i-- > first)
            gf_vectors_destroy(columns[i].vectors, NULL);
        return false;
    }
    return true;
}

bool gf_index_extend(struct gf_index *index, const struct gf_schema *schema)
{
    uint32_t kept_count = index->schema ? index->schema->fields_count : 0;
    struct gf_index_column *columns =
        gf_alloc_zero_try(GF_MEMORY_DATA, schema->fields_count * sizeof(*columns));

    GF_ASSERT(schema->fields_count > kept_count);
    if (!columns || !columns_init(columns, kept_count, schema, index->seed)) {
        gf_free(GF_MEMORY_DATA, columns);
        return false;
    }
    for (uint32_t i = 0, section = 1; i < schema->fields_count; i++) {
        if (i < kept_count)
            columns[i] = index->columns[i];
        columns[i].field = &schema->fields[i];
        columns[i].section = section;
        section += gf_field_has_sort_text(columns[i].field) ? 2 : 1;
    }
    gf_free(GF_MEMORY_DATA, index->columns);
    gf_schema_release(index->schema);
    index->columns = columns;
    index->failures = (struct gf_index_statistics){0}; /* those documents will be put again */
    index->schema = gf_schema_acquire(schema);
    return true;
}

struct gf_index *gf_index_create(const struct gf_schema *schema, uint64_t seed)
{
    struct gf_index *index = gf_alloc_zero_try(GF_MEMORY_DATA, sizeof(*index));

    if (!index)
        return NULL;
    index->seed = seed;
    index->docs.item_size = sizeof(struct gf_index_doc);
    index->occurrences.size = sizeof(uint64_t);
    if (gf_index_extend(index, schema))
        return index;
    gf_free(GF_MEMORY_DATA, index);
    return NULL;
}

static void set_free(struct gf_docset *set, size_t *held, struct gf_pace *pace)
{
    gf_pace_step(pace, set->count > GF_DOCSET_FEW ? set->chunks_count : 1);
    gf_docset_clear(set, held);
}

static void column_deinit(struct gf_index_column *column, size_t *held, struct gf_pace *pace)
{
    set_free(&column->having, held, pace);
    set_free(&column->multivalued, held, pace);
    gf_terms_deinit(&column->terms, held, pace);
    gf_tree_deinit(&column->numbers, held, pace);
    gf_vectors_destroy(column->vectors, pace);
}

static void doc_free(struct gf_index *index, uint32_t doc)
{
    gf_held_free(&index->docs_size, gf_index_doc_at(index, doc)->record);
    gf_roster_remove(&index->docs, doc, &index->docs_size);
}

static void docs_deinit(struct gf_index *index, struct gf_pace *pace)
{
    size_t *held = &index->docs_size;

    for (uint32_t doc = 0; doc < gf_roster_end(&index->docs); doc++) {
        if (gf_roster_has(&index->docs, doc))
            doc_free(index, doc);
        gf_pace_step(pace, 1);
    }
    for (uint32_t i = 0; i < index->partitions_count; i++) {
        set_free(&index->partitions[i].docs, held, pace);
        set_free(&index->partitions[i].failed, held, pace);
    }
    gf_held_free(held, index->partitions);
    set_free(&index->all, held, pace);
    set_free(&index->retired, held, pace);
    gf_tree_deinit(&index->keys, held, pace);
    gf_tree_deinit(&index->expiries, held, pace);
}

void gf_index_destroy(struct gf_index *index, struct gf_pace *pace)
{
    if (!index)
        return;
    for (uint32_t i = 0; i < index->schema->fields_count; i++)
        column_deinit(&index->columns[i], &index->columns_size, pace);
    docs_deinit(index, pace);
    gf_audiences_deinit(&index->audiences, pace);
    GF_VERIFY(index->docs_size == 0 && index->columns_size == 0);
    gf_buf_deinit(&index->draft);
    gf_rows_deinit(&index->occurrences, pace);
    gf_stemmer_deinit(&index->stemmer);
    gf_schema_release(index->schema);
    gf_free(GF_MEMORY_DATA, index->columns);
    gf_free(GF_MEMORY_DATA, index);
}

const struct gf_schema *gf_index_schema(const struct gf_index *index)
{
    return index->schema;
}

/* ---- graphs -------------------------------------------------------------------------------- */

struct gf_vectors_backlog gf_index_backlog(const struct gf_index *index)
{
    struct gf_vectors_backlog sum = {0};

    for (uint32_t i = 0; i < index->schema->fields_count; i++) {
        const struct gf_vectors *vectors = index->columns[i].vectors;

        sum.unlinked_count += vectors ? gf_vectors_backlog(vectors).unlinked_count : 0;
        sum.dead_count += vectors ? gf_vectors_backlog(vectors).dead_count : 0;
    }
    return sum;
}

bool gf_index_tend(struct gf_index *index, struct gf_pace *pace)
{
    bool has_tended = false;

    for (uint32_t i = 0; i < index->schema->fields_count; i++)
        has_tended |= index->columns[i].vectors && gf_vectors_tend(index->columns[i].vectors, pace);
    return has_tended;
}

/* ---- keys ---------------------------------------------------------------------------------- */

struct gf_bytes gf_index_key(const struct gf_index *index, uint32_t doc)
{
    return gf_index_section(index, doc, 0);
}

uint32_t gf_index_partition(const struct gf_index *index, uint32_t doc)
{
    return gf_index_doc_at(index, doc)->partition;
}

struct key_probe {
    struct gf_tree_probe pair;
    const struct gf_index *index;
    struct gf_bytes key;
};

/* Ranks are no secret, so keys that share one must not be searched one by one. */
static int key_compare(const struct gf_tree_probe *pair, uint32_t doc)
{
    const struct key_probe *probe = (const struct key_probe *)pair;

    return gf_bytes_compare(probe->key, gf_index_key(probe->index, doc));
}

static struct key_probe key_probe(const struct gf_index *index, struct gf_bytes key, uint32_t doc)
{
    return (struct key_probe){{gf_key_rank(key), doc, key_compare}, index, key};
}

/* Also finds a failed, hidden or retired document. */
static uint32_t key_find(const struct gf_index *index, struct gf_bytes key)
{
    struct key_probe probe = key_probe(index, key, 0);
    struct gf_tree_cursor at = gf_tree_seek(&index->keys, &probe.pair);

    if (!at.leaf || gf_tree_key(at) != probe.pair.key)
        return GF_NO_DOC;
    return key_compare(&probe.pair, gf_tree_id(at)) == 0 ? gf_tree_id(at) : GF_NO_DOC;
}

uint32_t gf_index_find(const struct gf_index *index, struct gf_bytes key)
{
    uint32_t doc = key_find(index, key);

    return gf_docset_has(&index->all, doc) ? doc : GF_NO_DOC;
}

/* ---- expiries ------------------------------------------------------------------------------ */

/* Returns false without memory. 0 needs none. */
static bool expiry_set(struct gf_index *index, uint32_t doc, uint64_t expire_ms)
{
    struct gf_index_record *record = gf_index_doc_at(index, doc)->record;
    struct gf_tree_probe pair = {.key = record->expire_ms, .id = doc};

    if (pair.key == expire_ms)
        return true;
    gf_tree_remove(&index->expiries, &pair, &index->docs_size);
    pair.key = record->expire_ms = expire_ms;
    return expire_ms == 0 || gf_tree_add(&index->expiries, &pair, &index->docs_size);
}

uint64_t gf_index_first_expire_ms(const struct gf_index *index)
{
    return index->expiries.root ? index->expiries.root->keys[0] : UINT64_MAX;
}

uint32_t gf_index_pop_due(struct gf_index *index, uint64_t now_ms)
{
    struct gf_tree_cursor first = gf_tree_at(&index->expiries, 0);
    uint32_t doc;

    if (!first.leaf || gf_tree_key(first) > now_ms)
        return GF_NO_DOC;
    doc = gf_tree_id(first);
    expiry_set(index, doc, 0);
    return doc;
}

/* ---- removing ------------------------------------------------------------------------------ */

static void doc_unlist(struct gf_index *index, uint32_t doc)
{
    struct gf_index_members *members = &index->partitions[gf_index_partition(index, doc)];

    if (gf_docset_has(&index->all, doc))
        index->total_length -= gf_index_length(index, doc);
    expiry_set(index, doc, 0);
    gf_docset_remove(&index->all, doc, &index->docs_size);
    gf_docset_remove(&members->docs, doc, &index->docs_size);
    gf_docset_remove(&members->failed, doc, &index->docs_size);
}

/* The document may be only partly in the index. */
static void doc_remove(struct gf_index *index, uint32_t doc, struct gf_pace *pace)
{
    struct gf_budget budget = gf_budget_unlimited(pace);
    struct gf_index_change change = {.index = index, .budget = &budget, .doc = doc};
    struct key_probe probe = key_probe(index, gf_index_key(index, doc), doc);
    uint32_t length = gf_index_length(index, doc);

    gf_columns_erase(&change);
    doc_unlist(index, doc);
    gf_tree_remove(&index->keys, &probe.pair, &index->docs_size);
    gf_docset_remove(&index->retired, doc, &index->docs_size);
    doc_free(index, doc);
    gf_audiences_note(index, doc, length, pace);
    gf_pace_step(pace, DOC_STEPS);
}

void gf_index_remove(struct gf_index *index, struct gf_bytes key, struct gf_pace *pace)
{
    uint32_t doc = key_find(index, key);

    if (doc != GF_NO_DOC)
        doc_remove(index, doc, pace);
}

static void doc_retire(struct gf_index *index, uint32_t doc, struct gf_pace *pace)
{
    if (gf_index_doc_at(index, doc)->record->digest == 0 ||
        !gf_docset_insert(&index->retired, doc, &index->docs_size)) {
        doc_remove(index, doc, pace);
        return;
    }
    doc_unlist(index, doc);
    gf_audiences_note(index, doc, gf_index_length(index, doc), pace);
    gf_pace_step(pace, DOC_STEPS);
}

void gf_index_retire(struct gf_index *index, struct gf_bytes key, struct gf_pace *pace)
{
    uint32_t doc = key_find(index, key);

    if (doc != GF_NO_DOC)
        doc_retire(index, doc, pace);
}

bool gf_index_sweep(struct gf_index *index, struct gf_pace *pace)
{
    if (index->retired.count == 0)
        return false;
    doc_remove(index, gf_docset_from(&index->retired, 0), pace);
    return true;
}

uint32_t gf_index_retired_count(const struct gf_index *index)
{
    return index->retired.count;
}

uint32_t gf_index_stored_count(const struct gf_index *index)
{
    return index->stored_count;
}

bool gf_index_drop_partition(struct gf_index *index, uint32_t partition, uint32_t count,
                             struct gf_pace *pace)
{
    const struct gf_index_members *members;

    if (partition >= index->partitions_count)
        return true;
    for (members = &index->partitions[partition];
         members->docs.count + members->failed.count > 0;) {
        const struct gf_docset *set = members->docs.count > 0 ? &members->docs : &members->failed;

        if (count-- == 0)
            return false;
        doc_retire(index, gf_docset_from(set, 0), pace);
    }
    return true;
}

/* ---- putting ------------------------------------------------------------------------------- */

static bool partitions_reach(struct gf_index *index, uint32_t partition)
{
    struct gf_index_members *all = index->partitions;

    if (partition < index->partitions_count)
        return true;
    all = gf_held_resize(&index->docs_size, all, ((size_t)partition + 1) * sizeof(*all));
    if (!all)
        return false;
    while (index->partitions_count <= partition)
        all[index->partitions_count++] = (struct gf_index_members){0};
    index->partitions = all;
    return true;
}

static bool doc_show(struct gf_index *index, uint32_t doc)
{
    if (!gf_docset_insert(&index->all, doc, &index->docs_size))
        return false;
    index->total_length += gf_index_length(index, doc);
    return true;
}

bool gf_index_hide_partition(struct gf_index *index, uint32_t partition)
{
    if (!partitions_reach(index, partition))
        return false;
    GF_ASSERT(index->partitions[partition].docs.count == 0);
    index->partitions[partition].is_hidden = true;
    return true;
}

bool gf_index_show_partition(struct gf_index *index, uint32_t partition, struct gf_pace *pace)
{
    struct gf_docset_walk walk = {.set = &index->partitions[partition].docs};

    GF_ASSERT(index->partitions[partition].is_hidden);
    index->partitions[partition].is_hidden = false;
    for (uint32_t doc; gf_docset_next(&walk, &doc); gf_pace_step(pace, 2)) {
        if (!doc_show(index, doc))
            return false;
        gf_audiences_note(index, doc, gf_index_length(index, doc), pace);
    }
    return true;
}

/* A record with only a key; or NULL. */
static struct gf_index_record *record_create(struct gf_index_change *change, struct gf_bytes key)
{
    struct gf_index *index = change->index;
    struct gf_index_record *record = NULL;

    if (gf_section_add(&index->draft, key, change->budget))
        record = gf_held_resize(&index->docs_size, NULL, sizeof(*record) + index->draft.size);
    if (record) {
        *record = (struct gf_index_record){0};
        gf_pace_copy(change->budget->pace, record->sections, gf_buf_bytes(&index->draft));
    }
    gf_sections_reset(&index->draft);
    return record;
}

/* Sets change->doc as soon as there is a document, even if it fails after that. */
static bool doc_create(struct gf_index_change *change, struct gf_bytes key, uint32_t partition)
{
    struct gf_index *index = change->index;
    struct gf_index_record *record =
        partitions_reach(index, partition) ? record_create(change, key) : NULL;
    struct gf_index_doc *doc =
        record ? gf_roster_add(&index->docs, &index->docs_size, &change->doc) : NULL;
    struct key_probe probe = key_probe(index, key, change->doc);

    if (!doc) {
        gf_held_free(&index->docs_size, record);
        return false;
    }
    *doc = (struct gf_index_doc){.record = record, .partition = partition};
    return gf_tree_add(&index->keys, &probe.pair, &index->docs_size);
}

static bool doc_fill(struct gf_index_change *change, const struct gf_extract *extract)
{
    struct gf_index *index = change->index;
    struct gf_index_members *members = &index->partitions[gf_index_partition(index, change->doc)];
    uint32_t length = gf_index_length(index, change->doc);
    bool is_shown = gf_docset_has(&index->all, change->doc);

    if (extract->failure || extract->is_rejected)
        return gf_docset_insert(&members->failed, change->doc, &index->docs_size);
    if (!gf_columns_write(change, extract))
        return false;
    if (is_shown)
        index->total_length += (uint64_t)gf_index_length(index, change->doc) - length;
    if (gf_index_length(index, change->doc) != length || !is_shown)
        gf_audiences_note(index, change->doc, length, change->budget->pace);
    gf_docset_remove(&members->failed, change->doc, &index->docs_size);
    gf_docset_remove(&index->retired, change->doc, &index->docs_size);
    return gf_docset_insert(&members->docs, change->doc, &index->docs_size) &&
           (is_shown || members->is_hidden || doc_show(index, change->doc));
}

static void failure_count(struct gf_index *index, struct gf_bytes key, const char *why)
{
    struct gf_index_statistics one = {.figures[GF_INDEX_FAILURES] = 1};

    gf_pace_copy(NULL, one.failure, gf_text_head(gf_bytes_of(why), sizeof(one.failure)));
    gf_pace_copy(NULL, one.failed_key, gf_characters_head(key, sizeof(one.failed_key)));
    gf_index_statistics_add(&index->failures, &one);
}

bool gf_index_put(struct gf_index *index, struct gf_bytes key, uint32_t partition,
                  const struct gf_extract *extract, struct gf_budget *budget)
{
    struct gf_pace *pace = budget->pace;
    struct gf_index_change change = {
        .index = index,
        .budget = budget,
        .columns_size = index->columns_size,
        .language = extract->language,
    };

    gf_pace_step(pace, DOC_STEPS);
    if (extract->failure)
        failure_count(index, key, extract->failure);
    if (extract->failure || extract->is_rejected) {
        gf_index_remove(index, key, pace);
        if (extract->expire_ms == 0)
            return true;
    }
    change.doc = key_find(index, key);
    GF_ASSERT(change.doc == GF_NO_DOC || gf_index_partition(index, change.doc) == partition);
    if ((change.doc != GF_NO_DOC || doc_create(&change, key, partition)) &&
        doc_fill(&change, extract) && expiry_set(index, change.doc, extract->expire_ms))
        return true;
    if (change.doc != GF_NO_DOC)
        doc_remove(index, change.doc, pace);
    return gf_budget_close(budget, GF_BUDGET_NO_MEMORY);
}
