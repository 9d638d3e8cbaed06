/* The table of faults, and the moments at which they hurt most. See faults.h. */
#include "sim/cluster/faults.h"

#include "raft/replicas.h"
#include "shards/admin/commands/config_log.h"
#include "shards/cluster/one_leader/office.h"
#include "shards/cluster/ownership/registrar_state.h"
#include "shards/cluster/ownership/state.h"

#define LONG_TIMEOUTS 6 /* a fault that ends by itself lasts at most so long */
#define LASTING_NS (3600 * SIM_S)
#define TINY_MEMORY_SIZE (256u << 10)
#define LOOK_STEPS 16     /* between two looks for a delicate state */
#define AIM_STEPS_MAX 200 /* within the delicate state */
#define ADDRESSES 30      /* of one seat */

static uint64_t span(const struct sim_member *victim)
{
    return sim_cluster_span(victim->cluster, LONG_TIMEOUTS);
}

/* Returns when it ends. */
static uint64_t trouble_for(struct sim_cluster *cluster, uint64_t duration_ns)
{
    uint64_t until_ns = cluster->world->now_ns + duration_ns;

    if (cluster->troubled_ns < until_ns)
        cluster->troubled_ns = until_ns;
    return until_ns;
}

/* ---- the network ----------------------------------------------------------------------------- */

static uint64_t bit_of(const struct sim_member *member)
{
    return UINT64_C(1) << member->seat;
}

static uint64_t seats_draw(const struct sim_cluster *cluster)
{
    return sim_below(cluster->world, UINT64_C(1) << cluster->size);
}

static void routes_cut(struct sim_cluster *cluster, uint64_t senders, uint64_t receivers)
{
    for (uint32_t from = 0; from < cluster->size; from++) {
        for (uint32_t to = 0; to < cluster->size; to++) {
            if (from == to || !(senders >> from & 1) || !(receivers >> to & 1))
                continue;
            sim_cluster_say(cluster, "  cut from %u to %u", from, to);
            cluster->network.routes[from][to].is_cut = true;
        }
    }
}

static void separate(struct sim_cluster *cluster, uint64_t these, uint64_t those)
{
    routes_cut(cluster, these, those);
    routes_cut(cluster, those, these);
}

static void isolate(struct sim_member *victim)
{
    separate(victim->cluster, bit_of(victim), UINT64_MAX);
}

void sim_faults_isolate(struct sim_member *victim, const struct sim_member *spared)
{
    sim_cluster_say(victim->cluster, "FAULT isolate, node %u", victim->seat);
    separate(victim->cluster, bit_of(victim), spared ? ~bit_of(spared) : UINT64_MAX);
}

static void split(struct sim_member *victim)
{
    uint64_t side = bit_of(victim) | seats_draw(victim->cluster);

    separate(victim->cluster, side, ~side);
}

/* One node still reaches both the victim and the rest. */
static void bridge(struct sim_member *victim)
{
    uint32_t size = victim->cluster->size;
    uint64_t middle = (victim->seat + 1 + sim_below(victim->node.world, size - 1)) % size;

    separate(victim->cluster, bit_of(victim), ~(UINT64_C(1) << middle));
}

static void cut_one_way(struct sim_member *victim)
{
    uint64_t others = sim_one_in(victim->node.world, 2) ? UINT64_MAX : seats_draw(victim->cluster);

    if (sim_one_in(victim->node.world, 2))
        routes_cut(victim->cluster, bit_of(victim), others);
    else
        routes_cut(victim->cluster, others, bit_of(victim));
}

static void slow_routes(struct sim_member *victim)
{
    struct sim_cluster *cluster = victim->cluster;

    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        cluster->network.routes[victim->seat][seat].delay_max_ns = sim_cluster_span(cluster, 1);
        cluster->network.routes[seat][victim->seat].delay_max_ns = sim_cluster_span(cluster, 1);
    }
}

static void connections_harm(struct sim_member *victim, uint32_t one_in, bool resets)
{
    for (int i = 0; i < SIM_HANDLES_MAX; i++) {
        struct sim_socket *socket = victim->node.machine.handles[i];

        if (!socket || !socket->connection || !sim_one_in(socket->world, one_in))
            continue;
        if (resets)
            sim_break(socket);
        else
            sim_silence(socket, trouble_for(victim->cluster, span(victim)));
    }
}

static void silence_connections(struct sim_member *victim)
{
    connections_harm(victim, 2, false);
}

static void reset_connections(struct sim_member *victim)
{
    connections_harm(victim, 3, true);
}

/* ---- processes ------------------------------------------------------------------------------- */

static void crash(struct sim_member *victim)
{
    sim_member_crash(victim, false, span(victim));
}

static void crash_briefly(struct sim_member *victim)
{
    sim_member_crash(victim, true, 0);
}

static void crash_for_good(struct sim_member *victim)
{
    sim_member_crash(victim, true, LASTING_NS);
}

/* Nobody is told that the connections are gone. A named node comes back with another address, which
 * the name gets when the network heals. */
static void cut_power(struct sim_member *victim)
{
    connections_harm(victim, 1, false);
    sim_member_crash(victim, true, span(victim));
    if (victim->cluster->has_names && victim->cluster->founders == 0)
        victim->node.machine.id =
            victim->seat + GF_SEATS_MAX * (uint32_t)sim_below(victim->node.world, ADDRESSES);
}

static void terminate(struct sim_member *victim)
{
    sim_member_stop(victim, span(victim));
}

static void end_all(struct sim_member *victim)
{
    static void (*const ways[])(struct sim_member *) = {crash_briefly, cut_power, terminate};
    uint64_t way = sim_below(victim->node.world, GF_COUNT(ways));

    for (uint32_t seat = 0; seat < victim->cluster->size; seat++)
        ways[way](&victim->cluster->members[seat]);
}

/* A node that may be a witness also becomes one, or ceases to be one. */
static void change_cores(struct sim_member *victim)
{
    if (victim->seat < GF_SEATS_MAX && (victim->cluster->witnesses >> victim->seat & 1))
        victim->is_witness = !victim->is_witness;
    victim->cores = 1 + (uint32_t)sim_below(victim->node.world, victim->cluster->cores_max);
    crash(victim);
}

/* A member's disk wins over its command line. */
static void change_peers(struct sim_member *victim)
{
    if (sim_member_view(victim))
        victim->peers = GF_SEATS_MAX;
    terminate(victim);
}

/* A node of a spread cluster has no view. */
static bool takes_limit(const struct sim_member *member, uint64_t size)
{
    const struct gf_server *server = &member->node.server;

    return sim_member_view(member) ||
           (member->runs && member->node.started == server->cores_count &&
            atomic_load(&server->stopping) == 0 && !atomic_load(&server->restarts) &&
            !atomic_load(&server->has_left) && server->workers[0].settings.maxmemory != size);
}

static void memory_limit(struct sim_member *member, uint64_t size)
{
    uint16_t cores = takes_limit(member, size) ? member->node.server.cores_count : 0;

    if (cores > 0) /* as if it had been started so, or the next shared setting would undo it */
        member->node.server.settings.maxmemory = size;
    for (uint16_t core = 0; core < cores; core++) {
        struct gf_worker *worker = sim_member_enter(member, core);

        worker->settings.maxmemory = size;
        if (worker->config_log) /* it has a copy of the start's settings */
            worker->config_log->settings.maxmemory = size;
        gf_maxmemory_apply(worker);
    }
    gf_core_enter(NULL);
}

/* A leader evicts all keys with a time to live. A follower must keep them. */
static void fill_memory(struct sim_member *victim)
{
    memory_limit(victim, TINY_MEMORY_SIZE);
}

static void stall_until(struct sim_member *victim, uint64_t until_ns)
{
    for (uint32_t core = 0; core < SIM_CLUSTER_CORES_MAX; core++)
        victim->node.tasks[core].stalled_until_ns = until_ns;
}

static void stall(struct sim_member *victim)
{
    stall_until(victim, victim->node.world->now_ns + span(victim));
}

/* Evenly drawn, unlike a span: most of these last long enough for an election. */
static uint64_t pause_end_ns(const struct sim_cluster *cluster)
{
    return cluster->world->now_ns + sim_below(cluster->world, LONG_TIMEOUTS * cluster->timeout_ns);
}

static void pause_node(struct sim_member *victim)
{
    stall_until(victim, pause_end_ns(victim->cluster));
}

static void pause_others(struct sim_member *victim)
{
    uint64_t end_ns = pause_end_ns(victim->cluster);

    for (uint32_t seat = 0; seat < victim->cluster->size; seat++) {
        if (seat != victim->seat)
            stall_until(&victim->cluster->members[seat], end_ns);
    }
}

static void stall_for_good(struct sim_member *victim)
{
    stall_until(victim, victim->node.world->now_ns + LASTING_NS);
}

static void stall_core(struct sim_member *victim)
{
    struct sim_task *task = &victim->node.tasks[sim_below(victim->node.world, victim->cores)];

    task->stalled_until_ns = victim->node.world->now_ns + span(victim);
}

/* ---- disks and clocks ------------------------------------------------------------------------ */

/* A majority of the voters must keep their disks. */
static void wipe(struct sim_member *victim)
{
    struct sim_cluster *cluster = victim->cluster;
    uint32_t voters = cluster->founders > 0 ? cluster->founders : cluster->size;
    bool counts =
        victim->seat < voters || cluster->has_copies || (cluster->voters >> victim->seat & 1);
    uint32_t fewest = cluster->has_copies && cluster->copies < voters ? cluster->copies : voters;

    crash(victim);
    if (counts && cluster->wipes == fewest / 2)
        return;
    cluster->wipes += counts;
    victim->peers = voters;
    sim_member_replace_disk(victim, NULL);
}

static void crash_in_write(struct sim_member *victim)
{
    struct sim_disk *disk = &victim->node.machine.disk;

    disk->crash_at = disk->steps + sim_size(disk->world, 40);
    disk->crash_is_power = sim_one_in(disk->world, 2);
}

static void fail_write(struct sim_member *victim)
{
    struct sim_disk *disk = &victim->node.machine.disk;

    disk->error_at = disk->steps + sim_size(disk->world, 40);
}

static void slow_disk(struct sim_member *victim)
{
    victim->node.machine.disk.delay_max_ns = span(victim);
}

/* Entries are truncated while they are being written. */
static void isolate_with_slow_disk(struct sim_member *victim)
{
    isolate(victim);
    slow_disk(victim);
}

static void fill_disk(struct sim_member *victim)
{
    struct sim_disk *disk = &victim->node.machine.disk;

    disk->copies = sim_one_in(disk->world, 2);
    disk->size_max = disk->size + sim_below(disk->world, 2) * disk->world->kind.segment_size;
}

static void set_clock(struct sim_member *victim)
{
    struct sim_cluster *cluster = victim->cluster;
    uint64_t max_us = (sim_one_in(cluster->world, 2) ? 5 : 86400) * SIM_S / 1000;

    cluster->members[cluster->bad_clock].node.machine.wall_offset_us =
        (int64_t)sim_below(cluster->world, 2 * max_us) - (int64_t)max_us;
}

/* ---- operators ------------------------------------------------------------------------------- */

bool sim_faults_hand_over(struct sim_cluster *cluster)
{
    struct sim_member *leader = sim_cluster_leader(cluster);
    uint32_t seat = (uint32_t)sim_below(cluster->world, cluster->size);
    bool has_begun = leader && gf_office_hand_over(sim_member_enter(leader, 0),
                                                   seat == leader->seat ? GF_NO_SEAT : seat);

    gf_core_enter(NULL);
    return has_begun;
}

static void hand_over(struct sim_member *victim)
{
    (void)sim_faults_hand_over(victim->cluster);
}

/* A missing node loses its vote, and gets it again when it is back. */
static void forget(struct sim_member *victim)
{
    struct sim_cluster *cluster = victim->cluster;
    struct sim_member *leader = sim_cluster_leader(cluster);

    for (uint32_t seat = 0; leader && seat < cluster->size && cluster->wipes == 0; seat++)
        cluster->wipes += gf_office_forget(sim_member_enter(leader, 0), seat);
    gf_core_enter(NULL);
}

void sim_faults_rewrite(struct sim_member *member)
{
    if (!member || !member->runs || member->node.started < member->node.server.cores_count ||
        atomic_load(&member->node.server.has_left))
        return;
    for (uint16_t core = 0; core < member->node.server.cores_count; core++) {
        struct gf_worker *worker = sim_member_enter(member, core);

        if (worker->record.on && !worker->compact.asked)
            gf_compact_now(worker);
    }
    gf_core_enter(NULL);
}

/* ---- choosing -------------------------------------------------------------------------------- */

struct fault {
    const char *name;
    void (*strike)(struct sim_member *victim);
};

#define FAULT(function)                                                                            \
    {                                                                                              \
        .name = #function, .strike = (function)                                                    \
    }

static void strike_one_of(struct sim_member *victim, const struct fault *faults, size_t count)
{
    const struct fault *fault = &faults[sim_below(victim->node.world, count)];

    sim_cluster_say(victim->cluster, "FAULT %s, node %u", fault->name, victim->seat);
    victim->cluster->may_refuse_writes = true;
    fault->strike(victim);
}

void sim_faults_spoil(struct sim_member *victim)
{
    if (victim->node.server.settings.durability == GF_DURABILITY_NONE)
        return;
    sim_cluster_say(victim->cluster, "FAULT spoil, node %u", victim->seat);
    sim_cold_disk_spoil(&victim->node.machine.cold);
}

/* Beside another fault. */
static void spoil_at_times(struct sim_member *victim)
{
    struct sim_world *world = victim->node.world;

    if (world->kind.cold && world->kind.crashes && sim_one_in(world, 5))
        sim_faults_spoil(victim);
}

void sim_faults_strike(struct sim_member *victim)
{
    static const struct fault faults[] = {
        FAULT(isolate),           FAULT(split),       FAULT(bridge),
        FAULT(cut_one_way),       FAULT(slow_routes), FAULT(silence_connections),
        FAULT(reset_connections), FAULT(crash),       FAULT(crash_briefly),
        FAULT(cut_power),         FAULT(terminate),   FAULT(end_all),
        FAULT(change_cores),      FAULT(stall),       FAULT(stall_core),
        FAULT(pause_others),      FAULT(wipe),        FAULT(crash_in_write),
        FAULT(fail_write),        FAULT(slow_disk),   FAULT(fill_disk),
        FAULT(set_clock),         FAULT(hand_over),   FAULT(change_peers),
        FAULT(fill_memory),       FAULT(forget),      FAULT(wipe),
    };

    spoil_at_times(victim);
    strike_one_of(victim, faults, GF_COUNT(faults));
}

void sim_faults_depose(struct sim_member *victim)
{
    static const struct fault faults[] = {
        FAULT(isolate),    FAULT(cut_one_way),         FAULT(crash_briefly),          FAULT(stall),
        FAULT(stall_core), FAULT(silence_connections), FAULT(isolate_with_slow_disk),
    };

    strike_one_of(victim, faults, GF_COUNT(faults));
}

void sim_faults_pause(struct sim_member *victim)
{
    static const struct fault faults[] = {FAULT(pause_node), FAULT(pause_node),
                                          FAULT(pause_others)};

    strike_one_of(victim, faults, GF_COUNT(faults));
}

void sim_faults_disable(struct sim_member *victim)
{
    static const struct fault faults[] = {
        FAULT(isolate),        FAULT(bridge),    FAULT(cut_one_way), FAULT(crash_for_good),
        FAULT(stall_for_good), FAULT(slow_disk), FAULT(fill_disk),
    };

    strike_one_of(victim, faults, GF_COUNT(faults));
}

void sim_faults_strike_cache(struct sim_member *victim)
{
    static const struct fault faults[] = {
        FAULT(isolate),
        FAULT(split),
        FAULT(bridge),
        FAULT(cut_one_way),
        FAULT(slow_routes),
        FAULT(silence_connections),
        FAULT(reset_connections),
        FAULT(crash),
        FAULT(crash_briefly),
        FAULT(cut_power),
        FAULT(terminate),
        FAULT(change_cores),
        FAULT(pause_node),
        FAULT(stall_core),
        FAULT(pause_others),
        FAULT(wipe),
        FAULT(slow_disk),
        FAULT(crash_in_write),
        FAULT(crash_for_good),
        FAULT(set_clock),
        FAULT(stall_for_good),
    };

    strike_one_of(victim, faults, GF_COUNT(faults));
}

void sim_faults_strike_copies(struct sim_member *victim)
{
    static const struct fault faults[] = {
        FAULT(end_all),   FAULT(wipe), FAULT(fail_write), FAULT(isolate_with_slow_disk),
        FAULT(fill_disk),
    };

    spoil_at_times(victim);
    if (sim_one_in(victim->node.world, 3))
        sim_faults_rewrite(victim);
    if (sim_one_in(victim->node.world, 4))
        strike_one_of(victim, faults, GF_COUNT(faults));
    else
        sim_faults_strike_cache(victim);
}

void sim_faults_disturb(struct sim_member *victim)
{
    static const struct fault faults[] = {FAULT(reset_connections), FAULT(reset_connections),
                                          FAULT(reset_connections), FAULT(silence_connections)};

    strike_one_of(victim, faults, GF_COUNT(faults));
}

void sim_faults_lose(struct sim_member *victim)
{
    static const struct fault faults[] = {FAULT(isolate), FAULT(cut_one_way), FAULT(stall_for_good),
                                          FAULT(crash_for_good)};

    strike_one_of(victim, faults, GF_COUNT(faults));
}

void sim_faults_fill_memory(struct sim_member *victim)
{
    static const struct fault fault = FAULT(fill_memory);

    strike_one_of(victim, &fault, 1);
}

void sim_faults_limit_memory(struct sim_member *victim, uint64_t size)
{
    sim_cluster_say(victim->cluster, "FAULT limit_memory, node %u", victim->seat);
    victim->cluster->may_refuse_writes = true;
    memory_limit(victim, size);
}

/* Episodes follow each other so closely that every node would soon flap. */
static void flaps_forgive(const struct sim_member *member)
{
    const struct gf_server *server = &member->node.server;
    bool is_up = member->runs && member->node.started == server->cores_count &&
                 !sim_node_is_stopping(&member->node);
    const struct gf_nodes *nodes = is_up ? server->workers[0].nodes : NULL;

    if (nodes && nodes->registrar)
        memset(nodes->registrar->probations, 0, sizeof(nodes->registrar->probations));
}

void sim_faults_heal_network(struct sim_cluster *cluster)
{
    sim_cluster_say(cluster, "HEAL the network");
    for (uint32_t from = 0; from < cluster->size; from++) {
        cluster->network.names[from] = cluster->members[from].node.machine.id;
        flaps_forgive(&cluster->members[from]);
        for (uint32_t to = 0; to < cluster->size; to++) {
            trouble_for(cluster, cluster->network.routes[from][to].delay_max_ns);
            sim_route_mend(&cluster->network.routes[from][to]);
        }
    }
}

void sim_faults_heal_cold(struct sim_cluster *cluster)
{
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        sim_cold_disk_heal(&cluster->members[seat].node.machine.cold);
}

void sim_faults_heal(struct sim_cluster *cluster)
{
    sim_faults_heal_network(cluster);
    sim_faults_heal_cold(cluster);
    sim_cluster_say(cluster, "HEAL the nodes");
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        struct sim_member *member = &cluster->members[seat];
        struct sim_disk *disk = &member->node.machine.disk;

        trouble_for(cluster, disk->delay_min_ns + disk->delay_max_ns);
        disk->delay_min_ns = disk->delay_max_ns = 0;
        disk->size_max = UINT64_MAX;
        disk->crash_at = 0;
        disk->error_at = 0;
        stall_until(member, 0);
        memory_limit(member, (uint64_t)cluster->maxmemory_mb << 20);
        if (member->rest_ns > 0)
            sim_member_rest(member, sim_cluster_span(cluster, 1));
    }
}

/* ---- aiming ---------------------------------------------------------------------------------- */

static bool holds_locks(const struct gf_worker *worker)
{
    return worker->record.on && !gf_locks_idle(&worker->locks);
}

static bool is_rewriting(const struct gf_worker *worker)
{
    return worker->compact.active && worker->compact.walk.cursor > 0;
}

static bool is_taking_office(const struct gf_worker *worker)
{
    return worker->view.role == GF_ROLE_FOLLOWER &&
           gf_replicas_standing(worker->durable.replicas).leads_any;
}

static bool is_leaving_office(const struct gf_worker *worker)
{
    return worker->view.role == GF_ROLE_YIELDING || worker->view.role == GF_ROLE_DEPOSED;
}

static bool is_voting(const struct gf_worker *worker)
{
    return sim_groups_are_voting(worker->durable.replicas);
}

static bool is_changing_members(const struct gf_worker *worker)
{
    return sim_groups_are_changing(worker->durable.replicas);
}

struct sim_member *sim_faults_aim(struct sim_cluster *cluster, uint64_t patience_ns)
{
    static bool (*const states[])(const struct gf_worker *) = {
        holds_locks, holds_locks, is_rewriting, is_leaving_office, is_taking_office, is_voting};
    struct sim_world *world = cluster->world;
    bool (*state)(const struct gf_worker *) = states[sim_below(world, GF_COUNT(states))];
    uint64_t limit_ns = world->now_ns + patience_ns;
    struct sim_member *victim = NULL;

    if (cluster->wipes > 0 && sim_one_in(world, 2))
        state = is_changing_members;
    else if (state == is_rewriting)
        sim_faults_rewrite(sim_cluster_leader(cluster));
    else if (state != holds_locks && sim_one_in(world, 2))
        (void)sim_faults_hand_over(cluster);
    while (!victim && world->now_ns < limit_ns) {
        sim_cluster_step(cluster);
        if (world->steps % LOOK_STEPS == 0)
            victim = sim_cluster_find(cluster, state);
    }
    for (uint64_t steps = sim_size(world, AIM_STEPS_MAX); victim && steps > 0; steps--)
        sim_cluster_step(cluster);
    if (!victim)
        victim = sim_cluster_leader(cluster);
    if (!victim || sim_one_in(world, 3))
        victim = &cluster->members[sim_below(world, cluster->size)];
    return victim;
}
