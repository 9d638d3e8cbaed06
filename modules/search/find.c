/* FT.SEARCH on the origin: from the answers of the parts to one page of rows. */
#include "modules/search/find.h"

#include "modules/search/top.h"
#include "modules/search/wire.h"

#define ROW_SIZE_MIN 2u

static void content_load(struct gf_work *work, struct gf_loader *loader, struct gf_page_row *row)
{
    uint64_t content = gf_load_u64(loader);

    if (content > GF_PAGE_GONE)
        gf_loader_fail(loader);
    row->content = (enum gf_page_content)content;
    row->fields.data = loader->at;
    while (content == GF_PAGE_LOADED && gf_load_u64(loader) != 0 && gf_work_step(work, 1)) {
        (void)gf_load_bytes(loader); /* the reply reads them */
        (void)gf_load_bytes(loader);
        row->fields_count++;
    }
    row->fields.size = (size_t)(loader->at - row->fields.data);
}

static bool row_load(const struct gf_find *find, struct gf_loader *loader, struct gf_page_row *row)
{
    uint32_t count = find->selection->tree.distances_count;
    struct gf_work *work = find->plan.work;

    row->key = gf_load_bytes(loader);
    if (find->order != GF_PAGE_UNORDERED) {
        row->number = gf_load_double(loader);
        row->text = gf_load_bytes(loader);
    }
    if (find->with_scores)
        row->score = gf_load_double(loader);
    if (count > 0)
        row->distances = gf_work_alloc(work, count, sizeof(*row->distances));
    for (uint32_t i = 0; row->distances && i < count; i++)
        row->distances[i] = gf_load_double(loader);
    content_load(work, loader, row);
    return gf_work_step(work, 1) && gf_loader_ok(loader);
}

/* Release 0.2.0 sends rows in an order of its own. Pages fit together if they keep that order. */
static double rank_after(double last, struct gf_bytes key)
{
    double rank = (double)gf_key_rank(key);

    return rank >= last ? rank : last + 1;
}

/* The rows in the answer of one part. */
struct source {
    struct gf_loader loader;
    uint64_t left;
    struct gf_page_row row; /* the last that was read */
};

static struct source source_open(struct gf_find *find, uint32_t part, struct gf_bytes answer)
{
    struct source source = {.loader = gf_search_loader(answer), .row.part = part};
    uint64_t total = gf_load_u64(&source.loader);

    source.left = gf_load_count(&source.loader, ROW_SIZE_MIN);
    if (total > UINT32_MAX || source.left > total)
        gf_loader_fail(&source.loader);
    find->total += total;
    return source;
}

static bool source_next(const struct gf_find *find, struct source *source)
{
    struct gf_page_row *row = &source->row;

    *row = (struct gf_page_row){.number = row->number, .part = row->part};
    if (source->left == 0 || !row_load(find, &source->loader, row)) {
        gf_search_loaded(find->plan.work, &source->loader);
        return false;
    }
    source->left--;
    if (find->order == GF_PAGE_UNORDERED)
        row->number = rank_after(row->number, row->key);
    return true;
}

static void parts_offer(struct gf_find *find, const struct gf_bytes *answers)
{
    for (uint32_t i = 0; i < find->plan.request.parts_count; i++)
        for (struct source source = source_open(find, i, answers[i]); source_next(find, &source);)
            gf_page_offer(&find->page, &source.row);
}

static bool part_is_later(const void *context, const void *first, const void *second)
{
    const struct source *sources = context;
    const struct gf_page_row *a = &sources[*(const uint32_t *)first].row;
    const struct gf_page_row *b = &sources[*(const uint32_t *)second].row;

    return a->number != b->number ? a->number > b->number : gf_bytes_compare(a->key, b->key) > 0;
}

/* Rows that go by rank come in order, so those behind the page are not even read. */
static void parts_interleave(struct gf_find *find, const struct gf_bytes *answers)
{
    uint32_t parts_count = find->plan.request.parts_count, count = 0;
    struct gf_work *work = find->plan.work;
    struct source *sources = gf_work_alloc(work, parts_count, sizeof(*sources));
    uint32_t *parts = gf_work_alloc(work, parts_count, sizeof(*parts));
    struct gf_top heap = {parts, sizeof(*parts), part_is_later, sources};

    for (uint32_t part = 0; part < parts_count && gf_work_ok(work); part++) {
        sources[part] = source_open(find, part, answers[part]);
        if (source_next(find, &sources[part]))
            gf_top_add(heap, count++, &part);
    }
    while (count > 0 && find->page.count < find->page.capacity) {
        uint32_t part = parts[0];

        gf_page_offer(&find->page, &sources[part].row);
        if (!source_next(find, &sources[part]))
            part = parts[--count];
        gf_top_replace(heap, count, &part);
    }
}

static uint64_t rows_count(const struct gf_find *find, const struct gf_bytes *answers)
{
    uint64_t count = 0;

    for (uint32_t i = 0; i < find->plan.request.parts_count; i++) {
        struct gf_loader loader = gf_search_loader(answers[i]);

        (void)gf_load_u64(&loader); /* the total */
        count += gf_load_count(&loader, ROW_SIZE_MIN);
    }
    return count;
}

static struct gf_page page_reorder(struct gf_page from, enum gf_page_order order)
{
    struct gf_page page = gf_page_of(from.work, order, from.count);

    for (uint64_t i = 0; i < from.count && gf_work_ok(from.work); i++)
        gf_page_offer(&page, &from.rows[i]);
    return page;
}

static struct gf_page page_reorder_by_key(struct gf_page from)
{
    for (uint64_t i = 0; i < from.count; i++)
        from.rows[i].number = 0;
    return page_reorder(from, GF_PAGE_ASCENDING);
}

static void page_cut(struct gf_page *page, uint64_t offset, uint64_t limit)
{
    if (page->count <= offset) {
        page->count = 0;
        return;
    }
    page->rows += offset;
    page->count = page->count - offset < limit ? page->count - offset : limit;
}

/* Only the reply repeats the names of distances in each row, and it cannot stop half-way. */
static void distances_charge(const struct gf_find *find)
{
    for (uint32_t i = 0; find->has_content && i < find->columns_count; i++)
        if (!find->columns[i].source)
            gf_budget_take(&find->plan.work->budget,
                           find->page.count * (find->columns[i].name.size + GF_DOUBLE_TEXT_MAX));
}

static void rows_merge(struct gf_find *find, const struct gf_bytes *answers)
{
    uint64_t nearest = gf_selection_nearest(find->selection);
    bool reorders = gf_find_reorders_nearest(find);

    find->page = gf_page_of(find->plan.work, reorders ? GF_PAGE_NEAREST : find->order,
                            gf_find_rows_needed(find, rows_count(find, answers)));
    if (find->order == GF_PAGE_UNORDERED)
        parts_interleave(find, answers);
    else
        parts_offer(find, answers);
    if (reorders)
        find->page = page_reorder(find->page, find->order);
    else if (find->order == GF_PAGE_UNORDERED && find->total <= GF_FIND_FEW)
        find->page = page_reorder_by_key(find->page);
    gf_page_sort(&find->page);
    page_cut(&find->page, find->offset, find->limit);
    distances_charge(find);
    find->total = find->total < nearest ? find->total : nearest;
}

static bool lacks_contents(const struct gf_page *page)
{
    for (uint64_t i = 0; i < page->count && gf_work_step(page->work, 1); i++)
        if (page->rows[i].content == GF_PAGE_UNLOADED)
            return true;
    return false;
}

/* The rows get copies of their bytes, because the answers do not last through another round. */
static void contents_ask(struct gf_page *page, struct gf_search_wire *question)
{
    for (uint64_t i = 0; i < page->count && gf_work_step(page->work, 1); i++) {
        struct gf_page_row *row = &page->rows[i];

        row->key = gf_work_copy(page->work, row->key);
        row->text = gf_work_copy(page->work, row->text);
        row->fields = gf_work_copy(page->work, row->fields);
        if (row->content == GF_PAGE_UNLOADED) {
            gf_search_put_u64(question, row->part);
            gf_search_put_bytes(question, row->key);
        }
    }
}

static void contents_merge(struct gf_page *page, const struct gf_bytes *answers, uint32_t count)
{
    struct gf_loader *loaders = gf_work_alloc(page->work, count, sizeof(*loaders));

    if (!loaders)
        return;
    for (uint32_t i = 0; i < count; i++)
        loaders[i] = gf_search_loader(answers[i]);
    for (uint64_t i = 0; i < page->count && gf_work_step(page->work, 1); i++)
        if (page->rows[i].content == GF_PAGE_UNLOADED)
            content_load(page->work, &loaders[page->rows[i].part], &page->rows[i]);
    for (uint32_t i = 0; i < count; i++)
        gf_search_loaded(page->work, &loaders[i]);
}

static void gone_rows_drop(struct gf_find *find)
{
    struct gf_page *page = &find->page;
    uint64_t kept = 0;

    for (uint64_t i = 0; i < page->count && gf_work_step(page->work, 1); i++)
        if (page->rows[i].content != GF_PAGE_GONE)
            page->rows[kept++] = page->rows[i];
    find->total -= page->count - kept;
    page->count = kept;
}

/* A write after the match may have changed the number that a row was sorted by. */
static void changed_rows_sort(struct gf_find *find)
{
    struct gf_page *page = &find->page;
    bool has_changed = false;

    for (uint64_t i = 0; i < page->count && gf_work_step(page->work, 1); i++) {
        struct gf_bytes text;
        double number;

        if (gf_find_shown_number(find, &page->rows[i], &text) &&
            gf_bytes_parse_double(text, &number)) {
            has_changed |= number != page->rows[i].number;
            page->rows[i].number = number;
        }
    }
    if (has_changed) {
        *page = page_reorder(*page, find->order);
        gf_page_sort(page);
    }
}

static void round_begin(struct gf_find *find, enum gf_find_round round, struct gf_search_wire *wire)
{
    GF_ASSERT(round == find->round + 1);
    find->round = round;
    gf_search_put_u64(wire, round);
}

static enum gf_search_next find_merge(struct gf_search_plan *plan, const struct gf_bytes *answers,
                                      struct gf_buf *question)
{
    struct gf_search_wire wire = {plan->work, question};
    struct gf_find *find = (struct gf_find *)plan;

    switch (find->round) {
    case GF_FIND_STATISTICS:
        round_begin(find, GF_FIND_ROWS, &wire);
        gf_selection_sum(find->selection, answers, question);
        break;
    case GF_FIND_ROWS:
        rows_merge(find, answers);
        if (find->loads_keys && lacks_contents(&find->page)) {
            round_begin(find, GF_FIND_CONTENTS, &wire);
            contents_ask(&find->page, &wire);
        }
        break;
    case GF_FIND_CONTENTS:
        contents_merge(&find->page, answers, plan->request.parts_count);
        break;
    }
    gone_rows_drop(find);
    if (question->size == 0 && find->sort_number_name.size > 0)
        changed_rows_sort(find);
    if (!gf_work_ok(plan->work))
        return GF_SEARCH_FAILED;
    return question->size > 0 ? GF_SEARCH_ASK_AGAIN : GF_SEARCH_REPLY;
}

const struct gf_search_engine gf_search_engine = {
    .parse = gf_find_parse,
    .answer = gf_find_answer,
    .merge = find_merge,
    .reply = gf_find_reply,
    .destroy = gf_find_destroy,
};
