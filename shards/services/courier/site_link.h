/* The work of the SITE. commands of clients, on a courier of their own. A false result leaves its
 * reason in the courier's error. */
#pragma once

#include "shards/services/courier/courier.h"

/* gf_site_link_open - checks both sites, and stores the link, or its further prefixes. `words` are
 * valid arguments of SITE.LINK, and last throughout. */
bool gf_site_link_open(struct gf_courier *courier, const struct gf_bytes *words, uint32_t count);

/* gf_site_link_await - until the other site has merged all that was written here before, or the
 * courier does not go on. In the second case there is no error, unless the link has ended. */
bool gf_site_link_await(struct gf_courier *courier);

/* gf_site_link_drain - the same for only what has hints. */
bool gf_site_link_drain(struct gf_courier *courier);

/* gf_site_link_prefer - SITE.PREFER. */
bool gf_site_link_prefer(struct gf_courier *courier);

/* gf_site_link_is_owed - a comparison must end before the other site has all that this one has. */
bool gf_site_link_is_owed(struct gf_courier *courier);
