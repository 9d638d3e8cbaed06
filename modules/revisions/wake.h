/* Tells whether a blocked REV command has to run again, for much less than a run costs.
 *
 * Most watchers of a busy tree are idle. So the prefixes of newly changed paths go into one Bloom
 * filter, and each watcher is tested against that. The cost is changes plus watchers, not their
 * product. A false match only causes a needless run.
 */
#pragma once

#include "modules/keyspace/object.h"
#include "modules/revisions/tree.h"
#include "modules/strict.h"

/* The prefixes that have changed in a tree after `from`, up to `to`. Only `tree` needs a value at
 * first: NULL. The caller keeps it while no tree can be freed. */
struct gf_rev_filter {
    const struct gf_rev_tree *tree;
    uint64_t from, to;
    uint64_t bits[1024];
};

uint64_t gf_rev_prefix_hash(struct gf_bytes prefix);

/* gf_rev_is_falling_behind - a client would repeat its request after a failover. So it gets a newer
 * revision once its own is in the older half of a history that is half full or more. */
bool gf_rev_is_falling_behind(const struct gf_rev_tree *tree, uint64_t after);

/* gf_rev_wakes - `value` is what the key holds, or NULL; no command is half done with it. If this
 * returns false, `interest` has moved past the new changes. */
bool gf_rev_wakes(struct gf_interest *interest, const struct gf_object *value,
                  struct gf_rev_filter *filter);
