/* How a process shares out its limit of open files.
 *
 *     0                                       accept_ceiling   connect_ceiling      limit
 *     | listeners, clients, lobbies, peers ...       | calls to peers |  files only  |
 *
 * The counts keep connections below the ceilings, and refuse a client with a reason. The drivers
 * enforce the ceilings whatever is counted, so no burst takes a file that the log needs.
 */
#pragma once

#include <stdint.h>

/* All zero: there is no limit. */
struct gf_file_budget {
    uint64_t connections_max; /* of clients, and of peers on behalf of their clients */
    uint64_t clients_max;     /* in a cluster half: a client may need a connection to the leader */
    uint32_t waiting_max;     /* in the lobby of one core (lobby.h) */
    uint32_t accept_ceiling;  /* as in gf_driver_options */
    uint32_t connect_ceiling;
};

/* gf_file_budget_of - `peers_count` is the number of other nodes. */
struct gf_file_budget gf_file_budget_of(uint64_t limit, uint32_t cores_count, uint32_t peers_count,
                                        uint32_t partitions_count);
