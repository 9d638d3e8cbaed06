/* See answer.h. */
#include "modules/series/answer.h"

#include <math.h>

void gf_series_reply_value(struct gf_reply *reply, double value)
{
    char text[GF_DOUBLE_TEXT_MAX];

    if (reply->resp == 3)
        gf_reply_double(reply, value);
    else if (isnan(value))
        gf_reply_status(reply, GF_BYTES("NaN"));
    else
        gf_reply_status(reply, (struct gf_bytes){text, gf_double_format(text, value)});
}

static void row_reply(struct gf_reply *reply, const union gf_cell *row, uint32_t width)
{
    gf_reply_array(reply, width);
    gf_reply_int(reply, row[0].time_ms);
    for (uint32_t i = 1; i < width; i++)
        gf_series_reply_value(reply, row[i].value);
}

void gf_series_reply_rows(struct gf_exec *x, const struct gf_series_rows *rows)
{
    size_t count = gf_series_rows_count(rows);

    gf_reply_array(x->reply, count);
    for (size_t i = 0; i < count; i++) {
        row_reply(x->reply, gf_series_row(rows, i), rows->width);
        gf_exec_pause(x, rows->width);
    }
}

void gf_series_reply_last(struct gf_reply *reply, const struct gf_series_rows *rows)
{
    if (gf_series_rows_count(rows) > 0)
        row_reply(reply, gf_series_row(rows, 0), rows->width);
    else
        gf_reply_array(reply, 0);
}

void gf_series_reply_entries(struct gf_reply *reply, uint64_t count)
{
    (reply->resp == 3 ? gf_reply_map : gf_reply_array)(reply, count);
}

void gf_series_reply_entry(struct gf_reply *reply, struct gf_bytes name, uint64_t count)
{
    if (reply->resp == 2)
        gf_reply_array(reply, 1 + count);
    gf_reply_bulk(reply, name);
    if (reply->resp == 3)
        gf_reply_array(reply, count);
}

void gf_series_reply_label(struct gf_reply *reply, struct gf_bytes name, struct gf_bytes value)
{
    if (reply->resp == 2)
        gf_reply_array(reply, 2);
    gf_reply_bulk(reply, name);
    if (value.size > 0)
        gf_reply_bulk(reply, value);
    else
        gf_reply_null(reply);
}

void gf_series_reply_labels(struct gf_exec *x, struct gf_bytes labels)
{
    struct gf_series_label label;
    uint64_t count = 0;

    for (struct gf_bytes rest = labels; gf_series_label_next(&rest, &label);)
        count++;
    gf_series_reply_entries(x->reply, count);
    while (gf_series_label_next(&labels, &label)) {
        gf_series_reply_label(x->reply, label.name, label.value);
        gf_exec_pause(x, 1);
    }
}
