/* The command line of sim_cluster and sim_spread: plays seeds. README.md describes the options. */
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "sim/clock.h"
#include "sim/cluster/episodes.h"
#include "support/seeds.h"

struct options {
    const char *program;
    const char *seeds;   /* support/seeds.h */
    const char *episode; /* or NULL */
    bool log;
    bool trace;
    bool twice;
    bool witness; /* in every seed */
    bool copies;  /* likewise */
    bool tls;     /* likewise */
    bool compare; /* likewise */
    bool batches; /* likewise */
    bool cold;    /* likewise */
    bool defrag;  /* likewise */
    bool keep_going;
};

/* Returns the hash of all steps. */
static uint64_t run_once(const struct options *options, uint64_t seed)
{
    static struct sim_world world;
    static struct sim_clock clock;
    static struct sim_cluster cluster;
    uint64_t answers_count;

    gf_signals_block(); /* a server that restarts raises one at its own process */
    sim_world_init(&world, seed);
    sim_clock_init(&clock, &world);
    world.trace = options->trace;
    world.kind.crashes = !sim_one_in(&world, 10) || options->episode;
    world.kind.pieces = !options->episode && world.seed % 2 == 1;
    world.kind.cold = options->cold;
    world.kind.defrag = options->defrag;
    sim_cluster_init(&cluster, &world, options->log || options->trace);
    if (options->witness)
        sim_cluster_draw_witnesses(&cluster);
    cluster.has_copies = options->copies;
    cluster.is_encrypted = options->tls;
    cluster.compares = options->compare;
    cluster.has_batches = options->batches || (!options->episode && seed % 3 != 1);
    answers_count = sim_episodes_play(&cluster, options->episode);
    sim_cluster_deinit(&cluster);
    sim_world_deinit(&world);
    if (!options->keep_going)
        printf("seed %" PRIu64 ": %u nodes, %u partitions, %" PRIu64 " answers in %" PRIu64
               " ms, %" PRIu64 " steps, hash %016" PRIx64 "\n",
               seed, cluster.size, cluster.partitions, answers_count,
               (uint64_t)(world.now_ns / SIM_MS), world.steps, world.hash);
    return world.hash;
}

static void failure_print(const struct options *options, uint64_t seed, FILE *errors)
{
    char line[512];

    rewind(errors);
    printf("seed %" PRIu64 ": %s", seed,
           fgets(line, sizeof(line), errors) ? line : "sim: FAILED: the server has crashed\n");
    if (options->keep_going)
        return;
    while (fgets(line, sizeof(line), errors))
        printf("%s", line);
    printf("sim: repeat with: %s --seed %" PRIu64 "%s%s%s%s%s%s%s%s%s --log\n", options->program,
           seed, options->episode ? " --episode " : "", options->episode ? options->episode : "",
           options->witness ? " --witness" : "", options->copies ? " --copies" : "",
           options->tls ? " --tls" : "", options->compare ? " --compare" : "",
           options->batches ? " --batches" : "", options->cold ? " --cold" : "",
           options->defrag ? " --defrag" : "");
}

/* In a process of its own, because what crashed nodes have allocated would change the next run.
 * ret_hash is in shared memory. */
static bool passes_apart(const struct options *options, uint64_t seed, uint64_t *ret_hash)
{
    FILE *errors = tmpfile();
    pid_t child = errors ? fork() : -1;
    int status = 0;

    if (child < 0) {
        perror(options->program);
        exit(2);
    }
    if (child == 0) {
        dup2(fileno(errors), STDERR_FILENO);
        *ret_hash = run_once(options, seed);
        exit(0);
    }
    while (waitpid(child, &status, 0) < 0)
        GF_ASSERT(errno == EINTR);
    if (status != 0)
        failure_print(options, seed, errors);
    fclose(errors);
    return status == 0;
}

static bool passes(const struct options *options, uint64_t seed)
{
    size_t size = 2 * sizeof(uint64_t);
    uint64_t *hashes = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    bool has_passed;

    GF_ASSERT(hashes != MAP_FAILED);
    has_passed = passes_apart(options, seed, &hashes[0]);
    if (has_passed && options->twice &&
        (!passes_apart(options, seed, &hashes[1]) || hashes[0] != hashes[1])) {
        printf("seed %" PRIu64 ": sim: FAILED: the run was not the same twice\n", seed);
        has_passed = false;
    }
    munmap(hashes, size);
    return has_passed;
}

static bool options_parse(struct options *options, char **words)
{
    for (; *words; words++) {
        if (strcmp(*words, "--log") == 0)
            options->log = true;
        else if (strcmp(*words, "--trace") == 0)
            options->trace = true;
        else if (strcmp(*words, "--twice") == 0)
            options->twice = true;
        else if (strcmp(*words, "--witness") == 0)
            options->witness = true;
        else if (strcmp(*words, "--copies") == 0)
            options->copies = true;
        else if (strcmp(*words, "--tls") == 0)
            options->tls = true;
        else if (strcmp(*words, "--compare") == 0)
            options->compare = true;
        else if (strcmp(*words, "--batches") == 0)
            options->batches = true;
        else if (strcmp(*words, "--cold") == 0)
            options->cold = true;
        else if (strcmp(*words, "--defrag") == 0)
            options->defrag = true;
        else if (strcmp(*words, "--keep-going") == 0)
            options->keep_going = true;
        else if (words[1] && strcmp(*words, "--episode") == 0 && sim_episode_exists(words[1]))
            options->episode = *++words;
        else if (words[1] && (strcmp(*words, "--seed") == 0 || strcmp(*words, "--seeds") == 0))
            options->seeds = *++words;
        else
            return false;
    }
    return seeds_are_good(options->seeds);
}

int main(int argc, char **argv)
{
    struct options options = {.program = argv[0], .seeds = "1"};
    uint64_t first, last;
    uint64_t played = 0;
    uint64_t failed = 0;

    if (argc < 1 || !options_parse(&options, argv + 1)) {
        fprintf(stderr, "options: --seed N | --seeds A..B,C [--keep-going] [--twice] "
                        "[--log] [--trace] [--episode NAME] [--witness] [--copies] [--tls] "
                        "[--compare] [--batches] [--cold] [--defrag]\n");
        return 2;
    }
    setvbuf(stdout, NULL, _IOLBF, 0);
    if (!strpbrk(options.seeds, ".,") && !options.twice) { /* in this process, for a debugger */
        (void)run_once(&options, strtoull(options.seeds, NULL, 10));
        return 0;
    }
    while (seeds_next(&options.seeds, &first, &last)) {
        for (uint64_t seed = first; seed <= last && (failed == 0 || options.keep_going); seed++) {
            failed += !passes(&options, seed);
            played++;
        }
    }
    printf("%" PRIu64 " seeds, %" PRIu64 " failed\n", played, failed);
    return failed > 0;
}
