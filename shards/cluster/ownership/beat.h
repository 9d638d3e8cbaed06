/* What a node tells the map's leader twice in each election timeout, and what it gets back.
 *
 *   node                         leader
 *   "@beat" bytes     ---->
 *                     <----      ["map", bytes]      when it is newer than the node's
 *                     <----      ["shared", bytes]   the same (placement/shared.h)
 *                     <----      ["change", bytes]   of the last such list; from version 4 on
 *                     <----      ["lease", asked, wave, twin]  the node may serve by that map;
 *                                                    release 0.3 ignores twin (peers/twins.h)
 *                     <----      ["out"]             no lease, until its cuts have healed
 *                     <----      ["no", seat, why]   ask that founder, or another
 *
 * All that the leader says are pushes. It sends a new map at once, without being asked.
 */
#pragma once

#include "shards/base/placement/cuts.h"
#include "shards/cluster/ownership/copies.h"
#include "shards/cluster/ownership/room.h"
#include "shards/cluster/peers/module_list.h"

struct gf_beat {
    struct gf_map_node node;
    uint64_t asked_ns;       /* by the node's own clock */
    uint64_t map_version;    /* that it has */
    uint64_t shared_version; /* that it has run */
    uint64_t handed;         /* a move whose target has all keys; or 0 */
    uint16_t handed_partition;
    bool is_gone; /* it has given its lease back, and stops */
    struct gf_node_room memory;
    struct gf_bytes holdings; /* holdings.h; borrowed */
    struct gf_missed missed;
    bool has_strays; /* gf_strays_are_several */
    /* The beats of release 0.2 lack these five, memory.loaded_count, node.limit and
     * node.lacks_index_room. */
    uint32_t work;         /* metering.h */
    struct gf_bytes rates; /* holdings.h; borrowed */
    uint8_t speaks;        /* the newest version of its release */
    uint32_t flags;        /* tenure/health.h */
    struct gf_module_list modules;
    bool holds_version; /* release 0.3 does not send it */
    /* With copies: */
    bool asks_to_stop;        /* after SIGTERM, with sigterm-keeps-majority */
    uint64_t deposed_version; /* of its map when it was last deposed; or 0 */
    struct gf_wave_report wave;
    uint32_t agreements_count;
    struct gf_agreement agreements[GF_AGREEMENTS_MAX];
};

void gf_beat_put(const struct gf_beat *beat, struct gf_chain *out);

/* gf_beat_parse - of the request's second word. false: it is malformed. */
bool gf_beat_parse(struct gf_beat *beat, struct gf_bytes bytes, uint32_t partitions_count);
