/* Choosing and sorting the best rows. */
#include "modules/search/page.h"

#include <math.h>

struct gf_page gf_page_of(struct gf_work *work, enum gf_page_order order, uint64_t capacity)
{
    struct gf_page page = {.work = work, .order = order};

    page.rows = gf_work_alloc(work, capacity, sizeof(*page.rows));
    page.capacity = page.rows ? capacity : 0;
    return page;
}

static int numbers_compare(const struct gf_page *page, double a, double b)
{
    if (isnan(a) || isnan(b))
        return !isnan(b) - !isnan(a);
    return page->order == GF_PAGE_DESCENDING ? (a < b) - (a > b) : (a > b) - (a < b);
}

static int values_compare(const struct gf_page *page, const struct gf_page_row *a,
                          const struct gf_page_row *b)
{
    int order;

    if (page->order == GF_PAGE_NEAREST)
        return numbers_compare(page, a->distances[0], b->distances[0]);
    order = numbers_compare(page, a->number, b->number);
    if (order != 0 || a->text.size + b->text.size == 0)
        return order;
    return page->order == GF_PAGE_DESCENDING ? gf_bytes_compare(b->text, a->text)
                                             : gf_bytes_compare(a->text, b->text);
}

static bool is_before(const struct gf_page *page, const struct gf_page_row *a,
                      const struct gf_page_row *b)
{
    int order = values_compare(page, a, b);

    gf_work_step(page->work, 1 + (a->text.size + a->key.size) / GF_PACE_STEP_SIZE);
    return (order != 0 ? order : gf_bytes_compare(a->key, b->key)) < 0;
}

bool gf_page_is_closed_to(const struct gf_page *page, double number)
{
    return page->count == page->capacity &&
           (page->count == 0 || page->order == GF_PAGE_UNORDERED ||
            numbers_compare(page, number, page->rows[0].number) > 0);
}

bool gf_page_wants(const struct gf_page *page, const struct gf_page_row *row)
{
    return page->count < page->capacity || (page->count > 0 && page->order != GF_PAGE_UNORDERED &&
                                            is_before(page, row, page->rows));
}

/* Puts `row` in the place of the top of a heap of `count` rows. */
static void top_replace(struct gf_page *page, struct gf_page_row row, uint64_t count)
{
    struct gf_page_row *rows = page->rows;
    uint64_t at = 0;

    for (uint64_t child = 1; child < count; at = child, child = 2 * at + 1) {
        child += child + 1 < count && is_before(page, &rows[child], &rows[child + 1]);
        if (!is_before(page, &row, &rows[child]))
            break;
        rows[at] = rows[child];
    }
    rows[at] = row;
}

static void row_push(struct gf_page *page, const struct gf_page_row *row)
{
    uint64_t at = page->count++;

    if (page->order != GF_PAGE_UNORDERED)
        for (; at > 0 && is_before(page, &page->rows[(at - 1) / 2], row); at = (at - 1) / 2)
            page->rows[at] = page->rows[(at - 1) / 2];
    page->rows[at] = *row;
}

void gf_page_offer(struct gf_page *page, const struct gf_page_row *row)
{
    if (page->count < page->capacity)
        row_push(page, row);
    else if (gf_page_wants(page, row))
        top_replace(page, *row, page->count);
}

void gf_page_sort(struct gf_page *page)
{
    if (page->order == GF_PAGE_UNORDERED)
        return;
    for (uint64_t count = page->count; count > 1 && gf_work_ok(page->work); count--) {
        struct gf_page_row last = page->rows[count - 1];

        page->rows[count - 1] = page->rows[0];
        top_replace(page, last, count - 1);
    }
}
