/* A queue for messages that find the ring full, and each kind's share of the ring.
 *
 * What waits behind a lock on the other core keeps its place in the ring until that core has said
 * otherwise (detached.h). If such messages could take every place, the message that gives the lock
 * back would find none, and all would wait for ever. So the places of a pair of cores are shared
 * out:
 *
 *     |<-------- requests -------->|<- asks for a lock ->|<- takes ->|<- everything else ->|
 *     0                                                                       GF_MESH_CREDITS
 *
 * Requests leave two reserves free, and messages that ask for a lock leave one. Both may wait for a
 * sliced command, which must be able to take its partitions for its next slice (txn/). Those
 * `takes` messages wait only for each other, and leave half a reserve free. Messages that never
 * wait for a lock (unlocks, fanouts, handovers) may use every place.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/list.h"
#include "core/mesh.h"

struct gf_worker;

#define GF_OUTBOX_RESERVE 64 /* places; 1 would do, more lets a turn's worth go at once */

struct gf_outgoing {
    struct gf_message message; /* first */
    uint16_t to;
    bool locks;          /* asks for a lock: may wait over there */
    bool takes;          /* ... as one that has locked keys there */
    struct gf_link link; /* the worker's outbox */
};

/* gf_outbox_post - lend it to core outgoing->to now, or as soon as there is room; in order among
 * messages of its kind to that core. */
void gf_outbox_post(struct gf_worker *worker, struct gf_outgoing *outgoing);

/* gf_outbox_room_for_request - a request may be posted to another core now. */
bool gf_outbox_room_for_request(const struct gf_worker *worker, uint16_t to);
