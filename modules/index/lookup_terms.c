/* The terms that match a word or a pattern.
 *
 * A walk begins at the pattern's fixed prefix, and ends behind it. A fuzzy walk leaps over all
 * terms that begin in a way which is already too distant.
 */
#include "modules/index/lookup.h"

#include "modules/index/index_parts.h"

#define DISTANCE_MAX 3u
#define SEEK_STEPS 4u
#define COMPARED_PER_STEP 16u

struct expansion {
    const struct gf_terms *terms;
    const struct gf_term_pattern *pattern;
    struct gf_budget *budget;
    size_t hopeless_size; /* no term matches that begins with so much of the last one; or 0 */
    uint32_t length;      /* FUZZY: the characters of the pattern */
    int32_t characters[GF_TERM_SIZE_MAX];
};

static struct gf_term term_at(const struct gf_terms *terms, uint32_t id)
{
    return (struct gf_term){
        .text = gf_terms_text(terms, id),
        .docs = &gf_terms_at(terms, id)->docs,
        .id = id,
        .frequency_max = gf_terms_frequency_max(terms, id),
    };
}

bool gf_index_term(const struct gf_index *index, const struct gf_field *field, struct gf_bytes text,
                   struct gf_term *ret_term)
{
    const struct gf_terms *terms = &index->columns[field->number].terms;
    uint32_t id;

    if (!gf_terms_find(terms, text, &id))
        return false;
    *ret_term = term_at(terms, id);
    return true;
}

/* ---- wildcards ----------------------------------------------------------------------------- */

/* Takes a character off both. */
static bool character_matches(struct gf_bytes *pattern, struct gf_bytes *text)
{
    int32_t wanted = gf_next_character(pattern), found = gf_next_character(text);

    if (wanted == '\\' && pattern->size > 0)
        return gf_next_character(pattern) == found;
    return wanted == '?' || wanted == found;
}

/* Unlike the glob of KEYS, it knows characters, has no brackets, and pauses.
 * The end of a text that is cut is unknown, so only a star matches it. */
static bool wildcard_matches(struct gf_bytes pattern, struct gf_bytes text, bool is_cut,
                             struct gf_budget *budget)
{
    struct gf_bytes after_star = {0}, retry = {0};

    for (uint32_t i = 1; i % COMPARED_PER_STEP != 0 || gf_budget_step(budget, 1); i++) {
        if (pattern.size > 0 && pattern.data[0] == '*') {
            after_star = pattern = gf_text_skip(pattern, 1);
            retry = text;
        } else if (text.size == 0) {
            return pattern.size == 0 && (!is_cut || (after_star.data && after_star.size == 0));
        } else if (pattern.size == 0 || !character_matches(&pattern, &text)) {
            if (!after_star.data)
                return false;
            gf_next_character(&retry);
            pattern = after_star;
            text = retry;
        }
    }
    return false;
}

/* ---- distances ----------------------------------------------------------------------------- */

static uint32_t least(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

/* The cells of Levenshtein's table near its diagonal. After `row` characters of a term, cell i is
 * the distance to row + i - distance characters of the pattern. The last cell is always too far. */
struct band {
    uint32_t row;
    uint32_t cells[2 * DISTANCE_MAX + 2];
};

/* Returns the lowest cell of the next row. */
static uint32_t band_advance(struct band *band, const struct expansion *expansion,
                             int32_t character)
{
    uint32_t distance = expansion->pattern->distance, far = distance + 1, left = far, lowest = far;

    band->row++;
    for (uint32_t i = 0; i <= 2 * distance; i++) {
        uint32_t column = band->row + i - distance; /* wraps to the left of the table */

        if (column == 0 || column > expansion->length)
            left = column == 0 ? band->row : far;
        else
            left = least(band->cells[i] + (expansion->characters[column - 1] != character),
                         least(left, band->cells[i + 1]) + 1);
        band->cells[i] = left;
        lowest = least(lowest, left);
    }
    return lowest;
}

static bool fuzzy_matches(struct expansion *expansion, struct gf_bytes text)
{
    uint32_t distance = expansion->pattern->distance, last;
    struct band band = {0};
    bool is_utf8 = true;

    for (uint32_t i = 0; i < GF_COUNT(band.cells); i++)
        band.cells[i] = i >= distance ? i - distance : distance + 1;
    for (struct gf_bytes rest = text; rest.size > 0 && gf_budget_step(expansion->budget, 1);) {
        int32_t character = gf_next_character(&rest);

        is_utf8 &= character >= 0;
        if (band_advance(&band, expansion, character) > distance) {
            expansion->hopeless_size = is_utf8 ? text.size - rest.size : 0;
            return false;
        }
    }
    last = expansion->length + distance - band.row;
    return text.size > 0 && last <= 2 * distance && band.cells[last] <= distance;
}

/* ---- the walk ------------------------------------------------------------------------------ */

static bool begins_with(struct gf_bytes text, struct gf_bytes prefix)
{
    return gf_bytes_equal(gf_text_head(text, prefix.size), prefix);
}

static struct gf_bytes fixed_prefix(const struct gf_term_pattern *pattern)
{
    struct gf_bytes text = gf_text_head(pattern->text, GF_TERM_SIZE_MAX);
    size_t size = pattern->match == GF_TERM_PREFIX ? text.size : 0;

    while (pattern->match == GF_TERM_WILDCARD && size < text.size &&
           !strchr("*?\\", text.data[size]))
        size++;
    return gf_text_head(text, size);
}

static bool matches(struct expansion *expansion, struct gf_bytes text)
{
    struct gf_bytes part = expansion->pattern->text;
    bool is_cut = text.size > GF_TERM_SIZE_MAX;

    text.size -= is_cut ? GF_TAG_DIGEST_SIZE : 0;
    switch (expansion->pattern->match) {
    case GF_TERM_SUFFIX:
        return !is_cut && text.size >= part.size &&
               gf_bytes_equal(gf_text_skip(text, text.size - part.size), part);
    case GF_TERM_INFIX:
        return part.size == 0 || memmem(text.data, text.size, part.data, part.size);
    case GF_TERM_WILDCARD:
        return wildcard_matches(part, text, is_cut, expansion->budget);
    case GF_TERM_FUZZY:
        return fuzzy_matches(expansion, text);
    case GF_TERM_PREFIX:
        break;
    }
    return begins_with(text, part);
}

/* Moves past the term, and past all that share its hopeless beginning. */
static void advance(struct expansion *expansion, struct gf_tree_cursor *at, struct gf_bytes text)
{
    struct gf_bytes hopeless = gf_text_head(text, expansion->hopeless_size);
    char next[GF_TERM_SIZE_MAX];

    gf_tree_next(at);
    if (hopeless.size == 0 || !at->leaf ||
        !begins_with(gf_terms_text(expansion->terms, gf_tree_id(*at)), hopeless))
        return;
    memcpy(next, hopeless.data, hopeless.size);
    next[hopeless.size - 1]++; /* UTF-8 has no byte 255 */
    *at = gf_terms_seek(expansion->terms, (struct gf_bytes){.data = next, .size = hopeless.size});
    gf_budget_step(expansion->budget, SEEK_STEPS);
}

/* It leaves the unused characters as they are: to zero them would take longer than many a walk. */
static void expansion_init(struct expansion *expansion, const struct gf_terms *terms,
                           const struct gf_term_pattern *pattern, struct gf_budget *budget)
{
    struct gf_bytes rest = gf_text_head(pattern->text, GF_TERM_SIZE_MAX);

    GF_ASSERT(pattern->distance <= DISTANCE_MAX);
    expansion->terms = terms;
    expansion->pattern = pattern;
    expansion->budget = budget;
    expansion->length = 0;
    while (pattern->match == GF_TERM_FUZZY && rest.size > 0)
        expansion->characters[expansion->length++] = gf_next_character(&rest);
    gf_budget_step(budget, SEEK_STEPS + expansion->length / COMPARED_PER_STEP);
}

bool gf_term_matches(const struct gf_term_pattern *pattern, struct gf_bytes term,
                     struct gf_budget *budget)
{
    struct expansion expansion;

    expansion_init(&expansion, NULL, pattern, budget);
    return matches(&expansion, term);
}

bool gf_index_expand(const struct gf_index *index, const struct gf_field *field,
                     const struct gf_term_pattern *pattern, struct gf_budget *budget,
                     gf_term_visit *visit, void *context)
{
    const struct gf_terms *terms = &index->columns[field->number].terms;
    struct gf_bytes prefix = fixed_prefix(pattern);
    struct expansion expansion;

    expansion_init(&expansion, terms, pattern, budget);
    for (struct gf_tree_cursor at = gf_terms_seek(terms, prefix); at.leaf;) {
        struct gf_term term = term_at(terms, gf_tree_id(at));
        bool is_stem =
            field->type == GF_FIELD_TEXT && term.text.size > 0 && term.text.data[0] == GF_STEM_MARK;

        if (!gf_budget_step(budget, 1 + term.text.size / COMPARED_PER_STEP) ||
            !begins_with(term.text, prefix))
            break;
        expansion.hopeless_size = is_stem ? 1 : 0;
        if (!is_stem && matches(&expansion, term.text) && !visit(context, &term))
            break;
        advance(&expansion, &at, term.text);
    }
    return gf_budget_is_open(budget);
}
