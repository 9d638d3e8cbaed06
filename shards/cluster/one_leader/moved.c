/* See moved.h. */
#include "shards/cluster/one_leader/moved.h"

#include <stdio.h>

#include "modules/row.h"
#include "shards/cluster/one_leader/state.h"
#include "shards/execution/clients/cluster.h"
#include "shards/execution/dispatch/admission.h"
#include "shards/server.h"
#include "shards/worker.h"

static uint32_t port_of(struct gf_worker *worker, const struct gf_seat_view *leader, uint32_t slot)
{
    struct gf_router *router = &worker->gate->moved;

    if (leader->core_ports_first == 0 || leader->cores == 0)
        return gf_seat_core_port(leader, 0);
    if (router->cores_count != leader->cores) {
        gf_router_deinit(router);
        gf_router_init(router, worker->server->router.partitions_count, leader->cores);
    }
    return gf_seat_core_port(leader, router->owners[slot >> router->slot_shift]);
}

bool gf_moved_reply(const struct gf_admission *a)
{
    const struct gf_seat_view *leader = &a->worker->view.seats[a->worker->view.leader];
    char target[GF_NODE_NAME_MAX + sizeof("16383 :65535")];
    uint32_t index;
    uint32_t slot;

    if (!a->conn->session.on_core_port || !a->worker->settings.cluster_enabled ||
        gf_command_keys(a->command, a->words, a->words_count, &index, 1) == 0)
        return false;
    slot = gf_slot_of(a->words[index]);
    snprintf(target, sizeof(target), "%u %s:%u", slot,
             gf_cluster_seat_host(a->worker, a->worker->view.leader).endpoint,
             port_of(a->worker, leader, slot));
    gf_reply_error_explain(a->reply, GF_MSG_MOVED, target, "");
    return true;
}
