/* The relays of one core: a connection to each node that it has requests for.
 *
 * A relay connects when its first circuit is opened, and again after a failure. The relay to this
 * node itself is a queue in memory, so callers treat all nodes alike.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/driver.h"

struct gf_cluster_map;
struct gf_membership;
struct gf_relay;
struct gf_worker;

/* gf_relays_start - between the nodes of a map. gf_relays_start_seats - between the seats of a
 * cluster with one leader. */
void gf_relays_start(struct gf_worker *worker);
void gf_relays_start_seats(struct gf_worker *worker);
/* gf_relays_have_answered - all replies to streams have been handed to the kernel. */
bool gf_relays_have_answered(const struct gf_worker *worker);
/* gf_relays_leave - all circuits end, and so will those that are opened later. */
void gf_relays_leave(struct gf_worker *worker);
/* gf_relays_are_quiet - after gf_relays_leave: no circuit is left. */
bool gf_relays_are_quiet(const struct gf_worker *worker);
void gf_relays_stop(struct gf_worker *worker);

/* gf_relays_follow - the directory has a new map. Relays to and from nodes that `old` has and the
 * new one lacks are ended. */
void gf_relays_follow(struct gf_worker *worker, const struct gf_cluster_map *old);

/* gf_relay_to - the relay to a node of the directory's map. Valid until the next turn. */
struct gf_relay *gf_relay_to(struct gf_worker *worker, uint16_t node);
struct gf_relay *gf_relay_to_self(struct gf_worker *worker);

/* gf_relay_to_seat - for streams (circuit.h). gf_relay_retire - the next stream gets a new relay,
 * and this one ends with its last circuit. */
struct gf_relay *gf_relay_to_seat(struct gf_worker *worker, uint32_t seat);
void gf_relay_retire(struct gf_relay *relay);

/* gf_relays_reset - the relays to this seat end, and what has not arrived there is dropped. */
void gf_relays_reset(struct gf_worker *worker, uint32_t seat);

/* gf_relay_is_resting - it has just failed, so a circuit would fail too.
 * gf_relay_is_overdue - it has failed for so long that requests wait no more. */
bool gf_relay_is_resting(const struct gf_relay *relay);
bool gf_relay_is_overdue(const struct gf_relay *relay);

/* The same two, for a caller that has waited: the rest may lie anywhere after `since_ns`. */
bool gf_relay_has_rested(const struct gf_relay *relay, uint64_t since_ns);
bool gf_relay_was_overdue(const struct gf_relay *relay, uint64_t since_ns);

/* gf_relay_probe - asks its node for a sign of life. gf_relay_is_hung - that has sent nothing for
 * half an election timeout since, and does not work on a long command. */
void gf_relay_probe(struct gf_relay *relay);
bool gf_relay_is_hung(const struct gf_relay *relay);

/* ---- to an address, for a node that has no map yet ------------------------------------------- */

/* What the last handshake has brought. */
struct gf_relay_news {
    const char *why;                        /* it has failed; or NULL */
    const struct gf_membership *membership; /* of the other node; or NULL */
    const char *own_ip;                     /* of this end; empty without a connection */
};

struct gf_relay_address {
    const char *ip;
    uint16_t port;
    void (*greeted)(void *owner, const struct gf_relay_news *news);
    void *owner;
};

/* gf_relay_create - `greeted` must not destroy the relay. */
struct gf_relay *gf_relay_create(struct gf_worker *worker, const struct gf_relay_address *address);
/* gf_relay_destroy - its circuits end within the call. Not from a hook of one; accepts NULL. */
void gf_relay_destroy(struct gf_relay *relay);

/* gf_relays_count - connections that this core has opened, and that it has accepted. */
uint32_t gf_relays_count(const struct gf_worker *worker);
