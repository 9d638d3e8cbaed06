/* The episodes of a spread cluster. Each begins and ends with a rest. See cluster/episodes.h. */
#include "sim/cluster/episodes.h"

#include "shards/cluster/ownership/state.h"
#include "shards/cluster/routing/state.h"
#include "shards/storage/log/open_joints.h"
#include "sim/cluster/faults.h"
#include "sim/rights.h"
#include "sim/spread/census.h"
#include "sim/spread/copies.h"
#include "sim/spread/course.h"
#include "sim/spread/losses.h"
#include "sim/spread/trials.h"

#define EPISODES_MAX 2
#define STRIKES_MAX 5

/* ---- planned changes ------------------------------------------------------------------------- */

static void restart(struct sim_member *member)
{
    sim_cluster_say(member->cluster, "SIGTERM for node %u", member->seat);
    for (int id = 0; id < SIM_CACHE_USERS; id++)
        sim_course.users.all[id].may_be_dropped |= sim_course.users.all[id].member == member;
    sim_member_stop(member, sim_cluster_span(member->cluster, 2));
}

static bool voters_are_ready(const struct sim_cluster *cluster)
{
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        if (sim_health_votes(&cluster->members[seat]) &&
            !sim_health_is_ready(&cluster->members[seat]))
            return false;
    }
    return true;
}

/* `keeper` stays able to take all keys, and one voter stops at a time. */
static void change(struct sim_cluster *cluster, const struct sim_member *keeper)
{
    struct sim_member *member = sim_course_draw(cluster);
    uint64_t kind = sim_below(cluster->world, 3);

    if (kind == 0 && cluster->size < SIM_NODES_MAX) {
        sim_course_add(cluster);
    } else if (member == keeper || !sim_health_is_ready(member)) {
        return;
    } else if (kind == 1) {
        sim_course_drain(member, false);
        sim_course_get_busy(cluster);
        if (!sim_one_in(cluster->world, 3))
            sim_course_drain(member, true);
    } else if (cluster->has_copies ? !sim_health_lack(cluster)
                                   : !sim_health_votes(member) || voters_are_ready(cluster)) {
        restart(member);
    }
}

static const struct sim_member *keeper_find(struct sim_cluster *cluster)
{
    for (;;) {
        const struct sim_member *member = sim_course_draw(cluster);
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
        sim_course_get_busy(cluster);
        change(cluster, keeper);
        if (sim_one_in(cluster->world, 2))
            sim_cluster_run(cluster, sim_cluster_span(cluster, 2));
    }
}

static void contend(struct sim_cluster *cluster)
{
    sim_cache_users_hurry(&sim_course.users, 16);
    sim_cluster_run(cluster, cluster->timeout_ns);
}

static void plan_with_streams(struct sim_cluster *cluster)
{
    sim_course.users.streams = true;
    plan(cluster);
}

static void plan_with_reads(struct sim_cluster *cluster)
{
    contend(cluster);
    sim_course.users.streams = true;
    contend(cluster);
    plan(cluster);
}

static void plan_with_flushes(struct sim_cluster *cluster)
{
    sim_course.users.flush_one_in = 8;
    plan(cluster);
}

static void restart_in_turn(struct sim_cluster *cluster)
{
    const struct sim_member *keeper = keeper_find(cluster);
    uint32_t seat = (uint32_t)sim_below(cluster->world, cluster->size);

    for (uint32_t left = 3; left > 0; left--, seat = (seat + 1) % cluster->size) {
        if (seat == keeper->seat)
            continue;
        sim_course_get_busy(cluster);
        restart(&cluster->members[seat]);
        sim_course_await(cluster, sim_health_lack);
    }
}

static void part(struct sim_cluster *cluster)
{
    struct sim_member *member = sim_course_draw(cluster);

    if (member == keeper_find(cluster))
        return;
    for (int id = SIM_FIRST_WORKER; id < SIM_CACHE_USERS; id++) {
        if (sim_course.users.all[id].client.requests_count == 0)
            sim_cache_user_connect(&sim_course.users.all[id], member);
    }
    restart(member);
    sim_losses_part(&sim_course.users, member);
}

/* The new node's copies, and a few swaps that even out the cores. */
static void copies_limit_check(struct sim_cluster *cluster, uint32_t placed_count)
{
    const struct gf_cluster_map *map = &sim_health_worker(cluster->members, 0)->directory->map;
    uint32_t held =
        gf_cluster_map_held(map, sim_health_node(map, &cluster->members[cluster->size - 1]));

    if (placed_count > held + held / 5 + 2 * cluster->cores_max)
        sim_fail(cluster->world, "a join moves %u copies for %u", placed_count, held);
}

/* A join moves no more than the new node's share. */
static void grow(struct sim_cluster *cluster)
{
    const struct gf_cluster_map *map = &sim_health_worker(cluster->members, 0)->directory->map;
    uint32_t moves_count = sim_course.health.moves_count;
    uint32_t copies_count = sim_course.health.copies_count;

    if (cluster->size == SIM_MACHINES_MAX)
        return;
    sim_course_get_busy(cluster);
    sim_course_add(cluster);
    sim_course_await(cluster, sim_health_lack);
    if (cluster->has_copies)
        copies_limit_check(cluster, sim_course.health.copies_count - copies_count);
    else if (sim_course.health.moves_count - moves_count >
             sim_health_join_limit(map, &cluster->members[cluster->size - 1]))
        sim_fail(cluster->world, "a join moves too many partitions");
}

/* ---- faults ---------------------------------------------------------------------------------- */

static bool is_handing_over(const struct gf_worker *worker)
{
    const struct gf_directory *directory = worker->directory;

    return !directory->is_settled ||
           memchr(directory->states, GF_PARTITION_PAUSED, directory->map.partitions_count);
}

static bool is_changing_members(const struct gf_worker *worker)
{
    return worker->durable.open && sim_groups_change_any(worker->durable.replicas);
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

/* In a move, or in a command over nodes. */
static struct sim_member *strike(struct sim_cluster *cluster,
                                 void (*fault)(struct sim_member *victim), bool in_move)
{
    bool in_change = cluster->has_copies && sim_one_in(cluster->world, 2);
    struct sim_member *victim;

    if (in_move)
        change(cluster, NULL);
    sim_course_get_busy(cluster);
    victim = in_move ? sim_course_aim(cluster, in_change ? is_changing_members : is_handing_over,
                                      2 * cluster->timeout_ns)
                     : sim_course_aim(cluster, has_participant,
                                      50 * cluster->world->climate.delay_max_ns);
    fault(victim);
    return victim;
}

/* Faults pile up. */
static void storm(struct sim_cluster *cluster)
{
    for (uint64_t left = 1 + sim_below(cluster->world, STRIKES_MAX); left > 0; left--) {
        (void)strike(cluster,
                     cluster->has_copies ? sim_faults_strike_copies : sim_faults_strike_cache,
                     sim_one_in(cluster->world, 2));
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

static bool takes_part(const struct sim_member *member)
{
    for (uint16_t core = 0; sim_health_worker(member, core); core++) {
        if (has_participant(sim_health_worker(member, core)))
            return true;
    }
    return false;
}

/* A number that changes when a participant on this node writes, or when one commits or prepares. */
static uint64_t progress_of(const struct sim_member *member, bool commits)
{
    uint64_t sum = 0;

    for (uint16_t core = 0; sim_health_worker(member, core); core++) {
        const struct gf_worker *worker = sim_health_worker(member, core);
        const struct gf_list *remotes = &worker->spread->remotes;

        for (struct gf_link *link = gf_list_peek_front(remotes); link && commits;
             link = gf_list_next(remotes, link))
            sum += gf_container(link, struct gf_remote, link)->committed;
        if (!commits)
            sum += worker->key_counts.changes;
        else if (worker->record.open_joints)
            sum += gf_open_joints_mark(worker);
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
static void doubts_cast(struct sim_cluster *cluster, uint32_t count)
{
    struct sim_world *world = cluster->world;

    for (uint32_t left = count; left > 0; left--) {
        bool commits = sim_one_in(world, 2);
        bool isolates = commits && sim_one_in(world, 3);

        sim_cache_users_hurry(&sim_course.users, 1);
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

static void cast_doubt(struct sim_cluster *cluster)
{
    doubts_cast(cluster, 3 * STRIKES_MAX);
}

/* The workers go to two nodes, so that their writes share transactions. */
static void huddle(struct sim_cluster *cluster)
{
    struct sim_member *members[2];

    sim_course_quiet(cluster);
    for (int i = 0; i < 2; i++)
        members[i] = sim_course_draw(cluster);
    for (int id = SIM_FIRST_WORKER; id < SIM_CACHE_USERS; id++)
        sim_cache_user_connect(&sim_course.users.all[id], members[id % 2]);
    sim_course.users.are_paused = false;
}

static void plan_with_groups(struct sim_cluster *cluster)
{
    huddle(cluster);
    contend(cluster);
    plan(cluster);
}

static void doubt_groups(struct sim_cluster *cluster)
{
    huddle(cluster);
    doubts_cast(cluster, 4); /* more unknown writes make the search for an order too long */
}

/* FLUSHALL meets long queues of commands that have often begun again, and have become patient. */
static void sweep(struct sim_cluster *cluster)
{
    sim_course.users.flush_one_in = 8;
    cast_doubt(cluster);
}

/* A node is away until the others have taken its partitions. They serve all keys without it. If
 * it is cut off from only some, those may be given up instead. */
static void lose_node(struct sim_cluster *cluster)
{
    bool in_move = sim_one_in(cluster->world, 3);
    const struct sim_member *victim = strike(cluster, sim_faults_lose, in_move);

    sim_cluster_run(cluster, (GF_SILENCE_TIMEOUTS + 2 * SIM_AFTERMATH) * cluster->timeout_ns);
    sim_course_get_busy(cluster);
    if (in_move)
        return;
    sim_course_audit(sim_health_is_ready(victim)
                         ? sim_losses_outlast(&sim_course.users)
                         : &cluster->members[(victim->seat + 1) % cluster->size]);
}

static void cut_off(struct sim_cluster *cluster)
{
    sim_course_get_busy(cluster);
    sim_losses_cut_off(&sim_course.users);
}

static void strand(struct sim_cluster *cluster)
{
    sim_course_get_busy(cluster);
    sim_losses_strand(&sim_course.users);
}

static void strand_heir(struct sim_cluster *cluster)
{
    sim_course_get_busy(cluster);
    sim_losses_strand_heir(&sim_course.users);
}

static void lose_two(struct sim_cluster *cluster)
{
    sim_course_get_busy(cluster);
    sim_losses_lose_two(&sim_course.users);
}

static const char *moves_lack(struct sim_cluster *cluster)
{
    for (uint32_t id = 0; id < cluster->partitions; id++) {
        const struct gf_map_partition *it = &sim_course.health.partitions[id];

        if (it->move != 0 || it->copies.change != 0)
            return "a move does not end";
    }
    return NULL;
}

/* A node that has just joined is lost while partitions move to it. */
static void lose_target(struct sim_cluster *cluster)
{
    uint64_t limit_ns = cluster->world->now_ns + SIM_PATIENCE / 8 * cluster->timeout_ns;

    if (cluster->size == SIM_MACHINES_MAX)
        return;
    sim_course_add(cluster);
    while (!moves_lack(cluster) && cluster->world->now_ns < limit_ns)
        sim_cluster_step(cluster);
    sim_course_get_busy(cluster);
    sim_faults_lose(&cluster->members[cluster->size - 1]);
    if (cluster->size > cluster->copies) /* else no node could take its place */
        sim_course_await(cluster, moves_lack);
}

/* The map's leader reaches no other voter, and has a change to make. */
static void cut_leader(struct sim_cluster *cluster)
{
    for (uint32_t from = 0; from < cluster->size; from++) {
        if (!sim_health_worker(&cluster->members[from], 0)->nodes->registrar)
            continue;
        sim_cluster_say(cluster, "FAULT cut_leader, node %u", from);
        for (uint32_t to = 0; to < cluster->size; to++)
            cluster->network.routes[from][to].is_cut = cluster->network.routes[to][from].is_cut =
                to != from && sim_health_votes(&cluster->members[to]);
        sim_cache_user_connect(&sim_course.users.all[SIM_OPERATOR], &cluster->members[from]);
    }
    sim_course_drain(sim_course_draw(cluster), sim_one_in(cluster->world, 2));
    sim_course_get_busy(cluster);
    sim_cluster_run(cluster, (2 + sim_below(cluster->world, 6)) * cluster->timeout_ns);
    sim_course_get_busy(cluster);
}

/* All founders lose their disks, and found the cluster anew. */
static void lose_founders(struct sim_cluster *cluster)
{
    if (!sim_health_founders_vote(cluster))
        return;
    sim_course_get_busy(cluster);
    if (cluster->has_copies) {
        sim_trial_lose_founders(cluster);
        return;
    }
    for (uint32_t seat = 0; seat < cluster->founders; seat++)
        sim_course_wipe(&cluster->members[seat], SIM_PATIENCE * cluster->timeout_ns);
}

/* ---- users ----------------------------------------------------------------------------------- */

static struct sim_rights rights;

static const char *rights_lack(struct sim_cluster *cluster)
{
    (void)cluster;
    rights.is_ending = sim_rights_are_tried(&rights);
    return rights.is_ending ? sim_rights_lack(&rights) : "the clients of users are not served";
}

static bool lacks_lease(struct sim_machine *machine)
{
    const struct sim_member *member = gf_container(machine, struct sim_member, node.machine);
    uint64_t now_ns = machine->uptime_ns + sim_machine_drifted_ns(machine);

    for (uint16_t core = 0; core < member->node.server.cores_count; core++) {
        const struct gf_worker *worker = sim_health_worker(member, core);

        if (!worker || now_ns >= worker->directory->lease_end_ns)
            return true;
    }
    return false;
}

static void change_users(struct sim_cluster *cluster)
{
    rights = (struct sim_rights){.world = cluster->world,
                                 .machine = &cluster->members[0].node.machine,
                                 .port = SIM_CLUSTER_PORT,
                                 .pause_max_ns = cluster->timeout_ns / 5,
                                 .is_behind = lacks_lease};
    sim_rights_start(&rights);
    sim_cluster_run(cluster, 3 * cluster->timeout_ns);
    sim_cluster_say(cluster, "RESTARTS");
    for (int left = 2; left > 0; left--) {
        struct sim_member *member = sim_course_draw(cluster);

        if (cluster->has_copies && sim_one_in(cluster->world, 2))
            sim_member_crash(member, true, sim_cluster_span(cluster, 2));
        else
            restart(member);
        sim_cluster_run(cluster, 2 * cluster->timeout_ns);
        sim_course_await(cluster, sim_health_lack);
    }
    sim_course_await(cluster, rights_lack);
    sim_rights_stop(&rights);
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

static bool is_split_read_or_set(const struct sim_verb *verb)
{
    return strncmp(verb->text, "MGET", 4) == 0 || strncmp(verb->text, "EXISTS", 6) == 0 ||
           strncmp(verb->text, "SET", 3) == 0;
}

static bool is_split(const struct sim_verb *verb)
{
    return strncmp(verb->text, "MSET ", 5) == 0 || strcmp(verb->text, "DEL $a $b") == 0 ||
           strncmp(verb->text, "MGET", 4) == 0 || strncmp(verb->text, "MULTI", 5) == 0;
}

static bool is_script(const struct sim_verb *verb)
{
    return strstr(verb->text, "DECRBY'");
}

static bool strays(const struct sim_verb *verb)
{
    return verb->flags & SIM_VERB_STRAYS;
}

static uint32_t shape_crowd(struct sim_cluster *cluster)
{
    cluster->partitions = 64;
    cluster->cores_max = 1;
    return SIM_MACHINES_MAX;
}

/* Many pairs of nodes share no partition. */
static uint32_t shape_sparse(struct sim_cluster *cluster)
{
    cluster->founders = cluster->copies = 3;
    return cluster->partitions = 8;
}

static uint32_t shape_async(struct sim_cluster *cluster)
{
    cluster->is_async = true;
    cluster->copies = 3;
    return cluster->founders + 2;
}

/* As in a cluster with one leader. */
static uint32_t shape_founders(struct sim_cluster *cluster)
{
    cluster->is_async = false;
    return cluster->copies = cluster->founders;
}

static const struct episode {
    const char *name;
    void (*play)(struct sim_cluster *cluster);
    bool (*focus)(const struct sim_verb *verb); /* or NULL */
    uint32_t one_in; /* how often it is played when it is drawn; 0: never */
    bool is_planned;
    bool needs_copies;
    /* Or NULL. It overrides settings that were drawn, and returns how many nodes begin. */
    uint32_t (*shape)(struct sim_cluster *cluster);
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
    {.name = "parting", .play = part, .one_in = 8, .is_planned = true},
    {.name = "grow", .play = grow, .one_in = 8, .is_planned = true},
    {.name = "storm", .play = storm, .one_in = 1},
    {.name = "relays", .play = break_relays, .one_in = 3},
    {.name = "doubt", .play = cast_doubt, .focus = has_several_keys, .one_in = 3},
    {.name = "sweeps", .play = sweep, .focus = has_several_keys, .one_in = 12},
    {.name = "lose-node", .play = lose_node, .one_in = 2},
    {.name = "lose-target", .play = lose_target, .one_in = 6},
    {.name = "lose-two", .play = lose_two, .one_in = 12},
    {.name = "strand", .play = strand, .one_in = 12},
    {.name = "cut-off", .play = cut_off, .one_in = 6},
    {.name = "cut-leader", .play = cut_leader, .one_in = 6},
    {.name = "lose-founders", .play = lose_founders, .one_in = 12},
    {.name = "outlive", .play = sim_trial_outlive, .one_in = 8},
    {.name = "interrupt", .play = sim_trial_interrupt, .one_in = 6},
    {.name = "regain", .play = sim_trial_regain, .one_in = 4, .needs_copies = true},
    {.name = "retire", .play = sim_trial_retire, .one_in = 4, .needs_copies = true},
    {.name = "relapse", .play = sim_trial_relapse, .one_in = 12, .needs_copies = true},
    {.name = "replace", .play = sim_trial_replace, .one_in = 4, .needs_copies = true},
    {.name = "lose-majority", .play = sim_trial_lose_majority, .one_in = 6, .needs_copies = true},
    {.name = "usurp", .play = sim_trial_usurp, .one_in = 4, .needs_copies = true},
    {.name = "inherit", .play = sim_trial_inherit, .one_in = 4, .needs_copies = true},
    {.name = "maroon", .play = sim_trial_maroon, .one_in = 4, .needs_copies = true},
    {.name = "suspend", .play = sim_trial_suspend, .one_in = 4, .needs_copies = true},
    {.name = "overtake", .play = sim_trial_overtake, .one_in = 6, .needs_copies = true},
    {.name = "clocks", .play = sim_trial_clocks, .one_in = 6, .needs_copies = true},
    {.name = "census", .play = sim_census_play, .is_planned = true},
};

/* Only --episode plays these. Most need a cluster of a certain shape. */
static const struct episode extras[] = {
    {.name = "crowd", .play = storm, .shape = shape_crowd},
    {.name = "newcomer", .play = sim_trial_newcomer, .is_planned = true},
    {.name = "users", .play = change_users},
    {.name = "update", .play = sim_trial_update},
    {.name = "turns", .play = plan, .focus = is_script, .is_planned = true},
    {.name = "reads", .play = plan_with_reads, .focus = is_split_read_or_set, .is_planned = true},
    {.name = "groups", .play = plan_with_groups, .focus = is_split, .is_planned = true},
    {.name = "lost-groups", .play = doubt_groups, .focus = is_split},
    {.name = "stragglers", .play = sim_trial_stragglers},
    {.name = "empty-founders", .play = sim_trial_empty_founders},
    {.name = "blank-founders",
     .play = sim_trial_blank_founders,
     .needs_copies = true,
     .shape = sim_trial_shape_blank_founders},
    {.name = "move", .play = sim_trial_move, .is_planned = true, .shape = sim_trial_shape_placed},
    {.name = "load", .play = sim_trial_load, .is_planned = true, .shape = sim_trial_shape_placed},
    {.name = "strand-heir", .play = strand_heir},
    {.name = "old-seats", .play = sim_trial_old_seats},
    {.name = "rebuild", .play = sim_trial_rebuild},
    {.name = "remind", .play = sim_trial_remind, .needs_copies = true},
    {.name = "skew", .play = sim_trial_skew},
    {.name = "staging", .play = sim_trial_staging, .shape = sim_trial_shape_staging},
    {.name = "deadlines", .play = sim_trial_deadlines, .is_planned = true},
    {.name = "outvote", .play = sim_trial_outvote, .needs_copies = true},
    {.name = "pin", .play = sim_trial_pin, .needs_copies = true, .shape = sim_trial_shape_bulky},
    {.name = "fill", .play = sim_trial_fill, .needs_copies = true, .shape = sim_trial_shape_bulky},
    {.name = "troubles", .play = sim_trial_troubles, .shape = sim_trial_shape_ward},
    {.name = "wait", .play = sim_trial_wait, .needs_copies = true, .shape = shape_async},
    {.name = "quiet", .play = sim_trial_quiet, .needs_copies = true},
    {.name = "lag", .play = sim_trial_lag, .needs_copies = true, .shape = shape_sparse},
    {.name = "convert",
     .play = plan,
     .is_planned = true,
     .needs_copies = true,
     .shape = shape_founders},
};

static const struct episode *episode_find(const char *name)
{
    for (size_t i = 0; i < GF_COUNT(extras); i++) {
        if (strcmp(extras[i].name, name) == 0)
            return &extras[i];
    }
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

static const struct episode *episode_draw(const struct sim_cluster *cluster)
{
    struct sim_world *world = cluster->world;

    for (;;) {
        const struct episode *episode = &episodes[sim_below(world, GF_COUNT(episodes))];

        if ((episode->is_planned || world->kind.crashes) &&
            (cluster->has_copies || !episode->needs_copies) && sim_one_in(world, episode->one_in))
            return episode;
    }
}

static void stepped(struct sim_cluster *cluster)
{
    (void)cluster;
    sim_health_follow(&sim_course.health);
}

/* With `async`, a fault may lose acknowledged writes, so only runs without faults have it. */
static void copies_draw(struct sim_cluster *cluster)
{
    struct sim_world *world = cluster->world;

    cluster->copies = sim_one_in(world, 5) ? 5 : 3;
    cluster->zones = sim_one_in(world, 2) ? 0 : 2 + (uint32_t)sim_below(world, 3);
    world->climate.is_wide = sim_one_in(world, 2);
    cluster->is_async = !world->kind.crashes && sim_one_in(world, 2);
    if (cluster->partitions > 16 && sim_one_in(world, 2))
        cluster->partitions = 16;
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
    cluster->trusts_scripts = !only || strcmp(only, "turns") != 0;
    cluster->bad_clock = (uint32_t)sim_below(world, cluster->founders);
    cluster->has_copies |= only && episode_find(only)->needs_copies;
    if (cluster->has_copies)
        copies_draw(cluster);
    if (only && episode_find(only)->play == sim_census_play) {
        cluster->copies = 3;
        cluster->zones = 0;
        world->climate.is_wide = cluster->has_copies; /* each piece gets its own answer */
        cluster->partitions = SIM_PARTITIONS_MAX;
        cluster->timeout_ns = 500 * SIM_MS;
        cluster->cores_max = 1;
        return cluster->founders = 3;
    }
    if (only && episode_find(only)->shape)
        return episode_find(only)->shape(cluster);
    if (!only && world->seed % 500 == 0)
        return shape_crowd(cluster);
    return cluster->founders - 1 + (uint32_t)sim_size(world, SIM_NODES_MAX - 1 - cluster->founders);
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
        sim_course_add(cluster);
    sim_cluster_say(
        cluster, "%u founders, %u partitions, %u copies, %u zones, election timeout %u ms",
        cluster->founders, cluster->partitions, cluster->has_copies ? cluster->copies : 1,
        cluster->zones, (unsigned)(cluster->timeout_ns / SIM_MS));
    sim_cache_users_init(&sim_course.users, cluster);
    sim_course.health.users = &sim_course.users;
    if (only && strcmp(only, "convert") == 0)
        sim_trial_convert(cluster);
    sim_course_await(cluster, sim_health_lack);
    sim_course.users.is_calm = true;
    sim_course_rest(cluster);
    for (uint64_t left = 1 + sim_below(cluster->world, EPISODES_MAX); left > 0; left--) {
        const struct episode *episode = only ? episode_find(only) : episode_draw(cluster);

        sim_cluster_say(cluster, "EPISODE %s", episode->name);
        sim_course.users.is_calm = episode->is_planned;
        sim_course.users.focus = episode->focus;
        sim_course.users.streams = false;
        episode->play(cluster);
        sim_course_rest(cluster);
        if (episode->one_in == 0)
            break;
    }
    sim_course.users.are_paused = true;
    if (cluster->has_copies && sim_one_in(cluster->world, 4))
        sim_course_await(cluster, sim_copies_outcomes_lack);
    sim_cache_users_deinit(&sim_course.users);
    cluster->stepped = NULL;
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        sim_member_stop(&cluster->members[seat], 100 * cluster->timeout_ns * SIM_PATIENCE);
    sim_course_await(cluster, stop_lack);
    return sim_course.users.answers_count;
}
