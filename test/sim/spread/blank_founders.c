/* All founders of a database start blank, while its other nodes run behind a cut. See trials.h. */
#include "shards/cluster/peers/identity.h"
#include "sim/cluster/faults.h"
#include "sim/spread/course.h"
#include "sim/spread/trials.h"

#define SURVIVORS 2u /* in the seats after the founders; the last node loses its disk, too */

static bool is_survivor(const struct sim_member *member)
{
    uint32_t first = member->cluster->founders;

    return member->seat >= first && member->seat < first + SURVIVORS;
}

static bool hears(const struct sim_member *member)
{
    return atomic_load(&member->node.server.identity->hears_twin);
}

static bool yields(const struct sim_member *member)
{
    return atomic_load(&member->node.server.identity->yields_to_twin);
}

/* Of the running nodes that have lost their disks. */
static uint32_t count_of(const struct sim_cluster *cluster,
                         bool (*matches)(const struct sim_member *member))
{
    uint32_t count = 0;

    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        const struct sim_member *member = &cluster->members[seat];

        count += !is_survivor(member) && sim_health_worker(member, 0) && matches(member);
    }
    return count;
}

static const char *twin_lack(struct sim_cluster *cluster)
{
    if (count_of(cluster, sim_health_is_ready) == cluster->size - SURVIVORS)
        return NULL;
    (void)sim_course_try(&cluster->members[0], "CLUSTER FORM");
    sim_cluster_run(cluster, cluster->timeout_ns);
    return "CLUSTER FORM forms no cluster";
}

static const char *yield_lack(struct sim_cluster *cluster)
{
    return count_of(cluster, yields) < cluster->size - SURVIVORS ? "a twin stays ready" : NULL;
}

static const char *service_lack(struct sim_cluster *cluster)
{
    if (count_of(cluster, yields) > 0)
        return "one stray node takes a cluster out of service";
    return count_of(cluster, hears) == 0 ? "a stray node is not reported" : NULL;
}

static const char *silence_lack(struct sim_cluster *cluster)
{
    return count_of(cluster, hears) > 0 ? "a twin that is gone is still reported" : NULL;
}

static void disks_lose(struct sim_cluster *cluster)
{
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        struct sim_member *member = &cluster->members[seat];

        if (is_survivor(member)) {
            sim_faults_isolate(member, NULL);
            continue;
        }
        member->options = "cluster-auto-form no\n";
        sim_course_wipe(member, sim_cluster_span(cluster, 2));
    }
}

static void stray_restart(struct sim_member *stray)
{
    struct sim_cluster *cluster = stray->cluster;

    for (uint32_t i = 0; i < 3; i++) {
        sim_member_crash(stray, true, cluster->timeout_ns);
        sim_cluster_run(cluster, SIM_AFTERMATH * cluster->timeout_ns);
        if (count_of(cluster, yields) > 0)
            sim_fail(cluster->world, "a stray node that restarts counts as several");
    }
}

uint32_t sim_trial_shape_blank_founders(struct sim_cluster *cluster)
{
    cluster->founders = cluster->copies = 3;
    cluster->zones = 0;
    cluster->partitions = 8;
    return cluster->founders + SURVIVORS + 1;
}

/* The operator forms a twin by mistake, and in the end gives up the survivors. */
void sim_trial_blank_founders(struct sim_cluster *cluster)
{
    struct sim_member *survivors = &cluster->members[cluster->founders];
    uint64_t id = sim_course.health.cluster_id;

    if (!sim_health_founders_vote(cluster))
        return;
    sim_course_quiet(cluster);
    disks_lose(cluster);
    sim_cluster_run(cluster, GF_SILENCE_TIMEOUTS * cluster->timeout_ns);
    if (sim_course.health.cluster_id != id)
        sim_fail(cluster->world, "blank founders form a twin unasked");
    sim_course_await(cluster, twin_lack);
    for (uint32_t partition = 0; partition < cluster->partitions; partition++)
        sim_course_probe(&cluster->members[0], (uint16_t)partition);
    sim_faults_heal_network(cluster);
    sim_course_await(cluster, yield_lack);
    sim_course_wipe(&survivors[0], SIM_LASTING_NS);
    sim_course_await(cluster, service_lack);
    stray_restart(&survivors[1]);
    sim_course_wipe(&survivors[1], 0);
    sim_course_await(cluster, silence_lack);
    for (uint32_t i = 0; i < SIM_FAMILIES * SIM_FAMILY_KEYS; i++)
        sim_cache_users_lose(&sim_course.users, &sim_course.users.families[i / SIM_FAMILY_KEYS],
                             i % SIM_FAMILY_KEYS, true);
}
