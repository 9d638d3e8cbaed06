/* The journal's batch in flight, while the groups that the owner serves lead.
 *
 * A batch is settled when all its entries are committed. That also proves that this node still led
 * after the batch's commands had run, so their reads were not stale. A batch without entries gets
 * this proof from a question to the voters. One group is enough for it, because no other node
 * serves before it leads all of them.
 *
 * In a spread cluster an entry proves that only for its own group. So a batch for which a read
 * waits also needs a poll (poll.h).
 */
#pragma once

#include "raft/replica.h"

/* gf_serve_begin - with one leader, of all groups; in a spread cluster, of none yet. */
void gf_serve_begin(struct gf_replicas *set);
void gf_serve_take(struct gf_replica *replica);
void gf_serve_release(struct gf_replica *replica);
/* gf_serve_cancel - nothing is appended or settled any more. */
void gf_serve_cancel(struct gf_replicas *set);
/* gf_serve_end - the groups play again: from their start, if they are ahead. */
void gf_serve_end(struct gf_replicas *set);

/* gf_serve_is_in_office - the core serves, and all served groups have led ever since. */
static inline bool gf_serve_is_in_office(const struct gf_replicas *set)
{
    return set->serves && set->tenure == set->served_tenure;
}

/* gf_serve_give_up - the group's entry in flight, if there is one, counts as lost. */
void gf_serve_give_up(struct gf_replica *replica);

/* gf_serve_add - an entry of the next batch. gf_serve_send - that batch is complete; the owner's
 * `committed` follows. Nothing is sent once a group has stopped leading. A large `payload` loses
 * its memory to the entry. */
void gf_serve_add(struct gf_replica *replica, uint8_t flags, struct gf_buf *payload,
                  uint64_t position);
void gf_serve_send(struct gf_replicas *set, uint64_t position, bool is_asked);

void gf_serve_polled(struct gf_replicas *set);
void gf_serve_committed(struct gf_replica *replica);
void gf_serve_confirmed(struct gf_replica *replica, uint64_t peer, uint64_t question);
void gf_serve_tick(struct gf_replicas *set);
