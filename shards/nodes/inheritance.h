/* Decides the parts that a partition's last leader has left undecided. The partition serves only
 * afterwards, so its keys need no locks meanwhile.
 */
#pragma once

#include <stdint.h>

struct gf_worker;

/* gf_inheritance_look - at a partition that this core is to serve next. */
void gf_inheritance_look(struct gf_worker *worker, uint16_t partition);

/* gf_inheritance_tidy - ends the inquiries that no partition waits for; or all. */
void gf_inheritance_tidy(struct gf_worker *worker);
