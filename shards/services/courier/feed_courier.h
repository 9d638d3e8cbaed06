/* Brings a core's hints for one feed into its stream. A round is three pipelines:
 *
 *     HINTS READ       for each key            its oldest records, once they are committed
 *     HINTS DELIVER    for each partition      adds them if the token fits; answers the receipt
 *     HINTS CONFIRM    for each key in that    removes them
 *
 * The receipt (hints/feed_stream.h) may be that of another courier. It is confirmed all the same,
 * and its token serves the next round.
 */
#pragma once

#include "shards/services/courier/courier.h"

void gf_feed_courier_run(struct gf_courier *courier);
