/* Writes over three partitions meet a fault in all their stages. See trials.h.
 *
 * Each *deal* writes three new keys, so no later write hides half of one, and no search is needed.
 */
#include <stdio.h>

#include "shards/storage/log/joint_commit.h"
#include "shards/storage/log/replay_joint.h"
#include "sim/cluster/faults.h"
#include "sim/spread/course.h"
#include "sim/spread/trials.h"

#define DEALS_MAX 256
#define PARTS 3
#define INQUIRY_TIMEOUTS 6 /* after which a leader serves beside an undecided part */
#define BIGS 3             /* users that also append to a big value */
#define BIG_SIZE 70000     /* such a value gets no undo record */
/* Its text is new. The first run keeps to its key, so the node trusts the second. That one changes
 * the big value both before and after it has left its node. */
#define STRAY                                                                                      \
    "EVAL return{%u,redis.call('APPEND',KEYS[1],1),#ARGV>(0)and{redis.call(unpack(ARGV)),"         \
    "redis.call('APPEND',KEYS[1],2)}} 1 {%s}big%d"

static struct deals {
    struct sim_member *coordinator;
    struct sim_member *victim;              /* owns the partition of the first key */
    struct sim_member *other;               /* ... of the second */
    char tags[PARTS + 1][SIM_KEY_TEXT_MAX]; /* the last is of a key that is only read */
    uint16_t partitions[PARTS + 1];
    bool has_big;
    bool go_on;
    uint32_t count;
    bool is_seen[DEALS_MAX];   /* it was acknowledged, or a key of it was found */
    bool is_missed[DEALS_MAX]; /* a key of it was not found, long after it had ended */
} deals;

static void deal_send(struct sim_cache_user *user);

static void deal_ended(struct sim_cache_call *call, const struct sim_reply *reply)
{
    deals.is_seen[call->number] = reply != NULL;
    deals.is_missed[call->number] = false;
    if (reply && deals.go_on && deals.count < DEALS_MAX)
        deal_send(call->user);
}

static void deal_send(struct sim_cache_user *user)
{
    struct sim_cache_call *call = sim_cache_call_create(user);
    uint32_t number = deals.count++;
    char write[192];

    call->number = number;
    call->ended = deal_ended;
    snprintf(write, sizeof(write), "MSET {%s}a%u 1 {%s}b%u 1 {%s}c%u 1", deals.tags[0], number,
             deals.tags[1], number, deals.tags[2], number);
    if (deals.has_big && user->client.id == SIM_FIRST_WORKER)
        sim_cache_call_send(call, STRAY ";" STRAY " %s", number, deals.tags[1], user->client.id,
                            number, deals.tags[1], user->client.id, write);
    else if (user->client.id == SIM_FIRST_WORKER + BIGS) /* the victim is its coordinator */
        sim_cache_call_send(call, STRAY ";" STRAY " %s", number, deals.tags[0], user->client.id,
                            number, deals.tags[0], user->client.id, write);
    else if (deals.has_big && user->client.id < SIM_FIRST_WORKER + BIGS)
        sim_cache_call_send(call, "MULTI;APPEND {%s}big%d 1;%s;EXEC", deals.tags[1],
                            user->client.id, write);
    else if (number % 2 == 0)
        sim_cache_call_send(call, "MULTI;GET {%s}r%u;%s;EXEC", deals.tags[PARTS], number, write);
    else
        sim_cache_call_send(call, "%s", write);
}

static bool is_apart(const struct sim_member *owner, uint16_t id)
{
    const struct gf_directory *directory = sim_health_worker(deals.coordinator, 0)->directory;

    (void)owner;
    return !gf_map_copies_have(&directory->map.partitions[id].copies, directory->self);
}

static bool is_at_home(const struct sim_member *owner, uint16_t id)
{
    (void)id;
    return owner == deals.coordinator;
}

/* Of a partition that `avoided` does not own. One that is preferred comes first, if there is one.
 * Returns its owner. */
static struct sim_member *tag_draw(uint32_t part, const struct sim_member *avoided,
                                   bool (*prefers)(const struct sim_member *owner, uint16_t id))
{
    struct sim_cluster *cluster = deals.coordinator->cluster;
    uint64_t first = sim_below(cluster->world, cluster->partitions);

    for (uint32_t i = 0;; i++) {
        uint16_t id = (uint16_t)((first + i) % cluster->partitions);
        struct sim_member *owner = sim_health_owner(cluster, id);

        if (owner != avoided && (!prefers || prefers(owner, id) || i >= cluster->partitions)) {
            snprintf(deals.tags[part], SIM_KEY_TEXT_MAX, "%s", sim_course_key(owner, "deal", id));
            deals.partitions[part] = id;
            return owner;
        }
    }
}

/* is_close: the coordinator keeps the map, and has the second key, but no copy of the first. */
static void deals_begin(struct sim_cluster *cluster, bool is_close)
{
    struct sim_world *world = cluster->world;

    sim_course_quiet(cluster);
    deals.coordinator = is_close ? sim_health_keeper(cluster) : sim_course_draw(cluster);
    deals.victim = tag_draw(0, deals.coordinator, is_close ? is_apart : NULL);
    deals.other = tag_draw(1, deals.victim, is_close ? is_at_home : NULL);
    (void)tag_draw(2, deals.victim, NULL);
    (void)tag_draw(PARTS, deals.victim, NULL);
    deals.has_big = sim_one_in(world, 3);
    for (int id = SIM_FIRST_WORKER; id < SIM_FIRST_WORKER + BIGS && deals.has_big; id++)
        (void)sim_course_ask(deals.other, "SETRANGE {%s}big%d %d 1", deals.tags[1], id, BIG_SIZE);
    for (int id = SIM_FIRST_WORKER; id < SIM_CACHE_USERS; id++)
        sim_cache_user_connect(&sim_course.users.all[id], deals.coordinator);
}

/* Afterwards many deals are under way. */
static void deals_stream(struct sim_cluster *cluster)
{
    struct sim_world *world = cluster->world;

    deals.go_on = true;
    for (int id = SIM_FIRST_WORKER; id < SIM_CACHE_USERS; id++) {
        deal_send(&sim_course.users.all[id]);
        sim_cluster_run(cluster, sim_below(world, 4 * world->climate.delay_max_ns));
    }
    sim_cluster_run(cluster, sim_below(world, 8 * world->climate.delay_max_ns));
    deals.go_on = false;
}

/* Afterwards one deal counts, and the second key's partition has just heard so. */
static void deal_decide(struct sim_cluster *cluster)
{
    struct sim_cache_user *user = &sim_course.users.all[SIM_CACHE_USERS - 1];
    struct gf_server *server = &deals.other->node.server;
    struct gf_replay *replay = &server->workers[server->router.owners[deals.partitions[1]]].replay;
    uint32_t count = gf_replay_outcomes(replay, deals.partitions[1])->count;

    deal_send(user);
    while (user->client.requests_count > 0 &&
           gf_replay_outcomes(replay, deals.partitions[1])->count <= count)
        sim_cluster_step(cluster);
}

static void deals_check(struct sim_cluster *cluster)
{
    sim_faults_heal(cluster);
    sim_course_await(cluster, sim_health_lack);
    sim_course_quiet(cluster);
    for (uint32_t i = 0; i < deals.count; i++) {
        int32_t count = sim_course_ask(deals.other, "DEL {%s}a%u {%s}b%u {%s}c%u", deals.tags[0], i,
                                       deals.tags[1], i, deals.tags[2], i);

        if (count == SIM_NO_ANSWER) /* a dead connection has yet to be replaced */
            continue;
        if (count == 0 ? deals.is_seen[i] : count != PARTS || deals.is_missed[i])
            sim_fail(cluster->world, "deal %u is %s", i, count == 0 ? "lost" : "torn");
    }
    deals.count = 0;
}

/* Calls `harm` for each end on `from` of a connection to `to`. */
static void sockets_visit(const struct sim_member *from, const struct sim_member *to,
                          void (*harm)(struct sim_socket *socket))
{
    for (int i = 0; i < SIM_HANDLES_MAX; i++) {
        struct sim_socket *socket = from->node.machine.handles[i];

        if (socket && socket->connection && sim_peer(socket)->machine == &to->node.machine)
            harm(socket);
    }
}

static void socket_delay(struct sim_socket *socket)
{
    sim_silence(socket, socket->world->now_ns + deals.victim->cluster->timeout_ns / 2);
}

/* ---- the episodes ---------------------------------------------------------------------------- */

/* A leader is lost with undecided parts. The others may rewrite their logs, and restart, before its
 * successor asks them. */
void sim_trial_inherit(struct sim_cluster *cluster)
{
    bool rewrites = sim_one_in(cluster->world, 2);

    deals_begin(cluster, false);
    if (rewrites) /* a rewrite would wait for the keys of further deals */
        deal_decide(cluster);
    else
        deals_stream(cluster);
    if (rewrites || sim_one_in(cluster->world, 2))
        sim_faults_isolate(deals.victim, NULL);
    else
        sim_faults_depose(deals.victim);
    sim_cluster_run(cluster, cluster->timeout_ns / 10);
    for (uint32_t seat = 0; seat < cluster->size && rewrites; seat++)
        sim_faults_rewrite(&cluster->members[seat]);
    sim_cluster_run(cluster, cluster->timeout_ns);
    for (uint32_t seat = 0; seat < cluster->size && rewrites; seat++)
        sim_member_crash(&cluster->members[seat], true, 0);
    sim_cluster_run(cluster, SIM_AFTERMATH * cluster->timeout_ns);
    deals_check(cluster);
}

/* A leader reaches only the coordinator, so its parts are not committed. Either it is deposed while
 * the coordinator waits, or the coordinator gives up and it is asked. */
void sim_trial_maroon(struct sim_cluster *cluster)
{
    bool is_asked = sim_one_in(cluster->world, 2);

    deals_begin(cluster, true);
    deals_stream(cluster);
    sim_faults_isolate(deals.victim, deals.coordinator);
    sim_cluster_run(cluster, cluster->timeout_ns / 10);
    if (is_asked) {
        sockets_visit(deals.coordinator, deals.victim, sim_break);
        sim_cluster_run(cluster, cluster->timeout_ns);
        sim_member_crash(deals.victim, true, SIM_PATIENCE * cluster->timeout_ns);
    }
    sim_cluster_run(cluster, (SIM_AFTERMATH + 1) * cluster->timeout_ns);
    deals_check(cluster);
}

static bool has_inherited(const struct gf_worker *worker)
{
    return worker && worker->durable.open && gf_serving_is_applied(worker, deals.partitions[1]) &&
           gf_replay_first_aside(&worker->replay, deals.partitions[1]);
}

/* The owner of the second key is drained just as it begins to serve with the locks of undecided
 * parts. It may hand the partition over, or keep it, but must not close it. */
static void drain_at_inheritance(struct sim_cluster *cluster)
{
    uint64_t end_ns = cluster->world->now_ns + GF_SILENCE_TIMEOUTS * cluster->timeout_ns;
    struct sim_member *owner = NULL;

    while (!owner || !has_inherited(sim_health_worker_of(owner, deals.partitions[1]))) {
        if (cluster->world->now_ns > end_ns)
            return;
        sim_cluster_step(cluster);
        owner = sim_health_owner(cluster, deals.partitions[1]);
    }
    sim_cluster_run(cluster, INQUIRY_TIMEOUTS * cluster->timeout_ns +
                                 sim_below(cluster->world, cluster->timeout_ns / 50));
    sim_course_drain(owner, false);
    sim_cluster_run(cluster, cluster->timeout_ns);
    sim_course_drain(owner, true);
}

/* The first key's partition loses its majority, and the owner of the second restarts. That one must
 * serve again. It may refuse the keys of undecided parts, but must not guess. */
void sim_trial_suspend(struct sim_cluster *cluster)
{
    uint64_t alive;

    sim_course_add_spares(cluster, 2);
    deals_begin(cluster, false);
    deals_stream(cluster);
    alive = sim_course_crash_majority(deals.partitions[0], deals.other);
    sim_member_crash(deals.other, true, 0);
    sim_cluster_run(cluster, cluster->timeout_ns);
    if (deals.coordinator->runs) /* it could begin a deal again, until its time is up */
        sim_member_crash(deals.coordinator, true, 0);
    drain_at_inheritance(cluster);
    sim_cluster_run(cluster, (GF_SILENCE_TIMEOUTS + SIM_AFTERMATH) * cluster->timeout_ns);
    if (alive >> deals.partitions[1] & 1)
        sim_course_probe(deals.other, deals.partitions[1]);
    for (uint32_t i = 0; i < deals.count && (alive >> deals.partitions[1] & 1); i++) {
        int32_t count = sim_course_ask(deals.other, "EXISTS {%s}b%u", deals.tags[1], i);

        deals.is_seen[i] |= count == 1;
        deals.is_missed[i] = count == 0;
    }
    /* This key's node has not restarted, so a participant may still hold it, and must refuse. */
    for (uint32_t i = 0; i < deals.count && (alive >> deals.partitions[2] & 1); i++) {
        (void)sim_course_ask(deals.other, "EXISTS {%s}c%u", deals.tags[2], i);
        if (sim_course.users.all[SIM_OPERATOR].client.requests_count > 0)
            sim_fail(cluster->world, "a request hangs at the key of deal %u", i);
    }
    deals_check(cluster);
}

/* The coordinator's steps reach one node late. Another loses the coordinator, and asks. */
static void overtake(struct sim_cluster *cluster)
{
    deals_stream(cluster);
    sim_cluster_say(cluster, "FAULT delay to node %u, break to node %u", deals.victim->seat,
                    deals.other->seat);
    sockets_visit(deals.coordinator, deals.victim, socket_delay);
    sim_cluster_run(cluster, sim_size(cluster->world, cluster->timeout_ns / 10));
    sockets_visit(deals.coordinator, deals.other, sim_break);
}

/* One node misses the verdict, and its first questions fail. */
static void miss(struct sim_cluster *cluster)
{
    deal_decide(cluster);
    sim_cluster_say(cluster, "FAULT break, node %u", deals.victim->seat);
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        sockets_visit(deals.victim, &cluster->members[seat], sim_break_here);
}

void sim_trial_overtake(struct sim_cluster *cluster)
{
    for (uint32_t left = 3; left > 0; left--) {
        deals_begin(cluster, false);
        if (left == 2)
            miss(cluster);
        else
            overtake(cluster);
        sim_cluster_run(cluster, cluster->timeout_ns);
        deals_check(cluster);
    }
}
