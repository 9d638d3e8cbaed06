/* The databases in which a core has keys. A search for victims draws among these only, so that an
 * empty database costs it nothing. */
#pragma once

#include "shards/base/settings/settings.h"

/* Zeroed = empty. */
struct gf_databases {
    uint64_t bits[GF_DATABASES_MAX / 64];
    uint16_t numbers[GF_DATABASES_MAX];
    uint32_t count;
};

static inline void gf_databases_clear(struct gf_databases *databases)
{
    while (databases->count > 0)
        databases->bits[databases->numbers[--databases->count] / 64] = 0;
}

/* gf_databases_add - false: it was there. */
static inline bool gf_databases_add(struct gf_databases *databases, uint32_t db)
{
    if (databases->bits[db / 64] >> db % 64 & 1)
        return false;
    databases->bits[db / 64] |= UINT64_C(1) << db % 64;
    databases->numbers[databases->count++] = (uint16_t)db;
    return true;
}
