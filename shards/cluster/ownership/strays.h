/* Nodes that reach this founder, and not the map's leader. They keep sending their beats here. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_worker;

#define GF_STRAYS_MAX 4u

/* A node that has sent its beats here while another founder led. Zeroed: none. */
struct gf_stray {
    uint64_t life;
    uint64_t first_ns;
    uint64_t last_ns;
};

/* Both on core 0. */

/* gf_strays_note - that life of a node has sent its beat here, and was turned away. */
void gf_strays_note(struct gf_worker *worker, uint64_t life);

/* gf_strays_are_several - two nodes keep doing so. */
bool gf_strays_are_several(const struct gf_worker *worker);
