/* Chooses the nodes that keep copies. See planner_copies.h. */
#include "shards/base/placement/planner_copies.h"

#include <string.h>

#include "core/alloc.h"
#include "shards/base/placement/planner.h"
#include "shards/base/placement/planner_loads.h"
#include "shards/base/placement/planner_pins.h"
#include "shards/base/placement/planner_teams.h"

/* These bound the time of a pass. */
#define COPIES_SEEN 128u /* for one choice of a copy to move */
#define SWAPS_TRIED 256u /* in vain */
#define WAITS_MAX 128u   /* partitions whose best node is busy; its next step brings another run */

#define NO_COPY GF_COPIES_MAX /* as an index in gf_map_copies.nodes */

struct node {
    uint16_t zone;           /* index in planner.zones */
    uint32_t incoming_count; /* its lacking copies */
    bool awaits_team;        /* its next copies are of partitions that its team is still taking */
    bool is_leaver;          /* of some partition */
    bool is_lost;            /* its copies are to be replaced */
    bool receives;           /* it may get copies, now or after those that it lacks */
};

struct zone {
    const char *name; /* borrowed from the map */
    uint32_t receivers_count;
    bool is_even; /* its emptiest node has found no copy to take */
};

struct planner {
    struct gf_cluster_map *map;
    struct gf_loads loads; /* lists: the copies that may move, as the pass begins */
    struct node *nodes;    /* owned */
    struct zone *zones;    /* owned */
    uint32_t zones_count;
    uint16_t *teams;      /* by node; owned */
    uint32_t share;       /* the mean level of the nodes that are not lost, rounded up */
    uint32_t share_low;   /* ... and down */
    uint32_t short_count; /* nodes that receive copies, and are below that */
    uint32_t waits_count; /* see WAITS_MAX */
    bool may_repair;      /* at most a third of the nodes are down */
    bool are_shares_equal;
    bool is_calm; /* no node with copies restarts or is lost */
    bool do_copies_change;
    bool do_owners_move;
    bool has_changed;
};

/* ---- counting -------------------------------------------------------------------------------- */

static bool is_pinned(const struct gf_map_partition *it, uint32_t index)
{
    uint16_t node = it->copies.nodes[index];

    return node == it->owner || node == it->target ||
           (it->pin.cause != GF_PIN_NONE && node == it->pin.node);
}

static bool is_running(const struct planner *planner, uint16_t node)
{
    return node != GF_NO_NODE && planner->map->nodes[node].life != 0;
}

static bool is_free(const struct planner *planner, uint16_t node)
{
    return planner->nodes[node].incoming_count < GF_MOVES_IN_MAX &&
           !planner->nodes[node].awaits_team;
}

static void partition_count(struct planner *planner, uint32_t id)
{
    const struct gf_map_partition *it = &planner->map->partitions[id];

    for (uint32_t i = 0; i < it->copies.count; i++) {
        uint16_t node = it->copies.nodes[i];

        gf_load_add(&planner->loads.nodes[node], id, 1);
        planner->nodes[node].incoming_count += gf_map_copies_lack(&it->copies, i);
        if (!is_pinned(it, i))
            gf_loads_list(&planner->loads, node, id);
    }
    planner->do_copies_change |= it->copies.change != 0;
    planner->do_owners_move |= it->move != 0;
    if (it->copies.leaver != GF_NO_NODE)
        planner->nodes[it->copies.leaver].is_leaver = true;
}

static void nodes_forget(struct planner *planner)
{
    for (uint32_t i = 0; i < planner->map->nodes_count; i++) {
        struct gf_map_node *node = &planner->map->nodes[i];

        if (node->life == 0 && node->cut_life == 0 && (node->is_given_up || node->is_drained) &&
            planner->loads.nodes[i].count == 0 && !planner->nodes[i].is_leaver) {
            *node = (struct gf_map_node){0};
            planner->has_changed = true;
        }
    }
}

static uint16_t zone_number(struct planner *planner, const char *name)
{
    for (uint32_t i = 0; name[0] && i < planner->zones_count; i++) {
        if (strcmp(planner->zones[i].name, name) == 0)
            return (uint16_t)i;
    }
    planner->zones[planner->zones_count].name = name;
    return (uint16_t)planner->zones_count++;
}

/* No partition waits for a wiped node, which lacks more copies than a node may receive. */
static void nodes_judge(struct planner *planner)
{
    const struct gf_cluster_map *map = planner->map;
    uint32_t total = map->partitions_count * map->copies_count;
    uint32_t keepers_count = 0;
    uint16_t zones[GF_NODES_MAX] = {0};

    planner->may_repair = !gf_cluster_map_has_outage(map);
    planner->is_calm = true;
    for (uint32_t i = 0; i < map->nodes_count; i++) {
        const struct gf_map_node *node = &map->nodes[i];
        struct node *it = &planner->nodes[i];

        it->zone = zones[i] = zone_number(planner, node->zone);
        it->is_lost =
            node->is_drained || (node->is_given_up && (node->life != 0 || planner->may_repair));
        it->receives = gf_map_node_takes(node) && node->id != 0 && !node->is_full &&
                       !node->is_tight && it->incoming_count <= GF_MOVES_IN_MAX;
        planner->zones[it->zone].receivers_count += it->receives;
        total += gf_load_offset(&planner->loads.nodes[i]);
        keepers_count += gf_map_node_exists(node) && !it->is_lost;
        if (planner->loads.nodes[i].count > 0 && (!gf_map_node_takes(node) || node->is_loading))
            planner->is_calm = false;
    }
    planner->are_shares_equal = total == map->partitions_count * map->copies_count;
    gf_teams_form(map, zones, planner->zones_count, planner->teams);
    if (keepers_count > 0) {
        planner->share = (total + keepers_count - 1) / keepers_count;
        planner->share_low = total / keepers_count;
    }
}

/* How many of the copies are in the zone, apart from the one at index `out`. */
static uint32_t mates_count(const struct planner *planner, const struct gf_map_copies *copies,
                            uint32_t out, uint32_t zone)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < copies->count; i++)
        count += i != out && planner->nodes[copies->nodes[i]].zone == zone;
    return count;
}

static uint32_t own_mates_count(const struct planner *planner, const struct gf_map_copies *copies,
                                uint32_t index)
{
    return mates_count(planner, copies, index, planner->nodes[copies->nodes[index]].zone);
}

/* ---- changing a wish ------------------------------------------------------------------------- */

/* There is room for one leaver. The recorded one stays if it runs, or if the other is down and may
 * never have voted. */
static void copy_remove(struct planner *planner, uint32_t id, uint32_t index)
{
    struct gf_map_copies *copies = &planner->map->partitions[id].copies;
    uint16_t node = copies->nodes[index];
    uint32_t below = (1u << index) - 1;
    bool is_unknown = gf_map_copies_lack(copies, index) && !is_running(planner, node);

    if (copies->leaver == GF_NO_NODE || !(is_running(planner, copies->leaver) || is_unknown))
        copies->leaver = node;
    gf_load_add(&planner->loads.nodes[node], id, -1);
    planner->nodes[node].incoming_count -= gf_map_copies_lack(copies, index);
    copies->lacking = (uint8_t)((copies->lacking & below) | (copies->lacking >> 1 & ~below));
    copies->count--;
    for (uint32_t i = index; i < copies->count; i++)
        copies->nodes[i] = copies->nodes[i + 1];
    copies->nodes[copies->count] = 0;
}

/* Takes the copy at index `out` away, unless that is NO_COPY. Gives `to` one, unless that is
 * GF_NO_NODE. */
static void wish_change(struct planner *planner, uint32_t id, uint32_t out, uint16_t to)
{
    struct gf_map_copies *copies = &planner->map->partitions[id].copies;

    if (to != GF_NO_NODE)
        gf_cluster_map_book(planner->map, id, out != NO_COPY ? copies->nodes[out] : GF_NO_NODE, to);
    if (copies->leaver == to)
        copies->leaver = GF_NO_NODE;
    if (out != NO_COPY)
        copy_remove(planner, id, out);
    if (to != GF_NO_NODE) {
        copies->lacking |= (uint8_t)(1u << copies->count);
        copies->nodes[copies->count++] = to;
        gf_load_add(&planner->loads.nodes[to], id, 1);
        planner->nodes[to].incoming_count++;
    }
    copies->change = planner->map->version;
    planner->has_changed = true;
}

enum { RANK_LEAVER, RANK_TEAM, RANK_OTHER, RANK_WITHOUT_EASE = 1 << 15 };

/* For a new copy; lower is better. The leaver may still have the log. */
static uint16_t rank_of(const struct planner *planner, const struct gf_map_copies *copies,
                        uint16_t node)
{
    uint32_t level = planner->loads.nodes[node].level;

    if (node == copies->leaver)
        return RANK_LEAVER;
    if (!gf_cluster_map_has_ease(planner->map, node))
        return (uint16_t)(RANK_WITHOUT_EASE + level);
    if (level < planner->share && gf_team_count(planner->teams, copies, node) > 0)
        return RANK_TEAM;
    return (uint16_t)(RANK_OTHER + level);
}

/* Gives the partition a new copy, in place of the one at index `out`. The best zone comes first,
 * then the rank. If the best node is busy, another does only if its copy will not have to move
 * again, and if no team would be split. */
static void copy_place(struct planner *planner, uint32_t id, uint32_t out)
{
    const struct gf_map_copies *copies = &planner->map->partitions[id].copies;
    uint32_t best_rank = UINT32_MAX, free_rank = UINT32_MAX;
    uint64_t free_cost = UINT64_MAX;
    uint16_t to = GF_NO_NODE;

    for (uint16_t node = 0; node < planner->map->nodes_count; node++) {
        const struct gf_load *load = &planner->loads.nodes[node];
        uint32_t rank;
        uint64_t cost;

        if (!planner->nodes[node].receives || gf_map_copies_have(copies, node) ||
            !gf_cluster_map_fits(planner->map, id, node))
            continue;
        rank = mates_count(planner, copies, out, planner->nodes[node].zone) << 16 |
               rank_of(planner, copies, node);
        best_rank = rank < best_rank ? rank : best_rank;
        if (!is_free(planner, node) || rank > free_rank)
            continue;
        cost = gf_load_cost(load, NULL, id);
        if (rank < free_rank || cost < free_cost) {
            to = node;
            free_rank = rank;
            free_cost = cost;
        }
    }
    if (best_rank == UINT32_MAX)
        return;
    if (free_rank == best_rank ||
        (free_rank >> 16 == best_rank >> 16 && (uint16_t)best_rank != RANK_TEAM &&
         (uint16_t)free_rank < RANK_WITHOUT_EASE &&
         planner->loads.nodes[to].level < planner->share))
        wish_change(planner, id, out, to);
    else
        planner->waits_count++;
}

/* ---- repairs --------------------------------------------------------------------------------- */

/* Without a majority the log cannot change, and a new copy would only keep its node busy. */
static bool has_majority(const struct planner *planner, const struct gf_map_copies *copies)
{
    uint32_t count = is_running(planner, copies->leaver);

    for (uint32_t i = 0; i < copies->count; i++)
        count += is_running(planner, copies->nodes[i]);
    return 2 * count > copies->count;
}

static bool must_go(const struct planner *planner, const struct gf_map_copies *copies,
                    uint32_t index)
{
    const struct gf_map_node *node = &planner->map->nodes[copies->nodes[index]];
    bool is_lost = planner->nodes[copies->nodes[index]].is_lost;

    if (!gf_map_copies_lack(copies, index))
        return is_lost && (copies->change == 0 || (node->life == 0 && node->is_given_up)) &&
               has_majority(planner, copies);
    if (node->life == 0)
        return is_lost || planner->may_repair || copies->leaver != GF_NO_NODE;
    return is_lost || node->is_full || copies->outgrown == copies->nodes[index] + 1;
}

/* The index of a copy that must go, if possible on a node that is down; or NO_COPY. */
static uint32_t broken_find(const struct planner *planner, const struct gf_map_partition *it)
{
    uint32_t found = NO_COPY;

    for (uint32_t i = 0; i < it->copies.count; i++) {
        if (must_go(planner, &it->copies, i) && !is_pinned(it, i) &&
            (found == NO_COPY || is_running(planner, it->copies.nodes[found])))
            found = i;
    }
    return found;
}

/* is_urgent: only copies on nodes that are down are replaced. */
static void partition_repair(struct planner *planner, uint32_t id, bool is_urgent)
{
    const struct gf_map_partition *it = &planner->map->partitions[id];
    const struct gf_map_copies *copies = &it->copies;
    uint32_t out = planner->is_calm && copies->change == 0 ? NO_COPY : broken_find(planner, it);

    if (is_urgent != (out != NO_COPY && !is_running(planner, copies->nodes[out])))
        return;
    if (out != NO_COPY && copies->count > planner->map->copies_count)
        wish_change(planner, id, out, GF_NO_NODE);
    else if (out != NO_COPY || (copies->count < planner->map->copies_count && copies->change == 0 &&
                                has_majority(planner, copies)))
        copy_place(planner, id, out);
}

static void partitions_repair(struct planner *planner, bool is_urgent)
{
    planner->waits_count = 0;
    for (uint32_t id = 0; id < planner->map->partitions_count && planner->waits_count < WAITS_MAX;
         id++)
        partition_repair(planner, id, is_urgent);
}

/* Gives the node of a pin its copy, in place of that on the fullest node. */
static void pin_follow(struct planner *planner, uint32_t id)
{
    const struct gf_map_partition *it = &planner->map->partitions[id];
    const struct gf_load *loads = planner->loads.nodes;
    uint16_t to = it->pin.node;
    uint32_t out = NO_COPY;

    if (!gf_pin_holds(planner->map, id) || gf_map_copies_have(&it->copies, to) ||
        it->copies.change != 0 || !planner->nodes[to].receives || !is_free(planner, to) ||
        !gf_pin_has_room(planner->map, id, to))
        return;
    for (uint32_t i = 0; i < it->copies.count; i++) {
        if (!is_pinned(it, i) && gf_pin_may_replace(planner->map, id, i) &&
            (out == NO_COPY ||
             loads[it->copies.nodes[i]].level > loads[it->copies.nodes[out]].level))
            out = i;
    }
    if (out != NO_COPY)
        wish_change(planner, id, out, to);
}

/* ---- surplus and zones ----------------------------------------------------------------------- */

/* The index of the copy in the most crowded zone, on the fullest node and core; or NO_COPY. */
static uint32_t spare_find(const struct planner *planner, uint32_t id)
{
    const struct gf_map_partition *it = &planner->map->partitions[id];
    uint32_t found = NO_COPY;
    uint64_t most = 0;

    for (uint32_t i = 0; i < it->copies.count; i++) {
        const struct gf_load *load = &planner->loads.nodes[it->copies.nodes[i]];
        uint64_t weight;

        if (is_pinned(it, i))
            continue;
        weight = (uint64_t)own_mates_count(planner, &it->copies, i) << 48 |
                 (uint64_t)load->level << 32 |
                 (uint64_t)gf_load_of_core(load, id) * load->cores_count;
        if (weight > most) {
            found = i;
            most = weight;
        }
    }
    return found;
}

/* Returns whether every partition had the wanted number of copies. */
static bool partitions_trim(struct planner *planner)
{
    bool is_done = true;

    for (uint32_t id = 0; id < planner->map->partitions_count; id++) {
        const struct gf_map_copies *copies = &planner->map->partitions[id].copies;
        uint32_t out;

        is_done &= copies->count == planner->map->copies_count;
        if (copies->count <= planner->map->copies_count || copies->change != 0)
            continue;
        out = spare_find(planner, id);
        if (out != NO_COPY)
            wish_change(planner, id, out, GF_NO_NODE);
    }
    return is_done;
}

/* A node could take the copy at index `out` to a zone with fewer of the other copies. */
static bool has_better_zone(const struct planner *planner, uint32_t id, uint32_t out)
{
    const struct gf_cluster_map *map = planner->map;
    const struct gf_map_copies *copies = &map->partitions[id].copies;
    uint32_t mates = own_mates_count(planner, copies, out);

    for (uint32_t zone = 0; mates > 0 && zone < planner->zones_count; zone++) {
        uint32_t others_count = planner->zones[zone].receivers_count;

        if (others_count == 0 || mates_count(planner, copies, out, zone) >= mates)
            continue;
        for (uint32_t i = 0; i < copies->count; i++) {
            const struct node *node = &planner->nodes[copies->nodes[i]];

            others_count -= node->zone == zone && node->receives;
        }
        for (uint16_t i = 0; map->partitions[id].outsize != 0 && i < map->nodes_count; i++)
            others_count -= planner->nodes[i].zone == zone && planner->nodes[i].receives &&
                            !gf_map_copies_have(copies, i) && !gf_cluster_map_fits(map, id, i);
        if (others_count > 0)
            return true;
    }
    return false;
}

/* Returns whether the zones of every partition were as good as they can be. */
static bool zones_spread(struct planner *planner)
{
    bool is_done = true;

    if (planner->zones_count == 1 || planner->zones_count == planner->map->nodes_count)
        return true;
    for (uint32_t id = 0; id < planner->map->partitions_count && planner->waits_count < WAITS_MAX;
         id++) {
        const struct gf_map_copies *copies = &planner->map->partitions[id].copies;
        uint32_t out = spare_find(planner, id);

        if (out == NO_COPY || !has_better_zone(planner, id, out))
            continue;
        is_done = false;
        if (copies->change == 0)
            copy_place(planner, id, out);
    }
    return is_done;
}

/* ---- balance --------------------------------------------------------------------------------- */

/* The best copy so far for the node `to`. */
struct offer {
    uint16_t to;
    uint16_t from; /* or GF_NO_NODE */
    uint32_t partition;
    uint32_t load; /* of `from`; at first the least that a giver must have */
    uint64_t cost;
    uint32_t seen_count; /* of the copies on nodes with that load */
};

static bool may_replace(const struct planner *planner, uint32_t id, uint32_t out, uint16_t to)
{
    const struct gf_map_copies *copies = &planner->map->partitions[id].copies;

    return !gf_map_copies_have(copies, to) && gf_cluster_map_suits(planner->map, id, to) &&
           mates_count(planner, copies, out, planner->nodes[to].zone) <=
               own_mates_count(planner, copies, out);
}

static bool has_ease(const struct planner *planner, uint16_t node)
{
    return planner->nodes[node].receives && gf_cluster_map_has_ease(planner->map, node);
}

/* A single new node cannot make a team; it can only complete one. And a core that gets more than
 * one copy beyond its share would cost further moves. */
static bool suits_teams(const struct planner *planner, uint32_t id, uint16_t from, uint16_t to)
{
    const struct gf_map_copies *copies = &planner->map->partitions[id].copies;
    const struct gf_load *giver = &planner->loads.nodes[from], *taker = &planner->loads.nodes[to];

    if (planner->short_count < 2 && gf_team_count(planner->teams, copies, to) + 1 < copies->count)
        return false;
    return gf_load_of_core(taker, id) * taker->cores_count + gf_load_offset(taker) <
               planner->share + taker->cores_count &&
           (gf_load_of_core(giver, id) + 1) * giver->cores_count + gf_load_offset(giver) >
               planner->share;
}

/* Lower is better. A partition with copies in the taker's team comes first, then one that no third
 * team has begun to take. */
static uint64_t cost_of(const struct planner *planner, uint32_t id, uint16_t from, uint16_t to)
{
    const struct gf_map_copies *copies = &planner->map->partitions[id].copies;
    const struct gf_load *loads = planner->loads.nodes;
    uint64_t flaws = 2 * (GF_COPIES_MAX + 1);

    if (suits_teams(planner, id, from, to))
        flaws = 2 * (GF_COPIES_MAX - gf_team_count(planner->teams, copies, to)) +
                (gf_team_count(planner->teams, copies, from) < copies->count);
    return flaws << 48 | gf_load_cost(&loads[to], &loads[from], id);
}

static void offer_improve(const struct planner *planner, struct offer *offer, uint16_t from)
{
    const struct gf_loads *loads = &planner->loads;
    const struct gf_load *giver = &loads->nodes[from];

    for (uint32_t at = giver->first; at != 0; at = loads->entries[at].next) {
        uint32_t id = loads->entries[at].partition;
        const struct gf_map_copies *copies = &planner->map->partitions[id].copies;
        uint32_t out = gf_map_copies_find(copies, from);
        uint64_t cost;

        if (giver->level == offer->load && offer->seen_count == COPIES_SEEN)
            return;
        if (copies->change != 0 || !has_majority(planner, copies) ||
            !may_replace(planner, id, out, offer->to))
            continue;
        if (giver->level > offer->load)
            *offer = (struct offer){.to = offer->to, .load = giver->level, .cost = UINT64_MAX};
        offer->seen_count++;
        cost = cost_of(planner, id, from, offer->to);
        if (cost < offer->cost) {
            offer->from = from;
            offer->partition = id;
            offer->cost = cost;
        }
    }
}

static void offer_accept(struct planner *planner, const struct offer *offer)
{
    const struct gf_map_copies *copies = &planner->map->partitions[offer->partition].copies;

    wish_change(planner, offer->partition, gf_map_copies_find(copies, offer->from), offer->to);
}

/* Looks at one partition that the taker's team has begun to take. Returns true: a node above its
 * share has a copy of it for the taker, but not yet. */
static bool offer_follow(const struct planner *planner, struct offer *offer, uint32_t id)
{
    const struct gf_map_partition *it = &planner->map->partitions[id];
    bool is_busy = false;

    for (uint32_t i = 0; i < it->copies.count; i++) {
        uint16_t from = it->copies.nodes[i];

        if (planner->teams[from] == planner->teams[offer->to] ||
            planner->loads.nodes[from].level <= planner->share ||
            !may_replace(planner, id, i, offer->to) || !suits_teams(planner, id, from, offer->to))
            continue;
        if (it->copies.change != 0 || is_pinned(it, i)) {
            is_busy = true;
        } else if (cost_of(planner, id, from, offer->to) < offer->cost) {
            offer->from = from;
            offer->partition = id;
            offer->cost = cost_of(planner, id, from, offer->to);
        }
    }
    return is_busy;
}

/* A node below its share takes what its team has begun to take. It waits if that will fill it, and
 * if the end of some step will bring another pass. Returns false: it does neither. */
static bool team_follow(struct planner *planner, uint16_t to)
{
    struct offer offer = {.to = to, .from = GF_NO_NODE, .cost = UINT64_MAX};
    uint32_t count = planner->loads.nodes[to].level;

    if (count >= planner->share_low)
        return false;
    for (uint32_t id = 0; id < planner->map->partitions_count; id++) {
        if (gf_team_count(planner->teams, &planner->map->partitions[id].copies, to) > 0)
            count += offer_follow(planner, &offer, id);
    }
    if (offer.from != GF_NO_NODE)
        offer_accept(planner, &offer);
    else if (planner->do_copies_change || planner->do_owners_move || planner->has_changed)
        planner->nodes[to].awaits_team = count >= planner->share_low;
    return offer.from != GF_NO_NODE || planner->nodes[to].awaits_team;
}

/* Gives the node a copy of the fullest node that has one for it. false: none has. */
static bool copy_take(struct planner *planner, uint16_t to)
{
    struct offer offer = {.to = to,
                          .from = GF_NO_NODE,
                          .load = planner->loads.nodes[to].level + 2,
                          .cost = UINT64_MAX};

    /* The fullest nodes may own all their copies for now. Others must not give in their place. */
    if (planner->do_owners_move && offer.load < planner->share)
        offer.load = planner->share;
    for (uint32_t i = planner->map->nodes_count; i-- > 0;) {
        uint16_t from = planner->loads.order[i];

        if (planner->loads.nodes[from].level >= offer.load)
            offer_improve(planner, &offer, from);
    }
    if (offer.from == GF_NO_NODE)
        return false;
    offer_accept(planner, &offer);
    return true;
}

/* While an emptier node is busy, no node takes more than its share: it would have to pass the
 * surplus on. */
static void nodes_even(struct planner *planner)
{
    bool is_emptier_busy = false;

    gf_loads_sort(&planner->loads);
    for (uint32_t i = 0; i < planner->map->nodes_count; i++)
        planner->short_count +=
            has_ease(planner, (uint16_t)i) && planner->loads.nodes[i].level < planner->share_low;
    for (uint32_t i = 0; i < planner->map->nodes_count; i++) {
        uint16_t to = planner->loads.order[i];
        struct zone *zone = &planner->zones[planner->nodes[to].zone];

        if (!has_ease(planner, to))
            continue;
        zone->is_even &= planner->are_shares_equal; /* else a smaller node may lack more */
        while (!zone->is_even && is_free(planner, to) &&
               !(is_emptier_busy && planner->loads.nodes[to].level >= planner->share))
            zone->is_even = !team_follow(planner, to) && !copy_take(planner, to);
        is_emptier_busy |= !is_free(planner, to);
    }
}

/* Gives one of the node's copies to the emptiest node that can take one now. false: none can. */
static bool copy_give(struct planner *planner, uint16_t from)
{
    gf_loads_sort(&planner->loads);
    for (uint32_t i = 0; i < planner->map->nodes_count; i++) {
        struct offer offer = {.to = planner->loads.order[i], .from = GF_NO_NODE};

        if (has_ease(planner, offer.to) && is_free(planner, offer.to))
            offer_improve(planner, &offer, from);
        if (offer.from != GF_NO_NODE) {
            offer_accept(planner, &offer);
            return true;
        }
    }
    return false;
}

/* One copy in a pass, so that several such nodes take turns. */
static void nodes_relieve(struct planner *planner)
{
    for (uint16_t i = 0; i < planner->map->nodes_count; i++) {
        if (planner->map->nodes[i].excess_size > 0 && gf_map_node_takes(&planner->map->nodes[i]))
            (void)copy_give(planner, i); /* it keeps what no node can take */
    }
}

/* How a node's cores gain from giving one copy and taking another: half the fall in the sum of the
 * squares of their loads, scaled as in gf_load_cost. */
static int64_t swap_gain(const struct gf_load *load, uint32_t given, uint32_t taken)
{
    if (load->owners[given] == load->owners[taken])
        return 0;
    return ((int64_t)gf_load_of_core(load, given) - gf_load_of_core(load, taken) - 1) *
           load->cores_count;
}

static bool swap_try(struct planner *planner, uint16_t node, uint16_t other)
{
    const struct gf_load *loads = planner->loads.nodes;
    struct offer out = {.to = other, .from = GF_NO_NODE}, in = {.to = node, .from = GF_NO_NODE};
    int64_t gain;

    offer_improve(planner, &out, node);
    if (out.from != GF_NO_NODE)
        offer_improve(planner, &in, other);
    if (in.from == GF_NO_NODE)
        return false;
    gain = swap_gain(&loads[node], out.partition, in.partition);
    if (gain <= 0 || gain + swap_gain(&loads[other], in.partition, out.partition) <= 0)
        return false;
    offer_accept(planner, &out);
    offer_accept(planner, &in);
    return true;
}

/* A swap costs two copies, so a core may have one more than its share. */
static bool has_crowded_core(const struct gf_load *load)
{
    uint32_t share = (load->count + load->cores_count - 1) / load->cores_count;

    for (uint32_t core = 0; core < load->cores_count; core++) {
        if (load->cores[core] > share + 1)
            return true;
    }
    return false;
}

static bool may_swap(const struct planner *planner, uint16_t node)
{
    return planner->nodes[node].receives && planner->nodes[node].incoming_count == 0;
}

static void cores_even(struct planner *planner)
{
    uint16_t count = planner->map->nodes_count;
    uint32_t tries_count = 0;

    for (uint16_t node = 0; node < count; node++) {
        if (!has_crowded_core(&planner->loads.nodes[node]))
            continue;
        for (uint32_t i = 1; i < count && may_swap(planner, node) && tries_count < SWAPS_TRIED;
             i++) {
            uint16_t other = (uint16_t)((node + i) % count);

            if (may_swap(planner, other))
                tries_count += !swap_try(planner, node, other);
        }
    }
}

static void balance(struct planner *planner)
{
    nodes_even(planner);
    if (!planner->has_changed && !planner->do_copies_change)
        cores_even(planner);
}

bool gf_planner_copies_run(struct gf_cluster_map *map, struct gf_router *routers)
{
    struct planner planner = {
        .map = map,
        .nodes = gf_alloc_zero(GF_MEMORY_OTHER, (map->nodes_count + 1) * sizeof(struct node)),
        .zones = gf_alloc_zero(GF_MEMORY_OTHER, (map->nodes_count + 1) * sizeof(struct zone)),
        .teams = gf_alloc(GF_MEMORY_OTHER, (map->nodes_count + 1) * sizeof(uint16_t)),
    };

    gf_loads_init(&planner.loads, map, GF_SHARE_HELD, routers);
    for (uint32_t id = 0; id < map->partitions_count; id++)
        partition_count(&planner, id);
    nodes_forget(&planner);
    nodes_judge(&planner);
    if (!planner.is_calm)
        partitions_repair(&planner, true);
    partitions_repair(&planner, false);
    if (planner.waits_count == 0)
        nodes_relieve(&planner);
    for (uint32_t id = 0; planner.is_calm && planner.waits_count == 0 && id < map->partitions_count;
         id++)
        pin_follow(&planner, id);
    if (planner.is_calm && partitions_trim(&planner) && planner.waits_count == 0 &&
        zones_spread(&planner))
        balance(&planner);
    gf_loads_deinit(&planner.loads);
    gf_free(GF_MEMORY_OTHER, planner.nodes);
    gf_free(GF_MEMORY_OTHER, planner.zones);
    gf_free(GF_MEMORY_OTHER, planner.teams);
    return planner.has_changed;
}
