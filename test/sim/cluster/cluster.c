/* Starts the nodes, and takes them down. See cluster.h. */
#include "sim/cluster/cluster.h"

#include <stdarg.h>
#include <stdio.h>

#include "shards/base/partitions/release.h"
#include "sim/driver_sim.h"
#include "sim/stubs.h"

#define PIECE_SIZE 8u /* bytes: any table, long list or stream takes many pieces */
#define DRIFT_MAX_PPM 3000
#define INVARIANTS_STEPS 128 /* between two checks of all nodes */
#define SPREAD_OPTIONS                                                                             \
    "cluster-leaders spread\nnotify-keyspace-events \"\"\n"                                        \
    "set-max-intset-entries 2\nlist-max-listpack-size 2\n"
#define CACHE_OPTIONS SPREAD_OPTIONS "cluster-copies 1\ndurability none\n"
#define COPIES_OPTIONS                                                                             \
    SPREAD_OPTIONS "cluster-copies %u\ncluster-zone \"%.*s\"\ncluster-replace-after 3\n"

void sim_cluster_say(const struct sim_cluster *cluster, const char *format, ...)
{
    va_list arguments;

    if (!cluster->prints_log)
        return;
    printf("%10.3f ", (double)cluster->world->now_ns / 1e6);
    va_start(arguments, format);
    vprintf(format, arguments);
    va_end(arguments);
    printf("\n");
}

uint64_t sim_cluster_span(const struct sim_cluster *cluster, uint32_t timeouts)
{
    return sim_size(cluster->world, timeouts * cluster->timeout_ns);
}

/* ---- one node -------------------------------------------------------------------------------- */

/* No fault makes a node fail on an entry or an abort, or accuse a peer or a client. */
static void line_check(struct sim_member *member, const char *line)
{
    static const char *const alarms[] = {"cannot be applied", "it has sent",
                                         "it claims",         "its log differs",
                                         "it acknowledges",   "an old copy",
                                         "it cannot undo",    "client-output-buffer-limit",
                                         "bad record mac",    "differs from its leader"};

    if (member->is_old_copy && strstr(line, "an old copy")) {
        member->is_old_copy = false;
        return;
    }
    if (member->cluster->may_fail_entries &&
        (strstr(line, "cannot be applied") || strstr(line, "differs from its leader")))
        return;
    if (member->cluster->founders == 0 && strstr(line, "no memory for it"))
        return;
    for (size_t i = 0; i < GF_COUNT(alarms); i++) {
        if (strstr(line, alarms[i]))
            sim_fail(member->node.world, "node %u says: %s", member->seat, line);
    }
}

static void member_logged(struct sim_node *node)
{
    struct sim_member *member = gf_container(node, struct sim_member, node);
    const char *text = node->said;

    node->said[strcspn(node->said, "\n")] = '\0';
    text += strcspn(text, "dinw"); /* to the level, past process and time */
    if (strncmp(text, "info client", 11) != 0 || node->world->trace)
        sim_cluster_say(member->cluster, "node %u: %s", member->seat, text);
    line_check(member, text);
}

static void config_write(const struct sim_member *member, struct sim_disk *disk)
{
    const struct sim_cluster *cluster = member->cluster;
    const char *prefix = cluster->has_names ? "node-" : "10.0.0.";
    char spread_options[256] = CACHE_OPTIONS;
    char peers[128] = "";
    char text[1024];

    if (cluster->has_copies)
        snprintf(spread_options, sizeof(spread_options), COPIES_OPTIONS, cluster->copies,
                 cluster->zones > 0, &"abcd"[member->zone]);
    if (member->peers > 1)
        snprintf(peers, sizeof(peers),
                 "cluster-secret-file /secret\npeers %s{0..%u}\nnode-name %s%u\n", prefix,
                 member->peers - 1, prefix, member->seat);
    snprintf(text, sizeof(text),
             "%sdir /data\nprotected-mode no\npin-cores no\nnotify-keyspace-events %s\n"
             "cluster-election-timeout %u\ncores %u\npartitions %u\ndurability %s\ndatabases 3\n"
             "maxmemory %umb\nmaxmemory-policy volatile-%s\nset-max-listpack-entries 4\n%s%s%s",
             peers, cluster->has_batches ? "\"\"" : "E$", (unsigned)(cluster->timeout_ns / SIM_MS),
             member->cores, cluster->partitions, cluster->is_async ? "async" : "sync",
             cluster->maxmemory_mb,
             cluster->world->kind.cold && cluster->world->seed % 4 < 2 ? "hits" : "random",
             cluster->founders > 0 && !member->is_outsider ? spread_options : "",
             cluster->compares ? "cluster-compare-interval 1\n" : "",
             member->options ? member->options : "");
    SIM_CHECK(disk->world, sim_disk_replace(disk, "/gofish.conf", gf_bytes_of(text)) == GF_OK);
}

/* From a machine of its own, because the node's disk may be full or about to fail. */
static void settings_load(const struct sim_member *member, struct gf_settings *settings)
{
    char *words[] = {(char[]){"gofish"}, (char[]){"--config"}, (char[]){"/gofish.conf"}, NULL};
    struct gf_settings_source source = {.argc = 3, .argv = words, .environment = &words[3]};
    struct sim_machine machine;
    enum gf_settings_action action;
    const char *path;
    char why[512];

    sim_machine_init(&machine, member->cluster->world, 0);
    config_write(member, &machine.disk);
    source.driver = sim_driver_create(&machine, NULL);
    if (gf_settings_load(settings, &source, &action, &path, why, sizeof(why)) != GF_OK)
        sim_fail(machine.world, "%s", why);
    sim_driver_drop(source.driver);
    sim_machine_deinit(&machine);
    if (!member->cluster->is_encrypted)
        settings->cluster_encryption = GF_ENCRYPTION_NO;
    if (member->cluster->slice_elements > 0)
        settings->command_slice_elements = member->cluster->slice_elements;
    if (machine.world->kind.pieces) {
        settings->log_piece_size = PIECE_SIZE;
        settings->stream_node_max_entries = 2;
    }
}

static void module_add(struct gf_server *server, const struct gf_module *module)
{
    char why[256];

    GF_ASSERT(gf_plugin_set_add(&server->plugins_newest, module, "", why, sizeof(why)) == GF_OK);
    server->plugins = server->plugins_newest;
}

static void member_start(struct sim_event *event)
{
    struct sim_member *member = gf_container(event, struct sim_member, start);
    struct sim_machine *machine = &member->node.machine;
    uint64_t size_max = machine->disk.size_max;
    struct gf_settings settings;

    sim_cluster_say(member->cluster, "node %u starts with %u cores%s", member->seat, member->cores,
                    member->is_witness ? ", as a witness" : "");
    settings_load(member, &settings);
    machine->uptime_ns = sim_size(machine->world, 100000 * SIM_S);
    machine->disk.size_max = UINT64_MAX; /* the small files of a new directory always fit */
    settings.script_trust_tags = member->cluster->trusts_scripts;
    settings.release = member->release;
    settings.cluster_hold_version = member->holds_version ? GF_RELEASE_OLDEST : 0;
    settings.cluster_witness = member->is_witness;
    member->runs = sim_node_start(&member->node, &settings);
    if (member->runs && member->module)
        module_add(&member->node.server, member->module);
    machine->disk.size_max = size_max;
    gf_settings_deinit(&settings);
    sim_member_rest(member, 0);
}

void sim_member_rest(struct sim_member *member, uint64_t rest_ns)
{
    member->rest_ns = rest_ns;
    sim_cancel(member->node.world, &member->start);
    if (!member->runs)
        sim_schedule(member->node.world, &member->start, rest_ns);
}

void sim_member_crash(struct sim_member *member, bool power, uint64_t rest_ns)
{
    if (member->runs)
        sim_node_crash(&member->node, power);
    member->runs = false;
    sim_member_rest(member, rest_ns);
}

void sim_member_stop(struct sim_member *member, uint64_t rest_ns)
{
    if (member->runs)
        sim_node_stop(&member->node);
    sim_member_rest(member, rest_ns);
}

void sim_member_replace_disk(struct sim_member *member, const struct sim_disk *copy)
{
    struct sim_disk *disk = &member->node.machine.disk;

    sim_disk_deinit(disk);
    sim_disk_init(disk, member->node.world);
    if (copy)
        sim_disk_copy(disk, copy);
    else
        GF_ASSERT(sim_disk_replace(disk, "/secret", GF_BYTES("known to the simulated nodes")) ==
                  GF_OK);
}

const struct gf_view *sim_member_view(const struct sim_member *member)
{
    const struct gf_server *server = &member->node.server;

    if (!member->runs || member->is_outsider || member->node.started < server->cores_count ||
        server->charter.cluster == 0 || atomic_load(&server->has_left))
        return NULL;
    return &server->workers[0].view;
}

struct gf_worker *sim_member_enter(struct sim_member *member, uint16_t core)
{
    gf_core_enter(&member->node.server.cores[core]);
    gf_log_use(&member->node.log);
    sim_task_wake(&member->node.tasks[core]);
    return &member->node.server.workers[core];
}

static void leaks_check(const struct sim_member *member)
{
    const struct gf_server *server = &member->node.server;

    for (int kind = 0; kind < GF_MEMORY_KINDS_COUNT; kind++) {
        int64_t size = 0;

        for (uint16_t core = 0; core < server->cores_count; core++)
            size += server->cores[core].memory.bytes[kind];
        if (size != 0 && kind != GF_MEMORY_OTHER) /* that has the cores themselves */
            sim_fail(member->node.world, "node %u leaks %lld bytes of kind %d", member->seat,
                     (long long)size, kind);
    }
}

/* A process may give up only because of its disk. */
static void member_follow(struct sim_member *member)
{
    struct sim_cluster *cluster = member->cluster;
    struct sim_node *node = &member->node;
    const struct sim_disk *disk = &node->machine.disk;

    if (node->machine.ended || disk->dead) {
        bool is_full = cluster->may_refuse_writes &&
                       (strstr(node->said, "disk is full") || strstr(node->said, "no space left"));

        if (!disk->dead && !disk->refused && !is_full && !sim_stubs_have_ended(node))
            sim_fail(node->world, "node %u has ended: %s", member->seat, node->said);
        sim_cluster_say(cluster, "node %u has died", member->seat);
        sim_member_crash(member, false, member->rest_ns + sim_cluster_span(cluster, 2));
    } else if (node->tasks[0].state == SIM_TASK_ENDED && sim_node_has_stopped(node)) {
        sim_cluster_say(cluster, "node %u has stopped", member->seat);
        if (!atomic_load(&node->server.restarts) && member->rest_ns == 0)
            sim_fail(node->world, "node %u has stopped by itself", member->seat);
        leaks_check(member);
        sim_node_end(node);
        SIM_CHECK(node->world, node->machine.open_count == 0);
        member->runs = false;
        sim_member_rest(member, member->rest_ns);
    }
}

/* ---- all nodes ------------------------------------------------------------------------------- */

struct sim_member *sim_cluster_find(struct sim_cluster *cluster,
                                    bool (*matches)(const struct gf_worker *worker))
{
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        const struct gf_server *server = &cluster->members[seat].node.server;

        if (!sim_member_view(&cluster->members[seat]))
            continue;
        for (uint16_t core = 0; core < server->cores_count; core++) {
            if (server->workers[core].durable.open && matches(&server->workers[core]))
                return &cluster->members[seat];
        }
    }
    return NULL;
}

static bool core_print(const struct gf_worker *worker)
{
    const struct gf_view *view = &worker->view;

    printf("node %u core %u: role %d, leader %u, flags %#x\n", view->self, worker->core->id,
           view->role, view->leader, view->seats[view->self].status.flags);
    sim_groups_print(worker->durable.replicas);
    return false;
}

_Noreturn void sim_cluster_fail(struct sim_cluster *cluster, const char *symptom)
{
    if (cluster->prints_log)
        (void)sim_cluster_find(cluster, core_print);
    sim_fail(cluster->world, "%s", symptom);
}

static bool core_follow(const struct gf_worker *worker)
{
    const struct sim_member *member = gf_container(worker->server, struct sim_member, node.server);
    struct sim_cluster *cluster = member->cluster;
    const char *violation = sim_groups_check(worker->durable.replicas, cluster->groups,
                                             cluster->size, member->node.machine.processes);

    if (violation)
        sim_cluster_fail(cluster, violation);
    if (cluster->tail_size > 0) /* again and again, because each tick computes it anew */
        worker->server->workers[worker->core->id].durable.waiting_max = cluster->tail_size;
    return false;
}

void sim_cluster_step(struct sim_cluster *cluster)
{
    struct sim_world *world = cluster->world;

    if (cluster->may_refuse_writes)
        world->full_ns = world->now_ns;
    SIM_CHECK(world, sim_world_step(world));
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        if (cluster->members[seat].runs)
            member_follow(&cluster->members[seat]);
    }
    if (world->steps % INVARIANTS_STEPS == 0 && cluster->founders == 0)
        (void)sim_cluster_find(cluster, core_follow);
    if (cluster->stepped)
        cluster->stepped(cluster);
}

static void alarm_fire(struct sim_event *event)
{
    (void)event;
}

void sim_cluster_run(struct sim_cluster *cluster, uint64_t duration_ns)
{
    struct sim_event alarm = {.fire = alarm_fire};

    sim_schedule(cluster->world, &alarm, duration_ns);
    while (sim_is_scheduled(&alarm))
        sim_cluster_step(cluster);
}

struct sim_member *sim_cluster_leader(struct sim_cluster *cluster)
{
    struct sim_member *leader = NULL;
    uint64_t term = 0;

    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        const struct gf_view *view = sim_member_view(&cluster->members[seat]);

        if (view && view->role == GF_ROLE_LEADER && view->seats[seat].status.term >= term) {
            term = view->seats[seat].status.term;
            leader = &cluster->members[seat];
        }
    }
    return leader;
}

/* Mild enough for a leader to stay in office. Everything worse is a fault, and ends. */
static void climate_draw(struct sim_world *world)
{
    struct sim_climate *climate = &world->climate;

    climate->delay_max_ns = 10 * SIM_US + sim_size(world, 500 * SIM_US);
    climate->turn_max_ns = sim_size(world, 20 * SIM_US);
    climate->stall_one_in = sim_one_in(world, 2) ? 500 : 0;
    climate->stall_max_ns = sim_size(world, 10 * SIM_MS);
    climate->piece_max = sim_one_in(world, 4) ? 1500 : 16384;
    climate->window_max = 262144;
    climate->reset_one_in = 0;
    world->kind.segment_size = GF_FILE_BLOCK * (uint32_t)(7 + sim_size(world, 32));
}

static void settings_draw(struct sim_cluster *cluster)
{
    static const uint32_t partitions[] = {1, 4, 4, 4, 4, 4, 8, 8, 8, 16};
    static const uint32_t elements[] = {0, 1, 5, 30};
    struct sim_world *world = cluster->world;

    cluster->size = sim_one_in(world, 5) ? 5 : 3;
    cluster->partitions = partitions[sim_below(world, GF_COUNT(partitions))];
    if (sim_one_in(world, 40))
        cluster->partitions = SIM_CLUSTER_PARTITIONS_MAX;
    cluster->cores_max = sim_one_in(world, 3) ? SIM_CLUSTER_CORES_MAX : 2;
    if (cluster->partitions == 1)
        cluster->cores_max = 1;
    cluster->slice_elements = elements[sim_below(world, GF_COUNT(elements))];
    cluster->maxmemory_mb = sim_one_in(world, 2) ? 24 : 0;
    cluster->tail_size = sim_one_in(world, 4) ? GF_FILE_BLOCK : 0;
    cluster->bad_clock = (uint32_t)sim_below(world, cluster->size);
    cluster->timeout_ns = (sim_one_in(world, 2) ? 250 : 500) * SIM_MS;
    cluster->is_async = sim_one_in(world, 6);
    cluster->has_names = sim_one_in(world, 4);
}

void sim_cluster_init(struct sim_cluster *cluster, struct sim_world *world, bool prints_log)
{
    memset(cluster, 0, sizeof(*cluster));
    cluster->world = world;
    cluster->prints_log = prints_log;
    climate_draw(world);
    settings_draw(cluster);
}

void sim_cluster_draw_witnesses(struct sim_cluster *cluster)
{
    while ((uint32_t)__builtin_popcount(cluster->witnesses) < cluster->size / 2)
        cluster->witnesses |= 1u << sim_below(cluster->world, cluster->size);
}

struct sim_member *sim_cluster_add(struct sim_cluster *cluster)
{
    struct sim_world *world = cluster->world;
    uint32_t seat = cluster->network.count;
    struct sim_member *member = &cluster->members[seat];
    struct sim_machine *machine = &member->node.machine;

    cluster->size += seat == cluster->size;
    sim_node_init(&member->node, world, seat);
    sim_network_join(&cluster->network, machine);
    machine->drift_ppm = (int64_t)sim_below(world, 2 * DRIFT_MAX_PPM) - DRIFT_MAX_PPM;
    machine->wall_offset_us = (int64_t)sim_cluster_span(cluster, 1) / 1000;
    member->node.logged = member_logged;
    member->cluster = cluster;
    member->seat = seat;
    member->is_witness = seat < GF_SEATS_MAX && (cluster->witnesses >> seat & 1);
    member->peers = cluster->founders > 0 ? cluster->founders : cluster->size;
    member->cores = 1 + (uint32_t)sim_below(world, cluster->cores_max);
    if (cluster->zones > 0)
        member->zone = (seat + sim_one_in(world, 4)) % cluster->zones;
    member->start.fire = member_start;
    sim_member_replace_disk(member, NULL);
    sim_member_rest(member, sim_cluster_span(cluster, 1));
    return member;
}

void sim_cluster_deinit(struct sim_cluster *cluster)
{
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        sim_cancel(cluster->world, &cluster->members[seat].start);
    while (sim_world_step(cluster->world))
        continue;
    for (uint32_t seat = 0; seat < cluster->network.count; seat++)
        sim_node_deinit(&cluster->members[seat].node);
}
