/* Messages that wait on another core without a place in the ring.
 *
 * A message that waits behind a lock keeps its place in the ring (core/mesh.h). Many requests for
 * one key could take all places. So the place is returned at once, while the other core keeps the
 * message. When the message is done, that core sends it home inside a gf_reattach.
 *
 *     home                           core
 *     message ---------------------> has to wait                 [gf_detached_begin]
 *       <------------- DETACHED -----'  (the place is free again; the memory is the other core's)
 *                                     its turn comes             [gf_detached_end]
 *       <------------- gf_reattach ------- is done                   [gf_detached_return]
 *     home again     '-- gf_reattach ---> freed
 *
 * The first few waiting messages keep their places. Most waits are too short to be worth two more
 * messages.
 */
#pragma once

#include <stdint.h>

#include "shards/base/partitions/outbox.h"

struct gf_worker;

#define GF_ATTACHED_MAX 4 /* kept by those of one core who wait */

/* Made by the core on which a message waited. */
struct gf_reattach {
    struct gf_outgoing outgoing; /* first */
    struct gf_message *message;  /* comes home with this */
    uint16_t kind;               /* ... as one of that kind */
};

/* gf_detached_begin - on the core that has a message: it waits. Nothing for one of its own.
 * gf_detached_end - its wait is over; gf_detached_begin has been called. */
void gf_detached_begin(struct gf_worker *worker, struct gf_message *message);
void gf_detached_end(struct gf_worker *worker, struct gf_message *message);

/* gf_detached_return - gf_mesh_return for a message that may have waited, as one of `kind`. */
void gf_detached_return(struct gf_worker *worker, struct gf_message *message, uint16_t kind);

/* gf_reattach_arrive - at the message's home. Returns the message, which is home again.
 * gf_reattach_home - back on the core where it waited. */
struct gf_message *gf_reattach_arrive(struct gf_worker *worker, struct gf_reattach *reattach);
void gf_reattach_home(struct gf_worker *worker, struct gf_reattach *reattach);
