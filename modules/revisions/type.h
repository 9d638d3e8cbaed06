/* The type of trees. */
#pragma once

#include "modules/keyspace/piece_type.h"
#include "modules/keyspace/type.h"

struct gf_exec;

extern const struct gf_type gf_rev_type;
extern const struct gf_piece_type gf_rev_pieces;

/* It only saves, and leaves out whether the tree is rewound. So equal trees have equal DUMPs. */
extern const struct gf_type gf_rev_dump_type;

/* gf_rev_admit - a client's value of any type. false: it is a tree that would use up the revisions
 * of its partition, and the error is answered. */
bool gf_rev_admit(struct gf_exec *x, const struct gf_value *value);
