/* Stamps and cells: what two sites compare, and their bytes in hints and messages.
 *
 *   a stamp    | Unix time in ms: 44 bits | count: 19 bits | site: 1 bit |
 *
 * A cell is a string, a field, a member, a value that goes whole, or a mark on a string or on such
 * a value (marks.h). Its *id* is one byte for its kind, and then the name of the field, member or
 * mark. Its value is its base plus both sites' sums.
 */
#pragma once

#include "core/buf.h"
#include "modules/keyspace/dump.h"
#include "modules/shapes/packed.h"

#define GF_STAMP_TIME_SHIFT 20
#define GF_STAMP_NEVER 0u     /* of what is absent and has no stamp */
#define GF_STAMP_OLD 1u       /* of what is present and has no stamp */
#define GF_SITE_TEXT_MAX 256u /* bytes of a cell's value that is not stored in one piece */

/* Hints and messages hold these numbers. */
enum gf_site_kind {
    GF_SITE_NONE,
    GF_SITE_STRING,
    GF_SITE_WHOLE, /* any type that is not named here */
    GF_SITE_HASH,
    GF_SITE_SET,
    GF_SITE_ZSET,
    /* Marks. */
    GF_SITE_BIT,     /* of a string */
    GF_SITE_RANK,    /* of a HyperLogLog's register */
    GF_SITE_ELEMENT, /* of a list */
    GF_SITE_ITEM,    /* of a Bloom filter */
    GF_SITE_LAYER,   /* the number of items in one layer of such a filter */
};

/* A float with twice the digits of a double: sums can be far larger than their counter. */
struct gf_site_real {
    double high, low;
};

/* The increments of one site. All zero: there are none. */
struct gf_site_sum {
    uint64_t stamp; /* of the last increment */
    uint64_t born;  /* stamp of the first */
    int64_t total;
    struct gf_site_real real; /* the total of those that were floats ... */
    bool has_real;            /* ... if there were any */
};

/* What this site's unconfirmed sum was when its process started. */
struct gf_site_start {
    uint64_t time_ms; /* of that start; 0: the sum has not been unconfirmed across one */
    int64_t total;
    struct gf_site_real real;
};

struct gf_site_cell {
    struct gf_bytes id;
    uint64_t stamp; /* of the base, or of its removal */
    struct gf_site_sum sums[2];
    struct gf_site_start start;
    bool has_base;
    struct gf_bytes base; /* a view of the value, of a message, or of `text` */
    /* With sums of floats: the text that some site has for just this base and these sums; or NULL.
     * Adding them up again would round differently. */
    struct gf_bytes value;
    struct gf_bytes order; /* of a list in a message: the payload of its positions, or nothing */
    uint64_t echo;         /* a stamp of this site: no earlier message has had this state; or 0 */
    bool has_record;       /* the hint has a field for it ... */
    bool is_unconfirmed;   /* ... in GF_SITE_UNCONFIRMED */
    bool is_dropped;       /* ... or rather had one there, and the filter tells of it */
    bool is_void;          /* all stamps of its record are from before the epoch */
    char text[GF_SITE_TEXT_MAX];
    char base_text[GF_DOUBLE_TEXT_MAX];
};

static inline uint64_t gf_stamp_at(uint64_t time_ms)
{
    return time_ms << GF_STAMP_TIME_SHIFT;
}

static inline uint64_t gf_stamp_max(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static inline bool gf_stamp_is_of(uint64_t stamp, uint8_t site)
{
    return stamp > GF_STAMP_OLD && (stamp & 1) == site;
}

/* gf_stamp_after - the lowest stamp of `site` above `stamp`. */
static inline uint64_t gf_stamp_after(uint64_t stamp, uint8_t site)
{
    return stamp + 1 + ((stamp & 1) == site);
}

/* gf_site_sum_fits - the total has at most 61 bits with its sign. */
static inline bool gf_site_sum_fits(int64_t total)
{
    return total >= -(INT64_C(1) << 60) && total < INT64_C(1) << 60;
}

static inline bool gf_site_kind_is_collection(enum gf_site_kind kind)
{
    return kind >= GF_SITE_HASH && kind <= GF_SITE_ZSET;
}

static inline bool gf_site_kind_is_mark(enum gf_site_kind kind)
{
    return kind >= GF_SITE_BIT;
}

static inline enum gf_site_kind gf_site_id_kind(struct gf_bytes id)
{
    return (enum gf_site_kind)(uint8_t)id.data[0];
}

static inline struct gf_bytes gf_site_id_name(struct gf_bytes id)
{
    return (struct gf_bytes){.data = id.data + 1, .size = id.size - 1};
}

static inline bool gf_site_cell_has_sums(const struct gf_site_cell *cell)
{
    return cell->sums[0].stamp != GF_STAMP_NEVER || cell->sums[1].stamp != GF_STAMP_NEVER;
}

static inline bool gf_site_cell_is_live(const struct gf_site_cell *cell)
{
    return cell->has_base || gf_site_cell_has_sums(cell);
}

static inline int64_t gf_site_cell_total(const struct gf_site_cell *cell)
{
    return cell->sums[0].total + cell->sums[1].total;
}

static inline bool gf_site_cell_is_real(const struct gf_site_cell *cell)
{
    return cell->sums[0].has_real || cell->sums[1].has_real;
}

struct gf_site_real gf_site_real_add(struct gf_site_real a, struct gf_site_real b);
struct gf_site_real gf_site_real_subtract(struct gf_site_real a, struct gf_site_real b);

/* gf_site_cell_real_total - of all its sums, with those of integers. */
struct gf_site_real gf_site_cell_real_total(const struct gf_site_cell *cell);

/* gf_site_cell_newest - the highest of its stamps. */
uint64_t gf_site_cell_newest(const struct gf_site_cell *cell);

/* gf_site_cell_own - the stamp of the last write by `site` that it holds, or GF_STAMP_NEVER. */
uint64_t gf_site_cell_own(const struct gf_site_cell *cell, uint8_t site);

/* gf_site_cell_erase - drops a base below the floor, and sums that began below the floor or the
 * base. Returns true if it dropped anything. */
bool gf_site_cell_erase(struct gf_site_cell *cell, uint64_t floor);

/* gf_site_cell_join - takes from `other` what is later there. Returns true if there was any. */
bool gf_site_cell_join(struct gf_site_cell *cell, const struct gf_site_cell *other);

/* gf_site_cell_has_sums_of - both have seen the same increments. */
bool gf_site_cell_has_sums_of(const struct gf_site_cell *cell, const struct gf_site_cell *other);

/* gf_site_cell_take_value - the cell has its sums, and gets the base that gives this value. */
void gf_site_cell_take_value(struct gf_site_cell *cell, struct gf_bytes value);

/* gf_site_cell_value - its base plus its sums. A base that is no number stays as it is. `text` has
 * GF_DOUBLE_TEXT_MAX bytes. */
struct gf_bytes gf_site_cell_value(const struct gf_site_cell *cell, char *text);

/* gf_site_cell_overflows - that is an integer beyond 64 bits. */
bool gf_site_cell_overflows(const struct gf_site_cell *cell);

/* gf_site_bases_agree - they are equal, but for what rounding does to sums of floats. */
bool gf_site_bases_agree(const struct gf_site_cell *a, const struct gf_site_cell *b);

/* ---- bytes, in the form that gf_loader reads ---- */

void gf_site_put_u64(struct gf_buf *out, uint64_t value);
/* gf_site_put_numbers - a struct that has only fields of 64 bits. */
void gf_site_put_numbers(struct gf_buf *out, const void *numbers, size_t size);
void gf_site_put_bytes(struct gf_buf *out, struct gf_bytes bytes);
void gf_site_put_id(struct gf_buf *out, enum gf_site_kind kind, struct gf_bytes name);
/* gf_site_put_stamps - the stamp and the sums. gf_site_put_reals - the floats of those sums. */
void gf_site_put_stamps(struct gf_buf *out, const struct gf_site_cell *cell);
void gf_site_put_reals(struct gf_buf *out, const struct gf_site_cell *cell);

/* These fail the loader on what cannot be. */
void gf_site_load_numbers(struct gf_loader *loader, void *ret_numbers, size_t size);
struct gf_bytes gf_site_load_id(struct gf_loader *loader);
void gf_site_load_stamps(struct gf_loader *loader, struct gf_site_cell *cell);
void gf_site_load_reals(struct gf_loader *loader, struct gf_site_cell *cell);

static inline struct gf_bytes gf_site_bytes(const struct gf_buf *buf)
{
    return (struct gf_bytes){.data = buf->data, .size = buf->size};
}

/* gf_site_load_up_to - a higher number fails the loader, and gives 0. */
static inline uint64_t gf_site_load_up_to(struct gf_loader *loader, uint64_t max)
{
    uint64_t value = gf_load_u64(loader);

    if (value > max)
        gf_loader_fail(loader);
    return value > max ? 0 : value;
}

static inline struct gf_loader gf_site_loader(struct gf_bytes bytes)
{
    const char *at = bytes.size > 0 ? bytes.data : "";

    return (struct gf_loader){.at = at, .end = at + bytes.size};
}
