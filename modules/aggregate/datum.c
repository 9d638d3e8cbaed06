/* Values: their conversions, their order, their copies and their bytes. */
#include "modules/aggregate/datum.h"

#include <math.h>
#include <stdio.h>

#include "core/hash.h"

#define NUMBER_TEXT_MAX 400 /* a longer text is no number; 1e308 has 309 digits */
#define SCRATCH_MIN 512

/* ---- conversions ----------------------------------------------------------------------------- */

struct gf_datum gf_datum_of_text(struct gf_work *work, struct gf_bytes text)
{
    if (text.size > GF_DATUM_TEXT_MAX) {
        gf_work_fail(work, "A string in an aggregation exceeds %u bytes", GF_DATUM_TEXT_MAX);
        text.size = 0;
    }
    return (struct gf_datum){
        .kind = GF_DATUM_TEXT, .length = (uint32_t)text.size, .text = text.size ? text.data : ""};
}

bool gf_datum_to_number(struct gf_datum datum, double *ret_number)
{
    if (datum.kind == GF_DATUM_NUMBER) {
        *ret_number = datum.number;
        return true;
    }
    return datum.kind == GF_DATUM_TEXT && datum.length <= NUMBER_TEXT_MAX &&
           gf_bytes_parse_double(gf_datum_text(datum), ret_number);
}

struct gf_bytes gf_datum_to_text(struct gf_datum datum, char *room)
{
    if (datum.kind != GF_DATUM_NUMBER)
        return datum.kind == GF_DATUM_TEXT ? gf_datum_text(datum) : GF_BYTES("");
    if (isnan(datum.number))
        return GF_BYTES("nan");
    if (fabs(datum.number) < 0x1p63 && datum.number == trunc(datum.number))
        return gf_bytes_of_i64(room, (int64_t)datum.number);
    (void)snprintf(room, GF_DOUBLE_TEXT_MAX, "%.12g", datum.number);
    return gf_bytes_of(room);
}

bool gf_datum_is_true(struct gf_datum datum)
{
    return datum.kind == GF_DATUM_NUMBER ? datum.number != 0 : datum.length > 0;
}

/* ---- order ----------------------------------------------------------------------------------- */

static bool datum_step(struct gf_work *work, struct gf_datum datum)
{
    return gf_work_step(work, 1 + datum.length / GF_DATUM_STEP_SIZE);
}

static int numbers_compare(double a, double b)
{
    if (isnan(a) || isnan(b))
        return !isnan(b) - !isnan(a);
    return (a > b) - (a < b);
}

static int datum_compare(struct gf_work *work, struct gf_datum a, struct gf_datum b)
{
    int order = (int)a.kind - (int)b.kind;

    if (order != 0 || !gf_datum_exists(a))
        return order;
    if (a.kind == GF_DATUM_NUMBER)
        return numbers_compare(a.number, b.number);
    if (a.kind == GF_DATUM_TEXT)
        return gf_bytes_compare(gf_datum_text(a), gf_datum_text(b));
    order = gf_datums_compare(work, a.items, b.items, a.length < b.length ? a.length : b.length);
    return order != 0 ? order : numbers_compare(a.length, b.length);
}

int gf_datums_compare(struct gf_work *work, const struct gf_datum *a, const struct gf_datum *b,
                      uint32_t count)
{
    int order = 0;

    for (uint32_t i = 0; i < count && order == 0 && datum_step(work, a[i]); i++)
        order = datum_compare(work, a[i], b[i]);
    return order;
}

uint64_t gf_datums_hash(struct gf_work *work, const struct gf_datum *row, uint32_t count)
{
    uint64_t hash = 0;

    for (uint32_t i = 0; i < count && datum_step(work, row[i]); i++) {
        uint64_t bits = row[i].kind;

        if (row[i].kind == GF_DATUM_TEXT)
            bits = gf_hash64(row[i].text, row[i].length, 0);
        else if (row[i].kind == GF_DATUM_LIST)
            bits = gf_datums_hash(work, row[i].items, row[i].length);
        else if (row[i].kind == GF_DATUM_NUMBER && fabs(row[i].number) > 0)
            memcpy(&bits, &row[i].number, sizeof(bits)); /* zero and NaN have several forms */
        hash = gf_hash64(&bits, sizeof(bits), hash);
    }
    return hash;
}

/* ---- memory ---------------------------------------------------------------------------------- */

static size_t aligned(size_t size)
{
    return (size + 7) & ~(size_t)7;
}

/* A full block stays in the work, because the current row may point into it. */
void *gf_scratch_alloc(struct gf_scratch *scratch, size_t size)
{
    size = aligned(size);
    if (!scratch->block || size > scratch->capacity - scratch->used) {
        size_t capacity = SCRATCH_MIN + scratch->capacity + scratch->capacity / 2 + size;
        char *block = gf_work_alloc(scratch->work, capacity, 1);

        if (!block)
            return NULL;
        *scratch = (struct gf_scratch){.work = scratch->work, .block = block, .capacity = capacity};
    }
    scratch->used += size;
    return scratch->block + scratch->used - size;
}

struct gf_datum gf_scratch_text(struct gf_scratch *scratch, struct gf_bytes text)
{
    struct gf_datum datum = gf_datum_of_text(scratch->work, text);
    char *copy = gf_scratch_alloc(scratch, datum.length);

    if (!copy || !datum_step(scratch->work, datum))
        return gf_datum_of_text(scratch->work, GF_BYTES(""));
    gf_pace_copy(scratch->work->budget.pace, copy, gf_datum_text(datum));
    datum.text = copy;
    return datum;
}

size_t gf_datums_size(struct gf_work *work, const struct gf_datum *row, uint32_t count)
{
    size_t size = count * sizeof(*row);

    for (uint32_t i = 0; i < count && datum_step(work, row[i]); i++) {
        if (row[i].kind == GF_DATUM_LIST)
            size += gf_datums_size(work, row[i].items, row[i].length);
        else
            size += aligned(row[i].length);
    }
    return size;
}

char *gf_datums_copy(struct gf_work *work, struct gf_datum *to, const struct gf_datum *row,
                     uint32_t count)
{
    char *end = (char *)(to + count);

    for (uint32_t i = 0; i < count; i++) {
        gf_pace_step(work->budget.pace, 1);
        to[i] = row[i];
        if (row[i].kind == GF_DATUM_TEXT) {
            to[i].text = end;
            gf_pace_copy(work->budget.pace, end, gf_datum_text(row[i]));
            end += aligned(row[i].length);
        } else if (row[i].kind == GF_DATUM_LIST) {
            to[i].items = (void *)end;
            end = gf_datums_copy(work, (void *)end, row[i].items, row[i].length);
        }
    }
    return end;
}

/* ---- bytes ----------------------------------------------------------------------------------- */

void gf_datums_put(struct gf_search_wire *wire, const struct gf_datum *row, uint32_t count)
{
    for (uint32_t i = 0; i < count && gf_work_step(wire->work, 1); i++) {
        gf_search_put_u64(wire, row[i].kind);
        if (row[i].kind == GF_DATUM_NUMBER) {
            gf_search_put_double(wire, row[i].number);
        } else if (row[i].kind == GF_DATUM_TEXT) {
            gf_search_put_bytes(wire, gf_datum_text(row[i]));
        } else if (row[i].kind == GF_DATUM_LIST) {
            gf_search_put_u64(wire, row[i].length);
            gf_datums_put(wire, row[i].items, row[i].length);
        }
    }
}

struct gf_datum gf_datum_load_head(struct gf_loader *loader)
{
    uint64_t kind = gf_load_u64(loader);

    if (kind <= GF_DATUM_NULL)
        return (struct gf_datum){.kind = (enum gf_datum_kind)kind};
    if (kind == GF_DATUM_NUMBER)
        return gf_datum_of_number(gf_load_double(loader));
    if (kind == GF_DATUM_LIST)
        return gf_datum_of_list(NULL, (uint32_t)gf_load_count(loader, 1));
    if (kind == GF_DATUM_TEXT) {
        struct gf_bytes text = gf_load_bytes(loader);

        if (text.size <= GF_DATUM_TEXT_MAX)
            return (struct gf_datum){
                .kind = GF_DATUM_TEXT, .length = (uint32_t)text.size, .text = text.data};
    }
    gf_loader_fail(loader);
    return GF_NULL_DATUM;
}

static struct gf_datum *datums_load(struct gf_scratch *scratch, struct gf_loader *loader,
                                    uint32_t count, bool is_list)
{
    struct gf_datum *row = gf_scratch_alloc(scratch, count * sizeof(*row));

    for (uint32_t i = 0; row && i < count; i++) {
        row[i] = gf_datum_load_head(loader);
        if (row[i].kind == GF_DATUM_LIST && is_list)
            gf_loader_fail(loader);
        else if (row[i].kind == GF_DATUM_LIST)
            row[i].items = datums_load(scratch, loader, row[i].length, true);
        if (!gf_loader_ok(loader) || !gf_work_step(scratch->work, 1))
            return NULL;
    }
    return row;
}

struct gf_datum *gf_datums_load(struct gf_scratch *scratch, struct gf_loader *loader,
                                uint32_t count)
{
    return datums_load(scratch, loader, count, false);
}
