/* See balancing.h. */
#include "shards/cluster/ownership/balancing.h"

#include "core/alloc.h"
#include "core/text.h"
#include "shards/base/placement/directory.h"
#include "shards/base/placement/planner.h"
#include "shards/base/placement/waits.h"
#include "shards/cluster/ownership/beat.h"
#include "shards/cluster/ownership/metering.h"
#include "shards/cluster/ownership/registrar_state.h"
#include "shards/server.h"
#include "shards/worker.h"

#define LIMIT_TIMEOUTS 4u /* without a changed limit, until the changes enter the map */
#define STRETCH_STEP 1.25 /* a smaller change is not worth any moves */

/* In election timeouts. */
static double time_of(const struct gf_registrar *registrar)
{
    return ((double)registrar->worker->core->now_ns - (double)registrar->since_ns) /
           (double)gf_directory_timeouts_ns(registrar->worker, 1);
}

static bool limits_differ(const struct gf_node_limit *a, const struct gf_node_limit *b)
{
    return a->size != b->size || a->evicts != b->evicts;
}

/* An older map has no limits, and its shares do not depend on them. */
void gf_balancing_hear(struct gf_registrar *registrar, uint16_t number, struct gf_beat *beat)
{
    struct gf_balancing *balancing = &registrar->balancing;
    struct gf_cluster_map *map = &registrar->next;
    uint32_t *rates = gf_alloc(GF_MEMORY_OTHER, map->partitions_count * sizeof(*rates));

    if (balancing->lives[number] != beat->node.life ||
        limits_differ(&balancing->limits[number], &beat->node.limit))
        balancing->limit_ns = registrar->worker->core->now_ns;
    balancing->lives[number] = beat->node.life;
    balancing->limits[number] = beat->node.limit;
    if (map->cluster_version == 0)
        map->nodes[number].limit = beat->node.limit;
    beat->node.limit = map->nodes[number].limit;
    gf_holdings_parse_rates(beat->rates, map->partitions_count, rates);
    gf_traffic_hear(&balancing->traffic, map, number, rates, (double)beat->work / GF_WORK_ALL,
                    time_of(registrar));
    gf_free(GF_MEMORY_OTHER, rates);
}

static void stretch_follow(struct gf_registrar *registrar)
{
    double *stretch = &registrar->balancing.stretch;
    double size = 0, resident_size = 0;

    for (uint16_t i = 0; i < registrar->next.nodes_count; i++) {
        if (registrar->next.nodes[i].life != registrar->rooms.lives[i])
            continue;
        size += (double)registrar->rooms.nodes[i].weighed_size;
        resident_size += (double)registrar->rooms.nodes[i].resident_size;
    }
    if (resident_size > 0 && (size > resident_size * *stretch * STRETCH_STEP ||
                              size < resident_size * *stretch / STRETCH_STEP))
        *stretch = size > resident_size ? size / resident_size : 1;
}

static struct gf_node_limit usable_limit(const struct gf_registrar *registrar, uint16_t number)
{
    struct gf_node_limit limit = registrar->balancing.limits[number];
    uint64_t cold_limit = registrar->rooms.nodes[number].cold_limit;
    double size = (double)(limit.size - cold_limit) * registrar->balancing.stretch;

    if (cold_limit > 0 && cold_limit < limit.size && size > 0 && size < (double)limit.size)
        limit.size = (uint64_t)size;
    return limit;
}

static void limits_adopt(struct gf_registrar *registrar)
{
    const struct gf_balancing *balancing = &registrar->balancing;

    if (!gf_registrar_is_past(registrar, balancing->limit_ns, LIMIT_TIMEOUTS))
        return;
    stretch_follow(registrar);
    for (uint16_t i = 0; i < registrar->next.nodes_count; i++) {
        const struct gf_map_node *node = &registrar->next.nodes[i];
        struct gf_node_limit limit = usable_limit(registrar, i);

        if (node->life != 0 && node->life == balancing->lives[i] &&
            limits_differ(&node->limit, &limit))
            change(registrar)->nodes[i].limit = limit;
    }
}

static void traffic_look(struct gf_registrar *registrar)
{
    const struct gf_cluster_map *map = &registrar->next;
    struct gf_map_pin pin;
    uint32_t id;

    if (!gf_traffic_judge(&registrar->balancing.traffic, map, time_of(registrar), &id, &pin))
        return;
    gf_log_line(GF_LOG_NOTICE, "cluster: %s is far busier than the others; partition %u goes to %s",
                map->nodes[map->partitions[id].owner].name, id, map->nodes[pin.node].name);
    change(registrar)->partitions[id].pin = pin;
}

/* What a pin waits for may come without a change of the map, such as room. */
static void pins_look(struct gf_registrar *registrar)
{
    const struct gf_cluster_map *map = &registrar->next;
    bool is_awaited = false;

    for (uint32_t id = 0; id < map->partitions_count; id++) {
        const struct gf_map_partition *it = &map->partitions[id];

        is_awaited |= it->pin.cause != GF_PIN_NONE && it->owner != it->pin.node;
    }
    if (is_awaited && gf_planner_has_work(map, registrar->worker->directory->routers))
        (void)change(registrar);
}

static void partitions_advise(struct gf_registrar *registrar)
{
    struct gf_buf text = {0};
    bool are_few = gf_waits_advise(&registrar->next, &text);

    if (are_few && !registrar->balancing.has_advised)
        gf_log_line(GF_LOG_WARNING, "cluster: %.*s", (int)text.size, text.data);
    registrar->balancing.has_advised = are_few;
    gf_buf_deinit(&text);
}

void gf_balancing_tick(struct gf_registrar *registrar)
{
    if (!gf_registrar_is_past(registrar, registrar->balancing.looked_ns, 1))
        return;
    registrar->balancing.looked_ns = registrar->worker->core->now_ns;
    limits_adopt(registrar);
    traffic_look(registrar);
    pins_look(registrar);
    partitions_advise(registrar);
}
