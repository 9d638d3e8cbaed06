/* Lays this site's dropped marks over a value that arrives under a floor.
 *
 * No message can list dropped marks. But the filter tells which bits and elements are this site's,
 * and ranks and a Bloom filter's bits only add. If the arriving value lacks any, the result goes
 * back under a floor just above.
 */
#pragma once

#include "modules/sites/merge.h"

/* gf_site_overlay_prepare - before the value is erased. false: the two values are not of one kind,
 * and only one can stay. */
bool gf_site_overlay_prepare(struct gf_site_merge *merge);

/* gf_site_overlay_apply - after all cells are merged. Also call it if nothing was prepared. */
void gf_site_overlay_apply(struct gf_site_merge *merge);
