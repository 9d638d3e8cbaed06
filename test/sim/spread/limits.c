/* Nodes with copies come to the ends of their memory and their disks. See trials.h. */
#include "sim/cluster/faults.h"
#include "sim/cluster/troubles.h"
#include "sim/spread/course.h"
#include "sim/spread/trials.h"

#define VALUE_SIZE 20000
#define ROOM_SIZE (256u << 10) /* that a node has left */
#define WRITTEN_SEGMENTS 40
#define KEPT_SEGMENTS_MAX 20
#define HOUR_MS 3600000
#define WRITES_PER_TIMEOUT 25

static struct sim_member *watched;

static const struct gf_cluster_map *map_of(const struct sim_member *member)
{
    return &sim_health_worker(member, 0)->directory->map;
}

static bool has_copy(const struct sim_member *member, uint16_t partition)
{
    const struct gf_cluster_map *map = map_of(member);

    return gf_map_copies_have(&map->partitions[partition].copies, sim_health_node(map, member));
}

/* So many bytes would take long in small pieces. */
uint32_t sim_trial_shape_bulky(struct sim_cluster *cluster)
{
    cluster->world->kind.pieces = false;
    cluster->world->climate.is_wide = true;
    cluster->world->climate.piece_max = 16384;
    cluster->tail_size = 0;
    cluster->founders = cluster->copies = 3;
    cluster->partitions = 16;
    cluster->cores_max = 1;
    return 5;
}

/* `options` are further arguments of the SET, in Lua. */
static void value_write(struct sim_member *member, uint16_t partition, uint32_t number,
                        const char *options)
{
    (void)sim_course_try(member, "EVAL redis.call('set',KEYS[1],('x'):rep(%d)%s) 1 {%s}%u",
                         VALUE_SIZE, options, sim_course_key(member, "load", partition), number);
    if (sim_course.users.all[SIM_OPERATOR].client.requests_count > 0)
        sim_fail(member->node.world, "a write waits for ever");
}

/* ---- the disk -------------------------------------------------------------------------------- */

static const char *log_lack(struct sim_cluster *cluster)
{
    const struct gf_worker *worker = sim_health_worker(watched, 0);

    return worker && worker->durable.open &&
                   gf_journal_size(worker->durable.journal) <=
                       KEPT_SEGMENTS_MAX * cluster->world->kind.segment_size
               ? NULL
               : "a log keeps its old files";
}

/* One partition has no majority, while another one on its core is written again and again. The node
 * may crash meanwhile. */
void sim_trial_pin(struct sim_cluster *cluster)
{
    struct sim_world *world = cluster->world;
    uint16_t partition = (uint16_t)sim_below(world, cluster->partitions);
    uint64_t alive;

    sim_course_quiet(cluster);
    watched = sim_health_owner(cluster, partition);
    alive = sim_course_crash_majority(partition, watched);
    sim_cluster_run(cluster, (GF_SILENCE_TIMEOUTS + 2 * SIM_AFTERMATH) * cluster->timeout_ns);
    while (alive != 0 && !has_copy(watched, (uint16_t)__builtin_ctzll(alive)))
        alive &= alive - 1;
    for (uint32_t size = 0; alive != 0 && size < WRITTEN_SEGMENTS * world->kind.segment_size;
         size += VALUE_SIZE)
        value_write(watched, (uint16_t)__builtin_ctzll(alive), 0, "");
    if (sim_one_in(world, 2)) {
        sim_cluster_run(cluster, sim_below(world, 4 * cluster->timeout_ns));
        sim_cluster_say(cluster, "FAULT crash, node %u", watched->seat);
        sim_member_crash(watched, true, 0);
    }
    sim_course_await(cluster, log_lack);
    sim_course.users.are_paused = false;
}

/* ---- memory ---------------------------------------------------------------------------------- */

/* A little more than the follower's limit. */
static void overfill(struct sim_member *owner, uint16_t partition, int64_t size_max,
                     const char *options)
{
    struct sim_cluster *cluster = owner->cluster;

    for (uint32_t i = 0; i < (size_max + ROOM_SIZE) / VALUE_SIZE; i++) {
        value_write(owner, partition, i, options);
        sim_cluster_run(cluster, cluster->timeout_ns / WRITES_PER_TIMEOUT);
        if (gf_server_memory_of(&watched->node.server, GF_MEMORY_DATA) > size_max)
            sim_fail(cluster->world, "a follower is over its limit");
    }
}

/* Its leader evicts for it, but only from the partitions that it holds. Then it refuses writes,
 * because the third copy is no larger, and so the follower cannot stand aside. */
static void follower_fill(struct sim_member *owner, uint16_t partition)
{
    struct sim_cluster *cluster = owner->cluster;
    int64_t size_max = gf_server_memory(&watched->node.server) + ROOM_SIZE;

    for (uint16_t id = 0; id < (uint16_t)cluster->partitions; id++)
        (void)sim_course_ask(owner, "SET %s 1 PX %u", sim_course_key(owner, "lease", id), HOUR_MS);
    sim_faults_limit_memory(watched, (uint64_t)size_max);
    overfill(owner, partition, size_max, ",'ex',3600");
    for (uint16_t id = 0; id < (uint16_t)cluster->partitions; id++) {
        if (!has_copy(watched, id) &&
            sim_course_ask(owner, "EXISTS %s", sim_course_key(owner, "lease", id)) == 0)
            sim_fail(cluster->world, "a key is evicted for a node that has no copy of it");
    }
    for (struct sim_member *it = cluster->members; it < cluster->members + cluster->size; it++) {
        if (it != owner && it != watched && has_copy(it, partition))
            sim_faults_limit_memory(it, (uint64_t)(size_max + size_max / 10));
    }
    overfill(owner, partition, size_max, "");
}

/* The copies of a lost node are replaced, but not on the full one. */
static void repair_watch(struct sim_member *lost)
{
    struct sim_cluster *cluster = lost->cluster;
    uint16_t node = sim_health_node(map_of(watched), watched);
    uint32_t held = gf_cluster_map_held(map_of(watched), node);

    sim_faults_fill_memory(watched);
    sim_cluster_say(cluster, "FAULT crash_for_good, node %u", lost->seat);
    sim_member_crash(lost, true, SIM_LASTING_NS);
    sim_cluster_run(cluster, 2 * cluster->timeout_ns * GF_SILENCE_TIMEOUTS);
    if (gf_cluster_map_held(map_of(watched), node) > held)
        sim_fail(cluster->world, "a full node gets further copies");
}

void sim_trial_fill(struct sim_cluster *cluster)
{
    uint16_t partition = (uint16_t)sim_below(cluster->world, cluster->partitions);
    struct sim_member *owner;

    sim_course_quiet(cluster);
    owner = sim_health_owner(cluster, partition);
    do
        watched = sim_course_draw(cluster);
    while (watched == owner || !has_copy(watched, partition));
    follower_fill(owner, partition);
    repair_watch(owner);
}

/* ---- any trouble ----------------------------------------------------------------------------- */

/* After each 24 seeds, a database gains or loses a fourth node. */
uint32_t sim_trial_shape_ward(struct sim_cluster *cluster)
{
    (void)sim_trial_shape_bulky(cluster);
    cluster->partitions = 8;
    cluster->cores_max = 2;
    return 3 + (cluster->has_copies && cluster->world->seed / 24 % 2 == 1);
}

void sim_trial_troubles(struct sim_cluster *cluster)
{
    sim_course_quiet(cluster);
    sim_troubles_play(sim_health_keeper(cluster));
}
