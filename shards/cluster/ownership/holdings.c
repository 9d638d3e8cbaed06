/* Encodes and compares what nodes tell about partitions. See holdings.h. */
#include "shards/cluster/ownership/holdings.h"

#include <stdlib.h>
#include <string.h>

#include "core/alloc.h"
#include "shards/base/placement/majority.h"
#include "shards/base/placement/wire_format.h"

#define HOLDING_SIZE_MIN 5u /* a byte for each number */

void gf_holdings_format(const struct gf_holding *holdings, uint32_t partitions_count,
                        struct gf_buf *out)
{
    struct gf_chain chain = {0};
    struct gf_saver saver = {.chain = &chain};

    for (uint32_t id = 0; id < partitions_count; id++) {
        if (holdings[id].size == 0 && holdings[id].end.index == 0)
            continue;
        gf_save_u64(&saver, id);
        gf_save_u64(&saver, holdings[id].size);
        gf_save_u64(&saver, holdings[id].need_size);
        gf_save_u64(&saver, holdings[id].end.term);
        gf_save_u64(&saver, holdings[id].end.index);
    }
    out->size = 0;
    gf_buf_take_chain(out, &chain);
}

void gf_holdings_format_rates(const struct gf_holding *holdings, uint32_t partitions_count,
                              struct gf_buf *out)
{
    struct gf_chain chain = {0};
    struct gf_saver saver = {.chain = &chain};

    for (uint32_t id = 0; id < partitions_count; id++) {
        if (holdings[id].rate == 0)
            continue;
        gf_save_u64(&saver, id);
        gf_save_u64(&saver, holdings[id].rate);
    }
    out->size = 0;
    gf_buf_take_chain(out, &chain);
}

void gf_holdings_parse_rates(struct gf_bytes bytes, uint32_t partitions_count, uint32_t *ret_rates)
{
    memset(ret_rates, 0, partitions_count * sizeof(*ret_rates));
    if (bytes.size == 0)
        return;
    for (struct gf_loader loader = gf_loader_of(bytes); gf_loader_left(&loader) > 0;) {
        uint64_t id = gf_load_up_to(&loader, partitions_count - 1);
        uint64_t rate = gf_load_up_to(&loader, UINT32_MAX);

        if (!gf_loader_ok(&loader))
            return;
        ret_rates[id] = (uint32_t)rate;
    }
}

void gf_holdings_parse(struct gf_holdings *holdings, struct gf_bytes bytes,
                       uint32_t partitions_count)
{
    struct gf_loader loader = gf_loader_of(bytes);
    size_t most = bytes.size / HOLDING_SIZE_MIN;

    gf_holdings_deinit(holdings);
    most = most < partitions_count ? most : partitions_count;
    if (most > 0)
        holdings->items = gf_alloc(GF_MEMORY_OTHER, most * sizeof(*holdings->items));
    for (uint32_t least = 0; holdings->count < most;) {
        struct gf_holding it = {.partition =
                                    (uint16_t)gf_load_up_to(&loader, partitions_count - 1)};

        it.size = gf_load_u64(&loader);
        it.need_size = gf_load_u64(&loader);
        it.end.term = gf_load_u64(&loader);
        it.end.index = gf_load_u64(&loader);
        if (!gf_loader_ok(&loader) || it.partition < least)
            return;
        holdings->items[holdings->count++] = it;
        least = it.partition + 1u;
    }
}

void gf_holdings_deinit(struct gf_holdings *holdings)
{
    gf_free(GF_MEMORY_OTHER, holdings->items);
    *holdings = (struct gf_holdings){0};
}

static int holding_compare(const void *a, const void *b)
{
    return ((const struct gf_holding *)a)->partition - ((const struct gf_holding *)b)->partition;
}

struct gf_holding gf_holdings_find(const struct gf_holdings *holdings, uint32_t partition)
{
    struct gf_holding none = {.partition = (uint16_t)partition};
    const struct gf_holding *found =
        holdings->count > 0
            ? bsearch(&none, holdings->items, holdings->count, sizeof(none), holding_compare)
            : NULL;

    return found ? *found : none;
}

bool gf_holdings_is_later(struct gf_log_end a, struct gf_log_end b)
{
    return a.term != b.term ? a.term > b.term : a.index > b.index;
}

/* Of equal logs it takes the one that CLUSTER STATUS has named. */
bool gf_holdings_find_latest(const struct gf_holdings *nodes, const struct gf_cluster_map *map,
                             uint32_t partition, uint16_t *ret_node)
{
    const struct gf_map_copies *copies = &map->partitions[partition].copies;
    uint16_t best = gf_majority_survivor(map, partition);
    uint32_t running_count = 0, told_count = 0;

    for (uint32_t i = 0; i <= copies->count; i++) {
        uint16_t node = i < copies->count ? copies->nodes[i] : copies->leaver;
        struct gf_log_end end;

        if (node == GF_NO_NODE || map->nodes[node].life == 0)
            continue;
        end = gf_holdings_find(&nodes[node], partition).end;
        running_count++;
        told_count += end.index != 0;
        if (best == GF_NO_NODE ||
            gf_holdings_is_later(end, gf_holdings_find(&nodes[best], partition).end))
            best = node;
    }
    if (running_count > 1 && told_count < running_count)
        return false;
    *ret_node = best;
    return true;
}
