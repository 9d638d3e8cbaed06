/* Two versions of a cell become one, whatever the order in which they arrive. */
#include "modules/sites/cell.h"

#include <float.h>
#include <math.h>
#include <stdio.h>

#define ROUNDING 1e-12 /* of a number: more than a few additions lose */
#define PLAIN_MIN 1e-4 /* between these, %.15g writes no exponent */
#define PLAIN_MAX 1e15

uint64_t gf_site_cell_newest(const struct gf_site_cell *cell)
{
    return gf_stamp_max(cell->stamp, gf_stamp_max(cell->sums[0].stamp, cell->sums[1].stamp));
}

uint64_t gf_site_cell_own(const struct gf_site_cell *cell, uint8_t site)
{
    return gf_stamp_max(gf_stamp_is_of(cell->stamp, site) ? cell->stamp : GF_STAMP_NEVER,
                        cell->sums[site].stamp);
}

bool gf_site_cell_erase(struct gf_site_cell *cell, uint64_t floor)
{
    bool is_changed = cell->stamp != GF_STAMP_NEVER && cell->stamp < floor;

    if (is_changed) {
        cell->stamp = GF_STAMP_NEVER;
        cell->has_base = false;
    }
    for (size_t i = 0; i < GF_COUNT(cell->sums); i++) {
        struct gf_site_sum *sum = &cell->sums[i];

        if (sum->stamp != GF_STAMP_NEVER && sum->born < gf_stamp_max(floor, cell->stamp)) {
            *sum = (struct gf_site_sum){0};
            is_changed = true;
        }
    }
    if (is_changed)
        cell->value = (struct gf_bytes){0};
    return is_changed;
}

bool gf_site_cell_join(struct gf_site_cell *cell, const struct gf_site_cell *other)
{
    bool is_changed = other->stamp > cell->stamp;

    if (is_changed) {
        cell->stamp = other->stamp;
        cell->has_base = other->has_base;
        cell->base = other->base;
        (void)gf_site_cell_erase(cell, GF_STAMP_NEVER);
    }
    for (size_t i = 0; i < GF_COUNT(cell->sums); i++) {
        if (other->sums[i].stamp > cell->sums[i].stamp && other->sums[i].born >= cell->stamp) {
            cell->sums[i] = other->sums[i];
            is_changed = true;
        }
    }
    if (is_changed)
        cell->value = (struct gf_bytes){0};
    return is_changed;
}

bool gf_site_cell_has_sums_of(const struct gf_site_cell *cell, const struct gf_site_cell *other)
{
    return cell->sums[0].stamp == other->sums[0].stamp &&
           cell->sums[1].stamp == other->sums[1].stamp;
}

/* ---- values ---- */

/* Modulo 2^64, so that it can be undone. */
static struct gf_bytes integer_add(struct gf_bytes value, int64_t amount, char *text)
{
    int64_t number;

    if (amount == 0 || !gf_bytes_parse_i64(value, &number))
        return value;
    return gf_bytes_of_i64(text, (int64_t)((uint64_t)number + (uint64_t)amount));
}

/* Knuth's two-sum: `low` is what the rounding of `high` has lost. */
static struct gf_site_real exact_sum(double a, double b)
{
    double high = a + b, taken = high - a;

    return (struct gf_site_real){high, isfinite(high) ? (a - (high - taken)) + (b - taken) : 0};
}

struct gf_site_real gf_site_real_add(struct gf_site_real a, struct gf_site_real b)
{
    struct gf_site_real sum = exact_sum(a.high, b.high);

    return exact_sum(sum.high, sum.low + (a.low + b.low));
}

struct gf_site_real gf_site_real_subtract(struct gf_site_real a, struct gf_site_real b)
{
    return gf_site_real_add(a, (struct gf_site_real){-b.high, -b.low});
}

struct gf_site_real gf_site_cell_real_total(const struct gf_site_cell *cell)
{
    return gf_site_real_add(gf_site_real_add(cell->sums[0].real, cell->sums[1].real),
                            (struct gf_site_real){.high = (double)gf_site_cell_total(cell)});
}

/* INCRBYFLOAT computes with more digits than a double has, so its users never see the last two. */
static struct gf_bytes real_add(struct gf_bytes value, struct gf_site_real amount, bool rounds,
                                char *text)
{
    double number;

    if (!gf_bytes_parse_double(value, &number) || isinf(number))
        return value;
    number = gf_site_real_add((struct gf_site_real){.high = number}, amount).high;
    number = fmax(fmin(number, DBL_MAX), -DBL_MAX);
    if (rounds && fabs(number) >= PLAIN_MIN && fabs(number) < PLAIN_MAX)
        return (struct gf_bytes){text, (size_t)snprintf(text, GF_DOUBLE_TEXT_MAX, "%.15g", number)};
    return (struct gf_bytes){text, gf_double_format(text, number)};
}

void gf_site_cell_take_value(struct gf_site_cell *cell, struct gf_bytes value)
{
    if (gf_site_cell_is_real(cell)) {
        struct gf_site_real total = gf_site_cell_real_total(cell);

        cell->value = value;
        cell->base =
            real_add(value, (struct gf_site_real){-total.high, -total.low}, false, cell->base_text);
    } else {
        cell->base = integer_add(value, -gf_site_cell_total(cell), cell->base_text);
    }
}

static struct gf_bytes base_of(const struct gf_site_cell *cell)
{
    return cell->has_base ? cell->base : GF_BYTES("0");
}

struct gf_bytes gf_site_cell_value(const struct gf_site_cell *cell, char *text)
{
    if (!gf_site_cell_is_real(cell))
        return integer_add(base_of(cell), gf_site_cell_total(cell), text);
    if (cell->value.data)
        return cell->value;
    return real_add(base_of(cell), gf_site_cell_real_total(cell),
                    gf_site_id_kind(cell->id) != GF_SITE_ZSET, text);
}

bool gf_site_cell_overflows(const struct gf_site_cell *cell)
{
    int64_t number;

    return gf_site_cell_has_sums(cell) && !gf_site_cell_is_real(cell) &&
           gf_bytes_parse_i64(base_of(cell), &number) &&
           __builtin_add_overflow(number, gf_site_cell_total(cell), &number);
}

bool gf_site_bases_agree(const struct gf_site_cell *a, const struct gf_site_cell *b)
{
    double first, second;

    if (gf_bytes_equal(base_of(a), base_of(b)))
        return true;
    return (gf_site_cell_is_real(a) || gf_site_cell_is_real(b)) &&
           gf_bytes_parse_double(base_of(a), &first) &&
           gf_bytes_parse_double(base_of(b), &second) && isfinite(first) &&
           fabs(first - second) <= ROUNDING * (fabs(first) + fabs(gf_site_cell_real_total(a).high) +
                                               fabs(gf_site_cell_real_total(b).high));
}

/* ---- bytes ---- */

void gf_site_put_u64(struct gf_buf *out, uint64_t value)
{
    char bytes[10]; /* 64 bits, seven in each byte */
    size_t size = 0;

    for (; value >= 0x80; value >>= 7)
        bytes[size++] = (char)(value | 0x80);
    bytes[size++] = (char)value;
    gf_buf_add(out, (struct gf_bytes){.data = bytes, .size = size});
}

void gf_site_put_numbers(struct gf_buf *out, const void *numbers, size_t size)
{
    for (size_t at = 0; at < size; at += sizeof(uint64_t)) {
        uint64_t number;

        memcpy(&number, (const char *)numbers + at, sizeof(number));
        gf_site_put_u64(out, number);
    }
}

void gf_site_put_bytes(struct gf_buf *out, struct gf_bytes bytes)
{
    gf_site_put_u64(out, bytes.size);
    gf_buf_add(out, bytes);
}

void gf_site_put_id(struct gf_buf *out, enum gf_site_kind kind, struct gf_bytes name)
{
    GF_ASSERT(kind != GF_SITE_NONE);
    gf_site_put_u64(out, 1 + name.size);
    gf_site_put_u64(out, kind);
    gf_buf_add(out, name);
}

void gf_site_put_stamps(struct gf_buf *out, const struct gf_site_cell *cell)
{
    gf_site_put_u64(out, cell->stamp);
    for (size_t i = 0; i < GF_COUNT(cell->sums); i++) {
        const struct gf_site_sum *sum = &cell->sums[i];

        gf_site_put_u64(out, sum->stamp);
        if (sum->stamp == GF_STAMP_NEVER)
            continue;
        gf_site_put_u64(out, sum->stamp - sum->born);
        gf_site_put_u64(out, (uint64_t)sum->total << 1 ^ (sum->total < 0 ? UINT64_MAX : 0));
    }
}

/* Round numbers get short. */
static void double_put(struct gf_buf *out, double number)
{
    uint64_t bits;

    memcpy(&bits, &number, sizeof(bits));
    gf_site_put_u64(out, __builtin_bswap64(bits));
}

/* A bit for each site that has a float, a bit for each of those with a low part, and the parts. */
void gf_site_put_reals(struct gf_buf *out, const struct gf_site_cell *cell)
{
    uint64_t parts = 0;

    for (uint8_t site = 0; site < 2; site++)
        parts |= (cell->sums[site].has_real + 4u * (cell->sums[site].real.low != 0)) << site;
    gf_site_put_u64(out, parts);
    for (uint8_t site = 0; site < 2; site++) {
        if (parts >> site & 1)
            double_put(out, cell->sums[site].real.high);
        if (parts >> site & 4)
            double_put(out, cell->sums[site].real.low);
    }
}

void gf_site_load_numbers(struct gf_loader *loader, void *ret_numbers, size_t size)
{
    for (size_t at = 0; at < size; at += sizeof(uint64_t)) {
        uint64_t number = gf_load_u64(loader);

        memcpy((char *)ret_numbers + at, &number, sizeof(number));
    }
}

struct gf_bytes gf_site_load_id(struct gf_loader *loader)
{
    struct gf_bytes id = gf_load_bytes(loader);
    enum gf_site_kind kind = id.size > 0 ? gf_site_id_kind(id) : GF_SITE_NONE;

    if (kind == GF_SITE_NONE || kind > GF_SITE_LAYER || (id.size > 1 && kind < GF_SITE_HASH))
        gf_loader_fail(loader);
    return id;
}

void gf_site_load_stamps(struct gf_loader *loader, struct gf_site_cell *cell)
{
    cell->stamp = gf_load_u64(loader);
    for (uint8_t site = 0; site < 2; site++) {
        struct gf_site_sum *sum = &cell->sums[site];

        *sum = (struct gf_site_sum){.stamp = gf_load_u64(loader)};
        if (sum->stamp == GF_STAMP_NEVER)
            continue;
        sum->born = sum->stamp - gf_load_u64(loader);
        sum->total = gf_load_i64(loader);
        if (!gf_stamp_is_of(sum->stamp, site) || sum->born > sum->stamp ||
            sum->born < cell->stamp || !gf_site_sum_fits(sum->total)) {
            *sum = (struct gf_site_sum){0};
            gf_loader_fail(loader);
        }
    }
}

static double double_load(struct gf_loader *loader)
{
    uint64_t bits = __builtin_bswap64(gf_load_u64(loader));
    double number;

    memcpy(&number, &bits, sizeof(number));
    return number;
}

void gf_site_load_reals(struct gf_loader *loader, struct gf_site_cell *cell)
{
    uint64_t parts = gf_site_load_up_to(loader, 15);

    for (uint8_t site = 0; site < 2; site++) {
        struct gf_site_sum *sum = &cell->sums[site];

        sum->has_real = parts >> site & 1;
        sum->real.high = sum->has_real ? double_load(loader) : 0;
        sum->real.low = parts >> site & 4 ? double_load(loader) : 0;
        if ((sum->has_real && sum->stamp == GF_STAMP_NEVER) || !isfinite(sum->real.high) ||
            !(fabs(sum->real.low) <= fabs(sum->real.high) * DBL_EPSILON)) {
            *sum = (struct gf_site_sum){0};
            gf_loader_fail(loader);
        }
    }
}
