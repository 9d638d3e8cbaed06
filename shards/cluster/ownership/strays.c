/* Remembers the nodes whose beats were turned away. See strays.h. */
#include "shards/cluster/ownership/strays.h"

#include <string.h>

#include "shards/base/placement/directory.h"
#include "shards/cluster/ownership/map_group.h"
#include "shards/cluster/ownership/state.h"
#include "shards/worker.h"

#define STRAY_TIMEOUTS 2u      /* for which a node keeps coming back, until it counts as a stray */
#define RETURN_TIMEOUTS 4u     /* within which a stray has tried the other voters, and is back */
#define STRANDED_TIMEOUTS 600u /* for which a leader that had strays is avoided */

static bool is_recent(const struct gf_worker *worker, const struct gf_stray *stray)
{
    uint64_t end_ns = stray->last_ns + gf_directory_timeouts_ns(worker, RETURN_TIMEOUTS);

    return stray->life != 0 && worker->core->now_ns < end_ns;
}

static void stray_note(struct gf_worker *worker, uint64_t life)
{
    struct gf_stray *place = NULL;

    for (uint32_t i = 0; i < GF_STRAYS_MAX; i++) {
        struct gf_stray *stray = &worker->nodes->strays.nodes[i];

        if (!is_recent(worker, stray)) {
            place = stray;
        } else if (stray->life == life) {
            stray->last_ns = worker->core->now_ns;
            return;
        }
    }
    if (place)
        *place = (struct gf_stray){life, worker->core->now_ns, worker->core->now_ns};
}

void gf_strays_note(struct gf_worker *worker, uint64_t life)
{
    struct gf_strays *strays = &worker->nodes->strays;
    uint32_t leader = gf_map_group_leader(worker);

    if (leader == GF_NO_SEAT)
        return;
    if (leader != strays->leader)
        memset(strays->nodes, 0, sizeof(strays->nodes));
    strays->leader = leader;
    stray_note(worker, life);
    if (gf_strays_are_several(worker))
        strays->stranded_until_ns[leader] =
            worker->core->now_ns + gf_directory_timeouts_ns(worker, STRANDED_TIMEOUTS);
}

uint32_t gf_strays_stranded_seats(const struct gf_worker *worker)
{
    const struct gf_cluster_map *map = &worker->directory->map;
    uint32_t seats = 0;

    for (uint32_t seat = 0; seat < map->voters.count; seat++) {
        uint16_t node = gf_cluster_map_find(map, map->voters.seats[seat].name);

        if (worker->core->now_ns < worker->nodes->strays.stranded_until_ns[seat] ||
            (node != GF_NO_NODE && map->nodes[node].cut_life != 0))
            seats |= 1u << seat;
    }
    return seats;
}

bool gf_strays_are_several(const struct gf_worker *worker)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < GF_STRAYS_MAX; i++) {
        const struct gf_stray *stray = &worker->nodes->strays.nodes[i];

        count +=
            is_recent(worker, stray) &&
            stray->last_ns > stray->first_ns + gf_directory_timeouts_ns(worker, STRAY_TIMEOUTS);
    }
    return count >= 2;
}
