/* Builds a tree from its parts (part.h), which anybody may have made up.
 *
 * Both functions return false if the input is wrong, or without memory. The tree can then only be
 * destroyed.
 */
#pragma once

#include "modules/revisions/part.h"

/* gf_rev_load_part - a WAITER must come after all leases and paths. */
bool gf_rev_load_part(struct gf_rev_tree *tree, struct gf_rev_part part);

/* gf_rev_load_rest - reads the head and the waiters, and checks the whole. */
bool gf_rev_load_rest(struct gf_rev_tree *tree, struct gf_loader *loader);
