/* Scenes about who may lead, and what a leader may answer. */
#include "shards/cluster/one_leader/office.h"
#include "sim/cluster/faults.h"
#include "sim/cluster/health.h"
#include "sim/cluster/scenes/probe.h"
#include "sim/cluster/scenes/scenes.h"
#include "sim/cluster/scenes/stage.h"

#define LONG_LOG 70000 /* entries; libraft is told of a snapshot every 65,536 */
#define BURST 1000     /* of them at a time */

static bool is_in_office(const struct sim_member *member)
{
    return sim_member_view(member) && sim_member_view(member)->role == GF_ROLE_LEADER;
}

/* The leader sleeps through another's time in office. Then one of its cores is elected again, while
 * another has heard nothing and believes that it still leads. */
void sim_scene_stale_core(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    const struct gf_worker *stale;
    struct sim_member *successor;
    uint64_t term;

    if (leader->node.server.cores_count == 1)
        return;
    stale = sim_stage_owner(leader, sim_stage_key_apart(leader, 0).partition);
    term = sim_groups_term(stale->durable.replicas, stale->owned[0]);
    for (uint32_t i = 0; i < stale->owned_count; i++)
        sim_stage_silence(leader, stale->owned[i], SIM_BOTH_WAYS);
    sim_stage_stall(leader, true);
    successor = sim_stage_await_leader(cluster, leader);
    sim_stage_stall(leader, false);
    SIM_RUN_UNTIL(cluster, SIM_STAGE_PATIENCE, !is_in_office(leader));
    sim_cluster_run(cluster, cluster->timeout_ns / 3);
    sim_stage_kill(successor);
    SIM_RUN_UNTIL(cluster, 2, is_in_office(leader));
    if (is_in_office(leader) && sim_groups_term(stale->durable.replicas, stale->owned[0]) == term)
        sim_cluster_fail(cluster, "a node takes office with an outdated term");
}

/* The majority's answer to a question arrives after another leader has written. The old one's
 * machine was suspended meanwhile, so its clocks know nothing of that time. */
void sim_scene_late_answer(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    struct sim_key key = sim_stage_key(leader);
    struct sim_probe early, late;
    uint64_t suspended_ns, missed_ns;

    if (cluster->is_async)
        return;
    sim_probe_open(&early, leader);
    sim_probe_open(&late, leader);
    sim_ask(cluster, "SET %s old", key.name);
    sim_stage_cut(leader, SIM_INWARD);
    sim_probe_send(&early, "GET %s", key.name);
    sim_stage_settle(cluster);
    sim_stage_stall(leader, true);
    suspended_ns = cluster->world->now_ns;
    (void)sim_stage_await_leader(cluster, leader);
    sim_ask(cluster, "SET %s new", key.name);
    sim_probe_send(&late, "GET %s", key.name);
    missed_ns = (cluster->world->now_ns - suspended_ns) / 100 * 99; /* less than all, for drift */
    leader->node.machine.uptime_ns -= missed_ns;
    leader->node.machine.wall_offset_us -= (int64_t)(missed_ns / SIM_US);
    sim_stage_stall(leader, false);
    sim_stage_settle(cluster);
    sim_faults_heal_network(cluster);
    if (sim_probe_wait(&late, 1) && strcmp(late.text, "new") != 0)
        sim_cluster_fail(cluster, "a read is stale");
    leader->node.machine.wall_offset_us += (int64_t)(missed_ns / SIM_US);
    sim_probe_close(&early);
    sim_probe_close(&late);
}

static void clocks_move(struct sim_cluster *cluster, int64_t offset_ms)
{
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        cluster->members[seat].node.machine.wall_offset_us += offset_ms * 1000;
}

/* All clocks are ahead for a moment. A key expires by that, and then the leader dies. */
void sim_scene_clocks_back(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    struct sim_key key = sim_stage_key(leader);
    int jump_ms = (int)(2 * cluster->timeout_ns / SIM_MS);

    if (cluster->is_async)
        return;
    sim_ask(cluster, "SET %s 1 PX %d", key.name, jump_ms);
    clocks_move(cluster, jump_ms);
    while (sim_ask(cluster, "EXISTS %s", key.name))
        sim_stage_settle(cluster);
    sim_stage_kill(leader);
    clocks_move(cluster, -jump_ms);
    if (sim_ask(cluster, "EXISTS %s", key.name))
        sim_cluster_fail(cluster, "an expired key is back");
}

/* A follower starts with a clock that is a day ahead, sets it back, and then leads. */
void sim_scene_wrong_clock(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    struct sim_member *heir = &cluster->members[cluster->bad_clock];
    struct sim_key key = sim_stage_key(leader);

    if (cluster->is_async || heir == leader)
        return;
    sim_ask(cluster, "SET %s 1 EX 3600", key.name);
    heir->node.machine.wall_offset_us = INT64_C(86400000000);
    sim_member_crash(heir, false, 0);
    for (uint32_t i = 0; i < SIM_STAGE_PATIENCE && !is_in_office(heir); i++) {
        sim_cluster_run(cluster, cluster->timeout_ns);
        if (is_in_office(leader))
            (void)gf_office_hand_over(sim_member_enter(leader, 0), heir->seat);
        gf_core_enter(NULL);
    }
    for (uint32_t i = 0; i < 8; i++) { /* some connection will be on another core than the key */
        if (sim_ask(cluster, "EXISTS %s", key.name) != 1)
            sim_cluster_fail(cluster, "keys expire early");
    }
}

/* A bare majority has a write. One of them loses its disk, and the others are away. */
void sim_scene_amnesia(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    struct sim_member *wiped = sim_stage_follower(leader, 1);
    struct sim_key key = sim_stage_key(leader);

    for (uint32_t i = cluster->size / 2 + 1; i < cluster->size; i++)
        sim_stage_kill(sim_stage_follower(leader, i));
    sim_ask(cluster, "SET %s 1", key.name);
    sim_cluster_run(cluster, cluster->timeout_ns / 2);
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        if (cluster->members[seat].runs)
            sim_stage_kill(&cluster->members[seat]);
        else
            sim_member_rest(&cluster->members[seat], 0);
    }
    wiped->peers = cluster->size;
    sim_member_replace_disk(wiped, NULL);
    sim_member_rest(wiped, 0);
    sim_cluster_run(cluster, 5 * cluster->timeout_ns);
}

/* Of all groups. It is equal on two nodes if they are equally far, since none is ahead of the
 * leader in any. */
static uint64_t groups_sum(const struct sim_member *member,
                           uint64_t (*figure)(const struct gf_replicas *replicas, uint16_t group))
{
    uint64_t sum = 0;

    for (uint16_t group = 0; group < (uint16_t)member->cluster->partitions; group++)
        sum += figure(sim_stage_owner(member, group)->durable.replicas, group);
    return sum;
}

static bool is_at_rest(const struct sim_member *leader)
{
    for (uint32_t i = 1; i < leader->cluster->size; i++) {
        if (groups_sum(sim_stage_follower(leader, i), sim_groups_commit_index) !=
            groups_sum(leader, sim_groups_last_index))
            return false;
    }
    return true;
}

/* The leader crashes when all logs are equal. One survivor must win all groups at once. A group
 * that another has won needs a second term to get to the new leader. */
void sim_scene_quiet_crash(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    uint64_t terms;

    sim_cluster_run(cluster, cluster->timeout_ns);
    SIM_RUN_UNTIL(cluster, SIM_STAGE_PATIENCE, is_at_rest(leader));
    terms = groups_sum(leader, sim_groups_term);
    sim_stage_kill(leader);
    if (groups_sum(sim_stage_await_leader(cluster, leader), sim_groups_term) >
        terms + cluster->partitions)
        sim_cluster_fail(cluster, "the survivors split the groups");
}

/* An election in which messages are much faster than disks. */
void sim_scene_slow_votes(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;

    cluster->may_refuse_writes = true;
    for (uint32_t i = 1; i < cluster->size; i++)
        sim_stage_follower(leader, i)->node.machine.disk.delay_max_ns = cluster->timeout_ns / 2;
    sim_stage_kill(leader);
    (void)sim_stage_await_leader(cluster, leader);
}

/* The leader reaches a bare majority, so each commit needs every disk of it. One fills up while a
 * joint holds its locks: the leader's or, if a third node can take over, a follower's. The others
 * are well, and must take over, if need be by way of a witness. */
void sim_scene_full_leader(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    bool is_follower =
        cluster->size == 5 && sim_stage_has_heir(leader, 4) && cluster->world->seed % 3 != 0;
    struct sim_member *victim = is_follower ? sim_stage_follower(leader, 3) : leader;
    struct sim_disk *disk = &victim->node.machine.disk;
    struct sim_key key = sim_stage_key(leader);
    struct sim_probe probe;

    for (uint32_t i = 1; i <= cluster->size / 2; i++)
        cluster->network.routes[leader->seat][sim_stage_follower(leader, i)->seat].is_cut = true;
    cluster->may_refuse_writes = true;
    disk->copies = true;
    disk->size_max = disk->size;
    sim_probe_open(&probe, leader);
    sim_probe_send(&probe, "MSET %s 1 %s 1", key.name, sim_stage_key(leader).name);
    (void)sim_probe_wait(&probe, 5);
    sim_ask(cluster, "SET %s 2", key.name);
    sim_probe_close(&probe);
}

static uint64_t log_length(struct sim_member *member)
{
    return sim_groups_last_index(sim_stage_owner(member, 0)->durable.replicas, 0);
}

/* The padding changes no data, so no check of health waits for it. A narrow connection needs many
 * election timeouts for it, and later faults would meet a follower that is far behind. */
static void padding_await(struct sim_member *follower, uint64_t goal)
{
    for (uint64_t length; (length = log_length(follower)) < goal;) {
        SIM_RUN_UNTIL(follower->cluster, SIM_STAGE_PATIENCE, log_length(follower) != length);
        if (log_length(follower) == length)
            sim_cluster_fail(follower->cluster, "a follower stops in a long log");
    }
}

/* libraft counts the entries behind its last snapshot in 32 bits. */
void sim_scene_long_log(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;

    for (uint32_t count = 0; count < LONG_LOG; count += BURST) {
        sim_groups_pad(sim_stage_enter(leader, 0)->durable.replicas, BURST);
        gf_core_enter(NULL);
        sim_stage_settle(cluster);
    }
    sim_cluster_run(cluster, cluster->timeout_ns);
    if (sim_groups_counted(sim_stage_owner(leader, 0)->durable.replicas) >= LONG_LOG)
        sim_cluster_fail(cluster, "libraft counts too many entries");
    for (uint32_t i = 1; i < cluster->size; i++)
        padding_await(sim_stage_follower(leader, i), log_length(leader));
}

static bool is_founded(struct sim_cluster *cluster)
{
    const struct sim_member *first = &cluster->members[0];

    return sim_cluster_leader(cluster) ||
           (first->runs && atomic_load(&first->node.server.restarts));
}

/* All nodes lose power when only one has the charter, or only one has a vote. */
void sim_scene_crash_founders(struct sim_cluster *cluster)
{
    SIM_RUN_UNTIL(cluster, SIM_STAGE_PATIENCE, is_founded(cluster));
    sim_cluster_run(cluster, sim_delay(cluster->world));
    sim_cluster_say(cluster, "FAULT crash_founders");
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        sim_member_crash(&cluster->members[seat], true, 0);
}

/* Returns the leader. */
static struct sim_member *witnesses_start(struct sim_cluster *cluster)
{
    sim_cluster_draw_witnesses(cluster);
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        struct sim_member *member = &cluster->members[seat];

        if (member->is_witness || !(cluster->witnesses >> seat & 1))
            continue;
        member->is_witness = true;
        sim_member_stop(member, 1);
        SIM_RUN_UNTIL(cluster, SIM_STAGE_PATIENCE, !sim_health_of_nodes(cluster));
    }
    return sim_stage_await_leader(cluster, NULL);
}

/* Only the leader and the witnesses have a write, and the leader dies. */
void sim_scene_witness(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    struct sim_key key = sim_stage_key(leader);

    leader = witnesses_start(cluster);
    for (uint32_t i = 1; i < cluster->size; i++) {
        if (!sim_stage_follower(leader, i)->is_witness)
            sim_stage_kill(sim_stage_follower(leader, i));
    }
    sim_ask(cluster, "SET %s 1", key.name);
    if (sim_one_in(cluster->world, 2)) /* the others then have to load the partition anew */
        sim_stage_rewrite(leader, key.partition);
    sim_cluster_run(cluster, cluster->timeout_ns);
    sim_faults_heal(cluster);
    sim_stage_kill(leader);
    (void)sim_stage_await_leader(cluster, leader);
    if (sim_ask(cluster, "GET %s", key.name) != 1)
        sim_cluster_fail(cluster, "an acknowledged write is lost");
}
