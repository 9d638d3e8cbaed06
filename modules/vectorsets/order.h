/* The numbers of a set's elements in the order of their names: a list of sorted blocks.
 *
 * It holds no name, so an element costs about five bytes here. No result depends on where the
 * blocks were split.
 */
#pragma once

#include "modules/vectorsets/element.h"

struct gf_vset_block;

/* Zeroed: it is empty. */
struct gf_vset_order {
    struct gf_vset_block **blocks; /* owned, and none is empty */
    uint32_t blocks_count;
    size_t memory;
};

/* A place in it, good until the order changes. */
struct gf_vset_spot {
    uint32_t block;
    uint32_t index; /* behind the last block's last number: the end */
};

/* gf_vset_order_seek - the first element whose name is not below `name`. */
struct gf_vset_spot gf_vset_order_seek(const struct gf_vset_order *order,
                                       const struct gf_points *points, struct gf_bytes name);

/* gf_vset_order_at - the number there, which the caller may change; NULL at the end. */
uint32_t *gf_vset_order_at(const struct gf_vset_order *order, struct gf_vset_spot spot);

void gf_vset_order_next(const struct gf_vset_order *order, struct gf_vset_spot *spot);

/* gf_vset_order_insert - in front of `spot`. False without memory: no number has changed then. */
bool gf_vset_order_insert(struct gf_vset_order *order, struct gf_vset_spot spot, uint32_t number);

void gf_vset_order_remove(struct gf_vset_order *order, struct gf_vset_spot spot);

/* gf_vset_order_copy - into an empty one, which needs freeing also after false. */
bool gf_vset_order_copy(struct gf_vset_order *copy, const struct gf_vset_order *order,
                        struct gf_pace *pace);

/* gf_vset_order_defrag - one step of a walk (core/defrag.h); true at the end. Uses cursor[1]. */
bool gf_vset_order_defrag(struct gf_vset_order *order, struct gf_defrag_walk *walk);

/* gf_vset_order_free_slice - frees up to `budget` blocks. Returns whether it is empty. */
bool gf_vset_order_free_slice(struct gf_vset_order *order, uint64_t budget);
