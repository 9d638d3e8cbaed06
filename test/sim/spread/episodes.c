/* The episodes of a spread cache. Each begins and ends with a rest. See cluster/episodes.h. */
#include "sim/cluster/episodes.h"

#include <stdio.h>

#include "shards/nodes/state.h"
#include "shards/spread/state.h"
#include "sim/cluster/faults.h"
#include "sim/spread/health.h"
#include "sim/spread/losses.h"
#include "sim/spread/pushes.h"

#define EPISODES_MAX 2
#define STRIKES_MAX 5
#define NODES_MAX 12
#define LOOKS_PER_TIMEOUT 10
#define AIM_STEPS_MAX 60 /* within the delicate state */
#define DRIFT_FACTOR 8   /* clocks then differ by up to 4.8 %, and the leases allow 6.25 % */
/* In election timeouts: */
#define PATIENCE 40 /* for anything that must happen */
#define AFTERMATH 3 /* until the last dead connection has been replaced */

static struct sim_cache_users users;
static struct sim_health health;

/* ---- waiting --------------------------------------------------------------------------------- */

static void calls_print(const struct sim_cluster *cluster)
{
    for (struct gf_link *link = gf_list_peek_front(&users.calls); link;
         link = gf_list_next(&users.calls, link)) {
        const struct sim_cache_call *call = gf_container(link, struct sim_cache_call, link);

        sim_cluster_say(cluster, "user %d on %u, sent %.3f, still waits: %s", call->user->client.id,
                        call->user->member->seat, (double)call->request.sent_ns / 1e6, call->text);
    }
}

/* The patience begins again with each move that ends. */
static void await(struct sim_cluster *cluster, const char *(*judge)(struct sim_cluster *))
{
    uint64_t since_ns = cluster->world->now_ns;
    uint32_t moves_max = health.moves_count + 4 * cluster->partitions;
    const char *wrong;

    while ((wrong = judge(cluster))) {
        uint32_t moves_count = health.moves_count;

        if (cluster->world->now_ns > since_ns + PATIENCE * cluster->timeout_ns) {
            sim_health_print(cluster);
            calls_print(cluster);
            sim_fail(cluster->world, "%s", wrong);
        }
        if (moves_count > moves_max + cluster->size * cluster->partitions / 4)
            sim_fail(cluster->world, "partitions move without end");
        sim_cluster_run(cluster, cluster->timeout_ns / LOOKS_PER_TIMEOUT);
        if (health.moves_count != moves_count)
            since_ns = cluster->world->now_ns;
    }
}

static const char *answers_lack(struct sim_cluster *cluster)
{
    static char text[192];
    const struct gf_link *first = gf_list_peek_front(&users.calls);
    const struct sim_cache_call *call;

    (void)cluster;
    if (!first)
        return NULL;
    sim_cache_users_feed(&users);
    call = gf_container(first, struct sim_cache_call, link);
    snprintf(text, sizeof(text), "a request is never answered: user %d on node %u: %s",
             call->user->client.id, call->user->member->seat, call->text);
    return text;
}

static const char *pushes_lack(struct sim_cluster *cluster)
{
    (void)cluster;
    return sim_pushes_lack(&users);
}

static void heal(struct sim_cluster *cluster)
{
    sim_faults_heal(cluster);
    sim_cache_users_hurry(&users, 3);
    if (cluster->troubled_ns > cluster->world->now_ns)
        sim_cluster_run(cluster, cluster->troubled_ns - cluster->world->now_ns);
    await(cluster, sim_health_lack);
    users.are_paused = true;
    sim_cluster_run(cluster, AFTERMATH * cluster->timeout_ns);
}

/* The cluster becomes healthy, all requests end, and everything so far is checked. */
static void rest(struct sim_cluster *cluster)
{
    if (!users.is_calm)
        heal(cluster);
    await(cluster, sim_health_lack);
    users.are_paused = true;
    await(cluster, answers_lack);
    await(cluster, sim_health_lack);
    sim_cluster_say(cluster, "REST");
    sim_client_close(&users.all[SIM_OPERATOR].client, false);
    users.is_calm = true;
    cluster->wipes = 0;
    sim_cache_users_audit(&users);
    await(cluster, answers_lack);
    sim_cache_users_check(&users);
    await(cluster, pushes_lack);
    users.are_paused = false;
}

static void get_busy(struct sim_cluster *cluster)
{
    sim_cache_users_hurry(&users, 4);
    sim_cluster_run(cluster, sim_size(cluster->world, 40 * cluster->world->climate.delay_max_ns));
}

static struct sim_member *member_draw(struct sim_cluster *cluster)
{
    return &cluster->members[sim_below(cluster->world, cluster->size)];
}

/* ---- planned changes ------------------------------------------------------------------------- */

static void node_add(struct sim_cluster *cluster)
{
    struct sim_member *member = sim_cluster_add(cluster);

    sim_cluster_say(cluster, "JOIN node %u", member->seat);
    if (cluster->world->seed % 4 == 0)
        member->node.machine.drift_ppm *= DRIFT_FACTOR;
}

static void drain(const struct sim_member *member, bool cancels)
{
    struct sim_cache_call *call = sim_cache_call_create(&users.all[SIM_OPERATOR]);

    if (!call)
        return;
    call->may_fail = true; /* the node may be away */
    sim_cache_call_send(call, "CLUSTER DRAIN %s%u:%u%s",
                        member->cluster->has_names ? "node-" : "10.0.0.", member->seat,
                        SIM_CLUSTER_PORT, cancels ? " CANCEL" : "");
}

static void restart(struct sim_member *member)
{
    sim_cluster_say(member->cluster, "SIGTERM for node %u", member->seat);
    for (int id = 0; id < SIM_CACHE_USERS; id++)
        users.all[id].may_be_dropped |= users.all[id].member == member;
    sim_member_stop(member, sim_cluster_span(member->cluster, 2));
}

static bool founders_are_ready(const struct sim_cluster *cluster)
{
    for (uint32_t seat = 0; seat < cluster->founders; seat++) {
        if (!sim_health_is_ready(&cluster->members[seat]))
            return false;
    }
    return true;
}

/* `keeper` stays able to take all keys, and one founder stops at a time. */
static void change(struct sim_cluster *cluster, const struct sim_member *keeper)
{
    struct sim_member *member = member_draw(cluster);
    uint64_t kind = sim_below(cluster->world, 3);

    if (kind == 0 && cluster->size < NODES_MAX) {
        node_add(cluster);
    } else if (member == keeper || !sim_health_is_ready(member)) {
        return;
    } else if (kind == 1) {
        drain(member, false);
        get_busy(cluster);
        if (!sim_one_in(cluster->world, 3))
            drain(member, true);
    } else if (cluster->has_copies
                   ? !sim_health_lack(cluster)
                   : member->seat >= cluster->founders || founders_are_ready(cluster)) {
        restart(member);
    }
}

static const struct sim_member *keeper_find(struct sim_cluster *cluster)
{
    for (;;) {
        const struct sim_member *member = member_draw(cluster);
        const struct gf_directory *directory = sim_health_worker(member, 0)->directory;

        if (gf_map_node_takes(&directory->map.nodes[directory->self]))
            return member;
    }
}

/* Joins, drains and restarts overlap. */
static void plan(struct sim_cluster *cluster)
{
    const struct sim_member *keeper = keeper_find(cluster);

    for (uint64_t left = 1 + sim_below(cluster->world, STRIKES_MAX); left > 0; left--) {
        get_busy(cluster);
        change(cluster, keeper);
        if (sim_one_in(cluster->world, 2))
            sim_cluster_run(cluster, sim_cluster_span(cluster, 2));
    }
}

static void contend(struct sim_cluster *cluster)
{
    sim_cache_users_hurry(&users, 16);
    sim_cluster_run(cluster, cluster->timeout_ns);
}

static void plan_with_streams(struct sim_cluster *cluster)
{
    users.streams = true;
    plan(cluster);
}

static void plan_with_flushes(struct sim_cluster *cluster)
{
    users.flush_one_in = 8;
    plan(cluster);
}

static void restart_in_turn(struct sim_cluster *cluster)
{
    const struct sim_member *keeper = keeper_find(cluster);
    uint32_t seat = (uint32_t)sim_below(cluster->world, cluster->size);

    for (uint32_t left = 3; left > 0; left--, seat = (seat + 1) % cluster->size) {
        if (seat == keeper->seat)
            continue;
        get_busy(cluster);
        restart(&cluster->members[seat]);
        await(cluster, sim_health_lack);
    }
}

/* A join moves no more than the new node's share. */
static void grow(struct sim_cluster *cluster)
{
    const struct gf_cluster_map *map = &sim_health_worker(cluster->members, 0)->directory->map;
    uint32_t moves_count = health.moves_count;
    uint32_t takers_count = 1;

    for (uint32_t node = 0; node < map->nodes_count; node++)
        takers_count += gf_map_node_takes(&map->nodes[node]);
    if (cluster->size == SIM_MACHINES_MAX)
        return;
    get_busy(cluster);
    node_add(cluster);
    await(cluster, sim_health_lack);
    if (!cluster->has_copies &&
        health.moves_count - moves_count > (cluster->partitions + takers_count - 1) / takers_count)
        sim_fail(cluster->world, "a join moves too many partitions");
}

/* ---- faults ---------------------------------------------------------------------------------- */

static bool is_handing_over(const struct gf_worker *worker)
{
    const struct gf_directory *directory = worker->directory;

    return !directory->is_settled ||
           memchr(directory->states, GF_PARTITION_PAUSED, directory->map.partitions_count);
}

static bool has_participant(const struct gf_worker *worker)
{
    const struct gf_list *remotes = &worker->spread->remotes;

    for (struct gf_link *link = gf_list_peek_front(remotes); link;
         link = gf_list_next(remotes, link)) {
        if (gf_container(link, struct gf_remote, link)->participant)
            return true;
    }
    return false;
}

/* Runs until some node is in this state, and a little further. Returns that node or any. */
static struct sim_member *aim(struct sim_cluster *cluster,
                              bool (*state)(const struct gf_worker *worker), uint64_t patience_ns)
{
    uint64_t limit_ns = cluster->world->now_ns + patience_ns;
    struct sim_member *member = member_draw(cluster);

    while (cluster->world->now_ns < limit_ns) {
        const struct gf_worker *worker;

        sim_cluster_step(cluster);
        member = member_draw(cluster);
        worker = sim_health_worker(member, (uint16_t)sim_below(cluster->world, member->cores));
        if (worker && state(worker))
            break;
    }
    for (uint64_t steps = sim_size(cluster->world, AIM_STEPS_MAX); steps > 0; steps--)
        sim_cluster_step(cluster);
    return sim_one_in(cluster->world, 3) ? member_draw(cluster) : member;
}

/* In a move, or in a command over nodes. */
static struct sim_member *strike(struct sim_cluster *cluster,
                                 void (*fault)(struct sim_member *victim), bool in_move)
{
    struct sim_member *victim;

    if (in_move)
        change(cluster, NULL);
    get_busy(cluster);
    victim = in_move ? aim(cluster, is_handing_over, 2 * cluster->timeout_ns)
                     : aim(cluster, has_participant, 50 * cluster->world->climate.delay_max_ns);
    fault(victim);
    return victim;
}

/* Faults pile up. */
static void storm(struct sim_cluster *cluster)
{
    for (uint64_t left = 1 + sim_below(cluster->world, STRIKES_MAX); left > 0; left--) {
        (void)strike(cluster, sim_faults_strike_cache, sim_one_in(cluster->world, 2));
        if (sim_one_in(cluster->world, 2))
            sim_cluster_run(cluster, sim_cluster_span(cluster, 8));
        if (sim_one_in(cluster->world, 4))
            sim_faults_heal_network(cluster);
    }
    sim_cluster_run(cluster, sim_cluster_span(cluster, 20));
}

/* Connections break again and again, and all nodes stay. */
static void break_relays(struct sim_cluster *cluster)
{
    for (uint64_t left = 3 * (1 + sim_below(cluster->world, STRIKES_MAX)); left > 0; left--) {
        (void)strike(cluster, sim_faults_disturb, sim_one_in(cluster->world, 8));
        sim_cluster_run(cluster, sim_below(cluster->world, cluster->timeout_ns / 2));
    }
}

static const char *survivors_lack(struct sim_cluster *cluster)
{
    const struct sim_cache_user *admin = &users.all[SIM_OPERATOR];

    (void)cluster;
    return admin->client.requests_count > 0 ? "the survivors do not answer" : NULL;
}

static bool takes_part(const struct sim_member *member)
{
    for (uint16_t core = 0; sim_health_worker(member, core); core++) {
        if (has_participant(sim_health_worker(member, core)))
            return true;
    }
    return false;
}

/* A number that changes when a participant on this node writes, or when one commits. */
static uint64_t progress_of(const struct sim_member *member, bool commits)
{
    uint64_t sum = 0;

    for (uint16_t core = 0; sim_health_worker(member, core); core++) {
        const struct gf_worker *worker = sim_health_worker(member, core);
        const struct gf_list *remotes = &worker->spread->remotes;

        for (struct gf_link *link = gf_list_peek_front(remotes); link && commits;
             link = gf_list_next(remotes, link))
            sum += gf_container(link, struct gf_remote, link)->committed;
        sum += commits ? 0 : worker->key_counts.changes;
    }
    return sum;
}

static void progress_await(struct sim_cluster *cluster, bool commits)
{
    uint64_t limit_ns = cluster->world->now_ns + 100 * cluster->world->climate.delay_max_ns;
    uint64_t before = 0;

    for (bool is_first = true; cluster->world->now_ns < limit_ns; is_first = false) {
        uint64_t sum = 0;

        for (uint32_t seat = 0; seat < cluster->size; seat++)
            sum += progress_of(&cluster->members[seat], commits);
        if (!is_first && sum != before)
            return;
        before = sum;
        sim_cluster_step(cluster);
    }
}

/* What other nodes send to it is lost or comes late. They may hear of a loss only later. */
static void participant_harm(struct sim_member *member)
{
    struct sim_cluster *cluster = member->cluster;
    bool breaks = !sim_one_in(cluster->world, 3);
    uint64_t until_ns = cluster->world->now_ns +
                        (breaks && sim_one_in(cluster->world, 2) ? 0 : cluster->timeout_ns / 20);

    sim_cluster_say(cluster, "FAULT %s, node %u", breaks ? "break" : "delay", member->seat);
    for (int i = 0; i < SIM_HANDLES_MAX; i++) {
        struct sim_socket *socket = member->node.machine.handles[i];

        if (!socket || !socket->connection || socket->side == 0 || !sim_peer(socket)->machine ||
            (!breaks && sim_one_in(cluster->world, 3)))
            continue;
        sim_silence(breaks ? socket : sim_peer(socket), until_ns);
        if (breaks)
            sim_break_here(socket);
    }
}

/* Participants lose their coordinators around the commit. Some cannot ask the others either. */
static void cast_doubt(struct sim_cluster *cluster)
{
    struct sim_world *world = cluster->world;

    for (uint32_t left = 3 * STRIKES_MAX; left > 0; left--) {
        bool commits = sim_one_in(world, 2);
        bool isolates = commits && sim_one_in(world, 3);

        sim_cache_users_hurry(&users, 1);
        progress_await(cluster, commits);
        if (!commits)
            sim_cluster_run(cluster, sim_size(world, 4 * world->climate.delay_max_ns));
        for (uint32_t seat = 0; seat < cluster->size; seat++) {
            if (!takes_part(&cluster->members[seat]))
                continue;
            participant_harm(&cluster->members[seat]);
            for (uint32_t to = 0; to < cluster->size && isolates; to++)
                cluster->network.routes[seat][to].is_cut |= to != seat && !sim_one_in(world, 4);
        }
        sim_cluster_run(cluster, isolates ? 3 * cluster->timeout_ns : cluster->timeout_ns / 5);
        sim_faults_heal_network(cluster);
    }
}

/* A node is away until the others have taken its partitions. They serve all keys without it. If
 * it is cut off from only some, those may be given up instead. */
static void lose_node(struct sim_cluster *cluster)
{
    bool in_move = sim_one_in(cluster->world, 3);
    const struct sim_member *victim = strike(cluster, sim_faults_lose, in_move);

    sim_cluster_run(cluster, (GF_SILENCE_TIMEOUTS + 2 * AFTERMATH) * cluster->timeout_ns);
    get_busy(cluster);
    if (in_move)
        return;
    sim_cache_user_connect(&users.all[SIM_OPERATOR],
                           sim_health_is_ready(victim)
                               ? sim_losses_outlast(&users)
                               : &cluster->members[(victim->seat + 1) % cluster->size]);
    sim_cache_users_audit(&users);
    await(cluster, survivors_lack);
}

static void cut_off(struct sim_cluster *cluster)
{
    get_busy(cluster);
    sim_losses_cut_off(&users);
}

static void lose_two(struct sim_cluster *cluster)
{
    get_busy(cluster);
    sim_losses_lose_two(&users);
}

static const char *moves_lack(struct sim_cluster *cluster)
{
    for (uint32_t id = 0; id < cluster->partitions; id++) {
        if (health.partitions[id].move != 0)
            return "a move does not end";
    }
    return NULL;
}

/* A node that has just joined is lost while partitions move to it. */
static void lose_target(struct sim_cluster *cluster)
{
    uint64_t limit_ns = cluster->world->now_ns + PATIENCE / 8 * cluster->timeout_ns;

    if (cluster->size == SIM_MACHINES_MAX)
        return;
    node_add(cluster);
    while (!moves_lack(cluster) && cluster->world->now_ns < limit_ns)
        sim_cluster_step(cluster);
    get_busy(cluster);
    sim_faults_lose(&cluster->members[cluster->size - 1]);
    await(cluster, moves_lack);
}

/* The map's leader reaches no other founder, and has a change to make. */
static void cut_leader(struct sim_cluster *cluster)
{
    for (uint32_t from = 0; from < cluster->founders; from++) {
        if (!sim_health_worker(&cluster->members[from], 0)->nodes->registrar)
            continue;
        sim_cluster_say(cluster, "FAULT cut_leader, node %u", from);
        for (uint32_t to = 0; to < cluster->founders; to++)
            cluster->network.routes[from][to].is_cut = cluster->network.routes[to][from].is_cut =
                to != from;
        sim_cache_user_connect(&users.all[SIM_OPERATOR], &cluster->members[from]);
    }
    drain(member_draw(cluster), sim_one_in(cluster->world, 2));
    get_busy(cluster);
    sim_cluster_run(cluster, (2 + sim_below(cluster->world, 6)) * cluster->timeout_ns);
    get_busy(cluster);
}

/* All founders lose their disks, and found the cluster anew. */
static void lose_founders(struct sim_cluster *cluster)
{
    get_busy(cluster);
    if (cluster->has_copies)
        return;
    for (uint32_t seat = 0; seat < cluster->founders; seat++) {
        sim_member_crash(&cluster->members[seat], true, PATIENCE * cluster->timeout_ns);
        sim_member_replace_disk(&cluster->members[seat], NULL);
    }
}

/* ---- counts for planning --------------------------------------------------------------------- */

static void counts_print(struct sim_cluster *cluster)
{
    const uint64_t seconds = 15; /* a multiple of the time between two pings of a relay */
    uint64_t sends[SIM_MACHINES_MAX];
    uint64_t sends_sum = 0, sends_max = 0, sockets_sum = 0, sockets_max = 0;
    struct gf_buf map = {0};

    for (uint32_t seat = 0; seat < cluster->size; seat++)
        sends[seat] = cluster->members[seat].node.machine.sends_count;
    sim_cluster_run(cluster, seconds * SIM_S);
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        const struct sim_machine *machine = &cluster->members[seat].node.machine;
        uint64_t count = machine->sends_count - sends[seat];
        uint64_t sockets = 0;

        for (int i = 0; i < SIM_HANDLES_MAX; i++)
            sockets += machine->handles[i] && machine->handles[i]->connection;
        sends_sum += count;
        sends_max = count > sends_max ? count : sends_max;
        sockets_sum += sockets;
        sockets_max = sockets > sockets_max ? sockets : sockets_max;
    }
    gf_cluster_map_format(&sim_health_worker(cluster->members, 0)->directory->map, &map);
    printf("%2u nodes: idle messages per node and second %.0f (most %.0f), connections per node "
           "%.0f (most %.0f), map %zu bytes\n",
           cluster->size, (double)sends_sum / (double)(seconds * cluster->size),
           (double)sends_max / (double)seconds, (double)sockets_sum / cluster->size,
           (double)sockets_max, map.size);
    gf_buf_deinit(&map);
}

/* DBSIZE makes a node call all others. */
static void relays_open(struct sim_cluster *cluster)
{
    struct sim_cache_user *admin = &users.all[SIM_OPERATOR];

    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        sim_cache_user_connect(admin, &cluster->members[seat]);
        sim_cache_call_send(sim_cache_call_create(admin), "DBSIZE");
        await(cluster, answers_lack);
    }
    sim_client_close(&admin->client, false);
}

static void census(struct sim_cluster *cluster)
{
    static const uint32_t sizes[] = {3, 9, SIM_MACHINES_MAX};

    users.are_paused = true;
    for (size_t i = 0; i < GF_COUNT(sizes); i++) {
        uint32_t moves_count;

        while (cluster->size + 1 < sizes[i])
            node_add(cluster);
        await(cluster, sim_health_lack);
        moves_count = health.moves_count;
        if (cluster->size < sizes[i]) {
            node_add(cluster);
            await(cluster, sim_health_lack);
            printf("%2u nodes: the last join has moved %u of %u partitions\n", cluster->size,
                   health.moves_count - moves_count, cluster->partitions);
        }
        relays_open(cluster);
        counts_print(cluster);
    }
}

/* ---- a run ----------------------------------------------------------------------------------- */

static bool has_one_key(const struct sim_verb *verb)
{
    return verb->keys_count == 1;
}

static bool is_plain(const struct sim_verb *verb)
{
    return !strstr(verb->text, "EVAL");
}

static bool has_several_keys(const struct sim_verb *verb)
{
    return verb->keys_count > 1 && is_plain(verb);
}

static bool is_script(const struct sim_verb *verb)
{
    return strstr(verb->text, "DECRBY'");
}

static bool strays(const struct sim_verb *verb)
{
    return verb->flags & SIM_VERB_STRAYS;
}

static const struct episode {
    const char *name;
    void (*play)(struct sim_cluster *cluster);
    bool (*focus)(const struct sim_verb *verb); /* or NULL */
    uint32_t one_in; /* how often it is played when it is drawn; 0: never */
    bool is_planned;
} episodes[] = {
    {.name = "plan", .play = plan, .one_in = 1, .is_planned = true},
    {.name = "pipelines",
     .play = plan_with_streams,
     .focus = has_one_key,
     .one_in = 4,
     .is_planned = true},
    {.name = "scripts", .play = plan, .focus = is_script, .one_in = 4, .is_planned = true},
    {.name = "contention", .play = contend, .focus = is_plain, .one_in = 8, .is_planned = true},
    {.name = "strays", .play = contend, .focus = strays, .one_in = 8, .is_planned = true},
    {.name = "flushes", .play = plan_with_flushes, .one_in = 8, .is_planned = true},
    {.name = "rolling", .play = restart_in_turn, .one_in = 4, .is_planned = true},
    {.name = "grow", .play = grow, .one_in = 8, .is_planned = true},
    {.name = "storm", .play = storm, .one_in = 1},
    {.name = "relays", .play = break_relays, .one_in = 3},
    {.name = "doubt", .play = cast_doubt, .focus = has_several_keys, .one_in = 3},
    {.name = "lose-node", .play = lose_node, .one_in = 2},
    {.name = "lose-target", .play = lose_target, .one_in = 6},
    {.name = "lose-two", .play = lose_two, .one_in = 12},
    {.name = "cut-off", .play = cut_off, .one_in = 6},
    {.name = "cut-leader", .play = cut_leader, .one_in = 6},
    {.name = "lose-founders", .play = lose_founders, .one_in = 12},
    {.name = "census", .play = census, .is_planned = true},
};

static const struct episode *episode_find(const char *name)
{
    for (size_t i = 0; i < GF_COUNT(episodes); i++) {
        if (strcmp(episodes[i].name, name) == 0)
            return &episodes[i];
    }
    return NULL;
}

bool sim_episode_exists(const char *name)
{
    return episode_find(name) != NULL;
}

static const struct episode *episode_draw(struct sim_world *world)
{
    for (;;) {
        const struct episode *episode = &episodes[sim_below(world, GF_COUNT(episodes))];

        if ((episode->is_planned || world->kind.crashes) && sim_one_in(world, episode->one_in))
            return episode;
    }
}

static void stepped(struct sim_cluster *cluster)
{
    (void)cluster;
    sim_health_follow(&health);
}

/* Returns how many nodes it begins with. */
static uint32_t settings_draw(struct sim_cluster *cluster, const char *only)
{
    struct sim_world *world = cluster->world;

    world->kind.pieces = !sim_one_in(world, 4);
    cluster->stepped = stepped;
    cluster->founders = sim_one_in(world, 8) ? 5 : 3;
    cluster->size = 0;
    cluster->partitions = sim_one_in(world, 8) ? 64 : 8u << sim_below(world, 2);
    cluster->cores_max = sim_one_in(world, 3) ? 3 : 2;
    cluster->maxmemory_mb = 0;
    cluster->bad_clock = (uint32_t)sim_below(world, cluster->founders);
    if (only && episode_find(only)->play == census) {
        cluster->partitions = SIM_PARTITIONS_MAX;
        cluster->timeout_ns = 500 * SIM_MS;
        cluster->cores_max = 1;
        return cluster->founders = 3;
    }
    if (!only && world->seed % 500 == 0) {
        cluster->partitions = 64;
        cluster->cores_max = 1;
        return SIM_MACHINES_MAX;
    }
    return cluster->founders - 1 + (uint32_t)sim_size(world, NODES_MAX - 1 - cluster->founders);
}

static const char *stop_lack(struct sim_cluster *cluster)
{
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        if (cluster->members[seat].runs)
            return "a node does not stop at the end";
    }
    return NULL;
}

uint64_t sim_episodes_play(struct sim_cluster *cluster, const char *only)
{
    for (uint32_t left = settings_draw(cluster, only); left > 0; left--)
        node_add(cluster);
    sim_cluster_say(cluster, "%u founders, %u partitions, election timeout %u ms",
                    cluster->founders, cluster->partitions,
                    (unsigned)(cluster->timeout_ns / SIM_MS));
    sim_cache_users_init(&users, cluster);
    health.users = &users;
    await(cluster, sim_health_lack);
    users.is_calm = true;
    rest(cluster);
    for (uint64_t left = 1 + sim_below(cluster->world, EPISODES_MAX); left > 0; left--) {
        const struct episode *episode = only ? episode_find(only) : episode_draw(cluster->world);

        sim_cluster_say(cluster, "EPISODE %s", episode->name);
        users.is_calm = episode->is_planned;
        users.focus = episode->focus;
        users.streams = false;
        episode->play(cluster);
        rest(cluster);
        if (episode->one_in == 0)
            break;
    }
    sim_cache_users_deinit(&users);
    cluster->stepped = NULL;
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        sim_member_stop(&cluster->members[seat], 100 * cluster->timeout_ns * PATIENCE);
    await(cluster, stop_lack);
    return users.answers_count;
}
