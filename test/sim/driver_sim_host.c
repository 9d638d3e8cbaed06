/* What a driver tells of its machine: clocks, random bytes and host names. */
#include "sim/driver_sim_op.h"

#include <stdio.h>

#include "sim/clock.h"

/* Time passes with work: every look at the clock costs a little of it. */
uint64_t sim_host_now_ns(struct gf_driver *base)
{
    const struct sim_machine *machine = sim_driver_of(base)->machine;
    struct sim_world *world = machine->world;

    world->now_ns += sim_below(world, 200);
    return machine->uptime_ns + sim_machine_drifted_ns(machine);
}

uint64_t sim_host_wall_us(struct gf_driver *base)
{
    const struct sim_machine *machine = sim_driver_of(base)->machine;

    return sim_clock_wall_us(machine->world->clock, sim_machine_drifted_ns(machine)) +
           (uint64_t)machine->wall_offset_us;
}

/* Some seeds seem so busy that they try to spread their connections (batches/balance.h). */
uint64_t sim_host_cpu_ns(struct gf_driver *base, bool system)
{
    const struct sim_world *world = sim_driver_of(base)->world;

    return world->now_ns / (system && world->seed % 4 != 3 ? 4 : 2);
}

void sim_host_random(struct gf_driver *base, void *bytes, size_t size)
{
    struct sim_world *world = sim_driver_of(base)->world;
    unsigned char *at = bytes;

    for (size_t i = 0; i < size; i++)
        at[i] = (unsigned char)(test_random_next(&world->random) >> 32);
}

uint64_t sim_host_resident_size(struct gf_driver *base)
{
    (void)base;
    return 0;
}

bool sim_host_look_up(struct gf_driver *base, const char *host, char ret_ip[GF_ADDRESS_TEXT_MAX])
{
    const struct sim_machine *machine = sim_driver_of(base)->machine;
    uint64_t place;

    if (!machine->network || strncmp(host, "node-", 5) != 0 ||
        !gf_bytes_parse_u64(gf_bytes_of(host + 5), &place) || place >= machine->network->count ||
        sim_one_in(machine->world, 4))
        return false;
    snprintf(ret_ip, GF_ADDRESS_TEXT_MAX, "10.0.0.%u", machine->network->names[place]);
    return true;
}
