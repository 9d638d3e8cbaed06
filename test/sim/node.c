/* A server on simulated cores: started, looked at from outside, stopped. */
#include "sim/node.h"

#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/hash.h"
#include "modules/keyspace/keyspace.h"
#include "modules/registry.h"
#include "shards/base/partitions/partition.h"
#include "shards/execution/jobs/job_fiber.h"
#include "shards/shutdown.h"
#include "shards/storage/memory/background.h"
#include "shards/worker.h"
#include "sim/client.h"
#include "sim/driver_sim.h"
#include "sim/stubs.h"

/* What a process that crashed had allocated is no leak. */
#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/lsan_interface.h>
#else
static void __lsan_disable(void)
{
}

static void __lsan_enable(void)
{
}
#endif

static int node_make_driver(struct gf_server *server, struct gf_driver **ret_driver)
{
    struct sim_node *node = (struct sim_node *)server;

    *ret_driver = sim_driver_create(&node->machine, node->world->running);
    return GF_OK;
}

static void node_log(struct gf_log *log, const char *line, size_t size)
{
    struct sim_node *node = log->context;

    if (!node->machine.ended) /* a line of a node that starts just then may go astray */
        snprintf(node->said, sizeof(node->said), "%.*s", (int)size, line);
    if (node->logged)
        node->logged(node);
    else if (node->world->trace)
        printf("%.*s", (int)size, line);
}

/* What core/thread.c's threads do, in the same order; the world's steps are their gate. */
static void node_core_main(struct sim_task *task)
{
    struct sim_node *node = gf_container(task - task->core->id, struct sim_node, tasks);
    struct gf_thread *thread = &node->threads[task->core->id];

    SIM_CHECK(node->world, thread->start(thread->core, thread->context) == GF_OK);
    sim_stubs_begin(&node->server.workers[task->core->id]);
    node->started++;
    while (node->started < node->server.cores_count)
        sim_task_wait(task, node->world->now_ns);
    gf_core_run(thread->core);
    thread->stopped(thread->core, thread->context);
    gf_core_enter(NULL);
}

void sim_node_init(struct sim_node *node, struct sim_world *world, uint32_t id)
{
    memset(node, 0, sizeof(*node));
    node->world = world;
    sim_machine_init(&node->machine, world, id);
    if (world->kind.crashes)
        __lsan_disable();
}

void sim_node_deinit(struct sim_node *node)
{
    if (node->world->kind.crashes)
        __lsan_enable();
    sim_machine_deinit(&node->machine);
}

bool sim_node_start(struct sim_node *node, const struct gf_settings *settings)
{
    struct sim_world *world = node->world;
    struct gf_settings own = *settings;
    char why[512];
    int error;

    own.defrag_eager = world->kind.defrag;
    if (world->kind.cold)
        sim_stubs_configure(node, &own);
    node->started = 0;
    memset(node->tasks, 0, sizeof(node->tasks));
    node->log = (struct gf_log){.level = GF_LOG_INFO, .write = node_log, .context = node};
    gf_log_use(&node->log);
    node->main_driver = sim_driver_create(&node->machine, NULL);
    error = gf_server_init(&node->server, &own, node->main_driver, why, sizeof(why));
    if (error != GF_OK && node->may_refuse && !node->machine.disk.dead)
        sim_disk_crash(&node->machine.disk, false);
    if (error != GF_OK && node->machine.disk.dead) {
        sim_driver_drop(node->main_driver);
        sim_disk_drop(&node->machine.disk);
        sim_disk_boot(&node->machine.disk);
        gf_log_use(NULL);
        return false;
    }
    if (error != GF_OK)
        sim_fail(world, "the server does not start: %s", why);
    node->server.make_driver = node_make_driver;
    node->server.settings.durability_segment_size = world->kind.segment_size;
    node->server.log = &node->log;
    for (uint16_t core = 0; core < node->server.cores_count; core++) {
        node->threads[core] = gf_server_thread(&node->server, core);
        node->tasks[core].core = &node->server.cores[core];
        node->tasks[core].log = &node->log;
        node->tasks[core].main = node_core_main;
        sim_task_start(world, &node->tasks[core]);
    }
    return true;
}

bool sim_node_is_serving(const struct sim_node *node)
{
    if (node->started < node->server.cores_count || atomic_load(&node->server.loading) > 0)
        return false;
    for (uint16_t core = 0; core < node->server.cores_count; core++) {
        if (!node->server.workers[core].listeners.accepting)
            return false;
    }
    return true;
}

/* Somebody has connected and was not accepted yet: a server without handles rests for a moment.
 * What he has sent will run. */
static bool is_called(const struct sim_node *node)
{
    for (int i = 0; i < SIM_HANDLES_MAX; i++) {
        const struct sim_socket *socket = node->machine.handles[i];

        if (socket && !socket->connection && !gf_list_empty(&socket->backlog))
            return true;
    }
    return false;
}

bool sim_node_is_quiet(const struct sim_node *node)
{
    bool quiet = true;

    if (is_called(node))
        return false;
    for (uint16_t core = 0; core < node->server.cores_count && quiet; core++) {
        gf_core_enter(&node->server.cores[core]); /* what is open goes to the disk */
        quiet = gf_shutdown_is_quiet(&node->server.workers[core]);
    }
    gf_core_enter(NULL);
    return quiet;
}

bool sim_node_is_paused(const struct sim_node *node)
{
    for (uint16_t core = 0; core < node->server.cores_count; core++) {
        if (node->server.workers[core].pause.until_ms != 0)
            return true;
    }
    return false;
}

bool sim_node_is_slicing(const struct sim_node *node)
{
    return sim_node_is_serving(node) && gf_slices_anywhere(node->server.workers);
}

bool sim_node_is_sending(const struct sim_node *node)
{
    for (uint16_t core = 0; core < node->server.cores_count; core++) {
        const struct gf_list *conns = &node->server.workers[core].conns;

        for (struct gf_link *link = gf_list_peek_front(conns); link;
             link = gf_list_next(conns, link)) {
            if (gf_conn_output_size(gf_container(link, struct gf_conn, link)) > 0)
                return true;
        }
    }
    return false;
}

static void partition_check(struct sim_node *node, const struct gf_partition *partition)
{
    SIM_CHECK(node->world, partition->owner == node->server.router.owners[partition->id]);
    for (uint32_t db = 0; db < partition->databases_count; db++) {
        if (partition->databases[db])
            gf_keyspace_check(partition->databases[db]);
    }
}

void sim_node_check(struct sim_node *node)
{
    struct gf_server *server = &node->server;

    SIM_CHECK(node->world, sim_node_is_quiet(node));
    for (uint16_t core = 0; core < server->cores_count; core++) {
        struct gf_worker *worker = &server->workers[core];

        SIM_CHECK(node->world, worker->conns_count == 0);
        SIM_CHECK(node->world, gf_list_empty(&worker->locks.waiting));
        for (uint32_t p = 0; p < server->router.partitions_count; p++) {
            SIM_CHECK(node->world, worker->locks.partitions[p].held == 0);
            SIM_CHECK(node->world, worker->locks.partitions[p].wanted == 0);
        }
        gf_timers_check(server->cores[core].timers);
    }
    for (uint32_t p = 0; p < server->router.partitions_count; p++)
        partition_check(node, server->partitions[p]);
    gf_pages_check(server->pages);
}

void sim_node_stop(struct sim_node *node)
{
    /* What gf_shutdown_wait does when a signal has come. */
    atomic_store(&node->server.stopping, 1);
}

bool sim_node_is_stopping(const struct sim_node *node)
{
    return atomic_load(&node->server.stopping) != 0;
}

/* Keys that a policy may choose from. */
static uint64_t node_evictable(const struct sim_node *node)
{
    const struct gf_server *server = &node->server;
    uint64_t count = 0;

    for (uint32_t p = 0; p < server->router.partitions_count; p++) {
        const struct gf_partition *partition = server->partitions[p];

        for (uint32_t db = 0; db < partition->databases_count; db++) {
            const struct gf_keyspace *keyspace = partition->databases[db];

            if (keyspace)
                count += node->world->kind.evicts_all ? gf_keyspace_count(keyspace)
                                                      : gf_keyspace_volatile_count(keyspace);
        }
    }
    return count;
}

bool sim_node_keeps_limit(struct sim_node *node)
{
    uint64_t limit = node->server.workers[0].settings.maxmemory;

    return limit == 0 || (uint64_t)gf_server_memory(&node->server) <= limit ||
           node_evictable(node) == 0;
}

bool sim_node_has_stopped(const struct sim_node *node)
{
    for (uint16_t core = 0; core < node->server.cores_count; core++) {
        if (node->tasks[core].state != SIM_TASK_ENDED)
            return false;
    }
    return true;
}

void sim_node_end(struct sim_node *node)
{
    int64_t data = 0;

    for (uint16_t core = 0; core < node->server.cores_count; core++) {
        data += node->server.cores[core].memory.bytes[GF_MEMORY_DATA];
        sim_task_release(&node->tasks[core]);
    }
    SIM_CHECK(node->world, data == 0);
    gf_server_deinit(&node->server);
    node->main_driver->ops->destroy(node->main_driver);
    sim_disk_crash(&node->machine.disk, true); /* what it has said it has, is safe */
    sim_disk_drop(&node->machine.disk);
    sim_disk_boot(&node->machine.disk);
    sim_cold_disk_drop(&node->machine.cold);
    gf_log_use(NULL);
}

void sim_node_crash(struct sim_node *node, bool power)
{
    struct sim_disk *disk = &node->machine.disk;

    sim_note(node->world, "the node crashes", power, node->machine.ended);
    if (!disk->dead)
        sim_disk_crash(disk, power);
    for (uint16_t core = 0; core < node->server.cores_count; core++) {
        sim_task_release(&node->tasks[core]);
        sim_driver_drop(node->server.cores[core].driver);
    }
    sim_driver_drop(node->main_driver);
    sim_driver_hang_up(&node->machine);
    sim_disk_drop(disk);
    sim_disk_boot(disk);
    sim_cold_disk_drop(&node->machine.cold);
    node->machine.ended = false;
    gf_log_use(NULL);
}

/* ---- What it holds ---- */

struct gf_keyspace *sim_node_keyspace(const struct sim_node *node, uint32_t db, struct gf_bytes key)
{
    return node->server.partitions[gf_router_partition(&node->server.router, key)]->databases[db];
}

struct gf_object *sim_node_find(const struct sim_node *node, uint32_t db, struct gf_bytes key)
{
    const struct gf_server *server = &node->server;
    const struct gf_partition *partition =
        server->partitions[gf_router_partition(&server->router, key)];

    if (!partition->databases[db])
        return NULL;
    return gf_keyspace_peek_key(partition->databases[db], gf_keyspace_hash(server->hash_seed, key),
                                key, gf_core_now_ms(&server->cores[partition->owner]));
}

struct digest {
    const struct gf_type *const *types;
    uint64_t db;
    uint64_t sum;
};

static void digest_visit(void *context, struct gf_object *object)
{
    struct digest *digest = context;
    const struct gf_type *type = digest->types[gf_object_type(object)];
    struct gf_bytes key = gf_object_key(object);

    if (gf_object_expire_ms(object) == 0)
        digest->sum ^= gf_hash64(key.data, key.size, type->digest(object, digest->db));
}

uint64_t sim_node_digest(const struct sim_node *node)
{
    const struct gf_server *server = &node->server;
    struct digest digest = {.types = gf_registry_types(server->plugins->registry)};

    for (uint32_t p = 0; p < server->router.partitions_count; p++) {
        const struct gf_partition *partition = server->partitions[p];

        for (digest.db = 0; digest.db < partition->databases_count; digest.db++)
            sim_stubs_scan(partition->databases[digest.db], digest_visit, &digest);
    }
    return digest.sum;
}

uint64_t sim_node_handovers(const struct sim_node *node)
{
    uint64_t sum = 0;

    for (uint16_t core = 0; core < node->server.cores_count; core++)
        sum += node->server.workers[core].counters.handovers;
    return sum;
}

void sim_node_back_off(struct sim_node *node)
{
    uint64_t core = sim_below(node->world, node->server.cores_count);
    struct gf_locks *locks = &node->server.workers[core].locks;

    if (node->tasks[core].state == SIM_TASK_ENDED || gf_locks_idle(locks))
        return;
    gf_core_enter(&node->server.cores[core]);
    node->world->running = &node->tasks[core]; /* who goes on may use the core's driver */
    (void)gf_locks_back_off(locks, GF_LOCK_ANY_KEY);
    node->world->running = NULL;
    sim_task_wake(&node->tasks[core]);
    gf_core_enter(NULL);
}

void sim_node_tidy(struct sim_node *node)
{
    uint64_t core = sim_below(node->world, node->server.cores_count);

    if (node->tasks[core].state == SIM_TASK_ENDED)
        return;
    gf_core_enter(&node->server.cores[core]);
    gf_background_poke(&node->server.workers[core]);
    sim_task_wake(&node->tasks[core]);
    gf_core_enter(NULL);
}

/* The last command that fits may bring all its keys. */
void sim_node_check_windows(const struct sim_node *node)
{
    const uint32_t limit = GF_CONN_REQUESTS_MAX + SIM_WORDS_MAX;

    for (uint16_t core = 0; core < node->server.cores_count; core++) {
        const struct gf_list *conns = &node->server.workers[core].conns;

        for (struct gf_link *link = gf_list_peek_front(conns); link;
             link = gf_list_next(conns, link)) {
            const struct gf_conn *conn = gf_container(link, struct gf_conn, link);

            if (conn->batched_count > limit || conn->requests_count > limit)
                sim_fail(node->world, "a connection has too much under way: %u keys, %u requests",
                         conn->batched_count, conn->requests_count);
        }
    }
}
