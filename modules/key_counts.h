/* What the commands of one core did with keys, counted for INFO. */
#pragma once

#include <stdint.h>

#include "core/list.h"
#include "modules/lookups.h"

/* gf_exec.lookups points into one of these. */
struct gf_key_counts {
    struct gf_lookups lookups;
    uint64_t changes; /* since the last save */
};

/* gf_exec_count_changes - the command has changed `count` keys. Without this call, a command that
 * changed anything counts as one change. */
static inline void gf_exec_count_changes(const struct gf_exec *x, uint64_t count)
{
    if (count > 1 && x->lookups)
        gf_container(x->lookups, struct gf_key_counts, lookups)->changes += count - 1;
}
