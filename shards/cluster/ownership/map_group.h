/* The Raft group that keeps the map and the shared commands. Its members are the nodes that have
 * the seats: the founders at first (voters.h).
 *
 * An entry holds all of both, and is then its own snapshot, or only a change (map_state.h).
 * The group lives on core 0, in the folder map-ID of the data directory. While it leads, it has a
 * registrar (registrar.h).
 *
 * A node that loses its seat keeps its log, its term and its vote. So it breaks no promise if it
 * gets a seat again, and needs no tombstone.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"

struct gf_op;
struct gf_replicas;
struct gf_view;
struct gf_voters;
struct gf_shared_list;
struct gf_worker;

#define GF_MAP_GROUP 0 /* its number in its own log */

/* gf_map_group_create - returns the op that makes it look at its peers again.
 * gf_map_group_open - opens the log, unless the node is blank. */
struct gf_op *gf_map_group_create(struct gf_worker *worker);
void gf_map_group_open(struct gf_worker *worker);

/* gf_map_group_follow - does both if the node has got its first seat since its start. */
void gf_map_group_follow(struct gf_worker *worker);

/* gf_map_group_begin_empty - as gf_recovery_begin_empty, as soon as the log is open. */
void gf_map_group_begin_empty(struct gf_worker *worker, uint64_t recoveries);

/* gf_map_group_leave - after gf_peers_leave. */
void gf_map_group_leave(struct gf_worker *worker);
bool gf_map_group_is_quiet(const struct gf_worker *worker);
void gf_map_group_stop(struct gf_worker *worker);

/* gf_map_group_leader - the seat that leads, as far as this node knows; or GF_NO_SEAT. */
uint32_t gf_map_group_leader(const struct gf_worker *worker);

/* gf_map_group_term - on any core of any server; 0 where the map is not kept. */
uint64_t gf_map_group_term(const struct gf_worker *worker);

/* gf_map_group_hands_over - it leads, is to stop or is cut off, and has an heir. */
bool gf_map_group_hands_over(const struct gf_worker *worker);

/* gf_map_group_yield - it leads, and is to hand over to one of these seats (bits) if it can. */
void gf_map_group_yield(struct gf_worker *worker, uint32_t seats);

/* gf_map_group_needs_self - its majority cannot spare this node now (policy.h). */
bool gf_map_group_needs_self(const struct gf_worker *worker);

/* gf_map_group_replicas - NULL: this node does not have the map.
 * gf_map_group_view - of the seats; on a node that has one. */
struct gf_replicas *gf_map_group_replicas(const struct gf_worker *worker);
const struct gf_view *gf_map_group_view(const struct gf_worker *worker);

/* gf_map_group_shared_version - of the last shared command that this node's log has played. */
uint64_t gf_map_group_shared_version(const struct gf_worker *worker);

/* gf_map_group_map - the bytes of the last map that it has played. */
struct gf_bytes gf_map_group_map(const struct gf_worker *worker);

/* gf_map_group_voters - for voters.c, while there is a registrar. */
struct gf_voters *gf_map_group_voters(const struct gf_worker *worker);

/* For the registrar. Both return a position for gf_registrar_settled.
 *
 * gf_map_group_append - the next state.
 * gf_map_group_ask - when that is settled, this node still led after the call (thesis, 6.4). */
uint64_t gf_map_group_append(struct gf_worker *worker, struct gf_bytes map,
                             struct gf_shared_list *shared);
uint64_t gf_map_group_ask(struct gf_worker *worker);
