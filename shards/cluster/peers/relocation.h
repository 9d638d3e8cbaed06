/* What becomes of a member's directory that is started somewhere else.
 *
 * It cannot tell whether it was moved or copied, so it must not call the nodes that it remembers.
 * Either it does not start, or it *relocates*: it takes the given peers as its seats, and a new
 * cluster id that follows from the old one and those peers. So all directories come to the same id
 * without a word, each by one write of its file `cluster`. They keep their own ids and their logs,
 * so the new cluster needs the same majorities as the old one. ownership/map_relocation.h mends the
 * map.
 *
 * It relocates if cluster-moved-from or cluster-copied-from has its cluster's id; afterwards that
 * option names another cluster, and does nothing. While the founders have the seats, a list of
 * entirely other addresses counts as cluster-copied-from.
 *
 * Unknown peers may also be a typo, or names that do not resolve yet. So such a relocation is
 * *tentative*: it is stored only before the node's first link or map. Until then the node cannot
 * have voted or taken an entry, and the directory is still good for its old cluster.
 */
#pragma once

#include "shards/cluster/peers/identity.h"

/* gf_relocation_choose - before a member's directory is opened. It may change the membership, and
 * then clears is_stored or sets is_tentative. Returns GF_OK; or GF_EINVAL and ret_why, if the node
 * must not start. */
int gf_relocation_choose(struct gf_identity *identity, const struct gf_settings *settings,
                         struct gf_driver *driver, char *ret_why, size_t why_size);

/* gf_relocation_is_between - a relocation lies between these two numbers of lists of seats. */
bool gf_relocation_is_between(uint64_t earlier_since, uint64_t later_since);

/* gf_relocation_id - the id that a cluster gets by a relocation to these names. */
uint64_t gf_relocation_id(uint64_t former, const struct gf_peer_list *names);

/* gf_relocation_has_parted - two clusters with different ids come from one by a relocation. */
bool gf_relocation_has_parted(const struct gf_membership *own, const struct gf_membership *other);
