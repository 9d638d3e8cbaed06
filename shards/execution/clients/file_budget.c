/* The arithmetic of open files. See file_budget.h. */
#include "shards/execution/clients/file_budget.h"

#include "shards/execution/clients/lobby.h"

#define LIMIT_MAX INT32_MAX /* a handle is an int */
/* Opened and closed at any time: */
#define FILES_OF_SERVER 16u /* the config file, the server's log, name lookups, the supervisor */
#define FILES_OF_LOG 16u    /* segments that are written, prepared, mended or removed */
#define FILES_OF_PEER 8u    /* segments that a core reads for a follower that is behind */
#define CALLS_OF_PEER 8u
/* Open for good: */
#define HANDLES_OF_SERVER 16u
#define HANDLES_OF_CORE 8u /* its driver and its listening sockets */
#define LOBBIES_PART 32u   /* of the limit */
#define WAITING_MIN 16u

static uint64_t clamp(uint64_t value, uint64_t min, uint64_t max)
{
    return value < min ? min : value > max ? max : value;
}

/* Under a limit that is too low for all of this, files and clients get a quarter each. */
struct gf_file_budget gf_file_budget_of(uint64_t limit, uint32_t cores_count, uint32_t peers_count,
                                        uint32_t partitions_count)
{
    uint64_t all = clamp(limit, 1, LIMIT_MAX);
    uint64_t cores = cores_count;
    uint64_t peers = peers_count;
    uint64_t files =
        clamp(FILES_OF_SERVER + cores * (FILES_OF_LOG + peers * FILES_OF_PEER), 0, all / 4);
    uint64_t calls = clamp(peers * CALLS_OF_PEER, 0, all / 16);
    uint64_t waiting = clamp(all / LOBBIES_PART / cores, WAITING_MIN, GF_LOBBY_WAITING_MAX);
    uint64_t own = files + calls + HANDLES_OF_SERVER +
                   cores * (HANDLES_OF_CORE + waiting + waiting / 2) +
                   peers * (partitions_count + 2); /* a link, a line, and the lanes */
    uint64_t connections = all - clamp(own, 0, all - all / 4);

    return (struct gf_file_budget){
        .connections_max = connections,
        .clients_max = peers > 0 ? connections - connections / 2 : connections,
        .waiting_max = (uint32_t)waiting,
        .accept_ceiling = (uint32_t)(all - files - calls),
        .connect_ceiling = (uint32_t)(all - files),
    };
}
