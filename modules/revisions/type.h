/* The type of trees. */
#pragma once

#include "modules/keyspace/piece_type.h"
#include "modules/keyspace/type.h"

extern const struct gf_type gf_rev_type;
extern const struct gf_piece_type gf_rev_pieces;

/* It only saves, and leaves out whether the tree is rewound. So equal trees have equal DUMPs. */
extern const struct gf_type gf_rev_dump_type;
