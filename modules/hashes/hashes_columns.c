/* Converting a small hash to columns and back. Both directions rewrite the hash from a copy. */
#include "modules/hashes/hashes_columns.h"

#include "core/alloc.h"
#include "core/assert.h"

#define FIRST sizeof(uint16_t) /* offset of the first field when it is not in columns */

/* Columns for what is between `at` and `end`; false when there are none. */
static bool columns_fit(const char *at, const char *end, struct gf_hash_columns *ret_columns)
{
    const char *value = gf_packed_next(at);
    const char *next;

    if (!gf_column_start(&ret_columns->field, at) || !gf_column_start(&ret_columns->value, value))
        return false;
    for (next = gf_packed_next(value); next < end; next = gf_packed_next(value)) {
        value = gf_packed_next(next);
        if (!gf_column_widen(&ret_columns->field, next) ||
            !gf_column_widen(&ret_columns->value, value))
            return false;
    }
    for (; at < end; at = gf_packed_next(value)) {
        value = gf_packed_next(at);
        if (!gf_column_takes(&ret_columns->field, at) ||
            !gf_column_takes(&ret_columns->value, value))
            return false;
    }
    return true;
}

/* All of it, to be read while it is written anew; NULL when there is no memory. */
static char *block_copy(const struct gf_block *block)
{
    char *copy = gf_alloc_try(GF_MEMORY_OTHER, block->size);

    if (copy)
        memcpy(copy, block->data, block->size);
    return copy;
}

void gf_hash_columns_make(struct gf_hash_packed *packed)
{
    uint16_t count = (uint16_t)(gf_hash_packed_count(packed) | GF_HASH_IN_COLUMNS);
    size_t old_size = packed->block.size;
    struct gf_hash_columns columns;
    size_t size;
    char *copy;
    char *to;

    if (!columns_fit(packed->block.data + FIRST, packed->block.data + old_size, &columns))
        return;
    size = GF_HASH_COLUMNS_HEAD + gf_hash_packed_count(packed) * gf_hash_columns_stride(&columns);
    copy = size < old_size ? block_copy(&packed->block) : NULL;
    if (!copy)
        return;
    to = gf_block_splice(&packed->block, 0, old_size, size);
    memset(to, 0, GF_HASH_COLUMNS_HEAD);
    memcpy(to, &count, sizeof(count));
    memcpy(to + sizeof(count), &columns, sizeof(columns));
    to += GF_HASH_COLUMNS_HEAD;
    for (const char *at = copy + FIRST; at < copy + old_size; at = gf_packed_next(at)) {
        gf_column_strip(&columns.field, at, to);
        at = gf_packed_next(at);
        gf_column_strip(&columns.value, at, to + columns.field.size);
        to += gf_hash_columns_stride(&columns);
    }
    gf_free(GF_MEMORY_OTHER, copy);
}

size_t gf_hash_columns_undone_size(const struct gf_hash_packed *packed)
{
    struct gf_hash_columns columns = gf_hash_columns_of(packed);
    const char *end = packed->block.data + packed->block.size;
    size_t size = FIRST;

    for (const char *at = packed->block.data + GF_HASH_COLUMNS_HEAD; at < end;
         at += gf_hash_columns_stride(&columns))
        size += gf_column_dressed_size(&columns.field, at) +
                gf_column_dressed_size(&columns.value, at + columns.field.size);
    return size;
}

bool gf_hash_columns_undo(struct gf_hash_packed *packed, size_t *offset)
{
    struct gf_hash_columns columns = gf_hash_columns_of(packed);
    uint16_t count = (uint16_t)gf_hash_packed_count(packed);
    size_t old_size = packed->block.size;
    size_t wanted = *offset;
    char *copy = block_copy(&packed->block);
    char *to;

    if (!copy)
        return false;
    to = gf_block_splice(&packed->block, 0, old_size, gf_hash_columns_undone_size(packed));
    if (to) {
        memcpy(to, &count, sizeof(count));
        to += FIRST;
        *offset = packed->block.size;
        for (size_t at = GF_HASH_COLUMNS_HEAD; at < old_size;
             at += gf_hash_columns_stride(&columns)) {
            if (at == wanted)
                *offset = (size_t)(to - packed->block.data);
            to = gf_column_dress(&columns.field, copy + at, to);
            to = gf_column_dress(&columns.value, copy + at + columns.field.size, to);
        }
        GF_ASSERT(to == packed->block.data + packed->block.size);
    }
    gf_free(GF_MEMORY_OTHER, copy);
    return to != NULL;
}

const char *gf_hash_columns_find(const struct gf_hash_packed *packed,
                                 const struct gf_packed_draft *field)
{
    struct gf_hash_columns columns = gf_hash_columns_of(packed);
    const char *end = packed->block.data + packed->block.size;
    size_t stride = gf_hash_columns_stride(&columns);
    uint32_t size = columns.field.size;
    char wanted[GF_COLUMN_FRONT + GF_COLUMN_SIZE_MAX];
    uint64_t last; /* up to eight bytes at its end: names that begin alike are common */
    uint64_t found;
    uint32_t shift = size < sizeof(last) ? 64 - 8 * size : 0;

    if (!gf_column_takes(&columns.field, field->head))
        return NULL;
    gf_column_write(&columns.field, field, wanted + GF_COLUMN_FRONT);
    memcpy(&last, wanted + GF_COLUMN_FRONT + size - sizeof(last), sizeof(last));
    last = le64toh(last) >> shift;
    for (const char *at = packed->block.data + GF_HASH_COLUMNS_HEAD; at < end; at += stride) {
        memcpy(&found, at + size - sizeof(found), sizeof(found));
        if (GF_UNLIKELY(le64toh(found) >> shift == last) &&
            memcmp(at, wanted + GF_COLUMN_FRONT, size) == 0)
            return at;
    }
    return NULL;
}

bool gf_hash_columns_append(struct gf_hash_packed *packed, const struct gf_packed_draft *field,
                            const struct gf_packed_draft *value)
{
    struct gf_hash_columns columns = gf_hash_columns_of(packed);
    char *at =
        gf_block_splice(&packed->block, packed->block.size, 0, gf_hash_columns_stride(&columns));

    if (!at)
        return false;
    gf_column_write(&columns.field, field, at);
    gf_column_write(&columns.value, value, at + columns.field.size);
    return true;
}
