/* The figures of an index, and FT.INFO. Some clients read that reply by position, so it begins with
 * the figures of RediSearch 2.4, in their order. Those that mean nothing here are 0. */
#include "modules/index/statistics.h"

#include "modules/index/index_parts.h"
#include "modules/index/schema_reader.h"
#include "modules/index/stop_words.h"

#define MEGABYTE 1048576.0

void gf_index_statistics_add(struct gf_index_statistics *sum,
                             const struct gf_index_statistics *part)
{
    for (uint32_t i = 0; i < GF_INDEX_FIGURES; i++)
        sum->figures[i] += part->figures[i];
    if (part->failure[0] != '\0') {
        memcpy(sum->failure, part->failure, sizeof(sum->failure));
        memcpy(sum->failed_key, part->failed_key, sizeof(sum->failed_key));
    }
}

void gf_index_add_statistics(const struct gf_index *index, struct gf_index_statistics *sum)
{
    uint64_t *figures = sum->figures;

    gf_index_statistics_add(sum, &index->failures);
    figures[GF_INDEX_DOCS] += index->all.count;
    figures[GF_INDEX_UNLINKED] += gf_index_backlog(index).unlinked_count;
    figures[GF_INDEX_DOCS_SIZE] += index->docs_size;
    figures[GF_INDEX_INVERTED_SIZE] += index->columns_size;
    for (uint32_t i = 0; i < index->schema->fields_count; i++) {
        const struct gf_index_column *column = &index->columns[i];

        figures[GF_INDEX_RECORDS] += column->terms.pairs_count + column->numbers.count;
        if (column->field->type == GF_FIELD_TEXT)
            figures[GF_INDEX_TERMS] += column->terms.order.count;
        if (column->vectors)
            figures[GF_INDEX_VECTORS_SIZE] += gf_vectors_memory(column->vectors);
    }
}

/* ---- a map that counts its pairs ----------------------------------------------------------- */

struct map {
    struct gf_reply *reply;
    struct gf_reply_open open;
    uint64_t count;
    uint64_t words_count; /* RESP2: single words after the pairs */
};

static struct map map_open(struct gf_reply *reply)
{
    return (struct map){
        .reply = reply,
        .open = reply->resp == 2 ? gf_reply_array_open(reply) : gf_reply_map_open(reply),
    };
}

static void map_close(const struct map *map)
{
    gf_reply_close(map->reply, map->open,
                   map->reply->resp == 2 ? 2 * map->count + map->words_count : map->count);
}

/* Begins a pair. Returns where its value goes. */
static struct gf_reply *entry(struct map *map, const char *name)
{
    map->count++;
    gf_reply_bulk_text(map->reply, name);
    return map->reply;
}

static void put_count(struct map *map, const char *name, uint64_t count)
{
    gf_reply_int(entry(map, name), (int64_t)count);
}

static void put_ratio(struct map *map, const char *name, uint64_t amount, double unit)
{
    gf_reply_double(entry(map, name), unit > 0 ? (double)amount / unit : 0);
}

/* ---- the schema ---------------------------------------------------------------------------- */

static void list_reply(struct gf_reply *reply, const struct gf_bytes *words, uint32_t count)
{
    gf_reply_array(reply, count);
    for (uint32_t i = 0; i < count; i++)
        gf_reply_bulk(reply, words[i]);
}

static void flag_names_reply(struct gf_reply *reply, uint32_t flags, const char *const *names)
{
    for (; flags != 0; flags &= flags - 1)
        gf_reply_bulk_text(reply, names[__builtin_ctz(flags)]);
}

static void definition_reply(struct gf_reply *reply, const struct gf_schema *schema)
{
    struct map map = map_open(reply);

    gf_reply_bulk_text(entry(&map, "key_type"), schema->is_json ? "JSON" : "HASH");
    list_reply(entry(&map, "prefixes"), schema->prefixes, schema->prefixes_count);
    if (schema->filter.data)
        gf_reply_bulk(entry(&map, "filter"), schema->filter);
    if (schema->language != GF_LANGUAGE_ENGLISH)
        gf_reply_bulk_text(entry(&map, "default_language"), gf_language_name(schema->language));
    if (schema->language_field.identifier.size > 0)
        gf_reply_bulk(entry(&map, "language_field"), schema->language_field.identifier);
    gf_reply_double(entry(&map, "default_score"), schema->score);
    if (schema->score_field.identifier.size > 0)
        gf_reply_bulk(entry(&map, "score_field"), schema->score_field.identifier);
    map_close(&map);
}

static void put_vector(struct map *map, const struct gf_vectors_options *vector)
{
    gf_reply_bulk_text(entry(map, "algorithm"), vector->hnsw ? "HNSW" : "FLAT");
    gf_reply_bulk_text(entry(map, "data_type"), gf_vector_type_names[vector->space.type]);
    put_count(map, "dim", vector->space.dim);
    gf_reply_bulk_text(entry(map, "distance_metric"), gf_vector_metric_names[vector->space.metric]);
    if (vector->hnsw) {
        put_count(map, "M", vector->m);
        put_count(map, "ef_construction", vector->ef_construction);
    }
}

static void field_reply(struct gf_reply *reply, const struct gf_field *field)
{
    struct gf_bytes separator = {.data = &field->separator, .size = field->separator ? 1 : 0};
    struct map map = map_open(reply);

    gf_reply_bulk(entry(&map, "identifier"), field->locator.identifier);
    gf_reply_bulk(entry(&map, "attribute"), field->name);
    gf_reply_bulk_text(entry(&map, "type"), gf_field_type_name(field->type));
    if (field->type == GF_FIELD_TEXT)
        gf_reply_double(entry(&map, "WEIGHT"), field->weight);
    if (field->type == GF_FIELD_TAG)
        gf_reply_bulk(entry(&map, "SEPARATOR"), separator);
    if (field->type == GF_FIELD_VECTOR)
        put_vector(&map, &field->vector);
    map.words_count = (uint64_t)__builtin_popcount(field->flags);
    if (reply->resp != 2)
        gf_reply_array(entry(&map, "flags"), map.words_count);
    flag_names_reply(reply, field->flags, gf_field_flag_names);
    map_close(&map);
}

static void put_schema(struct map *map, const struct gf_schema *schema)
{
    gf_reply_bulk(entry(map, "index_name"), schema->name);
    gf_reply_array(entry(map, "index_options"), (uint64_t)__builtin_popcount(schema->flags));
    flag_names_reply(map->reply, schema->flags, gf_schema_flag_names);
    definition_reply(entry(map, "index_definition"), schema);
    gf_reply_array(entry(map, "attributes"), schema->fields_count);
    for (uint32_t i = 0; i < schema->fields_count; i++)
        field_reply(map->reply, &schema->fields[i]);
}

/* ---- the figures --------------------------------------------------------------------------- */

static void put_sizes(struct map *map, const uint64_t *figures)
{
    uint64_t inverted = figures[GF_INDEX_INVERTED_SIZE], records = figures[GF_INDEX_RECORDS];

    put_count(map, "num_docs", figures[GF_INDEX_DOCS]);
    put_count(map, "max_doc_id", figures[GF_INDEX_DOCS]);
    put_count(map, "num_terms", figures[GF_INDEX_TERMS]);
    put_count(map, "num_records", records);
    put_ratio(map, "inverted_sz_mb", inverted, MEGABYTE);
    put_ratio(map, "vector_index_sz_mb", figures[GF_INDEX_VECTORS_SIZE], MEGABYTE);
    put_count(map, "total_inverted_index_blocks", 0);
    gf_reply_double(entry(map, "offset_vectors_sz_mb"), 0);
    put_ratio(map, "doc_table_size_mb", figures[GF_INDEX_DOCS_SIZE], MEGABYTE);
    gf_reply_double(entry(map, "sortable_values_size_mb"), 0);
    gf_reply_double(entry(map, "key_table_size_mb"), 0);
    put_ratio(map, "records_per_doc_avg", records, (double)figures[GF_INDEX_DOCS]);
    put_ratio(map, "bytes_per_record_avg", inverted, (double)records);
    gf_reply_double(entry(map, "offsets_per_term_avg"), 0);
    gf_reply_double(entry(map, "offset_bits_per_record_avg"), 0);
}

static void put_progress(struct map *map, const uint64_t *figures)
{
    double done = (double)figures[GF_INDEX_DOCS], left = (double)figures[GF_INDEX_UNSCANNED];

    put_count(map, "hash_indexing_failures", figures[GF_INDEX_FAILURES]);
    put_count(map, "indexing", left > 0);
    gf_reply_double(entry(map, "percent_indexed"), left > 0 ? done / (done + left) : 1);
}

static void collector_reply(struct gf_reply *reply)
{
    static const char *const names[] = {
        "bytes_collected",       "total_ms_run",     "total_cycles",
        "average_cycle_time_ms", "last_run_time_ms", "gc_numeric_trees_missed",
        "gc_blocks_denied",
    };
    struct map map = map_open(reply);

    for (size_t i = 0; i < GF_COUNT(names); i++)
        gf_reply_double(entry(&map, names[i]), 0);
    map_close(&map);
}

static void cursors_reply(struct gf_reply *reply, uint64_t count)
{
    struct map map = map_open(reply);

    put_count(&map, "global_idle", 0);
    put_count(&map, "global_total", 0);
    put_count(&map, "index_capacity", 0);
    put_count(&map, "index_total", count);
    map_close(&map);
}

static void put_text(struct map *map, const char *name, const char *text, size_t size_max)
{
    struct gf_bytes bytes = {.data = text, .size = strnlen(text, size_max)};

    gf_reply_bulk(entry(map, name), bytes.size > 0 ? bytes : GF_BYTES("N/A"));
}

static void failures_reply(struct gf_reply *reply, const struct gf_index_statistics *statistics)
{
    struct map map = map_open(reply);

    put_count(&map, "indexing failures", statistics->figures[GF_INDEX_FAILURES]);
    put_text(&map, "last indexing error", statistics->failure, sizeof(statistics->failure));
    put_text(&map, "last indexing error key", statistics->failed_key,
             sizeof(statistics->failed_key));
    map_close(&map);
}

void gf_index_reply_info(struct gf_reply *reply, const struct gf_schema *schema,
                         const struct gf_index_statistics *statistics)
{
    const uint64_t *figures = statistics->figures;
    uint64_t size = figures[GF_INDEX_INVERTED_SIZE] + figures[GF_INDEX_DOCS_SIZE] +
                    figures[GF_INDEX_VECTORS_SIZE];
    struct map map = map_open(reply);

    put_schema(&map, schema);
    put_sizes(&map, figures);
    put_progress(&map, figures);
    collector_reply(entry(&map, "gc_stats"));
    cursors_reply(entry(&map, "cursor_stats"), figures[GF_INDEX_CURSORS]);
    if (schema->has_own_stop_words)
        list_reply(entry(&map, "stopwords_list"), schema->stop_words->words,
                   schema->stop_words->count);
    put_ratio(&map, "total_index_memory_sz_mb", size, MEGABYTE);
    gf_reply_double(entry(&map, "total_indexing_time"), 0);
    put_count(&map, "number_of_uses", 0);
    put_count(&map, "pending_documents", figures[GF_INDEX_PENDING]);
    put_count(&map, "unlinked_vectors", figures[GF_INDEX_UNLINKED]);
    failures_reply(entry(&map, "Index Errors"), statistics);
    map_close(&map);
}
