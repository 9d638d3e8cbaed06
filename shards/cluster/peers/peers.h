/* The connections to the other nodes of a cluster. Nothing here is called on a single node. */
#pragma once

#include <stdbool.h>

#include "shards/base/partitions/view.h"

struct gf_op;
struct gf_replicas;
struct gf_worker;

/* gf_peers_start - on every core, before its first turn. On core 0, `changed` is deferred when a
 * node comes or goes, or its flags or its first_leader change. */
void gf_peers_start(struct gf_worker *worker, struct gf_op *changed);

/* gf_peers_watch - `changed`, for a node that has got its first seat since then. */
void gf_peers_watch(struct gf_worker *worker, struct gf_op *changed);

/* gf_peers_carry - on core 0 of a spread cluster's voter: the lanes are for this one group. */
void gf_peers_carry(struct gf_worker *worker, struct gf_replicas *replicas);

/* gf_peers_open_lanes - on every core, once the logs of all cores are open. */
void gf_peers_open_lanes(struct gf_worker *worker);

/* gf_peers_leave - on every core: closes its lanes at once, and begins to close all connections.
 * gf_peers_are_quiet - that is done. Messages may be on other cores until then, so no core may stop
 * before. gf_peers_stop - frees the rest. */
void gf_peers_leave(struct gf_worker *worker);
bool gf_peers_are_quiet(const struct gf_worker *worker);
void gf_peers_stop(struct gf_worker *worker);

/* gf_peers_is_busy - a core of that node works on a long turn, or did a moment ago. No timeout
 * should run out because of it. On any core; this node has a seat, too. */
bool gf_peers_is_busy(const struct gf_worker *worker, uint32_t seat);
bool gf_peers_any_is_busy(const struct gf_worker *worker);
bool gf_peers_self_is_busy(const struct gf_worker *worker);

/* gf_peers_life_is_busy - the same for another node of a spread cluster (ownership/lines.h). */
bool gf_peers_life_is_busy(const struct gf_worker *worker, uint64_t life);

/* ---- on core 0
 * --------------------------------------------------------------------------------- */

/* gf_peers_tell - this node's status. New flags or a new first_leader are sent at once. */
void gf_peers_tell(struct gf_worker *worker, const struct gf_node_status *status);

/* gf_peers_look - fills in view->seats, this node's own included. */
void gf_peers_look(const struct gf_worker *worker, struct gf_view *view);

/* gf_peers_has_hung_up - the peer of this name has closed its link, as a process does that dies. */
bool gf_peers_has_hung_up(const struct gf_worker *worker, const char *name);

/* gf_peers_own_ip - where the other nodes reach this one; empty if that is not known yet.
 *
 * relay_ip   this end of a relay to a voter; or empty
 */
void gf_peers_own_ip(const struct gf_worker *worker, const char *relay_ip,
                     char ret_ip[GF_ADDRESS_TEXT_MAX]);

/* gf_peers_uncalled - a bit for each connected node that this one cannot call (recall.h). */
uint32_t gf_peers_uncalled(const struct gf_worker *worker);

/* gf_peers_has_answered - the node that is connected in this seat has taken a call at the seat's
 * address. */
bool gf_peers_has_answered(const struct gf_worker *worker, uint32_t seat);

/* gf_peers_time_us - the median of the nodes' system clocks now, as Unix time; of two in the
 * middle, the earlier. A node that has gone still counts, as its clock last stood. */
uint64_t gf_peers_time_us(const struct gf_worker *worker);

/* gf_peers_form - for CLUSTER FORM. NULL: this node is a member, or restarts as one. Otherwise why
 * it founds no cluster now. */
const char *gf_peers_form(struct gf_worker *worker);

/* gf_peers_rejoin - this disk is an old copy. The server restarts with a new id and no data. */
void gf_peers_rejoin(struct gf_worker *worker);

/* gf_peers_secede - the majority is lost for good. The server restarts as the only member of a new
 * cluster with the same seats, which nodes with empty directories then join. */
void gf_peers_secede(struct gf_worker *worker);

/* On a node that is prepared. gf_peers_have_spread - one of them has. gf_peers_spread - the
 * directory becomes that of a founder of the spread cluster, and the links close. false: not
 * now. */
bool gf_peers_have_spread(const struct gf_worker *worker);
bool gf_peers_spread(struct gf_worker *worker);
