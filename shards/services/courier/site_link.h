/* The work of SITE.LINK and SITE.WAIT, on a courier of their own. A false result leaves its reason
 * in the courier's error. */
#pragma once

#include "shards/services/courier/courier.h"

/* gf_site_link_open - checks both sites, and stores the link. `words` are valid arguments of
 * SITE.LINK, and last throughout. */
bool gf_site_link_open(struct gf_courier *courier, const struct gf_bytes *words, uint32_t count);

/* gf_site_link_await - until the other site has merged all that was written here before, or the
 * courier does not go on. In the second case there is no error, unless the link has ended. */
bool gf_site_link_await(struct gf_courier *courier);
