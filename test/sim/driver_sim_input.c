/* What has arrived on a simulated connection, and has not been delivered. */
#include "sim/driver_sim_op.h"

bool sim_driver_hung_up(struct gf_driver *base, int handle)
{
    const struct sim_socket *socket = sim_driver_of(base)->machine->handles[handle];

    return !socket || socket->in.ended || socket->in.broken;
}

struct gf_input sim_driver_input(struct gf_driver *base, int handle)
{
    return (struct gf_input){.driver = base, .handle = handle};
}

bool sim_driver_input_waits(struct gf_driver *base, const struct gf_input *input)
{
    const struct sim_socket *socket = sim_driver_of(base)->machine->handles[input->handle];

    return socket && socket->in.arrived > 0;
}

/* A later connection with that handle counts, too: a run must not depend on addresses. */
struct gf_input_sizes sim_driver_input_sizes(struct gf_driver *base, const struct gf_input *input)
{
    const struct sim_socket *socket = sim_driver_of(base)->machine->handles[input->handle];
    const struct port *port = socket ? socket->user : NULL;

    if (!port || port->driver != sim_driver_of(base) || !port->reader)
        return (struct gf_input_sizes){0};
    return (struct gf_input_sizes){port->delivered, (uint32_t)socket->in.arrived};
}
