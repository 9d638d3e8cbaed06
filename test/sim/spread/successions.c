/* Partitions get new leaders at the worst moments. See trials.h. */
#include "shards/log/open_joints.h"
#include "shards/nodes/state.h"
#include "sim/cluster/faults.h"
#include "sim/spread/course.h"
#include "sim/spread/trials.h"

#define STRIKES 3
#define STEPS_MAX 400 /* between the first part of a joint and a fault */
#define LEASES 12
#define HOUR_MS 3600000
#define READS_PER_TIMEOUT 50

static void separate(const struct sim_member *a, const struct sim_member *b)
{
    struct sim_network *network = &a->cluster->network;

    network->routes[a->seat][b->seat].is_cut = network->routes[b->seat][a->seat].is_cut = a != b;
}

static void isolate(const struct sim_member *victim)
{
    sim_cluster_say(victim->cluster, "FAULT isolate, node %u", victim->seat);
    for (uint32_t seat = 0; seat < victim->cluster->size; seat++)
        separate(victim, &victim->cluster->members[seat]);
}

static struct sim_member *map_leader(struct sim_cluster *cluster)
{
    struct sim_member *member = cluster->members;

    while (!sim_health_worker(member, 0)->nodes->registrar)
        SIM_CHECK(cluster->world, ++member < cluster->members + cluster->founders);
    return member;
}

/* ---- a new owner beside the old one ---------------------------------------------------------- */

/* The map's leader takes the victim for dead, while the victim's lease still runs. */
static void hang_up(struct sim_member *victim, struct sim_member *leader)
{
    sim_cluster_say(victim->cluster, "FAULT hang_up, node %u", victim->seat);
    for (int i = 0; i < SIM_HANDLES_MAX; i++) {
        struct sim_socket *socket = leader->node.machine.handles[i];

        if (socket && socket->connection && sim_peer(socket)->machine == &victim->node.machine)
            sim_break_here(socket);
    }
    separate(victim, leader);
}

static void call_again(struct sim_cache_user *user, const struct sim_verb *verb,
                       const struct sim_arguments *arguments)
{
    if (user->client.socket && user->client.requests_count == 0)
        (void)sim_cache_call_verb(user, sim_course.users.families, verb, arguments);
}

/* One client reads a key at its old owner, and another writes it at the new one. The other nodes'
 * clocks are ahead, so the new owner need not wait for the old one's promise. */
static void usurp(struct sim_member *victim, uint16_t partition, uint32_t key)
{
    struct sim_cluster *cluster = victim->cluster;
    struct sim_cache_user *reader = &sim_course.users.all[SIM_FIRST_WORKER], *writer = reader + 1;
    struct sim_arguments arguments = sim_arguments_draw(cluster->world, key);
    uint64_t limit_ns = cluster->world->now_ns + SIM_AFTERMATH * cluster->timeout_ns;
    struct sim_member *heir = victim;

    for (uint32_t seat = 0; seat < cluster->size; seat++)
        cluster->members[seat].node.machine.wall_offset_us += seat == victim->seat ? 0 : 2000000;
    sim_cache_user_connect(reader, victim);
    hang_up(victim, map_leader(cluster));
    for (uint64_t due_ns = 0; heir == victim && cluster->world->now_ns < limit_ns;) {
        if (cluster->world->now_ns >= due_ns) {
            call_again(reader, &sim_verb_get, &arguments);
            due_ns = cluster->world->now_ns + cluster->timeout_ns / 10;
        }
        sim_cluster_step(cluster);
        heir = sim_health_owner(cluster, partition) ? sim_health_owner(cluster, partition) : heir;
    }
    if (sim_one_in(cluster->world, 2))
        isolate(victim);
    else
        separate(victim, heir);
    sim_cache_user_connect(writer, heir);
    for (uint32_t left = READS_PER_TIMEOUT / 2; left > 0; left--) {
        call_again(writer, &sim_verb_increment, &arguments);
        call_again(reader, &sim_verb_get, &arguments);
        sim_cluster_run(cluster, cluster->timeout_ns / READS_PER_TIMEOUT);
    }
}

void sim_trial_usurp(struct sim_cluster *cluster)
{
    sim_course_quiet(cluster);
    for (uint32_t key = 0; key < SIM_FAMILY_KEYS; key++) {
        uint16_t partition =
            (uint16_t)gf_router_partition(&cluster->members->node.server.router,
                                          gf_bytes_of(sim_course.users.families->keys[key]));

        if (sim_health_owner(cluster, partition) != map_leader(cluster)) {
            usurp(sim_health_owner(cluster, partition), partition, key);
            break;
        }
    }
    sim_course.users.are_paused = false;
}

/* ---- undecided parts ------------------------------------------------------------------------- */

static bool has_open_joint(const struct gf_worker *worker)
{
    return worker->record.open_joints && !gf_open_joints_are_closed(worker, UINT64_MAX);
}

static void logs_rewrite(struct sim_cluster *cluster)
{
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        sim_faults_rewrite(&cluster->members[seat]);
}

/* Leaders are lost between a joint's parts and its outcomes. Sometimes the others then rewrite
 * their logs, and restart, before the successors can ask them. */
void sim_trial_inherit(struct sim_cluster *cluster)
{
    struct sim_world *world = cluster->world;

    for (uint32_t left = STRIKES; left > 0; left--) {
        struct sim_member *victim;

        sim_cache_users_hurry(&sim_course.users, 3);
        victim = sim_course_aim(cluster, has_open_joint, 100 * world->climate.delay_max_ns);
        for (uint64_t steps = sim_below(world, STEPS_MAX); steps > 0; steps--)
            sim_cluster_step(cluster);
        sim_faults_depose(victim);
        if (sim_one_in(world, 2)) {
            sim_cluster_run(cluster, cluster->timeout_ns / 10);
            logs_rewrite(cluster);
            sim_cluster_run(cluster, cluster->timeout_ns / 2);
            for (uint32_t seat = 0; seat < cluster->size; seat++)
                sim_member_crash(&cluster->members[seat], true, 0);
        }
        sim_cluster_run(cluster, sim_below(world, 5 * cluster->timeout_ns));
        if (left > 1)
            sim_course_rest(cluster);
        sim_course.users.is_calm = false;
    }
}

/* ---- clocks ---------------------------------------------------------------------------------- */

/* The clock of one node jumps past the end of some keys, and the node is lost. A key that it has
 * reported as missing stays so. A key that it has only freed lives on, also when it leads again. */
void sim_trial_clocks(struct sim_cluster *cluster)
{
    struct sim_member *victim =
        sim_health_owner(cluster, (uint16_t)sim_below(cluster->world, cluster->partitions));
    struct sim_member *other = &cluster->members[(victim->seat + 1) % cluster->size];
    bool is_asked = sim_one_in(cluster->world, 2);
    bool is_gone[LEASES] = {0}, is_kept[LEASES];

    sim_course_quiet(cluster);
    for (uint32_t i = 0; i < LEASES; i++)
        (void)sim_course_ask(other, "SET lease:%u 1 PX %u", i, HOUR_MS);
    sim_cluster_say(cluster, "FAULT set_clock, node %u", victim->seat);
    victim->node.machine.wall_offset_us += INT64_C(2000) * HOUR_MS;
    if (is_asked)
        sim_cluster_run(cluster, GF_CLOCK_FOLLOW_NS);
    for (uint32_t i = 0; i < LEASES && is_asked; i++)
        is_gone[i] = sim_course_ask(victim, "EXISTS lease:%u", i) == 0;
    isolate(victim);
    sim_cluster_run(cluster, (GF_SILENCE_TIMEOUTS + SIM_AFTERMATH) * cluster->timeout_ns);
    for (uint32_t i = 0; i < LEASES; i++) {
        is_kept[i] = sim_course_ask(other, "PERSIST lease:%u", i) == 1;
        if (is_kept[i] && is_gone[i])
            sim_fail(cluster->world, "an expired key is back");
    }
    sim_faults_heal(cluster);
    sim_course_await(cluster, sim_health_lack);
    for (uint32_t i = 0; i < LEASES; i++) {
        if (is_kept[i] && sim_course_ask(other, "EXISTS lease:%u", i) == 0)
            sim_fail(cluster->world, "a key without a time to live is gone");
    }
    sim_course.users.are_paused = false;
}
