/* Brings a core's hints to the other site. A round has three steps, with a beat behind each of the
 * first two (site_steps.h):
 *
 *     HINTS MESSAGE here  -->  SITE.MERGE there  -->  HINTS SETTLE here
 *
 * In each round, and at least each second, it checks who the other site is, and gets its time. That
 * gives the deadline of the messages that are read afterwards. One courier of the whole site is the
 * *steward*: it also beats at each contact, amends the link, starts comparisons, and gives up after
 * `site-give-up-after`.
 *
 * A round takes three round trips. So a courier that is behind on a long line starts further
 * *lanes*, each for a part of its partitions. A lane ends when it has caught up, or at its first
 * failure.
 */
#pragma once

#include "shards/services/courier/courier.h"

void gf_site_courier_run(struct gf_courier *courier);
