/* The terms of a field in a record. An entry is a term id above a position, in as few bytes as the
 * largest needs, so that entries can be searched where they are. */
#include "modules/index/index_parts.h"

#define HEAD_SIZE 2u

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "an entry is read as part of a word");

static uint32_t bits_of(uint32_t number)
{
    return number == 0 ? 0 : 32 - (uint32_t)__builtin_clz(number);
}

static void entries_write(struct gf_buf *draft, const struct gf_rows *rows, uint32_t position_bits,
                          struct gf_budget *budget)
{
    const uint64_t *last = gf_rows_at(rows, rows->count - 1);
    uint32_t entry_size = (bits_of((uint32_t)(*last >> 32) | 1) + position_bits + 7) / 8;
    char *at = gf_section_extend(draft, HEAD_SIZE + rows->count * entry_size, budget);

    if (!at)
        return;
    *at++ = (char)entry_size;
    *at++ = (char)position_bits;
    for (uint64_t i = 0; i < rows->count; i++) {
        const uint64_t *row = gf_rows_at(rows, i);

        at = gf_doc_field_write(at, entry_size, *row >> 32 << position_bits | (uint32_t)*row);
        gf_pace_step(budget->pace, 1);
    }
}

bool gf_occurrences_write(struct gf_buf *draft, const struct gf_rows *rows, uint32_t position_max,
                          struct gf_budget *budget)
{
    size_t begin = gf_section_begin(draft, budget);

    if (rows->count > 0)
        entries_write(draft, rows, bits_of(position_max), budget);
    return gf_section_end(draft, begin, budget);
}

struct gf_occurrences gf_occurrences_in(struct gf_bytes section)
{
    if (section.size == 0)
        return (struct gf_occurrences){.entries = ""};
    return (struct gf_occurrences){
        .entries = section.data + HEAD_SIZE,
        .count = (uint32_t)(section.size - HEAD_SIZE) / (uint8_t)section.data[0],
        .entry_size = (uint8_t)section.data[0],
        .position_bits = (uint8_t)section.data[1],
    };
}

struct gf_occurrences gf_index_occurrences(const struct gf_index *index,
                                           const struct gf_field *field, uint32_t doc)
{
    return gf_occurrences_in(gf_index_field_section(index, field, doc, 0));
}

/* Reads the word that ends with the entry. The record's header is before the first entry. */
static uint64_t entry_at(const struct gf_occurrences *occurrences, uint32_t at)
{
    const char *end = occurrences->entries + ((size_t)at + 1) * occurrences->entry_size;
    uint64_t word;

    memcpy(&word, end - sizeof(word), sizeof(word));
    return word >> (64 - 8 * occurrences->entry_size);
}

uint32_t gf_occurrences_position(const struct gf_occurrences *occurrences, uint32_t at)
{
    return (uint32_t)(entry_at(occurrences, at) & ((1ull << occurrences->position_bits) - 1));
}

uint32_t gf_occurrences_term_id(const struct gf_occurrences *occurrences, uint32_t at)
{
    return (uint32_t)(entry_at(occurrences, at) >> occurrences->position_bits);
}

/* The first entry from `first` on whose term id is not lower. */
static uint32_t entries_seek(const struct gf_occurrences *all, uint32_t first, uint32_t term_id)
{
    for (uint32_t count = all->count - first + 1; count > 1; count -= count / 2)
        first += gf_occurrences_term_id(all, first + count / 2 - 1) < term_id ? count / 2 : 0;
    return first;
}

struct gf_occurrences gf_occurrences_of(const struct gf_occurrences *all, uint32_t term_id)
{
    struct gf_occurrences some = *all;
    uint32_t first = entries_seek(all, 0, term_id), end = first;

    /* Most terms occur once. */
    while (end < all->count && gf_occurrences_term_id(all, end) == term_id)
        end = end == first ? end + 1 : entries_seek(all, end, term_id + 1);
    some.entries += (size_t)first * all->entry_size;
    some.count = end - first;
    return some;
}
