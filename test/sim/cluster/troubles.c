/* The rows of the table, and the course that all of them take. See troubles.h. */
#include "sim/cluster/troubles.h"

#include <stdio.h>

#include "shards/base/partitions/release.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/peers/identity.h"
#include "sim/cluster/faults.h"
#include "sim/cluster/scenes/stage.h"
#include "sim/cluster/writers.h"

/* In election timeouts: */
#define NOTICE_TIMEOUTS 40  /* for a trouble to be noticed, and for a recovery */
#define RECOVERY_TIMEOUTS 4 /* from then until all writes work */
#define WATCHED_TIMEOUTS 14 /* for which they must go on working; a slow disk is held for 10 */
#define UNSEAT_TIMEOUTS 2   /* more for the recovery, if the heartbeats of a sick leader pass */
#define LONGEST_WAIT_TIMEOUTS 320 /* of a node that flaps */

#define ROOM_SIZE (1u << 20) /* that a small node has left */
#define FUTURE 200           /* a version that no real release speaks */
#define NETWORK_SEED 1000    /* every second run of so many seeds has a bad network */
#define PACKET_MAX 1400
#define LASTING_NS (3600 * SIM_S)
#define TROUBLES (GF_NODE_BAD_DISK | GF_NODE_BROKEN | GF_NODE_SLOW_DISK | GF_NODE_FULL_MEMORY)

static struct {
    struct sim_cluster *cluster;
    struct sim_member *sick;
    struct sim_member *healthy;
    struct sim_writers writers;
    struct sim_writers senders; /* some of them make the sick node send large packets */
    uint64_t limit; /* the sick node's maxmemory, if its data must stay below that; or 0 */
} ward;

/* ---- looking into nodes ---------------------------------------------------------------------- */

static const struct gf_worker *worker_of(const struct sim_member *member)
{
    const struct gf_server *server = &member->node.server;

    return member->runs && member->node.started == server->cores_count ? server->workers : NULL;
}

static bool is_cache(void)
{
    return ward.cluster->founders > 0 && !ward.cluster->has_copies;
}

static uint32_t flags_of(const struct sim_member *member)
{
    const struct gf_view *view = &worker_of(member)->view;

    return view->seats[view->self].status.flags;
}

static const char *name_of(const struct sim_member *member)
{
    static char name[GF_MAP_NAME_MAX];

    snprintf(name, sizeof(name), "%s%u:%u", ward.cluster->has_names ? "node-" : "10.0.0.",
             member->seat, SIM_CLUSTER_PORT);
    return name;
}

/* A bit for each partition that the sick node leads, as a healthy one sees it. */
static uint64_t sick_partitions(void)
{
    const struct gf_worker *worker = worker_of(ward.healthy);
    const struct gf_cluster_map *map = worker->directory ? &worker->directory->map : NULL;
    uint16_t node = map ? gf_cluster_map_find(map, name_of(ward.sick)) : GF_NO_NODE;
    uint64_t bits = 0;

    if (!map)
        return worker->view.leader == ward.sick->seat ? UINT64_MAX : 0;
    for (uint32_t id = 0; id < map->partitions_count && node != GF_NO_NODE; id++)
        bits |= (uint64_t)(map->partitions[id].owner == node) << id;
    return bits;
}

static bool is_missed(void)
{
    const struct gf_worker *worker = worker_of(ward.healthy);

    if (!worker->directory)
        return !worker->view.seats[ward.sick->seat].connected;
    return gf_cluster_map_find_life(&worker->directory->map,
                                    ward.sick->node.server.identity->life) == GF_NO_NODE;
}

static bool is_flagged(void)
{
    return (flags_of(ward.sick) & TROUBLES) != 0;
}

static bool is_refusing(void)
{
    const struct gf_server *server = &ward.sick->node.server;

    for (uint16_t core = 0; core < server->cores_count; core++) {
        if (gf_obstacle_recent(&server->workers[core]) != GF_OBSTACLE_NONE)
            return true;
    }
    return false;
}

/* ---- waiting --------------------------------------------------------------------------------- */

/* Beside the limit, there is room for what one batch brings. */
static void pass(uint64_t duration_ns)
{
    sim_cluster_run(ward.cluster, duration_ns);
    if (ward.limit != 0 &&
        gf_server_memory_of(&ward.sick->node.server, GF_MEMORY_DATA) > (int64_t)ward.limit)
        sim_cluster_fail(ward.cluster, "the sick node is over its limit");
}

static void await(bool (*holds)(void), const char *symptom)
{
    uint64_t end_ns = ward.cluster->world->now_ns + NOTICE_TIMEOUTS * ward.cluster->timeout_ns;

    while (!holds()) {
        if (ward.cluster->world->now_ns > end_ns)
            sim_cluster_fail(ward.cluster, symptom);
        pass(ward.cluster->timeout_ns / 20);
    }
}

static bool is_back(void)
{
    for (uint32_t seat = 0; seat < ward.cluster->size; seat++) {
        struct sim_member *member = &ward.cluster->members[seat];

        if (member->rest_ns != 0 || !worker_of(member) ||
            strcmp(sim_writers_ask(member, "HEALTH"), "OK") != 0)
            return false;
    }
    return true;
}

static bool all_are_well(void)
{
    return is_back() && sim_writers_ask(ward.healthy, "CLUSTER HEALTH")[0] == '\0';
}

static void restart(struct sim_member *member)
{
    sim_member_stop(member, 1);
    await(is_back, "a node does not restart");
}

/* ---- the troubles ---------------------------------------------------------------------------- */

static void kill(void)
{
    sim_member_crash(ward.sick, true, LASTING_NS);
}

static void hang(void)
{
    for (uint32_t core = 0; core < SIM_CLUSTER_CORES_MAX; core++)
        ward.sick->node.tasks[core].stalled_until_ns = ward.cluster->world->now_ns + LASTING_NS;
}

static void cut_off(void)
{
    sim_faults_isolate(ward.sick, NULL);
}

static void disk_slow_down(struct sim_member *member, uint64_t delay_ns)
{
    member->node.machine.disk.delay_min_ns = delay_ns;
    member->node.machine.disk.delay_max_ns = delay_ns / 4;
}

static void slow_disk(void)
{
    uint64_t timeout_ns = ward.cluster->timeout_ns;

    disk_slow_down(ward.sick, timeout_ns / 2 + sim_size(ward.cluster->world, 2 * timeout_ns));
}

static void hang_disk(void)
{
    disk_slow_down(ward.sick, (NOTICE_TIMEOUTS * 3 / 4) * ward.cluster->timeout_ns);
}

static void slow_all_disks(void)
{
    uint64_t timeout_ns = ward.cluster->timeout_ns;
    uint64_t delay_ns = timeout_ns / 4 + sim_size(ward.cluster->world, timeout_ns);

    for (uint32_t seat = 0; seat < ward.cluster->size; seat++)
        disk_slow_down(&ward.cluster->members[seat], delay_ns);
}

static void fill_disk(void)
{
    ward.sick->node.machine.disk.size_max = ward.sick->node.machine.disk.size;
    sim_writers_grow(&ward.writers, 2 * ward.sick->node.machine.disk.size);
}

static void fill_memory(void)
{
    ward.limit = (uint64_t)gf_server_memory(&ward.sick->node.server) + ROOM_SIZE;
    sim_faults_limit_memory(ward.sick, ward.limit);
    sim_writers_grow(&ward.writers, (is_cache() ? 6 : 2) * ward.limit);
}

/* The limits differ by less than an eighth. */
static void fill_all_memories(void)
{
    uint64_t limit = (uint64_t)gf_server_memory(&ward.sick->node.server) + ROOM_SIZE;

    for (uint32_t seat = 0; seat < ward.cluster->size; seat++) {
        struct sim_member *member = &ward.cluster->members[seat];

        sim_faults_limit_memory(member, member == ward.sick ? limit : limit + limit / 10);
    }
    sim_writers_grow(&ward.writers, UINT64_MAX);
}

/* The limit stays, and the node must find that the data fits again. */
static void data_delete(void)
{
    sim_writers_grow(&ward.writers, 0);
    SIM_CHECK(ward.cluster->world,
              strcmp(sim_writers_ask(ward.healthy, "SELECT 2;FLUSHDB"), "OK") == 0);
    await(all_are_well, "the sick node does not catch up with less data");
}

extern const struct gf_module gf_module; /* module/tally.c */

static const struct gf_novelty novelties[] = {{0}};
static const struct gf_release future = {
    .oldest = GF_RELEASE_OLDEST, .newest = FUTURE, .novelties = novelties};

static void module_give(struct sim_member *member)
{
    member->module = &gf_module;
    restart(member);
}

static void release_give(struct sim_member *member)
{
    member->release = &future;
    restart(member);
}

/* Which of these run depends on who leads their keys. */
static void break_copy(void)
{
    ward.cluster->may_fail_entries = true;
    for (uint32_t i = 0; i < ward.writers.count; i++) {
        char request[64];

        snprintf(request, sizeof(request), "SELECT 2;TALLY.ADD {%s}tally a 1",
                 ward.writers.all[i].tag);
        (void)sim_writers_ask(ward.healthy, request);
    }
}

static const struct row {
    const char *name;
    /* Any of these may be NULL. `equip` comes to the other nodes first, and cures the sick one. */
    void (*equip)(struct sim_member *member);
    void (*strike)(void);
    bool (*is_noticed)(void); /* NULL: at once */
    void (*cure)(void);       /* before all faults are healed */
    const char *word;         /* of CLUSTER HEALTH; NULL: no node may stand aside */
    /* If they differ in a cache. Without a log, disks and modules do not trouble it: "". */
    const char *cache_word;
    bool (*cache_notices)(void);
    bool needs_room; /* a spare node would take its copies, and so cure it */
} rows[] = {
    /* The search for a planted fault begins at seed 1. */
    {"dead", .strike = kill, .is_noticed = is_missed, .word = "down"},
    {"full memory", .strike = fill_memory, .is_noticed = is_flagged, .word = "full-memory",
     .cache_word = "refuses-writes", .cache_notices = is_refusing, .needs_room = true},
    {"all memories full", .strike = fill_all_memories},
    {"slow disk", .strike = slow_disk, .is_noticed = is_flagged, .word = "slow-disk",
     .cache_word = ""},
    {"all disks slow", .strike = slow_all_disks},
    {"hung", .strike = hang, .is_noticed = is_missed, .word = "down"},
    {"cut off", .strike = cut_off, .is_noticed = is_missed, .word = "down"},
    {"broken", .equip = module_give, .strike = break_copy, .is_noticed = is_flagged,
     .word = "broken", .cache_word = ""},
    {"hung disk", .strike = hang_disk, .is_noticed = is_flagged, .word = "bad-disk",
     .cache_word = ""},
    {"full disk", .strike = fill_disk, .is_noticed = is_flagged, .word = "bad-disk",
     .cache_word = "", .needs_room = true},
    {"full memory, then less data", .strike = fill_memory, .is_noticed = is_flagged,
     .cure = data_delete, .word = "full-memory", .cache_word = "refuses-writes",
     .cache_notices = is_refusing, .needs_room = true},
    {"old release", .equip = release_give, .word = "old-release"},
};

/* ---- one cell -------------------------------------------------------------------------------- */

/* After `cluster-replace-after`, others may have its copies and its vote. */
static bool is_replaced(const char *name)
{
    const struct gf_directory *directory = worker_of(ward.healthy)->directory;

    return directory && gf_cluster_map_find(&directory->map, name) == GF_NO_NODE &&
           directory->map.voters.since != 0 && !gf_map_voters_have(&directory->map.voters, name);
}

static void naming_check(const char *word)
{
    const char *text = sim_writers_ask(ward.healthy, "CLUSTER HEALTH");
    const char *name = name_of(ward.sick);
    const char *end = strchr(text, '\n');

    if (word[0] == '\0' && (text[0] == '\0' || strstr(text, "other-modules")))
        return;
    if (text[0] == '\0' && is_replaced(name))
        return;
    if (strncmp(text, name, strlen(name)) != 0 || !strstr(text, word) || !end || end[1] != '\0')
        sim_fail(ward.cluster->world, "CLUSTER HEALTH does not name %s alone as %s: %s", name, word,
                 text);
}

static void promptness_check(uint64_t partitions, uint64_t since_ns, const char *symptom)
{
    uint64_t troubled_ns = sim_writers_troubled_ns(&ward.writers, partitions);

    if (troubled_ns > since_ns)
        sim_fail(ward.cluster->world, "%s, until %.0f ms after that", symptom,
                 (double)(troubled_ns - since_ns) / SIM_MS);
}

static void one_watch(const struct row *row, uint64_t others, uint64_t struck_ns)
{
    struct sim_cluster *cluster = ward.cluster;
    bool differs = is_cache() && row->cache_word;
    bool (*is_noticed)(void) = differs ? row->cache_notices : row->is_noticed;
    bool stands_aside = is_noticed == is_flagged;
    uint64_t noticed_ns, troubled_ns;

    if (is_noticed)
        await(is_noticed, "the trouble is not noticed");
    noticed_ns = cluster->world->now_ns;
    sim_cluster_say(cluster, "NOTICED");
    if (is_cache() && row->strike == fill_memory) /* it may have got one while it had room */
        others &= ~sick_partitions();
    for (int i = 0; i < 10 * (RECOVERY_TIMEOUTS + WATCHED_TIMEOUTS); i++) {
        pass(cluster->timeout_ns / 10);
        if (stands_aside && i >= 10 * RECOVERY_TIMEOUTS && sick_partitions() != 0)
            sim_cluster_fail(cluster, "the sick node leads");
    }
    troubled_ns = sim_writers_troubled_ns(&ward.writers, is_cache() ? others : UINT64_MAX);
    sim_cluster_say(cluster, "RESULT %s: noticed after %.0f ms, writes prompt %.0f ms later",
                    row->name, (double)(noticed_ns - struck_ns) / SIM_MS,
                    troubled_ns > noticed_ns ? (double)(troubled_ns - noticed_ns) / SIM_MS : 0);
    if (is_cache())
        promptness_check(others, struck_ns, "a node falls ill, and the others' keys wait");
    else
        promptness_check(UINT64_MAX, noticed_ns + RECOVERY_TIMEOUTS * cluster->timeout_ns,
                         "writes should work again, and do not");
    naming_check(differs ? row->cache_word : row->word);
}

static bool has_grown(void)
{
    return ward.writers.growth_size < SIM_WRITERS_VALUE_SIZE;
}

static bool is_flagged_or_has_grown(void)
{
    return is_flagged() || has_grown();
}

/* Its copies stay if any other place would be in a worse zone: it still stores their logs. */
static bool is_needed_for_zones(void)
{
    const struct sim_cluster *cluster = ward.cluster;
    uint32_t zones = 0;

    for (uint32_t seat = 0; seat < cluster->size; seat++)
        zones |= seat != ward.sick->seat ? 1u << cluster->members[seat].zone : 0;
    return !(zones >> ward.sick->zone & 1) && (uint32_t)__builtin_popcount(zones) < cluster->copies;
}

/* The node may shed partitions before it is full, and may lead again afterwards. */
static void shedding_watch(const struct row *row)
{
    struct sim_cluster *cluster = ward.cluster;
    uint64_t noticed_ns;

    await(is_flagged_or_has_grown, "the data does not grow");
    noticed_ns = cluster->world->now_ns;
    pass((RECOVERY_TIMEOUTS + WATCHED_TIMEOUTS) * cluster->timeout_ns);
    promptness_check(UINT64_MAX, noticed_ns + RECOVERY_TIMEOUTS * cluster->timeout_ns,
                     "writes should work again, and do not");
    if (row->strike == fill_memory && !is_needed_for_zones())
        await(all_are_well, "the sick node does not catch up with fewer copies");
}

static void all_watch(const struct row *row)
{
    struct sim_cluster *cluster = ward.cluster;

    for (int i = 0; i < 10 * 2 * WATCHED_TIMEOUTS; i++) {
        pass(cluster->timeout_ns / 10);
        for (uint32_t seat = 0; seat < cluster->size; seat++) {
            if (flags_of(&cluster->members[seat]) & (GF_NODE_SLOW_DISK | GF_NODE_FULL_MEMORY))
                sim_cluster_fail(cluster, "a node stands aside, though the others are no better");
        }
    }
    if (row->strike == fill_all_memories && ward.writers.refusals_count == 0)
        sim_cluster_fail(cluster, "all nodes are full, and no write is refused");
}

static void recover(const struct row *row)
{
    struct sim_cluster *cluster = ward.cluster;

    if (row->cure)
        row->cure();
    ward.limit = 0;
    sim_writers_grow(&ward.writers, 0);
    sim_faults_heal(cluster);
    sim_cluster_run(cluster, cluster->troubled_ns > cluster->world->now_ns
                                 ? cluster->troubled_ns - cluster->world->now_ns
                                 : 0);
    if (row->equip)
        row->equip(ward.sick);
    await(all_are_well, "the sick node does not recover");
    sim_writers_stop(&ward.writers);
    (void)sim_writers_ask(ward.healthy, "SELECT 2;FLUSHDB");
}

/* ---- a bad network --------------------------------------------------------------------------- */

static const struct path {
    const char *name;
    size_t in_max, out_max; /* bytes of a packet to and from the sick node; 0: any */
    uint32_t loss_percent;
    bool is_slow;
    uint32_t relapses_count;
} paths[] = {
    {"large packets lost on the way in", .in_max = PACKET_MAX},
    {"large packets lost on the way out", .out_max = PACKET_MAX},
    {"large packets lost", .in_max = PACKET_MAX, .out_max = PACKET_MAX},
    {"30 % of packets lost", .loss_percent = 30},
    {"slow link", .is_slow = true},
    {"flapping", .in_max = PACKET_MAX, .relapses_count = 3},
};

/* With the default timeout, a packet is sent again after Linux's 200 ms. */
static void route_set(struct sim_route *route, const struct path *path, size_t packet_max)
{
    sim_route_mend(route);
    route->packet_max = packet_max;
    route->loss_percent = path->loss_percent;
    route->resend_ns = ward.cluster->timeout_ns * 2 / 5;
    route->delay_max_ns = path->is_slow ? ward.cluster->timeout_ns / 8 : 0;
}

static void path_set(const struct path *path)
{
    struct sim_network *network = &ward.cluster->network;

    sim_cluster_say(ward.cluster, "TROUBLE %s, node %u", path->name, ward.sick->seat);
    for (uint32_t seat = 0; seat < ward.cluster->size; seat++) {
        route_set(&network->routes[seat][ward.sick->seat], path, path->in_max);
        route_set(&network->routes[ward.sick->seat][seat], path, path->out_max);
    }
}

static bool is_put_aside(void)
{
    return is_missed() || (flags_of(ward.sick) & GF_NODE_UNCALLABLE);
}

static bool is_taken_back(void)
{
    return !is_put_aside();
}

/* Under random loss the node returns a few times, until its wait outlasts its luck. */
static void aside_watch(const struct path *path)
{
    struct sim_cluster *cluster = ward.cluster;
    uint64_t struck_ns = cluster->world->now_ns, noticed_ns;

    await(is_put_aside, "a connection without progress is not noticed");
    sim_cluster_say(cluster, "RESULT %s: noticed after %.1f timeouts", path->name,
                    (double)(cluster->world->now_ns - struck_ns) / (double)cluster->timeout_ns);
    if (path->loss_percent > 0)
        pass(NOTICE_TIMEOUTS * cluster->timeout_ns);
    noticed_ns = cluster->world->now_ns + UNSEAT_TIMEOUTS * cluster->timeout_ns;
    pass((RECOVERY_TIMEOUTS + WATCHED_TIMEOUTS) * cluster->timeout_ns);
    promptness_check(UINT64_MAX, noticed_ns + RECOVERY_TIMEOUTS * cluster->timeout_ns,
                     "writes should work again, and do not");
    if (path->loss_percent > 0) {
        await(is_put_aside, "a lossy node is taken for well");
        naming_check(" "); /* it is `down` at times */
    } else {
        naming_check(cluster->founders > 0 ? "cut-off" : "uncallable");
    }
}

static void relapses_watch(const struct path *path)
{
    struct sim_cluster *cluster = ward.cluster;

    for (uint32_t count = 0; count <= path->relapses_count; count++) {
        uint64_t least_ns = count > 0 ? 5 * cluster->timeout_ns << (count - 1) : 0, mended_ns;

        path_set(path);
        await(is_put_aside, "a connection without progress is not noticed");
        path_set(&(struct path){.name = "none"});
        mended_ns = cluster->world->now_ns;
        await(is_taken_back, "the sick node does not recover");
        if (cluster->world->now_ns + cluster->timeout_ns < mended_ns + least_ns)
            sim_cluster_fail(cluster, "a node that flaps returns too soon");
        pass(WATCHED_TIMEOUTS * cluster->timeout_ns);
    }
}

/* After one more relapse the node would wait for 40 timeouts, but then another one dies. Or that
 * one gets SIGTERM, and waits until the majority can spare it. */
static void need_watch(const struct path *path)
{
    struct sim_cluster *cluster = ward.cluster;
    struct sim_member *other = &cluster->members[(ward.healthy->seat + 1) % cluster->founders];
    bool dies = cluster->world->seed / (2 * GF_COUNT(paths)) % 2 == 1;

    path_set(path);
    await(is_put_aside, "a connection without progress is not noticed");
    path_set(&(struct path){.name = "none"});
    if (dies)
        sim_member_crash(other, true, LASTING_NS);
    else
        atomic_store(&other->node.server.is_leaving, true);
    SIM_RUN_UNTIL(cluster, NOTICE_TIMEOUTS / 2, is_taken_back());
    if (is_put_aside())
        sim_cluster_fail(cluster, "a node that flaps waits, though it is needed");
    if (!dies)
        sim_member_stop(other, 1);
}

static void path_play(const struct path *path)
{
    struct sim_cluster *cluster = ward.cluster;

    sim_cluster_run(cluster, 6 * cluster->timeout_ns);
    sim_writers_start(&ward.writers, cluster, ward.sick);
    sim_cluster_run(cluster, cluster->timeout_ns);
    if (path->out_max > path->in_max)
        sim_writers_start(&ward.senders, cluster,
                          &cluster->members[(ward.sick->seat + cluster->size - 1) % cluster->size]);
    path_set(path);
    if (path->relapses_count > 0)
        relapses_watch(path);
    else if (!path->is_slow)
        aside_watch(path);
    if (path->relapses_count > 0 && cluster->has_copies)
        need_watch(path);
    for (int i = 0; i < NOTICE_TIMEOUTS && path->is_slow; i++) {
        pass(cluster->timeout_ns);
        if (is_put_aside())
            sim_cluster_fail(cluster, "a slow link is taken for a cut");
    }
    path_set(&(struct path){.name = "none"});
    SIM_RUN_UNTIL(cluster, LONGEST_WAIT_TIMEOUTS, is_taken_back());
    await(is_taken_back, "the sick node does not recover"); /* before the healing forgives it */
    sim_writers_stop(&ward.senders);
    recover(&(struct row){0});
}

void sim_troubles_play(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    struct sim_world *world = cluster->world;
    const struct row *row = &rows[world->seed % GF_COUNT(rows)];
    uint32_t voters = cluster->founders > 0 ? cluster->founders : cluster->size;
    bool is_network = world->seed / NETWORK_SEED % 2 == 1;
    uint32_t distance = world->seed / (is_network ? GF_COUNT(paths) : GF_COUNT(rows)) % 2;
    uint64_t others;

    ward.cluster = cluster;
    ward.sick = &cluster->members[(leader->seat + distance) % voters];
    ward.healthy = &cluster->members[(ward.sick->seat + 1) % voters];
    GF_ASSERT(world->climate.is_wide);
    cluster->tail_size = 0;
    cluster->may_refuse_writes = true;
    if (is_network) {
        path_play(&paths[world->seed % GF_COUNT(paths)]);
        return;
    }
    for (uint32_t seat = 0; seat < cluster->size && row->equip; seat++) {
        if (seat != ward.sick->seat)
            row->equip(&cluster->members[seat]);
    }
    if (row->strike == break_copy && cluster->founders == 0 && sick_partitions() != 0)
        restart(ward.sick);                            /* a leader refuses what it does not know */
    sim_cluster_run(cluster, 6 * cluster->timeout_ns); /* partitions return, the version rises */
    sim_writers_start(&ward.writers, cluster, ward.sick);
    sim_cluster_run(cluster, cluster->timeout_ns);
    others = ~sick_partitions();
    sim_cluster_say(cluster, "TROUBLE %s, node %u", row->name, ward.sick->seat);
    if (row->strike)
        row->strike();
    if (row->needs_room && cluster->founders > 0 && cluster->size > cluster->founders)
        shedding_watch(row);
    else if (row->word)
        one_watch(row, others, ward.writers.started_ns + cluster->timeout_ns);
    else
        all_watch(row);
    recover(row);
}
