/* A large array goes to the log in pieces (modules/keyspace/piece_type.h). */
#pragma once

#include "modules/arrays/tree.h"
#include "modules/keyspace/piece_type.h"

extern const struct gf_piece_type gf_array_pieces;

/* What a tree that has a tap tells it. The tree may have no tap afterwards. */
void gf_array_tell_put(struct gf_array_tree *tree, uint64_t index, struct gf_bytes text);
void gf_array_tell_removing(struct gf_array_tree *tree, struct gf_array_range range);
void gf_array_tell_rotating(struct gf_array_tree *tree);
