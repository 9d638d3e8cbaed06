/* Whom a voter invites (peers/seats.h), once the seats have changed.
 *
 *   - The founders that have no seat. If they return with empty directories and their old options,
 *     they would form a cluster. The first one decides that, after listening for an election
 *     timeout.
 *   - The nodes of seats without a link.
 *   - On the map's leader, the nodes that are down: all voters that they know of may be gone.
 */
#pragma once

struct gf_worker;

/* Both on core 0 of a member. */
void gf_invitations_start(struct gf_worker *worker);
void gf_invitations_stop(struct gf_worker *worker);
