/* Brings two sites together where hints cannot: after linking, after a prefix was added, after
 * hints were dropped, and in a new epoch. The steward of each site starts a courier for it.
 *
 * A site's *goal* rises with each of those reasons. The sum of both goals numbers a comparison, so
 * it begins again whenever either rises. Each site notes its stage under that number:
 *
 *   DRAINED    the other site has all that this one had hints for, after the last drop
 *   SCANNED    each key of this site was checked there, and what differs has a hint
 *   DELIVERED  the other site has that, too
 *   JOINED     and what has come of laying dropped marks over its values (sites/overlay.h)
 *   ENDED      the filters of dropped hints are gone
 *
 * In an epoch, or if hints were ever dropped, a site enters a stage only when both have passed the
 * one before. A link of version 1 has only the first copy: a scan that sends every key.
 */
#pragma once

#include "shards/services/courier/site_dialog.h"

/* gf_site_comparison_is_due - this site has a stage to pass. */
bool gf_site_comparison_is_due(const struct gf_destination *site, const struct gf_site_facts *own,
                               const struct gf_site_facts *other);

/* gf_site_comparison_is_owed - the other site may lack something of this one that has no hint. */
bool gf_site_comparison_is_owed(const struct gf_destination *site, const struct gf_site_facts *own);

/* gf_site_comparison_has_dropped - since its last comparison. */
bool gf_site_comparison_has_dropped(const struct gf_site_facts *facts);

/* gf_site_comparison_withholds - the site may have keys that count, and that the other has yet to
 * get in a comparison. So the other must not replace them all. */
bool gf_site_comparison_withholds(const struct gf_site_facts *facts);

void gf_site_comparison_run(struct gf_courier *courier);
