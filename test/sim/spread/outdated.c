/* Nodes act by an old map, a wrong clock or an old release. See trials.h. */
#include <stdio.h>

#include "shards/base/partitions/release.h"
#include "shards/cluster/peers/identity.h"
#include "shards/storage/log/open_joints.h"
#include "sim/cluster/faults.h"
#include "sim/spread/course.h"
#include "sim/spread/pushes.h"
#include "sim/spread/trials.h"

#define HOUR_MS 3600000
#define LEASES 8 /* one in each of the first partitions */

/* Steps until the condition holds, but for at most so many election timeouts. */
#define RUN_UNTIL(cluster, timeouts, condition)                                                    \
    for (uint64_t limit_ns = (cluster)->world->now_ns + (timeouts) * (cluster)->timeout_ns;        \
         !(condition) && (cluster)->world->now_ns < limit_ns;)                                     \
    sim_cluster_step(cluster)

/* ---- a node that has missed a new owner ------------------------------------------------------ */

static struct cast {
    struct sim_member *keeper;
    struct sim_member *former;  /* loses the first partition, and does not notice */
    struct sim_member *laggard; /* owns the second, and does not hear of that loss either */
    struct sim_member *third;   /* owns the third */
    uint16_t partitions[3];
    char keys[3][SIM_KEY_TEXT_MAX];
} cast;

/* A follower would tell the former owner of a later term. */
static bool laggard_follows_former(struct sim_cluster *cluster)
{
    const struct gf_directory *directory = sim_health_worker(cast.laggard, 0)->directory;

    for (uint16_t id = 0; id < (uint16_t)cluster->partitions; id++) {
        if (sim_health_owner(cluster, id) == cast.former &&
            gf_map_copies_have(&directory->map.partitions[id].copies, directory->self))
            return true;
    }
    return false;
}

/* false: these three partitions do not have the owners that the episode needs. */
static bool cast_draw(struct sim_cluster *cluster)
{
    struct sim_member **owners[] = {&cast.former, &cast.laggard, &cast.third};
    uint64_t seats;

    cast.keeper = sim_health_keeper(cluster);
    seats = UINT64_C(1) << cast.keeper->seat;
    for (size_t i = 0; i < GF_COUNT(owners); i++) {
        cast.partitions[i] = (uint16_t)sim_below(cluster->world, cluster->partitions);
        *owners[i] = sim_health_owner(cluster, cast.partitions[i]);
        snprintf(cast.keys[i], SIM_KEY_TEXT_MAX, "%s",
                 sim_course_key(cast.keeper, "pair", cast.partitions[i]));
        seats |= UINT64_C(1) << (*owners[i])->seat;
    }
    return __builtin_popcountll(seats) == 1 + GF_COUNT(owners) &&
           cast.laggard->seat >= cluster->founders && !laggard_follows_former(cluster);
}

static struct sim_route *route_of(const struct sim_member *from, const struct sim_member *to)
{
    return &from->cluster->network.routes[from->seat][to->seat];
}

/* Afterwards the third node knows a new owner. The former one and the laggard still have leases. */
static void former_replace(struct sim_cluster *cluster)
{
    const struct gf_cluster_map *map = &sim_health_worker(cast.third, 0)->directory->map;
    uint64_t since = map->partitions[cast.partitions[0]].since;

    route_of(cast.keeper, cast.laggard)->is_cut = true;
    sim_course_hang_up(cast.former, cast.keeper);
    sim_faults_isolate(cast.former, cast.laggard);
    RUN_UNTIL(cluster, SIM_AFTERMATH, map->partitions[cast.partitions[0]].since != since);
}

static struct sim_cache_call *call_create(struct sim_member *member)
{
    struct sim_cache_user *user = &sim_course.users.all[SIM_FIRST_WORKER];

    sim_cache_user_connect(user, member);
    return sim_cache_call_create(user);
}

static void read_ended(struct sim_cache_call *call, const struct sim_reply *reply)
{
    if (reply && sim_number_of(&reply->elements[0]) != sim_number_of(&reply->elements[1]))
        sim_fail(call->user->client.world, "a read sees half of a write");
}

/* The laggard reads one key at its former owner. It gets the other after both were written. */
static void read_across(struct sim_cluster *cluster)
{
    struct sim_cache_call *call = call_create(cast.laggard);

    route_of(cast.laggard, cast.third)->is_cut = true;
    call->ended = read_ended;
    sim_cache_call_send(call, "MGET %s %s", cast.keys[0], cast.keys[2]);
    sim_cluster_run(cluster, cluster->timeout_ns / 10);
    former_replace(cluster);
    (void)sim_course_ask(cast.third, "MSET %s 1 %s 1", cast.keys[0], cast.keys[2]);
    sim_route_mend(route_of(cast.laggard, cast.third));
}

/* The laggard misses the verdict on a write with the new owner, and asks the former one. */
static void write_across(struct sim_cluster *cluster)
{
    const struct gf_worker *worker = sim_health_worker_of(cast.laggard, cast.partitions[1]);
    uint64_t mark = gf_open_joints_mark(worker);

    former_replace(cluster);
    sim_cache_call_send(call_create(cast.third), "MSET %s 1 %s 1", cast.keys[0], cast.keys[1]);
    RUN_UNTIL(cluster, 1, gf_open_joints_mark(worker) != mark);
    route_of(cast.third, cast.laggard)->is_cut = true;
    sim_cluster_run(cluster, cluster->timeout_ns / 10);
    sim_course_hang_up(cast.third, cast.laggard);
}

void sim_trial_lag(struct sim_cluster *cluster)
{
    bool reads = sim_one_in(cluster->world, 2);

    sim_course_quiet(cluster);
    for (uint32_t left = 1000; !cast_draw(cluster); left--) {
        if (left == 0)
            return;
    }
    (reads ? read_across : write_across)(cluster);
    sim_cluster_run(cluster, cluster->timeout_ns);
    sim_course_rest(cluster);
    if (sim_course_ask(cast.third, "EXISTS %s %s", cast.keys[0], cast.keys[reads ? 2 : 1]) == 1)
        sim_fail(cluster->world, "a write is torn");
}

/* ---- a node that has missed a join ----------------------------------------------------------- */

/* A client subscribes on a new node as soon as it can. The publisher's node gets maps late. */
void sim_trial_newcomer(struct sim_cluster *cluster)
{
    struct sim_cache_user *subscriber = &sim_course.users.all[SIM_SUBSCRIBER];
    struct sim_cache_user *publisher = &sim_course.users.all[SIM_FIRST_WORKER];
    struct sim_member *newcomer = &cluster->members[cluster->size];

    sim_course_quiet(cluster);
    sim_cache_user_connect(publisher, sim_course_draw(cluster));
    route_of(sim_health_keeper(cluster), publisher->member)->delay_max_ns = cluster->timeout_ns / 8;
    sim_course_add(cluster);
    RUN_UNTIL(cluster, SIM_PATIENCE, sim_health_is_ready(newcomer));
    sim_cache_user_connect(subscriber, newcomer);
    sim_pushes_listen(subscriber);
    RUN_UNTIL(cluster, SIM_PATIENCE, subscriber->is_listening);
    sim_pushes_publish(publisher);
    sim_course_quiet(cluster);
    sim_faults_heal_network(cluster);
}

/* ---- a wrong clock --------------------------------------------------------------------------- */

/* The clock of one node jumps past the end of some keys. A command over nodes must agree with the
 * key's owner on whether it has expired, whichever node the client asks. */
void sim_trial_skew(struct sim_cluster *cluster)
{
    struct sim_member *victim = sim_course_draw(cluster);
    char keys[LEASES][SIM_KEY_TEXT_MAX];

    sim_course_quiet(cluster);
    for (uint16_t i = 0; i < LEASES; i++) {
        snprintf(keys[i], SIM_KEY_TEXT_MAX, "%s", sim_course_key(victim, "lease", i));
        (void)sim_course_ask(victim, "SET %s 1 PX %u", keys[i], HOUR_MS);
    }
    sim_cluster_say(cluster, "FAULT set_clock, node %u", victim->seat);
    victim->node.machine.wall_offset_us += INT64_C(2000) * HOUR_MS;
    sim_cluster_run(cluster, cluster->timeout_ns);
    for (uint16_t i = 0; i < 2 * LEASES; i++) {
        struct sim_member *asked = i < LEASES ? victim : sim_course_draw(cluster);
        const char *key = keys[i % LEASES];
        int32_t counted = sim_course_ask(asked, "EXISTS %s missing", key);
        int32_t copied = sim_course_ask(asked, "COPY %s spare REPLACE", key);
        int32_t exists = sim_course_ask(asked, "EXISTS %s", key);

        if (counted != exists || copied != exists)
            sim_fail(cluster->world, "nodes differ on whether %s has expired", key);
    }
}

/* ---- an old release -------------------------------------------------------------------------- */

static const char *leader_lack(struct sim_cluster *cluster)
{
    return sim_cluster_leader(cluster) ? NULL : "no node leads";
}

static bool is_spreading(const struct sim_cluster *cluster)
{
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        const struct sim_member *member = &cluster->members[seat];

        if (sim_health_worker(member, 0) ||
            (sim_member_view(member) && atomic_load(&member->node.server.identity->is_prepared)))
            return true;
    }
    return false;
}

static const char *spreading_lack(struct sim_cluster *cluster)
{
    if (!is_spreading(cluster) && sim_cluster_leader(cluster))
        (void)sim_course_try(sim_cluster_leader(cluster), "CLUSTER SPREAD");
    return is_spreading(cluster) ? NULL : "the cluster does not spread";
}

/* Until then, a node would refuse the options of a spread cluster. */
static const char *spread_lack(struct sim_cluster *cluster)
{
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        if (!sim_health_worker(&cluster->members[seat], 0))
            return "a node has not spread";
    }
    return NULL;
}

static void convert_calmly(struct sim_cluster *cluster)
{
    uint64_t started_ns[GF_SEATS_MAX];
    uint32_t founders = cluster->founders;

    cluster->founders = 0;
    sim_course_await(cluster, leader_lack);
    sim_cluster_run(cluster, SIM_AFTERMATH * cluster->timeout_ns);
    for (uint32_t seat = 0; seat < founders; seat++)
        started_ns[seat] = cluster->members[seat].node.server.started_ns;
    sim_course.users.are_paused = false;
    sim_course.users.spares_plain = true;
    sim_course.users.streams = sim_one_in(cluster->world, 2);
    sim_course_get_busy(cluster);
    sim_cache_users_hurry(&sim_course.users, 16);
    sim_course_await(cluster, spreading_lack);
    sim_course_get_busy(cluster);
    cluster->founders = founders;
    sim_course_await(cluster, sim_health_lack);
    sim_course_quiet(cluster);
    sim_course.users.spares_plain = false;
    for (uint32_t seat = 0; seat < founders; seat++) {
        if (started_ns[seat] != cluster->members[seat].node.server.started_ns)
            sim_fail(cluster->world, "node %u restarts in order to spread", seat);
    }
    sim_course_rest(cluster);
}

static void version_expect_held(struct sim_cluster *cluster)
{
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        const struct sim_member *member = &cluster->members[seat];

        if (member->runs && atomic_load(&member->node.server.identity->version) > GF_RELEASE_OLDEST)
            sim_fail(cluster->world, "the version rises while it is held");
    }
}

/* One node runs the last release, and is updated with a hold. A fault may hit the conversion. */
static void convert_after_update(struct sim_cluster *cluster)
{
    static const struct gf_novelty none[] = {{0}};
    static const struct gf_release last = {
        .oldest = GF_RELEASE_OLDEST, .newest = GF_RELEASE_OLDEST, .novelties = none};
    struct sim_member *old = sim_course_draw(cluster);
    uint32_t founders = cluster->founders;

    cluster->founders = 0;
    old->release = &last;
    sim_course_await(cluster, leader_lack);
    sim_course.users.are_paused = false;
    sim_cluster_run(cluster, SIM_AFTERMATH * cluster->timeout_ns);
    old->holds_version = true;
    old->release = NULL;
    sim_member_stop(old, 1);
    RUN_UNTIL(cluster, SIM_PATIENCE, old->rest_ns == 0);
    sim_course_get_busy(cluster);
    sim_course_await(cluster, spreading_lack);
    sim_course_get_busy(cluster);
    sim_cluster_run(cluster, sim_cluster_span(cluster, 2));
    if (sim_one_in(cluster->world, 2))
        sim_faults_depose(sim_course_draw(cluster));
    sim_cluster_run(cluster, sim_cluster_span(cluster, 6));
    sim_faults_heal(cluster);
    sim_course_await(cluster, spread_lack);
    cluster->founders = founders;
    sim_course_rest(cluster);
    version_expect_held(cluster);
}

void sim_trial_convert(struct sim_cluster *cluster)
{
    if (cluster->world->seed % 2 == 0)
        convert_calmly(cluster);
    else
        convert_after_update(cluster);
}
