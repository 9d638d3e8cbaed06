/* How a node that is no founder finds its cluster. Founders have peers/forming.h for that.
 *
 * A blank one calls the address of `join`, and the founders, until a member answers. It stores that
 * member's charter, and restarts within its process.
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
void gf_joining_stop(struct gf_worker *worker);

/* gf_joining_address - of the founder in that seat; empty if its name has none yet. */
const char *gf_joining_address(struct gf_worker *worker, uint32_t seat);

/* gf_joining_hear - the founder in that seat has this membership; NULL: it has not answered. */
void gf_joining_hear(struct gf_worker *worker, uint32_t seat,
                     const struct gf_membership *membership);
