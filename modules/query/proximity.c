/* SLOP and INORDER, for words of any width.
 *
 * Each child of an AND has a list of choices: one for all of its plain words, and one for each wide
 * word. A choice is a set of spans of one width. A match takes one span of each child.
 */
#include "modules/query/proximity.h"

#include <math.h>

#include "modules/query/hits.h"
#include "modules/query/words.h"

#define FEW_CLAUSES 32u   /* to ask so many for their positions costs less than gf_hits_find */
#define NOWHERE GF_NO_DOC /* positions are kept in the same kind of set as documents */

static struct gf_match_spans *spans_of(const struct gf_match *match, const struct gf_clause *clause)
{
    return &gf_match_state(match, clause)->spans;
}

/* Moves to the first span that starts at `from` or later. Returns whether there is one. */
static bool seek(const struct gf_match *match, struct gf_match_spans *spans, uint32_t from)
{
    spans->start = gf_docset_from(&spans->starts.docs, from);
    return spans->start != NOWHERE && gf_work_step(match->work, 1);
}

/* ---- widths -------------------------------------------------------------------------------- */

static bool is_linked(const struct gf_clause *clause)
{
    return clause && clause->kind == GF_CLAUSE_TERM && clause->term.is_linked;
}

struct gf_proximity gf_proximity_of(const struct gf_match *match, const struct gf_clause *clause)
{
    GF_ASSERT(clause->kind == GF_CLAUSE_AND);
    return gf_match_state(match, clause)->is_run ? (struct gf_proximity){.in_order = true}
                                                 : clause->all_of.proximity;
}

static void phrase_prepare(const struct gf_match *match, const struct gf_clause *clause)
{
    bool is_wide = clause->all_of.is_synonym, is_run = true;
    struct gf_proximity proximity;
    uint32_t width = 0;

    for (const struct gf_clause *it = clause->first; it; it = it->next) {
        if (it->kind != GF_CLAUSE_TERM || it->field || !gf_work_step(match->work, 1))
            return;
        is_wide |= it->term.is_pair;
        is_run &= it == clause->first ? it->term.is_pair : it->term.is_linked;
        width += spans_of(match, it)->width;
    }
    gf_match_state(match, clause)->is_run = is_run;
    proximity = gf_proximity_of(match, clause);
    if (is_wide && proximity.in_order && proximity.slop == 0)
        spans_of(match, clause)->width = width;
}

void gf_proximity_prepare(const struct gf_match *match, const struct gf_clause *clause)
{
    bool ends_run =
        clause->kind == GF_CLAUSE_TERM && clause->term.is_pair && !is_linked(clause->next);

    spans_of(match, clause)->width = ends_run ? 2 : 1;
    if (clause->kind == GF_CLAUSE_AND)
        phrase_prepare(match, clause);
}

/* ---- the spans of one document ------------------------------------------------------------- */

struct placing {
    const struct gf_match *match;
    const uint64_t *hits;
    uint32_t doc;
    struct gf_match_spans *choices; /* of the child at hand */
};

/* Keeps the spans that have this term so many positions after their start. */
static void spans_narrow(const struct placing *placing, struct gf_match_spans *spans,
                         const struct gf_clause *term, uint32_t offset)
{
    const struct gf_match *match = placing->match;
    struct gf_subset positions = {0}, kept = {0};

    gf_words_locate(match, term, placing->doc, &positions);
    for (uint32_t from = 0; seek(match, spans, from); from = spans->start + 1)
        if (gf_docset_has(&positions.docs, spans->start + offset))
            gf_subset_add(&kept, spans->start, match->work);
    gf_subset_deinit(&positions, match->work);
    gf_subset_replace(&spans->starts, kept, match->work);
}

static void phrase_place(const struct placing *placing, const struct gf_clause *phrase,
                         struct gf_match_spans *spans)
{
    const struct gf_match *match = placing->match;
    uint32_t offset = 0;

    gf_words_locate(match, phrase->first, placing->doc, &spans->starts);
    for (const struct gf_clause *it = phrase->first; it->next && gf_work_ok(match->work);
         it = it->next) {
        offset += spans_of(match, it)->width;
        spans_narrow(placing, spans, it->next, offset);
    }
}

static void choice_place(struct placing *placing, const struct gf_clause *clause);

/* Adds the words of a clause to `spans`. The wide words below it become choices of their own. */
static void words_place(struct placing *placing, const struct gf_clause *clause,
                        struct gf_match_spans *spans)
{
    const struct gf_match *match = placing->match;

    if (clause->field || !gf_words_apply(match, clause, placing->doc))
        return;
    if (clause->first && spans->width > 1) {
        phrase_place(placing, clause, spans);
        return;
    }
    gf_words_locate(match, clause, placing->doc, &spans->starts);
    for (const struct gf_clause *it = NULL;
         (it = gf_hits_next(match, placing->hits, clause, it));) {
        if (spans_of(match, it)->width > 1)
            choice_place(placing, it);
        else
            words_place(placing, it, spans);
    }
}

static void choice_place(struct placing *placing, const struct gf_clause *clause)
{
    const struct gf_match *match = placing->match;
    struct gf_match_spans *spans = spans_of(match, clause);

    gf_subset_deinit(&spans->starts, match->work);
    words_place(placing, clause, spans);
    gf_subset_own(&spans->starts, match->work);
    if (seek(match, spans, 0)) {
        spans->next_choice = placing->choices;
        placing->choices = spans;
    }
}

/* Returns the list of the children that the document has. Each choice is at its first span. */
static struct gf_match_spans *children_place(const struct gf_match *match,
                                             const struct gf_clause *clause, uint32_t doc)
{
    const struct gf_match_state *parent = gf_match_state(match, clause);
    const uint64_t *hits =
        parent->end - parent->place > FEW_CLAUSES ? gf_hits_find(match, doc) : match->possible;
    struct gf_match_spans *first = NULL, **end = &first;

    for (const struct gf_clause *it = NULL; (it = gf_hits_next(match, hits, clause, it));) {
        struct placing placing = {.match = match, .hits = hits, .doc = doc};

        choice_place(&placing, it);
        if (placing.choices) {
            *end = placing.choices;
            end = &placing.choices->next_child;
        }
    }
    *end = NULL;
    return first;
}

/* ---- in order ------------------------------------------------------------------------------ */

/* The tightest way to put the children so far in order, up to one span. Taking each child's first
 * span would not do: a later one may be wider, and so leave a smaller gap. */
struct gf_match_chain {
    uint32_t end;     /* the position behind it */
    uint32_t between; /* other words in it */
};

/* The fewest other words in a chain of this child that goes on at `start`, which only rises; or
 * NOWHERE. Of one choice, the last chain that ends in time is the best. */
static uint32_t least_between(const struct gf_match *match, struct gf_match_spans *child,
                              uint32_t start)
{
    uint32_t least = NOWHERE;

    for (struct gf_match_spans *it = child; it && gf_work_step(match->work, 1);
         it = it->next_choice) {
        while (it->chains_passed < it->chains_count && it->chains[it->chains_passed].end <= start &&
               gf_work_step(match->work, 1))
            it->chains_passed++;
        if (it->chains_passed > 0) {
            struct gf_match_chain chain = it->chains[it->chains_passed - 1];
            uint32_t between = chain.between + (start - chain.end);

            least = between < least ? between : least;
        }
    }
    return least;
}

/* Extends the chains of the child before, if there is one. Returns whether any reach the choice. */
static bool chains_extend(const struct gf_match *match, struct gf_match_spans *before,
                          struct gf_match_spans *choice, uint32_t slop)
{
    choice->chains_count = 0;
    choice->chains = gf_work_alloc(match->work, choice->starts.docs.count, sizeof(*choice->chains));
    if (!choice->chains)
        return false;
    for (struct gf_match_spans *it = before; it; it = it->next_choice)
        it->chains_passed = 0;
    do {
        uint32_t between = before ? least_between(match, before, choice->start) : 0;

        if (between != NOWHERE && between <= slop)
            choice->chains[choice->chains_count++] =
                (struct gf_match_chain){.end = choice->start + choice->width, .between = between};
    } while (seek(match, choice, choice->start + 1));
    return choice->chains_count > 0;
}

static bool are_near_in_order(const struct gf_match *match, struct gf_match_spans *child,
                              uint32_t slop)
{
    struct gf_work_mark mark = gf_work_mark(match->work);
    bool is_reached = true;

    for (struct gf_match_spans *before = NULL; child && is_reached; child = child->next_child) {
        is_reached = false;
        for (struct gf_match_spans *it = child; it; it = it->next_choice)
            is_reached |= chains_extend(match, before, it, slop);
        before = child;
    }
    gf_work_rewind(match->work, mark);
    return is_reached;
}

/* ---- in any order -------------------------------------------------------------------------- */

/* A stretch of the document, over the spans that the choices are at. */
struct window {
    struct gf_match_spans *lowest; /* it starts with this one */
    uint32_t last;                 /* position; or NOWHERE */
};

static uint32_t last_of(const struct gf_match_spans *spans)
{
    return spans->start == NOWHERE ? NOWHERE : spans->start + spans->width - 1;
}

/* The shortest that has a span of each child. */
static struct window window_of(const struct gf_match *match, struct gf_match_spans *child)
{
    struct window window = {.lowest = child};

    for (; child; child = child->next_child) {
        uint32_t last = NOWHERE;

        for (struct gf_match_spans *it = child; it && gf_work_step(match->work, 1);
             it = it->next_choice) {
            window.lowest = it->start < window.lowest->start ? it : window.lowest;
            last = last_of(it) < last ? last_of(it) : last;
        }
        window.last = last > window.last ? last : window.last;
    }
    return window;
}

/* Returns the sum of each child's widest span in the window, which then grows by one more span. */
static uint64_t window_advance(const struct gf_match *match, const struct gf_match_spans *child,
                               struct window *window)
{
    uint32_t next = NOWHERE;
    uint64_t sum = 0;

    for (; child; child = child->next_child) {
        uint32_t widest = 0;

        for (const struct gf_match_spans *it = child; it && gf_work_step(match->work, 1);
             it = it->next_choice) {
            if (last_of(it) <= window->last)
                widest = it->width > widest ? it->width : widest;
            else if (last_of(it) < next)
                next = last_of(it);
        }
        sum += widest;
    }
    window->last = next;
    return sum;
}

static bool are_near_in_any_order(const struct gf_match *match, struct gf_match_spans *first,
                                  uint32_t slop)
{
    for (struct window window; (window = window_of(match, first)).last != NOWHERE;) {
        while (window.last != NOWHERE) {
            uint32_t distance = window.last - window.lowest->start;
            uint64_t filled = window_advance(match, first, &window);

            if (distance > 0 && distance < filled + slop)
                return true;
        }
        seek(match, window.lowest, window.lowest->start + 1);
    }
    return false;
}

bool gf_proximity_holds(const struct gf_match *match, const struct gf_clause *clause, uint32_t doc)
{
    struct gf_match_spans *first = children_place(match, clause, doc);
    struct gf_proximity proximity = gf_proximity_of(match, clause);

    if (!first || !first->next_child)
        return true;
    return proximity.in_order ? are_near_in_order(match, first, proximity.slop)
                              : are_near_in_any_order(match, first, proximity.slop);
}

/* ---- for scores ---------------------------------------------------------------------------- */

static double least_distance(const struct gf_match *match, struct gf_match_spans *a,
                             struct gf_match_spans *b)
{
    struct gf_match_spans *lower;
    double least = INFINITY;

    seek(match, a, 0);
    seek(match, b, 0);
    do {
        lower = a->start < b->start ? a : b;
        least = fmin(least, fabs((double)a->start - b->start));
    } while (least > 1 && seek(match, lower, lower->start + 1));
    return least;
}

double gf_proximity_spread(const struct gf_match *match, const struct gf_clause *clause,
                           uint32_t doc)
{
    struct gf_match_spans *child = children_place(match, clause, doc);
    double sum = 0;

    for (; child && child->next_child; child = child->next_child) {
        double distance = INFINITY;

        for (struct gf_match_spans *a = child; a && gf_work_ok(match->work); a = a->next_choice)
            for (struct gf_match_spans *b = child->next_child; b; b = b->next_choice)
                distance = fmin(distance, least_distance(match, a, b));
        sum += distance * distance;
    }
    return fmax(1, floor(sqrt(sum)));
}
