/* Grows a cluster, and counts. See census.h. */
#include "sim/spread/census.h"

#include <stdio.h>

#include "sim/spread/course.h"

#define IDLE_SENDS_MAX 600 /* per node and second */

static int64_t memory_of(struct gf_server *server)
{
    int64_t size = 0;

    for (int kind = 0; kind < GF_MEMORY_KINDS_COUNT; kind++)
        size += gf_server_memory_of(server, (enum gf_memory_kind)kind);
    return size;
}

static void counts_print(struct sim_cluster *cluster)
{
    const uint64_t seconds = 15; /* a multiple of the time between two pings of a relay */
    uint64_t sends[SIM_MACHINES_MAX];
    uint64_t sends_sum = 0, sends_max = 0, sockets_sum = 0, sockets_max = 0;
    int64_t memory_sum = 0, memory_max = 0;
    struct gf_buf map = {0};

    for (uint32_t seat = 0; seat < cluster->size; seat++)
        sends[seat] = cluster->members[seat].node.machine.sends_count;
    sim_cluster_run(cluster, seconds * SIM_S);
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        const struct sim_machine *machine = &cluster->members[seat].node.machine;
        uint64_t count = machine->sends_count - sends[seat];
        int64_t memory = memory_of(&cluster->members[seat].node.server);
        uint64_t sockets = 0;

        for (int i = 0; i < SIM_HANDLES_MAX; i++)
            sockets += machine->handles[i] && machine->handles[i]->connection;
        memory_sum += memory;
        memory_max = memory > memory_max ? memory : memory_max;
        sends_sum += count;
        sends_max = count > sends_max ? count : sends_max;
        sockets_sum += sockets;
        sockets_max = sockets > sockets_max ? sockets : sockets_max;
    }
    gf_cluster_map_format(&sim_health_worker(cluster->members, 0)->directory->map, &map);
    printf("%2u nodes: idle messages per node and second %.0f (most %.0f), connections per node "
           "%.0f (most %.0f), KiB per node %.0f (most %.0f), map %zu bytes\n",
           cluster->size, (double)sends_sum / (double)(seconds * cluster->size),
           (double)sends_max / (double)seconds, (double)sockets_sum / cluster->size,
           (double)sockets_max, (double)memory_sum / 1024 / cluster->size,
           (double)memory_max / 1024, map.size);
    gf_buf_deinit(&map);
    if (sends_sum > IDLE_SENDS_MAX * seconds * cluster->size)
        sim_fail(cluster->world, "an idle cluster does not come to rest");
}

/* DBSIZE makes a node call all others. */
static void relays_open(struct sim_cluster *cluster)
{
    struct sim_cache_user *admin = &sim_course.users.all[SIM_OPERATOR];

    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        sim_cache_user_connect(admin, &cluster->members[seat]);
        sim_cache_call_send(sim_cache_call_create(admin), "DBSIZE");
        sim_course_await(cluster, sim_course_answers_lack);
    }
    sim_client_close(&admin->client, false);
}

void sim_census_play(struct sim_cluster *cluster)
{
    static const uint32_t sizes[] = {3, 9, SIM_MACHINES_MAX};

    sim_course.users.are_paused = true;
    for (size_t i = 0; i < GF_COUNT(sizes); i++) {
        uint32_t moves_count, copies_count;

        while (cluster->size + 1 < sizes[i])
            sim_course_add(cluster);
        sim_course_await(cluster, sim_health_lack);
        moves_count = sim_course.health.moves_count;
        copies_count = sim_course.health.copies_count;
        if (cluster->size < sizes[i]) {
            sim_course_add(cluster);
            sim_course_await(cluster, sim_health_lack);
            printf("%2u nodes: the last join has moved %u of %u partitions, and %u copies\n",
                   cluster->size, sim_course.health.moves_count - moves_count, cluster->partitions,
                   sim_course.health.copies_count - copies_count);
        }
        relays_open(cluster);
        counts_print(cluster);
    }
}
