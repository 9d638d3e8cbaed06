/* Decides the parts that a partition's last leader has left undecided.
 *
 * Usually the partition serves only afterwards. But a joint may name a partition that is down. Then
 * this one serves with the part's keys locked, and those who wait for them get CLUSTERDOWN.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_worker;

/* gf_inheritance_look - at a partition that the map gives to this core. */
void gf_inheritance_look(struct gf_worker *worker, uint16_t partition);

/* gf_inheritance_may_begin - gf_serving_may_begin, and no undecided part stands in the way.
 * gf_inheritance_begin - gf_serving_begin, and locks the keys of such parts. */
bool gf_inheritance_may_begin(struct gf_worker *worker, uint16_t partition);
void gf_inheritance_begin(struct gf_worker *worker, uint16_t partition);

/* gf_inheritance_tidy - ends the inquiries and the locks that no partition needs. */
void gf_inheritance_tidy(struct gf_worker *worker);
