/* The id of a stream's entry. */
#pragma once

#include <stdint.h>

struct gf_rdb_id {
    uint64_t ms;
    uint64_t sequence;
};

static inline int gf_rdb_id_compare(struct gf_rdb_id a, struct gf_rdb_id b)
{
    if (a.ms != b.ms)
        return a.ms < b.ms ? -1 : 1;
    return a.sequence < b.sequence ? -1 : a.sequence > b.sequence;
}
