/* Fills the columns of a document's row from the index and from the document. */
#include "modules/aggregate/matches.h"

#include <math.h>

#include "core/text.h"
#include "modules/index/lookup.h"
#include "modules/index/schema.h"

#define MISSING ((struct gf_datum){.kind = GF_DATUM_MISSING})

/* ---- inside the gate ------------------------------------------------------------------------- */

static bool is_copied(const struct gf_property *column)
{
    return column->origin == GF_PROPERTY_SCORE || column->origin == GF_PROPERTY_DISTANCE ||
           column->origin == GF_PROPERTY_TERMS || column->origin == GF_PROPERTY_INDEXED;
}

static struct gf_datum hit_value(struct gf_work *work, const struct gf_selection_hit *hit,
                                 const struct gf_property *column)
{
    struct gf_bytes text;
    double number = NAN;

    if (column->origin == GF_PROPERTY_SCORE)
        number = hit->score;
    else if (column->origin == GF_PROPERTY_DISTANCE)
        number = hit->distances[column->distance_index];
    else if (column->field->type == GF_FIELD_NUMERIC)
        (void)gf_index_number(hit->index, column->field, hit->document, 0, &number); /* or NaN */
    else if (gf_index_sort_text(hit->index, column->field, hit->document, &text))
        return gf_datum_of_text(work, text);
    return isnan(number) ? MISSING : gf_datum_of_number(number);
}

static void terms_copy(struct gf_search_wire *wire, const struct gf_selection_hit *hit)
{
    struct gf_bytes terms[GF_MATCHED_TERMS_MAX];
    struct gf_datum items[GF_MATCHED_TERMS_MAX] = {0};
    uint32_t count = gf_selection_terms(hit, terms, GF_MATCHED_TERMS_MAX);
    struct gf_datum list = gf_datum_of_list(items, count);

    for (uint32_t i = 0; i < count; i++)
        items[i] = gf_datum_of_text(wire->work, terms[i]);
    gf_datums_put(wire, &list, 1);
}

static bool hit_copy(void *context, const struct gf_selection_hit *hit)
{
    struct gf_aggregate_matches *matches = context;
    const struct gf_layout *layout = &matches->plan->documents;
    struct gf_search_wire wire = {.work = matches->scratch->work, .buf = &matches->copies};

    if (matches->needs_keys)
        gf_search_put_bytes(&wire, hit->key);
    for (uint32_t i = 0; i < layout->width; i++) {
        if (layout->columns[i].origin == GF_PROPERTY_TERMS) {
            terms_copy(&wire, hit);
        } else if (is_copied(&layout->columns[i])) {
            struct gf_datum value = hit_value(wire.work, hit, &layout->columns[i]);

            gf_datums_put(&wire, &value, 1);
        }
    }
    return gf_work_step(wire.work, layout->width / 16) &&
           ++matches->copies_count < matches->wanted_count;
}

bool gf_aggregate_matches_find(struct gf_aggregate_matches *matches, struct gf_bytes statistics)
{
    const struct gf_layout *layout = &matches->plan->documents;

    for (uint32_t i = GF_KEY_PROPERTY + 1; i < layout->width; i++) {
        enum gf_property_origin origin = layout->columns[i].origin;

        matches->opens |= origin == GF_PROPERTY_LOADED || origin == GF_PROPERTY_ALL_FIELDS;
        matches->needs_keys |= matches->opens || origin == GF_PROPERTY_KEY;
    }
    if (!gf_selection_visit(matches->plan->selection, matches->host, statistics, hit_copy, matches,
                            &matches->left_count))
        return false;
    matches->loader = gf_search_loader(gf_buf_bytes(&matches->copies));
    return true;
}

/* ---- outside the gate ------------------------------------------------------------------------ */

/* The names and values of LOAD *. */
struct fields {
    struct gf_scratch *scratch;
    struct gf_datum *items;
    uint32_t count;
    size_t capacity;
};

static void field_add(void *context, struct gf_bytes name, struct gf_bytes value)
{
    struct fields *fields = context;

    if (fields->count == fields->capacity) {
        struct gf_bytes old = {(char *)fields->items, fields->count * sizeof(*fields->items)};
        size_t capacity = 2 * fields->capacity + 32;
        void *items = gf_scratch_alloc(fields->scratch, capacity * sizeof(*fields->items));

        if (!items)
            return;
        gf_pace_copy(fields->scratch->work->budget.pace, items, old);
        fields->items = items;
        fields->capacity = capacity;
    }
    fields->items[fields->count++] = gf_scratch_text(fields->scratch, name);
    fields->items[fields->count++] = gf_scratch_text(fields->scratch, value);
}

static struct gf_datum all_fields(struct gf_aggregate_matches *matches)
{
    struct fields fields = {.scratch = matches->scratch};

    gf_content_visit(&matches->plan->content, field_add, &fields);
    return gf_datum_of_list(fields.items, fields.count);
}

static struct gf_datum loaded_value(struct gf_aggregate_matches *matches,
                                    const struct gf_property *column)
{
    struct gf_content *content = &matches->plan->content;
    struct gf_bytes text;
    double number;
    bool is_numeric;

    if (!(column->is_array ? gf_content_get : gf_content_first)(content, column->source, &text))
        return MISSING;
    if (content->kind == GF_LOADED_NULL)
        return GF_NULL_DATUM;
    is_numeric = content->kind == GF_LOADED_NUMBER ||
                 (!column->is_text && column->field && column->field->type == GF_FIELD_NUMERIC);
    if (is_numeric && gf_bytes_parse_double(text, &number))
        return gf_datum_of_number(number);
    return gf_scratch_text(matches->scratch, text);
}

/* A row must not mix a number from the index with the fields of a newer document. */
static void number_refresh(struct gf_aggregate_matches *matches, const struct gf_property *column,
                           struct gf_datum *value)
{
    struct gf_datum loaded;

    if (column->origin != GF_PROPERTY_INDEXED || column->field->type != GF_FIELD_NUMERIC)
        return;
    loaded = loaded_value(matches, column);
    if (loaded.kind == GF_DATUM_NUMBER || loaded.kind == GF_DATUM_MISSING)
        *value = loaded;
}

/* Returns false if the document is gone or no longer matches. */
static bool row_load(struct gf_aggregate_matches *matches, struct gf_datum *row)
{
    const struct gf_layout *layout = &matches->plan->documents;
    struct gf_content *content = &matches->plan->content;

    if (!gf_content_open(content, matches->host, gf_datum_text(row[GF_KEY_PROPERTY])))
        return false;
    for (uint32_t i = 0; i < layout->width && gf_work_ok(matches->scratch->work); i++) {
        if (layout->columns[i].origin == GF_PROPERTY_LOADED)
            row[i] = loaded_value(matches, &layout->columns[i]);
        else if (layout->columns[i].origin == GF_PROPERTY_ALL_FIELDS)
            row[i] = all_fields(matches);
        else if (content->may_be_newer)
            number_refresh(matches, &layout->columns[i], &row[i]);
    }
    gf_content_close(content);
    return true;
}

static void row_begin(struct gf_aggregate_matches *matches, struct gf_datum *row)
{
    const struct gf_layout *layout = &matches->plan->documents;
    struct gf_datum key = MISSING;

    if (matches->needs_keys)
        key = gf_datum_of_text(matches->scratch->work, gf_load_bytes(&matches->loader));
    for (uint32_t i = 0; i < layout->width; i++) {
        if (is_copied(&layout->columns[i]))
            row[i] = gf_datum_load_head(&matches->loader);
        else
            row[i] = layout->columns[i].origin == GF_PROPERTY_KEY ? key : MISSING;
        if (row[i].kind == GF_DATUM_LIST)
            row[i].items = gf_datums_load(matches->scratch, &matches->loader, row[i].length);
    }
    matches->copies_count--;
    matches->left_count--;
}

struct gf_datum *gf_aggregate_matches_next(struct gf_aggregate_matches *matches)
{
    uint32_t width = matches->plan->documents.width;
    struct gf_datum *row;

    gf_scratch_reset(matches->scratch);
    row = gf_scratch_alloc(matches->scratch, width * sizeof(*row));
    while (row && matches->copies_count > 0 &&
           gf_work_step(matches->scratch->work, 1 + width / 4)) {
        row_begin(matches, row);
        if (!matches->opens || row_load(matches, row))
            return row;
    }
    return NULL;
}
