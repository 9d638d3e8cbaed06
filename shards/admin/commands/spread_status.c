/* Writes one node's part of CLUSTER STATUS. See spread_status.h. */
#include "shards/admin/commands/spread_status.h"

#include <inttypes.h>

#include "shards/admin/commands/info.h"
#include "shards/admin/commands/role_command.h"
#include "shards/admin/commands/topology.h"
#include "shards/base/placement/directory.h"
#include "shards/base/placement/majority.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/ownership/registrar.h"
#include "shards/cluster/peers/state.h"
#include "shards/execution/dispatch/session.h"
#include "shards/server.h"
#include "shards/worker.h"

static const char *name_of(const struct gf_cluster_map *map, uint16_t node)
{
    return node != GF_NO_NODE ? map->nodes[node].name : "";
}

static void copies_write(const struct gf_worker *worker, uint32_t id, struct gf_buf *text)
{
    const struct gf_cluster_map *map = &worker->directory->map;
    const struct gf_map_copies *copies = &map->partitions[id].copies;
    uint32_t shift = worker->server->router.slot_shift;

    for (uint32_t i = 0; i < copies->count; i++) {
        if (copies->lacking >> i & 1)
            gf_info_line(text, "copy:partition=%u,from=%s,to=%s", id, name_of(map, copies->leaver),
                         name_of(map, copies->nodes[i]));
    }
    if (copies->change != 0 && copies->lacking == 0)
        gf_info_line(text, "copy:partition=%u,from=%s,to=", id, name_of(map, copies->leaver));
    if (gf_majority_is_lost(map, id))
        gf_info_line(text, "lost:partition=%u,slots=%u-%u,survivor=%s", id, id << shift,
                     ((id + 1) << shift) - 1, name_of(map, gf_majority_survivor(map, id)));
    else if (gf_majority_is_short(map, id))
        gf_info_line(text, "short:partition=%u,copies=%u", id, gf_majority_running(map, id));
}

/* The lines `founder` name the seats, for earlier tools. A node without a map has only those. */
static void voters_write(const struct gf_worker *worker, struct gf_buf *text)
{
    const struct gf_membership *membership = &worker->peers->membership;
    const struct gf_cluster_map *map = &worker->directory->map;
    const struct gf_map_voters *voters = &map->voters;
    bool is_changing = gf_map_voters_change(voters);

    for (uint32_t seat = 0; seat < membership->list.count - membership->has_leaver; seat++)
        gf_info_line(text, "founder:name=%s", membership->list.seats[seat].text);
    for (uint32_t seat = 0; seat < voters->count; seat++)
        gf_info_line(text, "voter:name=%s,joins=%d,leaves=%d", voters->seats[seat].name,
                     is_changing && seat == voters->changed_seat, gf_map_voters_is_due(map, seat));
    if (is_changing)
        gf_info_line(text, "voter:name=%s,joins=0,leaves=1", voters->leaver.name);
}

static void map_write(const struct gf_worker *worker, struct gf_buf *text)
{
    const struct gf_membership *membership = &worker->server->identity->membership;
    const struct gf_cluster_map *map = &worker->directory->map;

    gf_info_line(text, "map:version=%" PRIu64 ",partitions=%u,copies=%u,cluster_version=%u",
                 map->version, map->partitions_count,
                 membership->copies > 0 ? membership->copies : 1,
                 worker->view.seats[worker->view.self].version);
    voters_write(worker, text);
    for (uint16_t i = 0; i < map->nodes_count; i++) {
        const struct gf_map_node *node = &map->nodes[i];

        if (gf_map_node_exists(node))
            gf_info_line(text,
                         "node:name=%s,partitions=%u,keeps_map=%d,leaving=%d,drained=%d,"
                         "down=%d,cut_off=%d,loading=%d,full=%d,given_up=%d,copies=%u,zone=%s",
                         node->name, gf_cluster_map_owned(map, i), node->life == map->leader_life,
                         node->is_leaving, node->is_drained, node->life == 0, node->cut_life != 0,
                         node->is_loading, node->is_full, node->is_given_up,
                         gf_cluster_map_held(map, i), node->zone);
    }
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        const struct gf_map_partition *it = &map->partitions[id];

        if (it->move != 0)
            gf_info_line(text, "move:partition=%u,from=%s,to=%s", id, map->nodes[it->owner].name,
                         map->nodes[it->target].name);
        copies_write(worker, id, text);
    }
}

static void status_write(const struct gf_report *report, struct gf_reply *reply)
{
    const struct gf_worker *worker = report->worker;
    const struct gf_identity *identity = worker->server->identity;
    const struct gf_seat_view *own = &worker->view.seats[worker->view.self];
    struct gf_buf troubles = gf_role_troubles_of(own);
    struct gf_report_memory memory = gf_report_memory(report);
    struct gf_buf text = {0};

    if (!report->conn->session.is_circuit)
        map_write(worker, &text);
    gf_info_line(
        &text,
        "report:name=%s,leased=%d,votes=%d,keys=%" PRIu64 ",used_memory=%" PRId64
        ",used_memory_counted=%" PRId64 ",maxmemory=%" PRIu64 ",free_memory=%" PRIu64
        ",free_capacity=%" PRIu64 ",evicts=%d,evicted_keys=%" PRIu64 ",move_keys_sent=%" PRIu64
        ",move_keys=%" PRIu64 ",copies=%" PRIu64 ",copy_entries=%" PRIu64
        ",copy_entries_goal=%" PRIu64 ",lag_ms=%" PRIu64 ",refuses_writes=%s,speaks=%u%s,flags=%s",
        identity->self.text, !gf_topology_is_down(worker), atomic_load(&identity->votes),
        gf_report_keys(report, &report->sum), memory.used, memory.counted,
        report->settings->maxmemory, gf_report_free_memory(report), gf_report_free_capacity(report),
        report->settings->maxmemory_policy != GF_NOEVICTION, report->sum.counters.keys_evicted,
        report->sum.move_keys_sent, report->sum.move_keys, report->sum.copies_held,
        report->sum.copy_entries, report->sum.copy_entries_goal, report->sum.copies_lag_ms,
        gf_obstacle_name((enum gf_obstacle)report->sum.obstacle), own->speaks,
        own->holds_version ? ",holds_version=1" : "", troubles.data);
    gf_buf_deinit(&troubles);
    gf_buf_add(&text, report->note);
    gf_reply_bulk(reply, gf_buf_bytes(&text));
    gf_buf_deinit(&text);
}

void gf_cluster_status_run(struct gf_exec *x)
{
    gf_report_gather_noted(x, gf_registrar_explain, status_write);
}
