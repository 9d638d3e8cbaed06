/* Flap damping: how long a node that was put aside must be well before it leads or owns again.
 *
 * The first time it returns at once. If it fails again within 240 election timeouts of its return,
 * it waits for 5, and twice as long after each further relapse, up to 320.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* Of one node. Zeroed at first. */
struct gf_flaps {
    bool is_out;
    uint32_t relapses_count;
    uint64_t ill_ns;      /* when it was last seen ill */
    uint64_t returned_ns; /* or 0 */
};

/* gf_flaps_fail - the node is ill, anew or still. Its wait begins again. */
void gf_flaps_fail(struct gf_flaps *flaps, uint64_t now_ns, uint64_t timeout_ns);

/* gf_flaps_return - it is no longer put aside; fine to say again. */
void gf_flaps_return(struct gf_flaps *flaps, uint64_t now_ns);

/* gf_flaps_wait_ns - the whole wait. gf_flaps_must_wait - the node is out, and that is not over. */
uint64_t gf_flaps_wait_ns(const struct gf_flaps *flaps, uint64_t timeout_ns);
bool gf_flaps_must_wait(const struct gf_flaps *flaps, uint64_t now_ns, uint64_t timeout_ns);
