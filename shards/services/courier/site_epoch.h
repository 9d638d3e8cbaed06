/* A link begins anew, in an *epoch*, when one site has lost what the other counts on: it has gone
 * back to older data or to none, or too many hints were dropped, or the operator has chosen a side.
 *
 * One site amends its link: the one that is ahead, or the one that yields to too many drops. That
 * changes the link's number, so no older message or fact counts. The other site takes the later
 * epoch from the facts; one without a link is sent SITE.REJOIN. The first comparison then replaces
 * what the yielding site has from before (enum gf_site_role).
 */
#pragma once

#include "modules/sites/sites.h"
#include "shards/services/courier/site_dialog.h"

/* gf_site_epoch_first_number - that a link had before any epoch. */
static inline uint64_t gf_site_epoch_first_number(uint64_t number, uint64_t epoch_ms)
{
    return (number - epoch_ms) & INT64_MAX;
}

/* gf_site_epoch_yield - begins one at that time, in which the other site's keys replace these. */
bool gf_site_epoch_yield(struct gf_site_dialog *dialog, uint64_t time_ms);

/* gf_site_epoch_prefer - begins one that is later than all that either site has written. An
 * unlinked site is linked again. Returns true once the other site is in it. */
bool gf_site_epoch_prefer(struct gf_site_dialog *dialog, const struct gf_site_facts *own,
                          const struct gf_site_facts *other);

/* gf_site_epoch_mend - the steward's next step, if the facts show such a loss or an epoch that only
 * one site has. `own` is from before `other`. Returns whether they do. */
bool gf_site_epoch_mend(struct gf_site_dialog *dialog, const struct gf_site_facts *own,
                        const struct gf_site_facts *other);

/* gf_site_epoch_is_undecided - one site does not know which hints it has dropped, and the other has
 * changes without a hint, too. */
bool gf_site_epoch_is_undecided(const struct gf_site_facts *own, const struct gf_site_facts *other);
