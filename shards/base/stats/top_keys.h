/* The heaviest keys of an endless series, in 290 KB.
 *
 * A key's hash chooses a bucket of eight entries. A key that finds its bucket full takes its weight
 * off the credit of the weakest entry, and replaces that entry when the credit is used up. So a
 * weight is never too high: it is exact from the moment when its key last entered.
 */
#pragma once

#include <stdint.h>

#include "core/bytes.h"

#define GF_TOP_KEYS 1024
#define GF_TOP_NAME_MAX 256 /* longer names are cut; their hashes still tell them apart */

struct gf_top_key {
    uint64_t hash;
    uint64_t weight; /* 0: the entry is free */
    uint64_t credit;
    uint32_t size;
    char name[GF_TOP_NAME_MAX];
};

/* Empty when zeroed. */
struct gf_top_keys {
    struct gf_top_key entries[GF_TOP_KEYS];
};

static inline struct gf_bytes gf_top_key_name(const struct gf_top_key *key)
{
    return (struct gf_bytes){.data = key->name, .size = key->size};
}

void gf_top_keys_add(struct gf_top_keys *top, uint64_t hash, struct gf_bytes name, uint64_t weight);

/* gf_top_keys_list - copies up to `max` entries, the heaviest first; returns how many. */
uint32_t gf_top_keys_list(const struct gf_top_keys *top, struct gf_top_key *ret_keys, uint32_t max);
