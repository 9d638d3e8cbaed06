/* Fills the columns of a document's row from the index and from the document. */
#include "modules/aggregate/matches.h"

#include <math.h>

#include "core/text.h"
#include "modules/index/lookup.h"
#include "modules/index/schema.h"

#define MISSING ((struct gf_datum){.kind = GF_DATUM_MISSING})
#define WINDOW_SHARES 8u /* of the work's memory */
#define WINDOW_GROWTH 8u

/* ---- inside the gate ------------------------------------------------------------------------- */

static bool is_copied(const struct gf_property *column)
{
    return column->origin == GF_PROPERTY_SCORE || column->origin == GF_PROPERTY_DISTANCE ||
           column->origin == GF_PROPERTY_TERMS || column->origin == GF_PROPERTY_INDEXED;
}

struct gf_datum gf_aggregate_hit_value(struct gf_work *work, const struct gf_selection_hit *hit,
                                       const struct gf_property *column)
{
    struct gf_bytes text;
    double number = NAN;

    if (column->origin == GF_PROPERTY_KEY)
        return gf_datum_of_text(work, hit->key);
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

static bool places_are_keys(const struct gf_aggregate_matches *matches)
{
    return matches->is_ordered && !matches->ranks;
}

static bool hit_copy(void *context, const struct gf_selection_hit *hit)
{
    struct gf_aggregate_matches *matches = context;
    const struct gf_layout *layout = &matches->plan->documents;
    struct gf_search_wire wire = {.work = matches->scratch->work, .buf = &matches->copies};

    if (matches->needs_keys && !places_are_keys(matches))
        gf_search_put_bytes(&wire, hit->key);
    for (uint32_t i = 0; i < layout->width; i++) {
        if (layout->columns[i].origin == GF_PROPERTY_TERMS) {
            terms_copy(&wire, hit);
        } else if (is_copied(&layout->columns[i])) {
            struct gf_datum value = gf_aggregate_hit_value(wire.work, hit, &layout->columns[i]);

            gf_datums_put(&wire, &value, 1);
        }
    }
    matches->copies_count++;
    return gf_work_step(wire.work, layout->width / 16) &&
           (matches->copies_size_max == 0 || matches->copies.size <= matches->copies_size_max);
}

static struct gf_datum place_of(struct gf_aggregate_matches *matches, struct gf_bytes key)
{
    struct gf_datum text = gf_datum_of_text(matches->scratch->work, key);
    const struct gf_distinct_entry *rank =
        matches->ranks ? gf_distinct_add(matches->ranks, matches->scratch->work, &text, 1) : NULL;

    return rank ? gf_datum_of_number((double)rank->count) : text;
}

static bool hit_offer(void *context, const struct gf_selection_hit *hit)
{
    struct gf_aggregate_matches *matches = context;
    struct gf_datum place = place_of(matches, hit->key);
    struct gf_work *work = matches->scratch->work;

    if (gf_datums_compare(work, &place, &matches->place, 1) <= 0) {
        matches->passed_count++;
    } else if (gf_window_wants(&matches->window, &place)) {
        hit_copy(matches, hit);
        gf_window_add(&matches->window, &place, gf_buf_bytes(&matches->copies));
        gf_budget_give(&work->budget, matches->copies.size);
        matches->copies.size = 0;
    }
    return gf_work_ok(work) && matches->window.order.limit > 0;
}

static bool window_fill(struct gf_aggregate_matches *matches)
{
    gf_scratch_reset(&matches->place_copy);
    if (matches->place.kind == GF_DATUM_TEXT)
        matches->place = gf_scratch_text(&matches->place_copy, gf_datum_text(matches->place));
    if (matches->window.count > 0)
        matches->window.order.limit = WINDOW_GROWTH * matches->window.count;
    gf_window_clear(&matches->window);
    matches->passed_count = 0;
    if (!gf_selection_visit(matches->plan->selection, matches->host, matches->statistics, hit_offer,
                            matches, &matches->left_count))
        return false;
    gf_window_sort(&matches->window);
    matches->left_count -= matches->passed_count;
    matches->copies_count = matches->window.count;
    return gf_work_ok(matches->scratch->work);
}

static bool windows_begin(struct gf_aggregate_matches *matches)
{
    struct gf_work *work = matches->scratch->work;

    matches->is_ordered = matches->needs_keys = true;
    matches->place_copy.work = work;
    matches->window = (struct gf_window){.work = work,
                                         .order = {.width = 1, .limit = matches->wanted_count},
                                         .size_max = work->budget.bytes_left / WINDOW_SHARES};
    return window_fill(matches);
}

void gf_aggregate_matches_deinit(struct gf_aggregate_matches *matches)
{
    gf_budget_give(&matches->scratch->work->budget, matches->copies.size);
    gf_buf_deinit(&matches->copies);
    if (matches->window.work)
        gf_window_clear(&matches->window);
}

bool gf_aggregate_matches_find(struct gf_aggregate_matches *matches, struct gf_bytes statistics)
{
    const struct gf_layout *layout = &matches->plan->documents;

    for (uint32_t i = GF_KEY_PROPERTY + 1; i < layout->width; i++) {
        enum gf_property_origin origin = layout->columns[i].origin;

        matches->opens |= origin == GF_PROPERTY_LOADED ||
                          (origin == GF_PROPERTY_ALL_FIELDS && !matches->skips_all_fields);
        matches->needs_keys |= matches->opens || origin == GF_PROPERTY_KEY;
    }
    matches->statistics = statistics;
    if (matches->is_ordered)
        return windows_begin(matches);
    if (!gf_selection_visit(matches->plan->selection, matches->host, statistics, hit_copy, matches,
                            &matches->left_count))
        return false;
    if (matches->copies_count < matches->left_count) {
        gf_aggregate_matches_deinit(matches);
        return windows_begin(matches);
    }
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

    content->is_peek = matches->plan->output != layout; /* only groups are returned */
    if (!gf_content_open(content, matches->host, gf_datum_text(row[GF_KEY_PROPERTY])))
        return false;
    for (uint32_t i = 0; i < layout->width && gf_work_ok(matches->scratch->work); i++) {
        if (layout->columns[i].origin == GF_PROPERTY_LOADED)
            row[i] = loaded_value(matches, &layout->columns[i]);
        else if (layout->columns[i].origin == GF_PROPERTY_ALL_FIELDS && !matches->skips_all_fields)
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

    if (places_are_keys(matches))
        key = matches->place;
    else if (matches->needs_keys)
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

/* Puts the loader at the next copy. Returns false if there is none. */
static bool copy_next(struct gf_aggregate_matches *matches)
{
    if (matches->copies_count == 0 && matches->left_count > 0 && !window_fill(matches))
        return false;
    if (matches->copies_count > 0 && matches->is_ordered) {
        matches->loader = gf_window_next(&matches->window);
        matches->place = gf_datum_load_head(&matches->loader);
    }
    return matches->copies_count > 0;
}

/* Names the key of this row and those of the next copies. Of a range only few rows are loaded. */
static void keys_prefetch(const struct gf_aggregate_matches *matches, struct gf_bytes key)
{
    const struct gf_layout *layout = &matches->plan->documents;
    uint64_t left = matches->range ? 0 : matches->copies_count;
    struct gf_loader loader = matches->loader;
    struct gf_window window = matches->window;
    uint64_t width = 0;

    for (uint32_t i = 0; i < layout->width; i++)
        width += is_copied(&layout->columns[i]);
    for (; matches->host->prefetch(matches->host, key) && left > 0; left--) {
        struct gf_datum place = MISSING;

        if (matches->is_ordered) {
            loader = gf_window_next(&window);
            place = gf_datum_load_head(&loader);
        }
        key = places_are_keys(matches) ? gf_datum_text(place) : gf_load_bytes(&loader);
        for (uint64_t skipped = width; skipped > 0; skipped--) {
            struct gf_datum head = gf_datum_load_head(&loader);

            skipped += head.kind == GF_DATUM_LIST ? head.length : 0;
        }
    }
}

struct gf_datum *gf_aggregate_matches_next(struct gf_aggregate_matches *matches)
{
    uint32_t width = matches->plan->documents.width;

    while (gf_work_step(matches->scratch->work, 1 + width / 4) && copy_next(matches)) {
        struct gf_datum *row;

        gf_scratch_reset(matches->scratch);
        row = gf_scratch_alloc(matches->scratch, width * sizeof(*row));
        if (!row)
            break;
        row_begin(matches, row);
        if (matches->range && !gf_best_range_has(matches->scratch->work, matches->range, row))
            continue;
        if (matches->opens && matches->host->prefetch && gf_work_ok(matches->scratch->work))
            keys_prefetch(matches, gf_datum_text(row[GF_KEY_PROPERTY]));
        if (!matches->opens || row_load(matches, row))
            return row;
    }
    return NULL;
}
