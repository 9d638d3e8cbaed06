/* See filter.h. */
#include "modules/series/filter.h"

#include "core/text.h"
#include "modules/series/type.h"

static bool is_between(struct gf_bytes text, char first, char last)
{
    return text.size >= 2 && text.data[0] == first && text.data[text.size - 1] == last;
}

static struct gf_bytes inside_of(struct gf_bytes text)
{
    return (struct gf_bytes){text.data + 1, text.size - 2};
}

bool gf_filter_term_parse(struct gf_bytes word, struct gf_filter_term *ret_term)
{
    struct gf_filter_term term = {.values = word};

    term.name = gf_text_cut(&term.values, '=');
    if (term.name.size == word.size)
        return false;
    term.is_negated = term.name.size > 0 && term.name.data[term.name.size - 1] == '!';
    term.name.size -= term.is_negated;
    term.is_list = is_between(term.values, '(', ')');
    if (term.is_list)
        term.values = inside_of(term.values);
    else if (term.values.size > 0 && term.values.data[0] == '(')
        return false;
    *ret_term = term;
    return term.name.size > 0;
}

bool gf_filter_term_next(struct gf_filter_term *term, struct gf_bytes *ret_value)
{
    if (term->values.size == 0)
        return false;
    *ret_value = term->is_list ? gf_text_cut(&term->values, ',') : term->values;
    if (!term->is_list)
        term->values.size = 0;
    return true;
}

const char *gf_filter_check(const struct gf_bytes *words, uint32_t count)
{
    bool selects = false;

    for (uint32_t i = 0; i < count; i++) {
        struct gf_filter_term term;

        if (!gf_filter_term_parse(words[i], &term))
            return GF_SERIES_ERROR("failed parsing labels");
        selects |= gf_filter_term_selects(&term);
    }
    return selects ? NULL : GF_SERIES_ERROR("please provide at least one matcher");
}

static bool term_passes(struct gf_filter_term term, struct gf_bytes labels)
{
    struct gf_bytes own = gf_series_label_find(labels, term.name), value;
    bool matches = term.values.size == 0 && own.size == 0;

    while (!matches && own.size > 0 && gf_filter_term_next(&term, &value))
        matches = gf_bytes_equal(own, value);
    return matches != term.is_negated;
}

bool gf_filter_passes(const struct gf_bytes *words, uint32_t count, struct gf_bytes labels)
{
    for (uint32_t i = 0; i < count; i++) {
        struct gf_filter_term term;

        if (!gf_filter_term_parse(words[i], &term) || !term_passes(term, labels))
            return false;
    }
    return true;
}
