/* Partitions get new leaders at the worst moments. See trials.h. */
#include "sim/cluster/faults.h"
#include "sim/spread/course.h"
#include "sim/spread/trials.h"

#define LEASES 8 /* one in each of the first partitions */
#define HOUR_MS 3600000
#define LOOKS_PER_TIMEOUT 50

static void separate(const struct sim_member *a, const struct sim_member *b)
{
    struct sim_network *network = &a->cluster->network;

    network->routes[a->seat][b->seat].is_cut = network->routes[b->seat][a->seat].is_cut = a != b;
}

/* ---- a new owner beside the old one ---------------------------------------------------------- */

static void call_again(struct sim_cache_user *user, const struct sim_verb *verb,
                       const struct sim_arguments *arguments)
{
    if (user->client.socket && user->client.requests_count == 0)
        (void)sim_cache_call_verb(user, sim_course.users.families, verb, arguments);
}

/* One client reads a key at its old owner, and another writes it at the new one. The other nodes'
 * clocks are ahead, so the new owner need not wait for the old one's promise. The new owner must
 * take writes, though the old one may still reach the other copies. */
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
    sim_course_hang_up(victim, sim_health_keeper(cluster));
    for (uint64_t due_ns = 0; heir == victim && cluster->world->now_ns < limit_ns;) {
        if (cluster->world->now_ns >= due_ns) {
            call_again(reader, &sim_verb_get, &arguments);
            due_ns = cluster->world->now_ns + cluster->timeout_ns / 10;
        }
        sim_cluster_step(cluster);
        heir = sim_health_owner(cluster, partition) ? sim_health_owner(cluster, partition) : heir;
    }
    if (sim_one_in(cluster->world, 3))
        sim_faults_isolate(victim, NULL);
    else
        separate(victim, heir);
    sim_client_close(&writer->client, false);
    for (uint32_t left = LOOKS_PER_TIMEOUT / 2; left > 0; left--) {
        if (!writer->client.socket)
            sim_cache_user_connect(writer, heir);
        call_again(writer, &sim_verb_increment, &arguments);
        call_again(reader, &sim_verb_get, &arguments);
        sim_cluster_run(cluster, cluster->timeout_ns / LOOKS_PER_TIMEOUT);
    }
    if (heir != victim)
        sim_course_probe(heir, partition);
}

void sim_trial_usurp(struct sim_cluster *cluster)
{
    sim_course_quiet(cluster);
    for (uint32_t key = 0; key < SIM_FAMILY_KEYS; key++) {
        uint16_t partition =
            (uint16_t)gf_router_partition(&cluster->members->node.server.router,
                                          gf_bytes_of(sim_course.users.families->keys[key]));

        if (sim_health_owner(cluster, partition) != sim_health_keeper(cluster)) {
            usurp(sim_health_owner(cluster, partition), partition, key);
            break;
        }
    }
    sim_course.users.are_paused = false;
}

/* ---- clocks ---------------------------------------------------------------------------------- */

static uint64_t loading_of(const struct sim_member *member)
{
    uint64_t limits[SIM_CLUSTER_PARTITIONS_MAX];
    uint64_t groups = 0;

    memset(limits, 0xff, sizeof(limits));
    for (uint16_t core = 0; sim_health_worker(member, core); core++)
        groups |= sim_groups_loading(sim_health_worker(member, core)->durable.replicas, limits);
    return groups;
}

/* Until it is deposed. It may rebuild only what it has served. */
static void keep_isolated(struct sim_member *victim)
{
    struct sim_cluster *cluster = victim->cluster;
    uint64_t excused = loading_of(victim);

    for (uint32_t id = 0; id < cluster->partitions; id++)
        excused |= (uint64_t)(sim_health_owner(cluster, (uint16_t)id) == victim) << id;
    sim_faults_isolate(victim, NULL);
    for (uint32_t left = (SIM_AFTERMATH + 1) * LOOKS_PER_TIMEOUT; left > 0; left--) {
        sim_cluster_run(cluster, cluster->timeout_ns / LOOKS_PER_TIMEOUT);
        if (loading_of(victim) & ~excused)
            sim_fail(cluster->world, "a node rebuilds a partition that it has only followed");
    }
}

/* The clock of one node jumps past the end of some keys, and the node is lost. A key that it has
 * reported as missing stays so. A key that it has only freed lives on, also when it leads again. */
void sim_trial_clocks(struct sim_cluster *cluster)
{
    struct sim_member *victim =
        sim_health_owner(cluster, (uint16_t)sim_below(cluster->world, LEASES));
    struct sim_member *other = &cluster->members[(victim->seat + 1) % cluster->size];
    bool is_asked = sim_one_in(cluster->world, 2);
    bool is_gone[LEASES] = {0}, is_kept[LEASES];

    sim_course_quiet(cluster);
    for (uint16_t i = 0; i < LEASES; i++)
        (void)sim_course_ask(other, "SET %s 1 PX %u", sim_course_key(other, "lease", i), HOUR_MS);
    sim_cluster_say(cluster, "FAULT set_clock, node %u", victim->seat);
    victim->node.machine.wall_offset_us += INT64_C(2000) * HOUR_MS;
    sim_cluster_run(cluster, GF_CLOCK_FOLLOW_NS);
    for (uint16_t i = 0; i < LEASES && is_asked; i++)
        is_gone[i] = sim_course_ask(victim, "EXISTS %s", sim_course_key(other, "lease", i)) == 0;
    keep_isolated(victim);
    for (uint16_t i = 0; i < LEASES; i++) {
        is_kept[i] = sim_course_ask(other, "PERSIST %s", sim_course_key(other, "lease", i)) == 1;
        if (is_kept[i] && is_gone[i])
            sim_fail(cluster->world, "an expired key is back");
    }
    sim_faults_heal(cluster);
    sim_course_await(cluster, sim_health_lack);
    for (uint16_t i = 0; i < LEASES; i++) {
        if (is_kept[i] &&
            sim_course_ask(other, "EXISTS %s", sim_course_key(other, "lease", i)) == 0)
            sim_fail(cluster->world, "a key without a time to live is gone");
    }
    sim_course.users.are_paused = false;
}

/* ---- WAIT ------------------------------------------------------------------------------------ */

/* With `async`, the owner's entries reach its followers late. It dies as soon as WAIT has counted a
 * follower, and the write must outlive it. */
void sim_trial_wait(struct sim_cluster *cluster)
{
    uint16_t partition = (uint16_t)sim_below(cluster->world, cluster->partitions);
    struct sim_member *owner = sim_health_owner(cluster, partition);
    struct sim_member *other = &cluster->members[(owner->seat + 1) % cluster->size];
    struct sim_member *asked = sim_course_draw(cluster);

    sim_course_quiet(cluster);
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        cluster->network.routes[owner->seat][seat].delay_max_ns = cluster->timeout_ns / 8;
    (void)sim_course_ask(asked, "SET %s 1", sim_course_key(other, "waited", partition));
    if (sim_course_ask(asked, "WAIT 1 0") < 1)
        sim_fail(cluster->world, "WAIT counts no follower");
    sim_faults_isolate(owner, NULL);
    sim_member_crash(owner, true, SIM_LASTING_NS);
    sim_cluster_run(cluster, (GF_SILENCE_TIMEOUTS + SIM_AFTERMATH) * cluster->timeout_ns);
    if (sim_course_ask(other, "EXISTS %s", sim_course_key(other, "waited", partition)) == 0)
        sim_fail(cluster->world, "a write is lost after WAIT");
}
