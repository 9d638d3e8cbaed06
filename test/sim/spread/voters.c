/* The voters of the map are replaced. See trials.h. */
#include <stdio.h>

#include "raft/members.h"
#include "raft/recovery.h"
#include "raft/replicas.h"
#include "shards/cluster/ownership/map_group.h"
#include "shards/cluster/peers/state.h"
#include "sim/cluster/faults.h"
#include "sim/spread/course.h"
#include "sim/spread/trials.h"

#define AIM_TIMEOUTS 8 /* for a change to begin */
#define REPLACE_AFTER_S 3u

static uint64_t gone;             /* a bit for each node that is not expected to run */
static struct sim_member *leaver; /* that is being replaced */

static bool is_gone(const struct sim_member *member)
{
    return gone >> member->seat & 1;
}

static struct sim_member *stayer_draw(struct sim_cluster *cluster)
{
    struct sim_member *member;

    do
        member = sim_course_draw(cluster);
    while (is_gone(member) || member == leaver);
    return member;
}

bool sim_voter_is_to_go(const struct gf_cluster_map *map, const struct sim_member *member)
{
    uint32_t seat = gf_map_voters_find(&map->voters, sim_health_name(member));

    return seat != GF_NO_SEAT ? gf_map_voters_is_due(map, seat)
                              : gf_map_voters_have(&map->voters, sim_health_name(member));
}

/* ---- judges ---------------------------------------------------------------------------------- */

static const char *leases_lack(struct sim_cluster *cluster)
{
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        if (!is_gone(&cluster->members[seat]) && !sim_health_is_ready(&cluster->members[seat]))
            return "a node does not find the map's voters";
    }
    return NULL;
}

static const char *vote_lack(struct sim_cluster *cluster)
{
    (void)cluster;
    return sim_health_votes(leaver) ? "a voter is not replaced" : NULL;
}

static const char *removal_lack(struct sim_cluster *cluster)
{
    for (uint32_t id = 0; id < cluster->partitions; id++) {
        const struct gf_map_partition *it = &sim_course.health.partitions[id];

        if (it->move != 0 || it->copies.change != 0 || it->owner == GF_NO_NODE)
            return "a move does not end";
    }
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        const struct gf_worker *worker = sim_health_worker(&cluster->members[seat], 0);
        uint16_t node = worker ? sim_health_node(&worker->directory->map, leaver) : GF_NO_NODE;

        if (node != GF_NO_NODE && !is_gone(&cluster->members[seat]) &&
            gf_cluster_map_held(&worker->directory->map, node) > 0)
            return "a node is not emptied";
    }
    return vote_lack(cluster);
}

/* The map says that the node has gone. So no committed list of a leader may name its id. */
static void members_check(struct sim_cluster *cluster, uint64_t id)
{
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        const struct gf_worker *worker = sim_health_worker(&cluster->members[seat], 0);
        const struct gf_replicas *replicas = worker ? gf_map_group_replicas(worker) : NULL;

        if (replicas && worker->directory->map.version == sim_course.health.version &&
            worker->directory->map.leader_life == worker->server->identity->life &&
            gf_members_has(gf_replicas_members(replicas, true), id))
            sim_fail(cluster->world, "a drain is done while the map's log names the node");
    }
}

/* ---- the founders go for good ---------------------------------------------------------------- */

/* A node of a cache may be drained only while it runs, or votes. */
static void drain(struct sim_cluster *cluster)
{
    (void)sim_course_try(stayer_draw(cluster), "CLUSTER DRAIN %s", sim_health_name(leaver));
}

static void zones_check(struct sim_cluster *cluster, uint32_t seat)
{
    const struct gf_cluster_map *map = &sim_health_worker(stayer_draw(cluster), 0)->directory->map;
    uint16_t holder = gf_cluster_map_find(map, map->voters.seats[seat].name);

    for (uint16_t node = 0; node < map->nodes_count; node++) {
        if (gf_map_voters_may_follow(map, node) &&
            gf_map_voters_crowding(map, seat, node) < gf_map_voters_crowding(map, seat, holder))
            sim_fail(cluster->world, "voters share a zone without need");
    }
}

static void give_up_soon(struct sim_cluster *cluster)
{
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        if (!is_gone(&cluster->members[seat]))
            sim_member_enter(&cluster->members[seat], 0)->settings.cluster_replace_after =
                REPLACE_AFTER_S;
    }
    gf_core_enter(NULL);
}

/* It is drained and stopped. Or it dies, and is drained or given up. */
static void founder_remove(struct sim_member *member)
{
    struct sim_cluster *cluster = member->cluster;
    uint32_t seat = gf_map_voters_find(&sim_course.health.voters, sim_health_name(member));
    uint64_t id = sim_health_id(member);

    leaver = member;
    sim_course_get_busy(cluster);
    if (sim_one_in(cluster->world, 3)) {
        sim_cluster_say(cluster, "FAULT crash_for_good, node %u", member->seat);
        gone |= UINT64_C(1) << member->seat;
        sim_member_crash(member, true, SIM_LASTING_NS);
        sim_cluster_run(cluster, (GF_SILENCE_TIMEOUTS + SIM_AFTERMATH) * cluster->timeout_ns);
    }
    if (is_gone(member) && sim_one_in(cluster->world, 2))
        give_up_soon(cluster);
    else
        drain(cluster);
    sim_course_get_busy(cluster);
    for (uint64_t limit_ns = cluster->world->now_ns + AIM_TIMEOUTS * cluster->timeout_ns;
         vote_lack(cluster) && cluster->world->now_ns < limit_ns;)
        sim_cluster_step(cluster);
    sim_course_await(cluster, vote_lack);
    members_check(cluster, id);
    sim_course_await(cluster, removal_lack);
    sim_cluster_run(cluster, cluster->timeout_ns / 2);
    if (seat != GF_NO_SEAT)
        zones_check(cluster, seat);
    sim_cluster_say(cluster, "REMOVE node %u", member->seat);
    gone |= UINT64_C(1) << member->seat;
    sim_member_crash(member, true, SIM_LASTING_NS);
    leaver = NULL;
}

/* Their options name only the founders. Each has had the time to learn the voters. */
static void stayers_restart(struct sim_cluster *cluster)
{
    sim_cluster_run(cluster, cluster->timeout_ns);
    sim_cluster_say(cluster, "FAULT crash, all nodes");
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        if (!is_gone(&cluster->members[seat]))
            sim_member_crash(&cluster->members[seat], true, sim_cluster_span(cluster, 2));
    }
    sim_course_await(cluster, leases_lack);
    sim_course_audit(stayer_draw(cluster));
}

static void newcomer_join(struct sim_cluster *cluster)
{
    static char options[GF_MAP_NAME_MAX + 8];

    if (cluster->size == SIM_MACHINES_MAX)
        return;
    snprintf(options, sizeof(options), "join %s\n", sim_health_name(stayer_draw(cluster)));
    sim_course_add(cluster);
    cluster->members[cluster->size - 1].options = options;
    sim_course_await(cluster, leases_lack);
}

/* With their old options, and with their old directories or with none. */
static void founders_return(struct sim_cluster *cluster)
{
    uint64_t id = sim_course.health.cluster_id;
    bool are_blank = sim_one_in(cluster->world, 2);

    for (uint32_t seat = 0; seat < cluster->founders; seat++) {
        if (are_blank || sim_one_in(cluster->world, 3))
            sim_course_wipe(&cluster->members[seat], 0);
        sim_member_rest(&cluster->members[seat], sim_cluster_span(cluster, 1));
    }
    gone = 0;
    sim_course_get_busy(cluster);
    for (uint32_t left = 10 * SIM_AFTERMATH; left > 0; left--) {
        uint64_t first_id =
            sim_health_worker(cluster->members, 0) ? sim_health_cluster(cluster->members) : 0;

        if (first_id != 0 && first_id != id)
            sim_fail(cluster->world, "the former founders form a second cluster");
        sim_cluster_run(cluster, cluster->timeout_ns / 10);
    }
    sim_course_await(cluster, leases_lack);
}

/* Founders that an earlier episode has drained do not count as spares. */
static void spares_add(struct sim_cluster *cluster, uint32_t wanted_count)
{
    const struct gf_cluster_map *map = &sim_health_worker(cluster->members, 0)->directory->map;
    uint32_t count = 0;

    for (uint32_t seat = cluster->founders; seat < cluster->size; seat++)
        count += gf_map_node_takes(&map->nodes[sim_health_node(map, &cluster->members[seat])]);
    for (; count < wanted_count; count++)
        sim_course_add(cluster);
    sim_course_await(cluster, sim_health_lack);
}

void sim_trial_outlive(struct sim_cluster *cluster)
{
    uint32_t first = (uint32_t)sim_below(cluster->world, cluster->founders);

    spares_add(cluster, cluster->copies > cluster->founders ? cluster->copies : cluster->founders);
    gone = 0;
    for (uint32_t i = 0; i < cluster->founders; i++)
        founder_remove(&cluster->members[(first + i) % cluster->founders]);
    stayers_restart(cluster);
    newcomer_join(cluster);
    founders_return(cluster);
}

/* ---- a fault meets a change ------------------------------------------------------------------ */

static struct sim_member *voter_draw(struct sim_cluster *cluster)
{
    struct sim_member *member;

    do
        member = sim_course_draw(cluster);
    while (!sim_health_votes(member));
    return member;
}

/* The voters in the last list of any leader; 0: none leads. */
static uint32_t leader_voters_count(struct sim_cluster *cluster)
{
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        const struct gf_worker *worker = sim_health_worker(&cluster->members[seat], 0);
        const struct gf_replicas *replicas = worker ? gf_map_group_replicas(worker) : NULL;

        if (replicas && gf_replicas_standing(replicas).leads_any)
            return gf_replicas_members(replicas, false)->voters_count;
    }
    return 0;
}

/* At any moment of the change, one of the voters, the leaver or the successor dies. The others must
 * go on without it. The moment is often that of a new list of members. */
void sim_trial_interrupt(struct sim_cluster *cluster)
{
    struct sim_world *world = cluster->world;
    bool awaits_list = sim_one_in(world, 2);
    uint64_t since, limit_ns;
    struct sim_member *victim;

    spares_add(cluster, cluster->copies > cluster->founders ? cluster->copies - 1 : 2);
    gone = 0;
    since = sim_course.health.voters.since;
    leaver = voter_draw(cluster);
    sim_course_get_busy(cluster);
    sim_cache_user_connect(&sim_course.users.all[SIM_OPERATOR], stayer_draw(cluster));
    sim_course_drain(leaver, false);
    limit_ns = world->now_ns + AIM_TIMEOUTS * cluster->timeout_ns;
    while (sim_course.health.voters.since == since && world->now_ns < limit_ns)
        sim_cluster_step(cluster);
    if (!awaits_list)
        limit_ns = world->now_ns + sim_below(world, cluster->timeout_ns / 2);
    while (leader_voters_count(cluster) == cluster->founders && world->now_ns < limit_ns)
        sim_cluster_step(cluster);
    victim = voter_draw(cluster);
    sim_cluster_say(cluster, "FAULT crash_for_good, node %u", victim->seat);
    gone = UINT64_C(1) << victim->seat;
    sim_member_crash(victim, true, SIM_LASTING_NS);
    sim_cluster_run(cluster, (GF_SILENCE_TIMEOUTS + SIM_AFTERMATH) * cluster->timeout_ns);
    sim_course_await(cluster, leases_lack);
    sim_course_audit(stayer_draw(cluster));
    if (sim_one_in(world, 2))
        sim_course_drain(leaver, true);
    leaver = NULL;
}

/* ---- a founder misses the change ------------------------------------------------------------- */

static void founders_cut_off(struct sim_cluster *cluster)
{
    sim_faults_heal_network(cluster);
    for (uint32_t from = 0; from < cluster->size; from++) {
        for (uint32_t to = 0; to < cluster->size; to++)
            cluster->network.routes[from][to].is_cut =
                (from < cluster->founders) != (to < cluster->founders);
    }
}

/* It is cut off while all seats go to other nodes. Then the other founders return empty on its side
 * of the cut, which looks to it like the end of the majority. It must not recover by itself. */
void sim_trial_old_seats(struct sim_cluster *cluster)
{
    struct sim_member *straggler = &cluster->members[sim_below(cluster->world, cluster->founders)];

    if (cluster->has_copies)
        return;
    spares_add(cluster, cluster->founders);
    sim_member_enter(straggler, 0)->settings.cluster_replace_after = 1;
    gf_core_enter(NULL);
    gone = UINT64_C(1) << straggler->seat;
    sim_faults_isolate(straggler, NULL);
    sim_cluster_run(cluster, (GF_SILENCE_TIMEOUTS + SIM_AFTERMATH) * cluster->timeout_ns);
    for (uint32_t i = 0; i < cluster->founders; i++) {
        leaver = &cluster->members[(straggler->seat + i) % cluster->founders];
        drain(cluster);
        sim_course_await(cluster, removal_lack);
    }
    leaver = NULL;
    founders_cut_off(cluster);
    for (uint32_t seat = 0; seat < cluster->founders; seat++) {
        if (seat != straggler->seat)
            sim_course_wipe(&cluster->members[seat], 0);
    }
    for (uint32_t left = SIM_PATIENCE / 2; left > 0; left--) {
        sim_cluster_run(cluster, cluster->timeout_ns);
        if (gf_recoveries_of(gf_map_group_term(sim_health_worker(straggler, 0))) > 0)
            sim_fail(cluster->world, "a founder with old seats recovers the map");
    }
}

/* ---- all voters lose their disks ------------------------------------------------------------- */

/* Each partition must keep a copy that is up to date. */
static bool is_bearable(const struct sim_cluster *cluster, const struct sim_member *laggard)
{
    const struct gf_cluster_map *map = &sim_health_worker(laggard, 0)->directory->map;

    for (uint32_t id = 0; id < cluster->partitions && cluster->has_copies; id++) {
        uint32_t count = 0;

        for (const struct sim_member *it = cluster->members; it < cluster->members + cluster->size;
             it++)
            count += !sim_health_votes(it) && it != laggard &&
                     gf_map_copies_have(&map->partitions[id].copies, sim_health_node(map, it));
        if (count == 0)
            return false;
    }
    return true;
}

/* Nodes join until the voters and one more node can be lost. Returns that one; or NULL. */
static struct sim_member *laggard_find(struct sim_cluster *cluster)
{
    spares_add(cluster, cluster->copies);
    for (;;) {
        for (uint32_t seat = cluster->founders; seat < cluster->size; seat++) {
            if (is_bearable(cluster, &cluster->members[seat]))
                return &cluster->members[seat];
        }
        if (cluster->size >= SIM_NODES_MAX)
            return NULL;
        sim_course_add(cluster);
        sim_course_await(cluster, sim_health_lack);
    }
}

static const char *rebuild_lack(struct sim_cluster *cluster)
{
    if (gf_recoveries_of(sim_course.health.version) > 0)
        return NULL;
    (void)sim_course_try(leaver, "CLUSTER RECOVER ACCEPT-DATA-LOSS FORCE");
    sim_cluster_run(cluster, cluster->timeout_ns);
    return "the map is not rebuilt";
}

static const char *owners_lack(struct sim_cluster *cluster)
{
    for (uint32_t id = 0; id < cluster->partitions; id++) {
        if (sim_course.health.partitions[id].owner == GF_NO_NODE) {
            (void)sim_course_try(leaver, "CLUSTER RECOVER ACCEPT-DATA-LOSS");
            return "a partition is not recovered";
        }
    }
    return NULL;
}

/* One other node has missed the last writes. A database must keep them all the same. The voters
 * return empty after the rebuild, and tell the way to nodes that have restarted. */
void sim_trial_rebuild(struct sim_cluster *cluster)
{
    struct sim_member *laggard = laggard_find(cluster);
    bool do_restart = sim_one_in(cluster->world, 2);

    if (!laggard || cluster->is_async)
        return;
    sim_member_crash(laggard, true, SIM_LASTING_NS);
    sim_cache_users_hurry(&sim_course.users, 8);
    sim_cluster_run(cluster, 2 * SIM_AFTERMATH * cluster->timeout_ns);
    sim_course_quiet(cluster);
    sim_cluster_run(cluster, cluster->timeout_ns);
    sim_course.health.has_seized = true;
    gone = cluster->voters;
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        if (is_gone(&cluster->members[seat]))
            sim_course_wipe(&cluster->members[seat], SIM_LASTING_NS);
        else if (do_restart || seat == laggard->seat)
            sim_member_crash(&cluster->members[seat], true, 0);
    }
    leaver = NULL;
    leaver = stayer_draw(cluster);
    sim_course_await(cluster, rebuild_lack);
    sim_faults_heal(cluster);
    gone = 0;
    sim_course_await(cluster, leases_lack);
    sim_course_await(cluster, owners_lack);
    leaver = NULL;
    sim_course.users.are_paused = false;
    sim_course_await(cluster, sim_health_lack);
    sim_cluster_run(cluster, SIM_AFTERMATH * cluster->timeout_ns);
    memset(sim_course.health.groups, 0, sizeof(sim_course.health.groups));
    sim_course.health.has_seized = false;
}
