/* Begins the map's group anew, and finds the logs that are left. See map_rebuild.h. */
#include "shards/cluster/ownership/map_rebuild.h"

#include <stdio.h>

#include "raft/recovery.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/ownership/heartbeat.h"
#include "shards/cluster/ownership/holdings.h"
#include "shards/cluster/ownership/map_group.h"
#include "shards/cluster/peers/seats.h"
#include "shards/server.h"
#include "shards/worker.h"

/* Without a sign of the map. A voter that has it gives its advice after six, and a node's beats
 * reach each of five voters within another six. */
#define SILENT_TIMEOUTS 14u
/* Of recoveries that this node may not know of. Each of the others adds up to five. */
#define MISSED_MAX 32u
#define RIVALS_MAX 64u /* nodes that are told to rebuild at once seldom get the same number */

/* ---- the map's group ------------------------------------------------------------------------- */

const char *gf_map_rebuild_why_not(const struct gf_worker *worker)
{
    if (worker->peers->charter->cluster == 0)
        return "this node belongs to no cluster; ask one that has kept its directory";
    if (atomic_load(&worker->peers->identity->version) < GF_MAP_VERSIONED)
        return "that needs version 3 of the cluster";
    if (gf_map_group_replicas(worker))
        return "this node has the map, so it needs no FORCE";
    if (worker->core->now_ns <
        gf_heartbeat_map_heard_ns(worker) + gf_directory_timeouts_ns(worker, SILENT_TIMEOUTS))
        return "a voter may still have the map; recover there, or else try again in a moment";
    return NULL;
}

static uint64_t recoveries_next(const struct gf_worker *worker)
{
    uint64_t known = worker->peers->membership.voters_since;

    if (worker->directory->map.version > known)
        known = worker->directory->map.version;
    if (gf_map_group_term(worker) > known)
        known = gf_map_group_term(worker);
    return gf_recoveries_of(known) + MISSED_MAX + (worker->peers->charter->id >> 4) % RIVALS_MAX;
}

void gf_map_rebuild_begin(struct gf_worker *worker)
{
    const struct gf_membership *own = &worker->peers->membership;
    const char *name = worker->peers->identity->self.text;
    uint64_t recoveries = recoveries_next(worker);
    struct gf_map_voters voters = {.since = recoveries << GF_RECOVERY_SHIFT,
                                   .count = (uint8_t)gf_membership_founders(own)->count};

    GF_ASSERT(!gf_map_rebuild_why_not(worker));
    for (uint32_t seat = 0; seat < voters.count; seat++) {
        memcpy(voters.seats[seat].name, own->list.seats[seat].text, GF_MAP_NAME_MAX);
        memcpy(voters.seats[seat].ip, own->ips[seat], GF_ADDRESS_TEXT_MAX);
    }
    if (!gf_membership_votes(own)) {
        struct gf_map_voter *last = &voters.seats[voters.count - 1];

        *last = (struct gf_map_voter){0};
        snprintf(last->name, sizeof(last->name), "%s", name);
        gf_heartbeat_own_ip(worker, last->ip);
    }
    gf_log_line(GF_LOG_WARNING, "cluster: this node makes a new map, without the former voters");
    gf_seats_follow_map(worker->peers, &voters);
    gf_map_group_follow(worker);
    if (own->voters_since == voters.since) /* else the node is stopping */
        gf_map_group_begin_empty(worker, recoveries);
}

/* ---- the first map --------------------------------------------------------------------------- */

/* No real id is that low (raft/seat.h). */
static bool is_unknown(const struct gf_cluster_map *map, uint32_t partition)
{
    const struct gf_map_copies *copies = &map->partitions[partition].copies;

    return copies->count > 0 && map->nodes[copies->nodes[0]].id <= GF_COPIES_MAX;
}

/* With as many wanted members as it has voters, a group that has a leader removes none of them. */
void gf_map_rebuild_found(struct gf_worker *worker, struct gf_cluster_map *map)
{
    uint8_t count = worker->peers->membership.copies;
    struct gf_map_node nodes[GF_COPIES_MAX];

    GF_ASSERT(map->nodes_count == 0 && gf_recoveries_of(map->version) > 0);
    for (uint32_t seat = 0; seat < map->voters.count; seat++)
        map->voters.seats[seat].is_unwanted = seat != worker->peers->charter->seat;
    if (count == 0)
        return;
    for (uint32_t i = 0; i < count; i++) {
        nodes[i] = (struct gf_map_node){.id = 1 + i, .cores = 1, .is_given_up = true};
        snprintf(nodes[i].name, sizeof(nodes[i].name), "unknown-%u", 1 + i);
    }
    gf_cluster_map_found(map, count, nodes, count);
    for (uint32_t id = 0; id < map->partitions_count; id++)
        map->partitions[id].copies.change = map->version;
}

/* ---- the logs that are left ------------------------------------------------------------------ */

struct search {
    uint16_t node; /* with the most up-to-date log; or GF_NO_NODE */
    struct gf_log_end end;
    bool is_complete; /* each running node has told */
};

/* Of equal logs, each partition prefers another node's. */
static struct search latest_find(const struct gf_cluster_map *map, const struct gf_holdings *nodes,
                                 uint32_t partition)
{
    struct search search = {.node = GF_NO_NODE, .end.index = 1, .is_complete = true};

    for (uint32_t i = 0; i < map->nodes_count; i++) {
        uint16_t node = (uint16_t)((partition + i) % map->nodes_count);
        struct gf_log_end end = gf_holdings_find(&nodes[node], partition).end;

        if (map->nodes[node].life == 0)
            continue;
        search.is_complete &= end.index != 0;
        if (gf_holdings_is_later(end, search.end)) {
            search.node = node;
            search.end = end;
        }
    }
    return search;
}

static bool has_unknown(const struct gf_cluster_map *map)
{
    for (uint32_t node = 0; node < map->nodes_count; node++) {
        if (map->nodes[node].id != 0 && map->nodes[node].id <= GF_COPIES_MAX)
            return true;
    }
    return false;
}

/* A leaver counts as a voter that runs, and one alone is no majority. */
bool gf_map_rebuild_judge(struct gf_cluster_map *map, const struct gf_holdings *nodes)
{
    bool has_changed = false;

    if (!has_unknown(map))
        return false;
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        struct gf_map_copies *copies = &map->partitions[id].copies;
        struct search search;
        uint64_t recoveries;

        if (!is_unknown(map, id) || !(search = latest_find(map, nodes, id)).is_complete)
            continue;
        recoveries = gf_recoveries_of(search.end.term);
        if (recoveries > copies->recoveries && recoveries < UINT16_MAX) {
            copies->recoveries = (uint16_t)recoveries;
            has_changed = true;
        }
        has_changed |= copies->leaver != search.node;
        copies->leaver = search.node;
    }
    return has_changed;
}

bool gf_map_rebuild_waits(const struct gf_cluster_map *map, const struct gf_holdings *nodes)
{
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        struct search search;

        if (!is_unknown(map, id))
            continue;
        search = latest_find(map, nodes, id);
        if (!search.is_complete || search.node != map->partitions[id].copies.leaver)
            return true;
    }
    return false;
}
