/* Two versions of a cell become one, whatever the order in which they arrive. */
#include "modules/sites/cell.h"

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
    return is_changed;
}

struct gf_bytes gf_site_text_add(struct gf_bytes value, int64_t amount, char *text)
{
    int64_t number;

    if (amount == 0 || !gf_bytes_parse_i64(value, &number))
        return value;
    return gf_bytes_of_i64(text, (int64_t)((uint64_t)number + (uint64_t)amount));
}

void gf_site_put_u64(struct gf_buf *out, uint64_t value)
{
    char bytes[10]; /* 64 bits, seven in each byte */
    size_t size = 0;

    for (; value >= 0x80; value >>= 7)
        bytes[size++] = (char)(value | 0x80);
    bytes[size++] = (char)value;
    gf_buf_add(out, (struct gf_bytes){.data = bytes, .size = size});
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

struct gf_bytes gf_site_load_id(struct gf_loader *loader)
{
    struct gf_bytes id = gf_load_bytes(loader);
    enum gf_site_kind kind = id.size > 0 ? gf_site_id_kind(id) : GF_SITE_NONE;

    if (kind == GF_SITE_NONE || kind > GF_SITE_ZSET ||
        (id.size > 1 && !gf_site_kind_is_collection(kind)))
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
