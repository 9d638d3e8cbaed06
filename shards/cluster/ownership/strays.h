/* Nodes that reach this voter, and not the map's leader. They keep sending their beats here. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "raft/seat.h"

struct gf_worker;

#define GF_STRAYS_MAX 4u

/* A node that has sent its beats here while another voter led. Zeroed: none. */
struct gf_stray {
    uint64_t life;
    uint64_t first_ns;
    uint64_t last_ns;
};

/* Zeroed at first. */
struct gf_strays {
    uint32_t leader; /* the seat that `nodes` miss */
    struct gf_stray nodes[GF_STRAYS_MAX];
    uint64_t stranded_until_ns[GF_SEATS_MAX];
};

/* All on core 0. */

/* gf_strays_note - that life of a node has sent its beat here, and was turned away. */
void gf_strays_note(struct gf_worker *worker, uint64_t life);

/* gf_strays_are_several - two nodes keep doing so. */
bool gf_strays_are_several(const struct gf_worker *worker);

/* gf_strays_stranded_seats - bits of the voters that the map calls cut off, or that several nodes
 * have lately missed as leaders. */
uint32_t gf_strays_stranded_seats(const struct gf_worker *worker);
