/* The values of maxmemory-policy. Compiled modules hold their numbers. */
#pragma once

#include <stdbool.h>

enum gf_eviction_policy {
    GF_NOEVICTION,
    GF_ALLKEYS_LRU,
    GF_ALLKEYS_LFU,
    GF_ALLKEYS_RANDOM,
    GF_VOLATILE_LRU,
    GF_VOLATILE_LFU,
    GF_VOLATILE_RANDOM,
    GF_VOLATILE_TTL,
    GF_ALLKEYS_LRM,
    GF_VOLATILE_LRM,
    GF_ALLKEYS_HITS,
    GF_VOLATILE_HITS,
};

static inline bool gf_eviction_is_lrm(enum gf_eviction_policy policy)
{
    return policy == GF_ALLKEYS_LRM || policy == GF_VOLATILE_LRM;
}

static inline bool gf_eviction_is_hits(enum gf_eviction_policy policy)
{
    return policy == GF_ALLKEYS_HITS || policy == GF_VOLATILE_HITS;
}

/* gf_eviction_is_by_use - reading a key makes it stay longer. */
static inline bool gf_eviction_is_by_use(enum gf_eviction_policy policy)
{
    return policy == GF_ALLKEYS_LRU || policy == GF_ALLKEYS_LFU || policy == GF_VOLATILE_LRU ||
           policy == GF_VOLATILE_LFU || gf_eviction_is_hits(policy);
}
