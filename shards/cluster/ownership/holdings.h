/* What a node tells the map's leader about single partitions. Most have nothing to tell. */
#pragma once

#include "raft/recovery.h"
#include "shards/base/placement/cluster_map.h"

/* Of one partition on one node. Zeroed, apart from `partition`: nothing. */
struct gf_holding {
    uint16_t partition;
    uint32_t rate;         /* metering.h; it travels apart from the rest */
    uint64_t size;         /* bytes of its keys in memory, unless those are few (weighing.h) */
    uint64_t need_size;    /* ... and of the room that another node needs to get them */
    struct gf_log_end end; /* of its log, while it has no majority */
};

/* gf_holdings_format - replaces what `out` holds. `holdings` is by partition. */
void gf_holdings_format(const struct gf_holding *holdings, uint32_t partitions_count,
                        struct gf_buf *out);

/* gf_holdings_format_rates - the same for the rates.
 * gf_holdings_parse_rates - writes one for each partition. Malformed bytes end the list. */
void gf_holdings_format_rates(const struct gf_holding *holdings, uint32_t partitions_count,
                              struct gf_buf *out);
void gf_holdings_parse_rates(struct gf_bytes bytes, uint32_t partitions_count, uint32_t *ret_rates);

/* What one node has last told, in the order of the partitions. Zeroed: nothing. */
struct gf_holdings {
    struct gf_holding *items; /* owned */
    uint32_t count;
};

/* gf_holdings_parse - replaces what they hold. Malformed bytes end the list. */
void gf_holdings_parse(struct gf_holdings *holdings, struct gf_bytes bytes,
                       uint32_t partitions_count);
void gf_holdings_deinit(struct gf_holdings *holdings);

struct gf_holding gf_holdings_find(const struct gf_holdings *holdings, uint32_t partition);

/* gf_holdings_is_later - log `a` is more up to date than `b` (Raft, section 5.4.1). */
bool gf_holdings_is_later(struct gf_log_end a, struct gf_log_end b);

/* gf_holdings_find_latest - which running node has the most up-to-date log of a partition without a
 * majority. A copy that does not vote yet may be the one.
 *
 * nodes      one item for each node of the map
 * ret_node   GF_NO_NODE if no copy runs
 * Returns    false: several run, and one has not told yet
 */
bool gf_holdings_find_latest(const struct gf_holdings *nodes, const struct gf_cluster_map *map,
                             uint32_t partition, uint16_t *ret_node);
