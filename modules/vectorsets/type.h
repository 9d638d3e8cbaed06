/* The type `vectorset`, and the patches that a set needs while it is saved in pieces. */
#pragma once

#include "modules/keyspace/piece_type.h"
#include "modules/keyspace/type.h"
#include "modules/vectorsets/set.h"

extern const struct gf_type gf_vset_type;
extern const struct gf_piece_type gf_vset_pieces;

/* gf_vset_tell_put - after an element was added or changed. */
void gf_vset_tell_put(struct gf_vset *set, uint32_t number);

/* gf_vset_tell_removed - after gf_vset_remove. */
void gf_vset_tell_removed(struct gf_vset *set, uint32_t number);
