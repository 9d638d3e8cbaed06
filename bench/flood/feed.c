/* feed: a node without sockets, whose cores feed themselves prepared pipelines (feeder.h).
 *
 * So all CPUs are the server's. With --one-thread, the main thread turns all cores in order, and
 * `valgrind --tool=callgrind --toggle-collect='node_measure*'` counts the instructions of a node
 * that has more cores than the machine.
 */
#include <err.h>
#include <stdlib.h>
#include <unistd.h>

#include "bench/flood/feeder.h"
#include "shards/server.h"

#define POLL_US 2000
#define STOPPING_STEP_NS 10000000u   /* of the cores' clock: a shutdown takes several ticks */
#define PATIENCE_PER_KEY_NS 1000000u /* a debug build under valgrind needs less */

struct node {
    struct gf_feeder feeders[GF_CORES_MAX];
    struct gf_server server;
    struct gf_feeding feed;
    struct gf_thread threads[GF_CORES_MAX];
    struct gf_driver *driver; /* the main thread's; owned */
};

static bool node_has_threads(const struct node *node)
{
    return node->feed.options.one_thread_keys == 0;
}

/* `argv` has the server's options, from index 1. */
static void node_init(struct node *node, int argc, char **argv)
{
    struct gf_driver_options options = {.recv_buffer_size = 4096, .recv_buffer_count = 1};
    struct gf_buf warnings = {0};
    struct gf_settings_source source = {
        .argc = argc, .argv = argv, .environment = environ, .warnings = &warnings};
    struct gf_settings settings;
    enum gf_settings_action action;
    const char *config_path;
    char why[1024];

    if (gf_driver_epoll_create(&options, &node->driver) != GF_OK)
        errx(EXIT_FAILURE, "out of file descriptors");
    source.driver = node->driver;
    if (gf_settings_load(&settings, &source, &action, &config_path, why, sizeof(why)) != GF_OK)
        errx(EXIT_FAILURE, "%s", why);
    settings.port = 0; /* nothing listens */
    settings.durability = GF_DURABILITY_NONE;
    settings.gather_load = false;
    if (!node_has_threads(node))
        settings.io_driver = GF_IO_EPOLL; /* valgrind does not follow io_uring */
    if (gf_server_init(&node->server, &settings, node->driver, why, sizeof(why)) != GF_OK)
        errx(EXIT_FAILURE, "%s", why);
    node->server.open_module = gf_plugin_open;
    node->server.memory_size = gf_machine_memory_limit();
    if (gf_server_load(&node->server, node->driver, why, sizeof(why)) != GF_OK)
        errx(EXIT_FAILURE, "%s", why);
    gf_settings_deinit(&settings);
    gf_buf_deinit(&warnings);
}

static int core_start(struct gf_core *core, void *server)
{
    struct node *node = gf_container(server, struct node, server);

    if (gf_server_thread(server, core->id).start(core, server) != GF_OK)
        errx(EXIT_FAILURE, "core %u did not start", core->id);
    gf_feeder_init(&node->feeders[core->id], &node->feed, &node->server.workers[core->id]);
    return GF_OK;
}

static void node_start(struct node *node)
{
    uint16_t count = node->server.cores_count;
    bool may_pin = gf_machine_own_cpus() == count; /* as the server decides */

    for (uint16_t id = 0; id < count; id++) {
        struct gf_thread *thread = &node->threads[id];

        *thread = gf_server_thread(&node->server, id);
        thread->start = core_start;
        thread->pin = thread->pin && may_pin && gf_machine_lets_pin();
        if (!node_has_threads(node))
            core_start(thread->core, thread->context);
    }
    if (node_has_threads(node) && gf_threads_start(node->threads, count) != GF_OK)
        errx(EXIT_FAILURE, "out of threads");
}

/* One turn of each core. Returns false once all have stopped. */
static bool node_turn(struct node *node)
{
    bool runs = false;

    for (uint16_t id = 0; id < node->server.cores_count; id++) {
        struct gf_core *core = &node->server.cores[id];

        runs |= !core->stopping;
        gf_core_enter(core);
        gf_core_turn(core, false);
    }
    return runs;
}

/* Returns the nanoseconds that the stage took. */
static uint64_t node_run(struct node *node, enum gf_feeder_stage stage)
{
    const struct gf_flood_options *options = &node->feed.options;
    uint64_t limit_ns = (options->duration_ms + GF_FLOOD_PATIENCE_S * 1000) * UINT64_C(1000000) +
                        (uint64_t)options->one_thread_keys * PATIENCE_PER_KEY_NS;
    uint64_t start_ns = node->driver->ops->now_ns(node->driver);
    uint64_t took_ns;

    atomic_store(&node->feed.busy_count, node->server.cores_count);
    atomic_store(&node->feed.stage, stage);
    do {
        if (node_has_threads(node))
            usleep(POLL_US);
        else
            node_turn(node);
        took_ns = node->driver->ops->now_ns(node->driver) - start_ns;
        if (took_ns > limit_ns)
            errx(EXIT_FAILURE, "replies are missing, or too short");
    } while (atomic_load(&node->feed.busy_count) > 0);
    return took_ns;
}

/* callgrind finds this function by its name. */
static __attribute__((noinline)) void node_measure(struct node *node)
{
    uint64_t took_ns = node_run(node, GF_FEEDER_MEASURE);
    struct gf_flood_tally sum = {0};

    for (uint16_t id = 0; id < node->server.cores_count; id++) {
        sum.commands_count += node->feeders[id].tally.commands_count;
        sum.keys_count += node->feeders[id].tally.keys_count;
    }
    gf_flood_tally_print(&sum, took_ns);
}

static void node_stop(struct node *node)
{
    atomic_store(&node->server.stopping, 1);
    if (node_has_threads(node)) {
        gf_threads_join(node->threads, node->server.cores_count);
        return;
    }
    while (node_turn(node))
        node->feed.clock_ns += STOPPING_STEP_NS;
    for (uint16_t id = 0; id < node->server.cores_count; id++) {
        struct gf_thread *thread = &node->threads[id];

        gf_core_enter(thread->core);
        thread->stopped(thread->core, thread->context);
    }
}

static void node_deinit(struct node *node)
{
    for (uint16_t id = 0; id < node->server.cores_count; id++)
        gf_feeder_deinit(&node->feeders[id]);
    gf_server_deinit(&node->server);
    node->driver->ops->destroy(node->driver);
}

int main(int argc, char **argv)
{
    struct node node = {0};
    int own_count = gf_flood_options_parse(&node.feed.options, argc, argv);

    gf_memory_start();
    gf_pipelines_init(&node.feed.pipelines, &node.feed.options);
    node_init(&node, argc - own_count, argv + own_count);
    node_start(&node);
    node_run(&node, GF_FEEDER_FILL);
    node_run(&node, GF_FEEDER_WARM);
    node_measure(&node);
    node_stop(&node);
    node_deinit(&node);
    gf_pipelines_deinit(&node.feed.pipelines);
    return EXIT_SUCCESS;
}
