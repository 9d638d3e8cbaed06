/* The keys of a request, found from its command's row. */
#include "modules/row.h"

uint32_t gf_command_keys(const struct gf_command *row, const struct gf_bytes *words, uint32_t count,
                         uint32_t *ret_indexes, uint32_t max)
{
    uint32_t found = 0;
    int64_t last;

    if (row->find_keys != NULL)
        return row->find_keys(words, count, ret_indexes, max);
    if (row->key_first == 0)
        return 0;

    last = row->key_last >= 0 ? row->key_last : (int64_t)count + row->key_last;
    if (last >= (int64_t)count || (last - row->key_first + 1) % row->key_step != 0)
        return 0; /* too few words, or the last key lacks what belongs to it */
    for (int64_t index = row->key_first; index <= last; index += row->key_step) {
        if (found < max)
            ret_indexes[found] = (uint32_t)index;
        found++;
    }
    return found;
}

uint32_t gf_command_counted_keys(const struct gf_bytes *words, uint32_t count, uint32_t at,
                                 uint32_t *ret_indexes, uint32_t max)
{
    int64_t keys;

    if (at >= count || !gf_bytes_parse_i64(words[at], &keys) || keys < 1 ||
        keys > (int64_t)(count - at - 1))
        return 0;
    for (uint32_t i = 0; i < keys && i < max; i++)
        ret_indexes[i] = at + 1 + i;
    return (uint32_t)keys;
}

/* spec_begin - the word at which a specification begins in this request; 0 = nowhere. */
static int64_t spec_begin(const struct gf_key_spec *spec, const struct gf_args *request)
{
    if (spec->begin_keyword == NULL)
        return spec->begin_index;
    for (int64_t i = spec->begin_from > 0 ? spec->begin_from : 1; i < request->count; i++) {
        if (gf_bytes_is(request->words[i], spec->begin_keyword))
            return i + 1;
    }
    return 0;
}

/* spec_covers - whether the key in word `index` is in the range of a specification. */
static bool spec_covers(const struct gf_key_spec *spec, const struct gf_args *request,
                        int64_t index)
{
    int64_t begin = spec_begin(spec, request);
    int64_t count;

    if (begin == 0 || index < begin)
        return false;
    if (spec->counted)
        return gf_bytes_parse_i64(request->words[begin], &count) && index - begin <= count;
    return index <= (spec->last < 0 ? request->count : begin) + spec->last;
}

/* A key that no specification can locate, as the destination of SORT, belongs to the last one. */
uint32_t gf_command_key_flags(const struct gf_command *row, const struct gf_bytes *words,
                              uint32_t count, uint32_t index)
{
    const struct gf_args *request = &(struct gf_args){.words = words, .count = count};

    if (row->find_key_flags != NULL)
        return row->find_key_flags(request->words, request->count);
    if (row->key_specs_count == 0)
        return row->key_flags;
    for (uint32_t i = 0; i + 1 < row->key_specs_count; i++) {
        if (spec_covers(&row->key_specs[i], request, index))
            return row->key_specs[i].flags;
    }
    return row->key_specs[row->key_specs_count - 1].flags;
}
