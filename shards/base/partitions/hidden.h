/* The hidden databases of a partition, which hold its hints (storage/hints/).
 *
 * They follow the databases of clients. So whatever goes through all of `databases_count` logs,
 * rewrites, moves and weighs them, and whatever stops at the option `databases` never sees them.
 */
#pragma once

#include "shards/base/settings/destinations.h"

struct gf_worker;

/* Stored in logs. Each destination has the one with its index, and these follow. */
enum gf_hidden {
    GF_HIDDEN_STAMPS = GF_DESTINATIONS_MAX, /* of cells that the other site has */
    GF_HIDDEN_STATE,                        /* a hash for each destination */
    /* From GF_RELEASE_SITE_VERSION on. See enum gf_site_db. */
    GF_HIDDEN_ORDER,
    GF_HIDDEN_DRAFT,
    GF_HIDDEN_GAPS, /* storage/hints/gaps.h */
    GF_HIDDEN_COUNT
};

#define GF_HIDDEN_LOGGED 65536u /* the number of the first one in a log */

/* gf_hidden_exchange - turns a database's number in memory into that in a log, and back. The option
 * `databases` may be another at the next start. */
static inline uint32_t gf_hidden_exchange(uint64_t databases, uint32_t db)
{
    if (db - databases < GF_HIDDEN_COUNT)
        return (uint32_t)(db - databases + GF_HIDDEN_LOGGED);
    if (db - GF_HIDDEN_LOGGED < GF_HIDDEN_COUNT)
        return (uint32_t)(db - GF_HIDDEN_LOGGED + databases);
    return db;
}

/* gf_hidden_is_unsure - the shared settings have not arrived, so any key may be covered. */
bool gf_hidden_is_unsure(const struct gf_worker *worker);

/* gf_hidden_keeps_expired - an expired key of this database may still need its hint. So it must
 * stay in all logs and copies until its leader has removed it. */
bool gf_hidden_keeps_expired(const struct gf_worker *worker, uint32_t db);
