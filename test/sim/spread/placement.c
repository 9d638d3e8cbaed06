/* Partitions that an operator moves, and those that move for their load. See trials.h. */
#include "shards/base/placement/planner_traffic.h"
#include "sim/spread/course.h"
#include "sim/spread/trials.h"

#define ACCESSES_MAX 3 /* of a used partition, in each timeout */

static uint16_t pinned;
static struct sim_member *target;

static const struct gf_cluster_map *map_of(const struct sim_member *member)
{
    return &sim_health_worker(member, 0)->directory->map;
}

uint32_t sim_trial_shape_placed(struct sim_cluster *cluster)
{
    cluster->founders = cluster->copies = 3;
    cluster->partitions = 32;
    cluster->cores_max = 2;
    return 4 + (uint32_t)sim_below(cluster->world, 2);
}

/* ---- pins ------------------------------------------------------------------------------------ */

static const char *pin_lack(struct sim_cluster *cluster)
{
    return sim_health_owner(cluster, pinned) == target ? sim_health_lack(cluster)
                                                       : "a partition is not at its pin";
}

static const char *drain_lack(struct sim_cluster *cluster)
{
    const struct gf_cluster_map *map = map_of(target);

    return gf_cluster_map_held(map, sim_health_node(map, target)) > 0 ? "a pin holds up a drain"
                                                                      : sim_health_lack(cluster);
}

static void pin_check(struct sim_cluster *cluster, uint64_t since)
{
    const struct gf_map_partition *it;

    sim_course_await(cluster, sim_health_lack);
    it = &map_of(target)->partitions[pinned];
    if (it->since != since || it->pin.cause != GF_PIN_OPERATOR)
        sim_fail(cluster->world, "a partition has left its pin, or has lost it");
}

/* The target gets a few partitions, so that the planner has to take others from it. */
void sim_trial_move(struct sim_cluster *cluster)
{
    struct sim_member *keeper = sim_health_keeper(cluster);
    uint64_t since;

    do
        target = sim_course_draw(cluster);
    while (target == keeper);
    for (uint32_t left = 4; left > 0; left--) {
        pinned = (uint16_t)sim_below(cluster->world, cluster->partitions);
        sim_course_get_busy(cluster);
        (void)sim_course_ask(sim_course_draw(cluster), "CLUSTER MOVE %u %s", pinned,
                             sim_health_name(target));
        sim_course_await(cluster, pin_lack);
    }
    since = map_of(target)->partitions[pinned].since;
    sim_course_add(cluster);
    pin_check(cluster, since);
    sim_course.users.is_calm = false;
    sim_cluster_say(cluster, "FAULT crash, node %u", keeper->seat);
    sim_member_crash(keeper, true, 8 * cluster->timeout_ns);
    sim_cluster_run(cluster, 10 * cluster->timeout_ns);
    sim_course_await(cluster, pin_lack);
    pin_check(cluster, map_of(target)->partitions[pinned].since);
    (void)sim_course_ask(target, "CLUSTER DRAIN");
    sim_course_await(cluster, drain_lack);
}

/* ---- load ------------------------------------------------------------------------------------ */

static void work_add(struct sim_member *member, uint64_t work_ns)
{
    for (uint16_t core = 0; core < member->node.server.cores_count; core++)
        sim_health_worker(member, core)->core->busy_ns += work_ns;
}

/* The partitions with a bit in `used` get reads at noisy rates. Work takes no time here, so it is
 * booked: a node that owns any of them is always busy. Returns the number of moves. */
static uint32_t load_run(struct sim_cluster *cluster, uint64_t used, uint32_t timeouts)
{
    uint64_t end_ns = cluster->world->now_ns + timeouts * cluster->timeout_ns;
    uint32_t moves_count = sim_course.health.moves_count;

    while (cluster->world->now_ns < end_ns) {
        uint64_t begun_ns = cluster->world->now_ns, seats = 0;

        for (uint16_t id = 0; id < (uint16_t)cluster->partitions; id++) {
            struct sim_member *owner = sim_health_owner(cluster, id);

            if (!(used >> id & 1))
                continue;
            seats |= UINT64_C(1) << owner->seat;
            for (uint64_t left = 1 + sim_below(cluster->world, ACCESSES_MAX); left > 0; left--)
                (void)sim_course_ask(cluster->members, "EXISTS %s",
                                     sim_course_key(owner, "load", id));
        }
        if (cluster->world->now_ns < begun_ns + cluster->timeout_ns)
            sim_cluster_run(cluster, begun_ns + cluster->timeout_ns - cluster->world->now_ns);
        for (uint32_t seat = 0; seat < cluster->size; seat++) {
            if (seats >> seat & 1)
                work_add(&cluster->members[seat], cluster->world->now_ns - begun_ns);
        }
    }
    return sim_course.health.moves_count - moves_count;
}

void sim_trial_load(struct sim_cluster *cluster)
{
    struct sim_member *busy = sim_health_owner(cluster, 0);
    uint32_t copies_count = sim_course.health.copies_count;
    uint32_t owned_count = 0, given_count = 0, moves_count;
    uint64_t owned = 0;

    sim_course_quiet(cluster);
    for (uint16_t id = 0; id < (uint16_t)cluster->partitions; id++) {
        owned |= (uint64_t)(sim_health_owner(cluster, id) == busy) << id;
        owned_count += owned >> id & 1;
    }
    if (load_run(cluster, owned, GF_TRAFFIC_LASTING_TIMEOUTS / 2) +
            load_run(cluster, 0, 2 * GF_TRAFFIC_MEAN_TIMEOUTS) >
        0)
        sim_fail(cluster->world, "a short load moves partitions");
    if (load_run(cluster, 1, 3 * GF_TRAFFIC_LASTING_TIMEOUTS / 2) > 0)
        sim_fail(cluster->world, "one hot partition moves");
    moves_count = load_run(cluster, owned, 2 * GF_TRAFFIC_LASTING_TIMEOUTS);
    moves_count += load_run(cluster, 0, 2 * GF_TRAFFIC_MEAN_TIMEOUTS);
    for (uint16_t id = 0; id < (uint16_t)cluster->partitions; id++)
        given_count += (owned >> id & 1) && sim_health_owner(cluster, id) != busy;
    if (given_count == 0 || given_count > owned_count / 2)
        sim_fail(cluster->world, "a busy node gives %u of %u partitions", given_count, owned_count);
    if (moves_count != given_count && sim_course.health.copies_count == copies_count)
        sim_fail(cluster->world, "%u moves for %u partitions", moves_count, given_count);
    sim_cluster_say(cluster, "LOAD %u of %u partitions in %u moves, with %u copies", given_count,
                    owned_count, moves_count, sim_course.health.copies_count - copies_count);
    sim_course.users.are_paused = false;
}
