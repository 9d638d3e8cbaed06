/* Scenes in which a leader falls in the middle of a write to two partitions. */
#include "sim/cluster/scenes/probe.h"
#include "sim/cluster/scenes/scenes.h"
#include "sim/cluster/scenes/stage.h"

/* Two new keys, and the client that writes them. */
struct pair {
    struct sim_member *leader;
    struct sim_key first;
    struct sim_key second;
    uint64_t index; /* the last one in the second key's log, before the write */
    struct sim_probe probe;
};

static uint64_t last_index(const struct sim_member *member, uint16_t partition)
{
    return sim_groups_last_index(sim_stage_owner(member, partition)->durable.replicas, partition);
}

/* Returns false if the keys are to be on two cores, and the leader has only one. */
static bool pair_open(struct pair *pair, struct sim_member *leader, bool is_apart)
{
    if (is_apart && leader->node.server.cores_count == 1)
        return false;
    pair->leader = leader;
    pair->first = sim_stage_key(leader);
    pair->second =
        is_apart ? sim_stage_key_apart(leader, pair->first.partition) : sim_stage_key(leader);
    pair->index = last_index(leader, pair->second.partition);
    sim_probe_open(&pair->probe, leader);
    return true;
}

static void pair_write(struct pair *pair)
{
    sim_probe_send(&pair->probe, "MSET %s 1 %s 1", pair->first.name, pair->second.name);
}

/* How many nodes have a new entry in the second key's log. */
static uint32_t pair_copies(const struct pair *pair)
{
    const struct sim_cluster *cluster = pair->leader->cluster;
    uint32_t count = 0;

    for (uint32_t seat = 0; seat < cluster->size; seat++)
        count += last_index(&cluster->members[seat], pair->second.partition) > pair->index;
    return count;
}

static void pair_check(struct pair *pair)
{
    struct sim_cluster *cluster = pair->leader->cluster;

    sim_probe_close(&pair->probe);
    if (sim_ask(cluster, "EXISTS %s %s", pair->first.name, pair->second.name) == 1)
        sim_cluster_fail(cluster, "an MSET is torn");
}

/* The leader's next batch travels in small pieces. It ends behind the second key's entry. */
static void batch_tear(const struct pair *pair)
{
    struct sim_cluster *cluster = pair->leader->cluster;
    uint32_t piece_max = cluster->world->climate.piece_max;

    SIM_RUN_UNTIL(cluster, 1, pair_copies(pair) > 0);
    cluster->world->climate.piece_max = SIM_STAGE_PIECE;
    SIM_RUN_UNTIL(cluster, 1, pair_copies(pair) > 1);
    cluster->world->climate.piece_max = piece_max;
    sim_stage_cut(pair->leader, SIM_BOTH_WAYS);
    sim_stage_kill(pair->leader);
}

/* The first SET puts the copy's partition at the front of the batch. */
static void copy_tear(struct pair *pair)
{
    struct sim_cluster *cluster = pair->leader->cluster;
    const char *source = pair->first.name;
    const char *copy = pair->second.name;

    sim_probe_send(&pair->probe, "SET %sx 1;SET %s 1;COPY %s %s", copy, source, source, copy);
    batch_tear(pair);
    sim_probe_close(&pair->probe);
    if (sim_ask(cluster, "EXISTS %s", copy) && !sim_ask(cluster, "EXISTS %s", source))
        sim_cluster_fail(cluster, "there is a copy of a lost write");
}

/* Only the beginning of a batch reaches the followers. */
void sim_scene_tear(struct sim_member *leader)
{
    struct pair pair;

    (void)pair_open(&pair, leader, false);
    if (sim_one_in(leader->node.world, 2)) {
        copy_tear(&pair);
        return;
    }
    pair_write(&pair);
    batch_tear(&pair);
    pair_check(&pair);
}

/* One core of the leader loses its groups. The other can still commit while the joint unwinds. */
void sim_scene_lose_core(struct sim_member *leader)
{
    struct pair pair;

    if (!pair_open(&pair, leader, true))
        return;
    sim_stage_silence(leader, pair.second.partition, SIM_OUTWARD);
    pair_write(&pair);
    sim_cluster_run(leader->cluster, 3 * leader->cluster->timeout_ns);
    sim_stage_kill(leader);
    pair_check(&pair);
}

/* Sends what empties the first queue, and a pop that finds it empty. The SET puts the second
 * queue's partition at the front of the batch. */
static void pops_send(struct pair *pair, struct sim_probe *other)
{
    struct sim_world *world = pair->leader->node.world;
    const char *first = pair->first.name;
    const char *second = pair->second.name;

    if (sim_one_in(world, 2))
        sim_probe_send(&pair->probe, "SET %sx 1;LPOP %s", second, first);
    else
        sim_probe_send(&pair->probe, "SET %sx 1;BLPOP %s %s 1", second, first, second);
    sim_probe_send(sim_one_in(world, 3) ? other : &pair->probe, "BLPOP %s %s 1", first, second);
}

/* Two queues have one element each, and both are popped. Only the log of the second queue reaches
 * the followers: the batch is torn, or the core of the first queue is not heard. */
void sim_scene_lose_pop(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    struct sim_probe other;
    struct pair pair;

    (void)pair_open(&pair, leader,
                    leader->node.server.cores_count > 1 && sim_one_in(cluster->world, 2));
    sim_probe_open(&other, leader);
    sim_ask(cluster, "RPUSH %s 1;RPUSH %s 2", pair.first.name, pair.second.name);
    sim_cluster_run(cluster, cluster->timeout_ns); /* for `async` */
    pair.index = last_index(leader, pair.second.partition);
    if (sim_stage_owner(leader, pair.first.partition) ==
        sim_stage_owner(leader, pair.second.partition)) {
        pops_send(&pair, &other);
        batch_tear(&pair);
    } else {
        sim_stage_silence(leader, pair.first.partition, SIM_OUTWARD);
        pops_send(&pair, &other);
        sim_cluster_run(cluster, sim_cluster_span(cluster, 3));
        sim_stage_kill(leader);
    }
    sim_probe_close(&pair.probe);
    sim_probe_close(&other);
    if (!sim_ask(cluster, "EXISTS %s", pair.second.name) &&
        sim_ask(cluster, "EXISTS %s", pair.first.name))
        sim_cluster_fail(cluster, "a pop has passed over an element");
}

/* Only one partition commits its DONE, and then its log is rewritten. */
void sim_scene_half_done(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    struct pair pair;

    if (!pair_open(&pair, leader, true))
        return;
    pair_write(&pair);
    SIM_RUN_UNTIL(cluster, 1, pair_copies(&pair) > cluster->size / 2);
    sim_stage_silence(leader, pair.second.partition, SIM_OUTWARD);
    sim_stage_settle(cluster);
    sim_stage_rewrite(leader, pair.first.partition);
    sim_cluster_run(cluster, cluster->timeout_ns / 2);
    sim_stage_kill(leader);
    sim_stage_restart_followers(leader);
    pair_check(&pair);
}

/* The same DONE never reaches the second key's log, and its leader is elected again. It has not
 * rebuilt the first key's partition, and must still know that the joint counts. */
void sim_scene_lose_done(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    const struct gf_durable *durable;
    struct pair pair;

    if (!pair_open(&pair, leader, true))
        return;
    durable = &sim_stage_owner(leader, pair.second.partition)->durable;
    pair_write(&pair);
    SIM_RUN_UNTIL(cluster, 1,
                  pair_copies(&pair) > 1 &&
                      durable->settled == gf_journal_position(durable->journal));
    gf_journal_freeze(sim_stage_enter(leader, pair.second.partition)->durable.journal);
    gf_core_enter(NULL);
    sim_stage_settle(cluster);
    for (uint32_t i = 1; i < cluster->size; i++)
        sim_stage_stall(sim_stage_follower(leader, i), true);
    sim_cluster_run(cluster, 4 * cluster->timeout_ns);
    for (uint32_t i = 1; i < cluster->size; i++)
        sim_stage_stall(sim_stage_follower(leader, i), false);
    pair_check(&pair);
}

/* A rewrite stops at the key of an undecided joint, and ends with its leader. The next leader
 * renames a key across that place, and rewrites the log again. */
void sim_scene_cut_rewrite(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    struct pair pair;
    const char *tag = pair.first.name;

    if (!pair_open(&pair, leader, true))
        return;
    sim_ask(cluster, "SET %sa 1", tag);
    sim_cluster_run(cluster, cluster->timeout_ns); /* for `async` */
    sim_stage_silence(leader, pair.second.partition, SIM_OUTWARD);
    pair_write(&pair);
    sim_stage_settle(cluster);
    sim_stage_rewrite(leader, pair.first.partition);
    sim_cluster_run(cluster, cluster->timeout_ns / 2);
    sim_stage_kill(leader);
    sim_stage_restart_followers(leader);
    pair_check(&pair);

    for (int suffix = 'a'; suffix < 'j'; suffix++)
        sim_ask(cluster, "RENAME %s%c %s%c", tag, suffix, tag, suffix + 1);
    leader = sim_stage_await_leader(cluster, NULL);
    sim_stage_rewrite(leader, pair.first.partition);
    sim_cluster_run(cluster, cluster->timeout_ns);
    sim_stage_restart_followers(leader);
}
