/* A small hash stored as columns. All field names must be of one kind (equal length, numbers or
 * digits), and so must all values. Each kind is stored once, which saves two to four bytes per
 * field and gives all fields the same size.
 *
 *   0           2             4             6       8
 *   +-----------+-------------+-------------+-------+-------+-------+-------+-------+-----
 *   | count (2) | field's (2) | value's (2) | 0 (2) | field | value | field | value | …
 *   +-----------+-------------+-------------+-------+-------+-------+-------+-------+-----
 *
 *   count       with GF_HASH_IN_COLUMNS
 *   …'s         struct gf_column: what is said once
 *   0           nothing: there for GF_COLUMN_FRONT
 *
 * modules/hashes/hashes_packed.c makes such a hash out of another, and the other of it when a field
 * or value of another kind comes. Its fields do not expire.
 */
#pragma once

#include "modules/hashes/hashes_packed.h"
#include "modules/shapes/column.h"

#define GF_HASH_COLUMNS_HEAD 8u

_Static_assert(GF_HASH_COLUMNS_HEAD >= GF_COLUMN_FRONT, "or the first field could not be read");

struct gf_hash_columns {
    struct gf_column field;
    struct gf_column value;
};

static inline struct gf_hash_columns gf_hash_columns_of(const struct gf_hash_packed *packed)
{
    struct gf_hash_columns columns;

    memcpy(&columns, packed->block.data + sizeof(uint16_t), sizeof(columns));
    return columns;
}

/* gf_hash_columns_stride - bytes from one field to the next. */
static inline size_t gf_hash_columns_stride(const struct gf_hash_columns *columns)
{
    return (size_t)columns->field.size + columns->value.size;
}

/* gf_hash_columns_make - when there are such columns and it is smaller so. */
void gf_hash_columns_make(struct gf_hash_packed *packed);
/* gf_hash_columns_undo - each field with its heads again. False when there is no memory.
 *
 * offset     where a field is, or the end; then where that is now
 */
bool gf_hash_columns_undo(struct gf_hash_packed *packed, size_t *offset);
/* gf_hash_columns_undone_size - bytes that it would have then. */
size_t gf_hash_columns_undone_size(const struct gf_hash_packed *packed);

/* gf_hash_columns_find - where the field is, or NULL. */
const char *gf_hash_columns_find(const struct gf_hash_packed *packed,
                                 const struct gf_packed_draft *field);
/* gf_hash_columns_read - the field at `at`; returns where the next one is. */
static inline const char *gf_hash_columns_read(const struct gf_hash_columns *columns,
                                               const char *at, struct gf_dict_entry *ret_entry)
{
    ret_entry->expire_ms = 0;
    gf_column_read(&columns->field, at, &ret_entry->key);
    gf_column_read(&columns->value, at + columns->field.size, &ret_entry->value);
    return at + gf_hash_columns_stride(columns);
}

/* gf_hash_columns_append - a field and a value that the columns take. */
bool gf_hash_columns_append(struct gf_hash_packed *packed, const struct gf_packed_draft *field,
                            const struct gf_packed_draft *value);
