/* FT.SEARCH: its plan, and the questions and answers of its rounds.
 *
 *   ROUND        QUESTION                       ANSWER
 *   statistics   empty                          see selection.h
 *   rows         empty; or ROWS, statistics     total, count, row ...
 *   contents     CONTENTS, (part, key) ...      a content for each key of this part
 *
 *   row       key, number and text if rows are ordered, score if asked for, distances, content
 *   content   enum gf_page_content; if LOADED: (1, name, value) ..., 0
 *
 * Rows that nothing else orders go by gf_key_rank, and a part sends them in that order. Unlike the
 * order of keys, it spreads the matches of any query evenly, so a walk soon meets the first ones.
 *
 * A part sends contents with its rows if they are few and likely to be needed. The origin asks for
 * those that its page then lacks.
 */
#pragma once

#include "modules/search/content.h"
#include "modules/search/highlight.h"
#include "modules/search/page.h"
#include "modules/search/selection_parts.h"

/* So few matches go by key if nothing else orders them. A part sends them all, for any page. */
#define GF_FIND_FEW 10u

enum gf_find_round {
    GF_FIND_STATISTICS,
    GF_FIND_ROWS,
    GF_FIND_CONTENTS,
};

/* What rows are ordered by. */
enum gf_find_sort {
    GF_FIND_BY_NOTHING,
    GF_FIND_BY_SCORE,
    GF_FIND_BY_DISTANCE,
    GF_FIND_BY_NUMBER,
    GF_FIND_BY_TEXT,        /* which the index has */
    GF_FIND_BY_LOADED_TEXT, /* which is read from each match's key */
};

/* A value in each row of the reply. */
struct gf_find_column {
    struct gf_bytes identifier;
    struct gf_bytes name;
    const struct gf_content_source *source; /* NULL: it is a distance */
    uint32_t distance;
};

struct gf_find {
    struct gf_search_plan plan;
    struct gf_selection *selection;
    struct gf_clause *filters; /* of FILTER and GEOFILTER; or NULL */
    uint64_t offset, limit;

    struct gf_find_column sort_column; /* `name` is empty without SORTBY */
    const struct gf_field *sort_field;
    struct gf_bytes sort_number_name; /* under which rows show a NUMERIC sort field; or empty */
    enum gf_find_sort sort;
    enum gf_page_order order;

    struct gf_content content;
    struct gf_highlight highlight;
    struct gf_find_column *columns;
    uint32_t columns_count;
    bool has_content, returns_all, loads_keys;
    bool with_scores, with_sort_keys, with_payloads;

    /* On the origin. */
    enum gf_find_round round;
    struct gf_page page;
    uint64_t total;
    struct gf_buf explanation; /* owned; the reply of FT.EXPLAIN */
};

/* gf_find_reorders_nearest - whether KNN chooses rows by one order, and SORTBY asks for another. */
static inline bool gf_find_reorders_nearest(const struct gf_find *find)
{
    return find->selection->tree.nearest && find->limit > 0 &&
           (find->sort != GF_FIND_BY_DISTANCE || find->sort_column.distance != 0 ||
            find->order != GF_PAGE_ASCENDING);
}

/* gf_find_rows_needed - how many of `count` rows can matter for the page. */
static inline uint64_t gf_find_rows_needed(const struct gf_find *find, uint64_t count)
{
    uint64_t nearest = gf_selection_nearest(find->selection), end = find->offset + find->limit;

    if (find->order == GF_PAGE_UNORDERED && count <= GF_FIND_FEW && end > 0)
        return count;
    count = count < nearest ? count : nearest;
    return count < end || gf_find_reorders_nearest(find) ? count : end;
}

/* gf_find_shown_number - the text of the number that sorts a row, if its content has that. */
bool gf_find_shown_number(const struct gf_find *find, const struct gf_page_row *row,
                          struct gf_bytes *ret_text);

/* gf_find_ranking - a plan for another engine, which reads its `page` in place of a reply: the best
 * `count` keys of a compiled selection, by KNN or else by score. NULL if the work fails. */
struct gf_find *gf_find_ranking(struct gf_selection *selection, uint64_t count);

/* The functions of gf_search_engine. */
struct gf_search_plan *gf_find_parse(struct gf_work *work, const struct gf_search_request *request);
bool gf_find_answer(struct gf_search_plan *plan, struct gf_search_host *host,
                    struct gf_bytes question, struct gf_buf *answer);
void gf_find_reply(struct gf_search_plan *plan, struct gf_reply *reply);
void gf_find_destroy(struct gf_search_plan *plan);
