/* The best rows so far of a search: a heap with the worst of them on top. */
#pragma once

#include "modules/query/work.h"

enum gf_page_order {
    GF_PAGE_UNORDERED, /* the first rows that come */
    GF_PAGE_ASCENDING,
    GF_PAGE_DESCENDING,
    GF_PAGE_NEAREST, /* by distances[0] */
};

enum gf_page_content {
    GF_PAGE_UNLOADED,
    GF_PAGE_LOADED,
    GF_PAGE_GONE, /* the key had matched, but no longer does */
};

/* Rows are ordered by `number`, `text` and `key`. A row whose number is NAN lacks the sort value,
 * and comes last in both directions. */
struct gf_page_row {
    double number;
    struct gf_bytes text;
    struct gf_bytes key;
    double score;
    double *distances;
    struct gf_bytes fields; /* on the origin: as the part has sent them */
    uint32_t fields_count;
    uint32_t doc;  /* on a part */
    uint32_t part; /* on the origin */
    enum gf_page_content content;
};

struct gf_page {
    struct gf_work *work;
    enum gf_page_order order;
    struct gf_page_row *rows; /* in the work's memory */
    uint64_t count;
    uint64_t capacity; /* 0 if the work has failed */
};

struct gf_page gf_page_of(struct gf_work *work, enum gf_page_order order, uint64_t capacity);

/* gf_page_is_closed_to - whether the page is full of rows that come before any with this number. */
bool gf_page_is_closed_to(const struct gf_page *page, double number);

/* gf_page_wants - whether gf_page_offer would take the row. */
bool gf_page_wants(const struct gf_page *page, const struct gf_page_row *row);

/* gf_page_offer - copies the struct, if there is room or a worse row to drop. */
void gf_page_offer(struct gf_page *page, const struct gf_page_row *row);

/* gf_page_sort - puts the best row first. No more may be offered. */
void gf_page_sort(struct gf_page *page);
