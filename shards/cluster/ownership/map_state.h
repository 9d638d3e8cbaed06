/* The map and the shared commands, and the entries of the map's group that make them.
 *
 *   whole     map, shared commands
 *   change    "", splice of the map, the new shared commands          (from version 3 on)
 *
 * placement/shared_list.h has the format of the new commands.
 */
#pragma once

#include <stdint.h>

#include "core/buf.h"
#include "shards/base/placement/shared_list.h"

/* All zeroes: that of an empty log. */
struct gf_map_state {
    struct gf_buf map;
    struct gf_shared_list *shared; /* held */
    bool is_damaged;               /* by an entry since the last whole one */
    /* Of the changes since then: */
    uint64_t changes_count;
    uint64_t changes_size;
};

/* gf_map_state_clear - frees it, and leaves it empty. */
void gf_map_state_clear(struct gf_map_state *state);
bool gf_map_state_is_empty(const struct gf_map_state *state);

void gf_map_state_play(struct gf_map_state *state, struct gf_bytes entry);

/* gf_map_state_advance - makes the entry for the next state, and takes that. Returns whether that
 * entry is whole. */
bool gf_map_state_advance(struct gf_map_state *state, struct gf_bytes map,
                          struct gf_shared_list *shared, struct gf_buf *ret_entry);
