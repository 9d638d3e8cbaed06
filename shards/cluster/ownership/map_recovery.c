/* Seizes the map's group. See map_recovery.h. */
#include "shards/cluster/ownership/map_recovery.h"

#include "core/log.h"
#include "raft/recovery.h"
#include "raft/replicas.h"
#include "shards/base/partitions/view.h"
#include "shards/cluster/ownership/map_group.h"

const char *gf_map_recovery_why_not(const struct gf_worker *worker)
{
    const struct gf_view *view;
    uint32_t voters_count = 0;

    if (!gf_map_group_replicas(worker))
        return "this node does not have the map; ask a founder that has kept its directory";
    view = gf_map_group_view(worker);
    for (uint32_t seat = 0; seat < view->seats_count; seat++) {
        const struct gf_seat_view *node = &view->seats[seat];

        if (node->connected && node->status.first_leader != GF_NO_SEAT)
            return "the map has a leader";
        voters_count += node->connected && (node->status.flags & GF_NODE_VOTES);
    }
    if (2 * voters_count > view->seats_count)
        return "a majority of the founders is connected";
    return NULL;
}

void gf_map_recovery_begin(struct gf_worker *worker)
{
    struct gf_replicas *replicas = gf_map_group_replicas(worker);

    gf_log_line(GF_LOG_WARNING, "cluster: this node recovers the map, without the other founders");
    gf_recovery_seize(replicas, GF_MAP_GROUP,
                      gf_recoveries_of(gf_replicas_standing(replicas).first_term) + 1);
}
