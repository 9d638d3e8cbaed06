/* Follows the rates of partitions, and chooses those that an overloaded node gives. See
 * planner_traffic.h. */
#include "shards/base/placement/planner_traffic.h"

#include "core/alloc.h"
#include "shards/base/placement/planner_pins.h"

#define LOAD_HIGH 1.5  /* of the other nodes' load: a node is overloaded ... */
#define LOAD_LOW 1.125 /* ... and sheds until this */
#define WORK_HIGH 0.5  /* the same for its work */
#define WORK_LOW 0.375
#define TAKER_WORK 0.75 /* of the giver's, at most */
#define RATE_LEAST 0.25 /* of the giver's mean: a partition below that is not worth a move */
#define UNTOLD_TIMEOUTS (3 * GF_TRAFFIC_WINDOW_TIMEOUTS) /* until a new owner has measured */

void gf_traffic_deinit(struct gf_traffic *traffic)
{
    gf_free(GF_MEMORY_OTHER, traffic->partitions);
    traffic->partitions = NULL;
}

/* A former leader may have set the pins a moment ago. */
static void partitions_create(struct gf_traffic *traffic, const struct gf_cluster_map *map,
                              double now)
{
    traffic->partitions =
        gf_alloc_zero(GF_MEMORY_OTHER, map->partitions_count * sizeof(*traffic->partitions));
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        if (map->partitions[id].pin.cause == GF_PIN_LOAD)
            traffic->partitions[id].rest_end = now + GF_TRAFFIC_REST_TIMEOUTS;
    }
}

void gf_traffic_hear(struct gf_traffic *traffic, const struct gf_cluster_map *map, uint16_t number,
                     const uint32_t *rates, double work, double now)
{
    struct gf_node_traffic *node = &traffic->nodes[number];
    double part;

    if (!traffic->partitions)
        partitions_create(traffic, map, now);
    if (node->life != map->nodes[number].life)
        *node = (struct gf_node_traffic){map->nodes[number].life, work, now, now, false};
    part = now > node->heard_at ? now - node->heard_at : 0;
    part /= part + GF_TRAFFIC_MEAN_TIMEOUTS;
    node->heard_at = now;
    node->work += part * (work - node->work);
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        struct gf_partition_traffic *it = &traffic->partitions[id];

        if (map->partitions[id].owner != number)
            continue;
        if (it->since != map->partitions[id].since) {
            it->since = map->partitions[id].since;
            it->owned_at = now;
        }
        if (now >= it->owned_at + UNTOLD_TIMEOUTS)
            it->rate += part * (rates[id] - it->rate);
    }
}

struct tally {
    double rate;
    int32_t owned_count;
    int32_t gain; /* partitions that it has by pins for load, less those that it has given */
};

struct survey {
    const struct gf_cluster_map *map;
    const struct gf_traffic *traffic;
    struct tally *nodes; /* owned */
    double rate;         /* of the nodes that serve */
    uint32_t cores;
    bool is_at_rest;
};

static struct survey survey_take(const struct gf_traffic *traffic, const struct gf_cluster_map *map)
{
    struct survey survey = {
        .map = map,
        .traffic = traffic,
        .nodes = gf_alloc_zero(GF_MEMORY_OTHER, (map->nodes_count + 1) * sizeof(struct tally)),
        .is_at_rest = true,
    };

    for (uint32_t id = 0; id < map->partitions_count; id++) {
        const struct gf_map_partition *it = &map->partitions[id];

        survey.is_at_rest &= it->move == 0 && it->copies.change == 0;
        if (it->pin.cause == GF_PIN_LOAD) {
            survey.nodes[it->pin.node].gain++;
            survey.nodes[it->pin.origin].gain--;
            survey.is_at_rest &= it->owner == it->pin.node;
        }
        if (it->owner != GF_NO_NODE) {
            survey.nodes[it->owner].rate += traffic->partitions[id].rate;
            survey.nodes[it->owner].owned_count++;
        }
    }
    for (uint16_t i = 0; i < map->nodes_count; i++) {
        const struct gf_map_node *node = &map->nodes[i];

        if (gf_pin_may_serve(node) && traffic->nodes[i].life == node->life) {
            survey.rate += survey.nodes[i].rate;
            survey.cores += node->cores;
        } else if (node->life != 0 ? survey.nodes[i].owned_count > 0 || node->is_loading
                                   : gf_map_node_exists(node)) {
            survey.is_at_rest = false; /* the others may serve in its place */
        }
    }
    return survey;
}

static double load_with(const struct survey *survey, uint16_t node, double rate)
{
    return (survey->nodes[node].rate + rate) / survey->map->nodes[node].cores;
}

static bool is_above(const struct survey *survey, uint16_t number, double factor, double work)
{
    const struct gf_map_node *node = &survey->map->nodes[number];
    const struct gf_node_traffic *it = &survey->traffic->nodes[number];

    return gf_pin_may_serve(node) && it->life == node->life && survey->cores > node->cores &&
           it->work >= work &&
           load_with(survey, number, 0) * (survey->cores - node->cores) >
               factor * (survey->rate - survey->nodes[number].rate);
}

/* Half of the share that it would have without load. */
static bool is_within_bounds(const struct tally *node, int32_t by)
{
    int32_t share = node->owned_count - node->gain;

    return 2 * by * (node->gain + by) <= share + (by > 0);
}

static bool may_take(const struct survey *survey, uint32_t id, uint16_t to)
{
    const struct gf_cluster_map *map = survey->map;
    const struct gf_node_traffic *nodes = survey->traffic->nodes;
    uint16_t from = map->partitions[id].owner;
    double rate = survey->traffic->partitions[id].rate;

    return to != from && gf_pin_may_serve(&map->nodes[to]) &&
           nodes[to].life == map->nodes[to].life && map->nodes[to].excess_size == 0 &&
           nodes[to].work <= TAKER_WORK * nodes[from].work &&
           load_with(survey, to, rate) <= load_with(survey, from, -rate / 2) &&
           is_within_bounds(&survey->nodes[to], 1) &&
           (gf_pin_has_keys(&map->partitions[id], to) ||
            (gf_pin_has_room(map, id, to) && gf_cluster_map_suits(map, id, to)));
}

struct choice {
    uint32_t partition;
    uint16_t to; /* or GF_NO_NODE */
    bool has_keys;
    double rate;
    double load; /* of `to`, afterwards */
};

static bool is_better(const struct choice *it, const struct choice *best)
{
    if (best->to == GF_NO_NODE || it->has_keys != best->has_keys)
        return best->to == GF_NO_NODE || it->has_keys;
    return it->rate != best->rate ? it->rate > best->rate : it->load < best->load;
}

static struct choice choose(const struct survey *survey, uint16_t from, double now)
{
    const struct gf_cluster_map *map = survey->map;
    const struct tally *giver = &survey->nodes[from];
    struct choice best = {.to = GF_NO_NODE};

    for (uint32_t id = 0; id < map->partitions_count && is_within_bounds(giver, -1); id++) {
        const struct gf_map_partition *partition = &map->partitions[id];
        const struct gf_partition_traffic *it = &survey->traffic->partitions[id];

        if (partition->owner != from || partition->pin.cause == GF_PIN_OPERATOR ||
            now < it->rest_end || 2 * it->rate > giver->rate ||
            it->rate * giver->owned_count < RATE_LEAST * giver->rate)
            continue;
        for (uint16_t to = 0; to < map->nodes_count; to++) {
            struct choice choice = {id, to, gf_pin_has_keys(partition, to), it->rate, 0};

            if (!may_take(survey, id, to))
                continue;
            choice.load = load_with(survey, to, it->rate);
            best = is_better(&choice, &best) ? choice : best;
        }
    }
    return best;
}

bool gf_traffic_judge(struct gf_traffic *traffic, const struct gf_cluster_map *map, double now,
                      uint32_t *ret_partition, struct gf_map_pin *ret_pin)
{
    struct choice choice = {.to = GF_NO_NODE};
    const struct gf_map_partition *chosen;
    struct survey survey;

    if (!traffic->partitions || map->cluster_version == 0)
        return false;
    survey = survey_take(traffic, map);
    for (uint16_t i = 0; i < map->nodes_count; i++) {
        struct gf_node_traffic *node = &traffic->nodes[i];

        if (!is_above(&survey, i, LOAD_HIGH, WORK_HIGH) || !survey.is_at_rest)
            node->calm_at = now;
        node->sheds |= now >= node->calm_at + GF_TRAFFIC_LASTING_TIMEOUTS;
        node->sheds &= is_above(&survey, i, LOAD_LOW, WORK_LOW);
        if (node->sheds && survey.is_at_rest && choice.to == GF_NO_NODE) {
            choice = choose(&survey, i, now);
            node->sheds = choice.to != GF_NO_NODE;
            node->calm_at = now;
        }
    }
    gf_free(GF_MEMORY_OTHER, survey.nodes);
    if (choice.to == GF_NO_NODE)
        return false;
    chosen = &map->partitions[choice.partition];
    traffic->partitions[choice.partition].rest_end = now + GF_TRAFFIC_REST_TIMEOUTS;
    *ret_partition = choice.partition;
    *ret_pin = (struct gf_map_pin){.cause = GF_PIN_LOAD,
                                   .node = choice.to,
                                   .origin = chosen->pin.cause == GF_PIN_LOAD ? chosen->pin.origin
                                                                              : chosen->owner};
    return true;
}
