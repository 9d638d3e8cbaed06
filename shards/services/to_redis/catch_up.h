/* REPLCONF CATCH-UP: waits until this node's replicas have every write from before the command. */
#pragma once

#include <stdint.h>

struct gf_exec;

/* gf_catch_up_start - answers the session command `x` with the number of replicas that have. It
 * does so when there is one and all have, or after `timeout_ms`. */
void gf_catch_up_start(struct gf_exec *x, uint32_t timeout_ms);
