/* Questions to the source, each on a connection of its own: who has its data, and how much. */
#pragma once

#include "shards/services/from_redis/attempt.h"
#include "shards/services/from_redis/bloom_defaults.h"

#define GF_PRIMARIES_MAX 128u

struct gf_primaries {
    uint32_t count;
    bool is_cluster;
    bool is_guess;              /* the source does not tell whether it is a cluster */
    bool keeps_empty_documents; /* its JSON.DEL of the last member leaves the key */
    uint64_t digest;            /* of who has which slots, and at which address */
    struct gf_bloom_defaults bloom_defaults;
    struct gf_source_address addresses[GF_PRIMARIES_MAX];
};

/* Who is connected to the primary of a source that is no cluster. */
struct gf_census {
    bool is_known;
    bool is_indirect; /* the source is a replica of that primary */
    bool has_silent_replica;
    uint64_t run_id;         /* a hash */
    uint64_t replicas_count; /* only those with a port */
    uint64_t syncs_count;    /* how often any replica has connected */
    int64_t sentinels_count; /* by their subscriptions; -1: it does not tell */
};

/* gf_primaries_parse - the reply of `asked` to CLUSTER SLOTS. false: it is malformed, leaves out
 * slots, or names too many. */
bool gf_primaries_parse(struct gf_bytes reply, const struct gf_source_address *asked,
                        struct gf_primaries *ret_primaries);

/* gf_primaries_ask - a server outside of a cluster is its only primary. */
bool gf_primaries_ask(struct gf_attempt *attempt, const struct gf_source_address *asked,
                      struct gf_primaries *ret_primaries, char ret_why[GF_SOURCE_WHY_MAX]);

/* gf_primaries_ask_offset - the end of the stream with that replication id. If the server is a
 * replica, its primary has to tell.
 *
 * Returns    NULL, or why the end is not known; static text
 */
const char *gf_primaries_ask_offset(struct gf_attempt *attempt,
                                    const struct gf_source_address *asked, const char *id,
                                    uint64_t *ret_offset);

struct gf_census gf_primaries_ask_census(struct gf_attempt *attempt,
                                         const struct gf_source_address *asked);

/* gf_primaries_is_resharding - some keys of that primary's slots may be on another node. That is
 * also assumed of one that does not tell. */
bool gf_primaries_is_resharding(struct gf_attempt *attempt, const struct gf_source_address *asked);
