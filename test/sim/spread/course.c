/* Waits, rests and the operator's commands. See course.h. */
#include "sim/spread/course.h"

#include <stdarg.h>
#include <stdio.h>

#include "sim/cluster/faults.h"
#include "sim/spread/copies.h"
#include "sim/spread/pushes.h"

#define LOOKS_PER_TIMEOUT 10
#define PROBES_MAX 3
#define AIM_STEPS_MAX 60 /* within the delicate state */
#define DRIFT_FACTOR 8   /* clocks then differ by up to 4.8 %, and the leases allow 6.25 % */

struct sim_course sim_course;

/* ---- waiting --------------------------------------------------------------------------------- */

static void calls_print(const struct sim_cluster *cluster)
{
    for (struct gf_link *link = gf_list_peek_front(&sim_course.users.calls); link;
         link = gf_list_next(&sim_course.users.calls, link)) {
        const struct sim_cache_call *call = gf_container(link, struct sim_cache_call, link);

        sim_cluster_say(cluster, "user %d on %u, sent %.3f, still waits: %s", call->user->client.id,
                        call->user->member->seat, (double)call->request.sent_ns / 1e6, call->text);
    }
}

/* The patience begins again with each move that ends. */
void sim_course_await(struct sim_cluster *cluster, const char *(*judge)(struct sim_cluster *))
{
    uint64_t since_ns = cluster->world->now_ns;
    uint32_t moves_max = sim_course.health.moves_count + 4 * cluster->partitions;
    const char *wrong;

    while ((wrong = judge(cluster))) {
        uint32_t moves_count = sim_course.health.moves_count;

        if (cluster->world->now_ns > since_ns + SIM_PATIENCE * cluster->timeout_ns) {
            sim_health_print(cluster);
            calls_print(cluster);
            sim_fail(cluster->world, "%s", wrong);
        }
        if (moves_count > moves_max + cluster->size * cluster->partitions / 4)
            sim_fail(cluster->world, "partitions move without end");
        sim_cluster_run(cluster, cluster->timeout_ns / LOOKS_PER_TIMEOUT);
        if (sim_course.health.moves_count != moves_count)
            since_ns = cluster->world->now_ns;
    }
}

const char *sim_course_answers_lack(struct sim_cluster *cluster)
{
    static char text[192];
    const struct gf_link *first = gf_list_peek_front(&sim_course.users.calls);
    const struct sim_cache_call *call;

    (void)cluster;
    if (!first)
        return NULL;
    sim_cache_users_feed(&sim_course.users);
    call = gf_container(first, struct sim_cache_call, link);
    snprintf(text, sizeof(text), "a request is never answered: user %d on node %u: %s",
             call->user->client.id, call->user->member->seat, call->text);
    return text;
}

static const char *pushes_lack(struct sim_cluster *cluster)
{
    (void)cluster;
    return sim_pushes_lack(&sim_course.users);
}

static void heal(struct sim_cluster *cluster)
{
    sim_faults_heal(cluster);
    sim_cache_users_hurry(&sim_course.users, 3);
    if (cluster->troubled_ns > cluster->world->now_ns)
        sim_cluster_run(cluster, cluster->troubled_ns - cluster->world->now_ns);
    sim_course_await(cluster, sim_health_lack);
    sim_course.users.are_paused = true;
    sim_cluster_run(cluster, SIM_AFTERMATH * cluster->timeout_ns);
}

/* The cluster becomes healthy, all requests end, and everything so far is checked. */
void sim_course_rest(struct sim_cluster *cluster)
{
    if (!sim_course.users.is_calm)
        heal(cluster);
    sim_course_await(cluster, sim_health_lack);
    sim_course_quiet(cluster);
    sim_course_await(cluster, sim_health_lack);
    sim_cluster_say(cluster, "REST");
    sim_client_close(&sim_course.users.all[SIM_OPERATOR].client, false);
    sim_course.users.is_calm = true;
    cluster->wipes = 0;
    sim_cache_users_audit(&sim_course.users);
    sim_course_await(cluster, sim_course_answers_lack);
    sim_cache_users_check(&sim_course.users);
    sim_course_await(cluster, pushes_lack);
    if (cluster->has_copies)
        sim_course_await(cluster, sim_copies_data_lack);
    sim_course.users.are_paused = false;
}

static const char *survivors_lack(struct sim_cluster *cluster)
{
    const struct sim_cache_user *admin = &sim_course.users.all[SIM_OPERATOR];

    (void)cluster;
    return admin->client.requests_count > 0 ? "the survivors do not answer" : NULL;
}

void sim_course_audit(struct sim_member *survivor)
{
    sim_cache_user_connect(&sim_course.users.all[SIM_OPERATOR], survivor);
    sim_cache_users_audit(&sim_course.users);
    sim_course_await(survivor->cluster, survivors_lack);
}

/* ---- acting ---------------------------------------------------------------------------------- */

void sim_course_quiet(struct sim_cluster *cluster)
{
    sim_course.users.are_paused = true;
    sim_course_await(cluster, sim_course_answers_lack);
}

static void ask_ended(struct sim_cache_call *call, const struct sim_reply *reply)
{
    (void)call;
    sim_course.answer = reply ? sim_number_of(reply) : SIM_NO_ANSWER;
}

__attribute__((format(printf, 3, 0))) static int32_t ask(struct sim_member *member, bool may_fail,
                                                         const char *format, va_list arguments)
{
    struct sim_cluster *cluster = member->cluster;
    struct sim_cache_user *admin = &sim_course.users.all[SIM_OPERATOR];
    uint64_t limit_ns = cluster->world->now_ns + SIM_PATIENCE * cluster->timeout_ns;
    struct sim_cache_call *call;
    char text[128];

    vsnprintf(text, sizeof(text), format, arguments);
    if (!admin->client.socket || admin->member != member)
        sim_cache_user_connect(admin, member);
    call = sim_cache_call_create(admin);
    call->ended = ask_ended;
    call->may_fail = may_fail;
    sim_course.answer = SIM_NO_ANSWER;
    sim_cache_call_send(call, "%s", text);
    while (admin->client.requests_count > 0 && cluster->world->now_ns < limit_ns)
        sim_cluster_step(cluster);
    return sim_course.answer;
}

int32_t sim_course_ask(struct sim_member *member, const char *format, ...)
{
    va_list arguments;
    int32_t answer;

    va_start(arguments, format);
    answer = ask(member, false, format, arguments);
    va_end(arguments);
    return answer;
}

int32_t sim_course_try(struct sim_member *member, const char *format, ...)
{
    va_list arguments;
    int32_t answer;

    va_start(arguments, format);
    answer = ask(member, true, format, arguments);
    va_end(arguments);
    return answer;
}

/* The first attempts may go to a node that is lost. */
void sim_course_probe(struct sim_member *member, uint16_t partition)
{
    for (uint32_t left = PROBES_MAX; left > 0; left--) {
        if (sim_course_ask(member, "INCR %s", sim_course_key(member, "probe", partition)) !=
            SIM_NO_ANSWER)
            return;
    }
    sim_health_print(member->cluster);
    sim_fail(member->node.world, "partition %u has a majority, and takes no write", partition);
}

const char *sim_course_key(const struct sim_member *member, const char *prefix, uint16_t partition)
{
    static char key[SIM_KEY_TEXT_MAX];
    uint32_t number = 0;

    do
        snprintf(key, sizeof(key), "%s:%u", prefix, number++);
    while (gf_router_partition(&member->node.server.router, gf_bytes_of(key)) != partition);
    return key;
}

void sim_course_get_busy(struct sim_cluster *cluster)
{
    sim_cache_users_hurry(&sim_course.users, 4);
    sim_cluster_run(cluster, sim_size(cluster->world, 40 * cluster->world->climate.delay_max_ns));
}

struct sim_member *sim_course_draw(struct sim_cluster *cluster)
{
    return &cluster->members[sim_below(cluster->world, cluster->size)];
}

void sim_course_add(struct sim_cluster *cluster)
{
    struct sim_member *member = sim_cluster_add(cluster);

    sim_cluster_say(cluster, "JOIN node %u", member->seat);
    if (cluster->world->seed % 4 == 0)
        member->node.machine.drift_ppm *= DRIFT_FACTOR;
}

void sim_course_add_spares(struct sim_cluster *cluster, uint32_t spares_count)
{
    const struct gf_cluster_map *map = &sim_health_worker(cluster->members, 0)->directory->map;
    uint32_t count = 0;

    for (uint16_t node = 0; node < map->nodes_count; node++)
        count += gf_map_node_takes(&map->nodes[node]);
    for (; count < cluster->copies + spares_count && cluster->size < SIM_MACHINES_MAX; count++)
        sim_course_add(cluster);
    sim_course_await(cluster, sim_health_lack);
}

static bool has_majority(const struct sim_cluster *cluster, const struct gf_cluster_map *map,
                         uint32_t partition)
{
    const struct gf_map_copies *copies = &map->partitions[partition].copies;
    uint32_t count = 0;

    for (const struct sim_member *it = cluster->members; it < cluster->members + cluster->size;
         it++)
        count += it->runs && gf_map_copies_have(copies, sim_health_node(map, it));
    return 2 * count > copies->count;
}

uint64_t sim_course_crash_majority(uint16_t partition, const struct sim_member *spared)
{
    struct sim_cluster *cluster = spared->cluster;
    const struct gf_cluster_map *map = &sim_health_worker(spared, 0)->directory->map;
    uint32_t voters_left = cluster->founders / 2;
    uint64_t alive = 0;

    for (uint32_t seat = cluster->size; seat-- > 0 && has_majority(cluster, map, partition);) {
        struct sim_member *member = &cluster->members[seat];

        if (member == spared || (sim_health_votes(member) && voters_left == 0) ||
            !gf_map_copies_have(&map->partitions[partition].copies, sim_health_node(map, member)))
            continue;
        voters_left -= sim_health_votes(member);
        sim_cluster_say(cluster, "FAULT crash_for_good, node %u", seat);
        sim_member_crash(member, true, SIM_LASTING_NS);
    }
    for (uint32_t id = 0; id < cluster->partitions; id++)
        alive |= (uint64_t)has_majority(cluster, map, id) << id;
    return alive;
}

void sim_course_hang_up(const struct sim_member *victim, const struct sim_member *other)
{
    struct sim_network *network = &victim->cluster->network;

    sim_cluster_say(victim->cluster, "FAULT hang_up, node %u", victim->seat);
    for (int i = 0; i < SIM_HANDLES_MAX; i++) {
        struct sim_socket *socket = other->node.machine.handles[i];

        if (socket && socket->connection && sim_peer(socket)->machine == &victim->node.machine)
            sim_break_here(socket);
    }
    network->routes[victim->seat][other->seat].is_cut = true;
    network->routes[other->seat][victim->seat].is_cut = true;
}

void sim_course_wipe(struct sim_member *member, uint64_t rest_ns)
{
    sim_cluster_say(member->cluster, "FAULT wipe, node %u", member->seat);
    sim_member_crash(member, true, rest_ns);
    sim_member_replace_disk(member, NULL);
}

void sim_course_drain(const struct sim_member *member, bool cancels)
{
    struct sim_cache_call *call = sim_cache_call_create(&sim_course.users.all[SIM_OPERATOR]);

    if (!call)
        return;
    call->may_fail = true; /* the node may be away */
    sim_cache_call_send(call, "CLUSTER DRAIN %s%s", sim_health_name(member),
                        cancels ? " CANCEL" : "");
}

struct sim_member *sim_course_aim(struct sim_cluster *cluster,
                                  bool (*state)(const struct gf_worker *worker),
                                  uint64_t patience_ns)
{
    uint64_t limit_ns = cluster->world->now_ns + patience_ns;
    struct sim_member *member = sim_course_draw(cluster);

    while (cluster->world->now_ns < limit_ns) {
        const struct gf_worker *worker;

        sim_cluster_step(cluster);
        member = sim_course_draw(cluster);
        worker = sim_health_worker(member, (uint16_t)sim_below(cluster->world, member->cores));
        if (worker && state(worker))
            break;
    }
    for (uint64_t steps = sim_size(cluster->world, AIM_STEPS_MAX); steps > 0; steps--)
        sim_cluster_step(cluster);
    return sim_one_in(cluster->world, 3) ? sim_course_draw(cluster) : member;
}
