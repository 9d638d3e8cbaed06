/* What the source's Sentinels say about it. They publish there, so their hellos are in its stream.
 *
 * For some seconds after a failover, a primary that has been replaced may still call itself one.
 * Its replication id stays until it learns better, while that of a promoted replica is new.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "shards/base/settings/replicaof.h"

#define GF_SENTINELS_MAX 16u
#define GF_SENTINEL_NAME_MAX 256u

struct gf_source_sentinel {
    struct gf_source_address address;
    char name[GF_SENTINEL_NAME_MAX]; /* that it has for the source */
};

/* Zeroed at first. The primary's address and the ids are hashes. */
struct gf_source_sentinels {
    uint64_t epoch;      /* of the latest configuration */
    uint64_t primary;    /* the address in that configuration */
    uint64_t id;         /* the first replication id in it that was not deposed; or 0 */
    uint64_t deposed_id; /* that of the configuration before */
    uint32_t count;
    struct gf_source_sentinel heard[GF_SENTINELS_MAX]; /* the latest first */
};

/* gf_source_sentinels_hear - any command of the stream, which now has this replication id. */
void gf_source_sentinels_hear(struct gf_source_sentinels *sentinels, const struct gf_bytes *words,
                              uint32_t count, const char *id);

bool gf_source_sentinels_have_deposed(const struct gf_source_sentinels *sentinels, const char *id);
