/* Seats and ids of the nodes of a cluster.
 *
 * A seat is a place in the list of peers, and belongs to a name. An id belongs to one life of a
 * data directory: a node that has lost its disk comes back to its seat with a new id. An id is
 * random, except for its lowest bits, which are the seat.
 */
#pragma once

#include <stdint.h>

#define GF_SEATS_MAX 5u
#define GF_NO_SEAT 7u

static inline uint32_t gf_seat_of(uint64_t id)
{
    return id == 0 || (id & 7u) >= GF_SEATS_MAX ? GF_NO_SEAT : (uint32_t)(id & 7u);
}

static inline uint64_t gf_seat_make_id(uint32_t seat, uint64_t random)
{
    return random << 4 | 8u | seat;
}
