/* Most founders of a cache return with empty disks. See trials.h. */
#include "raft/recovery.h"
#include "sim/cluster/faults.h"
#include "sim/spread/course.h"
#include "sim/spread/trials.h"

#define REPLACE_AFTER_S 6u /* well above the wait before a recovery that keeps the keys */
#define REPLACE_AFTER_OPTION "cluster-replace-after 6\n"

struct loss {
    struct sim_cluster *cluster;
    uint64_t lost;            /* a bit for each founder that loses its disk */
    uint64_t cut;             /* ... and for each other node that is cut off before */
    struct sim_member *heir;  /* a founder that keeps its disk */
    uint64_t recoveries;      /* before */
    uint64_t kept_partitions; /* bits: these must keep their keys, unless the recovery is late */
    uint64_t ended[SIM_PARTITIONS_MAX]; /* an ownership that a node has lost unawares; or 0 */
};

static bool has(uint64_t seats, uint32_t seat)
{
    return (seats >> seat & 1) != 0;
}

static struct loss loss_draw(struct sim_cluster *cluster)
{
    uint32_t first = (uint32_t)sim_below(cluster->world, cluster->founders);
    uint32_t count = cluster->founders / 2 + 1;
    struct loss loss = {.cluster = cluster,
                        .heir = &cluster->members[first],
                        .recoveries = gf_recoveries_of(sim_course.health.version)};

    count += (uint32_t)sim_below(cluster->world, cluster->founders - count);
    for (uint32_t i = 1; i <= count; i++)
        loss.lost |= UINT64_C(1) << (first + i) % cluster->founders;
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        if (has(loss.lost, seat)) /* they would replace a founder that is cut off */
            continue;
        cluster->members[seat].options = REPLACE_AFTER_OPTION;
        sim_member_enter(&cluster->members[seat], 0)->settings.cluster_replace_after =
            REPLACE_AFTER_S;
    }
    gf_core_enter(NULL);
    return loss;
}

/* The others go on without these nodes, and overwrite their keys. */
static void survivors_cut_off(struct loss *loss, uint64_t duration_ns)
{
    struct sim_cluster *cluster = loss->cluster;
    bool hangs_up = sim_one_in(cluster->world, 2);

    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        if (!has(loss->cut, seat))
            continue;
        for (uint32_t other = 0; other < cluster->size && hangs_up; other++) {
            if (has(loss->cut, other))
                continue;
            sim_course_hang_up(&cluster->members[seat], &cluster->members[other]);
            sim_course_hang_up(&cluster->members[other], &cluster->members[seat]);
        }
        sim_faults_isolate(&cluster->members[seat], NULL);
    }
    sim_cluster_run(cluster, duration_ns);
    sim_cache_users_hurry(&sim_course.users, 8);
    sim_cluster_run(cluster, cluster->timeout_ns / 2);
}

/* Returns whether an operator may recover: the nodes that are left know all that has happened. */
static bool prelude_play(struct loss *loss)
{
    struct sim_cluster *cluster = loss->cluster;
    uint64_t survivors = ((UINT64_C(1) << cluster->size) - 1) & ~loss->lost;
    uint64_t long_ns = (GF_SILENCE_TIMEOUTS + 2 * SIM_AFTERMATH) * cluster->timeout_ns;

    switch (sim_below(cluster->world, 4)) {
    case 0:
        for (uint32_t id = 0; id < cluster->partitions; id++)
            loss->kept_partitions |=
                (uint64_t)has(survivors, sim_health_owner(cluster, (uint16_t)id)->seat) << id;
        return true;
    case 1: /* the loss meets moves; a founder that could be replaced would save the majority */
        sim_course_drain(cluster->size > cluster->founders ? &cluster->members[cluster->size - 1]
                                                           : sim_course_draw(cluster),
                         false);
        sim_course_get_busy(cluster);
        return true;
    case 2:
        loss->cut = sim_one_in(cluster->world, 2)
                        ? survivors
                        : survivors & sim_below(cluster->world, UINT64_C(1) << cluster->size);
        survivors_cut_off(loss, sim_below(cluster->world, long_ns));
        return false;
    default:
        loss->cut = survivors & ((UINT64_C(1) << cluster->founders) - 1);
        survivors_cut_off(loss, long_ns);
        return loss->cut != survivors;
    }
}

static void ended_note(struct loss *loss)
{
    for (uint32_t seat = 0; seat < loss->cluster->size; seat++) {
        const struct gf_worker *worker = sim_health_worker(&loss->cluster->members[seat], 0);

        for (uint32_t id = 0; has(loss->cut, seat) && id < loss->cluster->partitions; id++) {
            uint64_t since = worker->directory->map.partitions[id].since;

            if (worker->directory->states[id] == GF_PARTITION_SERVED &&
                since != sim_course.health.partitions[id].since)
                loss->ended[id] = since;
        }
    }
}

static bool is_recovered(const struct loss *loss)
{
    return gf_recoveries_of(sim_course.health.version) > loss->recoveries;
}

static void keys_check(const struct loss *loss, bool is_late)
{
    for (uint32_t id = 0; id < loss->cluster->partitions; id++) {
        const struct gf_map_partition *it = &sim_course.health.partitions[id];

        if (it->since == loss->ended[id])
            sim_fail(loss->cluster->world, "a recovery revives the old keys of partition %u", id);
        if (!is_late && has(loss->kept_partitions, id) && it->came_by == 0 &&
            gf_recoveries_of(it->since) > loss->recoveries)
            sim_fail(loss->cluster->world, "a recovery drops the keys of partition %u", id);
    }
}

/* A founder that was cut off for long may have been replaced. */
static struct sim_member *heir_find(const struct loss *loss)
{
    struct sim_member *heir = loss->heir;

    while (!sim_health_votes(heir) || has(loss->lost, heir->seat))
        heir = &loss->cluster->members[(heir->seat + 1) % loss->cluster->size];
    return heir;
}

void sim_trial_empty_founders(struct sim_cluster *cluster)
{
    struct sim_world *world = cluster->world;
    uint64_t late_ns, limit_ns;
    struct loss loss;
    bool has_operator, is_quick;

    if (cluster->has_copies)
        return;
    loss = loss_draw(cluster);
    sim_course_get_busy(cluster);
    has_operator = prelude_play(&loss) && sim_one_in(world, 2);
    is_quick = sim_one_in(world, 2);
    ended_note(&loss);
    for (uint32_t seat = 0; seat < cluster->founders; seat++) {
        if (has(loss.lost, seat))
            sim_course_wipe(&cluster->members[seat],
                            is_quick ? 0 : sim_below(world, 8 * cluster->timeout_ns));
    }
    sim_faults_heal_network(cluster);
    late_ns = world->now_ns + REPLACE_AFTER_S * SIM_S * 9 / 10; /* clocks drift */
    limit_ns = late_ns + SIM_PATIENCE * cluster->timeout_ns;
    while (!is_recovered(&loss)) {
        if (world->now_ns > limit_ns)
            sim_fail(world, "the map is not recovered");
        sim_cluster_run(cluster, cluster->timeout_ns / 10);
        if (has_operator)
            (void)sim_course_try(heir_find(&loss), "CLUSTER RECOVER ACCEPT-DATA-LOSS");
    }
    keys_check(&loss, !has_operator && world->now_ns >= late_ns);
    sim_course_get_busy(cluster);
}
