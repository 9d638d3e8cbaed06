/* Drops a core's hints for the other site, when that is away and they have reached their limit. So
 * this site goes on taking writes. It first notes a ticket (GF_FACT_DROPPED_MS), which makes a
 * comparison due. Hints with marks go last. */
#pragma once

#include "shards/services/courier/courier.h"

bool gf_site_dropper_has_work(const struct gf_worker *worker);
void gf_site_dropper_run(struct gf_courier *courier);
