/* The final rows as bytes, and as a reply.
 *
 * A row is a count and so many pairs of a name and a datum. Each row repeats the names, so the
 * memory limit of the query also bounds its reply.
 */
#include "modules/aggregate/result.h"

#include "core/text.h"
#include "modules/search/results.h"

/* ---- writing --------------------------------------------------------------------------------- */

/* These functions return the number of pairs, and write them unless `wire` is NULL. */
static uint64_t pair_put(struct gf_search_wire *wire, struct gf_bytes name, struct gf_datum value)
{
    if (wire) {
        gf_search_put_bytes(wire, name);
        gf_datums_put(wire, &value, 1);
    }
    return 1;
}

/* The fields of LOAD *, except those that have a column of their own. */
static uint64_t fields_put(struct gf_search_wire *wire, const struct gf_aggregate_plan *plan,
                           struct gf_datum list)
{
    uint64_t count = 0;

    for (uint32_t i = 0; i + 1 < list.length && gf_work_step(plan->base.work, 1); i += 2) {
        struct gf_datum name = list.items[i];

        if (name.kind == GF_DATUM_TEXT &&
            !gf_layout_find(plan->output, plan->base.work, gf_datum_text(name)))
            count += pair_put(wire, gf_datum_text(name), list.items[i + 1]);
    }
    return count;
}

static uint64_t row_put(struct gf_search_wire *wire, const struct gf_aggregate_plan *plan,
                        const struct gf_datum *row)
{
    uint64_t count = 0;

    for (uint32_t i = 0; i < plan->output->width; i++) {
        const struct gf_property *column = &plan->output->columns[i];

        if (column->origin == GF_PROPERTY_ALL_FIELDS && row[i].kind == GF_DATUM_LIST)
            count += fields_put(wire, plan, row[i]);
        else if (!column->is_hidden && row[i].kind != GF_DATUM_MISSING)
            count += pair_put(wire, column->name, row[i + column->shows_next]);
    }
    return count;
}

void gf_aggregate_result_add(struct gf_aggregate_plan *plan, const struct gf_datum *row)
{
    struct gf_search_wire wire = {.work = plan->base.work, .buf = &plan->result.rows};

    gf_search_put_u64(&wire, row_put(NULL, plan, row));
    row_put(&wire, plan, row);
    plan->result.rows_left++;
    plan->result.has_had_rows = true;
}

/* ---- answering ------------------------------------------------------------------------------- */

static void datum_reply(struct gf_reply *reply, struct gf_loader *loader)
{
    struct gf_datum value = gf_datum_load_head(loader);
    char room[GF_DOUBLE_TEXT_MAX];

    if (value.kind == GF_DATUM_LIST) {
        gf_reply_array(reply, value.length);
        for (uint32_t i = 0; i < value.length; i++)
            datum_reply(reply, loader);
    } else if (gf_datum_exists(value)) {
        gf_results_bytes(reply, gf_datum_to_text(value, room), loader->pace);
    } else {
        gf_reply_null(reply);
    }
}

static void row_reply(struct gf_reply *reply, struct gf_loader *loader)
{
    uint64_t count = gf_load_u64(loader);

    gf_reply_map(reply, count);
    for (uint64_t i = 0; i < count; i++) {
        gf_results_bytes(reply, gf_load_bytes(loader), loader->pace);
        datum_reply(reply, loader);
    }
}

static void resp2_reply(struct gf_reply *reply, struct gf_loader *loader, uint64_t count,
                        uint64_t total)
{
    gf_reply_array(reply, 1 + count);
    gf_reply_int(reply, (int64_t)total);
    for (uint64_t i = 0; i < count; i++)
        row_reply(reply, loader);
}

static void resp3_reply(struct gf_reply *reply, struct gf_loader *loader, uint64_t count,
                        const struct gf_aggregate_result *result)
{
    gf_results_begin(reply, count);
    for (uint64_t i = 0; i < count; i++) {
        gf_reply_map(reply, 2);
        gf_reply_status(reply, GF_BYTES("extra_attributes"));
        row_reply(reply, loader);
        gf_results_end_row(reply);
    }
    gf_results_end(reply, result->total, result->lacks_rows ? GF_AGGREGATE_LACK : NULL);
}

void gf_aggregate_reply(struct gf_aggregate_result *result, uint64_t count, struct gf_reply *reply,
                        struct gf_pace *pace)
{
    struct gf_loader loader = gf_search_loader(gf_buf_bytes(&result->rows));

    loader.at += result->offset;
    loader.pace = pace;
    count = count < result->rows_left ? count : result->rows_left;
    if (reply->resp == 2)
        resp2_reply(reply, &loader, count, result->resp2_total);
    else
        resp3_reply(reply, &loader, count, result);
    GF_ASSERT(gf_loader_ok(&loader));
    result->offset = result->rows.size - gf_loader_left(&loader);
    result->rows_left -= count;
}

void gf_aggregate_reply_maps(const struct gf_aggregate_result *result, struct gf_reply *reply,
                             struct gf_pace *pace)
{
    struct gf_loader loader = gf_search_loader(gf_buf_bytes(&result->rows));

    GF_ASSERT(result->offset == 0);
    loader.pace = pace;
    gf_reply_array(reply, result->rows_left);
    for (uint64_t i = 0; i < result->rows_left; i++)
        row_reply(reply, &loader);
    GF_ASSERT(gf_loader_ok(&loader));
}
