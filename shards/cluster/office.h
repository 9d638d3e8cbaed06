/* Which node runs requests. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_worker;

/* On core 0: */

/* gf_office_hand_over - the leader begins to hand over to this seat; GF_NO_SEAT: to any.
 * false: this node does not lead, or that one cannot now. */
bool gf_office_hand_over(struct gf_worker *worker, uint32_t seat);

/* gf_office_forget - the leader takes the vote from the node in this seat.
 * false: this node does not lead, or that one is connected. */
bool gf_office_forget(struct gf_worker *worker, uint32_t seat);
