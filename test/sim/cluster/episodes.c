/* Each episode begins with a healthy cluster. See episodes.h. */
#include "sim/cluster/episodes.h"

#include "sim/cluster/faults.h"
#include "sim/cluster/health.h"
#include "sim/cluster/scenes/scenes.h"
#include "sim/cluster/troubles.h"
#include "sim/cluster/users.h"

#define EPISODES_MAX 3
#define STRIKES_MAX 8
#define WITNESS_SEEDS 5 /* one of so many has witnesses from the start */
#define LOOKS_PER_TIMEOUT 10
/* In election timeouts: */
#define PATIENCE 30 /* for anything that must happen */
#define FAILOVER_LIMIT 3
#define AFTERMATH 3 /* until the last dead connection has been replaced */

/* ---- waiting --------------------------------------------------------------------------------- */

/* One more moment for something that has been wrong since since_ns. */
static void bear(struct sim_cluster *cluster, uint64_t since_ns, const char *wrong)
{
    if (cluster->world->now_ns > since_ns + PATIENCE * cluster->timeout_ns)
        sim_cluster_fail(cluster, wrong);
    sim_cluster_run(cluster, cluster->timeout_ns / LOOKS_PER_TIMEOUT);
}

static void await(struct sim_cluster *cluster, const char *(*judge)(struct sim_cluster *))
{
    uint64_t since_ns = cluster->world->now_ns;
    const char *wrong;

    while ((wrong = judge(cluster)))
        bear(cluster, since_ns, wrong);
}

/* All writers may happen to wait on a node that stands still. In the end they try others. */
static void await_write(struct sim_users *users)
{
    struct sim_cluster *cluster = users->cluster;
    uint64_t since_ns = cluster->world->now_ns;
    uint64_t retry_ns = since_ns + PATIENCE * cluster->timeout_ns * 2 / 3;

    while (users->written_ns <= since_ns) {
        bear(cluster, since_ns, "a majority is well, but no write is acknowledged");
        if (cluster->world->now_ns < retry_ns || users->promised != 0)
            continue;
        sim_users_promise(users, 0);
        sim_users_hurry(users);
        retry_ns += AFTERMATH * cluster->timeout_ns;
    }
}

static void await_answers(struct sim_users *users)
{
    uint64_t since_ns = users->cluster->world->now_ns;

    users->are_paused = true;
    while (users->calls_count > 0)
        bear(users->cluster, since_ns, "a request is never answered");
}

static void outlast_trouble(struct sim_cluster *cluster, uint32_t timeouts)
{
    uint64_t until_ns = cluster->troubled_ns + timeouts * cluster->timeout_ns;

    if (cluster->troubled_ns > 0 && cluster->world->now_ns < until_ns)
        sim_cluster_run(cluster, until_ns - cluster->world->now_ns);
    await(cluster, sim_health_of_nodes);
}

static void recover(struct sim_users *users)
{
    struct sim_cluster *cluster = users->cluster;

    sim_faults_heal(cluster);
    sim_users_hurry(users);
    outlast_trouble(cluster, 0);
    cluster->wipes = 0;
}

/* From now on no request may fail, except on the node in this seat. */
static void calm_begin(struct sim_users *users, uint32_t seat)
{
    outlast_trouble(users->cluster, AFTERMATH);
    users->cluster->may_refuse_writes = false;
    sim_users_promise(users, ~(1u << seat));
}

static void calm_end(struct sim_users *users)
{
    await(users->cluster, sim_health_of_nodes);
    await_answers(users);
    users->promised = 0;
    users->are_paused = false;
}

/* What follows happens among many requests. */
static void get_busy(struct sim_users *users)
{
    struct sim_world *world = users->cluster->world;

    sim_users_hurry(users);
    sim_cluster_run(users->cluster, sim_size(world, 30 * world->climate.delay_max_ns));
}

/* Among the requests, or else in the election that an earlier fault has caused. */
static void strike(struct sim_users *users, void (*fault)(struct sim_member *victim))
{
    struct sim_cluster *cluster = users->cluster;
    bool is_patient = !sim_cluster_leader(cluster) || sim_one_in(cluster->world, 3);

    get_busy(users);
    fault(sim_faults_aim(cluster, is_patient ? 2 * cluster->timeout_ns
                                             : 50 * cluster->world->climate.delay_max_ns));
}

/* ---- episodes -------------------------------------------------------------------------------- */

/* Faults pile up. Only safety is checked until they are healed. */
static void storm(struct sim_users *users)
{
    struct sim_cluster *cluster = users->cluster;

    for (uint64_t left = 1 + sim_below(cluster->world, STRIKES_MAX); left > 0; left--) {
        strike(users, sim_faults_strike);
        if (sim_one_in(cluster->world, 2))
            sim_cluster_run(cluster, sim_cluster_span(cluster, 5));
        if (sim_one_in(cluster->world, 4))
            sim_faults_heal_network(cluster);
    }
    sim_cluster_run(cluster, sim_cluster_span(cluster, 4));
    recover(users);
}

/* Each leader falls soon after it has taken office, and the one before it comes back just then. */
static void topple_leaders(struct sim_users *users)
{
    struct sim_cluster *cluster = users->cluster;

    for (uint64_t left = 1 + sim_below(cluster->world, STRIKES_MAX); left > 0; left--) {
        const struct sim_member *leader = sim_cluster_leader(cluster);
        uint64_t limit_ns = cluster->world->now_ns + AFTERMATH * cluster->timeout_ns;

        strike(users, sim_faults_depose);
        while (cluster->world->now_ns < limit_ns &&
               (!sim_cluster_leader(cluster) || sim_cluster_leader(cluster) == leader))
            sim_cluster_run(cluster, SIM_MS);
        if (sim_one_in(cluster->world, 2))
            get_busy(users);
        sim_faults_heal(cluster);
    }
    recover(users);
}

/* One pause follows the other under load: of the leader, or of all its followers. */
static void pause_in_turn(struct sim_users *users)
{
    struct sim_cluster *cluster = users->cluster;

    for (uint64_t left = 1 + sim_below(cluster->world, STRIKES_MAX); left > 0; left--) {
        strike(users, sim_faults_pause);
        sim_cluster_run(cluster, sim_cluster_span(cluster, 2));
        sim_users_hurry(users); /* these requests are the first that it sees when it wakes up */
        sim_cluster_run(cluster, sim_cluster_span(cluster, 5));
    }
    recover(users);
}

/* The majority must go on by itself. */
static void lose_minority(struct sim_users *users)
{
    struct sim_cluster *cluster = users->cluster;

    for (uint32_t lost = 0; lost < cluster->size / 2; lost++)
        strike(users, sim_faults_disable);
    sim_cluster_run(cluster, sim_cluster_span(cluster, 6));
    await_write(users);
    get_busy(users);
    await_write(users);
    recover(users);
}

/* After a plain crash, the next leader comes quickly. */
static void fail_over(struct sim_users *users)
{
    struct sim_cluster *cluster = users->cluster;
    uint64_t limit_ns;

    outlast_trouble(cluster, AFTERMATH);
    get_busy(users);
    limit_ns = cluster->world->now_ns + FAILOVER_LIMIT * cluster->timeout_ns;
    sim_member_crash(sim_cluster_leader(cluster), false, PATIENCE * cluster->timeout_ns);
    while (!sim_cluster_leader(cluster)) {
        if (cluster->world->now_ns > limit_ns)
            sim_cluster_fail(cluster, "a failover takes too long");
        sim_cluster_run(cluster, SIM_MS);
    }
    recover(users);
}

/* Only the leader that got the follower's acknowledgements can tell, so it stays in office. */
static void restore_old_disk(struct sim_users *users)
{
    struct sim_cluster *cluster = users->cluster;
    struct sim_member *victim;
    struct sim_disk copy;

    outlast_trouble(cluster, AFTERMATH);
    victim = &cluster->members[(sim_cluster_leader(cluster)->seat + 1) % cluster->size];
    calm_begin(users, victim->seat);
    sim_disk_init(&copy, cluster->world);
    sim_disk_copy(&copy, &victim->node.machine.disk);
    get_busy(users);
    await_write(users);
    sim_cluster_run(cluster, cluster->timeout_ns);
    sim_member_crash(victim, true, sim_cluster_span(cluster, 2));
    sim_member_replace_disk(victim, &copy);
    sim_disk_deinit(&copy);
    victim->is_old_copy = true;
    calm_end(users);
}

/* A leader gives up while a large value crawls over a narrow network. Then it is asked again. */
static void hand_over(struct sim_users *users)
{
    struct sim_cluster *cluster = users->cluster;
    const struct sim_member *leader;
    uint64_t since_ns;
    uint32_t long_count;

    calm_begin(users, GF_NO_SEAT);
    leader = sim_cluster_leader(cluster);
    since_ns = cluster->world->now_ns;
    long_count = users->long_count;
    get_busy(users);
    while (!sim_faults_hand_over(cluster))
        bear(cluster, since_ns, "the leader finds nobody to hand over to");
    while (!sim_cluster_leader(cluster) || sim_cluster_leader(cluster) == leader) {
        if (users->long_count != long_count && sim_faults_hand_over(cluster))
            long_count = users->long_count;
        bear(cluster, since_ns, "the hand-over does not happen");
    }
    calm_end(users);
}

static void restart_in_turn(struct sim_users *users)
{
    struct sim_cluster *cluster = users->cluster;

    for (uint32_t seat = cluster->size; seat-- > 0;) {
        calm_begin(users, seat);
        get_busy(users);
        sim_cluster_say(cluster, "SIGTERM for node %u", seat);
        sim_member_stop(&cluster->members[seat], sim_cluster_span(cluster, 1));
        calm_end(users);
    }
}

static void scene_play(struct sim_users *users, void (*scene)(struct sim_member *leader))
{
    struct sim_cluster *cluster = users->cluster;

    await_answers(users);
    outlast_trouble(cluster, AFTERMATH);
    await(cluster, sim_health_of_data);
    scene(sim_cluster_leader(cluster));
    recover(users);
    await(cluster, sim_health_of_data);
}

static const struct episode {
    const char *name;
    void (*play)(struct sim_users *users);
    void (*scene)(struct sim_member *leader); /* instead of `play` */
    uint32_t one_in;                          /* how often it is played when it is drawn */
    bool is_planned;                          /* nothing crashes, and even `async` loses nothing */
} episodes[] = {
    {.name = "storm", .play = storm, .one_in = 1},
    {.name = "topple", .play = topple_leaders, .one_in = 2},
    {.name = "pauses", .play = pause_in_turn, .one_in = 4},
    {.name = "minority", .play = lose_minority, .one_in = 3},
    {.name = "failover", .play = fail_over, .one_in = 8},
    {.name = "old-disk", .play = restore_old_disk, .one_in = 12},
    {.name = "hand-over", .play = hand_over, .one_in = 6, .is_planned = true},
    {.name = "rolling", .play = restart_in_turn, .one_in = 16, .is_planned = true},
    {.name = "update", .scene = sim_scene_update, .one_in = 60},
    {.name = "tear", .scene = sim_scene_tear, .one_in = 30},
    {.name = "lose-core", .scene = sim_scene_lose_core, .one_in = 30},
    {.name = "lose-pop", .scene = sim_scene_lose_pop, .one_in = 30},
    {.name = "half-done", .scene = sim_scene_half_done, .one_in = 30},
    {.name = "lose-done", .scene = sim_scene_lose_done, .one_in = 30},
    {.name = "cut-rewrite", .scene = sim_scene_cut_rewrite, .one_in = 30},
    {.name = "stale-core", .scene = sim_scene_stale_core, .one_in = 30},
    {.name = "late-answer", .scene = sim_scene_late_answer, .one_in = 30},
    {.name = "clocks-back", .scene = sim_scene_clocks_back, .one_in = 30},
    {.name = "wrong-clock", .scene = sim_scene_wrong_clock, .one_in = 30},
    {.name = "amnesia", .scene = sim_scene_amnesia, .one_in = 30},
    {.name = "quiet-crash", .scene = sim_scene_quiet_crash, .one_in = 30},
    {.name = "slow-votes", .scene = sim_scene_slow_votes, .one_in = 30},
    {.name = "full-leader", .scene = sim_scene_full_leader, .one_in = 30},
    {.name = "long-log", .scene = sim_scene_long_log, .one_in = 400},
    {.name = "pause-leader", .scene = sim_scene_pause_leader, .one_in = 30},
    {.name = "pause-followers", .scene = sim_scene_pause_followers, .one_in = 30},
    {.name = "pause-last", .scene = sim_scene_pause_last, .one_in = 30},
    {.name = "one-way", .scene = sim_scene_one_way, .one_in = 30},
    {.name = "lose-link", .scene = sim_scene_lose_link, .one_in = 30},
    {.name = "witness", .scene = sim_scene_witness, .one_in = 30},
    {.name = "diverge", .scene = sim_scene_diverge, .one_in = 30},
    {.name = "late-entry", .scene = sim_scene_late_entry, .one_in = 30},
    {.name = "full-follower", .scene = sim_scene_full_follower, .one_in = 30},
    {.name = "resend", .scene = sim_scene_resend, .one_in = 30},
    {.name = "slow-followers", .scene = sim_scene_slow_followers, .one_in = 30},
    {.name = "long-command", .scene = sim_scene_long_command, .one_in = 30},
    {.name = "large-entry", .scene = sim_scene_large_entry, .one_in = 30},
    {.name = "late-commit", .scene = sim_scene_late_commit, .one_in = 30},
    {.name = "flood", .scene = sim_scene_flood, .one_in = 60},
    {.name = "ask-follower", .scene = sim_scene_ask_follower, .one_in = 30},
    {.name = "lose-reply", .scene = sim_scene_lose_reply, .one_in = 30},
    {.name = "protected-mode", .scene = sim_scene_protected_mode, .one_in = 30},
    {.name = "password", .scene = sim_scene_password, .one_in = 30},
};

/* Only --episode plays these. */
static const struct episode outvote = {.name = "outvote", .scene = sim_scene_outvote};
static const struct episode troubles = {.name = "troubles", .scene = sim_troubles_play};

static const struct episode *episode_find(const char *name)
{
    if (strcmp(troubles.name, name) == 0)
        return &troubles;
    if (strcmp(outvote.name, name) == 0)
        return &outvote;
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

/* ---- a run ----------------------------------------------------------------------------------- */

/* One node serves alone and then brings its data into the cluster. Only it votes at first, so
 * no disk may be wiped, and its clock must be right: a cluster's never goes back. */
static void begin_alone(struct sim_users *users)
{
    struct sim_cluster *cluster = users->cluster;
    struct sim_member *first = &cluster->members[sim_below(cluster->world, cluster->size)];
    uint64_t since_ns = cluster->world->now_ns;

    if (cluster->bad_clock == first->seat)
        cluster->bad_clock = (first->seat + 1) % cluster->size;
    first->peers = 1;
    first->is_witness = false;
    while (!first->runs || !sim_node_is_serving(&first->node))
        bear(cluster, since_ns, "a single node does not start");
    sim_users_prepare(users, first->seat);
    await_answers(users);
    users->are_paused = false;
    get_busy(users);
    first->peers = cluster->size;
    sim_member_stop(first, 1);
    while (!first->runs || sim_node_is_stopping(&first->node))
        bear(cluster, since_ns, "a single node does not stop");
    cluster->wipes = cluster->size / 2;
}

static void form(struct sim_users *users)
{
    struct sim_cluster *cluster = users->cluster;
    struct sim_world *world = cluster->world;
    bool grows = sim_one_in(world, 8);

    if (grows)
        begin_alone(users);
    if (world->kind.crashes && sim_one_in(world, grows ? 2 : 5)) {
        users->may_lose = cluster->is_async;
        if (sim_one_in(world, 2))
            sim_scene_crash_founders(cluster);
        for (uint64_t left = sim_size(world, STRIKES_MAX); left > 0; left--) {
            sim_cluster_run(cluster, sim_cluster_span(cluster, 2));
            sim_faults_strike(&cluster->members[sim_below(world, cluster->size)]);
        }
        recover(users);
    }
    calm_begin(users, GF_NO_SEAT);
    cluster->wipes = 0;
    if (!grows)
        sim_users_prepare(users, 0);
    await_answers(users);
    await(cluster, sim_health_of_data);
    calm_end(users);
}

static void audit(struct sim_users *users)
{
    sim_cluster_say(users->cluster, "AUDIT");
    await_answers(users);
    calm_begin(users, GF_NO_SEAT);
    await(users->cluster, sim_health_of_data);
    sim_users_audit(users);
    await_answers(users);
    await(users->cluster, sim_health_of_logs);
}

static void stop(struct sim_cluster *cluster)
{
    uint64_t since_ns = cluster->world->now_ns;

    for (uint32_t seat = 0; seat < cluster->size; seat++)
        sim_member_stop(&cluster->members[seat], 2 * cluster->timeout_ns * PATIENCE);
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        while (cluster->members[seat].runs)
            bear(cluster, since_ns, "a node does not stop at the end");
    }
}

static void episodes_play(struct sim_users *users, const char *only)
{
    struct sim_cluster *cluster = users->cluster;

    form(users);
    for (uint64_t left = 1 + sim_below(cluster->world, EPISODES_MAX); left > 0; left--) {
        const struct episode *episode = only ? episode_find(only) : episode_draw(cluster->world);

        sim_cluster_say(cluster, "EPISODE %s", episode->name);
        users->may_lose |= cluster->is_async && !episode->is_planned;
        users->are_paused = false;
        if (episode->scene)
            scene_play(users, episode->scene);
        else
            episode->play(users);
        if (sim_one_in(cluster->world, 2)) { /* before a later rebuild hides a difference */
            await_answers(users);
            await(cluster, sim_health_of_data);
        }
        if (episode == &troubles)
            break;
    }
    audit(users);
    stop(cluster);
}

uint64_t sim_episodes_play(struct sim_cluster *cluster, const char *only)
{
    static struct sim_users users;

    sim_cluster_say(cluster, "%u nodes, %u partitions, %s, election timeout %u ms", cluster->size,
                    cluster->partitions, cluster->is_async ? "async" : "sync",
                    (unsigned)(cluster->timeout_ns / SIM_MS));
    if (!only && cluster->world->seed % WITNESS_SEEDS == 0)
        sim_cluster_draw_witnesses(cluster);
    if (only && episode_find(only) == &troubles) { /* or writes would wait for the network */
        cluster->world->climate.is_wide = true;
        cluster->world->climate.piece_max = 16384;
    }
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        (void)sim_cluster_add(cluster);
    sim_users_init(&users, cluster);
    episodes_play(&users, only);
    sim_users_finish(&users);
    return users.answers_count;
}
