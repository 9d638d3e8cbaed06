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
};

static inline bool gf_eviction_is_lrm(enum gf_eviction_policy policy)
{
    return policy == GF_ALLKEYS_LRM || policy == GF_VOLATILE_LRM;
}
