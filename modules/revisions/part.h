/* The parts in which a tree is saved, whole or in pieces (keyspace/piece_type.h).
 *
 *     a saved tree   parts, END, the six numbers of its head, WAITER parts, END
 *     a part         its kind, then
 *                      LEASE, LEASE_GONE:  id, granted ms, deadline
 *                      all others:         revision, created, lease, is_lock, path, value
 *
 * A later LEASE or PATH replaces an earlier one, so they serve as patches, too.
 *
 * A rewound tree has a LEASE_GONE with GF_REV_REWOUND_ID, which older versions pass over.
 */
#pragma once

#include "modules/keyspace/piece_type.h"
#include "modules/revisions/tree.h"

#define GF_REV_REWOUND_ID UINT64_MAX

/* Pieces save the leases, then the paths, then the history. Meanwhile the tap's cursor is
 * (LEASE, next id), (PATH, next handle), and (CHANGE + next revision, next ticket). */
enum gf_rev_kind {
    GF_REV_LEASE = GF_PIECE_END + 1,
    GF_REV_PATH,
    GF_REV_CHANGE,
    GF_REV_WAITER,
    GF_REV_LEASE_GONE,
    GF_REV_PATH_GONE,
};

struct gf_rev_part {
    uint64_t kind;
    uint64_t numbers[4];
    struct gf_bytes path, value; /* borrowed */
};

struct gf_rev_part gf_rev_part_of_lease(enum gf_rev_kind kind, const struct gf_rev_lease *lease);
struct gf_rev_part gf_rev_part_of_entry(enum gf_rev_kind kind, const struct gf_rev_entry *entry);

void gf_rev_part_save(struct gf_saver *saver, struct gf_rev_part part);
/* gf_rev_part_load - its kind has been read. */
struct gf_rev_part gf_rev_part_load(struct gf_loader *loader, uint64_t kind);

/* gf_rev_patch_lease, gf_rev_patch_path - tell the tree's tap, if it has passed that place. */
void gf_rev_patch_lease(const struct gf_rev_tree *tree, enum gf_rev_kind kind,
                        const struct gf_rev_lease *lease);
void gf_rev_patch_path(const struct gf_rev_tree *tree, enum gf_rev_kind kind,
                       const struct gf_rev_entry *entry);
