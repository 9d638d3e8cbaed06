/* How the id of a client tells its node in a spread cluster. A *life* is in cluster_map.h. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* gf_life_first_client - the ids of a node's clients follow this number. They stay below 2^53.
 * The upper 17 bits tell the node. The lower ones keep the ids of two nodes apart if those
 * agree. */
static inline uint64_t gf_life_first_client(uint64_t life)
{
    return life >> 47 << 36 | (life & ((UINT64_C(1) << 35) - 1));
}

/* gf_life_of_client - a life that has this id. It is never 0. */
static inline uint64_t gf_life_of_client(uint64_t client, uint64_t random)
{
    return client >> 36 << 47 | random >> 17 | 1;
}

static inline bool gf_life_has_client(uint64_t life, uint64_t client)
{
    return client >> 36 == gf_life_first_client(life) >> 36;
}
