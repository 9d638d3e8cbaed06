/* Runs the cluster's shared commands (placement/shared.h) on this node, over a circuit to
 * itself. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_worker;

/* All on core 0. */
void gf_adoption_start(struct gf_worker *worker);
void gf_adoption_stop(struct gf_worker *worker);

/* gf_adoption_take - the committed list. Its commands that have not run yet follow soon. */
void gf_adoption_take(struct gf_worker *worker, struct gf_bytes list);

/* gf_adoption_version - of the last command that has run. */
uint64_t gf_adoption_version(const struct gf_worker *worker);

/* gf_adoption_is_whole - the first list that it got has run, or it got none. */
bool gf_adoption_is_whole(const struct gf_worker *worker);
