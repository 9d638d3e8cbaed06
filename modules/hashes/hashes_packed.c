/* Finding and changing the fields of a small hash. */
#include "modules/hashes/hashes_packed.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "modules/hashes/hashes_columns.h"
#include "modules/subkeys.h"

#define COLUMNS_COUNT_MIN 16u /* fields from which on columns are looked for */

/* The head. */

static uint16_t count_read(const struct gf_hash_packed *packed)
{
    uint16_t count;

    memcpy(&count, packed->block.data, sizeof(count));
    return count;
}

/* So many fields more, or less. Returns what the block says then. */
static uint32_t count_add(struct gf_hash_packed *packed, int32_t more)
{
    uint16_t count = (uint16_t)(count_read(packed) + more);

    memcpy(packed->block.data, &count, sizeof(count));
    return count;
}

/* Bytes in front of the first field when they are not in columns. */
static size_t head_size(bool expiring)
{
    return expiring ? sizeof(uint16_t) + sizeof(uint64_t) : sizeof(uint16_t);
}

static void first_expire_set(struct gf_hash_packed *packed, uint64_t first_ms)
{
    GF_ASSERT(packed->expiring);
    memcpy(packed->block.data + sizeof(uint16_t), &first_ms, sizeof(first_ms));
}

/* A field goes at `expire_ms`, 0 = never. */
static void first_expire_note(struct gf_hash_packed *packed, uint64_t expire_ms)
{
    if (expire_ms != 0 && expire_ms < gf_hash_packed_first_expire(packed))
        first_expire_set(packed, expire_ms);
}

bool gf_hash_packed_init(struct gf_hash_packed *packed, bool expiring)
{
    *packed = (struct gf_hash_packed){.expiring = expiring};
    if (!gf_block_splice(&packed->block, 0, 0, head_size(expiring)))
        return false;
    memset(packed->block.data, 0, sizeof(uint16_t));
    if (expiring)
        first_expire_set(packed, UINT64_MAX);
    return true;
}

uint32_t gf_hash_packed_count(const struct gf_hash_packed *packed)
{
    return count_read(packed) & ~GF_HASH_IN_COLUMNS;
}

bool gf_hash_packed_fits_long(const struct gf_hash_packed *packed, size_t more_size,
                              size_t size_max)
{
    size_t size = packed->block.size + more_size;

    if (!gf_hash_packed_in_columns(packed))
        return size <= size_max;
    if (size + GF_HASH_COLUMNS_SAVED_MAX * gf_hash_packed_count(packed) <= size_max)
        return true;
    return gf_hash_columns_undone_size(packed) + more_size <= size_max;
}

uint64_t gf_hash_packed_first_expire(const struct gf_hash_packed *packed)
{
    uint64_t first_ms;

    if (!packed->expiring)
        return UINT64_MAX;
    memcpy(&first_ms, packed->block.data + sizeof(uint16_t), sizeof(first_ms));
    return first_ms;
}

/* Finding. */

bool gf_hash_packed_find(const struct gf_hash_packed *packed, const struct gf_packed_draft *field,
                         size_t *ret_offset)
{
    size_t first = head_size(packed->expiring);
    struct gf_bytes run = {.data = packed->block.data + first, .size = packed->block.size - first};
    const char *at = gf_hash_packed_in_columns(packed)
                         ? gf_hash_columns_find(packed, field)
                         : gf_packed_find(run, field, packed->expiring ? 3 : 2);

    *ret_offset = at ? (size_t)(at - packed->block.data) : packed->block.size;
    return at != NULL;
}

size_t gf_hash_packed_first(const struct gf_hash_packed *packed)
{
    return gf_hash_packed_in_columns(packed) ? GF_HASH_COLUMNS_HEAD : head_size(packed->expiring);
}

size_t gf_hash_packed_read(const struct gf_hash_packed *packed, size_t offset,
                           struct gf_dict_entry *ret_entry)
{
    const char *at = packed->block.data + offset;
    struct gf_hash_columns columns;

    if (gf_hash_packed_in_columns(packed)) {
        columns = gf_hash_columns_of(packed);
        at = gf_hash_columns_read(&columns, at, ret_entry);
    } else {
        at = packed->expiring ? gf_hash_expiring_read(at, ret_entry)
                              : gf_hash_plain_read(at, ret_entry);
    }
    return (size_t)(at - packed->block.data);
}

/* Changing. */

/* A field to the end of one that is in columns. *ret_done: it is there; otherwise it does not fit
 * into them, and they are no more. False when there is no memory. */
static bool columns_append(struct gf_hash_packed *packed, const struct gf_packed_draft *field,
                           const struct gf_packed_draft *value, bool *ret_done)
{
    struct gf_hash_columns columns = gf_hash_columns_of(packed);
    size_t offset = 0;

    *ret_done = gf_column_takes(&columns.field, field->head) &&
                gf_column_takes(&columns.value, value->head);
    return *ret_done ? gf_hash_columns_append(packed, field, value)
                     : gf_hash_columns_undo(packed, &offset);
}

/* A field more, not in columns. */
static bool mixed_append(struct gf_hash_packed *packed, const struct gf_packed_draft *field,
                         const struct gf_packed_draft *value, uint64_t expire_ms)
{
    struct gf_packed_draft expiry;
    size_t size = gf_packed_draft_size(field) + gf_packed_draft_size(value);
    char *at;

    GF_ASSERT(expire_ms == 0 || packed->expiring);
    if (packed->expiring) {
        expiry = gf_packed_draft_int((int64_t)expire_ms);
        size += gf_packed_draft_size(&expiry);
    }
    at = gf_block_splice(&packed->block, packed->block.size, 0, size);
    if (!at)
        return false;
    at = gf_packed_write(at, field);
    at = gf_packed_write(at, value);
    if (packed->expiring) {
        gf_packed_write(at, &expiry);
        first_expire_note(packed, expire_ms);
    }
    return true;
}

bool gf_hash_packed_append(struct gf_hash_packed *packed, const struct gf_packed_draft *field,
                           const struct gf_packed_draft *value, uint64_t expire_ms)
{
    bool done = false;
    uint32_t count;

    if (gf_hash_packed_in_columns(packed) && !columns_append(packed, field, value, &done))
        return false;
    if (!done && !mixed_append(packed, field, value, expire_ms))
        return false;
    count = count_add(packed, 1);
    if (GF_UNLIKELY((count & (count - 1)) == 0) && count >= COLUMNS_COUNT_MIN && !packed->expiring)
        gf_hash_columns_make(packed);
    return true;
}

/* Another value behind a field in columns; false when it does not fit into them. */
static bool columns_change(struct gf_hash_packed *packed, size_t offset,
                           const struct gf_packed_draft *value)
{
    struct gf_hash_columns columns = gf_hash_columns_of(packed);

    if (!gf_column_takes(&columns.value, value->head))
        return false;
    gf_column_write(&columns.value, value, packed->block.data + offset + columns.field.size);
    return true;
}

bool gf_hash_packed_change(struct gf_hash_packed *packed, size_t offset,
                           const struct gf_packed_draft *value, uint64_t expire_ms)
{
    struct gf_packed_draft expiry;
    size_t size = gf_packed_draft_size(value);
    size_t old_size;
    const char *old;
    char *at;

    GF_ASSERT(expire_ms == 0 || packed->expiring);
    if (gf_hash_packed_in_columns(packed)) {
        if (columns_change(packed, offset, value))
            return true;
        if (!gf_hash_columns_undo(packed, &offset))
            return false;
    }
    old = gf_packed_next(packed->block.data + offset);
    old_size = (size_t)(gf_packed_skip(old, packed->expiring ? 2 : 1) - old);
    if (packed->expiring) {
        expiry = gf_packed_draft_int((int64_t)expire_ms);
        size += gf_packed_draft_size(&expiry);
    }
    at = gf_block_splice(&packed->block, (size_t)(old - packed->block.data), old_size, size);
    if (!at)
        return false;
    at = gf_packed_write(at, value);
    if (packed->expiring) {
        gf_packed_write(at, &expiry);
        first_expire_note(packed, expire_ms);
    }
    return true;
}

bool gf_hash_packed_set_expire(struct gf_hash_packed *packed, size_t offset, uint64_t expire_ms)
{
    struct gf_packed_draft expiry = gf_packed_draft_int((int64_t)expire_ms);
    const char *at = gf_packed_skip(packed->block.data + offset, 2);

    GF_ASSERT(packed->expiring);
    if (!gf_packed_replace(&packed->block, (size_t)(at - packed->block.data), &expiry))
        return false;
    first_expire_note(packed, expire_ms);
    return true;
}

bool gf_hash_packed_make_expiring(struct gf_hash_packed *packed)
{
    size_t from = head_size(false);
    uint32_t count = gf_hash_packed_count(packed);
    size_t size;
    const char *at;
    char *old;
    char *to;

    GF_ASSERT(!packed->expiring);
    if (gf_hash_packed_in_columns(packed) && !gf_hash_columns_undo(packed, &(size_t){0}))
        return false;
    size = packed->block.size - from;
    at = old = gf_alloc_try(GF_MEMORY_OTHER, size);
    if (!old)
        return false;
    memcpy(old, packed->block.data + from, size);
    to = gf_block_splice(&packed->block, from, size, sizeof(uint64_t) + size + count);
    if (to) {
        packed->expiring = true;
        first_expire_set(packed, UINT64_MAX);
        to += sizeof(uint64_t);
        for (uint32_t i = 0; i < count; i++) {
            const char *next = gf_packed_skip(at, 2);

            memcpy(to, at, (size_t)(next - at));
            to += next - at;
            *to++ = (char)GF_PACKED_INT_FIRST; /* the integer 0 */
            at = next;
        }
    }
    gf_free(GF_MEMORY_OTHER, old);
    return to != NULL;
}

void gf_hash_packed_remove(struct gf_hash_packed *packed, size_t offset)
{
    struct gf_hash_columns columns;

    GF_ASSERT(gf_hash_packed_count(packed) > 0);
    count_add(packed, -1);
    if (gf_hash_packed_in_columns(packed)) {
        columns = gf_hash_columns_of(packed);
        gf_block_splice(&packed->block, offset, gf_hash_columns_stride(&columns), 0);
        return;
    }
    gf_packed_remove(&packed->block, offset, packed->expiring ? 3 : 2);
}

uint32_t gf_hash_packed_purge(struct gf_hash_packed *packed, uint64_t now_ms, struct gf_buf *names)
{
    size_t offset = head_size(packed->expiring);
    uint64_t first_ms = UINT64_MAX;
    uint32_t purged = 0;

    if (gf_hash_packed_first_expire(packed) > now_ms)
        return 0;
    while (offset < packed->block.size) {
        struct gf_dict_entry entry;
        size_t next = gf_hash_packed_read(packed, offset, &entry);

        if (entry.expire_ms != 0 && entry.expire_ms <= now_ms) {
            char text[GF_PACKED_TEXT_MAX];

            if (names)
                gf_subkeys_add(names, gf_packed_text(&entry.key, text));
            gf_hash_packed_remove(packed, offset);
            purged++;
            continue;
        }
        if (entry.expire_ms != 0 && entry.expire_ms < first_ms)
            first_ms = entry.expire_ms;
        offset = next;
    }
    first_expire_set(packed, first_ms);
    return purged;
}
