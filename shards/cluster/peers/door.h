/* Tells peers from clients on the main port, and has them prove the secret. */
#pragma once

struct gf_peers;

void gf_door_open(struct gf_peers *peers);
void gf_door_tick(struct gf_peers *peers);
void gf_door_close(struct gf_peers *peers);
