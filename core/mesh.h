/* All rings of one core: post a message to another core, receive what others post.
 *
 * One single-producer single-consumer ring per ordered pair of cores. A message is a struct the
 * home core allocated and still owns; the other core borrows it for as long as it likes, and posts
 * the same pointer back.
 *
 * A post cannot fail. What finds the ring full waits in a backlog, in order, and its core does not
 * sleep meanwhile. So whoever makes messages must bound their number.
 *
 * Posts of a turn become visible to the peer in the "rings out" phase, with one wake per sleeping
 * peer and turn. The peer is visited instead (visit.h) if it was only lent messages, all of them
 * allow that, and they are not too many. A returned message would make it send an answer, which
 * takes its thread anyway.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define GF_MESH_PLACES 4096 /* of a ring, with up to four cores; fewer with more */

struct gf_core;
struct gf_mesh;
struct gf_message_kind;

/* Part of everything that travels between cores. Its home core sets all fields. */
struct gf_message {
    const struct gf_message_kind *kind; /* the upper layer's */
    uint16_t home;
    uint16_t to;
    bool may_visit; /* handling it needs nothing that belongs to a thread */
};

/* Called on the receiving core, in the "rings in" phase, with up to 64 messages at a time in the
 * order they were posted by their sender: own messages that came back have home == this core. */
typedef void gf_mesh_receive(struct gf_core *core, struct gf_message **messages, uint32_t count);

/* gf_mesh_post - on its home core: lend it to message->to, which is another one.
 * gf_mesh_return - on any other core: give it back. */
void gf_mesh_post(struct gf_core *core, struct gf_message *message);
void gf_mesh_return(struct gf_core *core, struct gf_message *message);

/* gf_mesh_is_flushed - all that this core has posted or returned is in the rings. */
bool gf_mesh_is_flushed(const struct gf_core *core);

/* The rest is the reactor's (core/core.c). */

/* gf_mesh_create - the rings into a core of a node of `count` cores. */
struct gf_mesh *gf_mesh_create(uint16_t count);
void gf_mesh_destroy(struct gf_mesh *mesh);

/* gf_mesh_poll - hand what peers posted to core->receive. Returns how many messages. */
uint32_t gf_mesh_poll(struct gf_core *core);

/* gf_mesh_poll_exactly - the same for one peer, if just `count` messages of it wait. */
bool gf_mesh_poll_exactly(struct gf_core *core, uint16_t from, uint32_t count);

/* gf_mesh_claim - true: `peer` sleeps, and the caller must wake or visit it. Nobody else will. */
bool gf_mesh_claim(struct gf_core *peer);

/* gf_mesh_alert - core `to` has got work outside of these rings, as much as `weight` messages. It
 * is woken at once if that is too much for a visit; otherwise as after a post. */
void gf_mesh_alert(struct gf_core *core, uint16_t to, uint32_t weight, bool needs_thread);

/* gf_mesh_flush - let peers see the posts of this turn, and wake or visit those that sleep. Returns
 * whether it has visited any. */
bool gf_mesh_flush(struct gf_core *core);

/* gf_mesh_sleep - announce that this core is about to wait. Returns false when it must not: there
 * is something to receive or to flush. */
bool gf_mesh_sleep(struct gf_core *core);

/* gf_mesh_awake - the wait is over; peers need not wake this core. */
void gf_mesh_awake(struct gf_core *core);
