/* Choosing and sorting the best rows. */
#include "modules/search/page.h"

#include <math.h>

#include "modules/search/top.h"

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

static bool is_before(const void *context, const void *first, const void *second)
{
    const struct gf_page_row *a = first, *b = second;
    const struct gf_page *page = context;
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

static struct gf_top top_of(const struct gf_page *page)
{
    return (struct gf_top){page->rows, sizeof(*page->rows), is_before, page};
}

void gf_page_offer(struct gf_page *page, const struct gf_page_row *row)
{
    if (!gf_page_wants(page, row))
        return;
    if (page->order == GF_PAGE_UNORDERED)
        page->rows[page->count++] = *row;
    else if (page->count < page->capacity)
        gf_top_add(top_of(page), page->count++, row);
    else
        gf_top_replace(top_of(page), page->count, row);
}

void gf_page_sort(struct gf_page *page)
{
    struct gf_page_row room;

    if (page->order != GF_PAGE_UNORDERED)
        gf_top_sort(top_of(page), page->count, &room, page->work);
}
