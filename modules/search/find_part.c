/* FT.SEARCH on one part: its best rows, and their contents. */
#include <math.h>

#include "core/text.h"
#include "modules/query/contenders.h"
#include "modules/query/nearest.h"
#include "modules/search/find.h"
#include "modules/search/unsorted.h"
#include "modules/search/wire.h"

#define EAGER_ROWS_MAX 32u /* loading so many in vain costs about as much as another round */
#define TRIES_PER_MATCH 4u /* so many numbers in order cost as much as reading that of one match */
#define RANKS 0x1p52       /* see gf_key_rank */

/* ---- inside the index ---------------------------------------------------------------------- */

static void sort_value_set(const struct gf_find *find, const struct gf_matches *matches,
                           struct gf_page_row *row)
{
    const struct gf_index *index = matches->match.index;
    bool has_value = true;

    if (find->sort == GF_FIND_BY_NOTHING)
        row->number = (double)gf_key_rank(gf_index_key(index, row->doc));
    else if (find->sort == GF_FIND_BY_DISTANCE)
        row->number = gf_nearest_distance(&matches->match, find->sort_column.distance, row->doc);
    else if (find->sort == GF_FIND_BY_NUMBER)
        has_value = gf_index_number(index, find->sort_field, row->doc, 0, &row->number);
    else if (find->sort == GF_FIND_BY_TEXT)
        has_value = gf_index_sort_text(index, find->sort_field, row->doc, &row->text);
    if (!has_value)
        row->number = NAN;
    row->text = gf_text_head(row->text, GF_TERM_SIZE_MAX);
}

static void page_fill_from_matches(const struct gf_find *find, const struct gf_matches *matches,
                                   struct gf_page *page)
{
    struct gf_match_walk walk = gf_match_walk(&matches->match);

    page->count = 0;
    for (uint32_t doc; gf_match_next(&walk, &doc);) {
        struct gf_page_row row = {.doc = doc};

        sort_value_set(find, matches, &row);
        if (!gf_page_is_closed_to(page, row.number)) {
            row.key = gf_index_key(matches->match.index, doc);
            gf_page_offer(page, &row);
        }
    }
}

static void page_fill_from_scores(const struct gf_matches *matches, struct gf_page *page)
{
    struct gf_page_row row = {0};
    struct gf_contenders walk;
    double least = -INFINITY;

    GF_ASSERT(page->order == GF_PAGE_DESCENDING);
    gf_contenders_init(&walk, &matches->scoring, page->capacity);
    while (gf_contenders_next(&walk, least, &row.doc)) {
        row.number = gf_score(&matches->scoring, row.doc);
        if (row.number < least)
            continue;
        row.key = gf_index_key(matches->match.index, row.doc);
        gf_page_offer(page, &row);
        if (page->count == page->capacity)
            least = page->rows[0].number;
    }
    gf_contenders_deinit(&walk);
}

/* Where matches are dense, the first numbers of the sort field fill the page. Returns false if that
 * would take longer than a look at every match. */
static bool page_fill_from_numbers(const struct gf_find *find, const struct gf_match *match,
                                   struct gf_page *page)
{
    const struct gf_field *field = find->sort_field;
    uint64_t tries = TRIES_PER_MATCH * match->total;
    struct gf_page_row row = {0};
    struct gf_number_walk walk;

    if (find->sort != GF_FIND_BY_NUMBER || page->capacity == match->total ||
        (field->flags & GF_FIELD_NOINDEX) || gf_index_is_multivalued(match->index, field))
        return false;
    walk = gf_index_numbers(match->index, field, gf_match_bounds(match, field),
                            page->order == GF_PAGE_DESCENDING);
    if (walk.left / match->total * page->capacity > tries)
        return false;
    while (gf_number_walk_next(&walk, &row.number, &row.doc) &&
           !gf_page_is_closed_to(page, row.number)) {
        if (tries-- == 0 || !gf_work_step(page->work, 1))
            return false;
        if (gf_match_has(match, row.doc)) {
            row.key = gf_index_key(match->index, row.doc);
            gf_page_offer(page, &row);
        }
    }
    return page->count == page->capacity;
}

static void page_fill(const struct gf_find *find, const struct gf_matches *matches,
                      struct gf_page *page)
{
    if (find->sort == GF_FIND_BY_SCORE) {
        page_fill_from_scores(matches, page);
    } else if (find->sort != GF_FIND_BY_NOTHING) {
        if (!page_fill_from_numbers(find, &matches->match, page))
            page_fill_from_matches(find, matches, page);
    } else if (!gf_unsorted_fill(&matches->match, page)) {
        page->order = GF_PAGE_ASCENDING;
        page_fill_from_matches(find, matches, page);
        gf_page_sort(page);
    }
}

/* Gives the row all that it needs of the index, in memory of its own. */
static void row_detach(const struct gf_find *find, const struct gf_matches *matches,
                       struct gf_page_row *row)
{
    uint32_t count = find->selection->tree.distances_count;
    struct gf_work *work = find->plan.work;

    row->key = gf_work_copy(work, row->key);
    row->text = gf_work_copy(work, row->text);
    if (find->with_scores)
        row->score = gf_score(&matches->scoring, row->doc);
    if (count > 0)
        row->distances = gf_work_alloc(work, count, sizeof(*row->distances));
    for (uint32_t i = 0; row->distances && i < count; i++)
        row->distances[i] = gf_nearest_distance(&matches->match, i, row->doc);
}

static struct gf_page page_choose(const struct gf_find *find, const struct gf_matches *matches)
{
    uint64_t total = matches->match.total, needed = gf_find_rows_needed(find, total);
    struct gf_work *work = find->plan.work;
    struct gf_page page = find->sort == GF_FIND_BY_LOADED_TEXT && needed > 0
                              ? gf_page_of(work, GF_PAGE_UNORDERED, total)
                              : gf_page_of(work, find->order, needed);

    if (page.capacity > 0)
        page_fill(find, matches, &page);
    for (uint64_t i = 0; i < page.count && gf_work_step(work, 1); i++)
        row_detach(find, matches, &page.rows[i]);
    return page;
}

/* ---- outside the index --------------------------------------------------------------------- */

struct sender {
    struct gf_find *find;
    struct gf_search_host *host;
    struct gf_search_wire wire;
};

/* Returns whether the host wants to know the key after this one, too. */
static bool key_prefetch(const struct sender *sender, struct gf_bytes key)
{
    return sender->host->prefetch && sender->host->prefetch(sender->host, key);
}

static void sort_value_load(const struct sender *sender, struct gf_content *content,
                            struct gf_page_row *row)
{
    struct gf_bytes text;

    row->number = NAN;
    if (!gf_content_open(content, sender->host, row->key))
        return;
    if (gf_content_get(content, sender->find->sort_column.source, &text) &&
        content->kind != GF_LOADED_NULL) {
        row->number = 0;
        row->text = gf_text_head(text, GF_TERM_SIZE_MAX);
    }
    gf_content_close(content);
}

static struct gf_page page_choose_by_loading(const struct sender *sender, struct gf_page all)
{
    struct gf_find *find = sender->find;
    struct gf_page page = gf_page_of(all.work, find->order, gf_find_rows_needed(find, all.count));
    /* In any dialect, the first value sorts. */
    struct gf_content content = {.plan = &find->plan, .is_peek = true};

    for (uint64_t i = 0; i < all.count && gf_work_ok(all.work); i++) {
        struct gf_page_row *row = &all.rows[i];

        for (uint64_t next = i; next < all.count && key_prefetch(sender, all.rows[next].key);)
            next++;
        sort_value_load(sender, &content, row);
        if (gf_page_wants(&page, row)) {
            row->text = gf_work_copy(all.work, row->text);
            gf_page_offer(&page, row);
        }
    }
    gf_content_deinit(&content);
    return page;
}

static void field_put(struct sender *sender, struct gf_bytes identifier, struct gf_bytes name,
                      struct gf_bytes value)
{
    struct gf_highlight *highlight = &sender->find->highlight;

    if (highlight->is_wanted)
        value = gf_highlight_apply(highlight, identifier, value);
    gf_search_put_u64(&sender->wire, 1);
    gf_search_put_bytes(&sender->wire, name);
    gf_search_put_bytes(&sender->wire, value);
}

static void field_visit(void *context, struct gf_bytes name, struct gf_bytes value)
{
    field_put(context, name, name, value);
}

static void content_put(struct sender *sender, struct gf_bytes key)
{
    struct gf_find *find = sender->find;

    if (!gf_content_open(&find->content, sender->host, key)) {
        gf_search_put_u64(&sender->wire, GF_PAGE_GONE);
        return;
    }
    gf_search_put_u64(&sender->wire, GF_PAGE_LOADED);
    for (uint32_t i = 0; i < find->columns_count && gf_work_step(find->plan.work, 1); i++) {
        const struct gf_find_column *column = &find->columns[i];
        struct gf_bytes value;

        if (column->source && gf_content_get(&find->content, column->source, &value))
            field_put(sender, column->identifier, column->name, value);
    }
    if (find->returns_all)
        gf_content_visit(&find->content, field_visit, sender);
    gf_search_put_u64(&sender->wire, 0);
    gf_content_close(&find->content);
}

static void row_put(struct sender *sender, const struct gf_page_row *row, bool with_content)
{
    const struct gf_find *find = sender->find;

    gf_search_put_bytes(&sender->wire, row->key);
    if (find->order != GF_PAGE_UNORDERED) {
        gf_search_put_double(&sender->wire, row->number);
        gf_search_put_bytes(&sender->wire, row->text);
    }
    if (find->with_scores)
        gf_search_put_double(&sender->wire, row->score);
    for (uint32_t i = 0; i < find->selection->tree.distances_count; i++)
        gf_search_put_double(&sender->wire, row->distances[i]);
    if (with_content)
        content_put(sender, row->key);
    else
        gf_search_put_u64(&sender->wire, GF_PAGE_UNLOADED);
}

/* Whether the page has room for all rows of a part, unless other parts have more matches. */
static bool all_rows_fit(const struct gf_find *find, uint64_t count, uint64_t total)
{
    uint32_t parts_count = find->plan.request.parts_count;
    uint64_t rivals = parts_count == 1 ? count : total * parts_count;

    return find->offset == 0 && rivals <= find->limit &&
           rivals <= gf_selection_nearest(find->selection);
}

/* Ranks are spread evenly, so that of a row tells how many matches of the other parts come before
 * it, if each has `total` too. The guess allows for two standard deviations. */
static bool is_likely_shown(const struct gf_find *find, uint64_t place, double rank, uint64_t total)
{
    double others = rank / RANKS * (double)total * (find->plan.request.parts_count - 1);
    double expected = (double)place + others, doubt = 2 * sqrt(others);

    return expected + doubt >= (double)find->offset &&
           expected - doubt <= (double)(find->offset + find->limit - 1);
}

/* Whether a row gets its content at once. A wrong guess costs time. */
static bool loads_eagerly(const struct sender *sender, const struct gf_page *page, uint64_t place,
                          uint64_t total)
{
    const struct gf_find *find = sender->find;
    uint32_t parts_count = find->plan.request.parts_count;
    bool is_unordered = find->order == GF_PAGE_UNORDERED;

    if (!find->loads_keys || (is_unordered && page->count > find->offset + find->limit))
        return false;
    if (sender->host->use && sender->host->evicts_by_use)
        return all_rows_fit(find, page->count, total);
    if (find->offset == 0 && total * parts_count <= find->limit)
        return true;
    if (is_unordered && total > GF_FIND_FEW && find->offset <= EAGER_ROWS_MAX)
        return is_likely_shown(find, place, page->rows[place].number, total);
    return page->count <= EAGER_ROWS_MAX;
}

static void rows_prefetch(const struct sender *sender, const struct gf_page *page, uint64_t place,
                          uint64_t total)
{
    while (place < page->count && loads_eagerly(sender, page, place, total) &&
           key_prefetch(sender, page->rows[place].key))
        place++;
}

static bool rows_answer(struct sender *sender, struct gf_bytes statistics)
{
    struct gf_find *find = sender->find;
    struct gf_matches matches;
    struct gf_page page;

    if (!gf_matches_open(&matches, find->selection, sender->host, statistics))
        return false;
    page = page_choose(find, &matches);
    if (!gf_matches_close(&matches))
        return false;
    if (find->sort == GF_FIND_BY_LOADED_TEXT)
        page = page_choose_by_loading(sender, page);

    gf_search_put_u64(&sender->wire, matches.match.total);
    gf_search_put_u64(&sender->wire, page.count);
    for (uint64_t i = 0; i < page.count && gf_work_step(page.work, 1); i++) {
        if (sender->host->prefetch)
            rows_prefetch(sender, &page, i, matches.match.total);
        row_put(sender, &page.rows[i], loads_eagerly(sender, &page, i, matches.match.total));
    }
    return gf_work_ok(page.work);
}

static bool contents_answer(struct sender *sender, struct gf_loader *question)
{
    uint32_t count = 0;
    const struct gf_bytes *keys =
        gf_search_load_keys(sender->wire.work, question, sender->host->part, &count);
    const bool *are_matches =
        gf_selection_confirm_keys(sender->find->selection, sender->host, keys, count);

    for (uint32_t i = 0; i < count && gf_work_step(sender->wire.work, 1); i++) {
        for (uint32_t next = i; are_matches[i] && next < count && key_prefetch(sender, keys[next]);)
            next++;
        if (are_matches[i])
            content_put(sender, keys[i]);
        else
            gf_search_put_u64(&sender->wire, GF_PAGE_GONE);
    }
    return gf_work_ok(sender->wire.work);
}

bool gf_find_answer(struct gf_search_plan *plan, struct gf_search_host *host,
                    struct gf_bytes question, struct gf_buf *answer)
{
    struct sender sender = {(struct gf_find *)plan, host, {plan->work, answer}};
    struct gf_selection *selection = sender.find->selection;
    struct gf_loader loader = gf_search_loader(question);

    if (question.size == 0 && gf_selection_needs_statistics(selection))
        return gf_selection_count(selection, host, answer);
    if (gf_load_u64(&loader) == GF_FIND_CONTENTS)
        return contents_answer(&sender, &loader);
    return rows_answer(&sender, (struct gf_bytes){loader.at, gf_loader_left(&loader)});
}
