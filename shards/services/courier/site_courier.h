/* Brings a core's hints to the other site. A round has three steps, with a beat behind each of the
 * first two (site_steps.h):
 *
 *     HINTS MESSAGE here  -->  SITE.MERGE there  -->  HINTS SETTLE here
 *
 * In each round, and at least each second, it checks who the other site is, and gets its time. That
 * gives the deadline of the messages that are read afterwards. One courier of the whole site is the
 * *steward*: it also beats at each contact, runs the first copy, and gives up after
 * `site-give-up-after`.
 */
#pragma once

#include "shards/services/courier/courier.h"

void gf_site_courier_run(struct gf_courier *courier);

/* gf_site_courier_state - the word of SITE.LIST, as this core sees it. */
const char *gf_site_courier_state(const struct gf_worker *worker);
