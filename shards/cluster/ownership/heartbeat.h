/* This node's side of the beats (beat.h): it finds the map's leader, and asks for the lease.
 *
 * On close: the node says that it leaves, and the planner moves its partitions away. Then it gives
 * its lease back, and answers its own clients' last requests, which may need new maps and several
 * attempts. Only then does the ordinary shutdown begin. It goes with its keys if no other node can
 * take them, or if no move makes progress.
 */
#pragma once

#include <stdint.h>

#include "core/driver.h"

struct gf_worker;

/* All on core 0. */
void gf_heartbeat_start(struct gf_worker *worker);
void gf_heartbeat_leave(struct gf_worker *worker);

/* gf_heartbeat_look - something that a beat tells may have changed. */
void gf_heartbeat_look(struct gf_worker *worker);

/* gf_heartbeat_map_heard_ns - the start, or when a voter has last shown that it has the map. */
uint64_t gf_heartbeat_map_heard_ns(const struct gf_worker *worker);

/* gf_heartbeat_own_ip - as in a beat; empty if it is not known. */
void gf_heartbeat_own_ip(const struct gf_worker *worker, char ret_ip[GF_ADDRESS_TEXT_MAX]);
