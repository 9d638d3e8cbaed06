/* The journal's batch in flight, while all groups of the core lead.
 *
 * A batch is settled when all its entries are committed. That also proves that this node still led
 * after the batch's commands had run, so their reads were not stale. A batch without entries gets
 * this proof from a question to the voters. One group is enough for it, because no other node
 * serves before it leads all of them.
 */
#pragma once

#include "raft/replica.h"

void gf_serve_begin(struct gf_replicas *set);
/* gf_serve_cancel - nothing is appended or settled any more. */
void gf_serve_cancel(struct gf_replicas *set);
void gf_serve_end(struct gf_replicas *set);

/* gf_serve_add - an entry of the next batch. gf_serve_send - that batch is complete; the owner's
 * `committed` follows. Both do nothing once a group has stopped leading. A large `payload` loses
 * its memory to the entry. */
void gf_serve_add(struct gf_replica *replica, uint8_t flags, struct gf_buf *payload,
                  uint64_t position);
void gf_serve_send(struct gf_replicas *set, uint64_t position);

void gf_serve_committed(struct gf_replica *replica);
void gf_serve_confirmed(struct gf_replica *replica, uint64_t peer, uint64_t question);
void gf_serve_tick(struct gf_replicas *set);
