/* Removes what needs a command to go: the hints of destinations that are no more, and expired keys
 * whose last values are on disk (hints/departure.h). */
#pragma once

#include "shards/services/courier/courier.h"

/* gf_sweeper_is_orphan - no destination wants this key of a hidden database. */
bool gf_sweeper_is_orphan(const struct gf_worker *worker, uint32_t hidden,
                          const struct gf_object *object);

/* gf_sweeper_has_work - this core serves such keys. */
bool gf_sweeper_has_work(const struct gf_worker *worker);

void gf_sweeper_run(struct gf_courier *courier);
