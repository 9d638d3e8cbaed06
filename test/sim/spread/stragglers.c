/* One part of a read over nodes is late, and its keys change meanwhile. See trials.h.
 *
 * Both keys begin as 0, and the late key never changes before the early one. So no read may find
 * the early key at 0, and the late one otherwise.
 */
#include <stdio.h>

#include "sim/spread/course.h"
#include "sim/spread/trials.h"

#define TRIPS_PER_TIMEOUT 10u

static struct cast {
    struct sim_member *home;  /* of the reader */
    struct sim_member *early; /* owns the first key, and not the cluster's token */
    struct sim_member *late;  /* owns the second */
    char keys[2][SIM_KEY_TEXT_MAX];
    bool is_void; /* the late key may have expired too soon */
} cast;

/* If `keeps_ends`, the home and the late node stay. false: the partitions have no such owners. */
static bool cast_draw(struct sim_cluster *cluster, bool keeps_ends)
{
    for (uint32_t left = 1000; left > 0; left--) {
        uint16_t first = (uint16_t)sim_below(cluster->world, cluster->partitions);
        uint16_t second = (uint16_t)sim_below(cluster->world, cluster->partitions);

        cast.early = sim_health_owner(cluster, first);
        if (!keeps_ends) {
            cast.home = sim_course_draw(cluster);
            cast.late = sim_health_owner(cluster, second);
        }
        if (cast.late != sim_health_owner(cluster, second) || cast.late == cast.home ||
            cast.early == cast.late || cast.early == cast.home ||
            cast.early == sim_health_owner(cluster, 0))
            continue;
        snprintf(cast.keys[0], SIM_KEY_TEXT_MAX, "%s", sim_course_key(cast.home, "early", first));
        snprintf(cast.keys[1], SIM_KEY_TEXT_MAX, "%s", sim_course_key(cast.home, "late", second));
        return true;
    }
    return false;
}

static struct sim_route *route_of(const struct sim_member *from, const struct sim_member *to)
{
    return &from->cluster->network.routes[from->seat][to->seat];
}

static void trip_pass(struct sim_cluster *cluster)
{
    sim_cluster_run(cluster, cluster->timeout_ns / TRIPS_PER_TIMEOUT);
}

/* The user keeps its connection, and so its core. */
static struct sim_cache_call *call_create(int worker, struct sim_member *member)
{
    struct sim_cache_user *user = &sim_course.users.all[SIM_FIRST_WORKER + worker];

    if (!user->client.socket || user->member != member)
        sim_cache_user_connect(user, member);
    return sim_cache_call_create(user);
}

static void read_ended(struct sim_cache_call *call, const struct sim_reply *reply)
{
    if (reply && !cast.is_void && sim_number_of(&reply->elements[0]) == 0 &&
        sim_number_of(&reply->elements[1]) != 0)
        sim_fail(call->user->client.world, "a read mixes two moments");
}

static void read_begin(struct sim_cluster *cluster, bool is_late)
{
    struct sim_cache_call *call = call_create(0, cast.home);

    route_of(cast.home, cast.late)->is_cut = is_late;
    call->ended = read_ended;
    sim_cache_call_send(call,
                        cluster->world->seed % 4 == 3 ? "MULTI;GET %s;GET %s;EXEC" : "MGET %s %s",
                        cast.keys[0], cast.keys[1]);
    trip_pass(cluster);
}

static void read_end(struct sim_cluster *cluster)
{
    sim_route_mend(route_of(cast.home, cast.late));
    sim_course_quiet(cluster);
}

/* A core of this node hears new marks, by a read of other keys in the same slots. */
static void marks_hear(int worker, struct sim_member *member)
{
    sim_cache_call_send(call_create(worker, member), "MGET {%s} {%s}", cast.keys[0], cast.keys[1]);
    trip_pass(member->cluster);
}

static void keys_set(int value)
{
    (void)sim_course_ask(cast.early, "SET %s %d", cast.keys[0], value);
    (void)sim_course_ask(cast.late, "SET %s %d", cast.keys[1], value);
}

static void overwrite(struct sim_cluster *cluster)
{
    marks_hear(0, cast.home);
    read_begin(cluster, true);
    keys_set(1);
    marks_hear(1, cast.early);
    read_end(cluster);
}

static void expire(struct sim_cluster *cluster)
{
    cast.is_void = true;
    (void)sim_course_ask(cast.late, "PEXPIRE %s %u", cast.keys[1],
                         (unsigned)(cluster->timeout_ns / SIM_MS / 2));
    marks_hear(0, cast.home);
    read_begin(cluster, true);
    (void)sim_course_ask(cast.early, "SET %s 1", cast.keys[0]);
    cast.is_void = sim_course_ask(cast.late, "EXISTS %s", cast.keys[1]) != 1;
    while (sim_course_ask(cast.late, "EXISTS %s", cast.keys[1]) == 1)
        sim_cluster_run(cluster, SIM_MS);
    read_end(cluster);
}

/* A script writes the late key, and gets the early one only after the read has begun. */
static void straddle(struct sim_cluster *cluster)
{
    route_of(cast.late, cast.early)->is_cut = true;
    sim_cache_call_send(call_create(1, cast.late),
                        "EVAL redis.call('INCR',ARGV[2])redis.call('INCR',ARGV[1]) 0 %s %s",
                        cast.keys[0], cast.keys[1]);
    trip_pass(cluster);
    marks_hear(0, cast.home);
    read_begin(cluster, sim_one_in(cluster->world, 2));
    sim_route_mend(route_of(cast.late, cast.early));
    trip_pass(cluster);
    read_end(cluster);
}

/* The late node's next life has far fewer turns than the reader has heard of. */
static void restart(struct sim_cluster *cluster)
{
    sim_cluster_run(cluster, SIM_PATIENCE * cluster->timeout_ns);
    marks_hear(0, cast.home);
    sim_course_quiet(cluster);
    sim_member_stop(cast.late, cluster->timeout_ns);
    sim_course_await(cluster, sim_health_lack);
    if (!cast_draw(cluster, true))
        return;
    keys_set(0);
    overwrite(cluster);
}

/* Makes the late key one that has begun to move between two other nodes than the reader's. */
static bool mover_find(struct sim_cluster *cluster)
{
    const struct gf_directory *directory = sim_health_worker(cast.home, 0)->directory;

    for (uint16_t id = 0; id < (uint16_t)cluster->partitions; id++) {
        const struct gf_map_partition *it = &directory->map.partitions[id];

        if (it->move == 0 || it->owner == directory->self || it->target == directory->self ||
            !sim_health_owner(cluster, id))
            continue;
        cast.late = sim_health_owner(cluster, id);
        snprintf(cast.keys[1], SIM_KEY_TEXT_MAX, "%s", sim_course_key(cast.home, "late", id));
        return true;
    }
    return false;
}

/* The reader's node does not hear that the move has ended. */
static void move(struct sim_cluster *cluster)
{
    struct sim_route *maps = route_of(sim_health_keeper(cluster), cast.home);
    uint64_t limit_ns;

    for (uint16_t id = 0; id < (uint16_t)cluster->partitions; id++)
        (void)sim_course_ask(cast.late, "SET %s 0", sim_course_key(cast.home, "late", id));
    sim_course_add(cluster);
    limit_ns = cluster->world->now_ns + SIM_PATIENCE / 4 * cluster->timeout_ns;
    while (!mover_find(cluster) && cluster->world->now_ns < limit_ns)
        sim_cluster_step(cluster);
    maps->is_cut = true;
    sim_cluster_run(cluster, cluster->timeout_ns / 4);
    read_begin(cluster, false);
    sim_route_mend(maps);
    read_end(cluster);
}

void sim_trial_stragglers(struct sim_cluster *cluster)
{
    static void (*const scenes[])(struct sim_cluster *) = {overwrite, expire, straddle, restart,
                                                           move};

    sim_course_quiet(cluster);
    for (size_t i = 0; i < GF_COUNT(scenes) && cast_draw(cluster, false); i++) {
        cast.is_void = false;
        keys_set(0);
        scenes[i](cluster);
        sim_course_await(cluster, sim_health_lack);
    }
}
