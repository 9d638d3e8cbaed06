/* Tells peers from clients on the main port, and has them prove the secret. */
#pragma once

struct gf_peers;

#define GF_DOOR_GUESTS_MAX 256u /* unproven connections on one core; then the oldest goes */

void gf_door_open(struct gf_peers *peers);
void gf_door_tick(struct gf_peers *peers);
void gf_door_close(struct gf_peers *peers);
