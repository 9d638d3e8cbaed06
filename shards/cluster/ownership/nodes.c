/* Puts the parts of this room together. See nodes.h. */
#include "shards/cluster/ownership/nodes.h"

#include "core/alloc.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/ownership/adoption.h"
#include "shards/cluster/ownership/copies.h"
#include "shards/cluster/ownership/heartbeat.h"
#include "shards/cluster/ownership/invitations.h"
#include "shards/cluster/ownership/joining.h"
#include "shards/cluster/ownership/lines.h"
#include "shards/cluster/ownership/map_group.h"
#include "shards/cluster/ownership/metering.h"
#include "shards/cluster/ownership/move_in.h"
#include "shards/cluster/ownership/ownership.h"
#include "shards/cluster/ownership/preview.h"
#include "shards/cluster/ownership/reach.h"
#include "shards/cluster/ownership/releases.h"
#include "shards/cluster/ownership/state.h"
#include "shards/cluster/ownership/weighing.h"
#include "shards/cluster/peers/identity.h"
#include "shards/cluster/peers/peers.h"
#include "shards/cluster/transport/relay.h"
#include "shards/server.h"
#include "shards/worker.h"

void gf_nodes_start(struct gf_worker *worker,
                    void (*renewed)(struct gf_worker *worker, bool has_new_map))
{
    const struct gf_charter *charter = &worker->server->identity->membership.charter;
    struct gf_nodes *nodes = gf_alloc(GF_MEMORY_OTHER, sizeof(*nodes));
    bool is_first = worker->core->id == 0;
    bool has_seat = charter->seat != GF_NO_SEAT;

    *nodes = (struct gf_nodes){.renewed = renewed};
    gf_list_init(&nodes->arrivals);
    gf_list_init(&nodes->inherited);
    gf_list_init(&nodes->suspects);
    nodes->previews = gf_alloc_zero(GF_MEMORY_OTHER, worker->server->router.partitions_count *
                                                         sizeof(struct gf_preview));
    worker->nodes = nodes;
    worker->directory = gf_directory_create(worker->server->router.partitions_count);
    gf_releases_follow(worker);
    gf_peers_start(worker, is_first && has_seat ? gf_map_group_create(worker) : NULL);
    gf_relays_start(worker);
    gf_move_out_start(worker);
    gf_weighing_start(worker);
    gf_metering_start(worker);
    if (worker->layout.has_copies)
        gf_copies_start(worker);
    if (!is_first)
        return;
    if (has_seat)
        gf_map_group_open(worker);
    gf_joining_start(worker);
    if (charter->cluster == 0)
        return;
    gf_ownership_start(worker);
    gf_adoption_start(worker);
    gf_lines_start(worker);
    gf_invitations_start(worker);
    gf_heartbeat_start(worker);
}

bool gf_nodes_have_left(const struct gf_worker *worker)
{
    return atomic_load(&worker->server->has_left) ||
           worker->server->identity->membership.charter.cluster == 0;
}

void gf_nodes_leave(struct gf_worker *worker)
{
    struct gf_nodes *nodes = worker->nodes;

    if (nodes->has_left)
        return;
    nodes->has_left = true;
    if (nodes->heartbeat) {
        gf_heartbeat_leave(worker);
        gf_ownership_leave(worker);
        gf_reach_leave(worker);
        gf_lines_stop(worker);
        gf_invitations_stop(worker);
    }
    if (nodes->joining)
        gf_joining_leave(worker);
    if (nodes->copies)
        gf_copies_leave(worker);
    gf_move_out_leave(worker);
    gf_weighing_leave(worker);
    gf_relays_leave(worker);
    gf_peers_leave(worker);
    if (nodes->group)
        gf_map_group_leave(worker);
}

bool gf_nodes_are_quiet(const struct gf_worker *worker)
{
    const struct gf_nodes *nodes = worker->nodes;

    return nodes->has_left && nodes->busy_count == 0 && gf_relays_are_quiet(worker) &&
           gf_peers_are_quiet(worker) && gf_apply_is_idle(worker) &&
           (!nodes->group || gf_map_group_is_quiet(worker));
}

void gf_nodes_stop(struct gf_worker *worker)
{
    struct gf_nodes *nodes = worker->nodes;

    gf_relays_stop(worker);
    gf_peers_stop(worker);
    if (nodes->heartbeat) {
        gf_adoption_stop(worker);
        gf_ownership_stop(worker);
    }
    if (nodes->group)
        gf_map_group_stop(worker);
    if (nodes->copies)
        gf_copies_stop(worker);
    gf_move_out_stop(worker);
    gf_move_in_stop(worker);
    gf_directory_destroy(worker->directory);
    gf_free(GF_MEMORY_OTHER, nodes->heartbeat);
    gf_free(GF_MEMORY_OTHER, nodes->joining);
    gf_free(GF_MEMORY_OTHER, nodes->weighing);
    gf_free(GF_MEMORY_OTHER, nodes->metering);
    gf_free(GF_MEMORY_OTHER, nodes->previews);
    gf_free(GF_MEMORY_OTHER, nodes);
    worker->directory = NULL;
    worker->nodes = NULL;
}
