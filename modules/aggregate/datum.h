/* One value of a row. A row is an array of them, with one for each column.
 *
 * A datum owns nothing. Its text or list is in the request, in a part's answer, in the work, or in
 * the scratch memory of the current row. A stage that needs a row for longer makes a copy.
 */
#pragma once

#include "modules/search/wire.h"

/* A text is compared, hashed and searched without a pause, so its size is limited. */
#define GF_DATUM_TEXT_MAX (8u << 20)
#define GF_DATUM_STEP_SIZE 64u /* bytes of text that count as one step */

/* In the order in which they sort. The numbers cross nodes. */
enum gf_datum_kind {
    GF_DATUM_MISSING, /* the document lacks the field; a reply leaves it out */
    GF_DATUM_NULL,
    GF_DATUM_NUMBER,
    GF_DATUM_TEXT,
    GF_DATUM_LIST, /* of the other kinds: lists do not nest */
};

struct gf_datum {
    enum gf_datum_kind kind;
    uint32_t length; /* bytes of a text, or items of a list */
    union {
        double number;
        const char *text; /* never NULL */
        const struct gf_datum *items;
        uint32_t column; /* in the missing result of an expression: which one the row lacks */
    };
};

#define GF_NULL_DATUM ((struct gf_datum){.kind = GF_DATUM_NULL})

static inline struct gf_datum gf_datum_of_number(double number)
{
    return (struct gf_datum){.kind = GF_DATUM_NUMBER, .number = number};
}

static inline struct gf_datum gf_datum_of_list(const struct gf_datum *items, uint32_t count)
{
    return (struct gf_datum){.kind = GF_DATUM_LIST, .length = count, .items = items};
}

/* gf_datum_of_text - a view of the bytes. If they are too many, it fails the work and is empty. */
struct gf_datum gf_datum_of_text(struct gf_work *work, struct gf_bytes text);

static inline bool gf_datum_exists(struct gf_datum datum)
{
    return datum.kind > GF_DATUM_NULL;
}

static inline struct gf_bytes gf_datum_text(struct gf_datum datum)
{
    GF_ASSERT(datum.kind == GF_DATUM_TEXT);
    return (struct gf_bytes){.data = datum.text, .size = datum.length};
}

/* gf_datum_to_number - a number, or a text that spells one. */
bool gf_datum_to_number(struct gf_datum datum, double *ret_number);

/* gf_datum_to_text - a text, or a number with 12 digits unless it is an integer; otherwise empty.
 *
 * room       GF_DOUBLE_TEXT_MAX bytes, for a number
 */
struct gf_bytes gf_datum_to_text(struct gf_datum datum, char *room);

bool gf_datum_is_true(struct gf_datum datum);

/* gf_datums_compare - a total order of rows: by kind, then by value, with NaN after all numbers.
 * Equal rows have the same hash. */
int gf_datums_compare(struct gf_work *work, const struct gf_datum *a, const struct gf_datum *b,
                      uint32_t count);
uint64_t gf_datums_hash(struct gf_work *work, const struct gf_datum *row, uint32_t count);

/* Memory that is used again and again. It grows inside the work. Zeroed but for `work`: empty. */
struct gf_scratch {
    struct gf_work *work;
    char *block;
    size_t capacity;
    size_t used;
};

/* gf_scratch_alloc - aligned to 8 bytes, not zeroed, valid until the next reset; or NULL. */
void *gf_scratch_alloc(struct gf_scratch *scratch, size_t size);

static inline void gf_scratch_reset(struct gf_scratch *scratch)
{
    scratch->used = 0;
}

/* gf_scratch_text - gf_datum_of_text of a copy. */
struct gf_datum gf_scratch_text(struct gf_scratch *scratch, struct gf_bytes text);

/* gf_datums_size - the bytes of a row with all its texts and lists; a multiple of 8.
 * gf_datums_copy - writes them to `to`, beginning with the row itself. Returns their end. */
size_t gf_datums_size(struct gf_work *work, const struct gf_datum *row, uint32_t count);
char *gf_datums_copy(struct gf_work *work, struct gf_datum *to, const struct gf_datum *row,
                     uint32_t count);

void gf_datums_put(struct gf_search_wire *wire, const struct gf_datum *row, uint32_t count);

/* gf_datums_load - a row in scratch memory, with views of the loader's bytes. NULL: the loader or
 * the work has failed. */
struct gf_datum *gf_datums_load(struct gf_scratch *scratch, struct gf_loader *loader,
                                uint32_t count);

/* gf_datum_load_head - the next datum, but of a list only the length: its items follow. */
struct gf_datum gf_datum_load_head(struct gf_loader *loader);
