/* Nodes lose their copies, and get others. See trials.h. */
#include "sim/spread/trials.h"

#include "raft/spread.h"
#include "sim/cluster/faults.h"
#include "sim/spread/copies.h"
#include "sim/spread/course.h"

#define RETIRED_MAX 3
#define OLD_CHANGE 1 /* no map of that version changes a wish */

static uint64_t leaving; /* a bit for each seat that is to hold nothing */

static const struct gf_cluster_map *map_of(const struct sim_member *member)
{
    return &sim_health_worker(member, 0)->directory->map;
}

static bool is_leaving(const struct sim_member *member)
{
    return leaving >> member->seat & 1;
}

/* By the map of a node that stays, as an operator would see it. */
static const char *leaving_lack(struct sim_cluster *cluster)
{
    const struct sim_member *witness = cluster->members;

    while (is_leaving(witness) || !sim_health_worker(witness, 0))
        witness++;
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        uint16_t node = sim_health_node(map_of(witness), &cluster->members[seat]);

        if (is_leaving(&cluster->members[seat]) &&
            sim_voter_is_to_go(map_of(witness), &cluster->members[seat]))
            return "a voter is not replaced";
        if (is_leaving(&cluster->members[seat]) && node != GF_NO_NODE &&
            gf_cluster_map_held(map_of(witness), node) > 0)
            return "the copies of a node are not replaced";
    }
    return NULL;
}

static void drain(const struct sim_member *member)
{
    leaving |= UINT64_C(1) << member->seat;
    sim_course_drain(member, false);
}

/* ---- drains ---------------------------------------------------------------------------------- */

/* Nodes drop their logs, and get them back, mostly from the same leaders. Some restart between. */
void sim_trial_regain(struct sim_cluster *cluster)
{
    sim_course_add_spares(cluster, 2);
    for (uint32_t left = 2; left > 0; left--) {
        struct sim_member *pair[] = {sim_course_draw(cluster), sim_course_draw(cluster)};

        sim_course_get_busy(cluster);
        sim_course_drain(pair[0], false);
        sim_course_drain(pair[1], false);
        sim_cluster_run(cluster, sim_cluster_span(cluster, 6));
        for (size_t i = 0; i < GF_COUNT(pair); i++) {
            if (sim_one_in(cluster->world, 3)) {
                sim_cluster_say(cluster, "FAULT crash, node %u", pair[i]->seat);
                sim_member_crash(pair[i], true, 0);
            }
            sim_course_drain(pair[i], true);
            sim_course_get_busy(cluster);
        }
        sim_course_await(cluster, sim_health_lack);
    }
}

/* The operator deletes drained nodes with their disks, as soon as the map says that they hold
 * nothing. A voter without a successor keeps its disk. */
void sim_trial_retire(struct sim_cluster *cluster)
{
    uint32_t count = 1 + (uint32_t)sim_below(cluster->world, RETIRED_MAX);

    sim_course_add_spares(cluster, count);
    leaving = 0;
    for (; count > 0; count--) {
        sim_course_get_busy(cluster);
        drain(sim_course_draw(cluster));
        sim_cluster_run(cluster, sim_cluster_span(cluster, 1));
    }
    for (uint64_t limit_ns = cluster->world->now_ns + SIM_PATIENCE * cluster->timeout_ns;
         leaving_lack(cluster) && cluster->world->now_ns < limit_ns;)
        sim_cluster_run(cluster, cluster->world->climate.delay_max_ns);
    sim_course_await(cluster, leaving_lack);
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        struct sim_member *member = &cluster->members[seat];

        if (is_leaving(member) && sim_copies_is_member(&sim_course.health, member))
            sim_fail(cluster->world, "a drain is done while a log names node %u", seat);
    }
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        if (is_leaving(&cluster->members[seat]) && !sim_health_votes(&cluster->members[seat]))
            sim_course_wipe(&cluster->members[seat], SIM_LASTING_NS);
    }
    sim_course_get_busy(cluster);
    sim_cluster_run(cluster, sim_cluster_span(cluster, 4));
}

static const char *orders_lack(struct sim_cluster *cluster)
{
    if (sim_health_lack(cluster))
        return sim_health_lack(cluster);
    return map_of(cluster->members)->drains.size > 0 ? "the map keeps a stored drain" : NULL;
}

/* A node is drained while it is down, so only the map can remember that. */
void sim_trial_remind(struct sim_cluster *cluster)
{
    struct sim_member *member;

    sim_course_add_spares(cluster, 1);
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        sim_member_enter(&cluster->members[seat], 0)->settings.cluster_replace_after = 0;
    gf_core_enter(NULL);
    member = &cluster->members[1 + sim_below(cluster->world, cluster->size - 1)];
    sim_course_get_busy(cluster);
    sim_cluster_say(cluster, "FAULT crash, node %u", member->seat);
    sim_member_crash(member, true, SIM_LASTING_NS);
    sim_cluster_run(cluster, (GF_SILENCE_TIMEOUTS + SIM_AFTERMATH) * cluster->timeout_ns);
    leaving = UINT64_C(1) << member->seat;
    (void)sim_course_try(cluster->members, "CLUSTER DRAIN %s", sim_health_name(member));
    sim_course_await(cluster, leaving_lack);
    sim_member_rest(member, sim_cluster_span(cluster, 2));
    sim_course_await(cluster, orders_lack);
    if (!map_of(member)->nodes[sim_health_node(map_of(member), member)].is_drained)
        sim_fail(cluster->world, "a drain is forgotten");
}

/* A leader follows an old wish until its next map, and takes in a node that the map does not want.
 * A real one does so only in the moment between its election and that map. */
void sim_trial_relapse(struct sim_cluster *cluster)
{
    uint16_t partition = (uint16_t)sim_below(cluster->world, cluster->partitions);
    const struct sim_member *owner, *stranger;
    struct gf_group_wish *wish, latest;

    sim_course_add_spares(cluster, 1);
    owner = sim_health_owner(cluster, partition);
    do
        stranger = sim_course_draw(cluster);
    while (sim_health_node(map_of(owner), stranger) == GF_NO_NODE ||
           gf_map_copies_have(&map_of(owner)->partitions[partition].copies,
                              sim_health_node(map_of(owner), stranger)));
    wish = sim_groups_wish(sim_health_worker_of(owner, partition)->durable.replicas, partition);
    latest = *wish;
    wish->members[wish->members[0] == sim_health_id(owner)] = sim_health_id(stranger);
    wish->change = OLD_CHANGE;
    sim_course_get_busy(cluster);
    sim_cluster_run(cluster, sim_cluster_span(cluster, 4));
    if (wish->change == OLD_CHANGE)
        *wish = latest;
}

/* ---- losses ---------------------------------------------------------------------------------- */

/* A node stays away, and the others replace its copies. Then they can lose another disk. */
void sim_trial_replace(struct sim_cluster *cluster)
{
    struct sim_member *first, *second;

    sim_course_add_spares(cluster, 1);
    first = sim_course_draw(cluster);
    do
        second = sim_course_draw(cluster);
    while (second == first || (sim_health_votes(first) && sim_health_votes(second) &&
                               cluster->size > cluster->founders));
    sim_course_get_busy(cluster);
    sim_faults_lose(first);
    sim_cluster_run(cluster, (GF_SILENCE_TIMEOUTS + SIM_AFTERMATH) * cluster->timeout_ns);
    if (sim_health_is_ready(first)) /* the other end of its cut was given up */
        sim_faults_isolate(first, NULL);
    leaving = UINT64_C(1) << first->seat;
    sim_course_await(cluster, leaving_lack);
    sim_course_get_busy(cluster);
    sim_course_wipe(second, SIM_LASTING_NS);
    sim_cluster_run(cluster, (GF_SILENCE_TIMEOUTS + 2 * SIM_AFTERMATH) * cluster->timeout_ns);
    for (struct sim_member *it = cluster->members;; it++) {
        if (it != first && it != second) {
            sim_course_audit(it);
            return;
        }
    }
}

/* One partition loses its majority. All that have theirs must take writes, also on the same core.
 * While more than a third of the nodes are down, no copy is replaced. */
void sim_trial_lose_majority(struct sim_cluster *cluster)
{
    uint16_t partition = (uint16_t)sim_below(cluster->world, cluster->partitions);
    uint32_t copies_count, down_count = 0;
    struct sim_member *owner;
    uint64_t alive;

    sim_course_add_spares(cluster, 2);
    sim_course_quiet(cluster);
    owner = sim_health_owner(cluster, partition);
    copies_count = sim_course.health.copies_count;
    alive = sim_course_crash_majority(partition, owner);
    sim_cluster_run(cluster, (GF_SILENCE_TIMEOUTS + 2 * SIM_AFTERMATH) * cluster->timeout_ns);
    for (; alive != 0; alive &= alive - 1)
        sim_course_probe(owner, (uint16_t)__builtin_ctzll(alive));
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        down_count += !cluster->members[seat].runs;
    if (3 * down_count > cluster->size && sim_course.health.copies_count != copies_count)
        sim_fail(cluster->world, "copies are replaced while many nodes are down");
    sim_course.users.are_paused = false;
}

/* The map is lost with the founders' disks. No second cluster forms while the other nodes call. If
 * those are cut off, one does. They stay out of it until the operator has emptied their disks. */
void sim_trial_lose_founders(struct sim_cluster *cluster)
{
    uint64_t id = sim_course.health.cluster_id;
    bool is_heard = cluster->size > cluster->founders && sim_one_in(cluster->world, 2);

    sim_course_quiet(cluster);
    for (uint32_t seat = 0; seat < cluster->founders; seat++)
        sim_course_wipe(&cluster->members[seat], sim_cluster_span(cluster, 2));
    for (uint32_t seat = cluster->founders; seat < cluster->size; seat++)
        cluster->network.routes[seat][0].is_cut = !is_heard;
    sim_cluster_run(cluster, GF_SILENCE_TIMEOUTS * cluster->timeout_ns);
    if (is_heard && sim_course.health.cluster_id != id)
        sim_fail(cluster->world, "the founders form a second cluster");
    sim_faults_heal_network(cluster);
    sim_cluster_run(cluster, SIM_AFTERMATH * cluster->timeout_ns);
    for (uint32_t seat = cluster->founders; seat < cluster->size; seat++) {
        if (!cluster->members[seat].runs || sim_health_cluster(&cluster->members[seat]) != id)
            sim_fail(cluster->world, "node %u leaves the cluster whose keys it has", seat);
        sim_course_wipe(&cluster->members[seat], sim_cluster_span(cluster, 2));
    }
    for (uint32_t i = 0; i < SIM_FAMILIES * SIM_FAMILY_KEYS; i++)
        sim_cache_users_lose(&sim_course.users, &sim_course.users.families[i / SIM_FAMILY_KEYS],
                             i % SIM_FAMILY_KEYS, true);
}
