/* The reply of FT.SEARCH: a flat array in RESP2, and nested maps in RESP3. */
#include <math.h>
#include <stdio.h>

#include "modules/search/find.h"
#include "modules/search/wire.h"
#include "modules/search/results.h"

#define DISTANCE_DIGITS 12
#define SORT_KEY_DIGITS 17

/* The name of a map's entry, which RESP2 leaves out. */
static void label_reply(struct gf_reply *reply, const char *label)
{
    if (reply->resp == 3)
        gf_reply_status(reply, gf_bytes_of(label));
}

static void bytes_reply(const struct gf_find *find, struct gf_reply *reply, struct gf_bytes bytes)
{
    gf_results_bytes(reply, bytes, find->plan.work->budget.pace);
}

static void number_reply(struct gf_reply *reply, const char *prefix, int digits, double number)
{
    char text[GF_DOUBLE_TEXT_MAX];

    (void)snprintf(text, sizeof(text), "%s%.*g", prefix, digits, number); /* it fits */
    gf_reply_bulk_text(reply, text);
}

static bool field_next(struct gf_loader *fields, struct gf_bytes *ret_name,
                       struct gf_bytes *ret_value)
{
    if (gf_load_u64(fields) == 0)
        return false;
    *ret_name = gf_load_bytes(fields);
    *ret_value = gf_load_bytes(fields);
    return true;
}

static struct gf_loader fields_of(const struct gf_find *find, const struct gf_page_row *row)
{
    struct gf_loader fields = gf_search_loader(row->fields);

    fields.pace = find->plan.work->budget.pace;
    return fields;
}

bool gf_find_shown_number(const struct gf_find *find, const struct gf_page_row *row,
                          struct gf_bytes *ret_text)
{
    struct gf_loader fields = fields_of(find, row);
    struct gf_bytes name;

    while (find->sort_number_name.size > 0 && field_next(&fields, &name, ret_text))
        if (gf_bytes_equal(name, find->sort_number_name))
            return true;
    return false;
}

/* Where RediSearch loads a whole hash, a number that is not SORTABLE becomes the field's text. */
static bool sort_key_as_loaded(const struct gf_find *find, const struct gf_page_row *row,
                               struct gf_bytes *ret_text)
{
    return find->returns_all && !find->plan.request.schema->is_json &&
           gf_find_shown_number(find, row, ret_text) &&
           !(find->sort_field->flags & GF_FIELD_SORTABLE);
}

static void sort_key_reply(const struct gf_find *find, const struct gf_page_row *row,
                           struct gf_reply *reply)
{
    struct gf_bytes text = row->text;

    if (find->sort_column.name.size == 0 || isnan(row->number))
        gf_reply_null(reply);
    else if (find->sort >= GF_FIND_BY_TEXT || sort_key_as_loaded(find, row, &text))
        gf_reply_bulk_joined(reply, GF_BYTES("$"), text);
    else
        number_reply(reply, "#", SORT_KEY_DIGITS, row->number);
}

static bool has_distance(const struct gf_page_row *row, const struct gf_find_column *column)
{
    return !column->source && !isnan(row->distances[column->distance]);
}

static void content_reply(const struct gf_find *find, const struct gf_page_row *row,
                          struct gf_reply *reply)
{
    struct gf_loader fields = fields_of(find, row);
    uint64_t count = row->fields_count;

    for (uint32_t i = 0; i < find->columns_count; i++)
        count += has_distance(row, &find->columns[i]);
    gf_reply_map(reply, count);
    for (uint32_t i = 0; i < find->columns_count; i++) {
        if (has_distance(row, &find->columns[i])) {
            bytes_reply(find, reply, find->columns[i].name);
            number_reply(reply, "", DISTANCE_DIGITS, row->distances[find->columns[i].distance]);
        }
    }
    for (struct gf_bytes name, value; field_next(&fields, &name, &value);) {
        bytes_reply(find, reply, name);
        bytes_reply(find, reply, value);
    }
}

static void row_reply(const struct gf_find *find, const struct gf_page_row *row,
                      struct gf_reply *reply)
{
    gf_pace_step(find->plan.work->budget.pace, find->columns_count);
    label_reply(reply, "id");
    bytes_reply(find, reply, row->key);
    if (find->with_scores) {
        label_reply(reply, "score");
        gf_reply_double(reply, row->score);
    }
    if (find->with_payloads) {
        label_reply(reply, "payload");
        gf_reply_null(reply);
    }
    if (find->with_sort_keys) {
        label_reply(reply, "sortkey");
        sort_key_reply(find, row, reply);
    }
    if (find->has_content) {
        label_reply(reply, "extra_attributes");
        content_reply(find, row, reply);
    }
}

static uint64_t row_width(const struct gf_find *find)
{
    return 1u + find->with_scores + find->with_payloads + find->with_sort_keys + find->has_content;
}

static void maps_reply(const struct gf_find *find, struct gf_reply *reply)
{
    gf_results_begin(reply, find->page.count);
    for (uint64_t i = 0; i < find->page.count; i++) {
        gf_reply_map(reply, row_width(find) + 1);
        row_reply(find, &find->page.rows[i], reply);
        gf_results_end_row(reply);
    }
    gf_results_end(reply, find->total, NULL);
}

void gf_find_reply(struct gf_search_plan *plan, struct gf_reply *reply)
{
    const struct gf_find *find = (const struct gf_find *)plan;

    if (reply->resp == 3) {
        maps_reply(find, reply);
        return;
    }
    gf_reply_array(reply, 1 + find->page.count * row_width(find));
    gf_reply_int(reply, (int64_t)find->total);
    for (uint64_t i = 0; i < find->page.count; i++)
        row_reply(find, &find->page.rows[i], reply);
}
