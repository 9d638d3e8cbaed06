/* One covered key, as the server lends it to the merge of two sites (sites.h).
 *
 * The key's *hint* is two ordinary hashes with the key's own name, in hidden databases. They
 * change only through `run`, so they are logged, replicated and moved like any key.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_keyspace;

enum gf_site_db {
    GF_SITE_DATA,        /* what clients see */
    GF_SITE_UNCONFIRMED, /* has the key exactly while something is to be sent; nothing expires */
    GF_SITE_STAMPS,      /* fields expire here, so it needs gf_keyspace_purge_slice */
    GF_SITE_ORDER,       /* beside a list, the positions of its elements (order.h) */
    GF_SITE_DRAFT,       /* a large value of the other site, until all its parts are here */
};

/* Version 1 is that of go-fish 0.3.0. It has no marks, no sums of floats and no drafts. */
#define GF_SITE_VERSION 2u

struct gf_site_key {
    struct gf_bytes name;   /* must not point into a keyspace */
    uint64_t hash;          /* gf_keyspace_hash of the name */
    uint64_t now_ms;        /* also the clock of `run` */
    uint64_t started_ms;    /* of this process */
    uint64_t sequence;      /* any number; see gf_site_unconfirmed_since */
    uint8_t site;           /* 0 or 1 */
    uint8_t version;        /* that all nodes of both sites are known to understand */
    bool yields;            /* where both have a cell without a stamp, the other site's holds */
    bool has_gone_back;     /* to older data: the old link has had nothing after epoch_ms */
    uint64_t evicted_stamp; /* the highest of gf_site_evicted, or more; 0: no key was evicted */
    uint64_t epoch_ms;      /* stamps and sums from before then are void; or 0 */
    uint64_t dropped_stamp; /* the highest of gf_site_drop that is in the filter; 0 without one */
    /* The filter has this item. It may err, but only by saying yes. Needed with a dropped_stamp. */
    bool (*is_dropped)(struct gf_site_key *key, uint64_t item);
    /* Runs an ordinary one-key command in that database, and logs it if it changes something.
     * words[1] is `name`. It never pauses, and maxmemory does not refuse it. All runs within one
     * call of sites.h are atomic. Returns the RESP2 reply, which is valid until the next run. */
    struct gf_bytes (*run)(struct gf_site_key *key, enum gf_site_db db,
                           const struct gf_bytes *words, uint32_t count);
    /* For reading only. May return NULL for a hidden database that is empty. */
    struct gf_keyspace *(*keyspace)(struct gf_site_key *key, enum gf_site_db db);
};
