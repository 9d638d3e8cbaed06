/* One version of a path. The tree and its history share it, and neither changes it. */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "core/alloc.h"
#include "core/bytes.h"

#define GF_REV_PATH_SIZE_MAX 1024u
#define GF_REV_VALUE_SIZE_MAX (1u << 20)

/* About the memory of an entry's head and of its places in the tree. A replay must refuse and trim
 * as the first run did, so this number can never change. */
#define GF_REV_ENTRY_OVERHEAD 96u

struct gf_rev_entry {
    uint64_t revision; /* 0 while it waits for a lock */
    uint64_t created;  /* the revision that made the path: a lock's token; 0 in a deletion */
    uint64_t lease;    /* or 0 */
    uint32_t value_size;
    uint16_t path_size;
    uint8_t refs;
    bool is_lock;
    char bytes[]; /* the path, then the value */
};

static inline struct gf_bytes gf_rev_path(const struct gf_rev_entry *entry)
{
    return (struct gf_bytes){entry->bytes, entry->path_size};
}

static inline struct gf_bytes gf_rev_value(const struct gf_rev_entry *entry)
{
    return (struct gf_bytes){entry->bytes + entry->path_size, entry->value_size};
}

static inline bool gf_rev_has_prefix(const struct gf_rev_entry *entry, struct gf_bytes prefix)
{
    return entry->path_size >= prefix.size && memcmp(entry->bytes, prefix.data, prefix.size) == 0;
}

/* gf_rev_entry_size - what it counts towards the limits; 0 for NULL. */
static inline uint64_t gf_rev_entry_size(const struct gf_rev_entry *entry)
{
    return entry ? GF_REV_ENTRY_OVERHEAD + entry->path_size + entry->value_size : 0;
}

/* gf_rev_entry_create - with the numbers of `head`, and one reference. Returns NULL without memory,
 * but never for an empty value: a deletion must not fail. */
static inline struct gf_rev_entry *gf_rev_entry_create(const struct gf_rev_entry *head,
                                                       struct gf_bytes path, struct gf_bytes value)
{
    size_t size = sizeof(*head) + path.size + value.size;
    struct gf_rev_entry *entry =
        value.size > 0 ? gf_alloc_try(GF_MEMORY_DATA, size) : gf_alloc(GF_MEMORY_DATA, size);

    if (!entry)
        return NULL;
    *entry = *head;
    entry->path_size = (uint16_t)path.size;
    entry->value_size = (uint32_t)value.size;
    entry->refs = 1;
    memcpy(entry->bytes, path.data, path.size);
    memcpy(entry->bytes + path.size, value.data, value.size);
    return entry;
}

static inline void gf_rev_entry_release(struct gf_rev_entry *entry)
{
    if (entry && --entry->refs == 0)
        gf_free(GF_MEMORY_DATA, entry);
}
