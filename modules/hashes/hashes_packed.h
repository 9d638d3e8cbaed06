/* A small hash: one block with its fields in the order in which they came.
 *
 *   0           2                     [10]
 *   +-----------+---------------------+-------+-------+----------+-------+-----
 *   | count (2) | [first_expire_ms]   | field | value | [expiry] | field | …
 *   +-----------+---------------------+-------+-------+----------+-------+-----
 *
 *   count            fields, those whose time has come included
 *   first_expire_ms  8 bytes, when `expiring`: no field's time comes before; UINT64_MAX: none
 *   field, value     packed values (modules/shapes/packed.h)
 *   expiry           a packed integer, when `expiring`: expire_ms, 0 = never
 *
 * Whether it is `expiring` is said elsewhere (the object's encoding). Nothing here hides a field
 * whose time has come.
 *
 * Where all fields are alike, they are laid out with less (modules/hashes/hashes_columns.h).
 * Whether they are is asked when there are 16, 32, 64 …; it changes nothing that a client sees.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "modules/shapes/block.h"
#include "modules/shapes/dict.h"

#define GF_HASH_PACKED_COUNT_MAX 512u
#define GF_HASH_PACKED_SIZE_MAX 65536u
#define GF_HASH_IN_COLUMNS 0x8000u   /* of the count in the block */
#define GF_HASH_COLUMNS_SAVED_MAX 4u /* bytes of each field and value that columns leave out */

struct gf_hash_packed {
    struct gf_block block; /* at least the head of an empty one */
    bool expiring;
};

static inline bool gf_hash_packed_in_columns(const struct gf_hash_packed *packed)
{
    uint16_t count;

    memcpy(&count, packed->block.data, sizeof(count));
    return (count & GF_HASH_IN_COLUMNS) != 0;
}

/* gf_hash_packed_init - an empty one in a block of its own. False when there is no memory. */
bool gf_hash_packed_init(struct gf_hash_packed *packed, bool expiring);

uint32_t gf_hash_packed_count(const struct gf_hash_packed *packed);

/* gf_hash_packed_fits_long - the slow half of gf_hash_packed_fits. */
bool gf_hash_packed_fits_long(const struct gf_hash_packed *packed, size_t more_size,
                              size_t size_max);

/* gf_hash_packed_fits - would it have at most size_max bytes with so many more? As it is drawn
 * above: the answer depends on what it holds, not on how that came. */
static inline bool gf_hash_packed_fits(const struct gf_hash_packed *packed, size_t more_size,
                                       size_t size_max)
{
    const size_t saved_max = GF_HASH_COLUMNS_SAVED_MAX * GF_HASH_PACKED_COUNT_MAX;

    if (GF_LIKELY(packed->block.size + saved_max + more_size <= size_max))
        return true;
    return gf_hash_packed_fits_long(packed, more_size, size_max);
}

/* gf_hash_packed_first_expire - UINT64_MAX when it is not `expiring`. */
uint64_t gf_hash_packed_first_expire(const struct gf_hash_packed *packed);

/* gf_hash_packed_find - ret_offset: where it is, or the end when it is not there. */
bool gf_hash_packed_find(const struct gf_hash_packed *packed, const struct gf_packed_draft *field,
                         size_t *ret_offset);

/* gf_hash_packed_first - the offset of the first field, or the end. */
size_t gf_hash_packed_first(const struct gf_hash_packed *packed);
/* gf_hash_packed_read - the field at an offset; returns the next one's. */
size_t gf_hash_packed_read(const struct gf_hash_packed *packed, size_t offset,
                           struct gf_dict_entry *ret_entry);

/* gf_hash_plain_read - the field at `at` of one that is neither in columns nor `expiring`; returns
 * where the next one is. */
static inline const char *gf_hash_plain_read(const char *at, struct gf_dict_entry *ret_entry)
{
    ret_entry->expire_ms = 0;
    return gf_packed_read(gf_packed_read(at, &ret_entry->key), &ret_entry->value);
}

/* gf_hash_expiring_read - the same of one that is `expiring`. */
static inline const char *gf_hash_expiring_read(const char *at, struct gf_dict_entry *ret_entry)
{
    struct gf_packed_view expiry;

    at = gf_packed_read(gf_hash_plain_read(at, ret_entry), &expiry);
    ret_entry->expire_ms = (uint64_t)expiry.number;
    return at;
}

/* The following return false when there is no memory; it holds what it held then, but may have
 * moved. */

/* gf_hash_packed_append - a field that is not there. */
bool gf_hash_packed_append(struct gf_hash_packed *packed, const struct gf_packed_draft *field,
                           const struct gf_packed_draft *value, uint64_t expire_ms);
/* gf_hash_packed_change - other things behind the field at an offset. */
bool gf_hash_packed_change(struct gf_hash_packed *packed, size_t offset,
                           const struct gf_packed_draft *value, uint64_t expire_ms);
/* gf_hash_packed_set_expire - of the field at an offset; it must be `expiring`. */
bool gf_hash_packed_set_expire(struct gf_hash_packed *packed, size_t offset, uint64_t expire_ms);
/* gf_hash_packed_make_expiring - the same fields, which never expire so far. */
bool gf_hash_packed_make_expiring(struct gf_hash_packed *packed);

/* gf_hash_packed_remove - the field at an offset is gone. */
void gf_hash_packed_remove(struct gf_hash_packed *packed, size_t offset);

/* gf_hash_packed_purge - remove the fields with expire_ms <= now_ms. Returns how many. */
uint32_t gf_hash_packed_purge(struct gf_hash_packed *packed, uint64_t now_ms, struct gf_buf *names);
