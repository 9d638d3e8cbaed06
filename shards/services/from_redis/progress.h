/* How far following has come, as INFO shows it. The figures are sums over all primaries. */
#pragma once

#include "shards/base/settings/replicaof.h"

struct gf_source_progress {
    struct gf_source_address address;
    struct gf_source_status status;
    bool is_here; /* this node talks to the source; otherwise the rest is 0 */
    uint32_t links_count;
    uint32_t links_up;
    uint64_t snapshot_size; /* received so far */
    uint64_t keys_checked;
    uint64_t keys_loaded;
    uint64_t received_offset;
    uint64_t applied_offset;
    uint64_t silence_s; /* of the quietest link */
    uint64_t full_count;
    uint64_t resumed_count;
    uint64_t index_failures_count;       /* definitions and changes that this copy has left out */
    char index_error[GF_SOURCE_WHY_MAX]; /* about the first of them */
};
