/* Snapshots of all disks start on other machines, beside their running cluster. See trials.h.
 *
 * The clones are members beyond the cluster's size, so its users and checks do not see them.
 */
#include <inttypes.h>
#include <stdio.h>

#include "sim/spread/course.h"
#include "sim/spread/trials.h"

#define LOOKS_PER_TIMEOUT 50
#define NOTICE_NS (10 * SIM_S) /* for a duplicate to end */

static struct sim_member *clones; /* as many as the cluster has nodes; those of voters first */
static char options[256];

static struct sim_member *clone_make(const struct sim_member *original)
{
    struct sim_cluster *cluster = original->cluster;
    uint32_t size = cluster->size;
    struct sim_member *clone = sim_cluster_add(cluster);

    cluster->size = size;
    sim_cancel(cluster->world, &clone->start);
    sim_member_replace_disk(clone, &original->node.machine.disk);
    clone->cores = original->cores;
    clone->zone = original->zone;
    clone->options = options;
    clone->node.may_refuse = true;
    return clone;
}

static void clone_start(struct sim_member *clone)
{
    clone->start.fire(&clone->start);
    sim_cancel(clone->node.world, &clone->start);
}

static void clone_crash(struct sim_member *clone)
{
    sim_member_crash(clone, true, 0);
    sim_cancel(clone->node.world, &clone->start);
}

static void calls_check(const struct sim_member *clone)
{
    for (uint32_t handle = 0; handle < SIM_HANDLES_MAX; handle++) {
        struct sim_socket *socket = clone->node.machine.handles[handle];
        const struct sim_machine *other =
            socket && socket->connection ? sim_peer(socket)->machine : NULL;

        if (other && other->place < clone->cluster->size)
            sim_fail(clone->node.world, "a copy calls its original");
    }
}

static void watch(struct sim_cluster *cluster, uint64_t duration_ns)
{
    for (uint64_t end_ns = cluster->world->now_ns + duration_ns; cluster->world->now_ns < end_ns;) {
        sim_cluster_run(cluster, cluster->timeout_ns / LOOKS_PER_TIMEOUT);
        for (uint32_t i = 0; i < cluster->size; i++)
            calls_check(&clones[i]);
    }
}

static const char *clones_lack(struct sim_cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->size; i++)
        calls_check(&clones[i]);
    for (uint32_t i = 0; i < cluster->size; i++) {
        if (!sim_health_is_ready(&clones[i]))
            return "a copy does not serve";
    }
    return NULL;
}

static const char *keys_lack(struct sim_cluster *cluster)
{
    for (uint32_t id = 0; id < cluster->partitions; id++) {
        if (sim_course_ask(clones, "EXISTS %s", sim_course_key(clones, "staged", (uint16_t)id)) !=
            1)
            return "a copy lacks a key";
    }
    return NULL;
}

static const char *successor_lack(struct sim_cluster *cluster)
{
    return sim_health_votes(cluster->members) ? "a voter is not replaced"
                                              : sim_health_lack(cluster);
}

static void snapshots_take(struct sim_cluster *cluster)
{
    clones = &cluster->members[cluster->size];
    for (uint32_t i = 0; i < 2 * cluster->size; i++) {
        const struct sim_member *member = &cluster->members[i % cluster->size];

        if (sim_health_votes(member) == (i < cluster->size))
            (void)clone_make(member);
    }
}

/* Meanwhile a node of the original restarts, and leaves its place free. */
static void clones_start(struct sim_cluster *cluster, uint64_t copied_from)
{
    snprintf(options, sizeof(options), "peers %s{%u..%u}\ncluster-copied-from %" PRIu64 "\n",
             cluster->has_names ? "node-" : "10.0.0.", cluster->size,
             cluster->size + cluster->founders - 1, copied_from);
    for (uint32_t i = 0; i < cluster->size; i++) {
        clone_crash(&clones[i]);
        clone_start(&clones[i]);
    }
    sim_member_crash(sim_course_draw(cluster), false, sim_cluster_span(cluster, 2));
    watch(cluster, cluster->timeout_ns + sim_cluster_span(cluster, 2 * SIM_AFTERMATH));
}

/* It has the very options of its original. */
static void duplicate_try(struct sim_cluster *cluster)
{
    struct sim_member *original, *clone;

    do
        original = sim_course_draw(cluster);
    while (!cluster->has_copies && !sim_health_votes(original));
    clone = clone_make(original);
    snprintf(options, sizeof(options), "node-name %.200s\n", sim_health_name(original));
    clone_start(clone);
    for (uint64_t end_ns = cluster->world->now_ns + NOTICE_NS; !clone->node.machine.ended;) {
        if (cluster->world->now_ns > end_ns)
            sim_fail(cluster->world, "a duplicate waits for its original's place");
        sim_cluster_step(cluster);
    }
    clone_crash(clone);
    clone_start(clone);
    if (clone->runs)
        sim_fail(cluster->world, "a duplicate starts again");
}

uint32_t sim_trial_shape_staging(struct sim_cluster *cluster)
{
    cluster->copies = 3;
    cluster->partitions = 8;
    return cluster->founders + 1 + (uint32_t)sim_below(cluster->world, 2);
}

void sim_trial_staging(struct sim_cluster *cluster)
{
    struct sim_member *first = cluster->members;

    if (cluster->world->seed % 2 == 1) {
        sim_course_drain(first, false);
        sim_course_await(cluster, successor_lack);
    }
    for (uint32_t id = 0; id < cluster->partitions && cluster->has_copies; id++)
        (void)sim_course_ask(first, "SET %s 1", sim_course_key(first, "staged", (uint16_t)id));
    sim_course_get_busy(cluster);
    snapshots_take(cluster);
    clones_start(cluster, 0);
    for (uint32_t left = 2; left > 0; left--)
        clones_start(cluster, sim_course.health.cluster_id);
    sim_course_await(cluster, clones_lack);
    if (cluster->has_copies)
        sim_course_await(cluster, keys_lack);
    sim_client_close(&sim_course.users.all[SIM_OPERATOR].client, false);
    for (uint32_t i = 0; i < cluster->size; i++)
        clone_crash(&clones[i]);
    sim_course_rest(cluster);
    duplicate_try(cluster);
}
