/* One client that sends a fuzz input to a whole server (test/sim). The server must serve on, and
 * keep nothing of the client when that has gone.
 *
 * The first two bytes of the input choose the world: how many cores there are, and in which pieces
 * the rest arrives.
 */
#pragma once

#include "core/bytes.h"
#include "sim/world.h"

struct lone_client {
    bool uses_http;
    bool stays_open; /* it does not shut its socket for sending behind the input */
    /* Checks the first answer in `rest`. Returns its size, or 0 if it is not whole yet. */
    size_t (*answer_size)(struct sim_world *world, struct gf_bytes rest);
};

void lone_client_run(const struct lone_client *client, const uint8_t *data, size_t size);
