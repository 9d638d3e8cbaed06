/* See load.h. */
#include "sim/outside/load.h"

#include "sim/cluster/faults.h"
#include "sim/cluster/scenes/stage.h"

#define REWRITE_ROUNDS 30 /* between two rewrites, on average */

struct sim_member *sim_side_draw(struct sim_side side)
{
    return side.first + sim_below(side.first->node.world, side.count);
}

void sim_side_insist(struct sim_side side, const char *request, const char *expected)
{
    sim_side_insist_either(side, request, expected, NULL);
}

void sim_side_insist_either(struct sim_side side, const char *request, const char *expected,
                            const char *repeated)
{
    struct sim_cluster *cluster = side.first->cluster;
    struct sim_probe probe;

    for (uint32_t i = 0; i < SIM_LOAD_PATIENCE; i++) {
        sim_probe_open(&probe, sim_side_draw(side));
        sim_probe_send(&probe, "%s", request);
        (void)sim_probe_wait(&probe, SIM_LOAD_PATIENCE);
        sim_probe_close(&probe);
        if (probe.is_answered && strncmp(probe.text, expected, strlen(expected)) == 0)
            return;
        if (repeated && strstr(probe.text, repeated))
            return;
        sim_cluster_run(cluster, cluster->timeout_ns);
    }
    sim_fail(cluster->world, "%s still gets: %s", request, probe.text);
}

void sim_nodes_stop(struct sim_cluster *cluster)
{
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        sim_member_stop(&cluster->members[seat], SIM_LOAD_FOR_GOOD_NS);
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        SIM_RUN_UNTIL(cluster, SIM_LOAD_PATIENCE, !cluster->members[seat].runs);
        SIM_CHECK(cluster->world, !cluster->members[seat].runs);
    }
}

static void round_fire(struct sim_event *event)
{
    struct sim_load *load = gf_container(event, struct sim_load, round);
    struct sim_world *world = load->written.first->node.world;

    for (uint32_t i = 0; i < SIM_LOAD_WRITERS; i++) {
        struct sim_probe *writer = &load->writers[i];

        if (!writer->client.socket) {
            sim_probe_close(writer);
            sim_probe_open(writer, sim_side_draw(load->written));
        }
        load->answers_count += writer->is_answered;
        if (writer->client.requests_count == 0)
            load->write(writer);
    }
    if (sim_one_in(world, REWRITE_ROUNDS))
        sim_faults_rewrite(sim_side_draw(load->victims));
    sim_schedule(world, event, sim_below(world, load->pause_max_ns));
}

static void fault_fire(struct sim_event *event)
{
    struct sim_load *load = gf_container(event, struct sim_load, fault);
    struct sim_member *victim = sim_side_draw(load->victims);
    struct sim_world *world = victim->node.world;
    uint64_t duration_ns = 1 + sim_below(world, 4 * victim->cluster->timeout_ns);

    switch (sim_below(world, world->kind.crashes ? 5 : 3)) {
    case 0:
        sim_faults_disturb(victim);
        break;
    case 1:
        sim_faults_isolate(victim, NULL);
        break;
    case 2:
        sim_member_stop(victim, duration_ns);
        break;
    default:
        if (world->kind.cold && sim_one_in(world, 3)) {
            sim_faults_spoil(victim);
            break;
        }
        sim_cluster_say(victim->cluster, "FAULT crash, node %u", victim->seat);
        sim_member_crash(victim, sim_one_in(world, 2), duration_ns);
    }
    sim_schedule(world, &load->heal, duration_ns);
}

static void fault_schedule(struct sim_load *load)
{
    struct sim_world *world = load->written.first->node.world;

    if (load->faults_left > 0)
        sim_schedule(world, &load->fault, sim_below(world, 30 * load->pause_max_ns));
}

static void heal_fire(struct sim_event *event)
{
    struct sim_load *load = gf_container(event, struct sim_load, heal);

    sim_faults_heal_network(load->written.first->cluster);
    sim_faults_heal_cold(load->written.first->cluster);
    load->faults_left--;
    fault_schedule(load);
}

void sim_load_start(struct sim_load *load)
{
    for (uint32_t i = 0; i < SIM_LOAD_WRITERS; i++)
        sim_probe_open(&load->writers[i], sim_side_draw(load->written));
    load->round.fire = round_fire;
    load->fault.fire = fault_fire;
    load->heal.fire = heal_fire;
    round_fire(&load->round);
    fault_schedule(load);
}

void sim_load_stop(struct sim_load *load)
{
    struct sim_cluster *cluster = load->written.first->cluster;

    sim_cancel(cluster->world, &load->round);
    sim_cancel(cluster->world, &load->fault);
    sim_cancel(cluster->world, &load->heal);
    sim_faults_heal_network(cluster);
    sim_faults_heal_cold(cluster);
    for (uint32_t i = 0; i < SIM_LOAD_WRITERS; i++) {
        load->answers_count += sim_probe_wait(&load->writers[i], SIM_LOAD_PATIENCE);
        SIM_CHECK(cluster->world, load->writers[i].client.requests_count == 0);
        sim_probe_close(&load->writers[i]);
    }
    SIM_CHECK(cluster->world, load->answers_count > 0);
}
