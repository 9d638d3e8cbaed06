/* Whether a core can search, for HEALTH and for hand-overs.
 *
 * Only the builds after a node has loaded its data make it unready. FT.CREATE, or a failover in a
 * spread cluster, would otherwise take all nodes out of service at once. An index that lacks memory
 * counts as built, and graphs do not count.
 */
#pragma once

#include <stdbool.h>

struct gf_worker;

/* gf_readiness_is_loading - the node builds its keys from a log. */
bool gf_readiness_is_loading(const struct gf_worker *worker);

/* gf_readiness_look - updates this core's part of gf_server.indexing_cores. */
void gf_readiness_look(struct gf_worker *worker);

/* gf_readiness_is_indexing - gf_request_hooks.is_indexing. It also starts that work, and
 * reports on previews. */
bool gf_readiness_is_indexing(struct gf_worker *worker);
