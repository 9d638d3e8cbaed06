/* How the version of a cluster rises, on core 0. partitions/release.h says what depends on it.
 *
 * Each node keeps the version in its file `cluster`, and never lowers it. A release that does not
 * speak it is refused, by that file and by that node. A node raises it
 *
 *   - when all seats are connected and well at one time, and all speak a higher one. So a node that
 *     is down holds it back, and so do cluster-hold-version and a new release that fails to load
 *     its data;
 *   - or when a peer has raised it.
 *
 * A leader uses a version only when a majority has stored it (gf_policy_version). Nodes that are
 * rolled back at that very moment then have no majority, and every later leader hears of it.
 *
 * A directory may be *outdated*: its version is below this release's oldest. Such a node talks only
 * to its like, and stores the oldest version once they are a majority. So a cluster that was
 * stopped whole goes on, and a node that has skipped a release by mistake can still go back.
 *
 * In a spread cluster the seats are only the founders. There the map raises it
 * (ownership/releases.h).
 */
#pragma once

#include "shards/cluster/peers/links.h"

bool gf_version_is_outdated(const struct gf_peers *peers, uint8_t version);

/* gf_version_to_found - of a new cluster. All seats are connected. */
uint8_t gf_version_to_found(const struct gf_links *links);

/* gf_version_fits - both ends of the link still speak each other's version. One node may be rolled
 * back while another raises it. */
bool gf_version_fits(const struct gf_peer *peer, uint8_t version);

/* gf_version_raise - stores it, if it is higher. If the disk refuses, a later call tries again. */
void gf_version_raise(struct gf_peers *peers, uint8_t version);

/* gf_version_consider - at each tick, and when a peer has said something. */
void gf_version_consider(struct gf_links *links);
