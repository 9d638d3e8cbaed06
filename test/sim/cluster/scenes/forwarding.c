/* Scenes with a client that has come to a follower. */
#include "sim/cluster/health.h"
#include "sim/cluster/scenes/probe.h"
#include "sim/cluster/scenes/scenes.h"
#include "sim/cluster/scenes/stage.h"

/* The DEL takes the transaction to the leader, and CLIENT INFO with it. */
void sim_scene_ask_follower(struct sim_member *leader)
{
    struct sim_probe probe;

    sim_probe_open(&probe, sim_stage_follower(leader, 1));
    sim_probe_send(&probe, "ROLE");
    if (!sim_probe_wait(&probe, SIM_STAGE_PATIENCE) || strcmp(probe.text, "slave") != 0)
        sim_cluster_fail(leader->cluster, "a follower does not answer for itself");
    sim_probe_send(&probe, "MULTI;CLIENT INFO;DEL nothing;EXEC");
    if (!sim_probe_wait(&probe, SIM_STAGE_PATIENCE) ||
        !strstr(probe.text, probe.client.socket->local.text))
        sim_cluster_fail(leader->cluster, "the leader knows a client by another address");
    sim_probe_close(&probe);
}

static uint64_t last_index(const struct sim_member *member, uint16_t partition)
{
    return sim_groups_last_index(sim_stage_owner(member, partition)->durable.replicas, partition);
}

/* The followers have the entry of an INCR, but the leader dies before it has answered. */
void sim_scene_lose_reply(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    struct sim_key key = sim_stage_key(leader);
    uint64_t index = last_index(leader, key.partition);
    struct sim_probe probe;

    sim_probe_open(&probe, sim_stage_follower(leader, 1));
    sim_probe_send(&probe, "INCR %s", key.name);
    SIM_RUN_UNTIL(cluster, 1, last_index(leader, key.partition) > index);
    sim_stage_cut(leader, SIM_INWARD);
    sim_stage_settle(cluster);
    sim_stage_kill(leader);
    (void)sim_probe_wait(&probe, SIM_STAGE_PATIENCE);
    sim_probe_close(&probe);
    if (sim_ask(cluster, "GET %s", key.name) > 1)
        sim_cluster_fail(cluster, "an INCR has run twice");
}

/* Returns whether a new client of this node gets its answer. A local one is on the node's host. */
static bool is_served(struct sim_member *member, bool is_local, const char *request)
{
    struct sim_probe probe;

    sim_probe_open(&probe, member);
    if (is_local)
        sim_make_local(probe.client.socket);
    sim_probe_send(&probe, "%s", request);
    (void)sim_probe_wait(&probe, SIM_STAGE_PATIENCE);
    sim_probe_close(&probe);
    return probe.is_answered;
}

/* Protected mode is set through one follower, and tried on another. To the leader, all clients of
 * followers come from another host. */
void sim_scene_protected_mode(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    struct sim_member *follower = sim_stage_follower(leader, 1);

    if (!is_served(sim_stage_follower(leader, 2), true, "CONFIG SET protected-mode yes"))
        sim_cluster_fail(cluster, "a follower does not pass CONFIG SET on");
    sim_cluster_run(cluster, cluster->timeout_ns);
    if (is_served(follower, false, "DEL nothing"))
        sim_cluster_fail(cluster, "protected mode lets a stranger in");
    if (!is_served(follower, true, "DEL nothing") ||
        !is_served(follower, true, "CONFIG SET protected-mode no"))
        sim_cluster_fail(cluster, "protected mode keeps a local client out");
    sim_cluster_run(cluster, cluster->timeout_ns);
}

static void password_check(struct sim_member *member)
{
    if (is_served(member, false, "DEL nothing"))
        sim_cluster_fail(member->cluster, "a client without the password is served");
    if (!is_served(member, false, "AUTH word;DEL nothing"))
        sim_cluster_fail(member->cluster, "a client with the password is refused");
    if (!is_served(member, false, "AUTH app key;DEL nothing"))
        sim_cluster_fail(member->cluster, "a user is refused its own key");
    if (is_served(member, false, "AUTH app key;DEL other"))
        sim_cluster_fail(member->cluster, "a user is served another's key");
}

/* A user and a password are set through a follower. They must hold on all nodes, also after a
 * failover. */
void sim_scene_password(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;

    if (!is_served(sim_stage_follower(leader, 1), false, "ACL SETUSER app on >key ~nothing +del"))
        sim_cluster_fail(cluster, "a follower does not pass ACL SETUSER on");
    if (!is_served(sim_stage_follower(leader, 1), false, "CONFIG SET requirepass word"))
        sim_cluster_fail(cluster, "a follower does not pass CONFIG SET on");
    sim_cluster_run(cluster, cluster->timeout_ns);
    sim_member_crash(leader, true, sim_cluster_span(cluster, 3));
    SIM_RUN_UNTIL(cluster, SIM_STAGE_PATIENCE, !sim_health_of_nodes(cluster));
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        password_check(&cluster->members[seat]);
    sim_ask(cluster, "AUTH word;CONFIG SET requirepass "); /* the last word is empty */
    sim_cluster_run(cluster, cluster->timeout_ns);
}
