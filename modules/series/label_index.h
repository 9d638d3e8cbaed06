/* From a label to the series of one keyspace that have it.
 *
 * The first query of a keyspace makes its index, by a walk over all keys. From then on the index
 * observes the keyspace. It only notes which series have changed, and the next query reads their
 * labels. So a server without queries pays nothing, and adding a sample never does.
 */
#pragma once

#include "modules/keyspace/keyspace.h"
#include "modules/series/series.h"

/* gf_label_index_update - does a bounded part of what a search needs first. Returns whether more is
 * left. Anything may happen to the keyspace between two calls. */
bool gf_label_index_update(struct gf_keyspace *keyspace);

#define GF_LABEL_INDEX_STEPS 256u /* about what that takes, for gf_exec_pause */

typedef void gf_label_index_visit(void *context, struct gf_bytes key,
                                  const struct gf_series *series);

/* gf_label_index_search - right after the last update. Visits the series that pass the filter,
 * perhaps twice; without words, all that have labels. Returns how many it has looked at. */
uint32_t gf_label_index_search(struct gf_keyspace *keyspace, const struct gf_bytes *words,
                               uint32_t count, uint64_t now_ms, gf_label_index_visit *visit,
                               void *context);
