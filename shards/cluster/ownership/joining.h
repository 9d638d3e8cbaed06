/* How a node finds its cluster, and the voters of its map.
 *
 * A blank one that is no founder calls the address of `join`, and the founders, until a member
 * answers. It stores that member's charter, and restarts within its process. Founders have
 * peers/forming.h for that.
 *
 * A member goes by the seats on its disk. While it has no lease, it also calls the founders, the
 * addresses in its options and the nodes of its last map. They may know later seats
 * (peers/seats.h).
 *
 * A member that has only an unknown node in `join` may be a copy of a directory. It calls nobody
 * else until that node answers as one of its cluster. If the option may be old, the wait ends soon.
 *
 * When most founders belong to another cluster, they have lost their directories and have founded
 * it anew. The old cluster can grant no lease any more, so the node joins the new one, empty.
 * A node with copies never does: its logs may be all that is left of the keys.
 */
#pragma once

#include <stdint.h>

struct gf_membership;
struct gf_worker;

/* All on core 0. */
void gf_joining_start(struct gf_worker *worker);
void gf_joining_leave(struct gf_worker *worker);

/* Of the node in that seat, or of that founder; empty if its name has none yet. */
const char *gf_joining_address(struct gf_worker *worker, uint32_t seat);
const char *gf_joining_founder_address(struct gf_worker *worker, uint32_t index);

/* gf_joining_hear - the node in that seat has this membership; NULL: it has not answered. */
void gf_joining_hear(struct gf_worker *worker, uint32_t seat,
                     const struct gf_membership *membership);
