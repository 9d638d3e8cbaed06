/* Keeps the cuts, and covers them greedily with nodes. See cuts.h. */
#include "shards/base/placement/cuts.h"

#include "core/alloc.h"

enum { CALLER, CALLED, ENDS };

/* The lives tell whether the numbers still mean the same nodes. */
struct gf_cut {
    uint16_t nodes[ENDS];
    uint64_t lives[ENDS];
    uint64_t since_ns;
};

/* Of one node. */
struct tally {
    uint16_t open_count; /* cuts of which no end is given up */
    uint16_t count;      /* all of them */
    uint16_t called_count;
    bool is_ripe;
};

static bool is_current(const struct gf_cut *cut, const struct gf_cluster_map *map)
{
    return gf_map_node_has_life(&map->nodes[cut->nodes[CALLER]], cut->lives[CALLER]) &&
           gf_map_node_has_life(&map->nodes[cut->nodes[CALLED]], cut->lives[CALLED]);
}

static bool is_in(const struct gf_cut *cut, const struct gf_cluster_map *map, uint32_t end)
{
    return map->nodes[cut->nodes[end]].cut_life == 0;
}

void gf_cuts_deinit(struct gf_cuts *cuts)
{
    gf_free(GF_MEMORY_OTHER, cuts->all);
    *cuts = (struct gf_cuts){0};
}

static uint64_t since_of(const struct gf_cuts *cuts, const struct gf_cut *cut)
{
    for (uint32_t i = 0; i < cuts->count; i++) {
        if (cuts->all[i].lives[CALLER] == cut->lives[CALLER] &&
            cuts->all[i].lives[CALLED] == cut->lives[CALLED])
            return cuts->all[i].since_ns;
    }
    return cut->since_ns;
}

void gf_cuts_tell(struct gf_cuts *cuts, const struct gf_cluster_map *map, uint16_t node,
                  const struct gf_missed *missed, uint64_t now_ns)
{
    uint64_t life = map->nodes[node].life != 0 ? map->nodes[node].life : map->nodes[node].cut_life;
    struct gf_cuts next = {0};

    if (cuts->count + missed->count == 0)
        return;
    next.all = gf_alloc(GF_MEMORY_OTHER, (cuts->count + missed->count) * sizeof(*next.all));
    for (uint32_t i = 0; i < cuts->count; i++) {
        if (cuts->all[i].nodes[CALLER] != node && is_current(&cuts->all[i], map))
            next.all[next.count++] = cuts->all[i];
    }
    for (uint32_t i = 0; i < missed->count; i++) {
        uint16_t called = gf_cluster_map_find_any_life(map, missed->lives[i]);
        struct gf_cut cut = {{node, called}, {life, missed->lives[i]}, now_ns};

        cut.since_ns = since_of(cuts, &cut);
        if (called != GF_NO_NODE && called != node)
            next.all[next.count++] = cut;
    }
    gf_cuts_deinit(cuts);
    *cuts = next;
}

void gf_cuts_excuse(struct gf_cuts *cuts, uint16_t node, uint64_t now_ns)
{
    for (uint32_t i = 0; i < cuts->count; i++) {
        if (cuts->all[i].nodes[CALLER] == node || cuts->all[i].nodes[CALLED] == node)
            cuts->all[i].since_ns = now_ns;
    }
}

bool gf_cuts_keep_out(const struct gf_cuts *cuts, const struct gf_cluster_map *map, uint16_t node)
{
    for (uint32_t i = 0; i < cuts->count; i++) {
        const struct gf_cut *cut = &cuts->all[i];

        if (is_current(cut, map) && ((cut->nodes[CALLER] == node && is_in(cut, map, CALLED)) ||
                                     (cut->nodes[CALLED] == node && is_in(cut, map, CALLER))))
            return true;
    }
    return false;
}

/* Cuts show one by one, as requests meet them. Those to nodes that are given up count too, or a
 * node that can call nobody would outlast all others. */
static uint64_t blame_of(const struct tally *tally, bool leads)
{
    return (uint64_t)tally->open_count << 48 | (uint64_t)tally->count << 32 |
           (uint64_t)!leads << 16 | tally->called_count;
}

uint16_t gf_cuts_victim(const struct gf_cuts *cuts, const struct gf_cluster_map *map,
                        uint64_t ripe_ns)
{
    uint16_t victim = GF_NO_NODE;
    uint64_t most = 0;
    struct tally *tallies;

    if (cuts->count == 0)
        return GF_NO_NODE;
    tallies = gf_alloc_zero(GF_MEMORY_OTHER, map->nodes_count * sizeof(*tallies));
    for (const struct gf_cut *cut = cuts->all; cut < cuts->all + cuts->count; cut++) {
        bool is_open = is_in(cut, map, CALLER) && is_in(cut, map, CALLED);

        for (uint32_t end = 0; end < ENDS && is_current(cut, map); end++) {
            struct tally *tally = &tallies[cut->nodes[end]];

            tally->open_count += is_open;
            tally->count++;
            tally->called_count += end == CALLED;
            tally->is_ripe |= is_open && cut->since_ns < ripe_ns;
        }
    }
    for (uint16_t i = 0; i < map->nodes_count; i++) {
        uint64_t blame = blame_of(&tallies[i], map->nodes[i].life == map->leader_life);

        if (tallies[i].is_ripe && blame >= most) {
            victim = i;
            most = blame;
        }
    }
    gf_free(GF_MEMORY_OTHER, tallies);
    return victim;
}
