/* The simulator: plays seeds.
 *
 *   sim --seed N [--steps M] [--trace]    one run
 *   sim --seeds A..B,C [--steps M]        each of them; stops at the first that fails
 *   sim --twice ...                       each run twice: it must be the same
 *   sim --plant FAULT ...                 with a fault planted, which the run must find
 *   sim --kind KIND ...                   every run does that, too, and the same again: sets-clock,
 *                                         evicts, monitors, speaks3, operates, stops, listens,
 *                                         slices, waits, keeps, late, crashes, fills, rewrites,
 *                                         scripts, pieces, tls, users, cold, defrag, notifies,
 *                                         pushes, counts, splits, pairs, jams, victims, lags
 *   sim --cold ...                        --kind cold, as in the other simulators
 *
 * A run that fails says why and how to repeat it, and ends the process by SIGABRT.
 */
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/extent.h"
#include "core/thread.h"
#include "shards/base/settings/settings.h"
#include "shards/shutdown.h"
#include "sim/clock.h"
#include "sim/fill.h"
#include "sim/kind.h"
#include "sim/node.h"
#include "sim/outage.h"
#include "sim/rewrite.h"
#include "sim/rights.h"
#include "sim/tls.h"
#include "sim/workload.h"
#include "sim/world.h"
#include "support/seeds.h"

#define BACK_OFF_ONE_IN 40 /* steps */
#define TIDY_ONE_IN 20     /* steps */
#define STEPS_DEFAULT 60000
#define KINDS_MAX 5                  /* that are asked for */
#define CLOCK_BEHIND_NS (60 * SIM_S) /* then steps_until_quiet sets the clock */
/* A run that needs more of both after its steps hangs. */
#define STEPS_TO_END 3000000
#define TIME_TO_END_NS 60000000000ull
#define STEPS_TO_HEAR 50000 /* for SHUTDOWN to come to the server */
/* What was begun over several cores ends one after the other when its clients are gone. */
#define STOP_MAX_NS (GF_SHUTDOWN_GRACE_MS * SIM_MS + 3 * SIM_S)

/* By enum sim_plant. */
static const char *const plants[] = {"", "lost-wakes", "halves", "short-ends"};

struct options {
    const char *program;
    const char *seeds; /* support/seeds.h */
    uint64_t steps;
    bool trace;
    bool twice;
    uint32_t plant;               /* enum sim_plant */
    const char *kinds[KINDS_MAX]; /* sim_kind_add's; besides what is drawn */
    uint32_t kinds_count;
};

/* Figures of one run. */
struct run {
    uint64_t hash;
    uint64_t steps;
    uint64_t replies;
    uint64_t handovers;
    uint64_t crashes;
    uint64_t virtual_ms;
    bool evicts;
    char kind[128];
};

/* Written for the signal handler: how to repeat what runs now. */
static char repeat[256];

static void say(const char *text)
{
    (void)!write(STDERR_FILENO, text, strlen(text));
}

static void on_signal(int number)
{
    if (number != SIGABRT) /* whoever aborts has said why */
        say("sim: FAILED: the server has crashed\n");
    say(repeat);
    signal(number, SIG_DFL);
    raise(number);
}

/* The process of the node must not end by itself. */
static bool step(struct sim_world *world, const struct sim_node *node)
{
    bool stepped = sim_world_step(world);

    if (node->machine.ended)
        sim_fail(world, "the server has ended: %s", node->said);
    return stepped;
}

static void steps_until(struct sim_node *node, const char *what, bool (*reached)(void *),
                        void *context)
{
    struct sim_world *world = node->world;
    uint64_t limit = world->steps + STEPS_TO_END;
    uint64_t limit_ns = world->now_ns + TIME_TO_END_NS;

    while (!reached(context)) {
        /* Both: clients may do much in little time, and little in much. */
        if (world->steps >= limit && world->now_ns >= limit_ns)
            sim_fail(world, "%s: it does not come to an end", what);
        if (!step(world, node))
            sim_fail(world, "%s: nothing will ever happen again", what);
    }
}

static bool is_serving(void *context)
{
    return sim_node_is_serving(context);
}

struct answering {
    const struct sim_workload *workload;
    uint64_t owed;
};

static bool has_answered(void *context)
{
    const struct answering *answering = context;

    return sim_workload_owed(answering->workload) < answering->owed;
}

static bool is_over(void *context)
{
    return sim_workload_owed(context) == 0;
}

/* The limit is for each answer, because some clients send long pipelines byte by byte. */
static void steps_until_answered(struct sim_node *node, const struct sim_workload *workload)
{
    struct answering answering = {.workload = workload};

    while ((answering.owed = sim_workload_owed(workload)) > 0)
        steps_until(node, "answering", has_answered, &answering);
}

/* Nobody is connected and nothing is under way. */
static bool is_quiet(void *context)
{
    struct sim_node *node = context;

    return sim_node_is_quiet(node) && node->world->events_busy == 0;
}

static bool has_stopped(void *context)
{
    return sim_node_has_stopped(context);
}

static bool is_stopping(void *context)
{
    return sim_node_is_stopping(context);
}

static bool keeps_limit(void *context)
{
    return sim_node_keeps_limit(context);
}

static bool is_settled(void *context)
{
    return sim_workload_is_settled(context);
}

/* While the system's clock is behind, each core logs its time at every tick (log/upkeep.h). With
 * some orders of the ticks, the logs are then never at rest together. */
static void steps_until_quiet(struct sim_node *node)
{
    struct sim_world *world = node->world;
    uint64_t late_ns = world->now_ns + CLOCK_BEHIND_NS;

    if (world->kind.sets_clock) {
        bool quiet = false;

        while (world->now_ns < late_ns && !(quiet = is_quiet(node)) && step(world, node))
            continue;
        if (quiet)
            return;
        sim_clock_catch_up(world->clock);
    }
    steps_until(node, "hanging up", is_quiet, node);
}

/* The clients come to their end, then the server is stopped. */
static void run_to_end(struct sim_world *world, struct sim_node *node,
                       struct sim_workload *workload, uint64_t *ret_digest)
{
    sim_workload_end(workload);
    steps_until_answered(node, workload);
    steps_until(node, "settling", is_settled, workload);
    if (world->kind.evicts)
        steps_until(node, "evicting", keeps_limit, node);
    sim_workload_check(workload);
    sim_workload_hang_up(workload);
    steps_until_quiet(node);
    sim_node_check(node);
    world->quiet = NULL;
    *ret_digest = sim_node_digest(node);
    sim_node_stop(node);
    steps_until(node, "stopping", has_stopped, node);
}

/* What a server had that stopped is what the next one has. */
static void run_again(struct sim_node *node, struct gf_settings *settings, uint64_t digest)
{
    sim_kind_draw_again(node->world, settings);
    GF_ASSERT(sim_node_start(node, settings));
    steps_until(node, "starting again", is_serving, node);
    if (sim_node_digest(node) != digest)
        sim_fail(node->world, "it has stopped and started, and its keys are not what they were");
    sim_node_stop(node);
    steps_until(node, "stopping again", has_stopped, node);
    sim_node_end(node);
}

/* The server is stopped while they play on. */
static void run_to_stop(struct sim_world *world, struct sim_node *node,
                        struct sim_workload *workload)
{
    uint64_t limit_ns;

    world->quiet = NULL; /* who comes too late waits for nothing */
    world->is_stopping = true;
    if (sim_one_in(world, 2))
        sim_workload_shutdown(workload);
    for (uint64_t steps = 0; steps < STEPS_TO_HEAR && !is_stopping(node); steps++)
        sim_world_step(world);
    sim_node_stop(node); /* if the client was too slow to say so */
    limit_ns = world->now_ns + STOP_MAX_NS + 50 * world->climate.stall_max_ns;
    steps_until(node, "stopping", has_stopped, node);
    if (world->now_ns > limit_ns)
        sim_fail(world, "stopping took %.0f ms too long", (double)(world->now_ns - limit_ns) / 1e6);
    sim_workload_end(workload);
    steps_until(node, "losing all connections", is_over, workload);
    sim_workload_check(workload);
    sim_workload_hang_up(workload);
    while (world->events_busy > 0)
        sim_world_step(world);
}

static bool are_tried(void *context)
{
    return sim_rights_are_tried(context);
}

static bool are_deleted(void *context)
{
    return !sim_rights_lack(context);
}

static void rights_end(struct sim_node *node, struct sim_rights *rights)
{
    steps_until(node, "trying the rights of users", are_tried, rights);
    rights->is_ending = true;
    steps_until(node, "disconnecting each client of a deleted user", are_deleted, rights);
    sim_rights_stop(rights);
}

static void jams_follow(struct sim_node *node)
{
    sim_node_check_windows(node);
    if (sim_one_in(node->world, TIDY_ONE_IN))
        sim_node_tidy(node);
}

/* The clients play, and faults strike. Returns the number of crashes. */
static uint32_t run_steps(struct sim_workload *workload, struct gf_settings *settings,
                          uint64_t count)
{
    static struct sim_outages outages;
    static struct sim_fill fill;
    struct sim_world *world = workload->world;
    struct sim_node *node = workload->node;
    struct sim_rights rights = {.world = world,
                                .machine = &node->machine,
                                .port = (uint16_t)settings->port,
                                .pause_max_ns = SIM_MS + 4 * world->climate.delay_max_ns};

    sim_outages_init(&outages, workload, settings);
    fill = (struct sim_fill){0};
    if (world->kind.fills)
        sim_fill_start(&fill, node);
    if (world->kind.cold && world->kind.evicts_all) /* any key may vanish */
        sim_cold_disk_spoil(&node->machine.cold);
    if (world->kind.users)
        sim_rights_start(&rights);
    for (uint64_t steps = 0; steps < count || !sim_outages_end(&outages) || !sim_fill_end(&fill);
         steps++) {
        sim_world_step(world);
        sim_outages_follow(&outages);
        if (world->kind.rewrites && !outages.down)
            sim_rewrites_follow(node);
        if (!outages.down && sim_one_in(world, BACK_OFF_ONE_IN))
            sim_node_back_off(node);
        if (world->kind.jams && !outages.down)
            jams_follow(node);
        sim_fill_follow(&fill);
    }
    if (world->kind.users)
        rights_end(node, &rights);
    return outages.count;
}

static void run_once(const struct options *options, uint64_t seed, struct run *ret_run)
{
    static struct sim_world world;
    static struct sim_clock clock;
    static struct sim_node node;
    static struct sim_workload workload;
    struct gf_settings settings;
    uint64_t digest = 0;

    /* What runs before this one left in the allocators: some sizes depend on it, and a memory limit
     * on them. */
    gf_memory_purge();
    gf_extent_trim();
    sim_world_init(&world, seed);
    sim_clock_init(&clock, &world);
    world.trace = options->trace;
    world.plant = (enum sim_plant)options->plant;
    sim_kind_draw(&world, &settings);
    for (uint32_t i = 0; i < options->kinds_count; i++)
        sim_kind_add(&world.kind, options->kinds[i]);
    sim_kind_settle(&world, &settings);
    if (world.kind.sets_clock)
        sim_clock_start(&clock);
    sim_node_init(&node, &world, 1);
    if (world.kind.tls)
        sim_tls_install(&node.machine, &settings);
    GF_ASSERT(sim_node_start(&node, &settings));
    steps_until(&node, "starting", is_serving, &node);

    *ret_run = (struct run){0};
    sim_workload_init(&workload, &node);
    ret_run->crashes = run_steps(&workload, &settings, options->steps);
    ret_run->handovers = sim_node_handovers(&node);
    if (world.kind.stops)
        run_to_stop(&world, &node, &workload);
    else
        run_to_end(&world, &node, &workload, &digest);
    sim_clock_stop(&clock);

    ret_run->replies = sim_workload_replies(&workload);
    sim_kind_format(&world, ret_run->kind, sizeof(ret_run->kind));
    sim_workload_deinit(&workload);
    sim_node_end(&node);
    if (world.kind.keeps && !world.kind.stops)
        run_again(&node, &settings, digest);
    sim_node_deinit(&node);
    sim_tls_uninstall();
    gf_settings_deinit(&settings);
    ret_run->evicts = world.kind.evicts;
    ret_run->hash = world.hash;
    ret_run->steps = world.steps;
    ret_run->virtual_ms = world.now_ns / SIM_MS;
    sim_world_deinit(&world);
}

static void run_seed(const struct options *options, uint64_t seed)
{
    struct run run;
    char kinds[128] = "";

    for (uint32_t i = 0; i < options->kinds_count; i++) {
        size_t size = strlen(kinds);

        snprintf(kinds + size, sizeof(kinds) - size, " --kind %s", options->kinds[i]);
    }
    snprintf(repeat, sizeof(repeat),
             "sim: repeat with: %s --seed %" PRIu64 " --steps %" PRIu64 "%s%s%s --trace\n",
             options->program, seed, options->steps, options->plant ? " --plant " : "",
             plants[options->plant], kinds);
    run_once(options, seed, &run);
    printf("seed %" PRIu64 ": %" PRIu64 " replies in %" PRIu64 " ms, %" PRIu64 " steps, %" PRIu64
           " hand-overs, %" PRIu64 " crashes, hash %016" PRIx64 "%s\n",
           seed, run.replies, run.virtual_ms, run.steps, run.handovers, run.crashes, run.hash,
           run.kind);
    if (options->twice) {
        struct run again;

        run_once(options, seed, &again);
        if ((again.hash != run.hash || again.steps != run.steps)) {
            fprintf(stderr, "sim: FAILED: seed %" PRIu64 " was not the same twice\n", seed);
            abort();
        }
    }
    fflush(stdout);
}

static int usage(void)
{
    fprintf(stderr, "usage: sim --seed N | --seeds A..B,C [--steps M] [--trace] [--twice] "
                    "[--plant lost-wakes|halves|short-ends] [--kind KIND] [--cold]\n");
    return 2;
}

static bool plant_find(const char *name, uint32_t *ret_plant)
{
    for (uint32_t i = 1; name && i < GF_COUNT(plants); i++) {
        if (strcmp(plants[i], name) != 0)
            continue;
        *ret_plant = i;
        return true;
    }
    return false;
}

static bool kind_add(struct options *options, const char *name)
{
    struct sim_kind kind = {0};

    if (!name || options->kinds_count == KINDS_MAX || !sim_kind_add(&kind, name))
        return false;
    options->kinds[options->kinds_count++] = name;
    return true;
}

static bool options_parse(struct options *options, int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        const char *value = i + 1 < argc ? argv[i + 1] : "";
        char *end = NULL;

        if (strcmp(argv[i], "--trace") == 0) {
            options->trace = true;
        } else if (strcmp(argv[i], "--twice") == 0) {
            options->twice = true;
        } else if (strcmp(argv[i], "--plant") == 0) {
            if (!plant_find(argv[++i], &options->plant))
                return false;
        } else if (strcmp(argv[i], "--kind") == 0) {
            if (!kind_add(options, argv[++i]))
                return false;
        } else if (strcmp(argv[i], "--cold") == 0) {
            if (!kind_add(options, "cold"))
                return false;
        } else if (strcmp(argv[i], "--seed") == 0 || strcmp(argv[i], "--seeds") == 0) {
            options->seeds = value;
            i++;
        } else if (strcmp(argv[i], "--steps") == 0) {
            options->steps = strtoull(argv[++i], &end, 10);
        } else {
            return false;
        }
        if (end && (*end != '\0' || *value == '\0'))
            return false;
    }
    return seeds_are_good(options->seeds);
}

/* In a process of its own, which ends with what crashed nodes had allocated. */
static void run_apart(const struct options *options, uint64_t seed)
{
    pid_t child = fork();
    int status = 0;

    if (child < 0) {
        perror("sim: fork");
        exit(2);
    }
    if (child == 0) {
        run_seed(options, seed);
        exit(0);
    }
    while (waitpid(child, &status, 0) < 0)
        GF_ASSERT(errno == EINTR);
    if (WIFSIGNALED(status)) {
        signal(WTERMSIG(status), SIG_DFL);
        raise(WTERMSIG(status));
    }
    if (status != 0) /* a sanitizer's */
        exit(WEXITSTATUS(status));
}

int main(int argc, char **argv)
{
    struct options options = {.program = argv[0], .seeds = "1", .steps = STEPS_DEFAULT};
    uint64_t first;
    uint64_t last;

    if (!options_parse(&options, argc, argv))
        return usage();
    gf_signals_block(); /* SHUTDOWN raises one at its own process */
    signal(SIGABRT, on_signal);
    signal(SIGSEGV, on_signal);
    signal(SIGBUS, on_signal);
    while (seeds_next(&options.seeds, &first, &last)) {
        if (first == last)
            run_seed(&options, first);
        for (uint64_t seed = first; first < last && seed <= last; seed++)
            run_apart(&options, seed);
    }
    return 0;
}
