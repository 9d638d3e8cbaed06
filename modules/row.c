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
